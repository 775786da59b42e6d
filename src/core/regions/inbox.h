/* Stores a shipment from another region, passes its writes on to this region's other replicas, and reports how many of
 * them have stored each one.
 *
 * A write keeps the garbage-collection epoch that its sender gave it. A replica can therefore tell that a write is
 * older than a purge, however many nodes it has passed through. */
#ifndef GRAMME_CORE_REGIONS_INBOX_H
#define GRAMME_CORE_REGIONS_INBOX_H

#include "regions/shipping_types.h"

struct inbox {
    struct map by_id;
    struct list all;
    struct pool pool;
    struct buffer unpacked;
    struct buffer group;
};

void inbox_init(struct inbox *inbox);
void inbox_release(struct inbox *inbox);
void inbox_receive(struct shard *shard, const struct source *source, struct view body);
void inbox_on_put_answer(struct shard *shard, struct member_index from, uint64_t request, enum answer_status status);
void inbox_peer_lost(struct shard *shard, struct member_index member);
void inbox_tick(struct shard *shard);

#endif
