#include "ring/unsynced_keys.h"

static bool is_unsynced(const struct keyspace_table *table, struct view prefix) {
    return keyspace_of_name(table, prefix)->durability != DURABILITY_SYNC;
}

void unsynced_keys_init_none(struct unsynced_keys *keys) {
    keyspace_table_init(&keys->table);
}

void unsynced_keys_init_all(struct unsynced_keys *keys) {
    keyspace_table_init(&keys->table);
    keys->table.keyspaces[0].durability = DURABILITY_NONE;
}

/* Adds an entry for the prefix unless a shorter prefix already gives the same answer. False if there is no room. */
static bool set_prefix(struct keyspace_table *table, const struct keyspace *of, bool unsynced) {
    if (is_unsynced(table, keyspace_prefix(of)) == unsynced) {
        return true;
    }
    struct keyspace entry = *of;
    entry.durability = unsynced ? DURABILITY_NONE : DURABILITY_SYNC;
    if (entry.prefix_bytes == 0) {
        table->keyspaces[0] = entry;
        return true;
    }
    return keyspace_table_add(table, &entry);
}

void unsynced_keys_add(struct unsynced_keys *keys, const struct keyspace_table *table) {
    const struct keyspace_table *before = &keys->table;
    struct keyspace_table merged;
    bool fits = true;
    keyspace_table_init(&merged);
    /* Short prefixes come first, so that set_prefix() sees every entry that a longer one can inherit from. */
    for (size_t length = 0; length <= KEYSPACE_PREFIX_SIZE; length++) {
        for (size_t i = 0; fits && i < before->count + table->count; i++) {
            const struct keyspace *entry =
                i < before->count ? &before->keyspaces[i] : &table->keyspaces[i - before->count];
            struct view prefix = keyspace_prefix(entry);
            if (prefix.size == length) {
                fits = set_prefix(&merged, entry, is_unsynced(before, prefix) || is_unsynced(table, prefix));
            }
        }
    }
    if (fits) {
        keys->table = merged;
    } else {
        unsynced_keys_init_all(keys);
    }
}

bool unsynced_keys_is_empty(const struct unsynced_keys *keys) {
    return keys->table.count == 1 && keys->table.keyspaces[0].durability == DURABILITY_SYNC;
}

bool unsynced_keys_overlap(const struct unsynced_keys *keys, const struct keyspace_table *current,
                           const struct keyspace *keyspace) {
    struct view prefix = keyspace_prefix(keyspace);
    if (is_unsynced(&keys->table, prefix)) {
        return true;
    }
    bool is_current = keyspace_of_name(current, prefix) == keyspace;
    for (size_t i = 1; i < keys->table.count; i++) {
        const struct keyspace *entry = &keys->table.keyspaces[i];
        struct view longer = keyspace_prefix(entry);
        /* Keys under a longer prefix belong to this keyspace unless a more specific keyspace claims them. */
        if (entry->durability != DURABILITY_SYNC && view_starts_with(longer, prefix) &&
            (!is_current || keyspace_of_name(current, longer) == keyspace)) {
            return true;
        }
    }
    return false;
}
