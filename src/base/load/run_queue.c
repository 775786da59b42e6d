#include "base/load/run_queue.h"

#include "base/ensure.h"
#include "base/hashing/hash.h"
#include "base/heap.h"

enum {
    FIRST_COST_NS = 25000,
    /* The operating system may have stopped the thread in the middle of a slice, which says nothing about the flow. */
    MEASURED_SLICE_MAX_NS = 2 * RUN_SLICE_NS,
    COST_MAX_NS = 1000000000,
    LAST_SECOND = 0x3ff,
    DEPARTURE_TICKS_MIN = 3, /* one client process that ends is no overload */
    PATIENCE_GROWTH_DIVISOR = 128,
    FAVOURED_PARTS_MAX = 8,
    QUIET_MS = 100,
    STALLED_MS = 40,
    FAVOURS_PER_PAUSE = 4,
    FAVOURS_PER_TICK = 16,
    STOPPING_PATIENCE_MS = 500,
    DEADLINE_MS_MIN = 1000,
    BACKLOG_FLOWS_MAX = 4,
    BACKLOG_TICKS_MIN = 24,
};

static uint64_t read_clock_ns(const struct run_queue *queue) {
    return queue->clock(queue->clock_self).ns;
}

/* ---- groups ---- */

struct flow_group *run_queue_group(struct run_queue *queue, struct flow_group *parent, struct view name) {
    const uint64_t hash = hash64(name, parent != NULL ? parent->node.hash : 0);
    MAP_FOR_EACH_MATCH (struct flow_group, group, node, &queue->groups_by_name, hash) {
        if (group->parent == parent && view_equal(group->name, name)) {
            return group;
        }
    }
    struct flow_group *group = heap_take(sizeof(*group) + name.size);
    *group = (struct flow_group){.parent = parent, .name = view_of(group + 1, name.size)};
    view_store(group + 1, name);
    map_insert(&queue->groups_by_name, &group->node, hash);
    list_push_back(&queue->groups, &group->link);
    if (parent != NULL) {
        parent->members++;
    }
    return group;
}

static void free_unused_groups(struct run_queue *queue) {
    LIST_FOR_EACH_SAFE (struct flow_group, group, link, &queue->groups) {
        if (group->members > 0) {
            continue;
        }
        if (group->parent != NULL) {
            group->parent->members--;
        }
        map_remove(&queue->groups_by_name, &group->node);
        list_remove(&group->link);
        heap_give(group);
    }
}

static void set_active(struct flow *flow, bool is_active) {
    if (flow->is_active == is_active) {
        return;
    }
    flow->is_active = is_active;
    for (struct flow_group *group = flow->group; group != NULL; group = group->parent) {
        if (is_active ? group->active++ > 0 : --group->active > 0) {
            return;
        }
    }
    flow->queue->active = is_active ? flow->queue->active + 1 : flow->queue->active - 1;
}

/* The active flow's share is one part in so many of its user's. */
static uint64_t parts_of_user(const struct flow *flow) {
    uint64_t parts = 1;
    for (const struct flow_group *group = flow->group; group != NULL; group = group->parent) {
        parts *= group->active;
    }
    return parts;
}

/* ---- the window ---- */

static bool window_has_room(const struct run_queue *queue) {
    return queue->started_ns < queue->window.size_ns && queue->operations < queue->operations_max;
}

/* Such a flow passes a full window. Otherwise the clients of one hot or dead shard would hold up all others. */
static bool is_within_share(const struct flow *flow) {
    const struct run_queue *queue = flow->queue;
    const uint64_t parts = parts_of_user(flow) * queue->active;
    return flow->started_ns + flow->usual_ns <= max_u64(queue->window.size_ns, queue->started_ns) / parts &&
           flow->operations < queue->operations_max / parts &&
           queue->operations < queue->operations_max + queue->operations_max / 2;
}

/* A crowd leaves everyone a tiny share, and one of its commands can hold the window for long. Each command that passes
 * by this rule lowers the average, so only a few do. */
static bool is_much_cheaper(const struct flow *flow) {
    const struct run_queue *queue = flow->queue;
    return queue->operations < queue->operations_max && 2 * max_u64(flow->usual_ns, FIRST_COST_NS) * queue->holders <
                                                            max_u64(queue->started_ns, queue->holders_usual_ns);
}

static bool has_patient_clients(const struct run_queue *queue) {
    return queue->patience_ns >= RUN_PATIENCE_MAX_MS * NS_PER_MS;
}

