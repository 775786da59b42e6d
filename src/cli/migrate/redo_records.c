#include "cli/migrate/redo_records.h"

#include "base/sort.h"
#include "replica/collections/staging.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/counter.h"
#include "version/object_codec.h"

struct stored_piece {
    size_t folder;
    struct partition partition;
    struct view key;
    struct redo_piece piece;
};

struct loading {
    struct redo_records *records;
    size_t folder;
};

/* A start deletes the pieces that cannot be read. */
static bool add_piece(void *self, struct view leaf_key, struct view sealed) {
    const struct loading *loading = self;
    struct redo_records *records = loading->records;
    struct stored_piece stored = {.folder = loading->folder};
    uint64_t place;
    struct view bytes;
    if (object_place_read(arena_copy(&records->arena, leaf_key), &stored.partition, &place, &stored.key) &&
        seal_open(sealed, place, &bytes) && redo_piece_decode(arena_copy(&records->arena, bytes), &stored.piece)) {
        records->pieces = arena_grow(&records->arena, records->pieces, records->piece_count, sizeof(stored));
        records->pieces[records->piece_count++] = stored;
    }
    return true;
}

/* A record that lacks pieces is deleted, and one with a condition may turn out not to apply. */
static bool is_sure_to_replay(const struct redo_records *records, const struct stored_piece *stored) {
    const struct redo_header *header = &stored->piece.header;
    uint32_t held = 1;
    for (size_t i = 0; i < records->piece_count && held < header->piece_count; i++) {
        const struct stored_piece *other = &records->pieces[i];
        const bool is_sibling =
            other != stored && other->folder == stored->folder && redo_id_equal(other->piece.header.id, header->id);
        held += is_sibling ? 1 : 0;
    }
    return held >= header->piece_count && header->condition.dot.n == 0;
}

static int compare_entries(const void *a, const void *b) {
    return view_compare(((const struct redo_entry *)a)->key, ((const struct redo_entry *)b)->key);
}

void redo_records_load(struct redo_records *records, struct data_folders *folders) {
    uint8_t from[PLACE_BYTES];
    uint8_t to[PLACE_BYTES];
    object_place_write(from, storage_redo_of((struct partition){0}), 0);
    object_place_write(to, storage_votes_of((struct partition){0}), 0);
    *records = (struct redo_records){0};
    for (size_t i = 0; i < folders->count; i++) {
        struct leaf_port *port = folders->stores[i].port;
        if (port->operations->scan(port, LEAF_HINTS, view_of(from, sizeof(from)), view_of(to, sizeof(to)), add_piece,
                                   &(struct loading){records, i}) != LEAF_DONE) {
            job_fail(folders->job, "cannot read %s; check its disk, and run the same command again",
                     folders->stores[i].path);
        }
    }
    for (size_t i = 0; i < records->piece_count; i++) {
        struct reader entries = reader_of(records->pieces[i].piece.entries);
        const bool will_replay = is_sure_to_replay(records, &records->pieces[i]);
        for (struct redo_entry entry; will_replay && redo_entry_read(&entries, &entry);) {
            records->entries = arena_grow(&records->arena, records->entries, records->entry_count, sizeof(entry));
            records->entries[records->entry_count++] = entry;
        }
    }
    records->entries = sort_stable(records->entries, records->entry_count, sizeof(*records->entries), compare_entries,
                                   &records->arena);
}

void redo_records_release(struct redo_records *records) {
    arena_release(&records->arena);
}

static size_t first_entry_from(const struct redo_records *records, struct view key) {
    size_t low = 0;
    for (size_t high = records->entry_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (view_compare(records->entries[middle].key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* A delta that names a staged tree may be merged only by a replica that has that tree. */
void redo_records_add_copies(const struct redo_records *records, const struct backup_reader *reader,
                             struct backup_key *key, struct arena *arena) {
    for (size_t i = first_entry_from(records, key->name);
         i < records->entry_count && view_equal(records->entries[i].key, key->name); i++) {
        struct object delta;
        if (object_decode(records->entries[i].delta, arena, &delta) && staging_named_by(&delta) == 0) {
            backup_reader_add_copy(reader, key, &delta, arena);
        }
    }
}

/* Returns whether the delta had old values. The converted key has them all. */
static bool add_entry(struct buffer *entries, struct redo_entry entry, struct arena *arena) {
    struct object delta;
    struct buffer encoded = {0};
    const bool is_old = object_decode(entry.delta, arena, &delta) && object_needs_migration(&delta);
    if (is_old) {
        delta = object_without_values(&delta, value_is_element_counter, arena);
        delta.is_split = false;
        object_encode(&encoded, &delta);
        entry.delta = buffer_view(&encoded);
    }
    redo_entry_add(entries, &entry);
    buffer_release(&encoded);
    return is_old;
}

bool redo_piece_encode_migrated(struct buffer *buffer, struct redo_piece piece) {
    struct arena arena = {0};
    struct buffer entries = {0};
    struct reader reader = reader_of(piece.entries);
    bool has_changed = false;
    for (struct redo_entry entry; redo_entry_read(&reader, &entry);) {
        has_changed = add_entry(&entries, entry, &arena) || has_changed;
    }
    piece.entries = buffer_view(&entries);
    redo_piece_encode(buffer, &piece);
    buffer_release(&entries);
    arena_release(&arena);
    return has_changed;
}

void redo_records_rewrite(const struct redo_records *records, struct data_folders *folders, size_t folder) {
    struct buffer encoded = {0};
    for (size_t i = 0; i < records->piece_count; i++) {
        const struct stored_piece *stored = &records->pieces[i];
        buffer_clear(&encoded);
        if (stored->folder == folder && redo_piece_encode_migrated(&encoded, stored->piece)) {
            data_folders_put(folders, LEAF_HINTS, stored->partition, stored->key, buffer_view(&encoded));
        }
    }
    buffer_release(&encoded);
}
