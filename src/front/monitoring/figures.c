#include "front/monitoring/figures.h"

#include "base/codec.h"
#include "front/tracking/cache_clients.h"

/* ---- rates ---- */

static uint64_t per_second(uint64_t count, uint64_t elapsed_ms) {
    return (count * 1000 + elapsed_ms / 2) / elapsed_ms;
}

void figures_tick(struct front *front, struct instant now) {
    struct front_statistics *counts = &front->statistics;
    const struct traffic_sample before = front->traffic;
    const uint64_t elapsed_ms = (now.ns - before.at.ns) / NS_PER_MS;
    if (elapsed_ms < 1000) {
        return;
    }
    counts->commands_per_s = per_second(counts->commands - before.commands, elapsed_ms);
    counts->input_bytes_per_s = per_second(counts->input_bytes - before.input_bytes, elapsed_ms);
    counts->output_bytes_per_s = per_second(counts->output_bytes - before.output_bytes, elapsed_ms);
    front->traffic = (struct traffic_sample){now, counts->commands, counts->input_bytes, counts->output_bytes};
}

/* ---- telling ---- */

static void add_sessions(struct session_counts *to, struct session_counts more) {
    to->subscribed += more.subscribed;
    to->watching += more.watching;
    to->input_bytes_max = more.input_bytes_max > to->input_bytes_max ? more.input_bytes_max : to->input_bytes_max;
    to->output_bytes_max = more.output_bytes_max > to->output_bytes_max ? more.output_bytes_max : to->output_bytes_max;
}

static struct session_counts count_sessions(const struct front *front) {
    struct session_counts counts = {0};
    LIST_FOR_EACH (const struct session, session, link, &front->sessions) {
        add_sessions(&counts, (struct session_counts){.subscribed = listening_count(&session->listening) > 0 ? 1 : 0,
                                                      .watching = session->watched_count > 0 ? 1 : 0,
                                                      .input_bytes_max = buffer_size(&session->input),
                                                      .output_bytes_max = buffer_size(&session->output)});
    }
    return counts;
}

static uint64_t count_blocked(const struct front *front) {
    uint64_t blocked = front->blocked.size;
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        blocked += session->waits_paused ? 1 : 0;
    }
    return blocked;
}

static void tell_figure(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    write_sized(self, name);
    write_u8(self, (uint8_t)kind);
    write_u64(self, value);
}

/* Ends with a name of no letters. */
static void tell_of_shard(const struct front *front, struct buffer *text) {
    struct figure_list list = {.self = text, .take = tell_figure};
    if (front->port.core != NULL) {
        core_list_metrics(front->port.core, &list);
    }
    if (front->options.other_metrics.list != NULL) {
        front->options.other_metrics.list(front->options.other_metrics.self, &list);
    }
    write_sized(text, VIEW(""));
}

void figures_tell(const struct front *front, struct buffer *text) {
    struct key_counts keys = {0};
    const uint64_t numbers[] = {count_blocked(front), front->pending_pool.in_use};
    const struct tracking_counts tracking = cache_clients_count(front);
    const struct session_counts sessions = count_sessions(front);
    if (front->port.core != NULL) {
        core_count_keys(front->port.core, &keys);
    }
    keys.expired -= front->expired_before;
    keys.evicted -= front->evicted_before;
    /* From one thread of a process to another: as it lies in memory. */
    buffer_append(text, &front->statistics, sizeof(front->statistics));
    buffer_append(text, numbers, sizeof(numbers));
    buffer_append(text, &front->subscriptions.counts, sizeof(front->subscriptions.counts));
    buffer_append(text, &keys, sizeof(keys));
    buffer_append(text, &tracking, sizeof(tracking));
    buffer_append(text, &sessions, sizeof(sessions));
    texts_tell(&front->texts, text);
    tell_of_shard(front, text);
    write_u32(text, front->latency.error_names);
    latency_tell_errors(front, text);
    latency_tell_times(front, text);
}

void figures_forget(struct front *front) {
    struct key_counts keys = {0};
    if (front->port.core != NULL) {
        core_count_keys(front->port.core, &keys);
    }
    front->expired_before = keys.expired;
    front->evicted_before = keys.evicted;
    front->statistics = (struct front_statistics){.connections_now = front->statistics.connections_now};
    front->traffic = (struct traffic_sample){.at = front->traffic.at};
}

