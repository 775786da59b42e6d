/* Predicts what a request will cost before it is parsed, for the run queue (base/load/run_queue.h). A Scan can take a
 * thousand times as long as a GetItem, and an SDK sends both over the same connections. So a request is expected to
 * cost as much as earlier ones of its *kind*: its operation, table and user. */
#ifndef GRAMME_DYNAMODB_CALL_COSTS_H
#define GRAMME_DYNAMODB_CALL_COSTS_H

#include "base/view.h"

enum { CALL_KINDS_KEPT = 2048 };

struct call_cost {
    uint64_t kind;
    uint64_t usual_ns;
};

/* Of a connection. It starts as zero. */
struct client_costs {
    uint64_t used_ns; /* by all of its requests */
    struct call_cost latest;
};

/* Of a shard. It starts as zero. */
struct call_costs {
    uint64_t usual_ns[CALL_KINDS_KEPT]; /* kinds that collide share an average, so none becomes unknown again */
};

/* The first table that the JSON seems to name, or nothing. A wrong guess only moves time within the user's share. */
struct view call_costs_guess_table(struct view json);
/* In both functions, `client` may be NULL. The prediction is 0 for an unknown kind. */
uint64_t call_costs_predict(const struct call_costs *costs, const struct client_costs *client, uint64_t kind);
void call_costs_learn(struct call_costs *costs, struct client_costs *client, uint64_t kind, uint64_t cost_ns);

#endif
