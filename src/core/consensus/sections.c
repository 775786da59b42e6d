#include "consensus/sections.h"

#include "consensus/merging.h"
#include "consensus/stream.h"
#include "links/lane.h"
#include "links/speed.h"
#include "members/leaders/preferred_leader.h"
#include "replica/sync/missed_writes.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

enum { KEPT_CHANGES_BYTES = 4096 };

bool sections_are_hurried(const struct leader *leader) {
    const struct log_entry *first = ITEM_OF(list_first(&leader->acceptor->log.entries), struct log_entry, link);
    return leader->hurried_index > 0 && first != NULL && first->first_index <= leader->hurried_index;
}

/* ---- who is asked at once ---- */

/* A follower reports the time of its fsyncs itself, so the estimate also follows one that no commit waits for. */
static uint64_t expected_answer_ns(struct shard *shard, struct member_index member, bool stores) {
    return peer_of(shard, member)->latency_p95_ns + (stores ? speed_fsync_ms(shard, member) * NS_PER_MS : 0);
}

/* A node that leads all partitions chooses alike for them, so that its other followers get large batches. A follower
 * that stalls loses its place as soon as another one has overtaken it. */
static bool wins_tie(const struct shard *shard, struct member_index member, struct member_index other) {
    const struct instant *committed_at = shard->leaders->committed_at;
    return committed_at[member.value].ns > committed_at[other.value].ns && preferred_leader_claims(shard, shard->self);
}

/* Of equally fast followers, this prefers one whose connection has output in this turn anyway. */
static uint32_t fastest_of(struct shard *shard, const struct leader *leader, uint32_t candidates, bool stores) {
    uint32_t best = 0;
    uint64_t best_cost = UINT64_MAX;
    for (; candidates != 0; candidates &= candidates - 1) {
        const uint32_t place = (uint32_t)__builtin_ctz(candidates);
        const struct member_index member = leader->voters.members[place];
        const uint64_t latency = expected_answer_ns(shard, member, stores) / (NS_PER_MS / 2);
        const bool is_doubtful = peer_is_impaired(shard, member) || leader->progress[place].needs_whole_log ||
                                 peer_is_leaving(peer_of(shard, member));
        const uint64_t cost =
            is_doubtful ? UINT32_MAX : 2 * latency + (lane_is_awake(shard, member, leader->partition) ? 0 : 1);
        if (cost < best_cost || (cost == best_cost && wins_tie(shard, member, leader->voters.members[best]))) {
            best = place;
            best_cost = cost;
        }
    }
    return best;
}

/* The majority need not include the leader, whose own disk may be the slowest. */
static uint32_t choose_urgent(struct shard *shard, const struct leader *leader, bool stores) {
    const struct voters *voters = &leader->voters;
    uint32_t chosen = voter_bit(voters->own_place);
    uint32_t candidates = voters_that_answer(voters, shard, leader->partition) & ~chosen;
    while (candidates != 0) {
        const bool is_enough = voters_have_majority(voters, chosen, leader->out_of_sync);
        if (is_enough && (!stores || speed_own_fsync_ms(shard) == 0)) {
            break;
        }
        const uint32_t place = fastest_of(shard, leader, candidates, stores);
        if (is_enough &&
            2 * expected_answer_ns(shard, voters->members[place], true) >= speed_own_fsync_ms(shard) * NS_PER_MS) {
            break;
        }
        chosen |= voter_bit(place);
        candidates &= ~voter_bit(place);
    }
    return chosen;
}

/* ---- one follower ---- */

static void skip(struct shard *shard, struct leader *leader, uint32_t place, const struct append_section *section) {
    if (section->payload.size > 0) {
        leader->progress[place].needs_whole_log = true;
        missed_writes_notify(shard, leader->partition, leader->voters.members[place]);
    }
}

