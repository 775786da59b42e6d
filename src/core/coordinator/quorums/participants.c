#include "coordinator/quorums/participants.h"

#include "base/text/decimal.h"
#include "links/addresses.h"

static const struct member_index *replicas_of(const struct request *request, enum placement_kind placement,
                                              uint32_t *ret_count) {
    if (placement == PLACEMENT_OTHER) {
        return ring_other_owners(request->ring, request->partition, ret_count);
    }
    *ret_count = ring_replica_count(request->ring);
    return ring_preference(request->ring, request->partition);
}

static void add_replicas(struct request *request, enum placement_kind placement) {
    uint32_t count;
    const struct member_index *replicas = replicas_of(request, placement, &count);
    for (uint32_t i = 0; i < count; i++) {
        quorum_add_replica(&request->quorum, replicas[i], placement);
    }
}

/* A coordinator that is not a replica stands in for the first unreachable one. All of them may be reachable but unable
 * to coordinate; it then stands in for the first. */
static void add_self(struct shard *shard, struct request *request) {
    struct quorum *quorum = &request->quorum;
    struct participant *self = quorum_find(quorum, shard->self);
    if (self == NULL) {
        uint32_t index = 0;
        while (index < quorum->replica_count &&
               participant_is_reachable(shard, request, &quorum->participants[index])) {
            index++;
        }
        self = quorum_add_fallback(quorum, shard->self, index < quorum->replica_count ? index : 0);
    }
    quorum->self = (uint8_t)(self - quorum->participants);
}

void participants_begin_read(struct shard *shard, struct request *request) {
    quorum_clear(&request->quorum);
    add_replicas(request, PLACEMENT_READ);
    add_self(shard, request);
}

void participants_begin_write(struct shard *shard, struct request *request) {
    quorum_clear(&request->quorum);
    add_replicas(request, PLACEMENT_READ);
    add_replicas(request, PLACEMENT_OTHER);
    add_self(shard, request);
}

static bool is_sloppy(const struct placement_quorum *placement) {
    return placement->primary_write_quorum < placement->write_quorum;
}

static bool may_use_fallbacks(const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    if (operation_is_read(&request->operation)) {
        return quorum->primary_read_quorum < quorum->read_quorum;
    }
    return is_sloppy(&quorum->placements[PLACEMENT_READ]) || is_sloppy(&quorum->placements[PLACEMENT_OTHER]);
}

struct participant *participants_add_fallback(struct shard *shard, struct request *request, uint32_t index) {
    struct quorum *quorum = &request->quorum;
    quorum->participants[index].is_replaced = true;
    if (!may_use_fallbacks(request) || quorum->count == PARTICIPANTS_MAX) {
        return NULL;
    }
    const struct member_index *preference = ring_preference(request->ring, request->partition);
    for (size_t i = ring_replica_count(request->ring); i < ring_preference_length(request->ring); i++) {
        if (quorum_find(quorum, preference[i]) == NULL && peer_is_reachable(shard, preference[i], request->partition)) {
            return quorum_add_fallback(quorum, preference[i], index);
        }
    }
    return NULL;
}

static inline bool can_store(const struct shard *shard, const struct request *request, struct member_index member,
                             bool needs_space) {
    return peer_is_reachable(shard, member, request->partition) &&
           !(needs_space && member_space_level(shard, member) >= SPACE_FULL);
}

static uint32_t count_reachable_fallbacks(const struct shard *shard, const struct request *request, bool needs_space) {
    const struct member_index *preference = ring_preference(request->ring, request->partition);
    uint32_t count = 0;
    for (size_t i = ring_replica_count(request->ring); i < ring_preference_length(request->ring); i++) {
        bool is_replica = ring_is_holder(request->ring, request->partition, preference[i]);
        count += !is_replica && can_store(shard, request, preference[i], needs_space) ? 1 : 0;
    }
    return count;
}

static bool suffice_in(const struct shard *shard, const struct request *request, enum placement_kind kind,
                       bool needs_space) {
    const struct placement_quorum *placement = &request->quorum.placements[kind];
    uint32_t count;
    uint32_t reachable = 0;
    const struct member_index *replicas = replicas_of(request, kind, &count);
    for (uint32_t i = 0; i < count; i++) {
        reachable += can_store(shard, request, replicas[i], needs_space) ? 1 : 0;
    }
    if (reachable >= placement->write_quorum) {
        return true;
    }
    return reachable >= placement->primary_write_quorum &&
           reachable + count_reachable_fallbacks(shard, request, needs_space) >= placement->write_quorum;
}

bool participants_suffice_to_write(const struct shard *shard, const struct request *request) {
    return suffice_in(shard, request, PLACEMENT_READ, false) && suffice_in(shard, request, PLACEMENT_OTHER, false) &&
           !write_scope_is_unreachable(shard, &request->operation);
}

bool participants_have_too_many_full_disks(const struct shard *shard, const struct request *request) {
    return !(suffice_in(shard, request, PLACEMENT_READ, true) && suffice_in(shard, request, PLACEMENT_OTHER, true)) &&
           participants_suffice_to_write(shard, request);
}

/* ---- SLOWLOG ---- */

enum { ADDRESS_BYTES_MAX = 256, TIMING_BYTES_MAX = ADDRESS_BYTES_MAX + DECIMAL_BYTES_MOST + 2 };

static uint8_t *add_timing(uint8_t *to, struct view name, uint64_t us, bool is_known) {
    size_t size = name.size < ADDRESS_BYTES_MAX ? name.size : ADDRESS_BYTES_MAX;
    memcpy(to, name.data, size);
    to += size;
    *to++ = ' ';
    if (is_known) {
        to = decimal_store(to, us);
    } else {
        *to++ = '-';
    }
    *to++ = ' ';
    return to;
}

struct view participants_describe_timing(struct shard *shard, const struct request *request) {
    uint64_t took_us = (shard_now(shard).ns - request->begun.ns) / NS_PER_US;
    if (took_us < shard->slow_us) {
        return (struct view){0};
    }
    return participants_describe(shard, &request->quorum, request->queued_us);
}

struct view participants_describe(struct shard *shard, const struct quorum *quorum, uint32_t queued_us) {
    uint8_t *text = arena_take(&shard->scratch, (size_t)TIMING_BYTES_MAX * (2 + quorum->count));
    uint8_t *to = add_timing(text, VIEW("queued"), queued_us, true);
    /* A follower in a batch has asked no node itself, and a read from memory has no start time. */
    const struct participant self = quorum->count > 0 ? quorum->participants[quorum->self] : (struct participant){0};
    to = add_timing(to, VIEW("store"), self.asked.ns == 0 ? 0 : self.took_us, self.state == PARTICIPANT_ANSWERED);
    for (uint32_t i = 0; i < quorum->count; i++) {
        const struct participant *other = &quorum->participants[i];
        if (other->state != PARTICIPANT_IDLE && i != quorum->self) {
            struct view address = view_of_string(addresses_peer(shard, other->member));
            to = add_timing(to, address, other->took_us, other->state == PARTICIPANT_ANSWERED);
        }
    }
    return view_of(text, (size_t)(to - text) - 1);
}
