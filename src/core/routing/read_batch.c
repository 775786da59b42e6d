#include "routing/read_batch.h"

#include "consensus/acceptor.h"
#include "consensus/lease.h"
#include "consensus/lookahead.h"
#include "consensus/open_logs.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/reads/read.h"
#include "replica/change_times.h"
#include "coordinator/router_choice.h"
#include "links/progress.h"
#include "replica/cache/cache_usage.h"
#include "replica/replica_answers.h"
#include "replica/sync/missed_writes.h"
#include "routing/router.h"
#include "wire/operations/compare_message.h"
#include "wire/operations/string_range.h"

enum { DEADLINE_DIVISOR = 4 };

/* Bit i stands for the replica at position i of a preference list. */
typedef uint8_t replica_set;
static_assert(LIMIT_REPLICAS <= 8, "a replica_set has a bit for each replica");

struct batched_read {
    struct origin origin;
    struct blob key;
    struct blob object; /* this node's copy; empty if the key is absent */
    struct digest digest;
    struct term promise; /* this replica's when the copy was loaded */
    uint32_t deadline_ms;
    uint32_t losses; /* the replica's count of losses when the copy was loaded */
    struct partition partition;
    uint32_t path;  /* its OPERATION_PATH_FLAGS */
    uint8_t needed; /* further confirmations; 0 once the read has left the batch */
    bool may_use_lease;
    bool omits_string; /* this and the range matter only for a long string, which leaves the batch */
    uint8_t range_bytes;
    uint8_t range[STRING_RANGE_BYTES];
    replica_set asked;
    replica_set hedged; /* those of `asked` that were asked later */
    replica_set confirmed;
};

struct read_batch {
    struct map_node node;
    struct list_node link;
    struct alarm alarm;
    uint64_t id;
    uint64_t ring_version;
    struct instant begun;
    struct instant hedged_at;
    struct instant ends_at;
    uint32_t count;
    uint32_t shuffle; /* random; orders the replicas that are equally fast */
    uint32_t open;    /* reads that have not left */
    struct blob memory;
    struct batched_read reads[];
};

static alarm_handler on_alarm;

void read_batches_init(struct shard *shard) {
    struct read_batches *batches = &shard->coordinator->read_batches;
    map_init(&batches->by_id, 64);
    list_init(&batches->all);
}

void read_batches_release(struct shard *shard) {
    map_release(&shard->coordinator->read_batches.by_id);
    buffer_release(&shard->coordinator->read_batches.gathered);
}

/* ---- leaving a batch ---- */

static void read_alone(struct shard *shard, struct batched_read *read, uint64_t spent_ms) {
    /* More time can only have passed if this process stalled, which does not fail an ordinary read either. */
    uint32_t max_ms = read->deadline_ms / DEADLINE_DIVISOR;
    uint32_t left_ms = read->deadline_ms - (spent_ms < max_ms ? (uint32_t)spent_ms : max_ms);
    const struct operation operation = {
        .kind = OPERATION_READ,
        .flags = read->path,
        .key = blob_view(&read->key),
        .deadline_ms = left_ms,
        .context = view_of(read->range, read->range_bytes),
        .read.omits_string = read->omits_string,
    };
    load_ended(shard, read->key.size);
    router_route_key(shard, &operation, &read->origin, read->partition, false);
    blob_give(&shard->blobs, &read->key);
    blob_give(&shard->blobs, &read->object);
}

static void hand_over(struct shard *shard, struct read_batch *batch, struct batched_read *read) {
    read->needed = 0;
    batch->open--;
    read_alone(shard, read, (shard_now(shard).ns - batch->begun.ns) / NS_PER_MS);
}

static uint64_t waited_ns(const struct shard *shard, const struct read_batch *batch, const struct batched_read *read,
                          replica_set replica) {
    return shard_now(shard).ns - ((read->hedged & replica) != 0 ? batch->hedged_at : batch->begun).ns;
}

