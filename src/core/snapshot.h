/* What a shard tells whoever watches its node from another thread (server/monitor): all that INFO tells of, and how
 * this shard sees the others. It is told in one piece, in some ten microseconds, and read without the shard. */
#ifndef GRAMME_CORE_SNAPSHOT_H
#define GRAMME_CORE_SNAPSHOT_H

#include "base/buffer.h"
#include "base/identity.h"
#include "members/gossip/region_reports.h"
#include "wire/health/finding.h"

/* Parts of what was told; those from `verdicts` on of the first shard alone. */
struct snapshot {
    struct view figures;    /* for figures_add() */
    struct view slow;       /* entries of the slow log (front/monitoring/latency.h) */
    struct view hints;      /* { id of a member, u64 hints that may be for it } */
    struct view uninformed; /* u16 partitions that this shard holds and may lack data of */
    struct view held_keys;  /* u64 keys, u64 partitions (core/key_counts.h) */
    struct view verdicts;   /* for snapshot_next_verdict() */
    struct view members;    /* JSON, as GRAMME.MEMBERS answers */
    struct view findings;   /* for snapshot_next_finding() */
    struct view regions;    /* { struct snapshot_region }, one for each other region */
    struct view keyspaces;  /* keyspace_table_encode() */
};

/* The first two parts come from the front end. */
void shard_tell_snapshot(struct shard *shard, struct view figures, struct view slow, struct buffer *text);
bool snapshot_read(struct view text, struct snapshot *ret_snapshot);
/* The finding has no detail. */
bool snapshot_next_finding(struct reader *findings, struct finding *ret_finding);

struct snapshot_region {
    struct region_link link; /* from this node's region */
    uint64_t received_bytes; /* by this node, in the other direction */
};

/* What the failure detector says of a member. */
struct snapshot_verdict {
    struct node_id id;
    struct view address; /* for clients */
    uint8_t verdict;     /* enum verdict */
    uint64_t since_ms;
    uint64_t heard_ms; /* ago; UINT64_MAX: never */
    uint16_t protocol; /* of its links; 0: unknown */
};
bool snapshot_next_verdict(struct view *verdicts, struct snapshot_verdict *ret_verdict);

#endif
