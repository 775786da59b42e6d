/* The front: sessions, the command table, scatter and gather. A session's bytes come in, commands become operations on
 * single keys, their results become replies in the order of the commands. Knows nothing of rings or replicas:
 * operations leave through `front_port`, results come back by token, possibly before submit() returns.
 *
 * A session answers its commands in order, and they take effect in order too (ordering.h). Where they overlap, two
 * operations on the same key are under way together only if both are reads, or both plain SETs, whose order the router
 * keeps. The others stand in line for their key, and the session goes on with what comes behind them. */
#ifndef GRAMME_FRONT_FRONT_H
#define GRAMME_FRONT_FRONT_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/figure.h"
#include "base/identity.h"
#include "core/api.h"
#include "front/driver_requests.h"
#include "front/explained.h"
#include "version/token.h"
#include "wire/health/audit_record.h"
#include "wire/result.h"
#include "wire/resp/ordering.h"
#include "wire/resp/redis_mode.h"
#include "wire/transactions/script_message.h"
#include "wire/members/users_standing.h"

struct front;
struct function_index;
struct session;

enum password_outcome {
    PASSWORD_ANSWERED, /* the answer has been appended */
    PASSWORD_LATER,    /* in a later step */
    PASSWORD_BUSY      /* too many wait */
};

/* What only the server or the simulator can do. All functions but the first are optional. */
struct front_driver {
    void *self;
    /* The session's output went from empty to non-empty, it wants to be closed after its output (session_output()), or
     * it can go on with input that it kept (front_resume()). */
    void (*session_wake)(void *self, struct session *session);
    /* The state of the connection at this moment, even if its input is not being read. */
    enum client_presence (*session_presence)(void *self, const struct session *session);
    /* CONFIG GET: passes every setting to `emit`, in order. */
    void (*configuration)(void *self, void (*emit)(void *context, struct view name, struct view value), void *context);
    /* These two return an error, or NULL. CONFIG REWRITE stores lines of settings, and CONFIG SET reads the
     * certificate's files again. */
    const char *(*rewrite)(void *self, struct view settings);
    const char *(*renew)(void *self);
    void (*sleep)(void *self, uint64_t ms); /* DEBUG SLEEP */
    /* Appends the lines of an INFO section that only the driver knows, such as those about memory. */
    void (*information)(void *self, struct view section, struct buffer *text);
    /* Returns an error for the client; or NULL, and front_complete() follows with the reply as the result's detail. */
    const char *(*backup)(void *self, enum backup_kind kind, struct view argument, uint64_t token);
    /* Takes a question of users/password.h. A later answer is the object of a result. */
    enum password_outcome (*ask_password)(void *self, struct view question, uint64_t token, struct buffer *ret_answer);
    void (*draw)(void *self, uint8_t *ret_bytes, size_t size); /* random bytes that nobody can guess */
    void (*script_log)(int level, struct view text);           /* redis.log(), with Redis' level */
    audit_logger *audit;
    void (*cluster_nodes_refused)(struct view client_address); /* because of redis-mode standalone */
    /* Appends the secret of a DynamoDB access key. NULL if the node has no `dynamodb-secret`. */
    void (*write_secret_key)(void *self, struct view id, struct buffer *secret);
};

/* Where a front's operations go: to its shard's core, to a transaction's copies, or to a test. */
struct keyspace_table;

