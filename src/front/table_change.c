#include "front/pending/answer.h"
#include "front/table_change.h"

static void finish(struct answer *answer) {
    if (answer->pending->session != NULL) {
        answer->pending->session->changes_users = false;
    }
    if (answer->result->outcome == OUTCOME_NOQUORUM) {
        answer_error(answer, VIEW(ERROR_NO_MAJORITY));
    } else if (answer->result->outcome == OUTCOME_INDOUBT) {
        answer_error(answer,
                     VIEW("INDOUBT the change may or may not have been made, or some reachable members have not "
                          "applied it yet; run the command again"));
    } else if (answer_is_good(answer)) {
        resp_write_raw(answer->reply, blob_view(&answer->pending->extra));
    }
}

static const struct pending_kind change_kind = AUDITED(finish);

void table_change_submit(struct call *call, enum table_id id, const struct audit_note *note, struct view change,
                         struct view reply) {
    if (call_must_wait_alone(call)) {
        return;
    }
    call->session->changes_users = id == TABLE_USERS;
    const struct operation operation = {
        .kind = OPERATION_TABLE, .table.id = id, .value = arena_copy(call->turn->arena, change)};
    audit_submit(call, &change_kind, note, reply, &operation);
}
