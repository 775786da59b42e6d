#include "base/identity.h"

#include "base/text/ascii.h"

void node_id_to_text(struct node_id id, char text[NODE_ID_TEXT_SIZE]) {
    hex_encode(view_of(id.bytes, sizeof(id.bytes)), text);
    text[NODE_ID_TEXT_SIZE - 1] = '\0';
}

bool node_id_from_text(const char *text, struct node_id *ret) {
    struct node_id id;
    if (!hex_decode(view_of_string(text), id.bytes, sizeof(id.bytes))) {
        return false;
    }
    *ret = id;
    return true;
}
