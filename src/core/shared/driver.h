/* What a shard is given, for its life and for each step, and what it asks of whoever drives it (core/shard.h). */
#ifndef GRAMME_CORE_SHARED_DRIVER_H
#define GRAMME_CORE_SHARED_DRIVER_H

#include "base/buffer.h"
#include "base/identity.h"
#include "core/api.h"
#include "ring/keyspace.h"
#include "ring/ring.h"
#include "ring/unsynced_keys.h"
#include "shared/budget.h"
#include "shared/storage.h"
#include "shared/trace.h"
#include "tree/forest.h"
#include "version/lineage.h"
#include "version/token.h"
#include "wire/resp/ordering.h"

struct link;

/* Which of a node's shards a partition belongs to: the order of the partitions is scattered (Knuth's multiplicative
 * hash) and cut into pieces. The ring deals partitions out in turns, and taking the remainder would fall into step. */
static inline uint32_t partition_shard(struct partition partition, uint32_t shard_count) {
    uint32_t scattered = partition.value * UINT32_C(2654435769);
    return (uint32_t)((uint64_t)scattered * shard_count >> 32);
}

/* What the shard asks of its driver. */
struct shard_driver {
    void *self;
    /* Connect to a peer's address, which is valid during the call: answered by shard_link_connected() or
     * shard_link_closed(). */
    void (*link_dial)(void *self, struct link *link, const char *address);
    /* The link has output: flush by the end of the turn. */
    void (*link_wake)(void *self, struct link *link);
    /* Close the connection (or stop dialing) now: the link is gone when this returns, no event may follow. */
    void (*link_close)(void *self, struct link *link);
    /* There is mail for another shard of this node: deliver by the end of the turn. */
    void (*mail_wake)(void *self, uint32_t to_shard);
    /* The time as it is, not as it was when the step began: for what may take long within one. NULL: it never does. */
    struct instant (*clock)(void *self);
    /* A monotonic clock that also runs while the machine is suspended. NULL: the shard takes no part in leases. */
    struct instant (*boot_clock)(void *self);
    /* The step is about to take this much more scratch memory, so caches should give way. May be NULL. */
    void (*make_room)(void *self, size_t bytes);
    /* What happened, for checkers and people (shared/trace.h). NULL: nobody listens. */
    void (*trace)(void *self, const struct trace_record *record);
    /* Records of single keys (stamped, stored, repaired) are wanted too, not only those of peers. */
    bool trace_keys;
};

