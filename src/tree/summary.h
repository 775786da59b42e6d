/* What a child pointer knows about the entries below it. */
#ifndef GRAMME_TREE_SUMMARY_H
#define GRAMME_TREE_SUMMARY_H

#include <stdint.h>

enum { TREE_MARKS = 10 };

struct tree_summary {
    /* Exact sums. Each entry adds 1 to either `count` or `hidden`. Ranks skip hidden entries. */
    uint64_t count;
    uint64_t hidden;
    uint64_t flagged; /* the part of `count` that the tree's owner singles out; 0 takes no space */
    uint64_t digest;  /* modulo 2^64, so it does not depend on the shape of the tree */
    /* Upper bounds: no entry has a greater mark. A removal need not lower them. A mark of 0 takes no space. */
    uint64_t marks[TREE_MARKS];
};

#endif
