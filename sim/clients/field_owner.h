/* A client that is the only writer of a hash with short field TTLs. Quorums are strict, so it knows each reply in
 * advance, unless a field expires between the slowest and the fastest clock. After a write in doubt it takes a new key.
 */
#ifndef GRAMME_SIM_CLIENTS_FIELD_OWNER_H
#define GRAMME_SIM_CLIENTS_FIELD_OWNER_H

#include "sim/clients/line_client.h"
#include "sim/features/feature_run.h"

enum { OWNED_FIELDS = 12 };

struct owned_field {
    int64_t value;          /* 0: it is not stored. An expired field shows again if a clock is set back */
    uint64_t expires_at_ms; /* 0: never */
    bool may_be_gone;       /* it may have expired before a DEL, a RENAME or a clock step */
};

struct field_owner {
    struct line_client client;
    struct feature_run *run;
    uint32_t key; /* the number in its name */
    bool is_lost; /* the owner no longer knows what the key holds */
    struct owned_field fields[OWNED_FIELDS];

    /* The current request. */
    const struct owner_verb *verb;
    uint32_t field;
    struct owned_field written;
    bool is_transaction;
    struct clock_range clocks; /* covers every node's clock since the request began */
    struct instant clocks_read_at;
};

void field_owner_init(struct field_owner *owner, struct feature_run *run, struct rng *rng, uint32_t index);
void field_owner_watch(struct field_owner *owner, const struct trace_record *record);
/* Call it often, because a clock can jump there and back during one request. */
void field_owner_note_clocks(struct field_owner *owner, struct clock_range clocks);

#endif
