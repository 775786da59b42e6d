/* Words of the fence (repair/purge/fence.h), and of reaping and pruning (repair/purge/reaper.h), little-endian with
 * varints. */
#ifndef GRAMME_WIRE_REPAIR_FENCE_MESSAGE_H
#define GRAMME_WIRE_REPAIR_FENCE_MESSAGE_H

#include "base/codec.h"
#include "base/hashing/hash.h"
#include "version/clock.h"
#include "version/dot.h"
#include "wire/message.h"

enum fence_message_kind {
    MESSAGE_FENCE = 40,     /* how far the sender is */
    MESSAGE_PROVE = 41,     /* is this so of the objects that you hold? */
    MESSAGE_PROVEN = 42,    /* of those, the ones of which it is, fsynced */
    MESSAGE_CONFIRM = 43,   /* fence `number` has passed since: is it so still, or do you hold nothing? */
    MESSAGE_CONFIRMED = 44, /* of those, the ones of which that is so */
    MESSAGE_REAP = 45,      /* all owners confirmed these: let them go */
    /* For repair/purge/expired_values.h. A key's `what` is its expiry time and the hash of its TTLs, or the vote and
     * the stamp of another TTL. `number` is the ring's version. `ground` is the hash of a term in ASK, and otherwise
     * the end of the last incident. */
    MESSAGE_EXPIRED_ASK = 211,
    MESSAGE_EXPIRED_VOTES = 212,
    MESSAGE_EXPIRED_FREE = 213,
};

enum proof_aim {
    PROOF_REAPS,   /* the whole object: it is exactly this one, and deleted or expired */
    PROOF_PRUNES,  /* an entry of its vector: all of it is covered, none of it borne, and its actor is not the prover's
                    */
    PROOF_STABLE,  /* a collection part is unchanged, so it may forget (orset/upkeep.h) */
    PROOF_SHIPPED, /* the prover has no old write of a hash that another region lacks, so its expired fields may go */
    PROOF_EXPIRED, /* a collection hides the elements born before a time */
    PROOF_FOLDS,   /* an object has these counters of ended processes (version/fold.h) */
    PROOF_AIMS,
};

struct message_fence {
    uint64_t heard;   /* the greatest number that the sender knows of */
    uint64_t drained; /* nothing that the sender took from a store before that number is left of it */
    uint64_t agreed;  /* every member has, as far as the sender saw */
    uint64_t passed;  /* every member agrees */
    uint64_t flushed; /* the floor of all databases that the sender keeps (members/settings/flush.h), as an integer */
    struct hybrid_time
        time; /* of all that was proved here and elsewhere, as far as the sender knows (repair/purge/reaper.h) */
    uint64_t keyspaces;   /* the version that the sender goes by (members/settings/keyspaces.h) */
    uint64_t wanted;      /* within a node: the number that a shard waits for */
    struct floors floors; /* and of single ones, where these are greater */
};

/* All others: keys of a partition. */
struct message_proof {
    struct partition partition;
    enum proof_aim aim;
    uint64_t number;  /* PROVE, PROVEN: the greatest fence the sender knows of; else: the one that has passed */
    uint64_t attempt; /* of the one that asks; answers name it */
    uint64_t ground;  /* answers: what the sender knows stands on it; another one after each restart and each loss */
    struct view list;
};

struct proof_key {
    struct view key;
    struct digest what; /* REAPS: the object's entry in a hash tree; PRUNES: proof_entry() */
};

/* An entry of a vector where a digest stands, and back. */
static inline struct digest proof_of_entry(struct dot entry) {
    return (struct digest){.low = entry.actor, .high = entry.n};
}
static inline struct dot proof_entry(struct digest what) {
    return (struct dot){.actor = what.low, .n = what.high};
}

void message_encode_fence(struct buffer *buffer, const struct message_fence *message);
bool message_decode_fence(struct view body, struct message_fence *ret_message);

/* With all of `head` but its list. */
size_t message_begin_proof(struct buffer *buffer, enum fence_message_kind kind, const struct message_proof *head);
/* The same without a frame: a body, whose list follows. */
void message_add_proof_head(struct buffer *buffer, const struct message_proof *head);
void message_add_proof(struct buffer *buffer, const struct proof_key *key);
/* False on anything malformed, the list included. */
bool message_decode_proof(struct view body, struct message_proof *ret_message);
/* False at the end of a list that was decoded. */
bool proof_next_key(struct reader *list, struct proof_key *ret_key);

#endif
