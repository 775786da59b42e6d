#include "coordinator/quorums/commit.h"

#include "base/numbers.h"
#include "coordinator/writes/batch.h"
#include "coordinator/lifecycle.h"
#include "coordinator/writes/lifetimes.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/reads/read.h"
#include "coordinator/writes/versioning.h"
#include "coordinator/locks/write_obstacle.h"
#include "coordinator/log/agreement.h"
#include "coordinator/log/attempts.h"
#include "links/member_space.h"
#include "links/progress.h"
#include "regions/shipping.h"
#include "replica/cache/cache_index.h"
#include "replica/collections/collection_work.h"
#include "replica/hints/hint_count.h"
#include "replica/sync/missed_writes.h"
#include "replica/sync/trees.h"
#include "replica/unsynced_batches.h"
#include "shared/renewals.h"

static struct view encode(struct shard *shard, const struct object *object) {
    buffer_clear(&shard->encoded);
    object_encode(&shard->encoded, object);
    return buffer_view(&shard->encoded);
}

static bool is_over_budget(const struct shard *shard, const struct request *request) {
    return cache_index_is_full(shard, request->operation.key) && !request_has(request, OPERATION_ALLOWS_OOM);
}

bool commit_has_room_to_grow(const struct shard *shard, const struct request *request) {
    return (!participants_lack_space(shard, request) && !is_over_budget(shard, request) &&
            !shard->load.memory_is_short) ||
           load_makes_room(&request->operation);
}

struct result commit_growth_refusal(const struct shard *shard, const struct request *request) {
    if (participants_lack_space(shard, request)) {
        return result_refused(REASON_DISK_FULL, VIEW(DISK_FULL_DETAIL));
    }
    return is_over_budget(shard, request) ? result_refused(REASON_NONE, VIEW(BUDGET_FULL_DETAIL))
                                          : result_refused(REASON_MEMORY_FULL, VIEW(MEMORY_SHORT_DETAIL));
}

static bool has_added_to_part(const struct object *before, const struct object *after) {
    uint64_t added_before = before->collection != NULL ? before->collection->added.value : 0;
    return (after->collection->kind != VALUE_TOMBSTONE && after->collection->added.value > added_before) ||
           object_value_bytes(after) > object_value_bytes(before);
}

bool commit_grows(struct shard *shard, const struct object *before, const struct object *after) {
    if (object_is_absent(after) || after->collection != NULL) {
        return !object_is_absent(after) && has_added_to_part(before, after);
    }
    if (!object_is_key(after)) {
        return false; /* its context can be longer than the value that it deletes, but it will be purged */
    }
    size_t bytes_before = object_is_absent(before) ? 0 : encode(shard, before).size;
    return encode(shard, after).size > bytes_before;
}

bool commit_fits(struct shard *shard, const struct request *request, const struct copy *copy,
                 const struct object *object) {
    return commit_has_room_to_grow(shard, request) || !commit_grows(shard, &copy->object, object);
}

/* ---- tracing ---- */

struct logged_write {
    struct dot dot;
    struct view object; /* encoded */
    const struct element_write *elements;
};

/* The names of removed elements point into this node's record, which the commit overwrites. */
static const struct element_write *copy_elements(struct shard *shard, const struct effect *effect) {
    if (!shard_traces_keys(shard) || effect == NULL || !effect_has_elements(effect)) {
        return NULL;
    }
    struct element_write *elements = ARENA_ARRAY(&shard->scratch, struct element_write, 1);
    *elements = effect->elements;
    for (uint32_t i = 0; i < elements->count; i++) {
        elements->changes[i].name = arena_copy(&shard->scratch, elements->changes[i].name);
    }
    return elements;
}

void write_log_init(struct shard *shard, struct write_log *log, uint32_t capacity) {
    *log = (struct write_log){0};
    if (shard_traces_keys(shard)) {
        log->writes = ARENA_ARRAY(&shard->scratch, struct logged_write, capacity);
    }
}

void write_log_add(struct shard *shard, struct write_log *log, struct dot dot, const struct object *object,
                   const struct effect *effect) {
    if (log->writes != NULL && effect->kind != EFFECT_NONE && effect->kind != EFFECT_EXPIRY) {
        const struct element_write *elements = copy_elements(shard, effect);
        log->writes[log->count++] =
            (struct logged_write){dot, arena_copy(&shard->scratch, encode(shard, object)), elements};
    }
}

