#include "handover/handover.h"

#include "base/numbers.h"
#include "handover/claims.h"
#include "handover/lock_breaks.h"
#include "handover/router_choice.h"
#include "links/lane.h"
#include "queues/item_leases.h"
#include "queues/waits.h"

enum {
    PAUSE_MS = SILENCE_MS / 2,
    REQUESTS_PER_MS = 2048, /* a survey visits every request, so surveys are rarer when there are many */
};

/* ---- scheduling ---- */

static bool needs_survey(const struct claim *claim) {
    return claim != NULL && claim->may_be_busy && !claim_state_serves(claim->state);
}

static void on_claim_alarm(struct shard *shard, struct alarm *alarm) {
    struct claim *claim = CONTAINER_OF(alarm, struct claim, alarm);
    if (!list_node_linked(&claim->due)) {
        list_push_back(&shard->handovers->due, &claim->due);
        timers_schedule(&shard->timers, &shard->handovers->alarm.timer, shard_now(shard));
    }
}

static void schedule(struct shard *shard, struct claim *claim, struct instant due) {
    if (due.ns <= shard_now(shard).ns) {
        on_claim_alarm(shard, &claim->alarm);
    } else if (!timer_is_scheduled(&claim->alarm.timer) || claim->alarm.timer.due.ns > due.ns) {
        timers_schedule(&shard->timers, &claim->alarm.timer, due);
    }
}

static void schedule_next(struct shard *shard, struct claim *claim) {
    struct instant due = claim_next_report(claim);
    if (needs_survey(claim) || !list_empty(&claim->queue)) {
        const uint64_t period_ns = (1 + shard->load.requests / REQUESTS_PER_MS) * NS_PER_MS;
        due.ns = min_u64(due.ns, (shard_now(shard).ns / period_ns + 1) * period_ns); /* together with other claims */
    }
    if (due.ns != UINT64_MAX) {
        schedule(shard, claim, due);
    }
}

static bool is_alone(const struct shard *shard, const struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        if (peer_still_answers(shard, rival->member, claim->partition)) {
            return false;
        }
    }
    return claim->rival_count > 0;
}

/* The preferred replica does not wait for a write before it claims, so that the write need not wait for the claim. */
static void review(struct shard *shard, struct claim *claim) {
    shard->handovers->must_wake |= claim->must_wake;
    claim_update(shard, claim);
    if (claim->state == CLAIM_NONE && ring_is_owner(shard->ring, claim->partition, shard->self) &&
        router_is_first(shard, claim->partition) && claim_knows_rivals(shard, claim) && !is_alone(shard, claim)) {
        claim_ask(shard, claim);
        claim_update(shard, claim);
    }
    if (list_empty(&claim->queue)) {
        schedule_next(shard, claim);
    } else {
        schedule(shard, claim, shard_now(shard));
    }
}

void handover_request(struct shard *shard, struct claim *claim, bool writes) {
    if (writes && shard_now(shard).ns >= claim->rests_until.ns) {
        claim_ask(shard, claim);
    }
    claim_update(shard, claim);
    schedule_next(shard, claim);
}

/* ---- busy keys ---- */

static bool is_surveyed(const struct claim *claim) {
    return needs_survey(claim) && list_node_linked(&claim->due);
}

void handover_note_busy(struct shard *shard, struct partition partition, struct view key) {
    struct claim *claim = claim_of(shard, partition);
    if (!is_surveyed(claim)) {
        return;
    }
    if (claim->found_keys == NULL) {
        claim->found_keys = ARENA_ZEROED(&shard->scratch, uint8_t, BUSY_KEYS_BYTES);
    }
    busy_keys_add(claim->found_keys, key);
}

static struct view found_keys(const struct claim *claim) {
    return view_of(claim->found_keys, claim->found_keys != NULL ? BUSY_KEYS_BYTES : 0);
}

/* The write that ends an item's lease goes to the new coordinator, so waiting for it would deadlock. The lease moves
 * there instead, once no write here can end it. Its key is busy until then. */
static bool pass_lease(struct shard *shard, const struct message_item_lease *lease) {
    const struct partition partition = ring_partition_of_key(shard->ring, lease->key);
    const struct claim *claim = claim_of(shard, partition);
    if (!is_surveyed(claim) || busy_keys_have(found_keys(claim), lease->key)) {
        return false;
    }
    RIVALS_FOR_EACH (rival, claim) {
        const bool is_successor = claim->state == CLAIM_NONE && claim_state_serves(rival->state);
        struct buffer *output = is_successor ? lane_output(shard, rival->member, partition, 0) : NULL;
        if (output != NULL) {
            message_encode_item_lease(output, lease);
            return true;
        }
    }
    handover_note_busy(shard, partition, lease->key);
    return false;
}

static void survey(struct shard *shard) {
    bool is_needed = false;
    LIST_FOR_EACH (const struct claim, claim, due, &shard->handovers->due) {
        is_needed = is_needed || needs_survey(claim);
    }
    if (!is_needed) {
        return;
    }
    shard->up.survey_writes(shard);
    item_leases_pass_on(shard, pass_lease);
    LIST_FOR_EACH (struct claim, claim, due, &shard->handovers->due) {
        if (needs_survey(claim)) {
            claim_set_busy_keys(shard, claim, found_keys(claim));
        }
        claim->found_keys = NULL;
    }
}