struct front_port {
    void *self;
    struct shard *core; /* NULL in a front for a transaction's commands, and in tests */
    struct front_driver driver;
    /* The operation's views are borrowed for the call. Exactly one front_complete() with the token follows, at the
     * latest at the operation's deadline; it may come before submit() returns. */
    void (*submit)(void *self, const struct operation *operation, uint64_t token);
    /* An operation on that stored key will probably come soon. May be NULL. */
    void (*expect)(void *self, struct view key);
    /* CLUSTER: appends the whole reply, or returns false if there is no such subcommand. */
    bool (*cluster_command)(void *self, const struct view *arguments, size_t count, uint32_t port_offset, int protocol,
                            struct buffer *reply);
    /* Appends "slot host:port" and returns true if a session that redirects should be sent elsewhere for the key. */
    bool (*moved)(void *self, struct view key, uint32_t port_offset, struct buffer *text);
    /* Appends "name:value\r\n" lines to a section of INFO. */
    void (*information)(void *self, struct view section, struct buffer *text);
    /* WAIT: the least write quorum of all keyspaces. */
    uint8_t (*least_write_quorum)(void *self);
    /* NULL: no key is linearizable, or the front runs the commands of a transaction. */
    const struct keyspace_table *(*keyspace_table)(void *self);
    bool has_leaders; /* false for the commands of a transaction, which has locked its keys already */
    /* GRAMME.KEYSPACES: appends the whole reply. */
    void (*keyspaces)(void *self, bool names_defaults, int protocol, struct buffer *reply);
    /* MONITOR: a line for another thread of the node (front_shown()). An empty one says that this has no monitors. */
    void (*show)(void *self, uint32_t thread, struct view line);
    /* SCRIPT KILL: stops this thread's long scripts, and returns whether there were any. NULL: it runs none. */
    bool (*kill_scripts)(void *self, bool of_functions);
    /* FUNCTION STATS: a call that has run for long in this thread, or NULL. NULL: it runs none. */
    const struct script_message *(*long_function)(void *self, uint64_t *ret_ran_ms);
    /* GRAMME.EXPLAIN: finds the key's replicas, and returns their number. */
    size_t (*placement)(void *self, struct view key, struct placement *ret_placement);
};

struct metric_source {
    const void *self;
    void (*list)(const void *self, const struct figure_list *list);
};

struct gateway_request {
    struct view operation;
    struct view json;
    struct view user;
    struct view rules; /* of the user */
    struct view address;
    bool is_uncounted; /* the status page has sent it */
};

/* GRAMME.DYNAMODB hands its requests to the shard's other front end. */
struct table_gateway {
    void *self;
    /* Exactly one front_complete() with the token follows, perhaps before this returns. Its result has the HTTP status
     * as decimal text in `detail`, and the JSON in `object`. */
    void (*call)(void *self, const struct gateway_request *request, uint64_t token);
};

struct front_options {
    uint32_t deadline_ms;
    uint32_t shard_index;
    uint32_t shard_count;
    uint32_t max_pipelined;         /* commands of one session in flight; further input waits */
    enum ordering ordering;         /* how far those commands may overlap */
    size_t reply_bytes;             /* the longest reply of one command; 0: LIMIT_OUTPUT_BYTES */
    size_t command_bytes;           /* memory for the elements of one command (types/element_cost.h); 0: no limit */
    struct memory_budget *memory;   /* of the node; NULL: no limit */
    uint32_t max_strangers;         /* clients that have not logged in yet; the oldest give way. 0: any number */
    uint64_t client_id_base;        /* CLIENT ID: unique in the cluster */
    uint64_t bootstrap_bytes_per_s; /* bootstrap-rate-limit, until CONFIG SET changes it */
    uint32_t tracked_keys_max;      /* tracking-table-max-keys, until CONFIG SET changes it */
    size_t tracking_bytes;          /* for those keys */
    uint32_t moved_port_offset;     /* ports of sessions that redirect lie so far above those that members tell */
    bool answers_for_cluster;       /* other sessions are told of all that the cluster has, and CLUSTER tells them of
                                       those ports */
    enum redis_mode redis_mode;     /* of sessions that do not redirect */
    const char *sentinel_names;     /* separated by commas, and borrowed; NULL or empty: the default */
    int64_t slow_us;                /* a command that takes so long goes into the slow log; negative: none does */
    uint32_t slow_most;             /* entries that are kept */
    uint32_t latency_threshold_ms;  /* of LATENCY's events; 0: none */
    uint32_t notify_flags;          /* notify-keyspace-events, until CONFIG SET changes it */
    uint32_t script_time_limit_ms;  /* busy-reply-threshold, until CONFIG SET changes it */
    bool enforces_table_limits;     /* dynamodb-enforce-limits, until CONFIG SET changes it */
    uint32_t backup_max_age_s;      /* backup-max-age, until CONFIG SET changes it */
    struct rate_limiter *limiter;   /* of the shard; NULL: users have no rate limits */
    struct token_secrets secrets;
    struct metric_source other_metrics; /* of the shard's other front ends, which INFO reports too; optional */
    struct table_gateway tables;        /* optional */
};

