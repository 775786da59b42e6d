#include "node/assembly.h"

#include "core/snapshot.h"
#include "dynamodb/transport/session.h"
#include "front/dismissal.h"
#include "front/monitoring/figures.h"
#include "front/usage/sessions.h"
#include "node/call_usage.h"
#include "members/rate_limits.h"

static void list_dynamodb_metrics(const void *self, const struct figure_list *list) {
    const struct assembly *assembly = self;
    service_list_metrics(assembly->dynamodb, list);
    transport_list_metrics(&assembly->transport, list);
}

static void observe_call(void *self, const struct call_report *report) {
    struct assembly *assembly = self;
    const struct api_request *request = report->request;
    const struct moment moment = core_moment(assembly->core);
    if (request->source != SOURCE_STATUS_PAGE) {
        table_metrics_count(&assembly->table_metrics, report, moment.now);
        usage_count_call(&assembly->redis.front->usage, report);
    }
    if (request->source != SOURCE_HTTP) {
        return; /* GRAMME.DYNAMODB enters the slow log like any other Redis command */
    }
    struct view words[SLOW_ARGUMENTS_MAX] = {view_of_string(report->operation)};
    size_t count = 1;
    for (; count <= report->table_count && count < SLOW_ARGUMENTS_MAX - 1; count++) {
        words[count] = report->tables[count - 1].name;
    }
    words[count++] = request->body;
    const struct slow_client client = {.address = request->address, .name = request->user};
    latency_log_if_slow(assembly->redis.front, client, moment.wall, report->took_us, words, count);
}

static void on_table(void *self, enum table_id id, uint64_t version, struct view contents) {
    struct assembly *assembly = self;
    (void)version;
    if (id == TABLE_USERS) {
        transport_set_users(&assembly->transport, contents);
        assembly->transport.authenticator.lacks_users = core_users_standing(assembly->core) != USERS_KNOWN;
    }
}

static void on_tick(void *self) {
    struct assembly *assembly = self;
    struct front *front = assembly->redis.front;
    if (outage_tick(&assembly->outage, assembly->core)) {
        front_dismiss_clients(front, assembly->outage.declared_at);
        front_counters(front)->dismissed_clients +=
            http_sessions_dismiss(&assembly->transport, assembly->outage.declared_at);
    }
}

static void start_dynamodb(struct assembly *assembly, const struct dynamodb_options *options) {
    assembly->dynamodb = service_new(assembly->core, options->driver.audit, options->has_encrypted_disks);
    service_let_new_tables_grow(assembly->dynamodb, options->new_tables_grow);
    service_limit_stored_bytes(assembly->dynamodb, options->limits_stored_bytes);
    service_set_limits(assembly->dynamodb, shard_rate_limiter(assembly->core), &assembly->redis.enforces_table_limits);
    assembly->gateway = (struct gateway){.service = assembly->dynamodb, .redis = &assembly->redis};
    const struct transport_options transport = {.driver = options->driver,
                                                .service = {.service = assembly->dynamodb,
                                                            .call = service_call,
                                                            .abandon = service_abandon,
                                                            .hang_up = service_hang_up},
                                                .memory = core_facts(assembly->core).memory,
                                                .seed = options->serves ? core_random(assembly->core) : 0};
    table_metrics_init(&assembly->table_metrics);
    service_observe(assembly->dynamodb, observe_call, assembly);
    transport_init(&assembly->transport, &transport);
    assembly->redis.front->other_clients = (struct client_source){&assembly->transport, http_sessions_visit};
    core_add_listener(
        assembly->core,
        &(struct core_listener){.self = assembly, .on_tick = on_tick, .on_table = options->serves ? on_table : NULL});
}

