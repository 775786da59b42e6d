#include "server/config/reference.h"

#include "base/ensure.h"
#include "server/config/settings.h"
#include "wire/resp/text.h"
#include "server/buffer_printf.h"

#include <stdio.h>

enum { PAGE_COLUMNS = 120 };

struct description {
    const char *name;
    const char *text;
    const char *syntax;       /* for a line of several words */
    const char *default_text; /* follows the parser's default, or stands in for it if the parser has none */
};

/* --- Descriptions ------------------------------------------------------------------------------------------------ */

/* Each list ends with a row that has no name. */

static const struct description identity[] = {
    {"cluster-id", .text = "Identifies the cluster. Use the same value on all nodes."},
    {"cluster-secret", .text = "Nodes prove this secret to each other when they connect or join, and sign the contexts "
                               "that they give to clients with it. Use the same value on all nodes."},
    {"previous-cluster-secret",
     .text = "A second secret whose proofs and contexts the node also accepts. Set it while you rotate "
             "`cluster-secret`, so that nodes stay connected and the contexts that clients already hold stay valid."},
    {"node-id", .text = "Identifies this node, and must match the id in one `member` line. Never reuse an id: a node "
                        "that was removed from the cluster can only come back with a new one."},
    {"member", .syntax = "member ID ZONE WEIGHT CLIENT-ADDRESS PEER-ADDRESS",
     .text =
         "Describes one member. For a new cluster, list every member on every node, including the node itself. A node "
         "that joins through `seed` lists only itself.\n"
         "Gramme spreads a key's replicas over different zones, so use `ZONE` for a rack or a data centre. `WEIGHT` is "
         "the member's relative share of the ring. Clients connect to `CLIENT-ADDRESS` and other nodes to "
         "`PEER-ADDRESS`. A node listens on its own two addresses unless `listen-clients` or `listen-peers` is set."},
    {"seed", .syntax = "seed HOST:PORT",
     .text = "The client address of a member of an existing cluster. Repeat the line for more seeds. A node that has "
             "seeds and no data joins their cluster, and takes the cluster's settings from it. See "
             "[Scaling](../operations/scaling.md#add-a-node)."},
    {0},
};

static const struct description discovery[] = {
    {"discovery", .syntax = "discovery DOMAIN[:PORT]",
     .text =
         "The DNS name under which the nodes are found: the node `store-2` is at `store-2.DOMAIN`. `PORT` is the "
         "client port, 7001 by default. The HTTP, Redis Cluster and peer ports are 1000, 5000 and 10000 above it.\n"
         "The setting replaces `node-id`, `member`, `seed`, `tls-cert-file` and `tls-key-file`. It needs "
         "`cluster-secret` or `tls-ca-key-file`, and derives `cluster-id` from that and from `DOMAIN` unless you set "
         "one. It also changes some defaults: the node listens on all addresses, requires TLS, "
         "keeps its data in `/var/lib/gramme`, and has the socket `clients.sock` there."},
    {"founders", .text = "How many nodes create the cluster, counted from number 0. All of them must be running at "
                         "first. Leave the value as it is when the cluster grows."},
    {"node-name", .syntax = "node-name NAME-NUMBER",
     .text = "This node's name, such as `store-2`. The default is the first part of the host name."},
    {"auto-join", .text = "With `yes`, this member admits every waiting node that has the cluster's secret, as soon as "
                          "all members are reachable and no other change is staged or running. It also works for nodes "
                          "that use `seed`."},
    {"tls-ca-key-file", .default_text = "a key that is derived from `cluster-secret`",
     .text =
         "The private key of the first authority in `tls-ca-cert-file`. The node uses it to sign its own certificate "
         "at each start."},
    {"tls-names", .syntax = "tls-names NAME,NAME...",
     .text = "More host names and addresses for the node's certificate, such as that of a load balancer. The "
             "certificate always has the node's name in `DOMAIN`, `DOMAIN` itself and `localhost`."},
    {0},
};

