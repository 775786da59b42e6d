/* PUBLISH across the cluster: what a client publishes at any node reaches those who listen at any other.
 *
 *      session's shard --mail--> first shard of its node --links--> first shards of all others --mail--> their shards
 *             |                         |                                    |                             |
 *          listeners                listeners + mail to its shards       listeners                     listeners
 *
 * It is told once, to those whose links are up and take it in, and kept nowhere: at most once, as in Redis. What one
 * connection publishes comes in its order to each that listens.
 *
 * Another region gets a message once, at its *gateway*, which passes it on to that region's other nodes. */
#ifndef GRAMME_CORE_QUERIES_PUBLISH_H
#define GRAMME_CORE_QUERIES_PUBLISH_H

#include "base/figure.h"
#include "base/view.h"

#include <stdbool.h>
#include <stdint.h>

struct shard;
struct source;

enum { PUBLISH_OUTPUT_MOST = 32 * 1024 * 1024 }; /* waiting to be sent to one member: beyond it messages are dropped */

struct publish {
    uint64_t spread;  /* from sessions of this shard */
    uint64_t dropped; /* first shards: once for each member that was not told */
};

/* MESSAGE_PUBLISH, MESSAGE_PUBLISHED and MESSAGE_SHOWN. */
void publish_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* For people and for monitoring. */
void publish_figures(const struct shard *shard, const struct figure_list *list);

#endif
