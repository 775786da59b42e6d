/* Retries a write that must take effect only once. Each of its tries is an attempt (failover/attempts.h). If the result
 * is missing, an inquiry either finds the reply or proves that another attempt is safe (inquiry.h). A logged attempt is
 * sent again instead (resending.h). */
#ifndef GRAMME_CORE_ROUTING_RELAY_ATTEMPTS_H
#define GRAMME_CORE_ROUTING_RELAY_ATTEMPTS_H

#include "shared/origin.h"

struct relay;

/* Makes `sent` an attempt at the relay's target, if the operation needs one and can have one. */
void relay_open_attempt(struct shard *shard, struct relay *relay, struct operation *sent);
/* Also cancels its inquiry. Does nothing if the relay has no attempt. */
void relay_close_attempt(struct shard *shard, struct relay *relay);
/* The coordinator's own result still ends the relay if it comes before the verdict. */
void relay_inquire(struct shard *shard, struct relay *relay);
/* Returns false if the result is to be handled like that of any other try. */
bool relay_takes_attempt_result(struct shard *shard, struct relay *relay, const struct result *result);

#endif
