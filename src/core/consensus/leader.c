#include "consensus/leader.h"

#include "base/numbers.h"
#include "consensus/log_store.h"
#include "consensus/lookahead.h"
#include "consensus/merging.h"
#include "consensus/sections.h"
#include "links/lane.h"
#include "links/progress.h"
#include "shared/shard_state.h"

enum {
    CHECK_MS = 20,         /* also how long the fastest followers get, before all are asked */
    RETRY_MS = 100,        /* between further questions */
    RETIRED_NEWS_MS = 100, /* in a busy partition, the next change takes that news along */
    RETIRE_RETRY_MS = 800, /* a follower reports its merges sooner */
    DEFERRAL_MS = 5,       /* longer than the pause between two writes of a busy client */
    LAST_MERGES_MS = 100,  /* of a leader that resigns, whose disk may hang */
    HURRIED_BYTES = 1024 * 1024,
    RECEIPT_BYTES_PER_LOG = 16 * 1024 * 1024,
};

/* ---- waiting for followers ---- */

static void mark_busy(struct shard *shard, struct leader *leader) {
    struct leaders *leaders = shard->leaders;
    if (!list_node_linked(&leader->busy)) {
        list_push_back(&leaders->busy, &leader->busy);
    }
    if (!timer_is_scheduled(&leaders->check.timer)) {
        timers_schedule(&shard->timers, &leaders->check.timer, instant_after_ms(shard_now(shard), CHECK_MS));
    }
}

static void mark_retiring(struct shard *shard, struct leader *leader) {
    if (!list_node_linked(&leader->retiring)) {
        list_push_back(&shard->leaders->retiring, &leader->retiring);
    }
}

static void note_progress(const struct shard *shard, struct leader *leader) {
    leader->moved_at = shard_now(shard);
    leader->moved_probe = leader->probe;
    leader->retries_at = instant_after_ms(leader->moved_at, CHECK_MS);
}

/* Call it before the log or the wanted probe changes. */
static void begin_waiting(struct shard *shard, struct leader *leader) {
    if (!leader_awaits_majority(leader)) {
        note_progress(shard, leader);
    }
    mark_busy(shard, leader);
    term_schedule(shard, leader);
}

static void end_waiting(struct shard *shard, struct leader *leader) {
    list_remove(&leader->busy);
    mark_retiring(shard, leader);
}

/* ---- appending ---- */

const char *leader_room_problem(const struct leader *leader, size_t bytes) {
    if (bytes > LOG_CHANGE_BYTES_MAX) {
        return LOG_CHANGE_TOO_LARGE_ERROR;
    }
    return leader_log(leader)->entry_bytes + bytes > LOG_ENTRY_BYTES_MAX ? LOG_FULL_ERROR : NULL;
}

bool leader_keeps_replies(const struct shard *shard, const struct leader *leader) {
    return leader_log(leader)->receipts.bytes < RECEIPT_BYTES_PER_LOG &&
           shard->acceptors->memory.receipt_bytes < shard->load.budget.receipt_bytes;
}

static uint64_t add_change(struct shard *shard, struct leader *leader, struct view change, bool is_unsynced) {
    struct acceptor *acceptor = leader->acceptor;
    const uint64_t before = acceptor->log.head.index;
    const size_t offset = buffer_size(&leader->changes);
    ENSURE(leader->role == LEADER_SERVES && term_compare(&acceptor->promise, &leader->term) == 0);
    begin_waiting(shard, leader);
    const bool is_valid = acceptor_apply(shard, acceptor, change);
    ENSURE(is_valid);
    write_sized(&leader->changes, change);
    log_store_add_changes(shard, acceptor, before,
                          view_slice(buffer_view(&leader->changes), offset, buffer_size(&leader->changes) - offset),
                          is_unsynced);
    leader->synced_index = is_unsynced ? leader->synced_index : before + 1;
    if (acceptor->log.entry_bytes > HURRIED_BYTES) {
        leader->hurried_index = before + 1;
    }
    return before + 1;
}

