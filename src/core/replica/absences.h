/* The keys that a WATCH has found absent at this replica, and that have not been written since.
 *
 * A purge, a flush or an eviction removes every trace of a key that came and went. An entry here proves that there was
 * nothing to remove. Any entry may be dropped, because EXEC fails if it needs a proof and gets none. */
#ifndef GRAMME_CORE_REPLICA_ABSENCES_H
#define GRAMME_CORE_REPLICA_ABSENCES_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "version/object.h"

struct shard;

struct absences {
    struct map by_key;
    struct list by_use; /* the least recently watched comes first */
    struct pool pool;
    uint64_t latest; /* the timestamp of the last WATCH */
};

void absences_init(struct absences *absences);
void absences_release(struct absences *absences);

/* Returns the timestamp of this WATCH, which is later than that of any earlier one here. Returns 0 if the key exists.
 * This node must be a replica of the key. */
uint64_t absences_watch(struct shard *shard, struct partition partition, struct view key, const struct object *object);
/* Returns the timestamp of the first WATCH since the key's last write, or 0 without an entry. */
uint64_t absences_since(const struct shard *shard, struct view key);
void absences_on_store(struct shard *shard, struct view key, const struct object *object);
/* This shard no longer receives the partition's writes. */
void absences_forget(struct shard *shard, struct partition partition);

#endif
