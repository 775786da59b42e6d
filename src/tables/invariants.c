#include "tables/invariants.h"

#include "base/ensure.h"
#include "tables/recovery/holds.h"
#include "tables/recovery/rebuild.h"

static void check_directory(const struct table *old, const struct table *new) {
    ENSURE(table_primary(new)->id == table_primary(old)->id && new->bucket_count == old->bucket_count);
    ENSURE(new->grows || !old->grows);
    /* A range only ever loses its upper part. That takes a handover, unless the catalogue has forgotten one. */
    ENSURE(view_starts_with(table_primary(new)->splits, table_primary(old)->splits));
    ENSURE(table_primary(new)->splits.size == table_primary(old)->splits.size || table_follows_loss(old));
}

static void check_plan(const struct table *old, const struct table *new) {
    if (new->plan.id != 0 && new->plan.id != old->plan.id) {
        ENSURE(old->plan.id == 0 && new->grows && !table_is_changing(new));
        ENSURE(new->snapshot_count == 0);
    }
    /* A change outlasts the plan, or a cancelled split could still hand over. */
    ENSURE(new->finished_version == old->finished_version || new->plan.id == 0);
}

static void check_snapshots(const struct table *old, const struct table *new) {
    if (new->snapshot_count > old->snapshot_count) {
        ENSURE(new->version > old->version &&new->history_epoch != 0);
    }
    if (new->snapshot_count > 0 && old->history_epoch != 0) {
        ENSURE(new->history_epoch == old->history_epoch);
    }
    ENSURE(table_is_complete(new) ? !table_needs_source(old)
                                  : !table_is_complete(old) && new->origin.stage >= old->origin.stage);
}

/* The sum over all tables is 0, because each snapshot that needs its source is counted there, unless it has a hold. */
static int64_t snapshot_balance(const struct table *table) {
    if (table == NULL) {
        return 0;
    }
    return (int64_t)table->snapshot_count - holds_count(table) -
           (table_needs_source(table) && !source_is_foreign(table) ? 1 : 0);
}

void catalogue_check_swaps(const struct row_swap *swaps, size_t count, bool has_had_loss, struct arena *arena) {
    int64_t balance = 0;
    for (const struct row_swap *swap = swaps; swap < swaps + count; swap++) {
        const struct table *old = table_decode(swap->expected, arena);
        const struct table *new = table_decode(swap->value, arena);
        /* After a loss, snapshot_reconcile() corrects one definition alone. */
        const bool may_correct = count == 1 && has_had_loss && old != NULL && new != NULL;
        balance += may_correct ? 0 : snapshot_balance(new) - snapshot_balance(old);
        if (old != NULL && new != NULL) {
            ENSURE(new->version >= old->version && (new->is_deleting || !old->is_deleting));
            check_directory(old, new);
            check_plan(old, new);
            check_snapshots(old, new);
        } else if (old != NULL && swap->value.size == 0) {
            ENSURE(old->is_deleting && old->snapshot_count == 0 && !table_awaits_replicas(old));
        }
    }
    ENSURE(balance == 0);
}
