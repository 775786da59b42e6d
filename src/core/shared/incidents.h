/* An *incident* is anything that can leave an acknowledged write on just one member of its region: a loss of data, a
 * membership change, or a keyspace with W=1 that changes. A shard remembers only when its last incident ended. A write
 * from after that time cannot have been affected, which repair/purge/expired_values.h relies on.
 *
 *      quiet --incidents_note()--> open --incidents_close()--> quiet
 *
 * The end is dated separately, because some incidents last, and a node that has just started may have a wrong clock.
 *
 * Invariant: an incident is on disk no later than any write that the shard makes after noting it. */
#ifndef GRAMME_CORE_SHARED_INCIDENTS_H
#define GRAMME_CORE_SHARED_INCIDENTS_H

#include "version/clock.h"

struct shard;
struct keyspace_table;

struct incidents {
    bool is_stored; /* otherwise nothing is known about earlier incarnations */
    bool is_open;
    struct wall_time quiet_since;
    uint64_t configuration;     /* a hash of what must not change */
    uint64_t awaited_keyspaces; /* the incident stays open until the keyspace table has this version */
};

void incidents_init(struct shard *shard);
void incidents_note(struct shard *shard);
/* Ends an open incident, unless the configuration is still changing. The shard's clock must be right. */
void incidents_close(struct shard *shard);
/* No incident has affected a write with a later timestamp. UINT64_MAX while one is open. */
struct wall_time incidents_quiet_since(const struct shard *shard);

/* Whether a keyspace has W=1. Every shard must await such a table before any member uses it. */
bool incidents_concern_keyspaces(const struct keyspace_table *table);
void incidents_await_keyspaces(struct shard *shard, uint64_t version);

#endif