static const struct description replication[] = {
    {"partitions",
     .text = "The number of equal parts into which the ring is divided. It is fixed when the cluster is created."},
    {"replicas", .text = "N, the number of nodes that store each key, when the cluster is created. To change N later, "
                         "run `gramme cluster replicas` and leave this line as it is."},
    {"region", .syntax = "region NAME REPLICAS",
     .text = "Creates the cluster with a region that stores `REPLICAS` copies of each key. Repeat the line for up to 8 "
             "regions, in place of `replicas`, and give each member a zone of the form `NAME/ZONE`. Quorums apply "
             "within a region, and default to a majority of the largest `REPLICAS`. To change the regions later, run "
             "`gramme cluster region` and leave these lines as they are."},
    {0},
};

static const struct description consistency[] = {
    {"consistency",
     .text =
         "With `eventual`, keys stay writable during a network partition, and concurrent writes are merged. With "
         "`linearizable`, commands, scripts and transactions take effect in one order, as on a single server, and "
         "fail unless a majority of the key's replicas is reachable.\n"
         "A linearizable keyspace cannot have quorum settings, `conflict lww`, a `durability` other than `sync`, an "
         "eviction policy, `write-scope all-regions` or `home-unreachable local`. In a cluster with several "
         "regions it needs a `home-region`."},
    {"read-quorum", .default_text = "a majority, N/2+1",
     .text = "R, the number of nodes that must answer a read. R cannot be greater than N. The default follows a change "
             "of N."},
    {"write-quorum", .default_text = "a majority, N/2+1",
     .text = "W, the number of nodes that must store a write before the client gets its reply. W cannot be greater "
             "than N. The default follows a change of N."},
    {"primary-read-quorum",
     .text = "How many of the R nodes must be replicas of the key, as opposed to fallback nodes. It cannot be greater "
             "than `read-quorum`. Without this setting the quorum is sloppy: a fallback node counts if too few "
             "replicas answer. Set it equal to `read-quorum` for a strict quorum. Reads then fail when too few "
             "replicas are reachable."},
    {"primary-write-quorum",
     .text = "How many of the W nodes must be replicas of the key, as opposed to fallback nodes. It cannot be greater "
             "than `write-quorum`. Without this setting the quorum is sloppy: a fallback node counts if too few "
             "replicas answer. Set it equal to `write-quorum` for a strict quorum. Writes then fail when too few "
             "replicas are reachable."},
    {"conflict", .text = "What happens to concurrent writes of one key. `siblings` keeps all of them. `lww` (last "
                         "write wins) keeps only the one with the latest timestamp."},
    {"durability", .text = "What each of the W nodes does before it acknowledges a write. With `sync`, the node syncs "
                           "the write to disk. With `interval`, it hands the write to the operating system and syncs "
                           "once a second, so a power failure can lose recent writes. With `none`, it only has the "
                           "write in memory, so a crash of the process can lose it too."},
    {"maxmemory", .default_text = ", which means no budget",
     .text = "How many bytes the keys of the default keyspace may take on each node, in memory or on disk. `CONFIG "
             "SET` changes it on all nodes. See [Running a cache](../guide/cache.md)."},
    {"maxmemory-policy", .text = "Which keys a node evicts at `maxmemory`. The `volatile` policies evict only keys "
                                 "that have a TTL. If there is no key to evict, writes fail with `-BUSY`."},
    {"write-scope", .text = "With `all-regions`, a write is acknowledged only when W replicas in every region have "
                            "stored it. See [Regions](../operations/regions.md)."},
    {"home-region", .text = "The region that coordinates all commands on the keys, so that locks and queues are "
                            "exclusive across regions. Clients in other regions wait for the round trip."},
    {"home-unreachable",
     .text = "What a node does when it cannot reach a quorum in the home region. With `refuse`, commands fail. With "
             "`local`, they run in the node's own region and are exclusive only there."},
    {"region-failover",
     .text = "Whether a node forwards commands to the nearest other region when it cannot reach a quorum in its own. "
             "That region may lack the latest writes, so a keyspace with a primary quorum never fails over."},
    {"keyspace", .syntax = "keyspace PREFIX [OPTION VALUE ...]",
     .text = "Gives the keys that start with `PREFIX` their own options, for example `keyspace cache: write-quorum 1 "
             "durability none`. Repeat the line for more keyspaces. If several prefixes match a key, the longest wins. "
             "A prefix is not a pattern, so one with `*` is refused."},
    {0},
};