/* The sections after a large one must not overtake it. */
static void send_to(struct shard *shard, struct leader *leader, uint32_t place, struct append_section section) {
    const struct member_index member = leader->voters.members[place];
    const struct partition_log *log = &leader->acceptor->log;
    struct voter_progress *progress = &leader->progress[place];
    const size_t bytes = progress->needs_whole_log ? log->entry_bytes + log->receipts.bytes : section.payload.size;
    bool is_bulk = bytes >= BULK_BYTES || progress->durable < progress->bulk_index;
    if (!peer_still_answers(shard, member, leader->partition) ||
        (progress->needs_whole_log && shard_now(shard).ns < progress->rests_until.ns) ||
        (is_bulk && !stream_has_room(shard, member, leader->partition, true))) {
        skip(shard, leader, place, &section);
        return;
    }
    if (progress->needs_whole_log) {
        section.flags |= APPEND_WHOLE | APPEND_URGENT;
        section.payload = acceptor_image(shard, leader->acceptor);
        progress->needs_whole_log = false;
        progress->whole_probe = section.probe;
        is_bulk = is_bulk || section.payload.size >= BULK_BYTES;
    }
    if (!is_bulk && (section.flags & APPEND_ANSWER) != 0 && progress->timed_probe == 0) {
        progress->timed_probe = section.probe;
        progress->timed_at = shard_now(shard);
    }
    if (is_bulk) {
        progress->bulk_index = log->head.index;
        stream_send_bulk(shard, member, &section);
    } else {
        stream_add_append(shard, member, &section);
    }
    buffer_release_if_large(&shard->acceptors->image);
}

/* ---- all followers ---- */

/* A follower merges up to the commit index before it compares, so the roots match under load too. */
static struct append_section next_section(struct shard *shard, struct leader *leader, bool is_awaited) {
    const struct acceptor *acceptor = leader->acceptor;
    const struct hash_tree *tree = is_awaited && !leader->is_current ? trees_known(shard, leader->partition) : NULL;
    ENSURE(acceptor->retired <= merging_position(acceptor) && leader->sent_index <= acceptor->log.head.index);
    return (struct append_section){.partition = leader->partition,
                                   .flags = (tree != NULL ? APPEND_HAS_ROOT : 0) |
                                            (sections_are_hurried(leader) ? APPEND_SYNC : 0),
                                   .term = leader->term.counter,
                                   .placement_mark = ring_placement_mark(leader->voters.ring, leader->partition),
                                   .probe = ++leader->probe,
                                   .index = leader->sent_index,
                                   .commit = merging_position(acceptor),
                                   .retired = acceptor->retired,
                                   .root = tree != NULL ? tree->sum : (struct digest){0},
                                   .payload = buffer_view(&leader->changes)};
}

void sections_send(struct shard *shard, struct leader *leader) {
    const bool has_changes = buffer_size(&leader->changes) > 0;
    const unsigned news = leader->news;
    if ((!has_changes || list_node_linked(&leader->deferred)) && (news & ~(unsigned)NEWS_RETIRED) == 0) {
        return;
    }
    const bool stores = leader->synced_index > leader->sent_index;
    const bool asks = (news & NEWS_QUESTION) != 0;
    const bool is_for_all = has_changes || (news & (NEWS_COMMITTED | NEWS_FOR_ALL)) != 0;
    const uint32_t all = voters_all(&leader->voters);
    const uint32_t urgent = (news & NEWS_FOR_ALL) != 0 || leader->voters.others != 0 || sections_are_hurried(leader)
                                ? all
                            : has_changes || asks ? choose_urgent(shard, leader, stores)
                                                  : 0;
    struct append_section common = next_section(shard, leader, urgent != 0);
    common.flags |= has_changes && !stores ? APPEND_UNSYNCED : 0;
    for (uint32_t place = 0; place < leader->voters.count; place++) {
        struct append_section section = common;
        if ((urgent & voter_bit(place)) != 0) {
            section.flags |= APPEND_URGENT | (asks ? APPEND_ANSWER : 0);
        }
        if (place != leader->voters.own_place && (is_for_all || (urgent & voter_bit(place)) != 0)) {
            send_to(shard, leader, place, section);
        }
    }
    shard->leaders->appends += has_changes ? 1 : 0;
    shard->leaders->confirms += asks && !has_changes ? 1 : 0;
    leader->sent_index = leader->acceptor->log.head.index;
    leader->sent_at = is_for_all ? shard_now(shard) : leader->sent_at;
    leader->announced = is_for_all ? common.commit : leader->announced;
    leader->news = is_for_all ? 0 : news & NEWS_RETIRED;
    buffer_clear(&leader->changes);
    buffer_shrink(&leader->changes, KEPT_CHANGES_BYTES);
}
