#include "shared/sliced_work.h"

#include "shared/shard_state.h"

bool sliced_work_has_real_time(const struct shard *shard) {
    return shard->options.driver.clock != NULL && shard->options.long_task_rest_ns == 0;
}

static void run(struct flow *flow) {
    struct sliced_work *work = CONTAINER_OF(flow, struct sliced_work, flow);
    for (bool goes_on = true; goes_on && flow_ask(flow, FLOW_CONTINUES);) {
        goes_on = work->run_slice(work->shard);
        flow_end_slice(flow);
        if (goes_on && !sliced_work_has_real_time(work->shard)) {
            sliced_work_wake(work);
            return;
        }
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    (void)shard;
    run(&CONTAINER_OF(alarm, struct sliced_work, alarm)->flow);
}

void sliced_work_init(struct sliced_work *work, struct shard *shard, bool (*run_slice)(struct shard *shard)) {
    *work = (struct sliced_work){.shard = shard, .run_slice = run_slice, .flow.run = run, .alarm.ring = on_alarm};
    flow_join(&work->flow, &shard->load.queue, &work->group);
}

void sliced_work_release(struct sliced_work *work) {
    flow_leave(&work->flow);
}

void sliced_work_wake_after(struct sliced_work *work, uint64_t delay_ns) {
    struct timer *timer = &work->alarm.timer;
    const struct instant due = instant_after_ns(shard_now(work->shard), delay_ns);
    if (!timer_is_scheduled(timer) || due.ns < timer->due.ns) {
        timers_schedule(&work->shard->timers, timer, due);
    }
}

void sliced_work_wake(struct sliced_work *work) {
    sliced_work_wake_after(work, 1 + work->shard->options.long_task_rest_ns);
}
