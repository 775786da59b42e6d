/* The part of a collection that is stored under its key. A small collection has no other records. */
#ifndef GRAMME_ORSET_HEADER_H
#define GRAMME_ORSET_HEADER_H

#include "orset/keys.h"
#include "orset/registers.h"
#include "orset/cell_codec.h"

/* What replicas compare. Replicas with equal states show the same elements, whatever the shapes of their trees. */
struct orset_state {
    struct registers registers;
    struct dot_set context; /* the writes that this replica has applied in full */
    /* Dots outside the context that some replica has seen for some keys (orset/seen.h). They are shared, so that one
     * replica can settle them for all if their writes are lost for good. */
    struct dot_set partial;
    uint64_t digest; /* of all cells */
};

enum orset_tree {
    ORSET_ELEMENTS, /* key (orset/keys.h) -> cell */
    ORSET_SCORES,   /* orset/scores.h */
    ORSET_SEEN,     /* orset/seen.h */
    ORSET_DELETED,  /* the elements of the last DEL, until their resets have been written (orset/write.h) */
    ORSET_EXPIRIES, /* orset/ttl/expiries.h */
    ORSET_EXPIRED,  /* like ORSET_ELEMENTS, for the versions that the TTL hides (orset/ttl/expired.h) */
    ORSET_EXPIRED_SPARE,
    ORSET_TREES,
};

/* Work that takes several steps. The header remembers the key at which each job continues. */
enum orset_job {
    ORSET_JOB_SWEEP,    /* drops the elements that have expired or were flushed */
    ORSET_JOB_INDEX,    /* rebuilds the tree of scores */
    ORSET_JOB_RESETS,   /* reads ORSET_DELETED */
    ORSET_JOB_PURGE,    /* removes resets that nobody needs; it remembers a dot set in front of the key */
    ORSET_JOB_EXPIRIES, /* rebuilds the tree of expiry times */
    ORSET_JOB_RECLAIM,  /* removes the fields that had expired by a time, which it remembers in place of a key */
    ORSET_JOB_MOVE,     /* moves versions to or from ORSET_EXPIRED */
    ORSET_JOB_DROP,     /* sweeps ORSET_EXPIRED */
    ORSET_JOBS,
};

struct orset_header {
    struct orset_state state;
    /* The rest is private to this replica. */
    uint64_t counts[KIND_COUNT];          /* of visible elements, including expired fields */
    uint64_t expiring_count;              /* of the entries in ORSET_EXPIRIES */
    struct field_expiries field_expiries; /* likewise */
    /* Bounds on the versions. They show without a search that nothing has expired or was flushed. */
    struct wall_time born_min;         /* in ORSET_ELEMENTS */
    struct wall_time born_max;         /* in ORSET_ELEMENTS */
    struct wall_time expired_born_min; /* in the trees of expired versions */
    struct hybrid_time time_min;
    struct writer_table writers;
    struct forest_state forest;
    struct view roots[ORSET_TREES];
    struct view jobs[ORSET_JOBS]; /* empty: not running */
};

void orset_state_write(struct buffer *buffer, const struct orset_state *state);
struct orset_state orset_state_read(struct reader *reader, bool has_claims, struct arena *arena);

void orset_header_encode(struct buffer *buffer, const struct orset_header *header);
/* Borrows `bytes`. No bytes are the header of a collection that was never written. */
bool orset_header_decode(struct view bytes, struct arena *arena, struct orset_header *ret_header);

/* Whether orset_write_upkeep() has work. */
static inline bool orset_header_owes_writes(const struct orset_header *header) {
    return header->jobs[ORSET_JOB_RESETS].size > 0 || header->jobs[ORSET_JOB_PURGE].size > 0 ||
           header->jobs[ORSET_JOB_RECLAIM].size > 0;
}

/* Whether a job must end before a command can run. */
static inline bool orset_header_blocks_commands(const struct orset_header *header) {
    return header->jobs[ORSET_JOB_SWEEP].size > 0 || header->jobs[ORSET_JOB_INDEX].size > 0 ||
           header->jobs[ORSET_JOB_EXPIRIES].size > 0 || header->jobs[ORSET_JOB_MOVE].size > 0;
}

static inline bool orset_header_has_expired(const struct orset_header *header) {
    return header->roots[ORSET_EXPIRED].size > 0 || header->roots[ORSET_EXPIRED_SPARE].size > 0;
}

uint64_t orset_header_count(const struct orset_header *header);
/* The key's type, or VALUE_TOMBSTONE if there are no visible elements. */
enum value_type orset_header_kind(const struct orset_header *header);

#endif
