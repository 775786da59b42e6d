/* Commands of Redis that Gramme knows by name and refuses. Each error gives the reason or an alternative. */
#include "front/command.h"

#define NO_PRIMARY ": Gramme has no primary node; use 'gramme cluster' to see and change the members"
#define DURABILITY ": Gramme persists writes according to the durability setting; use 'gramme backup' for a snapshot"
#define MEMBERSHIP ": Gramme assigns slots and tracks members itself; use 'gramme cluster' to see and change them"
#define DIAGNOSIS  ": use INFO, SLOWLOG GET or 'gramme cluster check' to examine a node"
#define ALWAYS_ON  ": Gramme tracks hot keys all the time; use HOTKEYS GET"
#define NO_MODULES ": Gramme does not have modules"

static const struct refusal table[] = {
    {"pfdebug", ": this command tests Redis internals"},
    {"pfselftest", ": this command tests Redis internals"},

    {"hotkeys|start", ALWAYS_ON},
    {"hotkeys|stop", ALWAYS_ON},

    {"swapdb", ": databases span all nodes and cannot be swapped atomically; have clients SELECT the other database"},
    {"migrate", ": Gramme moves keys between its nodes automatically; use DUMP and RESTORE to copy a key elsewhere"},

    {"save", DURABILITY},
    {"bgsave", DURABILITY},
    {"bgrewriteaof", DURABILITY},
    {"lastsave", DURABILITY},
    {"replicaof", NO_PRIMARY},
    {"slaveof", NO_PRIMARY},
    {"failover", NO_PRIMARY},
    {"sync", NO_PRIMARY "; for an RDB file, run 'gramme export'"},
    {"psync", NO_PRIMARY},
    {"replconf", NO_PRIMARY},
    {"cluster|failover", NO_PRIMARY},
    {"cluster|replicas", NO_PRIMARY},
    {"cluster|replicate", NO_PRIMARY},
    {"cluster|slaves", NO_PRIMARY},
    {"cluster|addslots", MEMBERSHIP},
    {"cluster|addslotsrange", MEMBERSHIP},
    {"cluster|bumpepoch", MEMBERSHIP},
    {"cluster|count-failure-reports", MEMBERSHIP},
    {"cluster|delslots", MEMBERSHIP},
    {"cluster|delslotsrange", MEMBERSHIP},
    {"cluster|flushslots", MEMBERSHIP},
    {"cluster|forget", MEMBERSHIP},
    {"cluster|links", MEMBERSHIP},
    {"cluster|meet", MEMBERSHIP},
    {"cluster|reset", MEMBERSHIP},
    {"cluster|saveconfig", MEMBERSHIP},
    {"cluster|set-config-epoch", MEMBERSHIP},
    {"cluster|setslot", MEMBERSHIP},
    {"sentinel|config", NO_PRIMARY},
    {"sentinel|failover", NO_PRIMARY},
    {"sentinel|flushconfig", NO_PRIMARY},
    {"sentinel|monitor", NO_PRIMARY},
    {"sentinel|remove", NO_PRIMARY},
    {"sentinel|reset", NO_PRIMARY},
    {"sentinel|set", NO_PRIMARY},

    {"latency|doctor", DIAGNOSIS},
    {"latency|graph", DIAGNOSIS},
    {"memory|doctor", DIAGNOSIS},
    {"memory|malloc-stats", DIAGNOSIS},
    {"memory|purge", ": the allocator releases unused memory by itself"},
    {"module|load", NO_MODULES},
    {"module|loadex", NO_MODULES},
    {"module|unload", NO_MODULES},
    {"lolwut", ": use INFO to see the version"},
    {"shutdown", ": send SIGTERM to the node's process instead"},
};

const struct refusal *refusal_table(size_t *ret_count) {
    *ret_count = sizeof(table) / sizeof(table[0]);
    return table;
}

const struct refusal *refusal_of_subcommand(const struct command *parent, struct view name) {
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        const struct view full_name = view_of_string(table[i].name);
        const size_t bar = view_find(full_name, '|');
        if (bar < full_name.size && view_equal(view_slice(full_name, 0, bar), view_of_string(parent->name)) &&
            view_equal_ignoring_case(name, view_of_string(table[i].name + bar + 1))) {
            return &table[i];
        }
    }
    return NULL;
}
