#include "repair/equalizing.h"

#include "regions/shipping.h"
#include "repair/exchange.h"
#include "repair/purge/fence.h"
#include "replica/sync/informed.h"
#include "replica/label.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

void equalizing_reset(struct shard *shard) {
    shard->equalizing->state = EQUALIZING_IDLE;
}

/* ---- draining ---- */

uint64_t equalizing_wanted_epoch(const struct shard *shard) {
    return shard->equalizing->state == EQUALIZING_DRAINING ? shard->equalizing->epoch : 0;
}

/* Another shard may be one epoch ahead of this one. */
static bool has_drained(struct shard *shard) {
    struct equalizing *equalizing = shard->equalizing;
    if (equalizing->state == EQUALIZING_IDLE && shard->label->heard != LABEL_UNKNOWN) {
        equalizing->state = EQUALIZING_DRAINING;
        equalizing->epoch = shard->label->heard + 1 + FENCE_MARGIN;
    }
    if (equalizing->state == EQUALIZING_DRAINING && shard->label->passed >= equalizing->epoch) {
        equalizing->state = EQUALIZING_SHIPPING;
        equalizing->drained_at = shard_now(shard);
    }
    return equalizing->state > EQUALIZING_SHIPPING ||
           (equalizing->state == EQUALIZING_SHIPPING && shipping_is_done_until(shard, equalizing->drained_at));
}

/* ---- comparing ---- */

static void begin_comparing(struct shard *shard) {
    struct equalizing *equalizing = shard->equalizing;
    const uint32_t count = ring_partition_count(shard->ring);
    if (equalizing->lacking == NULL) {
        equalizing->lacking = ARENA_ARRAY(&shard->permanent, uint8_t, count);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct partition partition = {(uint16_t)i};
        equalizing->lacking[i] = replica_role(shard, partition) == ROLE_HOLDER
                                     ? ring_other_replica_bits(shard->ring, partition, shard->self)
                                     : 0;
    }
    equalizing->state = EQUALIZING_COMPARING;
    exchange_ask_anew(shard);
}

void equalizing_met(struct shard *shard, struct partition partition, struct member_index peer) {
    if (shard->equalizing->lost != NULL) {
        shard->equalizing->lost[partition.value] &= (uint8_t)~ring_replica_bit(shard->ring, partition, peer);
    }
    if (shard->equalizing->state == EQUALIZING_COMPARING) {
        shard->equalizing->lacking[partition.value] &= (uint8_t)~ring_replica_bit(shard->ring, partition, peer);
    }
}

static bool has_met_all(const struct shard *shard) {
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        if (shard->equalizing->lacking[i] != 0) {
            return false;
        }
    }
    return true;
}

static void on_durable(struct shard *shard, uint64_t attempt, bool is_durable) {
    struct equalizing *equalizing = shard->equalizing;
    if (equalizing->state == EQUALIZING_SYNCING && equalizing->attempt == attempt) {
        equalizing->state = is_durable ? EQUALIZING_EQUAL : EQUALIZING_COMPARING;
    }
}

static bool is_equal(struct shard *shard) {
    struct equalizing *equalizing = shard->equalizing;
    if (equalizing->state < EQUALIZING_COMPARING) {
        begin_comparing(shard);
    }
    if (equalizing->state == EQUALIZING_COMPARING && !has_met_all(shard)) {
        exchange_hurry(shard);
    } else if (equalizing->state == EQUALIZING_COMPARING) {
        equalizing->state = EQUALIZING_SYNCING;
        write_barrier(shard, DURABILITY_SYNC, on_durable, ++equalizing->attempt);
    }
    return equalizing->state == EQUALIZING_EQUAL;
}

/* ---- catching up after an absence ---- */

void equalizing_peer_lost(struct shard *shard, struct member_index peer) {
    struct equalizing *equalizing = shard->equalizing;
    const uint32_t count = ring_partition_count(shard->ring);
    if (equalizing->lost == NULL) {
        equalizing->lost = ARENA_ZEROED(&shard->permanent, uint8_t, count);
    }
    for (uint32_t i = 0; i < count; i++) {
        equalizing->lost[i] |= ring_replica_bit(shard->ring, (struct partition){(uint16_t)i}, peer);
    }
}

static bool lacks_a_replica(const struct shard *shard, struct partition partition) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const uint8_t lost = shard->equalizing->lost != NULL ? shard->equalizing->lost[partition.value] : 0;
    for (uint32_t i = 0; i < ring_replica_count(shard->ring); i++) {
        if (!member_index_equal(replicas[i], shard->self) && ring_is_awaited(shard->ring, replicas[i]) &&
            ((lost >> i & 1) != 0 || informed_lacks(shard, partition, replicas[i]))) {
            return true;
        }
    }
    return false;
}

/* A joining replica has no old copies, and its bootstrap can take long. */
static bool has_caught_up(struct shard *shard) {
    bool has = true;
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        const struct partition partition = {(uint16_t)i};
        if (replica_role(shard, partition) == ROLE_HOLDER && !replica_is_filling(shard, partition) &&
            lacks_a_replica(shard, partition)) {
            shard->exchange->compared[i] = 0; /* a busy partition must not wait for its turn */
            has = false;
        }
    }
    if (!has) {
        exchange_hurry(shard);
    }
    return has;
}

bool equalizing_has_reached(struct shard *shard, const struct message_question *message) {
    struct reader reader = reader_of(message->payload);
    if (read_varint(&reader) != shard->options.keyspaces->version) {
        return false;
    }
    if (message->question == QUESTION_CAUGHT_UP) {
        return has_caught_up(shard);
    }
    return message->question == QUESTION_SWITCH_DRAINED ? has_drained(shard) : is_equal(shard);
}
