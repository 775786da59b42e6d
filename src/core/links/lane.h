/* Lanes: how a shard reaches the shards of other nodes. A lane is a place in a table, (peer, peer's shard, small or
 * bulk); a link is the connection that fills it for a while. The node with the lesser id dials, so there is one link
 * per lane; small messages and large ones go by different links, so that a value of megabytes delays no
 * acknowledgement.
 *
 *      EMPTY --redial timer--> DIALING --connected--> proving --both proofs--> GREETING --peer's STATE fits--> UP
 *        ^                        |                       |                        |                           |
 *        +------------------------+------ closed ---------+------------------------+---------------------------+
 *
 *      core/peer_proof.h has the two states of proving. The acceptor's link begins in the first. At both ends, a link
 *      fills its lane only when the peer's STATE has come.
 *
 * A link runs on a socket, or in a tunnel through a third node when the direct path is cut (links/path.h).
 *
 * Who dials must know where the other one is, and that may have changed (links/addresses.h). So a node that
 * waits for a dial in vain knocks: its first shard dials the other's first shard for no lane, says STATE and its own
 * record, and is hung up on, or contradicted, and knocks again. The other knows now where to dial, and does. If it has
 * an old log and has never heard of who knocks, it answers with STATE, and is told the log. A knock never takes a lane,
 * so it may cross anything.
 *
 * What holds: a lane has at most one link; an UP link has a lane, and the lane has it; a watched link heard nothing
 * from for as long as peer_patience_ms() says is silent: it stays open, nothing but pings and answers is sent on it,
 * and its peer does not count as reachable. After ABANDON_MS it is closed and dialed again, because TCP retries a dead
 * path ever more rarely, up to minutes apart (RFC 6298), and the waiting output is worthless by then. */
#ifndef GRAMME_CORE_LINKS_LANE_H
#define GRAMME_CORE_LINKS_LANE_H

#include "base/figure.h"
#include "base/list.h"
#include "links/clocks.h"
#include "links/symptom.h"
#include "ring/regions.h"
#include "shared/alarm.h"
#include "shared/driver.h"
#include "shared/origin.h"
#include "wire/frame.h"
#include "wire/message.h"
#include "wire/links/space_message.h"

enum {
    HEARTBEAT_MS = 100,   /* a watched link (keepalive.h) is pinged when it was quiet for so long */
    PROBE_MS = 1000,      /* and whatever was sent, so that the peer's clock is known */
    LOCAL_PROBE_MS = 300, /* within a region, a slow link must be known before a request misses its deadline */
    SILENCE_MS = 500,     /* nothing heard for so long: out of reach */
    SILENCE_MOST_MS = 1500,
    ABANDON_MS = 5000,    /* nothing heard for so long: closed */
    REDIAL_LEAST_MS = 50, /* doubled at each failure */
    REDIAL_MOST_MS = 1000,
    RELINK_MS = 2 * REDIAL_MOST_MS, /* between the first link that is back and the last */
    KNOCK_LEAST_MS = 1000,          /* not dialed for so long: knock; doubled each time */
    KNOCK_MOST_MS = 2000,
    REFUSAL_SHOWN_MS = 5 * KNOCK_MOST_MS, /* a refused peer dials or knocks again well within this time */
    GREETING_MS = 2000,                   /* for the proof, and again for the rest of the handshake */
    BULK_BYTES = 64 * 1024,               /* messages from this size on go by the bulk link */
    LINK_OUTPUT_MOST = 256 * 1024 * 1024,
    LATER_MS = 1,                 /* what nobody waits for is sent after so long, */
    LATER_BYTES_MOST = 32 * 1024, /* or when there is so much of it */
};

/* Measurements for links/link_health.h. */
struct peer_health {
    uint64_t round_trips_ns; /* the total time of the pings that were timed since the last check */
    uint32_t round_trips;
    uint32_t down_checks; /* consecutive checks that found the peer unreachable or relayed */
    struct symptom slow;
};

/* Why a handshake failed before the proof. */
enum peer_refusal { REFUSAL_NONE, REFUSAL_OLDER_RELEASE, REFUSAL_OTHER_SECRET };

