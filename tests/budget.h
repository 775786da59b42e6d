/* How many seeds a long test goes through. All of them run in the release build (the label `long`,
 * tests/programs.cmake); sanitizers, under which each takes much longer, watch an eighth. A loop over cases that differ
 * by position advances by BUDGET_STEP, so that sanitizers see a sample of the whole range. */
#ifndef GRAMME_BUDGET_H
#define GRAMME_BUDGET_H

#ifdef GRAMME_SANITIZED
#define BUDGET(seeds) (((seeds) + 7) / 8)
#define BUDGET_STEP   5
#else
#define BUDGET(seeds) (seeds)
#define BUDGET_STEP   1
#endif

#endif
