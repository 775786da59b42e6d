/* PUTs that every owner is to take in one step, and so in one batch of its disk: all of them or none. While a bundle is
 * open, what is sent to other nodes for its partition is gathered here, and goes out as one GROUP for each of them. */
#ifndef GRAMME_CORE_COORDINATOR_BUNDLE_H
#define GRAMME_CORE_COORDINATOR_BUNDLE_H

#include "base/limits.h"
#include "wire/message.h"

struct shard;

struct bundle_part {
    struct member_index member;
    uint32_t count;
    struct buffer puts; /* the body of the GROUP (wire/message.h) */
};

/* The one that is open. */
struct bundle_frame {
    bool is_open;
    struct partition partition;
    uint32_t first;       /* of its parts */
    struct instant since; /* the earliest of those PUTs, or 0 */
    size_t first_shipped; /* where its PUTs begin in `shipped` */
};

struct bundle {
    struct bundle_frame open;
    uint32_t part_count;
    struct buffer shipped; /* the PUTs for other regions, with those of the innermost bundle last */
    struct bundle_part parts[4 * LIMIT_REPLICAS]; /* PARTICIPANTS_MAX (quorum.h) */
};

void bundle_release(struct shard *shard);
/* Where a write is durable at once, the next group may begin within this one. What was open until then is for
 * bundle_end(). */
struct bundle_frame bundle_begin(struct shard *shard, struct partition partition);
/* False: it is to be sent by itself. */
bool bundle_add(struct shard *shard, struct member_index member, const struct message_put *put);
/* Sends the PUT to the other regions, as a part of the open bundle if there is one (regions/shipping.h). */
void bundle_ship(struct shard *shard, const struct message_put *put, struct instant since);
void bundle_end(struct shard *shard, struct bundle_frame outer);

#endif
