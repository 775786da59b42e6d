/* Leases on list items. BLPOP and LMOVE take an item in two steps: they lease it, and remove it from its list once it
 * is at its destination. While an item is leased, no other client is given it.
 *
 *     the client's node                          the list's coordinator
 *     gramme.offer -----------------------------> grants a lease on the item
 *     hands the item to the client or other list
 *     gramme.take  -----------------------------> removes the item; the lease ends when that write succeeds
 *       or gramme.leave ------------------------> ends the lease, and the item is available again
 *
 * Both ends keep their state in one shard's memory, and a lease expires by itself. If either node fails, the item is
 * given out again. So an item may be delivered twice, but is never lost.
 *
 * A client gets its item even if the removal is in doubt. The removal may have been lost, so the client's node repeats
 * it at every tick until it succeeds, the client gives the item back, or the lease has expired. Repeating it is safe:
 * no other item ever gets that position, and a value that LSET put there has another digest. */
#ifndef GRAMME_CORE_QUEUES_ITEM_LEASES_H
#define GRAMME_CORE_QUEUES_ITEM_LEASES_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "wire/claim_message.h"

enum { ITEM_LEASE_MS = 10 * 1000 };

struct item_leases {
    struct map granted; /* by hash of key */
    struct pool lease_pool;
    struct map removals;  /* that were sent and not answered yet, by token */
    struct list in_doubt; /* removals that are repeated */
    struct pool removal_pool;
};

void item_leases_init(struct shard *shard);
void item_leases_release(struct shard *shard);

/* Sends an operation to its key's coordinator. */
typedef void item_leases_send(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Repeats the removals that are in doubt, and frees expired leases. */
void item_leases_tick(struct shard *shard, item_leases_send *send);

/* ---- at the list's coordinator ---- */

void item_leases_grant(struct shard *shard, struct view key, struct view item);
void item_leases_end(struct shard *shard, struct view key, struct view item);
bool item_leases_exist(const struct shard *shard, struct view key);
/* Returns how many items of the key are leased. Their names are valid until the key's leases change. */
size_t item_leases_of(struct shard *shard, struct view key, const struct view **ret_items);
/* Offers every lease to `pass`, which returns true if it has sent the lease to the list's new coordinator. */
typedef bool item_leases_pass(struct shard *shard, const struct message_item_lease *lease);
void item_leases_pass_on(struct shard *shard, item_leases_pass *pass);
void item_leases_take_over(struct shard *shard, const struct message_item_lease *lease);

/* ---- at the client's node ---- */

/* Sees each operation of a client before it is routed. For a removal it changes the origin, so that the result comes to
 * this module, which passes it on. */
void item_leases_watch(struct shard *shard, const struct operation *operation, struct origin *origin);

#endif