uint64_t leader_append_encoded(struct shard *shard, struct leader *leader, struct view change, bool is_unsynced) {
    list_remove_if_linked(&leader->deferred);
    log_store_ask_for_flush(shard);
    return add_change(shard, leader, change, is_unsynced);
}

static struct view encode(struct shard *shard, const struct log_change *change) {
    struct buffer *encoded = &shard->leaders->change;
    buffer_clear(encoded);
    log_change_write(encoded, change);
    return buffer_view(encoded);
}

uint64_t leader_append(struct shard *shard, struct leader *leader, const struct log_change *change) {
    const uint64_t index = leader_append_encoded(shard, leader, encode(shard, change), false);
    leader->time_index = change->kind == LOG_TIME ? index : leader->time_index;
    return index;
}

void leader_append_commit(struct shard *shard, struct leader *leader, const struct log_entry *prepared) {
    struct leaders *leaders = shard->leaders;
    const struct log_change commit = {.kind = LOG_COMMIT, .id = prepared->change.id};
    const bool follows_awaited_change = buffer_size(&leader->changes) > 0 && !list_node_linked(&leader->deferred);
    (void)add_change(shard, leader, encode(shard, &commit), prepared->is_unsynced);
    merging_continue_later(shard, leader->acceptor);
    if (follows_awaited_change) {
        log_store_ask_for_flush(shard);
        return;
    }
    if (!list_node_linked(&leader->deferred)) {
        list_push_back(&leaders->deferred, &leader->deferred);
    }
    if (!timer_is_scheduled(&leaders->deferral.timer)) {
        timers_schedule(&shard->timers, &leaders->deferral.timer, instant_after_ms(shard_now(shard), DEFERRAL_MS));
    }
}

void leaders_release_deferred(struct shard *shard) {
    timers_cancel(&shard->timers, &shard->leaders->deferral.timer);
    LIST_DRAIN (struct leader, leader, deferred, &shard->leaders->deferred) {
        term_schedule(shard, leader);
        log_store_ask_for_flush(shard);
    }
}

/* The leader's next step calls a waiter whose index is committed already. */
void leader_await_commit(struct shard *shard, struct leader *leader, struct waiter *waiter) {
    ENSURE(leader->role == LEADER_SERVES && !list_node_linked(&waiter->link));
    waiter->index = leader_log(leader)->head.index;
    waiter->probe = 0;
    list_push_back(&leader->awaiting_commit, &waiter->link);
    term_schedule(shard, leader);
}

void leader_await_confirmation(struct shard *shard, struct leader *leader, struct waiter *waiter) {
    ENSURE(leader->role == LEADER_SERVES);
    begin_waiting(shard, leader);
    leader->news |= NEWS_QUESTION;
    leader->wanted_probe = leader->probe + 1;
    if (waiter != NULL) {
        waiter->index = leader->time_index;
        waiter->probe = leader->wanted_probe;
        list_push_back(&leader->awaiting_confirmation, &waiter->link);
    }
}

bool leader_can_be_confirmed_by(const struct shard *shard, const struct leader *leader, struct member_index member) {
    const struct voters *voters = &leader->voters;
    uint32_t place;
    ENSURE(leader->role == LEADER_SERVES);
    return voters->ring == shard->ring && leader->time_index <= leader->commit && voters->others == 0 &&
           voters_find(voters, member, &place) && acceptor_is_in_sync(shard, leader->partition) &&
           voters_have_majority(voters, voter_bit(place) | voter_bit(voters->own_place), 0);
}

void leader_hurry(struct shard *shard, struct leader *leader) {
    ENSURE(leader->role == LEADER_SERVES);
    leader->hurried_index = leader_log(leader)->head.index;
    leader->news |= NEWS_FOR_ALL;
    term_schedule(shard, leader);
}

/* ---- the term's beginning ---- */

