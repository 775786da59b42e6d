#include "expiry/expiry_announcer.h"

#include "base/heap.h"
#include "base/mutant.h"
#include "coordinator/locks/key_lock.h"
#include "routing/read_batch.h"
#include "routing/router.h"
#include "links/notifications.h"
#include "expiry/expiry_queue.h"

enum {
    CHECKS_MAX = 256,
    CHECKED_BYTES_MAX = 8 * 1024 * 1024,
    DISCARDS_PER_TICK = 16384,
    SHARE_TICKS = 10, /* every replica repeats a partition's progress once in this many */
    TAKEOVER_MS = (SHARE_TICKS + 2) * HEARTBEAT_MS,
    SETTLING_MS = 4000,        /* after a restart, links come up one by one, and timestamps run ahead of the clock */
    TRANSACTION_WAIT_MS = 500, /* after an expiry, for a transaction that has locked the key and may be renewing it */
    GIVE_UP_MS = 60000,        /* after an expiry, on a key that cannot be read; it would hold up its partition */
};

struct check {
    struct expiry_entry *entry; /* NULL once a write has settled it */
    uint64_t token;             /* 0: the slot is free */
    uint32_t bytes;
    struct partition partition;
};

struct partition_progress {
    uint64_t position; /* 0: unknown */
    bool has_news;     /* a key has been checked since the other replicas were last told */
    bool was_alone;    /* it has other replicas, and none was reachable at the last tick */
};

struct expiry_announcer {
    struct alarm alarm;
    struct instant last_tick;
    uint32_t ticks;
    uint32_t reachable_members; /* at the last tick */
    uint32_t next_partition;
    uint32_t check_count;
    size_t checked_bytes;
    struct check checks[CHECKS_MAX];
    struct partition_progress partitions[];
};

static parked_handler on_loaded;
static scan_handler on_scanned;
static void on_answer(struct shard *shard, uint64_t token, const struct result *result);

static const struct requester requester = {.answer = on_answer, .traits = REQUESTER_BATCHES_READS};

static struct expiry_partition *state_of(const struct shard *shard, struct partition partition) {
    return &shard->expiry_queue->partitions[partition.value];
}

static bool is_announcing(const struct shard *shard, struct partition partition) {
    return state_of(shard, partition)->is_announcer &&
           state_of(shard, partition)->paused_until.ns <= shard_now(shard).ns;
}

static void wake(struct shard *shard) {
    timers_schedule(&shard->timers, &shard->expiry_announcer->alarm.timer, instant_after_ns(shard_now(shard), 1));
}

static void pause_for(struct shard *shard, struct partition partition, uint32_t ms) {
    struct instant *until = &state_of(shard, partition)->paused_until;
    const struct instant end = instant_after_ms(shard_now(shard), ms);
    *until = end.ns > until->ns ? end : *until;
}

/* Another replica may have been the announcer until now. */
static void lose_touch(struct shard *shard, struct partition partition) {
    state_of(shard, partition)->in_touch.ms = shard_wall(shard).ms + SETTLING_MS;
    pause_for(shard, partition, TAKEOVER_MS);
}

/* ---- progress ---- */

static void update_progress(struct shard *shard, struct partition partition) {
    struct expiry_announcer *announcer = shard->expiry_announcer;
    uint64_t *position = &announcer->partitions[partition.value].position;
    uint64_t reached = state_of(shard, partition)->taken;
    struct instant first;
    if (timers_next(&state_of(shard, partition)->entries, &first) && first.ns <= reached) {
        reached = first.ns - 1;
    }
    for (size_t i = 0; announcer->check_count > 0 && i < CHECKS_MAX; i++) {
        const struct expiry_entry *entry = announcer->checks[i].entry;
        if (entry != NULL && entry->partition.value == partition.value && entry->earliest.due.ns <= reached) {
            reached = entry->earliest.due.ns - 1;
        }
    }
    *position = reached > *position ? reached : *position;
}

static void share_progress(struct shard *shard, struct partition partition) {
    struct partition_progress *progress = &shard->expiry_announcer->partitions[partition.value];
    const struct region_replicas replicas = ring_region_replicas(shard->ring, ring_home(shard->ring), partition);
    if (is_announcing(shard, partition)) {
        update_progress(shard, partition);
    }
    progress->has_news = false;
    for (uint32_t i = 0; i < replicas.count && progress->position != 0; i++) {
        const struct member_index member = replicas.members[i];
        bool is_told = !member_index_equal(member, shard->self);
        struct buffer *output = is_told ? lane_output_later(shard, member, partition, 0) : NULL;
        if (output != NULL) {
            message_encode_expiry_progress(output, &(struct message_expiry_progress){partition, progress->position});
        }
    }
}

