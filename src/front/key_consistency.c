#include "front/key_consistency.h"

#include "front/call.h"
#include "ring/keyspace.h"

static const struct keyspace_table *table_of(const struct front *front) {
    return front->port.keyspace_table != NULL ? front->port.keyspace_table(front->port.self) : NULL;
}

bool front_has_linearizable_keys(const struct front *front) {
    const struct keyspace_table *table = table_of(front);
    return table != NULL && keyspace_table_has_linearizable(table);
}

bool key_is_linearizable(const struct front *front, struct view stored_key) {
    return front_has_linearizable_keys(front) && keyspace_is_linearizable(keyspace_of_key(table_of(front), stored_key));
}

/* A keyspace has the same prefix in each database, so it does not matter whether the keys have their stored names. */
enum key_mix call_key_mix(const struct call *call) {
    unsigned mix = KEYS_NONE;
    if (!front_has_linearizable_keys(call->front)) {
        return KEYS_NONE;
    }
    const struct keyspace_table *table = table_of(call->front);
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        mix |=
            keyspace_is_linearizable(keyspace_of_key(table, call->arguments[key])) ? KEYS_LINEARIZABLE : KEYS_ORDINARY;
    }
    return (enum key_mix)mix;
}

bool front_has_leaders(const struct front *front) {
    return front->port.has_leaders || front_has_linearizable_keys(front);
}

bool key_has_leader(const struct front *front, struct view stored_key) {
    return front->port.has_leaders || key_is_linearizable(front, stored_key);
}

bool call_needs_leader(const struct call *call) {
    return call->front->port.has_leaders || call_has_linearizable_key(call);
}

uint8_t key_leader_read_quorum(const struct front *front, struct view stored_key) {
    const struct keyspace *keyspace = front->port.has_leaders ? keyspace_of_key(table_of(front), stored_key) : NULL;
    return keyspace != NULL && !keyspace_is_linearizable(keyspace) ? keyspace->read_quorum : 0;
}
