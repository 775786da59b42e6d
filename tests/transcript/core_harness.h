/* One shard, the real one with its real front, and a test that plays everybody else: clients, the peers' ends of the
 * links, the disk and the clock. All that the shard does is written down as lines, which the test names one by one:
 *
 *     client(rig, "SET k v");
 *     says(rig, "disk: write k a1=v", "client: OK");
 *
 * The peers grant every ballot and acknowledge every append at once, and the log is durable at once. None of that is
 * written down unless a test asks for it, as test_set.c does. A rig from rig_new_sloppy() uses no log at all.
 *
 * Members are A, B, C ... in the order of their ids; the shard is A's unless told. Lines of one step come in the order
 * disk, links (in the order in which they were made), mail, clients. Pings, pongs and the barriers of listings are not
 * written down. The notation of objects is that of core_notation.h. The key "k" is owned by A, B, C in this order (but
 * for nodes of several shards: whoever owns a partition of the rig's shard); see also rig_key(). The records of tree
 * nodes are not written down. Of the peers B has answered fastest so far, then C, D and so on: B is asked first. */
#ifndef GRAMME_CORE_HARNESS_H
#define GRAMME_CORE_HARNESS_H

#include "core_disk.h"
#include "core_notation.h"

#include "node/assembly.h"
#include "repair/purge/fence.h"
#include "wire/log/append_message.h"
#include "wire/operation.h"
#include "wire/repair/exchange_message.h"
#include "wire/repair/fence_message.h"
#include "wire/members/member_record.h"
#include "wire/message.h"
#include "wire/members/question_message.h"
#include "wire/log/vote_message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum {
    RIG_MEMBERS = 8,
    RIG_LINKS = 64,
    RIG_ASKED = 1024,
    RIG_KEYS = 8,
    RIG_CLIENTS = 4,
    RIG_SHARDS = 4,
    RIG_PARTITIONS = 256,
    RIG_HOLDS = 64
};

enum { PEER_RUN = 1000 /* the incarnation of A, as its peers see it; those of the others count on */ };

enum { PEER_TERM = 5 /* of peer_opens_term() */ };

enum { RIG_OUTLINE_BYTES = 4096 };

enum { RIG_HOLD_REQUEST = 1000 /* the id of a peer's first LOCK; those that follow count on */ };

struct rig_options {
    uint32_t members;          /* 3 */
    uint32_t replicas;         /* 3 */
    uint32_t self;             /* index: 0 is A */
    uint32_t shard_count;      /* of the shard's node: 1 */
    uint32_t peer_shard_count; /* what peers say of themselves: 1 */
    uint8_t read_quorum;       /* 2 */
    uint8_t write_quorum;      /* 2 */
    uint8_t primary_write_quorum;
    enum conflict_rule conflict;
    enum durability durability;
    enum eviction_policy policy;
    uint64_t max_bytes;
    uint32_t regions; /* "east", "west" and "south" have equal shares of the members, in this order */
    struct region_options region_options;
    bool was_unclean;
    bool is_refilling;      /* its store is new */
    struct view data_loss;  /* the report that its store has */
    bool stays_alone;       /* no peer is there yet: every dial stays without an answer */
    bool had_earlier_store; /* as the marker beside the configuration says */
    bool log_is_new;        /* the store has no membership log yet */
    struct view promise;    /* that it has */
    bool holds_clock;       /* the disk doesn't answer for the clock's bound */
    bool fence_unknown;     /* its store remembers none */
    uint32_t max_requests;  /* 4096 */
    struct budget budget;   /* shard_options */
    uint32_t slow_ms;       /* 0: nothing is slow */
    struct hybrid_time clock_floor;
    uint32_t exchange_period_ms;    /* never; and the first round is not written down */
    struct buffer *summary_entries; /* the shard starts from these, and appends its own */
    size_t start_sample_bytes;
    struct view addresses;            /* of members, as the store has them */
    struct view configured_addresses; /* the same, as its configuration has them */
    bool holds_scans;                 /* from the start: see rig.holds_scans */
    uint16_t protocol;                /* PROTOCOL_VERSION */
    bool answers_for_cluster;         /* front_options */
    uint32_t long_write_elements;     /* 0: as in a server */
    bool has_tiny_nodes;              /* a few elements make a deep tree, and work on it takes many steps */
    bool keeps_messages;              /* in rig.sent, for real peers (core_group.h) */
    uint64_t seed;                    /* 42 */
    bool has_virtual_work;            /* it has no clock within a step, and counts work as the simulator does */
    bool is_sloppy;                   /* see rig_new_sloppy() */
    bool heeds_later; /* output that may wait does so (links/lane.h); else it leaves with the step that made it */
};

