/* The positions of a list's items. An item is named by its position, and the order of a list is that of its names: so
 * it is the same wherever two sides merge what they pushed, and no push moves another item.
 *
 *      pushed      number, 8 bytes whose order is the number's; then 8 bytes by chance
 *                  release 0.2.0 could put a mark between the two (migration/page.h)
 *      inserted    the fewest bytes that lie between those of both neighbours; then 8 bytes by chance
 *
 * The bytes by chance keep apart what two sides put in one place at the same time. The last of them is never 0: two
 * names that differ in zeros at their end alone would have nothing between them. Source: Weiss, Urso, Molli: Logoot
 * (2009). */
#ifndef GRAMME_TYPES_LIST_POSITION_H
#define GRAMME_TYPES_LIST_POSITION_H

#include "base/arena.h"
#include "base/identity.h"
#include "base/rng.h"

enum { POSITION_CHANCE_BYTES = 8 };

/* The greatest number of that hour; what is pushed to the head takes its negative. */
int64_t position_number_at(struct wall_time now);
/* Of any position: that of a pushed one, or one that does not lie beyond both neighbours' of an inserted one. */
int64_t position_number(struct view position);
/* The number of what is pushed next, at the head or at the tail, where that item is the last; NULL: there is none. */
int64_t position_beyond(const struct view *last, bool is_head, struct wall_time now);
struct view position_pushed(int64_t number, struct rng *rng, struct arena *arena);

/* Behind `before` and in front of `after`, either of which may be empty: then there is none, and the position is closer
 * to the other than whatever is pushed there. */
struct view position_between(struct view before, struct view after, struct rng *rng, struct arena *arena);

#endif
