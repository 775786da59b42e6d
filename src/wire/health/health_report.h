/* What a node has found out about its own health. The report is the last part of the node's gossip record. Every change
 * is gossiped, so the values must be coarse. */
#ifndef GRAMME_WIRE_HEALTH_HEALTH_REPORT_H
#define GRAMME_WIRE_HEALTH_HEALTH_REPORT_H

#include "base/codec.h"
#include "base/identity.h"
#include "wire/health/finding.h"

enum { HEALTH_ENTRIES_BYTES_MAX = 352, HEALTH_DETAIL_BYTES_MAX = 63 };
/* This release adds less than it accepts, so that the largest record still fits into gossip with its tagged fields. */
enum { HEALTH_ENTRIES_ADDED_BYTES_MAX = 336 };

struct health_report {
    /* Hashes of what should be equal on all nodes; 0 if there is nothing to compare. */
    uint64_t settings_hash;
    uint64_t users_hash;
    uint32_t disk_percent; /* used, rounded up; 0 without a disk */
    uint32_t entries_size;
    uint8_t entries[HEALTH_ENTRIES_BYTES_MAX];
};

struct health_entry {
    enum finding_kind kind;
    struct node_id peer; /* all zeros if the entry concerns no other member */
    struct view detail;
};

/* Shortens the detail, and replaces its bytes that are not printable ASCII. An entry that does not fit is left out, so
 * add the important ones first. */
void health_report_add(struct health_report *report, struct health_entry entry);
void health_report_add_if(struct health_report *report, enum finding_kind kind, bool applies);
void health_report_add_all(struct health_report *report, const struct health_report *other);

struct reader health_report_entries(const struct health_report *report);
/* False at the end, or at a malformed entry. A kind from a later release is returned as FINDING_UNKNOWN. */
bool health_report_next(struct reader *entries, struct health_entry *ret_entry);

bool health_report_is_empty(const struct health_report *report);
void health_report_encode(struct buffer *buffer, const struct health_report *report);
/* Leaves *ret_report untouched if the bytes are not a report. */
bool health_report_decode(struct reader *reader, struct health_report *ret_report);

#endif
