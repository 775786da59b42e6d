#include "coordinator/reads/read.h"

#include "base/mutant.h"
#include "coordinator/writes/batch.h"
#include "apply/apply_collection.h"
#include "apply/field_read.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/writes/lifetimes.h"
#include "coordinator/locks/locks.h"
#include "coordinator/log/agreement.h"
#include "coordinator/reads/long_reads.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/request_events.h"
#include "links/progress.h"
#include "queues/held_replies.h"
#include "queues/waits.h"
#include "queues/woken_clients.h"
#include "regions/shipping_types.h"
#include "replica/absences.h"
#include "replica/change_times.h"
#include "replica/sync/informed.h"
#include "replica/label.h"
#include "types/type_call.h"
#include "replica/collections/catch_ups.h"
#include "replica/key_version.h"
#include "replica/sync/missed_writes.h"
#include "replica/unsynced_batches.h"
#include "version/bit_history.h"
#include "wire/operations/string_range.h"

enum { OWN_OBJECT_BYTES_MAX = 1024, RECONNECT_POLL_MS = 20 };

/* ---- asking ---- */

static bool ask(struct shard *shard, struct request *request, struct participant *participant) {
    struct buffer *output = lane_output(shard, participant->member, request->partition, request->operation.key.size);
    if (output == NULL) {
        participant->state = PARTICIPANT_FAILED;
        return false;
    }
    struct message_read read = {
        .request = request_wire_id(request),
        .partition = request->partition,
        .placement_mark = ring_placement_mark(request->ring, request->partition),
        .wants_whole = participant->fetch >= FETCH_IF_SMALL,
        .lacks_room = participant->fetch == FETCH_IF_SMALL,
        .has_digest = request->read.own != OWN_COPY_LOADING,
        .digest = request->read.own_digest,
        .key = request->operation.key,
    };
    message_encode_read(output, &read);
    participant_mark_asked(shard, participant);
    return true;
}

/* A leader knows for itself whether it is current, and a client that is about to block has just read the key. */
static uint8_t preferred_copies(const struct shard *shard, const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    if (request_needs_leader(request) || operation_is(&request->operation, TRAIT_SLEEPS)) {
        return quorum->read_quorum;
    }
    const uint8_t overlapping = missed_writes_overlap(request->keyspace, quorum->replica_count);
    return quorum->read_quorum < overlapping && missed_writes_are_possible(shard, request->partition)
               ? overlapping
               : quorum->read_quorum;
}

/* Whether the leader's own copy is enough. An eventual key can also have sloppy writes, which a replica misses only
 * while it is out of touch. A client that names a quorum wants that many copies compared and repaired. */
static bool reads_alone(const struct shard *shard, const struct request *request) {
    const struct operation *operation = &request->operation;
    return request_needs_leader(request) && leader_is_current(shard, request->partition) &&
           (request_is_linearizable(request) ||
            (operation->read_quorum <= 1 && operation->primary_read_quorum <= 1 &&
             !missed_writes_are_possible(shard, request->partition) && request_replica_is_in_sync(shard, request)));
}

static bool is_widened(const struct request *request) {
    return request->quorum.preferred_copies > request->quorum.read_quorum;
}

/* The fastest reachable replica that was not asked yet, or NULL. Equally fast ones take
 * turns. */
static struct participant *best_idle_replica(const struct shard *shard, struct request *request) {
    struct quorum *quorum = &request->quorum;
    struct participant *best = NULL;
    uint64_t best_latency = UINT64_MAX;
    for (uint32_t offset = 0; offset < quorum->replica_count; offset++) {
        struct participant *replica = &quorum->participants[(request->id + offset) % quorum->replica_count];
        if (replica->state != PARTICIPANT_IDLE || !participant_is_reachable(shard, request, replica)) {
            continue;
        }
        uint64_t latency = read_latency_class(&shard->peers[replica->member.value]);
        if (is_widened(request) && missed_writes_may_be_at(shard, request->partition, replica->member)) {
            latency += UINT32_MAX; /* it may be the one that was away, and its link is then busy with repairs */
        }
        if (latency < best_latency) {
            best_latency = latency;
            best = replica;
        }
    }
    return best;
}

/* Whether a participant was asked for its value bytes, and is not overdue yet. */
static bool is_fetching(const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    for (uint32_t i = 0; i < quorum->count && !request->read.is_overdue; i++) {
        if (quorum->participants[i].state == PARTICIPANT_ASKED && quorum->participants[i].fetch >= FETCH_IF_SMALL) {
            return true;
        }
    }
    return false;
}

/* Asks the participants again whose outlines waited for another one's bytes. If those bytes have come, an outline is
 * enough now. If they are overdue, each participant is asked for its own. */
static void ask_again_after_fetch(struct shard *shard, struct request *request) {
    if (is_fetching(request)) {
        return;
    }
    for (uint32_t i = 0; i < request->quorum.count; i++) {
        struct participant *participant = &request->quorum.participants[i];
        if (participant->state == PARTICIPANT_ASKED && participant->fetch == FETCH_AFTER_OTHER) {
            participant->fetch = request->read.is_overdue ? FETCH_IF_SMALL : FETCH_NONE;
            (void)ask(shard, request, participant);
        }
    }
}

