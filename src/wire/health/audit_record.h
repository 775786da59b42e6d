/* What the front ends report for the audit trail: who has changed what, and who has failed to log in. A record never
 * holds a password, a hash or a secret key. Its views are borrowed for the call, and may hold any bytes. */
#ifndef GRAMME_WIRE_HEALTH_AUDIT_RECORD_H
#define GRAMME_WIRE_HEALTH_AUDIT_RECORD_H

#include "base/view.h"

enum audit_event {
    /* `subject` is empty, except for an access key, where it is the key's id. */
    AUDIT_USERS_CHANGED,
    AUDIT_ACCESS_KEYS_CHANGED,
    AUDIT_KEYSPACES_CHANGED,
    AUDIT_SETTINGS_CHANGED,
    AUDIT_FUNCTIONS_CHANGED,
    AUDIT_MEMBERS_CHANGED,
    /* `subject` is the number of the database, or "all". */
    AUDIT_FLUSH_REQUESTED,
    AUDIT_FLUSH_FAILED,
    /* `subject` is the table. */
    AUDIT_TABLE_CREATED,
    AUDIT_TABLE_CHANGED,
    AUDIT_TABLE_DELETED,
    AUDIT_TABLE_PAUSED,
    /* `subject` is the id of an access key, or empty. `user` is empty unless that user exists, because a client may
     * have sent its password in place of the name. */
    AUDIT_LOGIN_FAILED,
};

enum audit_outcome { AUDIT_DONE, AUDIT_IN_DOUBT, AUDIT_FAILED };

struct audit_record {
    enum audit_event event;
    enum audit_outcome outcome;
    struct view command; /* with its arguments; or the operation of the DynamoDB API, or the way of logging in */
    struct view subject;
    struct view user;
    struct view address;
    struct view client_name;
    const char *why; /* of a failed login */
};

typedef void audit_logger(const struct audit_record *record);

#endif
