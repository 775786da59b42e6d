#include "front/scheduling/postponed.h"

#include "base/numbers.h"
#include "front/commands/collections/blocking.h"
#include "front/pending/pending.h"

enum postponed_kind { POSTPONED_READ, POSTPONED_WRITE, POSTPONED_DELETE };

struct postponed {
    struct list_node link;
    enum postponed_kind kind;
    uint64_t token;
    size_t bytes;          /* of its result, or of its values */
    struct blob operation; /* encoded */
};

/* ---- reserving ---- */

/* What an operation reserves of the clients' share. The reply of a write is copied for its receipt and for each step of
 * its way. The upper limit lets a very large write run alone without making small scripts wait. */
static size_t result_cost(const struct front *front, enum postponed_kind kind, size_t bytes) {
    enum { REPLY_COPIES = 6 };
    const size_t bytes_max = front->options.memory->tight_bytes;
    return kind == POSTPONED_READ || bytes > bytes_max ? bytes : min_u64(bytes * REPLY_COPIES, bytes_max);
}

/* A command whose arguments are large has claimed room already, which includes that for its reply. */
static bool is_covered(const struct pending *pending, size_t bytes) {
    return pending->room.claim != 0 && bytes <= pending->room.value_bytes + pending->room.value_bytes / 8;
}

static bool is_first_in_line(const struct pending *pending) {
    return pending->session == NULL || pending->session->head == pending;
}

/* Only the first reply in a session's line can be sent. Later ones must not take the memory that it needs. */
static bool fits(struct front *front, const struct pending *pending, size_t bytes) {
    struct memory_budget *budget = front->options.memory;
    const struct session *session = pending->session;
    if (memory_permit_holder(budget, PERMIT_GATHER) == pending ||
        reservations_of_others(front, 0) + bytes <= budget->tight_bytes) {
        return true;
    }
    const size_t own_bytes = session != NULL ? session->held_bytes + session->reservation.sent_bytes : 0;
    const size_t others = reservations_of_others(front, pending->gathered_bytes + own_bytes);
    if (!is_first_in_line(pending) || (others > budget->tight_bytes && others + bytes > budget->full_bytes)) {
        return false;
    }
    return pending->gathered.data == NULL || memory_permit_take(budget, PERMIT_GATHER, pending);
}

/* A shard's only large write needs less room, because its own queued commands may be what fills the budget. A delete
 * leaves no long reply behind, so one at a time can run however much clients hold. */
static bool has_room(struct front *front, const struct pending *pending, enum postponed_kind kind, size_t bytes) {
    if (kind == POSTPONED_READ && (pending->session == NULL || !pending_is_long_read(pending, bytes))) {
        return true;
    }
    if (kind == POSTPONED_READ || front->reservations.late_write_bytes > 0) {
        return fits(front, pending, bytes);
    }
    const size_t tight_bytes = front->options.memory->tight_bytes;
    return kind == POSTPONED_DELETE || fits(front, pending, bytes < tight_bytes ? bytes : tight_bytes);
}

static size_t *total_of(struct front *front, const struct flight *flight) {
    return flight->reserves_for_write ? &front->reservations.late_write_bytes : &front->reservations.read_bytes;
}

/* An empty result still gets a reservation, which marks it as admitted. */
static void reserve(struct front *front, struct flight *flight, enum postponed_kind kind, size_t bytes) {
    ENSURE(flight->reserved_bytes == 0);
    flight->reserved_bytes = bytes + 1;
    flight->reserves_for_write = kind != POSTPONED_READ;
    *total_of(front, flight) += flight->reserved_bytes;
    if (flight->reserves_for_write || pending_is_long_read(flight->pending, bytes)) {
        reservations_note_progress(front);
        (void)reservations_of_others(front, 0); /* reports it to the other shards */
    }
}

bool postponed_release(struct front *front, struct flight *flight) {
    if (flight->claim != 0) {
        core_release_room(front->port.core, &flight->claim);
    }
    if (flight->reserved_bytes == 0) {
        return false;
    }
    *total_of(front, flight) -= flight->reserved_bytes;
    flight->reserved_bytes = 0;
    if (flight->reserves_for_write) {
        core_poll_memory(front->port.core); /* the write may have no session that would report this */
    }
    return true;
}

