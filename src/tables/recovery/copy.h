/* Copies rows from buckets that are being written. A batch scans the sources linearizably, sorts the resulting rows and
 * writes them in order, so that the rows of one write share their tree nodes. Outboxes carry the changes that are made
 * meanwhile, and a delivered change wins over a copied row whichever comes first.
 *
 *     target:  unopened --COPY_OPEN--> open --COPY_CLOSE--> closed, until a later pass opens it
 *
 * While a target is open, a delivered removal leaves a marker, and a copied row is stored only where there is neither a
 * row nor a marker. A closed target ignores copied rows, and needs no markers. Every step can therefore be repeated or
 * come late, and several shards may run one copy.
 *
 * If the target's order differs from the source's, each batch would be scattered over the target's whole tree. The
 * batches are then *staged*: the target stores them in sorted and compressed pieces, each in one row that is named
 * after its first. A second copy reads the pieces in that order, which merges the batches, and replaces them with their
 * rows.
 *
 * Before its first batch, the caller must open the targets, and have the sources add all changes to their outboxes. The
 * targets are complete once those have delivered what they had at the end of the scan. */
#ifndef GRAMME_TABLES_RECOVERY_COPY_H
#define GRAMME_TABLES_RECOVERY_COPY_H

#include "base/compression/compress.h"
#include "tables/programs.h"
#include "tables/task.h"

struct copy_source {
    struct view key;
    struct view first; /* of the rows that are left; empty if there are none */
    struct view end;
};

/* Set only the first five members. A target without a key is not used. */
struct copy_target {
    struct view key;
    bool takes_stale_rows; /* they do no harm there, so it is neither opened nor closed */
    enum copy_pass pass;
    bool stages;
    bool yields;      /* to clients, when a disk runs low (space.h) */
    struct row *rows; /* that have yet to be written */
    size_t count;
    bool is_sorted;
};

struct row_copy {
    struct task *task;
    struct copy_source *sources;
    size_t source_count;
    struct copy_target *targets;
    size_t target_count;
    /* Calls copy_add() for each row that follows from a scanned one. */
    void (*derive)(struct row_copy *copy, size_t source, struct row row, struct arena *scratch);
    size_t bytes_max;    /* of a batch */
    struct arena memory; /* of the batch's rows */
    struct compressor compressor;
    bool has_malformed_piece;
};

/* These three return false after a failure. */
bool copy_open(const struct row_copy *copy);
bool copy_close(const struct row_copy *copy);
/* Advances the sources, with names in the task's arena. After a failure, the copy must not be used again. */
bool copy_batch(struct row_copy *copy);
/* Turns a copy whose sources have all been scanned into the second one, with sources in the task's arena. */
void copy_begin_merge(struct row_copy *copy);
bool copy_has_merged(const struct row_copy *copy);

void copy_add(struct row_copy *copy, size_t target, struct row row);

#endif
