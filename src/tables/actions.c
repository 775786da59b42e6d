/* The program that reads and writes items.
 *
 *     text   = sized token, varint tables, sized schema*, action*
 *     action = varint table, u8 kind, u8 wants, item, condition, update
 *     reply  = u8 status, (u8 verdict, sized problem, old, new, varint size, u8 has outbox, u8 count, varint units*)*
 */
#include "tables/programs.h"

#include "base/mutant.h"
#include "items/evaluate.h"
#include "items/text.h"
#include "version/object_codec.h"
#include "version/shown.h"

enum { WANTS_OLD = 1, WANTS_NEW = 2, TOKEN_LIFE_MS = 10 * 60 * 1000 };

static struct view bucket_key_of(const struct action *action, struct arena *arena) {
    const struct table_index *primary = table_primary(action->table);
    return bucket_key(action->table, primary, bucket_of_item(action->table, primary, action->item), arena);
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

struct operation actions_operation(struct action *const *actions, size_t count, struct view token,
                                   struct arena *arena) {
    struct view *schemas = ARENA_ARRAY(arena, struct view, count);
    struct view *keys = ARENA_ARRAY(arena, struct view, count + 1);
    size_t schema_count = 0;
    size_t key_count = 0;
    size_t schema = 0;
    uint64_t footprint = 0;
    struct buffer encoded = {0};
    for (size_t i = 0; i < count; i++) {
        const struct action *action = actions[i];
        if (i == 0 || action->table != actions[i - 1]->table) {
            schema = add_unless_present(schemas, &schema_count, table_encode_schema(action->table, arena));
        }
        (void)add_unless_present(keys, &key_count, bucket_key_of(action, arena));
        footprint |= item_footprint(action->table, action->item);
        write_varint(&encoded, schema);
        write_u8(&encoded, (uint8_t)action->kind);
        write_u8(&encoded, (uint8_t)((action->wants_old ? WANTS_OLD : 0) | (action->wants_new ? WANTS_NEW : 0)));
        attribute_write(&encoded, action->item);
        expression_write(&encoded, action->condition);
        expression_write(&encoded, action->update);
    }
    if (token.size > 0) {
        keys[key_count++] = token_key(token, arena);
    }
    struct buffer text = {0};
    write_sized(&text, token);
    write_varint(&text, schema_count);
    for (size_t i = 0; i < schema_count; i++) {
        write_sized(&text, schemas[i]);
    }
    write_bytes(&text, buffer_view(&encoded));
    struct operation operation = program_operation(PROGRAM_ACTIONS, buffer_view(&text), keys, key_count, arena);
    operation.footprint = key_count > 1 ? footprint : 0;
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
        result->has_outbox = read_u8(&reader) != 0;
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
};

struct run {
    const struct program_call *call;
    struct view token;
    struct digest digest; /* of the actions */
    struct step *steps;
    size_t count;
    struct bucket **buckets;
    size_t bucket_count;
};

static bool is_series(const struct expression *update) {
    return update == NULL || update->kind == EXPRESSION_SERIES;
}

static bool decode(struct run *run) {
    struct arena *arena = run->call->memory;
    struct reader reader = reader_of(run->call->message->text);
    struct table *tables[ACTIONS_MAX];
    run->token = read_sized(&reader);
    const uint64_t table_count = read_varint(&reader);
    for (uint64_t i = 0; i < table_count; i++) {
        if (i == ACTIONS_MAX || (tables[i] = table_decode(read_sized(&reader), arena)) == NULL) {
            return false;
        }
    }
    run->digest = hash128(view_slice(reader.bytes, reader.position, run->token.size > 0 ? reader_left(&reader) : 0));
    while (reader_left(&reader) > 0) {
        const uint64_t table = read_varint(&reader);
        const uint8_t kind = read_u8(&reader);
        const uint8_t wants = read_u8(&reader);
        if (table >= table_count || kind > ACTION_GET || run->count == ACTIONS_MAX) {
            return false;
        }
        struct action action = {.kind = (enum action_kind)kind,
                                .table = tables[table],
                                .wants_old = (wants & WANTS_OLD) != 0,
                                .wants_new = (wants & WANTS_NEW) != 0};
        action.item = attribute_read(&reader);
        action.condition = expression_read(&reader, arena);
        action.update = expression_read(&reader, arena);
        if (!is_series(action.update) ||
            row_of_item(action.table, table_primary(action.table), action.item, arena).size == 0) {
            return false;
        }
        run->digest.low = hash64(action.table->name, run->digest.low);
        run->steps = arena_grow(arena, run->steps, run->count, sizeof(*run->steps));
        run->steps[run->count++] = (struct step){.action = action, .key = bucket_key_of(&action, arena)};
    }
    return reader_finished(&reader) && run->count > 0;
}

static enum bucket_status check_token(const struct run *run) {
    const struct program_call *call = run->call;
    const struct operation read = {.kind = OPERATION_READ, .key = token_key(run->token, call->memory)};
    const struct view encoded = execution_apply(call->execution, &read).object;
    struct object object;
    const struct value *used = encoded.size > 0 && object_decode(encoded, call->memory, &object)
                                   ? object_shown(&object, call->wall, call->memory)
                                   : NULL;
    if (used == NULL) {
        return BUCKET_DONE;
    }
    struct reader reader = reader_of(used->bytes);
    return digest_equal(read_digest(&reader), run->digest) ? BUCKET_REPEATED : BUCKET_TOKEN_MISMATCH;
}

static void store_token(const struct run *run) {
    const struct program_call *call = run->call;
    struct buffer digest = {0};
    write_digest(&digest, run->digest);
    const struct operation put = {.kind = OPERATION_PUT,
                                  .flags = OPERATION_PLAIN,
                                  .key = token_key(run->token, call->memory),
                                  .value = arena_adopt(call->memory, &digest),
                                  .expires_at_ms = call->wall.ms + TOKEN_LIFE_MS};
    const struct result result = execution_apply(call->execution, &put);
    if (result.outcome != OUTCOME_DONE) {
        (void)execution_refuse(call->execution, result.reason, result.detail);
    }
}

/* Reads the items of all steps that share the bucket of `first`. */
static enum bucket_status open_bucket(struct run *run, struct step *first) {
    struct arena *arena = run->call->memory;
    const size_t left = (size_t)(run->steps + run->count - first);
    struct row_range *ranges = ARENA_ARRAY(arena, struct row_range, left);
    struct row_page *pages = ARENA_ARRAY(arena, struct row_page, left);
    struct bucket *bucket = run->buckets[run->bucket_count++] = ARENA_ARRAY(arena, struct bucket, 1);
    const struct table *table = first->action.table;
    size_t count = 0;
    bool adds = false;
    for (struct step *step = first; step < first + left; step++) {
        if (view_equal(step->key, first->key) && step->action.table == table) {
            step->bucket = bucket;
            ranges[count++] = row_named(row_of_item(table, table_primary(table), step->action.item, arena));
            adds = adds || step->action.kind < ACTION_CHECK;
        }
    }
    const enum bucket_status status = bucket_open(bucket, run->call, table, first->key, ranges, pages, count);
    for (struct step *step = first; step < first + left && status == BUCKET_DONE; step++) {
        if (step->bucket == bucket) {
            step->action.result.old = item_of_row(row_page_value(*pages++));
        }
    }
    return status == BUCKET_DONE && adds && bucket_is_throttled(bucket) ? BUCKET_THROTTLED : status;
}

static struct view updated(struct action *action, struct arena *arena) {
    struct action_result *result = &action->result;
    const char *problem =
        item_update(attribute_exists(result->old) ? result->old : action->item, action->update, arena, &result->new);
    if (problem != NULL) {
        return view_of_string(problem);
    }
    const size_t size = attribute_item_size(result->new);
    return size > ITEM_BYTES_MAX && size != SIZE_MAX ? VIEW(UPDATE_TOO_LARGE)
                                                     : item_problem(action->table, result->new, result->old, arena);
}

static void evaluate(struct action *action, struct arena *arena) {
    struct action_result *result = &action->result;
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
    const struct bucket_state *state = &step->bucket->state;
    write_u8(reply, (uint8_t)action->result.verdict);
    write_sized(reply, action->result.problem);
    attribute_write(reply, action->wants_old ? action->result.old : NO_ATTRIBUTE);
    attribute_write(reply, action->wants_new ? action->result.new : NO_ATTRIBUTE);
    write_varint(reply, action->result.size);
    write_u8(reply, state->outbox_head.sequence < state->outbox_tail.sequence ? 1 : 0);
    write_u8(reply, (uint8_t)action->table->index_count);
    for (uint32_t i = 0; i < action->table->index_count; i++) {
        write_varint(reply, action->result.units[i]);
    }
}

static enum bucket_status decide(struct run *run) {
    enum bucket_status status = run->token.size > 0 ? check_token(run) : BUCKET_DONE;
    bool has_failed = false;
    for (struct step *step = run->steps; step < run->steps + run->count && status == BUCKET_DONE; step++) {
        status = step->bucket == NULL ? open_bucket(run, step) : BUCKET_DONE;
        if (status == BUCKET_DONE) {
            evaluate(&step->action, run->call->memory);
            has_failed = has_failed || step->action.result.verdict != ACTION_SUCCEEDS;
        }
    }
    return status == BUCKET_DONE && has_failed ? BUCKET_REJECTED : status;
}

void actions_run(const struct program_call *call) {
    struct run run = {.call = call};
    if (!decode(&run)) {
        program_refuse_malformed(call);
        return;
    }
    run.buckets = ARENA_ARRAY(call->memory, struct bucket *, run.count);
    const enum bucket_status status = decide(&run);
    write_u8(call->reply, (uint8_t)status);
    for (struct step *step = run.steps; step < run.steps + run.count && status == BUCKET_DONE; step++) {
        struct action_result *result = &step->action.result;
        bucket_change_item(step->bucket, result->old, result->new, false, result->units);
    }
    for (size_t i = 0; i < run.count && (status == BUCKET_DONE || status == BUCKET_REJECTED); i++) {
        write_result(call->reply, &run.steps[i]);
    }
    for (size_t i = 0; i < run.bucket_count; i++) {
        bucket_close(run.buckets[i], status == BUCKET_DONE && buffer_size(&run.buckets[i]->changes) > 0);
    }
    if (status == BUCKET_DONE && run.token.size > 0 && !MUTANT(TOKEN_NOT_STORED)) {
        store_token(&run);
    }
}
