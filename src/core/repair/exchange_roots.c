/* Which partitions two owners hold the same of: a round, from summaries to syncs (repair/exchange.h). */
#include "links/lane.h"
#include "consensus/vote_copies.h"
#include "repair/equalizing.h"
#include "repair/exchange.h"
#include "repair/filling.h"
#include "repair/moves.h"
#include "repair/recovery.h"
#include "repair/sync_requests.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/sync/missed_writes.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

/* ---- meetings ---- */

/* The peer's bit in `compared`, or 0 if it is no replica. */
static uint16_t bit_of(const struct shard *shard, struct partition partition, struct member_index peer) {
    if (ring_is_owner(shard->ring, partition, peer)) {
        return ring_replica_bit(shard->ring, partition, peer);
    }
    uint32_t count;
    const struct member_index *list = ring_other_owners(shard->ring, partition, &count);
    for (uint32_t place = 0; place < count; place++) {
        if (member_index_equal(list[place], peer)) {
            return (uint16_t)(1U << (LIMIT_REPLICAS + place));
        }
    }
    return 0;
}

bool exchange_needs_horizons(const struct shard *shard, struct partition partition, struct member_index peer) {
    return informed_lacks(shard, partition, peer) || moves_lacks(shard, partition, peer);
}

bool exchange_needs_comparison(const struct shard *shard, struct partition partition, struct member_index peer) {
    return (shard->exchange->compared[partition.value] & bit_of(shard, partition, peer)) == 0 ||
           exchange_needs_horizons(shard, partition, peer) || recovery_lacks(shard, partition, peer);
}

/* A replica that is being filled takes over the peer's eviction horizon, as it has taken over its tombstones. */
void exchange_met(struct shard *shard, struct partition partition, struct member_index peer,
                  struct horizon_report horizons) {
    if (informed_lacks(shard, partition, peer) || moves_must_meet(shard, partition)) {
        horizons_adopt(shard, partition, horizons);
    }
    shard->exchange->compared[partition.value] |= bit_of(shard, partition, peer);
    recovery_met(shard, partition, peer);
    equalizing_met(shard, partition, peer);
    if (!vote_copies_have(shard, partition, peer)) {
        return;
    }
    informed_meet(shard, partition, peer);
    if (!informed_is_withheld(shard, partition)) {
        moves_met(shard, partition, peer);
    }
}

static void found_equal(struct shard *shard, struct partition partition, struct member_index peer,
                        struct horizon_report horizons) {
    missed_writes_synced(shard, partition, peer, shard_now(shard));
    majority_watch_note_supplied(shard, partition, peer);
    exchange_met(shard, partition, peer, horizons);
}

void exchange_ask_anew(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    exchange->losses++;
    exchange_forget_comparisons(shard);
    exchange_hurry(shard);
}

static void begin_round_soon(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    struct instant soon = instant_after_ms(shard_now(shard), EXCHANGE_HURRY_MS);
    exchange->next_round = soon.ns < exchange->next_round.ns ? soon : exchange->next_round;
}

void exchange_on_lost(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    exchange->losses++;
    exchange->young_until = shard->informed->rounds + EXCHANGE_FIRST_ROUNDS;
    begin_round_soon(shard);
}

void exchange_note_difference(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    exchange->trees_differing++;
    if (exchange->trees_differing == 1 && exchange->stalled_rounds < EXCHANGE_STALLED_MOST) {
        exchange->next_round = instant_after_ms(shard_now(shard), EXCHANGE_HURRY_MS);
    }
}

/* If a sync fails, the cleared bits make the next rounds try again. */
void exchange_compare_soon(struct shard *shard, struct partition partition) {
    const struct region_replicas replicas = ring_region_replicas(shard->ring, ring_home(shard->ring), partition);
    shard->exchange->compared[partition.value] = 0;
    for (uint32_t place = 0; place < replicas.count; place++) {
        const struct member_index peer = replicas.members[place];
        if (!member_index_equal(peer, shard->self)) {
            sync_requests_add(shard, partition, peer, REQUEST_MUTUAL | REQUEST_FRESH);
        }
    }
}

void exchange_hurry(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    exchange->young_until = shard->informed->rounds + EXCHANGE_FIRST_ROUNDS;
    exchange->next_round = shard_now(shard);
    exchange->is_hurried = true;
}

/* ---- what two shards share ---- */

static bool both_own(const struct shard *shard, struct member_index peer, struct partition partition) {
    return replica_role(shard, partition) == ROLE_HOLDER && trees_known(shard, partition) != NULL &&
           ring_is_holder(shard->ring, partition, peer) && ring_is_local(shard->ring, peer);
}

bool exchange_is_comparable(const struct shard *shard, struct member_index peer, struct partition partition) {
    return partition.value < ring_partition_count(shard->ring) && both_own(shard, peer, partition) &&
           moves_may_compare(shard, partition, peer) && !filling_is_wanted(shard, partition);
}

