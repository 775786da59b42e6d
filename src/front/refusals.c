/* Commands of Redis that Gramme knows by name and refuses. Each error gives the reason or an alternative. */
#include "front/command.h"

#define NO_FUNCTIONS ": Gramme does not have functions; use EVAL"
#define NO_PRIMARY   ": Gramme has no primary node; use 'gramme cluster' to see and change the members"
#define DURABILITY   ": Gramme persists writes according to the durability setting; use 'gramme backup' for a snapshot"

static const struct refusal table[] = {
    {"pfdebug", ": this command tests Redis internals"},
    {"pfselftest", ": this command tests Redis internals"},

    {"fcall", NO_FUNCTIONS},
    {"fcall_ro", NO_FUNCTIONS},

    {"swapdb", ": databases span all nodes and cannot be swapped atomically; have clients SELECT the other database"},
    {"migrate", ": Gramme moves keys between its nodes automatically; use DUMP and RESTORE to copy a key elsewhere"},

    {"bgsave", DURABILITY},
    {"bgrewriteaof", DURABILITY},
    {"lastsave", DURABILITY},
    {"role", NO_PRIMARY},
    {"replicaof", NO_PRIMARY},
    {"slaveof", NO_PRIMARY},
    {"failover", NO_PRIMARY},
    {"sync", NO_PRIMARY "; for an RDB file, run 'gramme export'"},
    {"psync", NO_PRIMARY},
    {"replconf", NO_PRIMARY},
    {"shutdown", ": send SIGTERM to the node's process instead"},
};

const struct refusal *refusal_table(size_t *ret_count) {
    *ret_count = sizeof(table) / sizeof(table[0]);
    return table;
}
