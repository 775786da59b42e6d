#include "routing/leader_questions.h"

#include "routing/router.h"
#include "shared/shard_state.h"

void leader_question_send(struct shard *shard, struct partition partition, enum two_phase_step step,
                          struct transaction_id transaction, uint32_t deadline_ms, const struct origin *origin) {
    buffer_clear(&shard->encoded);
    two_phase_message_begin(&shard->encoded, &(struct two_phase_message){.step = step, .transaction = transaction});
    const struct operation operation = {.kind = OPERATION_ASK_LEADER,
                                        .deadline_ms = deadline_ms,
                                        .value = arena_copy(&shard->scratch, buffer_view(&shard->encoded)),
                                        .ask_leader.partition = partition.value};
    router_route(shard, &operation, origin);
}
