/* How a transaction asks the holder of a lock for tree nodes (coordinator/locks/node_reads.h).
 *
 *      request = u64 generation, u64 hash of the header, varint id*
 *      answer  = (varint id, sized node)*          an empty node is missing */
#ifndef GRAMME_WIRE_TRANSACTIONS_NODE_READ_MESSAGE_H
#define GRAMME_WIRE_TRANSACTIONS_NODE_READ_MESSAGE_H

#include "base/codec.h"
#include "version/object.h"

struct node_request {
    uint64_t generation;
    uint64_t header_hash;
    struct reader ids;
};

void node_request_begin(struct buffer *request, const struct collection_part *part);
void node_request_add(struct buffer *request, uint64_t id);
/* Borrows `bytes`. */
bool node_request_decode(struct view bytes, struct node_request *ret_request);
/* Returns false after the last id that is whole. */
bool node_request_next(struct node_request *request, uint64_t *ret_id);

void node_answer_add(struct buffer *answer, uint64_t id, struct view node);
/* Returns false after the last node that is whole. */
bool node_answer_next(struct reader *answer, uint64_t *ret_id, struct view *ret_node);

#endif