void leader_open(struct shard *shard, struct leader *leader, const struct log_head *head) {
    struct acceptor *acceptor = leader->acceptor;
    struct log_image image;
    const bool is_valid = log_image_decode(acceptor_image(shard, acceptor), &image);
    ENSURE(is_valid && log_head_is_later(head, &image.head) && head->index == image.head.index + 1);
    term_set_role(shard, leader, LEADER_OPENS);
    acceptor->has_followed = true;
    image.head = *head;
    acceptor_replace_log(shard, acceptor, &image);
    buffer_release_if_large(&shard->acceptors->image);
    log_store_add_whole(shard, acceptor);
    acceptor_mark_unreported(shard, acceptor);
    voters_release(&leader->voters);
    leader->sent_index = leader->synced_index = head->index;
    leader->commit = leader->announced = leader->time_index = leader->hurried_index = 0;
    leader->confirmed = leader->wanted_probe = leader->probe;
    leader->news = NEWS_FOR_ALL;
    leader_adopt_ring(shard, leader);
    note_progress(shard, leader);
    mark_busy(shard, leader);
    term_schedule(shard, leader);
}

/* What a voter has stored counts in whichever placement it is. A move waits for no acknowledgement, because nothing is
 * committed or retired under the earlier ring from now on. */
void leader_adopt_ring(struct shard *shard, struct leader *leader) {
    struct voters before = leader->voters;
    struct voter_progress known[HOLDERS_MOST];
    const uint32_t was_out_of_sync = leader->out_of_sync;
    ENSURE(leader->role >= LEADER_OPENS && leader->role <= LEADER_SERVES);
    memcpy(known, leader->progress, sizeof(known));
    voters_init(&leader->voters, shard, leader->partition);
    leader->out_of_sync = leader->abstaining = 0;
    leader->equal_roots = 0;
    leader->adopted_probe = leader->probe;
    for (uint32_t place = 0; place < leader->voters.count; place++) {
        uint32_t earlier;
        const bool is_known = voters_find(&before, leader->voters.members[place], &earlier);
        leader->progress[place] = is_known ? known[earlier] : (struct voter_progress){.needs_whole_log = true};
        leader->out_of_sync |= is_known && (was_out_of_sync & voter_bit(earlier)) != 0 ? voter_bit(place) : 0;
    }
    voters_release(&before);
}

static void serve_if_recovered(struct shard *shard, struct leader *leader) {
    if (leader->role == LEADER_RECOVERS && merging_position(leader->acceptor) == leader->commit) {
        ENSURE(leader->commit == leader_log(leader)->head.index);
        shard->leaders->host->begin_term(shard, leader);
        term_set_role(shard, leader, LEADER_SERVES);
        waiters_wake(shard, &leader->awaiting_term, true);
    }
}

/* ---- positions ---- */

enum position { POSITION_WRITTEN, POSITION_DURABLE, POSITION_MERGED, POSITION_CONFIRMED };

static uint64_t position_of(const struct leader *leader, uint32_t place, enum position position) {
    const struct voter_progress *progress = &leader->progress[place];
    if (position == POSITION_CONFIRMED) {
        return place == leader->voters.own_place ? leader->probe : progress->confirmed;
    }
    if (position == POSITION_WRITTEN) {
        return max_u64(progress->written, progress->durable);
    }
    return position == POSITION_DURABLE ? progress->durable : progress->merged;
}

/* The greatest position that a majority has reached, and at least `known`. A store has a merged write whether or not
 * its replica is in sync. */
static uint64_t agreed(const struct leader *leader, enum position position, uint64_t known) {
    const uint32_t out_of_sync = position == POSITION_MERGED ? 0 : leader->out_of_sync;
    for (uint32_t candidate = 0; candidate < leader->voters.count; candidate++) {
        const uint64_t value = position_of(leader, candidate, position);
        uint32_t reached = 0;
        for (uint32_t place = 0; value > known && place < leader->voters.count; place++) {
            reached |= position_of(leader, place, position) >= value ? voter_bit(place) : 0;
        }
        known = reached != 0 && voters_have_majority(&leader->voters, reached, out_of_sync) ? value : known;
    }
    return known;
}