/* For when `taken` moves back. Entries that were overdue may then lie beyond the queue's limit, where they would never
 * be taken and could block every refill. */
static void rewind_queue(struct shard *shard, struct partition partition) {
    (void)expiry_queue_discard(shard, partition, UINT64_MAX, SIZE_MAX);
    expiry_queue_rescan(shard, partition);
}

static bool is_far_ahead(const struct shard *shard, uint64_t position) {
    return expiry_position_ms(position) > shard_wall(shard).ms + CLOCK_SKEW_LIMIT_MS;
}

void expiry_announcer_on_progress(struct shard *shard, const struct source *source, struct view body) {
    (void)source;
    struct message_expiry_progress message;
    if (shard->expiry_announcer == NULL || !message_decode_expiry_progress(body, &message) ||
        message.partition.value >= ring_partition_count(shard->ring) || expiry_position_ms(message.position) == 0 ||
        is_far_ahead(shard, message.position) || MUTANT(EXPIRY_PROGRESS_IGNORED)) {
        return;
    }
    struct partition_progress *progress = &shard->expiry_announcer->partitions[message.partition.value];
    struct expiry_partition *state = state_of(shard, message.partition);
    if (message.position <= progress->position) {
        return;
    }
    if (progress->position == 0 || message.position > state->taken) {
        if (message.position < state->taken) {
            rewind_queue(shard, message.partition); /* for what expired while this node was down */
        }
        state->taken = message.position;
    }
    progress->position = message.position;
    state->inherited = message.position;
    if (state->is_announcer) {
        (void)expiry_queue_discard(shard, message.partition, message.position, SIZE_MAX);
    }
}

/* ---- checks ---- */

static bool has_room(const struct expiry_announcer *announcer) {
    return announcer->check_count < CHECKS_MAX && announcer->checked_bytes < CHECKED_BYTES_MAX;
}

static void begin_check(struct shard *shard, size_t slot) {
    struct expiry_announcer *announcer = shard->expiry_announcer;
    struct check *check = &announcer->checks[slot];
    const struct operation read = {.kind = OPERATION_READ,

                                   .deadline_ms = shard->options.deadline_ms,
                                   .key = arena_copy(&shard->scratch, expiry_entry_key(check->entry))};
    check->token = shard->next_request++ * CHECKS_MAX + slot;
    check->bytes = check->entry->record_bytes;
    check->partition = check->entry->partition;
    announcer->check_count++;
    announcer->checked_bytes += check->bytes;
    router_route(shard, &read, &(struct origin){.kind = ORIGIN_MODULE, .requester = &requester, .token = check->token});
}

/* Returns false if more may be due. A step uses each slot once, even if its read is answered at once. */
static bool check_partition(struct shard *shard, struct partition partition, size_t *slot) {
    struct expiry_announcer *announcer = shard->expiry_announcer;
    for (; is_announcing(shard, partition); ++*slot) {
        if (*slot == CHECKS_MAX || !has_room(announcer) || load_step_is_full(shard)) {
            return false;
        }
        if (announcer->checks[*slot].token != 0) {
            continue;
        }
        if (!expiry_queue_take(shard, partition, &announcer->checks[*slot].entry)) {
            break;
        }
        begin_check(shard, *slot);
    }
    return true;
}

/* A scan waits while keys are due, or it would push the next ones out of the queue. */
static void on_alarm(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    struct expiry_announcer *announcer = shard->expiry_announcer;
    const uint32_t partitions = ring_partition_count(shard->ring);
    bool is_up_to_date = true;
    size_t slot = 0;
    read_batches_gather(shard);
    for (uint32_t step = 0; step < partitions && is_up_to_date; step++) {
        const struct partition partition = {(uint16_t)(announcer->next_partition++ % partitions)};
        const struct partition_progress *progress = &announcer->partitions[partition.value];
        if (progress->has_news || (progress->position == 0 && is_announcing(shard, partition))) {
            share_progress(shard, partition);
        }
        is_up_to_date = check_partition(shard, partition, &slot);
    }
    read_batches_start(shard);
    if (is_up_to_date) {
        expiry_queue_scan(shard, on_scanned);
    }
}

