/* All that a front end may use of the core. A front end serves one client protocol, and has one instance in each shard.
 *
 *     operations   it submits an operation on a key, and gets exactly one result
 *     programs     it registers functions that run inside transactions
 *     events       it hears of changed keys, published messages and changed cluster tables
 *     cluster      it reads the ring and the state of the members
 *
 * A front end calls these functions only within a step of the shard (core/shard.h). The core may call back before they
 * return. Views that either side passes are borrowed for the call, unless a comment says otherwise.
 *
 * This header is a layer of its own, below all folders of the core. The build gives a front end no other. */
#ifndef GRAMME_CORE_API_H
#define GRAMME_CORE_API_H

#include "base/arena.h"
#include "base/figure.h"
#include "base/prefix_table.h"
#include "base/rng.h"
#include "ring/database.h"
#include "ring/keyspace.h"
#include "ring/regions.h"
#include "ring/ring.h"
#include "wire/events/event_message.h"
#include "wire/result.h"
#include "wire/events/publish_message.h"
#include "wire/transactions/script_message.h"
#include "wire/members/table_id.h"
#include "wire/events/tracking_message.h"
#include "wire/members/users_standing.h"

struct execution;
struct memory_budget;
struct run_queue;
struct shard;

struct moment {
    struct instant now;
    struct wall_time wall;
};

/* ---- the shard ---- */

/* These do not change while the shard lives. */
struct core_facts {
    uint32_t shard_index;
    uint32_t shard_count;
    struct shard_address address; /* unique in the cluster */
    uint32_t deadline_ms;
    struct memory_budget *memory; /* of the node; NULL: no limit */
    size_t reply_bytes;           /* these three are described in shared/budget.h */
    size_t command_bytes;
    size_t tracking_bytes;
    bool prefetches; /* core_prefetch() has an effect */
};

struct core_facts core_facts(const struct shard *shard);
/* The time of this step, and memory that lasts until its end. */
struct moment core_moment(const struct shard *shard);
struct arena *core_scratch(struct shard *shard);
/* The wall clock, but never far ahead of all peers' clocks. Use it for a time that cannot be taken back. */
struct wall_time core_plausible_wall(const struct shard *shard);
/* Nanoseconds that advance within a step. In virtual time, each reading stands for a few microseconds of work. */
uint64_t core_work_clock(struct shard *shard);
/* A front end asks this queue before it starts a command, or goes on with a long one (base/load/run_queue.h). */
struct run_queue *core_run_queue(struct shard *shard);
/* Repeatable from the shard's seed. */
uint64_t core_random(struct shard *shard);

/* A result reports its timings if the operation took `slow_us` or longer. A program is stopped once it has run for
 * `program_ms`; 0: never. */
void core_set_time_limits(struct shard *shard, uint64_t slow_us, uint32_t program_ms);
/* The limit is for the whole node; 0: none. */
void core_set_bootstrap_rate(struct shard *shard, uint64_t bytes_per_s);
/* Takes the flags of `notify-keyspace-events`. They count as 0 if they select no event or no channel. */
void core_set_notify_flags(struct shard *shard, uint32_t flags);
uint32_t core_notify_flags(const struct shard *shard);

/* For the metrics and the finding `backup-overdue`. A time of 0 means never. */
struct backup_times {
    uint64_t max_age_ms; /* 0: none is set */
    /* The ages at which regular backups and regular uploads count as stopped, or 0. Both are 0 with a max_age_ms. */
    uint64_t made_limit_ms;
    uint64_t archived_limit_ms;
    struct wall_time made;
    struct wall_time archived;
    bool has_archive; /* an upload has been tried */
};
void core_set_backup_times(struct shard *shard, struct backup_times times);

/* ---- operations ---- */

#define CLIENT_MEMORY_FULL_ERROR                                                                                       \
    "BUSY other clients' unread replies and queued commands use too much of memory-limit; nothing was done. Retry "    \
    "shortly"

