/* Takes published messages and keyspace events to the subscribers on all nodes. The first shard of each node does this.
 * It numbers them in a feed (feed.h), and passes those that arrive on to the other shards (deliveries.h).
 *
 * Events go straight to every node. Messages pass through the region's *sequencer*, the reachable member with the
 * lowest id, so that all subscribers of the region get them in one order. The sequencer keeps no state.
 *
 *     origin --TO_SEQUENCE--> sequencer --PUBLICATION--> every node --SUBSCRIBERS--> origin, which adds up the counts
 *
 * A message must not wait for a sequencer that has failed. If answers are overdue, the origin therefore sends its
 * publications to all nodes itself.
 *
 *     WAITING --the window has room, and no earlier one is on another path--> SEQUENCED --all have answered--> ended
 *                                                                                 | overdue, or sequencer lost    ^
 *                                                                               DIRECT --answered, or overdue-----+
 *
 * Invariants:
 * - While nothing fails, an operation ends only when every shard of the region has its messages. A publisher that is
 *   faster than the slowest node therefore waits.
 * - A subscriber gets the publications of each origin in their order and without a gap, or is disconnected.
 *
 * Another region gets each publication once, at its *gateway*, which publishes it there. Its subscribers are not
 * counted. */
#ifndef GRAMME_CORE_QUERIES_PUBLISH_H
#define GRAMME_CORE_QUERIES_PUBLISH_H

#include "base/figure.h"
#include "queries/deliveries.h"
#include "queries/feed.h"
#include "shared/alarm.h"

enum {
    PUBLISH_WINDOW_BYTES = 4 * 1024 * 1024,
    /* Other regions do not wait for this one, so a gateway that has more to publish drops their messages. */
    PUBLISH_BACKLOG_BYTES_MAX = 32 * 1024 * 1024,
};

struct publish {
    struct feed feeds[FEED_KINDS];
    struct list publications; /* of messages that began here and have not ended, in the order of their numbers */
    struct map by_number;
    struct pool pool;
    size_t bytes;
    size_t sent_bytes;             /* of those that are not WAITING */
    struct member_index sequencer; /* of those that are SEQUENCED */
    struct alarm overdue;
    bool is_advancing; /* a function further up the stack is going through the publications */
    bool has_dropped;  /* a message of another region, since the last tick */
    struct deliveries deliveries;
    uint64_t spread; /* messages of this node's clients */
};

void publish_init(struct shard *shard);
void publish_release(struct shard *shard);

/* An OPERATION_PUBLISH, in the first shard. */
void publish_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
void publish_peer_lost(struct shard *shard, struct member_index member);
void publish_tick(struct shard *shard);

/* The messages of wire/events/publish_message.h. */
void publish_on_remote(struct shard *shard, const struct source *source, struct view body);
void publish_on_sequencing(struct shard *shard, const struct source *source, struct view body);
void publish_on_publication(struct shard *shard, const struct source *source, struct view body);
void publish_on_subscribers(struct shard *shard, const struct source *source, struct view body);
void publish_on_receipt(struct shard *shard, const struct source *source, struct view body);
void publish_on_note(struct shard *shard, const struct source *source, struct view body);

void publish_figures(const struct shard *shard, const struct figure_list *list);

#endif