static void advance_commit(struct shard *shard, struct leader *leader) {
    uint64_t commit = agreed(leader, POSITION_DURABLE, leader->commit);
    if (commit >= leader->synced_index && commit < leader_log(leader)->head.index) {
        commit = agreed(leader, POSITION_WRITTEN, commit);
    }
    if (commit == leader->commit) {
        return;
    }
    ENSURE(commit <= leader->sent_index || leader->voters.count == 1);
    leader->commit = leader->acceptor->commit = commit;
    note_progress(shard, leader);
    shard_trace_peer(shard, TRACE_AGREED, shard->self, NULL);
    if (leader->role == LEADER_OPENS) {
        term_set_role(shard, leader, LEADER_RECOVERS);
        shard->leaders->elections++;
    }
    merging_advance(shard, leader->acceptor);
}

static void advance_retired(struct shard *shard, struct leader *leader) {
    struct acceptor *acceptor = leader->acceptor;
    const struct list *entries = &acceptor->log.entries;
    if (list_empty(entries)) {
        return;
    }
    const bool is_hurried = sections_are_hurried(leader);
    const uint64_t merged = merging_position(acceptor);
    if (merged > leader->announced && CONTAINER_OF(entries->head.next, struct log_entry, link)->index <= merged &&
        CONTAINER_OF(entries->head.previous, struct log_entry, link)->index > leader->announced) {
        leader->news |= NEWS_COMMITTED;
        term_schedule(shard, leader);
    }
    acceptor->retired = max_u64(acceptor->retired, min_u64(agreed(leader, POSITION_MERGED, acceptor->retired), merged));
    if (merging_drop_retired(shard, acceptor)) {
        leader->news |= NEWS_RETIRED | (is_hurried ? NEWS_FOR_ALL : 0);
        mark_retiring(shard, leader);
    }
    if (is_hurried && leader->news != 0) {
        term_schedule(shard, leader);
    }
    if (is_hurried && list_node_linked(&acceptor->unreported)) {
        acceptor_mark_unreported(shard, acceptor);
        log_store_ask_for_sync(shard);
    }
}

/* A waiter that is called may add others, or end the term. */
static void call_reached(struct shard *shard, struct leader *leader, struct list *waiters) {
    struct waiter *waiter;
    while ((waiter = ITEM_OF(list_first(waiters), struct waiter, link)) != NULL && waiter->index <= leader->commit &&
           waiter->probe <= leader->confirmed) {
        list_remove(&waiter->link);
        waiter->wake(shard, waiter, true);
    }
}

void leader_advance(struct shard *shard, struct leader *leader) {
    ENSURE(leader_owns_log(leader) && term_compare(&leader_log(leader)->head.term, &leader->term) == 0);
    if (leader->confirmed < leader->wanted_probe) {
        const uint64_t confirmed = agreed(leader, POSITION_CONFIRMED, leader->confirmed);
        if (confirmed > leader->confirmed && leader->commit == leader_log(leader)->head.index) {
            note_progress(shard, leader);
        }
        leader->confirmed = confirmed;
    }
    advance_commit(shard, leader);
    serve_if_recovered(shard, leader);
    call_reached(shard, leader, &leader->awaiting_commit);
    call_reached(shard, leader, &leader->awaiting_confirmation);
    if (leader_owns_log(leader)) {
        advance_retired(shard, leader);
    }
    if (leader_owns_log(leader) && list_node_linked(&leader->busy) && !leader_awaits_majority(leader)) {
        end_waiting(shard, leader);
    }
    if (leader->role == LEADER_RESIGNS && !term_has_unfinished_writes(leader)) {
        term_end(shard, leader);
    }
}

void leader_run(struct shard *shard, struct leader *leader) {
    sections_send(shard, leader);
    leader_advance(shard, leader);
}

/* ---- answers ---- */

