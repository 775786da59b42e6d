#include "front/transactions/transaction_plan.h"

#include "base/ensure.h"
#include "base/limits.h"

static bool is_oversized(const struct transaction_request *request) {
    return request->payload.size > LIMIT_VALUE_BYTES;
}

static enum transaction_route route_of(const struct transaction_request *request) {
    if (request->must_run_locally) {
        return TRANSACTION_LOCAL;
    }
    const bool is_bulk = request->is_bulk && !(request->may_be_throttled && request->has_few_keys);
    if (request->spans_slots || is_bulk) {
        return request->may_be_throttled ? TRANSACTION_THROTTLED : TRANSACTION_LOCAL;
    }
    return is_oversized(request) ? TRANSACTION_LOCAL : TRANSACTION_FORWARDED;
}

struct transaction_plan transaction_plan(const struct transaction_request *request) {
    ENSURE(request->is_recipe ? request->must_run_locally : !request->if_absent); /* a recipe is never sent */
    const enum transaction_route route = route_of(request);
    ENSURE(request->is_bulk || !request->may_split);
    ENSURE(route != TRANSACTION_FORWARDED || !is_oversized(request));

    const bool is_local = route != TRANSACTION_FORWARDED;
    const uint32_t flags = (request->if_absent ? OPERATION_IF_ABSENT : 0U) |
                           (request->may_skip_read ? OPERATION_MAY_SKIP_READ : 0U) |
                           (request->allows_oom ? OPERATION_ALLOWS_OOM : 0U);
    /* A lock normally needs a write quorum. A pipeline that only reads must stay available with just a read quorum. */
    const struct operation operation = {
        .kind = request->is_recipe ? OPERATION_STORE : OPERATION_PROGRAM,
        .flags = flags,
        .transaction = {.on_keys = is_local || request->uses_other_keys,
                        .in_steps = is_local && !request->may_split,
                        .may_fall_back = is_local && request->may_split,
                        .is_throttled = route == TRANSACTION_THROTTLED},
        .write_quorum = request->is_bulk && request->is_read_only ? 1 : 0,
        .key = request->key,
        .value = request->payload,
    };
    return (struct transaction_plan){.route = route, .operation = operation};
}
