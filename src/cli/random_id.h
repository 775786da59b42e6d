/* Names that no other node or cluster will ever have. */
#ifndef GRAMME_CLI_RANDOM_ID_H
#define GRAMME_CLI_RANDOM_ID_H

#include "base/identity.h"

#include <stdlib.h>

static inline void draw_id(char text[NODE_ID_TEXT_SIZE]) {
    struct node_id id;
    arc4random_buf(id.bytes, sizeof(id.bytes));
    node_id_to_text(id, text);
}

#endif
