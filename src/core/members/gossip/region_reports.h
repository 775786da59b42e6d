/* Gives every node the lag, backlog, round trip and traffic of each pair of regions.
 *
 *      each shard --> its node's first shard --> the region's other nodes, each of which adds the reports up
 *                                                the one with the lowest id --> the nodes of the other regions
 *
 * The reports are not gossiped, because gossip repeats every change many times. A region's total crosses the long link
 * only when it has changed noticeably, and otherwise every ten seconds.
 *
 * Invariant: a report that is missing or out of date makes the lag unknown, never smaller. */
#ifndef GRAMME_CORE_MEMBERS_GOSSIP_REGION_REPORTS_H
#define GRAMME_CORE_MEMBERS_GOSSIP_REGION_REPORTS_H

#include "ring/regions.h"
#include "wire/regions/region_report.h"

struct shard;
struct source;

/* The caller fills in `lag_ms` and `backlog_bytes`, or sets `unknown_ms` to 1. The lag of the global tables is added
 * here (core_set_table_lag()), so nothing but these reports depends on it. Only for a cluster with regions. */
void region_reports_tick(struct shard *shard, const struct region_report *progress);
void region_reports_receive(struct shard *shard, const struct source *source, struct view body);

struct region_members {
    uint32_t present;
    uint32_t awaited; /* not declared dead */
    uint32_t reachable;
};

struct region_members region_members_of(const struct shard *shard, struct region region);
/* Whether this shard reaches all members of its own region that were not declared dead. */
bool region_is_whole(const struct shard *shard);

#define REGION_FIGURE_UNKNOWN UINT64_MAX

/* Replication in one direction. Each figure but the last can be REGION_FIGURE_UNKNOWN. */
struct region_link {
    struct region from;
    struct region to;
    uint64_t round_trip_us;
    uint64_t lag_ms;
    uint64_t backlog_bytes;
    uint64_t bytes_per_s;
    uint64_t last_lag_ms;    /* in the last report of `from`, which may have become unreachable since */
    uint64_t lag_unknown_ms; /* for how long `from` itself has not known its lag */
};

struct region_links {
    struct region_link items[LIMIT_REGIONS * (LIMIT_REGIONS - 1)];
    size_t count;
};

/* First shard: both directions between each two regions that store data. */
struct region_links region_links_of(const struct shard *shard);
/* First shard: what all shards of this node have received from the region since they started. */
uint64_t region_bytes_received(const struct shard *shard, struct region region);

#endif