static bool ask_one_more(struct shard *shard, struct request *request) {
    struct participant *replica;
    while ((replica = best_idle_replica(shard, request)) != NULL) {
        replica->fetch = request->read.own == OWN_COPY_ABSENT && !is_fetching(request) ? FETCH_IF_SMALL : FETCH_NONE;
        if (ask(shard, request, replica)) {
            return true;
        }
    }
    return false;
}

/* For each replica that cannot answer, asks the fallback that most likely holds its hints. */
static void ask_fallbacks(struct shard *shard, struct request *request) {
    if (request_needs_leader(request) && request->quorum.read_quorum <= majority_of(request->quorum.replica_count)) {
        return;
    }
    for (uint32_t i = 0; i < request->quorum.count; i++) {
        const struct participant *participant = &request->quorum.participants[i];
        bool cannot_answer =
            participant_is_missing(participant) ||
            (participant->state == PARTICIPANT_IDLE && !participant_is_reachable(shard, request, participant));
        struct participant *fallback =
            cannot_answer && !participant->is_replaced ? participants_add_fallback(shard, request, i) : NULL;
        if (fallback != NULL) {
            (void)ask(shard, request, fallback);
        }
    }
}

/* From half its deadline on, a read hedges without credit. It would otherwise fail with a replica left to ask. */
static struct instant free_hedge_time(const struct request *request) {
    return instant_after_ms(request->begun, request->operation.deadline_ms / 2);
}

static void schedule_hedge(struct shard *shard, struct request *request) {
    const struct quorum *quorum = &request->quorum;
    uint64_t slowest = HEDGE_DELAY_MS_MIN * NS_PER_MS;
    for (uint32_t i = 0; i < quorum->count; i++) {
        if (quorum->participants[i].state == PARTICIPANT_ASKED && i != quorum->self) {
            uint64_t latency = peer_of(shard, quorum->participants[i].member)->latency_p95_ns;
            slowest = latency > slowest ? latency : slowest;
        }
    }
    struct instant now = shard_now(shard);
    struct instant latest = free_hedge_time(request);
    struct instant due = {now.ns + slowest};
    timers_schedule(&shard->timers, &request->hedge.timer, now.ns < latest.ns && latest.ns < due.ns ? latest : due);
}

/* ---- read repair ---- */

/* A read cannot wait for room at the replica, so a large value is left to anti-entropy, which claims it. */
static void send_repair(struct shard *shard, const struct request *request, struct member_index member,
                        struct view object) {
    if (object.size > MEMORY_LARGE_BYTES && shard->load.budget.shared != NULL) {
        missed_writes_notify(shard, request->partition, member);
        return;
    }
    struct buffer *output = key_lane_output(shard, request->operation.key, member, request->partition, object.size);
    if (output == NULL) {
        return;
    }
    struct message_put put =
        replica_put_message(shard, request->ring, request->partition, request->operation.key, object);
    put.flags = PUT_REPAIR;
    message_encode_put(output, &put);
    shard->coordinator->repairs++;
    request_trace(shard, request, (struct trace_record){.kind = TRACE_REPAIRED, .peer = member});
}

/* A replica that matched this node's copy is not stale unless another node had more. Whatever else this node has
 * received since then is on its way to that replica too. Returns how many other replicas needed no repair. */
static uint32_t repair_stale_replicas(struct shard *shard, const struct request *request, struct view merged) {
    const struct quorum *quorum = &request->quorum;
    struct digest digest = {0, 0};
    bool has_digest = false;
    uint32_t current = 0;
    for (uint32_t i = 0; i < quorum->replica_count && merged.size > 0; i++) {
        const struct participant *replica = &quorum->participants[i];
        if (replica->state != PARTICIPANT_ANSWERED || i == quorum->self) {
            continue;
        }
        if (!request->read.has_merged && digest_equal(replica->digest, request->read.own_digest)) {
            current++;
            continue;
        }
        if (!has_digest) {
            digest = replica_digest(shard, merged);
            has_digest = true;
        }
        if (digest_equal(replica->digest, digest)) {
            current++;
        } else {
            send_repair(shard, request, replica->member, merged);
        }
    }
    return current;
}

/* Nothing waits for a repair, so the merged copy may stay on fewer than W nodes (no_ops.h). */
static void note_sole_holder(const struct shard *shard, struct request *request) {
    if (shipping_is_on(shard)) {
        request->read.sole_holder = sole_holder_bit(ring_member(shard->ring, shard->self)->id);
    }
}

/* ---- what follows the phase ---- */

/* An OPERATION_WAIT_FOR_ITEM runs a command that replies 0 if the client has nothing to take. The client then sleeps.
 * One that has no time to sleep is leaving, and passes its turn on to the next blocked client. */
