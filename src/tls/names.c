#include "tls/names.h"

#include "base/text/ascii.h"

#include <stdio.h>

static const struct view node_scheme = {(const uint8_t *)"gramme:", 7};
static const struct view user_scheme = {(const uint8_t *)"gramme:user/", 12};
static const struct view shard_protocol = {(const uint8_t *)"gramme/", 7};

enum { DIGITS = NODE_ID_TEXT_SIZE - 1 };

bool tls_read_node(struct view uri, struct cluster_id *ret_cluster, struct node_id *ret_node) {
    struct cluster_id cluster;
    struct node_id node;
    if (uri.size != node_scheme.size + DIGITS + 1 + DIGITS || !view_starts_with(uri, node_scheme)) {
        return false;
    }
    const uint8_t *ids = uri.data + node_scheme.size;
    if (!hex_decode(view_of(ids, DIGITS), cluster.bytes, sizeof(cluster.bytes)) || ids[DIGITS] != '/' ||
        !hex_decode(view_of(ids + DIGITS + 1, DIGITS), node.bytes, sizeof(node.bytes))) {
        return false;
    }
    *ret_cluster = cluster;
    *ret_node = node;
    return true;
}

struct view tls_read_user(struct view uri) {
    size_t skipped = view_starts_with(uri, user_scheme) ? user_scheme.size : 0;
    return view_slice(uri, skipped, uri.size - skipped);
}

size_t tls_write_protocols(uint32_t shard, uint8_t ret_protocols[TLS_PROTOCOLS_SIZE]) {
    int size = snprintf((char *)ret_protocols + 1, TLS_PROTOCOLS_SIZE - 1, "gramme/%u", shard);
    ret_protocols[0] = (uint8_t)size;
    return (size_t)size + 1;
}

bool tls_read_protocols(struct view protocols, uint32_t *ret_shard) {
    if (protocols.size < 2 || (size_t)(protocols.data[0] << 8 | protocols.data[1]) != protocols.size - 2) {
        return false;
    }
    struct view left = view_slice(protocols, 2, protocols.size - 2);
    while (left.size > 0 && left.data[0] < left.size) {
        struct view protocol = view_slice(left, 1, left.data[0]);
        uint64_t shard;
        if (view_starts_with(protocol, shard_protocol) &&
            view_to_uint64(view_slice(protocol, shard_protocol.size, protocol.size - shard_protocol.size), &shard) &&
            shard <= UINT16_MAX) {
            *ret_shard = (uint32_t)shard;
            return true;
        }
        left = view_slice(left, 1 + (size_t)left.data[0], left.size - 1 - left.data[0]);
    }
    return false;
}
