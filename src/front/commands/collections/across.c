/* Commands on several collections, such as SUNION and SUNIONSTORE.
 *
 * Inside a transaction, the core runs the command on the locked keys (types/recipe.h). A STORE command always runs in
 * one (front/transactions/joint.h). Outside, a command only reads: it fetches each key on its own and without a lock,
 * so other clients may write in between, and then computes the reply here. */
#include "front/pending/answer.h"
#include "front/pending/scatter.h"
#include "front/transactions/call_apply.h"
#include "front/commands/commands.h"
#include "front/commands/collections/source_batches.h"
#include "front/scheduling/computations.h"
#include "ring/database.h"
#include "types/element_cost.h"
#include "types/recipe.h"
#include "version/object_codec.h"
#include "wire/limit_errors.h"

/* The start of the pending command's `extra`. The arguments as they were typed follow, and then the stored names of the
 * sources. In the end, the pending command's only piece is the reply. */
struct across {
    uint32_t sources;
    bool has_large_source;
    bool has_all;       /* the reply is being computed, or is ready */
    bool is_in_batches; /* it has the small sources, and is reading the large ones */
    struct source_batches batches;
};

static struct across *across_of(const struct pending *pending) {
    return (struct across *)(void *)pending->extra.data;
}

static void gather_across(struct answer *answer) {
    answer_count(answer);
    if (!across_of(answer->pending)->is_in_batches && answer->result->outcome == OUTCOME_DONE) {
        (void)answer_keep(answer, answer->result->object);
        across_of(answer->pending)->has_large_source |= object_bytes_have_collection(answer->result->object);
    }
}

static bool read_sources(struct answer *answer, uint32_t count, struct object *ret_sources) {
    size_t elements = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct view bytes = blob_view(&pending_part(answer->pending, i)->bytes);
        ret_sources[i] = object_empty();
        if (bytes.size > 0 && !object_decode(bytes, answer->arena, &ret_sources[i])) {
            answer_count_failure(answer, OUTCOME_REFUSED,
                                 VIEW("IOERR the data stored under one of the keys cannot be read"));
            return false;
        }
        elements += ret_sources[i].value_count;
        pace(answer->arena, (size_t)PACE_ELEMENT * ret_sources[i].value_count);
        if (!elements_fit(ELEMENTS_COMBINED, elements, answer->pending->gathered_bytes,
                          answer->front->options.command_bytes)) {
            answer_count_limit(answer, VIEW(LIMIT_ERROR_ELEMENTS));
            return false;
        }
    }
    return true;
}

/* Returns the names of the sources. */
static struct view read_arguments(struct answer *answer, struct type_call *call) {
    struct reader reader = reader_of(blob_view(&answer->pending->extra));
    (void)read_bytes(&reader, sizeof(struct across));
    call->count = (size_t)read_varint(&reader);
    struct view *arguments = ARENA_ARRAY(answer->arena, struct view, call->count);
    for (size_t i = 0; i < call->count; i++) {
        arguments[i] = arena_copy(answer->arena, read_sized(&reader));
    }
    call->arguments = arguments;
    return read_bytes(&reader, reader_left(&reader));
}

/* The call has no reply buffer yet. Returns false after counting a failure. */
static bool prepare_call(struct answer *answer, struct type_call *ret_call, struct view *ret_keys) {
    static const struct object nothing;
    const struct across *across = across_of(answer->pending);
    struct object *sources = ARENA_ARRAY(answer->arena, struct object, across->sources);
    if (!read_sources(answer, across->sources, sources)) {
        return false;
    }
    *ret_call = (struct type_call){
        .object = &nothing,
        .sources = sources,
        .stored_sources =
            across->is_in_batches ? source_batches_reduce(&across->batches, answer, sources, across->sources) : NULL,
        .source_count = across->sources,
        .now = answer->wall,
        .rng = ARENA_ARRAY(answer->arena, struct rng, 1),
        .arena = answer->arena,
        .reply_bytes_max = answer->front->options.reply_bytes,
        .protocol = answer->pending->protocol,
    };
    rng_init(ret_call->rng, answer->wall.ms ^ answer->pending->session_id);
    *ret_keys = read_arguments(answer, ret_call);
    return true;
}

/* Keeps the reply if it is an error, or if the sources are complete. */
static void run_call(struct answer *answer, struct type_call *call) {
    const struct type_command *command = type_command_find(call->arguments[0]);
    struct element_write write;
    struct buffer reply = {0};
    ENSURE(command->use == TYPE_READS);
    call->reply = &reply;
    (void)type_run(call, command, &write);
    call->reply = NULL;
    if (call->has_failed || across_of(answer->pending)->has_all) {
        pending_add_piece(answer->front, answer->pending, buffer_view(&reply));
        answer->front->has_met_limit |= reason_is_limit(call->reason);
    }
    buffer_release(&reply);
}

static void compute_across(struct answer *answer) {
    struct type_call call;
    struct view keys;
    if (prepare_call(answer, &call, &keys)) {
        run_call(answer, &call);
    }
}

/* Returns true if an operation follows. A first run on the headers of the large sources finds any error. */
static bool begin_batches(struct answer *answer, struct operation *ret_operation) {
    struct across *across = across_of(answer->pending);
    struct type_call call;
    struct view keys;
    if (!prepare_call(answer, &call, &keys)) {
        return false;
    }
    run_call(answer, &call);
    across->has_all = call.has_failed;
    across->is_in_batches = !call.has_failed;
    return across->is_in_batches && source_batches_begin(&across->batches, answer, &call, keys, ret_operation);
}