static const struct description storage[] = {
    {"storage",
     .text =
         "`rocksdb` stores data on disk. `memory` stores it in memory only, so the node loses its data when it stops."},
    {"data", .text = "The folder that holds the node's data. It may be left out with `storage memory`."},
    {"empty-folder",
     .text = "What the node does when it starts and finds no data. The disk may have been replaced, but it may also "
             "just not be mounted.\n"
             "With `auto`, a new node starts, and a node that is known to have had data refuses to. With `stop`, which "
             "`gramme init` writes, a new node refuses too. In both cases, a file named `" CONFIG_NEW_NODE_FILE
             "` in the data folder allows one start, and `gramme init` creates it.\n"
             "With `refill`, the default with `discovery`, the node always starts, and copies its data from the other "
             "replicas. `recover` refills too, and also declares that the node is not new, so an empty folder counts "
             "as lost data even if nothing else remembers the node. See "
             "[Troubleshooting](../operations/troubleshooting.md#a-data-folder-is-empty)."},
    {"accept-older-data", .text = "Lets the node start with a data folder that is older than what the other members "
                                  "last saw from it, such as a restored disk snapshot. Keys that were deleted in the "
                                  "meantime can come back. Use it for one start, then remove the line."},
    {"exchange-period-ms", .text = "How often replicas compare their Merkle trees for anti-entropy."},
    {"scrub-period-s",
     .text = "The node rereads all its records and files once in this period, to find damage on disk."},
    {"backup-max-age",
     .text = "The cluster reports [`backup-overdue`](../operations/backup.md#notice-when-backups-stop) if its last "
             "complete backup is older than this time, such as `3h`, or if it has none. A plain number means seconds, "
             "and 0 turns the check off. With `auto`, the cluster reports it when regular backups have stopped. Give "
             "all nodes the same value. `CONFIG SET` changes it for the whole cluster, and from then on overrides the "
             "files."},
    {0},
};

