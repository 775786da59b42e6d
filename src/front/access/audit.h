/* Reports to the audit trail (wire/health/audit_record.h) which client has sent a command that changes the cluster or
 * the node. A change is reported when its outcome is known, even if the client has left by then. */
#ifndef GRAMME_FRONT_ACCESS_AUDIT_H
#define GRAMME_FRONT_ACCESS_AUDIT_H

#include "front/call.h"
#include "wire/health/audit_record.h"

struct audit_note {
    enum audit_event event;
    struct view subject;
    bool reports_failure; /* also if the command is refused, for example because it may have done a part of its work */
};

/* A kind of pending command with one operation, for audit_submit(). */
#define AUDITED(own_finish) {.gather = audit_gather, .finish = (own_finish), .is_alone = true, .outlives_session = true}

/* Like call_submit_with(), for a command that is alone. NULL as the note reports nothing. */
void audit_submit(struct call *call, const struct pending_kind *kind, const struct audit_note *note, struct view extra,
                  const struct operation *operation);
void audit_gather(struct answer *answer);

/* The two halves of that, for a command of several operations. The note takes the pending command's `key`. */
void audit_begin(const struct call *call, struct pending *pending, const struct audit_note *note);
void audit_end(struct front *front, const struct pending *pending, enum audit_outcome outcome);

/* Reports a command without waiting for an outcome. */
void audit_now(const struct call *call, const struct audit_note *note);
/* AUTH or HELLO has refused the password for that name. */
void audit_failed_login(const struct call *call, struct view name);

#endif
