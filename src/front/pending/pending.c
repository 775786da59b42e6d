#include "front/pending/pending.h"

#include "front/key_consistency.h"
#include "front/monitoring/latency.h"
#include "front/ordering/ordering.h"
#include "front/pending/answer.h"
#include "front/scheduling/postponed.h"
#include "front/ordering/rereads.h"
#include "front/scheduling/scheduling.h"
#include "front/tracking/accesses.h"

#include "front/notifications.h"
#include "wire/limit_errors.h"

/* Who wants several keys may have to wait for others, one after the other. */
enum { DEADLINES_OF_MANY = 4 };

/* ---- life ---- */

struct pending *pending_begin(struct front *front, struct session *session, const struct pending_kind *kind,
                              uint32_t parts) {
    struct pending *pending = pool_take(&front->pending_pool);
    pending->session = session;
    pending->session_id = session->id;
    pending->kind = kind;
    pending->parts = parts;
    pending->protocol = session->protocol;
    pending->begun = front->now;
    pending->is_muted = session->replies == REPLIES_OFF || session->replies == REPLIES_SKIP;
    pending->command = session->last_command;
    if (session->reservation.room.claim != 0 || session->reservation.room.unclaimed_bytes != 0) {
        reservations_begin_command(front, session, pending);
    }
    pending->tracking = session->cache != NULL ? accesses_wanted(session) : PENDING_UNTRACKED;
    if (kind != NULL) {
        latency_follow(&front->latency, pending);
    }
    if (session->order.read != READ_UNORDERED) {
        rereads_keep(front, pending, session->order.read);
        session->order.read = READ_UNORDERED;
    }
    if (session->tail == NULL) {
        session->head = pending;
    } else {
        session->tail->next = pending;
    }
    session->tail = pending;
    session->in_flight++;
    return pending;
}

struct pending *pending_begin_ahead(struct front *front, struct session *session, const struct pending_kind *kind) {
    struct pending *pending = pool_take(&front->pending_pool);
    *pending = (struct pending){
        .next = session->head, .session = session, .session_id = session->id, .kind = kind, .parts = 1};
    session->tail = session->head == NULL ? pending : session->tail;
    session->head = pending;
    session->in_flight++;
    return pending;
}

struct pending *pending_begin_apart(struct front *front, const struct pending_kind *kind) {
    struct pending *pending = pool_take(&front->pending_pool);
    ENSURE(kind->outlives_session);
    pending->kind = kind;
    pending->parts = 1;
    pending->protocol = 2;
    pending->begun = front->now;
    return pending;
}

static void give_parts(struct front *front, struct pending *pending) {
    uint32_t count = (uint32_t)(pending->gathered.size / sizeof(struct part));
    for (uint32_t part = 0; part < count; part++) {
        front->backlogs.gathered_bytes -= pending_part(pending, part)->bytes.size;
        blob_give(&front->blobs, &pending_part(pending, part)->bytes);
    }
    blob_give(&front->blobs, &pending->gathered);
}

/* What only an open command needs. */
static void give_scratch(struct front *front, struct pending *pending) {
    reservations_end_command(front, pending);
    if (pending->gathered.data != NULL) {
        give_parts(front, pending);
    }
    blob_give(&front->blobs, &pending->detail);
    blob_give(&front->blobs, &pending->key);
    blob_give(&front->blobs, &pending->rest);
    blob_give(&front->blobs, &pending->extra);
    blob_give(&front->blobs, &pending->pieces);
}

static void leave_blocked(struct front *front, struct pending *pending) {
    if (pending->is_blocked) {
        map_remove(&front->blocked, &pending->blocked);
        pending->is_blocked = false;
    }
}

static void pending_free(struct front *front, struct pending *pending) {
    latency_lose(&front->latency, pending);
    leave_blocked(front, pending);
    if (pending->turn != NULL) {
        pending->turn->is_over = true;
    }
    give_scratch(front, pending);
    blob_give(&front->blobs, &pending->reply);
    blob_give(&front->blobs, &pending->typed);
    blob_give(&front->blobs, &pending->arguments);
    pool_give(&front->pending_pool, pending);
}

