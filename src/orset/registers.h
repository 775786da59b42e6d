/* What a collection has as a whole, apart from its context. Every message about a collection carries these registers,
 * and merging them is commutative, associative and idempotent.
 *
 * A TTL that is due hides the elements that were born before it. A write that finds such elements records them as
 * *expired*, by their dots and the time. Every replica then drops them, so a later TTL cannot bring them back. An
 * element that no such write saw survives if a concurrent EXPIRE or PERSIST wins.
 *
 * A flush removes the TTL, and each later write passes that on. A replica that has not heard of the flush therefore
 * shows the flushed elements without a TTL until it does. */
#ifndef GRAMME_ORSET_REGISTERS_H
#define GRAMME_ORSET_REGISTERS_H

#include "orset/dot_set.h"
#include "version/object.h"

struct ttl {
    struct hybrid_time stamp; /* the latest wins */
    struct wall_time at;      /* 0: none */
    /* It hides the elements born before this. That is `at`, unless its writer had seen a faster clock. */
    struct wall_time cutoff;
};

/* A write that adds the members again which a set already has takes dots like any other, so that it wins over a
 * concurrent removal. WATCH must not see it, so it records what the collection's print was before (orset/print.h). */
struct repeat {
    uint64_t state_hash; /* of the state that the write left; the print holds only for that state. 0: none */
    uint64_t print;
};

struct registers {
    struct hybrid_time greatest; /* the next write must be later */
    /* The latest write that added an element. Its kind is the key's type when concurrent writes left several. */
    struct hybrid_time added;
    enum value_type added_kind;
    struct ttl ttl;
    struct dot_set expired;
    struct wall_time expired_before;
    /* All dots of the writers that will never write again, and whose writes every replica has (orset/upkeep.h). */
    struct dot_set closed;
    struct repeat repeat; /* of the write at `greatest` */
};

struct registers registers_merge(const struct registers *a, const struct registers *b, struct arena *arena);
/* By this clock, or because a writer has found it so. */
bool registers_ttl_is_due(const struct registers *registers, struct wall_time now);

void registers_write(struct buffer *buffer, const struct registers *registers);
struct registers registers_read(struct reader *reader, struct arena *arena);

#endif
