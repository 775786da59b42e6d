/* Reads the messages that a node sends into tunnels (links/tunnel.h), so that the checkers see a relayed message as one
 * from its sender to its receiver. Without that, a relayed request would seem never to have left its region. */
#ifndef GRAMME_SIM_WORLD_TUNNEL_TAPS_H
#define GRAMME_SIM_WORLD_TUNNEL_TAPS_H

#include "wire/links/tunnel_message.h"

struct tunnel_tap {
    uint64_t id;
    uint32_t sender; /* the end of the carrier that is an end of the tunnel too */
    struct node_id receiver;
    struct frame_reader reader;
};

/* The tunnels of one carrier. It starts as zero. */
struct tunnel_taps {
    struct tunnel_tap *items;
    size_t count;
};

void tunnel_taps_release(struct tunnel_taps *taps);
/* Takes a TUNNEL that the carrier's end `from` sends. If the message has bytes that enter a tunnel there, it returns
 * that tunnel's tap, whose reader must get them. The pointer is valid until the next call. */
struct tunnel_tap *tunnel_taps_take(struct tunnel_taps *taps, uint32_t from, const struct message_tunnel *message);

#endif
