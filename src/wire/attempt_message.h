/* The messages by which a client's node learns what became of a write (docs/internals/failover.md).
 *
 *     id       = u64 process, varint number
 *     receipt  = id, varint (number - lowest open number), sized [result, sized events, sized messages]
 *     proposal = varint id, sized receipt*, u64 witness, u16 partition, varint renewal deadline, sized redo entry*
 *
 * A proposal is a tagged field of the PUT with its delta, or a message of its own with redo entries. Logs store
 * receipts (wire/log_format.h). All decoders borrow from their input. */
#ifndef GRAMME_WIRE_ATTEMPT_MESSAGE_H
#define GRAMME_WIRE_ATTEMPT_MESSAGE_H

#include "base/limits.h"
#include "wire/message.h"

enum {
    MESSAGE_PROPOSAL = 217,
    MESSAGE_PROPOSAL_ANSWER = 219,
    MESSAGE_LIST_ATTEMPTS = 220, /* no body */
    MESSAGE_OPEN_ATTEMPTS = 221,
};

/* The limit for all replies of one write, and also for its deltas. Beyond it, receipts have only their ids. */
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
    struct view events;   /* wire/event_message.h */
    struct view messages; /* wire/publish_message.h */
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

/* ---- proposals ---- */

struct proposal {
    uint64_t id;
    struct view receipts;
    uint64_t witness; /* the process that it is meant for */
    struct partition partition;
    struct wall_time renewal_deadline; /* shared/renewals.h */
    struct view entries;               /* wire/redo_message.h */
};

/* The values are sent. DIFFERS means that the witness lacks the copy that an optimistic write has assumed. */
enum proposal_answer { PROPOSAL_ACCEPTED, PROPOSAL_REFUSED, PROPOSAL_DIFFERS };

void message_encode_proposal(struct buffer *buffer, const struct proposal *proposal);
void message_encode_put_with_proposal(struct buffer *buffer, struct buffer *scratch, const struct message_put *put,
                                      const struct proposal *proposal);
/* The encoded proposal among the tagged fields of a PUT. It is empty if there is none. */
struct view proposal_of_put(struct view tagged);
bool proposal_decode(struct view bytes, struct proposal *ret_proposal);

void message_encode_proposal_answer(struct buffer *buffer, uint64_t id, enum proposal_answer answer);
bool message_decode_proposal_answer(struct view body, uint64_t *ret_id, enum proposal_answer *ret_answer);

/* ---- inquiries ---- */

/* The value of an OPERATION_INQUIRE. Its result is DONE with a series of found writes, UNCHANGED if the process has
 * never had a receipt, or REFUSED if it cannot tell. */
struct inquiry_question {
    struct attempt_id attempt;
    uint64_t process; /* that is asked */
};

struct found_write {
    struct view body; /* of its receipt */
    struct wall_time renewal_deadline;
    struct view entries;
};

void inquiry_question_encode(struct buffer *buffer, const struct inquiry_question *question);
bool inquiry_question_decode(struct view bytes, struct inquiry_question *ret_question);
void found_write_add(struct buffer *writes, const struct found_write *write);
/* Returns false after the last write, or at a malformed one. */
bool found_write_read(struct reader *writes, struct found_write *ret_write);

/* ---- freeing receipts ---- */

/* All other attempts of that shard with a number below `next` have ended. */
struct open_attempts {
    struct attempt_id next;
    uint64_t *numbers; /* in ascending order */
    size_t count;
};

void message_encode_open_attempts(struct buffer *buffer, const struct open_attempts *open);
bool message_decode_open_attempts(struct view body, struct arena *arena, struct open_attempts *ret_open);

#endif
