#include "front/scheduling/backlog.h"

#include "front/ordering/runs.h"
#include "front/state.h"

enum {
    INPUT_KEPT_BYTES = 1024 * 1024, /* behind commands that wait for the client to read */
    SCARCE_BYTES = 64 * 1024,
    EXPECTED_BYTES = 16 * 1024 * 1024, /* of all that a session has under way */
    FORGETTING_DIVISOR = 16,
    MEMORY_DIVISOR = 8,
};

size_t session_unread(const struct session *session) {
    return buffer_size(&session->output) + session->held_bytes + buffer_size(&session->told);
}

static bool is_scarce(const struct front *front) {
    return front->backlogs.most_bytes != 0 && front->backlogs.bytes > front->backlogs.most_bytes;
}

void backlog_learn(struct session *session, size_t reply_bytes) {
    size_t expected = session->backlog.reply_bytes - session->backlog.reply_bytes / FORGETTING_DIVISOR;
    session->backlog.reply_bytes = reply_bytes > expected ? reply_bytes : expected;
}

bool backlog_allows(const struct front *front, const struct session *session, size_t input_bytes) {
    size_t unread = session_unread(session);
    if (session->in_flight * session->backlog.reply_bytes >= EXPECTED_BYTES) {
        return false;
    }
    if (unread < SCARCE_BYTES) {
        return true;
    }
    if (is_scarce(front)) {
        return false;
    }
    return unread < OUTPUT_PAUSE_BYTES ||
           (input_bytes >= INPUT_KEPT_BYTES && unread < LIMIT_OUTPUT_BYTES - OUTPUT_PAUSE_BYTES);
}

static void count(struct front *front, struct session *session, size_t bytes) {
    front->backlogs.bytes += bytes - session->backlog.counted_bytes;
    session->backlog.counted_bytes = bytes;
}

static size_t session_bytes(const struct session *session) {
    const struct batch *batch = session->batch;
    size_t queued = batch != NULL ? buffer_size(&batch->commands) + buffer_size(&batch->segment.replies) : 0;
    return session_unread(session) + buffer_size(&session->input) + queued + buffer_size(&session->order.run.replies);
}

void backlog_count(struct front *front, struct session *session) {
    count(front, session, session_bytes(session));
}

void backlog_settle(struct front *front, struct session *session) {
    struct backlog *backlog = &session->backlog;
    size_t unread = session_unread(session);
    size_t input = buffer_size(&session->input);
    reservations_settle(front, session);
    bool waits_for_reader = session->has_more && session->in_flight == 0 && !backlog_allows(front, session, input);
    size_t most = is_scarce(front) ? SCARCE_BYTES : waits_for_reader ? INPUT_KEPT_BYTES : RUN_BYTES_MAX;
    if (!waits_for_reader && memory_budget_has_many_senders(front->options.memory)) {
        most = MEMORY_TINY_BYTES;
    }
    backlog->takes_input = session->has_more && input < most;
    backlog->is_stuck = (waits_for_reader && !backlog->takes_input) || unread > LIMIT_OUTPUT_BYTES;
    front->backlogs.has_stuck |= backlog->is_stuck;
}

void backlog_forget(struct front *front, struct session *session) {
    count(front, session, 0);
    reservations_forget(front, session);
}

bool backlogs_need_care(const struct front *front) {
    return front->backlogs.has_stuck || is_scarce(front);
}

bool backlog_is_hopeless(const struct front *front, struct session *session) {
    struct backlog *backlog = &session->backlog;
    size_t unread = session_unread(session);
    if (!backlog->is_stuck || unread != backlog->seen_bytes) {
        backlog->seen_bytes = backlog->is_stuck ? unread : 0;
        backlog->seen_at = front->now;
        return false;
    }
    return front->now.ns - backlog->seen_at.ns > BACKLOG_PATIENCE_MS * NS_PER_MS;
}

static void take_memory_limit(void *context, struct view name, struct view value) {
    struct front *front = context;
    uint64_t limit;
    if (view_equal(name, VIEW("maxmemory")) && view_to_uint64(value, &limit)) {
        front->backlogs.most_bytes = (size_t)(limit / MEMORY_DIVISOR / front->options.shard_count);
    }
}

void backlogs_look_at_limit(struct front *front) {
    if (!front->backlogs.has_asked) {
        front->backlogs.has_asked = true;
        front_list_settings(front, take_memory_limit, front);
    }
}