static void finish_wait(struct shard *shard, struct request *request, const struct result *result) {
    const struct operation *operation = &request->operation;
    const struct view key = arena_copy(&shard->scratch, operation->key);
    const int64_t waiter = operation->wait_for_item.waiter;
    bool has_items = !view_equal(result->object, VIEW(":0\r\n")) && result->reason != REASON_WRONG_TYPE;
    if (operation->wait_for_item.timeout_ms > 0 && (!has_items || waits_is_behind_woken(shard, key, waiter))) {
        waits_begin(shard, operation, &request->origin);
        request_leave(shard, request);
        woken_clients_remove(shard, key, waiter);
        return;
    }
    if (operation->wait_for_item.timeout_ms > 0) {
        const uint8_t first[] = {':', '0' + WAIT_WOKEN_FIRST, '\r', '\n'};
        const struct result woken = {.outcome = OUTCOME_DONE, .object = view_of(first, sizeof(first))};
        waits_leave(shard, key, waiter);
        if (waits_go_first(shard, operation) && !woken_clients_include(shard, key, waiter)) {
            woken_clients_add(shard, key, waiter); /* later pops could otherwise overtake it again and again */
        }
        request_finish(shard, request, waits_go_first(shard, operation) ? &woken : result);
        return;
    }
    waits_leave(shard, key, waiter);
    held_replies_mover_done(shard, key, waiter, &request->origin);
    request_finish(shard, request, result);
    if (has_items) {
        waits_wake(shard, key, 1);
    }
    woken_clients_remove(shard, key, waiter);
}

static void finish_long_read(struct shard *shard, struct request *request, const struct result *result) {
    if (result != NULL) {
        request_finish(shard, request, result);
    } else {
        request_queue_again(shard, request);
    }
}

/* Siblings stay whole, because their bytes can decide which of them is shown. */
static void cut_string(struct shard *shard, struct view range, struct result *result) {
    struct object object;
    if (result->object.size <= OWN_OBJECT_BYTES_MAX || !object_decode(result->object, &shard->scratch, &object) ||
        object.collection != NULL || object.value_count != 1 || object.values[0].type != VALUE_STRING) {
        return;
    }
    ENSURE(result->context.size == 0);
    struct value cut = object.values[0];
    const struct view string = bit_history_strip(&cut);
    cut.format = VALUE_FORMAT;
    cut.bytes = string_range_select(range, string);
    if (cut.bytes.size > string.size / 2) {
        return; /* the copy would cost more than it saves */
    }
    object.values = &cut;
    buffer_clear(&shard->encoded);
    object_encode(&shard->encoded, &object);
    result->object = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    uint8_t *size = arena_take(&shard->scratch, VARINT_BYTES_MOST);
    result->context = view_of(size, (size_t)(varint_store(size, string.size) - size));
}

static void answer_read(struct shard *shard, struct request *request, const struct copy *copy) {
    struct result result = {.outcome = OUTCOME_DONE, .object = copy->record.object_bytes};
    bool runs_command = operation_is(&request->operation, TRAIT_COMMAND);
    bool expands = request->operation.kind == OPERATION_READ_WHOLE && copy->object.collection != NULL;
    bool reads_field = field_read_applies(&request->operation, &copy->object) ||
                       watch_read_applies(&request->operation, &copy->object);
    bool is_long = false;
    if ((runs_command || expands || reads_field) && !batch_apply_read(shard, request, copy, &result, &is_long)) {
        return;
    }
    if (request->operation.kind == OPERATION_READ && request->operation.read.omits_string) {
        cut_string(shard, request->operation.context, &result);
    }
    if (operation_is_watch(&request->operation) && replica_role(shard, request->partition) == ROLE_HOLDER) {
        result.absent_since = absences_watch(shard, request->partition, request->operation.key, &copy->object);
    }
    if (request->operation.client != 0) {
        result.context = key_access_prepend(shard, request->operation.key, copy->record.object_bytes, result.context);
    }
    if (request->operation.event == KEY_EVENT_KEYMISS) {
        request_events_keep_miss(shard, request, copy->record.object_bytes);
    }
    if (request->operation.kind == OPERATION_READ && result.outcome == OUTCOME_DONE && result.reason == REASON_NONE &&
        key_lock_is_of_transaction(shard, request->operation.key)) {
        result.reason = REASON_HELD;
    }
    result.unchanged_us = change_times_age_us(shard->change_times, request->operation.key, shard_now(shard));
    shard->coordinator->reads += result.outcome == OUTCOME_DONE ? 1 : 0;
    if (is_long) {
        long_read_begin(shard, request, copy, &result, finish_long_read);
        request_unlock(shard, request);
    } else if (runs_command && result.outcome == OUTCOME_DONE && operation_is(&request->operation, TRAIT_SLEEPS)) {
        finish_wait(shard, request, &result);
    } else {
        request_finish(shard, request, &result);
    }
}

/* Returns false if the request must wait. The copy of a plain GET is not decoded yet. */
static bool rely_on_copy(struct shard *shard, struct request *request, const struct copy *copy) {
    struct object object = copy->object;
    if (object_is_absent(&object) && copy->record.object_bytes.size > 0) {
        (void)object_decode(copy->record.object_bytes, &shard->scratch, &object);
    }
    request_rely_on(shard, request, &object);
    return !agreement_awaits_expiries(shard, request, &object);
}

static void use_merged_copy(struct shard *shard, struct request *request, struct copy *copy) {
    if (request_needs_leader(request) && !rely_on_copy(shard, request, copy)) {
        return;
    }
    if (operation_is_read(&request->operation)) {
        answer_read(shard, request, copy);
    } else if (request_has(request, OPERATION_MAY_SKIP_READ) && !request_needs_leader(request) &&
               !participants_suffice_to_write(shard, request)) {
        request_finish_with(shard, request, OUTCOME_NOREPLICAS, ""); /* at once, as for a plain SET */
    } else if (request->operation.kind == OPERATION_LOCK) {
        lifetimes_prepare_lock(shard, request, copy);
        locks_grant(shard, request, copy);
    } else {
        batch_after_read(shard, request, copy);
    }
}

