/* How a replica stores a partition's promise and log (consensus/log_store.h):
 *
 *     vote record = u8 format (3), u64 generation, term (the promise), sized image, (sized section)*
 *     log record  = u8 format (1), (u16 partition, sized section)*
 *     section     = u64 generation, varint index before it, (sized change)*
 *
 * Each time that a vote record is stored, it gets a new generation. A section counts only for the record that has its
 * generation, so outdated log records do no harm until they are replaced. A start moves the log records'
 * sections to the ends of their vote records (store/log_recovery.h). An empty section there marks the record as older
 * data, which its shard salvages and discards (consensus/merging.h). */
#ifndef GRAMME_WIRE_LOG_VOTE_RECORD_H
#define GRAMME_WIRE_LOG_VOTE_RECORD_H

#include "wire/log/log_format.h"

enum { VOTE_RECORD_FORMAT = 3, LOG_RECORD_FORMAT = 1 };

/* Reads are parked by key alone, so each partition's record has a key of its own. */
struct vote_key {
    uint8_t bytes[9];
};

struct view vote_record_key(struct partition partition, struct vote_key *memory);
/* Log records lie among the votes of partition 0. A shard writes its slots in ascending order. */
struct view log_record_key(uint32_t shard_index, uint32_t slot, struct vote_key *memory);
/* Returns false if the key is not that of a log record. */
bool log_record_key_decode(struct view key, uint32_t *ret_slot);

/* The views of these two borrow from their input. */
struct vote_record {
    uint64_t generation;
    struct term promise;
    struct log_image image;
    struct view sections;
};

struct stored_section {
    uint64_t generation;
    uint64_t index;
    struct view changes;
};

void vote_record_write(struct buffer *buffer, uint64_t generation, const struct term *promise, struct view image);
bool vote_record_decode(struct view bytes, struct vote_record *ret_record);
bool vote_record_is_older_data(const struct vote_record *record);

/* Appends the partition and the sized section. */
void stored_section_add(struct buffer *record, struct partition partition, const struct stored_section *section);
bool stored_section_decode(struct view bytes, struct stored_section *ret_section);

#endif