static void trace_write(struct shard *shard, const struct request *request, const struct logged_write *write) {
    struct object object;
    bool is_valid = object_decode(write->object, &shard->scratch, &object);
    ENSURE(is_valid);
    request_trace(shard, request,
                  (struct trace_record){.kind = TRACE_STAMPED,
                                        .dot = write->dot,
                                        .object = &object,
                                        .elements = write->elements,
                                        .is_eviction = operation_evicts(&request->operation),
                                        .is_proposed = request->state == REQUEST_AGREEING,
                                        .is_hint = request_writes_hint(shard, request)});
}

static void trace_writes(struct shard *shard, const struct request *request, const struct logged_write *whole,
                         const struct write_log *log) {
    if (log->writes == NULL && operation_is(&request->operation, TRAIT_WRITES_VALUE) && shard_traces_keys(shard)) {
        trace_write(shard, request, whole);
    }
    for (uint32_t i = 0; i < log->count; i++) {
        trace_write(shard, request, &log->writes[i]);
    }
}

/* A request that the log has refused has no entry. */
static void trace_entry(struct shard *shard, const struct request *request, const struct draft *draft,
                        const struct element_write *elements, const struct write_log *log) {
    if (request->state == REQUEST_AGREEING && request->operation.kind == OPERATION_EXPIRE) {
        request_trace(shard, request, (struct trace_record){.kind = TRACE_EXPIRY_SET, .object = &draft->object});
    }
    if (request->state == REQUEST_AGREEING) {
        request_trace(shard, request, (struct trace_record){.kind = TRACE_PROPOSED, .object = &draft->object});
        const struct view object = arena_copy(&shard->scratch, encode(shard, &draft->object));
        trace_writes(shard, request, &(struct logged_write){request->write.dot, object, elements}, log);
    }
}

static void trace_hint(struct shard *shard, const struct request *request, const struct participant *fallback) {
    struct member_index replica = request->quorum.participants[fallback->stands_for].member;
    request_trace(shard, request, (struct trace_record){.kind = TRACE_HINTED, .peer = replica});
}

/* ---- sending ---- */

enum urgency { SEND_NOW, SEND_LATER };

/* How many other replicas get the write at once: N-1, or W-1 if the partition is stable and healthy. */
static uint32_t count_urgent(const struct shard *shard, const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    bool is_healthy = quorum->placements[PLACEMENT_OTHER].replica_count == 0 && quorum->self < quorum->replica_count &&
                      request_replica_is_in_sync(shard, request);
    for (uint32_t i = 0; i < quorum->replica_count && is_healthy; i++) {
        is_healthy = participant_is_reachable(shard, request, &quorum->participants[i]);
    }
    return is_healthy ? quorum->placements[PLACEMENT_READ].write_quorum - 1U : quorum->replica_count - 1U;
}

/* Nothing slows down the writes for a replica that the quorum does not wait for. Such a replica therefore misses writes
 * while its connection is backed up, and gets them from hints or anti-entropy. */
static bool others_suffice(struct shard *shard, struct request *request, const struct participant *slow, size_t bytes) {
    struct quorum *quorum = &request->quorum;
    uint32_t count = 0;
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        const struct participant *other = &quorum->participants[i];
        if (other != slow && i != quorum->self && !participant_is_missing(other)) {
            const struct buffer *output = lane_output(shard, other->member, request->partition, bytes);
            count += output != NULL && (other->state != PARTICIPANT_IDLE || !load_output_is_backed_up(shard, output))
                         ? 1
                         : 0;
        }
    }
    return quorum->self < quorum->replica_count && quorum_is_replica(quorum, slow) &&
           count >= count_urgent(shard, request);
}

