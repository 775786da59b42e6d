/* Messages between shards, on one node or between nodes: each is the body of a frame (wire/frame.h), the frame's kind
 * says which. Bodies are little-endian with varints; decoders borrow from the input and refuse trailing bytes. Request
 * ids are the sender's, echoed by the answer on any lane of the same peer. */
#ifndef GRAMME_WIRE_MESSAGE_H
#define GRAMME_WIRE_MESSAGE_H

#include "base/hashing/hash.h"
#include "ring/ring.h"
#include "version/floors.h"
#include "version/lineage.h"
#include "version/proof.h"
#include "wire/frame.h"
#include "wire/result.h"
#include "wire/links/release.h"
#include "wire/members/table_id.h"
#include "wire/tagged.h"

/* Nodes of neighbouring releases share a cluster during an upgrade. Each names its oldest and newest protocol version
 * in its HELLO, and a connection uses the newest that both support. A node skips messages of an unknown kind, and
 * unknown tagged fields (wire/tagged.h). Bodies never change, except that HELLO, STATE and FENCE may grow at their
 * ends.
 *
 *      14  this release. It refuses every lower number, so the upgrade to it stops all nodes.
 *      15  PING and PONG tell the requests that their sender has under way. Spoken by gramme-next, which exists to show
 *          that an upgrade works, and by some nodes of the simulator; the next change of the protocol takes its place.
 */
enum {
    PROTOCOL_VERSION_LEAST = 14,
    PROTOCOL_VERSION = 14,
    PROTOCOL_VERSION_NEXT = 15,
};

/* What both ends speak; 0: there is none. */
static inline uint16_t protocol_common(uint16_t least, uint16_t latest, uint16_t their_least, uint16_t their_latest) {
    uint16_t common = latest < their_latest ? latest : their_latest;
    return common >= least && common >= their_least ? common : 0;
}

enum message_kind {
    MESSAGE_HELLO = 1,
    MESSAGE_PING = 2,
    MESSAGE_PONG = 3,
    MESSAGE_PUT = 4,
    MESSAGE_PUT_ANSWER = 5,
    MESSAGE_READ = 6,
    MESSAGE_READ_ANSWER = 7,
    MESSAGE_OPERATION = 8,
    MESSAGE_RESULT = 9,
    MESSAGE_LEAVING = 10,  /* no body: its sender takes no new requests (links/leaving.h) */
    MESSAGE_GROUP = 11,    /* bodies of PUTs, each behind its size in four bytes: they are taken in one step */
    MESSAGE_PROGRESS = 12, /* the sender of an OPERATION should wait for another deadline, or longer */
    MESSAGE_COMPARE = 13,  /* wire/operations/compare_message.h */
    MESSAGE_COMPARED = 14,
    MESSAGE_PROBE = 20, /* wire/links/detector_message.h */
    MESSAGE_PROBE_ACK = 21,
    MESSAGE_PROBE_ASK = 22,
    MESSAGE_PROBE_NACK = 23,
    MESSAGE_VERDICTS = 24, /* within a node only */
    MESSAGE_DIAL = 38,     /* within a node only: a u16 member has knocked (links/lane.h) */
    MESSAGE_PROOF = 57,    /* these two: core/peer_proof.h */
    MESSAGE_WRONG_PROOF = 58,
    MESSAGE_STATE = 59,
};

/* What each end says of itself in the handshake. HELLO is the first message of a link, and has the fields up to
 * `challenge`. STATE has the others, and is sent only to a peer that has proved the cluster's secret. */
struct message_hello {
    uint32_t magic; /* HELLO_MAGIC */
    uint16_t version_least;
    uint16_t version;
    struct cluster_id cluster;
    struct node_id node;
    uint16_t shard_index;
    uint16_t shard_count;
    uint16_t target_shard;
    bool is_bulk;      /* this link carries large messages, the other one small ones */
    bool is_knock;     /* this link carries the sender's record and nothing else: see links/lane.h */
    struct node_id to; /* the receiver */
    struct challenge challenge;

    uint64_t run;
    struct digest ring;
    struct digest keyspaces;
    struct wall_time wall;
    struct instant now; /* the sender's own monotonic time */
    uint64_t fence;     /* the greatest number that the sender knows of (repair/purge/fence.h); 0: none */
    uint64_t
        membership; /* the version of the sender's log; a greater one's entries follow (members/membership/roster.h) */
    uint64_t keyspaces_version;   /* a greater one's table follows (members/settings/keyspaces.h) */
    bool is_agreeing;             /* an entry of the log is being chosen, as far as the sender knows */
    struct floors flushed;        /* as the sender keeps them (members/settings/flush.h) */
    struct witnessed remembered;  /* of the receiver's store (members/gossip/witness.h); store 0: nothing */
    uint64_t tables[TABLE_COUNT]; /* the sender's versions; a later table of users follows */
    bool knows_users;             /* members/tables/users.h */
    struct release release;       /* that the sender runs */
    uint16_t cluster_version;     /* members/membership/cluster_version.h */
};

/* Beyond any that counting reaches: a number from a damaged or hostile word must not exhaust those that follow. */
#define FENCE_NUMBER_MOST (UINT64_MAX >> 8)

enum { HELLO_MAGIC = 0x314d5247 }; /* "GRM1" */

