/* Chooses the nodes that take part in a phase of a request, from the request's ring and what is reachable now. */
#ifndef GRAMME_CORE_COORDINATOR_QUORUMS_PARTICIPANTS_H
#define GRAMME_CORE_COORDINATOR_QUORUMS_PARTICIPANTS_H

#include "coordinator/request.h"
#include "links/member_space.h"

/* Both functions begin a phase in which no node has been asked yet. The participants are the replicas and this node. A
 * write includes the replicas of both placements. */
void participants_begin_read(struct shard *shard, struct request *request);
void participants_begin_write(struct shard *shard, struct request *request);
/* Adds the next reachable node of the preference list as a fallback for the participant at `index`. Returns NULL if
 * there is none, or if the quorum is strict. */
struct participant *participants_add_fallback(struct shard *shard, struct request *request, uint32_t index);
/* Whether enough nodes are reachable for W and PW in each placement. */
bool participants_suffice_to_write(const struct shard *shard, const struct request *request);
/* Whether full disks leave too few of those nodes. Use participants_lack_space(). */
bool participants_have_too_many_full_disks(const struct shard *shard, const struct request *request);

/* Whether a write that grows must be refused because of this node's disk, or those of too many others. */
static inline bool participants_lack_space(const struct shard *shard, const struct request *request) {
    return member_space_any_is(shard, SPACE_FULL) &&
           (load_disk_is_full(&shard->load) || participants_have_too_many_full_disks(shard, request));
}

static inline bool participant_is_reachable(const struct shard *shard, const struct request *request,
                                            const struct participant *participant) {
    return peer_is_reachable(shard, participant->member, request->partition);
}

/* The node that a participant's copy is meant for: the participant itself, unless it is a fallback. */
static inline struct node_id participant_replica_id(const struct request *request,
                                                    const struct participant *participant) {
    return ring_member(request->ring, request->quorum.participants[participant->stands_for].member)->id;
}

static inline void participant_mark_asked(const struct shard *shard, struct participant *participant) {
    participant->state = PARTICIPANT_ASKED;
    participant->is_late = false;
    participant->asked = shard_now(shard);
}

static inline void participant_mark_answered(const struct shard *shard, struct participant *participant) {
    participant->state = PARTICIPANT_ANSWERED;
    participant->took_us = (uint32_t)((shard_now(shard).ns - participant->asked.ns) / NS_PER_US);
}

/* Describes for SLOWLOG where the time of the request's last phase went, in scratch memory:
 *
 *     queued 120 store 900 10.0.0.2:17002 1500 10.0.0.3:17003 -
 *
 * The numbers are microseconds: behind other requests, at this node's store, and at each node that was asked. A dash
 * means that there is no answer yet. The text is empty unless the request was slow. */
struct view participants_describe_timing(struct shard *shard, const struct request *request);
/* Returns the text of participants_describe_timing() for a slow read that has no request. */
struct view participants_describe(struct shard *shard, const struct quorum *quorum, uint32_t queued_us);

#endif
