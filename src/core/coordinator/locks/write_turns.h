/* Shares a key between transactions with a footprint (wire/operation.h) and single writes. The parts of such a key are
 * unrelated, yet a transaction locks all of it, for several round trips. Busy transactions would leave a client one
 * write for each of their turns, because the next transaction has the lock before that client can send again.
 *
 * The writes that a transaction has kept waiting therefore get a *turn* when it has committed. During the turn, no such
 * transaction gets the key. One that may hold other locks is refused as under wait-die, so its other keys stay free
 * too. It then asks again for this key alone, and is *parked* until the turn ends.
 *
 * Invariants:
 * - Only a commit starts a turn, which lasts no longer than the writes have waited, so transactions always make
 * progress.
 * - A parked transaction holds no lock and waits only for a timer, so turns add no deadlock. */
#ifndef GRAMME_CORE_COORDINATOR_LOCKS_WRITE_TURNS_H
#define GRAMME_CORE_COORDINATOR_LOCKS_WRITE_TURNS_H

#include "coordinator/request.h"

void write_turns_init(struct shard *shard);
void write_turns_release(struct shard *shard);

/* Call it before a transaction with a footprint unlocks. It moves the transactions that must yield from the key's queue
 * to the list. The caller gives them to request_queue_again() once the key is unlocked. */
void write_turns_on_unlock(struct shard *shard, const struct request *holder, struct list *yielding);

enum turn_verdict { TURN_ADMITS, TURN_PARKS, TURN_REFUSES };

/* For a request that is about to queue or to start. The caller must end one that is refused. One that is parked is
 * woken when the turn is over. */
enum turn_verdict write_turns_judge(struct shard *shard, struct request *request, wake_function *wake);

#endif
