#include "queries/census_plan.h"

#include "coordinator/regions/region_choice.h"
#include "links/impairment.h"
#include "links/lane.h"
#include "replica/sync/missed_writes.h"
#include "shared/shard_state.h"

/* ---- bitmaps ---- */

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "an array of words is also a bitmap of the messages");

static size_t word_count(const struct census_plan *plan) {
    return (plan->window + 63) / 64;
}

/* A bitmap from another node may have any size. */
static uint64_t word_of(struct view bitmap, size_t word) {
    uint64_t bits = 0;
    if (8 * word < bitmap.size) {
        memcpy(&bits, bitmap.data + 8 * word, min_u64(sizeof(bits), bitmap.size - 8 * word));
    }
    return bits;
}

static void tally_add(struct tally *tally, uint64_t bits) {
    for (size_t count = 0; bits != 0 && count < LIMIT_REPLICAS; count++) {
        const uint64_t carried = tally->more_than[count] & bits;
        tally->more_than[count] |= bits;
        bits = carried;
    }
}

static uint64_t tally_at_least(const struct tally *tally, uint32_t count) {
    ENSURE(count <= LIMIT_REPLICAS);
    return count == 0 ? UINT64_MAX : tally->more_than[count - 1];
}

/* ---- members ---- */

void census_plan_init(struct shard *shard, struct census_plan *plan, enum share_question question, uint32_t first,
                      uint32_t window) {
    struct ring *ring = ring_retain(region_choose_for_scan(shard));
    const uint32_t replica_count = ring_replica_count(ring);
    ENSURE(window > 0 && first + window <= ring_partition_count(ring));
    *plan = (struct census_plan){.ring = ring, .question = question, .first = first, .window = window};
    const size_t words = word_count(plan);
    const size_t members_max = min_u64(ring_member_count(ring), (uint64_t)window * replica_count);
    plan->memory = blob_take(&shard->blobs, members_max * (sizeof(*plan->members) + 2 * words * sizeof(uint64_t)));
    plan->members = memset(plan->memory.data, 0, plan->memory.size);
    uint64_t *room = (void *)(plan->members + members_max);
    uint64_t **unasked = ARENA_ZEROED(&shard->scratch, uint64_t *, ring_member_count(ring));
    for (uint32_t bit = 0; bit < window; bit++) {
        const struct member_index *replicas = ring_preference(ring, (struct partition){(uint16_t)(first + bit)});
        for (uint32_t place = 0; place < replica_count; place++) {
            const struct member_index member = replicas[place];
            if (unasked[member.value] == NULL) {
                plan->members[plan->member_count++] = (struct census_member){member, room, room + words};
                unasked[member.value] = room;
                room += 2 * words;
            }
            unasked[member.value][bit / 64] |= UINT64_C(1) << bit % 64;
        }
    }
}

void census_plan_release(struct shard *shard, struct census_plan *plan) {
    blob_give(&shard->blobs, &plan->memory);
    ring_free(plan->ring);
}

/* The member count if the author is none of the plan's members. */
static uint32_t find_author(const struct census_plan *plan, const struct share *share) {
    uint32_t i = 0;
    while (i < plan->member_count &&
           !node_id_equal(ring_member(plan->ring, plan->members[i].index)->id, share->author)) {
        i++;
    }
    return i;
}

/* ---- what the answers cover ---- */

/* A member's part in one round. */
struct member_round {
    uint64_t *matching;  /* its roots that equal those of a listing */
    uint64_t *differing; /* its other roots */
    uint64_t *asked;
    uint64_t *compared;
};

static struct member_round *member_rounds_new(struct shard *shard, const struct census_plan *plan) {
    const size_t words = word_count(plan);
    struct member_round *members = ARENA_ARRAY(&shard->scratch, struct member_round, plan->member_count);
    for (uint32_t i = 0; i < plan->member_count; i++) {
        uint64_t *room = ARENA_ZEROED(&shard->scratch, uint64_t, 4 * words);
        members[i] = (struct member_round){room, room + words, room + 2 * words, room + 3 * words};
    }
    return members;
}