/* An operation's size is known only once its key has been read (docs/internals/memory.md). */
struct client_memory {
    /* These two reserve memory until the operation completes, and return false if there is none. */
    bool (*reserve_read)(void *self, uint64_t token, size_t bytes);
    bool (*reserve_write)(void *self, uint64_t token, size_t bytes);
    bool (*lacks_reservation)(void *self, uint64_t token);
    /* The operation has had no effect. Returns true if the client takes it back, to submit it again later. */
    bool (*postpone)(void *self, uint64_t token, const struct operation *operation, size_t bytes);
};

/* The receiver of results. It must outlive its operations. */
struct core_client {
    void *self;
    void (*complete)(void *self, uint64_t token, const struct result *result);
    const struct client_memory *memory; /* NULL: its operations are never postponed */
    /* Optional: whether nobody wants that operation any more. The core may then refuse it, before it has any effect. */
    bool (*is_abandoned)(void *self, uint64_t token, bool may_write);
};

/* Exactly one call of `complete` or one accepted `postpone` follows, at the latest at the operation's deadline. */
void core_submit(struct shard *shard, const struct core_client *client, const struct operation *operation,
                 uint64_t token);
/* Like core_submit(), for a background program on one key that may run late, or twice. If another region coordinates
 * the key, the program goes through the outbox for that region (regions/outbox.h), where it yields to other traffic.
 * Its deadline then begins when it has arrived, and it is never postponed. */
void core_ship(struct shard *shard, const struct core_client *client, const struct operation *operation,
               uint64_t token);

/* What fills the link to a region at present. */
struct shipping_room {
    size_t total_bytes;     /* in preparation, or on their way */
    size_t operation_bytes; /* of one operation. Its write may be shipped back in one message, which yields to none */
};

struct shipping_room core_shipping_room(const struct shard *shard, struct region region);
/* An operation on this key will probably come soon. */
void core_prefetch(struct shard *shard, struct view key);
/* Whether clients that have operations in flight should wait for them before they submit more. */
bool core_is_crowded(struct shard *shard);
/* Whether so many transactions wait for their turn that a client should submit only one at a time. */
bool core_queue_is_long(const struct shard *shard);
/* Asks for a call of the listeners' `on_memory_poll` soon. */
void core_poll_memory(struct shard *shard);

/* A write that is large enough to need memory of its own, at this node and at the replicas of its keys. */
struct room_request {
    size_t value_bytes; /* that it writes; the core adds what its copies take */
    size_t other_bytes;
    const struct view *keys;
    size_t key_count;
    const struct operation *operation; /* optional; its keys count too */
    bool cannot_wait;
};

/* Only for a node with a memory budget. Returns the id of a claim, or 0 if the request cannot wait and would have to. A
 * memory poll follows if the claim gets its room later. The holder of a claim must not wait for another one. */
uint64_t core_claim_room(struct shard *shard, const struct room_request *request);
/* Both accept a claim of 0, which has no room. The second sets the claim to 0. */
bool core_has_room(const struct shard *shard, uint64_t claim);
void core_release_room(struct shard *shard, uint64_t *claim);

/* Work of a front end that is too long for one step. */
struct core_computation {
    void *self;
    uint64_t token;
    struct wall_time wall;
    size_t elements;
    size_t bytes; /* an estimate of its memory */
    /* Runs on a fiber, and pauses where it paces the arena (base/pacer.h). */
    void (*run)(const struct core_computation *computation, struct arena *arena);
    void (*complete)(const struct core_computation *computation, const struct result *result);
};

/* Whether work on that many elements is too long for one step. */
bool core_is_long(const struct shard *shard, size_t elements);
/* Copies the computation, which begins in a later step. `complete` follows unless the shard stops. */
void core_compute(struct shard *shard, const struct core_computation *computation);

/* ---- programs ---- */

