#include "front/key_consistency.h"

#include "front/call.h"
#include "ring/keyspace.h"

static const struct keyspace_table *table_of(const struct front *front) {
    return front->port.keyspace_table != NULL ? front->port.keyspace_table(front->port.self) : NULL;
}

bool front_has_linearizable_keys(const struct front *front) {
    const struct keyspace_table *table = table_of(front);
    return table != NULL && keyspace_table_has_leaders(table);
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
