#include "members/leaders/entry_node.h"

#include "links/lane.h"
#include "members/gossip/region_reports.h"
#include "members/tables/users.h"
#include "shared/shard_state.h"

/* How long the choice waits for the first vote on a new connection. */
enum { FIRST_VOTE_MS = 1000 };

void entry_node_init(struct shard *shard) {
    struct entry_election *election = shard->entry_election;
    const size_t capacity = shard_member_capacity(shard);
    election->is_candidate = arena_take_zeroed(&shard->permanent, capacity * sizeof(bool));
    if (shard_is_first(shard)) {
        election->voters = arena_take_zeroed(&shard->permanent, capacity * sizeof(struct entry_voter));
    }
}

/* ---- fitness ---- */

static enum fitness own_fitness(const struct shard *shard) {
    const struct keyspace *keyspace = &shard->options.keyspaces->keyspaces[0];
    const struct region_members local = region_members_of(shard, ring_home(shard->ring));
    if (shard->is_leaving || shard->is_rolled_back || !ring_is_awaited(shard->ring, shard->self) ||
        !users_let_in(shard) || !users_are_known(shard)) {
        return FITNESS_NONE;
    }
    if (local.reachable < keyspace->write_quorum && local.reachable < local.awaited) {
        const bool reaches_other_region = lanes_reachable_members(shard) > local.reachable;
        return reaches_other_region && keyspace->regions.failover != FAILOVER_NEVER ? FITNESS_LAST_RESORT
                                                                                    : FITNESS_NONE;
    }
    enum fitness fitness = ring_is_leaving(shard->ring, shard->self) || peer_is_impaired(shard, shard->self)
                               ? FITNESS_LAST_RESORT
                               : FITNESS_READY;
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        const enum fitness of_shard = shard->entry_election->of_shards[index];
        fitness = of_shard < fitness ? of_shard : fitness;
    }
    return fitness;
}

/* ---- counting the votes ---- */

/* The channel to a member that takes part, or NULL if there is no connection. */
static const struct lane *voter_lane(const struct shard *shard, struct member_index member) {
    const struct peer *peer = &shard->peers[member.value];
    const bool takes_part =
        ring_is_awaited(shard->ring, member) && ring_is_local(shard->ring, member) && peer_first_is_up(shard, member);
    return takes_part ? peer->lanes[0][0] : NULL;
}

struct standing {
    enum fitness fitness;
    bool is_heard; /* `fitness` is the member's own report */
    uint32_t votes;
};

struct tally {
    struct standing *of; /* by member */
    uint32_t voters;     /* other than this node */
    bool awaits_vote;
};

static struct tally count_votes(struct shard *shard, enum fitness own) {
    const size_t members = ring_member_count(shard->ring);
    struct tally tally = {.of = arena_take_zeroed(&shard->scratch, members * sizeof(struct standing))};
    for (struct member_index member = {0}; member.value < (uint16_t)members; member.value++) {
        const struct entry_voter *voter = &shard->entry_election->voters[member.value];
        const struct lane *lane = voter_lane(shard, member);
        if (lane == NULL || lane->link->silent) {
            continue;
        }
        if (!voter->has_voted || voter->voted_generation != lane->generation) {
            tally.awaits_vote |= shard_now(shard).ns < instant_after_ms(lane->link->since, FIRST_VOTE_MS).ns;
            continue;
        }
        tally.voters++;
        tally.of[member.value].is_heard = true;
        tally.of[member.value].fitness = voter->vote.fitness;
        tally.of[voter->choice.value].votes += voter->vote.is_confirmed ? 1 : 0;
    }
    tally.of[shard->self.value].is_heard = true;
    tally.of[shard->self.value].fitness = own;
    for (struct member_index member = {0}; member.value < (uint16_t)members; member.value++) {
        struct standing *standing = &tally.of[member.value];
        if (!standing->is_heard && 2 * standing->votes > tally.voters && ring_is_awaited(shard->ring, member)) {
            standing->fitness = FITNESS_READY;
        }
    }
    if (shard->entry_election->result.is_chosen) {
        tally.of[shard->entry_election->result.member.value].votes++;
    }
    return tally;
}

static bool is_better(const struct shard *shard, const struct tally *tally, struct member_index a,
                      struct member_index b) {
    const struct standing *of_a = &tally->of[a.value];
    const struct standing *of_b = &tally->of[b.value];
    if (of_a->fitness > FITNESS_LAST_RESORT && of_b->fitness > FITNESS_LAST_RESORT && of_a->votes != of_b->votes) {
        return of_a->votes > of_b->votes;
    }
    if (of_a->fitness != of_b->fitness) {
        return of_a->fitness > of_b->fitness;
    }
    if (of_a->votes != of_b->votes) {
        return of_a->votes > of_b->votes;
    }
    return node_id_compare(ring_member(shard->ring, a)->id, ring_member(shard->ring, b)->id) < 0;
}

/* Without a candidate, the last choice remains, and is not usable. A usable one changes only at a tick: if each vote
 * could change it, the votes that are on their way could keep the nodes swapping their choices for ever. */