/* A voter that has refused before the present wait began may count again by now. */
static bool can_reach_majority(const struct shard *shard, const struct leader *leader) {
    uint32_t refusing = 0;
    for (uint32_t place = 0; place < leader->voters.count; place++) {
        refusing |= leader->progress[place].refused > leader->moved_probe ? voter_bit(place) : 0;
    }
    const uint32_t answering = voters_that_answer(&leader->voters, shard, leader->partition);
    return voters_have_majority(&leader->voters, answering & ~(refusing & leader->abstaining), refusing);
}

/* A write of an earlier term is in the inherited log, or was in a majority's stores before this term opened. So the
 * leader has all of them once it has had the same Merkle root as enough replicas, each at some time since then. */
static void take_root(struct shard *shard, struct leader *leader, uint32_t place, const struct ack_section *ack) {
    if (leader->is_current || ack->root == ROOT_NOT_COMPARED || !ack->is_in_sync ||
        ack->probe <= leader->adopted_probe) {
        return;
    }
    if (ack->root == ROOT_DIFFERS) {
        term_compare_stores(shard, leader);
        return;
    }
    const struct voters readers = {.readers = leader->voters.readers};
    leader->equal_roots |= voter_bit(place);
    term_set_current(shard, leader,
                     voters_have_majority(&readers, leader->equal_roots | voter_bit(leader->voters.own_place), 0));
}

static void take_positions(struct shard *shard, struct leader *leader, uint32_t place, const struct ack_section *ack) {
    struct voter_progress *progress = &leader->progress[place];
    progress->confirmed = max_u64(progress->confirmed, ack->probe);
    if (leader->role != LEADER_OPENS || ack->durable == leader->sent_index) {
        progress->durable = max_u64(progress->durable, ack->durable);
    }
    progress->written = max_u64(progress->written, ack->written);
    progress->merged = max_u64(progress->merged, ack->merged);
    leader->abstaining &= ~voter_bit(place);
    if (!ack->is_in_sync) {
        leader->out_of_sync |= voter_bit(place);
        progress->refused = max_u64(progress->refused, ack->probe);
    } else if (ack->probe > progress->refused || place == leader->voters.own_place) {
        leader->out_of_sync &= ~voter_bit(place);
    }
    if (progress->timed_probe != 0 && ack->probe >= progress->timed_probe) {
        peer_observe_latency(peer_of(shard, leader->voters.members[place]),
                             shard_now(shard).ns - progress->timed_at.ns);
        progress->timed_probe = 0;
    }
    take_root(shard, leader, place, ack);
}

/* Several sections may have met the same gap, and the whole log follows only the first of them. */
static void take_gap(struct shard *shard, struct leader *leader, struct voter_progress *progress, uint64_t probe) {
    if (probe >= progress->whole_probe) {
        progress->needs_whole_log = true;
        progress->durable = progress->written = progress->merged = 0;
        leader->news |= NEWS_COMMITTED;
        term_schedule(shard, leader);
    }
}

/* A replica with a greater promise takes no log of this term, so its entries would hold back their epoch for ever. */
static void take_refusal(struct shard *shard, struct leader *leader, uint32_t place, const struct ack_section *ack) {
    struct voter_progress *progress = &leader->progress[place];
    progress->refused = max_u64(progress->refused, ack->probe);
    progress->needs_whole_log = true;
    progress->rests_until = instant_after_ms(shard_now(shard), RETRY_MS);
    leader->abstaining |= voter_bit(place);
    if (ack->kind == ACK_OUTDATED) {
        leader->greatest_counter = max_u64(leader->greatest_counter, min_u64(ack->promise, LOG_COUNTER_MAX));
        term_resign(shard, leader);
    }
}

