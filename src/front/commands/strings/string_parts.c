#include "front/commands/strings/string_parts.h"

#include "front/pending/answer.h"

void string_part_submit(struct call *call, const struct pending_kind *kind, uint8_t option, struct string_range range) {
    uint8_t extra[STRING_RANGE_BYTES + 1] = {[STRING_RANGE_BYTES] = option};
    const struct operation read = {.kind = OPERATION_READ,
                                   .key = call->arguments[1],
                                   .context = string_range_encode(range, extra),
                                   .read.omits_string = true};
    call_submit_with(call, kind, view_of(extra, sizeof(extra)), &read);
}

bool string_part_of(struct answer *answer, struct string_part *ret_part) {
    const struct value *value;
    if (!answer_is_good(answer) || !answer_string(answer, &value)) {
        return false;
    }
    answer_count_hit(answer, value != NULL);
    struct reader cut = reader_of(answer->result->context);
    struct reader extra = reader_of(blob_view(&answer->pending->extra));
    const struct view range = read_bytes(&extra, STRING_RANGE_BYTES);
    *ret_part = (struct string_part){.option = read_u8(&extra)};
    if (value != NULL) {
        const bool is_cut = reader_left(&cut) > 0;
        ret_part->bytes = is_cut ? value->bytes : string_range_select(range, value->bytes);
        ret_part->whole_size = is_cut ? read_varint(&cut) : value->bytes.size;
    }
    return true;
}
