/* The cost of each command that is not on a collection, and how it differs from Redis: for COMMAND DOCS and the
 * command reference (reference.h). A request to a quorum of replicas counts as O(1). */
#include "front/command.h"
#include "types/notes.h"

#include <stddef.h>

#define ONE        "O(1)"
#define KEYS       "O(N) for N keys"
#define CHANNELS   "O(N) for N channels"
#define BYTES      "O(N) for a value of N bytes"
#define VALUES     "O(N) for N bytes in all the values"
#define CLIENTS    "O(N) for N connections"
#define PARTITIONS "O(N) for N partitions"
#define COMMANDS   "O(N) for N commands"
#define SETTINGS   "O(N) for N settings"
#define MEMBERS    "O(N) for N members"
#define ENTRIES    "O(N) for N entries"
#define USERS      "O(N) for N users"
#define SCRIPT     "The script's work, plus reading its keys"
#define FLUSH      "O(1); space is reclaimed in the background"

#define CONDITIONAL                                                                                                    \
    "Reads the key and then writes it at the key's coordinator. During a failure or a network partition, two clients " \
    "can both act on the same old value, so `SETNX` is not a safe lock."
#define COUNTS                                                                                                         \
    "The key becomes a replicated counter (a CRDT). Each increment counts once, including those made on both sides "   \
    "of a network partition. The reply reflects only what the coordinator has read, so two clients can receive the "   \
    "same number: do not use it for unique IDs. `SET` and `DEL` replace only the increments that they have seen. If "  \
    "concurrent increments together overflow 64 bits, the sum wraps around."
#define EDITS                                                                                                          \
    "Reads the value and writes the result at the key's coordinator. If two nodes do this at once, as during a "       \
    "network partition, both results are kept as siblings and `GET` returns the later one."
#define READS_VALUE   "Reads the whole value, as `GET` does."
#define SETS_WITH_TTL "Behaves like `SET` with `EX` or `PX`."
#define DELETES                                                                                                        \
    "Reads each key to count it, then writes a tombstone. The tombstone is purged only after every replica has it, "   \
    "so a deleted key does not come back. Several keys are deleted in one transaction."
#define RENAMES                                                                                                        \
    NOTE_ATOMIC " After a failure both keys may exist, but never neither. A value written concurrently to the old "    \
                "key stays there. Siblings move with the key, and a counter becomes a plain number."
#define RESTORES                                                                                                       \
    "Accepts payloads from Redis 5 to 8 and Valkey, except module types, arrays, hashes with field TTLs, and "         \
    "very large collections, for which there is `gramme import`. `IDLETIME` and `FREQ` are ignored. Without "          \
    "`REPLACE`, the command checks for the key as `SETNX` does. To restore a backup, use `gramme restore` instead."
#define EXPIRES                                                                                                        \
    "The expiry time is stored separately from the value, and the latest change wins, so changing a TTL never brings " \
    "back an older value. A time in the past deletes the key. Each node expires keys by its own clock, so keep "       \
    "clocks within about a second of each other."
#define LISTS_KEYS                                                                                                     \
    "With `answers-for cluster`, any node answers for the whole cluster, even while nodes are down, and reports each " \
    "key that `GET` would find once. With `answers-for node`, and on the port for Redis Cluster clients, a node "      \
    "reports only the slots that `CLUSTER SLOTS` assigns to it. The reply is `-NOQUORUM` while too few replicas of "   \
    "some keys are reachable, and `-LOADING` while replicas are catching up."
#define FLUSHES                                                                                                        \
    "Needs every member to be reachable, and otherwise fails without deleting anything. `ASYNC` and `SYNC` make no "   \
    "difference."
#define SUBSCRIBES "Receives messages published on any node. Not allowed inside `MULTI`."
#define PUBLISHES                                                                                                      \
    "Delivery is at most once: the message goes to subscribers on the nodes that are reachable now, and is not "       \
    "stored. The reply counts only the subscribers served by the same thread of this node."
#define INSPECTS_CHANNELS                                                                                              \
    "Covers all reachable nodes with `answers-for cluster`. Covers only this node with `answers-for node`, and on "    \
    "the port for Redis Cluster clients."