static bool may_pass_window(const struct flow *flow) {
    struct run_queue *queue = flow->queue;
    if (flow->need == FLOW_CONTINUES || (queue->waiting.flows.size == 0 && window_has_room(queue))) {
        return true;
    }
    if (flow->need == FLOW_STARTS_OR_FAILS && is_much_cheaper(flow)) {
        if (has_patient_clients(queue)) { /* an overloaded shard needs its full speed */
            work_window_tighten(&queue->window, *queue->now);
        }
        return true;
    }
    return is_within_share(flow);
}

/* ---- the lines ---- */

static struct fair_line *line_of(const struct flow *flow) {
    return flow->state == FLOW_READY ? &flow->queue->ready : &flow->queue->waiting;
}

static uint64_t next_cost_ns(const struct flow *flow) {
    if (flow->need == FLOW_EXTENDS) {
        return RUN_SLICE_NS;
    }
    return NS_PER_US + (flow->state == FLOW_READY ? flow->last_slice_ns : min_u64(flow->usual_ns, COST_MAX_NS));
}

/* A command has waited for its whole cost before it began. If its parts waited as long again, a crowd would have many
 * half-done commands, and their clients would time out. */
static uint64_t virtual_cost_ns(const struct flow *flow) {
    const bool is_favoured = flow->need == FLOW_EXTENDS || flow->is_favoured;
    return next_cost_ns(flow) * min_u64(parts_of_user(flow), is_favoured ? FAVOURED_PARTS_MAX : UINT64_MAX);
}

/* A crowd leaves each flow a tiny share. A quiet client has not used its share while it was idle, so its next few
 * commands need not wait for the whole crowd. A tick has too few such favours to take much from the other users. */
static bool takes_favour(struct flow *flow) {
    if (flow->favours == 0 || flow->queue->favours == 0) {
        return false;
    }
    flow->queue->favours--;
    return true;
}

static void renew_favours(struct flow *flow) {
    const bool was_quiet = !flow->is_active && flow->served_at.ns != 0 &&
                           flow->queue->now->ns >= instant_after_ms(flow->served_at, QUIET_MS).ns;
    flow->favours = was_quiet ? FAVOURS_PER_PAUSE : flow->favours - (flow->favours > 0 ? 1 : 0);
}

static void enqueue(struct flow *flow, enum flow_state state) {
    timers_cancel(&line_of(flow)->flows, &flow->place);
    flow->state = state;
    struct fair_line *line = line_of(flow);
    line->virtual_ns = line->flows.size == 0 ? 0 : line->virtual_ns;
    timers_schedule(&line->flows, &flow->place, (struct instant){line->virtual_ns + virtual_cost_ns(flow)});
}

/* The flows of a burst have equal finish times. If virtual time jumped there, a newcomer would wait for them all. */
static struct flow *take_first(struct fair_line *line) {
    struct timer *place = timers_expire(&line->flows, (struct instant){UINT64_MAX});
    struct flow *flow = CONTAINER_OF(place, struct flow, place);
    line->virtual_ns = min_u64(place->due.ns, line->virtual_ns + next_cost_ns(flow));
    return flow;
}

void flow_revise_cost(struct flow *flow, uint64_t usual_ns) {
    const bool moves_up = flow->state == FLOW_WAITING && usual_ns < flow->usual_ns;
    flow->usual_ns = usual_ns;
    if (moves_up && flow->queue->waiting.virtual_ns + virtual_cost_ns(flow) < flow->place.due.ns) {
        enqueue(flow, FLOW_WAITING);
    }
}

/* ---- refusals ---- */

static void refuse(struct flow *flow) {
    ENSURE(flow->need == FLOW_STARTS_OR_FAILS && flow_is_queued(flow));
    list_remove(&flow->arrival);
    flow->is_refused = true;
    flow->served_at = (struct instant){0};
    flow->favours = 0;
    flow->last_slice_ns = 0;
    enqueue(flow, FLOW_READY);
}

static void refuse_overdue(struct run_queue *queue) {
    LIST_FOR_EACH_SAFE (struct flow, flow, arrival, &queue->refusable) {
        if (queue->now->ns - flow->asked_at.ns < queue->patience_ns) {
            return;
        }
        refuse(flow);
    }
}

