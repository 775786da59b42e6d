/* The receipts by which a client's node learns what became of a write. Logs store them (wire/log/log_format.h).
 *
 *     id      = u64 process, varint number
 *     receipt = id, varint (number - lowest open number), sized [result, sized events, sized messages]
 *
 * All decoders borrow from their input. */
#ifndef GRAMME_WIRE_LOG_RECEIPT_H
#define GRAMME_WIRE_LOG_RECEIPT_H

#include "base/limits.h"
#include "wire/message.h"
#include "wire/operations/attempt.h"

/* The limit for all replies of one write. Beyond it, receipts have only their ids. */
enum { RECEIPT_BYTES_MAX = 1024 * 1024 };
/* Commands share a write only up to this size, so that together they do not exceed a limit that each would keep. */
enum { SHARED_RECEIPT_BYTES_MAX = RECEIPT_BYTES_MAX / 4 };

/* Names one incarnation of one node. It is never 0. */
uint64_t process_tag(struct node_id node, uint64_t run);

/* Names the shard that has made the id, because the remainder of its number by LIMIT_SHARDS is that shard's index. */
static inline struct attempt_id attempt_origin_name(struct attempt_id id) {
    return (struct attempt_id){id.process, id.number % LIMIT_SHARDS};
}

void attempt_id_write(struct buffer *buffer, struct attempt_id id);
struct attempt_id attempt_id_read(struct reader *reader);

/* ---- receipts ---- */

struct receipt_body {
    struct result result;
    struct view events;   /* wire/events/event_message.h */
    struct view messages; /* wire/events/publish_message.h */
};

struct receipt {
    struct attempt_id id;
    uint64_t lowest_open; /* as in `struct attempt` */
    struct view body;     /* encoded; empty if only the id is known */
};

void receipt_write(struct buffer *receipts, const struct receipt *receipt);
/* `body` may be NULL. `scratch` is overwritten. */
void receipt_add(struct buffer *receipts, struct buffer *scratch, const struct attempt *attempt,
                 const struct receipt_body *body);
/* Returns false after the last receipt, or at a malformed one. */
bool receipt_read(struct reader *receipts, struct receipt *ret_receipt);
bool receipts_are_valid(struct view receipts);
bool receipt_body_decode(struct view bytes, struct receipt_body *ret_body);

#endif
