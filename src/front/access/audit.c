#include "front/access/audit.h"

#include "front/access/users.h"
#include "front/commands/commands.h"
#include "front/commands/transactions/functions.h"
#include "wire/resp/text.h"

enum { ARGUMENT_BYTES_MAX = 256 };

/* ---- the text of a command ---- */

static struct view rule_shown(struct view rule) {
    if (view_starts_with(rule, VIEW(">")) || view_starts_with(rule, VIEW("#"))) {
        return VIEW(">(redacted)");
    }
    return view_starts_with(rule, VIEW("<")) || view_starts_with(rule, VIEW("!")) ? VIEW("<(redacted)") : rule;
}

/* The audit trail shows more than the slow log does. Its commands have passed validation, so no argument is a mistyped
 * password, and CONFIG GET shows every setting but `requirepass` anyway. The first line of a library has its name. */
static struct view argument_shown(const struct call *call, size_t place) {
    const struct view argument = call->arguments[place];
    command_handler *run = call->command->run;
    if (run == run_acl_setuser && place > 2) {
        return rule_shown(argument);
    }
    if (run == run_config_set && call_is(call, place - 1, VIEW("requirepass"))) {
        return VIEW("(redacted)");
    }
    if (run == run_function_load) {
        return view_slice(argument, 0, view_find(argument, '\n'));
    }
    return run == run_function_restore && place == 2 ? VIEW("(payload)") : argument;
}

static void append_argument(struct buffer *text, struct view argument) {
    const bool needs_quotes = argument.size == 0 || view_find(argument, ' ') < argument.size;
    buffer_append_view(text, needs_quotes ? VIEW(" '") : VIEW(" "));
    buffer_append_view(text, view_truncated(argument, ARGUMENT_BYTES_MAX));
    buffer_append_view(text, argument.size > ARGUMENT_BYTES_MAX ? VIEW("...") : VIEW(""));
    buffer_append_view(text, needs_quotes ? VIEW("'") : VIEW(""));
}

static struct view command_text(const struct call *call) {
    const struct command *command = call->command;
    struct buffer text = {0};
    if (command->parent != NULL) {
        text_append_upper(&text, view_of_string(command->parent));
        buffer_append_byte(&text, ' ');
    }
    text_append_upper(&text, view_of_string(command->name));
    for (size_t place = command->parent != NULL ? 2 : 1; place < call->count; place++) {
        append_argument(&text, argument_shown(call, place));
    }
    return arena_adopt(call->turn->arena, &text);
}

/* ---- records ---- */

static struct audit_record record_of(const struct call *call, const struct audit_note *note) {
    return (struct audit_record){.event = note->event,
                                 .command = command_text(call),
                                 .subject = note->subject,
                                 .user = session_user_name(call->session),
                                 .address = blob_view(&call->session->address),
                                 .client_name = blob_view(&call->session->name)};
}

static void report(const struct front *front, const struct audit_record *record) {
    if (front->port.driver.audit != NULL) {
        front->port.driver.audit(record);
    }
}

void audit_now(const struct call *call, const struct audit_note *note) {
    const struct audit_record record = record_of(call, note);
    report(call->front, &record);
}

/* The record is copied, because the change may close the session or delete its user. */
void audit_begin(const struct call *call, struct pending *pending, const struct audit_note *note) {
    const struct audit_record record = record_of(call, note);
    struct buffer kept = {0};
    write_u8(&kept, note->reports_failure ? 1 : 0);
    write_u8(&kept, (uint8_t)record.event);
    write_sized(&kept, record.command);
    write_sized(&kept, record.subject);
    write_sized(&kept, record.user);
    write_sized(&kept, record.address);
    write_sized(&kept, record.client_name);
    pending->key = blob_copy(&call->front->blobs, buffer_view(&kept));
    buffer_release(&kept);
}

void audit_end(struct front *front, const struct pending *pending, enum audit_outcome outcome) {
    if (pending->key.size == 0) {
        return;
    }
    struct reader kept = reader_of(blob_view(&pending->key));
    const bool reports_failure = read_u8(&kept) != 0;
    struct audit_record record = {.event = (enum audit_event)read_u8(&kept), .outcome = outcome};
    record.command = read_sized(&kept);
    record.subject = read_sized(&kept);
    record.user = read_sized(&kept);
    record.address = read_sized(&kept);
    record.client_name = read_sized(&kept);
    if (outcome != AUDIT_FAILED || reports_failure) {
        report(front, &record);
    }
}

/* ---- commands of one operation ---- */

void audit_submit(struct call *call, const struct pending_kind *kind, const struct audit_note *note, struct view extra,
                  const struct operation *operation) {
    if (!call_value_fits(call, operation->value)) {
        return;
    }
    struct pending *pending = pending_begin(call->front, call->session, kind, 1);
    pending->extra = blob_copy(&call->front->blobs, extra);
    if (note != NULL) {
        audit_begin(call, pending, note);
    }
    pending_submit(call->front, pending, 0, operation);
}

void audit_gather(struct answer *answer) {
    const struct result *result = answer->result;
    const bool is_in_doubt = result->outcome == OUTCOME_INDOUBT;
    audit_end(answer->front, answer->pending,
              outcome_is_good(result->outcome) ? AUDIT_DONE
              : is_in_doubt                    ? AUDIT_IN_DOUBT
                                               : AUDIT_FAILED);
}

/* ---- logins ---- */

/* The HTTP port checks a visitor's password with AUTH, in a session that is not counted. */
void audit_failed_login(const struct call *call, struct view name) {
    struct user_line user;
    const bool is_user = users_find(buffer_view(&call->front->users), name, &user);
    const struct view command = call->command->run == run_hello ? VIEW("HELLO") : VIEW("AUTH");
    report(call->front, &(struct audit_record){
                            .event = AUDIT_LOGIN_FAILED,
                            .outcome = AUDIT_FAILED,
                            .command = call->session->is_uncounted ? VIEW("HTTP") : command,
                            .user = is_user ? name : VIEW(""),
                            .address = blob_view(&call->session->address),
                            .why = is_user ? "the password is wrong, or the user is off" : "there is no such user",
                        });
}
