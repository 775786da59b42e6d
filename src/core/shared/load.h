/* Load: what a shard takes on, and how much of its time is for itself.
 *
 * Admission. The front ends admit whole commands through the run queue (base/load/run_queue.h). Behind that,
 * `max-requests` and LOAD_BYTES_MOST are a ceiling for operations on keys, which other shards send too: beyond it, an
 * operation gets BUSY before anything is done for it. From half of it on, and while disks or peers are behind, a
 * connection has one command in flight at a time. When the node's memory is at its limit, values are refused, from
 * clients and from other nodes; deletions and hints on their way home are not.
 *
 * Steps. A step frees its scratch memory only when it ends, and serves nobody else meanwhile. On a single node, or with
 * R=1, a request can finish without waiting for anything and start the next, thousands of times. So once a step has
 * used its budget (shared/budget.h), further requests start in a later step.
 *
 * Background work (exchange, scrubs, reaping, hints on their way home) has budgets for each heartbeat. Their share is
 * halved when, of the operations that ended in a second, one in a hundred was slow, and doubled when not, down to a
 * sixteenth: a cluster that is always slow must still mend itself. Slow is what took longer than
 * `background-latency-ms`, or half as long again as one in a hundred takes while nothing moves.
 *
 * What goes on by itself, step by step, has no budget but rests after each step, for some times as long as the step
 * took: longer when its share is less, and a bootstrap not at all while no client asks this node for anything. Source:
 * Dynamo, section 6.5, "Balancing background vs. foreground tasks".
 */
#ifndef GRAMME_CORE_SHARED_LOAD_H
#define GRAMME_CORE_SHARED_LOAD_H

#include "base/load/disk_space.h"
#include "base/figure.h"
#include "base/identity.h"
#include "base/load/run_queue.h"
#include "shared/alarm.h"
#include "shared/budget.h"
#include "wire/result.h"

#define STORE_FAILED_DETAIL "IOERR this node's storage has failed and accepts no writes; nothing was written"
#define DISK_FULL_DETAIL    "IOERR the disk is full; nothing was written"

enum {
    LOAD_BYTES_MOST = 128 * 1024 * 1024, /* of operations under way; one alone may have more */
    LOAD_SHARE_WHOLE = 16,
    /* Only the source of a bootstrap goes below this. Its short steps cause much more work on other threads. */
    LOAD_MOVING_SHARE_MIN = 8,
    LOAD_REST_MOST_MS = 500, /* a step that took very long waited for a disk or a peer */
    LOAD_VERY_SLOW_MS = 250,
    LOAD_WINDOW_MS = 1000,
    LOAD_USUAL_MS = 10, /* taken for what one in a hundred takes, until it was seen */
};

/* A step takes one in so many parts of the time, its rest the others. */
enum load_steps {
    LOAD_REGION_SYNC = 3,
    LOAD_BOOTSTRAP_SOURCE = 16,
    LOAD_FILLING = 8, /* of each partition that is filled, so a half for all (repair/filling.h) */
};

struct load {
    struct run_queue queue;
    uint32_t results_sent;
    struct budget budget;
    struct disk_space disk;             /* of the node, as its driver last reported it */
    enum space_level peers_space_level; /* at least that of every peer (links/member_space.h) */
    struct memory_account lock_account, script_account;
    uint32_t requests;     /* operations under way, coordinated here or forwarded */
    uint64_t bytes;        /* of these */
    uint32_t locks;        /* of these, keys that are locked for transactions; they wait, and crowd nobody out */
    uint64_t locked_bytes; /* of those */
    uint32_t intent_parts; /* requests for the keys of linearizable transactions, which crowd nobody out either */
    bool memory_is_short;  /* of the node, as its driver says */
    uint64_t turned_away;  /* operations */
    uint64_t failed;       /* operations of this node's clients, wherever they failed */
    uint64_t refused;      /* other nodes' puts */
    uint64_t timed;        /* operations whose latency was measured */
    uint64_t very_slow;    /* timed operations that took over LOAD_VERY_SLOW_MS */
    uint32_t share;        /* of background work, in sixteenths */
    uint32_t ended;        /* operations, in this window */
    uint32_t slow;         /* of these */
    uint32_t asked;        /* by clients, here or by way of another node, in this window */
    bool is_idle;          /* nobody asked in the last one */
    uint32_t quiet;        /* windows in a row in which nothing went on by itself, here */
    uint64_t usual_ns;     /* one operation in a hundred takes longer in such windows, an estimate */
    struct instant window_ends;
};

/* Whether the disk has no room for clients' values. */
static inline bool load_disk_is_full(const struct load *load) {
    return load->disk.level >= SPACE_FULL;
}

void load_init(struct shard *shard);
/* False: answer BUSY. */
bool load_admits(struct shard *shard, const struct operation *operation);
/* No further request may start in this step. */
bool load_step_is_full(const struct shard *shard);
/* Whether that output of a connection is so long that a peer which can do without more should get none. */
bool load_output_is_backed_up(const struct shard *shard, const struct buffer *output);
/* Half of what may be is under way. */
bool load_is_crowded(const struct shard *shard);
/* Whether this shard stores more of other nodes' data. They may use the reserve of a full disk. */
bool load_takes_put(struct shard *shard);
/* Likewise for data that its sender must get rid of, or no epoch would pass and no move would end. */
bool load_takes_handoff(struct shard *shard);
/* False: the operation brings values, and this node's disk has no room for them. */
bool load_fits_disk(const struct shard *shard, const struct operation *operation);
/* Whether it is a small write that is a step in deleting much more, so that a full disk must not stop it. */
bool load_makes_room(const struct operation *operation);
void load_began(struct shard *shard, size_t bytes);
void load_ended(struct shard *shard, size_t bytes);
/* The delay to report with this result (base/load/work_window.h), or 0. */
uint32_t load_delay_to_report_us(struct shard *shard, const struct result *result);
/* Another node asked something on behalf of a client. */
void load_asked(struct shard *shard);
/* An operation that was coordinated here took so long. */
void load_measured(struct shard *shard, uint64_t ns);
void load_beat(struct shard *shard);
/* The records for one step of a long scan. Most of a step's cost is fixed, so steps are longer while no client waits.
 */
uint32_t load_scan_records(const struct shard *shard);
/* What is left of a budget of background work; at least 1. */
uint32_t load_share(const struct shard *shard, uint32_t budget);
/* How long work that goes on by itself rests after a step that took so long. */
uint64_t load_rest_ns(struct shard *shard, enum load_steps steps, uint64_t took_ns);

/* For people and for monitoring. */
void load_figures(const struct shard *shard, const struct figure_list *list);

#endif