static void send_put(struct shard *shard, struct request *request, struct participant *participant, struct view object,
                     enum urgency urgency) {
    struct member_index member = participant->member;
    struct buffer *output = NULL;
    bool must_wait = unsynced_batches_have(shard, request->operation.key);
    if (participant_is_reachable(shard, request, participant)) {
        output = must_wait ? key_lane_output(shard, request->operation.key, member, request->partition, object.size)
                 : urgency == SEND_LATER ? lane_output_later(shard, member, request->partition, object.size)
                                         : lane_output(shard, member, request->partition, object.size);
    }
    if (output == NULL ||
        (load_output_is_backed_up(shard, output) && others_suffice(shard, request, participant, object.size))) {
        participant->state = PARTICIPANT_FAILED;
        missed_writes_notify(shard, request->partition, member);
        return;
    }
    struct message_put put =
        replica_put_message(shard, request->ring, request->partition, request->operation.key, object);
    put.request = request_wire_id(request);
    put.flags = urgency == SEND_LATER ? PUT_PATIENT : 0;
    if (!quorum_is_replica(&request->quorum, participant)) {
        put.flags |= PUT_HINT;
        put.hint_for = participant_replica_id(request, participant);
        trace_hint(shard, request, participant);
    }
    message_encode_put(output, &put);
    participant_mark_asked(shard, participant);
}

static void send_to_regions(struct shard *shard, struct request *request, struct view object) {
    if (write_scope_is_all_regions(shard, &request->operation)) {
        request->write.receipts = (struct write_receipts){.put = request_wire_id(request)};
    }
    if (shipping_is_on(shard) && object.size > 0) {
        struct message_put put =
            replica_put_message(shard, request->ring, request->partition, request->operation.key, object);
        put.request = request->write.receipts.put;
        shipping_add_puts(shard, &put, 1, shard_now(shard));
    }
}

/* The fastest replica that was not asked yet, or NULL. A tie goes to one whose connection has output in this turn
 * anyway. Otherwise the replicas take turns of a second, so that the writes for one of them travel together. */
static struct participant *most_urgent(struct shard *shard, struct request *request) {
    struct quorum *quorum = &request->quorum;
    struct participant *best = NULL;
    uint64_t best_cost = UINT64_MAX;
    uint32_t first = (uint32_t)(shard_now(shard).ns / NS_PER_S % quorum->replica_count);
    for (uint32_t offset = 0; offset < quorum->replica_count; offset++) {
        struct participant *replica = &quorum->participants[(first + offset) % quorum->replica_count];
        if (replica->state != PARTICIPANT_IDLE || replica == quorum_self(quorum)) {
            continue;
        }
        uint64_t latency = read_latency_class(&shard->peers[replica->member.value]);
        uint64_t cost = 2 * latency + (lane_is_awake(shard, replica->member, request->partition) ? 0 : 1);
        if (cost < best_cost) {
            best = replica;
            best_cost = cost;
        }
    }
    return best;
}

static void send_to_replicas(struct shard *shard, struct request *request, struct view object) {
    const uint32_t urgent = count_urgent(shard, request);
    struct participant *replica;
    for (uint32_t count = 0; (replica = most_urgent(shard, request)) != NULL; count++) {
        send_put(shard, request, replica, object, count < urgent ? SEND_NOW : SEND_LATER);
    }
}

static bool needs_fallback(const struct participant *participant) {
    return participant_is_missing(participant) && !participant->is_replaced;
}

static bool replicas_suffice(const struct quorum *quorum, enum placement_kind placement) {
    uint32_t present = 0;
    for (const struct participant *at = quorum->participants; quorum_is_replica(quorum, at); at++) {
        present += (at->placements >> placement & 1) != 0 && !participant_is_missing(at) ? 1 : 0;
    }
    return present >= quorum->placements[placement].write_quorum;
}

/* Of the replicas, and of as many fallbacks as they could need. */
static bool some_disk_is_low(const struct shard *shard, const struct request *request) {
    return member_space_any_is(shard, SPACE_LOW) &&
           member_space_count(
               shard, ring_preference(request->ring, request->partition),
               min_u64(ring_preference_length(request->ring), UINT64_C(2) * ring_replica_count(request->ring)),
               SPACE_LOW) > 0;
}

/* A hint cannot be evicted or purged, and it stops all purging until its replica has room for it. For a cache, and
 * where disk space is low, a write therefore makes hints only if it would fail without them. Anti-entropy does the
 * rest. */
static bool skips_hints(const struct shard *shard, const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    const bool is_cached = request->lifetime.is_unpinned && quorum->placements[PLACEMENT_OTHER].replica_count == 0;
    return (is_cached || some_disk_is_low(shard, request)) && replicas_suffice(quorum, PLACEMENT_READ) &&
           replicas_suffice(quorum, PLACEMENT_OTHER);
}