static bool next_across(struct answer *answer, struct operation *ret_operation) {
    enum { ENCODED_ELEMENT_BYTES = 48 };
    struct pending *pending = answer->pending;
    struct across *across = across_of(pending);
    if (pending->answered < across->sources || pending->tally.failed > 0 || across->has_all) {
        return false;
    }
    if (across->is_in_batches ? source_batches_continue(&across->batches, answer, ret_operation)
                              : across->has_large_source && begin_batches(answer, ret_operation)) {
        return true;
    }
    if (across->batches.only_counts) {
        buffer_clear(&answer->front->encoding);
        resp_write_integer(&answer->front->encoding, (int64_t)across->batches.kept_count);
        pending_add_piece(answer->front, pending, buffer_view(&answer->front->encoding));
    } else if (pending->tally.failed == 0 && !across->has_all) {
        across->has_all = true;
        (void)computation_run(answer, across->batches.kept_count + pending->gathered_bytes / ENCODED_ELEMENT_BYTES);
    }
    return false;
}

static void finish_across(struct answer *answer) {
    if (answer_all_good(answer)) {
        struct reader pieces = pending_pieces(answer->pending);
        answer_relay(answer, read_sized(&pieces));
    }
}

static const struct pending_kind across_kind = {
    .gather = gather_across,
    .next = next_across,
    .compute = compute_across,
    .finish = finish_across,
    .operation = {.kind = OPERATION_READ_WHOLE, .read_whole.bytes_max = SOURCE_WHOLE_BYTES_MAX},
    .is_alone = true,
};

/* The arguments are kept with the key names that the client used, because a reply may contain them. */
static struct blob keep_arguments(const struct call *call, const struct view *keys, uint32_t sources) {
    struct buffer *kept = &call->front->encoding;
    struct across across = {.sources = sources};
    size_t key = command_next_key(call->command, call->arguments, call->count, 0);
    buffer_clear(kept);
    write_bytes(kept, view_of(&across, sizeof(across)));
    write_varint(kept, call->count);
    for (size_t i = 0; i < call->count; i++) {
        bool is_key = i == key;
        struct view argument = i == 0 ? view_of_string(call->command->name) : call->arguments[i];
        write_sized(kept, is_key && call->session->database != 0 ? database_strip(argument) : argument);
        key = is_key ? command_next_key(call->command, call->arguments, call->count, key) : key;
    }
    for (uint32_t i = 0; i < sources; i++) {
        write_sized(kept, keys[i]);
    }
    return blob_copy(&call->front->blobs, buffer_view(kept));
}

/* The number of keys is invalid. The command's handler writes the error. */
static void run_without_keys(struct call *call, const struct type_command *command) {
    const struct object nothing = object_empty();
    struct element_write write;
    struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    memcpy(arguments, call->arguments, call->count * sizeof(*arguments));
    arguments[0] = view_of_string(call->command->name); /* errors name the command in lower case */
    struct type_call alone = {
        .arguments = arguments,
        .count = call->count,
        .object = &nothing,
        .now = call->turn->wall,
        .arena = call->turn->arena,
        .reply = call->reply,
        .protocol = call_protocol(call),
    };
    (void)type_run(&alone, command, &write);
    call->front->statistics.errors += alone.has_failed ? 1 : 0;
}

/* A transaction has all the keys, and reads only as much of them as the command needs. `keys` begins with the target,
 * if there is one. */
static void run_on_copies(struct call *call, const struct view *keys, uint32_t count, uint32_t targets) {
    struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    struct buffer *encoded = &call->front->encoding;
    memcpy(arguments, call->arguments, call->count * sizeof(*arguments));
    arguments[0] = view_of_string(call->command->name);
    buffer_clear(encoded);
    recipe_encode(encoded, &(struct recipe){.kind = RECIPE_COMMAND,
                                            .sources = keys + targets,
                                            .source_count = count - targets,
                                            .arguments = arguments,
                                            .argument_count = call->count,
                                            .protocol = call_protocol(call)});
    const struct operation operation = {
        .kind = targets > 0 ? OPERATION_STORE : OPERATION_COMBINE, .key = keys[0], .value = buffer_view(encoded)};
    const struct result result = call_apply(call, &operation);
    if (call_check_reply(call, &result)) {
        resp_write_raw(call->reply, result.object);
    }
}

void run_on_types(struct call *call) {
    const struct type_command *command = type_command_find(view_of_string(call->command->name));
    struct view *keys = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    uint32_t count = 0;
    ENSURE(command != NULL);
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        if (!call_key_fits(call, call->arguments[key])) {
            return;
        }
        keys[count++] = call->arguments[key];
    }
    uint32_t targets = command->use != TYPE_READS ? 1 : 0;
    if (count <= targets) {
        run_without_keys(call, command);
        return;
    }
    if (call->session->is_on_copies) {
        run_on_copies(call, keys, count, targets);
        return;
    }
    ENSURE(targets == 0);
    if (call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(call->front, call->session, &across_kind, count);
    pending->extra = keep_arguments(call, keys, count);
    pending_gather_parts(call->front, pending, count);
    scatter_begin(call->front, pending, keys);
}
