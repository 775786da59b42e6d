/* When each database was flushed last (members/settings/flush.h): of its keys, what was stamped at or below its *floor*
 * is gone.
 *
 * Floors only rise, each on its own, so whoever hears of others' keeps the greater of each; in whatever order and by
 * whatever way they come, all end with the same. */
#ifndef GRAMME_VERSION_FLOORS_H
#define GRAMME_VERSION_FLOORS_H

#include "base/codec.h"
#include "ring/database.h"
#include "version/clock.h"

struct floors {
    struct hybrid_time of[DATABASE_COUNT]; /* 0: never */
};

/* Databases, a bit for each. */
enum { DATABASES_ALL = (1 << DATABASE_COUNT) - 1 };

static inline struct hybrid_time floors_of_key(const struct floors *floors, struct view key) {
    return key_is_internal(key) ? (struct hybrid_time){0} : floors->of[database_of_key(key)];
}

/* What holds for every database: all that a node knows which has one floor for everything. */
struct hybrid_time floors_least(const struct floors *floors);
struct hybrid_time floors_greatest(const struct floors *floors);
/* Of those databases at least that time. */
struct floors floors_at(uint16_t databases, struct hybrid_time time);
/* The greater of each. Returns the databases whose floor rose. */
uint16_t floors_raise(struct floors *floors, const struct floors *others);
/* Of all those databases. */
bool floors_reach(const struct floors *floors, uint16_t databases, struct hybrid_time time);

/* What floors_least() does not tell: which databases have a greater one, and these. */
void floors_encode_rest(struct buffer *buffer, const struct floors *floors);
/* Nothing left to read, as from who knows one floor alone: that holds for all. */
struct floors floors_decode_rest(struct reader *reader, struct hybrid_time least);

#endif
