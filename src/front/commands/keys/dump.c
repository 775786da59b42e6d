/* DUMP and RESTORE: values in the form in which Redis' own tools carry them from server to server
 * (types/redis_payload.h). GRAMME.RESTORE is another thing: it merges what a backup has of a key. */
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/transactions/transaction_plan.h"
#include "types/fill.h"
#include "types/recipe.h"
#include "types/redis_payload.h"
#include "wire/limit_errors.h"
#include "front/transactions/joint.h"
#include "front/key_consistency.h"

static void finish_dump(struct answer *answer) {
    struct view reply = answer->result->object;
    if (answer_is_good(answer)) {
        answer_count_hit(answer, !view_starts_with(reply, VIEW("$-1")) && !view_starts_with(reply, VIEW("_")));
        answer_relay(answer, reply);
    }
}

static const struct pending_kind dump_kind = {.finish = finish_dump};

void read_whole_value(struct call *call, const struct pending_kind *kind, struct view key, struct view command) {
    struct buffer *encoded = &call->front->encoding;
    buffer_clear(encoded);
    type_arguments_encode(encoded, (struct view[]){command, key}, 2, call_protocol(call));
    call_submit(call, kind, 0, &(struct operation){.kind = OPERATION_QUERY, .key = key, .value = buffer_view(encoded)});
}

void run_dump(struct call *call) {
    read_whole_value(call, &dump_kind, call->arguments[1], VIEW("gramme.dump"));
}

/* ---- RESTORE ---- */

/* What a write is told as. */
enum restore_kind { RESTORE_REPLACES, RESTORE_NEW, RESTORE_COLLECTION };

static const char occupied[] = "BUSYKEY Target key name already exists.";

/* The command that fills a collection tells 1, 0 of a key that is there, or an error; the write of a string nothing. */
static void finish_restore(struct answer *answer) {
    struct view told = answer->result->object;
    if (!answer_is_good(answer)) {
        return;
    }
    bool is_left_alone = answer->result->outcome == OUTCOME_UNCHANGED || view_equal(told, VIEW(":0\r\n"));
    if (answer->pending->option == RESTORE_COLLECTION && told.size > 0 && told.data[0] == '-') {
        answer_relay(answer, told);
    } else if (is_left_alone && answer->pending->option != RESTORE_REPLACES) {
        answer_error(answer, view_of_string(occupied));
    } else {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    }
}

/* Redis looks at the key before the time and the payload: only where there is none it says what is wrong with these,
 * or, of what has expired already, OK. */
static void finish_restore_nothing(struct answer *answer) {
    const struct value *value;
    struct view problem = blob_view(&answer->pending->extra);
    if (!answer_is_good(answer) || !answer_shown(answer, &value)) {
        return;
    }
    if (value != NULL) {
        answer->front->has_met_limit = false; /* the payload does not matter */
        answer_error(answer, view_of_string(occupied));
    } else if (problem.size > 0) {
        answer_error(answer, problem);
    } else {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    }
}

static const struct pending_kind restore_kind = {.finish = finish_restore};
static const struct pending_kind restore_in_steps_kind = {.finish = finish_restore, .is_alone = true};
static const struct pending_kind restore_nothing_kind = {.finish = finish_restore_nothing};

struct restore_options {
    bool replaces;
    bool is_absolute;
    int64_t idle_seconds;
    int64_t frequency;
};

/* IDLETIME and FREQ are read and forgotten: reads leave no trace on a key. */
static bool read_restore_options(struct call *call, struct restore_options *options) {
    for (size_t i = 4; i < call->count; i++) {
        bool has_value = i + 1 < call->count;
        if (call_is(call, i, VIEW("replace"))) {
            options->replaces = true;
        } else if (call_is(call, i, VIEW("absttl"))) {
            options->is_absolute = true;
        } else if (call_is(call, i, VIEW("idletime")) && has_value && options->frequency == -1) {
            if (!call_integer(call, ++i, &options->idle_seconds)) {
                return false;
            }
            if (options->idle_seconds < 0) {
                call_error(call, VIEW("ERR Invalid IDLETIME value, must be >= 0"));
                return false;
            }
        } else if (call_is(call, i, VIEW("freq")) && has_value && options->idle_seconds == -1) {
            if (!call_integer(call, ++i, &options->frequency)) {
                return false;
            }
            if (options->frequency < 0 || options->frequency > UINT8_MAX) {
                call_error(call, VIEW("ERR Invalid FREQ value, must be >= 0 and <= 255"));
                return false;
            }
        } else {
            call_syntax_error(call);
            return false;
        }
    }
    return true;
}

struct restored {
    struct redis_value value;
    uint64_t expires_at_ms;
};

/* A large collection is written by a transaction, which can take several steps. */
static bool uses_recipe(const struct collection *collection) {
    enum { ONE_WRITE_ELEMENTS_MAX = 4096, ONE_WRITE_BYTES_MAX = LIMIT_VALUE_BYTES - 1024 };
    return collection->count > ONE_WRITE_ELEMENTS_MAX || collection_bytes(collection) > ONE_WRITE_BYTES_MAX;
}

