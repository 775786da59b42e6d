/* After the loss of a majority (core_majority_lost_ms()), the catalogue and each bucket may have gone back in time,
 * each by its own amount. An index then has rows without items and ignores reused outbox numbers, and a stream reuses
 * sequence numbers. So each table that has a bucket in a lost partition gets a change of its schema, with new global
 * indexes and a new stream. If the catalogue's partition is lost, every table does: any definition may be outdated.
 *
 * The high bits of a table's version are the time of the last loss that it was rebuilt for. The new version is
 * therefore above any that a bucket has seen, even if the catalogue has forgotten that one. */
#ifndef GRAMME_TABLES_RECOVERY_REBUILD_H
#define GRAMME_TABLES_RECOVERY_REBUILD_H

#include "core/api.h"
#include "tables/table.h"

enum { VERSION_COUNTER_BITS = 20 };

static inline uint64_t loss_ms_of_version(uint64_t version) {
    return version >> VERSION_COUNTER_BITS;
}

/* Until the rebuild is finished, the directory may lack a split. */
static inline bool table_follows_loss(const struct table *table) {
    return loss_ms_of_version(table->version) > loss_ms_of_version(table->finished_version);
}

/* Whether a global table's replica has been rebuilt for a loss that its replica set does not record yet. */
static inline bool replica_has_new_loss(const struct table *replica) {
    return loss_ms_of_version(replica->version) > table_own_replica(replica)->loss_ms;
}

/* The last loss of any key in the catalogue's region, which is empty for the shared one; and that of one key. */
uint64_t catalogue_lost_ms(const struct shard *core, struct view region);
uint64_t key_lost_ms(const struct shard *core, struct view key);

/* A table that is being deleted gets no rebuild, and so never catches up with a loss. */
static inline bool table_is_unsettled_by_loss(const struct shard *core, const struct table *table) {
    return table_follows_loss(table) ||
           (table->is_deleting &&
            loss_ms_of_version(table->version) < catalogue_lost_ms(core, region_of_name(table->name)));
}

/* Where outboxes and streams continue. No bucket takes that many changes in a millisecond. */
static inline uint64_t first_sequence_of_version(uint64_t version) {
    enum { SEQUENCES_PER_MS = 1024 };
    return loss_ms_of_version(version) * SEQUENCES_PER_MS;
}

static inline uint64_t first_version_after_loss(uint64_t loss_ms) {
    return (loss_ms << VERSION_COUNTER_BITS) + 1;
}

/* The version of a table with that stored name that is created or rebuilt now. */
uint64_t table_first_version(const struct shard *core, struct view name);
bool table_needs_rebuild(const struct shard *core, const struct table *table);
/* A table does not record the losses that have spared it, so a new bucket in such a partition would cause a needless
 * rebuild. These two functions keep the buckets of splits and of added indexes out of those partitions. */
bool table_predates_loss_of(const struct shard *core, const struct table *table, struct view key);
void table_place_index(const struct shard *core, const struct table *table, struct table_index *index,
                       struct arena *arena);
/* Changes the definition, which the caller must store. */
void table_begin_rebuild(struct shard *core, struct table *table, struct arena *arena);

#endif
