/* A coordinator's writes. Any number of commands can share one write, which ends in one delta.
 *
 * Each change takes a dot, even a removal. The delta has the pieces that the changes touched, with all their versions:
 * one key for HSET, a range for LTRIM, all keys for DEL.
 *
 * A write removes only the versions that its replica has seen, with one exception. If a range that it removes has more
 * than `step_bytes / 64` range contexts (orset/seen.h), it also removes the versions that the replica has missed but
 * heard of, and leaves no resets for them. */
#ifndef GRAMME_ORSET_WRITE_H
#define GRAMME_ORSET_WRITE_H

#include "orset/update.h"

struct orset_write {
    struct orset *set;
    struct cell_writer writer;
    uint64_t first; /* the number of its first dot */
    uint64_t next;
    struct hybrid_time time; /* of the current command */
    struct wall_time now;
    bool has_removed; /* in the current command */
    struct key_range *touched;
    uint32_t touched_count;
    struct orset_state before;
    uint64_t repeats;     /* dots that left a member or a score as it was, or reclaimed an expired field */
    bool repeats_persist; /* it has removed a TTL that was not there */
};

/* orset_prepare() must have succeeded at `now`. The dot follows the writer's last one without a gap. */
struct orset_write orset_write_begin(struct orset *set, struct dot first, struct wall_time now);
/* The time is later than the registers' `greatest`, and not before `now`. */
void orset_command_begin(struct orset_write *write, struct hybrid_time time);
void orset_command_end(struct orset_write *write);
/* Adds the write's dots to the context, and returns its delta. */
struct update orset_write_end(struct orset_write *write);

/* Adds a range to the delta, for a caller that has merged something into it. */
void orset_write_touch(struct orset_write *write, struct key_range range);
/* One delta for several writes that have ended. It overwrites `touched`, and reads no node that their deltas did not.
 */
struct update orset_delta(struct orset *set, struct key_range *touched, uint32_t count, struct dot_set applied);

/* Each returns the dot that it took. Setting or incrementing an element removes the elements of other kinds. */
/* Only a field can have an expiry time other than 0. */
struct dot orset_set_expiring(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                              struct wall_time expires_at);
struct dot orset_set_score(struct orset_write *write, struct view name, struct view bytes, enum merge_rule rule);
/* Changes the TTL of a field that has not expired; 0 removes the TTL. */
struct dot orset_expire_field(struct orset_write *write, struct view name, struct wall_time at, enum merge_rule rule);
/* Call it before orset_set_after() or orset_increment() on a field, which would otherwise build on an expired value. */
void orset_remove_if_expired(struct orset_write *write, struct view field);
/* Replaces only the versions that a client saw; the others stay as siblings. */
struct dot orset_set_after(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                           const struct cell_past *past);
/* Call it before orset_increment(). It may take a dot for an expiry reset (orset/cell.h). */
void orset_reset_expired_totals(struct orset_write *write, enum value_type kind, struct view name);
struct dot orset_increment(struct orset_write *write, enum value_type kind, struct view name, struct fixed addend);
struct dot orset_remove(struct orset_write *write, enum value_type kind, struct view name);
/* Removes the items or entries whose names are from `first` to `last`, both included. */
struct dot orset_remove_names(struct orset_write *write, enum value_type kind, struct view first, struct view last);
/* Removes everything that this replica has seen.
 *
 * The deleted elements may need more resets than one step can write. The deletion takes effect at once all the same,
 * and the job writes the other resets later. Until then, a concurrent increment may show its writer's whole total. It
 * does so for good if the job is cut short by the next deletion or by a loss of data. */
struct dot orset_clear(struct orset_write *write);
/* A transaction clears a copy of the replica, and the job is lost with that copy. This starts the job at the replica
 * itself, which must be unchanged and must merge the delta next. If it returns false, discard the view: the delta
 * deletes only a part, or has all its resets. */
bool orset_take_over_resets(struct orset *set, const struct update *delta);
/* 0 removes the TTL. It takes no dot, so it cannot bring back an element that was removed. */
void orset_set_ttl(struct orset_write *write, struct wall_time at);

/* One step of ORSET_JOB_RESETS, ORSET_JOB_PURGE or ORSET_JOB_RECLAIM. */
void orset_write_upkeep(struct orset_write *write);
/* Starts ORSET_JOB_PURGE at a stable point. The job removes the cells that hold only resets and stray TTLs, and that
 * all replicas had at the first proof. */
void orset_begin_purge(struct orset *set, struct dot_set stable);
/* Starts ORSET_JOB_RECLAIM. It removes fields as HDEL does, so a change of their TTLs that arrives later is lost. */
void orset_begin_reclaim(struct orset *set, struct wall_time expired_by);

#endif