/* A fallback that fails at once is reached by this loop too, and is replaced in turn. */
static void send_hints(struct shard *shard, struct request *request, struct view object) {
    for (uint32_t i = 0; i < request->quorum.count; i++) {
        struct participant *fallback = needs_fallback(&request->quorum.participants[i]) && !skips_hints(shard, request)
                                           ? participants_add_fallback(shard, request, i)
                                           : NULL;
        if (fallback != NULL) {
            send_put(shard, request, fallback, object, SEND_NOW);
        }
    }
}

void commit_send_hints(struct shard *shard, struct request *request, struct view delta) {
    struct quorum *quorum = &request->quorum;
    struct operation sloppy = request->operation;
    ENSURE(request->state == REQUEST_AGREEING && !request_is_linearizable(request));
    sloppy.flags |= OPERATION_SLOPPY;
    participants_begin_write(shard, request);
    quorum_set_sizes(quorum, &sloppy, request->keyspace, quorum->placements[PLACEMENT_READ].replica_count,
                     quorum->placements[PLACEMENT_OTHER].replica_count);
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        if (!participant_is_reachable(shard, request, &quorum->participants[i])) {
            quorum->participants[i].state = PARTICIPANT_FAILED;
        }
    }
    send_hints(shard, request, delta);
}

/* Whether the copy has the write, or a later one that replaced it. EXPIRE and RESTORE have no dot to check. */
static bool copy_has_write(const struct request *request, const struct copy *copy) {
    return request->write.dot.n == 0 || context_contains(&copy->object.context, request->write.dot);
}

/* Sends hints later, from this node's copy as it is by then. If the copy lacks the write, its record has
 * vanished from the disk. A fallback that stored such a copy would be counted for a write that it does not have. */
static void send_hints_from_store(struct shard *shard, struct request *request) {
    struct copy copy;
    bool is_needed = false;
    for (uint32_t i = 0; i < request->quorum.count; i++) {
        is_needed = is_needed || needs_fallback(&request->quorum.participants[i]);
    }
    if (!is_needed || request->state != REQUEST_COMMITTING || request->wait != WAIT_NONE ||
        request_lost_data(shard, request)) {
        return;
    }
    if (request->operation.kind == OPERATION_MERGE || object_bytes_have_collection(blob_view(&request->write.whole))) {
        send_hints(shard, request, blob_view(&request->write.whole));
        return;
    }
    enum storage_status status = replica_load(shard, request->partition, request->operation.key, &copy);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK_FOR_HINTS);
    } else if (status == STORAGE_FOUND && copy_has_write(request, &copy)) {
        send_hints(shard, request, copy.record.object_bytes);
    } else if (status == STORAGE_FOUND && !request->lifetime.is_unpinned) {
        replica_lost(shard, request->partition);
        trees_doubt(shard, request->partition);
    }
}

/* For a replica that could not use the delta. */
static void send_whole(struct shard *shard, struct request *request, struct participant *replica) {
    struct copy copy;
    if (request->write.whole.size > 0) {
        send_put(shard, request, replica, blob_view(&request->write.whole), SEND_NOW);
    } else if (replica_load(shard, request->partition, request->operation.key, &copy) == STORAGE_FOUND &&
               copy_has_write(request, &copy)) {
        send_put(shard, request, replica, copy.record.object_bytes, SEND_NOW);
    } else {
        replica->state = PARTICIPANT_FAILED;
    }
}

/* ---- what is sent ---- */

/* What the other replicas get instead of the whole object. */
struct payload {
    enum { PAYLOAD_WHOLE, PAYLOAD_SIBLING, PAYLOAD_PIECES } kind;
    const struct object *object;
};

/* The new value by itself, as a coordinator without any siblings would have written it. NULL unless the siblings are
 * large. A replica that lacks one of them gets it from anti-entropy or read repair. */
