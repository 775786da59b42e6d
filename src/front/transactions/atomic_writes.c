#include "front/transactions/atomic_writes.h"

#include "front/key_consistency.h"
#include "front/notifications.h"
#include "front/pending/answer.h"
#include "front/transactions/replies.h"
#include "front/transactions/transaction_plan.h"

/* A command with more keys waits until its session has nothing else in flight, instead of for each key. */
enum { CHECKED_KEYS_MAX = 128 };
/* With more keys, BUSY probably means that the locks do not fit into the coordinators' memory. */
enum { MANY_LOCKS = 1024 };

/* It is kept in the pending command's `extra`. The arguments are in `rest`, sized, as the client named them. */
struct atomic_write {
    enum atomic_write_kind kind;
    enum key_mix key_mix;
    uint8_t database;
    bool is_in_multi;
    bool skips_read; /* fewer than R copies may do */
    uint32_t key_count;
    uint32_t keys_left;
    uint32_t piece_keys; /* of the piece that is in flight, or of the next one */
    size_t piece_end;    /* in `rest` */
    int64_t deleted;
    struct busy_key *busy_keys[]; /* later commands of the session wait for these */
};

static struct atomic_write *write_of(const struct pending *pending) {
    return (struct atomic_write *)(void *)pending->extra.data;
}

static size_t stride_of(enum atomic_write_kind kind) {
    return kind == ATOMIC_MSET ? 2 : 1;
}

/* ---- pieces ---- */

/* A transaction on linearizable keys cannot use keys of another region. A DEL of those runs in parts, and an MSET is
 * refused. */
static bool may_split(const struct atomic_write *write) {
    return !write->is_in_multi &&
           ((write->key_mix & KEYS_LINEARIZABLE) == 0 || (write->key_mix == KEYS_MIXED && write->kind == ATOMIC_DEL));
}

/* Whether a transaction has written nothing because it was too large, so that smaller ones could succeed. */
static bool exceeds_limits(const struct result *result, size_t key_count) {
    if (result->outcome != OUTCOME_REFUSED) {
        return result->outcome == OUTCOME_BUSY && key_count > MANY_LOCKS;
    }
    return reason_is_limit(result->reason);
}

/* Without a read quorum, a key that seems absent may exist at another replica. DEL writes a tombstone only over a
 * value, so the transaction sets the keys first. It then counts them all as deleted, like a DEL of one key. */
static void add_placeholders(struct buffer *entries, const struct view *keys, size_t count, struct arena *arena) {
    struct view *arguments = ARENA_ARRAY(arena, struct view, 1 + 2 * count);
    arguments[0] = VIEW(PLACEHOLDER_MSET);
    for (size_t i = 0; i < count; i++) {
        arguments[1 + 2 * i] = keys[i];
        arguments[2 + 2 * i] = VIEW("");
    }
    batch_add_command(entries, arguments, 1 + 2 * count);
}

/* `arguments` begin with the command's name. */
static struct operation transaction_of(const struct atomic_write *write, const struct view *arguments,
                                       struct arena *arena) {
    const size_t stride = stride_of(write->kind);
    struct view *keys = ARENA_ARRAY(arena, struct view, write->piece_keys);
    struct buffer entries = {0};
    struct buffer encoded = {0};
    for (size_t i = 0; i < write->piece_keys; i++) {
        keys[i] = arguments[1 + i * stride];
    }
    if (write->kind == ATOMIC_DEL && write->skips_read) {
        add_placeholders(&entries, keys, write->piece_keys, arena);
    }
    batch_add_command(&entries, arguments, 1 + write->piece_keys * stride);
    script_message_encode(&encoded, &(struct script_message){.kind = SCRIPT_COMMAND,
                                                             .text = buffer_view(&entries),
                                                             .keys = keys,
                                                             .key_count = write->piece_keys,
                                                             .protocol = 2,
                                                             .database = write->database});
    const struct transaction_plan plan = transaction_plan(&(struct transaction_request){
        .key = arena_copy(arena, database_stored(write->database, keys[0], arena)),
        .payload = arena_copy(arena, buffer_view(&encoded)),
        .is_bulk = true,
        .may_split = may_split(write),
        .spans_slots = true,
        .may_be_throttled = true,
        .may_skip_read = write->skips_read,
    });
    ENSURE(plan.route == TRANSACTION_THROTTLED);
    buffer_release(&entries);
    buffer_release(&encoded);
    return plan.operation;
}

static struct operation plain_write_of(const struct atomic_write *write, const struct view *arguments,
                                       struct arena *arena) {
    bool deletes = write->kind == ATOMIC_DEL;
    return (struct operation){
        .kind = OPERATION_PUT,
        .flags = OPERATION_PLAIN | (deletes ? OPERATION_TOMBSTONE | OPERATION_IF_PRESENT : 0),
        .key = arena_copy(arena, database_stored(write->database, arguments[1], arena)),
        .value = deletes ? (struct view){0} : arena_copy(arena, arguments[2]),
    };
}

static bool next_piece(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    struct atomic_write *write = write_of(pending);
    if (write->keys_left == 0 || pending->tally.failed > 0) {
        for (uint32_t i = 0; i < write->key_count; i++) {
            busy_key_end(&answer->front->busy_keys, write->busy_keys[i], KEY_USE_WRITE);
        }
        return false;
    }
    const size_t count = 1 + write->piece_keys * stride_of(write->kind);
    struct view *arguments = ARENA_ARRAY(answer->arena, struct view, count);
    struct reader reader = reader_of(blob_view(&pending->rest));
    reader.position = pending->rest_position;
    arguments[0] = write->kind == ATOMIC_MSET ? VIEW("mset") : VIEW("del");
    for (size_t i = 1; i < count; i++) {
        arguments[i] = read_sized(&reader);
    }
    write->piece_end = reader.position;
    *ret_operation = write->piece_keys > 1 ? transaction_of(write, arguments, answer->arena)
                                           : plain_write_of(write, arguments, answer->arena);
    return true;
}

