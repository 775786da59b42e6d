/* A random model of one collection on three replicas and a fallback node, with R = W = 2. The replicas run the code of
 * src/orset on tiny tree nodes. The network, the disks, the clocks and the garbage-collection epochs are modelled.
 *
 * The history judges only what clients can see. It knows which versions each write had seen, and never asks the code
 * under test what it should have done. */
#ifndef GRAMME_MODELS_COLLECTIONS_WORLD_H
#define GRAMME_MODELS_COLLECTIONS_WORLD_H

#include "base/rng.h"
#include "orset/catch_up.h"
#include "orset/ttl/expired.h"
#include "orset/write.h"

enum {
    REPLICAS = 3,
    FALLBACK = REPLICAS,
    NODES = REPLICAS + 1,
    MODEL_KINDS = KIND_COUNT,
    NAMES = 8, /* of each kind */
    ELEMENTS = MODEL_KINDS * NAMES,
    EVENTS_MAX = 128,
    INCREMENTS_MAX = 40, /* of one element: each adds a different power of two, so a sum shows which ones it counts */
    MESSAGES_MAX = 256,
    CATCH_UPS_MAX = 4,
    READS_MAX = 3,
    TOKENS_MAX = 4,
    MUST_SCRUB = 1 << NODES,
};

/* A bit for each event. */
__extension__ typedef unsigned __int128 event_set;

static inline event_set event_bit(uint32_t event) {
    return (event_set)1 << event;
}

/* ---- the history ---- */

enum event_kind { EVENT_SET, EVENT_INCREMENT, EVENT_REMOVAL, EVENT_TTL };

struct event {
    enum event_kind kind;
    uint32_t element; /* SET, INCREMENT */
    uint32_t power;   /* INCREMENT */
    struct dot dot;
    struct hybrid_time time;
    struct wall_time born;
    struct hybrid_time floor; /* the latest flush that its coordinator knew of */
    bool sets_ttl;
    struct wall_time expires_at; /* TTL; 0: never */
    event_set keeps;             /* TTL: what its coordinator showed */
    event_set contains;          /* INCREMENT: the increments in its writer's total */
    event_set removed;           /* once this event is acknowledged, these must be gone */
};

struct history {
    struct event events[EVENTS_MAX];
    uint32_t count;
    uint32_t increments[ELEMENTS];
    event_set of_element[ELEMENTS];
    event_set acknowledged;
    event_set acknowledged_by_replicas; /* without the fallback node, so every read quorum has them */
    event_set may_be_gone;
    event_set may_return; /* increments whose resets the documented exceptions may drop */
    /* By node: increments whose resets a DEL has left to its job. They may return until the job is done. */
    event_set awaiting_resets[NODES];
    event_set absorbed;          /* increments whose total was folded into another */
    event_set folded;            /* ... and those of the total that absorbed them */
    event_set removed_by_tokens; /* these may stay if they were absorbed */
    event_set replaced_ttls;     /* a write that may have known these events has changed the TTL */
    struct wall_time passed;     /* the latest cutoff that any node has found due */
    event_set seen_by_expiry;
    struct wall_time expired_before;
};

/* ---- nodes ---- */

/* Everything that a node stores. It never changes, so a crash can return to any earlier one. */
struct store {
    struct view header;
    const struct view *records; /* by id */
    uint64_t record_count;
    event_set known;              /* every event that the node can have heard of, directly or not */
    uint32_t oldest_step;         /* a hint: when the oldest message in it was sent */
    const struct store *previous; /* until it is synced */
};

/* A write that waits for its acknowledgements. */
struct pending_write {
    event_set events;
    uint32_t coordinator;
    uint32_t acknowledgers; /* a bit for each node */
};

struct node {
    const struct store *store;
    const struct store *synced;
    event_set unsynced_writes; /* a bit for each pending write that it has applied */
    struct dot next_dot;
    struct hybrid_time clock;
    struct hybrid_time floor;
    uint64_t skew_ms;
    uint32_t losses;     /* of unsynced or damaged data; a catch-up does not outlive one */
    uint32_t must_fetch; /* a bit for each replica from which it must catch up before it counts for reads */
    bool is_refilled;    /* ... and it has done that, but not synced yet */
    bool has_leaked;     /* the children of a damaged node are never deleted */
};

enum message_kind { MESSAGE_DELTA, MESSAGE_FORGET_WRITER };

struct message {
    enum message_kind kind;
    uint32_t to;
    uint32_t sent_step;
    uint32_t write; /* DELTA */
    struct view bytes;
    event_set known;
    struct view paused_at;
    uint32_t losses; /* of the receiver when it paused */
    uint64_t actor;  /* FORGET_WRITER */
};

struct transfer {
    struct catch_up catch_up;
    uint32_t from;
    uint32_t to;
    uint32_t losses;
    uint32_t began_step;
    struct message answer; /* in flight, unless it has no bytes */
};

struct quorum_read {
    uint32_t at;
    uint32_t other;
    uint32_t losses;
    event_set must_show;
    bool has_target;
    struct orset_state target;
};

/* What a client saw of one element. It may write with it much later, through any node. */
struct token {
    uint32_t element;
    struct context context;
    event_set seen;
    event_set hidden;
    event_set known;
};

/* The first proof of a stable point (orset/upkeep.h). */
struct proof {
    uint32_t step; /* 0: none */
    uint32_t losses;
    struct dot_set context;
    struct dot_set seen;
    struct wall_time hidden_before;
    uint64_t ended[EVENTS_MAX];
    uint64_t unused[EVENTS_MAX];
    uint32_t ended_count;
    uint32_t unused_count;
};

