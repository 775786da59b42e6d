#include "front/scheduling/reservations.h"

#include "base/numbers.h"
#include "front/call.h"
#include "front/commands/commands.h"
#include "front/scripts/scripted.h"
#include "front/transactions/watched.h"
#include "types/element_cost.h"

enum {
    WAIT_DEADLINES_MAX = 30,
    FREE_INPUT_BYTES = 2 * MEMORY_LARGE_BYTES,
    ELEMENT_BYTES_PER_VALUE_BYTE = 4, /* so a command with some hundred arguments is large too */
    /* A transaction needs this for each key, however small: its lock at the leader, and its state at the origin. */
    KEY_COST_BYTES = 3072,
    UNCLAIMED_KEYS_MAX = 64,
    UNCOUNTED_WRITE_BYTES_MAX = 2048, /* `max-requests` and the run queue bound such writes well enough */
    UNCLAIMED_DIVISOR = 32,    /* of the share for writes. Each replica copies the writes of all nodes several times */
    QUEUED_BYTES_PER_KEY = 16, /* a low guess, which saves decoding a short queue */
};

static struct session *session_of(struct list_node *node) {
    return CONTAINER_OF(node, struct session, reservation.link);
}

/* ---- time ---- */

static bool has_passed(const struct front *front, struct instant since, uint64_t ms) {
    return front->now.ns > instant_after_ms(since, ms).ns;
}

void reservations_note_progress(const struct front *front) {
    atomic_store_explicit(&front->options.memory->progress_ns, front->now.ns, memory_order_relaxed);
}

/* A write in progress ends by its own deadline, and one that waits gets its turn. */
bool reservations_are_stalled(const struct front *front) {
    const struct memory_budget *budget = front->options.memory;
    const struct instant progress = {atomic_load_explicit(&budget->progress_ns, memory_order_relaxed)};
    return memory_budget_used(budget, MEMORY_FOR_WRITES) + memory_budget_used(budget, MEMORY_FOR_ALLOWANCE) == 0 &&
           atomic_load_explicit(&budget->waiting_writes, memory_order_relaxed) == 0 &&
           has_passed(front, progress, front->options.deadline_ms);
}

bool reservations_waited_too_long(const struct front *front, struct instant since) {
    return has_passed(front, since, WAIT_DEADLINES_MAX * (uint64_t)front->options.deadline_ms);
}

/* ---- counting ---- */

static size_t report_clients(struct front *front) {
    struct reservations *all = &front->reservations;
    size_t bytes = front->backlogs.bytes + front->backlogs.gathered_bytes + all->sent_bytes + all->read_bytes +
                   all->late_write_bytes;
    (void)memory_budget_report(front->options.memory, MEMORY_FOR_SHORT_INPUT, &all->short_input, all->free_bytes);
    return memory_budget_report(front->options.memory, MEMORY_FOR_CLIENTS, &all->clients, bytes - all->free_bytes);
}

static size_t bytes_of(const struct session *session) {
    return session->backlog.counted_bytes + session->reservation.sent_bytes;
}

/* Input that was free stays so, because its client could not be stopped any sooner. */
static size_t free_bytes_of(const struct front *front, const struct session *session) {
    const size_t input_bytes = buffer_size(&session->input);
    if (input_bytes > 0 && memory_budget_has_many_senders(front->options.memory)) {
        return min_u64(input_bytes, max_u64(session->reservation.free_bytes, 2 * (size_t)MEMORY_TINY_BYTES));
    }
    return min_u64(input_bytes, FREE_INPUT_BYTES);
}

static void count(struct front *front, struct session *session) {
    const size_t before = session->backlog.counted_bytes;
    backlog_count(front, session);
    const size_t after = session->backlog.counted_bytes;
    front->reservations.sent_bytes += session->output.begin - session->reservation.sent_bytes;
    session->reservation.sent_bytes = session->output.begin;
    const size_t free_bytes = free_bytes_of(front, session);
    front->reservations.free_bytes += free_bytes - session->reservation.free_bytes;
    session->reservation.free_bytes = free_bytes;
    if (before != after && (before > MEMORY_LARGE_BYTES || after > MEMORY_LARGE_BYTES)) {
        reservations_note_progress(front);
    }
}

/* A session's count dates from its last step, and its client may have read everything since. */
static void recount(struct front *front) {
    struct reservations *all = &front->reservations;
    all->recounted = front->now;
    for (struct list_node *node = list_first(&all->sessions); node != NULL; node = list_next(&all->sessions, node)) {
        count(front, session_of(node));
    }
}

/* Many idle sessions may each have a short reply counted that was sent long ago. */
static void recount_all(struct front *front) {
    const struct list *sessions = &front->sessions;
    LIST_FOR_EACH (struct session, session, link, sessions) {
        count(front, session);
    }
}

