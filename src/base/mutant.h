/* Known bugs, planted on purpose, so that the checkers can be seen to fire. They exist in one test-only build
 * (GRAMME_MUTANTS), chosen at run time; in every other build MUTANT() is the constant false, and they are not there. */
#ifndef GRAMME_BASE_MUTANT_H
#define GRAMME_BASE_MUTANT_H

#ifdef GRAMME_MUTANTS
/* That build includes their catalogue, sim/mutants.h, in every file. */
#define MUTANT(name) (mutant_active == MUTANT_##name)
#else
#define MUTANT(name) false
#endif

#endif
