/* A *tunnel* is a byte stream between two shards that cannot reach each other. It takes the place of a socket: the link
 * on it has the usual handshake, pings and messages. The bytes pass through a third node, the *relay*, on the direct
 * links that the two ends have to it, the *carriers*. links/path.h decides when a lane uses a tunnel.
 *
 *      dialer                        relay                          acceptor
 *      OPENING  --- OPEN --------->  OPENING  --- INCOMING ------>
 *      OPEN     <-- ACCEPT --------  OPEN     <-- ACCEPT ---------  OPEN
 *               <-- DATA, CREDIT ->           <-- DATA, CREDIT -->
 *               <-- FINISH --------           <-- FINISH ---------  the direct link is back
 *               --- FINISH ------->  freed    --- FINISH -------->
 *
 *      any state --CLOSE, a lost carrier, or a message that breaks a rule--> CLOSED
 *
 * A `struct tunnel` is one leg, on one carrier. An end has one leg, and a relay has two. Two shards that have a lane
 * share a partition, and the relay's shard for that partition has a lane to both, so a tunnel never changes threads.
 * Bulk lanes use bulk carriers, so large messages delay no heartbeat.
 *
 * Invariants:
 *   1. A carrier is a direct link that is up, and only OPEN makes a node a relay. So a tunnel has exactly two hops.
 *   2. The relay is in the region of an end. Data therefore enters no region that the direct link would not reach.
 *   3. A leg has sent at most one window more than the far end has credited. The relay enforces that, and keeps one
 *      tunnel for each lane, so its memory is bounded. The rest waits in the sender's link, as it would for a socket.
 *   4. The receiver gets a prefix of the sender's stream. Any gap closes the tunnel.
 *   5. The relay names the dialer by the carrier on which OPEN came, and the dialer's HELLO must agree. The two ends
 *      also prove the cluster's secret to each other, and each checks the other's membership itself.
 *   6. No function here frees a link. The link of a closed tunnel ends in a later step. */
#ifndef GRAMME_CORE_LINKS_TUNNEL_H
#define GRAMME_CORE_LINKS_TUNNEL_H

#include "links/lane.h"
#include "wire/links/tunnel_message.h"

enum { TUNNEL_WINDOW_BYTES = 256 * 1024, TUNNEL_BULK_WINDOW_BYTES = 2 * 1024 * 1024 };

enum tunnel_state { TUNNEL_STATE_OPENING, TUNNEL_STATE_OPEN, TUNNEL_STATE_CLOSED };

struct tunnel {
    enum tunnel_state state;
    struct link *carrier; /* NULL once closed */
    struct list_node on_carrier;
    uint64_t id;
    struct link *link;     /* at an end */
    struct tunnel *onward; /* at the relay: the other leg */
    struct member_index relay;
    struct tunnel_name name;
    bool is_outgoing;            /* this shard has chosen the id */
    uint64_t sent, acknowledged; /* offsets in the stream that leaves on the carrier */
    uint64_t received, credited; /* offsets in the stream that arrives on it */
    uint64_t last_offset;        /* where the leaving stream ends; UINT64_MAX until tunnel_finish() */
    bool has_sent_finish, has_received_finish;
};

/* What a message on a carrier means for the link at this end of its tunnel. */
enum tunnel_news { TUNNEL_NO_NEWS, TUNNEL_CONNECTED, TUNNEL_HAS_INPUT, TUNNEL_HAS_FINISHED };

/* The link on which the lane could open a tunnel through that member, or NULL. */
struct link *tunnel_find_carrier(const struct shard *shard, const struct lane *lane, struct member_index relay);
/* Returns a new link of the lane in LINK_DIALING. `is_requested`: see struct message_tunnel. */
struct link *tunnel_dial(struct shard *shard, struct lane *lane, struct link *carrier, bool is_requested);
/* Takes a message that has an id. Sets *ret_link if there is news. */
enum tunnel_news tunnel_receive(struct shard *shard, struct link *carrier, const struct message_tunnel *message,
                                struct link **ret_link);
/* Moves the output of the carrier's tunnels into its own, as far as their windows allow. */
void tunnels_fill_carrier(struct link *carrier);
/* Ends the leaving stream after the link's present output. Later output stays in the link. */
void tunnel_finish(struct shard *shard, struct tunnel *tunnel);
void tunnel_close(struct shard *shard, struct tunnel *tunnel);
/* Closes all tunnels of a carrier that is about to end. */
void tunnels_lose_carrier(struct shard *shard, struct link *carrier);
/* Frees the leg of a link that is about to end. */
void tunnel_free(struct shard *shard, struct tunnel *tunnel);

#endif
