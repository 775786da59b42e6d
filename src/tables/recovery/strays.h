/* Removes the *stray* buckets that a lost majority (rebuild.h) leaves behind. If both the catalogue and the parent have
 * forgotten a split, nothing names its child any more, so only a listing of the stored keys can find it.
 *
 * A bucket is a stray if the definition that has its index does not name it, or if that index has been removed. The
 * rebuild has rewritten the definition and the parent by then, so no lost write that returns can name the child again.
 * The buckets of a table that was forgotten as a whole stay, because its definition can still return.
 *
 * The listing reads the names of all keys, so it runs once for each loss. A key records the last loss that is done. */
#ifndef GRAMME_TABLES_RECOVERY_STRAYS_H
#define GRAMME_TABLES_RECOVERY_STRAYS_H

#include "tables/tables.h"

/* Whether the table's directories may still change because of a loss. No bucket is judged until that is over. */
bool table_delays_strays(const struct shard *core, const struct table *table);
/* Whether the catalogue of that region has had a loss that this shard does not know to be done. */
bool strays_may_exist(const struct tables *tables, struct view region);
/* A search lists all keys, so the pause after a failed one doubles each time, until there is a new loss. */
void strays_note_failure(struct stray_progress *progress, uint64_t loss_ms, struct instant now);
bool strays_are_paused(const struct stray_progress *progress, uint64_t loss_ms, struct instant now);
/* It takes long, and resets the task's arena. After a failure, strays_may_exist() stays true. */
void strays_remove(struct tables *tables, struct task *task, struct view region);

#endif
