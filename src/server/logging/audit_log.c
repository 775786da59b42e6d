#include "server/logging/audit_log.h"

#include "base/hashing/hash.h"
#include "base/identity.h"
#include "server/system/clock.h"
#include "server/logging/log.h"
#include "server/logging/repeats.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* The fields of a line must fit into the log's 1,024 bytes together. */
enum { FIELD_SIZE = 160, SUBJECT_SIZE = 264, ADDRESS_SIZE = 80, COMMAND_PART_SIZE = 400 };

struct escaped_fields {
    char subject[SUBJECT_SIZE];
    char user[FIELD_SIZE];
    char address[ADDRESS_SIZE];
    char name[FIELD_SIZE];
};

static const char *const outcomes[] = {[AUDIT_DONE] = "done", [AUDIT_IN_DOUBT] = "in-doubt", [AUDIT_FAILED] = "failed"};

/* ---- changes ---- */

/* A long command continues on further lines, so that padding cannot hide its last arguments. */
static void log_change(const struct audit_record *record, const struct escaped_fields *fields) {
    static const char *const changes[] = {
        [AUDIT_USERS_CHANGED] = "users-changed",         [AUDIT_KEYSPACES_CHANGED] = "keyspaces-changed",
        [AUDIT_SETTINGS_CHANGED] = "settings-changed",   [AUDIT_MEMBERS_CHANGED] = "members-changed",
        [AUDIT_FUNCTIONS_CHANGED] = "functions-changed",
    };
    struct view rest = record->command;
    while (rest.size > 0) {
        char command[COMMAND_PART_SIZE];
        const char *continued = rest.size < record->command.size ? " continued=yes" : "";
        rest = view_from(rest, log_escape(rest, command, sizeof(command)));
        log_event(CONFIG_LOG_INFO, changes[record->event],
                  "command=\"%s\" user=\"%s\" client=\"%s\" name=\"%s\" outcome=%s%s", command, fields->user,
                  fields->address, fields->name, outcomes[record->outcome], continued);
    }
}

static void log_access_key(const struct audit_record *record, const struct escaped_fields *fields) {
    char command[COMMAND_PART_SIZE];
    log_escape(record->command, command, sizeof(command));
    log_event(CONFIG_LOG_INFO, "access-keys-changed",
              "command=\"%s\" access_key=%s user=\"%s\" client=\"%s\" name=\"%s\" outcome=%s", command, fields->subject,
              fields->user, fields->address, fields->name, outcomes[record->outcome]);
}

static void log_flush(const struct audit_record *record, const struct escaped_fields *fields) {
    if (record->event == AUDIT_FLUSH_REQUESTED) {
        log_event(CONFIG_LOG_WARNING, "flush-requested", "command=%s database=%s user=\"%s\" client=\"%s\" name=\"%s\"",
                  view_equal(record->subject, VIEW("all")) ? "FLUSHALL" : "FLUSHDB", fields->subject, fields->user,
                  fields->address, fields->name);
    } else if (record->outcome != AUDIT_DONE) {
        log_event(CONFIG_LOG_WARNING, "flush-failed", "database=%s client=\"%s\" why=\"%s\"", fields->subject,
                  fields->address,
                  record->outcome == AUDIT_IN_DOUBT ? "the outcome is unknown; the keys may be deleted"
                                                    : "it was refused; nothing was deleted");
    }
}

/* A valid table name needs no quotes. */
static void log_table(const struct audit_record *record, const struct escaped_fields *fields) {
    static const char *const events[] = {[AUDIT_TABLE_CREATED] = "table-created",
                                         [AUDIT_TABLE_CHANGED] = "table-changed",
                                         [AUDIT_TABLE_DELETED] = "table-deleted"};
    if (record->event == AUDIT_TABLE_PAUSED) {
        log_event(CONFIG_LOG_WARNING, "table-paused",
                  "table=%s meaning=\"a replica lacks the disk space for this table's restore or backfill\" "
                  "do=\"free or add space, and it resumes; or delete the new table or index\"",
                  fields->subject);
        return;
    }
    log_event(record->event == AUDIT_TABLE_DELETED ? CONFIG_LOG_WARNING : CONFIG_LOG_INFO, events[record->event],
              "table=%s operation=%.*s user=\"%s\" client=\"%s\" outcome=%s", fields->subject,
              (int)record->command.size, (const char *)record->command.data, fields->user, fields->address,
              outcomes[record->outcome]);
}

