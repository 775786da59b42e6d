/* Some commands, such as SUNION, gather very many elements from several keys and then combine them here. That work runs
 * in time slices, as one more part of the pending command (core_compute() in core/api.h). */
#ifndef GRAMME_FRONT_SCHEDULING_COMPUTATIONS_H
#define GRAMME_FRONT_SCHEDULING_COMPUTATIONS_H

#include "front/pending/pending.h"

/* For next(), once all parts of a command that is alone are answered. Runs the kind's compute().
 *
 * Returns true if compute() has finished. Otherwise next() must return false, and is called again when it has. */
bool computation_run(struct answer *answer, size_t elements);

#endif
