/* The program that reads and writes items.
 *
 *     text   = sized token, varint tables, sized schema*, [sized routes], action*
 *     action = varint table, u8 kind, u8 wants, item, condition, update
 *     reply  = u8 status, (u8 verdict, sized problem, old, new, varint size, varint outbox end, u8 count, varint
 * units*)*
 *
 * A schema has no directory. If any table grows, the routes give the place of each action's bucket among the keys.
 */
#include "tables/programs.h"

#include "base/mutant.h"
#include "items/evaluate.h"
#include "tables/deletion_space.h"
#include "tables/recovery/history.h"
#include "tables/stamps.h"
#include "tables/tokens.h"

/* These bits are part of the digest that is stored with a token, so their values must not change. */
enum { WANTS_OLD = 1, WANTS_NEW = 2, WANTS_EXISTING_KEPT = 4 };
enum { ITEMS_PER_READ = ACTIONS_BYTES_MAX / ITEM_BYTES_MAX };
/* How many copies of its items a run holds in memory, and how many of its writes the node holds until they are stored.
 */
enum { COPIES = 3, STORED_COPIES = 12 };

static struct view bucket_key_of(const struct action *action, struct arena *arena) {
    const struct table_index *primary = table_primary(action->table);
    return bucket_key(action->table, primary, bucket_of_item(action->table, primary, action->item), arena);
}

/* Each local index and the history have the whole item, as the outbox may, and a stream record can have two images. */
uint32_t actions_derived_rows(const struct table *table) {
    uint32_t local_count = 0;
    for (uint32_t i = 1; i < table->index_count; i++) {
        local_count += table->indexes[i].kind == INDEX_LOCAL ? 1 : 0;
    }
    const bool has_outbox = 1 + local_count < table->index_count;
    return local_count + (has_outbox ? 1 : 0) + (table->stream.is_enabled ? 2 : 0) +
           (table->history_epoch != 0 ? 1 : 0);
}

/* ---- for the sender ---- */

static size_t add_unless_present(struct view *views, size_t *count, struct view view) {
    size_t place = 0;
    while (place < *count && !view_equal(views[place], view)) {
        place++;
    }
    views[place] = view;
    *count += place == *count ? 1 : 0;
    return place;
}

static bool only_delete(struct action *const *actions, size_t count) {
    size_t deletions = 0;
    size_t checks = 0;
    for (size_t i = 0; i < count; i++) {
        deletions += actions[i]->kind == ACTION_DELETE ? 1 : 0;
        checks += actions[i]->kind == ACTION_CHECK ? 1 : 0;
    }
    return deletions > 0 && deletions + checks == count;
}

struct operation actions_operation(struct action *const *actions, size_t count, struct view token,
                                   struct arena *arena) {
    struct view *schemas = ARENA_ARRAY(arena, struct view, count);
    struct view *keys = ARENA_ARRAY(arena, struct view, count + 1);
    size_t schema_count = 0;
    size_t key_count = 0;
    size_t schema = 0;
    uint64_t footprint = 0;
    uint8_t *routes = ARENA_ARRAY(arena, uint8_t, count);
    bool has_routes = false;
    struct buffer encoded = {0};
    for (size_t i = 0; i < count; i++) {
        const struct action *action = actions[i];
        if (i == 0 || action->table != actions[i - 1]->table) {
            schema = add_unless_present(schemas, &schema_count, table_encode_schema(action->table, arena));
        }
        has_routes = has_routes || action->table->grows;
        routes[i] = (uint8_t)add_unless_present(keys, &key_count, bucket_key_of(action, arena));
        footprint |= item_footprint(action->table, action->item);
        write_varint(&encoded, schema);
        write_u8(&encoded, (uint8_t)action->kind);
        write_u8(&encoded, (uint8_t)((action->wants_old ? WANTS_OLD : 0) | (action->wants_new ? WANTS_NEW : 0) |
                                     (action->keeps_existing ? WANTS_EXISTING_KEPT : 0)));
        attribute_write(&encoded, action->item);
        expression_write(&encoded, action->condition);
        expression_write(&encoded, action->update);
    }
    if (token.size > 0) {
        keys[key_count++] = token_key(actions[0]->table, token, arena);
    }
    struct buffer text = {0};
    write_sized(&text, token);
    write_varint(&text, schema_count);
    for (size_t i = 0; i < schema_count; i++) {
        write_sized(&text, schemas[i]);
    }
    if (has_routes) {
        write_sized(&text, view_of(routes, count));
    }
    write_bytes(&text, buffer_view(&encoded));
    struct operation operation = program_operation(PROGRAM_ACTIONS, buffer_view(&text), keys, key_count, arena);
    operation.footprint = key_count > 1 ? footprint : 0;
    operation.flags |= only_delete(actions, count) ? OPERATION_ALLOWS_OOM : 0U;
    buffer_release(&encoded);
    buffer_release(&text);
    return operation;
}

