#include "queries/remote_copies.h"

#include "base/mutant.h"
#include "coordinator/regions/region_choice.h"
#include "wire/operation.h"
#include "wire/operations/thread_question.h"
#include "queries/thread_questions.h"
#include "regions/shipping.h"
#include "wire/operations/wait_message.h"

/* A client that has waited long is polled for less often. */
enum { POLL_MS_MIN = 5, POLL_MS_MAX = 100, WAITED_DIVISOR = 8 };

/* What a WAIT has learnt so far. Its session keeps this between two operations. */
struct wait_progress {
    struct instant began;
    uint64_t first_poll;
    uint8_t copies[LIMIT_REGIONS]; /* by coordinating region */
    bool wants_recount;
    uint64_t recounting_processes[LIMIT_REGIONS]; /* of the poll that carried the keys of the no-ops; 0: none */
    struct instant barriers[];                    /* by member; 0: it has not answered yet */
};

struct wait_command {
    struct list_node node;
    struct alarm alarm;
    struct origin origin;
    struct wait_question question; /* its `regions` are those to poll */
    uint8_t lost_regions;
    struct blob progress;
    size_t barrier_count;
};

static alarm_handler on_next_poll;
static alarm_handler answer_waiter;
static void on_answer(struct shard *shard, uint64_t token, const struct result *result);

static const struct requester requester = {.answer = on_answer};

static struct wait_progress *progress_of(const struct wait_command *waiter) {
    return (struct wait_progress *)(void *)waiter->progress.data;
}

static bool wrote_in(const struct wait_command *waiter, size_t region) {
    return (waiter->question.writes.regions >> region & 1) != 0;
}

static uint8_t copies_of(const struct wait_command *waiter) {
    uint8_t fewest = waiter->lost_regions != 0 ? 0 : UINT8_MAX;
    for (size_t region = 0; region < LIMIT_REGIONS; region++) {
        uint8_t copies = progress_of(waiter)->copies[region];
        fewest = wrote_in(waiter, region) && copies < fewest ? copies : fewest;
    }
    return fewest;
}

void remote_copies_init(struct shard *shard) {
    list_init(&shard->remote_copies->waiters);
    pool_init(&shard->remote_copies->pool, sizeof(struct wait_command), 32);
    shard->remote_copies->next_poll.ring = on_next_poll;
}

void remote_copies_release(struct shard *shard) {
    pool_release(&shard->remote_copies->pool);
}

/* ---- the answers to a poll ---- */

/* The reports of one node's shards, on that node's clock. */
struct node_reports {
    uint32_t count;
    uint32_t shard_count;
    struct instant now;
    struct instant unshipped_since[LIMIT_REGIONS]; /* UINT64_MAX: nothing is unshipped */
};

/* Its own instants are on this node's clock, and err on the late side. */
struct poll {
    struct region region;
    struct node_reports *nodes; /* by member */
    uint64_t processes;
    uint64_t neighbours;
    bool is_inconsistent;
    uint32_t answered;
    uint32_t absent;
    uint64_t absent_holders; /* by sole_holder_bit() */
    struct instant neighbour_lost_at;
    struct instant confirmed_at[LIMIT_REGIONS][LIMIT_REPLICAS];
};

static void keep_latest(const struct shard *shard, const struct shipping_report *report, struct instant reported,
                        struct instant *latest) {
    uint64_t age_ns = report->now.ns - reported.ns;
    uint64_t ns = age_ns < shard_now(shard).ns ? shard_now(shard).ns - age_ns : SINCE_EVER_NS;
    if (reported.ns != 0 && ns > latest->ns) {
        latest->ns = ns;
    }
}

static void add_report(const struct shard *shard, struct poll *poll, struct node_reports *node,
                       const struct shipping_report *report) {
    poll->is_inconsistent |= poll->answered > 0 && report->neighbours != poll->neighbours;
    poll->neighbours = report->neighbours;
    if (node->count++ == 0) {
        poll->answered++;
        poll->processes ^= report->process;
        node->shard_count = report->shard_count;
        memset(node->unshipped_since, UINT8_MAX, sizeof(node->unshipped_since));
    }
    node->now = report->now.ns > node->now.ns ? report->now : node->now;
    keep_latest(shard, report, report->neighbour_lost_at, &poll->neighbour_lost_at);
    for (size_t to = 0; to < LIMIT_REGIONS; to++) {
        uint64_t since_ns = to < report->region_count ? report->to[to].unshipped_since.ns : UNSHIPPED_SINCE_UNKNOWN;
        if (since_ns != 0 && since_ns < node->unshipped_since[to].ns) {
            node->unshipped_since[to].ns = since_ns;
        }
        for (size_t copies = 0; copies < LIMIT_REPLICAS; copies++) {
            keep_latest(shard, report, report->to[to].confirmed_at[copies], &poll->confirmed_at[to][copies]);
        }
    }
}

