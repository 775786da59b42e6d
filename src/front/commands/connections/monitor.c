/* MONITOR, as in Redis 7.0: ends with RESET, with QUIT, and with the connection. */
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/threads.h"

static void finish(struct answer *answer) {
    if (answer_all_good(answer)) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    } else {
        subscription_end(answer->front, answer->pending->session, CHANNEL_MONITOR, (struct view){0});
    }
}

static const struct pending_kind monitor_kind = ASKS_THREADS(finish);

void run_monitor(struct call *call) {
    struct buffer *question = &call->front->encoding;
    if (call->session->batch != NULL) {
        call_error(call, VIEW("ERR MONITOR isn't allowed for DENY BLOCKING client"));
        return;
    }
    if (session_monitors(call->session) || call_must_wait_alone(call)) {
        return; /* the second MONITOR of a connection has no reply, in Redis neither */
    }
    /* Before the others are told: whoever gets a line and has no monitor sends word that it wants none. */
    subscription_begin(call->front, call->session, CHANNEL_MONITOR, (struct view){0});
    buffer_clear(question);
    write_u8(question, THREAD_MONITOR);
    write_u8(question, (uint8_t)call->front->options.shard_index);
    call_ask_threads(call, &monitor_kind, buffer_view(question));
}