static const struct description network[] = {
    {"listen-clients", .default_text = "the client address in this node's `member` line",
     .text = "Where the node listens for clients. Set it if the node cannot bind the address by which others reach it, "
             "for example behind NAT, in a container or with a floating address. The host `*` stands for all IPv4 and "
             "IPv6 addresses. If the host is a name, the node waits until DNS gives it an address of this machine."},
    {"listen-peers", .default_text = "the peer address in this node's `member` line",
     .text = "Where the node listens for other nodes. Set it if the node cannot bind its peer address."},
    {"peer-route", .syntax = "peer-route PEER-ADDRESS VIA",
     .text = "Makes this node connect to `VIA` when it wants the member with that peer address. Repeat the line for "
             "more members. Use it to keep the traffic within a region on a private network, if the peer addresses "
             "lead through a gateway."},
    {"http-port", .text = "The port of the status page, the metrics and the health checks, on the host where the node "
                          "listens for clients. 0 turns HTTP off. `gramme init` and `gramme dev` choose a port, "
                          "usually 1000 above the client port. See [Monitoring](../operations/monitoring.md)."},
    {"listen-http", .text = "Serves HTTP on a different address. Use either this setting or `http-port`."},
    {"dynamodb-port",
     .text = "The port of the [DynamoDB API](../guide/dynamodb.md), on the host where the node listens for clients. 0 "
             "turns the API off. The port follows `tls-clients` and `max-clients`, like the client port. `gramme dev` "
             "uses the client port plus 2000."},
    {"listen-dynamodb",
     .text = "Serves the DynamoDB API on a different address. Use either this setting or `dynamodb-port`."},
    {"dynamodb-cors-origins", .syntax = "dynamodb-cors-origins ORIGIN[,ORIGIN...]",
     .text = "Lets web pages from these origins, such as `http://localhost:3000`, call the DynamoDB API from a browser "
             "(CORS). A page needs the same access key as any other client. There is no wildcard, because any site "
             "that you visit could then write to a cluster whose `default` user has no password. A browser remembers "
             "the permission for ten minutes."},
    {"dynamodb-tables-grow",
     .text = "With `yes`, a new table without the tag `gramme:buckets` starts with one bucket, which splits as the "
             "table grows. The shards of its stream then close and have children. Use the same value on all nodes. A "
             "cluster that 0.6.0 or an earlier release created keeps the default `no`."},
    {"dynamodb-encrypted-disks",
     .text = "Declares that you have encrypted the disks of all nodes, for example with LUKS. Gramme neither encrypts "
             "nor checks them. Only with `yes-i-know` does `DescribeTable` report `SSEDescription`, for tables with an "
             "`SSESpecification`. The KMS key in it is never used. Use the same value on all nodes. Terraform asks KMS "
             "about such tables, so point its `kms` endpoint at Gramme too."},
    {"dynamodb-strict-transaction-size",
     .text =
         "With `yes`, the stored items that a transaction reads, checks, changes or deletes count towards its limit "
         "of 4 MB. Use it to test a program that must also run on DynamoDB. With `no`, only the items in the "
         "request count, and the stored ones must fit into memory. Use the same value on all nodes."},
    {"dynamodb-enforce-limits",
     .text = "With `yes`, requests beyond the provisioned or maximum on-demand throughput of a table or index are "
             "[throttled](../operations/monitoring.md#limit-a-table). Give all nodes the same value. `CONFIG SET` "
             "changes it for the whole cluster, and from then on overrides the files."},
    {"dynamodb-secret",
     .text = "Derives the secrets of DynamoDB access keys. Use the same value on all nodes. If you change it, every "
             "existing access key stops working. Without it, a node can neither create nor check access keys. `gramme "
             "init` and `gramme dev` generate it. With `discovery`, the default is derived from `cluster-secret`."},
    {"unix-socket",
     .text = "A socket for the node's operator, created with mode 0660. Anyone who can open it has every permission, "
             "without a password. `gramme cluster status --config FILE` connects through it."},
    {"moved-port-offset",
     .text =
         "The port for Redis Cluster clients is this far above the client port. There the node behaves like a Redis "
         "Cluster node, and answers `MOVED` for keys that it does not store. A node does not start if that port is "
         "taken or above 65535. 0 opens no second port; with several members, that needs `redis-mode single` or "
         "`answers-for node`. Use "
         "the same value on all nodes."},
    {"answers-for",
     .text = "What `SCAN`, `KEYS`, `DBSIZE`, `RANDOMKEY` and `PUBSUB` cover on the ordinary client port: the whole "
             "cluster, or only this node's share. With `cluster`, `CLUSTER SLOTS` sends Redis Cluster clients to the "
             "second port. With `node`, they stay on the ordinary port, and other clients must ask every node. See "
             "[Compatibility](../guide/compatibility.md)."},
    {"redis-mode",
     .text = "What kind of Redis server the ordinary client port appears to be. With `standalone`, `INFO` and `HELLO` "
             "report that mode, `CLUSTER NODES` fails, and commands such as `CLIENT PAUSE` and `CONFIG SET` cover the "
             "region. With `single`, all cluster commands fail too, and `cluster_enabled` is 0. "
             "Use the same value on all nodes. A cluster that 0.6.0 or an earlier release created keeps the default "
             "`cluster`. See "
             "[The reported mode](../guide/connect.md#the-reported-mode)."},
    {"sentinel-names", .syntax = "sentinel-names NAME[,NAME...]", .default_text = "`mymaster`",
     .text = "The master names that `SENTINEL MASTERS` lists and that `+switch-master` always announces. Add the names "
             "that your [Sentinel clients](../guide/connect.md#sentinel-clients) use, on all nodes. With this setting, "
             "`ROLE` is `slave` for all clients, except on the entry node."},
    {"ordering",
     .text =
         "How closely the [order of commands](../guarantees.md#like-one-redis-server) follows one Redis server. `bulk` "
         "lets other commands pass a blocked client. `strict` does not, and makes blocking pops slower. "
         "With `per-key`, only commands on the same key keep their order, and reads never "
         "wait for a commit. Give all nodes the same value."},
    {"notify-keyspace-events",
     .text = "Which [keyspace notifications](../guide/cache.md#keyspace-notifications) are published. Give all nodes "
             "the same value. `CONFIG SET` changes it for the whole cluster, and from then on overrides the files."},
    {0},
};

