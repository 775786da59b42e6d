#include "consensus/leadership_report.h"

#include "consensus/acceptor.h"
#include "consensus/leader.h"
#include "shared/shard_state.h"
#include "wire/leadership.h"

static uint64_t count_listed(const struct list *intents) {
    uint64_t count = 0;
    for (const struct list_node *node = list_first(intents); node != NULL; node = list_next(intents, node)) {
        count++;
    }
    return count;
}

static uint64_t count_encoded(struct view intents) {
    uint64_t count = 0;
    for (struct reader reader = reader_of(intents); reader_left(&reader) > 0 && !reader.failed; count++) {
        (void)read_sized(&reader);
    }
    return count;
}

void leadership_report(struct shard *shard, struct partition partition, const struct origin *origin) {
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    struct leadership leadership = {0};
    if (acceptor != NULL) {
        leadership.leads = leader_serves(shard, partition);
        leadership.term = acceptor->promise.counter;
        leadership.intents = leadership.leads ? count_listed(&leader_find(shard, partition)->intents)
                                              : count_encoded(acceptor->list.intents);
    }
    buffer_clear(&shard->encoded);
    leadership_encode(&shard->encoded, &leadership);
    const struct view answer = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    origin_answer(shard, origin, &(struct result){.outcome = OUTCOME_DONE, .object = answer});
}
