#include "dynamodb/service.h"

#include "base/hashing/hash.h"
#include "base/heap.h"
#include "dynamodb/operations/operations.h"
#include "dynamodb/throttling.h"
#include "global/global.h"
#include "wire/operations/operation_cost.h"

struct service {
    struct global_tables global;
    bool has_encrypted_disks;
    const bool *enforces_limits;
    struct rate_limiter *limiter;
    audit_logger *log_change;
    uint64_t requests;
    uint64_t ends[CALL_ENDS];
    call_observer *observe;
    void *observer;
    struct call_costs costs;
};

/* The most frequent ones come first. */
static const struct api_operation operations[] = {
    {"GetItem", api_get_item, API_READS},
    {"PutItem", api_put_item, API_WRITES},
    {"UpdateItem", api_update_item, API_WRITES},
    {"Query", api_query, API_READS},
    {"DeleteItem", api_delete_item, API_WRITES},
    {"Scan", api_scan, API_READS},
    {"BatchGetItem", api_batch_get_item, API_READS},
    {"BatchWriteItem", api_batch_write_item, API_WRITES},
    {"TransactGetItems", api_transact_get_items, API_READS},
    {"TransactWriteItems", api_transact_write_items, API_WRITES},
    {"GetRecords", api_get_records, API_READS},
    {"ExecuteStatement", api_execute_statement, API_WRITES},
    {"BatchExecuteStatement", api_batch_execute_statement, API_WRITES},
    {"ExecuteTransaction", api_execute_transaction, API_WRITES},
    {"CreateTable", api_create_table, API_ADMINISTERS},
    {"UpdateTable", api_update_table, API_ADMINISTERS},
    {"DeleteTable", api_delete_table, API_ADMINISTERS},
    {"UpdateTimeToLive", api_update_time_to_live, API_ADMINISTERS},
    {"TagResource", api_tag_resource, API_ADMINISTERS},
    {"UntagResource", api_untag_resource, API_ADMINISTERS},
    {"DescribeTable", api_describe_table, API_READS},
    {"DescribeTimeToLive", api_describe_time_to_live, API_READS},
    {"ListTables", api_list_tables, API_READS},
    {"ListTagsOfResource", api_list_tags_of_resource, API_READS},
    {"ListStreams", api_list_streams, API_READS},
    {"DescribeStream", api_describe_stream, API_READS},
    {"GetShardIterator", api_get_shard_iterator, API_READS},
    {"DescribeEndpoints", api_describe_endpoints, API_READS},
    {"DescribeLimits", api_describe_limits, API_READS},
    {"DescribeContinuousBackups", api_describe_continuous_backups, API_READS},
    {"DescribeContributorInsights", api_describe_contributor_insights, API_READS},
    {"DescribeKinesisStreamingDestination", api_describe_kinesis_streaming_destination, API_READS},
    {"CreateBackup", api_create_backup, API_ADMINISTERS},
    {"DeleteBackup", api_delete_backup, API_ADMINISTERS},
    {"DescribeBackup", api_describe_backup, API_READS},
    {"ListBackups", api_list_backups, API_READS},
    {"RestoreTableFromBackup", api_restore_table_from_backup, API_ADMINISTERS},
    {"RestoreTableToPointInTime", api_restore_table_to_point_in_time, API_ADMINISTERS},
    {"UpdateContinuousBackups", api_update_continuous_backups, API_ADMINISTERS},
    {"ExportTableToPointInTime", api_refuse, API_ADMINISTERS},
    {"DescribeExport", api_find_nothing, API_READS},
    {"ListExports", api_find_nothing, API_READS},
    {"ImportTable", api_refuse, API_ADMINISTERS},
    {"DescribeImport", api_find_nothing, API_READS},
    {"ListImports", api_find_nothing, API_READS},
    {"CreateGlobalTable", api_refuse, API_ADMINISTERS},
    {"DescribeGlobalTable", api_find_nothing, API_READS},
    {"DescribeGlobalTableSettings", api_find_nothing, API_READS},
    {"ListGlobalTables", api_find_nothing, API_READS},
    {"UpdateGlobalTable", api_refuse, API_ADMINISTERS},
    {"UpdateGlobalTableSettings", api_refuse, API_ADMINISTERS},
    {"DescribeTableReplicaAutoScaling", api_refuse, API_ADMINISTERS},
    {"UpdateTableReplicaAutoScaling", api_refuse, API_ADMINISTERS},
    {"EnableKinesisStreamingDestination", api_refuse, API_ADMINISTERS},
    {"DisableKinesisStreamingDestination", api_refuse, API_ADMINISTERS},
    {"UpdateKinesisStreamingDestination", api_refuse, API_ADMINISTERS},
    {"ListContributorInsights", api_find_nothing, API_READS},
    {"UpdateContributorInsights", api_update_contributor_insights, API_ADMINISTERS},
    {"GetResourcePolicy", api_get_resource_policy, API_READS},
    {"PutResourcePolicy", api_refuse, API_ADMINISTERS},
    {"DeleteResourcePolicy", api_delete_resource_policy, API_ADMINISTERS},
    {"ListBulkOperations", api_find_nothing, API_READS},
    {"StartBulkPutItems", api_refuse, API_ADMINISTERS},
    {"DescribeBulkOperation", api_refuse, API_ADMINISTERS},
    {"CancelBulkOperation", api_refuse, API_ADMINISTERS},
    {"SearchVectors", api_refuse, API_ADMINISTERS},
};

