/* Prefetches what the sections of a message, or a run of requests, will need. Each is for another partition, whose
 * state has usually left the processor's cache. Taking them one by one would wait for a dozen cache misses each.
 *
 * These functions change nothing, and trust nothing in the sections. */
#ifndef GRAMME_CORE_CONSENSUS_LOOKAHEAD_H
#define GRAMME_CORE_CONSENSUS_LOOKAHEAD_H

#include "wire/log/append_message.h"

struct shard;

/* More sections at a time would push the first ones out of the cache again. */
enum { LOOKAHEAD_SECTIONS = 16 };

/* Each of these reads up to LOOKAHEAD_SECTIONS sections, and returns how many it has kept. It leaves out those for a
 * partition that does not exist. */
size_t lookahead_read_appends(struct shard *shard, struct reader *reader, struct append_section *ret_sections);
size_t lookahead_read_acks(struct shard *shard, struct reader *reader, struct ack_section *ret_sections);

/* The state of the partition's log and of its leader: all that a write uses, or only what a read under a lease does. */
void lookahead_partition(const struct shard *shard, struct partition partition);
void lookahead_leased_read(const struct shard *shard, struct partition partition);

#endif
