/* Cells as bytes, in tree leaves and in messages. A version names its writer by a place in a table, and its time by the
 * distance from that writer's base time, so it usually takes about eight bytes besides its value. A collection's header
 * has one table, and each message has its own. */
#ifndef GRAMME_ORSET_CELL_CODEC_H
#define GRAMME_ORSET_CELL_CODEC_H

#include "orset/cell.h"
#include "tree/summary.h"

struct writer {
    uint64_t actor; /* 0: the place is free */
    uint64_t base_ms;
    uint64_t earlier_ms; /* how much older than `base_ms` its stream entries can be; only a header has this */
};

struct writer_table {
    struct writer *writers;
    uint32_t count;
    uint32_t capacity;
};

/* The marks of the tree of elements. */
enum {
    MARK_NEWEST_MS,
    MARK_HAS_TOTAL,
    MARK_HAS_RESETS,
    /* The rest are the greatest dot numbers of the writers, which share the marks in turn. */
    MARK_FIRST_WRITER,
};

static inline uint32_t mark_of_writer(uint32_t place) {
    return MARK_FIRST_WRITER + place % (TREE_MARKS - MARK_FIRST_WRITER);
}

/* The table's count if the actor is not in it. */
uint32_t writer_table_find(const struct writer_table *table, uint64_t actor);
/* Adds the cell's writers that the table lacks. */
void writer_table_add(struct writer_table *table, struct cell cell, struct arena *arena);
void writer_table_write(struct buffer *buffer, const struct writer_table *table);
struct writer_table writer_table_read(struct reader *reader, struct arena *arena);

/* The cell is not empty, and the table has its writers. */
struct view cell_encode(struct cell cell, const struct writer_table *table, struct arena *arena);
/* Borrows `bytes`. False if they are not a cell of that kind. */
bool cell_decode(struct view bytes, enum value_type kind, const struct writer_table *table, struct arena *arena,
                 struct cell *ret_cell);
/* Adds an encoded cell to a summary. It needs the arena only for the rare cell with several versions or with resets. */
bool cell_measure(struct view bytes, enum value_type kind, const struct writer_table *table, struct arena *arena,
                  struct tree_summary *summary);

#endif
