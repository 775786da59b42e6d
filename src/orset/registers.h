/* What a collection has as a whole, apart from its context. Every message about a collection carries these registers,
 * and merging them is commutative, associative and idempotent.
 *
 * The TTL is a set of claims (orset/ttl/ttl_claims.h). A deadline hides the elements that were born before it. Once all
 * replicas agree on that, they record those elements as `expired`, by their dots and the time, and drop them.
 *
 * A collection that release 0.3.0 or 0.4.0 stored can have one last-write-wins TTL instead. A write that found it due
 * has recorded the elements as expired.
 *
 * A flush removes the TTL, and each later write passes that on. A replica that has not heard of the flush therefore
 * shows the flushed elements without a TTL until it does. */
#ifndef GRAMME_ORSET_REGISTERS_H
#define GRAMME_ORSET_REGISTERS_H

#include "orset/dot_set.h"
#include "orset/ttl/ttl_claims.h"
#include "version/object.h"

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
    struct ttl ttl; /* the single TTL; a flush and a restore also use it, to override older claims */
    struct ttl_claims claims;
    struct wall_time passed; /* the latest cutoff that a coordinator has found due, even if it is void */
    struct dot_set expired;
    struct wall_time expired_before;
    /* All dots of the writers that will never write again, and whose writes every replica has (orset/upkeep.h). */
    struct dot_set closed;
    struct repeat repeat; /* of the write at `greatest` */
};

struct registers registers_merge(const struct registers *a, const struct registers *b, struct arena *arena);

static inline bool registers_have_claims(const struct registers *registers) {
    return registers->claims.count > 0 || registers->passed.ms != 0;
}

/* Deadlines up to this time have passed, whatever the local clock says. */
static inline struct wall_time registers_passed(const struct registers *registers) {
    return registers->passed.ms > registers->expired_before.ms ? registers->passed : registers->expired_before;
}

struct ttl_status registers_ttl(const struct registers *registers);
/* The versions born before this time are hidden (orset/ttl/expired.h). */
struct wall_time registers_hidden_before(const struct registers *registers);
/* Registers with the same next deadline as a single TTL, for a copy without the hidden versions. */
struct registers registers_without_claims(const struct registers *registers);
/* Whether the single TTL is due, by this clock or because a writer has found it so. */
bool registers_ttl_is_due(const struct registers *registers, struct wall_time now);

/* The caller's format must say whether registers_have_claims(). */
void registers_write(struct buffer *buffer, const struct registers *registers);
struct registers registers_read(struct reader *reader, bool has_claims, struct arena *arena);

#endif
