/* Memory without holes, for records that grow and may be moved. Pages of a collection grow through the allocator's size
 * classes together, and leave each of them behind half empty. Here records of about one size stand side by side on a
 * shelf, and the last one takes the place of one that goes.
 *
 * What holds: all boards of a shelf but its last are full, and none is empty. */
#ifndef GRAMME_STORE_SHELVES_H
#define GRAMME_STORE_SHELVES_H

#include <stdbool.h>
#include <stddef.h>

enum { SHELF_STEP_BYTES = 32, SHELF_BYTES_MOST = 8192, SHELF_BOARD_BYTES = 64 * 1024 };

struct shelf_board;

/* Zeroed, they are empty; empty, they hold no memory. */
struct shelves {
    struct shelf_board *last[SHELF_BYTES_MOST / SHELF_STEP_BYTES];
    size_t board_count;
};

/* Ends every record. */
void shelves_release(struct shelves *shelves);

/* Sizes are from 1 to SHELF_BYTES_MOST. The place of a record of one of these will do for the other. */
bool shelves_are_same(size_t bytes, size_t other_bytes);
/* Uninitialised, 16-byte aligned, never NULL. */
void *shelves_take(struct shelves *shelves, size_t bytes);
/* The record that moves when one of that size is given back. */
void *shelves_last(const struct shelves *shelves, size_t bytes);
/* From now on shelves_last() lies in its place, unless it is that one. */
void shelves_give(struct shelves *shelves, void *record, size_t bytes);

#endif