static struct entry_node choose(const struct shard *shard, const struct tally *tally, bool is_tick) {
    struct entry_node result = shard->entry_election->result;
    const bool stays = !is_tick && result.is_chosen && tally->of[result.member.value].fitness != FITNESS_NONE;
    const size_t members = tally->awaits_vote || stays ? 0 : ring_member_count(shard->ring);
    for (struct member_index member = {0}; member.value < (uint16_t)members; member.value++) {
        if (tally->of[member.value].fitness != FITNESS_NONE &&
            (!result.is_chosen || is_better(shard, tally, member, result.member))) {
            result = (struct entry_node){.member = member, .is_chosen = true};
        }
    }
    result.is_usable = result.is_chosen && tally->of[result.member.value].fitness != FITNESS_NONE;
    return result;
}

/* ---- passing the choice on ---- */

/* A silent peer gets the vote too, so that it never resumes with an outdated one. */
static void send_vote(struct shard *shard, const struct entry_vote *vote) {
    struct entry_election *election = shard->entry_election;
    const bool is_new = vote->fitness != election->own.fitness || vote->is_confirmed != election->own.is_confirmed ||
                        !node_id_equal(vote->choice, election->own.choice);
    election->own = *vote;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        struct entry_voter *voter = &election->voters[member.value];
        const struct lane *lane = voter_lane(shard, member);
        if (lane == NULL || (!is_new && voter->has_own_vote && voter->sent_generation == lane->generation)) {
            continue;
        }
        struct buffer *output = lane_output_even_silent(shard, member, (struct partition){0});
        voter->has_own_vote = output != NULL;
        voter->sent_generation = lane->generation;
        if (output != NULL) {
            message_encode_entry_vote(output, vote);
        }
    }
}

static void mail_choice(struct shard *shard) {
    const struct entry_election *election = shard->entry_election;
    for (uint32_t to = 1; to < shard->options.shard_count; to++) {
        struct buffer *output = mail_output(shard, to);
        size_t frame = frame_begin(output, MESSAGE_ENTRY_CHOICE);
        buffer_append(output, &election->result, sizeof(election->result));
        buffer_append(output, election->is_candidate, ring_member_count(shard->ring) * sizeof(bool));
        frame_end(output, frame);
    }
}

static void take_choice(struct shard *shard, struct view body) {
    struct entry_election *election = shard->entry_election;
    struct reader reader = reader_of(body);
    read_into(&reader, &election->result, sizeof(election->result));
    ENSURE(!reader.failed && reader_left(&reader) <= shard_member_capacity(shard) * sizeof(bool));
    read_into(&reader, election->is_candidate, reader_left(&reader));
}

/* ---- events ---- */

static void update(struct shard *shard, bool is_tick) {
    struct entry_election *election = shard->entry_election;
    if (!shard_is_first(shard)) {
        return;
    }
    struct entry_vote vote = {.fitness = own_fitness(shard)};
    const struct tally tally = count_votes(shard, vote.fitness);
    const struct entry_node result = choose(shard, &tally, is_tick);
    bool has_changed =
        result.is_usable != election->result.is_usable || !member_index_equal(result.member, election->result.member);
    election->result = result;
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        const bool is_candidate = tally.of[index].fitness != FITNESS_NONE;
        has_changed = has_changed || is_candidate != election->is_candidate[index];
        election->is_candidate[index] = is_candidate;
    }
    if (result.is_usable && tally.of[result.member.value].is_heard) {
        vote.is_confirmed = true;
        vote.choice = ring_member(shard->ring, result.member)->id;
    }
    send_vote(shard, &vote);
    if (has_changed) {
        mail_choice(shard);
    }
}

void entry_node_update(struct shard *shard) {
    update(shard, false);
}

void entry_node_tick(struct shard *shard, bool is_ready) {
    enum fitness *own = &shard->entry_election->of_shards[shard->options.shard_index];
    const struct entry_vote report = {.fitness = is_ready ? FITNESS_READY : FITNESS_CATCHING_UP};
    if (!shard_is_first(shard) && report.fitness != *own) {
        message_encode_entry_vote(mail_output(shard, 0), &report);
    }
    *own = report.fitness;
    update(shard, true);
}

static void take_vote(struct shard *shard, const struct source *source, const struct entry_vote *vote) {
    struct entry_voter *voter = &shard->entry_election->voters[source->lane->peer->member.value];
    voter->vote = *vote;
    voter->has_voted = true;
    voter->voted_generation = source->generation;
    if (!ring_find_member(shard->ring, vote->choice, &voter->choice)) {
        voter->vote.is_confirmed = false;
    }
}

void entry_node_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct entry_vote vote;
    if (kind == MESSAGE_ENTRY_CHOICE && source->lane == NULL) {
        take_choice(shard, body);
    } else if (kind == MESSAGE_ENTRY_VOTE && shard_is_first(shard) && message_decode_entry_vote(body, &vote)) {
        if (source->lane == NULL) {
            shard->entry_election->of_shards[source->shard] = vote.fitness;
        } else {
            take_vote(shard, source, &vote);
        }
        entry_node_update(shard);
    }
}
