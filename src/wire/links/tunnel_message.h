/* TUNNEL carries one connection between two nodes over their connections to a third (links/tunnel.h), and moves a
 * connection from one path to another (links/path.h). */
#ifndef GRAMME_WIRE_LINKS_TUNNEL_MESSAGE_H
#define GRAMME_WIRE_LINKS_TUNNEL_MESSAGE_H

#include "base/identity.h"
#include "wire/frame.h"

enum { MESSAGE_TUNNEL = 39 };

/* A relay forwards only whole messages, so larger pieces would look like silence on a narrow link. */
enum { TUNNEL_PIECE_BYTES_MAX = 8 * 1024 };

enum tunnel_verb {
    /* These travel on a carrier, and have an `id`. */
    TUNNEL_OPEN,     /* from the dialer to the relay: `node` and its shards are the acceptor's */
    TUNNEL_INCOMING, /* from the relay to the acceptor: `node` is the dialer */
    TUNNEL_ACCEPT,
    TUNNEL_DATA,   /* `bytes` begin at `offset` of the sender's stream */
    TUNNEL_CREDIT, /* the sender has received the stream up to `offset` */
    TUNNEL_FINISH, /* the sender's stream ends at `offset`, and continues on the direct connection */
    TUNNEL_CLOSE,
    /* These travel between the two ends. */
    TUNNEL_WANTED,  /* the acceptor hears nothing on this connection */
    TUNNEL_RESUME,  /* in place of the dialer's STATE: this connection is to continue the tunnel `name` */
    TUNNEL_RESUMED, /* in place of the acceptor's STATE: the acceptor's stream continues here */
    TUNNEL_VERB_COUNT,
};

/* The same at both ends, and never used again. */
struct tunnel_name {
    uint64_t run; /* of the dialer's process */
    uint64_t number;
};

struct message_tunnel {
    enum tunnel_verb verb;
    uint64_t id; /* of the tunnel on this carrier */
    struct tunnel_name name;
    struct node_id node;
    uint16_t shard;       /* of `node` */
    uint16_t shard_count; /* of `node`, as far as the sender knows */
    bool is_requested;    /* only the acceptor's WANTED has caused this tunnel */
    uint64_t offset;
    struct view bytes; /* borrowed */
};

void message_encode_tunnel(struct buffer *buffer, const struct message_tunnel *message);
bool message_decode_tunnel(struct view body, struct message_tunnel *ret_message);

#endif
