#include "rocksdb/pace.h"

#include "rocksdb/work_queue.h"

#include <time.h>

enum { WORK_US = 150, REST_US = 200 };

void pace_rest_if_due(struct pace *pace) {
    uint64_t began_ns = instant_now().ns;
    if (pace->leisure_ns == 0 || began_ns < pace->rest_at_ns) {
        return;
    }
    (void)nanosleep(&(struct timespec){.tv_nsec = REST_US * NS_PER_US}, NULL);
    uint64_t rested_ns = instant_now().ns - began_ns;
    pace->leisure_ns -= rested_ns < pace->leisure_ns ? rested_ns : pace->leisure_ns;
    pace->rest_at_ns = began_ns + rested_ns + WORK_US * NS_PER_US;
}
