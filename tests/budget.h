/* How many seeds a long test goes through. All of them run in the release build (the label `long`,
 * tests/programs.cmake); sanitizers, under which each takes much longer, watch a quarter. */
#ifndef GRAMME_BUDGET_H
#define GRAMME_BUDGET_H

#ifdef GRAMME_SANITIZED
#define BUDGET(seeds) (((seeds) + 3) / 4)
#else
#define BUDGET(seeds) (seeds)
#endif

#endif