/* False if the answers prove nothing. */
static bool read_poll(struct shard *shard, struct view answers, struct poll *poll) {
    const size_t members = ring_member_count(shard->ring);
    struct shipping_report report;
    struct member_index member;
    struct view bytes;
    poll->nodes = ARENA_ZEROED(&shard->scratch, struct node_reports, members);
    for (struct reader reader = reader_of(answers); threads_read(&reader, &bytes);) {
        if (!shipping_report_decode(bytes, &report) || !ring_find_member(shard->ring, report.node, &member)) {
            return false;
        }
        add_report(shard, poll, &poll->nodes[member.value], &report);
    }
    for (member.value = 0; member.value < (uint16_t)members; member.value++) {
        const struct node_reports *node = &poll->nodes[member.value];
        bool is_expected =
            ring_is_present(shard->ring, member) && ring_region_of(shard->ring, member).value == poll->region.value;
        if (is_expected && node->count == 0) {
            poll->absent++;
            poll->absent_holders |= sole_holder_bit(ring_member(shard->ring, member)->id);
        }
        poll->is_inconsistent |= node->count != node->shard_count;
    }
    return poll->answered > 0 && !poll->is_inconsistent && poll->processes == poll->neighbours;
}

/* ---- counting ---- */

/* Nodes that this node's whole region had lost before the first write cannot have stored any of them. */
static bool covers_writes(const struct shard *shard, const struct poll *poll, const struct wait_question *question) {
    bool is_local = poll->region.value == ring_home(shard->ring).value;
    return (poll->absent < question->write_quorum && (poll->absent_holders & question->writes.sole_holders) == 0 &&
            poll->absent < ring_region_configured_replicas(shard->ring, poll->region)) ||
           (is_local && poll->neighbour_lost_at.ns < question->writes.since.ns);
}

static bool recounts_no_ops(const struct wait_command *waiter) {
    return !key_filter_is_empty(waiter->question.writes.no_ops) && waiter->question.remote_copies > 1;
}

/* Returns whether the processes that have answered were asked to recount the waiter's no-ops. Nobody inherits such a
 * recount, so it begins again, with new barriers, when a node fails or returns. */
static bool follow_recount(const struct shard *shard, const struct poll *poll, const struct wait_command *waiter) {
    struct wait_progress *progress = progress_of(waiter);
    uint64_t *processes = &progress->recounting_processes[poll->region.value];
    if (*processes == poll->processes) {
        return true;
    }
    const bool has_begun =
        key_filter_includes(shard->remote_copies->poll_recounts[poll->region.value], waiter->question.writes.no_ops);
    *processes = has_begun ? poll->processes : 0;
    for (size_t member = 0; member < waiter->barrier_count; member++) {
        if (poll->nodes[member].count > 0) {
            progress->barriers[member] = poll->nodes[member].now;
        }
    }
    return has_begun;
}

/* Returns a bit for each region to which a node has not shipped up to its barrier. A reboot can set a clock back. */
static unsigned find_regions_behind(const struct poll *poll, const struct wait_command *waiter) {
    unsigned behind = 0;
    for (size_t member = 0; member < waiter->barrier_count; member++) {
        const struct node_reports *node = &poll->nodes[member];
        struct instant *barrier = &progress_of(waiter)->barriers[member];
        if (node->count > 0 && (barrier->ns == 0 || node->now.ns < barrier->ns)) {
            *barrier = node->now;
        }
        for (unsigned to = 0; node->count > 0 && to < LIMIT_REGIONS; to++) {
            behind |= node->unshipped_since[to].ns <= barrier->ns ? 1U << to : 0;
        }
    }
    return MUTANT(WAIT_IGNORES_BACKLOG) ? 0 : behind;
}

