/* What a front holds: sessions, the commands of each that wait for results, and the operations in flight.
 *
 *     session --list--> pending, pending, ... (in the order of the commands; the head's reply is the next to be sent)
 *     pending --one flight per operation--> token --front_complete()--> pending
 *
 * A pending command is
 *     open      some of its results are missing
 *     done      its reply is whole, and waits in `reply` for those of the commands before it
 * The head of a session is always open: a command that ends as the head writes straight to the session's output.
 * A pending command without a session belonged to one that closed: it goes away with the last of its results. */
#ifndef GRAMME_FRONT_STATE_H
#define GRAMME_FRONT_STATE_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "base/load/run_queue.h"
#include "front/scheduling/backlog.h"
#include "front/command.h"
#include "front/front.h"
#include "front/monitoring/latency.h"
#include "front/scheduling/reservations.h"
#include "front/scripts/script_copy.h"
#include "front/sentinel.h"
#include "front/subscriptions.h"
#include "front/scripts/texts.h"
#include "front/usage/usage.h"
#include "front/scheduling/user_rate.h"
#include "script/function_table.h"
#include "wire/resp/client_info.h"
#include "wire/resp/resp.h"
#include "wire/operations/wait_message.h"

enum {
    OUTPUT_PAUSE_BYTES = 1024 * 1024, /* unsent output at which a session's further commands wait */
    SCATTER_STEP_MIN = 16,            /* operations that a command may begin, however little is left of its slice */
    SCATTER_WINDOW = 256,             /* operations of one command in flight */
    CLIENT_TEXT_BYTES = 256,          /* of a client's name, and of what it says of its library */
    KEY_LINE_BYTES_MOST = 32 * 1024,  /* of a session's operations that wait for others on their keys */
};

struct rights;

/* ---- the order of a session's operations on one key ---- */

/* Reads of a key may be in flight together. A write is alone: if it is retried at another node, the next one must not
 * overtake it. */
enum key_use { KEY_USE_READ, KEY_USE_WRITE, KEY_USE_COUNT };

/* A key of a session with operations in flight. Those that have to wait for them stand in its line, and the session
 * goes on with other keys. */
struct busy_key {
    struct map_node node; /* by hash */
    uint64_t session_id;
    uint32_t counts[KEY_USE_COUNT];
    struct list line; /* struct key_waiter, in the order in which they came */
};

struct key_waiter {
    struct list_node link;
    struct busy_key *key;
    uint64_t token;
    enum key_use use;
    size_t bytes;
    struct blob operation; /* encoded */
};

struct busy_keys {
    struct map map;
    struct pool pool;
    struct pool waiter_pool;
    struct list ready;     /* struct key_waiter: whose turn has come, and who count as in flight */
    bool is_submitting;    /* those */
    struct buffer encoded; /* an operation on its way into a line */
};

/* What such an operation takes. */
size_t key_waiter_bytes(const struct operation *operation);

enum key_turn {
    KEY_TURN_NOW,
    KEY_TURN_IN_LINE,
    KEY_TURN_LATER, /* so much of the session's stands in lines that it waits */
};

enum key_use operation_key_use(const struct operation *operation);
void busy_keys_init(struct busy_keys *keys);
void busy_keys_release(struct busy_keys *keys);
/* Whether an operation may start beside those in flight. `hash`: hash64() of the key, seed 0. */
bool busy_keys_allow(const struct busy_keys *keys, uint64_t session_id, uint64_t hash, enum key_use use);
struct busy_key *busy_key_begin(struct busy_keys *keys, uint64_t session_id, uint64_t hash, enum key_use use);
/* Whose turn that makes it is among the ready. */
void busy_key_end(struct busy_keys *keys, struct busy_key *key, enum key_use use);
/* Puts it in the line of a key that is busy; `operation` is its own from now on. */
void busy_key_wait(struct busy_keys *keys, uint64_t session_id, uint64_t hash, const struct key_waiter *waiter);

/* ---- operations in flight ---- */

/* For CLIENT TRACKING (tracking/accesses.h). */
enum flight_access { FLIGHT_UNTRACKED, FLIGHT_READS, FLIGHT_WRITES, FLIGHT_RUNS_SCRIPT };

struct flight {
    struct pending *pending; /* NULL: free */
    struct busy_key *key;    /* NULL while it is being submitted: what is answered at once keeps nobody waiting */
    enum key_use use;
    uint32_t part;
    uint32_t generation; /* in the token, so that a token answers once */
    uint32_t next_free;
    uint32_t window_ns; /* scheduling.h */
    enum flight_access access;
    struct blob tracked_key;
    bool reserves_for_write;
    size_t reserved_bytes;       /* for its result (postponed.h) */
    uint64_t claim;              /* for a write that has turned out to be large */
    struct instant postponed_at; /* first; 0: never */
    uint32_t postponements;
};

