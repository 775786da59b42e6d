#include "tables/growth/tally.h"

#include "base/numbers.h"
#include "base/sort.h"
#include "tables/recovery/history.h"
#include "tables/recovery/rebuild.h"

enum { FLAG_DIGEST = 1, FLAG_PROVEN = 2 };
/* With 512 grains or more in a bucket, the standard error of its size is below 5%. */
enum { GRAINS_BITS = 9, GRAIN_BITS_MAX = 16, EXACT_BYTES_MAX = 64 * 1024 };

/* The counted rows lie between these two names. */
#define FIRST_COUNTED VIEW("I")
#define COUNTED_END   STATE_ROW

/* ---- encoding ---- */

static bool is_counting(const struct tally *tally) {
    return tally->stage != TALLY_NONE && tally->stage != TALLY_CURRENT;
}

bool tally_is_empty(const struct tally *tally) {
    return tally->stage == TALLY_NONE && tally->checked_loss_ms == 0 && tally->inherited_history_bytes == 0 &&
           tally->inherited_stream_bytes == 0;
}

static void write_sums(struct buffer *buffer, const struct row_sums *sums, bool has_digest) {
    for (size_t kind = 0; kind < TALLY_KINDS; kind++) {
        write_varint(buffer, sums->bytes[kind]);
    }
    if (has_digest) {
        write_u64(buffer, sums->digest);
    }
    write_u8(buffer, sums->grain_bits);
}

static struct row_sums read_sums(struct reader *reader, bool has_digest) {
    struct row_sums sums;
    for (size_t kind = 0; kind < TALLY_KINDS; kind++) {
        sums.bytes[kind] = read_varint(reader);
    }
    sums.digest = has_digest ? read_u64(reader) : 0;
    sums.grain_bits = (uint8_t)min_u64(read_u8(reader), GRAIN_BITS_MAX);
    return sums;
}

void tally_write(struct buffer *buffer, const struct tally *tally) {
    write_u8(buffer, (uint8_t)tally->stage);
    write_u8(buffer, (uint8_t)((tally->has_digest ? FLAG_DIGEST : 0) | (tally->is_proven ? FLAG_PROVEN : 0)));
    write_varint(buffer, tally->checked_loss_ms);
    write_varint(buffer, tally->inherited_history_bytes);
    write_varint(buffer, tally->inherited_stream_bytes);
    if (tally_has_total(tally)) {
        write_varint(buffer, tally->counted_ms);
        write_varint(buffer, tally->range_end);
        write_sums(buffer, &tally->total, tally->has_digest);
    }
    if (is_counting(tally)) {
        write_sums(buffer, &tally->counted, tally->has_digest);
        write_sized(buffer, tally->counted_until);
    }
}

struct tally tally_read(struct reader *reader) {
    struct tally tally = {.stage = (enum tally_stage)(read_u8(reader) % (TALLY_CURRENT + 1))};
    const uint8_t flags = read_u8(reader);
    tally.has_digest = (flags & FLAG_DIGEST) != 0;
    tally.is_proven = (flags & FLAG_PROVEN) != 0;
    tally.checked_loss_ms = read_varint(reader);
    tally.inherited_history_bytes = read_varint(reader);
    tally.inherited_stream_bytes = read_varint(reader);
    if (tally_has_total(&tally)) {
        tally.counted_ms = read_varint(reader);
        tally.range_end = read_varint(reader);
        tally.total = read_sums(reader, tally.has_digest);
    }
    if (is_counting(&tally)) {
        tally.counted = read_sums(reader, tally.has_digest);
        tally.counted_until = read_sized(reader);
    }
    return tally;
}

/* ---- changes ---- */

/* What one row adds to the sums. */
struct row_share {
    enum tally_kind kind;
    uint64_t bytes;
    uint64_t digest;
};

static struct row_share share_of(struct view name, struct view value, bool has_digest) {
    const uint8_t kind = name.size > 1 && value.size > 0 ? name.data[0] : 0;
    struct row_share share = {0};
    if (kind == ROW_ITEM || (kind == ROW_LOCAL && name.data[1] <= LOCAL_INDEXES_MAX)) {
        const size_t size = attribute_item_size(item_of_row(value));
        share.kind = kind == ROW_ITEM ? TALLY_ITEMS : (enum tally_kind)name.data[1];
        share.bytes = size != SIZE_MAX ? size : value.size;
    } else if (kind == ROW_HISTORY || kind == ROW_RECORD) {
        share.kind = kind == ROW_HISTORY ? TALLY_HISTORY : TALLY_STREAM;
        share.bytes = name.size + value.size;
    }
    if (has_digest && (kind == ROW_ITEM || kind == ROW_HISTORY)) {
        share.digest = hash64(value, hash64(name, 0));
    }
    return share;
}