struct front *front_new(struct front_options options, struct front_port port);
void front_free(struct front *front);

/* Of a client's connection, as CLIENT LIST shows it. */
struct client_ends {
    const char *address;       /* the client's */
    const char *local_address; /* this node's */
    int descriptor;
};

/* A connection was accepted. `handle` is the driver's. */
struct session *front_open(struct front *front, void *handle, const struct client_ends *ends, struct instant now);
/* It came by the port of Redis Cluster's clients: a command on keys that this node does not own is answered MOVED, and
 * CLUSTER tells of that port. */
void session_redirect(struct session *session);
/* It came by a way that only this machine's operator has: it may do all, whatever becomes of the users. */
void front_enter_as_operator(struct front *front, struct session *session);
/* Whoever connects is `default`, who needs no password. */
bool front_is_open(const struct front *front);
/* It came from another machine to a node whose configuration does not say that everything which can reach it is trusted
 * (front/access/guard.h). */
void session_guard(struct session *session);
/* The driver asks by it, for somebody who watches the node: nothing that it does is counted as a client's. */
void front_leave_uncounted(struct front *front, struct session *session);
/* Its client has proved to be that user, by a certificate, and need not log in. False: there is no such user. */
bool front_enter(struct front *front, struct session *session, struct view user);
/* The connection is gone: results that come later for it are dropped. Frees the session. */
void front_close(struct front *front, struct session *session);
/* Bytes from the client; borrowed for the call, what is incomplete is kept. */
void front_input(struct front *front, struct session *session, struct view bytes, struct instant now,
                 struct wall_time wall, struct arena *arena);
void front_complete(struct front *front, uint64_t token, const struct result *result, struct instant now,
                    struct wall_time wall, struct arena *arena);
/* A command of a script, or of a batch that is run in one piece. */
struct front_call {
    const struct view *arguments;
    size_t count;
    int protocol;
    uint8_t *database; /* SELECT changes it, for the rest of the script */
    bool is_of_script; /* it may do what Redis allows scripts, and is told so in Redis' words */
    bool is_read_only;
    struct view rights; /* of its user (wire/transactions/script_message.h) */
    struct instant now;
    struct wall_time wall;
};
/* Runs it in a session that is only for this, and appends its reply. The port answers each operation before submit()
 * returns. Returns REASON_LIMIT if the command has failed because of a limit, and otherwise REASON_NONE. */
enum reason front_call(struct front *front, struct session *session, const struct front_call *called,
                       struct arena *arena, struct buffer *reply);
/* Lets a front for such commands answer INFO and CLUSTER as `of_clients` does. */
void front_describe_node_as(struct front *front, const struct front *of_clients);
/* The report of one run of a script or batch (wire/transactions/script_report.h), in a front for such commands. */
void front_report_begin(struct front *front, enum script_reporting reporting);
void front_report_log(struct front *front, int level, struct view text);
/* Inserts the report before the run's reply, which begins at `start`, unless `reply` would exceed `max_bytes`. */
void front_report_finish(struct front *front, struct buffer *reply, size_t start, size_t max_bytes);
/* There is one that the arguments name. */
bool front_has_command(const struct front *front, const struct view *arguments, size_t count);
/* The stored names of the keys that a call names, in the arena. The call must have passed front_call()'s checks. */
struct view *front_keys_of_call(const struct front *front, const struct front_call *called, struct arena *arena,
                                size_t *ret_count);
/* A user with such rights may run it. */
bool front_permits(struct front *front, struct session *session, struct view rights, const struct view *arguments,
                   size_t count);
