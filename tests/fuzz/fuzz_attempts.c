/* Arbitrary bytes as each of the formats of wire/attempt_message.h. */
#include "wire/attempt_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A body that decodes must do so again after it has been encoded. */
static void check_body(struct view bytes) {
    struct receipt_body body;
    struct receipt_body again;
    struct receipt receipt;
    struct buffer receipts = {0};
    struct buffer scratch = {0};
    if (bytes.size > RECEIPT_BYTES_MAX || !receipt_body_decode(bytes, &body)) {
        return;
    }
    receipt_add(&receipts, &scratch, &(struct attempt){.id = {1, 1}}, &body);
    struct reader reader = reader_of(buffer_view(&receipts));
    const bool is_valid = receipt_read(&reader, &receipt) && receipt_body_decode(receipt.body, &again);
    ENSURE(is_valid && view_equal(again.result.object, body.result.object) && view_equal(again.events, body.events));
    buffer_release(&receipts);
    buffer_release(&scratch);
}

static void check_open_attempts(struct view bytes) {
    struct arena arena = {0};
    struct open_attempts open = {0};
    const bool is_valid = message_decode_open_attempts(bytes, &arena, &open);
    for (size_t i = 0; is_valid && i < open.count; i++) {
        ENSURE(open.numbers[i] < (i + 1 < open.count ? open.numbers[i + 1] : open.next.number));
    }
    arena_release(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view bytes = view_of(data, size);
    struct proposal proposal;
    if (proposal_decode(bytes, &proposal) || proposal_decode(proposal_of_put(bytes), &proposal)) {
        struct reader receipts = reader_of(proposal.receipts);
        for (struct receipt receipt; receipt_read(&receipts, &receipt);) {
            check_body(receipt.body);
        }
    }
    struct reader writes = reader_of(bytes);
    for (struct found_write write; found_write_read(&writes, &write);) {
        check_body(write.body);
    }
    check_body(bytes);
    check_open_attempts(bytes);
    (void)inquiry_question_decode(bytes, &(struct inquiry_question){0});
    (void)message_decode_proposal_answer(bytes, &(uint64_t){0}, &(enum proposal_answer){0});
    struct message_operation operation = {0};
    message_decode_operation_fields(bytes, &operation);
    return 0;
}