bool actions_take_reply(struct action *const *actions, size_t count, struct view reply) {
    struct reader reader = reader_of(reply);
    (void)read_u8(&reader);
    for (size_t i = 0; i < count; i++) {
        struct action_result *result = &actions[i]->result;
        *result = (struct action_result){.verdict = (enum action_verdict)(read_u8(&reader) % (ACTION_IS_INVALID + 1))};
        result->problem = read_sized(&reader);
        result->old = attribute_read(&reader);
        result->new = attribute_read(&reader);
        result->size = (size_t)read_varint(&reader);
        result->outbox_end = read_varint(&reader);
        const uint8_t index_count = read_u8(&reader);
        for (uint32_t index = 0; index < index_count && index < INDEXES_MAX; index++) {
            result->units[index] = (uint32_t)read_varint(&reader);
        }
    }
    return reader_finished(&reader);
}

/* ---- the run ---- */

struct step {
    struct action action;
    struct view key;
    struct bucket *bucket; /* NULL until it is open */
    bool is_evaluated;
};

struct run {
    const struct program_call *call;
    struct view token;
    struct digest digest;    /* of the actions */
    struct view token_entry; /* its name, or empty */
    struct step *steps;
    size_t count;
    struct bucket **buckets;
    size_t bucket_count;
    bool limits_stored_bytes;
    size_t item_bytes;
    bool has_changes;
};

static bool is_series(const struct expression *update) {
    return update == NULL || update->kind == EXPRESSION_SERIES;
}

static bool decode(struct run *run) {
    struct arena *arena = run->call->memory;
    struct reader reader = reader_of(run->call->message->text);
    struct table *tables[ACTIONS_MAX];
    bool has_routes = false;
    run->token = read_sized(&reader);
    const uint64_t table_count = read_varint(&reader);
    for (uint64_t i = 0; i < table_count; i++) {
        if (i == ACTIONS_MAX || (tables[i] = table_decode(read_sized(&reader), arena)) == NULL) {
            return false;
        }
        has_routes = has_routes || tables[i]->grows;
    }
    struct reader routes = reader_of(has_routes ? read_sized(&reader) : VIEW(""));
    run->digest = hash128(view_slice(reader.bytes, reader.position, run->token.size > 0 ? reader_left(&reader) : 0));
    while (reader_left(&reader) > 0) {
        const uint64_t table = read_varint(&reader);
        const uint8_t kind = read_u8(&reader);
        const uint8_t wants = read_u8(&reader);
        const uint8_t route = read_u8(&routes);
        if (table >= table_count || route >= run->call->message->key_count || kind > ACTION_GET ||
            run->count == ACTIONS_MAX) {
            return false;
        }
        struct action action = {.kind = (enum action_kind)kind,
                                .table = tables[table],
                                .wants_old = (wants & WANTS_OLD) != 0,
                                .wants_new = (wants & WANTS_NEW) != 0,
                                .keeps_existing = (wants & WANTS_EXISTING_KEPT) != 0};
        action.item = attribute_read(&reader);
        action.condition = expression_read(&reader, arena);
        action.update = expression_read(&reader, arena);
        if (!is_series(action.update) ||
            row_of_item(action.table, table_primary(action.table), action.item, arena).size == 0) {
            return false;
        }
        run->digest.low = hash64(action.table->name, run->digest.low);
        run->steps = arena_grow(arena, run->steps, run->count, sizeof(*run->steps));
        run->steps[run->count++] = (struct step){
            .action = action, .key = has_routes ? run->call->message->keys[route] : bucket_key_of(&action, arena)};
    }
    return reader_finished(&reader) && run->count > 0;
}