void pending_orphan_all(struct front *front, struct session *session) {
    struct pending *next;
    for (struct pending *pending = session->head; pending != NULL; pending = next) {
        next = pending->next;
        pending->session = NULL;
        leave_blocked(front, pending);
        if (pending->answered == pending->submitted) {
            pending_free(front, pending);
        }
    }
    flow_leave(&session->flow);
    session->head = NULL;
    session->tail = NULL;
    session->scatter = NULL;
    session->line_bytes = 0;
    session->in_flight = 0;
    session->held_bytes = 0;
}

uint32_t pending_usual_deadline_ms(const struct front *front, const struct operation *operation) {
    bool waits_for_many = operation_transaction(operation).on_keys || operation->kind == OPERATION_TABLE;
    return front->options.deadline_ms * (waits_for_many ? DEADLINES_OF_MANY : 1);
}

static void note_filled_key(const struct pending *pending, const struct operation *operation) {
    const bool is_on_any_key = operation->kind == OPERATION_PROGRAM || operation_transaction(operation).on_keys;
    if ((is_on_any_key || operation->kind == OPERATION_UPDATE) && pending->session != NULL &&
        !pending->kind->only_removes) {
        pending->session->filled_keys |= is_on_any_key ? UINT64_MAX : key_bit(operation->key);
    }
}

/* WATCH may have seen a write that only the key's coordinator has so far. If the client then read the older value from
 * other replicas, EXEC would notice no change, and would overwrite that write. And with `ordering strict`, a read must
 * wait for the blocked clients of a collection, which only the coordinator knows (queues/woken_clients.h). */
static bool must_read_at_coordinator(const struct front *front, const struct pending *pending,
                                     const struct operation *operation) {
    /* A read of one field allows no flag. */
    const bool reads_field = operation->kind == OPERATION_READ && operation->flags == 0 && operation->value.size > 0;
    if (!operation_is_read(operation) || operation->kind == OPERATION_COMBINE || reads_field) {
        return false;
    }
    return (pending->session != NULL && pending->session->watched_count > 0) ||
           (front->options.ordering == ORDERING_STRICT && pending->command != NULL &&
            pending->command->group != GROUP_STRING);
}

/* A blocked read that is woken by the leader must find the leader's data. */
static bool may_read_stale(const struct front *front, const struct pending *pending,
                           const struct operation *operation) {
    return pending->session != NULL && pending->session->reads_stale && pending->session->watched_count == 0 &&
           pending->command != NULL &&
           (pending->command->flags & (COMMAND_READONLY | COMMAND_BLOCKING)) == COMMAND_READONLY &&
           operation_is_read(operation) && key_is_linearizable(front, operation->key);
}

static struct operation as_submitted(const struct front *front, const struct pending *pending,
                                     const struct operation *operation) {
    struct operation submitted = *operation;
    if (may_read_stale(front, pending, operation)) {
        submitted.read_quorum = 1;
        submitted.primary_read_quorum = 1;
    } else if (must_read_at_coordinator(front, pending, operation)) {
        submitted.flags |= OPERATION_AT_FIRST;
    }
    submitted.event = front->notify_flags != 0 ? (uint8_t)front_label_operation(front, pending->command, operation) : 0;
    bool is_brief = operation->deadline_ms > 0 && operation->deadline_ms < front->options.deadline_ms;
    submitted.deadline_ms = is_brief ? operation->deadline_ms : pending_usual_deadline_ms(front, operation);
    return submitted;
}

void pending_submit(struct front *front, struct pending *pending, uint32_t part, const struct operation *operation) {
    struct operation submitted = as_submitted(front, pending, operation);
    note_filled_key(pending, operation);
    uint64_t session_id = pending->session_id;
    ENSURE(pending->submitted < pending->parts);
    pending->submitted++;
    pending->writes |= operation_writes_key(operation);
    uint64_t token = flight_begin_operation(&front->flights, pending, part, operation);
    if (pending->tracking != PENDING_UNTRACKED) {
        accesses_prepare(front, token, &submitted);
    }
    front->port.submit(front->port.self, &submitted, token);
    struct flight *flight = flight_find(&front->flights, token);
    if (flight != NULL) {
        flight->use = operation_key_use(operation);
        bool keeps_waiting = pending->session != NULL; /* the session's next command on the key */
        flight->key = !keeps_waiting
                          ? NULL
                          : busy_key_begin(&front->busy_keys, session_id, hash64(operation->key, 0), flight->use);
    }
}