/* A read without a claim has memory only at this node, so it can be postponed again. */
bool postponed_lacks_reservation(struct front *front, uint64_t token) {
    const struct flight *flight = flight_find(&front->flights, token);
    return flight != NULL && (flight->reserved_bytes == 0 || (!flight->reserves_for_write && flight->claim == 0));
}

bool postponed_reserve_read(struct front *front, uint64_t token, size_t bytes, struct instant now) {
    struct flight *flight = flight_find(&front->flights, token);
    front->now = now;
    if (flight == NULL || flight->reserved_bytes > bytes) {
        return true;
    }
    (void)postponed_release(front, flight);
    if (!has_room(front, flight->pending, POSTPONED_READ, bytes)) {
        return false;
    }
    reserve(front, flight, POSTPONED_READ, bytes);
    return true;
}

bool postponed_reserve_write(struct front *front, uint64_t token, size_t bytes, struct instant now) {
    struct flight *flight = flight_find(&front->flights, token);
    ENSURE(flight != NULL);
    front->now = now;
    const size_t cost = result_cost(front, POSTPONED_WRITE, bytes);
    if (!is_covered(flight->pending, bytes)) {
        if (!list_empty(&front->reservations.postponed) || !fits(front, flight->pending, cost)) {
            return false;
        }
        flight->claim =
            core_claim_room(front->port.core, &(struct room_request){.value_bytes = bytes, .cannot_wait = true});
        if (flight->claim == 0) {
            return false;
        }
    }
    reserve(front, flight, POSTPONED_WRITE, flight->claim != 0 ? cost : 0);
    return true;
}

/* ---- waiting ---- */

static enum postponed_kind kind_of(const struct operation *operation) {
    const bool only_deletes = (operation->flags & (OPERATION_TOMBSTONE | OPERATION_RETURN_OLD)) == OPERATION_TOMBSTONE;
    return operation_is_read(operation) ? POSTPONED_READ : only_deletes ? POSTPONED_DELETE : POSTPONED_WRITE;
}

static bool read_needs_claim(const struct front *front, const struct flight *flight, size_t bytes) {
    return memory_budget_exceeds_transit(front->options.memory, bytes, flight->postponements);
}

bool postponed_add(struct front *front, uint64_t token, const struct operation *operation, size_t bytes,
                   struct instant now) {
    struct flight *flight = flight_find(&front->flights, token);
    const enum postponed_kind kind = kind_of(operation);
    struct buffer encoded = {0};
    if (flight == NULL) {
        return false;
    }
    (void)postponed_release(front, flight);
    flight->postponements++;
    if (kind == POSTPONED_READ ? read_needs_claim(front, flight, bytes) : !is_covered(flight->pending, bytes)) {
        core_release_room(front->port.core, &flight->pending->room.claim);
    }
    flight->postponed_at = flight->postponed_at.ns != 0 ? flight->postponed_at : now;
    if (flight->pending->session != NULL) {
        backlog_learn(flight->pending->session, bytes);
    }
    operation_encode(&encoded, operation);
    struct postponed *postponed = (void *)blob_take(&front->blobs, sizeof(*postponed)).data;
    *postponed = (struct postponed){
        .kind = kind, .token = token, .bytes = bytes, .operation = blob_copy(&front->blobs, buffer_view(&encoded))};
    buffer_release(&encoded);
    list_push_back(&front->reservations.postponed, &postponed->link);
    core_poll_memory(front->port.core);
    return true;
}

static struct operation operation_of(const struct postponed *postponed) {
    struct reader reader = reader_of(blob_view(&postponed->operation));
    struct operation operation;
    bool is_valid = operation_decode(&reader, &operation);
    ENSURE(is_valid);
    return operation;
}

static void repeat(struct front *front, const struct postponed *postponed) {
    struct operation operation = operation_of(postponed);
    operation.deadline_ms = pending_usual_deadline_ms(front, &operation);
    front->port.submit(front->port.self, &operation, postponed->token);
}

