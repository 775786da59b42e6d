/* The floor of a flush: of what was stamped at or below it nothing is left. Whoever opens an object takes off what lies
 * below, so a flush is done at once, and its space is given back later (members/settings/flush.h,
 * repair/purge/flush_sweep.h). */
#ifndef GRAMME_CORE_SHARED_FLOOR_H
#define GRAMME_CORE_SHARED_FLOOR_H

#include "base/figure.h"
#include "version/floors.h"
#include "version/object.h"

struct shard;

struct floor {
    struct floors of; /* each database */
    bool is_any;      /* there was a flush */
    bool is_swept;    /* nothing below it lies in the store any more */
    uint32_t rises;   /* how often a sweep had to begin anew */
    uint64_t dropped; /* records */
};

/* What is left of the key's object above its floor; false when nothing is. */
bool floor_leaves(struct shard *shard, struct view key, const struct object *object, struct object *ret_object);
/* The same of an encoded one, as far as its greatest time tells: true also for one of which some values are gone. */
bool floor_leaves_bytes(const struct shard *shard, struct view key, struct view object_bytes);

/* It rose, or something was written that the sweep has not seen: what memory had and the disk had lost. */
static inline void floor_sweep_again(struct floor *floor) {
    floor->is_swept = false;
    floor->rises++;
}

/* Of what lies in the store some values may be below the floor, and others above it. */
static inline bool floor_is_mixed(const struct floor *floor) {
    return floor->is_any && !floor->is_swept;
}

/* Of what is stamped at or below it nothing is left of that key. */
static inline struct hybrid_time floor_of_key(const struct floor *floor, struct view key) {
    return floor->is_any ? floors_of_key(&floor->of, key) : (struct hybrid_time){0};
}

/* For people and for monitoring. */
void floor_figures(const struct shard *shard, const struct figure_list *list);

#endif