/* For SLOWLOG. If R is above 2, every confirmation is shown as if it had arrived with the last one. */
static struct view describe_timing(struct shard *shard, const struct read_batch *batch,
                                   const struct batched_read *read) {
    const struct member_index *replicas = ring_preference(shard->ring, read->partition);
    struct quorum quorum = {.count = 1, .participants = {{.member = shard->self, .state = PARTICIPANT_ANSWERED}}};
    for (uint32_t i = 0; i < ring_replica_count(shard->ring); i++) {
        replica_set replica = (replica_set)(1U << i);
        if ((read->asked & replica) != 0) {
            quorum.participants[quorum.count++] = (struct participant){
                .member = replicas[i],
                .state = (read->confirmed & replica) != 0 ? PARTICIPANT_ANSWERED : PARTICIPANT_ASKED,
                .took_us = (uint32_t)(waited_ns(shard, batch, read, replica) / NS_PER_US),
            };
        }
    }
    return participants_describe(shard, &quorum, 0);
}

static void answer(struct shard *shard, struct batched_read *read, uint64_t took_ns, struct view timing) {
    struct coordinator *coordinator = shard->coordinator;
    struct result result = {.outcome = OUTCOME_DONE, .object = blob_view(&read->object), .detail = timing};
    result.unchanged_us = change_times_age_us(shard->change_times, blob_view(&read->key), shard_now(shard));
    if (shard->has_prefix_watchers) {
        shard->up.reading(shard, blob_view(&read->key), result.object);
    }
    coordinator->reads++;
    coordinator->read_batches.answered++;
    read_earn_hedge_credit(coordinator);
    load_measured(shard, took_ns);
    load_ended(shard, read->key.size);
    origin_answer(shard, &read->origin, &result);
    blob_give(&shard->blobs, &read->key);
    blob_give(&shard->blobs, &read->object);
}

static void end_batch(struct shard *shard, struct read_batch *batch) {
    for (uint32_t i = 0; batch->open > 0; i++) {
        if (batch->reads[i].needed > 0) {
            hand_over(shard, batch, &batch->reads[i]);
        }
    }
    struct blob memory = batch->memory;
    timers_cancel(&shard->timers, &batch->alarm.timer);
    map_remove(&shard->coordinator->read_batches.by_id, &batch->node);
    list_remove(&batch->link);
    blob_give(&shard->blobs, &memory);
}

/* ---- asking ---- */

/* Adds the fastest reachable replica that can confirm to `asked`, and returns it; or returns the empty set. Equally
 * fast replicas have one order for the whole batch, so that it needs few messages, and another in the next batch. */
static replica_set choose_replica(const struct shard *shard, const struct read_batch *batch,
                                  struct batched_read *read) {
    const struct member_index *replicas = ring_preference(shard->ring, read->partition);
    uint32_t count = ring_replica_count(shard->ring);
    uint64_t best_rank = UINT64_MAX;
    replica_set best = 0;
    for (uint32_t i = 0; i < count; i++) {
        if ((read->asked >> i & 1) != 0 || member_index_equal(replicas[i], shard->self) ||
            !open_log_pairs_with(shard, read->partition, &shard->peers[replicas[i].value])) {
            continue;
        }
        uint32_t tie_break = batch->shuffle * (replicas[i].value + 1U);
        uint64_t rank = (1 + read_latency_class(&shard->peers[replicas[i].value])) << 32 | tie_break;
        if (rank < best_rank && peer_is_reachable(shard, replicas[i], read->partition)) {
            best_rank = rank;
            best = (replica_set)(1U << i);
        }
    }
    read->asked |= best;
    return best;
}

/* A read, and the shard of a replica that is to be asked about it. */
struct question {
    uint8_t index;
    uint16_t peer_shard;
    struct member_index member;
};

struct questions {
    uint32_t count;
    struct question list[COMPARE_KEYS_MAX * LIMIT_REPLICAS];
};

