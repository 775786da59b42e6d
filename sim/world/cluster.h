/* The simulated cluster: nodes that run the shipped shards and stores on a simulated disk and network. A node is a
 * driver of shards, as the server is: every event is a step of a shard, then the turn ends, and outputs go out
 * together. That takes no time, unless the cluster has a `cpu_slowdown` (sim/world/cpu/turn.h). */
#ifndef GRAMME_SIM_WORLD_CLUSTER_H
#define GRAMME_SIM_WORLD_CLUSTER_H

#include "base/load/disk_space.h"
#include "dynamodb/service.h"
#include "node/assembly.h"
#include "ring/regions.h"
#include "sim/world/cpu/turn.h"
#include "sim/checkers/disk_watch.h"
#include "sim/world/network.h"
#include "sim/world/world.h"
#include "sim/world/memory_leaf.h"
#include "store/store.h"
#include "wire/members/member_record.h"

enum { SIM_PLACE_SEED = 7, SIM_SCRUB_PERIOD_MS = 15000 };
enum { LONG_TASK_REST_NS = 200 * 1000 }; /* so that other events come between the turns of a task */

struct node;

/* A client's connection to a node, as the simulator's clients see it. */
struct sim_session {
    struct node *node; /* NULL once the connection is gone */
    uint32_t shard;
    struct session *session;
    /* When the client hangs up; 0: never. The node learns of it only by asking, and `received` still gets replies. */
    struct instant hangs_up_at;
    bool has_blocked; /* since the client last sent something */
    bool is_stalled;  /* the client does not read its replies */
    bool logs_in;     /* otherwise it is the operator of a node that does not know the users yet */
    bool is_dirty;
    struct list_node dirty;
    struct list_node all; /* of its shard */
    /* The client's side: bytes that the node sent; the connection's end. Neither may call back into the node: what a
     * client does next is an event of its own. */
    void (*received)(struct sim_session *session, struct view bytes);
    void (*ended)(struct sim_session *session);
    void *client;
    /* The rest is used only where work costs time. */
    bool is_http; /* set by the client: the connection has `http` in place of `session` */
    enum { INPUT_OPEN, INPUT_END_UNREAD, INPUT_END_READ } input_end;
    struct http_session *http;
    struct socket_input input;
    size_t charged_bytes; /* of its output */
};

struct sim_shard {
    struct node *node;
    uint32_t index;
    struct assembly assembly;
    struct shard *shard; /* its core */
    struct store *store;
    struct leaf_port *port;
    struct world_event tick;
    struct world_event mail;
    struct list dirty_links;    /* struct link_handle */
    struct list dirty_sessions; /* struct sim_session */
    struct list sessions;
    struct watched_record record;
    struct turn turn;
};

struct disk_faults {
    uint64_t sync_least_ns;
    uint64_t sync_spread_ns;
    uint32_t slow_per_million; /* of operations: a hundred times slower */
    uint64_t read_spread_ns;
    uint32_t read_error_per_million; /* a read fails, once */
};

/* A spare one may become a member, one that is out was one and never will be again. Who found so at its start has
 * ended, and waits for the steward to see it. */
enum node_standing { NODE_IN, NODE_SPARE, NODE_ENDED, NODE_OUT };

struct node {
    struct cluster *cluster;
    enum node_standing standing;
    struct membership welcome; /* the log that it joined with; empty: that of the cluster's birth */
    uint32_t index;
    uint32_t region; /* the number in its region's name, which need not be the index in the ring */
    struct node_id id;
    struct member_addresses addresses; /* that its configuration gives it */
    uint32_t shard_count;
    struct keyspace_table birth_keyspaces; /* version 0: none was kept */
    bool is_up;
    bool is_paused;
    bool is_restarting;    /* stopping or down, as sim/faults/planned_work.h has planned */
    uint64_t last_sync_ns; /* how long the latest batch took */
    bool memory_is_short;
    bool disk_is_full; /* these four are set by sim/faults/machine_faults.h */
    uint64_t disk_delay_ns;
    uint32_t bytes_per_ms;
    struct instant repaired;
    bool has_forced_room; /* these two are set by node_force_room() */
    uint64_t forced_room_bytes;
    struct disk_space disk_space; /* as last measured (sim/world/disk_size.h) */
    struct world_event disk_measurement;
    uint32_t cpu_slowdown; /* begins as that of the cluster, and may change unless that is 0 */
    bool refuses_clients;  /* open connections stay */
    struct memory_budget memory_budget;
    struct instant started;   /* last */
    struct instant recovered; /* its last start after a fault */
    struct instant resumed;   /* when its last pause ended */
    struct instant relieved;  /* when its memory was short last, and is not any more */
    uint64_t run;
    uint64_t runs;           /* times it was started */
    uint16_t protocol;       /* the latest that it speaks, since then */
    struct instant upgraded; /* a start before this time does not get the next protocol (sim/faults/upgrades.h) */
    struct memory_leaf *leaf;
    struct disk_watch disk_watch;
    struct sim_shard shards[SIM_SHARDS_MOST];
    int64_t clock_offset_ms;
    int64_t clock_drift_ppm;
    int64_t drift_base_ns; /* keeps monotonic time continuous when the drift changes */
    uint64_t now_last_ns;
    struct instant boot_clock_stopped_at; /* 0: it runs */
    bool was_clean;
    struct rng disk_rng;
    struct world_event fsync; /* of each second, for what is not `sync` */
    bool fails_next_sync;     /* EIO once: sticky until restart */
};