static void count_copies(const struct shard *shard, const struct poll *poll, const struct wait_command *waiter) {
    struct wait_progress *progress = progress_of(waiter);
    const unsigned uncounted = find_regions_behind(poll, waiter) | 1U << poll->region.value;
    uint32_t total = 0;
    uint32_t possible = 0;
    for (struct region to = {0}; to.value < ring_region_count(shard->ring); to.value++) {
        /* The neighbour that took a mark over may have answered before it did so. */
        bool has_moved_mark =
            poll->confirmed_at[to.value][0].ns >= shard->remote_copies->poll_began[poll->region.value].ns;
        if ((uncounted >> to.value & 1) != 0 || has_moved_mark ||
            ring_region_state(shard->ring, to) != REGION_SERVING) {
            continue;
        }
        const uint32_t replicas = ring_region_replicas(shard->ring, to, (struct partition){0}).current;
        uint32_t copies = 1;
        while (copies < replicas && poll->confirmed_at[to.value][copies].ns < waiter->question.writes.state_since.ns) {
            copies++;
        }
        total += copies;
        possible += replicas;
    }
    if (total > 1 && !key_filter_is_empty(waiter->question.writes.no_ops) && !recounts_no_ops(waiter)) {
        total = 1;
    }
    progress->wants_recount |= total < waiter->question.remote_copies && possible >= waiter->question.remote_copies;
    if (total > progress->copies[poll->region.value]) {
        progress->copies[poll->region.value] = (uint8_t)total;
    }
}

static void on_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct poll poll = {.region = {(uint8_t)token}};
    const uint64_t number = shard->remote_copies->open_poll[token];
    shard->remote_copies->open_poll[token] = 0;
    if (!read_poll(shard, result->object, &poll)) {
        return;
    }
    LIST_FOR_EACH (struct wait_command, waiter, node, &shard->remote_copies->waiters) {
        if (wrote_in(waiter, token) && number >= progress_of(waiter)->first_poll &&
            waiter->barrier_count == ring_member_count(shard->ring) &&
            (!recounts_no_ops(waiter) || follow_recount(shard, &poll, waiter)) &&
            covers_writes(shard, &poll, &waiter->question)) {
            count_copies(shard, &poll, waiter);
        }
        if (copies_of(waiter) >= waiter->question.remote_copies) {
            timers_schedule(&shard->timers, &waiter->alarm.timer, shard_now(shard));
        }
    }
}

/* ---- regions that are gone ---- */

static unsigned regions_with_members(const struct ring *ring) {
    unsigned regions = 0;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(ring); member.value++) {
        regions |= ring_is_awaited(ring, member) ? 1U << ring_region_of(ring, member).value : 0;
    }
    return regions;
}

void remote_copies_adopt(struct shard *shard, const struct ring *before) {
    struct remote_copies *state = shard->remote_copies;
    const unsigned remaining = regions_with_members(shard->ring);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(before); member.value++) {
        const struct region region = ring_region_of(before, member);
        if (ring_is_awaited(before, member) && (remaining >> region.value & 1) == 0) {
            bool is_lost = ring_was_declared_dead(shard->ring, ring_member(before, member)->id);
            (is_lost ? state->lost_at : state->removed_at)[region.value] = shard_now(shard);
        }
    }
}

/* A removed region has handed its writes off, and any remaining one may have to ship them. The times matter because a
 * new region can have taken its index. */
static void choose_regions(const struct shard *shard, struct wait_command *waiter) {
    const struct remote_copies *state = shard->remote_copies;
    struct write_span *writes = &waiter->question.writes;
    unsigned removed = ~regions_with_members(shard->ring);
    unsigned serving = 0;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        const uint8_t bit = (uint8_t)(1U << region.value);
        const uint64_t lost_ns = state->lost_at[region.value].ns;
        if (lost_ns >= writes->since.ns && lost_ns > waiter->question.losses_known_until.ns) {
            waiter->lost_regions |= writes->regions & bit;
        }
        removed |= state->removed_at[region.value].ns >= writes->since.ns ? bit : 0U;
        serving |= ring_region_state(shard->ring, region) == REGION_SERVING ? bit : 0U;
    }
    if ((writes->regions & removed) != 0) {
        writes->regions = (uint8_t)((writes->regions & ~removed) | serving);
        writes->state_since.ns = SINCE_EVER_NS;
    }
    if (writes->regions == 0) {
        writes->regions = (uint8_t)(1U << region_serving(shard->ring).value);
    }
}

/* ---- waiting ---- */