/* Some writes stay available when R copies cannot be read. A DEL reads only to avoid writing a tombstone for an absent
 * key. An addition to a collection is right whatever else the collection holds, and so is a transaction of SETs. */
static bool may_write_unread(struct shard *shard, const struct request *request) {
    if (request_is_linearizable(request)) {
        return false;
    }
    if (operation_may_skip_read(&request->operation)) {
        return request->operation.kind != OPERATION_PUT || !quorum_is_strict_for_writes(&request->quorum);
    }
    if (operation_is(&request->operation, TRAIT_COMMAND)) {
        const struct type_command *command = type_command_find(type_arguments_name(request->operation.value));
        struct type_call call = {0};
        return request->operation.kind == OPERATION_UPDATE && command != NULL &&
               type_arguments_decode(request->operation.value, request->operation.key, &shard->scratch, &call) &&
               type_may_skip_read(command, call.arguments, call.count);
    }
    const uint32_t del = OPERATION_TOMBSTONE | OPERATION_IF_PRESENT;
    const uint32_t needs_key = OPERATION_GIVES_WAY | OPERATION_RETURN_OLD;
    return (request->operation.flags & (del | needs_key)) == del && request->operation.ttl_conditions == 0;
}

static void end_phase(struct shard *shard, struct request *request);

/* The reply to a DEL or an addition depends on the key, and a leader must not guess it. A majority of the copies is
 * enough to know it, however large R is. */
static bool may_skip_missing_copies(struct shard *shard, const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    return may_write_unread(shard, request) &&
           (!request_needs_leader(request) || operation_may_skip_read(&request->operation) ||
            quorum->copies >= majority_of(quorum->placements[PLACEMENT_READ].replica_count));
}

/* Every reachable node has answered, and that is not enough. A late one may still answer before the deadline. */
static void give_up(struct shard *shard, struct request *request) {
    timers_cancel(&shard->timers, &request->hedge.timer);
    if (may_skip_missing_copies(shard, request)) {
        request_trace(shard, request, (struct trace_record){.kind = TRACE_UNREAD});
        if (operation_may_skip_read(&request->operation) || request_needs_leader(request)) {
            end_phase(shard, request);
            return;
        }
        request->write.mode = request->write.mode == WRITE_SHARED ? WRITE_SHARED : WRITE_UNREAD;
        note_sole_holder(shard, request);
        batch_begin(shard, request);
    } else if (quorum_outstanding(&request->quorum).late == 0) {
        request_fail(shard, request);
    }
}

/* ---- this node's copy ---- */

/* A damaged record has been discarded, and is absent now. */
static enum storage_status load_encoded(struct shard *shard, const struct request *request, struct view *ret_object) {
    enum storage_status status = replica_load_bytes(shard, request->partition, request->operation.key, ret_object);
    return status == STORAGE_DAMAGED ? STORAGE_ABSENT : status;
}

/* A GET returns the object as it is stored, without decoding it. */
static bool is_plain_get(const struct request *request) {
    return request->operation.kind == OPERATION_READ && request->operation.value.size == 0 &&
           !operation_is_watch(&request->operation);
}

static bool uses_kept_object(const struct request *request) {
    return request->read.own_object.size > 0 && !request->read.has_merged;
}

static enum storage_status load_merged(struct shard *shard, const struct request *request, struct copy *ret_copy) {
    if (is_plain_get(request)) {
        *ret_copy = (struct copy){.record = {.object_bytes = blob_view(&request->read.own_object)}};
        enum storage_status status =
            uses_kept_object(request) ? STORAGE_FOUND : load_encoded(shard, request, &ret_copy->record.object_bytes);
        if (status != STORAGE_FOUND || !object_bytes_have_collection(ret_copy->record.object_bytes)) {
            return status;
        }
    }
    if (request->operation.kind == OPERATION_LOCK) { /* the transaction may put the copy into a redo record */
        enum storage_status status = unsynced_batches_await(shard, request->operation.key);
        if (status == STORAGE_PENDING || status == STORAGE_ERROR) {
            return status;
        }
    }
    return operation_is_read(&request->operation)
               ? collections_load_to_read(shard, request->partition, request->operation.key, ret_copy)
               : collections_load_prepared(shard, request->partition, request->operation.key, ret_copy);
}

static void refuse_unreadable(struct shard *shard, struct request *request) {
    request_refuse_because(shard, request, REASON_STORE_FAILED,
                           VIEW("IOERR this node cannot read its copy of the key"));
}

static void end_phase(struct shard *shard, struct request *request) {
    struct copy copy;
    enum storage_status status = load_merged(shard, request, &copy);
    request->read.primary_copies = request->quorum.primary_copies;
    if (status == STORAGE_FOUND && lifetimes_must_check(shard, request, copy.record.object_bytes)) {
        request->read.has_merged = true;
        status = lifetimes_check_copy(shard, request);
        status = status == STORAGE_FOUND ? load_merged(shard, request, &copy) : status;
    }
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
        return;
    }
    if (status == STORAGE_DAMAGED || status == STORAGE_ERROR) {
        refuse_unreadable(shard, request);
        return;
    }
    timers_cancel(&shard->timers, &request->hedge.timer);
    if (request_lost_data(shard, request)) {
        read_begin(shard, request); /* the answers were merged into a record that may be gone */
        return;
    }
    const uint32_t holders = 1 + repair_stale_replicas(shard, request, copy.record.object_bytes);
    if (status == STORAGE_FOUND && holders < request->quorum.placements[PLACEMENT_READ].write_quorum &&
        !reads_alone(shard, request)) {
        note_sole_holder(shard, request);
    }
    if (shard->has_prefix_watchers) {
        shard->up.reading(shard, request->operation.key, copy.record.object_bytes);
    }
    use_merged_copy(shard, request, &copy);
}

