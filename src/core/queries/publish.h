/* Takes published messages to the subscribers on all nodes. All subscribers of a region get them in one order, because
 * they pass through its *sequencer*: the reachable member with the lowest id. The sequencer keeps no state.
 *
 *     origin --TO_SEQUENCE--> sequencer --PUBLICATION--> every node --SUBSCRIBERS--> origin, which adds up the counts
 *
 * The first shard of each node does this, and passes publications on to the other shards (deliveries.h).
 *
 * A message must not be lost because the sequencer has failed. If answers are overdue, the origin therefore sends its
 * publications to all nodes itself. Each node drops those that it has had already, by their numbers.
 *
 *     WAITING --no earlier one is on another path--> SEQUENCED --overdue, or sequencer lost--> DIRECT --overdue-->
 * ended
 *                                                        +------------ all have answered ---------+-------------->
 * ended
 *
 * Invariants:
 * - A node delivers a message at most once, and the messages of one origin in their order.
 * - While nothing fails, an operation ends only when every shard of the region has its messages.
 *
 * Another region gets each message once, at its *gateway*, which publishes it there. Its subscribers are not counted.
 */
#ifndef GRAMME_CORE_QUERIES_PUBLISH_H
#define GRAMME_CORE_QUERIES_PUBLISH_H

#include "base/figure.h"
#include "queries/deliveries.h"
#include "shared/alarm.h"

/* Beyond this, messages are dropped for a member that has not been sent the earlier ones, and so are new ones
 * from other regions. */
enum { PUBLISH_BYTES_MAX = 32 * 1024 * 1024 };
enum { PUBLISH_PATIENCE_MS = 250 };

struct publish {
    struct list publications; /* that began here, in the order of their numbers */
    struct map by_number;
    struct pool pool;
    size_t bytes;
    uint64_t last_number;
    struct member_index sequencer; /* of those that are SEQUENCED */
    struct alarm overdue;
    bool is_advancing; /* a function further up the stack is going through the publications */
    struct deliveries deliveries;
    uint64_t spread;  /* messages of this node's clients */
    uint64_t dropped; /* once for each member that was not sent one */
};

void publish_init(struct shard *shard);
void publish_release(struct shard *shard);

/* An OPERATION_PUBLISH, in the first shard. */
void publish_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
void publish_peer_lost(struct shard *shard, struct member_index member);

/* The messages of wire/publish_message.h. */
void publish_on_unordered(struct shard *shard, const struct source *source, struct view body);
void publish_on_sequencing(struct shard *shard, const struct source *source, struct view body);
void publish_on_publication(struct shard *shard, const struct source *source, struct view body);
void publish_on_subscribers(struct shard *shard, const struct source *source, struct view body);
void publish_on_note(struct shard *shard, const struct source *source, struct view body);

void publish_figures(const struct shard *shard, const struct figure_list *list);

#endif