/* A command that starts just before its client's timeout is wasted, and soon all would be. */
void flow_abandon(struct flow *flow, bool only_reads) {
    struct run_queue *queue = flow->queue;
    const bool is_waiting = list_node_linked(&flow->arrival);
    /* A pipeline has asked again for each of its slices, so its client's wait is unknown. */
    const bool has_started = flow->operations > 0 && flow->need != FLOW_STARTS;
    const uint64_t waited_ns = is_waiting || has_started ? queue->now->ns - flow->asked_at.ns : 0;
    if (waited_ns < RUN_GIVING_UP_MIN_MS * NS_PER_MS) {
        list_remove_if_linked(&flow->arrival); /* its client might never hear of a refusal */
        return;
    }
    flow->has_given_up = true;
    queue->departures |= 1;
    if (__builtin_popcount(queue->departures & LAST_SECOND) >= DEPARTURE_TICKS_MIN) {
        queue->patience_ns = max_u64(min_u64(queue->patience_ns, waited_ns / 2), RUN_PATIENCE_MIN_MS * NS_PER_MS);
    }
    if (only_reads && is_waiting) {
        refuse(flow);
    }
}

/* ---- slices ---- */

static void use_turn(struct run_queue *queue, uint64_t ns) {
    queue->turn_used_ns = (queue->turn.ns == queue->now->ns ? queue->turn_used_ns : 0) + ns;
    queue->turn = *queue->now;
}

static bool begin_slice(struct flow *flow) {
    flow->state = FLOW_RUNNING;
    flow->requests = 0;
    flow->slice_expected_ns = 0;
    flow->slice_used_ns = flow->used_ns;
    flow->slice_began_ns = read_clock_ns(flow->queue);
    return true;
}

bool flow_slice_is_over(const struct flow *flow) {
    return flow->state == FLOW_RUNNING && read_clock_ns(flow->queue) - flow->slice_began_ns >= RUN_SLICE_NS;
}

/* The operations of a slice have been charged already, and some of their work is done within it. */
void flow_end_slice(struct flow *flow) {
    if (flow->state == FLOW_RUNNING) {
        const uint64_t took_ns = read_clock_ns(flow->queue) - flow->slice_began_ns;
        use_turn(flow->queue, took_ns);
        flow->last_slice_ns = min_u64(took_ns, MEASURED_SLICE_MAX_NS);
        const uint64_t uncharged_ns =
            flow->last_slice_ns - min_u64(flow->last_slice_ns, flow->used_ns - flow->slice_used_ns);
        flow->used_ns += uncharged_ns;
        /* That time takes no room in the window, so it is no part of `usual_ns`. */
        flow->admitted_used_ns += uncharged_ns;
    }
    if (flow->queue != NULL && !flow_is_queued(flow)) {
        flow->state = FLOW_IDLE;
        set_active(flow, flow->operations > 0);
    }
}

static void stop_holding(const struct flow *flow) {
    ENSURE(flow->queue->holders > 0);
    flow->queue->holders--;
    flow->queue->holders_usual_ns -= flow->holder_usual_ns;
}

void flow_note_all_finished(struct flow *flow) {
    ENSURE(flow->started_ns == 0);
    stop_holding(flow);
    flow->served_at = *flow->queue->now;
    if (flow->state == FLOW_IDLE) {
        set_active(flow, false);
    } else if (flow->state == FLOW_WAITING && is_within_share(flow)) {
        enqueue(flow, FLOW_READY);
    }
}

static void learn_usual_cost(struct flow *flow) {
    const uint64_t latest_ns = flow->used_ns - flow->admitted_used_ns;
    flow->admitted_used_ns = flow->used_ns;
    flow->usual_ns = latest_ns > 0 ? (flow->usual_ns + latest_ns) / 2 : flow->usual_ns;
}

static void note_start(const struct flow *flow) {
    struct run_queue *queue = flow->queue;
    if (flow->group != &queue->background) {
        queue->rival_asked_at = queue->last_to_ask != flow ? queue->last_asked_at : queue->rival_asked_at;
        queue->last_to_ask = flow;
        queue->last_asked_at = *queue->now;
    }
}

uint64_t flow_batch_max_ns(const struct flow *flow) {
    const struct run_queue *queue = flow->queue;
    if (queue == NULL || queue->clock == NULL) {
        return UINT64_MAX;
    }
    const struct instant rival_at = queue->last_to_ask == flow ? queue->rival_asked_at : queue->last_asked_at;
    const bool has_rivals = rival_at.ns != 0 && queue->now->ns < instant_after_ms(rival_at, QUIET_MS).ns;
    return has_rivals || run_queue_is_full(queue) ? queue->window.size_ns / RUN_COMMANDS_MIN : UINT64_MAX;
}

void flow_note_batch_cut(struct flow *flow) {
    flow->queue->window.has_held_back = true;
}