void leader_take_ack(struct shard *shard, struct member_index from, const struct ack_section *ack) {
    struct leader *leader = leader_find(shard, ack->partition);
    uint32_t place;
    if (!leader_owns_log(leader) || ack->term != leader->term.counter || !voters_find(&leader->voters, from, &place) ||
        ack->probe > leader->probe || ack->merged > leader->commit ||
        max_u64(ack->durable, ack->written) >
            (place == leader->voters.own_place ? leader_log(leader)->head.index : leader->sent_index)) {
        return;
    }
    if (ack->kind == ACK_OUTDATED || ack->kind == ACK_ABSTAINS) {
        take_refusal(shard, leader, place, ack);
    } else {
        take_positions(shard, leader, place, ack);
    }
    if (ack->kind == ACK_GAP) {
        take_gap(shard, leader, &leader->progress[place], ack->probe);
    }
    const uint64_t commit = leader->commit;
    if (leader_owns_log(leader)) {
        leader_advance(shard, leader);
    }
    if (leader->commit > commit) {
        shard->leaders->committed_at[from.value] = shard_now(shard);
    }
    const bool counts = ack->kind <= ACK_GAP && ack->is_in_sync;
    if (!counts && leader_owns_log(leader) && leader_awaits_majority(leader) && !can_reach_majority(shard, leader)) {
        term_end_without_majority(shard, leader);
    }
}

void leaders_on_ack(struct shard *shard, const struct source *source, struct view body) {
    struct reader sections = reader_of(body);
    if (source->lane == NULL || read_u64(&sections) != shard->options.run) {
        return;
    }
    progress_peer_moved(shard, source->lane->peer);
    struct ack_section run[LOOKAHEAD_SECTIONS];
    for (size_t count; (count = lookahead_read_acks(shard, &sections, run)) > 0;) {
        for (size_t i = 0; i < count; i++) {
            leader_take_ack(shard, source->lane->peer->member, &run[i]);
        }
    }
}

/* ---- the timer ---- */

static void ask_all_again(struct shard *shard, struct leader *leader, uint64_t pause_ms) {
    leader->retries_at = instant_after_ms(shard_now(shard), pause_ms);
    leader->news |= NEWS_QUESTION | NEWS_FOR_ALL;
    term_schedule(shard, leader);
}

static void check_progress(struct shard *shard, struct leader *leader) {
    const uint64_t limit_ms = (uint64_t)TERM_PATIENCE_DEADLINES * shard->options.deadline_ms +
                              progress_pace_ms(leader_log(leader)->entry_bytes);
    if (!leader_awaits_majority(leader)) {
        end_waiting(shard, leader);
    } else if (!can_reach_majority(shard, leader)) {
        term_end_without_majority(shard, leader);
    } else if (shard_has_elapsed(shard, leader->moved_at, limit_ms)) {
        term_end(shard, leader);
    } else if (shard_now(shard).ns >= leader->retries_at.ns) {
        ask_all_again(shard, leader, RETRY_MS);
    }
}

static void check_retirement(struct shard *shard, struct leader *leader) {
    if (leader->role == LEADER_RESIGNS && shard_has_elapsed(shard, leader->moved_at, LAST_MERGES_MS)) {
        term_end(shard, leader);
    } else if ((leader->news & NEWS_RETIRED) != 0) {
        if (shard_has_elapsed(shard, leader->sent_at, RETIRED_NEWS_MS)) {
            leader->news |= NEWS_COMMITTED;
            term_schedule(shard, leader);
        }
    } else if (list_empty(&leader_log(leader)->entries)) {
        list_remove(&leader->retiring);
    } else if (shard_now(shard).ns >= leader->retries_at.ns &&
               shard_has_elapsed(shard, leader->moved_at, RETIRE_RETRY_MS)) {
        ask_all_again(shard, leader, RETIRE_RETRY_MS);
    }
}

void leaders_check_retirement(struct shard *shard) {
    LIST_FOR_EACH_SAFE (struct leader, leader, retiring, &shard->leaders->retiring) {
        if (leader_owns_log(leader) && !leader_awaits_majority(leader)) {
            check_retirement(shard, leader);
        }
    }
}

void leaders_check_progress(struct shard *shard, struct alarm *alarm) {
    LIST_FOR_EACH_SAFE (struct leader, leader, busy, &shard->leaders->busy) {
        if (leader_owns_log(leader)) {
            check_progress(shard, leader);
        }
    }
    if (!list_empty(&shard->leaders->busy)) {
        timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), CHECK_MS));
    }
}