static const struct description resources[] = {
    {"shards", .default_text = "one for each processor that the CPU affinity and the cgroup's CPU quota allow",
     .text = "The number of threads that serve requests. Each shard handles its own share of the node's partitions."},
    {"memory-limit", .default_text = "three quarters of the machine's memory, or of the cgroup's limit",
     .text = "Large commands wait until they fit within this limit at every replica, and one that could never fit is "
             "refused. While the node's resident memory is above the limit, writes fail with `-BUSY`. Deletes "
             "still work. The node evicts keys only under a `maxmemory-policy`."},
    {"script-memory-limit", .default_text = "a fifth of `memory-limit`, but at least 68 MiB and at most 1 GiB",
     .text = "The memory that one script or transaction may use: the keys that it has locked, its changes, and its Lua "
             "values. A key counts as about 2 KiB plus its value. Past the limit it fails and writes nothing."},
    {"busy-reply-threshold",
     .text = "How long one script or transaction may run, not counting the time in which it waits for keys or lets "
             "other clients go first. Each key that it uses adds 0.5 ms. Past the limit it fails and writes nothing. "
             "0 turns the limit off. `lua-time-limit` is another name for this setting."},
    {"object-buffer", .default_text = "three quarters of `memory-limit`",
     .text = "An upper limit for the node's record cache. You seldom need to set it, because the cache takes only the "
             "memory that the rest of the node leaves free."},
    {"tracking-table-max-keys",
     .text =
         "How many keys each thread remembers for clients that use `CLIENT TRACKING`. Past the limit it invalidates "
         "the oldest ones. 0 turns this limit off. The keys of all threads are also limited to about a sixteenth of "
         "`memory-limit`."},
    {"max-clients", .text = "How many clients may be connected at once. The node lowers the limit, and logs a warning, "
                            "if it has too few file descriptors."},
    {"max-requests", .text = "How many requests each shard may have in progress. Its own clients wait before it "
                             "reaches this ceiling. Requests beyond it fail with `-BUSY`."},
    {"deadline-ms", .text = "How long a request waits for its quorum without any progress before it fails. A request "
                            "that keeps making progress, for example on a slow disk, may take several times as long."},
    {"background-latency-ms", .text = "When more than 1% of requests take longer than this, the node slows down "
                                      "background work such as anti-entropy and hinted handoff."},
    {"bootstrap-rate-limit",
     .text = "The most bytes a second, before compression, that this node copies when it receives partitions or "
             "refills an empty disk. 0 means no limit. Repairs by anti-entropy "
             "do not count. `CONFIG SET` takes a number without a unit."},
    {0},
};