struct peer {
    struct member_index member;
    struct node_id id;
    uint16_t shard_count; /* 0: not heard yet, taken for ours */
    uint16_t version;     /* of the protocol, that its links speak: a run of a process has one; 0: not heard yet */
    uint32_t requests;    /* that it had under way, as it said last; from PROTOCOL_VERSION_NEXT on */
    uint64_t run;         /* of the peer's process, from its last HELLO */
    uint64_t process;     /* the process_tag() of that run; 0: not heard yet */
    struct instant process_since; /* when this shard met that process */
    uint64_t leaving_run;         /* of the process that said it leaves (links/leaving.h); 0: none did */
    struct release release;       /* from its last HELLO */
    enum peer_refusal refusal;    /* these two: peer_recent_refusal() */
    struct instant refused_until;
    struct peer_health health;
    uint64_t round_trip_ns; /* smoothed; 0: not measured yet */
    uint64_t echo_ns;       /* the latest round trip */
    struct instant echoed;
    struct instant impaired_until; /* links/impairment.h; 0: it is not. This node has one too */
    struct space_report space;     /* links/member_space.h */
    uint64_t bytes_received;
    bool has_wall_offset;
    int64_t wall_offset_ms; /* its civil clock minus ours, transit not taken off */
    struct peer_clock clock;
    bool has_time_offset;
    int64_t time_offset_ns; /* its monotonic clock minus ours, as the least delayed of its recent words told it */
    struct instant time_offset_at;
    uint64_t pause_ns;                   /* the longest between two signs of life, fading; see peer_patience_ms() */
    struct instant moved;                /* links/progress.h; 0: never */
    struct instant partly_received;      /* the last time that only a part of a message had come; 0: never */
    uint64_t latency_p95_ns;             /* of its answers, an estimate; see peer_observe_latency() */
    uint32_t relays_open;                /* operations that were forwarded to it, and that it has not answered */
    struct link *knock;                  /* of ours, at its door */
    struct instant knock_at;             /* the next one */
    uint32_t knock_backoff_ms;           /* 0: there is no need of any */
    uint32_t knock_dials;                /* see addresses_dial() */
    struct lane *lanes[2][LIMIT_SHARDS]; /* [is_bulk][peer's shard]; NULL until wanted */
};

/* How a lane gets its next link (links/path.h). */
struct path {
    struct link *direct, *tunnelled; /* the attempts */
    struct alarm redial, review;
    uint32_t backoff_ms;
    uint32_t dials;           /* since the lane last had a direct link: see addresses_dial() */
    uint32_t tunnel_attempts; /* since it last had a good link */
    struct instant next_tunnel_attempt;
    bool has_just_failed; /* a link or an attempt has ended since the last review, and a tunnel may help */
    bool is_relayed;      /* the lane's latest link was tunnelled */
    uint32_t hold_ms;
    struct instant held_until;
    struct instant returned; /* to the direct path; 0: never */
};

struct lane {
    struct peer *peer;
    struct list_node all;
    struct path path;
    uint32_t generation; /* counts links: an answer goes only to the link that asked */
    uint16_t peer_shard;
    bool is_bulk;
    bool dialed_here; /* wanted by this end */
    struct instant
        shipped_until[LIMIT_REGIONS]; /* by the peer's shard, on this clock; 0: unknown (regions/unshipped.h) */
    struct link *link;
};

enum link_state { LINK_DIALING, LINK_AWAITS_HELLO, LINK_AWAITS_PROOF, LINK_GREETING, LINK_UP };

struct link {
    struct lane *lane;     /* NULL: accepted, STATE not seen; or a knock */
    struct peer *knocks;   /* a knock of ours at that one's door */
    struct peer *knocker;  /* a knock of that one: its record comes next */
    void *handle;          /* the driver's, for a direct link */
    struct tunnel *tunnel; /* links/tunnel.h; NULL: the link is direct */
    struct list carried;   /* the tunnels that a direct link carries */
    struct list_node all;
    enum link_state state;
    bool resumes; /* these three: links/path.h */
    bool is_missed;
    struct instant wanted_at; /* when the acceptor last said WANTED; 0: never */
    bool silent;
    bool has_greeted;       /* our STATE is out */
    bool awaits_keyspaces;  /* GREETING: their table comes before anything else */
    bool awaits_users;      /* GREETING: likewise, behind the keyspaces */
    bool awaits_membership; /* GREETING: their log, and then their STATE counts */
    bool is_refused;        /* the peer has been told why, and the link ends by itself */
    bool is_proved;         /* who the other end is (shard_link_proved()) */
    struct node_id proved;
    uint64_t membership; /* the version that the other end is known to have */
    struct message_hello hello;
    struct buffer own_hello, peer_hello; /* the bodies that the proofs sign; empty afterwards */
    bool awake;                          /* the driver was told of the output of this turn */
    bool has_later;                      /* output that may wait, and of which the driver was not told */
    uint64_t run;                        /* of the process at the other end, from its HELLO */
    uint16_t version;                    /* of the protocol: the latest that both ends speak; 0 before its HELLO */
    uint32_t pings_open;                 /* sent, and not answered by a pong */
    struct instant probed;               /* when the ping was sent that the next pong answers; 0: that is not known */
    struct instant pong_due_since;       /* the later of the first open ping and the last pong; 0: no ping is open */
    struct instant probe_at;
    struct instant probed_again; /* when the latest ping was sent, if it repeats an unanswered probe; otherwise 0 */
    struct instant pinged_at;    /* the first ping since the peer was last heard; 0: none */
    uint32_t pongs_awaited;      /* since this node said that it leaves */
    struct instant timed_at;     /* when the ping that is being timed was sent */
    uint32_t timed_pongs;        /* pongs until that ping is answered; 0: none is being timed */
    struct instant since;
    struct instant last_heard;
    struct instant unheard_since, unheard_at; /* the peer's first and latest report that it hears nothing */
    struct instant last_sent;
    struct instant used_at; /* for more than pings, in either direction (keepalive.h) */
    struct space_report space_sent;
    struct instant space_sent_at;
    uint32_t space_repeats; /* of that report */
    struct frame_reader reader;
    struct buffer output;
    size_t output_begin; /* at the last heartbeat: it moves when bytes of what is left there have gone */
};