/* Starts as zero. */
struct flights {
    struct buffer slots; /* struct flight */
    uint32_t first_free; /* 1-based; 0: none */
};

void flights_release(struct flights *flights);
uint64_t flight_begin(struct flights *flights, struct pending *pending, uint32_t part);
/* Like flight_begin(), for an operation that counts as work of the session. */
uint64_t flight_begin_operation(struct flights *flights, struct pending *pending, uint32_t part,
                                const struct operation *operation);
/* NULL when the token is none of ours, or was answered. Valid until the next call. */
struct flight *flight_find(struct flights *flights, uint64_t token);
void flight_end(struct flights *flights, struct flight *flight);

/* ---- MULTI ---- */

/* Where a queued command runs (batches.h). */
enum command_place {
    PLACE_SESSION,
    PLACE_TRANSACTION,
    PLACE_BOTH, /* a SELECT, which the commands behind it need in either place */
};

/* The commands of a batch that have been planned: first its prefix, if it has one, and then the rest. */
struct segment {
    struct buffer places;  /* a byte for each command that has not been answered; empty: not planned yet */
    struct buffer replies; /* of those commands that ran in the transaction */
    uint8_t database;      /* after the transaction */
    bool is_whole_batch;   /* the transaction's reply is that of EXEC */
};

/* Where the barriers are among the queued commands (batches.h). */
struct batch_layout {
    uint32_t prefix_count;               /* commands that run before the transaction */
    bool has_transaction;                /* a command or a watch needs it, so the prefix has ended */
    const struct command *before_reads;  /* the first barrier since then that no command on keys may follow */
    const struct command *before_writes; /* the first that no write may follow */
    const struct command *obstacle;      /* EXEC is refused because of this one */
};

struct batch {
    struct buffer commands; /* count, then sized arguments, of each */
    struct batch_layout layout;
    struct segment segment;
    uint32_t count;
    uint32_t left;     /* running: commands still to begin */
    uint8_t exec[4];   /* the word EXEC as the client typed it, for MONITOR */
    bool has_writes;   /* among its commands */
    bool subscribes;   /* likewise */
    bool is_running;   /* EXEC came */
    bool is_submitted; /* EXEC came, and waits for the result of the transaction */
    bool is_aborted;   /* a command could not be queued */
};

/* ---- the order of a session's commands (ordering.h) ---- */

/* Which commands may begin beside those that are in flight. */
enum overlap {
    OVERLAP_NONE,
    OVERLAP_READS,
    OVERLAP_SAME_COMMAND, /* one of those that a restore sends */
    OVERLAP_MESSAGES,
    OVERLAP_ANY, /* only commands on the same key keep their order */
};

/* What a read must be consistent with (rereads.h). */
enum read_place {
    READ_UNORDERED, /* also any other command */
    READ_FIRST,     /* it reads one key, and no command was in flight when it began */
    READ_BEHIND,    /* it reads one key, beside earlier reads */
    READ_OF_SEVERAL_KEYS,
};

enum run_outcome { RUN_COMMITTED, RUN_IN_DOUBT, RUN_KILLED };

/* Commands that have run as one transaction, and are still in the session's input (runs.h). */
struct run {
    uint64_t end; /* they begin before this position */
    enum run_outcome outcome;
    struct buffer replies; /* of those commands; or the error, unless the run has committed */
};

/* A position counts the bytes of input since the connection was opened. */
struct session_order {
    uint64_t position;    /* of the command that is being dispatched */
    uint64_t begun_until; /* the end of the last command that has begun */
    struct view ahead;    /* the input behind that command, until its dispatch returns */
    enum overlap overlap;
    const struct command *command; /* the first of those in flight */
    uint8_t database;              /* of those in flight */
    enum read_place read;          /* of the command that is being dispatched */
    bool has_waited;               /* the present command could not overlap with those before it */
    uint64_t single_until;         /* the commands before this position form no run */
    uint64_t uniform_until;        /* likewise, unless one of them has to wait */
    uint64_t unordered_until;      /* the commands before this position overlap freely, because one has failed */
    struct run run;
};

/* ---- sessions ---- */

enum reply_mode {
    REPLIES_ON,
    REPLIES_OFF,
    REPLIES_SKIP_NEXT, /* the command after this one, ... */
    REPLIES_SKIP,      /* ... which is this one */
};

/* What WAIT has to cover. */
struct session_writes {
    struct write_span all;
    struct write_span uncounted; /* since the last WAIT that got the remote copies it asked for */
    uint8_t counted_copies;      /* of the others */
    uint8_t lost_regions;        /* WAIT has failed because of them, and the next write leaves them behind */
    struct instant loss_reported_at;
};

/* The shard's garbage-collection epoch at a tick. */
struct epoch_sample {
    uint64_t epoch;
    struct instant at;
};

