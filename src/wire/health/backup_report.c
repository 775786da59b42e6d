#include "wire/health/backup_report.h"

#include "wire/resp/text.h"

static const char *const prefixes[BACKUP_OUTCOME_COUNT] = {"MADE ", "NOT-ARCHIVED ", "ARCHIVED "};

void backup_report_encode(struct buffer *text, struct backup_report report) {
    buffer_append_string(text, prefixes[report.outcome]);
    text_append_number(text, report.age_ms);
}

bool backup_report_decode(struct view text, struct backup_report *ret_report) {
    for (enum backup_outcome outcome = 0; outcome < BACKUP_OUTCOME_COUNT; outcome++) {
        const struct view prefix = view_of_string(prefixes[outcome]);
        if (view_starts_with(text, prefix) && view_to_uint64(view_from(text, prefix.size), &ret_report->age_ms)) {
            ret_report->outcome = outcome;
            return true;
        }
    }
    return false;
}