static const struct api_operation *find_operation(struct view target) {
    const size_t dot = view_find(target, '.');
    const struct view api = view_slice(target, 0, dot);
    if (dot == target.size ||
        !(view_equal(api, VIEW("DynamoDB_20120810")) || view_equal(api, VIEW("DynamoDBStreams_20120810")))) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof(operations) / sizeof(operations[0]); i++) {
        if (view_equal(view_slice(target, dot + 1, target.size - dot - 1), view_of_string(operations[i].name))) {
            return &operations[i];
        }
    }
    return NULL;
}

/* ---- a call ---- */

static void run_attempt(struct api_call *call) {
    call->attempt = (struct call_attempt){0};
    call->output = (struct json){.output = &call->reply};
    buffer_clear(&call->reply);
    json_begin(&call->output, JSON_NO_NAME, '{');
    call->operation->run(call);
    throttling_settle(call);
    json_end(&call->output, '}');
    (void)call_is_valid(call);
}

static void run_operation(struct api_call *call) {
    enum { ATTEMPTS = 8 };
    run_attempt(call);
    for (int i = 1; i < ATTEMPTS && call->attempt.has_missed_split && !call->attempt.may_have_written; i++) {
        run_attempt(call);
    }
}

/* A cached definition may be that of a deleted table, or lack an index. Only an error can come of that. */
static bool may_blame_cache(const struct call_attempt *attempt) {
    const enum api_error error = attempt->error;
    return attempt->has_used_cache && !attempt->may_have_written &&
           (error == API_NOT_FOUND || error == API_VALIDATION || attempt->has_invalid_action);
}

static void run_call(struct task *task) {
    struct api_call *call = CONTAINER_OF(task, struct api_call, task);
    call->arena = task->arena;
    if (call->operation == NULL) {
        (void)api_fail(call, API_UNKNOWN_OPERATION, VIEW("The header X-Amz-Target names no operation of DynamoDB"));
        return;
    }
    if (!throttling_admit_user(call)) {
        return;
    }
    const struct memory_budget *budget = core_facts(task->scheduler->core).memory;
    const char *problem =
        json_value_parse(call->request.body, budget != NULL ? budget->full_bytes : SIZE_MAX, call->arena, &call->input);
    if (problem != NULL || call->input->kind != JSON_IS_OBJECT) {
        (void)api_fail(call, API_SERIALIZATION,
                       problem != NULL ? view_of_string(problem) : VIEW("The request is not a JSON object"));
        return;
    }
    call->enforces_limits = call->enforces_limits && !throttling_exempts(call);
    run_operation(call);
    if (may_blame_cache(&call->attempt)) {
        call->distrusts_cache = true;
        run_operation(call);
    }
}

static enum call_end end_of(const struct call_attempt *attempt) {
    const enum api_error error = attempt->error;
    if (error == API_THROUGHPUT_EXCEEDED || attempt->has_throttled_action) {
        return CALL_THROTTLED;
    }
    if (error == API_CONDITION_FAILED || (error == API_CANCELLED && !attempt->has_invalid_action)) {
        return CALL_CONDITION_FAILED;
    }
    if (error >= API_THROTTLED) {
        return error == API_THROTTLED ? CALL_THROTTLED : CALL_SERVER_ERROR;
    }
    return error == API_NO_ERROR ? CALL_SUCCEEDED : CALL_CLIENT_ERROR;
}

static bool knows_table(struct api_call *call, struct view name) {
    for (size_t i = 0; i < call->attempt.table_count; i++) {
        if (view_equal(client_name(call->attempt.tables[i].table->name), name)) {
            return true;
        }
    }
    return catalogue_cached(&call->tables->catalogue, &call->task, name) != NULL;
}

