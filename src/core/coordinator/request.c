#include "coordinator/request.h"

#include "consensus/expiry_time.h"
#include "coordinator/coordinator.h"
#include "coordinator/deadlines/timeouts.h"
#include "coordinator/log/attempts.h"
#include "links/progress.h"
#include "replica/cache/cache_usage.h"
#include "replica/label.h"
#include "replica/collections/long_tasks.h"
#include "shared/kept_operation.h"

static void use_ring(struct request *request, struct ring *ring) {
    uint32_t other_replicas;
    request->ring = ring_retain(ring);
    (void)ring_other_owners(ring, request->partition, &other_replicas);
    quorum_set_sizes(&request->quorum, &request->operation, request->keyspace, ring_replica_count(ring),
                     other_replicas);
}

uint32_t request_left_ms(const struct shard *shard, const struct request *request, uint32_t limit_ms) {
    uint64_t spent_ms = (shard_now(shard).ns - request->begun.ns) / NS_PER_MS;
    return spent_ms < limit_ms ? limit_ms - (uint32_t)spent_ms : limit_ms == 0 ? 0 : 1;
}

struct operation request_remaining_operation(const struct shard *shard, const struct request *request) {
    struct operation operation = request->operation;
    deadline_keep_end(shard, &operation, request->begun);
    operation.deadline_ms = request_left_ms(shard, request, operation.deadline_ms);
    operation.stamp_ms = request_left_ms(shard, request, operation.stamp_ms);
    return operation;
}

struct instant request_ends_at(const struct shard *shard, const struct request *request) {
    return deadline_end(shard, &request->operation, request->begun);
}

struct wall_time request_wall(const struct shard *shard, const struct request *request) {
    return request_needs_leader(request) ? expiry_time_now(shard, leader_find(shard, request->partition))
                                         : shard_wall(shard);
}

void request_set_ring(struct request *request, struct ring *ring) {
    struct ring *before = request->ring;
    use_ring(request, ring);
    ring_free(before);
}

/* The time since the request began has gone to work, its own or that of others. */
void request_set_deadline(struct shard *shard, struct request *request, uint32_t deadline_ms, uint32_t version_ms) {
    if (request->operation.first_try.ns != 0 && request->begun.ns != 0) {
        deadline_add_work(shard, &request->operation, request->begun,
                          (shard_now(shard).ns - request->begun.ns) / NS_PER_MS);
    }
    request->begun = shard_now(shard);
    request->version_until = instant_after_ms(request->begun, version_ms != 0 ? version_ms : deadline_ms);
    timers_schedule(&shard->timers, &request->deadline.timer, instant_after_ms(request->begun, deadline_ms));
}

void request_schedule_progress_check(struct shard *shard, struct request *request) {
    timers_schedule(&shard->timers, &request->deadline.timer, instant_after_ms(shard_now(shard), PROGRESS_LOOK_MS));
}

static uint32_t *unlocked_writes_near(const struct shard *shard, const struct request *request) {
    return &shard->coordinator->unlocked_writes[request->partition.value % UNLOCKED_WRITE_BUCKETS];
}

static bool writes_unlocked(const struct request *request) {
    return !operation_is_read(&request->operation) && !request_reads_before_writing(request);
}

bool request_meets_unlocked_write(const struct shard *shard, const struct request *request) {
    if (*unlocked_writes_near(shard, request) == 0) {
        return false;
    }
    LIST_FOR_EACH (const struct request, other, in_partition, requests_of_partition(shard, request->partition)) {
        if (request_is_writing(other) && view_equal(other->operation.key, request->operation.key)) {
            return true;
        }
    }
    return false;
}

static uint32_t *cache_writes_near(const struct shard *shard, struct view key) {
    return &shard->coordinator->cache_writes[hash64(key, 0) % CACHE_WRITE_BUCKETS];
}

bool request_is_setting(const struct shard *shard, struct view key) {
    if (*cache_writes_near(shard, key) == 0) {
        return false;
    }
    const struct list *requests = requests_of_partition(shard, ring_partition_of_key(shard->ring, key));
    LIST_FOR_EACH (const struct request, request, in_partition, requests) {
        if (request->write.is_sent && writes_unlocked(request) && view_equal(request->operation.key, key)) {
            return true;
        }
    }
    return false;
}