/* For each partition, the root of a replica that has listed all that it should have, or 0. */
static const uint64_t *listed_roots(struct shard *shard, const struct census_plan *plan, struct view answers) {
    uint64_t *listed = ARENA_ZEROED(&shard->scratch, uint64_t, plan->window);
    struct reader shares = reader_of(answers);
    for (struct share share; share_next(&shares, &share);) {
        struct reader roots = reader_of(share.roots);
        for (struct share_root root; share_next_root(&roots, &root);) {
            const uint32_t bit = root.partition - plan->first;
            if (bit < plan->window && listed[bit] == 0 && bitmap_has(share.sure, bit)) {
                listed[bit] = root.root;
            }
        }
    }
    return listed;
}

static void compare_roots(struct shard *shard, const struct census_plan *plan, struct view answers,
                          struct member_round *members) {
    const uint64_t *listed = listed_roots(shard, plan, answers);
    struct reader shares = reader_of(answers);
    for (struct share share; share_next(&shares, &share);) {
        const uint32_t author = find_author(plan, &share);
        struct reader roots = reader_of(share.roots);
        for (struct share_root root; author < plan->member_count && share_next_root(&roots, &root);) {
            const uint32_t bit = root.partition - plan->first;
            if (bit < plan->window && !bitmap_has(share.told, bit)) {
                uint64_t *set = root.root == listed[bit] ? members[author].matching : members[author].differing;
                set[bit / 64] |= plan->members[author].verifies[bit / 64] & UINT64_C(1) << bit % 64;
            }
        }
    }
}

static struct census_round tally_answers(struct shard *shard, const struct census_plan *plan, struct view answers,
                                         struct member_round *members) {
    const size_t words = word_count(plan);
    struct census_round round = {.reached.partition = plan->first + plan->window,
                                 .told = ARENA_ZEROED(&shard->scratch, struct tally, words),
                                 .sure = ARENA_ZEROED(&shard->scratch, struct tally, words)};
    struct reader shares = reader_of(answers);
    bool has_roots = false;
    for (struct share share; share_next(&shares, &share);) {
        round.reached = position_is_before(share.reached, round.reached) ? share.reached : round.reached;
        has_roots = has_roots || share.roots.size > 0;
        for (size_t word = 0; word < words; word++) {
            tally_add(&round.told[word], word_of(share.told, word));
            tally_add(&round.sure[word], word_of(share.sure, word));
        }
    }
    if (has_roots) {
        compare_roots(shard, plan, answers, members);
    }
    for (uint32_t i = 0; has_roots && i < plan->member_count; i++) {
        for (size_t word = 0; word < words; word++) {
            const uint64_t verified = members[i].matching[word] & ~members[i].differing[word];
            tally_add(&round.told[word], verified);
            tally_add(&round.sure[word], verified);
        }
    }
    return round;
}

/* The partitions of that word of which something lies before the position. */
static uint64_t partitions_before(const struct census_plan *plan, size_t word, struct position position) {
    const uint64_t from = plan->first + 64 * word;
    const uint64_t end = (uint64_t)position.partition + (position.place != 0 ? 1 : 0);
    return end <= from ? 0 : UINT64_MAX >> (64 - min_u64(end - from, 64));
}

/* ---- whom to ask ---- */

/* Numbers of replicas of one partition. */
struct demand {
    uint32_t needed;    /* the greatest read quorum */
    uint32_t wanted;    /* no fewer; an impaired replica is asked only to make up the needed ones */
    bool has_verifiers; /* only the first replica lists its keys */
};

/* Any replica may be behind, so the first round asks enough of them to overlap every write, even if R is smaller. */
static struct demand demand_of(const struct shard *shard, const struct census_plan *plan, bool is_first_round) {
    const struct keyspace_table *table = shard->options.keyspaces;
    const uint32_t replicas = ring_replica_count(plan->ring);
    uint64_t needed = 1;
    uint64_t wanted = plan->question == SHARE_COUNT ? replicas : 1;
    for (size_t i = 0; i < table->count; i++) {
        needed = max_u64(needed, table->keyspaces[i].read_quorum);
        wanted = max_u64(wanted, missed_writes_overlap(&table->keyspaces[i], replicas));
    }
    return (struct demand){.needed = (uint32_t)min_u64(needed, replicas),
                           .wanted = (uint32_t)min_u64(is_first_round ? max_u64(needed, wanted) : needed, replicas),
                           .has_verifiers = is_first_round && plan->question == SHARE_KEYS};
}

