/* The checker of a global table's items. The versions of an item have one order in all replicas, which clients cannot
 * see. The history collects what their calls prove about that order, and reports a contradiction:
 *
 *   - A call comes after the acknowledged writes of its region's clients, even if the region has changed its replica.
 *   - A call comes after whatever those clients have seen in the same replica.
 *   - With true clocks, a write comes after each write that was acknowledged before it began, in any region.
 *
 * Every write stores its own number in the item. Numbers begin at 1, and 0 stands for a missing item. The functions
 * that return a text return a violation, or NULL. */
#ifndef GRAMME_SIM_FEATURES_GLOBAL_GLOBAL_HISTORY_H
#define GRAMME_SIM_FEATURES_GLOBAL_GLOBAL_HISTORY_H

#include "sim/features/api_client.h"

enum { GLOBAL_ITEMS = 40, REGION_CLIENTS = 2, GLOBAL_CLIENTS = SIM_REGIONS_MAX * REGION_CLIENTS };

struct global_write {
    uint64_t expiry_mark; /* a hash of the eventID of the stream record that has marked its expiry, or 0 */
    uint32_t item;
    enum api_outcome outcome;
    struct instant began;
    struct instant acknowledged;
    bool is_delete;
    uint64_t expires_s;      /* 0: never */
    bool may_be_lost;        /* it began just before its replica lost data */
    bool may_have_late_copy; /* it also took long enough to have been sent again */
    bool was_seen;           /* in a replica that has lost no data */
    bool was_replaced;       /* likewise */
    uint32_t previous;       /* write of the same item */
    uint32_t last_edge;
    uint64_t mark;
};

/* One of a write's list of earlier versions. */
struct version_edge {
    uint32_t earlier;
    uint32_t next;
};

/* A replica has this version or a later one. */
struct version_bound {
    uint32_t write;
    bool is_replaced; /* it has a later one */
};

/* One item of a call, with what the clients of its region knew when the call began. */
struct item_access {
    uint32_t client;
    uint32_t item;
    uint32_t write; /* 0 for a read */
    uint32_t switches;
    struct version_bound written[REGION_CLIENTS];
    struct version_bound seen[REGION_CLIENTS];
};

/* It starts zeroed, except for the first two members. The sets of regions have a bit for each. */
struct global_history {
    const struct world *world;
    bool has_true_clocks;
    uint32_t switching;   /* the regions whose clients may be changing to another replica */
    uint32_t damaged;     /* the regions whose clients use a replica that loses data */
    bool awaits_loss;     /* that loss is yet to come */
    uint32_t late_copies; /* the writes that were excused for taking effect after their reply */

    struct arena arena;
    struct global_write *writes;
    uint32_t write_count;
    struct version_edge *edges;
    uint32_t edge_count;
    uint64_t mark;
    uint32_t latest[GLOBAL_ITEMS];
    uint32_t switches[SIM_REGIONS_MAX]; /* how often a switch has begun or ended */
    uint32_t written[GLOBAL_CLIENTS][GLOBAL_ITEMS];
    struct version_bound seen[GLOBAL_CLIENTS][GLOBAL_ITEMS];
    uint32_t settled[GLOBAL_ITEMS]; /* the values of the last audit */
    uint32_t settled_count;         /* the writes before that audit */
};

static inline uint32_t region_of_client(uint32_t client) {
    return client / REGION_CLIENTS;
}

void global_history_release(struct global_history *history);
void global_history_set_switching(struct global_history *history, uint32_t region, bool is_switching);
/* Whether the region's clients have used one replica, which has lost no data, since the access began. */
bool global_history_is_steady(const struct global_history *history, const struct item_access *access);

struct item_access global_history_begin_read(const struct global_history *history, uint32_t client, uint32_t item);
/* The write is in doubt until it ends. */
struct item_access global_history_begin_write(struct global_history *history, uint32_t client, uint32_t item,
                                              bool is_delete, uint64_t expires_s);
/* Takes the result of a consistent read, or the value that a write has replaced. */
const char *global_history_observe(struct global_history *history, const struct item_access *access, uint32_t value);
const char *global_history_end_write(struct global_history *history, const struct item_access *access,
                                     enum api_outcome outcome);

/* Checks that a client has written the value, and was not told that the write had failed. */
const char *global_history_check_value(const struct global_history *history, uint32_t item, uint32_t value);
/* Takes two values that one replica has had in that order. `earlier` may be 0. */
const char *global_history_order(struct global_history *history, uint32_t earlier, uint32_t later);
/* Checks the value on which all replicas have converged. With `excuses_loss`, it ignores the writes that may be lost.
 */
const char *global_history_check_final(struct global_history *history, uint32_t item, uint32_t value,
                                       bool excuses_loss);
/* Every replica has these values on all its disks, so no other value of an earlier write may appear again. */
void global_history_settle(struct global_history *history, const uint32_t values[GLOBAL_ITEMS]);

#endif
