/* WATCH: EXEC runs only if the keys are as they were. What they hold is read here, and once more where they are held.
 */
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/pending/scatter.h"
#include "front/transactions/watched.h"
#include "version/object_codec.h"
#include "orset/print.h"

static void gather_watch(struct answer *answer) {
    struct object object = object_empty();
    struct view bytes = answer->result->object;
    answer_count(answer);
    if (bytes.size > 0 && !object_decode(bytes, answer->arena, &object)) {
        answer_count_failure(answer, OUTCOME_REFUSED, VIEW("IOERR the data stored under this key cannot be read"));
        return;
    }
    struct watched_key watched = {.print = object_exact_print(&object, answer->wall)};
    if (watched.print != 0 && object.collection != NULL &&
        object.collection->field_expiries.last.ms > answer->wall.ms) {
        /* No field expires before the next expiry, so EXEC need not ask what was reclaimed until then. */
        struct reader context = reader_of(answer->result->context);
        const uint64_t next_ms = read_u64(&context);
        watched.since_ms = next_ms != 0 ? next_ms - 1 : answer->wall.ms;
        watched.first_expiry_ms = object.collection->field_expiries.first.ms;
    }
    if (watched.print == 0) {
        watched.changed_from = object_last_write(&object).value + 1;
        watched.absent_since = answer->result->absent_since;
    }
    (void)answer_keep(answer, view_of(&watched, sizeof(watched)));
}

static void finish_watch(struct answer *answer) {
    struct pending *pending = answer->pending;
    struct reader keys = reader_of(blob_view(&pending->extra));
    if (!answer_all_good(answer)) {
        return;
    }
    struct watched_key *watched = ARENA_ARRAY(answer->arena, struct watched_key, pending->parts);
    for (uint32_t i = 0; i < pending->parts; i++) {
        memcpy(&watched[i], pending_part(pending, i)->bytes.data, sizeof(watched[i]));
        watched[i].key = read_sized(&keys);
        if (watched[i].print == 0) {
            watched_keep_tombstones(answer->front, pending->session);
        }
    }
    watched_add(pending->session, watched, pending->parts, answer->arena);
    resp_write_raw(answer->reply, VIEW("+OK\r\n"));
}

static const struct pending_kind watch_kind = {
    .gather = gather_watch,
    .finish = finish_watch,
    .operation = {.kind = OPERATION_READ, .flags = OPERATION_AT_FIRST, .read.is_watch = true},
    .is_alone = true,
};

void run_watch(struct call *call) {
    struct front *front = call->front;
    if (call->session->batch != NULL) {
        call_error(call, VIEW("ERR WATCH inside MULTI is not allowed"));
        return;
    }
    buffer_clear(&front->encoding);
    for (size_t i = 1; i < call->count; i++) {
        if (!call_key_fits(call, call->arguments[i])) {
            return;
        }
        write_sized(&front->encoding, call->arguments[i]);
    }
    if (call_must_wait_alone(call)) {
        return;
    }
    uint32_t parts = (uint32_t)(call->count - 1);
    struct pending *pending = pending_begin(front, call->session, &watch_kind, parts);
    pending->extra = blob_copy(&front->blobs, buffer_view(&front->encoding));
    pending_gather_parts(front, pending, parts);
    scatter_begin(front, pending, call->arguments + 1);
}

void run_unwatch(struct call *call) {
    watched_clear(call->session);
    call_ok(call);
}
