#include "queries/barriers.h"

#include "consensus/open_logs.h"
#include "queries/listing.h"
#include "routing/leader_questions.h"
#include "shared/shard_state.h"

struct barrier {
    struct origin origin;
    struct blob memory; /* its own */
    size_t awaited;
};

static void on_answer(struct shard *shard, uint64_t address, const struct result *result) {
    struct barrier *barrier = (struct barrier *)(uintptr_t)address;
    (void)result;
    if (--barrier->awaited == 0) {
        static const uint8_t empty_answer[] = {0};
        struct barrier ended = *barrier;
        blob_give(&shard->blobs, &ended.memory);
        origin_answer(shard, &ended.origin,
                      &(struct result){.outcome = OUTCOME_DONE, .object = view_of(empty_answer, 1)});
    }
}

void barriers_begin(struct shard *shard, const struct origin *origin) {
    static const struct requester requester = {.answer = on_answer};
    size_t count;
    const struct partition *partitions = open_logs_find(shard, &count);
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct barrier));
    struct barrier *barrier = (void *)memory.data;
    *barrier = (struct barrier){.origin = *origin, .memory = memory, .awaited = count + 1};
    const struct origin own = origin_of(&requester, (uintptr_t)barrier);
    for (size_t i = 0; i < count; i++) {
        leader_question_send(shard, partitions[i], (struct leader_question){.kind = QUESTION_BARRIER},
                             shard->options.deadline_ms / 2, &own);
    }
    on_answer(shard, (uintptr_t)barrier, NULL);
}
