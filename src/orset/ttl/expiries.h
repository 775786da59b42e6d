/* The second tree of a hash, which orders the fields that have a TTL by their expiry times:
 *
 *      key = u64be expiry time, field
 *
 * An expired field stays stored until a write removes it, because a concurrent HEXPIRE or HPERSIST may still win. This
 * tree counts those fields in O(log n), however many there are. It is private to the replica.
 *
 * Invariant: the tree has one entry for each visible cell that has an expiry time, and the tree of elements flags just
 * those cells. While ORSET_JOB_EXPIRIES rebuilds the tree, it has only the fields below the job's key. */
#ifndef GRAMME_ORSET_TTL_EXPIRIES_H
#define GRAMME_ORSET_TTL_EXPIRIES_H

#include "orset/orset.h"

struct expiring_field {
    struct view name;
    struct wall_time expires_at;
};

/* The number of fields that have expired by that time. */
uint64_t expiries_count_until(struct orset *set, struct wall_time time);
/* Reads up to `count` fields from that rank on, and returns how many it read. */
uint64_t expiries_read(struct orset *set, uint64_t rank, uint64_t count, struct expiring_field *ret_fields);
/* For a caller that finds no cell for an entry. */
void expiries_report_damage(struct orset *set, struct expiring_field field);

void expiries_update(struct orset *set, struct view key, struct cell before, struct cell after);
/* Call it before the range leaves the tree of elements. */
void expiries_remove_range(struct orset *set, struct key_range range);
/* For when no field with a TTL is left. */
void expiries_clear(struct orset *set);
/* Empties the tree, and starts ORSET_JOB_EXPIRIES. */
void expiries_begin_rebuild(struct orset *set);
/* One step of that job. */
void expiries_rebuild(struct orset *set);

#endif