/* A coordinator that is catching up asks every replica. */
static bool asks_all(const struct shard *shard, const struct request *request) {
    return !request_replica_is_in_sync(shard, request);
}

static bool is_over(const struct request *request, bool wants_all) {
    return quorum_read_is_over(&request->quorum, wants_all, !request->read.is_overdue);
}

/* A replica that has just returned is most likely behind, and has no connections yet. It keeps trying the others. */
static bool awaits_reconnection(const struct shard *shard, const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    if (!is_widened(request) || !quorum_prefers_more(quorum) || !missed_writes_expect_peers(shard)) {
        return false;
    }
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        if (i != quorum->self && quorum->participants[i].state == PARTICIPANT_ANSWERED) {
            return false;
        }
    }
    return true;
}

static void retry_replicas(struct shard *shard, struct request *request) {
    struct quorum *quorum = &request->quorum;
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        if (quorum->participants[i].state == PARTICIPANT_FAILED) {
            quorum->participants[i].state = PARTICIPANT_IDLE;
        }
    }
    (void)ask_one_more(shard, request);
}

static void end_unless_reconnecting(struct shard *shard, struct request *request) {
    if (awaits_reconnection(shard, request)) {
        timers_schedule(&shard->timers, &request->hedge.timer, instant_after_ms(shard_now(shard), RECONNECT_POLL_MS));
    } else {
        end_phase(shard, request);
    }
}

/* Asks as many more nodes as are needed, or ends the phase. */
static void advance(struct shard *shard, struct request *request) {
    struct quorum *quorum = &request->quorum;
    if (request->wait != WAIT_NONE) {
        return; /* read_continue() will look again */
    }
    /* An addition or a DEL is refused too: its reply would be wrong, and it would miss what another region has. */
    if (informed_is_withheld(shard, request->partition) &&
        (!operation_may_skip_read(&request->operation) || quorum_is_strict_for_writes(quorum))) {
        request_fail_withheld(shard, request);
        return;
    }
    bool wants_all = asks_all(shard, request);
    ask_fallbacks(shard, request);
    if (is_over(request, wants_all)) {
        end_unless_reconnecting(shard, request);
        return;
    }
    uint32_t wanted = quorum_copies_wanted(quorum, wants_all);
    uint32_t expected = quorum->copies + quorum_outstanding(quorum).replicas;
    while (expected < wanted && ask_one_more(shard, request)) {
        expected++;
    }
    ask_fallbacks(shard, request);
    struct outstanding outstanding = quorum_outstanding(quorum);
    if (outstanding.replicas + outstanding.fallbacks > 0) {
        return;
    }
    if (quorum_has_read(quorum) || is_over(request, wants_all)) {
        end_unless_reconnecting(shard, request);
    } else {
        give_up(shard, request);
    }
}

/* A tombstone or an expired value says that the key is missing, which only a replica that is in sync may say. */
static bool shows_key(const struct shard *shard, const struct object *object) {
    return object_has_live(object, shard_wall(shard));
}

/* An addition can create a collection again on replicas that have lost it. Their copies lack all the older elements, so
 * the read also needs a replica that is in sync. */
static void count_own_copy_while_catching_up(struct shard *shard, struct request *request, struct view bytes) {
    struct quorum *quorum = &request->quorum;
    struct object object;
    if (!object_decode(bytes, &shard->scratch, &object) || !shows_key(shard, &object)) {
        return;
    }
    quorum_count_copy(quorum, quorum_self(quorum), false);
    const bool is_collection = object.collection != NULL || object_has_elements(&object);
    if (is_collection && informed_started_incomplete(shard, request->partition) && quorum->primary_read_quorum == 0) {
        quorum->primary_read_quorum = 1;
    }
}

/* A plain SET needs the versions of a large value that it replaces, but not its bytes. */
static bool load_head(struct shard *shard, const struct request *request, struct copy *ret_head) {
    const struct operation *operation = &request->operation;
    return operation->kind == OPERATION_PUT &&
           (operation->flags & ~(uint32_t)OPERATION_ALLOWS_OOM) == (OPERATION_PLAIN | OPERATION_NEEDS_LEADER) &&
           request->write.mode != WRITE_SHARED && request->quorum.read_quorum == 1 &&
           request->quorum.primary_read_quorum == 1 && reads_alone(shard, request) && !shard->has_prefix_watchers &&
           replica_load_head(shard, request->partition, operation->key, ret_head) &&
           !lifetimes_must_check(shard, request, ret_head->record.object_bytes);
}

/* Finding gaps decodes a collection's whole header, and they make no difference if a leader needs no other copy. */
static enum own_copy classify_own_copy(struct shard *shard, const struct request *request, struct view object) {
    if (object.size == 0) {
        return OWN_COPY_ABSENT;
    }
    const bool is_enough =
        request_needs_leader(request) && request->quorum.read_quorum == 1 && request_replica_is_in_sync(shard, request);
    return !is_enough && collections_have_gaps(shard, object) ? OWN_COPY_PARTIAL : OWN_COPY_PRESENT;
}

