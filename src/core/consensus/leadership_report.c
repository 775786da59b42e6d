#include "consensus/leadership_report.h"

#include "consensus/terms.h"
#include "shared/shard_state.h"
#include "wire/log/leadership.h"

void leadership_report(struct shard *shard, struct partition partition, const struct origin *origin) {
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    struct leadership leadership = {0};
    if (acceptor != NULL) {
        leadership.leads = leader_serves(shard, partition);
        leadership.term = acceptor->promise.counter;
        leadership.intents = partition_log_count(&acceptor->log);
    }
    buffer_clear(&shard->encoded);
    leadership_encode(&shard->encoded, &leadership);
    const struct view answer = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    origin_answer(shard, origin, &(struct result){.outcome = OUTCOME_DONE, .object = answer});
}