/* ---- in line for a key ---- */

static void stand_in_line(struct front *front, struct pending *pending, uint32_t part,
                          const struct operation *operation) {
    struct busy_keys *keys = &front->busy_keys;
    const struct operation kept = as_submitted(front, pending, operation);
    note_filled_key(pending, operation);
    ENSURE(pending->submitted < pending->parts);
    pending->submitted++;
    pending->writes |= operation_writes_key(operation);
    buffer_clear(&keys->encoded);
    operation_encode(&keys->encoded, &kept);
    const struct key_waiter waiter = {
        .token = flight_begin_operation(&front->flights, pending, part, operation),
        .use = operation_key_use(operation),
        .bytes = key_waiter_bytes(operation),
        .operation = blob_copy(&front->blobs, buffer_view(&keys->encoded)),
    };
    pending->session->line_bytes += waiter.bytes;
    busy_key_wait(keys, pending->session_id, hash64(operation->key, 0), &waiter);
}

void pending_submit_in_turn(struct front *front, struct pending *pending, uint32_t part,
                            const struct operation *operation, enum key_turn turn) {
    ENSURE(turn != KEY_TURN_LATER);
    if (turn == KEY_TURN_IN_LINE) {
        stand_in_line(front, pending, part, operation);
    } else {
        pending_submit(front, pending, part, operation);
    }
}

static void submit_waiter(struct front *front, struct key_waiter *waiter) {
    struct blob encoded = waiter->operation;
    struct reader reader = reader_of(blob_view(&encoded));
    struct operation operation;
    struct flight *flight = flight_find(&front->flights, waiter->token);
    bool is_ours = operation_decode(&reader, &operation);
    ENSURE(is_ours && flight != NULL);
    struct pending *pending = flight->pending;
    uint64_t token = waiter->token;
    flight->key = waiter->key;
    flight->use = waiter->use;
    if (pending->session != NULL) {
        pending->session->line_bytes -= waiter->bytes;
    }
    if (pending->parts == 1) {
        pending->begun = front->now; /* that it stood in line is not counted as time that it took */
    }
    pool_give(&front->busy_keys.waiter_pool, waiter);
    if (pending->tracking != PENDING_UNTRACKED) {
        accesses_prepare(front, token, &operation);
    }
    front->port.submit(front->port.self, &operation, token);
    blob_give(&front->blobs, &encoded);
}

/* One after the other, since one that is answered at once makes the next ready: a long line would fill the stack. */
static void submit_ready(struct front *front) {
    struct busy_keys *keys = &front->busy_keys;
    struct list_node *node;
    if (keys->is_submitting) {
        return;
    }
    keys->is_submitting = true;
    while ((node = list_take_first(&keys->ready)) != NULL) {
        submit_waiter(front, CONTAINER_OF(node, struct key_waiter, link));
    }
    keys->is_submitting = false;
}

/* ---- replies in order ---- */

static void session_pop(struct front *front, struct session *session) {
    struct pending *head = session->head;
    session->head = head->next;
    if (session->head == NULL) {
        session->tail = NULL;
    }
    session->in_flight--;
    pending_free(front, head);
}

/* Sends the replies at the head of the line. */
static void session_advance(struct front *front, struct session *session, const struct answer *answer) {
    while (session->head != NULL && session->head->is_done) {
        if (rereads_are_due(session->head)) {
            rereads_begin(front, session, &(struct turn){front->now, answer->wall, answer->arena});
            continue;
        }
        session->held_bytes -= session->head->reply.size;
        buffer_append_view(&session->output, blob_view(&session->head->reply));
        session_pop(front, session);
    }
}

