/* Work that has been admitted, and goes on in slices of the run queue (base/load/run_queue.h). It gets the share of one
 * user.
 *
 * An alarm begins the work, because the step that asks for it must not be called back. In virtual time the alarm also
 * separates the slices by `long_task_rest_ns`, so that other events come between them. */
#ifndef GRAMME_CORE_SHARED_SLICED_WORK_H
#define GRAMME_CORE_SHARED_SLICED_WORK_H

#include "base/load/run_queue.h"
#include "shared/alarm.h"

enum { WORK_SLICE_NS = 2 * RUN_SLICE_NS };

struct sliced_work {
    struct shard *shard;
    bool (*run_slice)(struct shard *shard); /* returns whether it can go on at once */
    struct flow flow;
    struct flow_group group;
    struct alarm alarm;
};

void sliced_work_init(struct sliced_work *work, struct shard *shard, bool (*run_slice)(struct shard *shard));
void sliced_work_release(struct sliced_work *work);
/* These ask for a slice in a later step. They never put off one that has been asked for already. */
void sliced_work_wake(struct sliced_work *work);
void sliced_work_wake_after(struct sliced_work *work, uint64_t delay_ns);
bool sliced_work_has_real_time(const struct shard *shard);

#endif
