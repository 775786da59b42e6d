/* Stores another replica's copy of a partition as tables, with no lookup, merge or WAL entry for each record.
 *
 * The tree nodes come first, and get new generations. They were not read at the same time as their headers, so a header
 * is taken only if its nodes form exactly its trees (tree_link_checksum()). The sweep deletes the other nodes.
 *
 * Invariant: an object is stored only under a missing key, and only if a repair would be accepted at that moment.
 * Everything else is left to the sync. */
#ifndef GRAMME_CORE_REPLICA_SYNC_INGESTION_H
#define GRAMME_CORE_REPLICA_SYNC_INGESTION_H

#include "replica/replica.h"
#include "shared/alarm.h"
#include "wire/repair/filling_message.h"

struct ingestion {
    struct partition partition;
    struct alarm *on_table; /* rings when a table has been stored, or has failed */
    struct map trees;       /* by the source's generation */
    struct arena memory;
    struct wall_time began;
    bool has_failed; /* trees may lack nodes that their checksums count, so nothing more may be added */
    /* Of the table that is being collected or stored: */
    uint64_t epoch;    /* the oldest of its objects */
    uint64_t premises; /* a hash of the state that its first object was checked against */
    size_t bytes;
    uint32_t count;
    struct alarm next_report;
};

void ingestion_init(struct ingestion *ingestion, struct partition partition, struct wall_time now,
                    struct alarm *on_table);
void ingestion_release(struct ingestion *ingestion);
/* All batches must come from one incarnation of one source. A table has either keys or tree nodes. */
void ingestion_add(struct shard *shard, struct ingestion *ingestion, const struct message_parcel *parcel);
/* Whether the table is full, or must be stored before its objects' epoch passes. */
bool ingestion_is_due(const struct shard *shard, const struct ingestion *ingestion);
/* Returns false if the caller must try again later. */
bool ingestion_store_table(struct shard *shard, struct ingestion *ingestion);

#endif