static void add_questions(const struct shard *shard, const struct read_batch *batch, uint32_t index,
                          replica_set replicas, struct questions *questions) {
    struct partition partition = batch->reads[index].partition;
    for (uint32_t left = replicas; left != 0; left &= left - 1) {
        struct member_index member = ring_preference(shard->ring, partition)[__builtin_ctz(left)];
        questions->list[questions->count++] =
            (struct question){(uint8_t)index, (uint16_t)peer_shard_of(shard, member, partition), member};
    }
}

/* Sends and removes the first question, and all others for the same shard of the same member. */
static void send_first_questions(struct shard *shard, struct read_batch *batch, struct questions *questions) {
    const struct question first = questions->list[0];
    struct compared_key keys[COMPARE_KEYS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < questions->count; i++) {
        const struct question question = questions->list[i];
        const struct batched_read *read = &batch->reads[question.index];
        if (!member_index_equal(question.member, first.member) || question.peer_shard != first.peer_shard) {
            questions->list[i - count] = question;
            continue;
        }
        keys[count++] = (struct compared_key){
            .index = question.index,
            .partition = read->partition,
            .placement_mark = ring_placement_mark(shard->ring, read->partition),
            .digest = read->digest,
            .key = blob_view(&read->key),
        };
    }
    questions->count -= count;
    struct buffer *output = lane_output(shard, first.member, batch->reads[first.index].partition, 0);
    if (output != NULL) {
        message_encode_compare(output, batch->id, keys, count);
    } else {
        batch->ends_at = shard_now(shard);
    }
}

/* Returns when the answers will be overdue. */
static struct instant send_questions(struct shard *shard, struct read_batch *batch, struct questions *questions) {
    uint64_t slowest_ns = HEDGE_DELAY_MS_MIN * NS_PER_MS;
    while (questions->count > 0) {
        uint64_t latency_ns = peer_of(shard, questions->list[0].member)->latency_p95_ns;
        slowest_ns = latency_ns > slowest_ns ? latency_ns : slowest_ns;
        send_first_questions(shard, batch, questions);
    }
    return (struct instant){shard_now(shard).ns + slowest_ns};
}

/* ---- starting ---- */

/* An ordinary read also asks a fallback for each unreachable replica, because the fallback may hold a newer hint. */
static bool may_ask_fallback(const struct shard *shard, struct partition partition) {
    uint32_t count = ring_replica_count(shard->ring);
    if (ring_preference_length(shard->ring) == count) {
        return false;
    }
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    for (uint32_t i = 0; i < count; i++) {
        if (!peer_is_reachable(shard, replicas[i], partition)) {
            return true;
        }
    }
    return false;
}

static bool suits_batch(const struct shard *shard, const struct batched_read *read) {
    struct view key = blob_view(&read->key);
    return ring_is_owner(shard->ring, read->partition, shard->self) && !may_ask_fallback(shard, read->partition) &&
           replica_is_informed(shard, keyspace_of_key(shard->options.keyspaces, key), read->partition) &&
           key_lock_find(shard, key) == NULL && !load_step_is_full(shard) &&
           !open_log_may_be_ahead(shard, read->partition, ring_placement_mark(shard->ring, read->partition), key, NULL);
}

/* Only a leader can judge the expiry of a key (consensus/expiry_time.h). */
static bool may_expire(struct shard *shard, struct view bytes) {
    struct object object = {0};
    bool may = bytes.size > 0 && !object_decode(bytes, &shard->scratch, &object);
    for (uint32_t i = 0; !may && i < object.value_count; i++) {
        may = object.values[i].expiry.at.ms != 0;
    }
    return may;
}

static bool choose_quorum(const struct shard *shard, const struct read_batch *batch, struct batched_read *read) {
    for (uint32_t i = 0; i < read->needed; i++) {
        if (choose_replica(shard, batch, read) == 0) {
            return false;
        }
    }
    return true;
}

