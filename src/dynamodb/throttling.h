/* Enforces a user's rate, and the throughput of tables and global indexes (docs/internals/rate-limits.md).
 *
 * The cost of an access is known only afterwards. An access may therefore start while its limits have any capacity
 * left. It pays an estimate at once, so that concurrent requests see it, and the rest when its attempt ends. */
#ifndef GRAMME_DYNAMODB_THROTTLING_H
#define GRAMME_DYNAMODB_THROTTLING_H

#include "dynamodb/call.h"

/* These two fail the call if they return false. The second is for a page of a query or a scan. */
bool throttling_admit_user(struct api_call *call);
bool throttling_admit_page(struct api_call *call, const struct table *table, const struct table_index *index);

/* Whether the parsed request comes from one of the operator's tools, which use no capacity of tables. */
bool throttling_exempts(const struct api_call *call);
/* Returns a limit that forbids the action now, or NULL. */
const struct throughput_limit *throttling_check(struct api_call *call, const struct action *action);
void throttling_pay_estimate(struct api_call *call, const struct action *action, uint32_t halves_per_unit);
/* Pays for the capacity that the attempt has counted. */
void throttling_settle(struct api_call *call);

/* Fails the call with DynamoDB's error for the limit, and returns false. */
bool throttling_fail(struct api_call *call, const struct throughput_limit *limit);
/* For the cancellation reasons of a transaction. */
struct view throttling_code(const struct throughput_limit *limit);
struct view throttling_message(const struct throughput_limit *limit);

#endif
