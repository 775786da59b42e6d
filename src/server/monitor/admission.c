#include "server/monitor/admission.h"

#include "wire/resp/resp_writer.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <sys/socket.h>
#include <unistd.h>

/* The reply to a query has a line each for its array, its status, the size of its JSON and that JSON. */
enum { QUERY_LINES = 4, REPLIES_MOST = 3 + QUERY_LINES };

/* A section that there is not, and none of the entries: only whether it is allowed matters. */
static bool ask(const struct admission *admission, const struct admission_login *login, struct table_query query) {
    struct buffer text = {0};
    if (login->is_given) {
        resp_write_command(
            &text, (struct view[]){VIEW("AUTH"), login->user.size > 0 ? login->user : VIEW("default"), login->password},
            3);
    }
    resp_write_command(&text, (struct view[]){VIEW("INFO"), VIEW("nothing")}, 2);
    resp_write_command(&text, (struct view[]){VIEW("SLOWLOG"), VIEW("GET"), VIEW("0")}, 3);
    if (admission->has_query) {
        resp_write_command(&text, (struct view[]){VIEW("GRAMME.DYNAMODB"), query.operation, query.json}, 3);
    }
    struct view bytes = buffer_view(&text);
    bool is_sent = send(admission->descriptor, bytes.data, bytes.size, MSG_NOSIGNAL) == (ssize_t)bytes.size;
    OPENSSL_cleanse(text.data, text.capacity);
    buffer_release(&text);
    return is_sent;
}

bool admission_begin(struct admission *admission, struct node *node, const struct arrival *visitor, struct view names,
                     const struct admission_login *login, struct table_query query) {
    struct loop *loops = atomic_load(&node->loops);
    int ends[2];
    if (loops == NULL || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
        return false;
    }
    struct arrival *arrival = arrival_new(ends[1], false);
    arrival->is_by_http = true;
    memcpy(arrival->address, visitor->address, sizeof(arrival->address));
    memcpy(arrival->local_address, visitor->local_address, sizeof(arrival->local_address));
    buffer_append_view(&arrival->names, names);
    admission->descriptor = ends[0];
    admission->has_login = login->is_given;
    admission->has_query = query.operation.size > 0;
    admission->answer = (struct buffer){0};
    bool is_asked = ask(admission, login, query);
    atomic_fetch_add(&node->clients, 1);
    loop_hand_over(&loops[0], arrival);
    if (!is_asked) {
        admission_end(admission);
    }
    return is_asked;
}

void admission_end(struct admission *admission) {
    if (admission->descriptor >= 0) {
        (void)close(admission->descriptor);
        buffer_release(&admission->answer);
        admission->descriptor = -1;
    }
}

/* The first line of each reply: none of those that are not errors has another, but an empty one. */
static size_t read_replies(struct view text, struct view replies[REPLIES_MOST]) {
    size_t count = 0;
    size_t end;
    while (count < REPLIES_MOST && (end = view_find(text, '\n')) < text.size) {
        if (end > 1) {
            replies[count++] = view_slice(text, 0, end);
        }
        text = view_slice(text, end + 1, text.size - end - 1);
    }
    return count;
}

static enum admission_outcome judge(const struct admission *admission, const struct view *replies,
                                    enum slow_detail *ret_slow_detail) {
    struct view of_info = replies[admission->has_login ? 1 : 0];
    bool is_wrong = admission->has_login && replies[0].data[0] == '-';
    uint8_t of_slow_log = replies[admission->has_login ? 2 : 1].data[0];
    *ret_slow_detail = of_slow_log == '*' ? SLOW_ARGUMENTS : of_slow_log == ':' ? SLOW_NAMES : SLOW_HIDDEN;
    if (view_starts_with(replies[0], VIEW("-LOADING"))) {
        return ADMISSION_USERS_UNKNOWN;
    }
    if (is_wrong || view_starts_with(of_info, VIEW("-NOAUTH"))) {
        return ADMISSION_NEEDS_LOGIN;
    }
    if (view_starts_with(of_info, VIEW("-NOPERM")) && !admission->has_login) {
        return ADMISSION_NEEDS_LOGIN; /* as somebody else he may */
    }
    return of_info.data[0] == '$' ? ADMISSION_GRANTED : ADMISSION_REFUSED;
}

/* The lines end with a carriage return. Returns false if the reply is not complete yet. */
static bool take_table_reply(struct admission *admission, const struct view *lines, size_t count) {
    int64_t status = 0;
    if (count > 0 && lines[0].data[0] == '-') {
        admission->table_status = view_starts_with(lines[0], VIEW("-NOPERM")) ? 403 : 503;
        admission->table_json = VIEW("{}");
        return true;
    }
    if (count < QUERY_LINES || !view_to_int64(view_slice(lines[1], 1, lines[1].size - 2), &status)) {
        return false;
    }
    admission->table_json = view_slice(lines[3], 0, lines[3].size - 1);
    admission->table_status = status == 200 || status == 400 ? (int)status : 503;
    return true;
}

enum admission_outcome admission_read(struct admission *admission, enum slow_detail *ret_slow_detail) {
    struct view replies[REPLIES_MOST];
    size_t limit = admission->has_query ? TABLE_REPLY_BYTES_MAX : ADMISSION_ANSWER_BYTES_MOST;
    size_t room = limit - buffer_size(&admission->answer);
    ssize_t count = recv(admission->descriptor, buffer_reserve(&admission->answer, room + 1), room, 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
        return ADMISSION_WAITS;
    }
    buffer_commit(&admission->answer, count > 0 ? (size_t)count : 0);
    size_t wanted = admission->has_login ? 3 : 2;
    size_t found = read_replies(buffer_view(&admission->answer), replies);
    if (found >= wanted) {
        enum admission_outcome outcome = judge(admission, replies, ret_slow_detail);
        if (outcome != ADMISSION_GRANTED || !admission->has_query ||
            take_table_reply(admission, replies + wanted, found - wanted)) {
            return outcome;
        }
    }
    /* Strangers from other machines are told why, and sent away at once. */
    bool is_denied = found > 0 && view_starts_with(replies[found - 1], VIEW("-DENIED"));
    return is_denied ? ADMISSION_REFUSED : count <= 0 ? ADMISSION_FAILED : ADMISSION_WAITS;
}
