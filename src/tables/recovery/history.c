#include "tables/recovery/history.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "items/text.h"
#include "tables/recovery/rebuild.h"

enum { TIME_OFFSET = 1 + sizeof(uint64_t), STEP_ROWS = 1024 };
/* Rows outlive the recovery period a little, so that a restore to its very start still finds them.
 * They fall due once a minute, or a busy bucket would trim a few rows without pause. */
enum { TRIM_MS = 60 * 1000, GRACE_MS = 10 * TRIM_MS };
enum { CLOCK_SKEW_US_MAX = 1000 * 1000 };

void history_note_change(struct table *table) {
    table->version++;
    if (table->recovery_days == 0 && table->snapshot_count == 0) {
        table->history_epoch = 0;
    } else if (table->history_epoch == 0) {
        table->history_epoch = table->version;
    }
}

/* ---- writing ---- */

bool history_has_new_gap(const struct bucket_history *history, uint64_t clock_us) {
    return history->time_us > clock_us + CLOCK_SKEW_US_MAX &&
           (history->time_us > history->gap.until_us || clock_us < history->gap.from_us);
}

/* The time of the last change up to that time, or 0. */
static uint64_t last_change_us(const struct bucket *bucket, uint64_t time_us) {
    struct arena *arena = bucket->call->memory;
    const struct row_range past = {.first = history_after(bucket->table, 0, arena),
                                   .end = history_after(bucket->table, time_us, arena),
                                   .is_backwards = true,
                                   .count_max = 1,
                                   .bytes_max = 1};
    const struct row_page last = bucket_read_page(bucket, past);
    return last.count > 0 ? row_number(last.rows[0].name, 1) : 0;
}

/* A change with a time in the future may have been made at any moment since the last change that has none. */
static uint64_t find_gap_start(const struct bucket *bucket, uint64_t clock_us) {
    struct arena *arena = bucket->call->memory;
    const struct view present = history_after(bucket->table, clock_us, arena);
    const struct row_range future = {.first = present, .end = rows_of_kind(ROW_HISTORY, 0, arena).end};
    return bucket_read_page(bucket, future).total == 0 ? clock_us : last_change_us(bucket, clock_us);
}

static bool has_recent_gap(const struct bucket *bucket, uint64_t clock_us) {
    return bucket->state.history.gap.until_us + bucket->table->recovery_days * MS_PER_DAY * US_PER_MS >= clock_us;
}

/* A bucket has only one gap, so a new one extends an old one that is still in the recovery period. */
static void note_gap(struct bucket *bucket) {
    struct bucket_history *history = &bucket->state.history;
    const uint64_t clock_us = bucket->call->plausible_wall.ms * US_PER_MS;
    if (!history_has_new_gap(history, clock_us)) {
        return;
    }
    if (!has_recent_gap(bucket, clock_us) || clock_us < history->gap.from_us) {
        history->gap.from_us = find_gap_start(bucket, clock_us);
    }
    history->gap.until_us = history->time_us;
}

/* The clock counts milliseconds. A change takes the end of its one, so that no restore to an earlier time keeps it. */
static uint64_t change_clock_us(const struct bucket *bucket) {
    return (bucket->call->plausible_wall.ms + 1) * US_PER_MS - 1;
}

void history_follow_schema(struct bucket *bucket) {
    struct bucket_history *history = &bucket->state.history;
    const uint64_t epoch = bucket->table->history_epoch;
    if (history->epoch != epoch) {
        *history = (struct bucket_history){.epoch = epoch, .bytes = history->bytes};
        history->time_us = history->complete_from_us = epoch != 0 ? change_clock_us(bucket) : 0;
    }
}

void history_pick_time(struct bucket *bucket) {
    if (bucket->state.history.epoch != 0) {
        note_gap(bucket);
        bucket->change_us = max_u64(change_clock_us(bucket), bucket->state.history.time_us + 1);
    }
}

void history_share_time(struct bucket *const *buckets, size_t count) {
    uint64_t time_us = 0;
    for (size_t i = 0; i < count; i++) {
        time_us = buckets[i]->change_us > time_us ? buckets[i]->change_us : time_us;
    }
    for (size_t i = 0; i < count; i++) {
        if (buckets[i]->change_us != 0) {
            buckets[i]->change_us = buckets[i]->state.history.time_us = time_us;
            note_gap(buckets[i]);
        }
    }
}