static struct view token_key_of(const struct run *run) {
    return token_key(run->steps[0].action.table, run->token, run->call->memory);
}

/* Unlike the digest in the token's key, that of a token entry must be the same for every replica. */
static struct view token_entry_of(const struct run *run) {
    const struct action *first = &run->steps[0].action;
    if (run->token.size == 0 || !table_keeps_token_entries(run->call->shard, first->table)) {
        return VIEW("");
    }
    uint64_t digest = run->digest.high;
    for (const struct step *step = run->steps; step < run->steps + run->count; step++) {
        digest = hash64(client_name(step->action.table->name), digest);
    }
    return token_entry_name(hash_of_item(table_primary(first->table), first->item), run->token, digest,
                            run->call->memory);
}

static struct view updated(struct action *action, struct arena *arena) {
    struct action_result *result = &action->result;
    const char *problem =
        item_update(attribute_exists(result->old) ? result->old : action->item, action->update, arena, &result->new);
    if (problem != NULL) {
        return view_of_string(problem);
    }
    /* An update that only removes creates no item. One without any action does. */
    if (!attribute_exists(result->old) && action->update != NULL && attribute_equal(result->new, action->item)) {
        result->new = NO_ATTRIBUTE;
        return VIEW("");
    }
    const size_t size = attribute_item_size(result->new);
    return size > ITEM_BYTES_MAX && size != SIZE_MAX ? VIEW(UPDATE_TOO_LARGE)
                                                     : item_problem(action->table, result->new, result->old, arena);
}

static void evaluate(struct action *action, struct arena *arena) {
    struct action_result *result = &action->result;
    if (action->keeps_existing && attribute_exists(result->old)) {
        action->kind = ACTION_CHECK;
    }
    result->new = action->kind == ACTION_DELETE ? NO_ATTRIBUTE
                  : action->kind == ACTION_PUT  ? action->item
                                                : result->old;
    if (!condition_holds(action->condition, result->old, arena)) {
        result->verdict = ACTION_FAILS_CONDITION;
        return;
    }
    result->problem = action->kind == ACTION_UPDATE ? updated(action, arena)
                      : action->kind == ACTION_PUT  ? item_problem(action->table, action->item, NO_ATTRIBUTE, arena)
                                                    : VIEW("");
    result->verdict = result->problem.size > 0 ? ACTION_IS_INVALID : ACTION_SUCCEEDS;
    const size_t sizes[] = {attribute_item_size(result->old), attribute_item_size(result->new)};
    result->size = sizes[0] > sizes[1] ? sizes[0] : sizes[1];
}

static void write_result(struct buffer *reply, const struct step *step) {
    const struct action *action = &step->action;
    write_u8(reply, (uint8_t)action->result.verdict);
    write_sized(reply, action->result.problem);
    attribute_write(reply, action->wants_old ? action->result.old : NO_ATTRIBUTE);
    attribute_write(reply, action->wants_new ? action->result.new : NO_ATTRIBUTE);
    write_varint(reply, action->result.size);
    write_varint(reply, action->result.outbox_end);
    write_u8(reply, (uint8_t)action->table->index_count);
    for (uint32_t i = 0; i < action->table->index_count; i++) {
        write_varint(reply, action->result.units[i]);
    }
}

