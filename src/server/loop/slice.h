/* A shard works for microseconds and sleeps again. Woken on a core where another thread computes (one that syncs or
 * merges tables, or a neighbour's), it waits until that has used its slice of time, a millisecond or more. From 6.12
 * on, Linux lets a thread that asks for a shorter slice in at once, and gives it no greater share for that
 * (Documentation/scheduler/sched-eevdf.rst). Older kernels take the request and do nothing. */
#ifndef GRAMME_SERVER_LOOP_SLICE_H
#define GRAMME_SERVER_LOOP_SLICE_H

/* For the calling thread. Its policy and its nice value stay. Nothing is asked under a filter of system calls, which
 * may kill the process for it. */
void slice_shorten(void);

#endif