enum fake_link_state { FAKE_FREE, FAKE_DIALING, FAKE_OPEN };

struct fake_link {
    enum fake_link_state state;
    struct link *link;
    struct frame_reader reader;
    char peer;
    uint16_t shard; /* of the peer */
    bool is_bulk;
    bool is_woken;
    bool is_accepted;        /* by the shard */
    struct view shard_hello; /* the bodies of the handshake so far, in the notation's arena */
    struct view peer_hello;
    struct view shard_proof;
    struct buffer own_answers; /* what the peer answers by itself, until the shard gets it */
};

/* A request that the shard sent to a peer, waiting for the test to answer it. */
struct asked {
    char peer;
    uint16_t shard;
    uint8_t kind;
    uint64_t request;
    enum operation_kind operation; /* the result of a program is a reply of RESP */
    bool is_answered;
    uint8_t partitions[RIG_PARTITIONS / 8]; /* bitmap, of a question for a share of the keys */
};

struct sent_message {
    char peer;
    uint8_t kind;
    struct view frame;
};

/* A key that a peer asked to be held, and what it was told. */
struct rig_hold {
    char peer;
    char key[8];
    uint64_t hold; /* 0: it is not held */
    struct stamp stamp;
    struct view object; /* encoded, or empty */
};

struct rig_key {
    char alias[8];
    char name[16];
};

struct rig {
    struct rig_options options;
    struct moment moment;
    uint32_t step_ms;        /* the present step has taken so long */
    struct membership birth; /* the log of the cluster's birth */
    struct ring *ring;
    struct keyspace_table keyspaces;
    struct token_secrets secrets;
    struct node_id ids[RIG_MEMBERS];
    struct assembly assembly;
    struct shard *shard; /* its core */
    struct disk disk;
    struct notation notation;
    struct fake_link links[RIG_LINKS];
    struct asked asked[RIG_ASKED];
    size_t asked_count;
    struct sent_message sent[RIG_ASKED]; /* not delivered yet, oldest first */
    size_t sent_count;
    struct rig_hold holds[RIG_HOLDS];
    size_t hold_count;
    struct rig_key keys[RIG_KEYS];
    size_t key_count;
    struct session *sessions[RIG_CLIENTS];
    struct buffer replies[RIG_CLIENTS]; /* that are not whole yet */
    struct frame_reader mail_readers[RIG_SHARDS];
    bool mail_woken[RIG_SHARDS];
    bool is_away[RIG_MEMBERS];         /* its dials stay unanswered */
    uint64_t peer_restarts;            /* added to the incarnation of each peer that connects */
    const char *moved_to[RIG_MEMBERS]; /* where the member is now; NULL: where the log says */
    bool is_silent[RIG_MEMBERS];       /* sends no pings by itself */
    uint16_t protocols[RIG_MEMBERS];   /* that the member says it speaks up to; 0: PROTOCOL_VERSION */
    int64_t wall_offset_ms[RIG_MEMBERS];
    uint64_t on_its_way_ms;                  /* what peers say was said so long ago, by their clocks */
    uint32_t pings[RIG_MEMBERS];             /* that the shard sent it */
    size_t last_ping_bytes;                  /* the body of the latest */
    uint64_t label;                          /* of what peers put; 0: the first */
    uint64_t hello_fence;                    /* in peers' greetings */
    uint64_t hello_keyspaces;                /* the same: the version of their tables */
    bool hello_agreeing;                     /* the same: an entry of the log is being chosen */
    struct witnessed hello_remembered;       /* the same: of this node's store */
    uint32_t moving[RIG_MEMBERS];            /* MOVING, to each */
    size_t replica_states_told[RIG_MEMBERS]; /* the entries of the last REPLICA STATES to each */
    uint32_t bounds_told[RIG_MEMBERS];       /* BOUND, to each */
    struct message_summary last_summary;     /* SUMMARY or SUMMARY ANSWER that the shard sent */
    struct message_hello last_hello;         /* that the shard sent */
    uint64_t attempt;                        /* of the last proof that the shard asked for */
    uint64_t last_batch;                     /* of the last COMPARE that the shard sent */
    uint64_t last_pull;                      /* of the last FILL that it sent */
    uint64_t ground;                         /* of peers' proofs */
    bool holds_scans;                        /* scans wait for scan_answers() */
    bool keeps_tunnels;                      /* their messages are kept, and otherwise ignored */
    bool shows_gossip;                       /* write down words of gossip, which are not of interest otherwise */
    struct gossip_word last_gossip;          /* SUMMARY that the shard sent; its list is not kept */
    struct member_record last_record;        /* that the shard sent of itself */
    struct gossip_stamp last_stamp;          /* the same */
    bool shows_links;                        /* write down hellos, dials, closings and what the shard traces of peers */
    bool shows_log;                          /* write down ballots, appends, acknowledgements and log records */
    bool holds_acks;                         /* votes and acknowledgements wait for peer_acks() */
    bool agrees_with_reads;                  /* peers answer each READ with "same", and it is not written down */
    uint64_t unconfirmed_term;               /* in the results of peers (routing/confirming.h) */
    uint64_t peer_log_index;                 /* of the log that peer_opens_term() has begun */
    struct hybrid_time last_time;            /* of the latest object in a put or an append */
    uint64_t last_wire_id;                   /* of the latest request sent to a peer */
    struct buffer log;
    uint64_t next_ping_ns;
};

