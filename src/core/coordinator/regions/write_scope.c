#include "coordinator/regions/write_scope.h"

#include "base/mutant.h"
#include "coordinator/regions/no_ops.h"
#include "coordinator/regions/region_choice.h"
#include "coordinator/request.h"
#include "links/keepalive.h"
#include "links/progress.h"
#include "regions/shipping.h"

struct scoped_reply {
    struct map_node node;
    struct alarm alarm;
    struct origin origin;
    struct partition partition;
    uint32_t write_quorum;
    bool is_pop;
    bool has_written;
    bool is_logged;
    uint64_t judged_at_ms;
    struct instant deadline; /* unless a region is replacing a replica that has failed */
    struct instant end;
    struct write_receipts receipts;
    struct request_reply reply;
};

static alarm_handler on_alarm;

void write_scope_init(struct shard *shard) {
    map_init(&shard->scoped_replies->by_put, 0);
    pool_init(&shard->scoped_replies->pool, sizeof(struct scoped_reply), 64);
}

void write_scope_release(struct shard *shard) {
    map_release(&shard->scoped_replies->by_put);
    pool_release(&shard->scoped_replies->pool);
}

/* A MERGE finishes a transaction that is decided, so it waits only if its sender asks it to. */
bool write_scope_is_all_regions(const struct shard *shard, const struct operation *operation) {
    if (!shipping_is_on(shard) || MUTANT(ALL_REGIONS_IS_LOCAL)) {
        return false;
    }
    bool is_for_client =
        operation_writes_key(operation) && !operation_evicts(operation) && operation->kind != OPERATION_UPKEEP;
    return operation->awaits_all_regions ||
           (is_for_client &&
            keyspace_of_key(shard->options.keyspaces, operation->key)->regions.scope == WRITE_SCOPE_ALL_REGIONS);
}

static uint32_t write_quorum_of(const struct shard *shard, const struct operation *operation) {
    return operation->write_quorum != 0 ? operation->write_quorum
                                        : keyspace_of_key(shard->options.keyspaces, operation->key)->write_quorum;
}

static uint32_t copies_needed(const struct shard *shard, struct region region, struct partition partition,
                              uint32_t write_quorum) {
    if (region.value == ring_home(shard->ring).value || ring_region_state(shard->ring, region) != REGION_SERVING) {
        return 0;
    }
    uint32_t replicas = ring_region_replicas(shard->ring, region, partition).current;
    return replicas > 0 && replicas < write_quorum ? replicas : write_quorum;
}

static bool lacks_region(const struct shard *shard, struct partition partition, uint32_t write_quorum) {
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        const struct region_replicas replicas = ring_region_replicas(shard->ring, region, partition);
        uint32_t reachable = 0;
        for (uint32_t i = 0; i < replicas.current; i++) {
            reachable += peer_is_alive(shard, replicas.members[i]) ? 1 : 0;
        }
        if (reachable < copies_needed(shard, region, partition, write_quorum)) {
            return true;
        }
    }
    return false;
}

bool write_scope_is_unreachable(const struct shard *shard, const struct operation *operation) {
    return write_scope_is_all_regions(shard, operation) &&
           lacks_region(shard, ring_partition_of_key(shard->ring, operation->key), write_quorum_of(shard, operation));
}

/* How much longer the write is expected to take because of its scope. */
static uint32_t scope_delay_ms(const struct shard *shard, const struct operation *operation) {
    uint8_t regions = write_scope_is_all_regions(shard, operation) ? ring_region_count(shard->ring) : 0;
    uint32_t longest_ms = 0;
    for (struct region region = {0}; region.value < regions; region.value++) {
        uint32_t ms = region_round_trip_ms(shard, region, ring_partition_of_key(shard->ring, operation->key));
        longest_ms = ms > longest_ms ? ms : longest_ms;
    }
    return longest_ms;
}

uint32_t write_scope_distance_ms(const struct shard *shard, const struct operation *operation, struct region region,
                                 struct partition partition) {
    return deadline_distance_ms(shard,
                                region_round_trip_ms(shard, region, partition) + scope_delay_ms(shard, operation));
}

