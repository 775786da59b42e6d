#include "tables/tokens.h"

#include "base/numbers.h"
#include "ring/regions.h"
#include "tables/stamps.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/operation.h"

enum { TOKEN_LIFE_MS = 10 * 60 * 1000, CLOCK_SKEW_MS = 60 * 1000 };
enum { MARK_OFFSET = 1 + sizeof(uint32_t), NAME_BYTES = MARK_OFFSET + 2 + 2 * sizeof(uint64_t) };

#define ENTRY_MARK VIEW("\0\0")

/* ---- keys ---- */

enum bucket_status token_check_key(const struct program_call *call, struct view key, struct digest request) {
    const struct operation read = {.kind = OPERATION_READ, .key = key};
    const struct view encoded = execution_apply(call->execution, &read).object;
    struct object object;
    const struct value *used = encoded.size > 0 && object_decode(encoded, call->memory, &object)
                                   ? object_shown(&object, call->wall, call->memory)
                                   : NULL;
    if (used == NULL) {
        return BUCKET_DONE;
    }
    struct reader reader = reader_of(used->bytes);
    return digest_equal(read_digest(&reader), request) ? BUCKET_REPEATED : BUCKET_TOKEN_MISMATCH;
}

/* When all clocks jump forward, a node takes its own for wrong until it hears of the others. A token that counted from
 * the corrected time would expire a moment later, and a retry would be applied twice. */
void token_store_key(const struct program_call *call, struct view key, struct digest request) {
    struct buffer digest = {0};
    write_digest(&digest, request);
    const struct operation put = {.kind = OPERATION_PUT,
                                  .flags = OPERATION_PLAIN,
                                  .key = key,
                                  .value = arena_adopt(call->memory, &digest),
                                  .expires_at_ms = max_u64(call->machine_wall.ms, call->wall.ms) + TOKEN_LIFE_MS};
    const struct result result = execution_apply(call->execution, &put);
    if (result.outcome != OUTCOME_DONE) {
        (void)execution_refuse(call->execution, result.reason, result.detail);
    }
}

/* ---- token entries ---- */

bool table_keeps_token_entries(const struct shard *core, const struct table *table) {
    return table_is_global(table) || ring_has_regions(core_cluster(core).ring);
}

struct view token_entry_name(uint32_t item_hash, struct view token, uint64_t request_digest, struct arena *arena) {
    struct buffer name = {0};
    write_bytes(&name, row_prefix_of_hash(&(struct table_index){.kind = INDEX_PRIMARY}, item_hash, arena));
    write_bytes(&name, ENTRY_MARK);
    write_u64(&name, hash64(token, 0));
    write_u64(&name, request_digest);
    return arena_adopt(arena, &name);
}

bool is_token_entry_name(struct view name) {
    return name.size == NAME_BYTES && view_starts_with(view_from(name, MARK_OFFSET), ENTRY_MARK);
}

struct token_periods token_periods_now(const struct program_call *call) {
    const uint64_t now_ms = max_u64(call->plausible_wall.ms, TOKEN_LIFE_MS);
    return (struct token_periods){now_ms / TOKEN_LIFE_MS - 1, (now_ms + CLOCK_SKEW_MS) / TOKEN_LIFE_MS};
}

static bool is_valid(const struct program_call *call, uint64_t time_ms) {
    return time_ms + TOKEN_LIFE_MS > call->plausible_wall.ms;
}

uint64_t token_entry_valid_since_ms(const struct program_call *call, struct row row) {
    struct reader value = reader_of(row.value);
    const uint64_t time_ms = read_varint(&value);
    return is_valid(call, time_ms) ? time_ms : 0;
}

/* Two regions can have accepted different requests with one token, and each of those counts as repeated. */
enum bucket_status token_entry_check(const struct bucket *bucket, struct view name) {
    struct arena *arena = bucket->call->memory;
    const struct view of_token = view_truncated(name, name.size - sizeof(uint64_t));
    const struct token_periods periods = token_periods_now(bucket->call);
    enum bucket_status status = BUCKET_DONE;
    for (uint64_t period = periods.first; period <= periods.last; period++) {
        struct row_range range = rows_of_kind(ROW_TOKEN, TABLE_REPLICAS_MAX, arena);
        range.first = row_numbered(ROW_TOKEN, period, of_token, arena);
        range.end = row_prefix_end(range.first, arena);
        const struct row_page page = bucket_read_page(bucket, range);
        for (uint32_t i = 0; i < page.count; i++) {
            if (status != BUCKET_REPEATED && token_entry_valid_since_ms(bucket->call, page.rows[i]) != 0) {
                status = view_equal(row_item_name(page.rows[i].name), name) ? BUCKET_REPEATED : BUCKET_TOKEN_MISMATCH;
            }
        }
    }
    return status;
}

static struct view row_of_token_entry(const struct bucket *bucket, struct view name, uint64_t time_ms) {
    return row_numbered(ROW_TOKEN, time_ms / TOKEN_LIFE_MS, name, bucket->call->memory);
}

/* `sequence` is that of its change row, or 0. */
static void store(struct bucket *bucket, struct view name, uint64_t time_ms, uint64_t sequence) {
    struct buffer value = {0};
    write_varint(&value, time_ms);
    write_varint(&value, sequence);
    rows_add_change(&bucket->changes, row_of_token_entry(bucket, name, time_ms),
                    arena_adopt(bucket->call->memory, &value));
}

void token_entry_add(struct bucket *bucket, struct view name) {
    const uint64_t sequence = table_is_global(bucket->table) ? stamps_add_change(bucket, name) : 0;
    store(bucket, name, bucket->call->plausible_wall.ms, sequence);
}

void token_entry_add_received(struct bucket *bucket, struct view name, uint64_t time_ms) {
    if (is_valid(bucket->call, time_ms) &&
        bucket_peek_row(bucket, row_of_token_entry(bucket, name, time_ms)).size == 0) {
        store(bucket, name, time_ms, 0);
    }
}

uint64_t token_entry_due_ms(struct row row) {
    return (row_number(row.name, 0) + 2) * TOKEN_LIFE_MS;
}

/* An unshipped entry takes its change row along, or a separation would cost a row for each transaction.
 */
bool token_entries_trim(struct bucket *bucket) {
    enum { STEP_ROWS = 1024 };
    struct arena *arena = bucket->call->memory;
    struct row_range due = rows_of_kind(ROW_TOKEN, STEP_ROWS, arena);
    due.end = row_numbered(ROW_TOKEN, max_u64(bucket->call->wall.ms / TOKEN_LIFE_MS, 1) - 1, VIEW(""), arena);
    const struct row_page page = bucket_read_page(bucket, due);
    for (uint32_t i = 0; i < page.count; i++) {
        const struct view row = page.rows[i].name;
        struct reader value = reader_of(page.rows[i].value);
        (void)read_varint(&value);
        const uint64_t sequence = read_varint(&value);
        rows_add_change(&bucket->changes, row, VIEW(""));
        if (sequence != 0) {
            rows_add_change(&bucket->changes, row_numbered(ROW_CHANGE, sequence, row_item_name(row), arena), VIEW(""));
        }
    }
    return page.count > 0;
}
