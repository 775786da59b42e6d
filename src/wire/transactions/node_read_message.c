#include "wire/transactions/node_read_message.h"

void node_request_begin(struct buffer *request, const struct collection_part *part) {
    write_u64(request, part->generation);
    write_u64(request, hash64(part->bytes, 0));
}

void node_request_add(struct buffer *request, uint64_t id) {
    write_varint(request, id);
}

bool node_request_decode(struct view bytes, struct node_request *ret_request) {
    ret_request->ids = reader_of(bytes);
    ret_request->generation = read_u64(&ret_request->ids);
    ret_request->header_hash = read_u64(&ret_request->ids);
    return !ret_request->ids.failed;
}

bool node_request_next(struct node_request *request, uint64_t *ret_id) {
    if (request->ids.failed || reader_left(&request->ids) == 0) {
        return false;
    }
    *ret_id = read_varint(&request->ids);
    return !request->ids.failed;
}

void node_answer_add(struct buffer *answer, uint64_t id, struct view node) {
    write_varint(answer, id);
    write_sized(answer, node);
}

bool node_answer_next(struct reader *answer, uint64_t *ret_id, struct view *ret_node) {
    if (answer->failed || reader_left(answer) == 0) {
        return false;
    }
    *ret_id = read_varint(answer);
    *ret_node = read_sized(answer);
    return !answer->failed;
}