/* A second round trip allows for a write that is shipped again. */
void write_scope_allow_for_distance(const struct shard *shard, struct operation *operation, struct instant began) {
    const uint64_t delay_ms = scope_delay_ms(shard, operation);
    if (delay_ms > 0) {
        (void)deadline_add_distance(shard, operation, began,
                                    instant_after_ms(shard_now(shard), 2 * delay_ms + shard->options.deadline_ms));
    }
}

/* ---- held replies ---- */

/* A region sends one receipt, so one with too few copies is final. */
static enum quorum_verdict judge(const struct shard *shard, const struct scoped_reply *held) {
    enum quorum_verdict verdict = QUORUM_SUCCEEDED;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        uint32_t copies = held->receipts.copies[region.value];
        if (verdict != QUORUM_IN_DOUBT && copies < copies_needed(shard, region, held->partition, held->write_quorum)) {
            verdict = copies == 0 ? QUORUM_PENDING : QUORUM_IN_DOUBT;
        }
    }
    return verdict;
}

/* Replies leave only from the alarm, because answering one can add writes to the outbox that is taking a receipt. */
static void answer_soon_if_decided(struct shard *shard, struct scoped_reply *held) {
    if (judge(shard, held) != QUORUM_PENDING) {
        timers_schedule(&shard->timers, &held->alarm.timer, shard_now(shard));
    }
}

/* The copy includes whatever the request's batch has written, so its receipt replaces that of the write. Returns false
 * if there is no copy to ship. */
static bool ship_copy(struct shard *shard, const struct request *request, struct write_receipts *ret_receipts) {
    const struct view key = request->operation.key;
    struct view object;
    const enum storage_status status = replica_load_bytes(shard, request->partition, key, &object);
    *ret_receipts = (struct write_receipts){.put = shard->next_request++ << WIRE_ID_SHIFT};
    if (status == STORAGE_FOUND) {
        struct message_put put = replica_put_message(shard, request->ring, request->partition, key, object);
        put.request = ret_receipts->put;
        shipping_add_puts(shard, &put, 1, shard_now(shard));
    } else if (status == STORAGE_ABSENT && !request_writes_hint(shard, request) &&
               request_replica_is_in_sync(shard, request)) {
        memset(ret_receipts->copies, LIMIT_REPLICAS, sizeof(ret_receipts->copies)); /* the key has just been purged */
    }
    return status == STORAGE_FOUND;
}

/* The reply to a pop must reach a node that has forwarded it before that node gives up. Any other
 * reply waits long enough to see whether a replica has fallen silent. */
static uint64_t hold_limit_ms(const struct shard *shard, const struct request *request, bool is_pop) {
    const struct operation *operation = &request->operation;
    const uint64_t deadline_ms = max_u64(
        operation->kind == OPERATION_MERGE ? operation->deadline_ms : shard->options.deadline_ms, 2 * SILENCE_MS);
    return scope_delay_ms(shard, operation) + (is_pop ? request_left_ms(shard, request, operation->deadline_ms) / 2
                                                      : progress_pace_ms(request->bytes.size) + deadline_ms);
}

/* The sender of a forwarded request hears of the wait before its own deadline. */
static void schedule_next_look(struct shard *shard, struct scoped_reply *held) {
    const uint64_t next_ns = instant_after_ms(shard_now(shard), 1 + shard->options.deadline_ms / 4).ns;
    timers_schedule(&shard->timers, &held->alarm.timer, (struct instant){min_u64(next_ns, held->end.ns)});
}

