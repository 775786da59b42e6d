/* The keys that a shard tells of, for SCAN, KEYS, DBSIZE and RANDOMKEY: those that this node shows, or its share of
 * what the whole cluster has (census.h).
 *
 * A node shows the keys of the partitions of which it is the first owner in reach, those for which CLUSTER SLOTS names
 * it. So whoever asks each of these nodes, as clients of Redis Cluster do, is told of each key once. It shows what its
 * own copy has, and refuses while that may lack something.
 *
 * A cursor names a place: which shard, which partition, and the upper bits of the key's place in it. It needs no memory
 * of who began, and may be used again, at any time. A key that is there from the first call to the last is told, as
 * long as the same nodes are in reach; one that came or went meanwhile may be; one may be told twice, where the disk
 * was so slow that an answer ended within a partition. It has 53 bits, since clients in JavaScript make a number of
 * it.
 *
 * Handing a scan to the storage costs more than reading a small partition. A request therefore works in *rounds*, whose
 * scans are in flight together. The first round has one scan, and the next has more the less that one has found.
 * A round of several scans counts only if each has read its whole partition. Otherwise its keys are dropped, and the
 * request goes on from the same place with a single scan.
 *
 * A count needs no scan where the partition's Merkle tree has it (replica/sync/trees.h).
 *
 * A share is of the partitions that the asker names, whoever else owns them: the asker puts several owners' together.
 * Nothing is refused for want of data then, but it is said of which partitions this owner may lack some. Where
 * the asker only compares this copy with another, a replica that is in sync answers with its Merkle root and scans
 * nothing. */
#ifndef GRAMME_CORE_QUERIES_LISTING_H
#define GRAMME_CORE_QUERIES_LISTING_H

#include "base/list.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "wire/operations/listing_message.h"
#include "wire/operations/share_message.h"

struct shard;

enum {
    LISTING_CURSOR_BITS = 53,
    LISTING_SHARD_BITS = 6,
    LISTING_ROUNDS_MAX = 512, /* for one answer */
    LISTING_ROUND_SCANS_MAX = 32,
    LISTING_SCAN_RECORDS = 64,
    LISTING_SCAN_RECORDS_MOST = 1024, /* in one scan, if the client asks for that many */
    LISTING_SCAN_BYTES = 256 * 1024,
    LISTING_BYTES_MOST = 256 * 1024, /* of keys in one answer; the last scan may go beyond */
    LISTING_LATE_MS = 500,
};

struct listing {
    struct list requests;
    struct pool request_pool;
    uint64_t next_id;
    struct list gatherings; /* gathering.h */
    struct buffer question; /* on its way to those who are asked */
};

void listing_init(struct shard *shard);
void listing_release(struct shard *shard);

/* The shard of this node that shows what lies at the cursor. */
uint32_t listing_shard(const struct shard *shard, const struct listing_ask *ask);
void listing_begin(struct shard *shard, const struct listing_ask *ask, const struct origin *origin);
/* KEYS or COUNT. The result's object is a sized share. */
void listing_begin_share(struct shard *shard, const struct share_ask *ask, const struct origin *origin);
/* The entry of a share for this copy of a key. */
struct share_key listing_describe(struct shard *shard, struct view key, const struct object *object);

#endif
