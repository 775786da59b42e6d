/* The messages of keyspace notifications. Neither is answered. */
#ifndef GRAMME_WIRE_EVENTS_EVENT_MESSAGE_H
#define GRAMME_WIRE_EVENTS_EVENT_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"
#include "wire/events/key_event.h"

enum event_message_kind { MESSAGE_EVENTS = 170, MESSAGE_EXPIRY_PROGRESS = 171 };

/* The subscribers that are to get the events. */
enum event_scope { SCOPE_REGION, SCOPE_CLUSTER };

struct event_record {
    uint8_t event;
    struct view key; /* its stored name */
};

/* Events for the receiver to publish. */
struct message_events {
    enum event_scope scope;
    uint32_t channels;   /* NOTIFY_KEYSPACE and NOTIFY_KEYEVENT, as they were set when the events were raised */
    struct view records; /* none: events were lost */
};

/* All of the partition's expiries up to this position (expiry/expiry_queue.h) have been announced. */
struct message_expiry_progress {
    struct partition partition;
    uint64_t position;
};

/* Appends a record for each event whose class is among the flags. */
void event_records_add(struct buffer *records, uint32_t flags, const struct key_events *events, struct view key);
/* False at the end, and if the record is malformed. */
bool event_records_next(struct reader *records, struct event_record *ret_record);
bool event_records_are_valid(struct view records);

void message_encode_events(struct buffer *buffer, const struct message_events *message);
bool message_decode_events(struct view body, struct message_events *ret_message);
void message_encode_expiry_progress(struct buffer *buffer, const struct message_expiry_progress *message);
bool message_decode_expiry_progress(struct view body, struct message_expiry_progress *ret_message);

#endif
