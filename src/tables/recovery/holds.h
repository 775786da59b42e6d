/* A table that is restored from a regional replica, or from one of its backups, is in the shared catalogue, so no swap
 * can change both definitions (snapshot.h). The source instead gets a *hold* that names the snapshot, before that is
 * created. Each hold counts in the source's `snapshot_count`. The source's change job releases it afterwards.
 *
 * Invariant: a snapshot ends a stage only if its source still has its hold, and has lost no majority since that was
 * added. Otherwise it is deleted, so releasing a hold too early is safe. */
#ifndef GRAMME_TABLES_RECOVERY_HOLDS_H
#define GRAMME_TABLES_RECOVERY_HOLDS_H

#include "tables/tables.h"

/* Whether the snapshot needs a hold. */
static inline bool source_is_foreign(const struct table *table) {
    return !view_equal(region_of_name(table->name), region_of_name(table->origin.source));
}

uint32_t holds_count(const struct table *source);
/* Changes the source's definition, which the caller must store. */
void holds_add(struct task *task, struct table *source, const struct table *table);
/* The source may be NULL. */
bool holds_protect(const struct shard *core, const struct table *source, const struct table *table);
/* Releases the first hold that is no longer needed. Returns whether it has tried to. */
bool holds_release(struct tables *tables, struct task *task, const struct table *source);

#endif