/* The nodes are numbered region by region. One spare node for each founding region follows. */
struct region_layout {
    uint32_t founders; /* 0: no regions. A sole founder gets its name when the second region is added */
    uint32_t nodes[SIM_REGIONS_MAX];
    uint32_t replicas[SIM_REGIONS_MAX];
};

struct cluster_options {
    struct region_layout regions;
    size_t memory_limit; /* only for the shared memory budget; 0: none */
    size_t outbox_bytes;
    size_t expiry_queue_bytes; /* 0: the default */
    size_t receipt_bytes;      /* a shard's budget for receipts; 0: the default */
    uint32_t notify_flags;
    uint32_t node_count;  /* at birth */
    uint32_t spare_count; /* that may join */
    uint32_t shard_count;
    uint32_t replica_count;
    uint32_t partition_count;
    uint32_t deadline_ms;
    enum ordering ordering;
    uint32_t max_requests; /* of a shard */
    uint64_t buffer_bytes;
    uint32_t exchange_period_ms;
    uint32_t outline_bytes;
    struct forest_limits tree_limits;
    size_t tree_step_bytes;
    uint32_t long_write_elements;
    uint32_t scan_records;
    uint32_t cpu_slowdown; /* multiplies the prices in sim/world/cpu/cost.h; 0: work takes no time */
    bool slow_reads;       /* gets take time too */
};

struct cluster {
    struct world *world;
    struct cluster_options options;
    struct network network;
    struct membership birth;  /* the members that the configuration of each node names */
    uint32_t places;          /* given out: addresses are not used again */
    struct ring *ring;        /* of the latest version that any shard has adopted */
    struct ring *former_ring; /* the last one before the current membership change; NULL at rest */
    struct keyspace_table keyspaces;
    struct token_secrets secrets;
    struct rng rng;
    struct rng protocol_rng;    /* of its own: it came later than others, whose draws it must not move */
    bool has_upgrade;           /* a node speaks the next protocol from its time `upgraded` on */
    bool mixes_protocols;       /* nodes are upgraded and downgraded as they start */
    uint64_t peak_clock_ms;     /* the latest time that a clock showed just before it was set */
    bool has_had_far_clock;     /* see clocks_in_use() */
    bool has_had_low_disk;      /* a shard has found that copies have no room */
    bool has_one_fault_at_most; /* so no request may be sloppy, unless its quorum is 1 or N is below 3 */
    bool trusts_own_clocks;     /* see struct shard_options */
    bool reconfigures;          /* nodes start with any number of shards, and members change their zones */
    uint32_t replicas_min;      /* the operator switches N between these two, and keeps this many members */
    uint32_t replicas_max;
    struct disk_faults disk;
    uint64_t longest_turn_ns;
    struct pool handle_pool;
    struct pool operation_pool;
    uint32_t node_count;
    struct node nodes[SIM_PLACES];
    /* Every trace record of every shard, for the checkers. */
    void (*watch)(void *watcher, struct sim_shard *shard, const struct trace_record *record);
    /* Every record of a key that a store has taken. May be NULL. */
    void (*watch_record)(void *watcher, struct sim_shard *shard, const struct watched_record *record);
    /* The result of a check in sim/checkers/summary_check.h. */
    void (*watch_summary)(void *watcher, const struct node *node, const char *problem);
    /* A violation that the cluster finds by itself (sim/regions/regional_keys.h). Without this, it aborts. */
    void (*report)(void *watcher, const char *problem);
    void *watcher;
};

void cluster_init(struct cluster *cluster, struct world *world, struct cluster_options options,
                  const struct keyspace_table *keyspaces, struct rng rng);
void cluster_release(struct cluster *cluster);

static inline bool node_takes_part(const struct node *node) {
    return node->standing == NODE_IN;
}

/* NULL: no node has this id. */
struct node *cluster_node_of(struct cluster *cluster, struct node_id id);
/* The node that listens for peers there, up or not. NULL: nobody does. */
struct node *cluster_node_at(struct cluster *cluster, const char *peer_address);
/* The same of a member of the latest ring. */
struct node *cluster_node_of_member(struct cluster *cluster, struct member_index member);
void cluster_note_ring(struct cluster *cluster, struct ring *ring);