/* A transaction is an operation whose value is a `struct script_message`. The core reads its keys, its watched keys and
 * its `kind`, which is the number of a program. The text, the arguments and the reply are the program's business.
 *
 * The program runs on copies of the keys, at whichever node coordinates the transaction, and may be run again from its
 * start. It must therefore have no effect except through its `execution`. Each function below that takes an execution
 * may suspend the program and let other steps run, so the program must keep nothing in the shard's scratch memory.
 * Transactions with common keys may share an execution, in which their programs run one after the other. */
struct program_call {
    struct execution *execution;
    const struct shard *shard; /* that runs it */
    const struct operation *operation;
    const struct script_message *message;
    struct wall_time wall;           /* the time of all its operations */
    struct wall_time machine_wall;   /* without the correction by the peers' clocks */
    struct wall_time plausible_wall; /* as core_plausible_wall() */
    struct rng *rng;
    struct arena *memory; /* lasts until the transaction ends */
    struct buffer *reply; /* becomes the `object` of the transaction's result */
};

struct program {
    uint32_t numbers; /* a bit for each number that it serves */
    void *self;
    void (*run)(void *state, const struct program_call *call);
    /* Optional. A state serves one run at a time, and is kept for later ones. Without these, the state is `self`. */
    void *(*new_state)(void *self);
    void (*free_state)(void *state);
    /* Optional. The memory that the present run has taken, and that which an idle state keeps. */
    size_t (*running_bytes)(const void *state);
    size_t (*idle_bytes)(const void *state);
    /* Optional. The run is about to wait for a lock, so it should name any other keys that it will need. */
    void (*before_locking)(void *state);
    /* Optional. If this returns true, the transaction tries to do without locks. It may still write. */
    bool (*expects_only_reads)(void *self, const struct script_message *message);
};

/* Every node must register a program under the same numbers. The shard borrows it until shard_stop(). */
void core_add_program(struct shard *shard, const struct program *program);

/* Locks the operation's key, and applies the operation to the transaction's copy. The result is valid until the next
 * execution_begin_command(). Once the run has ended, it is a refusal that nobody will see. An OPERATION_PUBLISH only
 * counts the subscribers, and its messages are published if the transaction commits. */
struct result execution_apply(struct execution *execution, const struct operation *operation);
/* Whether the key is a locked collection whose tree nodes must be fetched from another shard. */
bool execution_has_remote_nodes(struct execution *execution, struct view name);
/* Fetches the nodes for many short queries on such keys at once, so that later operations seldom wait for them. */
void execution_prefetch(struct execution *execution, const struct operation *queries, size_t count);
/* Has the keys locked together with the next one that the run waits for. */
void execution_expect(struct execution *execution, const struct view *keys, size_t count);
/* Announces that the program may use keys that it cannot name in advance. At the first of them, the run may turn into a
 * rehearsal on unlocked copies, which only finds its keys. The program is then run again. */
void execution_allow_rehearsal(struct execution *execution);
bool execution_is_rehearsal(const struct execution *execution);
/* How many of the run's operations were more than reads of keys, whether or not they have changed anything. */
size_t execution_locking_operations(const struct execution *execution);
/* For statistics, when the program has finished. Returns false if an earlier run in its group has been counted. */
bool execution_count_once(struct execution *execution);
/* Locks the watched keys, and returns false if one has changed. */
bool execution_watches_hold(struct execution *execution);
/* Marks a point at which clients that are blocked on its keys would be served, if the program were not one transaction.
 * The run is refused with REASON_LIMIT if it then takes away what they would have got. */
void execution_serve_blocked(struct execution *execution);
/* Lets a write by a recipe that is too large for one step become a transfer. It must be the run's only large write. */
void execution_allow_transfer(struct execution *execution);
/* If the run has read anything, a tracking client's cached reply also depends on the keys that the message names. */
void execution_depend_on_named_keys(struct execution *execution);

/* A long program divides its work into commands, between which memory is reclaimed. Both return execution_goes_on(). */
bool execution_begin_command(struct execution *execution);
bool execution_end_command(struct execution *execution, bool keeps_events);
/* Memory that lasts until the next command begins. */
struct arena *execution_arena(struct execution *execution);
/* Announces that the run is about to write that much. If it returns false, the program must return without writing. It
 * runs again once its client has reserved the memory. */
