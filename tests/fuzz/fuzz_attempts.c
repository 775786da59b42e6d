/* Arbitrary bytes as each of the formats of wire/log/receipt.h. */
#include "wire/log/receipt.h"
#include "wire/operations/operation_message.h"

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

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view bytes = view_of(data, size);
    struct reader receipts = reader_of(bytes);
    for (struct receipt receipt; receipt_read(&receipts, &receipt);) {
        check_body(receipt.body);
    }
    check_body(bytes);
    struct message_operation operation = {0};
    message_decode_operation_fields(bytes, &operation);
    return 0;
}
