/* The findings that depend on how a node's counters develop over time. */
#ifndef GRAMME_CORE_TRENDS_H
#define GRAMME_CORE_TRENDS_H

#include "core/health.h"
#include "links/symptom.h"
#include "wire/health/health_report.h"

struct client_name {
    char text[HEALTH_DETAIL_BYTES_MAX + 1]; /* may be empty */
};

struct trend_sample {
    uint64_t at_ms;               /* monotonic */
    uint64_t vitals[VITAL_COUNT]; /* added up over the shards */
    uint64_t change_progress;     /* shard_change_progress() */
    bool has_slow_cpu;            /* compared with its peers (links/speed.h) */
    bool is_stalling;             /* a thread has missed many of its ticks since the previous sample */
    bool is_catching_up;
    struct client_name heaviest_client;
};

/* Starts as all zeros. */
struct trends {
    struct trend_sample previous;
    struct symptom stalling, failing, rejecting, overloaded, slow;
    /* For how long each state has lasted. */
    uint64_t catching_up_ms, holding_hints_ms, change_idle_ms, purge_idle_ms;
    uint64_t in_doubt_until_ms;
    struct client_name named_client;
    uint64_t named_until_ms;
};

/* Call about once a second. */
void trends_check(struct trends *trends, const struct trend_sample *sample, struct health_report *report);

#endif
