/* Candidates: records of one partition that were found together and go together, if every owner agrees
 * (repair/purge/reaper.h). One message asks an owner about all of them, and its answer lists those to which it says
 * yes.
 *
 *      PROVING     all owners have proved all of them, or say no more: the rest is dropped --> PROVEN
 *      PROVEN      the fence has passed                                                    --> CONFIRMING
 *      CONFIRMING  what all have confirmed goes at once; after a while the rest is dropped */
#ifndef GRAMME_CORE_REPAIR_PURGE_CANDIDATES_H
#define GRAMME_CORE_REPAIR_PURGE_CANDIDATES_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"
#include "replica/parking.h"
#include "ring/regions.h"
#include "wire/repair/fence_message.h"

enum {
    CANDIDATES_TOGETHER = 128, /* each owner looks at all of them in one step */
    CANDIDATES_BYTES = 16 * 1024,
};

/* In a mark, above the bits of the replicas: all of them have agreed. */
#define CANDIDATE_DONE (UINT64_C(1) << ALL_REPLICAS_MAX)

enum candidates_state { CANDIDATES_PROVING, CANDIDATES_PROVEN, CANDIDATES_CONFIRMING };

struct candidates {
    struct map_node node; /* by attempt */
    struct list_node waiting;
    struct partition partition;
    enum proof_aim aim;
    bool is_regional; /* all its keys are, so only the replicas of this region take part; otherwise none is */
    enum candidates_state state;
    struct blob keys;  /* as a message lists them */
    struct blob marks; /* a uint64_t for each: bit i: the i-th owner has said yes in this state */
    uint32_t count;
    uint32_t done;                      /* of these, are marked so */
    uint64_t proved;                    /* bit i: the i-th owner has proved something, and stood on ... */
    uint64_t grounds[ALL_REPLICAS_MAX]; /* ... this */
    uint64_t attempt;
    uint64_t number;         /* PROVING: the greatest fence that a prover had heard of; later: the one that must pass */
    struct hybrid_time time; /* REAPS: the greatest of the objects */
    struct instant since;    /* it is in this state */
    struct instant heard;    /* an owner said something */
};

/* Copies the keys; the caller fills in the rest. */
void candidates_fill(struct candidates *candidates, struct blobs *blobs, struct view keys, uint32_t count);
void candidates_empty(struct candidates *candidates, struct blobs *blobs);

/* Where the last key was found: an answer lists them in the order of the question, but for some that took longer. */
struct candidates_cursor {
    struct reader list;
    uint32_t index;
};

struct candidates_cursor candidates_first(const struct candidates *candidates);
/* The mark of that key; NULL: it is none of them. */
uint64_t *candidates_find(const struct candidates *candidates, struct candidates_cursor *cursor,
                          const struct proof_key *key);
/* Drops those that are not done, and begins to mark anew. */
void candidates_keep_done(struct candidates *candidates, struct blobs *blobs);

/* Parks the message with that key alone, until storage has read the key. The parked `id` is the message's kind. */
void candidates_park(struct shard *shard, const struct source *source, uint8_t kind,
                     const struct message_proof *message, const struct proof_key *key, parked_handler *resume);

#endif
