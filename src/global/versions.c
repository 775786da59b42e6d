#include "global/versions.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "base/sort.h"
#include "tables/deletion_space.h"
#include "tables/recovery/history.h"
#include "tables/programs.h"
#include "tables/tokens.h"

/* The bucket's clients wait while it is read or written, so the pages are small. */
enum { PAGE_ROWS = 512, SCANNED_BYTES = 256 * 1024, CHANGED_BYTES = 512 * 1024, REPLACED_BYTES = 1024 * 1024 };

static void version_write(struct buffer *versions, const struct shipped_version *version) {
    write_sized(versions, version->name);
    write_varint(versions, version->time_us);
    write_varint(versions, version->writer);
    write_sized(versions, version->item);
}

bool version_read(struct reader *versions, struct shipped_version *ret_version) {
    if (reader_left(versions) == 0) {
        return false;
    }
    ret_version->name = read_sized(versions);
    ret_version->time_us = read_varint(versions);
    ret_version->writer = (uint32_t)read_varint(versions);
    ret_version->item = read_sized(versions);
    return !versions->failed;
}

bool versions_have_items(struct view versions) {
    struct shipped_version version;
    for (struct reader reader = reader_of(versions); version_read(&reader, &version);) {
        if (version.item.size > 0) {
            return true;
        }
    }
    return false;
}

struct view versions_without_items(struct view versions, struct arena *arena) {
    struct buffer tombstones = {0};
    struct shipped_version version;
    for (struct reader reader = reader_of(versions); version_read(&reader, &version);) {
        if (version.item.size == 0) {
            version_write(&tombstones, &version);
        }
    }
    return arena_adopt(arena, &tombstones);
}

static int compare_versions(const void *a, const void *b) {
    return view_compare(((const struct shipped_version *)a)->name, ((const struct shipped_version *)b)->name);
}

/* After a lost majority, an item can have several change rows. */
static struct view encode_sorted(struct shipped_version *versions, size_t count, struct arena *arena) {
    struct buffer encoded = {0};
    versions = count > 1 ? sort_stable(versions, count, sizeof(*versions), compare_versions, arena) : versions;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !view_equal(versions[i].name, versions[i - 1].name)) {
            version_write(&encoded, &versions[i]);
        }
    }
    return arena_adopt(arena, &encoded);
}

/* ---- scanning ---- */

static struct view item_name_of_stamp(struct view name, struct arena *arena) {
    uint8_t *bytes = arena_take(arena, name.size);
    view_store(bytes, name);
    bytes[0] = ROW_ITEM;
    return view_of(bytes, name.size);
}

static struct view earlier(struct view a, struct view b) {
    return view_compare(a, b) < 0 ? a : b;
}

struct version_list {
    struct shipped_version *all;
    size_t count;
};

static void add_version(struct version_list *list, struct shipped_version version, struct arena *arena) {
    list->all = arena_grow(arena, list->all, list->count, sizeof(*list->all));
    list->all[list->count++] = version;
}

/* Returns the name up to which it has added all of them. It may have added later ones too. */
static struct view scan_token_entries(const struct bucket *bucket, struct view first, struct view end,
                                      struct version_list *list) {
    struct arena *arena = bucket->call->memory;
    const struct token_periods periods = token_periods_now(bucket->call);
    for (uint64_t period = periods.first; period <= periods.last; period++) {
        const struct row_range range = {.first = row_numbered(ROW_TOKEN, period, first, arena),
                                        .end = row_numbered(ROW_TOKEN, period, end, arena),
                                        .count_max = PAGE_ROWS,
                                        .bytes_max = SCANNED_BYTES};
        const struct row_page page = bucket_read_page(bucket, range);
        for (uint32_t i = 0; i < page.count; i++) {
            const struct shipped_version version = {.name = row_item_name(page.rows[i].name),
                                                    .time_us = token_entry_valid_since_ms(bucket->call, page.rows[i]) *
                                                               US_PER_MS};
            if (version.time_us != 0) {
                add_version(list, version, arena);
            }
        }
        if (page.count > 0 && page.count < page.total) {
            end = row_after(row_item_name(page.rows[page.count - 1].name), arena);
        }
    }
    return end;
}

