/* The size of a read's result is unknown until it arrives. If there is no memory for it then, the result is dropped,
 * and the read is repeated once that memory is reserved (reservations.h). The read stays in flight meanwhile, so the
 * session's later writes of its key wait for it. */
#ifndef GRAMME_FRONT_POSTPONED_READS_H
#define GRAMME_FRONT_POSTPONED_READS_H

#include "base/arena.h"
#include "wire/operation.h"

struct flight;
struct front;

/* Reserves memory for a result of that size, until front_complete(). Returns false if there is none. */
bool postponed_reads_reserve(struct front *front, uint64_t token, size_t bytes, struct instant now);
/* The read's result, which had that size, has been dropped. */
void postponed_reads_add(struct front *front, uint64_t token, const struct operation *operation, size_t bytes,
                         struct instant now);
/* Ends the flight's reservation, and returns whether it had one. */
bool postponed_reads_release(struct front *front, struct flight *flight);
/* Repeats the reads for which there is memory, and refuses those that wait in vain. */
void postponed_reads_poll(struct front *front, struct wall_time wall, struct arena *arena);

#endif