/* See watched_keep_tombstones(). */
struct tombstone_hold {
    struct list_node link;
    struct epoch_sample since;
    bool has_expired;
};

struct session {
    struct list_node link;
    struct front *front;
    void *handle;
    uint64_t id;
    struct buffer output;
    struct buffer input; /* kept: the start of a command, or commands that wait their turn */
    struct resp_parser parser;
    struct pending *head;
    struct pending *tail;
    struct pending *scatter; /* the tail, with operations yet to be submitted: what follows it waits */
    struct batch *batch;     /* between MULTI and the last command of EXEC */
    struct buffer watched;   /* WATCH (watched.h) */
    uint32_t watched_count;
    struct tombstone_hold tombstone_hold;
    size_t held_bytes;  /* of replies that wait for those before them */
    struct buffer told; /* messages that wait for the commands before them (subscriptions.h) */
    uint64_t received_bytes;
    uint64_t sent_bytes;
    uint64_t commands;
    uint64_t charged_commands, charged_ns; /* usage/sessions.h */
    struct wall_time last_input_wall;
    uint64_t filled_keys; /* the key_bit() of each collection that its current pipeline may have added to */
    struct backlog backlog;
    struct reservation reservation;
    struct flow flow; /* these three: scheduling.h */
    uint64_t result_cost_ns;
    bool has_pipelined;
    bool has_timed_out; /* its client has hung up on a read or a queued command, after waiting for it */
    uint32_t in_flight; /* pending commands */
    int protocol;
    uint8_t database; /* SELECT */
    bool is_running;  /* inside the loop that runs its commands: results that come now are not the last word */
    bool is_closing;  /* begins no more commands */
    bool is_overflown;
    bool is_dismissed;  /* dismissal.h */
    bool has_more;      /* there is input behind the last command that began */
    bool waits_paused;  /* the next command begins when the pause is over */
    bool waits_alone;   /* the next command begins when none is in flight */
    size_t line_bytes;  /* of operations that stand in lines (busy_key) */
    bool waits_for_key; /* its next operation has to wait for others on the key: */
    enum key_use waiting_use;
    uint64_t waiting_hash;
    struct session_order order;
    bool was_told_to_close;
    bool holds_output;  /* the driver has not been told of it, because the reply to an EXEC will follow */
    bool refused_input; /* session_wants_input() was false */
    bool skips_reads;   /* session_skip_reads() */
    bool speaks_http;
    bool has_looked_up;        /* its next command has asked for what it needs to know (lookup.h, passwords.h) */
    bool is_on_copies;         /* its commands run by front_call(), and none waits, */
    bool is_script;            /* and are those of a script */
    struct rights *user;       /* users.h; NULL: nobody yet, ... */
    struct list_node stranger; /* ... and among the strangers */
    struct instant stranger_since;
    struct buffer passwords; /* answers for the command at hand (passwords.h) */
    uint64_t seek_number;    /* of the unused challenge of GRAMME.MEMBERS SEEK; 0: none */
    struct digest password;  /* by which it came; zero: none was needed */
    bool is_restricted;      /* whether its user may run a command has to be looked at */
    bool has_unchecked_name; /* front_enter() was called before the users were known */
    bool is_operators;       /* front_enter_as_operator() */
    bool changes_users;      /* it waits for a change of the table of users, which may end it: behind the reply */
    bool has_invalidations;  /* that wait for its replies (tracking/invalidations.h) */
    bool never_evict;
    bool never_touch;
    bool follows_redirects;  /* CLIENT CAPA redirect; only CLIENT LIST and its filters use it */
    bool reads_stale;        /* READONLY: it reads linearizable keys from one replica */
    enum reply_mode replies; /* CLIENT REPLY */
    bool redirects;          /* session_redirect() */
    bool is_guarded;         /* session_guard() */
    bool is_uncounted;       /* front_leave_uncounted() */
    uint8_t least_quorum;    /* that a write of it asked for; 0: none did */
    struct session_writes writes;
    struct session_rate rate;
    struct instant opened;
    struct instant last_input;
    const struct command *last_command;
    struct blob address;
    struct blob local_address;
    int descriptor;
    struct blob name;
    struct blob library_name;
    struct blob library_version;
    struct subscribed listening;
    struct cache_client *cache; /* tracking/state.h; usually NULL */
};

/* ---- the front ---- */

/* What users were refused (denials.h). */
struct denials {
    struct list list; /* newest first */
    struct pool pool;
    uint32_t count;
    uint64_t created; /* entries since the start */
};

/* What the running script has to report so far (reports.h). The byte counts include entries that were dropped. */
struct report {
    enum script_reporting reporting;
    struct buffer entries;
    size_t event_bytes;
    size_t command_bytes;
};

