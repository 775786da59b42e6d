/* Connects the shard's rate limiter (base/load/rate_limiter.h) to those of the other shards and nodes. The core itself
 * limits nothing: the front ends take the tokens, so background work needs none. */
#ifndef GRAMME_CORE_MEMBERS_RATE_LIMITS_H
#define GRAMME_CORE_MEMBERS_RATE_LIMITS_H

#include "base/figure.h"
#include "base/load/rate_limiter.h"
#include "wire/members/demand_message.h"

struct shard;
struct source;

struct rate_limiter *shard_rate_limiter(const struct shard *shard);

void rate_limits_tick(struct shard *shard);
void rate_limits_receive(struct shard *shard, const struct source *source, struct view body);
void rate_limits_figures(const struct shard *shard, const struct figure_list *list);

#endif
