/* The receiving side of feeds (feed.h). It delivers publications to the subscribers of all shards of this node, and
 * adds up their counts.
 *
 * Invariant: this node delivers the publications of a feed in their order and at most once. Before it goes on past one
 * that it has not had, its front ends are told to disconnect the subscribers that may have been waiting for it. */
#ifndef GRAMME_CORE_QUERIES_DELIVERIES_H
#define GRAMME_CORE_QUERIES_DELIVERIES_H

#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "wire/events/publish_message.h"

/* How far this node has got in a member's feed. */
struct feed_cursor {
    uint64_t run;
    uint64_t previous_run;
    uint64_t number;
    bool owes_receipt;
};

typedef void delivery_handler(struct shard *shard, struct member_index origin, const struct message_subscribers *count);

struct deliveries {
    delivery_handler *on_delivered;
    struct feed_cursor *cursors[FEED_KINDS]; /* by member; NULL until the first publication */
    struct map open;                         /* by id: those that other shards have not answered yet */
    struct pool pool;
};

void deliveries_init(struct deliveries *deliveries, delivery_handler *on_delivered);
void deliveries_release(struct deliveries *deliveries);

/* In the first shard. If the publication is the next one of a FEED_MESSAGES, `on_delivered` follows, perhaps before
 * this returns. Any other gets a receipt at the next tick. */
void deliveries_begin(struct shard *shard, struct deliveries *deliveries, const struct message_publication *message);
/* In any other shard. */
void deliveries_on_mail(struct shard *shard, const struct message_publication *message);
/* Takes the answer of another shard. */
void deliveries_on_count(struct shard *shard, struct deliveries *deliveries, const struct message_subscribers *message);
void deliveries_tick(struct shard *shard, struct deliveries *deliveries);

#endif
