#include "front/monitoring/monitors.h"

#include "front/scripts/reports.h"
#include "front/access/secrets.h"

enum {
    /* The longest values of text are shown whole. What is cut could not be sent to a client that has not read all that
     * came before it. */
    LINE_BYTES_MOST = LIMIT_OUTPUT_BYTES / 2,
    LINE_KEEP_BYTES = 64 * 1024,
};

static_assert(LIMIT_SHARDS <= 64, "a bit for each thread");

/* ---- a line ---- */

/* Six digits behind the dot, of which the clock of a turn tells three. */
static void append_time(struct buffer *line, struct wall_time wall) {
    text_append_fraction(line, wall.ms, 1000);
    buffer_append_view(line, VIEW("000"));
}

static void append_byte(struct buffer *line, uint8_t byte) {
    static const char digits[] = "0123456789abcdef";
    static const char plain[] = "\n\r\t\a\b\"\\";
    static const char letters[] = "nrtab\"\\";
    size_t at = 0;
    while (plain[at] != '\0' && (uint8_t)plain[at] != byte) {
        at++;
    }
    if (plain[at] != '\0') {
        const uint8_t escaped[] = {'\\', (uint8_t)letters[at]};
        buffer_append(line, escaped, sizeof(escaped));
    } else if (byte >= ' ' && byte <= '~') {
        buffer_append_byte(line, byte);
    } else {
        const uint8_t escaped[] = {'\\', 'x', (uint8_t)digits[byte >> 4], (uint8_t)digits[byte & 15]};
        buffer_append(line, escaped, sizeof(escaped));
    }
}

static void append_argument(struct buffer *line, struct view argument) {
    buffer_append_view(line, VIEW(" \""));
    for (size_t i = 0; i < argument.size && buffer_size(line) < LINE_BYTES_MOST; i++) {
        append_byte(line, argument.data[i]);
    }
    buffer_append_byte(line, '"');
}

static void begin_line(struct buffer *line, const struct session *session, const struct turn *turn) {
    buffer_clear(line);
    buffer_append_byte(line, '+');
    append_time(line, turn->wall);
    buffer_append_view(line, VIEW(" ["));
    text_append_number(line, session->database);
    buffer_append_byte(line, ' ');
    buffer_append_view(line, session->is_script ? VIEW("lua") : blob_view(&session->address));
    buffer_append_byte(line, ']');
}

static void end_line(struct buffer *line) {
    buffer_append_view(line, buffer_size(line) < LINE_BYTES_MOST ? VIEW("\r\n") : VIEW(" ...\r\n"));
}

/* ---- who sees it ---- */

void monitors_show_line(struct front *front, struct view line) {
    for (uint64_t left = front->monitoring; left != 0; left &= left - 1) {
        uint32_t thread = (uint32_t)__builtin_ctzll(left);
        if (thread != front->options.shard_index) {
            front->port.show(front->port.self, thread, line);
        } else if (subscriptions_show(front, line) == 0) {
            front->monitoring &= ~(UINT64_C(1) << thread);
        }
    }
}

static void send_line(struct front *front, const struct session *session) {
    if (session->is_script) {
        report_add(front, REPORT_COMMAND, 0, buffer_view(&front->line));
    } else {
        monitors_show_line(front, buffer_view(&front->line));
    }
    buffer_clear(&front->line);
    buffer_shrink(&front->line, LINE_KEEP_BYTES);
}

void monitors_are_at(struct front *front, uint32_t thread) {
    front->monitoring |= thread < LIMIT_SHARDS ? UINT64_C(1) << thread : 0;
}

void front_shown(struct front *front, uint32_t thread, struct view line) {
    if (line.size == 0) {
        front->monitoring &= ~(UINT64_C(1) << thread);
    } else if (subscriptions_show(front, line) == 0) {
        front->port.show(front->port.self, thread, (struct view){0});
    }
}

/* ---- what is shown ---- */

static bool is_named(const struct call *call, struct view name) {
    return call->command->parent == NULL && view_equal(view_of_string(call->command->name), name);
}

void monitors_show(const struct call *call, const struct view *arguments) {
    struct front *front = call->front;
    const struct batch *batch = call->session->batch;
    bool has_begun_batch = batch != NULL && batch->is_running && is_named(call, VIEW("exec"));
    if ((call->command->flags & COMMAND_ADMIN) != 0 || has_begun_batch) {
        return;
    }
    begin_line(&front->line, call->session, call->turn);
    for (size_t i = 0; i < call->count && buffer_size(&front->line) < LINE_BYTES_MOST; i++) {
        append_argument(&front->line, secret_shown(call->command, arguments, i));
    }
    end_line(&front->line);
    send_line(front, call->session);
}

void monitors_show_early(struct call *call) {
    if (call->front->monitoring != 0 && !call->session->is_uncounted) {
        monitors_show(call, call->front->latency.typed);
        call->was_shown = true;
    }
}

void monitors_show_batch(const struct call *exec) {
    struct reader reader = reader_of(buffer_view(&exec->session->batch->commands));
    while (exec->front->monitoring != 0 && reader_left(&reader) > 0) {
        size_t count = (size_t)read_varint(&reader);
        begin_line(&exec->front->line, exec->session, exec->turn);
        for (size_t i = 0; i < count; i++) {
            append_argument(&exec->front->line, read_sized(&reader));
        }
        end_line(&exec->front->line);
        send_line(exec->front, exec->session);
    }
}

void monitors_show_exec(struct front *front, const struct session *session, const struct turn *turn) {
    begin_line(&front->line, session, turn);
    append_argument(&front->line, view_of(session->batch->exec, sizeof(session->batch->exec)));
    end_line(&front->line);
    send_line(front, session);
}