static uint64_t rounded_bytes(const struct row_sums *sums, struct view name, struct row_share share) {
    if (sums->grain_bits == 0 || share.kind >= TALLY_HISTORY) {
        return share.bytes;
    }
    const uint64_t mask = (UINT64_C(1) << sums->grain_bits) - 1;
    return (share.bytes + (hash64(name, 0) & mask)) & ~mask;
}

/* After a loss, a row can be missing from the sums. */
static void replace_share(struct row_sums *sums, struct view name, struct row_share old, struct row_share new) {
    sums->bytes[old.kind] -= min_u64(rounded_bytes(sums, name, old), sums->bytes[old.kind]);
    sums->bytes[new.kind] += rounded_bytes(sums, name, new);
    sums->digest += new.digest - old.digest;
}

void tally_note(struct tally *tally, struct view name, struct view old, struct view new) {
    if (tally_is_empty(tally)) {
        return;
    }
    const struct row_share removed = share_of(name, old, tally->has_digest);
    const struct row_share added = share_of(name, new, tally->has_digest);
    if (removed.kind >= TALLY_HISTORY) {
        uint64_t *inherited =
            removed.kind == TALLY_HISTORY ? &tally->inherited_history_bytes : &tally->inherited_stream_bytes;
        *inherited -= min_u64(removed.bytes, *inherited); /* the oldest rows are trimmed first */
    }
    if (tally_has_total(tally)) {
        replace_share(&tally->total, name, removed, added);
    }
    if (is_counting(tally) && view_compare(name, tally->counted_until) < 0) {
        replace_share(&tally->counted, name, removed, added);
    }
}

static int compare_names(const void *a, const void *b) {
    return view_compare(((const struct row *)a)->name, ((const struct row *)b)->name);
}

/* Of several changes of one row, the last one counts. The old rows can be large, so none is kept. */
void tally_note_changes(struct bucket *bucket) {
    struct arena *arena = bucket->call->memory;
    struct row *rows = NULL;
    size_t count = 0;
    if (bucket->state.tally.stage == TALLY_NONE) {
        return;
    }
    for (struct reader changes = reader_of(buffer_view(&bucket->changes)); reader_left(&changes) > 0; count++) {
        rows = arena_grow(arena, rows, count, sizeof(*rows));
        rows[count].name = read_sized(&changes);
        rows[count].value = read_sized(&changes);
    }
    rows = count > 1 ? sort_stable(rows, count, sizeof(*rows), compare_names, arena) : rows;
    for (size_t i = 0; i < count; i++) {
        const bool is_last = i + 1 == count || !view_equal(rows[i].name, rows[i + 1].name);
        if (is_last && row_is_own_item(rows[i].name, HASHES)) {
            tally_note(&bucket->state.tally, rows[i].name, bucket_peek_row(bucket, rows[i].name), rows[i].value);
        }
    }
}

uint64_t tally_log_bytes(const struct bucket_state *state) {
    const struct tally *tally = &state->tally;
    const uint64_t bytes = tally->total.bytes[TALLY_HISTORY] + tally->total.bytes[TALLY_STREAM];
    return bytes - min_u64(bytes, tally->inherited_history_bytes + tally->inherited_stream_bytes);
}

/* ---- proofs ---- */

bool tally_may_keep_digest(const struct bucket_state *state) {
    return state->history.epoch != 0 || state->is_backup;
}

void tally_forget(struct bucket_state *state) {
    const struct tally old = state->tally;
    if (old.stage == TALLY_PROVING) {
        history_discard_before_loss(&state->history);
    }
    state->tally = (struct tally){
        .is_proven = old.is_proven,
        .checked_loss_ms = old.checked_loss_ms,
        .inherited_history_bytes = tally_has_total(&old) ? state->history.bytes : old.inherited_history_bytes,
        .inherited_stream_bytes = max_u64(old.total.bytes[TALLY_STREAM], old.inherited_stream_bytes)};
}

static void begin_count(struct tally *tally, enum tally_stage stage, uint8_t grain_bits) {
    tally->stage = stage;
    tally->counted = (struct row_sums){.grain_bits = grain_bits};
    tally->counted_until = FIRST_COUNTED;
}

/* This node may not have heard of the loss yet, and then cannot tell which partitions it has spared. */
static bool is_spared(const struct bucket *bucket, uint64_t loss_ms) {
    const struct shard *core = bucket->call->shard;
    return catalogue_lost_ms(core, region_of_name(bucket->table->name)) >= loss_ms &&
           key_lost_ms(core, bucket->key) <= loss_ms_of_version(bucket->state.version);
}

/* A count that ended just before the news of the loss may have counted the damaged bucket, and so proves nothing. The
 * bucket of a deleted table has all its items only if it knows that it has become a backup. */
