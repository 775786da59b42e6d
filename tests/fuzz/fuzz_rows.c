/* Commands on the rows of one bucket (types/rows.h), and the decoders of the rows that tables store. The input is a
 * series of steps: a u8 `enum step` and a sized argument, which for a stored row is followed by a sized value. */
#include "global/cursor.h"
#include "orset/read.h"
#include "orset_store.h"
#include "tables/recovery/copy.h"
#include "tables/recovery/history.h"
#include "tables/recovery/holds.h"
#include "tables/streams/records.h"
#include "tables/streams/shards.h"
#include "tables/stamps.h"
#include "tables/tokens.h"
#include "types/orset_source.h"
#include "types/type_call.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum step { STEP_READ, STEP_CHANGE, STEP_DECODE, STEP_KINDS };
enum { STEPS_MAX = 20 };

/* The stored collection must have as many rows as the command has left. */
static void write_changes(struct store *store, struct orset *set, struct element_write *changes, uint32_t count) {
    const struct dot_run *written = dot_set_find(set->header.state.context, 1);
    struct orset_write write =
        orset_write_begin(set, (struct dot){1, written != NULL ? written->last + 1 : 1}, set->now);
    orset_source_write(&write, hybrid_time_of_wall(set->now), changes);
    (void)orset_write_end(&write);
    ENSURE(orset_live_count(set) == count || orset_status(set) == FOREST_UNREADABLE);
    (void)store_commit(store, set);
}

static void run_command(struct store *store, struct view name, struct view argument, struct wall_time now) {
    static const struct object nothing;
    struct orset *set = store_open(store);
    set->step_bytes = SIZE_MAX;
    if (!orset_prepare(set, now)) {
        return;
    }
    struct buffer reply = {0};
    struct element_write changes;
    struct type_call call = {.arguments = (struct view[]){name, VIEW("bucket"), argument},
                             .count = 3,
                             .object = &nothing,
                             .stored = orset_source_of(set),
                             .now = now,
                             .arena = &store->arena,
                             .reply = &reply};
    if (type_run(&call, type_command_find(name), &changes)) {
        write_changes(store, set, &changes, call.collection->count);
    }
    buffer_release(&reply);
}

/* An uncompressed piece of a backfill must be refused unless it has the bytes of every row that is made of it. */
static void unpack_piece(struct row piece, struct arena *arena) {
    struct copy_target target = {0};
    struct row_copy copy = {.task = &(struct task){.arena = arena}, .targets = &target, .target_count = 1};
    size_t bytes = 0;
    copy_begin_merge(&copy);
    copy.derive(&copy, 0, piece, arena);
    for (size_t i = 0; i + 1 < target.count; i++) {
        bytes += 1 + target.rows[i].name.size + 1 + target.rows[i].value.size;
    }
    ENSURE(copy.has_malformed_piece || piece.value.data[0] != 0 || bytes < piece.value.size);
    compressor_release(&copy.compressor);
    arena_release(&copy.memory);
}

static void decode_row(struct row row, struct arena *arena) {
    unpack_piece(row, arena);
    (void)rows_decode(row.value, arena, &(struct row_page){0}, 1);
    (void)bucket_state_decode(row.value);
    (void)stream_record_decode(row.value);
    (void)outbox_entry_decode(row.value);
    (void)stamp_of_rows(row.value, row.name);
    (void)cursor_decode(row.value);
    (void)holds_count(&(struct table){.holds = row.value});
    (void)replica_set_read(&(struct reader){.bytes = row.value}, arena);
    if (row.name.size > 0) {
        const struct view departures = departures_with(row.value, row.name, DEPARTURE_DELETED, arena);
        ENSURE(departures_are_valid(departures) || !departures_are_valid(row.value));
        ENSURE(departures_find(departures, row.name) >= DEPARTURE_DELETED);
    }
    (void)row_item_name(row.name);
    (void)row_hash(row.name);
    (void)shard_of_row(row);
    (void)is_token_entry_name(row.name);
    (void)token_entry_valid_since_ms(&(struct program_call){0}, row);
    (void)history_undo_row(row, arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct store store = {0};
    struct reader input = reader_of(view_of(data, size));
    for (struct wall_time now = {1}; now.ms <= STEPS_MAX && reader_left(&input) > 0; now.ms++) {
        const enum step step = (enum step)(read_u8(&input) % STEP_KINDS);
        const struct view argument = read_sized(&input);
        if (step == STEP_DECODE) {
            decode_row((struct row){argument, read_sized(&input)}, &store.arena);
        } else {
            run_command(&store, step == STEP_READ ? VIEW("gramme.rows") : VIEW("gramme.putrows"), argument, now);
        }
    }
    arena_release(&store.arena);
    return 0;
}