bool flow_ask(struct flow *flow, enum flow_need need) {
    struct run_queue *queue = flow->queue;
    if (queue == NULL || queue->clock == NULL || flow_is_queued(flow)) {
        return !flow_is_queued(flow);
    }
    const bool is_covered = flow->need >= FLOW_STARTS || need <= flow->need;
    if (flow->state == FLOW_GRANTED && is_covered) {
        return begin_slice(flow);
    }
    if (flow->state == FLOW_RUNNING) {
        if (is_covered && flow->slice_expected_ns < RUN_SLICE_NS && !flow_slice_is_over(flow)) {
            return true;
        }
        flow_end_slice(flow);
    }
    renew_favours(flow);
    set_active(flow, true);
    flow->need = need;
    if (need >= FLOW_STARTS) {
        learn_usual_cost(flow);
        note_start(flow);
        flow->asked_at = *queue->now;
    }
    const bool passes = may_pass_window(flow);
    if (passes && queue->ready.flows.size == 0 && run_queue_has_time(queue)) {
        return begin_slice(flow);
    }
    flow->is_favoured = takes_favour(flow);
    enqueue(flow, passes ? FLOW_READY : FLOW_WAITING);
    if (need == FLOW_STARTS_OR_FAILS) {
        list_push_back(&queue->refusable, &flow->arrival);
    }
    return false;
}

/* ---- joining and leaving ---- */

static void leave_group(struct flow *flow) {
    set_active(flow, false);
    flow->group->members--;
}

void flow_join(struct flow *flow, struct run_queue *queue, struct flow_group *group) {
    const bool was_active = flow->is_active;
    if (flow->queue != NULL) {
        leave_group(flow);
    }
    flow->queue = queue;
    flow->group = group;
    flow->usual_ns = flow->usual_ns != 0 ? flow->usual_ns : FIRST_COST_NS;
    group->members++;
    set_active(flow, was_active);
}

void flow_leave(struct flow *flow) {
    struct run_queue *queue = flow->queue;
    if (queue == NULL) {
        return;
    }
    flow_end_slice(flow);
    timers_cancel(&line_of(flow)->flows, &flow->place);
    list_remove_if_linked(&flow->arrival);
    ENSURE(queue->started_ns >= flow->started_ns && queue->operations >= flow->operations);
    queue->started_ns -= flow->started_ns;
    queue->window.finished_ns += flow->started_ns;
    queue->operations -= flow->operations;
    if (flow->operations > 0) {
        stop_holding(flow);
    }
    leave_group(flow);
    *flow = (struct flow){.run = flow->run, .used_ns = flow->used_ns};
}

/* ---- the queue ---- */

void run_queue_init(struct run_queue *queue, const struct instant *now, uint32_t operations_max) {
    *queue = (struct run_queue){
        .now = now, .operations_max = operations_max, .patience_ns = RUN_PATIENCE_MAX_MS * NS_PER_MS};
    timers_init(&queue->ready.flows);
    timers_init(&queue->waiting.flows);
    work_window_init(&queue->window, *now);
    map_init(&queue->groups_by_name, 1);
    list_init(&queue->groups);
    list_init(&queue->refusable);
}

void run_queue_release(struct run_queue *queue) {
    LIST_DRAIN (struct flow_group, group, link, &queue->groups) {
        heap_give(group);
    }
    map_release(&queue->groups_by_name);
    timers_release(&queue->ready.flows);
    timers_release(&queue->waiting.flows);
}

/* An operator who has set a long deadline has clients that wait that long. */
static uint64_t longest_patience_ns(const struct run_queue *queue) {
    return (queue->is_stopping ? STOPPING_PATIENCE_MS : max_u64(RUN_PATIENCE_MAX_MS, queue->deadline_ms)) * NS_PER_MS;
}

void run_queue_tick(struct run_queue *queue) {
    /* A bulk load on a few connections uses all the time that it can get, and that is no overload. */
    const bool has_backlog =
        queue->waiting.flows.size + queue->ready.flows.size > BACKLOG_FLOWS_MAX + queue->background.active;
    const uint64_t patience_max_ns = longest_patience_ns(queue);
    queue->backlogs = queue->backlogs << 1 | (has_backlog ? 1 : 0);
    queue->departures <<= 1;
    queue->favours = FAVOURS_PER_TICK;
    queue->patience_ns =
        (queue->backlogs & LAST_SECOND) == 0
            ? patience_max_ns
            : min_u64(queue->patience_ns + queue->patience_ns / PATIENCE_GROWTH_DIVISOR, patience_max_ns);
    free_unused_groups(queue);
}

bool run_queue_is_full(const struct run_queue *queue) {
    return queue->clock != NULL && (queue->waiting.flows.size > 0 || !window_has_room(queue));
}

void run_queue_hurry(struct run_queue *queue) {
    queue->is_stopping = true;
}