/* NULL, or what is wrong. */
static const char *read_restored(const struct call *call, bool is_absolute, struct restored *ret) {
    int64_t time;
    struct rng rng;
    if (!view_to_int64(call->arguments[2], &time)) {
        return "ERR value is not an integer or out of range";
    }
    if (time < 0) {
        return "ERR Invalid TTL value, must be >= 0";
    }
    bool is_relative = time > 0 && !is_absolute;
    rng_init(&rng, call->turn->wall.ms ^ call->session->id);
    ret->expires_at_ms = (uint64_t)time + (is_relative ? call->turn->wall.ms : 0);
    const struct payload_context context = {
        .now = call->turn->wall,
        .rng = &rng,
        .arena = call->turn->arena,
        .command_bytes = call->front->options.command_bytes,
    };
    const char *problem = redis_payload_read(call->arguments[3], &context, &ret->value);
    bool is_too_large = problem == NULL && ret->value.collection != NULL && !uses_recipe(ret->value.collection) &&
                        !type_fill_fits(ret->value.collection, call->front->options.command_bytes);
    call->front->has_met_limit |= is_too_large || ret->value.exceeds_limit;
    return is_too_large ? LIMIT_ERROR_ELEMENTS : problem;
}

static struct operation recipe_of(const struct call *call, const struct restored *restored, bool replaces) {
    struct buffer *encoded = &call->front->encoding;
    struct buffer elements = {0};
    recipe_list_elements(restored->value.collection, &elements);
    buffer_clear(encoded);
    recipe_encode(encoded, &(struct recipe){.kind = RECIPE_ELEMENTS,
                                            .expires_at_ms = restored->expires_at_ms,
                                            .element_kind = restored->value.collection->kind,
                                            .elements = buffer_view(&elements)});
    buffer_release(&elements);
    if (call->session->is_on_copies) {
        return (struct operation){
            .kind = OPERATION_STORE,
            .flags = replaces ? 0 : OPERATION_IF_ABSENT,
            .key = call->arguments[1],
            .value = buffer_view(encoded),
        };
    }
    const struct transaction_request request = {.key = call->arguments[1],
                                                .payload = buffer_view(encoded),
                                                .is_recipe = true,
                                                .if_absent = !replaces,
                                                .must_run_locally = true};
    return transaction_plan(&request).operation;
}

/* The write of a collection is a command that fills the key; it looks itself whether there is one. */
static struct operation write_of(const struct call *call, const struct restored *restored, bool replaces) {
    struct buffer *encoded = &call->front->encoding;
    struct element_write write;
    if (restored->value.collection == NULL) {
        return (struct operation){
            .kind = OPERATION_PUT,
            .flags = OPERATION_PLAIN | (replaces ? 0 : OPERATION_IF_ABSENT),
            .key = call->arguments[1],
            .value = restored->value.string,
            .expires_at_ms = restored->expires_at_ms,
        };
    }
    if (uses_recipe(restored->value.collection)) {
        return recipe_of(call, restored, replaces);
    }
    (void)collection_changes(restored->value.collection, &write);
    buffer_clear(encoded);
    type_fill_encode(encoded, &write, restored->expires_at_ms, !replaces);
    return (struct operation){
        .kind = OPERATION_UPDATE,
        .key = call->arguments[1],
        .value = buffer_view(encoded),
    };
}

/* A relative TTL of a linearizable key counts from its leader's time, so the whole command runs there if it can. */
static bool needs_leaders_time(const struct call *call, const struct restore_options *options,
                               const struct restored *restored) {
    const struct collection *collection = restored->value.collection;
    return restored->expires_at_ms != 0 && !options->is_absolute && call_needs_leader(call) &&
           call->arguments[3].size < LIMIT_VALUE_BYTES / 2 && (collection == NULL || !uses_recipe(collection));
}

/* RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency] */
void run_restore(struct call *call) {
    struct restore_options options = {.idle_seconds = -1, .frequency = -1};
    struct restored restored = {0};
    if (!read_restore_options(call, &options)) {
        return;
    }
    const char *problem = read_restored(call, options.is_absolute, &restored);
    bool has_expired = restored.expires_at_ms != 0 && restored.expires_at_ms <= call->turn->wall.ms;
    struct operation operation;
    if (problem != NULL && options.replaces) {
        call_error(call, view_of_string(problem));
        return;
    }
    if (!options.replaces && (problem != NULL || has_expired)) {
        call_submit_with(call, &restore_nothing_kind, view_of_string(problem == NULL ? "" : problem),
                         &(struct operation){.kind = OPERATION_READ, .key = call->arguments[1]});
        return;
    }
    if (needs_leaders_time(call, &options, &restored)) {
        joint_run_on_key(call);
        return;
    }
    enum restore_kind kind = options.replaces ? RESTORE_REPLACES : RESTORE_NEW;
    if (has_expired) {
        operation = (struct operation){
            .kind = OPERATION_PUT,
            .flags = OPERATION_PLAIN | OPERATION_TOMBSTONE | OPERATION_IF_PRESENT,
            .key = call->arguments[1],
        };
    } else {
        operation = write_of(call, &restored, options.replaces);
        kind = restored.value.collection != NULL ? RESTORE_COLLECTION : kind;
    }
    if (!operation_is(&operation, TRAIT_RECIPE) || call->session->is_on_copies) {
        call_submit(call, &restore_kind, kind, &operation);
    } else if (!call_must_wait_alone(call)) {
        call_submit(call, &restore_in_steps_kind, kind, &operation);
    }
}
