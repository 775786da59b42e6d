/* MSETNX reads all its keys, and writes them if none exists. With several keys it runs in a transaction
 * (front/joint.h), so no other writer can come between. With one key it is a single conditional write. */
#include "front/commands/commands.h"

enum msetnx_phase { MSETNX_READING, MSETNX_WRITING, MSETNX_WRITTEN, MSETNX_REFUSED };

/* In `extra`. The keys and values follow it, each sized. */
struct msetnx {
    enum msetnx_phase phase;
    uint32_t write_flags;
    size_t position; /* of the next key */
};

static struct msetnx *msetnx_of(const struct pending *pending) {
    return (struct msetnx *)(void *)pending->extra.data;
}

static void gather_msetnx(struct answer *answer) {
    struct msetnx *msetnx = msetnx_of(answer->pending);
    bool key_exists;
    if (msetnx->phase == MSETNX_READING) {
        key_exists = answer_count_shown(answer) != NULL;
    } else {
        answer_count(answer);
        key_exists = answer->result->outcome == OUTCOME_UNCHANGED;
    }
    if (key_exists || answer->pending->tally.failed > 0) {
        msetnx->phase = MSETNX_REFUSED;
    } else if (msetnx->position == answer->pending->extra.size) {
        msetnx->phase = msetnx->phase == MSETNX_READING ? MSETNX_WRITING : MSETNX_WRITTEN;
        msetnx->position = sizeof(*msetnx);
    }
}

static struct operation next_operation(const struct pending *pending, struct arena *arena) {
    struct msetnx *msetnx = msetnx_of(pending);
    struct reader pairs = reader_of(blob_view(&pending->extra));
    pairs.position = msetnx->position;
    const struct view key = arena_copy(arena, read_sized(&pairs));
    const struct view value = read_sized(&pairs);
    msetnx->position = pairs.position;
    if (msetnx->phase == MSETNX_READING) {
        return (struct operation){.kind = OPERATION_READ, .key = key};
    }
    return (struct operation){
        .kind = OPERATION_PUT, .flags = msetnx->write_flags, .key = key, .value = arena_copy(arena, value)};
}

static bool next_msetnx(struct answer *answer, struct operation *ret_operation) {
    const enum msetnx_phase phase = msetnx_of(answer->pending)->phase;
    if (phase == MSETNX_WRITTEN || phase == MSETNX_REFUSED) {
        return false;
    }
    *ret_operation = next_operation(answer->pending, answer->arena);
    return true;
}

static void finish_msetnx(struct answer *answer) {
    if (answer_all_good(answer)) {
        resp_write_integer(answer->reply, msetnx_of(answer->pending)->phase == MSETNX_WRITTEN ? 1 : 0);
    }
}

static const struct pending_kind msetnx_kind = {
    .gather = gather_msetnx, .next = next_msetnx, .finish = finish_msetnx, .is_alone = true, .outlives_session = true};

void run_msetnx(struct call *call) {
    if (call->count % 2 == 0) {
        call_wrong_arity(call, call->command);
        return;
    }
    for (size_t i = 1; i < call->count; i += 2) {
        if (!call_key_fits(call, call->arguments[i]) || !call_value_fits(call, call->arguments[i + 1])) {
            return;
        }
    }
    if (call_must_wait_alone(call)) {
        return;
    }
    const bool has_one_key = call->count == 3;
    const struct msetnx msetnx = {.phase = has_one_key ? MSETNX_WRITING : MSETNX_READING,
                                  .write_flags = OPERATION_PLAIN | (has_one_key ? OPERATION_IF_ABSENT : 0),
                                  .position = sizeof(msetnx)};
    struct buffer *kept = &call->front->encoding;
    buffer_clear(kept);
    write_bytes(kept, view_of(&msetnx, sizeof(msetnx)));
    for (size_t i = 1; i < call->count; i++) {
        write_sized(kept, call->arguments[i]);
    }
    struct pending *pending = pending_begin(call->front, call->session, &msetnx_kind, 1);
    pending->extra = blob_copy(&call->front->blobs, buffer_view(kept));
    const struct operation first = next_operation(pending, call->turn->arena);
    pending_submit(call->front, pending, 0, &first);
}
