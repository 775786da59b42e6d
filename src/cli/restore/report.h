/* What a restore does not bring back, collected for the operator and printed as text or JSON. */
#ifndef GRAMME_CLI_RESTORE_REPORT_H
#define GRAMME_CLI_RESTORE_REPORT_H

#include "base/view.h"
#include "cli/command.h"

#include <jansson.h>

enum finding_weight {
    FINDING_MISSING, /* the restore is incomplete */
    FINDING_NOTE,    /* worth knowing, but nothing is missing because of it */
};

/* Each finding is an object with "kind", "message" and, for some kinds, "count" and "items". */
struct restore_report {
    json_t *missing;
    json_t *notes;
};

void restore_report_init(struct restore_report *report);
void restore_report_release(struct restore_report *report);

/* Adds a finding and returns it; the report owns it. */
__attribute__((format(printf, 4, 5))) json_t *restore_report_add(struct restore_report *report,
                                                                 enum finding_weight weight, const char *kind,
                                                                 const char *format, ...);
/* Names one more thing that the finding is about, and takes the item. All items are counted, but only the first 16,384
 * are kept, which is the greatest number of partitions. */
void finding_add_item(json_t *finding, json_t *item);
/* Adds the item to the finding that has this message, and adds that finding first if there is none. */
__attribute__((format(printf, 5, 6))) void restore_report_item(struct restore_report *report,
                                                               enum finding_weight weight, const char *kind,
                                                               json_t *item, const char *format, ...);
/* An item for arbitrary bytes. Those that are not printable ASCII appear as \xNN. */
json_t *finding_text(struct view bytes);
/* An item for a stored key: its name, preceded by its database unless that is 0. */
json_t *finding_key(struct view stored);

bool restore_report_is_complete(const struct restore_report *report);
/* Prints a line for each finding, with its first few items, on standard error. */
void restore_report_print(const struct restore_report *report, const struct command *command);
/* Takes the object, adds "missing" and "notes" to it, and prints it on standard output. */
void restore_report_print_json(const struct restore_report *report, json_t *result);
/* For a path, or a message with one. Text that is not UTF-8 is escaped. */
json_t *report_string(const char *text);

#endif
