/* Measures how fast this shard's machine is, and exchanges the results with the members of its region. A report is
 * sent only when it has changed notably, so an idle cluster sends none. links/speed_verdict.h compares the reports, and
 * links/impairment.h acts on the verdict. */
#ifndef GRAMME_CORE_LINKS_SPEED_H
#define GRAMME_CORE_LINKS_SPEED_H

#include "links/speed_verdict.h"
#include "shared/origin.h"

struct link;
struct shard;

/* Apart from `unit_ns`, these are totals that never fall. */
struct cpu_times {
    uint64_t thread_ns;
    uint64_t runnable_ns; /* that the thread has waited for a processor; 0 if that is unknown */
    uint64_t process_ns;
    uint64_t unit_ns; /* the CPU time of a fixed computation; not 0 */
};

/* The driver's instruments. The shard calls them on its own thread. */
struct speed_meter {
    void *self;
    /* The total time in which the thread has not been waiting for events. */
    uint64_t (*busy_ns)(void *self);
    /* The time of a recent fsync, without any queue before it. */
    uint64_t (*fsync_ns)(void *self);
    /* May take some microseconds. */
    struct cpu_times (*cpu_times)(void *self);
};

/* The greatest values of the present period and of the one before it. */
struct recent_peak {
    uint64_t period;
    uint32_t present, previous;
};

struct busy_reading {
    struct instant at;
    uint64_t busy_ns;
};

struct speed {
    struct speed_meter meter;
    struct busy_reading tick, window, cpu_reading; /* the latest of each */
    struct cpu_times cpu_times;
    uint64_t tick_busy_ns; /* between the last two ticks */
    uint64_t unbroken_ns;  /* for how long the thread may have been busy without a break */
    uint64_t disk_stall_ms;
    uint32_t window_fsync_ms;
    struct recent_peak backlog_ms, disk_wait_ms, units_per_s;
    struct speed_report own, sent;
    struct speed_report *peers; /* by member */
    struct lasting_slowness slowness;
    bool probes_disk;
};

void speed_init(struct shard *shard);
/* A shard without a meter reports nothing, and finds neither its processor nor its disk slow. */
void speed_set_meter(struct shard *shard, struct speed_meter meter);
/* Without `may_become_slow`, the shard measures and reports, but reaches no new verdict. */
void speed_tick(struct shard *shard, bool may_become_slow);
/* Call it when a link for small messages has come up. */
void speed_greet(struct shard *shard, struct link *link);
void speed_receive(struct shard *shard, const struct source *source, struct view body);

/* How much of a recent round trip to the member may have been spent waiting for either shard, and not in the network.
 */
uint64_t speed_backlog_ms(const struct shard *shard, struct member_index member);
/* Whether this shard, or one that it works with, has lately been busy without a break for a quarter of a deadline. An
 * impaired node has another cause for its delays. */
bool speed_is_saturated(const struct shard *shard);
/* For how long this shard has been busy without a break, as of the last tick. */
uint64_t speed_busy_ms(const struct shard *shard);
/* Whether work that began then may go on after `deadline_ms`, because a shard is saturated. */
bool speed_excuses_delay(const struct shard *shard, struct instant began, uint64_t deadline_ms);
/* Whether another member has lately waited much longer for its disk than this node. */
bool speed_suspects_disk_of_peer(const struct shard *shard);
uint64_t speed_own_fsync_ms(const struct shard *shard);
/* 0 if the member does not report it. */
uint64_t speed_fsync_ms(const struct shard *shard, struct member_index member);
/* speed_common_disk_wait_ms() of the reachable peers. */
uint64_t speed_peers_disk_wait_ms(struct shard *shard);

#endif
