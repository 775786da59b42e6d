/* Tells which keys of a command are linearizable. The core enforces their guarantee for each operation. The front only
 * has to make a command on such keys one operation, and must not repeat or split it. */
#ifndef GRAMME_FRONT_KEY_CONSISTENCY_H
#define GRAMME_FRONT_KEY_CONSISTENCY_H

#include "base/view.h"

struct call;
struct front;

/* The values are bits, so that those of several commands can be combined. */
enum key_mix { KEYS_NONE = 0, KEYS_ORDINARY = 1, KEYS_LINEARIZABLE = 2, KEYS_MIXED = 3 };

/* Both are false for the commands of a transaction, which has locked its keys already. */
bool front_has_linearizable_keys(const struct front *front);
bool key_is_linearizable(const struct front *front, struct view stored_key);

/* KEYS_NONE if the cluster has no linearizable keyspace. */
enum key_mix call_key_mix(const struct call *call);

static inline bool call_has_linearizable_key(const struct call *call) {
    return (call_key_mix(call) & KEYS_LINEARIZABLE) != 0;
}

/* These are false for the commands of a transaction too. */
bool front_has_leaders(const struct front *front);
bool key_has_leader(const struct front *front, struct view stored_key);
bool call_needs_leader(const struct call *call);
/* The R of an eventual key that has a leader. Otherwise 0. */
uint8_t key_leader_read_quorum(const struct front *front, struct view stored_key);

#endif
