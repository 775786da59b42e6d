/* Packs the sections of many partitions into one APPEND or ACK for each peer shard (wire/log/append_message.h). A
 * stream keeps nothing beyond streams_flush(), and may drop a message: positions are cumulative, and a follower reports
 * a gap.
 *
 * A message without an urgent section may wait a moment for other output to the same peer (links/lane.h). */
#ifndef GRAMME_CORE_CONSENSUS_STREAM_H
#define GRAMME_CORE_CONSENSUS_STREAM_H

#include "ring/ring.h"
#include "wire/log/append_message.h"

struct shard;

void streams_init(struct shard *shard);
void streams_release(struct shard *shard);

/* Whether the member is reachable, and takes bytes off its connection about as fast as they are added. */
bool stream_has_room(struct shard *shard, struct member_index member, struct partition partition, bool is_bulk);
void stream_add_append(struct shard *shard, struct member_index member, const struct append_section *section);
/* Sends the section at once, as a message of its own on the bulk connection. */
void stream_send_bulk(struct shard *shard, struct member_index member, const struct append_section *section);
/* The section is for the member's present process. */
void stream_add_ack(struct shard *shard, struct member_index member, const struct ack_section *section, bool is_urgent);
/* Must follow the additions within their step. */
void streams_flush(struct shard *shard);

#endif
