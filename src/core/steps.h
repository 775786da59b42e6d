/* Between the entry points of the core. */
#ifndef GRAMME_CORE_STEPS_H
#define GRAMME_CORE_STEPS_H

#include "shared/alarm.h"
#include "shared/origin.h"
#include "wire/frame.h"

/* The periodic work of all modules. */
void shard_beat(struct shard *shard, struct alarm *alarm);
/* Passes a message of a link or a mailbox to its module (messages.c). Its frame has been checked. */
void shard_receive(struct shard *shard, const struct source *source, const struct frame *frame);
/* dispatch.c */
void shard_dispatch(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