/* Of the actors that a run of a process draws (version/dot.h). */
uint16_t lanes_run_tag(uint64_t run);
void lanes_init(struct shard *shard);
void lanes_release(struct shard *shard);
/* Members came or went. */
void lanes_adopt(struct shard *shard);
void lanes_heartbeat(struct shard *shard);
/* Whether this thread has missed a heartbeat. It is false again after lanes_heartbeat(). */
bool lanes_were_paused(const struct shard *shard);

static inline bool peer_is_leaving(const struct peer *peer) {
    return peer->leaving_run != 0 && peer->leaving_run == peer->run;
}

/* The peer's shard that owns the partition hears us, and takes new requests. Always true of this node itself. */
bool peer_is_reachable(const struct shard *shard, struct member_index member, struct partition partition);
/* The same of one that takes no new requests, since it leaves: what it was asked it still answers. */
bool peer_still_answers(const struct shard *shard, struct member_index member, struct partition partition);
/* It has said nothing for too long, but its link is there. */
bool peer_is_silent(const struct shard *shard, struct member_index member, struct partition partition);
/* Any shard of the peer hears us, and takes new requests. Of this node itself: it does not leave. */
bool peer_is_alive(const struct shard *shard, struct member_index member);
/* See links/impairment.h. The member may be this node. */
bool peer_is_impaired(const struct shard *shard, struct member_index member);
/* Whether the member is impaired, and leaves the partition to another replica. */
bool peer_yields(const struct shard *shard, struct member_index member, struct partition partition);
struct peer *peer_of(struct shard *shard, struct member_index member);
/* The usual time of a ping to the member. 0 until it has been measured. */
uint64_t peer_round_trip_ns(const struct shard *shard, struct member_index member);
/* All that this shard has received from the members of that region, without TCP and TLS headers. */
uint64_t lanes_bytes_received_from(const struct shard *shard, struct region region);
/* Why the member's last handshake was refused, if that is recent. */
enum peer_refusal peer_recent_refusal(const struct shard *shard, struct member_index member);
/* The release that the member ran when it last connected to this shard. The member may be this node. */
struct release peer_release(const struct shard *shard, struct member_index member);
/* The first shards hear each other; they are linked, be it silent. */
bool peer_first_is_reachable(const struct shard *shard, struct member_index member);
bool peer_first_is_up(const struct shard *shard, struct member_index member);
/* It is known anew where the member is. */
void lanes_dial_now(struct shard *shard, struct member_index member);
/* Only the first shard hears a knock, but a member that has restarted needs the connections of all shards. */
void lanes_dial_from_all_shards(struct shard *shard, struct member_index member);
void lanes_on_dial(struct shard *shard, const struct source *source, struct view body);

/* How many shards the peer's node has, and which of them owns the partition. */
uint32_t peer_shard_count(const struct shard *shard, struct member_index member);
uint32_t peer_shard_of(const struct shard *shard, struct member_index member, struct partition partition);

/* The output to encode one message of about `bytes` into, or NULL when the peer is out of reach. */
struct buffer *lane_output(struct shard *shard, struct member_index member, struct partition partition, size_t bytes);
/* The same for what nobody waits for. It leaves with the next message to that peer, or after LATER_MS, so that many
 * such messages cost one system call at either end; their order among all others stays. */
struct buffer *lane_output_later(struct shard *shard, struct member_index member, struct partition partition,
                                 size_t bytes);
/* Likewise, but it may wait for that many milliseconds. */
struct buffer *lane_output_within(struct shard *shard, struct member_index member, struct partition partition,
                                  size_t bytes, uint32_t ms);
/* The same for what must be known there whenever it goes on: the member may be silent. */
struct buffer *lane_output_even_silent(struct shard *shard, struct member_index member, struct partition partition);
/* Something is sent there in this turn anyway. */
bool lane_is_awake(const struct shard *shard, struct member_index member, struct partition partition);
/* The same by that lane, or the bulk one beside it. */
struct buffer *lane_open_output(struct shard *shard, struct lane *lane, size_t bytes);
/* The same to shard 0 of the peer. Shards 0 always have a lane: theirs are the first partitions, however many shards.
 */
