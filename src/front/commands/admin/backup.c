/* The commands behind `gramme backup` and `gramme restore`. */
#include "front/backup_records.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/threads.h"
#include "types/fill.h"
#include "types/recipe.h"
#include "wire/transactions/commit_poll.h"
#include "wire/operations/restore_message.h"
#include "wire/transactions/transfer_message.h"

enum { PATH_BYTES_MOST = 1024 };

/* ---- GRAMME.BACKUP and GRAMME.SNAPSHOT ---- */

/* The pending command may be gone when this returns from its last part. */
static void ask_driver(struct front *front, struct pending *pending, enum backup_kind kind, struct view argument,
                       const struct turn *turn) {
    const struct front_driver *driver = &front->port.driver;
    const uint64_t token = flight_begin(&front->flights, pending, pending->submitted++);
    const char *refusal = driver->backup != NULL ? driver->backup(driver->self, kind, argument, token)
                                                 : "ERR this node has no data on disk to back up";
    if (refusal != NULL) {
        const struct result result = result_refused(REASON_NONE, view_of_string(refusal));
        front_complete(front, token, &result, turn->now, turn->wall, turn->arena);
    }
}

static void finish_backup(struct answer *answer) {
    if (answer_is_good(answer)) {
        resp_write_bulk(answer->reply, answer->result->detail);
    }
}

static const struct pending_kind backup_kind = {.finish = finish_backup, .is_alone = true};

/* The first part is the barrier, whose failure must not prevent a backup. The second is the driver's request, whose
 * kind and argument are the command's `option` and `extra`. */
static void gather_opening(struct answer *answer) {
    struct pending *pending = answer->pending;
    if (answer->part > 0) {
        answer_count(answer);
        pending_add_piece(answer->front, pending, answer->result->detail);
        return;
    }
    pending->parts++; /* the driver may answer at once, and the caller still uses the command */
    ask_driver(answer->front, pending, (enum backup_kind)pending->option, blob_view(&pending->extra),
               &(struct turn){answer->front->now, answer->wall, answer->arena});
    pending->parts--;
}

static void finish_opening(struct answer *answer) {
    struct reader pieces = pending_pieces(answer->pending);
    if (answer_all_good(answer)) {
        resp_write_bulk(answer->reply, read_sized(&pieces));
    }
}

static const struct pending_kind opening_kind = {.gather = gather_opening, .finish = finish_opening, .is_alone = true};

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

/* A backup has only the stores, which get an acknowledged write a little later. A request that `opens` one therefore
 * waits until the logs' entries are in the WALs of a majority (queries/barriers.h). */
static void submit_backup(struct call *call, enum backup_kind kind, struct view argument, bool opens) {
    struct front *front = call->front;
    if (call_must_wait_alone(call)) {
        return;
    }
    if (!opens) {
        ask_driver(front, pending_begin(front, call->session, &backup_kind, 1), kind, argument, call->turn);
        return;
    }
    struct pending *pending = pending_begin(front, call->session, &opening_kind, 2);
    pending->option = kind;
    pending->extra = blob_copy(&front->blobs, argument);
    threads_submit_to_all(front, pending, 0, 0, view_of(&(uint8_t){THREAD_BARRIER}, 1));
}

static const struct pending_kind poll_kind = {.finish = finish_with_bulk, .is_alone = true};

/* Returns false if the command is not a commit poll. */
static bool submit_poll(struct call *call) {
    for (unsigned verb = 0; call->count == 2 && verb < POLL_VERB_COUNT; verb++) {
        if (call_is(call, 1, poll_verb_name((enum poll_verb)verb))) {
            const uint8_t question[] = {THREAD_COMMITS, (uint8_t)verb};
            call_ask_all_threads(call, &poll_kind, 0, view_of(question, sizeof(question)));
            return true;
        }
    }
    return false;
}

/* Returns false if the command does not report a finished backup. */
static bool submit_report(struct call *call) {
    struct backup_report report;
    if (!backup_report_decode(call->arguments[1], &report)) {
        return false;
    }
    backup_records_report(call, report);
    return true;
}

enum { ID_DIGITS_MAX = 20 };

/* The driver gets the id of the checkpoint and the digit of the marks, which may both be empty, and then the path. */
static void submit_to_folder(struct call *call, struct view id, struct view marks) {
    uint8_t argument[ID_DIGITS_MAX + 1 + PATH_BYTES_MOST];
    struct view path = path_clean(call->arguments[1], argument + id.size + marks.size);
    if (call->arguments[1].size > PATH_BYTES_MOST || !path_is_plain(path)) {
        call_error(call, VIEW("ERR the backup folder must be an absolute path of at most 1024 bytes, without '.' or "
                              "'..' components, double quotes or control characters"));
        return;
    }
    memcpy(argument, id.data, id.size);
    memcpy(argument + id.size, marks.data, marks.size);
    submit_backup(call, BACKUP_TO_FOLDER, view_of(argument, id.size + marks.size + path.size), id.size == 0);
}

