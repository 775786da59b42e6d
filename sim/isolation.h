/* What transactions promise each other: each runs as if alone, as long as the nodes agree which owner of a key is the
 * first in reach. Who is shown otherwise notes it as suspect (sim/client_transactions.c), and in the end that stands,
 * unless the nodes disagreed, or began to take another for the first, during an operation on that key which ran beside
 * it, or a write of the key was in doubt: of such a one readers may meet a part until the owners are equal. */
#ifndef GRAMME_SIM_ISOLATION_H
#define GRAMME_SIM_ISOLATION_H

#include "shared/trace.h"
#include "sim/cluster.h"
#include "sim/history.h"

/* For so long they disagreed about a key; from and to the same moment: they came to agree on another one. */
struct discord {
    uint32_t key;
    struct instant from;
    struct instant to;
};

struct isolation {
    struct cluster *cluster;
    const struct history *history;
    struct world_event look;
    struct discord *discords;
    size_t count;
    size_t capacity;
    struct node_id *firsts; /* whom they agreed on last, by key */
    uint32_t firsts_count;
};

void isolation_init(struct isolation *isolation, struct cluster *cluster, const struct history *history);
void isolation_release(struct isolation *isolation);
void isolation_watch(struct isolation *isolation, const struct trace_record *record);
/* Somebody started or ended: whom the nodes have in reach is looked at when this step is over. */
void isolation_look_again(struct isolation *isolation);
/* Nodes disagreed, or something was in doubt, while the operation may have met it. */
bool isolation_explains(const struct isolation *isolation, const struct op_record *operation);
/* Just now one owner of the key lacks another, and some node has both in reach: the one may write with its help, and
 * the order of a large collection that the other keeps does not hear of it. */
bool isolation_is_bridged(struct cluster *cluster, struct view key);
/* The first suspect that nothing explains, or NULL. */
const struct op_record *isolation_find_breach(const struct isolation *isolation);

#endif