/* ---- adding up ---- */

struct figures *figures_new(uint64_t seed, struct arena *arena) {
    struct figures *figures = ARENA_ZEROED(arena, struct figures, 1);
    figures->scripts = name_index_new(0, seed, arena);
    return figures;
}

static void add_numbers(uint64_t *to, const uint64_t *from, size_t bytes) {
    for (size_t i = 0; i < bytes / sizeof(*to); i++) {
        to[i] += from[i];
    }
}

static void add_error(struct figures *figures, struct view name, uint64_t count) {
    uint32_t at = 0;
    while (at < figures->error_count && !view_equal(figures->errors[at].name, name)) {
        at++;
    }
    if (at == figures->error_count && at < FIGURES_ERRORS_MOST) {
        figures->errors[figures->error_count++].name = name;
    }
    if (at < FIGURES_ERRORS_MOST) {
        figures->errors[at].count += count;
    }
}

static struct figures_command *command_of(struct figures *figures, struct view name) {
    for (uint32_t i = 0; i < figures->command_count; i++) {
        if (view_equal(figures->commands[i].name, name)) {
            return &figures->commands[i];
        }
    }
    ENSURE(figures->command_count < FIGURES_COMMANDS_MOST);
    struct figures_command *command = &figures->commands[figures->command_count++];
    command->name = name;
    return command;
}

void figures_add_commands(struct figures *figures, struct reader reader) {
    while (reader_left(&reader) > 0 && !reader.failed) {
        struct figures_command *command = command_of(figures, read_sized(&reader));
        command->calls += read_u64(&reader);
        command->total_us += read_u64(&reader);
        command->rejected += read_u64(&reader);
        command->failed += read_u64(&reader);
        for (uint32_t bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
            command->buckets[bucket] += read_u64(&reader);
        }
    }
}

static uint64_t together(enum figure_kind kind, uint64_t a, uint64_t b) {
    return kind == FIGURE_MOST ? (a > b ? a : b) : kind == FIGURE_LEAST ? (a < b ? a : b) : a + b;
}

/* All shards tell the same in the same order, so `at` is nearly always where it stands. */
static void add_figure(struct figures *figures, uint32_t at, const struct figures_figure *told) {
    if (at >= figures->of_shard_count || !view_equal(figures->of_shard[at].name, told->name)) {
        at = 0;
        while (at < figures->of_shard_count && !view_equal(figures->of_shard[at].name, told->name)) {
            at++;
        }
    }
    if (at == figures->of_shard_count) {
        ENSURE(figures->of_shard_count < FIGURES_OF_SHARD_MOST);
        figures->of_shard[figures->of_shard_count++] = *told;
    } else {
        figures->of_shard[at].value = together(told->kind, figures->of_shard[at].value, told->value);
    }
}

static void add_of_shard(struct figures *figures, struct reader *reader) {
    struct view name;
    for (uint32_t at = 0; (name = read_sized(reader)).size > 0; at++) {
        enum figure_kind kind = read_u8(reader);
        add_figure(figures, at, &(struct figures_figure){name, kind, read_u64(reader)});
    }
}