static const struct description security[] = {
    {"requirepass", .syntax = "requirepass PASSWORD",
     .text = "The password of the user `default`. Use the same value on all nodes. Once a command has changed any "
             "user, [change it by command](../operations/install.md#change-a-setting) too."},
    {"user", .syntax = "user NAME [RULE ...]",
     .text = "Defines a user with Redis ACL rules, for example `user shop on >secret "
             "~cart:* +@all -@dangerous`. Repeat the line for more users, and use the same lines on all nodes. Once a "
             "command has changed any user, [change them by command](../operations/install.md#change-a-setting) too."},
    {"tls-cert-file", .text = "The node's certificate in PEM format, followed by any intermediate certificates. "
                              "Without it the node does not use TLS."},
    {"tls-key-file", .text = "The private key for `tls-cert-file`, in PEM format and without a passphrase."},
    {"tls-ca-cert-file",
     .text = "The certificate authorities that the node trusts to sign the certificates of clients and other nodes."},
    {"tls-clients",
     .default_text = " without a certificate. With one, `optional` on a loopback address and `yes` elsewhere",
     .text = "Whether clients must use TLS. With `optional`, the same port accepts both TLS and plain connections."},
    {"tls-auth-clients", .text = "Whether TLS clients must present a certificate. With `optional`, a client may leave "
                                 "it out, but a certificate that it presents must be valid."},
    {"tls-auth-clients-user", .text = "With `uri`, a client is logged in as the user that its certificate names, and "
                                      "needs no password. `gramme cert client` creates such certificates."},
    {"tls-peers",
     .default_text = ", but `require` beyond loopback if the node has a certificate and `tls-ca-cert-file`",
     .text = "Whether nodes use TLS with each other. With `accept`, the node connects without TLS and accepts both "
             "kinds of connection. With `prefer`, it connects with TLS and accepts both. With `require`, it uses only "
             "TLS. The two middle values let a running cluster switch to TLS without downtime."},
    {"insecure-bind",
     .text = "Lets the node listen beyond loopback without TLS, and serve other machines while the user `default` has "
             "no password. Anyone who can reach the ports can then read and write all data."},
    {0},
};

static const struct description diagnostics[] = {
    {"log-level", .text = "The least severe level that the node logs. The log goes to standard error."},
    {"slowlog-log-slower-than", .text = "`SLOWLOG` records commands that take at least this long. -1 turns it off."},
    {"slowlog-max-len", .text = "How many `SLOWLOG` entries each shard keeps."},
    {"latency-monitor-threshold", .text = "`LATENCY` records events that take at least this long. 0 turns it off."},
    {"debug-commands", .text = "Enables the `DEBUG` command, which is meant for tests."},
    {0},
};

static const struct {
    const char *title;
    const char *introduction;
    const struct description *settings;
} groups[] = {
    {"Cluster and members", NULL, identity},
    {"Discovery",
     "These settings let identical nodes form a cluster. [Containers](../operations/containers.md) shows how.",
     discovery},
    {"The ring", NULL, replication},
    {"Quorums and keyspaces",
     "The settings in this section must be the same on all nodes, and they give the cluster its initial values. To "
     "change them on a running cluster, [use `GRAMME.KEYSPACE`](../operations/install.md#change-a-setting). Settings "
     "outside a "
     "`keyspace` line apply to the default keyspace, which holds all other keys. [Concepts](../concepts.md) explains "
     "N, R and W.",
     consistency},
    {"Storage and repair", NULL, storage},
    {"Addresses and ports", NULL, network},
    {"Resources and timeouts", NULL, resources},
    {"Users and TLS", "[Security](../operations/security.md) shows how to set these up.", security},
    {"Logging and diagnostics", NULL, diagnostics},
};

/* --- The page ---------------------------------------------------------------------------------------------------- */

static void append_keyspace_options(struct buffer *page) {
    text_append_paragraphs(page,
                           "Each option means the same as the setting of that name, and defaults to that setting's "
                           "value. Only `maxmemory` and `maxmemory-policy` are not inherited. A linearizable keyspace "
                           "also does not inherit the settings that it cannot have. If the default keyspace or the "
                           "one with the next shorter prefix is linearizable, `consistency` and `home-region` are "
                           "inherited from the latter.");
    buffer_append_string(page, "\n| option | values |\n|---|---|\n");
    for (const char *const *name = keyspace_option_names; *name != NULL; name++) {
        struct setting_facts facts = settings_facts(*name);
        buffer_printf(page, "| `%s` | %s |\n", *name, facts.values);
    }
}

