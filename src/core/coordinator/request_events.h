/* A request keeps its keyspace events from the moment it is applied until it is answered.
 *
 * Invariant: the events of a request are published at most once, and never if it certainly wrote nothing. */
#ifndef GRAMME_CORE_COORDINATOR_REQUEST_EVENTS_H
#define GRAMME_CORE_COORDINATOR_REQUEST_EVENTS_H

#include "apply/apply.h"
#include "coordinator/request.h"

/* Replaces the events of any earlier attempt. `object` is the key before the operation. */
void request_events_keep(struct shard *shard, struct request *request, const struct object *object,
                         enum outcome outcome, const struct effect *effect);
/* For a read that reports a miss. `encoded` is the merged object. */
void request_events_keep_miss(struct shard *shard, struct request *request, struct view encoded);
void request_events_publish(struct shard *shard, const struct request *request, enum outcome outcome);

#endif
