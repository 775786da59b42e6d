#include "tables/stamps.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "tables/recovery/history.h"
#include "tables/recovery/rebuild.h"

enum { STEP_ROWS = 256 };

/* ---- versions ---- */

static struct item_stamp decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct item_stamp stamp = {.kind = (enum version_kind)(read_u8(&reader) % (VERSION_TOMBSTONE + 1))};
    stamp.time_us = read_varint(&reader);
    stamp.hash = stamp.kind == VERSION_ITEM ? read_u64(&reader) : 0;
    stamp.epoch = stamp.kind == VERSION_TOMBSTONE ? read_varint(&reader) : 0;
    stamp.sequence = read_varint(&reader);
    stamp.source = (uint32_t)read_varint(&reader);
    stamp.writer = reader_left(&reader) > 0 ? (uint32_t)read_varint(&reader) : stamp.source;
    return stamp;
}

static struct view encode(const struct item_stamp *stamp, struct arena *arena) {
    struct buffer bytes = {0};
    write_u8(&bytes, (uint8_t)stamp->kind);
    write_varint(&bytes, stamp->time_us);
    if (stamp->kind == VERSION_ITEM) {
        write_u64(&bytes, stamp->hash);
    } else {
        write_varint(&bytes, stamp->epoch);
    }
    write_varint(&bytes, stamp->sequence);
    write_varint(&bytes, stamp->source);
    if (stamp->writer != stamp->source) {
        write_varint(&bytes, stamp->writer);
    }
    return arena_adopt(arena, &bytes);
}

struct item_stamp stamp_of_version(uint64_t time_us, struct view item) {
    return item.size > 0 ? (struct item_stamp){.kind = VERSION_ITEM, .time_us = time_us, .hash = hash64(item, 0)}
                         : (struct item_stamp){.kind = VERSION_TOMBSTONE, .time_us = time_us};
}

struct item_stamp stamp_of_rows(struct view stamp, struct view item) {
    const struct item_stamp stored = decode(stamp);
    struct item_stamp actual = stamp_of_version(0, item);
    if (stored.kind == actual.kind && stored.hash == actual.hash) {
        return stored;
    }
    actual.kind = item.size > 0 ? VERSION_ITEM : VERSION_NONE;
    actual.sequence = stored.sequence;
    return actual;
}

bool stamp_wins(const struct item_stamp *stamp, const struct item_stamp *other) {
    if (stamp->time_us != other->time_us) {
        return stamp->time_us > other->time_us;
    }
    return stamp->kind != other->kind ? stamp->kind > other->kind : stamp->hash > other->hash;
}

uint32_t stamp_writer(const struct table *table, const struct item_stamp *stamp) {
    if (stamp->time_us == 0) {
        return 0;
    }
    return stamp->writer != 0 ? stamp->writer : stamp_source(table_primary(table)->id);
}

/* No consumer may be reading the stream of an original that is no region's replica. */
bool stamp_marks_expiry(const struct table *table, const struct item_stamp *stamp) {
    const struct replica_set *set = &table->replicas;
    const struct table_replica *marker = NULL;
    for (uint32_t place = set->home.size > 0 ? 0 : 1; place < set->count; place++) {
        const struct table_replica *member = &set->members[place];
        if (member->phase == REPLICA_ACTIVE &&
            (marker == NULL || stamp_source(member->id) == stamp_writer(table, stamp))) {
            marker = member;
        }
    }
    return (marker != NULL ? marker : set->members) == table_own_replica(table);
}

struct item_stamp stamps_read(const struct bucket *bucket, struct view name, struct view item) {
    return stamp_of_rows(bucket_peek_row(bucket, row_of_stamp(name, bucket->call->memory)), item);
}

/* ---- the state ---- */

struct bucket_stamps bucket_stamps_read(struct reader *reader) {
    struct bucket_stamps stamps = {.resync = read_varint(reader)};
    stamps.revision = read_varint(reader);
    stamps.sequence = read_varint(reader);
    stamps.floor_us = read_varint(reader);
    stamps.epoch = read_varint(reader);
    stamps.purge_before = read_varint(reader);
    return stamps;
}

void bucket_stamps_write(struct buffer *buffer, const struct bucket_stamps *stamps) {
    write_varint(buffer, stamps->resync);
    write_varint(buffer, stamps->revision);
    write_varint(buffer, stamps->sequence);
    write_varint(buffer, stamps->floor_us);
    write_varint(buffer, stamps->epoch);
    write_varint(buffer, stamps->purge_before);
}

/* A resync stops the purge, because a replica that has lost data needs the tombstones again. */
void stamps_follow_schema(struct bucket *bucket) {
    const struct replica_set *set = &bucket->table->replicas;
    struct bucket_stamps *stamps = &bucket->state.stamps;
    stamps->revision = set->revision;
    if (set->count == 0) {
        return;
    }
    stamps->purge_before = stamps->resync == set->resync ? stamps->purge_before : 0;
    stamps->resync = set->resync;
    stamps->sequence = max_u64(stamps->sequence, first_sequence_of_version(bucket->table->version));
    stamps->epoch = max_u64(stamps->epoch, 1);
}

bool bucket_has_new_loss(const struct bucket *bucket) {
    const uint64_t loss_ms =
        max_u64(loss_ms_of_version(bucket->table->version), key_lost_ms(bucket->call->shard, bucket->key));
    return loss_ms > table_own_replica(bucket->table)->loss_ms;
}

/* ---- writing ---- */