static struct version_page page_of(struct version_list list, struct view first, struct view end, struct arena *arena) {
    size_t count = 0;
    for (size_t i = 0; i < list.count; i++) {
        if (view_compare(list.all[i].name, end) < 0) {
            list.all[count++] = list.all[i];
        }
    }
    return (struct version_page){first, end, encode_sorted(list.all, count, arena)};
}

struct version_page versions_scan(const struct bucket *bucket, struct view first, struct view end, uint64_t bytes_max) {
    struct arena *arena = bucket->call->memory;
    struct version_list versions = {0};
    end = scan_token_entries(bucket, first, end, &versions);
    struct row_range range = {
        .first = first, .end = end, .count_max = PAGE_ROWS, .bytes_max = (uint32_t)min_u64(bytes_max, SCANNED_BYTES)};
    const struct row_page items = bucket_read_page(bucket, range);
    if (items.count > 0 && items.count < items.total) {
        end = row_after(items.rows[items.count - 1].name, arena);
    }
    range.first = row_of_stamp(first, arena);
    range.end = row_of_stamp(end, arena);
    const struct row_page stamps = bucket_read_page(bucket, range);
    if (stamps.count > 0 && stamps.count < stamps.total) {
        end = row_after(item_name_of_stamp(stamps.rows[stamps.count - 1].name, arena), arena);
    }
    for (uint32_t item = 0, stamp = 0;;) {
        const struct view with_item = item < items.count ? items.rows[item].name : end;
        const struct view with_stamp = stamp < stamps.count ? item_name_of_stamp(stamps.rows[stamp].name, arena) : end;
        const struct view name = earlier(with_item, with_stamp);
        if (view_compare(name, end) >= 0) {
            return page_of(versions, first, end, arena);
        }
        const struct view value = view_equal(name, with_item) ? items.rows[item++].value : VIEW("");
        const struct item_stamp found =
            stamp_of_rows(view_equal(name, with_stamp) ? stamps.rows[stamp++].value : VIEW(""), value);
        if (found.kind != VERSION_NONE) {
            add_version(&versions,
                        (struct shipped_version){name, found.time_us, value, stamp_writer(bucket->table, &found)},
                        arena);
        }
    }
}

/* ---- changes ---- */

struct changed_versions versions_of_changes(const struct bucket *bucket, uint64_t sequence, uint64_t peer_id,
                                            uint64_t bytes_max) {
    struct arena *arena = bucket->call->memory;
    struct row_range range = rows_of_kind(ROW_CHANGE, PAGE_ROWS, arena);
    range.first = row_numbered(ROW_CHANGE, sequence + 1, VIEW(""), arena);
    const struct row_page changes = bucket_read_page(bucket, range);
    struct row_range *names = ARENA_ARRAY(arena, struct row_range, changes.count);
    struct row_page *items = ARENA_ARRAY(arena, struct row_page, changes.count);
    struct shipped_version *versions = ARENA_ARRAY(arena, struct shipped_version, changes.count);
    for (uint32_t i = 0; i < changes.count; i++) {
        names[i] = row_named(row_item_name(changes.rows[i].name));
    }
    const size_t read_count = bucket_read_some(bucket, names, items, changes.count, min_u64(bytes_max, CHANGED_BYTES));
    struct reader first_time = reader_of(row_page_value(changes));
    struct changed_versions result = {.are_all = read_count == changes.total, .oldest_ms = read_u64(&first_time)};
    size_t count = 0;
    for (size_t i = 0; i < read_count; i++) {
        const struct view item = row_page_value(items[i]);
        if (is_token_entry_name(names[i].first)) {
            struct reader time_ms = reader_of(changes.rows[i].value);
            versions[count] =
                (struct shipped_version){.name = names[i].first, .time_us = read_u64(&time_ms) * US_PER_MS};
            count += hash_has_moved(&bucket->state, row_hash(names[i].first)) ? 0 : 1;
            continue;
        }
        const struct item_stamp stamp = stamps_read(bucket, names[i].first, item);
        if (stamp.kind == VERSION_NONE || hash_has_moved(&bucket->state, row_hash(names[i].first))) {
            continue;
        }
        if (stamp.source == stamp_source(peer_id)) {
            result.conflicts++;
        } else if (item.size > 0 || !MUTANT(DELETES_STAY_LOCAL)) {
            versions[count++] =
                (struct shipped_version){names[i].first, stamp.time_us, item, stamp_writer(bucket->table, &stamp)};
        }
    }
    result.sequence = read_count > 0 ? row_number(changes.rows[read_count - 1].name, 0) : sequence;
    result.versions = encode_sorted(versions, count, arena);
    return result;
}