/* How often things happened, to show that the runs reach them. */
#define FIGURES(X)                                                                                                     \
    X(writes)                                                                                                          \
    X(acknowledged)                                                                                                    \
    X(reads)                                                                                                           \
    X(catch_ups)                                                                                                       \
    X(pauses)                                                                                                          \
    X(waits_for_disk)                                                                                                  \
    X(crashes)                                                                                                         \
    X(void_expiries)                                                                                                   \
    X(wipes)                                                                                                           \
    X(damaged_nodes)                                                                                                   \
    X(expiries) X(flushes) X(token_writes) X(folds) X(late_resets) X(stable_points) X(settled) X(forgotten_writers)

struct figures {
#define FIGURE_FIELD(name) uint64_t name;
    FIGURES(FIGURE_FIELD)
#undef FIGURE_FIELD
};

struct world {
    struct rng rng;
    struct arena arena;   /* for the whole run */
    struct arena scratch; /* for one step */
    struct figures *figures;
    bool is_verbose;
    const char *failure;
    uint32_t step;
    struct wall_time now;
    struct hybrid_time floor; /* of the latest flush, which reaches the nodes one by one */
    struct forest_limits limits;
    size_t step_bytes;
    bool keeps_single_ttl; /* as release 0.3.0 does */
    bool may_wait;         /* for the disk */
    bool may_lose_data;    /* a run loses one copy at most */
    struct buffer compared[2];
    struct history history;
    struct node nodes[NODES];
    struct pending_write writes[EVENTS_MAX];
    uint32_t write_count;
    struct message messages[MESSAGES_MAX];
    uint32_t message_count;
    struct transfer transfers[CATCH_UPS_MAX];
    uint32_t transfer_count;
    struct quorum_read reads[READS_MAX];
    uint32_t read_count;
    struct token tokens[TOKENS_MAX];
    uint32_t token_count;
    struct proof proof;
};

static inline uint32_t pick(struct world *world, uint32_t count) {
    return (uint32_t)rng_below(&world->rng, count);
}

void fail(struct world *world, const char *why);
__attribute__((format(printf, 2, 3))) void say(const struct world *world, const char *format, ...);

/* node.c */
struct wall_time node_now(const struct world *world, uint32_t node);
struct orset *node_open(struct world *world, uint32_t node);
/* Repairs damage that the view found. False: the view is void. */
bool node_view_is_complete(struct world *world, uint32_t node, struct orset *set);
/* Returns the new store, or NULL if the view was void. */
struct store *node_commit(struct world *world, uint32_t node, struct orset *set);
/* A view on which commands can run, or NULL if this step was used up. */
struct orset *node_open_prepared(struct world *world, uint32_t node);
void node_start(struct world *world, uint32_t node, const struct store *store);
void node_sync(struct world *world, uint32_t node);
void node_crash(struct world *world, uint32_t node);
void node_wipe(struct world *world, uint32_t node);
void node_damage(struct world *world, uint32_t node);
void node_tidy(struct world *world, uint32_t node);
bool nodes_have_all_data(const struct world *world);

/* network.c */
void network_send_delta(struct world *world, uint32_t from, const struct update *delta, uint32_t write);
void network_deliver(struct world *world, uint32_t place, bool stays);
void network_drop(struct world *world, uint32_t place);
void network_start_catch_up(struct world *world, uint32_t from, uint32_t to);
void network_advance_catch_up(struct world *world, uint32_t place);
void network_end_catch_up(struct world *world, uint32_t place);
void network_drop_hint(struct world *world);
void network_start_read(struct world *world);
void network_advance_read(struct world *world, uint32_t place);

/* clients.c */
enum command {
    COMMAND_SET,
    COMMAND_SET_AFTER,
    COMMAND_REMOVE,
    COMMAND_INCREMENT,
    COMMAND_TRIM,
    COMMAND_DEL,
    COMMAND_EXPIRE,
    COMMANDS,
};

struct workload {
    uint32_t weights[COMMANDS];
    uint32_t kind; /* the usual one */
    uint32_t names;
    bool changes_kind;
};

enum value_type element_kind(uint32_t element);
struct view name_of_element(uint32_t element);
void client_write(struct world *world, uint32_t node, const struct workload *workload);
void client_take_token(struct world *world, uint32_t node, const struct workload *workload);
/* Writes that no client asked for. */
void client_write_resets(struct world *world, uint32_t node);
void client_purge_resets(struct world *world, uint32_t node, struct dot_set stable);

/* stable_point.c */
bool writer_has_ended(const struct world *world, uint64_t actor);
void stable_point_advance(struct world *world);

/* checks.c */
struct fixed amount_of_power(uint32_t power);
struct view value_of_event(uint32_t event, uint32_t element, struct arena *arena);
event_set events_in_cell(const struct history *history, struct cell cell);
/* The values and increments that a client sees in an element. */
event_set events_shown(struct world *world, const struct history *history, struct orset *set, uint32_t element);
void history_note_expiry(struct world *world, uint32_t node, const struct orset *set);
/* The node's job will never write the resets that it still owes, or they may come too late. */
void history_abandon_resets(struct history *history, uint32_t node);
/* The values and increments that no write removed, and that neither expired nor were flushed. */
event_set events_alive(const struct world *world, const struct history *history);
void check_shows(struct world *world, struct orset *set, event_set acknowledged);
void check_expires_whole(struct world *world, uint32_t node, event_set written);
void check_holds_nothing_expired(struct world *world, uint32_t node);
void check_structure(struct world *world, struct orset *set);
bool states_are_equal(struct world *world, const struct orset_state *a, const struct orset_state *b);
void check_end(struct world *world);

#endif
