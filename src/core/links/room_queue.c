#include "links/room_queue.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum {
    POLL_MS = 1,
    BACKLOG_PATIENCE_MS_MIN = 1000,
    BACKLOG_PATIENCE_MS_MAX = 5000,
    BACKLOG_PATIENCES_MAX = 4,
    BACKLOG_DIVISOR = 4
};

static struct room_ticket *first_ticket(const struct shard *shard) {
    return ITEM_OF(list_first(&shard->room_queue->waiting), struct room_ticket, link);
}

/* ---- the backlog ---- */

/* The link to another region may be backed up for long, and its outbox has a limit of its own. */
void room_queue_count_backlog(struct shard *shard) {
    size_t bytes = shard->up.log_bytes(shard);
    LIST_FOR_EACH (const struct link, link, all, &shard->links) {
        if (link->lane != NULL && ring_is_local(shard->ring, link->lane->peer->member)) {
            bytes += buffer_size(&link->output) + (link->reader.continues ? link->reader.proved : 0);
        }
    }
    (void)memory_budget_report(shard->load.budget.shared, MEMORY_FOR_BACKLOG, &shard->room_queue->backlog, bytes);
    if (!room_queue_has_backlog(shard)) {
        shard->room_queue->backlog_seen_bytes = 0;
    }
}

bool room_queue_has_backlog(const struct shard *shard) {
    const struct memory_budget *budget = shard->load.budget.shared;
    return memory_budget_used(budget, MEMORY_FOR_BACKLOG) > budget->write_bytes / BACKLOG_DIVISOR;
}

/* A backlog that has stopped shrinking delays only the first ticket that meets it. */
static bool must_await_backlog(struct shard *shard) {
    struct room_queue *queue = shard->room_queue;
    const size_t bytes = memory_budget_used(shard->load.budget.shared, MEMORY_FOR_BACKLOG);
    if (!room_queue_has_backlog(shard)) {
        return false;
    }
    if (queue->backlog_seen_bytes == 0 || bytes < queue->backlog_seen_bytes) {
        queue->backlog_shrunk_at = shard_now(shard);
    }
    queue->backlog_seen_bytes = bytes;
    queue->backlog_met_at = queue->backlog_met_at.ns != 0 ? queue->backlog_met_at : shard_now(shard);
    const uint64_t patience_ms =
        min_u64(max_u64(shard->options.deadline_ms, BACKLOG_PATIENCE_MS_MIN), BACKLOG_PATIENCE_MS_MAX);
    return !shard_has_elapsed(shard, queue->backlog_shrunk_at, patience_ms) &&
           !shard_has_elapsed(shard, queue->backlog_met_at, BACKLOG_PATIENCES_MAX * patience_ms);
}

/* ---- the order of tickets ---- */

static void publish_first_ticket(struct shard *shard) {
    struct memory_waiter *own = &shard->load.budget.shared->first_waiters[shard->options.shard_index];
    const struct room_ticket *first = first_ticket(shard);
    atomic_store(&own->bytes, first != NULL ? first->bytes : 0);
    atomic_store(&own->number, first != NULL ? first->number : 0);
    shard->room_queue->backlog_met_at = (struct instant){0};
}

static size_t bytes_of_older_tickets(const struct shard *shard, const struct room_ticket *ticket) {
    const struct memory_waiter *waiters = shard->load.budget.shared->first_waiters;
    size_t bytes = 0;
    for (uint32_t i = 0; i < shard->options.shard_count; i++) {
        const uint64_t number = atomic_load(&waiters[i].number);
        bytes += number != 0 && number < ticket->number ? atomic_load(&waiters[i].bytes) : 0;
    }
    return bytes;
}

/* The ticket is the first of its shard. */
static bool try_grant(struct shard *shard, struct room_ticket *ticket) {
    struct memory_budget *budget = shard->load.budget.shared;
    const size_t older_bytes = bytes_of_older_tickets(shard, ticket);
    size_t used = memory_budget_used(budget, MEMORY_FOR_WRITES);
    do {
        if ((used + older_bytes > 0 && used + older_bytes + ticket->bytes > budget->write_bytes) ||
            must_await_backlog(shard)) {
            return false;
        }
    } while (!atomic_compare_exchange_weak(&budget->used[MEMORY_FOR_WRITES], &used, used + ticket->bytes));
    ticket->is_granted = true;
    shard->room_queue->backlog_met_at = (struct instant){0};
    if (ticket->bytes > budget->write_bytes && shard->options.driver.make_room != NULL) {
        shard->options.driver.make_room(shard->options.driver.self, 0);
    }
    return true;
}

bool room_queue_enter(struct shard *shard, struct room_ticket *ticket) {
    ENSURE(ticket->bytes > 0 && !ticket->is_granted && !list_node_linked(&ticket->link));
    const bool is_first = first_ticket(shard) == NULL;
    ticket->number = atomic_fetch_add(&shard->load.budget.shared->tickets, 1) + 1;
    room_queue_count_backlog(shard);
    if (is_first && try_grant(shard, ticket)) {
        return true;
    }
    list_push_back(&shard->room_queue->waiting, &ticket->link);
    if (is_first) {
        publish_first_ticket(shard);
    }
    core_poll_memory(shard);
    return false;
}

void room_queue_leave(struct shard *shard, struct room_ticket *ticket) {
    if (ticket->is_granted) {
        ticket->is_granted = false;
        room_queue_count_backlog(shard);
        memory_budget_give(shard->load.budget.shared, MEMORY_FOR_WRITES, ticket->bytes);
    } else if (list_node_linked(&ticket->link)) {
        const bool was_first = first_ticket(shard) == ticket;
        list_remove(&ticket->link);
        if (was_first) {
            publish_first_ticket(shard);
        }
    }
}

/* ---- polling ---- */

/* Other threads free memory without notice, so a shard polls while anything waits. */
static void on_poll(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    if (first_ticket(shard) != NULL) {
        room_queue_count_backlog(shard);
    }
    for (struct room_ticket *ticket; (ticket = first_ticket(shard)) != NULL && try_grant(shard, ticket);) {
        list_remove(&ticket->link);
        publish_first_ticket(shard);
        ticket->on_granted(shard, ticket);
    }
    if (first_ticket(shard) != NULL) {
        core_poll_memory(shard);
    }
    LISTENERS_FOR_EACH (shard, on_memory_poll) {
        listener->on_memory_poll(listener->self);
    }
}

void room_queue_init(struct shard *shard) {
    shard->room_queue = ARENA_ZEROED(&shard->permanent, struct room_queue, 1);
    shard->room_queue->poll.ring = on_poll;
    list_init(&shard->room_queue->waiting);
}

void core_poll_memory(struct shard *shard) {
    struct timer *timer = &shard->room_queue->poll.timer;
    if (!timer_is_scheduled(timer)) {
        timers_schedule(&shard->timers, timer, instant_after_ms(shard_now(shard), POLL_MS));
    }
}

void room_queue_poll_now(struct shard *shard) {
    timers_schedule(&shard->timers, &shard->room_queue->poll.timer, shard_now(shard));
}