void figures_add(struct figures *figures, struct view told) {
    struct reader reader = reader_of(told);
    struct front_statistics statistics = {0};
    struct key_counts keys = {0};
    struct tracking_counts tracking = {0};
    struct session_counts sessions = {0};
    uint64_t numbers[2] = {0};
    uint32_t channels[CHANNEL_KINDS] = {0};
    read_into(&reader, &statistics, sizeof(statistics));
    read_into(&reader, numbers, sizeof(numbers));
    read_into(&reader, channels, sizeof(channels));
    read_into(&reader, &keys, sizeof(keys));
    read_into(&reader, &tracking, sizeof(tracking));
    read_into(&reader, &sessions, sizeof(sessions));
    add_sessions(&figures->sessions, sessions);
    add_numbers((uint64_t *)&figures->tracking, (const uint64_t *)&tracking, sizeof(tracking));
    add_numbers((uint64_t *)&figures->statistics, (const uint64_t *)&statistics, sizeof(statistics));
    add_numbers((uint64_t *)&figures->keys, (const uint64_t *)&keys, sizeof(keys));
    figures->blocked += numbers[0];
    figures->operations_now += numbers[1];
    for (size_t kind = 0; kind < CHANNEL_KINDS; kind++) {
        figures->channels[kind] += channels[kind];
    }
    for (uint32_t scripts = read_u32(&reader); scripts > 0 && !reader.failed; scripts--) {
        struct view name = read_bytes(&reader, sizeof(uint64_t));
        if (figures->scripts.arena != NULL) {
            (void)name_index_add(&figures->scripts, name);
        }
    }
    add_of_shard(figures, &reader);
    for (uint32_t errors = read_u32(&reader); errors > 0 && !reader.failed; errors--) {
        struct view name = read_sized(&reader);
        add_error(figures, name, read_u64(&reader));
    }
    figures_add_commands(figures, reader);
}

/* ---- listing, as INFO has it ---- */

void figures_list_clients(const struct figures *figures, const struct figure_list *list) {
    figure_level(list, VIEW("connected_clients"), figures->statistics.connections_now);
    figure_level(list, VIEW("blocked_clients"), figures->blocked);
    figure_level(list, VIEW("tracking_clients"), figures->tracking.clients);
}

void figures_list_stats(const struct figures *figures, const struct figure_list *list) {
    const struct front_statistics *statistics = &figures->statistics;
    figure_count(list, VIEW("total_connections_received"), statistics->connections_total);
    figure_count(list, VIEW("total_commands_processed"), statistics->commands);
    figure_count(list, VIEW("total_error_replies"), statistics->errors);
    figure_count(list, VIEW("total_net_input_bytes"), statistics->input_bytes);
    figure_count(list, VIEW("total_net_output_bytes"), statistics->output_bytes);
    figure_count(list, VIEW("rejected_connections"), statistics->connections_refused);
    figure_count(list, VIEW("acl_access_denied_auth"), statistics->denied_passwords);
    figure_count(list, VIEW("acl_access_denied_cmd"), statistics->denied_commands);
    figure_count(list, VIEW("acl_access_denied_key"), statistics->denied_keys);
    figure_count(list, VIEW("acl_access_denied_channel"), statistics->denied_channels);
    figure_count(list, VIEW("gramme_pipeline_runs"), statistics->runs);
    figure_count(list, VIEW("gramme_repeated_reads"), statistics->rereads);
    figure_count(list, VIEW("gramme_transactions_unisolated"), statistics->unisolated_reads);
    figure_count(list, VIEW("gramme_subscribers_disconnected"), statistics->dismissed_subscribers);
    figure_count(list, VIEW("gramme_outage_disconnections"), statistics->dismissed_clients);
    figure_count(list, VIEW("expired_keys"), figures->keys.expired);
    figure_count(list, VIEW("evicted_keys"), figures->keys.evicted);
    figure_level(list, VIEW("pubsub_channels"), figures->channels[CHANNEL_PLAIN]);
    figure_level(list, VIEW("pubsub_patterns"), figures->channels[CHANNEL_PATTERN]);
    figure_level(list, VIEW("pubsubshard_channels"), figures->channels[CHANNEL_SHARDED]);
    figure_level(list, VIEW("tracking_total_keys"), figures->tracking.keys);
    figure_level(list, VIEW("tracking_total_items"), figures->tracking.items);
    figure_level(list, VIEW("tracking_total_prefixes"), figures->tracking.prefixes);
    figure_count(list, VIEW("keyspace_hits"), statistics->keyspace_hits);
    figure_count(list, VIEW("keyspace_misses"), statistics->keyspace_misses);
    figure_level(list, VIEW("gramme_operations_now"), figures->operations_now);
}

void figures_list_shards(const struct figures *figures, const struct figure_list *list) {
    for (uint32_t i = 0; i < figures->of_shard_count; i++) {
        const struct figures_figure *figure = &figures->of_shard[i];
        list->take(list->self, figure->name, figure->kind, figure->value);
    }
}
