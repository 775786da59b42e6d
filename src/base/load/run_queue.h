/* Decides who uses a shard's time next (docs/internals/scheduling.md). A *flow* is one source of work, such as a
 * connection. It works in short *slices*, and asks for each one. The flows of a group share the group's time equally,
 * and so do the groups: users, their tables, and the background.
 *
 *     IDLE --asks--> WAITING for room in the window (work_window.h) --> READY for time in a turn --> GRANTED
 *      ^               |                                                                               |
 *      |               +--has waited too long--> REFUSED --> IDLE                                   asks again
 *      +---------------------------------- RUNNING <---------------------------------------------------+
 *
 * A flow skips the states for which it need not wait, so without load it goes from IDLE straight to RUNNING.
 *
 * Invariants:
 * - Only a flow that has asked with FLOW_STARTS_OR_FAILS is refused, and it has done no work for that command.
 * - The queue's `started_ns` and `operations` are the sums of its flows'. */
#ifndef GRAMME_BASE_LOAD_RUN_QUEUE_H
#define GRAMME_BASE_LOAD_RUN_QUEUE_H

#include "base/map.h"
#include "base/numbers.h"
#include "base/timers.h"
#include "base/view.h"
#include "base/load/work_window.h"

enum {
    RUN_SLICE_NS = 250000,
    RUN_TURN_NS = 1000000, /* for all slices of one turn */
    RUN_PATIENCE_MIN_MS = 100,
    RUN_PATIENCE_MAX_MS = 5000, /* unless the deadline is longer */
    /* A client that closes without waiting for a reply, or closes only its own direction, does so sooner. */
    RUN_GIVING_UP_MIN_MS = 20,
    RUN_COMMANDS_MIN = 3, /* fit into a usual window whatever they cost, so that their waits overlap */
};

struct flow_group {
    struct map_node node;
    struct list_node link;
    struct flow_group *parent; /* NULL for a user and for the background */
    struct view name;
    uint32_t members; /* flows and groups */
    uint32_t active;  /* of those, the ones that have work */
};

enum flow_state { FLOW_IDLE, FLOW_WAITING, FLOW_READY, FLOW_GRANTED, FLOW_RUNNING, FLOW_REFUSED };

enum flow_need {
    FLOW_CONTINUES, /* work that has been admitted, or that causes none elsewhere */
    FLOW_EXTENDS,   /* more parts of a command that has been admitted; they need room, but go before new commands */
    FLOW_STARTS,    /* new work, which needs room in the window */
    FLOW_STARTS_OR_FAILS,
};

/* A zeroed flow belongs to no queue, and never waits. */
struct flow {
    struct run_queue *queue;
    struct flow_group *group;
    /* Is called when the flow is GRANTED or REFUSED. It must call flow_end_slice() or flow_leave(). */
    void (*run)(struct flow *flow);
    enum flow_state state;
    enum flow_need need;
    bool is_active;
    bool is_favoured;  /* its present command waits as if there were no crowd */
    bool is_refused;   /* it is READY only to be told so */
    bool has_given_up; /* its client has waited for a reply, and then hung up */
    uint32_t requests; /* for this slice; every few of them read the clock */
    uint32_t operations;
    uint64_t started_ns; /* its part of the window */
    uint64_t used_ns;    /* its whole cost so far, in any shard */
    uint64_t usual_ns;   /* the average cost of the operations of one command or slice; the owner may set it */
    uint64_t admitted_used_ns, slice_used_ns; /* earlier values of `used_ns` */
    uint64_t slice_expected_ns;               /* the cost of what this slice has started */
    uint64_t holder_usual_ns;                 /* its part of `holders_usual_ns` */
    uint64_t last_slice_ns;
    uint64_t slice_began_ns;
    struct timer place;       /* in a fair_line */
    struct list_node arrival; /* while it may be refused */
    struct instant asked_at;
    struct instant served_at; /* when its last command ended; 0 if there was none, or that was refused */
    uint32_t favours;         /* for its next commands */
};

/* Weighted fair queueing: flows are served in the order of their virtual finish times. */
struct fair_line {
    struct timers flows;
    uint64_t virtual_ns;
};

struct run_queue {
    /* NULL: work takes no time, as in most simulations, so no flow waits. */
    struct instant (*clock)(void *self);
    void *clock_self;
    const struct instant *now; /* of the present step; a new value begins a turn */
    struct instant turn;
    uint64_t turn_used_ns;
    struct fair_line ready, waiting;
    bool admits_next;           /* the two lines take turns */
    struct instant admitted_at; /* when the waiting line last moved */
    const void *last_to_ask;    /* the client's flow that has last asked to start work; it may be gone */
    struct instant last_asked_at, rival_asked_at; /* when it did, and when any other one did */
    struct work_window window;
    uint64_t started_ns;
    uint32_t operations, operations_max;
    uint32_t deadline_ms;      /* of started work; the owner may set it */
    uint32_t holders;          /* flows that have operations */
    uint64_t holders_usual_ns; /* the sum of their usual costs */
    uint64_t garbage_cost_ns;  /* the surcharge for a write that leaves something to purge, while purging lags */
    struct map groups_by_name;
    struct list groups; /* of users and tables */
    struct flow_group background;
    uint32_t active;       /* groups without a parent */
    struct list refusable; /* oldest first */
    uint64_t patience_ns;
    uint32_t favours; /* that are left for this tick */
    bool is_stopping;
    uint32_t departures, backlogs; /* a bit for each recent tick in which a client gave up, or commands were waiting */
    uint64_t admitted_late, waited_ns, refused;
};