static void keep_reply(struct front *front, struct pending *pending) {
    if (pending->reply.size == 0) {
        pending->reply = blob_copy(&front->blobs, buffer_view(&front->scratch));
        pending->session->held_bytes += pending->reply.size;
    }
    pending->is_done = true;
    buffer_clear(&front->scratch);
    buffer_shrink(&front->scratch, OUTPUT_PAUSE_BYTES);
}

void session_hold_reply(struct front *front, struct session *session) {
    ENSURE(session->head != NULL);
    keep_reply(front, pending_begin(front, session, NULL, 0));
}

struct buffer *session_reply_buffer(struct front *front, struct session *session) {
    return session->head == NULL && session->replies == REPLIES_ON ? &session->output : &front->scratch;
}

static void pending_finish(struct front *front, struct answer *answer) {
    struct pending *pending = answer->pending;
    struct session *session = pending->session;
    if (pending->tracking == PENDING_BROADCASTS && pending->writes) {
        /* The reply leaves together with the write's invalidation, so the client cannot read its old value in between.
         */
        leave_blocked(front, pending);
        accesses_sync(front, session, false);
    }
    const bool leaves_now = session->head == pending && !rereads_are_due(pending) && pending->reply.size == 0;
    ENSURE(buffer_size(&front->scratch) == 0 && session->scatter != pending);
    answer->reply = leaves_now && !pending->is_muted ? &session->output : &front->scratch;
    uint64_t errors = front->statistics.errors;
    pending->kind->finish(answer);
    latency_measure(answer, front->statistics.errors != errors);
    if (front->statistics.errors != errors && pending->read == READ_OF_SEVERAL_KEYS) {
        pending->read = READ_FIRST; /* it has shown no values, and might meet the same limit again */
        blob_give(&front->blobs, &pending->arguments);
    }
    if (pending->is_muted) {
        buffer_clear(&front->scratch);
    }
    if (leaves_now) {
        session_pop(front, session);
    } else {
        give_scratch(front, pending);
        keep_reply(front, pending);
    }
    session_advance(front, session, answer);
}

void pending_finish_empty(struct front *front, struct pending *pending, const struct turn *turn) {
    ENSURE(pending->parts == 0);
    pending_finish(front,
                   &(struct answer){.front = front, .pending = pending, .wall = turn->wall, .arena = turn->arena});
}

/* Submits the next operation of a chain, and those that follow while each is answered at once. */
static void pending_go_on(struct front *front, struct pending *pending, const struct operation *operation) {
    if (pending->turn != NULL) {
        pending->turn->operation = *operation;
        pending->turn->goes_on = true;
        return;
    }
    struct blob kept = blob_take(&front->blobs, sizeof(struct chain_turn));
    struct chain_turn *turn = (struct chain_turn *)(void *)kept.data;
    *turn = (struct chain_turn){.operation = *operation, .goes_on = true};
    pending->turn = turn;
    while (turn->goes_on) {
        struct operation next = turn->operation;
        turn->goes_on = false;
        pending->parts++;
        pending_submit(front, pending, pending->parts - 1, &next);
    }
    if (!turn->is_over) {
        pending->turn = NULL;
    }
    blob_give(&front->blobs, &kept);
}

static void pending_take(struct front *front, struct answer *answer) {
    struct pending *pending = answer->pending;
    pending->answered++;
    if (pending->session == NULL && !pending->kind->outlives_session) {
        if (pending->answered == pending->submitted) {
            pending_free(front, pending);
        }
        return;
    }
    if (pending->kind->gather != NULL && !pending->is_computing) {
        pending->kind->gather(answer);
    }
    pending->is_computing = false;
    struct operation operation;
    if (pending->kind->next != NULL && pending->kind->next(answer, &operation)) {
        pending_go_on(front, pending, &operation); /* it may be gone when this returns */
    } else if (pending->is_asleep) {
        return;
    } else if (pending->answered == pending->parts && pending->session == NULL) {
        pending_free(front, pending);
    } else if (pending->answered == pending->parts) {
        pending_finish(front, answer);
    }
}

