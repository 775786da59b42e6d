/* Compares the replies to a crowd's marked writes with the marks on the disks. */
#ifndef GRAMME_SIM_OVERLOAD_EFFECTS_H
#define GRAMME_SIM_OVERLOAD_EFFECTS_H

#include "sim/overload/crowd.h"

/* No disk may have a refused write, and some disk must have each acknowledged one. Returns the violation, or NULL. The
 * cluster must be at rest, and no other crowd may write marks. */
const char *effects_problem(const struct crowd *crowd);

#endif