bool execution_reserve(struct execution *execution, size_t bytes);
/* What is left of the transaction's memory limit. */
size_t execution_free_bytes(const struct execution *execution);

/* False once the run has ended. The program should then return, and nothing is written. */
bool execution_goes_on(const struct execution *execution);
/* Lets other clients have a turn if the time slice is over. Returns execution_goes_on(). */
bool execution_yield(struct execution *execution);
/* Like execution_yield(), but does not end the run. If it returns false, the program must refuse with the error, or
 * interrupt the run if the error is NULL. */
bool execution_check(struct execution *execution, const char **ret_error);
/* These end the run, unless it has ended already, and return false. A refusal becomes the transaction's result. */
bool execution_refuse(struct execution *execution, enum reason reason, struct view error);
bool execution_interrupt(struct execution *execution);

/* Calls `visit` for each suspended run of the program that has worked for more than a moment. If `visit` returns an
 * error, which must be a constant, the run ends with it. */
void core_visit_long_runs(struct shard *shard, const struct program *program,
                          const char *(*visit)(void *context, void *state, uint64_t ran_ms), void *context);

/* ---- events ---- */

/* The sender of an OPERATION_CALL. It is a plain value, which only the core interprets. */
struct core_caller {
    uint64_t words[8];
};

/* Every function is optional. */
struct core_listener {
    void *self;
    void (*on_tick)(void *self);
    /* After core_await_turn_end(). The operations that it submits leave with the output of this turn. */
    void (*on_turn_end)(void *self);
    /* Takes the garbage-collection epoch at each tick. Returns the oldest one whose tombstones must be kept. */
    uint64_t (*oldest_epoch)(void *self, uint64_t epoch);
    void (*on_memory_poll)(void *self);
    /* The contents stay valid until the next call for that table. */
    void (*on_table)(void *self, enum table_id id, uint64_t version, struct view contents);
    /* The users that this node knew were never those of the cluster, so their clients must be disconnected. */
    void (*on_users_revoked)(void *self);
    /* Records of keyspace events, and the flags of the channels on which they are published. */
    void (*on_key_events)(void *self, struct view records, uint32_t channels);
    /* This replica is storing a change of a collection with an internal key. The listener must submit nothing. */
    void (*on_rows_stored)(void *self, struct view key);
    /* Delivers a message, unless `only_counts`. Returns its number of subscribers here. */
    uint32_t (*on_published)(void *self, const struct message_publish *message, bool only_counts);
    /* Messages or events that were published up to `lost_at` will never arrive. Their subscribers must get no later
     * ones, and must be disconnected. */
    void (*on_feed_loss)(void *self, enum feed_kind feed, struct instant lost_at);
    void (*on_note)(void *self, uint32_t from_shard, struct view note);
    /* Appends the answer to one of wire/operations/thread_question.h, or returns false if the question is not for
     * it. */
    bool (*on_question)(void *self, struct view question, struct buffer *answer);
    /* Takes an OPERATION_CALL, and must answer it within two ticks unless the shard stops. At most one listener has it.
     */
    void (*on_call)(void *self, const struct core_caller *caller, struct view key, struct view value);
};

/* The listener is told the present version of every table before this returns. */
void core_add_listener(struct shard *shard, const struct core_listener *listener);
/* Asks for one call of the listeners' `on_turn_end`. */
void core_await_turn_end(struct shard *shard);
/* The reply becomes the `object` of the call's result. */
void core_answer_call(struct shard *shard, const struct core_caller *caller, struct view reply);
/* Sends the note to the listeners of another shard of this node. */
void core_send_note(struct shard *shard, uint32_t to_shard, struct view note);

