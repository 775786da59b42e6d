#include "tables/recovery/copy.h"

#include "base/sort.h"
#include "items/text.h"
#include "tables/catalogue.h"
#include "tables/space.h"

/* A wave has one operation for each of a few buckets. Clients of these buckets wait for it, so it is small. */
enum { WAVE_BUCKETS = 8, STEP_ROWS = 256, STEP_BYTES = 48 * 1024 };
/* Sorting more would stall the shard. */
enum { TARGET_ROWS_MAX = 32 * 1024 };
/* A merge writes in order if a bucket's part of its batch holds a piece from each staged batch. */
enum { PIECE_BYTES = 8 * 1024 };
/* Pieces that compress well would otherwise make a step long. */
enum { STEP_PIECES = 16 };
/* The nodes of a bucket lie together in the store. If a merge fills only one bucket at a time, each compaction
 * rewrites little else. */
enum { MERGED_BUCKETS = 1 };

struct wave {
    struct row_copy *copy;
    struct arena arena;
    struct submission steps[WAVE_BUCKETS];
    size_t count;
    size_t sources[WAVE_BUCKETS]; /* of the steps of a scan */
    bool has_error_line;
};

/* ---- waves ---- */

static bool has_succeeded(const struct submission *step) {
    return step->result.outcome == OUTCOME_DONE &&
           (step->operation.kind != OPERATION_UPDATE || view_equal(step->result.object, VIEW("+"))) &&
           (step->operation.kind != OPERATION_PROGRAM || program_status(step->result.object) == BUCKET_DONE);
}

/* Returns whether all steps have succeeded. Their results are in the wave's arena. */
static bool run_wave(struct task *task, struct wave *wave, const struct read_visitor *visitor) {
    struct arena *lasting = task->arena;
    bool is_done = true;
    task->arena = &wave->arena;
    task_visit_reads(task, wave->steps, wave->count, visitor);
    task->arena = lasting;
    for (size_t i = 0; i < wave->count; i++) {
        is_done = is_done && has_succeeded(&wave->steps[i]);
    }
    return is_done;
}

static void clear_wave(struct task *task, struct wave *wave) {
    wave->count = 0;
    arena_reset(&wave->arena);
    task_renew(task);
}

/* ---- opening and closing ---- */

/* A wave is repeated until its targets have no more markers to drop. */
static bool command_targets(const struct row_copy *copy, enum copy_command command) {
    struct wave wave = {0};
    bool goes_on = true;
    for (size_t first = 0; first < copy->target_count && goes_on;) {
        size_t end = first;
        for (clear_wave(copy->task, &wave); end < copy->target_count && wave.count < WAVE_BUCKETS; end++) {
            const struct copy_target *target = &copy->targets[end];
            if (target->key.size > 0 && !target->takes_stale_rows) {
                wave.steps[wave.count++].operation =
                    copy_operation(target->key, target->pass, command, VIEW(""), &wave.arena);
            }
        }
        goes_on = run_wave(copy->task, &wave, NULL);
        for (size_t i = 0; i < wave.count && goes_on; i++) {
            end = program_reply_has_more(wave.steps[i].result.object) ? first : end;
        }
        first = end;
    }
    arena_release(&wave.arena);
    return goes_on;
}

bool copy_open(const struct row_copy *copy) {
    return command_targets(copy, COPY_OPEN);
}

bool copy_close(const struct row_copy *copy) {
    return command_targets(copy, COPY_CLOSE);
}

/* ---- scanning ---- */

void copy_add(struct row_copy *copy, size_t target, struct row row) {
    ENSURE(target < copy->target_count);
    struct copy_target *to = &copy->targets[target];
    to->rows = arena_grow(&copy->memory, to->rows, to->count, sizeof(*to->rows));
    to->rows[to->count++] = (struct row){arena_copy(&copy->memory, row.name), arena_copy(&copy->memory, row.value)};
    copy->bytes_max = to->count < TARGET_ROWS_MAX ? copy->bytes_max : 0;
}

static bool has_room(const struct row_copy *copy) {
    return arena_bytes(&copy->memory) < copy->bytes_max;
}

static void take_page(void *self, const struct submission *read, const struct result *result, struct arena *scratch) {
    struct wave *wave = self;
    struct row_copy *copy = wave->copy;
    const size_t source = wave->sources[read - wave->steps];
    struct row_page page;
    uint32_t taken = 0;
    if (!rows_decode(result->object, scratch, &page, 1)) {
        wave->has_error_line = true;
        return;
    }
    for (; taken < page.count && has_room(copy); taken++) {
        copy->derive(copy, source, page.rows[taken], scratch);
    }
    if (taken == page.total) {
        copy->sources[source].first = VIEW("");
    } else if (taken > 0) {
        copy->sources[source].first = row_after(page.rows[taken - 1].name, &copy->memory);
    }
    copy->task->batch_bytes = arena_bytes(&copy->memory);
}

/* The removal of the piece sorts after its rows, and so is written after them. */
static void unpack_piece(struct row_copy *copy, size_t target, struct row piece, struct arena *scratch) {
    struct reader value = reader_of(piece.value);
    struct buffer memory = {0};
    struct view unpacked;
    (void)scratch;
    if (!compress_read(&copy->compressor, &value, &memory, &unpacked)) {
        copy->has_malformed_piece = true;
        buffer_release(&memory);
        return;
    }
    for (struct reader rows = reader_of(unpacked); reader_left(&rows) > 0;) {
        const struct view name = read_sized(&rows);
        copy_add(copy, target, (struct row){name, read_sized(&rows)});
        copy->has_malformed_piece |= rows.failed;
    }
    copy_add(copy, target, (struct row){piece.name, VIEW("")});
    buffer_release(&memory);
}

