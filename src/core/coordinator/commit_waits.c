#include "coordinator/commit_waits.h"

#include "handover/handover_state.h"
#include "links/lane.h"
#include "queues/item_leases.h"
#include "replica/change_times.h"
#include "replica/replica_answers.h"

/* The READ of another replica. It is at the start of its own memory. */
struct waiting_read {
    struct list_node link;
    struct alarm alarm;
    struct source source;
    struct blob memory;
    size_t size;
    uint8_t body[];
};

bool commit_waits_need(const struct shard *shard, const struct ring *ring, struct partition partition,
                       struct member_index replica) {
    const struct claim *claim = claim_of(shard, partition);
    if (claim != NULL && claim->has_coordinator) {
        return commit_waits_are_on(shard) && member_index_equal(claim->coordinator, replica);
    }
    const struct member_index *replicas = ring_preference(ring, partition);
    uint32_t first = 0;
    while (first + 1 < ring_replica_count(ring) &&
           (!peer_is_reachable(shard, replicas[first], partition) || peer_yields(shard, replicas[first], partition))) {
        first++;
    }
    return commit_waits_are_on(shard) && member_index_equal(replicas[first], replica);
}

/* A transaction's key stays APPLYING while its batch waits for the disk. */
static bool is_unsettled(const struct shard *shard, struct view key) {
    const struct request *holder = key_lock_holder(shard, key);
    return holder != NULL && (holder->state == REQUEST_LOCKED || holder->state == REQUEST_PROPOSED ||
                              (holder->state == REQUEST_APPLYING && holder->operation.kind == OPERATION_LOCK));
}

bool commit_waits_key_is_held(const struct shard *shard, struct view key) {
    return is_unsettled(shard, key) || item_leases_exist(shard, key);
}

/* Other replicas get a commit from the coordinator after its answer to the read, unless they merge a redo record. */
bool commit_waits_was_overtaken(const struct shard *shard, const struct request *request) {
    const struct view key = request->operation.key;
    if (!commit_waits_are_on(shard) || request_is_linearizable(request) || request->quorum.read_quorum < 2 ||
        request->holds_key || shard_now(shard).ns == request->read.began.ns ||
        !key_lock_may_pass_transaction(&request->operation) ||
        shard_has_elapsed(shard, request->begun, commit_wait_ms(shard))) {
        return false;
    }
    const bool is_locked = is_unsettled(shard, key) && key_lock_holder(shard, key)->operation.kind == OPERATION_LOCK;
    return change_times_of(is_locked ? shard->change_times : shard->early_merges, key).ns >= request->read.began.ns;
}

static void answer(struct shard *shard, struct waiting_read *read) {
    struct blob memory = read->memory;
    list_remove(&read->link);
    timers_cancel(&shard->timers, &read->alarm.timer);
    replica_on_read(shard, &read->source, view_of(read->body, read->size));
    blob_give(&shard->blobs, &memory);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    answer(shard, CONTAINER_OF(alarm, struct waiting_read, alarm));
}

void commit_waits_on_read(struct shard *shard, const struct source *source, struct view body) {
    struct message_read message;
    if (shard->coordinator->key_locks.size == 0 || !commit_waits_are_on(shard) ||
        !message_decode_read(body, &message) || !is_unsettled(shard, message.key)) {
        replica_on_read(shard, source, body);
        return;
    }
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct waiting_read) + body.size);
    struct waiting_read *read = (void *)memory.data;
    *read = (struct waiting_read){.alarm.ring = on_alarm, .source = *source, .memory = memory, .size = body.size};
    memcpy(read->body, body.data, body.size);
    list_push_back(&key_lock_find(shard, message.key)->remote_reads, &read->link);
    timers_schedule(&shard->timers, &read->alarm.timer, commit_wait_end(shard));
}

void commit_waits_end(struct shard *shard, struct key_lock *lock) {
    struct list_node *node;
    while ((node = list_first(&lock->remote_reads)) != NULL) {
        answer(shard, CONTAINER_OF(node, struct waiting_read, link));
    }
}