/* Appends the table that results from a change; or returns false, and appends the text of an error. */
typedef bool table_editor(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem);
/* The core replicates every table, but can itself edit only that of the users. */
void core_set_table_editor(struct shard *shard, enum table_id id, table_editor *edit);
/* While the users are not known, a front end admits only the operator. `on_table` is called when this changes. */
enum users_standing core_users_standing(const struct shard *shard);
/* The latest version that this shard has, or has heard of. */
uint64_t core_latest_table_version(const struct shard *shard, enum table_id id);

/* ---- client-side caches (docs/internals/tracking.md) ---- */

enum flush_scope {
    FLUSH_READERS = 1 << 0, /* clients that have tracked keys */
    FLUSH_SUBSCRIBERS = 1 << 1,
    FLUSH_ALL_TRACKING = 1 << 2,
    FLUSH_REDIRECT_TARGETS = 1 << 3,
};

/* The front end knows which client caches what, and the core finds out when that changes. */
struct cache_listener {
    void *self;
    /* Ends the watch. Returns false if the front end had cancelled it already. */
    bool (*key_changed)(void *self, uint64_t key_hash, uint64_t watch);
    /* The stream's watches are lost, so their keys must be invalidated. */
    void (*stream_failed)(void *self, uint64_t stream);
    /* Invalidates up to `count` of those keys, and returns whether more are left. */
    bool (*invalidate_lost)(void *self, uint32_t count);
    /* A key with a subscribed prefix has changed. `writer` is the only client that changed it, or 0. */
    void (*broadcast)(void *self, struct view key, uint64_t writer);
    /* The clients in these scopes must empty their caches. */
    void (*flush)(void *self, unsigned scopes);
    /* These two return false if there is no such client. `keys` are sized; none stands for all. */
    bool (*accept_redirect)(void *self, uint64_t client);
    bool (*deliver)(void *self, uint64_t client, struct view keys);
    /* That client of the shard cannot get invalidations any more; 0: none of its clients can. */
    void (*redirect_lost)(void *self, struct shard_address shard, uint64_t client);
    bool (*has_redirects)(void *self);
    /* NULL if there are none. */
    const struct prefix_table *(*prefixes)(void *self);
    void (*synced)(void *self, uint64_t token);
    void (*tick)(void *self);
    /* The functions above only queue invalidations. This one may send them. */
    void (*send)(void *self);
};

static inline uint64_t tracked_key_hash(struct view key) {
    return hash64(key, 0);
}

/* A shard has at most one. None of the functions below changes it before it returns. */
void core_set_cache_listener(struct shard *shard, const struct cache_listener *listener);
/* Asks for `key_changed` once the key has another version. Returns a stream, or 0 if no replica can watch. */
uint64_t core_watch(struct shard *shard, struct view key, uint64_t watch, uint64_t version);
void core_unwatch(struct shard *shard, uint64_t stream, uint64_t key_hash, uint64_t watch);
/* The prefix has just been added to the listener's `prefixes`, or is about to be removed. */
void core_subscribe(struct shard *shard, struct view prefix);
void core_unsubscribe(struct shard *shard, struct view prefix);
/* Asks for `redirect_lost` if there is no such client. Returns false if its shard is unreachable. */
bool core_find_client(struct shard *shard, uint64_t client);
/* Leads to `deliver` at the client's shard. */
void core_redirect(struct shard *shard, uint64_t client, struct view keys);
/* `synced` follows when earlier calls of core_subscribe() and core_find_client() have taken effect, and all writes that
 * the shard has heard of have been passed to `broadcast`. */
void core_sync_caches(struct shard *shard, uint64_t token);

/* ---- the cluster, as this shard sees it ---- */

/* The pointers here and below are valid during the step. */
struct cluster_view {
    const struct ring *ring;
    struct member_index self;
    const struct keyspace_table *keyspaces;
};

struct member_view {
    const char *client_address;
    const char *peer_address;
    bool is_nearby; /* it is present, and in this node's region or in the one that serves this node's reads */
    bool is_reachable;
    bool is_impaired;
    bool is_disk_full;      /* it coordinates no write that grows */
    bool is_disk_exhausted; /* it stores none as a replica either */
    bool is_suspect;
    bool is_dead;
    bool is_entry_candidate; /* it could become the entry node */
};