static struct object *lone_sibling(struct shard *shard, const struct request *request, const struct draft *draft,
                                   const struct effect *effect) {
    const struct stamp *stamp = &request->write.version.stamp;
    const bool adds_sibling = effect != NULL && effect->kind == EFFECT_VALUE &&
                              !request_has(request, OPERATION_PLAIN) && draft->object.collection == NULL &&
                              !request_writes_hint(shard, request);
    const struct value *value = adds_sibling ? object_find(&draft->object, stamp->dot) : NULL;
    if (value == NULL || object_value_bytes(&draft->object) - value->bytes.size < shard->options.outline_bytes) {
        return NULL;
    }
    const struct object nothing = object_empty();
    struct object *sibling = ARENA_ARRAY(&shard->scratch, struct object, 1);
    *sibling = object_put(&nothing, &effect->past, stamp, value, draft->rule, &shard->scratch);
    sibling->lifetime = draft->object.lifetime;
    return sibling;
}

/* A write that gives way has a timestamp only just later than what it deletes. The key's expiry time may have been set
 * later than that, and a cluster-wide scan believes the replica whose object has the latest time (census.h). */
static void raise_above(const struct object *before, struct object *object, struct object *sent) {
    uint64_t latest = object_greatest_time(before).value;
    if (latest > object->context.greatest.value) {
        object->context.greatest.value = latest + 1;
        if (sent != NULL) {
            sent->context.greatest.value = latest + 1;
        }
    }
}

/* The writes have loaded every node that their delta needs. If one is missing all the same, the replicas get the header
 * and fetch what they lack. A draft that installs a staged tree brings its own delta. */
static struct payload pieces_payload(struct shard *shard, struct request *request, const struct draft *draft) {
    struct object delta = draft->has_delta ? draft->delta : draft->object;
    if (!draft->has_delta) {
        (void)part_delta(&draft->object, draft->trees, &shard->scratch, &delta);
    }
    request_keep(shard, &request->write.whole, encode(shard, &delta));
    return (struct payload){.kind = PAYLOAD_PIECES};
}

/* The request may have found the collection alive at any time since it began. */
static void note_renewal(const struct shard *shard, struct request *request, const struct copy *copy,
                         const struct draft *draft) {
    if (draft->object.collection != NULL && request->write.renewal_deadline.ms == 0) {
        const uint64_t age_ms = (shard_now(shard).ns - request->begun.ns) / NS_PER_MS + request->write.task_ms + 1;
        const struct wall_time begun = {max_u64(shard_wall(shard).ms, age_ms) - age_ms};
        request->write.renewal_deadline = renewal_deadline(&copy->object, &draft->object, begun);
    }
}

static struct payload choose_payload(struct shard *shard, struct request *request, const struct copy *copy,
                                     struct draft *draft, const struct effect *effect) {
    struct object *sent = lone_sibling(shard, request, draft, effect);
    const struct payload payload = {.kind = sent != NULL ? PAYLOAD_SIBLING : PAYLOAD_WHOLE, .object = sent};
    if (request_has(request, OPERATION_GIVES_WAY)) {
        raise_above(&copy->object, &draft->object, sent);
    }
    if (draft->object.collection == NULL) {
        return payload;
    }
    note_renewal(shard, request, copy, draft);
    return pieces_payload(shard, request, draft);
}

/* `stored` is the encoded object in this node's store. */
static void send_payload(struct shard *shard, struct request *request, const struct payload *payload,
                         struct view stored) {
    const struct view sent = payload->kind == PAYLOAD_PIECES    ? blob_view(&request->write.whole)
                             : payload->kind == PAYLOAD_SIBLING ? encode(shard, payload->object)
                                                                : stored;
    send_to_replicas(shard, request, sent);
    send_hints(shard, request, sent);
    send_to_regions(shard, request, sent);
}

/* ---- storing ---- */

/* A coordinator that is a fallback stores its own copy as a hint. Returns false if it has no room for one. */
static bool address_own_hint(struct shard *shard, struct request *request, struct copy *copy) {
    const struct participant *self = quorum_self(&request->quorum);
    if (!hint_count_has_room(shard) || !hint_owners_add(&copy->hint_for, participant_replica_id(request, self))) {
        return false;
    }
    trace_hint(shard, request, self);
    return true;
}

/* This node's store has failed or is too far behind. The write is not sent either, because this node would forget its
 * dot and assign it again. NOREPLICAS makes a forwarding node try another replica. */