/* Zeros mean the defaults. The peers are linked when this returns. */
struct rig *rig_new(struct rig_options options);
/* Every request takes Dynamo's path, as if its origin had found that its partition has no majority (routing/sloppy.h).
 * The peers stay reachable, so that a test can choose which of them answer. */
struct rig *rig_new_sloppy(struct rig_options options);
void rig_free(struct rig *rig);
/* Makes the shard believe that it has missed no write. A new rig begins like that. */
void rig_assume_current(struct rig *rig);

/* Makes the alias stand for a new key whose preference list begins with these members, and whose partition belongs to
 * this shard of the node (the rig's own is 0). */
void rig_key(struct rig *rig, const char *alias, const char *owners);
void rig_key_of_shard(struct rig *rig, const char *alias, const char *owners, uint32_t shard);
/* The same, by the number of shards that peers have. */
void rig_key_of_peer_shard(struct rig *rig, const char *alias, const char *owners, uint32_t shard);
/* One more, in the slot of another. */
void rig_key_beside(struct rig *rig, const char *alias, const char *other);
struct view rig_key_name(struct rig *rig, const char *alias);
struct partition rig_partition(struct rig *rig, const char *alias);

/* ---- what the shard did ---- */

#define says(rig, ...)                                                                                                 \
    rig_says((rig), __FILE__, __LINE__, (const char *const[]){__VA_ARGS__},                                            \
             sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *))
#define says_nothing(rig) rig_says((rig), __FILE__, __LINE__, NULL, 0)
/* The lines written down since the last time, all of them, in this order. A line that ends in "..." stands for all that
 * begin so. */
void rig_says(struct rig *rig, const char *file, int line, const char *const *lines, size_t count);
void rig_forget(struct rig *rig);                 /* what was written down until now is not of interest */
bool was_said(struct rig *rig, const char *text); /* somewhere in what was written down since */
/* The latest reply to that client in what was written down since, or NULL. It lasts as long as the rig. */
const char *last_reply(struct rig *rig, int client);

/* ---- clients ---- */

/* One command as an inline line; words that are aliases of keys become keys, and x*100 becomes a hundred times x. */
void client(struct rig *rig, const char *command, ...) __attribute__((format(printf, 2, 3)));
/* For a request with binary arguments, which the caller has encoded. */
void client_sends_bytes(struct rig *rig, int number, struct view bytes);
void client_of(struct rig *rig, int number, const char *command, ...) __attribute__((format(printf, 3, 4)));
/* A sloppy write reads its key first. This sends the command, and lets the peers answer that they have the same. */
void client_writes(struct rig *rig, int number, const char *command);
/* The text of a context, as GRAMME.PUT k v CONTEXT takes it. */
const char *token(struct rig *rig, const char *key, const char *context);

/* ---- the disk ---- */