static inline bool cluster_has_regions(const struct cluster *cluster) {
    return cluster->options.regions.founders > 0;
}

struct view sim_region_name(uint32_t region);
/* Such as "r1/", or nothing in a cluster without regions. */
const char *node_zone_prefix(const struct node *node);
/* By the latest ring; a bit for each region. */
uint32_t cluster_serving_regions(const struct cluster *cluster);
/* The replicas that reads ask in any region, by the latest ring; a bit for each node. */
uint32_t cluster_replicas(struct cluster *cluster, struct view key);
/* The replicas in a region that is being removed. The latest ring lacks them, but they have yet to hand off the key. */
uint32_t cluster_leaving_replicas(struct cluster *cluster, struct view key);
/* How many nodes hold an acknowledged write at least. W may be 3, but the operator may lower N to 2. */
uint32_t cluster_copies_min(const struct cluster *cluster);

/* The wall clocks of the nodes that take part. */
struct clock_range {
    uint64_t slowest_ms;
    uint64_t fastest_ms;
};
struct clock_range cluster_clocks(const struct cluster *cluster);

void node_start(struct node *node);
/* Everything that was not durable is gone but for the oldest `keep` of the unsynced batches. */
void node_crash(struct node *node, size_t keep);
/* Tells its peers that it takes no more requests; node_stop() follows. */
void node_leave(struct node *node);
bool node_has_left(const struct node *node);
/* Whether it would pass the readiness probe. */
bool node_passes_probe(const struct node *node);
/* Stops cleanly: what was written is durable, and the next start knows. */
void node_stop(struct node *node);
/* While it is down: it starts elsewhere, and nobody is told. */
void node_move(struct node *node);
/* Gives the shard frames as if it had sent them to itself. */
void node_mail_input(struct node *node, uint32_t shard, struct view bytes);
void node_pause(struct node *node, bool is_paused);
/* Short: it takes no values, also after a restart. */
void node_set_memory(struct node *node, bool is_short);
enum { CLOCK_DRIFT_PPM_MAX = 200 };
void node_set_clock(struct node *node, int64_t offset_ms, int64_t drift_ppm);
struct wall_time node_wall(struct node *node);
/* The earliest time of the world at which the node's monotonic clock can have shown `own`. */
struct instant node_world_time_of(const struct node *node, struct instant own);
/* Reads the clock without the node noticing, so that a checker cannot change the run. */
uint64_t node_wall_ms(const struct node *node);
bool node_is_ready(const struct node *node);
/* Its store has stopped after a failed write, for good. */
bool node_has_failed(const struct node *node);

/* The greatest of its shards' bounds; 0 when it is down. */
struct hybrid_time node_clock_bound(const struct node *node);
/* It is up, and its shards that ever heard of the other node heard of such a bound. */
bool node_remembers(const struct node *node, const struct node *other, struct hybrid_time bound);
bool node_is_rolled_back(const struct node *node);

/* Memory of what node.c keeps per link and per disk operation. */
void node_pools_init(struct cluster *cluster);

/* ---- clients ---- */

/* False when the node is down. */
bool node_session_open(struct node *node, uint32_t shard, struct sim_session *session);
void node_session_send(struct sim_session *session, struct view bytes);
void node_session_stall(struct sim_session *session, bool is_stalled);
/* The client closes its end. As with a server, the node still reads what was sent before, and `ended` follows when it
 * has closed the connection too. This needs a `cpu_slowdown`. */
void node_session_hang_up(struct sim_session *session);
void node_session_close(struct sim_session *session);

/* Whether node_session_open() would succeed. Only such a node may get a DynamoDB call. */
bool node_accepts_clients(const struct node *node);
/* service_call() as one turn of the shard. `*ret_call` is set before any reply that comes later in that turn. */
void node_call_api(struct node *node, uint32_t shard, const struct api_request *request,
                   const struct api_caller *caller, struct api_call **ret_call);

/* core_submit() as one turn of the first shard, for an operation that no client can ask for. */
void node_submit(struct node *node, const struct core_client *client, const struct operation *operation,
                 uint64_t token);

/* ---- from the network ---- */

struct link *node_link_accept(struct node *node, uint32_t shard, struct connection *connection);
void node_link_connected(struct node *node, uint32_t shard, struct link *link, struct connection *connection);
void node_link_input(struct node *node, uint32_t shard, struct link *link, struct view bytes);
/* The end of a connection must wait until the shard has read what came before it. */
bool node_link_has_input(const struct link *link);
void node_link_closed(struct node *node, uint32_t shard, struct link *link);

#endif