static void store(struct bucket *bucket, struct view name, const struct item_stamp *old, struct item_stamp new) {
    struct arena *arena = bucket->call->memory;
    new.epoch = bucket->state.stamps.epoch;
    if (old->kind == VERSION_TOMBSTONE) {
        rows_add_change(&bucket->changes, row_numbered(ROW_TOMBSTONE, old->epoch, name, arena), VIEW(""));
    }
    if (new.kind == VERSION_TOMBSTONE) {
        rows_add_change(&bucket->changes, row_numbered(ROW_TOMBSTONE, new.epoch, name, arena), ROW_PRESENT);
    }
    rows_add_change(&bucket->changes, row_of_stamp(name, arena), encode(&new, arena));
}

uint64_t stamps_add_change(struct bucket *bucket, struct view name) {
    const uint64_t sequence = ++bucket->state.stamps.sequence;
    uint8_t written[sizeof(uint64_t)];
    store_u64(written, bucket->call->plausible_wall.ms);
    rows_add_change(&bucket->changes, row_numbered(ROW_CHANGE, sequence, name, bucket->call->memory),
                    view_of(written, sizeof(written)));
    return sequence;
}

void stamps_add_write(struct bucket *bucket, struct view name, struct attribute old, struct attribute new,
                      bool has_expired) {
    struct arena *arena = bucket->call->memory;
    struct bucket_stamps *stamps = &bucket->state.stamps;
    ENSURE(table_is_global(bucket->table) && stamps->resync == bucket->table->replicas.resync);
    const struct item_stamp before = stamps_read(bucket, name, old.bytes);
    const uint64_t now_ms = bucket->call->plausible_wall.ms;
    const uint64_t time_us = max_u64(now_ms * US_PER_MS, max_u64(before.time_us, stamps->floor_us) + 1);
    struct item_stamp after = stamp_of_version(has_expired ? before.time_us : time_us, new.bytes);
    ENSURE(stamp_wins(&after, &before));
    after.writer = has_expired ? before.writer : 0;
    if (before.sequence != 0 && !MUTANT(CHANGE_ROWS_PILE_UP)) {
        rows_add_change(&bucket->changes, row_numbered(ROW_CHANGE, before.sequence, name, arena), VIEW(""));
    }
    after.sequence = stamps_add_change(bucket, name);
    store(bucket, name, &before, after);
}

/* The change row of the replaced version stays, so that every replica gets that version or a later one from here. */
void stamps_add_received(struct bucket *bucket, struct view name, const struct item_stamp *old, struct item_stamp new) {
    ENSURE(stamp_wins(&new, old));
    new.sequence = old->sequence;
    store(bucket, name, old, new);
}

/* ---- removing ---- */

bool stamps_are_due(const struct table *table, const struct bucket_state *state) {
    return table_is_global(table) ? state->stamps.purge_before != 0 : state->stamps.resync != 0;
}

/* A tombstone whose time is in the future waits for a later epoch, or its floor would spread that time to all items. */
static void purge(struct bucket *bucket, struct view row) {
    struct arena *arena = bucket->call->memory;
    const struct view name = row_item_name(row);
    const struct view stamp_row = row_of_stamp(name, arena);
    const struct item_stamp stamp = decode(bucket_peek_row(bucket, stamp_row));
    rows_add_change(&bucket->changes, row, VIEW(""));
    if (stamp.kind != VERSION_TOMBSTONE || stamp.epoch != row_number(row, 0) ||
        hash_has_moved(&bucket->state, row_hash(name))) {
        return;
    }
    if (stamp.time_us >= bucket->call->plausible_wall.ms * US_PER_MS) {
        store(bucket, name, &stamp, stamp);
        return;
    }
    bucket->state.stamps.floor_us = max_u64(bucket->state.stamps.floor_us, stamp.time_us);
    rows_add_change(&bucket->changes, stamp_row, VIEW(""));
}

static void purge_tombstones(struct bucket *bucket) {
    struct bucket_stamps *stamps = &bucket->state.stamps;
    struct row_range due = rows_of_kind(ROW_TOMBSTONE, STEP_ROWS, bucket->call->memory);
    due.end = row_numbered(ROW_TOMBSTONE, min_u64(stamps->purge_before, stamps->epoch), VIEW(""), bucket->call->memory);
    const struct row_page page = bucket_has_new_loss(bucket) ? (struct row_page){0} : bucket_read_page(bucket, due);
    for (uint32_t i = 0; i < page.count; i++) {
        purge(bucket, page.rows[i].name);
    }
    stamps->purge_before = page.count < page.total ? stamps->purge_before : 0;
}

/* Returns whether no row of the range is left. */
static bool remove_rows(struct bucket *bucket, struct row_range range) {
    const struct row_page page = bucket_read_page(bucket, range);
    for (uint32_t i = 0; i < page.count; i++) {
        rows_add_change(&bucket->changes, page.rows[i].name, VIEW(""));
    }
    return page.count == page.total;
}

void stamps_trim(struct bucket *bucket) {
    enum { REMOVED_ROWS = 1024 };
    struct arena *arena = bucket->call->memory;
    if (table_is_global(bucket->table)) {
        purge_tombstones(bucket);
        return;
    }
    /* The table can become global again at any time, and a tombstone without its row would never be purged. */
    static const enum row_kind kinds[] = {ROW_STAMP, ROW_TOMBSTONE, ROW_CHANGE, ROW_CURSOR};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (!remove_rows(bucket, rows_of_kind(kinds[i], REMOVED_ROWS, arena))) {
            return;
        }
    }
    bucket->state.stamps = (struct bucket_stamps){0};
}