static bool is_checkpoint_id(struct view word) {
    uint64_t id;
    return word.size <= ID_DIGITS_MAX && view_to_uint64(word, &id) && id != 0;
}

/* GRAMME.BACKUP path [FROM id marks] | STAGE id | PEEK | PAUSE | RESUME | report */
void run_gramme_backup(struct call *call) {
    const struct view last = call->arguments[call->count - 1];
    const bool ends_with_marks = last.size == 1 && last.data[0] >= '0' && last.data[0] <= '3';
    if (call->count == 3 && call_is(call, 1, VIEW("stage")) && is_checkpoint_id(last)) {
        submit_backup(call, BACKUP_TO_FOLDER, last, true);
    } else if (call->count == 5 && call_is(call, 2, VIEW("from")) && is_checkpoint_id(call->arguments[3]) &&
               ends_with_marks) {
        submit_to_folder(call, call->arguments[3], last);
    } else if (call->count > 2) {
        call_error(call, VIEW("ERR wrong number of arguments for 'gramme.backup' command"));
    } else if (!submit_poll(call) && !submit_report(call)) {
        submit_to_folder(call, VIEW(""), VIEW(""));
    }
}

void run_gramme_snapshot(struct call *call) {
    if (!submit_poll(call) && !submit_report(call)) {
        const struct view request = call->arguments[1];
        submit_backup(call, BACKUP_TO_CLIENT, request, request.size > 0 && request.data[0] == SNAPSHOT_REQUEST_OPENS);
    }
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

static void finish_elements(struct answer *answer) {
    if (view_equal(answer->result->object, VIEW(":0\r\n"))) {
        resp_write_null(answer->reply, answer->pending->protocol);
    } else if (answer_is_good(answer)) {
        const bool is_written = view_equal(answer->result->object, VIEW(":1\r\n"));
        resp_write_raw(answer->reply, is_written ? VIEW("+OK\r\n") : answer->result->object);
    }
}

static const struct pending_kind elements_kind = {.finish = finish_elements};

/* The elements keep their names, so two restores that do not see each other write the same list. */
static void restore_elements(struct call *call) {
    struct buffer *encoded = &call->front->encoding;
    uint64_t kind;
    uint64_t expires_at_ms;
    uint64_t count;
    struct hybrid_time time;
    if (!view_to_uint64(call->arguments[4], &kind) || kind < VALUE_FIELD || kind > VALUE_ENTRY ||
        !view_to_uint64(call->arguments[5], &expires_at_ms) || !view_to_uint64(call->arguments[6], &time.value) ||
        call->arguments[2].size > RESTORE_ELEMENTS_BYTES_MAX ||
        !element_list_check(call->arguments[2], (enum value_type)kind, &count) || count > RESTORE_ELEMENTS_MAX) {
        call_error(call, VIEW("ERR the payload is not a valid record from a Gramme backup"));
        return;
    }
    const struct element_write write = recipe_changes((enum value_type)kind, call->arguments[2], call->turn->arena);
    buffer_clear(encoded);
    type_fill_encode(encoded, &write, expires_at_ms, call_is(call, 3, VIEW("nx")));
    struct operation operation = {.kind = OPERATION_UPDATE, .key = call->arguments[1], .value = buffer_view(encoded)};
    operation_backdate(&operation, time);
    call_submit(call, &elements_kind, 0, &operation);
}

/* GRAMME.RESTORE key object [NX | XX | CHECKED]
 * GRAMME.RESTORE key elements NX | REPLACE kind expiry-time timestamp */
void run_gramme_restore(struct call *call) {
    const bool if_absent = call->count == 4 && call_is(call, 3, VIEW("nx"));
    const bool if_present = call->count == 4 && call_is(call, 3, VIEW("xx"));
    const bool is_checked = call->count == 4 && call_is(call, 3, VIEW("checked"));
    const bool has_elements = call->count == 7 && (call_is(call, 3, VIEW("nx")) || call_is(call, 3, VIEW("replace")));
    if (call->count > 3 && !if_absent && !if_present && !is_checked && !has_elements) {
        call_syntax_error(call);
        return;
    }
    if (has_elements) {
        restore_elements(call);
        return;
    }
    struct operation operation = {
        .kind = OPERATION_RESTORE,
        .flags = if_absent ? OPERATION_IF_ABSENT : 0,
        .restore = {.is_checked = is_checked || if_present, .is_later_step = if_present},
        .key = call->arguments[1],
        .value = call->arguments[2],
    };
    call_submit(call, &restore_kind, 0, &operation);
}