/* If the copy is on disk, the ordinary read waits for the disk read that this function has started. */
static bool load_own_copy(struct shard *shard, struct batched_read *read) {
    struct view object;
    enum storage_status status = replica_load_bytes(shard, read->partition, blob_view(&read->key), &object);
    if ((status != STORAGE_FOUND && status != STORAGE_ABSENT) || object.size > READ_BATCH_OBJECT_BYTES_MAX ||
        object_bytes_have_collection(object) || may_expire(shard, object)) {
        return false;
    }
    cache_usage_note(shard, blob_view(&read->key));
    read->object = blob_copy(&shard->blobs, object);
    return true;
}

static void prefetch_ahead(struct shard *shard, const struct batched_read *reads, size_t count, size_t index) {
    for (size_t i = index == 0 ? 0 : index + REPLICA_PREFETCHED_KEYS; i < count && i <= index + REPLICA_PREFETCHED_KEYS;
         i++) {
        replica_prefetch(shard, reads[i].partition, blob_view(&reads[i].key));
    }
}

/* A leader that needs neither a confirmation nor another copy has nobody to ask. */
static bool may_answer_alone(struct shard *shard, const struct batched_read *read) {
    return read->may_use_lease && leader_is_current(shard, read->partition) &&
           !missed_writes_are_possible(shard, read->partition) && suits_batch(shard, read) &&
           leases_cover(shard, read->partition);
}

/* Moves the other reads to the front, and returns their number. */
static size_t answer_under_leases(struct shard *shard, struct batched_read *reads, size_t count) {
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        if (count > 1) {
            prefetch_ahead(shard, reads, count, i);
        }
        if (!may_answer_alone(shard, &reads[i])) {
            reads[left++] = reads[i];
        } else if (load_own_copy(shard, &reads[i])) {
            answer(shard, &reads[i], 0, (struct view){0});
        } else {
            read_alone(shard, &reads[i], 0);
        }
    }
    return left;
}

static struct read_batch *batch_new(struct shard *shard, const struct batched_read *reads, uint32_t count) {
    uint32_t deadline_ms = UINT32_MAX;
    for (uint32_t i = 0; i < count; i++) {
        deadline_ms = reads[i].deadline_ms < deadline_ms ? reads[i].deadline_ms : deadline_ms;
    }
    struct blob memory = blob_take(&shard->blobs, sizeof(struct read_batch) + count * sizeof(*reads));
    struct read_batch *batch = (void *)memory.data;
    *batch = (struct read_batch){
        .alarm = {.ring = on_alarm},
        .id = shard->next_request++,
        .ring_version = ring_version(shard->ring),
        .shuffle = (uint32_t)rng_next(&shard->rng),
        .begun = shard_now(shard),
        .ends_at = instant_after_ms(shard_now(shard), deadline_ms / DEADLINE_DIVISOR),
        .count = count,
        .open = count,
        .memory = memory,
    };
    memcpy(batch->reads, reads, count * sizeof(*reads));
    map_insert(&shard->coordinator->read_batches.by_id, &batch->node, batch->id);
    list_push_back(&shard->coordinator->read_batches.all, &batch->link);
    return batch;
}

static void start_batch(struct shard *shard, struct read_batch *batch) {
    struct questions questions;
    questions.count = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct batched_read *read = &batch->reads[i];
        prefetch_ahead(shard, batch->reads, batch->count, i);
        if (suits_batch(shard, read) && choose_quorum(shard, batch, read) && load_own_copy(shard, read)) {
            read->digest = replica_digest(shard, blob_view(&read->object));
            read->losses = shard->replica->losses[read->partition.value];
            read->promise = acceptor_of(shard, read->partition)->promise;
            add_questions(shard, batch, i, read->asked, &questions);
        } else {
            hand_over(shard, batch, read);
        }
    }
    if (batch->open == 0) {
        end_batch(shard, batch);
        return;
    }
    struct instant overdue = send_questions(shard, batch, &questions);
    timers_schedule(&shard->timers, &batch->alarm.timer, overdue.ns < batch->ends_at.ns ? overdue : batch->ends_at);
}