size_t reservations_of_others(struct front *front, size_t own_bytes) {
    if (report_clients(front) > front->options.memory->tight_bytes &&
        front->reservations.recounted.ns != front->now.ns) {
        recount(front);
        if (report_clients(front) > front->options.memory->full_bytes) {
            recount_all(front);
        }
    }
    const size_t bytes = report_clients(front);
    return bytes > own_bytes ? bytes - own_bytes : 0;
}

bool reservations_are_full(struct front *front, size_t own_bytes) {
    const struct memory_budget *budget = front->options.memory;
    return budget != NULL && reservations_of_others(front, own_bytes) > budget->full_bytes;
}

size_t reservations_request_bytes_max(const struct front *front) {
    return front->options.memory != NULL ? front->options.memory->request_bytes : LIMIT_COMMAND_BYTES;
}

/* ---- waiting ---- */

static void relink(struct front *front, struct session *session) {
    struct reservation *own = &session->reservation;
    bool matters = bytes_of(session) > MEMORY_LARGE_BYTES || own->wait != MEMORY_WAIT_NONE || own->room.claim != 0;
    if (matters && !list_node_linked(&own->link)) {
        list_push_back(&front->reservations.sessions, &own->link);
    } else if (!matters && list_node_linked(&own->link)) {
        list_remove(&own->link);
    }
}

static void begin_wait(struct front *front, struct session *session, enum memory_wait wait) {
    struct reservation *own = &session->reservation;
    own->wait = wait;
    own->since = front->now;
    list_remove_if_linked(&own->link);
    relink(front, session);
    core_poll_memory(front->port.core);
}

/* ---- input ---- */

static bool receives_large_command(const struct session *session) {
    const size_t bytes = buffer_size(&session->input);
    const bool is_large = bytes > MEMORY_LARGE_BYTES ||
                          (bytes > MEMORY_TINY_BYTES && memory_budget_has_many_senders(session->front->options.memory));
    return is_large && !session->has_more && !session->is_closing && resp_may_refuse(&session->parser);
}

/* While a complete write waits, receiving another would only take more memory. */
static bool may_receive(struct front *front, struct session *session) {
    struct memory_budget *budget = front->options.memory;
    if (memory_permit_holder(budget, PERMIT_RECEIVE) == session ||
        reservations_of_others(front, 0) <= budget->tight_bytes / 2) {
        return true;
    }
    if (reservations_are_full(front, bytes_of(session)) ||
        atomic_load_explicit(&budget->waiting_writes, memory_order_relaxed) > 0 ||
        !memory_permit_take(budget, PERMIT_RECEIVE, session)) {
        return false;
    }
    session->reservation.since = front->now;
    reservations_note_progress(front);
    return true;
}

void reservations_settle(struct front *front, struct session *session) {
    struct memory_budget *budget = front->options.memory;
    struct reservation *own = &session->reservation;
    if (budget == NULL) {
        backlog_count(front, session);
        return;
    }
    const size_t before = session->backlog.counted_bytes;
    count(front, session);
    relink(front, session);
    if (!receives_large_command(session)) {
        own->wait = own->wait == MEMORY_WAIT_INPUT ? MEMORY_WAIT_NONE : own->wait;
        memory_permit_give(budget, PERMIT_RECEIVE, session);
    } else if (own->wait == MEMORY_WAIT_NONE &&
               (session->backlog.counted_bytes > before || session->last_input.ns == front->now.ns) &&
               !may_receive(front, session)) {
        begin_wait(front, session, MEMORY_WAIT_INPUT);
    }
    if (report_clients(front) > budget->tight_bytes && list_node_linked(&own->link)) {
        core_poll_memory(front->port.core);
    }
}

void reservations_forget(struct front *front, struct session *session) {
    struct memory_budget *budget = front->options.memory;
    if (budget == NULL) {
        return;
    }
    core_release_room(front->port.core, &session->reservation.room.claim);
    memory_permit_give(budget, PERMIT_RECEIVE, session);
    front->reservations.free_bytes -= session->reservation.free_bytes;
    front->reservations.sent_bytes -= session->reservation.sent_bytes;
    list_remove_if_linked(&session->reservation.link);
    (void)report_clients(front);
}

/* ---- commands ---- */

struct key_list {
    struct view *keys;
    size_t count;
};

static void add_keys(const struct call *call, const struct view *arguments, size_t count, struct key_list *list) {
    const struct command *command = command_named(call->front, arguments, count);
    for (size_t key = 0; command != NULL && (key = command_next_key(command, arguments, count, key)) != 0;) {
        list->keys = arena_grow(call->turn->arena, list->keys, list->count, sizeof(*list->keys));
        list->keys[list->count++] = database_stored(call->session->database, arguments[key], call->turn->arena);
    }
}