void copy_begin_merge(struct row_copy *copy) {
    const struct view end = row_prefix_end(PIECE_ROWS, copy->task->arena);
    copy->sources = ARENA_ARRAY(copy->task->arena, struct copy_source, copy->target_count);
    copy->source_count = copy->target_count;
    copy->derive = unpack_piece;
    for (size_t i = 0; i < copy->target_count; i++) {
        struct copy_target *target = &copy->targets[i];
        copy->sources[i] = (struct copy_source){target->key, target->stages ? PIECE_ROWS : VIEW(""), end};
        target->stages = false;
    }
}

bool copy_has_merged(const struct row_copy *copy) {
    size_t count = 0;
    while (count < copy->source_count && copy->sources[count].first.size == 0) {
        count++;
    }
    return count == copy->source_count;
}

static bool scan(struct row_copy *copy, struct wave *wave) {
    const bool merges = copy->derive == unpack_piece;
    const size_t buckets_max = merges ? MERGED_BUCKETS : WAVE_BUCKETS;
    const uint32_t rows_max = merges ? STEP_PIECES : STEP_ROWS;
    do {
        clear_wave(copy->task, wave);
        for (size_t i = 0; i < copy->source_count && wave->count < buckets_max && has_room(copy); i++) {
            const struct copy_source *source = &copy->sources[i];
            const struct row_range range = {
                .first = source->first, .end = source->end, .count_max = rows_max, .bytes_max = STEP_BYTES};
            if (source->first.size > 0) {
                wave->sources[wave->count] = i;
                wave->steps[wave->count++].operation =
                    rows_read_operation(source->key, rows_query(&range, 1, &wave->arena), true);
            }
        }
        if (!run_wave(copy->task, wave, &(struct read_visitor){wave, take_page}) || wave->has_error_line) {
            return false;
        }
    } while (wave->count > 0);
    return true;
}

/* ---- writing ---- */

static int compare_rows(const void *a, const void *b) {
    return view_compare(((const struct row *)a)->name, ((const struct row *)b)->name);
}

static void add_rows(struct copy_target *target, size_t bytes_max, struct buffer *rows) {
    for (size_t taken = 0; target->count > 0 && taken < STEP_ROWS && buffer_size(rows) < bytes_max; taken++) {
        rows_add_change(rows, target->rows->name, target->rows->value);
        target->rows++;
        target->count--;
    }
}

static void add_pieces(struct copy_target *target, struct compressor *compressor, struct buffer *rows,
                       struct arena *arena) {
    for (size_t added = 0; target->count > 0 && added < STEP_PIECES && buffer_size(rows) < STEP_BYTES; added++) {
        const struct view first = target->rows->name;
        struct buffer piece = {0};
        struct buffer packed = {0};
        add_rows(target, PIECE_BYTES, &piece);
        compress_write(compressor, &packed, buffer_view(&piece));
        const struct digest digest = hash128(buffer_view(&piece)); /* another shard's piece may begin with that row */
        rows_add_change(rows, FORMAT(arena, "%%%", PIECE_ROWS, first, view_of(&digest, sizeof(digest))),
                        buffer_view(&packed));
        buffer_release(&packed);
        buffer_release(&piece);
    }
}

static struct operation take_rows(struct copy_target *target, struct compressor *compressor, struct arena *arena) {
    struct buffer rows = {0};
    if (!target->is_sorted) {
        const struct row *sorted = sort_stable(target->rows, target->count, sizeof(*sorted), compare_rows, arena);
        memmove(target->rows, sorted, target->count * sizeof(*sorted));
    }
    if (target->stages) {
        add_pieces(target, compressor, &rows, arena);
    } else {
        add_rows(target, STEP_BYTES, &rows);
    }
    target->is_sorted = target->count > 0;
    const struct operation operation =
        target->takes_stale_rows ? (struct operation){.kind = OPERATION_UPDATE,
                                                      .key = target->key,
                                                      .value = rows_update(buffer_view(&rows), arena)}
                                 : copy_operation(target->key, target->pass, COPY_ROWS, buffer_view(&rows), arena);
    buffer_release(&rows);
    return operation;
}

/* A failed wave is repeated for a while, because the whole batch would be lost with it. */
static bool write_rows(struct row_copy *copy, struct wave *wave) {
    do {
        clear_wave(copy->task, wave);
        for (size_t i = 0; i < copy->target_count && wave->count < WAVE_BUCKETS; i++) {
            struct copy_target *target = &copy->targets[i];
            if (target->count == 0) {
                continue;
            }
            const struct operation write = take_rows(target, &copy->compressor, &wave->arena);
            if (target->yields && !space_take(copy->task, target->key, write.value.size)) {
                return false;
            }
            wave->steps[wave->count++].operation = write;
        }
        while (!run_wave(copy->task, wave, NULL)) {
            if (copy->task->lacks_space || !task_sleep(copy->task)) {
                return false;
            }
        }
    } while (wave->count > 0);
    return true;
}

bool copy_batch(struct row_copy *copy) {
    struct wave wave = {.copy = copy};
    copy->compressor = (struct compressor){0};
    /* A failed read only ends the batch early, if some rows have been scanned. */
    const bool has_scanned = scan(copy, &wave) || arena_bytes(&copy->memory) > 0;
    const bool is_written = has_scanned && !copy->has_malformed_piece && write_rows(copy, &wave);
    for (struct copy_source *source = copy->sources; source < copy->sources + copy->source_count; source++) {
        source->first = source->first.size > 0 ? arena_copy(copy->task->arena, source->first) : source->first;
    }
    arena_release(&wave.arena);
    arena_release(&copy->memory);
    compressor_release(&copy->compressor);
    copy->task->batch_bytes = 0;
    return is_written;
}
