/* The state of a shard, for the files that are the shard. Outside core only the
 * simulator and the transcripts include this. */
#ifndef GRAMME_CORE_SHARED_SHARD_STATE_H
#define GRAMME_CORE_SHARED_SHARD_STATE_H

#include "base/arena.h"
#include "base/blobs.h"
#include "base/list.h"
#include "base/pool.h"
#include "base/rng.h"
#include "base/timers.h"
#include "ring/regions.h"
#include "shared/alarm.h"
#include "shared/completions.h"
#include "shared/driver.h"
#include "shared/floor.h"
#include "shared/listeners.h"
#include "shared/load.h"
#include "shared/origin.h"
#include "shared/waiter.h"
#include "version/clock.h"
#include "wire/frame.h"
#include "wire/message.h"
#include "wire/transactions/commit_poll.h"

struct message_question;
struct message_revoke;
struct claim;
struct copy;
struct draft;
struct open_attempt;
struct peer;
struct request;
struct waiting_write;

struct mailbox {
    struct buffer output;
    struct frame_reader reader; /* of what that shard sends us */
    bool awake;
};

/* What a module tells those above it, seldom: shard_new() fills it in. */
struct shard_calls {
    /* Answers an ORIGIN_MESSAGE. */
    void (*send_result)(struct shard *shard, const struct origin *origin, const struct result *result);
    /* A leader has found that its store differs from another replica's (repair/exchange.h). */
    void (*compare_soon)(struct shard *shard, struct partition partition);
    void (*route)(struct shard *shard, const struct operation *operation, const struct origin *origin);
    /* Asks the partition's leader to store that older expiries have passed (consensus/expiry_time.h). */
    void (*pass_expiries)(struct shard *shard, struct partition partition);
    /* Answers a question of a keyspace's switch (repair/equalizing.h). */
    bool (*switch_has_reached)(struct shard *shard, const struct message_question *message);
    /* Has other leaders elected where that member may lead. Returns true when none is needed (consensus/logs.h). */
    bool (*depose_member)(struct shard *shard, struct member_index member);
    /* Since when a log has had a write that other regions need, and that is not being shipped; or 0. */
    struct instant (*oldest_unshipped_entry)(const struct shard *shard);
    /* Whether this replica's log has a write of the key (consensus/open_logs.h). */
    bool (*log_writes_key)(const struct shard *shard, struct view key);
    bool (*log_outruns_only_store)(const struct shard *shard, struct view key);
    /* The memory of the entries in all of this shard's logs. */
    size_t (*log_bytes)(const struct shard *shard);
    /* A link of a peer ended or fell silent: whoever waits for an answer by it waits no longer. */
    void (*peer_lost)(struct shard *shard, struct member_index member);
    /* The answer to a put that this shard made to itself: a hint that became its own data, or a shipment. */
    void (*absorbed)(struct shard *shard, uint64_t request, enum answer_status status);
    /* Likewise for a write from this replica's log. */
    void (*merged)(struct shard *shard, uint64_t request, bool is_stored);
    /* That many replicas of another region have stored the PUT with this request id (regions/shipping.h). */
    void (*shipped)(struct shard *shard, uint64_t request, struct region region, uint32_t copies);
    /* This replica lost some of what it had of the partition. */
    void (*partition_lost)(struct shard *shard, struct partition partition);
    /* Serves an operation that is not one request at a coordinator (core/dispatch.c). */
    void (*serve)(struct shard *shard, const struct operation *operation, const struct origin *origin);
    /* Routes an operation again that this replica has not served, because it does not lead the partition. */
    void (*route_again)(struct shard *shard, const struct operation *operation, const struct origin *origin,
                        struct partition partition);
    /* Takes over a write that is in doubt at this leader, together with its attempt (routing/resending.h). */
    void (*resend)(struct shard *shard, const struct operation *operation, const struct origin *origin,
                   struct open_attempt *attempt);
    /* Applies a script to a batch's draft, and frees the memory of that batch's scripts
     * (transactions/execution/single_key.h). */
    bool (*apply_script)(struct shard *shard, struct request *request, const struct copy *copy, struct draft *draft,
                         struct result *ret_result);
    void (*scripts_ended)(struct shard *shard);
    /* A commit poll has reached this shard (transactions/commit/commit_pause.h). */
    struct commit_activity (*poll_commits)(struct shard *shard, enum poll_verb verb, uint32_t pause_ms);
    /* The key's record is being deleted, so what its catch-ups have merged no longer counts
     * (replica/collections/catch_ups.h). */
    void (*record_dropped)(struct shard *shard, struct view key);
    /* While `has_watchers`: the object is about to replace the copy, or NULL to evict it (tracking/watchers.h). */
    void (*storing)(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                    const struct object *object);
    /* While `has_prefix_watchers`: a request has read this encoded object. */
    void (*reading)(struct shard *shard, struct view key, struct view object_bytes);
    /* A record has been stored with tree nodes of that generation (replica/collections/staging.h). */
    void (*generation_stored)(struct shard *shard, uint64_t generation);
    /* For the answer to a batched read (coordinator/locks/key_lock.h, consensus/open_logs.h). */
    bool (*is_key_held)(const struct shard *shard, struct view key);
    bool (*log_may_be_ahead)(const struct shard *shard, struct partition partition, uint64_t placement_mark,
                             struct view key, const struct peer *asker);
    /* Begins an OPERATION_UPKEEP on the key, unless one is under way. */
    void (*write_upkeep)(struct shard *shard, struct partition partition, struct view key,
                         struct wall_time reclaims_until);
    /* The flush timestamps of these databases have risen (replica/sync/trees.h). */
    void (*flushed)(struct shard *shard, uint16_t databases, bool was_swept);
    /* `options.keyspaces` has been replaced. */
    void (*keyspaces_changed)(struct shard *shard);
    /* A record has changed while there is an expiry queue (expiry/expiry_queue.h). */
    void (*expiry_changed)(struct shard *shard, struct partition partition, struct view key,
                           const struct object *before, struct view encoded);
    /* Takes over the ring, a successor of the present one, with all that follows from it. */
    void (*adopt)(struct shard *shard, struct ring *ring);
};

