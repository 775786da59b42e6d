/* Ingestions and range deletions, which change a partition behind the WAL and the record cache. A partition has at most
 * one at a time.
 *
 *      STAGING --begin--> WAITING for this turn's batch --> RUNNING in the engine --> INGESTED, if it has stored keys
 *
 * From WAITING to INGESTED, the range is locked: reads in it and scans of the partition wait. Every write follows a
 * read or a scan, so writes wait too. A key that the object buffer has at the beginning can be written without another
 * read, so an ingestion leaves it out, and a range deletion does not begin. Ingested tree nodes have new keys, so they
 * need no lock.
 *
 * Invariants:
 * - An ingested record replaces nothing.
 * - The shard cannot read an ingested record before bulk_unstage() has reported it.
 * - The change is durable only after all earlier writes of the shard and their summary notes are. */
#ifndef GRAMME_STORE_BULK_H
#define GRAMME_STORE_BULK_H

#include "store/group_commit.h"
#include "store/scan.h"

struct bulks {
    struct group_commit *group;
    struct scans *scans;
    struct list all;
    struct buffer resumed_reads; /* the sized leaf keys of reads whose range is no longer locked */
};

void bulks_init(struct bulks *bulks, struct group_commit *group, struct scans *scans);
void bulks_release(struct bulks *bulks);

/* These implement the functions of the same names in shared/storage.h. */
void bulk_stage(struct bulks *bulks, const struct record_name *name, struct view leaf_key, struct view record);
bool bulk_ingest(struct bulks *bulks, struct partition partition, uint64_t token);
bool bulk_drop(struct bulks *bulks, struct partition partition, bool with_nodes, uint64_t token);
bool bulk_unstage(struct bulks *bulks, struct partition partition, struct storage_scanned *ret_record);

/* A key that is removed, as by an eviction, is left out of the records that are being staged. */
void bulks_note_removal(struct bulks *bulks, const struct record_name *name, struct view leaf_key);
/* Returns true if the key is locked. It will then appear in `resumed_reads`. */
bool bulks_defer_read(struct bulks *bulks, const struct record_name *name, struct view leaf_key);
/* Call it after the turn's batch has been submitted. */
void bulks_end_turn(struct bulks *bulks);
/* Returns the token with which the change began. */
uint64_t bulks_complete(struct bulks *bulks, const struct leaf_completion *completion);

#endif
