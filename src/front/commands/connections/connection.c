/* Commands about the connection itself, as in Redis 7.0. AUTH and HELLO are in login.c. */
#include "front/access/users.h"
#include "front/transactions/watched.h"
#include "front/commands/commands.h"
#include "front/tracking/accesses.h"
#include "front/tracking/cache_clients.h"
#include "ring/database.h"

/* A BCAST client first gets the invalidations of all writes that this node has heard of. */
void run_ping(struct call *call) {
    if (session_tracking_mode(call->session) == TRACK_BCAST && call_must_sync(call)) {
        return;
    }
    bool listens = listening_count(&call->session->listening) > 0;
    if (call->count > 2) {
        call_wrong_arity(call, call->command);
    } else if (listens && call_protocol(call) == 2) {
        resp_write_array(call->reply, 2); /* so that it looks like what comes by channels */
        resp_write_bulk(call->reply, VIEW("pong"));
        resp_write_bulk(call->reply, call->count == 2 ? call->arguments[1] : (struct view){0});
    } else if (call->count == 2) {
        resp_write_bulk(call->reply, call->arguments[1]);
    } else {
        resp_write_raw(call->reply, VIEW("+PONG\r\n"));
    }
}

void run_echo(struct call *call) {
    resp_write_bulk(call->reply, call->arguments[1]);
}

void run_quit(struct call *call) {
    call_ok(call);
    call->session->is_closing = true;
}

void run_reset(struct call *call) {
    session_end_batch(call->front, call->session);
    watched_clear(call->session);
    subscriptions_end_all(call->front, call->session);
    cache_client_turn_off(call->front, call->session);
    session_keep(call->front, &call->session->name, (struct view){0});
    call->session->protocol = 2;
    call->session->database = 0;
    call->session->never_evict = false;
    call->session->never_touch = false;
    call->session->reads_stale = false;
    call->session->replies = REPLIES_ON;
    session_begin_as_default(call->front, call->session);
    resp_write_raw(call->reply, VIEW("+RESET\r\n"));
}

void run_readonly(struct call *call) {
    call->session->reads_stale = true;
    call_ok(call);
}

void run_readwrite(struct call *call) {
    call->session->reads_stale = false;
    call_ok(call);
}

void run_nothing(struct call *call) {
    call_ok(call);
}

bool session_may_select(struct call *call, int64_t database) {
    if (database < INT32_MIN || database > INT32_MAX) {
        call_error(call, VIEW("ERR value is out of range, value must between -2147483648 and 2147483647"));
    } else if (database < 0 || database >= DATABASE_COUNT) {
        call_error(call, VIEW("ERR DB index is out of range"));
    } else if (database != 0 && call->session->redirects) {
        call_error(call, VIEW("ERR SELECT is not allowed in cluster mode"));
    } else {
        return true;
    }
    return false;
}

void run_select(struct call *call) {
    int64_t database;
    if (call_integer(call, 1, &database) && session_may_select(call, database)) {
        call->session->database = (uint8_t)database;
        call_ok(call);
    }
}