enum member_rank { RANK_SELF, RANK_HEALTHY, RANK_IMPAIRED, RANK_UNREACHABLE };

static enum member_rank rank_of(const struct shard *shard, struct member_index member) {
    if (!peer_is_alive(shard, member)) {
        return RANK_UNREACHABLE;
    }
    if (peer_is_impaired(shard, member)) {
        return RANK_IMPAIRED;
    }
    return member_index_equal(member, shard->self) ? RANK_SELF : RANK_HEALTHY;
}

/* The state of a round while its members are chosen. */
struct choice {
    struct demand demand;
    uint64_t *lacking;      /* the partitions that the answers do not cover yet */
    struct tally *expected; /* the replicas that are sure, or are being asked */
};

/* Asks for their keys the verifiers whose roots differ. Those roots then count no more. */
static struct choice recall_verifiers(struct shard *shard, struct census_plan *plan, struct census_round *round,
                                      struct member_round *members, struct demand demand) {
    const size_t words = word_count(plan);
    const struct choice choice = {demand, ARENA_ARRAY(&shard->scratch, uint64_t, words),
                                  ARENA_ARRAY(&shard->scratch, struct tally, words)};
    for (size_t word = 0; word < words; word++) {
        const uint64_t reached = partitions_before(plan, word, round->reached);
        choice.lacking[word] = reached & ~tally_at_least(&round->sure[word], demand.needed) &
                               ~tally_at_least(&round->told[word], ring_replica_count(plan->ring));
        choice.expected[word] = round->sure[word];
        round->is_short |= choice.lacking[word] != 0;
        for (uint32_t i = 0; i < plan->member_count; i++) {
            const uint64_t recalled = members[i].differing[word] & reached;
            ENSURE((recalled & ~plan->members[i].verifies[word]) == 0);
            plan->members[i].verifies[word] &= ~recalled;
            members[i].asked[word] = recalled;
            tally_add(&choice.expected[word], recalled);
            round->recalls_verifiers |= recalled != 0;
        }
    }
    return choice;
}

/* Returns whether the member has a question in this round. */
static bool choose_partitions(const struct census_plan *plan, const struct choice *choice, uint32_t replicas,
                              const struct census_member *member, const struct member_round *round) {
    bool is_asked = false;
    for (size_t word = 0; word < word_count(plan); word++) {
        struct tally *expected = &choice->expected[word];
        const uint64_t chosen = choice->lacking[word] & member->unasked[word] & ~tally_at_least(expected, replicas);
        ENSURE((chosen & round->asked[word]) == 0);
        round->compared[word] = choice->demand.has_verifiers ? chosen & tally_at_least(expected, 1) : 0;
        round->asked[word] |= chosen;
        member->verifies[word] |= round->compared[word];
        member->unasked[word] &= ~chosen;
        tally_add(expected, chosen);
        is_asked = is_asked || round->asked[word] != 0;
    }
    return is_asked;
}

struct census_round census_plan_round(struct shard *shard, struct census_plan *plan, struct view answers) {
    struct member_round *members = member_rounds_new(shard, plan);
    struct census_round round = tally_answers(shard, plan, answers, members);
    const struct choice choice =
        recall_verifiers(shard, plan, &round, members, demand_of(shard, plan, answers.size == 0));
    if (!round.is_short && !round.recalls_verifiers) {
        return round;
    }
    const size_t bytes = bitmap_bytes(plan->window);
    round.questions = ARENA_ARRAY(&shard->scratch, struct census_question, plan->member_count);
    for (enum member_rank rank = RANK_SELF; rank <= RANK_UNREACHABLE; rank++) {
        const uint32_t replicas = rank == RANK_UNREACHABLE ? 0
                                  : rank == RANK_IMPAIRED  ? choice.demand.needed
                                                           : choice.demand.wanted;
        for (uint32_t i = 0; i < plan->member_count; i++) {
            const struct census_member *member = &plan->members[i];
            if (rank_of(shard, member->index) == rank &&
                choose_partitions(plan, &choice, replicas, member, &members[i])) {
                round.questions[round.question_count++] = (struct census_question){
                    member->index, view_of(members[i].asked, bytes), view_of(members[i].compared, bytes)};
            }
        }
    }
    return round;
}
