/* Keys that a session watches, each with a print of what it held (orset/print.h). */
#ifndef GRAMME_FRONT_TRANSACTIONS_WATCHED_H
#define GRAMME_FRONT_TRANSACTIONS_WATCHED_H

#include "front/state.h"
#include "wire/transactions/script_message.h"

/* One that is watched already stays as it was. */
void watched_add(struct session *session, const struct watched_key *keys, size_t count, struct arena *arena);
/* Delays purging. After a change of coordinator, only a tombstone shows that an absent key has come and gone. */
void watched_keep_tombstones(struct front *front, struct session *session);
void watched_clear(struct session *session);
/* Their names are borrowed from the session. */
const struct watched_key *watched_keys(const struct session *session, struct arena *arena, size_t *ret_count);

#endif
