/* The commands behind `gramme backup` and `gramme restore`. */
#include "front/commands/commands.h"
#include "ring/database.h"
#include "ring/page.h"
#include "wire/message.h"

enum { PATH_BYTES_MOST = 1024 };

/* ---- GRAMME.BACKUP and GRAMME.SNAPSHOT ---- */

static void finish_backup(struct answer *answer) {
    if (answer_is_good(answer)) {
        resp_write_bulk(answer->reply, answer->result->detail);
    }
}

static const struct pending_kind backup_kind = {.finish = finish_backup, .is_alone = true};

/* Without slashes at the end or one behind another, as shells complete and scripts join paths. */
static struct view path_clean(struct view path, uint8_t ret[PATH_BYTES_MOST]) {
    size_t size = 0;
    for (size_t i = 0; i < path.size && size < PATH_BYTES_MOST; i++) {
        if (path.data[i] != '/' || size == 0 || ret[size - 1] != '/') {
            ret[size++] = path.data[i];
        }
    }
    size -= size > 1 && ret[size - 1] == '/' ? 1 : 0;
    return view_of(ret, size);
}

/* Absolute, printable, without steps up or empty names: what is written to the log and to the disk is what was said. */
static bool path_is_plain(struct view path) {
    if (path.size < 2 || path.size > PATH_BYTES_MOST || path.data[0] != '/') {
        return false;
    }
    for (size_t begin = 1, at = 1; at <= path.size; at++) {
        if (at == path.size || path.data[at] == '/') {
            struct view name = view_slice(path, begin, at - begin);
            if (name.size == 0 || view_equal(name, VIEW(".")) || view_equal(name, VIEW(".."))) {
                return false;
            }
            begin = at + 1;
        } else if (path.data[at] < ' ' || path.data[at] == 0x7f || path.data[at] == '"') {
            return false;
        }
    }
    return true;
}

static void submit_backup(struct call *call, enum backup_kind kind, struct view argument) {
    struct front *front = call->front;
    if (call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(front, call->session, &backup_kind, 1);
    pending->submitted = 1;
    front->port.backup(front->port.self, kind, argument, flight_begin(&front->flights, pending, 0));
}

void run_gramme_backup(struct call *call) {
    uint8_t clean[PATH_BYTES_MOST];
    struct view path = path_clean(call->arguments[1], clean);
    if (call->arguments[1].size > PATH_BYTES_MOST || !path_is_plain(path)) {
        call_error(call, VIEW("ERR the backup folder must be an absolute path of at most 1024 bytes, without '.' or "
                              "'..' components, double quotes or control characters"));
        return;
    }
    submit_backup(call, BACKUP_TO_FOLDER, path);
}

void run_gramme_snapshot(struct call *call) {
    submit_backup(call, BACKUP_TO_CLIENT, call->arguments[1]);
}

/* ---- GRAMME.RESTORE ---- */

static void finish_restore(struct answer *answer) {
    if (answer->result->outcome == OUTCOME_UNCHANGED) {
        resp_write_null(answer->reply, answer->pending->protocol);
    } else if (answer_is_good(answer)) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    }
}

static const struct pending_kind restore_kind = {.finish = finish_restore};

/* GRAMME.RESTORE key object [NX] */
void run_gramme_restore(struct call *call) {
    const struct front_port *port = &call->front->port;
    bool if_absent = call->count > 3;
    if (call->count > 4 || (if_absent && !call_is(call, 3, VIEW("nx")))) {
        call_syntax_error(call);
        return;
    }
    if (if_absent && !port->all_speak(port->self, PROTOCOL_WITH_TREES)) {
        call_error(call, VIEW("ERR a member of the cluster runs a version that cannot restore deleted keys; upgrade "
                              "all nodes first"));
        return;
    }
    if (database_of_key(call->arguments[1]) != 0 && !port->all_speak(port->self, PROTOCOL_WITH_DATABASES)) {
        call_error(call, VIEW("ERR cannot restore a key outside database 0: a member of the cluster runs a version "
                              "that has only database 0; upgrade all nodes first"));
        return;
    }
    if (page_is(call->arguments[1])) {
        call_error(call, VIEW("ERR the record belongs to a paged collection: use `gramme restore` of this release"));
        return;
    }
    struct operation operation = {
        .kind = OPERATION_RESTORE,
        .flags = if_absent ? OPERATION_IF_ABSENT : 0,
        .key = call->arguments[1],
        .value = call->arguments[2],
    };
    call_submit(call, &restore_kind, 0, &operation);
}