/* Nothing of it is in flight. */
static void chain_go_on(struct front *front, struct answer *answer) {
    struct pending *pending = answer->pending;
    struct operation operation;
    if (pending->kind->next(answer, &operation)) {
        pending_go_on(front, pending, &operation);
    } else if (!pending->is_asleep) {
        pending_finish(front, answer);
    }
}

void pending_begin_chain(struct front *front, struct pending *pending, const struct turn *turn) {
    const struct result nothing = {.outcome = OUTCOME_DONE};
    struct answer answer = {
        .front = front, .pending = pending, .result = &nothing, .wall = turn->wall, .arena = turn->arena};
    chain_go_on(front, &answer);
}

void pending_sleep(struct front *front, struct pending *pending) {
    pending->is_asleep = true;
    pending_block(front, pending);
}

void pending_block(struct front *front, struct pending *pending) {
    if (!pending->is_blocked) {
        pending->is_blocked = true;
        map_insert(&front->blocked, &pending->blocked, pending->session_id);
    }
}

void pending_wake(struct front *front, struct pending *pending, struct answer *answer) {
    answer->pending = pending;
    pending->is_asleep = false;
    pending->begun = front->now;
    chain_go_on(front, answer);
}

/* SORT counts as a write command even without STORE. */
static bool only_reads(const struct pending *pending) {
    const struct command *command = pending->command;
    return command_sorts(command) ? !pending->writes
                                  : (command->flags & COMMAND_READONLY) != 0 && !command_runs_script(command);
}

bool pending_is_long_read(const struct pending *pending, size_t bytes) {
    return pending->gathered_bytes + pending->pieces_bytes + bytes >= BACKLOG_LONG_BYTES && pending->command != NULL &&
           only_reads(pending);
}

/* The result of a read can be dropped without harm. Returns the error that takes its place, or NULL. */
static const struct result *refusal_of_read(struct front *front, struct flight *flight, const struct result *result) {
    static const struct result too_long = {
        .outcome = OUTCOME_REFUSED,
        .reason = REASON_LIMIT,
        .detail = {(const uint8_t *)LIMIT_ERROR_REPLY, sizeof(LIMIT_ERROR_REPLY) - 1}};
    static const struct result full = {
        .outcome = OUTCOME_REFUSED,
        .detail = {(const uint8_t *)CLIENT_MEMORY_FULL_ERROR, sizeof(CLIENT_MEMORY_FULL_ERROR) - 1}};
    const struct pending *pending = flight->pending;
    const bool was_reserved = postponed_release(front, flight);
    if (!pending_is_long_read(pending, result->object.size) || pending->is_computing) {
        return NULL;
    }
    if (pending->pieces_bytes > front->options.reply_bytes) {
        return &too_long;
    }
    return !was_reserved && reservations_are_full(front, pending->gathered_bytes) ? &full : NULL;
}

static void limit_reads_on_copies(struct answer *answer) {
    struct pending *pending = answer->pending;
    bool reads_more = pending->answered + 1 < pending->parts && operation_is_read(&pending->kind->operation);
    if (!reads_more || pending->session == NULL || !pending->session->is_on_copies || pending->is_cut_short) {
        return;
    }
    if (pending->answered == 0) {
        pending->arena_start = arena_bytes(answer->arena);
    } else if (arena_bytes(answer->arena) > pending->arena_start + ARENA_GROWTH_BYTES_MAX) {
        pending->is_cut_short = true;
        answer_count_limit(answer, VIEW(ERROR_ARENA_GROWTH));
    }
}

static void keep_earliest(struct instant *earliest, struct instant instant) {
    *earliest = earliest->ns == 0 || instant.ns < earliest->ns ? instant : *earliest;
}

/* WAIT does not cover a write in doubt, but the client may repeat it and find a part of the work done. */
static void add_write(struct write_span *span, const struct pending *pending, const struct result *result) {
    keep_earliest(&span->state_since, pending->begun);
    if (result->outcome != OUTCOME_INDOUBT) {
        keep_earliest(&span->since, pending->begun);
        span->regions |= result->regions;
        span->sole_holders |= result->sole_holders;
        key_filter_add(&span->no_ops, result->no_ops);
    }
}