struct request *request_new(struct shard *shard, const struct operation *operation, const struct origin *origin,
                            struct partition partition) {
    struct coordinator *coordinator = shard->coordinator;
    struct request *request =
        pool_take_begun(&coordinator->request_pool, offsetof(struct request, quorum.participants));
    request->id = shard->next_request++;
    request->origin = *origin;
    request->partition = partition;
    request->epoch = shard->label->now;
    request->losses = shard->replica->losses[partition.value];
    request->keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    request->deadline.ring = timeouts_on_deadline;
    request->hedge.ring = coordinator_on_hedge;
    list_init(&request->write.followers);
    request->bytes = operation_keep(shard, operation, &request->operation);
    use_ring(request, shard->ring);
    if (writes_unlocked(request)) {
        ++*unlocked_writes_near(shard, request);
    }
    if (keyspace_is_cache(request->keyspace)) {
        *cache_writes_near(shard, operation->key) += writes_unlocked(request) ? 1 : 0;
        if (origin->kind != ORIGIN_NOBODY && !origin_has(origin, REQUESTER_IS_UNCOUNTED) &&
            !operation_evicts(operation)) {
            cache_usage_note(shard, operation->key);
        }
    }
    load_began(shard, request->bytes.size);
    map_insert(&coordinator->requests, &request->node, request->id);
    list_push_back(&coordinator->active, &request->active);
    list_push_back(&coordinator->by_age, &request->by_age);
    list_push_back(requests_of_partition(shard, partition), &request->in_partition);
    request_set_deadline(shard, request, operation->deadline_ms, operation->stamp_ms);
    return request;
}

void request_free(struct shard *shard, struct request *request) {
    struct coordinator *coordinator = shard->coordinator;
    if (request->write.length != WRITE_SHORT) {
        long_tasks_cancel(shard, request->operation.key, request->id);
    }
    if (request->read.task != NULL) {
        long_task_cancel_read(request->read.task);
    }
    if (request->agreement.attempt != NULL) {
        attempt_close(shard, request->agreement.attempt);
    }
    map_remove(&coordinator->requests, &request->node);
    list_remove(&request->active);
    list_remove(&request->by_age);
    list_remove(&request->in_partition);
    list_remove_if_linked(&request->waiter.link);
    if (request->agreement.result.size > 0) {
        blob_give(&shard->blobs, &request->agreement.result);
    }
    timers_cancel(&shard->timers, &request->deadline.timer);
    timers_cancel(&shard->timers, &request->hedge.timer);
    if (writes_unlocked(request)) {
        --*unlocked_writes_near(shard, request);
        if (keyspace_is_cache(request->keyspace)) {
            --*cache_writes_near(shard, request->operation.key);
        }
    }
    load_ended(shard, request->bytes.size);
    shard->load.intent_parts -= request->agreement.is_part ? 1 : 0;
    coordinator->large_bytes -= request->large_bytes;
    blob_give(&shard->blobs, &request->read.own_object);
    blob_give(&shard->blobs, &request->write.computed);
    blob_give(&shard->blobs, &request->write.whole);
    blob_give(&shard->blobs, &request->reply.object);
    blob_give(&shard->blobs, &request->reply.context);
    if (request->events.records.size > 0) {
        blob_give(&shard->blobs, &request->events.records);
    }
    blob_give(&shard->blobs, &request->bytes);
    ring_free(request->ring);
    pool_give(&coordinator->request_pool, request);
}

struct request *request_find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->coordinator->requests, id), struct request, node);
}

struct request *request_find_by_wire_id(const struct shard *shard, uint64_t wire_id) {
    struct request *request = request_find(shard, wire_id >> WIRE_ID_SHIFT);
    return request != NULL && request_wire_id(request) == wire_id ? request : NULL;
}

void request_await_disk(struct shard *shard, struct request *request, enum request_wait wait) {
    ENSURE(request->wait == WAIT_NONE);
    request->wait = wait;
    replica_park(shard, request->operation.key, coordinator_on_loaded, request->id);
}

void request_await_timestamp(struct shard *shard, struct request *request) {
    ENSURE(request->wait == WAIT_NONE);
    request->wait = WAIT_TIMESTAMP;
    waiter_wait(&request->waiter, &shard->awaiting_versions, coordinator_on_version);
}

void request_keep(struct shard *shard, struct blob *blob, struct view bytes) {
    blob_give(&shard->blobs, blob);
    *blob = blob_copy(&shard->blobs, bytes);
}

void request_keep_context(struct shard *shard, struct blob *blob, const struct context *context) {
    buffer_clear(&shard->encoded);
    context_encode(&shard->encoded, context);
    request_keep(shard, blob, buffer_view(&shard->encoded));
}

bool request_decode_context(struct shard *shard, struct view bytes, struct context *ret_context) {
    struct reader reader = reader_of(bytes);
    *ret_context = context_empty();
    return bytes.size == 0 || (context_decode(&reader, &shard->scratch, ret_context) && reader_finished(&reader));
}

void request_trace(struct shard *shard, const struct request *request, struct trace_record record) {
    if (shard_traces_keys(shard)) {
        record.key = request->operation.key;
        shard_trace(shard, &record);
    }
}

void request_rely_on(struct shard *shard, const struct request *request, const struct object *object) {
    if (request_needs_leader(request) && request->keyspace->durability == DURABILITY_SYNC) {
        struct leader *leader = leader_find(shard, request->partition);
        expiry_time_rely_on(shard, leader, object, expiry_time_now(shard, leader));
    }
}