static void fail_unstored(struct shard *shard, struct request *request) {
    if (request->origin.source.lane != NULL) {
        request_finish_with(shard, request, OUTCOME_NOREPLICAS, "");
    } else if (shard->has_failed_store) {
        request_refuse_because(shard, request, REASON_STORE_FAILED, VIEW(STORE_FAILED_DETAIL));
    } else {
        request_finish_with(shard, request, OUTCOME_BUSY, "");
    }
}

static void await_own_write(struct shard *shard, struct request *request, enum storage_status status) {
    struct participant *self = quorum_self(&request->quorum);
    request->state = REQUEST_COMMITTING;
    self->state = status == STORAGE_FOUND ? PARTICIPANT_ANSWERED : PARTICIPANT_ASKED;
    self->asked = shard_now(shard);
}

/* Writes the object to this node's store and waits for its disk. Returns false if the request has ended instead. */
static bool store(struct shard *shard, struct request *request, struct copy *copy, const struct object *object) {
    struct view key = request->operation.key;
    participants_begin_write(shard, request);
    if (request_writes_hint(shard, request) && !address_own_hint(shard, request, copy)) {
        request_refuse(shard, request,
                       VIEW("BUSY this fallback node cannot store any more hints; nothing was written"));
        return false;
    }
    copy->writer = copy->writer != 0 ? copy->writer : request_sole_client(request);
    enum storage_status status = replica_write(shard, request->partition, key, copy, object, request->id);
    if (status == STORAGE_ERROR) {
        fail_unstored(shard, request);
        return false;
    }
    versioning_forget_retired(shard, key, copy->record.local.actor);
    request->write.is_sent = true;
    request->agreement.phase = AGREEMENT_NONE; /* a sloppy write is answered whoever leads */
    await_own_write(shard, request, status);
    return true;
}

/* A header alone cannot stand in for the delta here, because no store would have the elements. */
static void propose(struct shard *shard, struct request *request, const struct copy *copy, const struct draft *draft,
                    const struct effect *effect) {
    const struct object *sibling = lone_sibling(shard, request, draft, effect);
    struct object delta = sibling != NULL ? *sibling : draft->object;
    if (delta.collection != NULL && !part_delta(&draft->object, draft->trees, &shard->scratch, &delta)) {
        request_finish_with(shard, request, OUTCOME_BUSY, "");
        return;
    }
    /* Only the draft remembers that more fields are to be reclaimed. */
    struct orset_header header;
    if (request->operation.kind == OPERATION_UPKEEP && draft->object.collection != NULL &&
        orset_header_decode(draft->object.collection->bytes, &shard->scratch, &header) &&
        header.jobs[ORSET_JOB_RECLAIM].size > 0) {
        collection_work_add(shard, request->partition, request->operation.key, WORK_RECLAIM);
    }
    request->write.version.after = copy->record.local;
    request->write.base_fingerprint = copy->object.collection != NULL ? copy->object.collection->fingerprint : 0;
    if (!request_is_linearizable(request)) {
        note_renewal(shard, request, copy, draft);
    }
    if (request_has(request, OPERATION_GIVES_WAY) && !request_is_linearizable(request)) {
        raise_above(&copy->object, &delta, NULL);
    }
    request_rely_on(shard, request, &draft->object);
    /* A restore keeps old timestamps, but the key must count as written now (consensus/expiry_time.h). */
    delta.context.greatest = hybrid_time_max(delta.context.greatest, request->write.version.stamp.time);
    const struct hybrid_time latest = hybrid_time_max(delta.context.greatest, object_greatest_time(&draft->object));
    agreement_propose(shard, request, encode(shard, &delta), latest);
}

