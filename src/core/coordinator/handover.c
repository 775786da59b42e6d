#include "coordinator/handover.h"

#include "coordinator/handover_state.h"
#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/router_choice.h"
#include "links/lane.h"
#include "wire/partition_message.h"

enum { CHECK_MS = 2 };

static alarm_handler on_alarm;

static void schedule_check(struct shard *shard) {
    struct alarm *alarm = &shard->coordinator->handover_check;
    alarm->ring = on_alarm;
    timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), CHECK_MS));
}

static struct handover *handover_of(struct shard *shard, struct partition partition) {
    struct coordinator *coordinator = shard->coordinator;
    if (coordinator->handovers == NULL) {
        coordinator->handovers = ARENA_ARRAY(&shard->permanent, struct handover, ring_partition_count(shard->ring));
        for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
            coordinator->handovers[i] = (struct handover){.state = HANDOVER_NONE};
            list_init(&coordinator->handovers[i].queue);
        }
    }
    return &coordinator->handovers[partition.value];
}

static void begin(struct shard *shard, struct partition partition, enum handover_state state,
                  struct member_index peer) {
    if (!ring_is_local(shard->ring, peer) || shard_of_partition(shard, partition) != shard->options.shard_index) {
        return;
    }
    struct handover *handover = handover_of(shard, partition);
    handover->state = state;
    handover->peer = peer;
    shard->coordinator->handovers_began = shard_now(shard);
    schedule_check(shard);
}

void handover_adopt(struct shard *shard, const struct ring *before) {
    if (ring_phase(before) != RING_JOINT || ring_phase(shard->ring) != RING_COMMITTED) {
        return;
    }
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        const struct partition partition = {(uint16_t)i};
        const struct member_index former = ring_preference(before, partition)[0];
        const struct member_index next = ring_preference(shard->ring, partition)[0];
        if (member_index_equal(former, next)) {
            continue;
        }
        if (member_index_equal(former, shard->self)) {
            begin(shard, partition, HANDOVER_GIVING, next);
        } else if (member_index_equal(next, shard->self)) {
            begin(shard, partition, HANDOVER_TAKING, former);
        }
    }
}

/* A sender may learn of a recovery a moment after the former coordinator, and then tries the replicas after that one.
 * They refuse too, so that the sender ends up at the recovered node. */
void handover_follow_impairments(struct shard *shard) {
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        const struct partition partition = {(uint16_t)i};
        const struct member_index *replicas = ring_preference(shard->ring, partition);
        const uint32_t former = handover_of(shard, partition)->yielding;
        uint32_t next = 0;
        while (next + 1 < ring_replica_count(shard->ring) && peer_yields(shard, replicas[next], partition)) {
            next++;
        }
        handover_of(shard, partition)->yielding = next;
        if (former == next || former >= ring_replica_count(shard->ring)) {
            continue;
        }
        if (member_index_equal(replicas[former], shard->self)) {
            begin(shard, partition, HANDOVER_GIVING, replicas[next]);
        } else if (member_index_equal(replicas[next], shard->self)) {
            begin(shard, partition, HANDOVER_TAKING, replicas[former]);
        } else if (next < former) {
            begin(shard, partition, HANDOVER_GIVEN, replicas[next]);
        }
    }
}

/* A delta from a redo record takes no lock, and a delegated write has passed the key's coordinator already. */
static bool is_ordered(const struct shard *shard, const struct operation *operation) {
    return operation_writes_key(operation) && router_needs_first_replica(shard, operation) &&
           (operation->flags & OPERATION_DELEGATED) == 0;
}

bool handover_refuses(const struct shard *shard, const struct operation *operation, struct partition partition) {
    return (handover_find(shard, partition, HANDOVER_GIVING) != NULL ||
            handover_find(shard, partition, HANDOVER_GIVEN) != NULL) &&
           is_ordered(shard, operation) && !router_is_first(shard, partition);
}

struct list *handover_queue(const struct shard *shard, const struct operation *operation, struct partition partition) {
    struct handover *handover = handover_find(shard, partition, HANDOVER_TAKING);
    return handover != NULL && is_ordered(shard, operation) ? &handover->queue : NULL;
}

/* The state changes last, so that a write that arrives meanwhile does not overtake the queue. */
static void end(struct shard *shard, struct handover *handover) {
    LIST_DRAIN (struct request, request, waiting, &handover->queue) {
        request_queue_or_enter(shard, request, key_lock_blocking(shard, &request->operation));
    }
    handover->state = HANDOVER_NONE;
}

void handover_receive(struct shard *shard, const struct source *source, struct view body) {
    struct partition partition;
    if (source->lane == NULL || !message_decode_partition(body, &partition) ||
        partition.value >= ring_partition_count(shard->ring)) {
        return;
    }
    struct handover *handover = handover_find(shard, partition, HANDOVER_TAKING);
    if (handover != NULL && member_index_equal(handover->peer, source->lane->peer->member)) {
        end(shard, handover);
    }
}

static void note_writes(struct shard *shard, const struct list *requests) {
    LIST_FOR_EACH (const struct request, request, active, requests) {
        shard->coordinator->handovers[request->partition.value].has_writes |= is_ordered(shard, &request->operation);
    }
}

static void check(struct shard *shard, struct handover *handover, struct partition partition) {
    if (handover_has_taken(shard, shard->options.deadline_ms / 2) ||
        !peer_still_answers(shard, handover->peer, partition)) {
        end(shard, handover);
    } else if (handover->state == HANDOVER_GIVING && !handover->has_writes) {
        struct buffer *output = lane_output(shard, handover->peer, partition, 0);
        if (output != NULL) {
            message_encode_partition(output, MESSAGE_HANDED_OVER, partition);
        }
        handover->state = HANDOVER_GIVEN;
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    bool has_any = false;
    note_writes(shard, &shard->coordinator->active);
    note_writes(shard, &shard->coordinator->locked);
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        struct handover *handover = &shard->coordinator->handovers[i];
        if (handover->state != HANDOVER_NONE) {
            check(shard, handover, (struct partition){(uint16_t)i});
            has_any = true;
        }
        handover->has_writes = false;
    }
    if (has_any) {
        schedule_check(shard);
    }
}