/* The values fill two lines at most. */
static void append_values(struct buffer *page, const char *values) {
    size_t first = strlen(values);
    while (strlen("- Values: ") + first > PAGE_COLUMNS || (values[first] != '\0' && values[first] != ' ')) {
        first--;
    }
    buffer_printf(page, "- Values: %.*s%s%s\n", (int)first, values, values[first] != '\0' ? "\n " : "", values + first);
}

static void append_setting(struct buffer *page, const struct description *setting) {
    struct setting_facts facts = settings_facts(setting->name);
    buffer_printf(page, "\n### `%s`\n\n", setting->name);
    if (setting->syntax != NULL) {
        buffer_printf(page, "- Syntax: `%s`\n", setting->syntax);
    } else {
        const char *unset = facts.is_required           ? "none; this setting is required"
                            : facts.standard[0] == '\0' ? "not set"
                                                        : "";
        append_values(page, facts.values);
        buffer_printf(page, "- Default: %s%s\n", facts.standard,
                      setting->default_text != NULL ? setting->default_text : unset);
    }
    if (facts.is_live) {
        buffer_append_string(page, "- `CONFIG SET` changes it without a restart\n");
    }
    text_append_paragraphs(page, setting->text);
    if (strcmp(setting->name, "keyspace") == 0) {
        append_keyspace_options(page);
    }
}

static void append_introduction(struct buffer *page) {
    buffer_append_string(page, "# Configuration\n");
    text_append_paragraphs(page,
                           "A node reads its configuration file when it starts. Each line has a name and a value. "
                           "`gramme init` and `gramme dev` write complete files, so you seldom need to start from "
                           "scratch. This is the smallest file that runs a node:");
    buffer_append_string(page,
                         "\n```text\n"
                         "cluster-id      6f1d0c52a9b34e7d8c20f5a1b7e93d46\n"
                         "cluster-secret  b83e5a0197cd42f6a15d7e08c3b9f264\n"
                         "node-id         0a7c41e5d2f8469bb3906c1e5d7a82f3\n"
                         "data            /var/lib/gramme\n"
                         "member          0a7c41e5d2f8469bb3906c1e5d7a82f3 rack1 1 127.0.0.1:7001 127.0.0.1:17001\n"
                         "```\n");
    text_append_paragraphs(
        page, "`gramme check-config FILE` checks a file without starting a node, and shows the value that each setting "
              "ends up with. An unknown, repeated, missing or invalid setting is an error. The message gives the file, "
              "the line and the reason.\n"
              "`gramme settings` prints this page from the tables in `src/server/config`, and `make docs` saves it.");
}

static void append_environment(struct buffer *page) {
    buffer_append_string(
        page,
        "\n## Environment variables\n\n"
        "```sh\n"
        "GRAMME_MEMORY_LIMIT=512Mi GRAMME_REQUIREPASS_FILE=/run/secrets/password gramme server --config gramme.conf\n"
        "```\n");
    text_append_paragraphs(
        page,
        "Each setting has a variable: `GRAMME_` and its name in capitals, with underscores. The variable replaces "
        "the file's lines of that name. `GRAMME_MEMBER`, `GRAMME_SEED`, `GRAMME_KEYSPACE` and `GRAMME_USER` take one "
        "entry on each line, and seeds may also be separated by commas. An empty variable is ignored, except that "
        "an empty password is an error. With `GRAMME_DISCOVERY` or `GRAMME_NODE_ID`, no command needs a file. "
        "`gramme dev` ignores these variables, except that `GRAMME_REDIS_MODE` stands for `--redis-mode`.\n"
        "`true`, `on` and `1` mean `yes`, and `false`, `off` and `0` mean `no`. A port variable that Kubernetes sets "
        "for a Service, such as `GRAMME_HTTP_PORT=tcp://10.96.0.6:8001`, is ignored.\n"
        "A value can refer to any variable as `${NAME}` or `${NAME:-default}`, as in `user shop on >${SHOP_PASSWORD}`. "
        "The result stays one word, whatever it contains. A variable that is unset or empty and has no default is "
        "an error. Write `$${NAME}` to keep the text. A password is expanded only if all of it is a reference. One "
        "that "
        "merely contains `${NAME}` is taken as it is, and is refused if that variable is set.\n"
        "In both uses, `NAME_FILE` can take the place of `NAME`. It names a file whose text is the value, without "
        "the final line break.");
}

