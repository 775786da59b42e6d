/* How far the other regions are behind a shard, a node or a whole region (members/gossip/region_reports.h).
 *
 *      REGION_REPORT = (varint lag, unknown for, backlog, round trip, bytes received, their rate)* for each region
 */
#ifndef GRAMME_WIRE_REGIONS_REGION_REPORT_H
#define GRAMME_WIRE_REGIONS_REGION_REPORT_H

#include "wire/frame.h"

enum { MESSAGE_REGION_REPORT = 149 };

struct region_figures {
    uint64_t lag_ms;     /* the age of the oldest write that the region lacks; meaningless while `unknown_ms` is set */
    uint64_t unknown_ms; /* for how long the lag has been unknown; 0: it is known */
    uint64_t backlog_bytes;
    uint64_t round_trip_us; /* 0: the region is unreachable, or has not been timed yet */
    uint64_t received_bytes;
    uint64_t received_bytes_per_s;
};

struct region_report {
    struct region_figures of[LIMIT_REGIONS];
};

void message_encode_region_report(struct buffer *buffer, const struct region_report *report, uint8_t region_count);
/* The lag of a region that the sender did not list is unknown. */
bool message_decode_region_report(struct view body, struct region_report *ret_report);

#endif