struct buffer *lane_first_output(struct shard *shard, struct member_index member);
/* The same for an answer; NULL when whoever asked is gone. */
struct buffer *source_output(struct shard *shard, const struct source *source, size_t bytes);
/* Whoever asked is there, and was heard lately. */
bool source_is_heard(const struct source *source);
/* The output to another shard of this node; never NULL. */
struct buffer *mail_output(struct shard *shard, uint32_t to_shard);

/* A node that works at large values, or shares its processors with many, says nothing while it does, and was never
 * gone. So who is used to pauses waits twice the longest of them, between SILENCE_MS and SILENCE_MOST_MS. (After the
 * accrual detectors of Hayashibara and others, 2004: suspicion is measured by what this peer usually does.) */
uint64_t peer_patience_ms(const struct peer *peer);

void link_ping(struct shard *shard, struct link *link);

/* ---- for who greets (core/greeting.c) ---- */

struct link *link_new(struct shard *shard, struct lane *lane, enum link_state state);
/* The connection is gone: the link leaves its lane, and is gone too. */
void link_end(struct shard *shard, struct link *link, const char *why);
/* The same, by this end. */
void link_abandon(struct shard *shard, struct link *link, const char *why);
/* The same, and the reason is logged. */
void link_refuse(struct shard *shard, struct link *link, struct member_index member, const char *why);
/* `link` keeps its socket and continues the lane's link `before`, which is gone afterwards. */
void link_take_over(struct shard *shard, struct link *link, struct link *before);
static inline bool link_has_partial_message(const struct link *link) {
    return link->reader.continues || buffer_size(&link->reader.partial) > 0;
}
/* During the handshake: whether this end has opened the connection. */
static inline bool link_is_dialed(const struct link *link) {
    return link->lane != NULL || link->knocks != NULL;
}
/* False if the peer's certificate names another node than its HELLO. */
static inline bool link_matches_certificate(const struct link *link) {
    return !link->is_proved || node_id_equal(link->proved, link->hello.node);
}
/* Its output is about to be written to. */
void link_wake(struct shard *shard, struct link *link);
/* A link is about to be up, or silent no more. */
void lanes_note_return(struct shard *shard);
/* Bytes came. */
void link_heard(struct shard *shard, struct link *link, size_t bytes);
/* False when the link is gone. */
bool link_take_ping(struct shard *shard, struct link *link, const struct frame *frame);
/* The lane at that place, made if there is none yet. */
struct lane *lane_get(struct shard *shard, struct peer *peer, bool is_bulk, uint16_t peer_shard);
/* Some shard of the peer is heard by this one. */
bool peer_is_heard(const struct shard *shard, const struct peer *peer);
void peer_observe_clocks(struct shard *shard, struct peer *peer, const struct message_ping *clocks);
/* A partition for which this shard has a lane to every peer. */
struct partition lanes_path(const struct shard *shard);
/* Dials, at the node with the lesser id, every shard of the peer that shares a partition with this shard. A shard
 * without partitions still serves clients, so it is connected to the other node's first shard. */
void peer_want_lanes(struct shard *shard, struct peer *peer);

/* How long an answer took: moves an estimate of the 95th percentile. */
void peer_observe_latency(struct peer *peer, uint64_t took_ns);

/* How long ago the peer sent what it stamped with its monotonic time `sent`, transit included; too short by the least
 * delay that any of its recent words had. */
uint64_t peer_age_ns(const struct shard *shard, const struct peer *peer, struct instant sent);

/* Members that fences and moves wait for; and those of them with a link that is up and not silent, self included. */
uint32_t lanes_awaited_members(const struct shard *shard);
uint32_t lanes_reachable_members(const struct shard *shard);
/* This shard heard nobody until less than RELINK_MS ago: who is out of reach may just not be linked yet. */
bool lanes_are_coming_up(const struct shard *shard);
/* Every awaited member is in reach: proofs and fences need that. */
bool lanes_reach_all(const struct shard *shard);

/* The first owner in reach; the first owner when none is. */
struct member_index lanes_primary(const struct shard *shard, struct partition partition, bool *ret_is_served);
/* This node is named for the partition's slots. */
bool lanes_is_primary(const struct shard *shard, struct partition partition);

/* True when of all clocks that are heard, ours among them, most are over CLOCK_SKEW_LIMIT_MS from ours. Of two that
 * disagree nobody knows which is wrong: then both nodes go on. */
bool lanes_clock_is_off(const struct shard *shard);

/* For people and for monitoring. */
void lanes_figures(const struct shard *shard, const struct figure_list *list);

#endif