/* Returns false if the check must wait for the disk. `object` is NULL after such a wait. */
static bool end_check(struct shard *shard, struct expiry_entry *entry, enum outcome outcome,
                      const struct object *object) {
    const struct partition partition = entry->partition;
    const uint64_t at_ms = expiry_position_ms(entry->earliest.due.ns);
    const struct request *holder = key_lock_holder(shard, expiry_entry_key(entry));
    bool may_be_renewed = holder != NULL && holder->operation.kind == OPERATION_LOCK &&
                          shard_wall(shard).ms < at_ms + TRANSACTION_WAIT_MS;
    const bool is_announcer = state_of(shard, partition)->is_announcer;
    if (is_announcer && outcome == OUTCOME_DONE && !may_be_renewed) {
        const enum storage_status status = expiry_queue_confirm(shard, entry, object);
        if (status == STORAGE_FOUND || status == STORAGE_PENDING) {
            return status == STORAGE_FOUND;
        }
    }
    if (!is_announcer || (outcome != OUTCOME_BUSY && shard_wall(shard).ms > at_ms + GIVE_UP_MS)) {
        if (is_announcer) {
            notifications_report_loss(shard, SCOPE_REGION);
        }
        expiry_queue_remove(shard, entry);
        return true;
    }
    if (outcome == OUTCOME_DONE || outcome == OUTCOME_BUSY) {
        pause_for(shard, partition, HEARTBEAT_MS / 2); /* until the next tick */
    } else {
        lose_touch(shard, partition);
    }
    expiry_queue_put_back(shard, entry);
    return true;
}

/* Tree nodes stay in memory only while something is parked on their key, so a later retry could miss them again. */
static void continue_check(struct shard *shard, uint64_t token, enum outcome outcome, const struct object *object) {
    struct expiry_announcer *announcer = shard->expiry_announcer;
    struct check *check = announcer != NULL ? &announcer->checks[token % CHECKS_MAX] : NULL;
    if (check == NULL || check->token != token) {
        return;
    }
    if (check->entry != NULL && !end_check(shard, check->entry, outcome, object)) {
        replica_park(shard, expiry_entry_key(check->entry), on_loaded, token);
        return;
    }
    check->token = 0;
    announcer->partitions[check->partition.value].has_news = true;
    announcer->check_count--;
    announcer->checked_bytes -= check->bytes;
    if (announcer->check_count <= CHECKS_MAX / 2 && outcome == OUTCOME_DONE) {
        wake(shard);
    }
}

static void on_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct object object = object_empty();
    const bool is_malformed = result->outcome == OUTCOME_DONE && result->object.size > 0 &&
                              !object_decode(result->object, &shard->scratch, &object);
    continue_check(shard, token, is_malformed ? OUTCOME_REFUSED : result->outcome, &object);
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    continue_check(shard, parked->id, OUTCOME_DONE, NULL);
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    if (shard->expiry_announcer != NULL) {
        expiry_queue_on_scanned(shard, page);
        if (shard->expiry_queue->scan.state == EXPIRY_SCAN_READY) {
            expiry_queue_scan(shard, on_scanned);
        } else {
            wake(shard);
        }
    }
}

/* ---- roles ---- */

static bool should_announce(const struct shard *shard, struct partition partition) {
    return replica_role(shard, partition) == ROLE_HOLDER && lanes_is_primary(shard, partition);
}

static bool is_alone(const struct shard *shard, struct partition partition) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        if (!member_index_equal(replicas[place], shard->self) && peer_is_reachable(shard, replicas[place], partition)) {
            return false;
        }
    }
    return ring_replica_count(shard->ring) > 1;
}