static void append_syntax(struct buffer *page) {
    buffer_append_string(page, "\n## File syntax\n");
    buffer_append_string(page, "\n```conf\n"
                               "memory-limit = 512 MB    # a comment\n"
                               "data: \"my data\"          # in the folder of this file\n"
                               "user shop on \">it's a secret\" ~cart:* +@all\n"
                               "```\n");
    text_append_paragraphs(
        page,
        "Save the file as UTF-8, or as UTF-16 with a byte order mark, with any line endings. Names and keywords are "
        "case-insensitive. `name value`, `name = value` and `name: value` mean the same, and a word too many is an "
        "error. A word that starts with `#` begins a comment. In `user` and `requirepass` lines the `#` must stand "
        "alone to do so, because a password hash also starts with it.\n"
        "Sizes are in bytes, or have a unit: `k`, `m`, `g` or `t`, optionally followed by `b`, `i` or `ib`, as in "
        "`1.5G`, `512Mi` or `512 MB`. All units are powers of 1024. Times are in the setting's own unit, or have a "
        "unit: `us`, `ms`, `s`, `min`, `h` or `d`, as in `deadline-ms 2s` or `scrub-period-s 1d`.\n"
        "A relative path counts from the folder of the file, also in a variable such as `GRAMME_DATA` or `NAME_FILE`. "
        "If the working directory has another node's data or another file under that path, the path is ambiguous and "
        "is refused. Without a file, paths count from the working directory.\n"
        "Words are separated and quoted as in Redis. Put a value in double quotes if it contains spaces or single "
        "quotes. Only `${NAME}` is special between quotes. These forms are refused, because they have two readings:");
    buffer_append_string(
        page, "\n| refused | write |\n|---|---|\n"
              "| a password, a user's name, a zone or a prefix in single quotes | `\"secret\"`, or `\"'secret'\"` to "
              "keep them |\n"
              "| a quote inside a word, as in `it's` or `>\"my secret\"` | `\"it's\"` or `\">my secret\"` |\n"
              "| a backslash between double quotes, or `\\'` between single ones | the value without quotes: `a\\b` |\n"
              "| typographic quotes and no-break spaces | plain ones, or the value in double quotes to keep them |\n");
    text_append_paragraphs(page, "If no quotes can hold a value, such as a password with a `\"`, put it in a "
                                 "[variable](#environment-variables) and write `${NAME}`.");
    buffer_append_string(page, "\n| limit | maximum |\n|---|---|\n");
    buffer_printf(page, "| size of the file | %d bytes |\n", CONFIG_FILE_BYTES_MOST);
    buffer_printf(page, "| `member` lines | %d |\n| `seed` lines | %d |\n", LIMIT_MEMBERS, LIMIT_MEMBERS);
    buffer_printf(page, "| a member's zone | %d bytes of printable ASCII, without spaces |\n", MEMBER_ZONE_SIZE - 1);
    buffer_printf(page, "| a member's weight | %d |\n", MEMBER_WEIGHT_MAX);
    buffer_printf(page, "| `keyspace` lines | %d |\n", LIMIT_KEYSPACES - 1);
    buffer_printf(page, "| a keyspace's prefix | %d bytes |\n", KEYSPACE_PREFIX_SIZE);
}

void config_reference_write(struct buffer *text) {
    append_introduction(text);
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
        buffer_printf(text, "\n## %s\n", groups[i].title);
        if (groups[i].introduction != NULL) {
            text_append_paragraphs(text, groups[i].introduction);
        }
        for (const struct description *setting = groups[i].settings; setting->name != NULL; setting++) {
            append_setting(text, setting);
        }
    }
    append_environment(text);
    append_syntax(text);
}
