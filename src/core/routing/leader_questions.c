#include "routing/leader_questions.h"

#include "routing/router.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

static void send(struct shard *shard, struct operation operation, const struct leader_question *question,
                 const struct origin *origin) {
    buffer_clear(&shard->encoded);
    leader_question_write(&shard->encoded, question);
    operation.kind = OPERATION_ASK_LEADER;
    operation.value = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    router_route(shard, &operation, origin);
}

void leader_question_send(struct shard *shard, struct partition partition, struct leader_question question,
                          uint32_t deadline_ms, const struct origin *origin) {
    send(shard, (struct operation){.deadline_ms = deadline_ms, .ask_leader.partition = partition.value}, &question,
         origin);
}

void leader_question_send_to_region(struct shard *shard, uint8_t region_bit, struct view key,
                                    struct leader_question question, uint32_t deadline_ms,
                                    const struct origin *origin) {
    const struct operation operation = {
        .deadline_ms = deadline_ms,
        .key = key,
        .ask_leader = {.partition = ring_partition_of_key(shard->ring, key).value, .region_bit = region_bit}};
    send(shard, operation, &question, origin);
}