static void read_own_copy(struct shard *shard, struct request *request) {
    struct participant *self = quorum_self(&request->quorum);
    struct view object;
    struct copy head;
    if (load_head(shard, request, &head)) {
        participant_mark_answered(shard, self);
        quorum_count_copy(&request->quorum, self, true);
        request->read.own = OWN_COPY_PRESENT;
        use_merged_copy(shard, request, &head);
        return;
    }
    enum storage_status status = load_encoded(shard, request, &object);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
        return;
    }
    if (status == STORAGE_ERROR) {
        refuse_unreadable(shard, request);
        return;
    }
    request->losses = shard->replica->losses[request->partition.value];
    request->read.own = classify_own_copy(shard, request, object);
    request->read.own_digest = replica_digest(shard, object);
    bool keeps_object = is_plain_get(request) && object.size <= OWN_OBJECT_BYTES_MAX;
    request_keep(shard, &request->read.own_object, keeps_object ? object : (struct view){0});
    participant_mark_answered(shard, self);
    bool is_replica = quorum_is_replica(&request->quorum, self);
    bool is_in_sync = is_replica && request_replica_is_in_sync(shard, request);
    if (request->read.own == OWN_COPY_PRESENT && is_replica && !is_in_sync) {
        count_own_copy_while_catching_up(shard, request, object);
    } else if (request->read.own == OWN_COPY_PRESENT || is_in_sync) {
        quorum_count_copy(&request->quorum, self, is_in_sync);
    }
    advance(shard, request);
}

/* The hedging delay depends on who has been asked, so it starts again when the disk has answered. */
static void read_own_copy_and_ask(struct shard *shard, struct request *request) {
    const uint64_t id = request->id;
    read_own_copy(shard, request);
    request = request_find(shard, id);
    if (request != NULL && request->state == REQUEST_READING) {
        schedule_hedge(shard, request);
    }
}

/* Without a leader, only replicas that are in sync may decide a lock, a number or an item. Hints could be old. */
static void choose_copies(struct shard *shard, struct request *request) {
    struct quorum *quorum = &request->quorum;
    if (reads_alone(shard, request)) {
        quorum->read_quorum = quorum->primary_read_quorum = 1;
    } else if (request_needs_leader(request)) {
        request_set_ring(request, request->ring); /* an earlier read may have needed only this copy */
    } else if (operation_is_sloppy(&request->operation) && operation_writes_key(&request->operation) &&
               request->operation.kind != OPERATION_EXPIRE && !may_write_unread(shard, request)) {
        quorum->primary_read_quorum = quorum->read_quorum;
    }
}

void read_begin(struct shard *shard, struct request *request) {
    struct request_read *read = &request->read;
    read_earn_hedge_credit(shard->coordinator);
    request->state = REQUEST_READING;
    request->write.mode = request->write.mode == WRITE_SHARED ? WRITE_SHARED : WRITE_ALONE;
    request->losses = shard->replica->losses[request->partition.value];
    read->attempt = (uint8_t)((read->attempt + 1) % READ_ATTEMPTS_TOLD_APART);
    read->first_late = shard->next_request;
    read->began = shard_now(shard);
    read->own = OWN_COPY_LOADING;
    read->has_merged = false;
    read->is_overdue = false;
    choose_copies(shard, request);
    participants_begin_read(shard, request);
    request->quorum.preferred_copies = preferred_copies(shard, request);
    quorum_self(&request->quorum)->state = PARTICIPANT_ASKED;
    read_own_copy_and_ask(shard, request);
}

void read_continue(struct shard *shard, struct request *request) {
    if (request->read.own == OWN_COPY_LOADING) {
        read_own_copy_and_ask(shard, request);
    } else {
        advance(shard, request);
    }
}

void read_replace_missing(struct shard *shard, struct request *request) {
    ask_again_after_fetch(shard, request);
    advance(shard, request);
}

void read_on_hedge(struct shard *shard, struct request *request) {
    struct coordinator *coordinator = shard->coordinator;
    bool has_credit = coordinator->hedge_credit >= HEDGE_COST;
    const bool is_free = shard_now(shard).ns >= free_hedge_time(request).ns;
    request->read.is_overdue = true;
    if (awaits_reconnection(shard, request)) {
        retry_replicas(shard, request);
    }
    if ((has_credit || is_free) && ask_one_more(shard, request)) {
        coordinator->hedges++;
        coordinator->hedge_credit -= has_credit ? HEDGE_COST : 0;
        schedule_hedge(shard, request);
    } else if (!is_free) {
        timers_schedule(&shard->timers, &request->hedge.timer, free_hedge_time(request));
    } else if (!is_widened(request) || !operation_is_read(&request->operation)) {
        request->quorum.is_overdue = true; /* a widened read waits until its deadline, unless a write must follow */
    }
    ask_again_after_fetch(shard, request);
    if (is_over(request, asks_all(shard, request)) || is_widened(request)) {
        advance(shard, request);
    }
}

bool read_can_settle(const struct request *request) {
    return operation_is_read(&request->operation) && quorum_prefers_more(&request->quorum) &&
           quorum_has_read(&request->quorum);
}