static void schedule_poll(struct shard *shard, const struct wait_command *waiter) {
    struct remote_copies *state = shard->remote_copies;
    uint64_t ms = (shard_now(shard).ns - progress_of(waiter)->began.ns) / NS_PER_MS / WAITED_DIVISOR;
    struct instant due = instant_after_ms(shard_now(shard), ms < POLL_MS_MIN   ? POLL_MS_MIN
                                                            : ms > POLL_MS_MAX ? POLL_MS_MAX
                                                                               : ms);
    if (!timer_is_scheduled(&state->next_poll.timer) || due.ns < state->next_poll.timer.due.ns) {
        timers_schedule(&shard->timers, &state->next_poll.timer, due);
    }
}

static uint32_t copies_in_majorities(const struct ring *ring, struct region from) {
    uint32_t copies = 0;
    for (struct region to = {0}; to.value < ring_region_count(ring); to.value++) {
        if (to.value != from.value && ring_region_state(ring, to) == REGION_SERVING) {
            copies += ring_region_replicas(ring, to, (struct partition){0}).current / 2 + 1;
        }
    }
    return copies;
}

static void begin_poll(struct shard *shard, struct region region) {
    struct remote_copies *state = shard->remote_copies;
    struct shipping_poll poll = {0};
    struct buffer question = {0};
    LIST_FOR_EACH (struct wait_command, waiter, node, &shard->remote_copies->waiters) {
        const struct wait_progress *progress = progress_of(waiter);
        poll.wants_full_recount |= progress->wants_recount;
        if (wrote_in(waiter, region.value) && recounts_no_ops(waiter) &&
            progress->recounting_processes[region.value] == 0) {
            key_filter_add(&poll.recounted_keys, waiter->question.writes.no_ops);
            poll.needs_all_replicas |= waiter->question.remote_copies > copies_in_majorities(shard->ring, region);
        }
    }
    state->open_poll[region.value] = ++state->polls;
    state->poll_began[region.value] = shard_now(shard);
    state->poll_recounts[region.value] = poll.recounted_keys;
    write_u8(&question, THREAD_SHIPPING);
    shipping_poll_encode(&question, &poll);
    thread_questions_ask_region(
        shard, region, buffer_view(&question),
        &(struct origin){.kind = ORIGIN_MODULE, .requester = &requester, .token = region.value});
    buffer_release(&question);
}

static void begin_polls(struct shard *shard) {
    struct remote_copies *state = shard->remote_copies;
    unsigned regions = 0;
    LIST_FOR_EACH (struct wait_command, waiter, node, &shard->remote_copies->waiters) {
        regions |= waiter->question.writes.regions;
        schedule_poll(shard, waiter);
    }
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if ((regions >> region.value & 1) != 0 && state->open_poll[region.value] == 0) {
            begin_poll(shard, region);
        }
    }
}

void remote_copies_await(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct wait_command *waiter = pool_take(&shard->remote_copies->pool);
    *waiter = (struct wait_command){
        .alarm.ring = answer_waiter, .origin = *origin, .barrier_count = ring_member_count(shard->ring)};
    waiter->progress =
        blob_take(&shard->blobs, sizeof(struct wait_progress) + waiter->barrier_count * sizeof(struct instant));
    ENSURE(operation->value.size == sizeof(waiter->question) && operation->context.size <= waiter->progress.size);
    memcpy(&waiter->question, operation->value.data, sizeof(waiter->question));
    memset(waiter->progress.data, 0, waiter->progress.size);
    progress_of(waiter)->began = shard_now(shard);
    progress_of(waiter)->first_poll = shard->remote_copies->polls + 1;
    view_store(waiter->progress.data, operation->context);
    choose_regions(shard, waiter);
    list_push_back(&shard->remote_copies->waiters, &waiter->node);
    timers_schedule(&shard->timers, &waiter->alarm.timer,
                    instant_after_ms(shard_now(shard), waiter->lost_regions != 0 ? 0 : waiter->question.time_ms));
    schedule_poll(shard, waiter);
}

static void answer_waiter(struct shard *shard, struct alarm *alarm) {
    struct wait_command *waiter = CONTAINER_OF(alarm, struct wait_command, alarm);
    const struct wait_answer answer = {copies_of(waiter), waiter->lost_regions};
    const struct result result = {.outcome = shard->is_leaving ? OUTCOME_UNCHANGED : OUTCOME_DONE,
                                  .object = view_of(&answer, sizeof(answer)),
                                  .context = blob_view(&waiter->progress)};
    list_remove(&waiter->node);
    origin_answer(shard, &waiter->origin, &result);
    blob_give(&shard->blobs, &waiter->progress);
    pool_give(&shard->remote_copies->pool, waiter);
}

static void on_next_poll(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    begin_polls(shard);
}
