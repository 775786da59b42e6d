/* The definitions of all tables, and each shard's cache of them. A *catalogue* is the rows of one linearizable key.
 * The shared one has every table. Each region has another for its replicas of global tables, and their backups. A
 * stored name (replica_set.h) says which catalogue has the definition.
 *
 * A cached definition may be outdated. That is safe, because a bucket refuses an old schema, and the buckets of a
 * deleted table are replaced by markers that outlive every cache. The functions that take a task may wait, and return
 * what they decode in its arena. They return a result with OUTCOME_DONE, or the one that has failed. */
#ifndef GRAMME_TABLES_CATALOGUE_H
#define GRAMME_TABLES_CATALOGUE_H

#include "base/map.h"
#include "tables/programs.h"
#include "tables/task.h"
#include "wire/operation.h"

struct catalogue {
    struct map cached; /* by name */
    uint64_t hash_seed;
};

void catalogue_init(struct catalogue *catalogue, uint64_t hash_seed);
void catalogue_release(struct catalogue *catalogue);
/* Drops the definitions that are too old to be used. */
void catalogue_prune(struct catalogue *catalogue, struct instant now);

/* Whether the keyspace of the internal keys exists. There is no table before that. */
bool catalogue_exists(const struct shard *core);
/* Whether the cluster has that region, and has not removed or lost it. */
bool region_exists(const struct shard *core, struct view name);
/* Whether any member of that region is reachable. An empty name stands for the home. */
bool region_is_reachable(const struct shard *core, struct view name);
/* These two are empty in a cluster without regions. The home is the region that writes the shared catalogue. The
 * names belong to the ring, so a task must copy them before it waits. */
struct view local_region(const struct shard *core);
struct view catalogue_home(const struct shard *core);
/* Whether the tables of that region's catalogue, or of the shared one, are written in another region than this node's.
 */
bool catalogue_is_elsewhere(const struct shard *core, struct view region);
/* Creates that keyspace if necessary, with this node's region as its home. One member may be absent. */
struct result catalogue_create(struct task *task);

void catalogue_forget(struct catalogue *catalogue, struct view name);
/* Returns true if the cached definition is two seconds old, and then not again for two seconds. */
bool catalogue_claim_refresh(struct catalogue *catalogue, struct view name, struct instant now);
/* Whether the cached definition has been read or confirmed in the last half second. */
bool catalogue_is_fresh(const struct catalogue *catalogue, struct view name, struct instant now);
void catalogue_confirm(struct catalogue *catalogue, struct view name, struct instant now);
/* NULL if it is not cached. */
struct table *catalogue_cached(const struct catalogue *catalogue, struct task *task, struct view name);
/* Reads the latest definition, or NULL if there is no such table, and updates the cache. It first begins the rebuild of
 * a table that needs one (rebuild.h), so that no more changes go to the old stream. */
struct result catalogue_read(struct catalogue *catalogue, struct task *task, struct view name,
                             struct table **ret_table);
/* Reads the definition for a request that cannot write. While the home region is unreachable, it takes this region's
 * copy. That may be of any age, so it is not cached, where a write would find it. */
struct result catalogue_read_or_copy(struct catalogue *catalogue, struct task *task, struct view name,
                                     struct table **ret_table);
/* Reads this region's copy of a definition in the shared catalogue. Returns NULL if there is none, or after a failure.
 */
struct table *catalogue_read_copy(struct task *task, struct view name);
/* Replaces the definition, if it is still `expected`. Either may be empty, for none. Returns OUTCOME_UNCHANGED if not.
 */
struct result catalogue_swap(struct catalogue *catalogue, struct task *task, struct view name, struct view expected,
                             struct view encoded);
/* The names must be in one catalogue. */
struct result catalogue_swap_all(struct catalogue *catalogue, struct task *task, const struct row_swap *swaps,
                                 size_t count);

#define CATALOGUE_END VIEW("\xff")

/* Reads the definitions between two names, in order. The tables end at BACKUP_PREFIX. */
struct result catalogue_list(struct task *task, struct view region, struct view after, struct view end,
                             uint32_t count_max, bool is_consistent, struct row_page *ret_page);
/* Whether a region's catalogue has any row. The read is not consistent, so a region without replicas is spared the
 * elections of one that is. */
struct result catalogue_is_used(struct task *task, struct view region, bool *ret_is_used);
/* A consistent list of the shared catalogue, or this region's copy while the home region is unreachable. */
struct result catalogue_list_or_copy(struct task *task, struct view after, struct view end, uint32_t count_max,
                                     struct row_page *ret_page);

/* A read of rows. Unless it is consistent it needs no majority, and asks the key's usual leader if that is reachable.
 */
struct operation rows_read_operation(struct view key, struct view query, bool is_consistent);
/* Decodes its result. A bucket that has been deleted gives OUTCOME_UNCHANGED. */
struct result rows_take_result(const struct result *result, struct arena *arena, struct row_page *ret_pages,
                               size_t count);

#endif
