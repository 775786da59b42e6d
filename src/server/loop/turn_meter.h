/* Measures the turns of an event loop for shard_report_turn(). A turn lasts from its first event to the next poll. */
#ifndef GRAMME_SERVER_LOOP_TURN_METER_H
#define GRAMME_SERVER_LOOP_TURN_METER_H

#include "core/shard.h"

/* The time after which one kind of work, such as reading one link, leaves the rest to the next turn. */
enum { TURN_PART_NS = 2000000 };

/* It starts as zero. */
struct turn_meter {
    struct instant began;  /* 0 between turns */
    bool has_unread_input; /* a new message would wait for the next turn too, so the two count as one */
    bool has_backlog;      /* that input has requests */
    struct instant sampled_at;
    uint64_t sampled_cpu_ns;
};

static inline void turn_meter_begin(struct turn_meter *meter, struct instant now) {
    meter->began = meter->began.ns != 0 ? meter->began : now;
}

void turn_meter_end(struct turn_meter *meter, struct shard *shard);

#endif