/* A former announcer must have discarded its entries before it takes over again, since writes did not update them. */
static void update_role(struct shard *shard, struct partition partition, bool was_away) {
    struct partition_progress *progress = &shard->expiry_announcer->partitions[partition.value];
    struct expiry_partition *state = state_of(shard, partition);
    const bool announces = should_announce(shard, partition) && (state->is_announcer || state->entries.size == 0);
    const bool was_alone = progress->was_alone;
    progress->was_alone = announces && is_alone(shard, partition);
    if (announces && (!state->is_announcer || was_away || (was_alone && !progress->was_alone))) {
        lose_touch(shard, partition);
    }
    if (state->is_announcer && !announces) {
        share_progress(shard, partition);
        state->taken = progress->position != 0 ? progress->position : state->taken;
        state->inherited = state->taken;
        expiry_queue_rescan(shard, partition);
    }
    state->is_announcer = announces;
    if (is_far_ahead(shard, state->taken)) { /* the clock has been set back */
        state->taken = expiry_position_after(shard_wall(shard));
        state->inherited = state->taken;
        progress->position = 0;
        rewind_queue(shard, partition);
    }
}

void expiry_announcer_tick(struct shard *shard) {
    struct expiry_announcer *announcer = shard->expiry_announcer;
    if (announcer == NULL) {
        return;
    }
    const bool was_paused = shard_now(shard).ns > instant_after_ms(announcer->last_tick, SILENCE_MS).ns;
    const bool was_away = (was_paused && ring_replica_count(shard->ring) > 1) || lanes_clock_is_off(shard);
    size_t discards = DISCARDS_PER_TICK;
    announcer->last_tick = shard_now(shard);
    announcer->ticks++;
    const bool has_member_returned = lanes_reachable_members(shard) > announcer->reachable_members;
    announcer->reachable_members = lanes_reachable_members(shard);
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        update_role(shard, partition, was_away);
        if (has_member_returned) {
            state_of(shard, partition)->in_touch.ms = shard_wall(shard).ms + SETTLING_MS;
        }
        if (!state_of(shard, partition)->is_announcer) {
            discards -= expiry_queue_discard(shard, partition, UINT64_MAX, discards);
        }
        if ((partition.value + announcer->ticks) % SHARE_TICKS == 0 && replica_role(shard, partition) == ROLE_HOLDER) {
            share_progress(shard, partition);
        }
    }
    wake(shard);
}

/* ---- starting and stopping ---- */

/* When the setting is switched on, no other replica has announced anything, so there is nothing to wait for. A node
 * that has just started is alone, and waits. */
static void start(struct shard *shard) {
    const uint32_t partitions = ring_partition_count(shard->ring);
    struct expiry_announcer *announcer =
        heap_take_zeroed(sizeof(*announcer) + partitions * sizeof(*announcer->partitions));
    announcer->alarm.ring = on_alarm;
    announcer->reachable_members = lanes_reachable_members(shard);
    announcer->last_tick = shard_now(shard);
    shard->expiry_announcer = announcer;
    expiry_queue_start(shard);
    for (struct partition partition = {0}; partition.value < (uint16_t)partitions; partition.value++) {
        state_of(shard, partition)->is_announcer = should_announce(shard, partition) && !is_alone(shard, partition);
        state_of(shard, partition)->in_touch = shard_wall(shard);
    }
    wake(shard);
}

void expiry_announcer_release(struct shard *shard) {
    if (shard->expiry_announcer != NULL) {
        timers_cancel(&shard->timers, &shard->expiry_announcer->alarm.timer);
        expiry_queue_stop(shard);
        heap_give(shard->expiry_announcer);
        shard->expiry_announcer = NULL;
    }
}

void expiry_announcer_update(struct shard *shard) {
    if ((shard->notify_flags & (NOTIFY_EXPIRED | NOTIFY_HASH)) == 0) {
        expiry_announcer_release(shard);
    } else if (shard->expiry_announcer == NULL) {
        start(shard);
    }
}

static uint64_t lag_ms(const struct shard *shard) {
    uint64_t oldest_ms = shard_wall(shard).ms;
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        const uint64_t taken_ms = expiry_position_ms(state_of(shard, partition)->taken);
        oldest_ms = state_of(shard, partition)->is_announcer && taken_ms < oldest_ms ? taken_ms : oldest_ms;
    }
    return shard_wall(shard).ms - oldest_ms;
}

void expiry_announcer_figures(const struct shard *shard, const struct figure_list *list) {
    const struct expiry_queue *queue = shard->expiry_queue;
    figure_level(list, VIEW("gramme_expiry_queue_bytes"), queue != NULL ? queue->bytes : 0);
    figure_most(list, VIEW("gramme_expiry_lag_ms"), queue != NULL ? lag_ms(shard) : 0);
}
