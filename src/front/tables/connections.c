/* The rows of the commands on connections. */
#include "front/table_parts.h"

#define COST_CLIENTS "O(N) for N connections"
#define PASSWORDS "The first time a node is given a password, checking it takes about 50 ms. This slows down guessing."

static const struct command client_table[] = {
    {"id", run_client_id, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "5.0.0", "Returns this connection's ID",
     COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"setname", run_client_setname, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.6.9", "Names this connection",
     COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"getname", run_client_getname, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.6.9",
     "Returns this connection's name", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"setinfo", run_client_setinfo, 4, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "7.2.0",
     "Records the name or version of the client's library", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"capa", run_client_capa, -3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "8.0.0",
     "Records what the client can handle", COST_CONSTANT,
     "`redirect` only shows in `CLIENT LIST`, because every node accepts writes. Other words are ignored.",
     PART_OF("client")},
    {"list", run_client_list, -2, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, TIP_RANDOM_OUTPUT, "2.4.0",
     "Lists connections", COST_CLIENTS, NOTE_OF_REGION, PART_OF("client")},
    {"kill", run_client_kill, -3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.4.0", "Closes connections",
     COST_CLIENTS, NOTE_OF_REGION, PART_OF("client")},
    {"pause", run_client_pause, -3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "2.9.50",
     "Pauses clients for a number of milliseconds", COST_CONSTANT,
     NOTE_OF_REGION " It does not hold admin commands, commands about connections, or DynamoDB requests. A node that "
                    "starts later is not paused.",
     PART_OF("client")},
    {"unpause", run_client_unpause, 2, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.2.0", "Resumes paused clients",
     COST_CONSTANT, NOTE_OF_REGION, PART_OF("client")},
    {"reply", run_client_reply, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "3.2.0",
     "Turns replies on or off for this connection", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"info", run_client_info, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, TIP_RANDOM_OUTPUT, "6.2.0",
     "Describes this connection", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"no-evict", run_client_no_evict, 3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "7.0.0",
     "Has no effect: Gramme never evicts clients", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"no-touch", run_client_no_touch, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "7.2.0",
     "Has no effect, and ON fails if a keyspace has an LRU or LFU policy", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"tracking", run_client_tracking, -3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Turns invalidation messages for client-side caching on or off", COST_CONSTANT,
     "Covers writes through every node, and `REDIRECT` accepts a client of any node. When a node fails, the keys that "
     "it coordinated or watched are invalidated, and `BCAST` clients must empty their caches.",
     PART_OF("client")},
    {"trackinginfo", run_client_trackinginfo, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.2.0",
     "Describes this connection's tracking options", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"getredir", run_client_getredir, 2, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Returns the id of the client that gets this one's invalidations", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"caching", run_client_caching, 3, SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Decides whether the next command's keys are tracked", COST_CONSTANT, NOTE_NONE, PART_OF("client")},
    {"unblock", run_client_unblock, -3, ADMIN_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL, "5.0.0",
     "Wakes a client that is blocked in a command such as BLPOP", COST_CONSTANT, NOTE_OF_REGION, PART_OF("client")},
    HELP_OF("client", COMMAND_ACL_CONNECTION),
};

static const struct command connection_rows[] = {
    {"ping", run_ping, -1, COMMAND_FAST | COMMAND_LISTENER, GROUP_CONNECTION, NO_KEYS,
     "request_policy:all_shards response_policy:all_succeeded", "1.0.0", "Checks that the node responds", COST_CONSTANT,
     NOTE_NONE, LEAF},
    {"echo", run_echo, 2, ANY_FLAGS | COMMAND_FAST, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0", "Returns its argument",
     COST_CONSTANT, NOTE_NONE, LEAF},
    {"quit", run_quit, -1, ACCESS_FLAGS | COMMAND_AT_ONCE | COMMAND_LISTENER, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0",
     "Closes the connection", COST_CONSTANT, NOTE_NONE, LEAF},
    {"reset", run_reset, 1, ACCESS_FLAGS | COMMAND_AT_ONCE | COMMAND_LISTENER, GROUP_CONNECTION, NO_KEYS, NULL, "6.2.0",
     "Returns the connection to its initial state", COST_CONSTANT, NOTE_NONE, LEAF},
    {"hello", run_hello, -1, ACCESS_FLAGS | COMMAND_SECRET, GROUP_CONNECTION, NO_KEYS, NULL, "6.0.0",
     "Selects the protocol version and describes the server", COST_CONSTANT, PASSWORDS, LEAF},
    {"auth", run_auth, -2, ACCESS_FLAGS | COMMAND_SECRET, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0",
     "Logs the connection in as a user", COST_CONSTANT, PASSWORDS, LEAF},
    {"select", run_select, 2, ANY_FLAGS | COMMAND_FAST, GROUP_CONNECTION, NO_KEYS, NULL, "1.0.0",
     "Switches this connection to a database from 0 to 15", COST_CONSTANT,
     "Each database has its own keys. Keyspaces and hash tags work the same way in all of them. The port for Redis "
     "Cluster clients has only database 0, as in Redis Cluster.",
     LEAF},
    {"client", NULL, -2, 0, GROUP_CONNECTION, NO_KEYS, NULL, "2.4.0", "Commands for managing connections", UNDOCUMENTED,
     PARENT_OF(client_table)},
    {"readonly", run_readonly, 1, ANY_FLAGS | COMMAND_FAST, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Reads linearizable keys from one replica, which may be behind", COST_CONSTANT, NOTE_NONE, LEAF},
    {"readwrite", run_readwrite, 1, ANY_FLAGS | COMMAND_FAST, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Reads linearizable keys from their leader again", COST_CONSTANT, NOTE_NONE, LEAF},
    {"asking", run_nothing, 1, COMMAND_FAST, GROUP_CLUSTER, NO_KEYS, NULL, "3.0.0",
     "Has no effect: any node serves any request", COST_CONSTANT, NOTE_NONE, LEAF},
};

const struct command_part connection_command_part = PART_OF_ROWS(connection_rows);
