/* A coordinator whose copy is stale fetches the value from a replica, and stores it. For a large value, it first needs
 * room in the node's share for fetches (docs/internals/memory.md).
 *
 *      waits --there is room--> asked --the replica has answered or failed--> stored --the disk has taken it--> gone
 *
 * A fetch makes no claim (links/room_claims.h), because the write that needs the value may hold all room for claims. */
#ifndef GRAMME_CORE_COORDINATOR_READS_FETCHES_H
#define GRAMME_CORE_COORDINATOR_READS_FETCHES_H

#include "base/list.h"
#include "shared/alarm.h"

struct participant;
struct request;

struct fetches {
    struct list waiting;
    struct list asked;
    struct alarm poll;
};

void fetches_init(struct fetches *fetches);
/* Calls read_fetch() in a later step, once there is room for a value of that size. */
void fetches_begin(struct shard *shard, struct request *request, struct participant *participant, size_t bytes);
/* Whether the request is waiting for such room. */
bool fetches_delay(const struct request *request);

#endif