void tally_begin_proof(struct bucket *bucket, uint64_t loss_ms) {
    struct bucket_state *state = &bucket->state;
    struct tally *tally = &state->tally;
    if (tally_is_empty(tally) && state->history.epoch == 0 && !table_is_backup(bucket->table)) {
        return;
    }
    const uint64_t known_ms = min_u64(loss_ms, bucket->call->plausible_wall.ms);
    const bool can_prove = tally->stage >= TALLY_PROVING && tally->has_digest &&
                           tally->counted_ms + LOSS_NEWS_MS < known_ms &&
                           (state->is_backup || !table_is_backup(bucket->table));
    const bool was_spared = is_spared(bucket, loss_ms);
    if (state->history.epoch != 0) {
        state->history.complete_from_us = history_earliest_us(state, state->version, known_ms * US_PER_MS);
    }
    tally->checked_loss_ms = loss_ms;
    tally->is_proven = was_spared && tally->stage != TALLY_PROVING;
    if (was_spared) {
        return;
    }
    history_note_loss(bucket, known_ms);
    if (can_prove) {
        begin_count(tally, TALLY_PROVING, 0);
    } else {
        history_discard_before_loss(&state->history);
        tally->stage = TALLY_NONE;
    }
}

/* ---- counting ---- */

static uint8_t grain_bits_for(uint64_t bytes) {
    return bytes <= EXACT_BYTES_MAX
               ? 0
               : (uint8_t)min_u64((uint64_t)(63 - __builtin_clzll(bytes)) - GRAINS_BITS, GRAIN_BITS_MAX);
}

/* A grain stays until the bucket has grown fourfold or shrunk to a half, so counts read each byte about twice. */
static bool has_fitting_grain(const struct row_sums *sums) {
    const uint64_t bytes = sums->bytes[TALLY_ITEMS];
    return sums->grain_bits >= grain_bits_for(bytes / 4) && sums->grain_bits <= grain_bits_for(2 * bytes);
}

bool tally_needs_count(const struct tally *tally, bool needs_digest) {
    return tally->stage != TALLY_CURRENT || (!tally->has_digest && (needs_digest || !has_fitting_grain(&tally->total)));
}

/* The first count takes the size of its first page's rows for that of all. */
static uint64_t expected_bytes(const struct bucket *bucket) {
    enum { SAMPLED_ROWS = 64 };
    if (tally_has_total(&bucket->state.tally)) {
        return bucket->state.tally.total.bytes[TALLY_ITEMS];
    }
    const struct row_page page = bucket_read_page(bucket, rows_of_kind(ROW_ITEM, SAMPLED_ROWS, bucket->call->memory));
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < page.count; i++) {
        bytes += page.rows[i].value.size;
    }
    return bytes * page.total / max_u64(page.count, 1);
}

static void end_count(struct bucket *bucket) {
    struct bucket_state *state = &bucket->state;
    struct tally *tally = &state->tally;
    if (tally->stage == TALLY_PROVING && tally->has_digest && tally->counted.digest == tally->total.digest) {
        tally->is_proven = true;
    } else {
        if (tally->stage == TALLY_PROVING) {
            history_discard_before_loss(&state->history);
        }
        tally->counted_ms = bucket->call->plausible_wall.ms;
    }
    tally->stage = TALLY_CURRENT;
    tally->total = tally->counted;
    state->history.bytes = tally->total.bytes[TALLY_HISTORY];
}

/* Clients wait for a step, so it is small. */
bool tally_count_some(struct bucket *bucket, struct count_request request) {
    enum { STEP_ROWS = 2048, STEP_BYTES = 512 * 1024 };
    const bool needs_digest = request.needs_digest && tally_may_keep_digest(&bucket->state);
    struct tally *tally = &bucket->state.tally;
    if (!tally_needs_count(tally, needs_digest)) {
        return true;
    }
    if (needs_digest && !tally->has_digest && tally->stage != TALLY_PROVING) {
        begin_count(tally, tally_has_total(tally) ? TALLY_RECOUNTING : TALLY_COUNTING, 0);
        tally->has_digest = true;
    } else if (!is_counting(tally)) {
        begin_count(tally, tally_has_total(tally) ? TALLY_RECOUNTING : TALLY_COUNTING,
                    needs_digest ? 0 : grain_bits_for(expected_bytes(bucket)));
        tally->has_digest = needs_digest;
    }
    const struct row_range range = {
        .first = tally->counted_until, .end = COUNTED_END, .count_max = STEP_ROWS, .bytes_max = STEP_BYTES};
    const struct row_page page = bucket_read_page(bucket, range);
    for (const struct row *row = page.rows; row < page.rows + page.count; row++) {
        if (!hash_has_moved(&bucket->state, row_hash(row->name))) {
            replace_share(&tally->counted, row->name, (struct row_share){0},
                          share_of(row->name, row->value, tally->has_digest));
        }
    }
    if (page.count < page.total) {
        tally->counted_until = row_after(page.rows[page.count - 1].name, bucket->call->memory);
        return false;
    }
    tally->range_end = request.range_end;
    end_count(bucket);
    return !tally_needs_count(tally, needs_digest);
}