/* The counters at the start of the second that figures_tick() is measuring. */
struct traffic_sample {
    struct instant at;
    uint64_t commands, input_bytes, output_bytes;
};

struct front {
    struct pool memory; /* of the front itself */
    struct front_options options;
    struct front_port port;
    const struct front_port *node_port; /* for INFO and CLUSTER: `port`, or that of the front which has the clients */
    struct front_statistics statistics;
    struct traffic_sample traffic;
    uint64_t expired_before; /* CONFIG RESETSTAT: keys; those since are told */
    uint64_t evicted_before;
    struct command_index commands;
    struct list sessions; /* in the order in which they were opened */
    struct epoch_sample last_epoch;
    bool has_met_limit;          /* since front_call() began */
    struct list tombstone_holds; /* oldest first */
    struct pool session_pool;
    struct pool pending_pool;
    struct pool batch_pool;
    struct blobs blobs;
    struct flights flights;
    struct busy_keys busy_keys;
    struct map blocked; /* struct pending by the id of its session */
    struct subscriptions subscriptions;
    uint32_t notify_flags;        /* notifications.h */
    struct texts texts;           /* of scripts */
    struct scripts *scripts;      /* to see whether a text compiles; NULL until one is loaded */
    uint64_t monitoring;          /* a bit for each thread of the node that has a monitor (monitors.h) */
    struct buffer line;           /* for them, while it is written */
    struct buffer scratch;        /* a reply that must wait, while it is written */
    struct buffer encoding;       /* a context, or a question, on its way into an operation */
    struct resp_parser lookahead; /* for the commands behind the present one (runs.h) */
    struct buffer ids;            /* of clients, on their way into a question */
    struct instant now;           /* of this step */
    struct latency latency;
    struct usage usage;
    struct client_source other_clients; /* of the shard's other front end; optional */
    struct instant paused_until;        /* CLIENT PAUSE: until then commands wait, ... */
    bool pauses_writes_alone;           /* ... or only those that write */
    bool holds_sessions;                /* some wait for that */
    struct backlogs backlogs;
    struct reservations reservations;
    struct buffer users; /* the table of users (users/table.h), ... */
    uint64_t users_version;
    enum users_standing users_standing;
    struct view shared_settings; /* shared_settings.h */
    struct function_index functions;
    struct instant loads_paid_at; /* when the time that FUNCTION LOAD has taken stops counting */
    struct list strangers;        /* sessions that are nobody's yet, the oldest first */
    uint32_t stranger_count;
    struct list rights; /* of users who have sessions, ... */
    struct pool rights_pool;
    struct rights *rights_of_default;  /* ... and of `default` */
    struct rights *rights_of_operator; /* of no user */
    struct sentinel sentinel;
    struct script_copy script_copy;
    uint64_t script_time_us; /* what TIME returns in the latest script or EXEC */
    struct denials denials;
    struct report report;
    struct client_caches *caches; /* tracking/state.h; NULL until it is needed */
    uint64_t next_session;
};

/* Time and scratch memory of one step. */
struct turn {
    struct instant now;
    struct wall_time wall;
    struct arena *arena;
};

/* Where the next immediate reply of the session goes: its output, or the scratch buffer when others are before it (then
 * session_hold_reply() puts it in line). */
struct buffer *session_reply_buffer(struct front *front, struct session *session);
void session_hold_reply(struct front *front, struct session *session);
/* By the others of the session on its key; that the session has to wait for them is noted. */
enum key_turn session_turn(struct front *front, struct session *session, const struct operation *operation);
void front_list_settings(const struct front *front, void (*emit)(void *context, struct view name, struct view value),
                         void *context);
/* The zone of this node's member. It is empty in a front without a core. */
struct view front_zone(const struct front *front);
bool front_has_other_regions(const struct front *front);
void front_wake_paused(struct front *front);
/* CLIENT PAUSE holds such commands back, ... */
bool front_holds(const struct front *front, bool is_write);
/* ... and this one of the session. */
bool session_must_pause(const struct front *front, const struct session *session, const struct command *command,
                        bool is_write);
/* It got a message, which is no reply: the last thing of it, but while the session runs commands. */
void session_told(struct front *front, struct session *session, bool had_output);
/* MONITOR */
static inline bool session_monitors(const struct session *session) {
    return session->listening.counts[CHANNEL_MONITOR] > 0;
}
/* Its command waits until a key holds something (BLPOP). */
bool session_is_blocked(const struct session *session);

static inline uint64_t key_bit(struct view key) {
    return UINT64_C(1) << hash64(key, 0) % 64;
}

/* Replaces a text that a session keeps. */
void session_keep(struct front *front, struct blob *text, struct view value);
/* Closes it: at once, or, if it is the one that asks for it, behind its reply. */
void session_kill(struct front *front, struct session *session, bool is_asker);
void session_end_batch(struct front *front, struct session *session);

#endif
