/* Builds a collection apart from its key, and then makes it the key's collection in O(log n).
 *
 * A staged collection is a replica that has seen the writes of its own elements and nothing else. Installing it is an
 * ordinary merge with the key's replica, after a write has cleared that. The merge goes into the staged side, so the
 * large tree stays where it is. */
#ifndef GRAMME_ORSET_STAGED_H
#define GRAMME_ORSET_STAGED_H

#include "orset/write.h"

/* Continues the staged collection with the dot `next`. All its elements have the same time. */
struct orset_write staged_write_begin(struct orset *staged, struct dot next, struct hybrid_time time,
                                      struct wall_time born);
void staged_write_add(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                      struct wall_time expires_at);
void staged_write_end(struct orset_write *write);

/* Gives a cleared replica the type and the TTL of the elements that it is about to get. `time` is later than all of
 * its writes, and not before the time of those elements. */
void staged_announce(struct orset *cleared, struct hybrid_time time, enum value_type kind, struct wall_time expires_at);
/* Merges all of `cleared` into the staged collection. Returns false, and leaves the staged view unusable, if `cleared`
 * has more than about `bytes_max` of cells or the merge would take more than a step. SIZE_MAX lifts both limits. */
bool staged_absorb(struct orset *staged, struct orset *cleared, size_t bytes_max);

#endif