/* What the other members' clocks say of this machine's (links/clocks.h). Each number is a wall clock minus this shard's
 * monotonic clock. */
struct median_clock {
    enum { MEDIAN_UNKNOWN, MEDIAN_COMPUTED, MEDIAN_OF_PEER } source;
    int64_t slow_below_ms, fast_above_ms;
    int64_t if_slow_ms, if_fast_ms; /* the median, which replaces the machine's clock */
};

struct shard {
    struct shard_options options;
    struct ring *ring; /* of the version that it has adopted */
    struct member_index self;
    struct shard_calls up;
    struct median_clock median_clock;
    struct wall_time machine_wall; /* of this step, without any correction */
    struct moment moment;          /* of this step */
    struct arena scratch;          /* of this step */
    struct buffer encoded;         /* of the object being written in this step */
    struct buffer record;
    struct arena permanent;
    struct blobs blobs;
    struct rng rng;
    struct timers timers;
    struct completions completions;
    struct hybrid_clock clock;
    bool bound_pending; /* a new clock bound is on its way to the disk */
    struct hybrid_time bound_wanted;
    struct instant bound_wanted_at;
    bool is_leaving;          /* see links/leaving.h */
    bool has_watchers;        /* client caches may depend on this replica */
    bool has_prefix_watchers; /* ... in BCAST mode */
    struct alarm heartbeat;
    struct instant started;
    struct instant last_heartbeat;
    uint64_t next_request;
    uint16_t run_tag; /* of the actors that are drawn here */

    struct listeners listeners;
    uint64_t slow_us; /* these two: core_set_time_limits() */
    uint32_t program_ms;
    struct mailbox mailboxes[LIMIT_SHARDS];

    struct peer *peers;                          /* by member, this node's own unused */
    struct member_index gateways[LIMIT_REGIONS]; /* links/gateway.h */
    struct pool lane_pool;
    struct pool link_pool;
    struct pool tunnel_pool; /* these two: links/tunnel.h */
    uint64_t tunnels_opened;
    struct list lanes;
    struct list links;
    struct list awaiting_versions; /* of struct waiter */
    uint64_t challenges;           /* how many its links have sent (core/peer_proof.h) */
    struct instant linked_by;      /* see lanes_are_coming_up() */
    struct alarm later;            /* output that may wait has done so (links/lane.h) */

    bool is_rolled_back;        /* its store: it takes nothing in any more (members/gossip/witness.h) */
    bool has_failed_store;      /* it could stamp the same dot again: writes go to other coordinators */
    bool has_unsaved_keyspaces; /* `options.keyspaces` is not on disk yet (members/settings/keyspaces.h) */
    uint32_t notify_flags;      /* of `notify-keyspace-events`; 0 if they select no event or no channel */
    struct backup_times backup_times;
    struct load load;
    struct floor floor;
    uint64_t *cleanup_marks; /* by partition (shared/cleanup.h) */