/* The next partition, from that one on, that both own, that shard of the peer's for it, and whose tree is known here.
 * False: there is none. */
static bool next_shared(const struct shard *shard, struct member_index peer, uint32_t peer_shard, uint32_t from,
                        struct partition *ret_partition) {
    for (uint32_t index = from; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (both_own(shard, peer, partition) && peer_shard_of(shard, peer, partition) == peer_shard) {
            *ret_partition = partition;
            return true;
        }
    }
    return false;
}

static const struct digest empty_root;

/* The partition's tree must be known. */
static struct digest root_of(const struct shard *shard, struct partition partition) {
    return shard->trees->of[partition.value]->sum;
}

static struct digest shared_roots(struct shard *shard, struct member_index peer, uint32_t peer_shard) {
    struct partition partition;
    buffer_clear(&shard->encoded);
    for (uint32_t from = 0; next_shared(shard, peer, peer_shard, from, &partition); from = partition.value + 1u) {
        write_u16(&shard->encoded, partition.value);
        write_digest(&shard->encoded, root_of(shard, partition));
    }
    return hash128(buffer_view(&shard->encoded));
}

static void met_shared(struct shard *shard, struct member_index peer, uint32_t peer_shard,
                       struct horizon_report horizons) {
    struct partition partition;
    for (uint32_t from = 0; next_shared(shard, peer, peer_shard, from, &partition); from = partition.value + 1u) {
        found_equal(shard, partition, peer, horizons);
    }
}

/* ---- a round ---- */

static bool begins_with(const struct shard *shard, struct member_index peer) {
    struct node_id own = ring_member(shard->ring, shard->self)->id;
    struct node_id other = ring_member(shard->ring, peer)->id;
    bool is_even = (own.bytes[0] + other.bytes[0]) % 2 == 0;
    return (node_id_compare(own, other) < 0) == is_even;
}

static void send_summary(struct shard *shard, struct buffer *output, enum exchange_message_kind kind,
                         struct digest roots, const struct message_summary *answered) {
    struct message_summary message = {
        .ring = ring_digest(shard->ring),
        .roots = roots,
        .losses = shard->exchange->losses,
        .turns = shard->trees->turns,
        .your_losses = answered->losses,
        .your_turns = answered->turns,
        .horizons = horizons_share(shard),
    };
    size_t before = buffer_size(output);
    message_encode_summary(output, kind, &message);
    shard->exchange->bytes_sent += buffer_size(output) - before;
}

static bool has_to_fill(const struct shard *shard) {
    return shard->moves->filled < shard->moves->to_fill;
}

/* The peer may have met everybody long ago, and be in no hurry to begin. */
static bool has_to_meet(const struct shard *shard, struct member_index peer) {
    const bool is_hurried = shard->exchange->is_hurried;
    uint32_t partitions =
        is_hurried || shard->informed->met_count < shard->replica->held ? ring_partition_count(shard->ring) : 0;
    for (uint32_t index = 0; index < partitions; index++) {
        struct partition partition = {(uint16_t)index};
        if (both_own(shard, peer, partition) &&
            (is_hurried ? exchange_needs_comparison(shard, partition, peer) : informed_lacks(shard, partition, peer))) {
            return true;
        }
    }
    return false;
}

/* Until this node has met all owners, or a while has passed, rounds follow each other sooner; unless it is being
 * filled: there is little yet to meet about. */
static uint32_t period_ms(const struct shard *shard) {
    const struct exchange *exchange = shard->exchange;
    bool is_young = (shard->informed->met_count < shard->replica->held || has_to_fill(shard)) &&
                    shard->informed->rounds < exchange->young_until && filling_is_idle(shard->filling);
    return shard->options.exchange_period_ms / (is_young ? EXCHANGE_FIRST_DIVISOR : 1);
}

/* After a period's rest the differences count as new ones. */
static void note_progress(struct exchange *exchange) {
    bool is_stalled = exchange->trees_differing > 0 && exchange->trees_differing < EXCHANGE_MANY_DIFFERENCES &&
                      exchange->trees_differing >= exchange->trees_before;
    bool was_at_rest = exchange->stalled_rounds == EXCHANGE_STALLED_MOST;
    exchange->stalled_rounds = is_stalled && !was_at_rest ? exchange->stalled_rounds + 1 : 0;
    exchange->trees_before = exchange->trees_differing;
    exchange->trees_differing = 0;
}