void read_on_deadline(struct shard *shard, struct request *request, bool makes_progress) {
    const struct instant second = instant_after_ms(request->begun, 2 * (uint64_t)request->operation.deadline_ms);
    if (request_is_local(request) && shard_now(shard).ns < second.ns &&
        (makes_progress || missed_writes_expect_peers(shard))) {
        timers_schedule(&shard->timers, &request->deadline.timer, second);
        return;
    }
    request->quorum.is_overdue = true;
    request_schedule_progress_check(shard, request); /* the answer may have to wait for the disk */
    advance(shard, request);
}

/* ---- answers ---- */

enum take_outcome {
    TAKEN,
    TAKEN_EMPTY, /* the object shows no key or only some of its elements, so it counts like an absence */
    TAKE_REFUSED,
    TAKE_LACKS_BYTES,
    TAKE_AFTER_DISK,
    TAKE_AFTER_CATCH_UP,
};

static bool is_catching_up(const struct request *request, const struct participant *participant,
                           const struct message_read_answer *answer) {
    return !answer->informed && quorum_is_replica(&request->quorum, participant);
}

static bool decode_answer(struct shard *shard, struct participant *participant,
                          const struct message_read_answer *answer, struct object *ret_object) {
    if (!object_decode(answer->object, &shard->scratch, ret_object) || object_is_absent(ret_object)) {
        return false;
    }
    bool is_outline = answer->status == ANSWER_OUTLINE;
    participant->digest = is_outline ? hash128(answer->object) : replica_digest(shard, answer->object);
    return is_outline || object_is_whole(ret_object);
}

static enum take_outcome merge_object(struct shard *shard, struct request *request, struct participant *participant,
                                      struct copy *copy, const struct object *object, bool may_lack_data) {
    struct view key = request->operation.key;
    struct collection_merge merge = {0};
    enum storage_status status = STORAGE_FOUND;
    if (collections_are_involved(&copy->object, object)) {
        status = collections_merge(shard, request->partition, key, copy, object, &merge);
    } else {
        merge.is_changed = replica_merged(shard, key, copy, object, &merge.object);
    }
    const bool is_absence =
        may_lack_data && status == STORAGE_FOUND && !shows_key(shard, merge.is_changed ? &merge.object : &copy->object);
    if (status == STORAGE_FOUND && merge.is_changed) {
        status = replica_store_merged(shard, request->partition, key, copy, &merge.object,
                                      participant_replica_id(request, quorum_self(&request->quorum)));
    }
    if (status != STORAGE_FOUND) {
        return status == STORAGE_PENDING ? TAKE_AFTER_DISK : TAKE_REFUSED;
    }
    if (merge.progress != MERGE_COMPLETE) {
        catch_ups_begin(shard, request->partition, key, participant->member, &merge,
                        merge.progress == MERGE_BEHIND ? CATCH_UP_FOR_CLIENT : CATCH_UP_IN_BACKGROUND);
    }
    return merge.progress == MERGE_BEHIND && !MUTANT(READ_SKIPS_CATCH_UP) ? TAKE_AFTER_CATCH_UP
           : merge.has_gaps || is_absence                                 ? TAKEN_EMPTY
                                                                          : TAKEN;
}

/* `own` is NULL if this node cannot read its copy. */
static enum take_outcome merge_answer(struct shard *shard, struct request *request, struct participant *participant,
                                      const struct message_read_answer *answer, struct copy *own) {
    struct object object;
    bool is_hint = request_writes_hint(shard, request);
    label_hear_from_afar(shard, answer->fence);
    if (own == NULL || label_refuses(shard, answer->fence, is_hint) ||
        !decode_answer(shard, participant, answer, &object)) {
        return TAKE_REFUSED;
    }
    if (answer->status == ANSWER_OUTLINE && !object_fill(&object, &own->object, &shard->scratch, &object)) {
        return TAKE_LACKS_BYTES;
    }
    struct object unflushed = object;
    if (!floor_leaves(shard, request->operation.key, &unflushed, &object)) {
        return TAKE_REFUSED;
    }
    object.mark = is_hint ? answer->fence : LABEL_FIRST;
    bool is_empty = object.value_count == 0 && object.collection == NULL;
    if (is_empty && object_is_absent(&own->object) && !lifetime_is_set(object.lifetime)) {
        return TAKEN_EMPTY;
    }
    request->read.has_merged = true;
    clock_observe(&shard->clock, shard_wall(shard), object.context.greatest);
    enum take_outcome outcome =
        merge_object(shard, request, participant, own, &object, is_catching_up(request, participant, answer));
    return outcome == TAKEN && is_empty ? TAKEN_EMPTY : outcome;
}

/* If another participant is being asked for bytes already, they may be the same ones, so this one waits for them. */
static void fetch_bytes(struct shard *shard, struct request *request, struct participant *participant, uint64_t bytes) {
    const bool is_large = bytes > MEMORY_LARGE_BYTES;
    if (participant->fetch >= (is_large ? FETCH_AWAITS_ROOM : FETCH_IF_SMALL)) {
        return; /* the outline was delivered twice */
    }
    if (participant->fetch != FETCH_IF_SMALL && is_fetching(request)) {
        participant->fetch = FETCH_AFTER_OTHER;
        return;
    }
    shard->coordinator->fetches++;
    if (is_large) {
        fetches_begin(shard, request, participant, bytes);
    } else {
        participant->fetch = FETCH_IF_SMALL;
        (void)ask(shard, request, participant);
    }
}