#define RUNS_SCRIPT                                                                                                    \
    "Locks each key at its coordinator, so the script is isolated from other scripts, transactions and commands that " \
    "read before they write. During a network partition, scripts on both sides can run on the same key."
#define CHANGES_USERS                                                                                                  \
    "Needs a majority of the members, and replies when all reachable members have applied the change. "                \
    "A connection is closed if its user is deleted or disabled, or if the password that it used is removed."
#define PASSWORDS    "The first time a node is given a password, checking it takes about 50 ms. This slows down guessing."
#define NEEDS_ALL    "Needs every member to be reachable, and otherwise fails without changing anything."
#define FOR_CLI      "Used by `gramme cluster`, which you should run instead."
#define FOR_JOINING  "Used by nodes that are joining the cluster and by Gramme's own tools."
#define COORDINATORS "Assigns each slot to its coordinator and lists no replicas."
#define ONE_EVENT    "The only event is `command`."

static const struct command_note table[] = {
    {"ping", ONE, NOTE_NONE},
    {"echo", ONE, NOTE_NONE},
    {"quit", ONE, NOTE_NONE},
    {"reset", ONE, NOTE_NONE},
    {"hello", ONE, PASSWORDS},
    {"auth", ONE, PASSWORDS},
    {"select", ONE,
     "Each database has its own keys. Keyspaces and hash tags work the same way in all of them. The port for Redis "
     "Cluster clients has only database 0, as in Redis Cluster."},
    {"client|id", ONE, NOTE_NONE},
    {"client|setname", ONE, NOTE_NONE},
    {"client|getname", ONE, NOTE_NONE},
    {"client|setinfo", ONE, NOTE_NONE},
    {"client|list", CLIENTS, NOTE_NONE},
    {"client|kill", CLIENTS, "The `MAXAGE` filter is not supported."},
    {"client|pause", ONE,
     "Clients of other nodes keep running. Commands about connections and the node itself are not paused."},
    {"client|unpause", ONE, NOTE_NONE},
    {"client|reply", ONE, NOTE_NONE},
    {"client|info", ONE, NOTE_NONE},
    {"client|no-evict", ONE, NOTE_NONE},
    {"client|no-touch", ONE, NOTE_NONE},
    {"client|tracking", ONE, NOTE_NONE},
    {"client|trackinginfo", ONE, NOTE_NONE},
    {"client|getredir", ONE, NOTE_NONE},
    {"client|caching", ONE, NOTE_NONE},
    {"client|unblock", ONE, NOTE_NONE},
    {"readonly", ONE, NOTE_NONE},
    {"readwrite", ONE, NOTE_NONE},
    {"asking", ONE, NOTE_NONE},

    {"eval", SCRIPT, RUNS_SCRIPT},
    {"evalsha", SCRIPT, RUNS_SCRIPT},
    {"eval_ro", SCRIPT, RUNS_SCRIPT},
    {"evalsha_ro", SCRIPT, RUNS_SCRIPT},
    {"script|flush", "O(N) for N cached scripts",
     "Empties the caches of all reachable nodes. An unreachable node keeps its scripts."},
    {"script|exists", "O(N) for N digests", "Finds a script that is cached on any reachable node, as `EVALSHA` does."},
    {"script|load", "O(N) for a script of N bytes", "Sends the script to all reachable nodes."},
    {"script|kill", ONE,
     "Stops every script that has run for at least 10 ms, on all reachable nodes. A stopped script writes nothing."},
    {"script|debug", ONE, NOTE_NONE},
    {"function|flush", ONE, NOTE_NONE},
    {"function|list", ONE, NOTE_NONE},
    {"function|stats", ONE, NOTE_NONE},
    {"function|kill", ONE, NOTE_NONE},
    {"function|delete", ONE, NOTE_NONE},
    {"function|load", ONE, NOTE_NONE},
    {"function|dump", ONE, NOTE_NONE},
    {"function|restore", ONE, NOTE_NONE},
    {"module|list", ONE, NOTE_NONE},

    {"acl|whoami", ONE, NOTE_NONE},
    {"acl|users", USERS, NOTE_NONE},
    {"acl|getuser", USERS, NOTE_NONE},
    {"acl|list", USERS, "Passwords are shown as scrypt hashes instead of SHA-256."},
    {"acl|setuser", USERS, CHANGES_USERS},
    {"acl|deluser", USERS, CHANGES_USERS},
    {"acl|log", ENTRIES, "Includes commands that were denied inside the scripts of this node's clients."},
    {"acl|cat", COMMANDS, NOTE_NONE},
    {"acl|genpass", ONE, NOTE_NONE},
    {"acl|load", ONE, NOTE_NONE},
    {"acl|save", ONE, NOTE_NONE},
    {"acl|dryrun", ONE, NOTE_NONE},

    {"get", ONE,
     "Merges the copies of R replicas and repairs any that are stale (read repair). If the key has siblings, use "
     "`GRAMME.GET` to see all of them."},
    {"set", ONE,
     "Replaces every version that the replicas it consults have. A version that they lack, such as one written on the "
     "other side of a network partition, remains as a sibling. With `NX`, `XX`, `GET` or `KEEPTTL` it reads the key "
     "first, as `SETNX` does."},
    {"setnx", ONE, CONDITIONAL},
    {"getset", ONE, CONDITIONAL},
    {"getdel", ONE, CONDITIONAL},
    {"getex", ONE, CONDITIONAL},
    {"setex", ONE, SETS_WITH_TTL},
    {"psetex", ONE, SETS_WITH_TTL},
    {"strlen", ONE, READS_VALUE},
    {"incr", ONE, COUNTS},
    {"decr", ONE, COUNTS},
    {"incrby", ONE, COUNTS},
    {"decrby", ONE, COUNTS},
    {"incrbyfloat", ONE,
     "Not a replicated counter: if two nodes increment the key at once, as during a network partition, `GET` returns "
     "only the later result. If every increment must count, use `INCRBY` with a small unit such as cents."},
    {"append", BYTES, EDITS},
    {"setrange", BYTES, EDITS},
    {"getrange", BYTES, READS_VALUE},
    {"substr", BYTES, READS_VALUE},
    {"mget", KEYS, NOTE_READS_SEPARATELY " If one key cannot be read, the whole command fails."},
    {"mset", KEYS, NOTE_ATOMIC},
    {"msetnx", KEYS, NOTE_ATOMIC},
    {"lcs", "O(N*M/64) for values of N and M bytes", "The product of the two lengths can be at most 134,217,728."},

    {"setbit", BYTES, EDITS},
    {"bitfield", BYTES, EDITS},
    {"getbit", BYTES, READS_VALUE},
    {"bitcount", BYTES, READS_VALUE},
    {"bitpos", BYTES, READS_VALUE},
    {"bitfield_ro", BYTES, READS_VALUE},
    {"bitop", VALUES, NOTE_ATOMIC},

    {"del", KEYS, DELETES},
    {"unlink", KEYS, DELETES},
    {"exists", KEYS, NOTE_READS_SEPARATELY},
    {"touch", KEYS, NOTE_READS_SEPARATELY},
    {"rename", BYTES, RENAMES},
    {"renamenx", BYTES, RENAMES},
    {"move", BYTES, RENAMES},
    {"copy", BYTES, NOTE_ATOMIC " Siblings are copied too, and a counter becomes a plain number."},
    {"dump", BYTES,
     "The payload is not compressed. Redis 5 and later can restore it; a stream with consumer groups needs Redis 7."},
    {"restore", BYTES, RESTORES},
    {"restore-asking", BYTES, RESTORES},
    {"type", ONE, NOTE_NONE},
    {"object|encoding", ONE,
     "Depends only on the current value, so it is not always `raw` after `APPEND` or `SETRANGE`."},
    {"object|freq", ONE, NOTE_NONE},
    {"object|idletime", ONE, NOTE_NONE},
    {"object|refcount", ONE, NOTE_NONE},
    {"memory|usage", ONE,
     "Counts the key's name, siblings and context. The size of a collection is estimated from 16 elements, whatever "
     "`SAMPLES` says."},
    {"ttl", ONE, NOTE_NONE},
    {"pttl", ONE, NOTE_NONE},
    {"expiretime", ONE, NOTE_NONE},
    {"pexpiretime", ONE, NOTE_NONE},
    {"expire", ONE, EXPIRES},
    {"pexpire", ONE, EXPIRES},
    {"expireat", ONE, EXPIRES},
    {"pexpireat", ONE, EXPIRES},
    {"persist", ONE, EXPIRES},

    {"scan", "O(1) per call, O(N) for all N keys", LISTS_KEYS},
    {"keys", KEYS, LISTS_KEYS},
    {"randomkey", ONE, LISTS_KEYS},
    {"dbsize", PARTITIONS,
     "Covers the whole cluster or only this node, as `SCAN` does. An expired key is still counted for a few seconds."},
    {"flushall", FLUSH, FLUSHES},
    {"flushdb", FLUSH, FLUSHES},

    {"subscribe", CHANNELS, SUBSCRIBES},
    {"psubscribe", CHANNELS, SUBSCRIBES},
    {"ssubscribe", CHANNELS, SUBSCRIBES},
    {"unsubscribe", CHANNELS, NOTE_NONE},
    {"punsubscribe", CHANNELS, NOTE_NONE},
    {"sunsubscribe", CHANNELS, NOTE_NONE},
    {"publish", "O(N+M+K) for N subscribers, M patterns, K members", PUBLISHES},
    {"spublish", "O(N+K) for N subscribers and K members", PUBLISHES},
    {"pubsub|channels", CHANNELS, INSPECTS_CHANNELS},
    {"pubsub|shardchannels", CHANNELS, INSPECTS_CHANNELS},
    {"pubsub|numsub", CHANNELS, INSPECTS_CHANNELS},
    {"pubsub|shardnumsub", CHANNELS, INSPECTS_CHANNELS},
    {"pubsub|numpat", "O(N) for N patterns", INSPECTS_CHANNELS},

    {"multi", ONE, NOTE_NONE},
    {"exec", "The sum of the queued commands",
     "Runs the commands on keys as one transaction, even if the keys are on different nodes. A command on the whole "
     "database, such as `KEYS` or `FLUSHDB`, splits it in two."},
    {"discard", ONE, NOTE_NONE},
    {"watch", KEYS, "The keys can be on different nodes."},
    {"unwatch", ONE, NOTE_NONE},

    {"gramme.get", ONE, "Takes `key [R n] [PR n]`. Tombstones are not returned."},
    {"gramme.put", ONE,
     "Takes `key value [CONTEXT c] [W n] [PW n] [SCOPE all-regions] [EX seconds | PX milliseconds]`, and returns the "
     "new context. Versions "
     "that the context does not cover remain as siblings."},
    {"gramme.del", ONE,
     "Takes `key [CONTEXT c] [W n] [PW n] [SCOPE all-regions]`. Versions that the context does not cover survive."},
    {"gramme.hget", COST_CONSTANT, "Takes `key field [R n] [PR n]`, and returns null if the field does not exist."},
    {"gramme.hset", COST_CONSTANT,
     "Takes `key field value [CONTEXT c] [W n] [PW n] [SCOPE all-regions]`. Versions of the field that the context "
     "does not cover remain "
     "as siblings."},
    {"gramme.explain", ONE,
     "Takes `key`, and also shows the key's slot and partition. `gramme key explain` formats the reply."},
    {"gramme.keyspaces", "O(N) for N keyspaces", NOTE_NONE},
    {"gramme.keyspace|set", MEMBERS,
     "Takes a prefix and any of `read-quorum n`, `write-quorum n`, `primary-read-quorum n`, `primary-write-quorum n`, "
     "`maxmemory bytes`, `maxmemory-policy name`, "
     "`conflict siblings|lww`, `durability sync|interval|none`, `write-scope local|all-regions`, "
     "`home-region name|none`, `home-unreachable refuse|local` and `region-failover yes|no`. " NEEDS_ALL},
    {"gramme.keyspace|del", MEMBERS, "Takes a prefix. " NEEDS_ALL},
    {"gramme.members", MEMBERS,
     "Returns this node's view as JSON, including staged changes. It does not wait for other members."},
    {"gramme.members|log", ENTRIES, FOR_JOINING},
    {"gramme.members|seek", ENTRIES, FOR_JOINING},
    {"gramme.members|change", ONE,
     "Needs a majority of the members, except with `FORCE`. Prefer `gramme cluster`, which shows a plan before it "
     "commits."},
    {"gramme.members|stage", ONE, FOR_CLI},
    {"gramme.members|unstage", ONE, FOR_CLI},
    {"gramme.members|commit", ONE, FOR_CLI},
    {"gramme.members|acknowledge-loss", ONE, FOR_CLI},
    {"gramme.backup", "O(N) for N data files",
     "Takes an absolute path. This is an admin command. To back up all nodes, run `gramme backup --to`."},
    {"gramme.snapshot", "O(N) for N records",
     "Used by `gramme backup --to`. This admin command reads all keys, whatever the user's key patterns are."},
    {"gramme.restore", ONE,
     "Used by `gramme restore`. Restoring the same record twice has no further effect. With `NX`, it writes a string "
     "as a new version, and returns null if the key exists."},

    {"info", ONE, "Has the Redis fields that apply to Gramme, plus fields that start with `gramme_`."},
    {"config|get", SETTINGS, NOTE_NONE},
    {"config|set", ONE,
     "Changes `busy-reply-threshold`, `slowlog-log-slower-than`, `slowlog-max-len` and `latency-monitor-threshold` "
     "until the node stops. "
     "Setting `tls-cert-file`, `tls-key-file` or `tls-ca-cert-file` to its current value reloads the certificates. "
     "`maxmemory` and `maxmemory-policy` change the default keyspace on all nodes, for good. "
     "Other settings need a restart, except keyspaces, which `GRAMME.KEYSPACE` changes."},
    {"config|resetstat", ONE, NOTE_NONE},
    {"config|rewrite", SETTINGS, "Leaves the rest of the file unchanged."},
    {"debug|sleep", ONE,
     "Blocks the thread that serves this connection, and with it that thread's share of the keys. Needs "
     "`debug-commands yes-i-know` in the configuration. `DEBUG` has no other subcommands."},
    {"slowlog|get", ENTRIES,
     "Each entry has a seventh element that shows where the time went, in microseconds: waiting for the key, the "
     "coordinator's own storage, and each replica. Times come from a clock that is read once per event loop "
     "iteration."},
    {"slowlog|len", ONE, NOTE_NONE},
    {"slowlog|reset", ONE, NOTE_NONE},
    {"latency|histogram", COMMANDS, "Bucket bounds are powers of two."},
    {"latency|history", ONE, ONE_EVENT},
    {"latency|latest", ONE, ONE_EVENT},
    {"latency|reset", ONE, NOTE_NONE},
    {"wait", ONE,
     "Never waits for more replicas in its own region. "
     "It returns W - 1, because every acknowledged write is already on W nodes. W is "
     "the smallest write quorum of any keyspace, or a smaller one that this connection has asked for. To make a write "
     "reach more replicas, use `GRAMME.PUT` with `W`. With several [regions](../guide/regions.md), a client that "
     "asks for more than W - 1 waits for copies in other regions, which are added to the reply."},
    {"command", COMMANDS, NOTE_NONE},
    {"command|count", ONE, NOTE_NONE},
    {"command|docs", COMMANDS, "Does not include arguments or history."},
    {"command|info", COMMANDS, NOTE_NONE},
    {"command|list", COMMANDS, NOTE_NONE},
    {"command|getkeys", "O(N) for N arguments", NOTE_NONE},
    {"command|getkeysandflags", "O(N) for N arguments", NOTE_NONE},
    {"cluster|info", PARTITIONS,
     "The state is `ok` while this node can reach a replica of every slot. It does not wait for other members."},
    {"cluster|slots", PARTITIONS, COORDINATORS},
    {"cluster|shards", PARTITIONS, COORDINATORS},
    {"cluster|nodes", MEMBERS,
     "Every member that stores data appears as a master. The flags show which members this node considers down."},
    {"cluster|myid", ONE, NOTE_NONE},
    {"cluster|keyslot", "O(N) for a key of N bytes", NOTE_NONE},
    {"monitor", ONE,
     "Covers all ports and threads of this node. Timestamps have millisecond precision, and lines longer than 32 MiB "
     "are truncated."},
    {"time", ONE, NOTE_NONE},
};

const struct command_note *general_note_find(struct view full_name) {
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (view_equal(full_name, view_of_string(table[i].name))) {
            return &table[i];
        }
    }
    return NULL;
}
