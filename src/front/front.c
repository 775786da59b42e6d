#include "front/front.h"

#include "front/pending/pending.h"
#include "front/tracking/cache_clients.h"
#include "front/access/users.h"
#include "ring/regions.h"
#include "script/script.h"

enum { SESSIONS_PER_SLAB = 64, PENDING_PER_SLAB = 128, BATCHES_PER_SLAB = 16 };

/* Like a table of client-side caching, each part of the script cache may take a shard's share of 1/16 of the memory. */
static size_t script_cache_bytes(const struct front_options *options) {
    enum { BYTES_MIN = 2 * SCRIPT_TEXT_BYTES_MOST, BYTES_MAX = 64 * 1024 * 1024 };
    const size_t bytes = options->tracking_bytes < BYTES_MAX ? options->tracking_bytes : BYTES_MAX;
    return bytes > BYTES_MIN ? bytes : BYTES_MIN;
}

struct front *front_new(struct front_options options, struct front_port port) {
    ENSURE(options.max_pipelined > 0);
    struct pool memory;
    pool_init(&memory, sizeof(struct front), 1);
    struct front *front = pool_take(&memory);
    front->memory = memory;
    front->options = options;
    front->options.reply_bytes = options.reply_bytes != 0 ? options.reply_bytes : LIMIT_OUTPUT_BYTES;
    front->options.command_bytes = options.command_bytes != 0 ? options.command_bytes : SIZE_MAX;
    front->options.sentinel_names = options.sentinel_names != NULL ? options.sentinel_names : "";
    front->port = port;
    front->node_port = &front->port;
    front->next_session = options.client_id_base;
    command_index_init(&front->commands);
    list_init(&front->sessions);
    list_init(&front->tombstone_holds);
    list_init(&front->reservations.sessions);
    list_init(&front->reservations.postponed);
    pool_init(&front->session_pool, sizeof(struct session), SESSIONS_PER_SLAB);
    pool_init(&front->pending_pool, sizeof(struct pending), PENDING_PER_SLAB);
    pool_init(&front->batch_pool, sizeof(struct batch), BATCHES_PER_SLAB);
    blobs_init(&front->blobs);
    busy_keys_init(&front->busy_keys);
    texts_init(&front->texts, script_cache_bytes(&options));
    map_init(&front->blocked, 16);
    subscriptions_init(&front->subscriptions);
    front_users_init(front);
    latency_init(front);
    usage_init(&front->usage, options.client_id_base);
    return front;
}

struct function_index *front_functions(struct front *front) {
    return &front->functions;
}

void front_free(struct front *front) {
    struct list_node *node;
    while ((node = list_first(&front->sessions)) != NULL) {
        front_close(front, CONTAINER_OF(node, struct session, link));
    }
    cache_clients_release(front);
    subscriptions_release(&front->subscriptions);
    front_users_release(front);
    function_index_release(&front->functions);
    latency_release(front);
    usage_release(&front->usage);
    pool_release(&front->session_pool);
    pool_release(&front->pending_pool);
    pool_release(&front->batch_pool);
    texts_release(&front->texts, &front->blobs);
    blobs_release(&front->blobs);
    flights_release(&front->flights);
    busy_keys_release(&front->busy_keys);
    if (front->scripts != NULL) {
        scripts_free(front->scripts);
    }
    map_release(&front->blocked);
    buffer_release(&front->scratch);
    buffer_release(&front->encoding);
    buffer_release(&front->ids);
    resp_parser_release(&front->lookahead);
    buffer_release(&front->line);
    buffer_release(&front->sentinel.asked_names);
    buffer_release(&front->sentinel.asking_hosts);
    buffer_release(&front->sentinel.members);
    buffer_release(&front->report.entries);
    struct pool memory = front->memory;
    pool_release(&memory);
}

void front_list_settings(const struct front *front, void (*emit)(void *context, struct view name, struct view value),
                         void *context) {
    if (front->port.driver.configuration != NULL) {
        front->port.driver.configuration(front->port.driver.self, emit, context);
    }
    if (front_zone(front).size > 0) {
        emit(context, VIEW("availability-zone"), front_zone(front));
    }
}

struct view front_zone(const struct front *front) {
    if (front->node_port->core == NULL) {
        return VIEW("");
    }
    const struct cluster_view cluster = core_cluster(front->node_port->core);
    return view_of_string(ring_member(cluster.ring, cluster.self)->zone);
}

bool front_has_other_regions(const struct front *front) {
    const struct ring *ring = front->port.core != NULL ? core_cluster(front->port.core).ring : NULL;
    uint32_t count = 0;
    for (struct region region = {0}; ring != NULL && region.value < ring_region_count(ring); region.value++) {
        count += ring_region_state(ring, region) != REGION_EMPTY ? 1 : 0;
    }
    return count > 1;
}

void front_statistics(const struct front *front, struct front_statistics *ret_statistics) {
    *ret_statistics = front->statistics;
}

struct front_statistics *front_counters(struct front *front) {
    return &front->statistics;
}
