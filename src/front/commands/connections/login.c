/* AUTH and HELLO: a connection becomes a user, and chooses the protocol. */
#include "base/redis_version.h"
#include "front/access/audit.h"
#include "front/commands/commands.h"
#include "front/access/denials.h"
#include "front/access/passwords.h"
#include "front/access/secrets.h"
#include "front/threads.h"
#include "front/access/users.h"

/* ---- passwords ---- */

/* The user as the table has him now; off when there is none. To be released. */
static struct user read_user(const struct front *front, struct view name) {
    struct user user;
    struct user_line line;
    user_init(&user);
    if (users_find(buffer_view(&front->users), name, &line)) {
        (void)user_read(&user, line.rules);
    }
    return user;
}

static bool is_let_in(const struct user *user, const struct password_answer *answer) {
    return user->is_on && answer->is_known && words_have(buffer_view(&user->passwords), answer->word);
}

/* False, with an error written, unless the command has to wait for the answer. Who is unknown or off is asked about as
 * well, since that takes as long. */
static bool log_in(struct call *call, struct view name, struct view password) {
    struct front *front = call->front;
    struct user user = read_user(front, name);
    struct password_answer answer = {0};
    if (user.is_on && user.needs_no_password) {
        user_release(&user);
        session_become(front, call->session, name, (struct view){0});
        return true;
    }
    const struct password_question question = {
        .user = name,
        .password = password,
        .words = user.is_on ? buffer_view(&user.passwords) : (struct view){0},
    };
    bool is_answered = passwords_ask(call, &question, 1, &answer);
    bool is_in = is_answered && is_let_in(&user, &answer);
    user_release(&user);
    if (is_in) {
        session_become(front, call->session, name, answer.word);
    } else if (is_answered) {
        /* A name that no user has may be the password, in the wrong place. */
        const bool is_user = users_find(buffer_view(&front->users), name, &(struct user_line){0});
        denials_add_password(front, call->session, call->turn->wall, call->arguments[0],
                             is_user ? name : VIEW(SECRET_REDACTED));
        audit_failed_login(call, name);
        call_error(call, VIEW("WRONGPASS invalid username-password pair or user is disabled."));
    }
    return is_in;
}

static bool default_needs_no_password(const struct front *front) {
    return front->rights_of_default->user.needs_no_password;
}

/* AUTH [user] password */
void run_auth(struct call *call) {
    if (call->count > 3) {
        call_syntax_error(call);
    } else if (call->count == 2 && default_needs_no_password(call->front)) {
        call_error(call,
                   VIEW("ERR AUTH <password> called without any password configured for the default user. Are you "
                        "sure your configuration is correct?"));
    } else if (log_in(call, call->count == 2 ? VIEW("default") : call->arguments[1],
                      call->arguments[call->count - 1])) {
        call_ok(call);
    }
}

/* ---- HELLO ---- */

static void hello_reply(struct call *call) {
    struct buffer *reply = call->reply;
    int protocol = call_protocol(call);
    const struct view zone = front_zone(call->front);
    resp_write_map(reply, zone.size > 0 ? 8 : 7, protocol);
    resp_write_text_field(reply, VIEW("server"), VIEW("redis"));
    resp_write_text_field(reply, VIEW("version"), VIEW(REDIS_VERSION));
    resp_write_bulk(reply, VIEW("proto"));
    resp_write_integer(reply, protocol);
    resp_write_count_field(reply, VIEW("id"), call->session->id);
    resp_write_text_field(reply, VIEW("mode"),
                          call_redis_mode(call) != REDIS_MODE_CLUSTER ? VIEW("standalone") : VIEW("cluster"));
    resp_write_text_field(reply, VIEW("role"), VIEW("master"));
    resp_write_bulk(reply, VIEW("modules"));
    resp_write_array(reply, 0);
    if (zone.size > 0) {
        resp_write_text_field(reply, VIEW("availability_zone"), zone);
    }
}

/* AUTH and SETNAME, in any order. */
static bool hello_options(struct call *call) {
    for (size_t i = 2; i < call->count; i++) {
        size_t behind = call->count - 1 - i;
        if (behind >= 2 && call_is(call, i, VIEW("auth"))) {
            if (!log_in(call, call->arguments[i + 1], call->arguments[i + 2])) {
                return false;
            }
            i += 2;
        } else if (behind >= 1 && call_is(call, i, VIEW("setname"))) {
            if (!client_set_name(call, call->arguments[i + 1])) {
                return false;
            }
            i += 1;
        } else {
            CALL_ERROR_OF(call, VIEW("ERR Syntax error in HELLO option '"),
                          secret_shown(call->command, call->arguments, i), VIEW("'"));
            return false;
        }
    }
    return true;
}

void run_hello(struct call *call) {
    int64_t protocol = call_protocol(call);
    if (call->count >= 2) {
        if (!view_to_int64(call->arguments[1], &protocol)) {
            call_error(call, VIEW("ERR Protocol version is not an integer or out of range"));
            return;
        }
        if (protocol < 2 || protocol > 3) {
            call_error(call, VIEW("NOPROTO unsupported protocol version"));
            return;
        }
    }
    if (!hello_options(call)) {
        return;
    }
    if (call->session->user == NULL) {
        call_error(call, VIEW("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
                              "AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
                              "protocol version at the same time"));
        return;
    }
    call->session->protocol = (int)protocol;
    hello_reply(call);
}