/* The last reply of a transaction is that of the command. */
static void count_replies(struct answer *answer, struct atomic_write *write) {
    struct view replies = answer->result->object;
    while (replies.size > 0) {
        struct view reply = replies_take(&replies, 1);
        struct view text = view_slice(reply, 1, reply.size > 3 ? reply.size - 3 : 0);
        int64_t deleted;
        if (reply.data[0] == '-') {
            answer_count_failure(answer, OUTCOME_REFUSED, text);
        } else if (reply.data[0] == ':' && view_to_int64(text, &deleted)) {
            write->deleted += deleted;
        }
    }
}

/* A piece that is too large is halved, and the next one after a success is twice as large. */
static void take_piece(struct answer *answer) {
    struct atomic_write *write = write_of(answer->pending);
    const enum outcome outcome = answer->result->outcome;
    const bool is_transaction = write->piece_keys > 1;
    if (is_transaction && may_split(write) &&
        (exceeds_limits(answer->result, write->piece_keys) || answer->result->reason == REASON_MIXED_KEYS)) {
        write->piece_keys /= 2;
        return;
    }
    if (is_transaction && outcome == OUTCOME_NOQUORUM && !write->skips_read &&
        (write->key_mix & KEYS_LINEARIZABLE) == 0) {
        write->skips_read = true;
        return;
    }
    if (is_transaction && outcome == OUTCOME_DONE) {
        count_replies(answer, write);
    } else {
        write->deleted += outcome == OUTCOME_DONE ? 1 : 0;
    }
    if (answer->pending->tally.failed == 0) {
        answer_count(answer);
    }
    answer->pending->rest_position = write->piece_end;
    write->keys_left -= write->piece_keys;
    write->piece_keys = 2 * write->piece_keys < write->keys_left ? 2 * write->piece_keys : write->keys_left;
}

static void finish_write(struct answer *answer) {
    const struct atomic_write *write = write_of(answer->pending);
    if (!answer_all_good(answer)) {
        return;
    }
    if (write->kind == ATOMIC_MSET) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    } else {
        resp_write_integer(answer->reply, write->deleted);
    }
}

static const struct pending_kind write_kind = {.gather = take_piece,
                                               .next = next_piece,
                                               .finish = finish_write,
                                               .operation.kind = OPERATION_PUT,
                                               .outlives_session = true};

/* ---- beginning ---- */

static bool arguments_fit(struct call *call, size_t stride) {
    for (size_t i = 1; i < call->count; i += stride) {
        if (!call_key_fits(call, call->arguments[i]) ||
            (stride == 2 && !call_value_fits(call, call->arguments[i + 1]))) {
            return false;
        }
    }
    return true;
}

static bool must_wait(struct call *call, size_t stride, uint32_t key_count) {
    const struct shard *core = call->front->port.core;
    if (key_count > CHECKED_KEYS_MAX || (core != NULL && core_queue_is_long(core))) {
        return call_must_wait_alone(call);
    }
    for (size_t i = 1; i < call->count && !call->has_to_wait; i += stride) {
        const struct operation exclusive = {.kind = OPERATION_PUT, .key = call->arguments[i]};
        call->has_to_wait = session_turn(call->front, call->session, &exclusive) != KEY_TURN_NOW;
        call->session->waits_for_key = call->has_to_wait;
    }
    return call->has_to_wait;
}

static bool has_several_keys(const struct call *call, size_t stride) {
    for (size_t i = 1 + stride; i < call->count; i += stride) {
        if (!view_equal(call->arguments[i], call->arguments[1])) {
            return true;
        }
    }
    return false;
}

bool atomic_write_run(struct call *call, enum atomic_write_kind kind) {
    struct front *front = call->front;
    struct session *session = call->session;
    const size_t stride = stride_of(kind);
    if (session->is_on_copies || call->count == 1 + stride) {
        return false;
    }
    /* If all keys are the same, only the last value counts. */
    const size_t first = has_several_keys(call, stride) ? 1 : call->count - stride;
    const uint32_t key_count = (uint32_t)((call->count - first) / stride);
    if (!arguments_fit(call, stride) || must_wait(call, stride, key_count)) {
        return true;
    }
    struct pending *pending = pending_begin(front, session, &write_kind, 0);
    pending->extra = blob_take(&front->blobs, sizeof(struct atomic_write) + key_count * sizeof(struct busy_key *));
    struct atomic_write *write = write_of(pending);
    *write = (struct atomic_write){.kind = kind,
                                   .key_mix = call_key_mix(call),
                                   .database = session->database,
                                   .is_in_multi = session->batch != NULL,
                                   .skips_read = kind == ATOMIC_MSET,
                                   .key_count = key_count,
                                   .keys_left = key_count,
                                   .piece_keys = key_count};
    struct buffer rest = {0};
    for (uint32_t i = 0; i < key_count; i++) {
        const struct view *own = call->arguments + first + i * stride;
        write->busy_keys[i] = busy_key_begin(&front->busy_keys, session->id, hash64(own[0], 0), KEY_USE_WRITE);
        write_sized(&rest, database_strip(own[0]));
        if (kind == ATOMIC_MSET) {
            write_sized(&rest, own[1]);
        }
    }
    pending->rest = blob_copy(&front->blobs, buffer_view(&rest));
    buffer_release(&rest);
    pending_begin_chain(front, pending, call->turn);
    return true;
}