bool run_queue_is_overloaded(const struct run_queue *queue) {
    return __builtin_popcount(queue->backlogs) >= BACKLOG_TICKS_MIN;
}

/* Work that is stuck at another shard can hold a small window for long. Flows then pass one by one: cheap ones, even
 * pipelines that could turn out expensive, and as many others as a usual window holds at least. */
static bool may_leave_stalled_line(const struct run_queue *queue) {
    const struct flow *first = CONTAINER_OF(timers_first(&queue->waiting.flows), struct flow, place);
    return queue->now->ns >= max_u64(queue->admitted_at.ns, first->asked_at.ns) + STALLED_MS * NS_PER_MS &&
           first->operations == 0 && queue->operations < queue->operations_max &&
           (is_much_cheaper(first) || (queue->holders < RUN_COMMANDS_MIN && has_patient_clients(queue)));
}

static bool can_admit(const struct run_queue *queue) {
    return queue->waiting.flows.size > 0 && (window_has_room(queue) || may_leave_stalled_line(queue));
}

bool run_queue_has_work(const struct run_queue *queue) {
    return queue->ready.flows.size > 0 || can_admit(queue);
}

bool run_queue_has_time(const struct run_queue *queue) {
    return queue->turn.ns != queue->now->ns || queue->turn_used_ns < RUN_TURN_NS;
}

struct instant run_queue_deadline(const struct run_queue *queue) {
    if (run_queue_has_work(queue)) {
        return instant_after_ns(*queue->now, 1);
    }
    return (struct instant){queue->waiting.flows.size > 0
                                ? max_u64(queue->window.began.ns + WINDOW_INTERVAL_NS, queue->now->ns + 1)
                                : UINT64_MAX};
}

/* The window may have filled since a flow became READY. */
static struct flow *choose_next(struct run_queue *queue) {
    queue->admits_next = !queue->admits_next;
    while (queue->ready.flows.size > 0 && !(queue->admits_next && can_admit(queue))) {
        struct flow *flow = take_first(&queue->ready);
        if (flow->is_refused || may_pass_window(flow)) {
            return flow;
        }
        enqueue(flow, FLOW_WAITING);
    }
    if (!can_admit(queue)) {
        return NULL;
    }
    queue->admitted_at = *queue->now;
    return take_first(&queue->waiting);
}

/* Started work should end within half of its deadline. When clients give up, it must end sooner, even if that leaves
 * room for only one command. */
static struct window_bound window_bound(const struct run_queue *queue) {
    const uint64_t deadline_ms = max_u64(queue->deadline_ms, DEADLINE_MS_MIN);
    const uint64_t first_ns = WINDOW_FIRST_NS * deadline_ms / DEADLINE_MS_MIN;
    const uint64_t patience_ns = min_u64(queue->patience_ns, RUN_PATIENCE_MAX_MS * NS_PER_MS);
    return (struct window_bound){.latency_ns = min_u64(patience_ns, deadline_ms * NS_PER_MS) / 2,
                                 .first_ns = first_ns * (patience_ns / NS_PER_US) / (RUN_PATIENCE_MAX_MS * 1000ULL)};
}

static void update_window(struct run_queue *queue) {
    queue->window.has_held_back |=
        queue->waiting.flows.size > 0 && queue->ready.flows.size == 0 && queue->started_ns >= queue->window.size_ns;
    work_window_update(&queue->window, *queue->now, window_bound(queue));
}

void run_queue_count_turn(struct run_queue *queue, uint64_t work_ns, uint64_t took_ns, bool has_backlog) {
    update_window(queue); /* first, because the present time is that of the turn's beginning */
    work_window_count_turn(&queue->window, work_ns, took_ns, has_backlog);
}

bool run_queue_run_next(struct run_queue *queue) {
    update_window(queue);
    refuse_overdue(queue);
    struct flow *flow = run_queue_has_time(queue) ? choose_next(queue) : NULL;
    if (flow == NULL) {
        return false;
    }
    if (flow->is_refused) {
        queue->refused++;
    } else if (flow->need >= FLOW_STARTS) {
        queue->admitted_late++;
        queue->waited_ns += queue->now->ns - flow->asked_at.ns;
    }
    flow->state = flow->is_refused ? FLOW_REFUSED : FLOW_GRANTED;
    flow->is_refused = false;
    list_remove_if_linked(&flow->arrival);
    use_turn(queue, 0);
    const uint64_t used_ns = queue->turn_used_ns;
    const uint64_t began_ns = read_clock_ns(queue);
    flow->run(flow);
    queue->turn_used_ns = used_ns + read_clock_ns(queue) - began_ns;
    return true;
}