struct shard_options {
    struct ring *ring;            /* retained */
    const struct membership *log; /* that the ring is of: lent for shard_new() alone */
    bool log_is_kept;             /* the store has it */
    uint32_t member_capacity;     /* members that may come and go while this process lives; 0: LIMIT_MEMBERS */
    struct member_index self;
    uint32_t shard_index;
    uint32_t shard_count;                   /* of this node; peers may differ */
    const struct keyspace_table *keyspaces; /* borrowed for the shard's life: of the configuration, or a later one */
    struct token_secrets secrets;
    uint64_t seed;                  /* secret and random: actors are drawn from it */
    bool trusts_own_clock;          /* for tests of clocks that no majority corrects (links/clocks.h) */
    bool is_never_impaired;         /* for tests that hold up its disk on purpose (links/impairment.h) */
    uint16_t protocol;              /* the latest version spoken (wire/message.h); 0: PROTOCOL_VERSION */
    uint16_t cluster_version;       /* store_birth.cluster_version */
    uint64_t run;                   /* random id of this run of the process, the same in all its shards; not 0 */
    struct hybrid_time clock_floor; /* store_birth.clock_floor */
    struct lineage lineage;         /* store_birth.lineage */
    struct view witnessed;          /* store_birth.witnessed: lent for shard_new() alone */
    bool is_rolled_back;            /* store_birth.is_rolled_back */
    struct hybrid_time horizon;     /* store_birth.horizon */
    struct view horizon_lists;      /* store_birth.horizon_lists: lent for shard_new() only */
    uint64_t fence_floor;           /* store_birth.fence_floor */
    struct floors flush_floor;      /* store_birth.flush_floor */
    bool was_cleaned;               /* and what it held of partitions that it is no owner of any more is gone */
    bool was_clean;                 /* the last run stopped cleanly, or there was none: for INFO */
    struct view redo_records;       /* store_birth.redo_records: lent for shard_new() only */
    bool may_lack_unsynced;         /* store_birth.doubts_unsynced */
    bool is_refilling; /* store_birth.doubts_all: no absence here may be believed until exchange has filled it */
    enum refill_cause refill_cause; /* store_birth.refill_cause */
    bool had_earlier_store;         /* something outside the store says that this node had another one before */
    bool must_be_new;      /* the node stops if a member remembers another store of it (members/gossip/witness.h) */
    struct view exclusion; /* store_birth.exclusion: lent for shard_new() only */
    struct view incidents; /* store_birth.incidents: lent for shard_new() only */
    struct view data_loss; /* store_birth.data_loss: lent for shard_new() only */
    /* From store_birth, lent for shard_new() only. NULL: none. */
    const struct partition_set *damaged;
    const struct partition_set *unverified;
    /* store_birth.unsynced, lent for shard_new() only. NULL: the last run had the same `keyspaces`. */
    const struct unsynced_keys *unsynced;
    struct view users; /* the table of the configuration (users/table.h), version 0: lent for shard_new() alone */
    /* Version 0 of these came from another node, so this one has the cluster store it as version 1. */
    bool has_inherited_users;
    bool has_inherited_keyspaces;
    struct view offer;                   /* the settings for nodes that join, which the core does not read; borrowed */
    const struct buffer *tables;         /* store_birth.tables: the same, or NULL */
    const struct buffer *table_promises; /* store_birth.table_promises: the same, or NULL */
    struct view addresses;               /* that the store has (roster_read()): lent for shard_new() alone */
    /* The same of the configuration, this node's own among them; what it does not name is where the log says. Lent for
     * shard_new() alone. */
    struct view configured_addresses;
    struct view promise;               /* store_birth.promise: lent for shard_new() alone */
    const struct summaries *summaries; /* of the previous incarnation, or NULL; borrowed only by shard_new() */
    size_t start_sample_bytes; /* of records that a start checks against the saved trees (replica/sync/trees.h) */
    uint64_t place_seed;       /* the store's, of the whole cluster: a key's place within its partition */
    uint32_t exchange_period_ms;
    uint64_t scrub_period_ms; /* in which every partition is read anew */
    uint32_t outline_bytes;   /* objects of so many are compared by outline; the same on all nodes */
    size_t heads_bytes;       /* memory for heads of large objects (replica/heads.h); 0: none are kept */
    struct forest_limits tree_limits;
    size_t tree_step_bytes;       /* that work on a collection reads before it pauses (orset/orset.h) */
    uint32_t long_write_elements; /* a write of more elements runs as a long task (replica/collections/long_tasks.h) */
    uint32_t long_task_rest_ns;   /* between two turns of long tasks; a simulation needs it to put events there */
    uint32_t scan_records;        /* that background work reads at once */
    uint32_t deadline_ms;
    enum ordering ordering;
    uint32_t extra_silence_ms;      /* added to the silence after which a peer is unreachable; only tests set it */
    uint32_t script_slice_us;       /* that a transaction works before others get a turn; 0: the default */
    bool auto_join;                 /* admin/auto_join.h */
    struct budget budget;           /* all zeros: that of a node without a memory limit */
    uint32_t max_requests;          /* operations under way at once; past it, BUSY (shared/load.h) */
    uint64_t prune_pause_ms;        /* between passes over a partition for the sake of vectors */
    uint32_t background_latency_ms; /* see shared/load.h */
    struct storage storage;
    struct shard_driver driver;
};

#endif
