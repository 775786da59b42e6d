#include "queries/barriers.h"

#include "consensus/open_logs.h"
#include "links/progress.h"
#include "queries/listing.h"
#include "routing/leader_questions.h"
#include "shared/shard_state.h"

/* A leader with a hung disk can keep a question for a request's whole time, of which the listing needs a part. */
enum { BARRIER_DEADLINES = DEADLINES_MAX / 2, PAUSE_MS = 10 };

struct barrier {
    struct origin origin;
    struct blob memory; /* its own */
    struct alarm limit; /* it is scheduled until the origin has its answer */
    struct alarm pause; /* between two rounds of questions */
    size_t awaited;
};

static void answer(struct shard *shard, struct origin origin) {
    static const uint8_t empty_answer[] = {0};
    origin_answer(shard, &origin, &(struct result){.outcome = OUTCOME_DONE, .object = view_of(empty_answer, 1)});
}

static void on_limit(struct shard *shard, struct alarm *alarm) {
    answer(shard, CONTAINER_OF(alarm, struct barrier, limit)->origin);
}

static void on_answer(struct shard *shard, uint64_t address, const struct result *result) {
    struct barrier *barrier = (struct barrier *)(uintptr_t)address;
    (void)result;
    if (--barrier->awaited > 0) {
        return;
    }
    const bool is_awaited = timer_is_scheduled(&barrier->limit.timer);
    if (is_awaited && open_logs_are_recovering(shard)) {
        timers_schedule(&shard->timers, &barrier->pause.timer, instant_after_ms(shard_now(shard), PAUSE_MS));
        return;
    }
    const struct origin origin = barrier->origin;
    struct blob memory = barrier->memory;
    timers_cancel(&shard->timers, &barrier->limit.timer);
    blob_give(&shard->blobs, &memory);
    if (is_awaited) {
        answer(shard, origin);
    }
}

static void ask_leaders(struct shard *shard, struct barrier *barrier) {
    static const struct requester requester = {.answer = on_answer};
    const struct origin own = origin_of(&requester, (uintptr_t)barrier);
    size_t count;
    const struct partition *partitions = open_logs_find(shard, &count);
    ENSURE(barrier->awaited == 0);
    barrier->awaited = count + 1;
    for (size_t i = 0; i < count; i++) {
        leader_question_send(shard, partitions[i], (struct leader_question){.kind = QUESTION_BARRIER},
                             shard->options.deadline_ms / 2, &own);
    }
    on_answer(shard, (uintptr_t)barrier, NULL);
}

static void on_pause_ended(struct shard *shard, struct alarm *alarm) {
    ask_leaders(shard, CONTAINER_OF(alarm, struct barrier, pause));
}

void barriers_begin(struct shard *shard, const struct origin *origin) {
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct barrier));
    struct barrier *barrier = (void *)memory.data;
    *barrier =
        (struct barrier){.origin = *origin, .memory = memory, .limit.ring = on_limit, .pause.ring = on_pause_ended};
    timers_schedule(&shard->timers, &barrier->limit.timer,
                    instant_after_ms(shard_now(shard), BARRIER_DEADLINES * (uint64_t)shard->options.deadline_ms));
    ask_leaders(shard, barrier);
}
