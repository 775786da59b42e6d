/* Commands of Redis that Gramme knows by name and refuses. Each error gives the reason or an alternative. */
#include "front/command.h"

#define NO_GROUPS    ": streams do not have consumer groups"
#define NO_FUNCTIONS ": there are no functions"
#define NO_PRIMARY   ": no node is a primary; the ring says which nodes hold a key"
#define DURABILITY   ": a write is as durable as its keyspace says when it is answered"

static const struct refusal table[] = {
    {"xreadgroup", NO_GROUPS},
    {"xgroup", NO_GROUPS},
    {"xack", NO_GROUPS},
    {"xclaim", NO_GROUPS},
    {"xautoclaim", NO_GROUPS},
    {"xpending", NO_GROUPS},
    {"xinfo", ": use XLEN and XRANGE to inspect a stream"},
    {"xsetid", ": only XADD can advance a stream's last ID"},
    {"pfdebug", ": it is for those who work on Redis"},
    {"pfselftest", ": it is for those who work on Redis"},

    {"fcall", NO_FUNCTIONS},
    {"fcall_ro", NO_FUNCTIONS},

    {"swapdb",
     ": no step reaches all keys of two databases, which lie on all nodes; have your clients SELECT the other"},
    {"migrate", ": nodes move keys by themselves"},

    {"bgsave", DURABILITY},
    {"bgrewriteaof", DURABILITY},
    {"lastsave", DURABILITY},
    {"role", NO_PRIMARY},
    {"replicaof", NO_PRIMARY},
    {"slaveof", NO_PRIMARY},
    {"failover", NO_PRIMARY},
    {"sync", NO_PRIMARY},
    {"psync", NO_PRIMARY},
    {"replconf", NO_PRIMARY},
    {"shutdown", ": stop the node's process"},
};

const struct refusal *refusal_table(size_t *ret_count) {
    *ret_count = sizeof(table) / sizeof(table[0]);
    return table;
}