void read_batches_gather(struct shard *shard) {
    shard->coordinator->read_batches.is_gathering = true;
}

bool read_batches_try_gather(struct shard *shard) {
    struct read_batches *batches = &shard->coordinator->read_batches;
    const bool is_idle = !batches->is_gathering && buffer_size(&batches->gathered) == 0;
    batches->is_gathering |= is_idle;
    return is_idle;
}

bool read_batches_take(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct partition partition) {
    struct read_batches *batches = &shard->coordinator->read_batches;
    const bool needs_leader = (operation->flags & ~(uint32_t)OPERATION_LINEARIZABLE) == OPERATION_NEEDS_LEADER;
    bool is_plain_read = operation->kind == OPERATION_READ && needs_leader && operation->value.size == 0 &&
                         operation->read_quorum == 0 && operation->primary_read_quorum == 0 && operation->client == 0 &&
                         operation->event == KEY_EVENT_NONE && operation->first_try.ns == 0 &&
                         operation->context.size <= STRING_RANGE_BYTES;
    if (!is_plain_read || !batches->is_gathering || operation->key.size > READ_BATCH_KEY_BYTES_MAX ||
        (origin->kind != ORIGIN_CLIENT && origin->kind != ORIGIN_MESSAGE &&
         !origin_has(origin, REQUESTER_BATCHES_READS)) ||
        replica_role(shard, partition) != ROLE_HOLDER) {
        return false;
    }
    uint32_t replicas = ring_replica_count(shard->ring);
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    uint32_t quorum = keyspace->read_quorum;
    quorum = operation_is_linearizable(operation) ? 0 : quorum < replicas ? quorum : replicas;
    quorum = quorum < majority_of(replicas) ? majority_of(replicas) : quorum;
    if (quorum != 2) {
        return false;
    }
    struct batched_read *read = (void *)buffer_reserve(&batches->gathered, sizeof(*read));
    *read = (struct batched_read){
        .origin = *origin,
        .key = blob_copy(&shard->blobs, operation->key),
        .deadline_ms = operation->deadline_ms,
        .partition = partition,
        .path = operation->flags,
        .needed = (uint8_t)(quorum - 1),
        .may_use_lease = lease_may_serve(operation, keyspace),
        .omits_string = operation->read.omits_string,
        .range_bytes = (uint8_t)operation->context.size,
    };
    view_store(read->range, operation->context);
    buffer_commit(&batches->gathered, sizeof(*read));
    lookahead_leased_read(shard, partition);
    load_began(shard, operation->key.size);
    return true;
}

void read_batches_start(struct shard *shard) {
    struct read_batches *batches = &shard->coordinator->read_batches;
    struct batched_read *reads = (void *)batches->gathered.data;
    size_t left = buffer_size(&batches->gathered) / sizeof(*reads);
    batches->is_gathering = false;
    left = left > 0 && router_may_read(shard) ? answer_under_leases(shard, reads, left) : left;
    while (left >= READ_BATCH_KEYS_MIN && router_may_read(shard)) {
        uint32_t count = left < COMPARE_KEYS_MAX ? (uint32_t)left : COMPARE_KEYS_MAX;
        start_batch(shard, batch_new(shard, reads, count));
        reads += count;
        left -= count;
    }
    for (size_t i = 0; i < left; i++) {
        read_alone(shard, &reads[i], 0);
    }
    buffer_clear(&batches->gathered);
}

/* ---- events ---- */

/* The member as a set, or the empty set if the read expects no verdict from it. */
static replica_set awaited_replica(const struct shard *shard, const struct batched_read *read,
                                   struct member_index member) {
    const struct member_index *replicas = ring_preference(shard->ring, read->partition);
    for (uint32_t left = read->asked ^ read->confirmed; left != 0 && read->needed > 0; left &= left - 1) {
        if (member_index_equal(replicas[__builtin_ctz(left)], member)) {
            return (replica_set)(1U << __builtin_ctz(left));
        }
    }
    return 0;
}