static void track_write(const struct pending *pending, const struct result *result) {
    if (!pending->writes || pending->session == NULL ||
        (!outcome_is_good(result->outcome) && result->outcome != OUTCOME_INDOUBT)) {
        return;
    }
    struct session_writes *writes = &pending->session->writes;
    writes->all.regions &= (uint8_t)~writes->lost_regions;
    writes->uncounted.regions &= (uint8_t)~writes->lost_regions;
    writes->lost_regions = 0;
    add_write(&writes->all, pending, result);
    add_write(&writes->uncounted, pending, result);
}

void pending_answer(struct front *front, struct flight *flight, struct answer *answer) {
    if (flight->access != FLIGHT_UNTRACKED) {
        accesses_take_result(flight, answer);
    }
    if (flight->pending->session != NULL) {
        scheduling_finish(flight->pending->session, flight->window_ns, answer->result);
        ordering_note_outcome(flight->pending->session, answer->result->outcome);
        rereads_note_result(front, flight->pending, answer->result);
    }
    if (answer->result->regions != 0) { /* only in a cluster with regions */
        track_write(flight->pending, answer->result);
    }
    if (answer->result->object.size > flight->pending->largest_result_bytes) {
        flight->pending->largest_result_bytes = answer->result->object.size;
    }
    const struct result *refusal = refusal_of_read(front, flight, answer->result);
    answer->result = refusal != NULL ? refusal : answer->result;
    front->has_met_limit |= reason_is_limit(answer->result->reason);
    answer->pending = flight->pending;
    answer->part = flight->part;
    /* The next operation of a chain goes ahead of the session's later commands on the key. */
    struct busy_key *key_of_chain = flight->pending->kind->next != NULL ? flight->key : NULL;
    enum key_use use = flight->use;
    if (flight->key != NULL && key_of_chain == NULL) {
        busy_key_end(&front->busy_keys, flight->key, use);
    }
    flight_end(&front->flights, flight);
    limit_reads_on_copies(answer);
    pending_take(front, answer);
    if (key_of_chain != NULL) {
        busy_key_end(&front->busy_keys, key_of_chain, use);
    }
    if (!list_empty(&front->busy_keys.ready)) {
        submit_ready(front);
    }
}

/* ---- gathering ---- */

void pending_add_piece(struct front *front, struct pending *pending, struct view piece) {
    size_t wanted = pending->pieces_bytes + VARINT_BYTES_MOST + piece.size;
    if (wanted > pending->pieces.size) {
        struct blob grown = blob_take(&front->blobs, 2 * wanted);
        if (pending->pieces_bytes > 0) {
            memcpy(grown.data, pending->pieces.data, pending->pieces_bytes);
        }
        blob_give(&front->blobs, &pending->pieces);
        pending->pieces = grown;
    }
    uint8_t *to = varint_store(pending->pieces.data + pending->pieces_bytes, piece.size);
    view_store(to, piece);
    pending->pieces_bytes = (size_t)(to - pending->pieces.data) + piece.size;
}

void pending_gather_parts(struct front *front, struct pending *pending, uint32_t count) {
    pending->gathered = blob_take(&front->blobs, count * sizeof(struct part));
    memset(pending->gathered.data, 0, pending->gathered.size);
}

struct part *pending_part(struct pending *pending, uint32_t part) {
    struct part *parts = (void *)pending->gathered.data;
    ENSURE((part + 1) * sizeof(*parts) <= pending->gathered.size);
    return &parts[part];
}

bool answer_keep(struct answer *answer, struct view bytes) {
    struct pending *pending = answer->pending;
    struct part *part = pending_part(pending, answer->part);
    pending->gathered_bytes += bytes.size;
    if (pending->gathered_bytes > answer->front->options.reply_bytes) {
        answer_count_limit(answer, pending->gathered_bytes > LIMIT_OUTPUT_BYTES ? VIEW(LIMIT_ERROR_VALUES)
                                                                                : VIEW(LIMIT_ERROR_REPLY));
        return false;
    }
    answer->front->backlogs.gathered_bytes += bytes.size;
    part->bytes = blob_copy(&answer->front->blobs, bytes);
    part->is_there = true;
    return true;
}
