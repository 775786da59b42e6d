/* The program by which the buckets of a global table exchange versions. It runs at the leader of one bucket.
 *
 * Every request brings an *epoch*, which the bucket adopts if it is later than its own. A bucket refuses versions that
 * were read in an earlier epoch, so a delayed shipment cannot bring back an item whose tombstone has been purged. It
 * also refuses those of another resync, and all versions while it has a loss that no resync repairs. */
#ifndef GRAMME_GLOBAL_EXCHANGE_H
#define GRAMME_GLOBAL_EXCHANGE_H

#include "global/cursor.h"
#include "global/versions.h"
#include "tables/programs.h"
#include "wire/operation.h"

/* The values are sent. */
enum exchange_command {
    EXCHANGE_READ,           /* returns the next versions for a peer */
    EXCHANGE_APPLY,          /* stores the versions that win */
    EXCHANGE_COMPARE,        /* says whether a range has the same versions as at the sender */
    EXCHANGE_READ_DELETIONS, /* returns only the tombstones among the next changes, and stores no cursor */
    EXCHANGE_MARK,           /* returns the epochs of the bucket's cursors, and may start a purge */
};

struct exchange_request {
    enum exchange_command command;
    uint64_t resync;
    uint64_t epoch;
    uint64_t peer_id;             /* READ: the receiver; APPLY: the sender */
    struct replica_cursor cursor; /* READ: what the peer has confirmed */
    bool stores_cursor;           /* READ: even if it has advanced only a little */
    uint64_t bytes_max;           /* READ: about how much it may return, within the usual limits; 0: no other limit */
    struct version_page page;     /* APPLY: only the versions; COMPARE: their digest in their place */
    uint64_t purge_before;        /* MARK */
};

struct exchange_reply {
    enum bucket_status status; /* BUCKET_REJECTED for the refusals above */
    uint64_t epoch;            /* of the bucket */
    uint32_t conflicts;
    bool has_outbox; /* that has yet to be delivered */
    /* READ. The cursor becomes true when the peer has both kinds of versions. */
    struct view changes;
    struct version_page page;
    struct replica_cursor cursor;
    uint64_t oldest_ms;
    bool has_all_changes;
    bool has_more;       /* the next step should follow at once */
    bool is_stored;      /* the bucket has that cursor already */
    size_t taken_bytes;  /* APPLY */
    bool is_equal;       /* COMPARE */
    bool has_tombstones; /* MARK, like the rest */
    bool has_backlog;    /* a write has been waiting for some seconds to be shipped */
    uint64_t shipped_epochs[TABLE_REPLICAS_MAX];
};

/* A bucket that has split since the table was read replies BUCKET_OLD_SCHEMA. */
struct operation exchange_operation(const struct table *table, uint32_t bucket, const struct exchange_request *request,
                                    struct arena *arena);
/* The status is BUCKET_BROKEN if the operation has failed. */
struct exchange_reply exchange_take_result(const struct result *result);
struct view exchange_digest(struct view versions, struct arena *arena);

void exchange_run(const struct program_call *call, struct program_notes *notes);

#endif
