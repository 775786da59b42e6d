#include "consensus/lease.h"

#include "consensus/leader.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/log/lease_message.h"
#include "wire/operation.h"

/* A lease is short, because a failover waits for it. */
enum { BOUND_MS = 100, HELD_MS = 90, RENEWAL_MS = 40 };

/* The times are by this node's boot clock. */
struct held_lease {
    uint64_t run; /* these two are the grantor's */
    uint64_t votes;
    struct instant until;
    struct instant asked_at;
};

struct peer_leases {
    struct held_lease *held; /* by the peer's shard; NULL until this shard asks for one */
    struct instant bound_until;
};

struct leases {
    struct peer_leases *peers; /* by member */
    uint64_t votes;            /* of this shard */
    uint64_t generation;       /* counts the grants that have shown another process, or further votes */
    struct instant read_at;    /* the last step with a read */
    bool is_frequent;          /* that step has followed another one closely */
};

void leases_init(struct shard *shard) {
    shard->leaders->leases = ARENA_ZEROED(&shard->permanent, struct leases, 1);
    shard->leaders->leases->peers = ARENA_ZEROED(&shard->permanent, struct peer_leases, shard_member_capacity(shard));
}

static bool uses_leases(const struct shard *shard) {
    return shard->options.driver.boot_clock != NULL;
}

static bool is_from_present_process(const struct source *source) {
    return source->lane != NULL && (source->lane->link == NULL || source->lane->link->run == source->lane->peer->run);
}

/* ---- the holder ---- */

bool lease_may_serve(const struct operation *operation, const struct keyspace *keyspace) {
    return operation_is_read(operation) && (operation->flags & (OPERATION_LINEARIZABLE | OPERATION_AT_FIRST)) == 0 &&
           (operation->read_quorum | operation->primary_read_quorum | keyspace->primary_read_quorum) == 0;
}

static struct held_lease *held_from(struct shard *shard, struct member_index member, uint32_t peer_shard) {
    struct peer_leases *peer = &shard->leaders->leases->peers[member.value];
    ENSURE(peer_shard < LIMIT_SHARDS);
    if (peer->held == NULL) {
        peer->held = ARENA_ZEROED(&shard->permanent, struct held_lease, LIMIT_SHARDS);
    }
    return &peer->held[peer_shard];
}

static void ask(struct shard *shard, struct member_index member, struct partition partition, struct instant now) {
    struct buffer *output = lane_output(shard, member, partition, 0);
    if (output != NULL) {
        message_encode_lease(output, MESSAGE_LEASE_REQUEST, &(struct message_lease){shard->options.run, now, 0});
    }
}

/* Returns the voters whose leases count for the partition, and the leader itself. */
static uint32_t find_and_renew(struct shard *shard, const struct leader *leader, struct instant now, bool renews) {
    const struct voters *voters = &leader->voters;
    uint32_t grantors = voter_bit(voters->own_place);
    for (uint32_t place = 0; place < voters->count; place++) {
        if (place == voters->own_place) {
            continue;
        }
        const struct member_index member = voters->members[place];
        struct held_lease *held = held_from(shard, member, peer_shard_of(shard, member, leader->partition));
        if (renews && now.ns >= instant_after_ms(held->asked_at, RENEWAL_MS).ns) {
            held->asked_at = now;
            ask(shard, member, leader->partition, now);
        }
        if (now.ns < held->until.ns && held->run == shard->peers[member.value].run &&
            leader->progress[place].confirmed >= leader->lease_probe) {
            grantors |= voter_bit(place);
        }
    }
    return grantors;
}

/* The step's own time will not do, because the process may have been paused since it began. A move waits for this node
 * to adopt its first phase, so no other placement can vote while the ring here is at rest. */
bool leases_cover(struct shard *shard, struct partition partition) {
    struct leases *leases = shard->leaders->leases;
    struct leader *leader = leader_find(shard, partition);
    if (leader == NULL || leader->role != LEADER_SERVES || !uses_leases(shard) ||
        ring_phase(shard->ring) != RING_REST || leader->voters.ring != shard->ring) {
        return false;
    }
    const struct instant now = shard->options.driver.boot_clock(shard->options.driver.self);
    if (leases->read_at.ns != shard_now(shard).ns) { /* one read may ask twice in its step */
        leases->is_frequent = !shard_has_elapsed(shard, leases->read_at, HELD_MS);
        leases->read_at = shard_now(shard);
    }
    if (leader->lease_generation != leases->generation) {
        leader->lease_generation = leases->generation;
        leader->lease_probe = leader->probe + 1;
        leader_await_confirmation(shard, leader, NULL);
        leader->news |= NEWS_FOR_ALL;
    }
    const uint32_t grantors = find_and_renew(shard, leader, now, leases->is_frequent);
    if (!voters_have_majority(&leader->voters, grantors, leader->out_of_sync) || leader->time_index > leader->commit ||
        !acceptor_is_in_sync(shard, partition)) {
        return false;
    }
    ENSURE(term_compare(&leader->acceptor->promise, &leader->term) == 0);
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_LEASED,
                                                  .dot = {partition.value, leader->term.counter},
                                                  .peer = shard->self});
    }
    return true;
}

void leases_on_grant(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease grant;
    if (!is_from_present_process(source) || !message_decode_lease(body, &grant) || grant.holder != shard->options.run) {
        return;
    }
    const struct peer *peer = source->lane->peer;
    struct held_lease *held = held_from(shard, peer->member, source->lane->peer_shard);
    if (grant.asked_at.ns > held->asked_at.ns) {
        return;
    }
    shard->leaders->leases->generation += held->run != peer->run || held->votes != grant.votes ? 1 : 0;
    held->run = peer->run;
    held->votes = grant.votes;
    held->until = instant_after_ms(grant.asked_at, HELD_MS);
}

/* ---- the grantor ---- */

/* The step may have begun before the request was sent. */
void leases_on_request(struct shard *shard, const struct source *source, struct view body) {
    struct leases *leases = shard->leaders->leases;
    struct message_lease lease;
    if (!uses_leases(shard) || !is_from_present_process(source) || !message_decode_lease(body, &lease) ||
        !ring_is_awaited(shard->ring, source->lane->peer->member)) {
        return;
    }
    struct buffer *output = source_output(shard, source, 0);
    if (output != NULL) {
        leases->peers[source->lane->peer->member.value].bound_until = instant_after_ms(shard_clock(shard), BOUND_MS);
        lease.votes = leases->votes;
        message_encode_lease(output, MESSAGE_LEASE_GRANT, &lease);
    }
}

uint8_t leases_note_vote(struct shard *shard, struct partition partition) {
    struct leases *leases = shard->leaders->leases;
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const bool has_forgotten = uses_leases(shard) && !shard_has_elapsed(shard, shard->started, BOUND_MS);
    uint8_t holders = 0;
    static_assert(LIMIT_REPLICAS <= 8, "the result has a bit for each replica");
    leases->votes++;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        if (has_forgotten || shard_now(shard).ns < leases->peers[replicas[place].value].bound_until.ns) {
            holders |= (uint8_t)(1U << place);
        }
    }
    return holders;
}

/* ---- the candidate ---- */

void leases_note_holders(const struct shard *shard, struct ballot_round *round, uint8_t holders) {
    if ((holders & ~round->granted) != 0) {
        round->lease_holders |= holders;
        round->leases_end = instant_after_ms(shard_clock(shard), BOUND_MS);
    }
}

bool leases_delay_opening(const struct shard *shard, const struct ballot_round *round) {
    return (round->lease_holders & ~round->granted) != 0 && shard_now(shard).ns < round->leases_end.ns;
}