/* Gives all steps with the key of `first` one bucket. Returns whether any of them writes. */
static bool assign_bucket(struct run *run, struct step *first) {
    struct bucket *bucket = run->buckets[run->bucket_count++] = ARENA_ARRAY(run->call->memory, struct bucket, 1);
    bool writes = false;
    for (struct step *step = first; step < run->steps + run->count; step++) {
        if (view_equal(step->key, first->key) && step->action.table == first->action.table) {
            step->bucket = bucket;
            writes = writes || step->action.kind < ACTION_CHECK;
        }
    }
    return writes;
}

/* A short update or a deletion of a large item can write far more than its request has. An item that has yet to be read
 * counts with the largest size. */
static bool reserve_memory(const struct run *run) {
    size_t bytes = 0;
    for (const struct step *step = run->steps; step < run->steps + run->count; step++) {
        const struct action *action = &step->action;
        const size_t size = step->is_evaluated ? action->result.size : ITEM_BYTES_MAX;
        bytes += size * (action->kind < ACTION_CHECK ? 1 + actions_derived_rows(action->table) : 1);
    }
    return execution_reserve(run->call->execution, bytes);
}

/* Returns false if the run has been refused, or must wait for memory before it reads more. */
static bool admit_large_items(const struct run *run) {
    struct execution *execution = run->call->execution;
    if (run->limits_stored_bytes) {
        return execution_refuse(execution, REASON_LIMIT, VIEW("ERR " ACTIONS_TOO_LARGE));
    }
    if (COPIES * run->item_bytes > execution_free_bytes(execution)) {
        return execution_refuse(
            execution, REASON_LIMIT,
            VIEW("ERR The stored items exceed a third of script-memory-limit; use fewer items at a time"));
    }
    return reserve_memory(run);
}

/* Evaluates `first` and the next few steps of its bucket, so that a run that is too large ends before it reads all. */
static enum bucket_status evaluate_from(struct run *run, struct step *first) {
    const struct program_call *call = run->call;
    const struct table *table = first->action.table;
    const bool is_open = first->bucket != NULL;
    const bool may_throttle = !is_open && assign_bucket(run, first);
    struct step *steps[ITEMS_PER_READ];
    struct row_range ranges[ITEMS_PER_READ];
    struct row_page pages[ITEMS_PER_READ];
    size_t count = 0;
    for (struct step *step = first; step < run->steps + run->count && count < ITEMS_PER_READ; step++) {
        if (step->bucket == first->bucket) {
            steps[count] = step;
            ranges[count++] = row_named(row_of_item(table, table_primary(table), step->action.item, call->memory));
        }
    }
    const enum bucket_status status = is_open
                                          ? program_read_rows(call, first->key, ranges, pages, count)
                                          : bucket_open(first->bucket, call, table, first->key, ranges, pages, count);
    for (size_t i = 0; i < count && status == BUCKET_DONE; i++) {
        if (hash_has_moved(&first->bucket->state, row_hash(ranges[i].first))) {
            return BUCKET_OLD_SCHEMA;
        }
        struct action_result *result = &steps[i]->action.result;
        result->old = item_of_row(row_page_value(pages[i]));
        evaluate(&steps[i]->action, call->memory);
        steps[i]->is_evaluated = true;
        run->item_bytes += result->verdict == ACTION_SUCCEEDS ? result->size : attribute_item_size(result->old);
    }
    if (status == BUCKET_DONE && run->item_bytes > ACTIONS_BYTES_MAX && !admit_large_items(run)) {
        return BUCKET_BROKEN;
    }
    return status == BUCKET_DONE && may_throttle && bucket_refuses_writes(first->bucket) ? BUCKET_THROTTLED : status;
}

/* A write that changes nothing here must still win over an earlier one that has yet to arrive from another region. */
static void stamp_write(const struct step *step) {
    const struct action *action = &step->action;
    const struct table *table = action->table;
    if (action->kind == ACTION_DELETE || (action->kind < ACTION_CHECK && attribute_exists(action->result.new))) {
        const struct view name = row_of_item(table, table_primary(table), action->item, step->bucket->call->memory);
        stamps_add_write(step->bucket, name, action->result.old, action->result.new, false);
    }
}

