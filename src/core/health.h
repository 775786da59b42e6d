/* What the server needs to know of a shard to judge the node's readiness and health. */
#ifndef GRAMME_CORE_HEALTH_H
#define GRAMME_CORE_HEALTH_H

#include "ring/keyspace.h"
#include "ring/ring.h"
#include "shared/readiness_state.h"

#include <stdint.h>

struct shard;

struct shard_health {
    uint32_t members_missing; /* of its own region: unreachable, or leaving */
    uint32_t uninformed;      /* partitions owned here that may lack data */
    uint32_t trees_in_doubt;
    uint32_t owned;           /* partitions, and */
    uint32_t met;             /* those that exchange found equal to every other owner's since the start */
    uint32_t hints_uncounted; /* partitions that may hold hints from before the start */
    uint64_t hints_held;
    uint32_t requests;            /* under way */
    struct instant shipped_until; /* the other serving regions have this shard's earlier writes; 0: unknown */
    enum readiness_state readiness;
    bool is_isolated; /* it lacks the users, or both a majority of its region and most partitions' quorums */
};

struct shard_health shard_health(const struct shard *shard);
/* First shard: how many partitions this process found lost on every owner, since the last acknowledgement. */
uint32_t shard_lost_partitions(const struct shard *shard);

/* Whether a restarted shard should stop waiting for the other regions, because it has all that its own one needs. */
bool shard_can_serve_its_region(const struct shard *shard);
/* Passes the progress of shipping on to members/gossip/region_reports.h, at each tick. */
void shard_report_shipping(struct shard *shard);

/* The metrics that core/trends.h follows. */
enum vital {
    VITAL_FAILED,
    VITAL_IN_DOUBT,
    VITAL_REJECTED,
    VITAL_OVERLOADED_SHARDS,
    VITAL_TIMED_REQUESTS,
    VITAL_SLOW_REQUESTS,
    VITAL_KEYSPACE_FULL,
    VITAL_DAMAGED_RECORDS,
    VITAL_CATCHING_UP,
    VITAL_HINTS,
    VITAL_EPOCH_STARTED,
    VITAL_EPOCH_FINISHED,
    VITAL_COUNT,
};

void shard_vitals(struct shard *shard, uint64_t ret_vitals[VITAL_COUNT]);
/* First shard: a number that changes whenever a membership change advances on any member; 0 if there is no change. */
uint64_t shard_change_progress(const struct shard *shard);

/* The settings that belong to the whole cluster. They are borrowed until the shard's next step. */
struct cluster_settings {
    const struct membership *log;
    const struct ring *ring;
    const struct keyspace_table *keyspaces;
    struct view users;
    uint64_t users_version;
    struct view shared; /* front/shared_settings.h */
    uint64_t shared_version;
};

struct cluster_settings shard_cluster_settings(const struct shard *shard);

#endif