void history_add(struct bucket *bucket, struct view item_row, struct attribute old) {
    struct bucket_history *history = &bucket->state.history;
    struct arena *arena = bucket->call->memory;
    ENSURE(history->epoch == bucket->table->history_epoch && bucket->change_us >= history->time_us);
    const struct view name =
        FORMAT(arena, "%%", row_of_pair(ROW_HISTORY, history->epoch, bucket->change_us, arena), item_row);
    const struct view value = FORMAT(arena, "%%", ROW_PRESENT, old.bytes);
    bucket_change_row(bucket, name, VIEW(""), value);
    history->time_us = bucket->change_us;
    history->bytes += name.size + value.size;
}

/* ---- losses ---- */

/* A bucket that release 0.5.0 wrote can have the schema that follows a loss without having been checked. */
uint64_t history_earliest_us(const struct bucket_state *state, uint64_t version, uint64_t now_us) {
    const uint64_t loss_ms = loss_ms_of_version(version);
    const bool is_checked =
        state->tally.checked_loss_ms >= loss_ms || loss_ms_of_version(state->history.epoch) >= loss_ms;
    return max_u64(state->history.complete_from_us, is_checked ? 0 : min_u64(loss_ms * US_PER_MS, now_us));
}

/* The bucket's changes have rising times, so it lacks none up to its last one. A later change may have been made after
 * the loss, by a node that had not heard of it. */
void history_note_loss(struct bucket *bucket, uint64_t loss_ms) {
    struct bucket_history *history = &bucket->state.history;
    if (history->epoch == 0 || MUTANT(LOSS_KEEPS_HISTORY)) {
        return;
    }
    const uint64_t clock_us = change_clock_us(bucket);
    const uint64_t sure_us = (loss_ms - min_u64(loss_ms, LOSS_NEWS_MS)) * US_PER_MS;
    const uint64_t from_us = history->time_us <= sure_us ? history->time_us : last_change_us(bucket, sure_us);
    history->gap.from_us = has_recent_gap(bucket, clock_us) ? min_u64(history->gap.from_us, from_us) : from_us;
    history->gap.until_us = history->time_us = max_u64(history->time_us, clock_us);
}

void history_discard_before_loss(struct bucket_history *history) {
    history->complete_from_us = max_u64(history->complete_from_us, history->gap.until_us);
    history->gap = (struct history_gap){0};
}

/* ---- trimming ---- */

uint64_t history_due_ms(const struct table *table, struct row row) {
    if (row_number(row.name, 0) != table->history_epoch) {
        return 0;
    }
    if (table->snapshot_count > 0) {
        return UINT64_MAX;
    }
    return row_number(row.name, 1) / US_PER_MS / TRIM_MS * TRIM_MS + table->recovery_days * MS_PER_DAY + GRACE_MS;
}

bool history_trim(struct bucket *bucket) {
    struct bucket_history *history = &bucket->state.history;
    struct row_page page = bucket_read_page(bucket, rows_of_kind(ROW_HISTORY, 1, bucket->call->memory));
    if (page.count == 0 || history_due_ms(bucket->table, page.rows[0]) > bucket->call->wall.ms) {
        return false;
    }
    page = bucket_read_page(bucket, rows_of_kind(ROW_HISTORY, STEP_ROWS, bucket->call->memory));
    for (uint32_t i = 0; i < page.count && history_due_ms(bucket->table, page.rows[i]) <= bucket->call->wall.ms; i++) {
        const struct row row = page.rows[i];
        ENSURE(bucket->table->snapshot_count == 0 || row_number(row.name, 0) != history->epoch);
        const uint64_t bytes = row.name.size + row.value.size;
        bucket_change_row(bucket, row.name, row.value, VIEW(""));
        history->bytes -= bytes < history->bytes ? bytes : history->bytes;
        if (row_number(row.name, 0) == history->epoch && row_number(row.name, 1) > history->complete_from_us) {
            history->complete_from_us = row_number(row.name, 1);
        }
    }
    return true;
}

/* ---- reading ---- */

struct view history_after(const struct table *table, uint64_t time_us, struct arena *arena) {
    return row_of_pair(ROW_HISTORY, table->history_epoch, time_us + 1, arena);
}

struct view history_item_name(struct view row_name) {
    struct reader name = reader_of(row_name);
    (void)read_bytes(&name, TIME_OFFSET + sizeof(uint64_t));
    return read_bytes(&name, reader_left(&name));
}

struct row history_undo_row(struct row row, struct arena *arena) {
    struct reader name = reader_of(row.name);
    struct reader value = reader_of(row.value);
    (void)read_bytes(&name, TIME_OFFSET);
    (void)read_u8(&value);
    const struct view time = read_bytes(&name, sizeof(uint64_t));
    return (struct row){read_bytes(&name, reader_left(&name)),
                        FORMAT(arena, "%%", time, read_bytes(&value, reader_left(&value)))};
}
