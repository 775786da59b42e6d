/* What `gramme backup` tells a node after a complete backup of the cluster: "OUTCOME AGE-MS", as the one argument of
 * GRAMME.SNAPSHOT or GRAMME.BACKUP. It has an age instead of a time, because the collector's clock may be wrong. */
#ifndef GRAMME_WIRE_HEALTH_BACKUP_REPORT_H
#define GRAMME_WIRE_HEALTH_BACKUP_REPORT_H

#include "base/buffer.h"

enum backup_outcome {
    BACKUP_OUTCOME_LOCAL,        /* no upload was asked for */
    BACKUP_OUTCOME_NOT_ARCHIVED, /* the upload has failed */
    BACKUP_OUTCOME_ARCHIVED,
    BACKUP_OUTCOME_COUNT,
};

struct backup_report {
    enum backup_outcome outcome;
    uint64_t age_ms;
};

void backup_report_encode(struct buffer *text, struct backup_report report);
bool backup_report_decode(struct view text, struct backup_report *ret_report);

#endif
