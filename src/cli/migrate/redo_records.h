/* The redo records in the data folders (replica/redo_log.h). A killed node of a later release can have one that changes
 * a key with old counters, or that converts them. Its delta must be part of the conversion, or replaying the record
 * would add to counters that have been added already. */
#ifndef GRAMME_CLI_MIGRATE_REDO_RECORDS_H
#define GRAMME_CLI_MIGRATE_REDO_RECORDS_H

#include "cli/migrate/folders.h"
#include "wire/transactions/redo_message.h"

struct stored_piece;

struct redo_records {
    struct arena arena;
    struct stored_piece *pieces;
    size_t piece_count;
    struct redo_entry *entries; /* of the records that will be replayed whatever happens; sorted by key */
    size_t entry_count;
};

void redo_records_load(struct redo_records *records, struct data_folders *folders);
void redo_records_release(struct redo_records *records);

/* Adds the key's deltas to its copies. Merging a delta before its record is replayed does no harm. */
void redo_records_add_copies(const struct redo_records *records, const struct backup_reader *reader,
                             struct backup_key *key, struct arena *arena);
/* Encodes the piece without the counters and the marks of a split, which a replay would store again. Returns whether it
 * had any. */
bool redo_piece_encode_migrated(struct buffer *buffer, struct redo_piece piece);
/* Adds those of the folder's pieces to the batch that this changes. */
void redo_records_rewrite(const struct redo_records *records, struct data_folders *folders, size_t folder);

#endif
