/* What the replicas of a cache tell each other. Neither message is answered, and no
 * guarantee depends on its arrival. */
#ifndef GRAMME_WIRE_REPAIR_EVICTION_MESSAGE_H
#define GRAMME_WIRE_REPAIR_EVICTION_MESSAGE_H

#include "base/codec.h"
#include "version/clock.h"

enum eviction_message_kind { MESSAGE_EVICTED = 130, MESSAGE_USED = 131 };

/* The receiver should evict its copy of the key too, if that was born up to the horizon. */
struct message_evicted {
    struct hybrid_time horizon;
    struct view key;
};

/* A client has just used the key. */
struct message_used {
    uint64_t key_hash;
    uint8_t frequency; /* the sender's LFU counter */
};

void message_encode_evicted(struct buffer *buffer, const struct message_evicted *message);
bool message_decode_evicted(struct view body, struct message_evicted *ret_message);
void message_encode_used(struct buffer *buffer, const struct message_used *message);
bool message_decode_used(struct view body, struct message_used *ret_message);

/* ---- horizons, as anti-entropy sends them and a shard stores them ---- */

struct horizon_report {
    struct hybrid_time greatest;
    struct view list; /* (sized prefix, u64 horizon) for each keyspace; empty: `greatest` applies to all keys */
};

struct keyspace_table;

void horizon_list_add(struct buffer *list, struct view prefix, struct hybrid_time horizon);
/* Raises the time of each keyspace to the greatest horizon that the report has for any of its keys. The report may
 * stem from a table with other keyspaces. If its list is malformed, `greatest` applies to all keys. */
void horizon_report_apply(struct horizon_report report, const struct keyspace_table *table, struct hybrid_time *times);

#endif