static bool own_copy_still_counts(const struct shard *shard, const struct batched_read *read) {
    if (read->losses != shard->replica->losses[read->partition.value]) {
        return false;
    }
    const struct acceptor *acceptor = acceptor_of(shard, read->partition);
    return acceptor != NULL && term_compare(&acceptor->promise, &read->promise) == 0;
}

static void take_verdicts(struct shard *shard, struct read_batch *batch, struct peer *peer,
                          const struct message_compared *message) {
    bool has_measured = false;
    for (uint32_t i = 0; i < message->count && message->verdicts[i].index < batch->count; i++) {
        struct batched_read *read = &batch->reads[message->verdicts[i].index];
        replica_set replica = awaited_replica(shard, read, peer->member);
        if (replica == 0) {
            continue;
        }
        if (!has_measured) {
            peer_observe_latency(peer, waited_ns(shard, batch, read, replica));
            has_measured = true;
        }
        if (!message->verdicts[i].is_confirmed || !own_copy_still_counts(shard, read)) {
            hand_over(shard, batch, read);
            continue;
        }
        read->confirmed |= replica;
        if (--read->needed == 0) {
            const uint64_t took_ns = shard_now(shard).ns - batch->begun.ns;
            batch->open--;
            answer(shard, read, took_ns,
                   took_ns / NS_PER_US >= shard->slow_us ? describe_timing(shard, batch, read) : (struct view){0});
        }
    }
}

static bool has_current_ring(const struct shard *shard, const struct read_batch *batch) {
    return batch->ring_version == ring_version(shard->ring);
}

void read_batches_on_answer(struct shard *shard, const struct source *source, struct view body) {
    struct message_compared message;
    if (source->lane == NULL || !message_decode_compared(body, &message)) {
        return;
    }
    progress_peer_moved(shard, source->lane->peer);
    struct map_node *node = map_first(&shard->coordinator->read_batches.by_id, message.batch);
    if (node == NULL) {
        return;
    }
    struct read_batch *batch = CONTAINER_OF(node, struct read_batch, node);
    if (has_current_ring(shard, batch)) {
        take_verdicts(shard, batch, source->lane->peer, &message);
    }
    if (batch->open == 0 || !has_current_ring(shard, batch)) {
        end_batch(shard, batch);
    }
}

/* A command waits for its slowest key, so a batch hedges for all of its open reads or for none. */
static void hedge(struct shard *shard, struct read_batch *batch) {
    struct coordinator *coordinator = shard->coordinator;
    if (coordinator->hedge_credit < batch->open * HEDGE_COST) {
        return;
    }
    struct questions questions;
    questions.count = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct batched_read *read = &batch->reads[i];
        if (read->needed > 0) {
            read->hedged = choose_replica(shard, batch, read);
            add_questions(shard, batch, i, read->hedged, &questions);
        }
    }
    batch->hedged_at = shard_now(shard);
    coordinator->hedges += questions.count;
    coordinator->hedge_credit -= questions.count * HEDGE_COST;
    (void)send_questions(shard, batch, &questions);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct read_batch *batch = CONTAINER_OF(alarm, struct read_batch, alarm);
    if (shard_now(shard).ns >= batch->ends_at.ns || !has_current_ring(shard, batch)) {
        end_batch(shard, batch);
        return;
    }
    hedge(shard, batch);
    timers_schedule(&shard->timers, &batch->alarm.timer, batch->ends_at);
}

void read_batches_peer_lost(struct shard *shard) {
    struct list *all = &shard->coordinator->read_batches.all;
    LIST_FOR_EACH (struct read_batch, batch, link, all) {
        batch->ends_at = shard_now(shard);
        timers_schedule(&shard->timers, &batch->alarm.timer, batch->ends_at);
    }
}