static struct key_list keys_of(const struct call *call, const struct batch *batch) {
    struct key_list list = {0};
    struct reader queued = reader_of(batch != NULL ? buffer_view(&batch->commands) : (struct view){0});
    add_keys(call, call->arguments, call->count, &list);
    while (reader_left(&queued) > 0) {
        size_t count;
        const struct view *arguments = view_list_read(&queued, call->turn->arena, &count);
        ENSURE(!queued.failed);
        add_keys(call, arguments, count, &list);
    }
    return list;
}

/* Small writes add up when there are very many, so only a limited amount of them may be in progress without a claim. */
static bool may_skip_claim(const struct call *call, size_t bytes) {
    const struct front *front = call->front;
    if (bytes <= UNCOUNTED_WRITE_BYTES_MAX) {
        return true;
    }
    const size_t bytes_max = front->options.memory->write_bytes / UNCLAIMED_DIVISOR / front->options.shard_count;
    const bool may_skip = bytes <= MEMORY_LARGE_BYTES && front->reservations.unclaimed_bytes <= bytes_max;
    call->session->reservation.room.unclaimed_bytes = may_skip ? bytes : 0;
    return may_skip;
}

static void claim_room(const struct call *call, struct room_request request, struct key_list list) {
    request.keys = list.keys;
    request.key_count = list.count;
    request.other_bytes += list.count * KEY_COST_BYTES;
    call->session->reservation.room = (struct write_room){.claim = core_claim_room(call->front->port.core, &request),
                                                          .value_bytes = request.value_bytes};
}

/* `batch` is the queue of an EXEC, or NULL. */
static void claim_room_if_large(const struct call *call, const struct batch *batch) {
    struct room_request request = {.value_bytes = batch != NULL ? buffer_size(&batch->commands) : 0,
                                   .other_bytes =
                                       element_cost(ELEMENTS_READ, batch != NULL ? batch->count : call->count, 0)};
    const bool may_be_wide = call->count + request.value_bytes / QUEUED_BYTES_PER_KEY > UNCLAIMED_KEYS_MAX;
    for (size_t i = 0; i < call->count; i++) {
        request.value_bytes += call->arguments[i].size;
    }
    const bool is_large =
        !may_skip_claim(call, request.value_bytes + request.other_bytes / ELEMENT_BYTES_PER_VALUE_BYTE);
    if (is_large || may_be_wide) {
        const struct key_list list = keys_of(call, batch);
        if (is_large || list.count > UNCLAIMED_KEYS_MAX) {
            claim_room(call, request, list);
        }
    }
}

/* A command that waits without a claim waits for room for its reply, and asks again when it is woken. */
static bool may_start(struct front *front, const struct session *session) {
    const uint64_t claim = session->reservation.room.claim;
    return claim != 0 ? core_has_room(front->port.core, claim)
                      : !reservations_are_full(front, session->backlog.counted_bytes);
}

/* A blocked command could keep its claim for any time. */
static bool try_admit(const struct call *call) {
    const struct command *command = call->command;
    struct session *session = call->session;
    const struct batch *batch = command->run == run_exec ? session->batch : NULL;
    const bool may_reply_long = batch != NULL || command_runs_script(command);
    if (!may_reply_long && (command->flags & (COMMAND_WRITE | COMMAND_BLOCKING)) != COMMAND_WRITE) {
        return true;
    }
    if (session->reservation.room.claim == 0) {
        if (may_reply_long && !may_start(call->front, session)) {
            return false;
        }
        claim_room_if_large(call, batch);
    }
    return session->reservation.room.claim == 0 || may_start(call->front, session);
}

bool reservations_admit(struct call *call) {
    struct front *front = call->front;
    struct session *session = call->session;
    struct reservation *own = &session->reservation;
    if (front->options.memory == NULL || session->is_on_copies ||
        (session->batch != NULL && session->batch->is_running)) {
        return true;
    }
    const bool has_expired = own->wait == MEMORY_WAIT_EXPIRED;
    own->wait = MEMORY_WAIT_NONE;
    if (try_admit(call)) {
        return true;
    }
    if (!has_expired) {
        begin_wait(front, session, MEMORY_WAIT_COMMAND);
        call->has_to_wait = true;
        return false;
    }
    if (call->command->run == run_exec) {
        session_end_batch(front, session);
        watched_clear(session);
    }
    call_error(call, VIEW(CLIENT_MEMORY_FULL_ERROR));
    return false;
}