void audit_log_auto_join(const char *node_id, const char *peer_address) {
    char command[sizeof("JOIN ") + NODE_ID_TEXT_SIZE];
    (void)snprintf(command, sizeof(command), "JOIN %s", node_id);
    audit_log(&(struct audit_record){.event = AUDIT_MEMBERS_CHANGED,
                                     .command = view_of_string(command),
                                     .user = VIEW("(auto-join)"),
                                     .address = view_of_string(peer_address)});
}

/* ---- failed logins ---- */

enum { LOGIN_SOURCES_MAX = 16 };

static pthread_mutex_t sources_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    uint64_t hash;
    int64_t until_ms;
} sources[LOGIN_SOURCES_MAX];

/* Only a few sources at a time get lines of their own. Otherwise a flood from many hosts would fill the log, and crowd
 * other events out of its table of repeats. */
static bool source_has_own_lines(const char *source) {
    const uint64_t hash = hash64(view_of_string(source), 0);
    const int64_t now_ms = clock_now_ms();
    size_t place = LOGIN_SOURCES_MAX;
    pthread_mutex_lock(&sources_mutex);
    for (size_t i = 0; i < LOGIN_SOURCES_MAX; i++) {
        if (sources[i].hash == hash || (place == LOGIN_SOURCES_MAX && sources[i].until_ms <= now_ms)) {
            place = i;
        }
    }
    if (place < LOGIN_SOURCES_MAX) {
        sources[place].hash = hash;
        sources[place].until_ms = now_ms + REPEATS_PAUSE_MS;
    }
    pthread_mutex_unlock(&sources_mutex);
    return place < LOGIN_SOURCES_MAX;
}

static void log_failed_login(const struct audit_record *record, const struct escaped_fields *fields) {
    char source[ADDRESS_SIZE + FIELD_SIZE];
    char method[FIELD_SIZE];
    const char *port = strrchr(fields->address, ':');
    (void)snprintf(source, sizeof(source), "%.*s %s", port != NULL ? (int)(port - fields->address) : 0, fields->address,
                   fields->user);
    log_escape(record->command, method, sizeof(method));
    const struct log_subject subject = {
        .kind = "login", .name = source_has_own_lines(source) ? source : NULL, .variant = method};
    log_repeated(CONFIG_LOG_WARNING, "login-failed", subject,
                 "method=%s user=\"%s\" access_key=\"%s\" client=\"%s\" why=\"%s\"", method, fields->user,
                 fields->subject, fields->address, record->why);
}

void audit_log(const struct audit_record *record) {
    struct escaped_fields fields;
    log_escape(record->subject, fields.subject, sizeof(fields.subject));
    log_escape(record->user, fields.user, sizeof(fields.user));
    log_escape(record->address, fields.address, sizeof(fields.address));
    log_escape(record->client_name, fields.name, sizeof(fields.name));
    switch (record->event) {
    case AUDIT_USERS_CHANGED:
    case AUDIT_KEYSPACES_CHANGED:
    case AUDIT_SETTINGS_CHANGED:
    case AUDIT_FUNCTIONS_CHANGED:
    case AUDIT_MEMBERS_CHANGED:
        log_change(record, &fields);
        break;
    case AUDIT_ACCESS_KEYS_CHANGED:
        log_access_key(record, &fields);
        break;
    case AUDIT_FLUSH_REQUESTED:
    case AUDIT_FLUSH_FAILED:
        log_flush(record, &fields);
        break;
    case AUDIT_TABLE_CREATED:
    case AUDIT_TABLE_CHANGED:
    case AUDIT_TABLE_DELETED:
    case AUDIT_TABLE_PAUSED:
        log_table(record, &fields);
        break;
    case AUDIT_LOGIN_FAILED:
        log_failed_login(record, &fields);
        break;
    }
}
