/* What one member says about its copy of an expired key, and how it frees that copy (repair/purge/expired_values.h). */
#ifndef GRAMME_CORE_REPAIR_PURGE_EXPIRED_COPY_H
#define GRAMME_CORE_REPAIR_PURGE_EXPIRED_COPY_H

#include "shared/storage.h"
#include "version/object.h"

struct shard;

struct expired_key {
    struct partition partition;
    struct view key;
    struct wall_time until; /* what has expired by this time is to be freed; 0: nothing has */
    uint64_t ttl_hash;      /* of the TTLs that a proof is about; 0: the key needs no proof */
};

/* What only the member that asks needs to know about its own copy. */
struct expired_history {
    struct wall_time first_write; /* no renewal that matters can be older */
    struct hybrid_time ttl_stamp; /* of the TTL that has ended */
};

/* The values are sent. */
enum expired_vote {
    EXPIRED_NO_VOTE,
    EXPIRED_OBJECTS,
    EXPIRED_BY_CLOCK, /* the time has passed, but the member may have lost a renewal */
    EXPIRED_VOUCHES,
};

/* Names the term of the partition's log at this replica. */
uint64_t expired_term_hash(const struct shard *shard, struct partition partition);
struct expired_key expired_copy_describe(struct shard *shard, struct partition partition, struct view key,
                                         const struct object *object);
struct expired_history expired_copy_history(struct shard *shard, const struct expired_key *expired,
                                            const struct object *object);
/* Whether the key is linearizable, and the time of this replica's log has not passed its expiry. */
bool expired_copy_awaits_leader(const struct shard *shard, const struct expired_key *expired);
/* Returns EXPIRED_NO_VOTE if storage must first read the key. A copy with another TTL that has ended too sets
 * `ret_ttl_stamp`, and counts as an objection if that is later than the asker's. */
enum expired_vote expired_copy_vote(struct shard *shard, const struct expired_key *expired, uint64_t term_hash,
                                    struct hybrid_time *ret_ttl_stamp);
/* Spares a copy that was first written before `quiet_since`. Returns FOUND if it has freed something, and PENDING if
 * the caller must park on the key and call it again. */
enum storage_status expired_copy_free(struct shard *shard, const struct expired_key *expired,
                                      struct wall_time quiet_since);

#endif
