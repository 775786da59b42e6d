/* A hint holds up the garbage-collection epochs until its replica has it, but a replica without disk space may need a
 * purge before it can take the hint. Such a replica *defers* the hint: the fallback keeps it and moves it to the next
 * epoch, and the replica confirms no purge of that key which relies on the epoch.
 *
 * The replica's memory suffices. A purge that waits for epoch n was proved before n began, and a hint moves to n only
 * if it was sent after that. The deferral thus falls between the replica's proof and its confirmation, which count only
 * if they come from one incarnation (repair/purge/reaper.h).
 *
 * Invariant: nothing is purged from a key while a hint exists that may be older than the proof. */
#ifndef GRAMME_CORE_REPLICA_HINTS_DEFERRED_HINTS_H
#define GRAMME_CORE_REPLICA_HINTS_DEFERRED_HINTS_H

#include "replica/replica.h"

struct deferred_hints {
    uint64_t latest_epoch;
    /* By hash of the key: the low byte of `latest_epoch` at its last deferral. A collision only delays a purge. */
    uint8_t epochs[1024 * 1024];
};

/* For a put that would add data. Returns whether it is a hint that must get ANSWER_DEFERRED. */
bool deferred_hints_add(struct shard *shard, const struct source *source, const struct message_put *put);
/* Whether a hint of the key may have moved to that epoch or a later one. */
bool deferred_hints_have(const struct shard *shard, struct view key, uint64_t epoch);

#endif
