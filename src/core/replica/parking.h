/* Work that waits until storage has read a key, or a long task has ended. Each key has one queue, which is resumed in
 * the order of arrival. */
#ifndef GRAMME_CORE_REPLICA_PARKING_H
#define GRAMME_CORE_REPLICA_PARKING_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

struct parked;

/* Storage answers for the key at once during this call, unless the partition's role has changed since it was asked. */
typedef void parked_handler(struct shard *shard, const struct parked *parked);
typedef void message_handler(struct shard *shard, const struct source *source, struct view body);

struct parked {
    struct list_node link;
    parked_handler *resume;
    message_handler *receive;
    struct blob key;
    uint64_t id; /* for `resume` */
    struct source source;
    struct blob body;
    bool has_frozen_key; /* see replica_freeze() */
    bool is_delta;       /* see replica_park_delta() */
};

struct key_queue {
    struct map_node node;
    struct list parked; /* never empty */
    size_t delta_bytes; /* without the delta that a long task is merging */
};

struct parking {
    struct map parked; /* struct key_queue by the hash of its key */
    struct map frozen; /* struct frozen_key, likewise */
    struct pool pool;
    struct pool queue_pool;
    size_t delta_bytes; /* of all parked deltas */
};

void replica_parking_init(struct shard *shard);
void replica_parking_release(struct shard *shard);

/* The caller may set `source` and `body` in the result. */
struct parked *replica_park(struct shard *shard, struct view key, parked_handler *resume, uint64_t id);
/* The message is copied, and received again. */
void replica_park_message(struct shard *shard, struct view key, message_handler *receive, const struct source *source,
                          struct view body);
/* Likewise for a message that changes a collection. It counts towards the limits of delta_limit.h, and is not received
 * again while the key is frozen. */
void replica_park_delta(struct shard *shard, struct view key, message_handler *receive, const struct source *source,
                        struct view body);
size_t replica_parked_delta_bytes(const struct shard *shard, struct view key);
/* Resumes whatever is parked on the key. Returns whether anything is parked there again. */
bool replica_wake(struct shard *shard, struct view key);
/* Whether something is parked on the key. Later work must then park too. */
bool replica_is_awaited(const struct shard *shard, struct view key);

/* replica_load() returns PENDING for a frozen key, so that its copy stays as it is. The caller of replica_freeze() must
 * be the next to park on the key. It stays parked until the key is thawed and woken, and then runs before all others,
 * which could change the copy again. */
struct frozen_key {
    struct map_node node;
    struct view key;
    bool has_owner; /* the caller of replica_freeze() has parked */
};

void replica_freeze(struct shard *shard, struct frozen_key *frozen);
void replica_thaw(struct shard *shard, struct frozen_key *frozen);
bool replica_is_frozen(const struct shard *shard, struct view key);

#endif