void assembly_init(struct assembly *assembly, const struct shard_options *core, struct front_options redis,
                   const struct front_driver *driver, const struct dynamodb_options *dynamodb, struct moment moment) {
    assembly->core = shard_new(core, moment);
    assembly->outage = (struct outage_watch){0};
    redis.secrets = core->secrets;
    redis.limiter = shard_rate_limiter(assembly->core);
    redis.other_metrics = (struct metric_source){.self = assembly, .list = list_dynamodb_metrics};
    redis.tables = (struct table_gateway){.self = &assembly->gateway, .call = gateway_call};
    binding_init(&assembly->redis, assembly->core, redis, driver);
    start_dynamodb(assembly, dynamodb);
}

void assembly_release(struct assembly *assembly) {
    shard_stop(assembly->core);
    transport_release(&assembly->transport);
    service_free(assembly->dynamodb);
    table_metrics_release(&assembly->table_metrics);
    binding_release(&assembly->redis);
    shard_free(assembly->core);
}

struct session *assembly_open(struct assembly *assembly, void *handle, const struct client_ends *ends,
                              struct moment moment) {
    shard_begin_step(assembly->core, moment);
    return front_open(assembly->redis.front, handle, ends, moment.now);
}

bool assembly_enter(struct assembly *assembly, struct session *session, struct view user, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    return front_enter(assembly->redis.front, session, user);
}

void assembly_enter_as_node(struct assembly *assembly, struct session *session, struct node_id node) {
    const struct ring *ring = shard_ring(assembly->core);
    struct member_index member;
    if (ring_find_member(ring, node, &member) && ring_is_awaited(ring, member)) {
        front_enter_as_operator(assembly->redis.front, session);
    }
}

void assembly_input(struct assembly *assembly, struct session *session, struct view bytes, struct moment moment) {
    shard_begin_client_step(assembly->core, moment);
    front_input(assembly->redis.front, session, bytes, moment.now, core_moment(assembly->core).wall,
                core_scratch(assembly->core));
    shard_end_client_step(assembly->core);
}

void assembly_resume(struct assembly *assembly, struct session *session, struct moment moment) {
    shard_begin_client_step(assembly->core, moment);
    front_resume(assembly->redis.front, session, moment.now, core_moment(assembly->core).wall,
                 core_scratch(assembly->core));
    shard_end_client_step(assembly->core);
}

void assembly_close(struct assembly *assembly, struct session *session, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    front_close(assembly->redis.front, session);
}

void assembly_complete(struct assembly *assembly, uint64_t token, const struct result *result, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    binding_complete(&assembly->redis, token, result);
}

void assembly_http_input(struct assembly *assembly, struct http_session *session, struct view bytes,
                         struct moment moment) {
    shard_begin_client_step(assembly->core, moment);
    http_session_input(session, bytes, core_moment(assembly->core));
    shard_end_client_step(assembly->core);
}

void assembly_http_resume(struct assembly *assembly, struct http_session *session, struct moment moment) {
    shard_begin_client_step(assembly->core, moment);
    http_session_resume(session, core_moment(assembly->core));
    shard_end_client_step(assembly->core);
}

void assembly_http_close(struct assembly *assembly, struct http_session *session, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    http_session_close(session);
}

void assembly_write_usage(struct assembly *assembly, struct buffer *reports) {
    struct buffer report = {0};
    front_report_usage(assembly->redis.front, core_moment(assembly->core).now, &report);
    write_sized(reports, buffer_view(&report));
    buffer_release(&report);
}

void assembly_write_snapshot(struct assembly *assembly, struct buffer *text) {
    struct buffer figures = {0};
    struct buffer slow = {0};
    struct buffer replicas = {0};
    figures_tell(assembly->redis.front, &figures);
    latency_tell_slow(assembly->redis.front, &slow);
    service_write_replica_reports(assembly->dynamodb, &replicas);
    write_sized(text, service_bucket_reports(assembly->dynamodb));
    write_sized(text, buffer_view(&replicas));
    assembly_write_usage(assembly, text);
    shard_tell_snapshot(assembly->core, buffer_view(&figures), buffer_view(&slow), text);
    buffer_release(&figures);
    buffer_release(&slow);
    buffer_release(&replicas);
}
