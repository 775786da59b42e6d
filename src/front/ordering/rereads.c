#include "front/ordering/rereads.h"

#include "base/mutant.h"
#include "front/transactions/batches.h"
#include "front/transactions/replies.h"
#include "front/ordering/runs.h"

void rereads_keep(struct front *front, struct pending *pending, enum read_place place) {
    const struct view *arguments = front->latency.typed;
    const size_t count = front->latency.typed_count;
    pending->read = MUTANT(READS_UNCHECKED) ? READ_UNORDERED : place;
    if (place == READ_FIRST || pending->is_muted) {
        return;
    }
    size_t size = VARINT_BYTES_MOST;
    for (size_t i = 0; i < count; i++) {
        size += VARINT_BYTES_MOST + arguments[i].size;
    }
    pending->arguments = blob_take(&front->blobs, size);
    uint8_t *to = varint_store(pending->arguments.data, count);
    for (size_t i = 0; i < count; i++) {
        to = varint_store(to, arguments[i].size);
        to = view_store(to, arguments[i]);
    }
}

bool rereads_may_take_long(const struct pending *pending, const struct result *result) {
    const bool reads_collection =
        pending->parts == 1 && pending->command != NULL && pending->command->group != GROUP_STRING;
    return result->outcome == OUTCOME_DONE && (reads_collection || pending->kind->compute != NULL);
}

static void replace_reply(struct front *front, struct pending *read, struct view reply) {
    read->session->held_bytes += reply.size - read->reply.size;
    blob_give(&front->blobs, &read->reply);
    read->reply = blob_copy(&front->blobs, reply);
}

/* Only a limit or a shortage of memory may make a read show a part of a transaction. Any other failure is a fault. */
static bool has_met_fault(const struct result *result) {
    const enum reason reason = result->reason;
    const bool exceeds_limit = reason_is_limit(reason) || reason == REASON_NEEDS_STEPS || reason == REASON_MIXED_KEYS;
    const bool lacks_memory =
        result->outcome == OUTCOME_BUSY && (reason == REASON_NONE || reason == REASON_MEMORY_FULL);
    return !exceeds_limit && !lacks_memory;
}

/* No command has begun since the transaction did, so it has a reply for each read that still has its arguments. */
static void finish_rereads(struct answer *answer) {
    struct front *front = answer->front;
    const bool has_run = answer->result->outcome == OUTCOME_DONE;
    struct view replies = answer->result->object;
    front->statistics.unisolated_reads += has_run ? 0 : 1;
    for (struct pending *read = answer->pending->next; read != NULL; read = read->next) {
        if (read->arguments.data != NULL && has_run) {
            replace_reply(front, read, replies_take(&replies, 1));
        } else if (read->arguments.data != NULL && front->port.has_leaders && has_met_fault(answer->result)) {
            replace_reply(front, read,
                          VIEW("-NOQUORUM the keys changed while they were read, and too few of their replicas "
                               "answered in time to read them together\r\n"));
        }
        blob_give(&front->blobs, &read->arguments);
    }
}

static const struct pending_kind rereads_kind = {.finish = finish_rereads, .is_alone = true, .is_optional = true};

/* A later SELECT has not waited for the reads, so the session may be in another database by now. */
static struct survey survey_reads(struct front *front, struct session *session, const struct turn *turn) {
    const uint8_t selected = session->database;
    struct survey survey = survey_begin(session->order.database);
    session->database = session->order.database;
    for (struct pending *read = session->head; read != NULL; read = read->next) {
        read->read = READ_UNORDERED;
        read->is_recent = false;
        if (read->arguments.data != NULL) {
            struct reader reader = reader_of(blob_view(&read->arguments));
            struct view *arguments;
            struct call call = {.front = front, .session = session, .command = read->command, .turn = turn};
            call.count = batch_read_queued(&reader, turn->arena, &arguments);
            call.arguments = arguments;
            survey_add(&survey, &call);
        }
    }
    session->database = selected;
    return survey;
}

/* A client caches the second reply, so its version must be watched too. */
static bool has_tracked_read(const struct pending *read) {
    while (read != NULL && (read->arguments.data == NULL || read->tracking != PENDING_TRACKS_READS)) {
        read = read->next;
    }
    return read != NULL;
}

/* The second replies are as long as the first, and are copied on their way from the transaction. While other clients
 * hold little, there is room for replies of any length. */
static bool has_room_to_reread(struct front *front, const struct session *session) {
    enum { COPIES = 4 };
    const struct memory_budget *budget = front->options.memory;
    if (budget == NULL || session->held_bytes <= MEMORY_LARGE_BYTES) {
        return true;
    }
    const size_t others = reservations_of_others(front, session->backlog.counted_bytes);
    return others <= budget->tight_bytes / 2 || others + COPIES * session->held_bytes <= budget->tight_bytes;
}

static void keep_first_replies(struct front *front, struct session *session) {
    front->statistics.unisolated_reads++;
    for (struct pending *read = session->head; read != NULL; read = read->next) {
        blob_give(&front->blobs, &read->arguments);
    }
}

void rereads_begin(struct front *front, struct session *session, const struct turn *turn) {
    struct pending *first = session->head;
    if (first->read != READ_OF_SEVERAL_KEYS) {
        blob_give(&front->blobs, &first->arguments);
    }
    struct survey survey = survey_reads(front, session, turn);
    if (survey.command_count > 0 && !has_room_to_reread(front, session)) {
        keep_first_replies(front, session);
    } else if (survey.command_count > 0) {
        struct pending *pending = pending_begin_ahead(front, session, &rereads_kind);
        pending->protocol = first->protocol;
        pending->tracking = has_tracked_read(first) ? PENDING_TRACKS_READS : PENDING_UNTRACKED;
        front->statistics.rereads += survey.command_count;
        run_submit(front, pending, &survey, turn, first->begun);
    }
    buffer_release(&survey.entries);
}