/* One for each of the peer's shards that shares a partition with this shard. */
static void send_summaries(struct shard *shard, struct member_index peer) {
    const uint32_t partitions = ring_partition_count(shard->ring);
    uint64_t done = 0;
    for (struct partition partition = {0}; partition.value < partitions; partition.value++) {
        if (!both_own(shard, peer, partition)) {
            continue;
        }
        const uint32_t peer_shard = peer_shard_of(shard, peer, partition);
        struct buffer *output = (done >> peer_shard & 1) == 0 ? lane_output(shard, peer, partition, 0) : NULL;
        done |= UINT64_C(1) << peer_shard;
        if (output != NULL) {
            struct digest roots = shared_roots(shard, peer, peer_shard);
            send_summary(shard, output, MESSAGE_SUMMARY, roots, &(struct message_summary){0});
        }
    }
}

void exchange_begin_round(struct shard *shard) {
    struct exchange *exchange = shard->exchange;
    shard->informed->rounds++;
    note_progress(exchange);
    exchange->next_round = instant_after_ms(shard_now(shard), period_ms(shard));
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index peer = {index};
        if (member_index_equal(peer, shard->self) || !peer_is_alive(shard, peer) ||
            !(begins_with(shard, peer) || has_to_fill(shard) || has_to_meet(shard, peer))) {
            continue;
        }
        send_summaries(shard, peer);
    }
    exchange->is_hurried = false;
}

static size_t begin_roots(struct shard *shard, struct buffer *output, uint32_t their_losses) {
    return message_begin_roots(output, &(struct message_roots){.horizons = horizons_share(shard),
                                                               .ring = ring_digest(shard->ring),
                                                               .losses = shard->exchange->losses,
                                                               .your_losses = their_losses});
}

static void add_root(struct shard *shard, struct member_index peer, struct buffer *output, struct partition partition) {
    struct exchange_root root = {
        .partition = partition,
        .wants_answer = exchange_needs_comparison(shard, partition, peer),
        .root = root_of(shard, partition),
    };
    message_add_root(output, &root);
}

/* The roots of what both own and that shard of the peer holds, in one message. */
static void send_roots(struct shard *shard, const struct source *source, uint32_t their_losses) {
    struct member_index peer = source->lane->peer->member;
    struct buffer *output = source_output(shard, source, 0);
    struct partition partition;
    if (output == NULL) {
        return;
    }
    size_t before = buffer_size(output);
    size_t begun = begin_roots(shard, output, their_losses);
    for (uint32_t from = 0; next_shared(shard, peer, source->lane->peer_shard, from, &partition);
         from = partition.value + 1u) {
        if (exchange_is_comparable(shard, peer, partition)) {
            add_root(shard, peer, output, partition);
        }
    }
    frame_end(output, begun);
    shard->exchange->bytes_sent += buffer_size(output) - before;
}

/* ---- messages ---- */

/* SUMMARY is answered with what is so here. The one that began compares, then says that all is the same or goes into
 * it: each end has then heard from the other since the other knew of its losses, so that a word that was long on its
 * way can't stand for what was lost meanwhile. */
void exchange_on_summary(struct shard *shard, const struct source *source, enum exchange_message_kind kind,
                         struct view body) {
    struct message_summary message;
    struct member_index peer = source->lane->peer->member;
    if (!message_decode_summary(body, &message) || !digest_equal(message.ring, ring_digest(shard->ring))) {
        return;
    }
    recovery_tell_changes(shard);
    horizons_hear(shard, message.horizons);
    bool is_up_to_date = message.your_losses == shard->exchange->losses && message.your_turns == shard->trees->turns;
    if (kind == MESSAGE_ALL_SAME) {
        if (is_up_to_date && (message.horizons.greatest.value == 0 ||
                              digest_equal(message.roots, shared_roots(shard, peer, source->lane->peer_shard)))) {
            met_shared(shard, peer, source->lane->peer_shard, message.horizons);
        }
        return;
    }
    struct digest roots = shared_roots(shard, peer, source->lane->peer_shard);
    bool is_same = digest_equal(roots, message.roots);
    if (kind == MESSAGE_SUMMARY_ANSWER && !is_same) {
        send_roots(shard, source, message.losses);
        return;
    }
    if (kind == MESSAGE_SUMMARY_ANSWER && is_up_to_date) {
        met_shared(shard, peer, source->lane->peer_shard, message.horizons);
    }
    struct buffer *output = source_output(shard, source, 0);
    if (output != NULL) {
        bool is_answer = kind == MESSAGE_SUMMARY;
        send_summary(shard, output, is_answer ? MESSAGE_SUMMARY_ANSWER : MESSAGE_ALL_SAME, roots, &message);
    }
}

/* Where one end has nothing there is nothing to compare. This one fills itself; the other is told the roots of all such
 * partitions, and does. Returns how many are left: those that both have something of. */
