/* The rows of the commands that manage or inspect a node. */
#include "front/table_parts.h"

#define COST_COMMANDS "O(N) for N commands"
#define COST_SETTINGS "O(N) for N settings"
#define COST_SLOT     "O(N) for N keys in the slot's partition"
#define COST_USERS    "O(N) for N users"

#define CHANGES_USERS                                                                                                  \
    "Needs a majority of the members, and replies when all reachable members have applied the change. "                \
    "A connection is closed if its user is deleted or disabled, or if the password that it used is removed."
#define COORDINATORS "Assigns each slot to its coordinator and lists no replicas."
#define LISTS_SLOT   "Any node answers for any slot, with the keys of the selected database that the user may read."
#define ONE_EVENT    "The only event is `command`."

static const struct command config_table[] = {
    {"get", run_config_get, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.0.0",
     "Returns this node's settings that match a pattern", COST_SETTINGS, NOTE_NONE, PART_OF("config")},
    {"set", run_config_set, -4, ADMIN_FLAGS | COMMAND_SECRET, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:all_succeeded", "2.0.0", "Changes settings at run time", COST_CONSTANT,
     "Changes `busy-reply-threshold`, `slowlog-log-slower-than`, `slowlog-max-len`, `latency-monitor-threshold`, "
     "`bootstrap-rate-limit` and `tracking-table-max-keys` in [the whole "
     "region](../guide/compatibility.md#commands-for-the-whole-server), on each node until it stops. "
     "Sizes and times may have units, such as `10mb` or `2s`. "
     "Setting `tls-cert-file`, `tls-key-file` or `tls-ca-cert-file` to its current value reloads this node's "
     "certificates. "
     "`maxmemory` and `maxmemory-policy` change the default keyspace on all nodes, for good. "
     "`notify-keyspace-events`, `dynamodb-enforce-limits` and `backup-max-age` change on all nodes too. "
     "Other settings need a restart, except keyspaces, which `GRAMME.KEYSPACE` changes.",
     PART_OF("config")},
    {"resetstat", run_config_resetstat, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.0.0",
     "Resets the client and command statistics", COST_CONSTANT, NOTE_OF_REGION, PART_OF("config")},
    {"rewrite", run_config_rewrite, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.8.0",
     "Saves changes made with CONFIG SET to the configuration file", COST_SETTINGS,
     NOTE_OF_REGION " Each node writes its own file, and leaves the rest of it unchanged.", PART_OF("config")},
    HELP_OF("config", 0),
};

