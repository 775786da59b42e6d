/* The tracker's end of its streams. A *tracker* is a shard with tracking clients. It has one stream to each shard that
 * watches keys for it, one to each that watches prefixes, and one to each shard that its clients redirect to.
 *
 *     absent --first message--> open --nothing depends on it--> closed
 *                                 +----gap, silence or RESET--> failed: what depends on it is invalidated
 *
 * A stream never recovers; the next one has a new id.
 *
 * Invariant: if a message is lost in either direction, or the other end forgets the stream, the stream fails within
 * STREAM_SILENCE_MS. */
#ifndef GRAMME_CORE_TRACKING_STREAMS_H
#define GRAMME_CORE_TRACKING_STREAMS_H

#include "tracking/tracking_state.h"

void tracking_streams_init(struct shard *shard);
void tracking_streams_release(struct shard *shard);
void tracking_streams_tick(struct shard *shard);
void tracking_streams_receive(struct shard *shard, const struct message_tracking *message);

/* Sends a PING behind every new SUBSCRIBE and FIND. */
void tracking_streams_ask_for_confirmation(struct shard *shard);
/* No such request with a lower ticket is unconfirmed. */
uint64_t tracking_streams_oldest(const struct shard *shard);

/* See core_subscribe() and core_find_client() in core/api.h. */
void tracking_streams_subscribe(struct shard *shard, struct view prefix);
bool tracking_streams_find_client(struct shard *shard, uint64_t client);

#endif
