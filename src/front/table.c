/* The commands. Names, arities, flags, key positions and tips are those that Redis 7.0 tells of them. */
#include "front/commands/commands.h"
#include "front/table_parts.h"
#include "types/commands.h"

#define EVAL_FLAGS (COMMAND_NOSCRIPT | COMMAND_STALE | COMMAND_MOVABLE_KEYS)

static const char random_order[] = TIP_RANDOM_ORDER;
static const char random_output[] = TIP_RANDOM_OUTPUT;
static const char scan_tips[] = "nondeterministic_output request_policy:special";
static const char keys_tips[] = "request_policy:all_shards nondeterministic_output_order";
static const char random_key_tips[] = "request_policy:all_shards nondeterministic_output";
static const char sum_of_shards_all[] = "request_policy:all_shards response_policy:agg_sum";
static const char sum_of_shards[] = "request_policy:multi_shard response_policy:agg_sum";

#define HELP_OF(parent)                                                                                                \
    { "help", run_help, 2, ANY_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "5.0.0", "Lists the subcommands", PART_OF(parent) }

static const struct command client_table[] = {
    {"id", run_client_id, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "5.0.0", "Returns this connection's ID",
     PART_OF("client")},
    {"setname", run_client_setname, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.6.9", "Names this connection",
     PART_OF("client")},
    {"getname", run_client_getname, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.6.9",
     "Returns this connection's name", PART_OF("client")},
    {"setinfo", run_client_setinfo, 4, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "7.2.0",
     "Records the name or version of the client's library", PART_OF("client")},
    {"list", run_client_list, -2, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, random_output, "2.4.0",
     "Lists this node's connections", PART_OF("client")},
    {"kill", run_client_kill, -3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.4.0",
     "Closes connections to this node", PART_OF("client")},
    {"pause", run_client_pause, -3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.9.50",
     "Pauses this node's clients for a number of milliseconds", PART_OF("client")},
    {"unpause", run_client_unpause, 2, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.2.0",
     "Resumes this node's paused clients", PART_OF("client")},
    {"reply", run_client_reply, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "3.2.0",
     "Turns replies on or off for this connection", PART_OF("client")},
    {"info", run_client_info, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, random_output, "6.2.0",
     "Describes this connection", PART_OF("client")},
    {"no-evict", run_client_no_evict, 3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "7.0.0",
     "Has no effect: Gramme never evicts clients", PART_OF("client")},
    {"no-touch", run_client_no_touch, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "7.2.0",
     "Has no effect: Gramme does not record when keys are read", PART_OF("client")},
    {"tracking", run_client_tracking, -3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Accepts OFF and refuses ON: client-side caching is not supported", PART_OF("client")},
    {"trackinginfo", run_client_trackinginfo, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.2.0",
     "Reports that tracking is off", PART_OF("client")},
    {"getredir", run_client_getredir, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Returns -1, because tracking is off", PART_OF("client")},
    {"caching", run_client_caching, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Returns an error, because tracking is off", PART_OF("client")},
    {"unblock", run_client_unblock, -3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "5.0.0",
     "Wakes a client that is blocked in a command such as BLPOP", PART_OF("client")},
    HELP_OF("client"),
};

static const struct command object_table[] = {
    {"encoding", run_object_encoding, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), random_output, "2.2.3",
     "Returns the encoding that Redis would use for the value", PART_OF("object")},
    {"freq", run_object_freq, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), random_output, "4.0.0",
     "Returns an error: Gramme does not count reads", PART_OF("object")},
    {"idletime", run_object_idletime, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), random_output, "2.2.3",
     "Returns the seconds since the value was last written", PART_OF("object")},
    {"refcount", run_object_refcount, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), random_output, "2.2.3",
     "Always returns 1 for an existing key", PART_OF("object")},
    HELP_OF("object"),
};

static const struct command memory_table[] = {
    {"usage", run_memory_usage, -3, COMMAND_READONLY, GROUP_SERVER, SECOND_KEY(KEY_RO), NULL, "4.0.0",
     "Returns the bytes that one replica stores for a key", PART_OF("memory")},
    HELP_OF("memory"),
};