/* ---- applying ---- */

static bool is_valid(const struct table *table, const struct shipped_version *version, struct view previous,
                     struct arena *arena) {
    return row_is_own_item(version->name, HASHES) && view_compare(version->name, previous) > 0 &&
           version->time_us < UINT64_MAX / 2 &&
           (version->item.size == 0 ||
            view_equal(row_of_item(table, table_primary(table), item_of_row(version->item), arena), version->name));
}

/* Returns whether the version has lost to a write of this replica. */
static bool apply_one(struct bucket *bucket, const struct shipped_version *version, struct view item,
                      uint64_t source_id) {
    if (is_token_entry_name(version->name)) {
        token_entry_add_received(bucket, version->name, version->time_us / US_PER_MS);
        return false;
    }
    const struct item_stamp old = stamps_read(bucket, version->name, item);
    struct item_stamp new = stamp_of_version(version->time_us, version->item);
    if (!stamp_wins(&new, &old)) {
        return old.source == 0 && stamp_wins(&old, &new);
    }
    new.source = stamp_source(source_id);
    new.writer = version->writer;
    if (bucket->change_us > bucket->state.history.time_us) {
        history_share_time(&bucket, 1);
    }
    /* Another replica may have expired the item before the one that must mark the expiry. */
    const bool is_expiry = new.kind == VERSION_TOMBSTONE &&new.time_us == old.time_us &&
                           version->writer == stamp_writer(bucket->table, &old);
    bucket_change_item(bucket, item_of_row(item), item_of_row(version->item),
                       is_expiry && stamp_marks_expiry(bucket->table, &old), NULL);
    stamps_add_received(bucket, version->name, &old, new);
    return false;
}

struct applied_versions versions_apply(struct bucket *bucket, struct view encoded, uint64_t source_id) {
    struct arena *arena = bucket->call->memory;
    struct shipped_version *versions = ARENA_ARRAY(arena, struct shipped_version, PAGE_ROWS);
    struct row_range *names = ARENA_ARRAY(arena, struct row_range, PAGE_ROWS);
    size_t *ends = ARENA_ARRAY(arena, size_t, PAGE_ROWS);
    struct reader reader = reader_of(encoded);
    size_t count = 0;
    for (; count < PAGE_ROWS && version_read(&reader, &versions[count]); count++) {
        reader_require(&reader,
                       is_valid(bucket->table, &versions[count], count > 0 ? names[count - 1].first : VIEW(""), arena));
        if (hash_has_moved(&bucket->state, row_hash(versions[count].name))) {
            return (struct applied_versions){.status = BUCKET_OLD_SCHEMA};
        }
        names[count] = row_named(versions[count].name);
        ends[count] = reader.position;
    }
    if (reader.failed || count == 0) {
        program_refuse_malformed(bucket->call);
        return (struct applied_versions){.status = BUCKET_BROKEN};
    }
    struct row_page *items = ARENA_ARRAY(arena, struct row_page, count);
    count = bucket_read_some(bucket, names, items, min_u64(count, deletion_space_items_max(bucket)), REPLACED_BYTES);
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += max_u64(versions[i].item.size, row_page_value(items[i]).size);
    }
    if (count == 0 || !execution_reserve(bucket->call->execution, bytes * (1 + actions_derived_rows(bucket->table)))) {
        return (struct applied_versions){.status = BUCKET_BROKEN};
    }
    struct applied_versions applied = {.status = BUCKET_DONE, .taken_bytes = ends[count - 1]};
    for (size_t i = 0; i < count; i++) {
        applied.conflicts += apply_one(bucket, &versions[i], row_page_value(items[i]), source_id) ? 1 : 0;
    }
    return applied;
}