/* A sign of life, with the sender's civil time, and its monotonic time, from which ages are told. */
struct message_ping {
    struct wall_time wall;
    struct instant now;
    struct instant echo; /* in a PONG, the `now` of its PING */
    /* Whether the sender has compared its clock with two others, and what it adds to `wall`. */
    bool knows_median;
    int64_t correction_ms;
    uint32_t requests; /* that the sender has under way; from PROTOCOL_VERSION_NEXT on */
};

enum put_flag {
    PUT_REPAIR = 1 << 1,  /* background repair. Its request id is 0, unless a sync waits for the answer */
    PUT_HINT = 1 << 2,    /* to a fallback: keep it for the owner `hint_for`, who is out of reach */
    PUT_HANDOFF = 1 << 3, /* a hint on its way home: the answer lets a copy be deleted, so it means fsynced */
    PUT_PATIENT = 1 << 5, /* the answer may leave with others */
};

struct message_put {
    uint64_t request;
    struct partition partition;
    uint64_t placement_mark;
    uint8_t flags;
    uint64_t fence;          /* under which the object was taken from an owner's store */
    struct node_id hint_for; /* with PUT_HINT */
    struct view key;
    struct view object; /* canonical encoding */
};

enum answer_status {
    ANSWER_STORED = 0,  /* PUT: as durable as the keyspace asks */
    ANSWER_OBJECT = 1,  /* READ: `object` */
    ANSWER_SAME = 2,    /* READ: the digest asked about is the digest here */
    ANSWER_ABSENT = 3,  /* READ: `object` is empty, or the key's eviction horizon in eight bytes */
    ANSWER_REFUSED = 4, /* not an owner, a placement mark that is not ours, or from before a fence */
    ANSWER_FAILED = 5,  /* local failure: unreadable, the store stopped, or no room for another hint */
    ANSWER_OUTLINE = 6, /* READ: `object` without its values' bytes, which are many; ask again for the whole */
    /* PUT of a large collection's header: this replica is fetching what it lacks; ask again. */
    ANSWER_OTHER = 7,
    ANSWER_DEFERRED = 9, /* PUT of a hint: see replica/hints/deferred_hints.h */
};

struct message_put_answer {
    uint64_t request;
    enum answer_status status;
};

struct message_read {
    uint64_t request;
    struct partition partition;
    uint64_t placement_mark;
    bool wants_whole; /* instead of an outline */
    bool lacks_room;  /* for a whole object above MEMORY_LARGE_BYTES */
    bool has_digest;
    struct digest digest; /* replica_digest() of the asker's object */
    struct view key;
};

struct message_read_answer {
    uint64_t request;
    enum answer_status status;
    bool informed;        /* its absence counts */
    uint64_t fence;       /* as of a put */
    uint64_t whole_bytes; /* OUTLINE: the size of the object with its values */
    struct view object;
};

struct message_progress {
    uint64_t request;
    uint32_t extra_ms; /* beyond one deadline */
    bool is_work;      /* it also moves the request's end (core/shared/deadline.h) */
};

struct message_result {
    uint64_t request;
    struct result result;
    const struct floors *flushed; /* a tagged field; NULL: none */
};

/* Each encodes one whole frame at the end of the buffer. */
void message_encode_hello(struct buffer *buffer, const struct message_hello *message);
void message_encode_proof(struct buffer *buffer, const struct proof *proof);
void message_encode_wrong_proof(struct buffer *buffer);
void message_encode_state(struct buffer *buffer, const struct message_hello *message);
void message_encode_ping(struct buffer *buffer, enum message_kind kind, const struct message_ping *message,
                         uint16_t version);
void message_encode_leaving(struct buffer *buffer);
void message_encode_put(struct buffer *buffer, const struct message_put *message);
void message_encode_put_answer(struct buffer *buffer, const struct message_put_answer *message);
void message_encode_read(struct buffer *buffer, const struct message_read *message);
void message_encode_read_answer(struct buffer *buffer, const struct message_read_answer *message);
void message_encode_result(struct buffer *buffer, const struct message_result *message);
void message_encode_progress(struct buffer *buffer, const struct message_progress *message);

/* The body of a put alone, as a node gives it to itself. */
void message_add_put(struct buffer *buffer, const struct message_put *message);

/* A handshake below PROTOCOL_VERSION_LEAST is decoded only up to `is_knock`, which is enough to name its sender. */
bool message_decode_hello(struct view body, struct message_hello *ret_message);
/* Completes a decoded HELLO. On false, `message` is unchanged. */
bool message_decode_state(struct view body, struct message_hello *message);
/* Each decodes a frame's body; false on anything malformed. */
bool message_decode_ping(const struct frame *frame, struct message_ping *ret_message);
bool message_decode_put(struct view body, struct message_put *ret_message);
bool message_decode_put_answer(struct view body, struct message_put_answer *ret_message);
bool message_decode_read(struct view body, struct message_read *ret_message);
bool message_decode_read_answer(struct view body, struct message_read_answer *ret_message);
bool message_decode_result(struct view body, struct message_result *ret_message);
/* Returns false if the field is missing or malformed. */
bool message_decode_result_floors(struct view tagged, struct floors *ret_floors);
/* Sets `work_us` and `delay_us`. */
void message_decode_result_fields(struct view tagged, struct result *result);
bool message_decode_progress(struct view body, struct message_progress *ret_message);

enum hello_status { HELLO_MORE, HELLO_READY, HELLO_CORRUPT };

/* For an acceptor that must know which shard a new connection is for before it hands it over: looks at the first bytes
 * of an input without consuming them. */
enum hello_status hello_target(struct view input, uint32_t *ret_shard);

#endif
