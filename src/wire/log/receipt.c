#include "wire/log/receipt.h"

#include "base/hashing/hash.h"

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