/* What was counted in `from`, a front for such commands, is this one's from now on; or nobody's, when they will be run
 * again. */
void front_take_counts(struct front *front, struct front *from, bool counts);
/* The same of error replies. */
void front_take_errors(struct front *front, struct front *from);
void front_drop_errors(struct front *from);
/* The table of users (users/table.h) is this from now on, unless one as new is known. Closes the sessions of users who
 * are gone or off, or whose password was taken away. */
void front_take_users(struct front *front, uint64_t version, struct view table);
/* The function libraries that this thread has (script/function_table.h). */
struct function_index *front_functions(struct front *front);
/* Until the users are known, clients other than the operator get LOADING. Each then starts again, as `default` or as
 * nobody. Call it after front_take_users(). */
void front_take_users_standing(struct front *front, enum users_standing standing);
/* The users that this node went by until now were never those of the cluster: whoever came in by them goes. */
void front_send_away(struct front *front);
/* Now and then: what waited for the end of a pause goes on. */
void front_beat(struct front *front, struct instant now);
/* Takes the garbage-collection epoch at each tick. Returns the oldest epoch that a WATCH holds back, or UINT64_MAX. */
uint64_t front_oldest_watched_epoch(struct front *front, uint64_t epoch, struct instant now);
/* Another thread of the node asks (front/threads.h): appends the answer. False when it is nothing known. */
bool front_asked(struct front *front, struct view question, struct instant now, struct wall_time wall,
                 struct arena *arena, struct buffer *answer);
/* Gives the core the thresholds of the slow log and of scripts, and the rate limit of bootstrap. */
void front_share_time_limits(const struct front *front);

/* Somebody published it elsewhere. Returns how many were told. */
uint32_t front_deliver(struct front *front, bool is_sharded, struct view channel, struct view payload);

/* Another thread showed it, by front_port.show(). */
void front_shown(struct front *front, uint32_t thread, struct view line);

void *session_handle(const struct session *session);
/* Bytes to send; the driver consumes what it sent. */
struct buffer *session_output(struct session *session);
/* False while the session keeps input that has to wait, since it has too many commands in flight or too much unsent
 * output: stop reading from its socket, and call front_resume() when it was woken and once output was sent, to see
 * whether to start again. Results never begin commands by themselves: they come in the middle of the shard's own steps.
 */
bool session_wants_input(const struct session *session);
void front_resume(struct front *front, struct session *session, struct instant now, struct wall_time wall,
                  struct arena *arena);
/* True when the connection is to be closed once its output is sent (QUIT, protocol error, output limit: then at once).
 */
bool session_wants_close(const struct session *session);
/* It left more output unread than it may: its connection is closed at once, though a write may be under way that waits
 * for its client to read. */
bool session_must_close(const struct session *session);

/* Every command that came is answered (the output may still be unsent): a driver that closes in good order waits for
 * it. */
bool session_is_idle(const struct session *session);

/* The same, and no command is there in part, nor commands that wait for EXEC. */
bool session_is_between_commands(const struct session *session);

/* Its command waits until a key holds something, and nothing of it is under way: if the connection ends now, nothing
 * was taken. The session is woken when it comes to that. */
bool session_sleeps(const struct session *session);

struct front_statistics {
    uint64_t commands, errors, connections_total, connections_now, keyspace_hits, keyspace_misses;
    uint64_t denied_passwords, denied_commands, denied_keys, denied_channels;
    uint64_t unisolated_reads; /* reads of several keys that could not be repeated in a transaction */
    uint64_t dismissed_subscribers, dismissed_clients;       /* dismissal.h */
    uint64_t runs, rereads;                                  /* runs.h, and the commands that rereads.h has repeated */
    uint64_t connections_refused, input_bytes, output_bytes; /* the driver counts these, of clients */
    uint64_t commands_per_s, input_bytes_per_s, output_bytes_per_s;
};
void front_statistics(const struct front *front, struct front_statistics *ret_statistics);
/* For the driver, to count in. */
struct front_statistics *front_counters(struct front *front);

#endif