/* Indexes and the stream multiply the items. A bucket's rows must fit into one log entry of the core. */
static enum bucket_status change_items(struct run *run) {
    enum { BUCKET_BYTES_MAX = 30 * 1024 * 1024 };
    struct execution *execution = run->call->execution;
    size_t bytes = 0;
    history_share_time(run->buckets, run->bucket_count);
    for (struct step *step = run->steps; step < run->steps + run->count; step++) {
        struct action_result *result = &step->action.result;
        const size_t before = buffer_size(&step->bucket->changes);
        const struct outbox_mark *tail = &step->bucket->state.outbox_tail;
        const uint64_t sequence = tail->sequence;
        bucket_change_item(step->bucket, result->old, result->new, false, result->units);
        result->outbox_end = tail->sequence != sequence ? tail->sequence : 0;
        if (table_is_global(step->action.table)) {
            stamp_write(step);
        }
        const size_t after = buffer_size(&step->bucket->changes);
        bytes += after - before;
        run->has_changes = bytes > 0;
        if (run->count > 1 && (after > BUCKET_BYTES_MAX || COPIES * bytes > execution_free_bytes(execution))) {
            (void)execution_refuse(execution, REASON_LIMIT,
                                   VIEW("ERR With their index rows and stream records, the items exceed a third of "
                                        "script-memory-limit, or 30 MiB in one bucket; write fewer items at a time"));
            return BUCKET_BROKEN;
        }
        if (run->item_bytes > ACTIONS_BYTES_MAX && STORED_COPIES * bytes > execution_free_bytes(execution)) {
            (void)execution_refuse(execution, REASON_LIMIT,
                                   VIEW("ERR A transaction on more than 4 MB of items may write only a twelfth of "
                                        "script-memory-limit; write fewer items at a time"));
            return BUCKET_BROKEN;
        }
    }
    return BUCKET_DONE;
}

/* ---- prefetching, which shortens the time for which a transaction keeps its buckets locked ---- */

struct prefetch {
    struct operation *queries;
    size_t count;
};

static void prefetch_add(struct prefetch *prefetch, struct view key, struct view row, struct arena *arena) {
    const struct row_range range = row_named(row);
    prefetch->queries = arena_grow(arena, prefetch->queries, prefetch->count, sizeof(*prefetch->queries));
    prefetch->queries[prefetch->count++] =
        (struct operation){.kind = OPERATION_QUERY, .key = key, .value = rows_query(&range, 1, arena)};
}

static void prefetch_items(const struct run *run) {
    const struct program_call *call = run->call;
    struct arena *arena = execution_arena(call->execution);
    struct prefetch prefetch = {0};
    for (const struct step *step = run->steps; step < run->steps + run->count; step++) {
        const struct table *table = step->action.table;
        if (!execution_has_remote_nodes(call->execution, step->key)) {
            continue;
        }
        const struct view name = row_of_item(table, table_primary(table), step->action.item, arena);
        prefetch_add(&prefetch, step->key, name, arena);
        if (table_is_global(table)) {
            prefetch_add(&prefetch, step->key, row_of_stamp(name, arena), arena);
        }
    }
    if (run->token_entry.size > 0 && execution_has_remote_nodes(call->execution, run->steps[0].key)) {
        const struct token_periods periods = token_periods_now(call);
        for (uint64_t period = periods.first; period <= periods.last; period++) {
            prefetch_add(&prefetch, run->steps[0].key, row_numbered(ROW_TOKEN, period, run->token_entry, arena), arena);
        }
    }
    for (size_t i = 0; i < call->message->key_count && prefetch.count > 0; i++) {
        if (execution_has_remote_nodes(call->execution, call->message->keys[i])) {
            prefetch_add(&prefetch, call->message->keys[i], STATE_ROW, arena);
        }
    }
    execution_prefetch(call->execution, prefetch.queries, prefetch.count);
}

