#include "queries/barriers.h"

#include "consensus/open_lists.h"
#include "queries/listing.h"
#include "routing/leader_questions.h"
#include "shared/shard_state.h"

struct barrier {
    struct list_node link;
    uint64_t id;
    struct origin origin;
    struct blob memory; /* its own */
    size_t awaited;
};

static void on_answer(struct shard *shard, uint64_t id, const struct result *result) {
    const struct list *all = &shard->listing->barriers;
    struct list_node *node = list_first(all);
    (void)result;
    while (CONTAINER_OF(node, struct barrier, link)->id != id) {
        node = list_next(all, node);
    }
    struct barrier *barrier = CONTAINER_OF(node, struct barrier, link);
    if (--barrier->awaited == 0) {
        static const uint8_t empty_answer[] = {0};
        struct barrier ended = *barrier;
        list_remove(node);
        blob_give(&shard->blobs, &ended.memory);
        origin_answer(shard, &ended.origin,
                      &(struct result){.outcome = OUTCOME_DONE, .object = view_of(empty_answer, 1)});
    }
}

void barriers_begin(struct shard *shard, const struct origin *origin) {
    static const struct requester requester = {.answer = on_answer};
    size_t count;
    const struct partition *partitions = open_lists_find(shard, &count);
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct barrier));
    struct barrier *barrier = (void *)memory.data;
    *barrier =
        (struct barrier){.id = ++shard->listing->next_id, .origin = *origin, .memory = memory, .awaited = count + 1};
    list_push_back(&shard->listing->barriers, &barrier->link);
    const struct origin own = origin_of(&requester, barrier->id);
    for (size_t i = 0; i < count; i++) {
        leader_question_send(shard, partitions[i], TWO_PHASE_BARRIER, (struct transaction_id){0},
                             shard->options.deadline_ms / 2, &own);
    }
    on_answer(shard, barrier->id, NULL);
}
