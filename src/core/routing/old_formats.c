#include "routing/old_formats.h"

#include "coordinator/lifecycle.h"
#include "routing/router.h"
#include "handover/router_choice.h"
#include "ring/page.h"

/* The root alone answers GET, EXISTS, TYPE and TTL. */
static bool needs_only_record(const struct request *request) {
    return request->operation.kind == OPERATION_READ && request->operation.value.size == 0;
}

/* Any replica coordinates a read or a plain SET, but only the first one can start the conversion. */
static void await_conversion(struct shard *shard, struct request *request) {
    if (request_reads_before_writing(request) || request_has(request, OPERATION_AT_FIRST) ||
        router_is_first(shard, request->partition)) {
        shard->up.convert(shard, request->partition, request->operation.key);
        request_refuse_because(shard, request, REASON_BEING_CONVERTED, VIEW(OLD_FORMAT_BEING_CONVERTED));
        return;
    }
    struct operation operation = request_remaining_operation(shard, request);
    operation.flags |= OPERATION_AT_FIRST;
    router_route(shard, &operation, &request->origin);
    request_leave(shard, request);
}

bool old_formats_intercept(struct shard *shard, struct request *request, const struct copy *copy) {
    bool is_paged = object_awaits_pages(&copy->object) || page_is(request->operation.key);
    if (!is_paged || origin_has(&request->origin, REQUESTER_TAKES_PAGES) || needs_only_record(request)) {
        return false;
    }
    if (request->write.round > 0) {
        request_fail(shard, request); /* an EXPIRE has learnt of the pages between its rounds */
    } else {
        await_conversion(shard, request);
    }
    return true;
}