static uint32_t leave_empty(struct shard *shard, struct member_index peer, uint32_t their_losses,
                            struct exchange_root *differing, uint32_t count) {
    struct buffer *output = NULL;
    size_t begun = 0;
    uint32_t left = 0;
    for (uint32_t index = 0; index < count; index++) {
        struct partition partition = differing[index].partition;
        bool is_empty = digest_equal(root_of(shard, partition), empty_root);
        if (is_empty && filling_begin_from(shard, partition, peer)) {
            continue;
        }
        if (!digest_equal(differing[index].root, empty_root)) {
            differing[left++] = differing[index];
            continue;
        }
        if (output == NULL) {
            output = lane_output(shard, peer, partition, 0);
            if (output == NULL) {
                return 0;
            }
            begun = begin_roots(shard, output, their_losses);
        }
        add_root(shard, peer, output, partition);
    }
    if (output != NULL) {
        frame_end(output, begun);
    }
    return left;
}

/* The replicas of a busy partition differ by the writes in flight, so a search would cost more than it finds. It runs
 * anyway if either replica needs it, because that replica may be the one that begins every round. */
static bool is_worth_comparing(const struct shard *shard, struct member_index peer, const struct exchange_root *root) {
    struct partition partition = root->partition;
    uint64_t now = shard_now(shard).ns;
    bool is_quiet = now >= shard->trees->changed[partition.value].ns + EXCHANGE_QUIET_MS * NS_PER_MS;
    return is_quiet || root->wants_answer || exchange_needs_comparison(shard, partition, peer) ||
           digest_equal(root->root, empty_root);
}

/* The replica that needs the comparison is the first target, because its own objects are more often the older ones. */
static void begin_syncs(struct shard *shard, struct member_index peer, const struct exchange_root *differing,
                        uint32_t count) {
    struct buffer offer = {0};
    struct buffer *output = NULL;
    const size_t begun = message_begin_sync_offer(&offer);
    for (uint32_t index = 0; index < count; index++) {
        const struct partition partition = differing[index].partition;
        if (differing[index].wants_answer && !exchange_needs_horizons(shard, partition, peer)) {
            message_add_partition(&offer, partition);
            output = lane_output(shard, peer, partition, 0);
        } else {
            sync_requests_add(shard, partition, peer, REQUEST_MUTUAL);
        }
    }
    if (output != NULL) {
        frame_end(&offer, begun);
        buffer_append_view(output, buffer_view(&offer));
        shard->exchange->bytes_sent += buffer_size(&offer);
    }
    buffer_release(&offer);
}

void exchange_on_roots(struct shard *shard, struct member_index peer, struct view body) {
    struct message_roots message;
    struct exchange_root root;
    struct exchange_root *differing;
    uint32_t count = 0;
    if (!message_decode_roots(body, &message) || !digest_equal(message.ring, ring_digest(shard->ring))) {
        return;
    }
    recovery_tell_changes(shard);
    differing = ARENA_ARRAY(&shard->scratch, struct exchange_root, reader_left(&message.roots) / 19 + 1);
    buffer_clear(&shard->encoded);
    /* A peer that needs this shard's horizon must compare the roots itself. */
    bool has_horizon = horizons_share(shard).greatest.value != 0;
    size_t begun = has_horizon ? begin_roots(shard, &shard->encoded, message.losses)
                               : message_begin_same(&shard->encoded, message.losses);
    bool is_same_to_tell = false;
    struct partition last = {0};
    while (reader_left(&message.roots) > 0 && message_next_root(&message.roots, &root)) {
        if (!exchange_is_comparable(shard, peer, root.partition)) {
            continue;
        }
        if (!digest_equal(root.root, root_of(shard, root.partition))) {
            if (is_worth_comparing(shard, peer, &root)) {
                differing[count++] = root;
            }
            continue;
        }
        if (message.your_losses == shard->exchange->losses) {
            found_equal(shard, root.partition, peer, message.horizons);
        }
        if (root.wants_answer) {
            if (has_horizon) {
                message_add_root(&shard->encoded, &(struct exchange_root){root.partition, false, root.root});
            } else {
                message_add_partition(&shard->encoded, root.partition);
            }
            is_same_to_tell = true;
            last = root.partition;
        }
    }
    frame_end(&shard->encoded, begun);
    struct buffer *output = is_same_to_tell ? lane_output(shard, peer, last, 0) : NULL;
    if (output != NULL) {
        buffer_append_view(output, buffer_view(&shard->encoded));
    }
    count = leave_empty(shard, peer, message.losses, differing, count);
    begin_syncs(shard, peer, differing, count);
}

void exchange_on_same(struct shard *shard, struct member_index peer, struct view body) {
    struct reader same;
    struct partition partition;
    uint32_t losses;
    if (!message_decode_same(body, &losses, &same) || losses != shard->exchange->losses) {
        return;
    }
    while (reader_left(&same) > 0 && message_next_partition(&same, &partition)) {
        if (exchange_is_comparable(shard, peer, partition)) {
            found_equal(shard, partition, peer, (struct horizon_report){0});
        }
    }
}