/* A write still runs after its client has left, but a worker that has left must not take a job. */
static bool is_unwanted(const struct front *front, const struct pending *pending, enum postponed_kind kind) {
    if (kind == POSTPONED_READ) {
        return pending->session == NULL && !pending->kind->outlives_session;
    }
    return pending->command != NULL && (pending->command->flags & COMMAND_BLOCKING) != 0 &&
           (pending->session == NULL || blocking_client_presence(front, pending) != CLIENT_CONNECTED);
}

/* The session's later commands may be waiting for this one, so they must not keep the room that it needs. */
static void release_later_claims(struct front *front, const struct pending *pending) {
    for (struct pending *later = pending->session != NULL ? pending->next : NULL; later != NULL; later = later->next) {
        core_release_room(front->port.core, &later->room.claim);
    }
}

/* An operation claims its room last, because it must not wait for anything else while it has a claim. */
static bool may_repeat(struct front *front, struct flight *flight, const struct postponed *postponed) {
    const bool is_read = postponed->kind == POSTPONED_READ;
    if (!is_read && is_covered(flight->pending, postponed->bytes)) {
        return true;
    }
    if (flight->claim != 0 && !core_has_room(front->port.core, flight->claim)) {
        release_later_claims(front, flight->pending);
        return false;
    }
    if (!has_room(front, flight->pending, postponed->kind, result_cost(front, postponed->kind, postponed->bytes))) {
        core_release_room(front->port.core, &flight->claim);
        return false;
    }
    if (is_read && !read_needs_claim(front, flight, postponed->bytes)) {
        return true;
    }
    if (flight->claim == 0) {
        const struct operation operation = operation_of(postponed);
        const size_t bytes = postponed->bytes > operation.value.size ? postponed->bytes : operation.value.size;
        flight->claim =
            core_claim_room(front->port.core, &(struct room_request){.value_bytes = bytes, .operation = &operation});
    }
    return core_has_room(front->port.core, flight->claim);
}

enum verdict { VERDICT_WAIT, VERDICT_REPEAT, VERDICT_FAIL };

/* An operation behind another command of its session may find room when that command has ended. */
static enum verdict judge(struct front *front, struct flight *flight, const struct postponed *postponed) {
    const struct pending *pending = flight->pending;
    if (reservations_waited_too_long(front, flight->postponed_at)) {
        return VERDICT_FAIL;
    }
    if (may_repeat(front, flight, postponed)) {
        return is_unwanted(front, pending, postponed->kind) ? VERDICT_FAIL : VERDICT_REPEAT;
    }
    const bool is_hopeless = is_first_in_line(pending) && reservations_are_stalled(front);
    return is_hopeless || pending->kind->is_optional ? VERDICT_FAIL : VERDICT_WAIT;
}

void postponed_poll(struct front *front, struct wall_time wall, struct arena *arena) {
    const struct result busy = {.outcome = OUTCOME_BUSY, .detail = VIEW(CLIENT_MEMORY_FULL_ERROR)};
    const size_t bytes_max = front->options.memory->transit_bytes;
    size_t bytes = front->reservations.read_bytes;
    struct list waiting;
    struct list_node *node;
    list_init(&waiting);
    list_append(&waiting, &front->reservations.postponed);
    while (arena_bytes(arena) < bytes_max && (node = list_take_first(&waiting)) != NULL) {
        struct postponed *postponed = CONTAINER_OF(node, struct postponed, link);
        struct flight *flight = flight_find(&front->flights, postponed->token);
        ENSURE(flight != NULL);
        const bool has_turn = bytes < bytes_max || flight->claim != 0;
        const enum verdict verdict = has_turn ? judge(front, flight, postponed) : VERDICT_WAIT;
        if (verdict == VERDICT_WAIT) {
            list_push_back(&front->reservations.postponed, node);
            continue;
        }
        if (verdict == VERDICT_REPEAT) {
            bytes += postponed->bytes;
            reserve(front, flight, postponed->kind, result_cost(front, postponed->kind, postponed->bytes));
            repeat(front, postponed);
        } else {
            front_complete(front, postponed->token, &busy, front->now, wall, arena);
        }
        struct blob memory = blob_lying_at((void *)postponed, sizeof(*postponed));
        blob_give(&front->blobs, &postponed->operation);
        blob_give(&front->blobs, &memory);
    }
    list_append(&front->reservations.postponed, &waiting);
}
