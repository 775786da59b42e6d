/* A shard's part in the switch of a keyspace (members/settings/keyspace_switch.h). The keyspace's keys take no writes
 * meanwhile, so their replicas are equal once each has received what all the others have. Other keys may stay busy.
 *
 *      DRAINING --epochs have passed--> SHIPPING     COMPARING --has met each replica--> SYNCING --fsync--> EQUAL
 *
 * Each row begins with its question. The progress belongs to one table of keyspaces and one ring. */
#ifndef GRAMME_CORE_REPAIR_EQUALIZING_H
#define GRAMME_CORE_REPAIR_EQUALIZING_H

#include "ring/ring.h"
#include "wire/members/question_message.h"

struct shard;

enum equalizing_state {
    EQUALIZING_IDLE,
    EQUALIZING_DRAINING,
    EQUALIZING_SHIPPING,
    EQUALIZING_COMPARING,
    EQUALIZING_SYNCING,
    EQUALIZING_EQUAL
};

struct equalizing {
    enum equalizing_state state;
    uint64_t attempt;
    uint64_t epoch; /* that must pass */
    struct instant drained_at;
    uint8_t *lacking; /* by partition: a bit for each replica in the preference list that it has not met yet */
    uint8_t *lost;    /* likewise, for each that it has lost contact with since they last met; NULL: there is none */
};

/* The table of keyspaces or the ring has changed, or the shard has lost data. */
void equalizing_reset(struct shard *shard);
void equalizing_peer_lost(struct shard *shard, struct member_index peer);
/* Answers the questions from QUESTION_SWITCH_DRAINED on, and begins the work for them. */
bool equalizing_has_reached(struct shard *shard, const struct message_question *message);
/* The garbage-collection epoch that the switch waits for, or 0. */
uint64_t equalizing_wanted_epoch(const struct shard *shard);
/* This replica has all that the peer had at some time since the last call of exchange_ask_anew(). */
void equalizing_met(struct shard *shard, struct partition partition, struct member_index peer);

#endif