static const struct command pubsub_table[] = {
    {"channels", run_pubsub_channels, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0",
     "Lists the channels that have subscribers", PART_OF("pubsub")},
    {"numpat", run_pubsub_numpat, 2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0",
     "Counts the patterns that have subscribers", PART_OF("pubsub")},
    {"numsub", run_pubsub_numsub, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0",
     "Counts the subscribers of each channel", PART_OF("pubsub")},
    {"shardchannels", run_pubsub_shardchannels, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Lists the sharded channels that have subscribers", PART_OF("pubsub")},
    {"shardnumsub", run_pubsub_shardnumsub, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Counts the subscribers of each sharded channel", PART_OF("pubsub")},
    HELP_OF("pubsub"),
};

static const struct command config_table[] = {
    {"get", run_config_get, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.0.0",
     "Returns this node's settings that match a pattern", PART_OF("config")},
    {"set", run_config_set, -4, ADMIN_FLAGS | COMMAND_SECRET, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:all_succeeded", "2.0.0", "Changes settings of this node at run time",
     PART_OF("config")},
    {"resetstat", run_config_resetstat, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.0.0",
     "Resets this node's client and command statistics", PART_OF("config")},
    {"rewrite", run_config_rewrite, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.8.0",
     "Saves changes made with CONFIG SET to the configuration file", PART_OF("config")},
    HELP_OF("config"),
};

static const char all_nodes[] = "request_policy:all_nodes nondeterministic_output";
static const char all_nodes_special[] = "nondeterministic_output request_policy:all_nodes response_policy:special";

static const struct command slowlog_table[] = {
    {"get", run_slowlog_get, -2, COMMAND_ADMIN | ANY_FLAGS, GROUP_SERVER, NO_KEYS, all_nodes, "2.2.12",
     "Lists this node's slow commands, newest first", PART_OF("slowlog")},
    {"len", run_slowlog_len, 2, COMMAND_ADMIN | ANY_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:agg_sum nondeterministic_output", "2.2.12",
     "Counts the entries in this node's slow log", PART_OF("slowlog")},
    {"reset", run_slowlog_reset, 2, COMMAND_ADMIN | ANY_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:all_succeeded", "2.2.12", "Clears this node's slow log",
     PART_OF("slowlog")},
    HELP_OF("slowlog"),
};

static const struct command latency_table[] = {
    {"histogram", run_latency_histogram, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, all_nodes_special, "7.0.0",
     "Returns a latency histogram for each command", PART_OF("latency")},
    {"history", run_latency_history, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, all_nodes_special, "2.8.13",
     "Lists the recorded latency spikes", PART_OF("latency")},
    {"latest", run_latency_latest, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, all_nodes_special, "2.8.13",
     "Returns the most recent and the longest latency spike", PART_OF("latency")},
    {"reset", run_latency_reset, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_nodes response_policy:agg_sum", "2.8.13", "Clears the recorded latency spikes",
     PART_OF("latency")},
    HELP_OF("latency"),
};

static const struct command debug_table[] = {
    {"sleep", run_debug_sleep, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.2.12",
     "Blocks one thread of this node for a number of seconds", PART_OF("debug")},
    HELP_OF("debug"),
};

static const struct command command_command_table[] = {
    {"count", run_command_count, 2, ANY_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.8.13", "Counts the supported commands",
     PART_OF("command")},
    {"docs", run_command_docs, -2, ANY_FLAGS, GROUP_SERVER, NO_KEYS, random_order, "7.0.0",
     "Returns the summary and cost of commands", PART_OF("command")},
    {"info", run_command_info, -2, ANY_FLAGS, GROUP_SERVER, NO_KEYS, random_order, "2.8.13",
     "Returns the arity, flags and key positions of commands", PART_OF("command")},
    {"list", run_command_list, -2, ANY_FLAGS, GROUP_SERVER, NO_KEYS, random_order, "7.0.0",
     "Lists the names of the supported commands", PART_OF("command")},
    {"getkeys", run_command_getkeys, -4, ANY_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "2.8.13",
     "Lists the keys that a command would use", PART_OF("command")},
    {"getkeysandflags", run_command_getkeysandflags, -4, ANY_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "7.0.0",
     "Lists the keys that a command would use, and how it uses them", PART_OF("command")},
    HELP_OF("command"),
};

static const struct command cluster_table[] = {
    {"info", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, random_output, "3.0.0",
     "Reports the state of the cluster as this node sees it", PART_OF("cluster")},
    {"slots", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, random_output, "3.0.0",
     "Maps each range of slots to a node", PART_OF("cluster")},
    {"shards", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, random_output, "7.0.0",
     "Lists each node with its ranges of slots", PART_OF("cluster")},
    {"nodes", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, random_output, "3.0.0",
     "Lists the members in Redis Cluster's format", PART_OF("cluster")},
    {"myid", run_cluster, 2, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0", "Returns this node's ID",
     PART_OF("cluster")},
    {"keyslot", run_cluster, 3, COMMAND_STALE, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0", "Returns a key's hash slot",
     PART_OF("cluster")},
    HELP_OF("cluster"),
};

static const struct command keyspace_table[] = {
    {"set", run_gramme_keyspace_set, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Creates or changes the keyspace for a key prefix", PART_OF("gramme.keyspace")},
    {"del", run_gramme_keyspace_del, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Removes a keyspace's settings and keeps its keys", PART_OF("gramme.keyspace")},
    HELP_OF("gramme.keyspace"),
};

static const struct command members_table[] = {
    {"log", run_gramme_members_log, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Returns the membership log after a given version", PART_OF("gramme.members")},
    {"change", run_gramme_members_change, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Changes the membership immediately, without a plan", PART_OF("gramme.members")},
    {"stage", run_gramme_members_stage, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Stages a membership change", PART_OF("gramme.members")},
    {"unstage", run_gramme_members_unstage, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Discards the staged changes for one node, or all of them", PART_OF("gramme.members")},
    {"commit", run_gramme_members_commit, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Starts the staged membership changes", PART_OF("gramme.members")},
    {"acknowledge-loss", run_gramme_members_acknowledge_loss, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.3.0",
     "Clears the warning that every replica of some partitions lost its data", PART_OF("gramme.members")},
    {"seek", run_gramme_members_seek, 9, ADMIN_FLAGS | COMMAND_NO_AUTH | COMMAND_SECRET, GROUP_SERVER, NO_KEYS, NULL,
     "0.1.0", "Returns what a new node needs to join the cluster", PART_OF("gramme.members")},
    HELP_OF("gramme.members"),
};

static const struct command function_table[] = {
    {"flush", run_function_flush, -2, COMMAND_NOSCRIPT | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Has no effect: Gramme does not have functions", PART_OF("function")},
    {"list", run_function_list, -2, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0", "Returns an empty list",
     PART_OF("function")},
    {"stats", run_function_stats, 2, COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Reports that no function is running", PART_OF("function")},
    {"kill", run_function_kill, 2, COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Returns an error, because no function is running", PART_OF("function")},
    {"delete", run_function_delete, 3, COMMAND_NOSCRIPT | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING, NO_KEYS, NULL,
     "7.0.0", "Returns an error, because no library exists", PART_OF("function")},
    {"load", run_no_scripting, -3, COMMAND_NOSCRIPT | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Not supported; use EVAL", PART_OF("function")},
    {"dump", run_no_scripting, 2, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0", "Not supported; use EVAL",
     PART_OF("function")},
    {"restore", run_no_scripting, -3, COMMAND_NOSCRIPT | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Not supported; use EVAL", PART_OF("function")},
    HELP_OF("function"),
};

static const struct command script_table[] = {
    {"flush", run_script_flush, -2, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Empties the script cache", PART_OF("script")},
    {"exists", run_script_exists, -3, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Checks whether scripts are cached", PART_OF("script")},
    {"kill", run_script_kill, 2, COMMAND_NOSCRIPT | COMMAND_ALLOW_BUSY, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Stops the scripts that have been running for long", PART_OF("script")},
    {"load", run_script_load, 3, COMMAND_NOSCRIPT | COMMAND_STALE, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0",
     "Caches a script and returns its SHA-1 digest for EVALSHA", PART_OF("script")},
    {"debug", run_no_scripting, 3, COMMAND_NOSCRIPT, GROUP_SCRIPTING, NO_KEYS, NULL, "3.2.0",
     "Not supported: Gramme does not have a Lua debugger", PART_OF("script")},
    HELP_OF("script"),
};

static const struct command module_table[] = {
    {"list", run_module_list, 2, COMMAND_ADMIN | COMMAND_NOSCRIPT, GROUP_SERVER, NO_KEYS, NULL, "4.0.0",
     "Returns an empty list: Gramme does not have modules", PART_OF("module")},
    HELP_OF("module"),
};

static const struct command acl_table[] = {
    {"whoami", run_acl_whoami, 2, SETUP_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Returns this connection's user",
     PART_OF("acl")},
    {"users", run_acl_users, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Lists the user names",
     PART_OF("acl")},
    {"list", run_acl_list, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Lists the users with their rules",
     PART_OF("acl")},
    {"getuser", run_acl_getuser, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Returns a user's rules",
     PART_OF("acl")},
    {"setuser", run_acl_setuser, -3, ADMIN_FLAGS | COMMAND_SECRET, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Creates or changes a user on every member", PART_OF("acl")},
    {"deluser", run_acl_deluser, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Deletes users on every member and closes their connections", PART_OF("acl")},
    {"log", run_acl_log, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Lists the commands and logins that this node denied", PART_OF("acl")},
    {"cat", run_acl_cat, -2, SETUP_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Lists the command categories, or the commands in one", PART_OF("acl")},
    {"genpass", run_acl_genpass, -2, SETUP_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Generates a random password",
     PART_OF("acl")},
    {"dryrun", run_acl_dryrun, -4, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "7.0.0",
     "Checks whether a user may run a command, without running it", PART_OF("acl")},
    {"load", run_acl_load, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Not supported: users are stored in the cluster, not in a file", PART_OF("acl")},
    {"save", run_acl_save, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "6.0.0",
     "Has no effect: changes to users are always saved", PART_OF("acl")},
    HELP_OF("acl"),
};

static const struct command table[] = {
    {"ping", run_ping, -1, COMMAND_FAST | COMMAND_LISTENER, GROUP_CONNECTION, NO_KEYS,
     "request_policy:all_shards response_policy:all_succeeded", "1.0.0", "Checks that the node responds", LEAF},
    {"echo", run_echo, 2, ANY_FLAGS | COMMAND_FAST, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0", "Returns its argument",
     LEAF},
    {"quit", run_quit, -1, ACCESS_FLAGS | COMMAND_AT_ONCE | COMMAND_LISTENER, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0",
     "Closes the connection", LEAF},
    {"reset", run_reset, 1, ACCESS_FLAGS | COMMAND_AT_ONCE | COMMAND_LISTENER, GROUP_CONNECTION, NO_KEYS, NULL, "6.2.0",
     "Returns the connection to its initial state", LEAF},
    {"hello", run_hello, -1, ACCESS_FLAGS | COMMAND_SECRET, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Selects the protocol version and describes the server", LEAF},
    {"auth", run_auth, -2, ACCESS_FLAGS | COMMAND_SECRET, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0",
     "Logs the connection in as a user", LEAF},
    {"select", run_select, 2, ANY_FLAGS | COMMAND_FAST, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0",
     "Switches this connection to a database from 0 to 15", LEAF},
    {"client", NULL, -2, 0, GROUP_CONNECTION, NO_KEYS, NULL, "2.4.0", "Commands for managing connections",
     PARENT_OF(client_table)},
    {"readonly", run_nothing, 1, ANY_FLAGS | COMMAND_FAST, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Has no effect: any node serves any request", LEAF},
    {"readwrite", run_nothing, 1, ANY_FLAGS | COMMAND_FAST, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Has no effect: any node serves any request", LEAF},
    {"asking", run_nothing, 1, COMMAND_FAST, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Has no effect: any node serves any request", LEAF},

    {"get", run_get, 2, READ_FLAGS, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "1.0.0",
     "Returns a key's value, or the newest of its siblings", LEAF},
    {"set", run_set, -3, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE | KEY_VARIABLE), NULL, "1.0.0", "Sets a key's value", LEAF},
    {"setnx", run_setnx, 3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_OW | KEY_INSERT),
     NULL, "1.0.0", "Sets a key only if it does not exist", LEAF},
    {"setex", run_setex, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ONE_KEY(KEY_OW | KEY_UPDATE), NULL, "2.0.0",
     "Sets a key with a TTL in seconds", LEAF},
    {"psetex", run_psetex, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ONE_KEY(KEY_OW | KEY_UPDATE), NULL,
     "2.6.0", "Sets a key with a TTL in milliseconds", LEAF},
    {"getset", run_getset, 3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST, GROUP_STRING,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0", "Sets a key and returns its previous value", LEAF},
    {"getdel", run_getdel, 2, COMMAND_WRITE | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "6.2.0", "Deletes a key and returns its value", LEAF},
    {"getex", run_getex, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE),
     NULL, "6.2.0", "Returns a key's value and changes its TTL", LEAF},
    {"strlen", run_strlen, 2, READ_FLAGS, GROUP_STRING, ONE_KEY(KEY_RO), NULL, "2.2.0", "Returns the length of a value",
     LEAF},
    {"incr", run_incr, 2, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Adds one to a counter", LEAF},
    {"decr", run_decr, 2, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Subtracts one from a counter", LEAF},
    {"incrby", run_incrby, 3, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Adds an integer to a counter", LEAF},
    {"decrby", run_decrby, 3, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Subtracts an integer from a counter", LEAF},
    {"incrbyfloat", run_incrbyfloat, 3, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL,
     "2.6.0", "Adds a floating-point number to a value", LEAF},
    {"append", run_append, 3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST, GROUP_STRING,
     ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.0.0", "Appends bytes to a value", LEAF},
    {"setrange", run_setrange, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.2.0", "Overwrites part of a value, starting at an offset", LEAF},
    {"getrange", run_getrange, 4, COMMAND_READONLY, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.4.0",
     "Returns part of a value", LEAF},
    {"substr", run_getrange, 4, COMMAND_READONLY, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "1.0.0",
     "An alias of GETRANGE", LEAF},
    {"mget", run_mget, -2, READ_FLAGS, GROUP_STRING, ALL_KEYS(KEY_RO | KEY_ACCESS), "request_policy:multi_shard",
     "1.0.0", "Returns the values of several keys", LEAF},
    {"mset", run_mset, -3, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ALL_PAIRS(KEY_OW | KEY_UPDATE),
     "request_policy:multi_shard response_policy:all_succeeded", "1.0.1", "Sets several keys, but not atomically",
     LEAF},
    {"msetnx", run_msetnx, -3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING,
     ALL_PAIRS(KEY_OW | KEY_INSERT), "request_policy:multi_shard response_policy:agg_min", "1.0.1",
     "Sets several keys only if none of them exists", LEAF},
    {"lcs", run_lcs, -3, COMMAND_READONLY, GROUP_STRING, TWO_KEYS(KEY_RO | KEY_ACCESS), NULL, "7.0.0",
     "Finds the longest common subsequence of two values", LEAF},

    {"setbit", run_setbit, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_BITMAP, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE),
     NULL, "2.2.0", "Sets or clears a bit and returns its previous state", LEAF},
    {"getbit", run_getbit, 3, READ_FLAGS, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.2.0",
     "Returns one bit of a value", LEAF},
    {"bitcount", run_bitcount, -2, COMMAND_READONLY, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.6.0",
     "Counts the set bits in a value or in part of it", LEAF},
    {"bitpos", run_bitpos, -3, COMMAND_READONLY, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.8.7",
     "Finds the first set or clear bit", LEAF},
    {"bitfield", run_bitfield, -2, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_BITMAP,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE | KEY_VARIABLE), NULL, "3.2.0",
     "Reads, sets and increments integers packed into a value", LEAF},
    {"bitfield_ro", run_bitfield_ro, -2, READ_FLAGS, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "6.0.0",
     "Reads integers packed into a value", LEAF},
    {"bitop", run_bitop, -4, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_BITMAP,
     KEYS_FROM_SECOND(KEY_OW | KEY_UPDATE), NULL, "2.6.0", "Combines values bit by bit and stores the result",
     SOURCES(KEY_RO | KEY_ACCESS)},

    {"del", run_del, -2, COMMAND_WRITE, GROUP_GENERIC, ALL_KEYS(KEY_RM | KEY_DELETE), sum_of_shards, "1.0.0",
     "Deletes keys", LEAF},
    {"unlink", run_del, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ALL_KEYS(KEY_RM | KEY_DELETE), sum_of_shards,
     "4.0.0", "Deletes keys, exactly as DEL does", LEAF},
    {"exists", run_exists, -2, READ_FLAGS, GROUP_GENERIC, ALL_KEYS(KEY_RO), sum_of_shards, "1.0.0",
     "Counts how many of the given keys exist", LEAF},
    {"touch", run_exists, -2, READ_FLAGS, GROUP_GENERIC, ALL_KEYS(KEY_RO), sum_of_shards, "3.2.1",
     "Counts how many of the given keys exist", LEAF},
    {"object", NULL, -2, 0, GROUP_GENERIC, NO_KEYS, NULL, "2.2.3", "Commands for inspecting how values are stored",
     PARENT_OF(object_table)},
    {"memory", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "4.0.0", "Commands for inspecting memory use",
     PARENT_OF(memory_table)},
    {"rename", run_rename, 3, COMMAND_JOINT | COMMAND_WRITE, GROUP_GENERIC, TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "1.0.0", "Renames a key", TARGET(KEY_OW | KEY_UPDATE)},
    {"renamenx", run_renamenx, 3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC,
     TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "1.0.0", "Renames a key only if the new name does not exist",
     TARGET(KEY_OW | KEY_INSERT)},
    {"copy", run_copy, -3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_GENERIC,
     TWO_KEYS(KEY_RO | KEY_ACCESS), NULL, "6.2.0", "Copies a key's value and TTL to another key",
     TARGET(KEY_OW | KEY_UPDATE)},
    {"move", run_move, 3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0", "Moves a key to another database", LEAF},
    {"dump", run_dump, 2, COMMAND_READONLY, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), random_output, "2.6.0",
     "Serializes a value in Redis' DUMP format", LEAF},
    {"restore", run_restore, -4, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_DANGEROUS, GROUP_GENERIC,
     ONE_KEY(KEY_OW | KEY_UPDATE), NULL, "2.6.0", "Creates a key from a DUMP payload of Gramme or Redis", LEAF},
    {"restore-asking", run_restore, -4, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_DANGEROUS, GROUP_GENERIC,
     ONE_KEY(KEY_OW | KEY_UPDATE), NULL, "3.0.0", "An alias of RESTORE, which Redis Cluster's MIGRATE sends", LEAF},
    {"type", run_type, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO), NULL, "1.0.0", "Returns a key's data type", LEAF},
    {"ttl", run_ttl, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), random_output, "1.0.0",
     "Returns a key's remaining TTL in seconds", LEAF},
    {"pttl", run_pttl, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), random_output, "2.6.0",
     "Returns a key's remaining TTL in milliseconds", LEAF},
    {"expiretime", run_expiretime, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "7.0.0",
     "Returns a key's expiry time in Unix seconds", LEAF},
    {"pexpiretime", run_pexpiretime, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "7.0.0",
     "Returns a key's expiry time in Unix milliseconds", LEAF},
    {"expire", run_expire, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "1.0.0",
     "Sets a key's TTL in seconds", LEAF},
    {"pexpire", run_pexpire, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.6.0", "Sets a key's TTL in milliseconds", LEAF},
    {"expireat", run_expireat, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "1.2.0", "Sets a key's expiry time in Unix seconds", LEAF},
    {"pexpireat", run_pexpireat, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.6.0", "Sets a key's expiry time in Unix milliseconds", LEAF},
    {"persist", run_persist, 2, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.2.0", "Removes a key's TTL", LEAF},

    {"scan", run_scan, -2, COMMAND_READONLY, GROUP_GENERIC, NO_KEYS, scan_tips, "2.8.0",
     "Returns a batch of keys and a cursor for the next batch", LEAF},
    {"keys", run_keys, 2, COMMAND_READONLY | COMMAND_DANGEROUS, GROUP_GENERIC, NO_KEYS, keys_tips, "1.0.0",
     "Lists all keys that match a pattern", LEAF},
    {"randomkey", run_randomkey, 1, COMMAND_READONLY, GROUP_GENERIC, NO_KEYS, random_key_tips, "1.0.0",
     "Returns a random key", LEAF},
    {"dbsize", run_dbsize, 1, READ_FLAGS, GROUP_SERVER, NO_KEYS, sum_of_shards_all, "1.0.0",
     "Counts the keys in the selected database", LEAF},

    {"flushall", run_flushall, -1, COMMAND_WRITE | COMMAND_DANGEROUS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_shards response_policy:all_succeeded", "1.0.0",
     "Deletes all keys of all databases, on every member", LEAF},
    {"flushdb", run_flushall, -1, COMMAND_WRITE | COMMAND_DANGEROUS, GROUP_SERVER, NO_KEYS,
     "request_policy:all_shards response_policy:all_succeeded", "1.0.0",
     "Deletes all keys of the selected database, on every member", LEAF},

    {"gramme.get", run_gramme_get, -2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "0.1.0",
     "Returns a key's context and all its siblings", LEAF},
    {"gramme.put", run_gramme_put, -3, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE),
     NULL, "0.1.0", "Writes a value that replaces the versions in a context", LEAF},
    {"gramme.del", run_gramme_del, -2, COMMAND_WRITE, GROUP_GENERIC, ONE_KEY(KEY_RM | KEY_DELETE), NULL, "0.1.0",
     "Deletes the versions in a context", LEAF},
    {"gramme.hget", run_gramme_hget, -3, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "0.2.0",
     "Returns a hash field's context and all its siblings", LEAF},
    {"gramme.hset", run_gramme_hset, -4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE),
     NULL, "0.2.0", "Writes a hash field, replacing the versions in a context", LEAF},
    {"gramme.explain", run_gramme_explain, 2, COMMAND_READONLY, GROUP_SERVER, ONE_KEY(KEY_RO | KEY_ACCESS),
     random_output, "0.1.0", "Shows a key's replicas and what each of them stores", LEAF},

    {"gramme.keyspaces", run_gramme_keyspaces, 1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Lists the keyspaces and the version of their table", LEAF},
    {"gramme.keyspace", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "0.1.0", "Commands for managing keyspaces",
     PARENT_OF(keyspace_table)},
    {"gramme.members", run_gramme_members, -1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Reports the members and the progress of a membership change", PARENT_OF(members_table)},

    {"gramme.backup", run_gramme_backup, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Copies this node's data to a new folder on its machine", LEAF},
    {"gramme.snapshot", run_gramme_snapshot, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.3.0",
     "Sends this node's data to a client that collects a backup", LEAF},
    {"gramme.restore", run_gramme_restore, -3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_ADMIN, GROUP_SERVER,
     ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "0.1.0", "Merges one record from a backup into a key", LEAF},

    {"subscribe", run_subscribe, -2, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0", "Subscribes to channels",
     LEAF},
    {"unsubscribe", run_unsubscribe, -1, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Unsubscribes from some or all channels", LEAF},
    {"psubscribe", run_psubscribe, -2, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Subscribes to the channels that match patterns", LEAF},
    {"punsubscribe", run_punsubscribe, -1, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Unsubscribes from some or all patterns", LEAF},
    {"publish", run_publish, 3, TELL_FLAGS | COMMAND_FAST | COMMAND_MAY_REPLICATE, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Sends a message to a channel's subscribers on all nodes", LEAF},
    {"ssubscribe", run_ssubscribe, -2, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Subscribes to sharded channels", LEAF},
    {"sunsubscribe", run_sunsubscribe, -1, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Unsubscribes from some or all sharded channels", LEAF},
    {"spublish", run_spublish, 3, TELL_FLAGS | COMMAND_FAST | COMMAND_MAY_REPLICATE, GROUP_PUBSUB, NO_KEYS, NULL,
     "7.0.0", "Sends a message to a sharded channel's subscribers on all nodes", LEAF},
    {"pubsub", NULL, -2, 0, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0", "Commands for inspecting channels",
     PARENT_OF(pubsub_table)},

    {"eval", run_eval, -3, EVAL_FLAGS | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "2.6.0", "Runs a Lua script", LEAF},
    {"evalsha", run_evalsha, -3, EVAL_FLAGS | COMMAND_MAY_REPLICATE, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "2.6.0", "Runs a cached script by its SHA-1 digest",
     LEAF},
    {"eval_ro", run_eval_ro, -3, EVAL_FLAGS | COMMAND_READONLY, GROUP_SCRIPTING, COUNTED_KEYS(2, KEY_RO | KEY_ACCESS),
     NULL, "7.0.0", "Runs a read-only Lua script", LEAF},
    {"evalsha_ro", run_evalsha_ro, -3, EVAL_FLAGS | COMMAND_READONLY, GROUP_SCRIPTING,
     COUNTED_KEYS(2, KEY_RO | KEY_ACCESS), NULL, "7.0.0", "Runs a cached read-only script by its SHA-1 digest", LEAF},

    {"multi", run_multi, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY | COMMAND_AT_ONCE, GROUP_TRANSACTIONS,
     NO_KEYS, NULL, "1.2.0", "Starts queueing commands for a transaction", LEAF},
    {"exec", run_exec, 1, SETUP_FLAGS | COMMAND_SKIP_SLOWLOG | COMMAND_AT_ONCE, GROUP_TRANSACTIONS, NO_KEYS, NULL,
     "1.2.0", "Runs the queued commands", LEAF},
    {"discard", run_discard, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY | COMMAND_AT_ONCE, GROUP_TRANSACTIONS,
     NO_KEYS, NULL, "2.0.0", "Discards the queued commands", LEAF},
    {"watch", run_watch, -2, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY | COMMAND_AT_ONCE, GROUP_TRANSACTIONS,
     ALL_KEYS(KEY_RO), NULL, "2.2.0", "Makes the next EXEC fail if any of the keys changes", LEAF},
    {"unwatch", run_unwatch, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ALLOW_BUSY, GROUP_TRANSACTIONS, NO_KEYS, NULL,
     "2.2.0", "Stops watching all keys", LEAF},

    {"info", run_info, -1, ANY_FLAGS | COMMAND_DANGEROUS, GROUP_SERVER, NO_KEYS,
     "nondeterministic_output request_policy:all_shards response_policy:special", "1.0.0",
     "Returns this node's status and statistics", LEAF},
    {"config", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "2.0.0", "Commands for managing settings",
     PARENT_OF(config_table)},
    {"acl", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "6.0.0", "Commands for managing users", PARENT_OF(acl_table)},
    {"module", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "4.0.0", "Commands for modules, which Gramme does not have",
     PARENT_OF(module_table)},
    {"function", NULL, -2, 0, GROUP_SCRIPTING, NO_KEYS, NULL, "7.0.0",
     "Commands for functions, which Gramme does not have", PARENT_OF(function_table)},
    {"script", NULL, -2, 0, GROUP_SCRIPTING, NO_KEYS, NULL, "2.6.0", "Commands for managing the script cache",
     PARENT_OF(script_table)},
    {"debug", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "1.0.0", "Commands for testing", PARENT_OF(debug_table)},
    {"slowlog", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "2.2.12", "Commands for the slow log",
     PARENT_OF(slowlog_table)},
    {"latency", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "2.8.13", "Commands for latency statistics",
     PARENT_OF(latency_table)},
    {"wait", run_wait, 3, COMMAND_NOSCRIPT, GROUP_GENERIC, NO_KEYS, "request_policy:all_shards response_policy:agg_min",
     "3.0.0", "Returns how many other replicas are known to have this connection's writes", LEAF},
    {"command", run_command, -1, ANY_FLAGS, GROUP_SERVER, NO_KEYS, random_order, "2.8.13",
     "Describes all supported commands", PARENT_OF(command_command_table)},
    {"cluster", run_cluster, -2, 0, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0", "Commands for Redis Cluster clients",
     PARENT_OF(cluster_table)},
    {"monitor", run_monitor, 1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "1.0.0",
     "Streams the commands that this node receives", LEAF},
    {"time", run_time, 1, ANY_FLAGS | COMMAND_FAST, GROUP_SERVER, NO_KEYS, random_output, "2.6.0",
     "Returns this node's time", LEAF},
};

static const struct command_part general_part = {table, sizeof(table) / sizeof(table[0]), NULL, 0};

/* All tables, in the order of COMMAND. Each entry has one of the two fields. */
static const struct table_entry {
    const struct command_part *own;
    const struct type_table *on_collections;
} parts[] = {
    {.own = &general_part},
    {.on_collections = &hash_commands},
    {.on_collections = &set_commands},
    {.on_collections = &set_operation_commands},
    {.on_collections = &sorted_set_commands},
    {.on_collections = &sorted_set_range_commands},
    {.on_collections = &sorted_set_operation_commands},
    {.on_collections = &list_commands},
    {.own = &queue_part},
    {.on_collections = &stream_commands},
    {.own = &stream_part},
    {.on_collections = &stream_pending_commands},
    {.on_collections = &geo_commands},
    {.on_collections = &sort_commands},
    {.own = &hyperloglog_part},
};

enum { PART_COUNT = sizeof(parts) / sizeof(parts[0]) };

/* Counts the commands that clients can send. */
static size_t part_count(const struct table_entry *part) {
    if (part->own != NULL) {
        return part->own->count;
    }
    size_t count = part->on_collections->count;
    while (count > 0 && part->on_collections->rows[count - 1].route == ROUTE_INTERNAL) {
        count--;
    }
    return count;
}

const struct command *command_at(size_t place) {
    for (const struct table_entry *part = parts; part < parts + PART_COUNT; part++) {
        if (place < part_count(part)) {
            return part->own != NULL ? &part->own->commands[place] : &part->on_collections->rows[place].info;
        }
        place -= part_count(part);
    }
    return NULL;
}

size_t command_count(void) {
    size_t count = 0;
    for (size_t i = 0; i < PART_COUNT; i++) {
        count += part_count(&parts[i]);
    }
    return count;
}

command_handler *command_handler_of(const struct command *command) {
    static command_handler *const routes[] = {
        [ROUTE_KEY] = run_on_type,   [ROUTE_REMOVAL] = run_range_removal,
        [ROUTE_KEYS] = run_on_types, [ROUTE_SORT] = run_sort,
        [ROUTE_INTERNAL] = NULL,
    };
    const struct type_command *on_collection = type_command_of(command);
    return on_collection != NULL ? routes[on_collection->route] : command->run;
}

const struct command_note *command_note_find(struct view full_name) {
    const struct type_command *on_collection = type_command_find(full_name);
    if (on_collection != NULL && on_collection->route != ROUTE_INTERNAL) {
        return &on_collection->note;
    }
    for (size_t i = 0; i < PART_COUNT; i++) {
        for (size_t note = 0; parts[i].own != NULL && note < parts[i].own->note_count; note++) {
            if (view_equal(full_name, view_of_string(parts[i].own->notes[note].name))) {
                return &parts[i].own->notes[note];
            }
        }
    }
    return general_note_find(full_name);
}