/* The node of this region that clients with a single address should use (members/leaders/entry_node.h). */
struct entry_node {
    struct member_index member;
    bool is_chosen;
    bool is_usable; /* false: no node that this one knows of can serve clients */
};

/* Of the keys that this shard coordinates. A partition is left out while its Merkle tree is being built. */
struct key_counts {
    uint64_t keys[DATABASE_COUNT];
    uint64_t expiring[DATABASE_COUNT]; /* of those, the ones with a TTL */
    uint64_t left_ms[DATABASE_COUNT];  /* the sum of those TTLs */
    uint64_t expired;                  /* since the node started */
    uint64_t evicted;                  /* since the node started */
    uint64_t budgeted_bytes;           /* that count against the default keyspace's maxmemory */
};

struct cluster_view core_cluster(const struct shard *shard);
struct member_view core_member(const struct shard *shard, struct member_index member);
/* Whether this node can reach more than half of the members, itself included. */
bool core_reaches_majority(const struct shard *shard);
/* False if this node reaches too few others for a read or a write in any keyspace. */
bool core_may_serve_keys(const struct shard *shard);
/* How many more bytes copies may store on the member's disk (base/load/copy_space.h). It is UINT64_MAX if the member
 * has no disk, is unreachable, or belongs to a minority with full disks. */
uint64_t core_copy_room(const struct shard *shard, struct member_index member);
/* How much the key's leader and a majority of its replicas in this region have for what deletions must keep
 * (base/load/disk_space.h). It is UINT64_MAX unless their disks are full. */
uint64_t core_deletion_room(const struct shard *shard, struct view key);
struct entry_node core_entry_node(const struct shard *shard);
/* Finds the partition's first reachable replica, and returns false if there is none. */
bool core_find_coordinator(const struct shard *shard, struct partition partition, struct member_index *ret_member);
bool core_coordinates(const struct shard *shard, struct partition partition);
/* Like these two, for the replica that should lead. That is another one while most clients use it. */
bool core_find_leader(const struct shard *shard, struct partition partition, struct member_index *ret_member);
bool core_should_lead(const struct shard *shard, struct partition partition);
/* Whether this shard, and not another of its node, handles the partition. */
bool core_is_shard_of(const struct shard *shard, struct partition partition);
/* When the internal keys last lost a majority of their replicas in their home region, or 0. Each key may then have gone
 * back to an earlier state. Every such loss raises the value, whatever the clocks say. */
uint64_t core_majority_lost_ms(const struct shard *shard);
/* As core_majority_lost_ms(), for the internal keys of one partition. A wide loss counts for every partition. */
uint64_t core_partition_lost_ms(const struct shard *shard, struct partition partition);
/* As core_majority_lost_ms(), for the regional keys (ring/regional_key.h) of the region with that name. The
 * removal of a region counts as a loss too. */
uint64_t core_region_lost_ms(const struct shard *shard, struct view region);
/* Changes whenever core_partition_lost_ms() or core_region_lost_ms() does for any argument. */
uint64_t core_loss_revision(const struct shard *shard);
/* The age of the oldest write of a global table that this shard has yet to ship to that region; 0: there is none. It
 * counts towards the lag that operators see until the next call, but WAIT, backups and membership changes ignore it. */
void core_set_table_lag(struct shard *shard, struct view region, uint64_t lag_ms);
/* The node began with an empty store, and may so far have keyspaces only from others that did. */
bool core_may_be_among_empty_nodes(const struct shard *shard);
void core_count_keys(const struct shard *shard, struct key_counts *ret_counts);
void core_list_metrics(const struct shard *shard, const struct figure_list *list);
/* Appends "name:value\r\n" lines about the `cluster`, its `members` or its `health`, and nothing for other sections. */
void core_describe(struct shard *shard, struct view section, struct buffer *text);

#endif
