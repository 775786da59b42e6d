#include "consensus/voters.h"

#include "links/lane.h"
#include "shared/shard_state.h"

bool voters_find(const struct voters *voters, struct member_index member, uint32_t *ret_place) {
    for (uint32_t place = 0; place < voters->count; place++) {
        if (member_index_equal(voters->members[place], member)) {
            *ret_place = place;
            return true;
        }
    }
    return false;
}

static uint32_t add_placement(struct voters *voters, const struct member_index *members, uint32_t count) {
    uint32_t set = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t place;
        if (!voters_find(voters, members[i], &place)) {
            place = voters->count++;
            voters->members[place] = members[i];
        }
        set |= voter_bit(place);
    }
    return set;
}

void voters_init(struct voters *voters, const struct shard *shard, struct partition partition) {
    uint32_t other_count;
    const struct member_index *others = ring_other_owners(shard->ring, partition, &other_count);
    *voters = (struct voters){.ring = ring_retain(shard->ring)};
    voters->readers = add_placement(voters, ring_preference(shard->ring, partition), ring_replica_count(shard->ring));
    voters->others = add_placement(voters, others, other_count);
    const bool is_replica = voters_find(voters, shard->self, &voters->own_place);
    ENSURE(is_replica && (voters->readers & voter_bit(voters->own_place)) != 0);
}

void voters_release(struct voters *voters) {
    if (voters->ring != NULL) {
        ring_free(voters->ring);
    }
    *voters = (struct voters){0};
}

static bool is_over_half(uint32_t set, uint32_t placement) {
    return 2 * __builtin_popcount(set & placement) > __builtin_popcount(placement);
}

bool voters_have_majority(const struct voters *voters, uint32_t set, uint32_t out_of_sync) {
    return is_over_half(set & ~out_of_sync, voters->readers) &&
           (voters->others == 0 || is_over_half(set, voters->others));
}

uint32_t voters_that_answer(const struct voters *voters, const struct shard *shard, struct partition partition) {
    uint32_t set = 0;
    for (uint32_t place = 0; place < voters->count; place++) {
        set |= peer_still_answers(shard, voters->members[place], partition) ? voter_bit(place) : 0;
    }
    return set;
}
