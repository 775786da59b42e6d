#include "front/node_names.h"

struct node_address node_address_split(struct view whole) {
    size_t colon = whole.size;
    while (colon > 0 && whole.data[colon - 1] != ':') {
        colon--;
    }
    struct node_address address = {.host = view_slice(whole, 0, colon == 0 ? 0 : colon - 1)};
    if (address.host.size >= 2 && address.host.data[0] == '[') {
        address.host = view_slice(address.host, 1, address.host.size - 2);
    }
    uint64_t port = 0;
    if (view_to_uint64(view_slice(whole, colon, whole.size - colon), &port)) {
        address.port = port;
    }
    return address;
}

struct node_address node_address_parse(const char *text, uint32_t port_offset) {
    struct node_address address = node_address_split(view_of_string(text));
    address.port += address.port != 0 ? port_offset : 0;
    return address;
}

struct view node_name(struct node_id id, char text[NODE_NAME_BYTES]) {
    const size_t digits = NODE_ID_TEXT_SIZE - 1;
    node_id_to_text(id, text);
    memset(text + digits, '0', NODE_NAME_BYTES - digits);
    return view_of(text, NODE_NAME_BYTES);
}