void write_scope_hold(struct shard *shard, const struct request *request, const struct result *result) {
    const struct operation *operation = &request->operation;
    struct scoped_reply *held = pool_take(&shard->scoped_replies->pool);
    *held = (struct scoped_reply){
        .alarm.ring = on_alarm,
        .origin = request->origin,
        .partition = request->partition,
        .write_quorum = write_quorum_of(shard, operation),
        .is_pop = operation_is_pop(operation),
        .has_written = result->has_written,
        .is_logged = result->is_logged,
        .judged_at_ms = result->judged_at_ms,
        .receipts = request->write.receipts,
        .reply = {result->outcome, result->reason, blob_copy(&shard->blobs, result->object),
                  blob_copy(&shard->blobs, result->context)},
    };
    const bool expects_receipts = key_filter_is_empty(result->no_ops) || ship_copy(shard, request, &held->receipts);
    held->deadline = instant_after_ms(shard_now(shard), hold_limit_ms(shard, request, held->is_pop));
    struct operation timed = *operation;
    write_scope_allow_for_distance(shard, &timed, request->begun);
    held->end = expects_receipts ? deadline_end(shard, &timed, request->begun) : shard_now(shard);
    if (held->is_pop) {
        held->end.ns = min_u64(held->end.ns, held->deadline.ns);
    }
    load_began(shard, held->reply.object.size);
    map_insert(&shard->scoped_replies->by_put, &held->node, held->receipts.put >> WIRE_ID_SHIFT);
    schedule_next_look(shard, held);
    answer_soon_if_decided(shard, held);
}

/* A receipt can overtake the local quorum, and all requests of a batch wait for the same one. */
void write_scope_on_receipt(struct shard *shard, uint64_t put, struct region region, uint32_t copies) {
    struct request *request = request_find(shard, put >> WIRE_ID_SHIFT);
    if (request != NULL && request->write.receipts.put == put) {
        request->write.receipts.copies[region.value] = (uint8_t)copies;
    }
    MAP_FOR_EACH_MATCH (struct scoped_reply, held, node, &shard->scoped_replies->by_put, put >> WIRE_ID_SHIFT) {
        if (held->receipts.put == put) {
            held->receipts.copies[region.value] = (uint8_t)copies;
            answer_soon_if_decided(shard, held);
        }
    }
}

/* Whether the write may have gone to a replica that has failed, and will be shipped to another. */
static bool awaits_failover(const struct shard *shard, const struct scoped_reply *held) {
    bool has_suspect = false;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        const struct region_replicas replicas = ring_region_replicas(shard->ring, region, held->partition);
        const bool is_awaited =
            held->receipts.copies[region.value] < copies_needed(shard, region, held->partition, held->write_quorum);
        for (uint32_t i = 0; is_awaited && i < replicas.current; i++) {
            has_suspect |=
                !peer_is_alive(shard, replicas.members[i]) || keepalive_is_overdue(shard, replicas.members[i]);
        }
    }
    return has_suspect && !lacks_region(shard, held->partition, held->write_quorum);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct scoped_reply *held = CONTAINER_OF(alarm, struct scoped_reply, alarm);
    struct request_reply *reply = &held->reply;
    if (judge(shard, held) == QUORUM_PENDING && shard_now(shard).ns < held->end.ns &&
        (shard_now(shard).ns < held->deadline.ns || awaits_failover(shard, held))) {
        progress_report(shard, &held->origin, PROGRESS_WAITING, 0);
        schedule_next_look(shard, held);
        return;
    }
    map_remove(&shard->scoped_replies->by_put, &held->node);
    load_ended(shard, reply->object.size);
    if (held->is_pop || judge(shard, held) == QUORUM_SUCCEEDED) {
        const struct result result = {.outcome = reply->outcome,
                                      .reason = reply->reason,
                                      .object = blob_view(&reply->object),
                                      .context = blob_view(&reply->context),
                                      .has_written = held->has_written,
                                      .judged_at_ms = held->judged_at_ms,
                                      .is_logged = held->is_logged};
        origin_answer(shard, &held->origin, &result);
    } else {
        /* A logged answer is final. Another copy of the request would only find the same receipt. */
        shard->coordinator->in_doubt++;
        origin_answer(shard, &held->origin, &(struct result){.outcome = OUTCOME_INDOUBT, .is_logged = held->is_logged});
    }
    blob_give(&shard->blobs, &reply->object);
    blob_give(&shard->blobs, &reply->context);
    pool_give(&shard->scoped_replies->pool, held);
}
