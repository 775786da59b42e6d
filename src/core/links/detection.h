/* The failure detector's place in a shard: shard 0 runs it, over its small lanes to shard 0 of the peers, and mails the
 * verdicts to the node's other shards, together with the peers that it misses (keepalive.h). Those shards report back
 * when they hear from a missed peer, because one long message can take up all of a narrow link. */
#ifndef GRAMME_CORE_LINKS_DETECTION_H
#define GRAMME_CORE_LINKS_DETECTION_H

#include "links/detector.h"
#include "links/lane.h"

struct member_verdict {
    enum verdict verdict;
    struct instant since;
    struct instant heard; /* 0 ns: never */
    uint64_t incarnation;
};

struct detection {
    struct detector detector;     /* shard 0 */
    struct member_verdict *shown; /* other shards: as last mailed */
    uint64_t *bytes_received;     /* other shards: from each member, at the last tick */
    uint32_t shown_health;
    struct instant mailed;
    bool *is_missed;      /* by member */
    int64_t wall_lead_ms; /* of the wall clock over the monotonic clock, at the last tick */
};

void detection_init(struct shard *shard);
void detection_adopt(struct shard *shard);
void detection_beat(struct shard *shard);
void detection_heard(struct shard *shard, struct member_index from);
void detection_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
struct member_verdict detection_verdict(const struct shard *shard, struct member_index member);
bool detection_misses(const struct shard *shard, struct member_index member);
uint32_t detection_health(const struct shard *shard);

#endif
