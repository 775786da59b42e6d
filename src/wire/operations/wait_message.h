/* What WAIT asks in a cluster with regions (queries/remote_copies.h). */
#ifndef GRAMME_WIRE_OPERATIONS_WAIT_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_WAIT_MESSAGE_H

#include "base/limits.h"
#include "wire/message.h"

/* Precedes every other instant. */
enum { SINCE_EVER_NS = 1 };

/* Some of a connection's acknowledged writes. */
struct write_span {
    struct instant since;       /* when the first one began; 0: there are none */
    struct instant state_since; /* when the first write began whose effect they may rely on; no later than `since` */
    uint8_t regions;            /* that have coordinated them, as in `struct result` */
    uint64_t sole_holders;      /* likewise */
    struct key_filter no_ops;
};

/* The value of an OPERATION_WAIT. It never leaves the node, so it is not encoded.
 *
 * The result's object is a `struct wait_answer`. Its context must be that of the command's next operation. UNCHANGED
 * means that the node is shutting down. */
struct wait_question {
    struct write_span writes;
    struct instant losses_known_until; /* `writes` leaves out the regions that were lost before then */
    uint32_t remote_copies;
    uint32_t write_quorum; /* the least of any of the writes */
    uint32_t time_ms;
};

struct wait_answer {
    uint8_t remote_copies;
    uint8_t lost_regions; /* those of the writes that were declared lost, so that waiting is in vain */
};

/* What a poll asks each shard to recount (regions/shipping_report.h). */
struct shipping_poll {
    bool wants_full_recount;
    struct key_filter recounted_keys;
    bool needs_all_replicas; /* otherwise those keys are synced to a majority in each region */
};

void shipping_poll_encode(struct buffer *buffer, const struct shipping_poll *poll);
bool shipping_poll_decode(struct view bytes, struct shipping_poll *ret_poll);

/* What one shard has shipped to one region. All instants are on the reporting node's clock. */
struct shipped_to_region {
    struct instant unshipped_since; /* 0: everything has been shipped */
    /* When a write was last confirmed with only that many copies, or 0. With no copies, a neighbour took it over. */
    struct instant confirmed_at[LIMIT_REPLICAS];
};

struct shipping_report {
    struct node_id node;
    uint64_t process;    /* a hash of the node's id and incarnation */
    uint64_t neighbours; /* the XOR of those of its region's processes that the shard hears, its own included */
    uint8_t shard_count;
    uint8_t region_count;
    struct instant now;
    struct instant neighbour_lost_at;
    struct shipped_to_region to[LIMIT_REGIONS];
};

void shipping_report_encode(struct buffer *buffer, const struct shipping_report *report);
bool shipping_report_decode(struct view bytes, struct shipping_report *ret_report);

#endif
