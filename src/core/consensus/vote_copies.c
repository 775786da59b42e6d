#include "consensus/vote_copies.h"

#include "consensus/log_store.h"
#include "consensus/terms.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

enum { ASK_AGAIN_MS = 500, PARTITIONS_PER_TICK = 1024 };

void vote_copies_lost(struct shard *shard, struct partition partition) {
    if (shard->vote_copies->of != NULL) {
        shard->vote_copies->of[partition.value] = (struct partition_copies){0};
        shard->vote_copies->is_complete = false;
    }
}

static bool is_undrained(const struct shard *shard) {
    const enum ring_phase phase = ring_phase(shard->ring);
    return phase != RING_REST && phase != RING_GATHERING && !advance_all_have_drained(shard);
}

void vote_copies_adopt(struct shard *shard) {
    struct vote_copies *copies = shard->vote_copies;
    const uint32_t count = ring_partition_count(shard->ring);
    if (copies->of == NULL) {
        copies->of = ARENA_ARRAY(&shard->permanent, struct partition_copies, count);
    }
    if (copies->of != NULL) {
        memset(copies->of, 0, count * sizeof(*copies->of));
    }
    copies->is_complete = false;
    copies->awaits_drain = is_undrained(shard);
}

/* A bit for each replica whose vote is still needed. */
static unsigned missing_places(const struct shard *shard, struct partition partition) {
    const unsigned missing = ring_other_replica_bits(shard->ring, partition, shard->self);
    return shard->vote_copies->of == NULL ? missing
                                          : missing & ~(unsigned)shard->vote_copies->of[partition.value].places;
}

/* Returns whether it has sent anything. */
static bool ask(struct shard *shard, struct partition partition, unsigned places) {
    struct partition_copies *copies = &shard->vote_copies->of[partition.value];
    bool has_asked = false;
    copies->id = copies->id != 0 ? copies->id : shard->next_request++;
    const struct leader_ballot ballot = {.kind = BALLOT_COPY,
                                         .partition = partition,
                                         .id = copies->id,
                                         .placement_mark = ring_placement_mark(shard->ring, partition)};
    for (; places != 0; places &= places - 1) {
        struct buffer *output =
            lane_output(shard, ring_preference(shard->ring, partition)[__builtin_ctz(places)], partition, 0);
        if (output != NULL) {
            ballot_encode(output, &ballot);
            copies->asks_at = instant_after_ms(shard_now(shard), ASK_AGAIN_MS);
            has_asked = true;
        }
    }
    return has_asked;
}

enum copies_news vote_copies_tick(struct shard *shard) {
    struct vote_copies *copies = shard->vote_copies;
    uint32_t asked = 0;
    if (copies->is_complete || is_undrained(shard)) {
        return COPIES_NO_NEWS;
    }
    const bool has_begun = copies->awaits_drain;
    copies->awaits_drain = false;
    copies->is_complete = true;
    for (uint32_t i = 0; i < ring_partition_count(shard->ring) && asked < PARTITIONS_PER_TICK; i++) {
        const struct partition partition = {(uint16_t)i};
        const unsigned missing = replica_role(shard, partition) == ROLE_HOLDER ? missing_places(shard, partition) : 0;
        copies->is_complete = copies->is_complete && missing == 0;
        if (missing != 0 && acceptor_of(shard, partition) != NULL && copies->of[i].asks_at.ns <= shard_now(shard).ns) {
            asked += ask(shard, partition, missing) ? 1 : 0;
        }
    }
    return has_begun ? COPIES_BEGUN : copies->is_complete ? COPIES_COMPLETE : COPIES_NO_NEWS;
}

void vote_copies_take_log(struct shard *shard, struct acceptor *acceptor, struct view bytes) {
    struct log_image image;
    if (bytes.size == 0 || !log_image_decode(bytes, &image) || !log_head_is_later(&image.head, &acceptor->log.head)) {
        return;
    }
    if (leader_owns_log(leader_find(shard, acceptor->partition))) {
        leader_depose(shard, acceptor->partition);
    }
    acceptor_replace_log(shard, acceptor, &image);
    log_store_add_whole(shard, acceptor);
    acceptor_mark_unreported(shard, acceptor);
}

/* Writes become durable in order, so the copy is durable before anything records that the replica is in sync. The
 * record is stored even if the vote brings nothing new, because an election may have left a log only in memory. */
bool vote_copies_take(struct shard *shard, struct member_index from, const struct vote *vote) {
    struct vote_copies *copies = shard->vote_copies;
    struct acceptor *acceptor = acceptor_of(shard, vote->partition);
    if (copies->of == NULL || acceptor == NULL || copies->of[vote->partition.value].id != vote->id) {
        return false;
    }
    if (vote->kind != VOTE_GRANTED) {
        return true;
    }
    if (vote->has_promise && term_compare(&vote->promise, &acceptor->promise) > 0) {
        acceptor->promise = vote->promise;
        acceptor->served_at = (struct instant){0};
        term_end_if_outdated(shard, leader_find(shard, vote->partition));
    }
    vote_copies_take_log(shard, acceptor, vote->log);
    if (acceptor->promise.counter == 0 || log_store_write_vote(shard, acceptor, 0) != STORAGE_ERROR) {
        copies->of[vote->partition.value].places |= ring_replica_bit(shard->ring, vote->partition, from);
    }
    return true;
}

bool vote_copies_have(const struct shard *shard, struct partition partition, struct member_index peer) {
    return (missing_places(shard, partition) & ring_replica_bit(shard->ring, partition, peer)) == 0;
}
