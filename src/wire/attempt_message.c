#include "wire/attempt_message.h"

#include "base/hash.h"
#include "wire/tagged.h"

enum { PUT_TAG_PROPOSAL = 1 };

uint64_t process_tag(struct node_id node, uint64_t run) {
    return hash64(view_of(node.bytes, sizeof(node.bytes)), run) | 1;
}

void attempt_id_write(struct buffer *buffer, struct attempt_id id) {
    write_u64(buffer, id.process);
    write_varint(buffer, id.number);
}

struct attempt_id attempt_id_read(struct reader *reader) {
    struct attempt_id id = {.process = read_u64(reader)};
    id.number = read_varint(reader);
    reader_require(reader, id.number <= ATTEMPT_NUMBER_MAX);
    return id;
}

/* ---- receipts ---- */

void receipt_write(struct buffer *receipts, const struct receipt *receipt) {
    attempt_id_write(receipts, receipt->id);
    write_varint(receipts, receipt->id.number - receipt->lowest_open);
    write_sized(receipts, receipt->body);
}

void receipt_add(struct buffer *receipts, struct buffer *scratch, const struct attempt *attempt,
                 const struct receipt_body *body) {
    buffer_clear(scratch);
    if (body != NULL && buffer_size(receipts) + body->result.object.size + body->events.size + body->messages.size <=
                            RECEIPT_BYTES_MAX) {
        result_encode(scratch, &body->result);
        write_sized(scratch, body->events);
        write_sized(scratch, body->messages);
    }
    receipt_write(receipts, &(struct receipt){attempt->id, attempt->lowest_open, buffer_view(scratch)});
}

bool receipt_read(struct reader *receipts, struct receipt *ret_receipt) {
    if (reader_left(receipts) == 0 || receipts->failed) {
        return false;
    }
    ret_receipt->id = attempt_id_read(receipts);
    const uint64_t distance = read_varint(receipts);
    ret_receipt->lowest_open = ret_receipt->id.number - distance;
    ret_receipt->body = read_sized(receipts);
    reader_require(receipts, distance <= ret_receipt->id.number);
    return !receipts->failed;
}

bool receipts_are_valid(struct view receipts) {
    struct reader reader = reader_of(receipts);
    for (struct receipt receipt; receipt_read(&reader, &receipt);) {
    }
    return reader_finished(&reader);
}

bool receipt_body_decode(struct view bytes, struct receipt_body *ret_body) {
    struct reader reader = reader_of(bytes);
    if (!result_decode(&reader, &ret_body->result)) {
        return false;
    }
    ret_body->events = read_sized(&reader);
    ret_body->messages = read_sized(&reader);
    return reader_finished(&reader) &&
           (outcome_is_good(ret_body->result.outcome) || ret_body->result.outcome == OUTCOME_REFUSED);
}

/* ---- proposals ---- */

static void write_proposal(struct buffer *buffer, const struct proposal *proposal) {
    write_varint(buffer, proposal->id);
    write_sized(buffer, proposal->receipts);
    write_u64(buffer, proposal->witness);
    write_u16(buffer, proposal->partition.value);
    write_varint(buffer, proposal->renewal_deadline.ms);
    write_sized(buffer, proposal->entries);
}

void message_encode_proposal(struct buffer *buffer, const struct proposal *proposal) {
    const size_t frame = frame_begin(buffer, MESSAGE_PROPOSAL);
    write_proposal(buffer, proposal);
    frame_end(buffer, frame);
}

void message_encode_put_with_proposal(struct buffer *buffer, struct buffer *scratch, const struct message_put *put,
                                      const struct proposal *proposal) {
    const size_t frame = frame_begin(buffer, MESSAGE_PUT);
    message_add_put(buffer, put);
    const size_t fields = buffer_size(buffer);
    buffer_clear(scratch);
    write_proposal(scratch, proposal);
    tagged_write(buffer, PUT_TAG_PROPOSAL, buffer_view(scratch));
    frame_end_tagged(buffer, frame, fields);
}

struct view proposal_of_put(struct view tagged) {
    return tagged_value(tagged, PUT_TAG_PROPOSAL);
}

bool proposal_decode(struct view bytes, struct proposal *ret_proposal) {
    struct reader reader = reader_of(bytes);
    *ret_proposal = (struct proposal){.id = read_varint(&reader)};
    ret_proposal->receipts = read_sized(&reader);
    ret_proposal->witness = read_u64(&reader);
    ret_proposal->partition.value = read_u16(&reader);
    ret_proposal->renewal_deadline.ms = read_varint(&reader);
    ret_proposal->entries = read_sized(&reader);
    return reader_finished(&reader);
}

void message_encode_proposal_answer(struct buffer *buffer, uint64_t id, enum proposal_answer answer) {
    const size_t frame = frame_begin(buffer, MESSAGE_PROPOSAL_ANSWER);
    write_varint(buffer, id);
    write_u8(buffer, (uint8_t)answer);
    frame_end(buffer, frame);
}

bool message_decode_proposal_answer(struct view body, uint64_t *ret_id, enum proposal_answer *ret_answer) {
    struct reader reader = reader_of(body);
    *ret_id = read_varint(&reader);
    const uint8_t answer = read_u8(&reader);
    *ret_answer = (enum proposal_answer)answer;
    return reader_finished(&reader) && answer <= PROPOSAL_DIFFERS;
}

/* ---- inquiries ---- */

void inquiry_question_encode(struct buffer *buffer, const struct inquiry_question *question) {
    attempt_id_write(buffer, question->attempt);
    write_u64(buffer, question->process);
}

bool inquiry_question_decode(struct view bytes, struct inquiry_question *ret_question) {
    struct reader reader = reader_of(bytes);
    ret_question->attempt = attempt_id_read(&reader);
    ret_question->process = read_u64(&reader);
    return reader_finished(&reader);
}

void found_write_add(struct buffer *writes, const struct found_write *write) {
    write_sized(writes, write->body);
    write_varint(writes, write->renewal_deadline.ms);
    write_sized(writes, write->entries);
}

bool found_write_read(struct reader *writes, struct found_write *ret_write) {
    if (reader_left(writes) == 0) {
        return false;
    }
    ret_write->body = read_sized(writes);
    ret_write->renewal_deadline.ms = read_varint(writes);
    ret_write->entries = read_sized(writes);
    return !writes->failed;
}

/* ---- freeing receipts ---- */

void message_encode_open_attempts(struct buffer *buffer, const struct open_attempts *open) {
    const size_t frame = frame_begin(buffer, MESSAGE_OPEN_ATTEMPTS);
    attempt_id_write(buffer, open->next);
    for (size_t i = 0; i < open->count; i++) {
        write_varint(buffer, open->numbers[i] - (i > 0 ? open->numbers[i - 1] : 0));
    }
    frame_end(buffer, frame);
}

bool message_decode_open_attempts(struct view body, struct arena *arena, struct open_attempts *ret_open) {
    struct reader reader = reader_of(body);
    struct open_attempts open = {.next = attempt_id_read(&reader)};
    for (uint64_t number = 0; reader_left(&reader) > 0 && !reader.failed;) {
        const uint64_t step = read_varint(&reader);
        if (step == 0 || step >= open.next.number - number) {
            return false;
        }
        number += step;
        open.numbers = arena_grow(arena, open.numbers, open.count, sizeof(*open.numbers));
        open.numbers[open.count++] = number;
    }
    *ret_open = open;
    return !reader.failed;
}