void disk_done(struct rig *rig);       /* everything written is durable now */
void disk_done_first(struct rig *rig); /* the oldest write alone */
void disk_done_first_if_any(struct rig *rig);
void disk_fails(struct rig *rig); /* everything written is not durable, and never will be */
void disk_holds(struct rig *rig, const char *key, const char *object);
void disk_holds_object(struct rig *rig, const char *key, struct object object);
void disk_slow(struct rig *rig, const char *key);  /* reads of the key are pending ... */
void disk_found(struct rig *rig, const char *key); /* ... until now */
void disk_finishes_read(struct rig *rig, struct disk_record *record, enum storage_status status);
void disk_unreadable(struct rig *rig, const char *key);
void disk_damaged(struct rig *rig, const char *key);
void disk_found_unreadable(struct rig *rig, const char *key);
/* The oldest scan that is held: a piece with all that is in its partition, or nothing more; its end, or not. */
void scan_answers(struct rig *rig, bool has_records, bool is_end);
/* What is written of the key, now. */
void disk_has(struct rig *rig, const char *key, const char *object);
struct object disk_object(struct rig *rig, const char *key);

/* ---- peers ---- */

/* Answers the oldest request to the peer that has no answer:
 *     "stored"  "object b1=v"  "same"  "absent"  "absent, uninformed"
 * "refused"  "failed" and operations: "done"  "done b1=v"  "unchanged"  "noreplicas"  "indoubt"  "noquorum"  "busy"
 * and of those on collections: "done, replies :1\r\n"
 * and of a leader or one that is none: "logged done"  "noreplicas, no majority"  "noreplicas, no vote"
 * and of those LOCK: "held b1=v, next b2" */
void answer(struct rig *rig, char peer, const char *text);
/* The same for the n-th request to the peer since the test began, from 0; it may have been answered before. */
void answer_nth(struct rig *rig, char peer, size_t number, const char *text);
/* The same for any question, be it one that was never asked. */
void give_answer(struct rig *rig, struct asked *asked, const char *text);
/* The peer never answers what it was asked until now. */
void answers_never(struct rig *rig, char peer);

/* The peer asks the shard; its answer appears as a line. */
void peer_puts(struct rig *rig, char peer, const char *key, const char *object, uint8_t flags);
/* With PUT_HINT: for that owner. */
void peer_hints(struct rig *rig, char peer, const char *key, const char *object, uint8_t flags, char hint_for);
/* The same, labelled with a fence's number. */
void peer_puts_under(struct rig *rig, char peer, const char *key, const char *object, uint64_t fence);
/* PROVE, PROVEN or REAP of one key; NULL: of what the disk holds. */
void peer_proves(struct rig *rig, char peer, enum fence_message_kind kind, const char *key, const char *object,
                 uint64_t number);
/* The same of an entry of the key's vector: "c3". */
void peer_prunes(struct rig *rig, char peer, enum fence_message_kind kind, const char *key, const char *entry,
                 uint64_t number);
/* A question, or the answer to one, of the attempt that was written down last; a time so many milliseconds from now. */
void peer_questions(struct rig *rig, char peer, enum question question, int64_t ms);
void peer_responds(struct rig *rig, char peer, enum question question, int64_t ms);
void peer_fence(struct rig *rig, char peer, uint64_t heard, uint64_t drained, uint64_t passed);
/* Words of gossip: that the peer has such a version of the log, and nothing that would be new; a member's record; and
 * the frame of that. */
void peer_summary(struct rig *rig, char peer, uint64_t version);
void peer_tells_record(struct rig *rig, char peer, char of, uint64_t generation, const struct member_record *record);
void record_frame(struct rig *rig, struct buffer *frames, char of, uint64_t generation,
                  const struct member_record *record);
/* A word of the fence that tells of a flush. */
void peer_fence_flushed(struct rig *rig, char peer, int64_t ms);
void peer_reads(struct rig *rig, char peer, const char *key, const char *compare_with);
void peer_reads_whole(struct rig *rig, char peer, const char *key);
/* "get k", "set k v", "append k v", "put k v", "del k", "setnx k v", "expire k 5000", "inspect k B",
 * "restore k b1=v" */
void peer_operates(struct rig *rig, char peer, bool hopped, const char *text);
/* LOCK, for a transaction of that age (the lesser, the older), and SETTLE of what is held for the peer: the operations
 * that changed the keys, as above, or "leave k". */
void peer_holds(struct rig *rig, char peer, const char *key, int64_t age);
void peer_holds_alone(struct rig *rig, char peer, const char *key, int64_t age); /* with nothing else in its hands */
#define peer_settles(rig, peer, ...)                                                                                   \
    rig_peer_settles((rig), (peer), (const char *const[]){__VA_ARGS__},                                                \
                     sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *))