    /* The modules. Who may look inside one includes its header. */
    struct roster *roster;
    struct council *council; /* first shard */
    struct records *records;
    struct entry_election *entry_election;
    struct preferred_leader *preferred_leader;
    struct everyone *everyone;
    struct absence *absence;
    struct stage *stage;
    struct advance *advance;
    struct flush *flush;
    struct keyspaces *keyspaces;
    struct cluster_tables *tables;
    struct users *users;
    struct witness *witness;
    struct forced_removal *forced_removal;
    struct cluster_version *cluster_version;
    struct data_loss *data_loss; /* first shard */
    struct addresses *addresses;
    struct detection *detection;
    struct progress *progress;
    struct impairment *impairment;
    struct room_queue *room_queue;
    struct room_claims *room_claims;
    struct replica *replica;
    struct parking *parking;
    struct heads *heads;
    struct tree_nodes *tree_nodes;
    struct catch_ups *catch_ups;
    struct collection_work *collection_work;
    struct long_tasks *long_tasks;
    struct unsynced_batches *unsynced_batches;
    struct label *label;
    struct incidents *incidents;
    struct deferred_hints *deferred_hints; /* NULL until there is one */
    struct hint_count *hint_count;
    struct redo_log *redo_log;
    struct due *due;
    struct horizons *horizons;
    struct absences *absences;
    struct change_times *change_times;
    struct cache_index *cache_index;
    struct eviction *eviction;
    struct informed *informed;
    struct missed_writes *missed_writes;
    struct trees *trees;
    struct sync_answers *sync_answers;
    struct hints *hints;
    struct exchange *exchange;
    struct sync_sources *sync_sources;
    struct sync_requests *sync_requests;
    struct flush_sweep *flush_sweep;
    struct node_sweep *node_sweep;
    struct filling *filling;
    struct copy_estimate *copy_estimate;
    struct farewell *farewell;
    struct moves *moves;
    struct recovery *recovery;
    struct readiness *readiness;
    struct fence *fence;
    struct reaper *reaper;
    struct keyspace_switch *keyspace_switch;
    struct equalizing *equalizing;
    struct acceptors *acceptors;
    struct vote_copies *vote_copies;
    struct leaders *leaders;
    struct log_store *log_store;
    struct log_streams *log_streams;
    struct commits *commits;
    struct participants *participants;
    struct attempts *attempts;
    struct router *router;
    struct coordinator *coordinator;
    struct waits *waits;
    struct held_replies *held_replies;
    struct woken_clients *woken_clients;
    struct runners *runners;
    struct settlements *settlements;
    struct transactions *transactions;
    struct transaction_queue *transaction_queue;
    struct redos *redos;
    struct listing *listing;
    struct publish *publish;
    struct notifications *notifications;
    struct expiry_queue *expiry_queue; /* these two are NULL unless expiries are announced */
    struct expiry_announcer *expiry_announcer;
    struct region_rings *region_rings;
    struct scoped_replies *scoped_replies;
    struct remote_copies *remote_copies;
    struct shipping *shipping; /* NULL until there is a second region */
    struct tracking *tracking; /* NULL until a client uses CLIENT TRACKING */
};

static inline struct instant shard_now(const struct shard *shard) {
    return shard->moment.now;
}

static inline bool shard_has_elapsed(const struct shard *shard, struct instant since, uint64_t ms) {
    return shard_now(shard).ns >= instant_after_ms(since, ms).ns;
}

/* Whatever has kept writes from getting a version may be over. */
static inline void shard_wake_for_versions(struct shard *shard) {
    waiters_wake(shard, &shard->awaiting_versions, true);
}

/* The time as it is, where the step may have taken long; in virtual time none does. */
static inline struct instant shard_clock(const struct shard *shard) {
    const struct shard_driver *driver = &shard->options.driver;
    return driver->clock == NULL ? shard_now(shard) : driver->clock(driver->self);
}

static inline struct wall_time shard_wall(const struct shard *shard) {
    return shard->moment.wall;
}

/* What this clock stamps from now on is later. */
static inline struct hybrid_time shard_time(const struct shard *shard) {
    struct hybrid_time wall = hybrid_time_of_wall(shard_wall(shard));
    return shard->clock.last.value > wall.value ? shard->clock.last : wall;
}

/* Room for what there is one of for each member, however many come. */
static inline size_t shard_member_capacity(const struct shard *shard) {
    return shard->options.member_capacity == 0 ? LIMIT_MEMBERS : shard->options.member_capacity;
}

/* The latest that this node speaks. */
static inline uint16_t shard_protocol(const struct shard *shard) {
    return shard->options.protocol != 0 ? shard->options.protocol : PROTOCOL_VERSION;
}

/* Which shard of this node a partition belongs to. */
static inline uint32_t shard_of_partition(const struct shard *shard, struct partition partition) {
    return partition_shard(partition, shard->options.shard_count);
}

/* What a node does once, whatever its shards (the detector, fences, questions to everyone), is done by this one. */
static inline bool shard_is_first(const struct shard *shard) {
    return shard->options.shard_index == 0;
}

/* Somebody listens to what becomes of single keys. */
static inline bool shard_traces_keys(const struct shard *shard) {
    return shard->options.driver.trace != NULL && shard->options.driver.trace_keys;
}

/* Tells the time and ends what the step before borrowed. */
void shard_step_begin(struct shard *shard, struct moment moment);
void shard_trace(struct shard *shard, const struct trace_record *record);
void shard_trace_peer(struct shard *shard, enum trace_kind kind, struct member_index peer, const char *text);

static inline void shard_note_failed_store(struct shard *shard) {
    if (!shard->has_failed_store) {
        shard->has_failed_store = true;
        shard_trace_peer(shard, TRACE_STORE_FAILED, shard->self, NULL);
    }
}

static inline void shard_trace_redo(struct shard *shard, enum trace_kind kind, uint64_t run, uint64_t number) {
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){.kind = kind, .dot = {run, number}, .peer = shard->self});
    }
}

#endif