void read_fetch(struct shard *shard, struct request *request, struct participant *participant) {
    if (!ask(shard, request, participant)) {
        read_replace_missing(shard, request);
    }
}

static bool is_postponed(enum take_outcome outcome) {
    return outcome == TAKE_AFTER_DISK || outcome == TAKE_AFTER_CATCH_UP;
}

static enum take_outcome take_object(struct shard *shard, struct request *request, struct participant *participant,
                                     const struct message_read_answer *answer) {
    struct copy own;
    enum storage_status status = replica_load(shard, request->partition, request->operation.key, &own);
    enum take_outcome outcome = status == STORAGE_PENDING ? TAKE_AFTER_DISK
                                                          : merge_answer(shard, request, participant, answer,
                                                                         status == STORAGE_ERROR ? NULL : &own);
    if (is_postponed(outcome)) {
        return outcome;
    }
    shard->coordinator->outlines += answer->status == ANSWER_OUTLINE ? 1 : 0;
    if (outcome == TAKE_LACKS_BYTES) {
        fetch_bytes(shard, request, participant, answer->whole_bytes);
    } else if (outcome == TAKE_REFUSED) {
        participant->state = PARTICIPANT_FAILED;
    } else {
        participant_mark_answered(shard, participant);
        if (outcome == TAKEN || answer->informed) {
            quorum_count_copy(&request->quorum, participant, answer->informed);
        }
    }
    return outcome;
}

static enum take_outcome take_same(struct shard *shard, struct request *request, struct participant *participant,
                                   const struct message_read_answer *answer) {
    bool counts = request->read.own != OWN_COPY_PARTIAL || answer->informed;
    if (counts && is_catching_up(request, participant, answer)) {
        struct copy own;
        enum storage_status status = replica_load(shard, request->partition, request->operation.key, &own);
        if (status == STORAGE_PENDING) {
            return TAKE_AFTER_DISK;
        }
        counts = status == STORAGE_FOUND && shows_key(shard, &own.object);
    }
    participant_mark_answered(shard, participant);
    participant->digest = request->read.own_digest;
    if (counts) {
        quorum_count_copy(&request->quorum, participant, answer->informed);
    }
    return TAKEN;
}

static enum take_outcome take_answer(struct shard *shard, struct request *request, struct participant *participant,
                                     const struct message_read_answer *answer) {
    participant->is_catching_up = is_catching_up(request, participant, answer) && answer->status != ANSWER_FAILED &&
                                  answer->status != ANSWER_REFUSED;
    switch (answer->status) {
    case ANSWER_SAME:
        return take_same(shard, request, participant, answer);
    case ANSWER_OBJECT:
    case ANSWER_OUTLINE:
        return take_object(shard, request, participant, answer);
    case ANSWER_ABSENT:
        lifetimes_take_absence(request, answer->object);
        participant_mark_answered(shard, participant);
        participant->digest = hash128((struct view){0});
        if (answer->informed && quorum_is_replica(&request->quorum, participant)) {
            quorum_count_copy(&request->quorum, participant, true);
        }
        break;
    case ANSWER_DEFERRED:
    case ANSWER_STORED:
    case ANSWER_REFUSED:
    case ANSWER_FAILED:
    case ANSWER_OTHER:
        participant->state = PARTICIPANT_FAILED;
        break;
    }
    return TAKEN;
}

void read_on_answer(struct shard *shard, const struct source *source, struct view body) {
    struct message_read_answer answer;
    if (source->lane == NULL || !message_decode_read_answer(body, &answer)) {
        return;
    }
    struct peer *peer = source->lane->peer;
    progress_peer_moved(shard, peer);
    struct request *request = request_find_by_wire_id(shard, answer.request);
    struct participant *participant = request == NULL ? NULL : quorum_find(&request->quorum, peer->member);
    if (participant == NULL || request->state != REQUEST_READING || participant->state != PARTICIPANT_ASKED) {
        return;
    }
    bool has_object = answer.status == ANSWER_OBJECT || answer.status == ANSWER_OUTLINE;
    if (has_object && !floor_leaves_bytes(shard, request->operation.key, answer.object)) {
        answer.status = ANSWER_ABSENT; /* it was read before a flush */
    }
    uint64_t latency_ns = shard_now(shard).ns - participant->asked.ns;
    enum take_outcome outcome = take_answer(shard, request, participant, &answer);
    bool is_behind = outcome == TAKE_AFTER_CATCH_UP;
    /* A replica that is out of memory or disk space discards what a catch-up fetches, so waiting would not help. */
    bool stays_behind = is_behind && !request_writes_hint(shard, request) && !load_takes_put(shard);
    const bool cannot_merge = outcome == TAKE_REFUSED && shard->has_failed_store && is_widened(request);
    if (request_needs_leader(request) &&
        (cannot_merge || (is_behind && (stays_behind || catch_ups_are_slow(shard, request->operation.key))))) {
        leader_step_aside(shard, request->partition); /* the end of the term routes the request again */
        return;
    }
    if (stays_behind) {
        participant->state = PARTICIPANT_FAILED;
    } else if (is_postponed(outcome)) {
        replica_park_message(shard, request->operation.key, read_on_answer, source, body);
        return;
    }
    peer_observe_latency(peer, latency_ns);
    ask_again_after_fetch(shard, request);
    advance(shard, request);
}