static void report_call(struct api_call *call) {
    struct service *service = call->service;
    for (size_t i = 0; i < call->named_table_count; i++) {
        call->named_tables[i].is_known = knows_table(call, call->named_tables[i].name);
    }
    const struct call_report report = {.request = &call->request,
                                       .operation = call->operation != NULL ? call->operation->name : "(unknown)",
                                       .keys = call->attempt.keys,
                                       .key_count = call->attempt.key_count,
                                       .tables = call->named_tables,
                                       .table_count = call->named_table_count,
                                       .end = end_of(&call->attempt),
                                       .work_ns = call->task.flow.used_ns,
                                       .took_us =
                                           (core_work_clock(call->task.scheduler->core) - call->began.ns) / NS_PER_US};
    service->ends[report.end]++;
    if (service->observe != NULL) {
        service->observe(service->observer, &report);
    }
}

/* The calls that arrived before the first of their kind had ended are waiting with a high guess. */
static void learn_cost(struct api_call *call) {
    struct call_costs *costs = &call->service->costs;
    const bool is_first = call_costs_predict(costs, NULL, call->cost_kind) == 0;
    call_costs_learn(costs, call->caller.costs, call->cost_kind, call->task.flow.used_ns);
    if (!is_first) {
        return;
    }
    LIST_FOR_EACH (struct task, task, link, &call->task.scheduler->waiting) {
        if (task->run == run_call && CONTAINER_OF(task, struct api_call, task)->cost_kind == call->cost_kind) {
            flow_revise_cost(&task->flow, call->task.flow.used_ns);
        }
    }
}

static void finish_call(struct task *task) {
    struct api_call *call = CONTAINER_OF(task, struct api_call, task);
    if (call->arena != NULL) { /* it has run */
        learn_cost(call);
    } else if (task->was_shed) {
        (void)api_fail(call, API_THROTTLED,
                       VIEW("The node is overloaded, and the request has waited too long for its turn; nothing was "
                            "done. Retry after a pause"));
    } else {
        (void)api_fail(call, API_THROTTLED,
                       VIEW("Other requests use too much of memory-limit; nothing was done. Retry shortly"));
    }
    const enum api_error error = call->attempt.error;
    const int status = error == API_NO_ERROR ? 200 : call_write_error(call);
    report_call(call);
    if (call->has_replied != NULL) {
        *call->has_replied = true;
    }
    if (call->caller.reply != NULL) {
        call->caller.reply(call->caller.self, status, buffer_view(&call->reply));
    }
    buffer_release(&call->reply);
    heap_give(call);
}

static struct view keep(uint8_t **at, struct view view) {
    const struct view kept = view_of(*at, view.size);
    view_store(*at, view);
    *at += view.size;
    return kept;
}

/* A request from a Redis connection may be part of a pipeline. */
static enum flow_need need_of(const struct api_call *call) {
    if (call->operation == NULL || call->operation->access == API_ADMINISTERS ||
        call->request.source == SOURCE_STATUS_PAGE) {
        return FLOW_CONTINUES;
    }
    return call->request.source == SOURCE_HTTP ? FLOW_STARTS_OR_FAILS : FLOW_STARTS;
}

enum { ITEM_REQUEST_NS = 100000, LONGEST_REQUEST_NS = 100000000 };

static bool is_on_one_item(const struct api_operation *operation) {
    return operation != NULL && (operation->run == api_get_item || operation->run == api_put_item ||
                                 operation->run == api_update_item || operation->run == api_delete_item);
}

static uint64_t predict_ns(const struct api_call *call, uint64_t unknown_ns) {
    const uint64_t usual_ns = call_costs_predict(&call->service->costs, call->caller.costs, call->cost_kind);
    const uint64_t guess_ns = is_on_one_item(call->operation) ? ITEM_REQUEST_NS : unknown_ns;
    return max_u64(usual_ns > 0 ? usual_ns : guess_ns, COST_BYTE_NS * call->request.body.size);
}

/* A burst of the first Scans would stop the shard for seconds, so few requests of an unknown kind run at once. */
static uint64_t expected_ns(struct task *task) {
    const struct api_call *call = CONTAINER_OF(task, struct api_call, task);
    task->flow.usual_ns = predict_ns(call, task->flow.usual_ns); /* others of its kind may have run meanwhile */
    return predict_ns(call, LONGEST_REQUEST_NS);
}

static void admit(struct api_call *call, struct view target, size_t size) {
    struct service *service = call->service;
    struct run_queue *queue = core_run_queue(service->global.tables.scheduler.core);
    struct flow_group *user = run_queue_group(queue, NULL, call->request.user);
    struct flow_group *table = run_queue_group(queue, user, call_costs_guess_table(call->request.body));
    call->cost_kind = hash64(target, table->node.hash);
    call->task.flow.usual_ns = predict_ns(call, run_queue_largest_part_ns(queue));
    flow_join(&call->task.flow, queue, table);
    task_admit(&service->global.tables.scheduler, &call->task, size, need_of(call));
}