bool reservations_admit_run(struct call *call, const struct call *calls, size_t count, size_t bytes) {
    struct front *front = call->front;
    const struct write_room *room = &call->session->reservation.room;
    if (front->options.memory != NULL && room->claim == 0 &&
        (count > UNCLAIMED_KEYS_MAX || !may_skip_claim(call, bytes))) {
        struct key_list list = {0};
        for (size_t i = 0; i < count; i++) {
            add_keys(call, calls[i].arguments, calls[i].count, &list);
        }
        claim_room(call, (struct room_request){.value_bytes = bytes}, list);
    }
    if (room->claim == 0 || core_has_room(front->port.core, room->claim)) {
        return true;
    }
    begin_wait(front, call->session, MEMORY_WAIT_COMMAND);
    return false;
}

void reservations_begin_command(struct front *front, struct session *session, struct pending *pending) {
    if (session->reservation.wait == MEMORY_WAIT_NONE) {
        pending->room = session->reservation.room;
        session->reservation.room = (struct write_room){0};
        front->reservations.unclaimed_bytes += pending->room.unclaimed_bytes;
    }
}

void reservations_revoke(struct front *front, struct session *session) {
    session->reservation.room.unclaimed_bytes = 0;
    if (session->reservation.room.claim != 0 && session->reservation.wait != MEMORY_WAIT_COMMAND) {
        core_release_room(front->port.core, &session->reservation.room.claim);
    }
}

void reservations_end_command(struct front *front, struct pending *pending) {
    front->reservations.unclaimed_bytes -= pending->room.unclaimed_bytes;
    pending->room.unclaimed_bytes = 0;
    if (pending->room.claim != 0) {
        core_release_room(front->port.core, &pending->room.claim);
        reservations_note_progress(front);
    }
    if (front->options.memory != NULL) {
        memory_permit_give(front->options.memory, PERMIT_GATHER, pending);
    }
}

/* ---- polling ---- */

static void give_up(struct front *front, struct session *session) {
    struct reservation *own = &session->reservation;
    if (own->wait == MEMORY_WAIT_COMMAND) {
        core_release_room(front->port.core, &own->room.claim);
        own->wait = MEMORY_WAIT_EXPIRED;
        return;
    }
    own->wait = MEMORY_WAIT_NONE;
    if (receives_large_command(session)) {
        resp_refuse(&session->parser, CLIENT_MEMORY_FULL_ERROR);
        session->has_more = true;
    }
}

/* Returns whether the session still waits. */
static bool poll_session(struct front *front, struct session *session) {
    struct reservation *own = &session->reservation;
    if (own->wait != MEMORY_WAIT_INPUT && own->wait != MEMORY_WAIT_COMMAND) {
        return false;
    }
    if (own->wait == MEMORY_WAIT_INPUT ? may_receive(front, session) : may_start(front, session)) {
        own->wait = MEMORY_WAIT_NONE;
        own->since = front->now;
    } else if (reservations_are_stalled(front) || reservations_waited_too_long(front, own->since)) {
        give_up(front, session);
    } else {
        return true;
    }
    front->port.driver.session_wake(front->port.driver.self, session);
    return false;
}

/* Another shard may be waiting for this one's clients to read, so polling also goes on while memory is tight. */
void reservations_poll(struct front *front, struct instant now) {
    struct reservations *all = &front->reservations;
    bool has_waiters = false;
    front->now = now;
    recount(front);
    for (struct list_node *node = list_first(&all->sessions), *next = NULL; node != NULL; node = next) {
        next = list_next(&all->sessions, node);
        has_waiters = poll_session(front, session_of(node)) || has_waiters;
        relink(front, session_of(node));
    }
    bool is_tight = report_clients(front) > front->options.memory->tight_bytes;
    if (has_waiters || !list_empty(&all->postponed) ||
        (is_tight && !list_empty(&all->sessions) && !reservations_are_stalled(front))) {
        core_poll_memory(front->port.core);
    }
}

/* A session that makes no use of its permit or its grant must not hold up the others. */
void reservations_tick(struct front *front) {
    struct reservations *all = &front->reservations;
    const uint64_t idle_ms = front->options.deadline_ms / 2;
    if (front->options.memory == NULL) {
        return;
    }
    if (all->late_write_bytes > 0) {
        reservations_note_progress(front); /* those writes end by their own deadlines */
    }
    if (report_clients(front) > front->options.memory->tight_bytes) {
        recount_all(front);
    }
    for (struct list_node *node = list_first(&all->sessions); node != NULL; node = list_next(&all->sessions, node)) {
        struct session *session = session_of(node);
        if (has_passed(front, session->reservation.since, idle_ms)) {
            reservations_revoke(front, session);
        }
        if (has_passed(front, session->last_input, idle_ms) && has_passed(front, session->reservation.since, idle_ms)) {
            memory_permit_give(front->options.memory, PERMIT_RECEIVE, session);
        }
    }
    reservations_poll(front, front->now);
}
