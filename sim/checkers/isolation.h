/* Transactions run as if one after the other, as long as the nodes agree on each key's coordinator. This module opens a
 * window (sim/checkers/excuses.h) while they disagree. A client whose reply breaks isolation marks its operation as
 * suspect (sim/clients/client_transactions.c). At the end of the run a suspect is a violation, unless it or an
 * operation that overlapped it ran in a window.
 *
 * A commit that stalls until a keeper takes it over can outlast its locks. Its keys get a window for that one instant.
 *
 * A window also needs a recent fault (sim/faults/recent_faults.h), so that a routing bug cannot excuse itself. */
#ifndef GRAMME_SIM_CHECKERS_ISOLATION_H
#define GRAMME_SIM_CHECKERS_ISOLATION_H

#include "shared/trace.h"
#include "sim/world/cluster.h"
#include "sim/checkers/history.h"

struct isolation {
    struct cluster *cluster;
    struct history *history;
    struct world_event look;
    struct node_id *firsts; /* whom they agreed on last, by key and region */
    bool has_cause;         /* a fault was recent at the last look */
};

void isolation_init(struct isolation *isolation, struct cluster *cluster, struct history *history);
void isolation_release(struct isolation *isolation);
void isolation_watch(struct isolation *isolation, const struct shard *shard, const struct trace_record *record);
/* Somebody started or ended: whom the nodes have in reach is looked at when this step is over. */
void isolation_look_again(struct isolation *isolation);
/* The excuse for a breach of isolation that involves the operation's keys from `since` to the operation's end. */
enum excuse isolation_excuse(const struct history *history, const struct op_record *operation, struct instant since);
/* Grants the suspects their excuses. Returns the first suspect that has none, or NULL. */
const struct op_record *isolation_find_breach(struct history *history);

#endif
