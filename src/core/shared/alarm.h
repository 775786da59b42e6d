/* A timer of a shard, with the function that is called when it is due. */
#ifndef GRAMME_CORE_SHARED_ALARM_H
#define GRAMME_CORE_SHARED_ALARM_H

#include "base/timers.h"

struct alarm;
struct shard;

typedef void alarm_handler(struct shard *shard, struct alarm *alarm);

struct alarm {
    struct timer timer;
    alarm_handler *ring;
};

#endif
