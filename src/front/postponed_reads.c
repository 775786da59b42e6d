#include "front/postponed_reads.h"

#include "front/pending.h"

struct postponed_read {
    struct list_node link;
    uint64_t token;
    size_t bytes;
    struct blob operation; /* encoded */
};

/* Only the first reply in a session's line can be sent. Later ones must not take the memory that it needs. */
static bool has_room(struct front *front, const struct pending *pending, size_t bytes) {
    struct memory_budget *budget = front->options.memory;
    const struct session *session = pending->session;
    if (session == NULL || !pending_is_long_read(pending, bytes) ||
        memory_permit_holder(budget, PERMIT_GATHER) == pending ||
        reservations_of_others(front, 0) + bytes <= budget->tight_bytes) {
        return true;
    }
    const size_t others =
        reservations_of_others(front, pending->gathered_bytes + session->held_bytes + session->reservation.sent_bytes);
    if (session->head != pending || (others > budget->tight_bytes && others + bytes > budget->full_bytes)) {
        return false;
    }
    return pending->gathered.data == NULL || memory_permit_take(budget, PERMIT_GATHER, pending);
}

/* An empty result still gets a reservation, which marks it as admitted. */
static void reserve(struct front *front, struct flight *flight, size_t bytes) {
    flight->reserved_bytes = bytes + 1;
    front->reservations.read_bytes += flight->reserved_bytes;
    if (pending_is_long_read(flight->pending, bytes)) {
        reservations_note_progress(front);
    }
}

bool postponed_reads_release(struct front *front, struct flight *flight) {
    const size_t bytes = flight->reserved_bytes;
    front->reservations.read_bytes -= bytes;
    flight->reserved_bytes = 0;
    return bytes > 0;
}

bool postponed_reads_reserve(struct front *front, uint64_t token, size_t bytes, struct instant now) {
    struct flight *flight = flight_find(&front->flights, token);
    front->now = now;
    if (flight == NULL || flight->reserved_bytes > bytes) {
        return true;
    }
    (void)postponed_reads_release(front, flight);
    if (!has_room(front, flight->pending, bytes)) {
        return false;
    }
    reserve(front, flight, bytes);
    return true;
}

void postponed_reads_add(struct front *front, uint64_t token, const struct operation *operation, size_t bytes,
                         struct instant now) {
    struct flight *flight = flight_find(&front->flights, token);
    struct buffer encoded = {0};
    if (flight == NULL) {
        return;
    }
    (void)postponed_reads_release(front, flight);
    flight->postponed_at = flight->postponed_at.ns != 0 ? flight->postponed_at : now;
    if (flight->pending->session != NULL) {
        backlog_learn(flight->pending->session, bytes);
    }
    operation_encode(&encoded, operation);
    struct postponed_read *read = (void *)blob_take(&front->blobs, sizeof(*read)).data;
    *read = (struct postponed_read){
        .token = token, .bytes = bytes, .operation = blob_copy(&front->blobs, buffer_view(&encoded))};
    buffer_release(&encoded);
    list_push_back(&front->reservations.reads, &read->link);
    front->port.poll_memory(front->port.self);
}

static void repeat(struct front *front, const struct postponed_read *read) {
    struct reader reader = reader_of(blob_view(&read->operation));
    struct operation operation;
    bool is_valid = operation_decode(&reader, &operation);
    ENSURE(is_valid);
    operation.deadline_ms = front->options.deadline_ms;
    front->port.submit(front->port.self, &operation, read->token);
}

enum read_verdict { READ_WAITS, READ_REPEATS, READ_FAILS };

/* A read behind another command of its session may find room when that command has ended. */
static enum read_verdict judge(struct front *front, const struct flight *flight, size_t bytes) {
    const struct pending *pending = flight->pending;
    if ((pending->session == NULL && !pending->kind->outlives_session) ||
        reservations_waited_too_long(front, flight->postponed_at)) {
        return READ_FAILS;
    }
    if (pending->session == NULL || has_room(front, pending, bytes)) {
        return READ_REPEATS;
    }
    return pending->session->head == pending && reservations_are_stalled(front) ? READ_FAILS : READ_WAITS;
}

void postponed_reads_poll(struct front *front, struct wall_time wall, struct arena *arena) {
    const struct result busy = {.outcome = OUTCOME_BUSY, .detail = VIEW(BACKLOG_FULL_ERROR)};
    const size_t bytes_max = front->options.memory->transit_bytes;
    size_t bytes = front->reservations.read_bytes;
    struct list reads;
    struct list_node *node;
    list_init(&reads);
    list_append(&reads, &front->reservations.reads);
    while (bytes < bytes_max && arena_bytes(arena) < bytes_max && (node = list_take_first(&reads)) != NULL) {
        struct postponed_read *read = CONTAINER_OF(node, struct postponed_read, link);
        struct flight *flight = flight_find(&front->flights, read->token);
        ENSURE(flight != NULL);
        const enum read_verdict verdict = judge(front, flight, read->bytes);
        if (verdict == READ_WAITS) {
            list_push_back(&front->reservations.reads, node);
            continue;
        }
        if (verdict == READ_REPEATS) {
            bytes += read->bytes;
            reserve(front, flight, read->bytes);
            repeat(front, read);
        } else {
            front_complete(front, read->token, &busy, front->now, wall, arena);
        }
        struct blob memory = blob_lying_at((void *)read, sizeof(*read));
        blob_give(&front->blobs, &read->operation);
        blob_give(&front->blobs, &memory);
    }
    list_append(&front->reservations.reads, &reads);
}
