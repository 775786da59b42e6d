/* Operations that wait for memory (reservations.h), because their size was unknown until they had read their keys.
 *
 *      submitted --it is too large, and has had no effect--> postponed --its memory is reserved--> submitted again
 *                                                                +--waiting is hopeless--> BUSY
 *
 * A read's result has been dropped. A write has stopped before writing anything (coordinator/writes/large_writes.h),
 * which happens at most once. The operation stays in flight, so the session's later commands on its key wait for it. */
#ifndef GRAMME_FRONT_SCHEDULING_POSTPONED_H
#define GRAMME_FRONT_SCHEDULING_POSTPONED_H

#include "base/arena.h"
#include "wire/operation.h"

struct flight;
struct front;

/* Reserve memory for a result, or for a write's values, until front_complete(). Return false if there is none. */
bool postponed_reserve_read(struct front *front, uint64_t token, size_t bytes, struct instant now);
bool postponed_reserve_write(struct front *front, uint64_t token, size_t bytes, struct instant now);
bool postponed_lacks_reservation(struct front *front, uint64_t token);
/* Returns false if the operation should fail instead. */
bool postponed_add(struct front *front, uint64_t token, const struct operation *operation, size_t bytes,
                   struct instant now);
/* Ends the flight's reservation, and returns whether it had one. */
bool postponed_release(struct front *front, struct flight *flight);
/* Repeats the operations for which there is memory, and refuses those that wait in vain. */
void postponed_poll(struct front *front, struct wall_time wall, struct arena *arena);

#endif
