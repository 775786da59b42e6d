#include "cli/dynamodb/files/overwrite_guard.h"

#include "cli/dynamodb/item_reads.h"
#include "tables/layout.h"

enum { WINDOW_CHANGES = 800, WINDOW_BYTES = 2 * 1024 * 1024 };

static void admit_losses(struct overwrite_guard *guard) {
    const struct table *table = guard->writer->table;
    struct items keys = {ARENA_ARRAY(&guard->arena, struct attribute, guard->count), guard->count};
    for (size_t i = 0; i < guard->count; i++) {
        keys.all[i] = item_keys(table, table_primary(table), guard->changes[i].item, &guard->arena);
    }
    const struct attribute *present = items_fetch(guard->writer->remote, table, keys, FETCH_WHOLE_ITEMS, &guard->arena);
    for (size_t i = 0; i < guard->count && item_writer_works(guard->writer); i++) {
        const struct guarded_change *change = &guard->changes[i];
        const bool stays = change->kind == CHANGE_PUT && attribute_equal(present[i], change->item);
        if (attribute_exists(present[i]) && !stays && !change->repeats_key &&
            !attribute_equal(present[i], change->old_item)) {
            kept_items_admit(guard->kept, change->kind == CHANGE_PUT ? LOSS_OVERWRITE : LOSS_DELETION, keys.all[i],
                             present[i]);
        }
    }
    kept_items_sync(guard->kept);
}

static bool pass_window_on(struct overwrite_guard *guard) {
    if (guard->count > 0 && item_writer_works(guard->writer)) {
        admit_losses(guard);
    }
    for (size_t i = 0; i < guard->count; i++) {
        (void)item_writer_add(guard->writer, guard->changes[i].kind, guard->changes[i].item);
    }
    guard->count = 0;
    arena_reset(&guard->arena);
    return item_writer_works(guard->writer);
}

bool overwrite_guard_add(struct overwrite_guard *guard, struct guarded_change change) {
    if (!guard->compares) {
        return item_writer_add(guard->writer, change.kind, change.item);
    }
    if (guard->count == 0) {
        guard->changes = ARENA_ARRAY(&guard->arena, struct guarded_change, WINDOW_CHANGES);
    }
    change.item.bytes = arena_copy(&guard->arena, change.item.bytes);
    change.old_item.bytes = arena_copy(&guard->arena, change.old_item.bytes);
    guard->changes[guard->count++] = change;
    return (guard->count < WINDOW_CHANGES && arena_bytes(&guard->arena) < WINDOW_BYTES) || pass_window_on(guard);
}

bool overwrite_guard_flush(struct overwrite_guard *guard) {
    return pass_window_on(guard) && item_writer_flush(guard->writer);
}

void overwrite_guard_release(struct overwrite_guard *guard) {
    arena_release(&guard->arena);
}
