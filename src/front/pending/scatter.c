#include "front/pending/scatter.h"

#include "base/codec.h"

static struct operation scatter_operation(const struct pending_kind *kind, struct view key, struct view value) {
    struct operation operation = kind->operation;
    operation.kind = operation.kind == OPERATION_READ && value.size > 0 ? OPERATION_QUERY : operation.kind;
    operation.key = key;
    operation.value = value;
    return operation;
}

/* How many operations may be in flight. Each one that reads a key may load a value from disk or fetch it from another
 * node, even if the reply is only a count. The size of the values is unknown at first, so the window starts small and
 * grows only while they turn out to be small. */
static uint32_t scatter_window(const struct pending *pending) {
    enum { FIRST_WINDOW = 16, WINDOW_BYTES = 32 * 1024 * 1024 };
    if (pending->kind->has_values && !operation_is_read(&pending->kind->operation)) {
        return SCATTER_WINDOW;
    }
    size_t by_answers = FIRST_WINDOW * ((size_t)pending->answered + 1);
    size_t by_bytes = WINDOW_BYTES / (pending->largest_result_bytes + 1) + 1;
    size_t window = by_answers < by_bytes ? by_answers : by_bytes;
    return window < SCATTER_WINDOW ? (uint32_t)window : SCATTER_WINDOW;
}

static bool scatter_is_full(const struct pending *pending) {
    return pending->submitted - pending->answered >= scatter_window(pending);
}

/* Operations that are answered at once never fill the window. So a step also begins at most one window of them, and
 * other clients are served before the next. A transaction's commands run on copies and must finish in their step. */
static bool scatter_must_pause(const struct pending *pending, uint32_t submitted_before) {
    const uint32_t begun = pending->submitted - submitted_before;
    const bool has_done_enough =
        begun >= SCATTER_WINDOW || (begun >= SCATTER_STEP_MIN && flow_has_started_enough(&pending->session->flow));
    return (has_done_enough && !pending->session->is_on_copies) || scatter_is_full(pending);
}

bool scatter_has_room(const struct pending *pending) {
    return pending->submitted - pending->answered <= scatter_window(pending) / 2;
}

/* What it gathered is too long for a reply: the error needs no more operations than the one that ends it. */
static void scatter_cut_short(const struct front *front, struct pending *pending) {
    if (pending->gathered_bytes > front->options.reply_bytes || pending->is_cut_short) {
        pending->parts = pending->submitted + 1;
    }
}

static void scatter_keep_rest(struct front *front, struct pending *pending, const struct view *rest, size_t count) {
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        size += VARINT_BYTES_MOST + rest[i].size;
    }
    pending->rest = blob_take(&front->blobs, size);
    uint8_t *to = pending->rest.data;
    for (size_t i = 0; i < count; i++) {
        to = varint_store(to, rest[i].size);
        to = view_store(to, rest[i]);
    }
}

void scatter_begin(struct front *front, struct pending *pending, const struct view *arguments) {
    const struct pending_kind *kind = pending->kind;
    struct session *session = pending->session;
    size_t stride = kind->has_values ? 2 : 1;
    uint32_t parts = pending->parts;
    for (uint32_t part = 0; part < parts; part++) {
        const struct view *own = arguments + part * stride;
        struct operation operation = scatter_operation(kind, own[0], stride == 2 ? own[1] : (struct view){0});
        enum key_turn turn = scatter_must_pause(pending, 0) ? KEY_TURN_LATER : session_turn(front, session, &operation);
        if (turn == KEY_TURN_LATER) {
            scatter_keep_rest(front, pending, own, (parts - part) * stride);
            session->scatter = pending;
            return;
        }
        scatter_cut_short(front, pending);
        parts = pending->parts;
        pending_submit_in_turn(front, pending, part, &operation, turn);
    }
}

void scatter_extend(struct answer *answer, struct view pairs, uint32_t count) {
    const struct front_port *port = &answer->front->port;
    struct pending *pending = answer->pending;
    ENSURE(pending->kind->is_alone && pending->answered == pending->parts && count > 0);
    pending->rest = blob_copy(&answer->front->blobs, pairs);
    pending->rest_position = 0;
    pending->parts += count;
    pending->arena_start = arena_bytes(answer->arena);
    pending->session->scatter = pending;
    pending->session->has_more = !pending->session->is_on_copies;
    if (pending->session->is_on_copies && port->expect != NULL) {
        for (struct reader reader = reader_of(pairs); reader_left(&reader) > 0; (void)read_sized(&reader)) {
            port->expect(port->self, read_sized(&reader));
        }
    }
}

void scatter_continue(struct front *front, struct session *session) {
    struct pending *pending = session->scatter;
    const struct pending_kind *kind = pending->kind;
    /* The pending command may be gone before the port is done with the last operation's views. */
    struct blob rest = pending->rest;
    pending->rest = (struct blob){0};
    struct reader reader = reader_of(blob_view(&rest));
    reader.position = pending->rest_position;
    for (uint32_t submitted_before = pending->submitted; !scatter_must_pause(pending, submitted_before);) {
        size_t position = reader.position;
        uint32_t part = pending->submitted;
        struct view key = read_sized(&reader);
        struct view value = kind->has_values ? read_sized(&reader) : (struct view){0};
        struct operation operation = scatter_operation(kind, key, value);
        ENSURE(!reader.failed);
        enum key_turn turn = session_turn(front, session, &operation);
        if (turn == KEY_TURN_LATER) {
            reader.position = position;
            break;
        }
        scatter_cut_short(front, pending);
        bool is_last = part + 1 == pending->parts;
        session->scatter = is_last ? NULL : pending;
        pending_submit_in_turn(front, pending, part, &operation, turn);
        if (is_last) {
            blob_give(&front->blobs, &rest);
            return;
        }
    }
    pending->rest = rest;
    pending->rest_position = reader.position;
}