/* The queue must not move, and borrows `now`. Set `clock` afterwards. */
void run_queue_init(struct run_queue *queue, const struct instant *now, uint32_t operations_max);
void run_queue_release(struct run_queue *queue);
/* Call this ten times a second. */
void run_queue_tick(struct run_queue *queue);
void run_queue_count_turn(struct run_queue *queue, uint64_t work_ns, uint64_t took_ns, bool has_backlog);
/* Whether a flow waits only for the shard's time. */
bool run_queue_has_work(const struct run_queue *queue);
bool run_queue_has_time(const struct run_queue *queue);
/* Gives one flow a slice. Returns false if there is no work, or no time left in this turn. */
bool run_queue_run_next(struct run_queue *queue);
/* When to call run_queue_run_next() at the latest. */
struct instant run_queue_deadline(const struct run_queue *queue);
/* Whether further commands would have to wait. */
bool run_queue_is_full(const struct run_queue *queue);
/* Refuses what cannot start soon, because the node is stopping. */
void run_queue_hurry(struct run_queue *queue);
/* Whether commands have been waiting for most of the last three seconds. */
bool run_queue_is_overloaded(const struct run_queue *queue);
/* Finds or creates a group. It lasts until the next tick, and for as long as it has members. */
struct flow_group *run_queue_group(struct run_queue *queue, struct flow_group *parent, struct view name);

/* A flow that is in a group already moves to the new one. */
void flow_join(struct flow *flow, struct run_queue *queue, struct flow_group *group);
/* Gives up the flow's place and its part of the window. */
void flow_leave(struct flow *flow);
/* The flow's client has hung up. If the command only reads, it is not worth starting any more. */
void flow_abandon(struct flow *flow, bool only_reads);
/* Replaces a guess of `usual_ns`. A waiting flow would otherwise stay behind later ones that cost just as much. */
void flow_revise_cost(struct flow *flow, uint64_t usual_ns);

/* The most work that the flow should begin as one operation. Nothing passes such a batch in the queues of other shards,
 * so RUN_COMMANDS_MIN of them must fit into the window, unless the flow is this shard's only client. */
uint64_t flow_batch_max_ns(const struct flow *flow);
/* A batch was cut short for that reason. The window then grows if the shards have time, as when flows wait for it. */
void flow_note_batch_cut(struct flow *flow);

bool flow_ask(struct flow *flow, enum flow_need need);
bool flow_slice_is_over(const struct flow *flow);
/* The flow has no more work for now. This is harmless if it has no slice. */
void flow_end_slice(struct flow *flow);
void flow_note_all_finished(struct flow *flow);

/* Whether the slice has started as much work as it may. */
static inline bool flow_has_started_enough(const struct flow *flow) {
    return flow->state == FLOW_RUNNING && flow->slice_expected_ns >= RUN_SLICE_NS;
}

/* Call this before each piece of work. If it returns false, the flow is queued, and `run` will be called. */
static inline bool flow_may_work(struct flow *flow, enum flow_need need) {
    enum { REQUESTS_PER_READING = 16 };
    return (flow->state == FLOW_RUNNING && (flow->need >= FLOW_STARTS || need <= flow->need) &&
            flow->slice_expected_ns < RUN_SLICE_NS && ++flow->requests % REQUESTS_PER_READING != 0) ||
           flow_ask(flow, need);
}

static inline bool flow_is_queued(const struct flow *flow) {
    return timer_is_scheduled(&flow->place);
}

/* The most that one operation or request takes of the window. */
static inline uint64_t run_queue_largest_part_ns(const struct run_queue *queue) {
    return max_u64(queue->window.size_ns, WINDOW_FIRST_NS) / RUN_COMMANDS_MIN;
}

/* Work has started that will probably cost that much. Returns its part of the window, which is never 0. */
static inline uint32_t flow_start(struct flow *flow, uint64_t expected_ns) {
    struct run_queue *queue = flow->queue;
    const uint32_t part_ns = (uint32_t)min_u64(expected_ns, run_queue_largest_part_ns(queue)) + 1;
    flow->slice_expected_ns += expected_ns;
    flow->started_ns += part_ns;
    if (flow->operations++ == 0) {
        flow->holder_usual_ns = flow->usual_ns;
        queue->holders++;
        queue->holders_usual_ns += flow->usual_ns;
    }
    queue->started_ns += part_ns;
    queue->operations++;
    return part_ns;
}

static inline void flow_finish(struct flow *flow, uint32_t part_ns) {
    flow->started_ns -= part_ns;
    flow->queue->started_ns -= part_ns;
    flow->queue->window.finished_ns += part_ns;
    flow->queue->operations--;
    if (--flow->operations == 0) {
        flow_note_all_finished(flow);
    }
}

#endif