static const struct command acl_table[] = {
    {"whoami", run_acl_whoami, 2, SETUP_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Returns this connection's user",
     COST_CONSTANT, NOTE_NONE, PART_OF("acl")},
    {"users", run_acl_users, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Lists the user names", COST_USERS,
     NOTE_NONE, PART_OF("acl")},
    {"list", run_acl_list, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Lists the users with their rules",
     COST_USERS, "Passwords are shown as scrypt hashes instead of SHA-256.", PART_OF("acl")},
    {"getuser", run_acl_getuser, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Returns a user's rules",
     COST_USERS, NOTE_NONE, PART_OF("acl")},
    {"setuser", run_acl_setuser, -3, ADMIN_FLAGS | COMMAND_SECRET, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Creates or changes a user on every member", COST_USERS, CHANGES_USERS, PART_OF("acl")},
    {"deluser", run_acl_deluser, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Deletes users on every member and closes their connections", COST_USERS, CHANGES_USERS, PART_OF("acl")},
    {"log", run_acl_log, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Lists the commands and logins that this node denied", COST_ENTRIES,
     "Includes commands that were denied inside the scripts of this node's clients. `RESET` covers [the whole "
     "region](../guide/compatibility.md#commands-for-the-whole-server).",
     PART_OF("acl")},
    {"cat", run_acl_cat, -2, SETUP_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Lists the command categories, or the commands in one", COST_COMMANDS, NOTE_NONE, PART_OF("acl")},
    {"genpass", run_acl_genpass, -2, SETUP_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Generates a random password",
     COST_CONSTANT, NOTE_NONE, PART_OF("acl")},
    {"dryrun", run_acl_dryrun, -4, ADMIN_FLAGS | COMMAND_SECRET, GROUP_SERVER, NO_KEYS, NULL, "7.0.0",
     "Checks whether a user may run a command, without running it", COST_CONSTANT, NOTE_NONE, PART_OF("acl")},
    {"load", run_acl_load, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Not supported: users are stored in the cluster, not in a file", COST_CONSTANT, NOTE_NONE, PART_OF("acl")},
    {"save", run_acl_save, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Has no effect: changes to users are always saved", COST_CONSTANT, NOTE_NONE, PART_OF("acl")},
    HELP_OF("acl", 0),
};

static const struct command module_table[] = {
    {"list", run_module_list, 2, COMMAND_ADMIN | COMMAND_NOSCRIPT, GROUP_SERVER, NO_KEYS, NULL, "4.0.0",
     "Returns an empty list: Gramme does not have modules", COST_CONSTANT, NOTE_NONE, PART_OF("module")},
    HELP_OF("module", 0),
};

static const struct command administration_rows[] = {
    {"info", run_info, -1, ANY_FLAGS | COMMAND_DANGEROUS, GROUP_SERVER, NO_KEYS,
     "nondeterministic_output request_policy:all_shards response_policy:special", "1.0.0",
     "Returns this node's status and statistics", COST_CONSTANT,
     "Has the Redis fields that apply to Gramme, plus fields that start with `gramme_`.", LEAF},
    {"config", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "2.0.0", "Commands for managing settings", UNDOCUMENTED,
     PARENT_OF(config_table)},
    {"acl", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Commands for managing users", UNDOCUMENTED,
     PARENT_OF(acl_table)},
    {"module", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "4.0.0", "Commands for modules, which Gramme does not have",
     UNDOCUMENTED, PARENT_OF(module_table)},
};

const struct command_part administration_command_part = PART_OF_ROWS(administration_rows);

static const struct command debug_table[] = {
    {"sleep", run_debug_sleep, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.2.12",
     "Blocks one thread of this node for a number of seconds", COST_CONSTANT,
     "Blocks the thread that serves this connection, and with it that thread's share of the keys. Needs "
     "`debug-commands yes-i-know` in the configuration. `DEBUG` has no other subcommands.",
     PART_OF("debug")},
    HELP_OF("debug", 0),
};

static const struct command hotkeys_table[] = {
    {"get", run_hotkeys_get, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, TIP_RANDOM_OUTPUT, "9.2.0",
     "Lists the 16 keys and items that this node's clients use most", "O(N) for N connections",
     "Replies as in Valkey, and is always on. See [Find the cause of a "
     "load](../operations/monitoring.md#find-the-cause-of-a-load).",
     PART_OF("hotkeys")},
    {"reset", run_hotkeys_reset, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "9.2.0", "Forgets the hot keys",
     COST_CONSTANT, NOTE_OF_REGION, PART_OF("hotkeys")},
    HELP_OF("hotkeys", 0),
};

static const struct command slowlog_table[] = {
    {"get", run_slowlog_get, -2, COMMAND_ADMIN | ANY_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes nondeterministic_output", "2.2.12", "Lists this node's slow commands, newest first",
     COST_ENTRIES,
     "Each entry has a seventh element that shows where the time went, in microseconds: waiting for the key, the "
     "coordinator's own storage, and each replica. Times come from a clock that is read once per event loop "
     "iteration.",
     PART_OF("slowlog")},
    {"len", run_slowlog_len, 2, COMMAND_ADMIN | ANY_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:agg_sum nondeterministic_output", "2.2.12",
     "Counts the entries in this node's slow log", COST_CONSTANT, NOTE_NONE, PART_OF("slowlog")},
    {"reset", run_slowlog_reset, 2, COMMAND_ADMIN | ANY_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:all_succeeded", "2.2.12", "Clears the slow log", COST_CONSTANT,
     NOTE_OF_REGION, PART_OF("slowlog")},
    HELP_OF("slowlog", 0),
};

static const struct command latency_table[] = {
    {"histogram", run_latency_histogram, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS,
     "nondeterministic_output request_policy:all_nodes response_policy:special", "7.0.0",
     "Returns a latency histogram for each command", COST_COMMANDS, "Bucket bounds are powers of two.",
     PART_OF("latency")},
    {"history", run_latency_history, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS,
     "nondeterministic_output request_policy:all_nodes response_policy:special", "2.8.13",
     "Lists the recorded latency spikes", COST_CONSTANT, ONE_EVENT, PART_OF("latency")},
    {"latest", run_latency_latest, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS,
     "nondeterministic_output request_policy:all_nodes response_policy:special", "2.8.13",
     "Returns the most recent and the longest latency spike", COST_CONSTANT, ONE_EVENT, PART_OF("latency")},
    {"reset", run_latency_reset, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:agg_sum", "2.8.13", "Clears the recorded latency spikes", COST_CONSTANT,
     NOTE_OF_REGION, PART_OF("latency")},
    HELP_OF("latency", 0),
};

static const struct command command_command_table[] = {
    {"count", run_command_count, 2, ANY_FLAGS | COMMAND_ACL_CONNECTION, GROUP_SERVER, NO_KEYS, NULL, "2.8.13",
     "Counts the supported commands", COST_CONSTANT, NOTE_NONE, PART_OF("command")},
    {"docs", run_command_docs, -2, ANY_FLAGS | COMMAND_ACL_CONNECTION, GROUP_SERVER, NO_KEYS, TIP_RANDOM_ORDER, "7.0.0",
     "Returns the summary and cost of commands", COST_COMMANDS, "Does not include the history.", PART_OF("command")},
    {"info", run_command_info, -2, ANY_FLAGS | COMMAND_ACL_CONNECTION, GROUP_SERVER, NO_KEYS, TIP_RANDOM_ORDER,
     "2.8.13", "Returns the arity, flags and key positions of commands", COST_COMMANDS, NOTE_NONE, PART_OF("command")},
    {"list", run_command_list, -2, ANY_FLAGS | COMMAND_ACL_CONNECTION, GROUP_SERVER, NO_KEYS, TIP_RANDOM_ORDER, "7.0.0",
     "Lists the names of the supported commands", COST_COMMANDS, NOTE_NONE, PART_OF("command")},
    {"getkeys", run_command_getkeys, -4, ANY_FLAGS | COMMAND_ACL_CONNECTION | COMMAND_SECRET, GROUP_SERVER, NO_KEYS,
     NULL, "2.8.13", "Lists the keys that a command would use", "O(N) for N arguments", NOTE_NONE, PART_OF("command")},
    {"getkeysandflags", run_command_getkeysandflags, -4, ANY_FLAGS | COMMAND_ACL_CONNECTION | COMMAND_SECRET,
     GROUP_SERVER, NO_KEYS, NULL, "7.0.0", "Lists the keys that a command would use, and how it uses them",
     "O(N) for N arguments", NOTE_NONE, PART_OF("command")},
    HELP_OF("command", COMMAND_ACL_CONNECTION),
};

static const struct command cluster_table[] = {
    {"info", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, TIP_RANDOM_OUTPUT, "3.0.0",
     "Reports the state of the cluster as this node sees it", COST_PARTITIONS,
     "The state is `ok` while this node can reach a replica of every slot. It does not wait for other members.",
     PART_OF("cluster")},
    {"slots", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, TIP_RANDOM_OUTPUT, "3.0.0",
     "Maps each range of slots to a node", COST_PARTITIONS, COORDINATORS, PART_OF("cluster")},
    {"shards", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, TIP_RANDOM_OUTPUT, "7.0.0",
     "Lists each node with its ranges of slots", COST_PARTITIONS, COORDINATORS, PART_OF("cluster")},
    {"nodes", run_cluster_nodes, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, TIP_RANDOM_OUTPUT, "3.0.0",
     "Lists the members in Redis Cluster's format", COST_MEMBERS,
     "Every member that stores data appears as a master. The flags show which members this node considers down. "
     "With `redis-mode standalone`, only the port for Redis Cluster clients answers.",
     PART_OF("cluster")},
    {"myid", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0", "Returns this node's ID",
     COST_CONSTANT, NOTE_NONE, PART_OF("cluster")},
    {"keyslot", run_cluster, 3, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0", "Returns a key's hash slot",
     "O(N) for a key of N bytes", NOTE_NONE, PART_OF("cluster")},
    {"myshardid", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, NULL, "7.2.0",
     "Returns this node's ID, because each node appears as a shard of its own", COST_CONSTANT, NOTE_NONE,
     PART_OF("cluster")},
    {"countkeysinslot", run_cluster_countkeysinslot, 3, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Counts the keys in a hash slot", COST_SLOT, LISTS_SLOT, PART_OF("cluster")},
    {"getkeysinslot", run_cluster_getkeysinslot, 4, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, TIP_RANDOM_OUTPUT, "3.0.0",
     "Lists keys in a hash slot", COST_SLOT, LISTS_SLOT, PART_OF("cluster")},
    HELP_OF("cluster", 0),
};

static const struct command inspection_rows[] = {
    {"debug", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "1.0.0", "Commands for testing", UNDOCUMENTED,
     PARENT_OF(debug_table)},
    {"hotkeys", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "9.2.0", "Commands for finding hot keys", UNDOCUMENTED,
     PARENT_OF(hotkeys_table)},
    {"slowlog", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "2.2.12", "Commands for the slow log", UNDOCUMENTED,
     PARENT_OF(slowlog_table)},
    {"latency", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "2.8.13", "Commands for latency statistics", UNDOCUMENTED,
     PARENT_OF(latency_table)},
    {"wait", run_wait, 3, COMMAND_NOSCRIPT | COMMAND_ACL_CONNECTION, GROUP_GENERIC, NO_KEYS,
     "request_policy:all_shards response_policy:agg_min", "3.0.0",
     "Returns how many other replicas are known to have this connection's writes", COST_CONSTANT,
     "Never waits for more replicas in its own region. "
     "It returns W - 1, because every acknowledged write is already on W nodes. W is "
     "the smallest write quorum of any keyspace, or a smaller one that this connection has asked for. To make a write "
     "reach more replicas, use `GRAMME.PUT` with `W`. With several [regions](../operations/regions.md), a client that "
     "asks for more than W - 1 waits for copies in other regions, which are added to the reply.",
     LEAF},
    {"waitaof", run_waitaof, 4, COMMAND_NOSCRIPT | COMMAND_ACL_CONNECTION, GROUP_GENERIC, NO_KEYS,
     "request_policy:all_shards response_policy:agg_min", "7.2.0",
     "Returns how many replicas have synced this connection's writes to disk", COST_CONSTANT,
     "Returns 1 and W - 1 at once, because with `durability sync` an acknowledged write is already on the disks of W "
     "nodes. This node need not be one of them. The command fails with `storage memory`, or if any keyspace has a "
     "weaker durability.",
     LEAF},
    {"command", run_command, -1, ANY_FLAGS | COMMAND_ACL_CONNECTION, GROUP_SERVER, NO_KEYS, TIP_RANDOM_ORDER, "2.8.13",
     "Describes all supported commands", COST_COMMANDS, NOTE_NONE, PARENT_OF(command_command_table)},
    {"cluster", run_cluster, -2, 0, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0", "Commands for Redis Cluster clients",
     UNDOCUMENTED, PARENT_OF(cluster_table)},
    {"monitor", run_monitor, 1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "1.0.0",
     "Streams the commands that this node receives", COST_CONSTANT,
     "Covers all ports and threads of this node. Timestamps have millisecond precision, and lines longer than 32 MiB "
     "are truncated.",
     LEAF},
    {"time", run_time, 1, ANY_FLAGS | COMMAND_FAST, GROUP_SERVER, NO_KEYS, TIP_RANDOM_OUTPUT, "2.6.0",
     "Returns this node's time", COST_CONSTANT, NOTE_NONE, LEAF},
};

const struct command_part inspection_command_part = PART_OF_ROWS(inspection_rows);