static void prefetch_derived_rows(const struct run *run) {
    struct execution *execution = run->call->execution;
    struct prefetch prefetch = {0};
    for (size_t i = 0; i < run->bucket_count; i++) {
        const struct bucket *bucket = run->buckets[i];
        if (!execution_has_remote_nodes(execution, bucket->key)) {
            continue;
        }
        for (struct reader changes = reader_of(buffer_view(&bucket->changes)); reader_left(&changes) > 0;) {
            const struct view row = read_sized(&changes);
            (void)read_sized(&changes);
            if (row.size > 0 && row.data[0] != ROW_ITEM) {
                prefetch_add(&prefetch, bucket->key, row, execution_arena(execution));
            }
        }
    }
    execution_prefetch(execution, prefetch.queries, prefetch.count);
}

/* ---- the program ---- */

static enum bucket_status decide(struct run *run) {
    enum bucket_status status =
        run->token.size > 0 ? token_check_key(run->call, token_key_of(run), run->digest) : BUCKET_DONE;
    bool has_failed = false;
    if (status == BUCKET_DONE && run->count > 1) {
        prefetch_items(run);
    }
    for (struct step *step = run->steps; step < run->steps + run->count && status == BUCKET_DONE; step++) {
        status = step->is_evaluated ? BUCKET_DONE : evaluate_from(run, step);
        has_failed = has_failed || step->action.result.verdict != ACTION_SUCCEEDS;
    }
    if (status == BUCKET_DONE && run->token_entry.size > 0) {
        status = token_entry_check(run->steps[0].bucket, run->token_entry);
    }
    return status == BUCKET_DONE && has_failed ? BUCKET_REJECTED : status;
}

static void close_bucket(struct bucket *bucket, bool writes, const struct delivered_marks *marks) {
    if (writes && bucket_has_outbox(bucket)) {
        outbox_trim(bucket, delivered_marks_get(marks, bucket->key));
    }
    bucket_close(bucket, writes);
}

static enum bucket_status admit_deletions(const struct run *run, struct copy_pace *pace) {
    for (size_t i = 0; i < run->bucket_count; i++) {
        if (!deletion_space_admit(run->buckets[i], pace)) {
            return BUCKET_BROKEN;
        }
    }
    return BUCKET_DONE;
}

void actions_run(const struct program_call *call, struct program_notes *notes) {
    struct run run = {.call = call, .limits_stored_bytes = notes->limits_stored_bytes};
    if (!decode(&run)) {
        program_refuse_malformed(call);
        return;
    }
    run.buckets = ARENA_ARRAY(call->memory, struct bucket *, run.count);
    run.token_entry = token_entry_of(&run);
    const enum bucket_status decision = decide(&run);
    if (decision == BUCKET_DONE && !reserve_memory(&run)) {
        return;
    }
    enum bucket_status status = decision == BUCKET_DONE ? change_items(&run) : decision;
    status = status == BUCKET_DONE ? admit_deletions(&run, &notes->deletion_pace) : status;
    if (status == BUCKET_DONE && run.token_entry.size > 0 && !MUTANT(TOKEN_NOT_STORED)) {
        token_entry_add(run.steps[0].bucket, run.token_entry);
    }
    if (status == BUCKET_DONE && run.count > 1) {
        prefetch_derived_rows(&run);
    }
    write_u8(call->reply, (uint8_t)status);
    for (size_t i = 0; i < run.count && (status == BUCKET_DONE || status == BUCKET_REJECTED); i++) {
        write_result(call->reply, &run.steps[i]);
    }
    for (size_t i = 0; i < run.bucket_count; i++) {
        struct bucket *bucket = run.buckets[i];
        const bool stores_time = run.has_changes && bucket->change_us != 0;
        close_bucket(bucket, status == BUCKET_DONE && (buffer_size(&bucket->changes) > 0 || stores_time),
                     &notes->marks);
        notes->expiry_credit += (uint64_t)CREDIT_PER_EXPIRY * bucket->new_expiries;
    }
    if (status == BUCKET_DONE && run.token.size > 0 && !MUTANT(TOKEN_NOT_STORED)) {
        token_store_key(call, token_key_of(&run), run.digest);
    }
}
