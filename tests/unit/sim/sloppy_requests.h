/* Lets a test of a checker see redo records and locks without a leader, in a cluster that has no fault. */
#ifndef GRAMME_TESTS_SIM_SLOPPY_REQUESTS_H
#define GRAMME_TESTS_SIM_SLOPPY_REQUESTS_H

/* While this is set, every request runs as if its origin had found no majority (routing/sloppy.h). */
extern bool all_requests_are_sloppy;

#endif
