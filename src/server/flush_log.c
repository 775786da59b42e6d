#include "server/flush_log.h"

#include "server/log.h"

#include <stdio.h>

enum { FIELD_SIZE = 160 };

void flush_log(const struct flush_report *report) {
    char database[sizeof("all")] = "all";
    char user[FIELD_SIZE];
    char address[FIELD_SIZE];
    char name[FIELD_SIZE];
    char error[FIELD_SIZE];
    if (!report->is_of_all) {
        (void)snprintf(database, sizeof(database), "%u", report->database);
    }
    log_escape(report->user, user, sizeof(user));
    log_escape(report->address, address, sizeof(address));
    log_escape(report->client_name, name, sizeof(name));
    log_escape(report->error, error, sizeof(error));
    if (report->error.size > 0) {
        log_event(CONFIG_LOG_WARNING, "flush-failed", "database=%s client=\"%s\" why=\"%s\"", database, address, error);
    } else {
        log_event(CONFIG_LOG_WARNING, "flush-requested", "command=%s database=%s user=\"%s\" client=\"%s\" name=\"%s\"",
                  report->is_of_all ? "FLUSHALL" : "FLUSHDB", database, user, address, name);
    }
}