/* Requests begin before the reports leave, because a rival may claim the partition as soon as this node serves. */
static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct list *due = &shard->handovers->due;
    struct list done;
    handovers_note_pause(shard);
    LIST_FOR_EACH (struct claim, claim, due, due) {
        claim_update(shard, claim);
        if (!list_empty(&claim->queue)) {
            shard->up.admit(shard, claim);
            claim_update(shard, claim);
        }
    }
    survey(shard);
    timers_cancel(&shard->timers, &alarm->timer);
    list_init(&done);
    list_append(&done, due);
    LIST_DRAIN (struct claim, claim, due, &done) {
        claim_send(shard, claim);
        schedule_next(shard, claim);
    }
}

/* ---- events ---- */

static void for_each_claim(struct shard *shard, void (*visit)(struct shard *shard, struct claim *claim)) {
    const uint32_t count = ring_partition_count(shard->ring);
    for (uint32_t i = 0; i < count; i++) {
        if (shard->handovers->claims[i] != NULL) {
            visit(shard, shard->handovers->claims[i]);
        }
    }
}

void handovers_review(struct shard *shard) {
    for_each_claim(shard, review);
}

void handovers_follow_ring(struct shard *shard) {
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        if (claim_of(shard, partition) == NULL && shard_of_partition(shard, partition) == shard->options.shard_index &&
            ring_is_holder(shard->ring, partition, shard->self)) {
            struct claim *claim = ARENA_ZEROED(&shard->permanent, struct claim, 1);
            claim->partition = partition;
            claim->alarm.ring = on_claim_alarm;
            list_init(&claim->queue);
            shard->handovers->claims[partition.value] = claim;
        }
    }
    for_each_claim(shard, claim_follow_ring);
    for_each_claim(shard, review);
}

void handovers_init(struct shard *shard) {
    struct handovers *handovers = shard->handovers;
    const uint32_t partitions = ring_partition_count(shard->ring);
    handovers->claims = ARENA_ZEROED(&shard->permanent, struct claim *, partitions);
    handovers->last_of_partition = ARENA_ZEROED(&shard->permanent, uint64_t, partitions);
    handovers->last_of_member = ARENA_ZEROED(&shard->permanent, uint64_t, shard_member_capacity(shard));
    handovers->alarm.ring = on_alarm;
    handovers->next_number = 1;
    handovers->paused_after.ns = UINT64_MAX;
    list_init(&handovers->due);
    handovers_follow_ring(shard);
    handovers_return(shard);
}

void handovers_return(struct shard *shard) {
    for_each_claim(shard, claim_return);
    for_each_claim(shard, review);
}

void handovers_peer_lost(struct shard *shard, struct member_index member) {
    lock_breaks_add_holder(shard, member);
    handovers_review(shard);
}

void handovers_note_pause(struct shard *shard) {
    if (handovers_were_paused(shard)) {
        shard->handovers->paused_after = instant_after_ms(shard_now(shard), PAUSE_MS);
        lock_breaks_add_pause(shard);
        for_each_claim(shard, claim_resume);
        for_each_claim(shard, review);
    }
}

static bool must_wake(const struct shard *shard, struct partition partition, const void *unused) {
    (void)unused;
    return claim_of(shard, partition) != NULL && claim_of(shard, partition)->must_wake;
}

static void note_woken(struct shard *shard, struct claim *claim) {
    (void)shard;
    claim->must_wake = false;
}

void handovers_tick(struct shard *shard) {
    struct handovers *handovers = shard->handovers;
    if (handovers->paused_after.ns == UINT64_MAX) {
        for_each_claim(shard, claim_return); /* a shard can exist long before it runs */
    }
    handovers_note_pause(shard);
    handovers->paused_after = instant_after_ms(shard_now(shard), PAUSE_MS);
    handovers_review(shard);
    /* A woken client writes, which can start another handover. Waking only at ticks keeps that from becoming a loop. */
    if (handovers->must_wake) {
        handovers->must_wake = false;
        waits_wake_partitions(shard, must_wake, NULL);
        for_each_claim(shard, note_woken);
    }
}

static struct claim *find_claim(const struct shard *shard, struct partition partition) {
    return partition.value < ring_partition_count(shard->ring) ? claim_of(shard, partition) : NULL;
}

void handovers_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct claim_report report;
    struct message_item_lease lease;
    struct claim *claim = NULL;
    if (source->lane == NULL) {
        return;
    }
    handovers_note_pause(shard);
    if (kind == MESSAGE_CLAIM && message_decode_claim(body, &report)) {
        claim = find_claim(shard, report.partition);
        if (claim != NULL) {
            claim_receive(shard, claim, source->lane->peer->member, &report);
        }
    } else if (kind == MESSAGE_ITEM_LEASE && message_decode_item_lease(body, &lease)) {
        claim = claim_of(shard, ring_partition_of_key(shard->ring, lease.key));
        if (claim != NULL) {
            item_leases_take_over(shard, &lease);
            claim->may_be_busy = true;
        }
    }
    if (claim != NULL) {
        review(shard, claim);
    }
}

/* ---- questions ---- */

bool handover_is_final(const struct shard *shard, struct partition partition) {
    const struct claim *claim = claim_of(shard, partition);
    return needs_survey(claim) && claim->state == CLAIM_NONE && !router_is_first(shard, partition);
}

bool handovers_are_unfinished(const struct shard *shard) {
    for (uint32_t i = 0; shard->item_leases->granted.size > 0 && i < ring_partition_count(shard->ring); i++) {
        const struct claim *claim = shard->handovers->claims[i];
        if (claim == NULL || !claim->may_be_busy) {
            continue;
        }
        RIVALS_FOR_EACH (rival, claim) {
            if (peer_is_reachable(shard, rival->member, claim->partition)) {
                return true;
            }
        }
    }
    return false;
}
