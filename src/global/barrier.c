#include "global/barrier.h"

#include "base/numbers.h"
#include "tables/recovery/rebuild.h"

enum { SLEEPS_MAX = 10, QUICK_ROUNDS = 2 };

static void renew(const struct barrier *barrier) {
    struct task *task = barrier->task;
    task_renew(task);
    task->until = barrier->until.ns != 0 && barrier->until.ns < task->until.ns ? barrier->until : task->until;
}

struct table *barrier_read_replica(const struct barrier *barrier, uint32_t place) {
    const struct replica_set *set = &barrier->original->replicas;
    const struct table_replica *member = &set->members[place];
    struct task *task = barrier->task;
    struct table *table = NULL;
    if (!region_is_reachable(task->scheduler->core, member->region)) {
        return NULL;
    }
    renew(barrier);
    (void)catalogue_read(&barrier->tables->catalogue, task,
                         stored_name(barrier->original->name, member->region, task->arena), &table);
    const bool follows = table != NULL && table_primary(table)->id == member->id && !table->is_deleting &&
                         table->replicas.revision == set->revision && table->replicas.count == set->count;
    return follows && !table_follows_loss(table) ? table : NULL;
}

static uint64_t shipped_epoch_of(const struct barrier *barrier, uint32_t place, const struct exchange_reply *reply) {
    uint64_t epoch = UINT64_MAX;
    for (uint32_t target = 0; target < barrier->original->replicas.count; target++) {
        if (target != place && (barrier->targets >> target & 1) != 0) {
            epoch = min_u64(epoch, reply->shipped_epochs[target]);
        }
    }
    return epoch;
}

static void mark_replica(const struct barrier *barrier, uint32_t place, const struct exchange_request *request,
                         struct barrier_round *round) {
    struct task *task = barrier->task;
    const struct table *table = barrier_read_replica(barrier, place);
    if (table == NULL) {
        round->is_complete = false;
        return;
    }
    struct submission *marks = ARENA_ARRAY(task->arena, struct submission, table_buckets(table));
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        marks[bucket].operation = exchange_operation(table, bucket, request, task->arena);
    }
    task_ship(task, marks, table_buckets(table));
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        const struct exchange_reply reply = exchange_take_result(&marks[bucket].result);
        const uint64_t shipped_epoch = shipped_epoch_of(barrier, place, &reply);
        round->is_complete &= reply.status == BUCKET_DONE;
        round->has_tombstones |= reply.has_tombstones;
        round->has_backlog |= reply.has_backlog;
        round->epoch = max_u64(round->epoch, reply.epoch);
        if (shipped_epoch <= round->shipped_epoch) {
            round->shipped_epoch = shipped_epoch;
            round->straggler = marks[bucket].operation;
            round->straggler_place = place;
        }
    }
}

struct barrier_round barrier_mark(const struct barrier *barrier, uint64_t epoch, uint64_t purge_before) {
    const struct replica_set *set = &barrier->original->replicas;
    const struct exchange_request request = {
        .command = EXCHANGE_MARK, .resync = set->resync, .epoch = epoch, .purge_before = purge_before};
    struct barrier_round round = {.is_complete = true, .shipped_epoch = UINT64_MAX};
    struct arena *lasting = barrier->task->arena;
    struct arena of_round = {0};
    barrier->task->arena = &of_round;
    for (uint32_t place = 0; place < set->count && round.is_complete; place++) {
        /* A replica ships nothing to itself. */
        if ((barrier->sources >> place & 1) != 0 && barrier->targets != 1U << place) {
            mark_replica(barrier, place, &request, &round);
        }
    }
    round.straggler.key = arena_copy(lasting, round.straggler.key);
    round.straggler.value = arena_copy(lasting, round.straggler.value);
    barrier->task->arena = lasting;
    arena_release(&of_round);
    return round;
}

/* Later pauses are longer. Returns false if the time is over. */
static bool pause_after(const struct barrier *barrier, uint32_t round) {
    struct task *task = barrier->task;
    task->until = barrier->until;
    bool goes_on = true;
    for (uint32_t sleeps = 0; goes_on && sleeps <= round && sleeps < SLEEPS_MAX; sleeps++) {
        goes_on = task_sleep(task);
    }
    renew(barrier);
    return goes_on;
}

static bool still_straggles(const struct barrier *barrier, const struct barrier_round *round, uint64_t epoch) {
    struct submission mark = {.operation = round->straggler};
    task_ship(barrier->task, &mark, 1);
    const struct exchange_reply reply = exchange_take_result(&mark.result);
    return reply.status == BUCKET_DONE && shipped_epoch_of(barrier, round->straggler_place, &reply) < epoch;
}

static bool reaches_sources(const struct barrier *barrier) {
    const struct replica_set *set = &barrier->original->replicas;
    bool reaches_all = true;
    for (uint32_t place = 0; place < set->count; place++) {
        reaches_all &= (barrier->sources >> place & 1) == 0 ||
                       region_is_reachable(barrier->task->scheduler->core, set->members[place].region);
    }
    return reaches_all;
}

/* The replies of all buckets would take much of a narrow link, so a barrier that must wait long asks only one. */
uint64_t barrier_await_shipments(struct barrier barrier, uint64_t patience_ms) {
    barrier.until = instant_after_ms(task_moment(barrier.task).now, patience_ms);
    enum { READING, CATCHING_UP, PROVING } stage = READING;
    uint64_t epoch = 0;
    for (uint32_t pauses = 0;;) {
        const struct barrier_round round = barrier_mark(&barrier, epoch, 0);
        if (round.is_complete && stage == READING) {
            stage = CATCHING_UP;
            epoch = round.epoch;
        }
        if (round.is_complete && round.shipped_epoch >= epoch) {
            if (stage == PROVING) {
                return epoch;
            }
            stage = PROVING;
            epoch++;
            pauses = 0;
            continue;
        }
        do {
            if (!reaches_sources(&barrier) || !pause_after(&barrier, pauses++)) {
                return 0;
            }
        } while (pauses > QUICK_ROUNDS && round.is_complete && still_straggles(&barrier, &round, epoch));
    }
}