void commit_draft(struct shard *shard, struct request *request, struct copy *copy, struct draft *draft,
                  const struct effect *effect, const struct write_log *log) {
    ENSURE(draft->is_changed && request->wait == WAIT_NONE);
    versioning_commit(shard, request, copy, draft, effect);
    lifetimes_finish_draft(shard, request, copy, draft, effect);
    const struct element_write *elements = copy_elements(shard, effect);
    if (request_needs_leader(request) && !operation_is_sloppy(&request->operation)) {
        const uint64_t id = request->id;
        const bool has_large_result = request->write.computed.size >= LARGE_VALUE_BYTES;
        propose(shard, request, copy, draft, effect);
        if (shard_traces_keys(shard) && request_find(shard, id) != NULL && !request_is_linearizable(request)) {
            trace_entry(shard, request, draft, elements, log);
        }
        if (has_large_result && request_find(shard, id) != NULL) {
            blob_give(&shard->blobs, &request->write.computed); /* the log entry has the value now */
        }
        return;
    }
    const struct payload payload = choose_payload(shard, request, copy, draft, effect);
    if (request->operation.kind == OPERATION_EXPIRE) {
        request_trace(shard, request, (struct trace_record){.kind = TRACE_EXPIRY_SET, .object = &draft->object});
    }
    if (!store(shard, request, copy, &draft->object)) {
        return;
    }
    struct view stored = replica_written(shard, request->partition);
    trace_writes(shard, request, &(struct logged_write){request->write.dot, stored, elements}, log);
    send_payload(shard, request, &payload, stored);
    commit_advance(shard, request);
}

bool commit_merged(struct shard *shard, struct request *request, struct copy *copy, const struct object *merged,
                   const struct object *delta) {
    request_keep(shard, &request->write.whole, encode(shard, delta));
    if (!store(shard, request, copy, merged)) {
        return false;
    }
    send_payload(shard, request, &(struct payload){.kind = PAYLOAD_PIECES}, (struct view){0});
    return true;
}

/* ---- answers ---- */

/* A replica whose disk hangs stays reachable, so a write with a fallback gives it only half of the time that is left.
 */
static void limit_wait_for_replicas(struct shard *shard, struct request *request) {
    const struct quorum *quorum = &request->quorum;
    if (quorum->count > quorum->replica_count && !quorum->is_overdue && !timer_is_scheduled(&request->hedge.timer)) {
        const uint32_t left_ms = request_left_ms(shard, request, request->operation.deadline_ms);
        const uint32_t limit_ms = left_ms < shard->options.deadline_ms ? left_ms : shard->options.deadline_ms;
        timers_schedule(&shard->timers, &request->hedge.timer, instant_after_ms(shard_now(shard), limit_ms / 2));
    }
}

void commit_advance(struct shard *shard, struct request *request) {
    if (request->wait != WAIT_NONE) {
        return; /* the request looks at all answers when it continues */
    }
    switch (quorum_judge_write(&request->quorum)) {
    case QUORUM_PENDING:
        limit_wait_for_replicas(shard, request);
        break;
    case QUORUM_SUCCEEDED:
        if (request->write.renewal_deadline.ms != 0 && shard_wall(shard).ms >= request->write.renewal_deadline.ms) {
            request_fail(shard, request);
            break;
        }
        shard->coordinator->puts++;
        request_succeed(shard, request);
        break;
    case QUORUM_IN_DOUBT:
        request_fail(shard, request);
        break;
    }
}

void commit_replace_missing(struct shard *shard, struct request *request) {
    send_hints_from_store(shard, request);
    commit_advance(shard, request);
}

void commit_on_answer(struct shard *shard, struct peer *peer, const struct message_put_answer *answer) {
    struct request *request = request_find_by_wire_id(shard, answer->request);
    struct participant *participant = request == NULL ? NULL : quorum_find(&request->quorum, peer->member);
    if (participant == NULL || request->state != REQUEST_COMMITTING || participant->state != PARTICIPANT_ASKED) {
        return;
    }
    if (answer->status == ANSWER_STORED) {
        progress_peer_moved(shard, peer);
        participant_mark_answered(shard, participant);
        commit_advance(shard, request);
        return;
    }
    /* ANSWER_OTHER: the replica got only a header, and has now fetched what it lacks. */
    participant->state = answer->status == ANSWER_OTHER ? PARTICIPANT_IDLE : PARTICIPANT_FAILED;
    if (answer->status == ANSWER_OTHER) {
        send_whole(shard, request, participant);
    }
    commit_replace_missing(shard, request);
}

void commit_on_stored(struct shard *shard, struct request *request, bool is_durable) {
    struct participant *self = quorum_self(&request->quorum);
    if (is_durable) {
        participant_mark_answered(shard, self);
    } else {
        self->state = PARTICIPANT_FAILED;
    }
    commit_advance(shard, request);
}