struct api_call *service_call(struct service *service, const struct api_request *request,
                              const struct api_caller *caller) {
    const size_t size = sizeof(struct api_call) + request->body.size + request->host.size + request->region.size +
                        request->user.size + request->address.size;
    struct api_call *call = heap_take(size);
    uint8_t *bytes = (uint8_t *)(call + 1);
    bool has_replied = false;
    *call = (struct api_call){.task = {.run = run_call, .expected_ns = expected_ns, .finish = finish_call},
                              .service = service,
                              .tables = &service->global.tables,
                              .has_encrypted_disks = service->has_encrypted_disks,
                              .log_change = service->log_change,
                              .caller = *caller,
                              .request.source = request->source,
                              .request.user_rate_per_s = request->user_rate_per_s,
                              .sees_all_tables = request->source == SOURCE_STATUS_PAGE,
                              .limiter = service->limiter,
                              .enforces_limits = service->limiter != NULL && *service->enforces_limits,
                              .began.ns = core_work_clock(service->global.tables.scheduler.core),
                              .operation = find_operation(request->target),
                              .has_replied = &has_replied};
    call->request.body = keep(&bytes, request->body);
    call->request.host = keep(&bytes, request->host);
    call->request.region = keep(&bytes, request->region);
    call->request.user = keep(&bytes, request->user);
    call->request.address = keep(&bytes, request->address);
    service->requests++;
    admit(call, request->target, size);
    if (has_replied) {
        return NULL;
    }
    call->has_replied = NULL;
    return call;
}

void service_hang_up(struct api_call *call) {
    flow_abandon(&call->task.flow, call->operation != NULL && call->operation->access == API_READS);
}

void service_abandon(struct api_call *call) {
    service_hang_up(call);
    call->caller = (struct api_caller){0};
}

/* ---- the service ---- */

static void log_job(struct tables *tables, enum audit_event event, struct view name, const char *reason) {
    const struct service *service = CONTAINER_OF(tables, struct service, global.tables);
    if (service->log_change != NULL) {
        service->log_change(&(struct audit_record){.event = event, .command = view_of_string(reason), .subject = name});
    }
}

static void log_discard(struct tables *tables, struct view name, const char *reason) {
    log_job(tables, AUDIT_TABLE_DELETED, name, reason);
}

static void log_pause(struct tables *tables, struct view name) {
    log_job(tables, AUDIT_TABLE_PAUSED, name, "full-disk");
}

struct service *service_new(struct shard *core, audit_logger *log_change, bool has_encrypted_disks) {
    struct service *service = heap_take_zeroed(sizeof(*service));
    service->log_change = log_change;
    service->has_encrypted_disks = has_encrypted_disks;
    global_attach(&service->global, core);
    service->global.tables.log_discard = log_discard;
    service->global.tables.log_pause = log_pause;
    return service;
}

void service_free(struct service *service) {
    global_detach(&service->global);
    heap_give(service);
}

void service_let_new_tables_grow(struct service *service, bool grow) {
    service->global.tables.new_tables_grow = grow;
}

void service_limit_stored_bytes(struct service *service, bool limits) {
    service->global.tables.notes.limits_stored_bytes = limits;
}

void service_set_limits(struct service *service, struct rate_limiter *limiter, const bool *enforces_table_limits) {
    service->limiter = limiter;
    service->enforces_limits = enforces_table_limits;
}

void service_observe(struct service *service, call_observer *observe, void *self) {
    service->observe = observe;
    service->observer = self;
}

struct view service_bucket_reports(const struct service *service) {
    return buffer_view(&service->global.tables.bucket_reports);
}

void service_write_replica_reports(const struct service *service, struct buffer *reports) {
    senders_write_reports(&service->global.senders, reports);
}

void service_list_metrics(const struct service *service, const struct figure_list *list) {
    const struct table_counts *counts = &service->global.tables.counts;
    figure_count(list, VIEW("gramme_dynamodb_requests"), service->requests);
    figure_count(list, VIEW("gramme_dynamodb_client_errors"),
                 service->ends[CALL_CLIENT_ERROR] + service->ends[CALL_CONDITION_FAILED]);
    figure_count(list, VIEW("gramme_dynamodb_throttled"), service->ends[CALL_THROTTLED]);
    figure_count(list, VIEW("gramme_dynamodb_server_errors"), service->ends[CALL_SERVER_ERROR]);
    figure_count(list, VIEW("gramme_dynamodb_index_updates"), counts->delivered);
    figure_level(list, VIEW("gramme_dynamodb_index_backlog"), counts->backlog);
    figure_count(list, VIEW("gramme_dynamodb_expired_items"), counts->expired);
    figure_count(list, VIEW("gramme_dynamodb_splits"), counts->splits);
}