void rig_peer_settles(struct rig *rig, char peer, const char *const *changes, size_t count);
/* Two puts in one GROUP. A fallback node gets them as hints for that peer. */
void peer_groups(struct rig *rig, char peer, const char *key, const char *object, const char *other_key,
                 const char *other_object);
void peer_sends(struct rig *rig, char peer, uint16_t shard, bool is_bulk, const struct buffer *frames);
void peer_pings(struct rig *rig, char peer);
void peer_answers_pings(struct rig *rig, char peer); /* all that came until now */

/* ---- logs (core_log.c) ---- */

/* Delivers the votes and acknowledgements of the peer that `holds_acks` has kept back. */
void peer_acks(struct rig *rig, char peer);
/* The peer leads the key's partition: it sends its empty log, an entry, and the news that all entries are committed. */
void peer_opens_term(struct rig *rig, char peer, const char *key);
void peer_appends(struct rig *rig, char peer, const char *key, const char *delta);
void peer_commits(struct rig *rig, char peer, const char *key);
/* For the harness, within a step. followers_answer() returns whether the shard has got anything. */
void take_log_frame(struct rig *rig, struct fake_link *fake, const char *who, const struct frame *frame);
bool followers_answer(struct rig *rig);

/* ---- links ---- */

struct message_hello rig_hello(const struct rig *rig, char peer, uint16_t shard, bool is_bulk);
/* The open link of the peer's shard, or NULL. */
struct fake_link *rig_link(struct rig *rig, char peer, uint16_t shard, bool is_bulk);
/* The first link on which the peer, who is away, is being dialed connects; it says no HELLO yet. */
struct fake_link *link_connects(struct rig *rig, char peer);
/* A connection from outside. */
struct fake_link *link_accepts(struct rig *rig, char peer, uint16_t shard, bool is_bulk);
void link_sends(struct rig *rig, struct fake_link *link, struct view bytes);
/* The peer's whole handshake, for as long as the link stays open. The transcript shows the shard's as one line. */
void link_sends_hello(struct rig *rig, struct fake_link *fake, const struct message_hello *hello);
/* Its parts: HELLO alone; the proof that a peer with these secrets gives next; HELLO and the right PROOF. */
void link_opens(struct rig *rig, struct fake_link *fake, const struct message_hello *hello);
struct proof link_proof(const struct fake_link *fake, const struct token_secrets *secrets);
void link_proves(struct rig *rig, struct fake_link *fake, const struct message_hello *hello);
/* For the harness, within a step: reads the link's output; plays the peer's whole handshake. */
void flush_link(struct rig *rig, struct fake_link *fake);
void give_handshake(struct rig *rig, struct fake_link *fake, const struct message_hello *hello);
void link_breaks(struct rig *rig, struct fake_link *link);
void peer_dials(struct rig *rig, char peer);   /* a peer with a lesser id: all its links, greeted */
void peer_dies(struct rig *rig, char peer);    /* all its links break, dials stay unanswered */
void peer_returns(struct rig *rig, char peer); /* dials are answered again: those under way, and later ones */

/* ---- mail ---- */

/* As peer_operates(), by another shard of the node. */
void mail_operates(struct rig *rig, uint32_t from_shard, const char *text);
/* Answers as answer(), for operations mailed to the other shard. */
void mail_answers(struct rig *rig, uint32_t from_shard, const char *text);

/* ---- lines (core_lines.c) ---- */

void line_begin(struct rig *rig, const char *who);
void line_end(struct rig *rig);
/* By its alias, if it has one. */
void line_of_key(struct rig *rig, struct view name);
void line_of_frame(struct rig *rig, const char *who, const struct frame *frame);
/* False: it is not whole yet. */
bool line_of_reply(struct rig *rig, int client, struct view reply, size_t *ret_consumed);

/* The steps of the shard go between these two. */
void step_begin(struct rig *rig);
void step_end(struct rig *rig);
void rig_flush_links(struct rig *rig);

/* ---- time ---- */

/* Lets time go by, ticking whenever the shard wants it; peers that are not silent ping it. */
void pass_ms(struct rig *rig, uint64_t ms);
void pass_ns(struct rig *rig, uint64_t ns);
/* The process is stopped for so long: no tick in between. */
void pause_ms(struct rig *rig, uint64_t ms);

#endif
