/* Delivers publications (publish.h) to the subscribers of all shards of this node, and adds up their counts. */
#ifndef GRAMME_CORE_QUERIES_DELIVERIES_H
#define GRAMME_CORE_QUERIES_DELIVERIES_H

#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "wire/publish_message.h"

/* The last publication that this node has had from a member. */
struct last_delivery {
    uint64_t run;
    uint64_t number;
};

typedef void delivery_handler(struct shard *shard, struct member_index origin, const struct message_subscribers *count);

struct deliveries {
    delivery_handler *on_delivered;
    struct last_delivery *last; /* by member; NULL until the first publication */
    struct map open;            /* by id: those that other shards have not answered yet */
    struct pool pool;
};

void deliveries_init(struct deliveries *deliveries, delivery_handler *on_delivered);
void deliveries_release(struct deliveries *deliveries);

/* In the first shard. `on_delivered` follows, perhaps before this returns, unless the publication is a duplicate or
 * has the number 0, which asks for no answer. */
void deliveries_begin(struct shard *shard, struct deliveries *deliveries, const struct message_publication *message);
/* In any other shard. */
void deliveries_on_mail(struct shard *shard, const struct message_publication *message);
/* Takes the answer of another shard. */
void deliveries_on_count(struct shard *shard, struct deliveries *deliveries, const struct message_subscribers *message);

#endif
