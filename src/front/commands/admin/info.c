/* INFO. The front tells what it counts, of all threads of the node together, and what Redis' clients look for; the
 * shard knows the ring and its data, and the driver the process. Monitoring programs go by the headings, so each line
 * stands where Redis has it. Source: Redis command reference, INFO. */
#include "base/redis_version.h"
#include "front/commands/commands.h"
#include "front/monitoring/figures.h"
#include "wire/resp/text.h"
#include "front/threads.h"

/* In the order in which they are told. */
enum section {
    SECTION_SERVER,
    SECTION_CLIENTS,
    SECTION_MEMORY,
    SECTION_PERSISTENCE,
    SECTION_STATS,
    SECTION_REPLICATION,
    SECTION_CPU,
    SECTION_COMMANDSTATS,
    SECTION_ERRORSTATS,
    SECTION_LATENCYSTATS,
    SECTION_CLUSTER,
    SECTION_MEMBERS,
    SECTION_HEALTH,
    SECTION_KEYSPACE,
    SECTION_COUNT,
};

static const char *const section_names[SECTION_COUNT] = {
    [SECTION_SERVER] = "Server",
    [SECTION_CLIENTS] = "Clients",
    [SECTION_MEMORY] = "Memory",
    [SECTION_PERSISTENCE] = "Persistence",
    [SECTION_STATS] = "Stats",
    [SECTION_REPLICATION] = "Replication",
    [SECTION_CPU] = "CPU",
    [SECTION_COMMANDSTATS] = "Commandstats",
    [SECTION_ERRORSTATS] = "Errorstats",
    [SECTION_LATENCYSTATS] = "Latencystats",
    [SECTION_CLUSTER] = "Cluster",
    [SECTION_MEMBERS] = "Members",
    [SECTION_HEALTH] = "Health",
    [SECTION_KEYSPACE] = "Keyspace",
};

enum {
    SECTIONS_ALL = (1 << SECTION_COUNT) - 1,
    SECTIONS_DEFAULT = SECTIONS_ALL & ~(1 << SECTION_COMMANDSTATS | 1 << SECTION_LATENCYSTATS),
    /* Those of which each thread knows a part. */
    SECTIONS_OF_THREADS = 1 << SECTION_CLIENTS | 1 << SECTION_MEMORY | 1 << SECTION_STATS | 1 << SECTION_COMMANDSTATS |
                          1 << SECTION_ERRORSTATS | 1 << SECTION_LATENCYSTATS | 1 << SECTION_CLUSTER |
                          1 << SECTION_KEYSPACE,
    /* The session's enum redis_mode accompanies the sections that it has asked for. */
    MODE_SHIFT = SECTION_COUNT,
};

/* ---- lines of each section ---- */

static void append_pair(struct buffer *text, struct view name, uint64_t number) {
    buffer_append_view(text, name);
    text_append_number(text, number);
}

static void describe_rates(const struct front_statistics *statistics, struct buffer *text) {
    text_append_line(text, VIEW("instantaneous_ops_per_sec"), statistics->commands_per_s);
    buffer_append_view(text, VIEW("instantaneous_input_kbps:"));
    text_append_fraction(text, statistics->input_bytes_per_s * 100 / 1024, 100);
    buffer_append_view(text, VIEW("\r\ninstantaneous_output_kbps:"));
    text_append_fraction(text, statistics->output_bytes_per_s * 100 / 1024, 100);
    buffer_append_view(text, VIEW("\r\n"));
}

static void describe_commands(const struct figures *figures, struct buffer *text) {
    for (uint32_t i = 0; i < figures->command_count; i++) {
        const struct figures_command *command = &figures->commands[i];
        buffer_append_view(text, VIEW("cmdstat_"));
        buffer_append_view(text, command->name);
        append_pair(text, VIEW(":calls="), command->calls);
        append_pair(text, VIEW(",usec="), command->total_us);
        buffer_append_view(text, VIEW(",usec_per_call="));
        text_append_fraction(text, command->calls == 0 ? 0 : 100 * command->total_us / command->calls, 100);
        append_pair(text, VIEW(",rejected_calls="), command->rejected);
        append_pair(text, VIEW(",failed_calls="), command->failed);
        buffer_append_view(text, VIEW("\r\n"));
    }
}

/* A script chooses the name of its error, which must not end the name of a field or start a comment. */
static void append_error_name(struct buffer *text, struct view name) {
    for (size_t i = 0; i < name.size; i++) {
        buffer_append_byte(text, name.data[i] == ':' || name.data[i] == '#' ? '_' : name.data[i]);
    }
}

static void describe_errors(const struct figures *figures, struct buffer *text) {
    for (uint32_t i = 0; i < figures->error_count; i++) {
        buffer_append_view(text, VIEW("errorstat_"));
        append_error_name(text, figures->errors[i].name);
        append_pair(text, VIEW(":count="), figures->errors[i].count);
        buffer_append_view(text, VIEW("\r\n"));
    }
}

/* In microseconds. Within a bucket the calls are taken to lie evenly. */
static uint64_t percentile(const struct figures_command *command, uint64_t per_mille) {
    uint64_t wanted = (command->calls * per_mille + 999) / 1000;
    uint64_t below = 0;
    uint32_t bucket = 0;
    while (bucket + 1 < LATENCY_BUCKETS && below + command->buckets[bucket] < wanted) {
        below += command->buckets[bucket++];
    }
    uint64_t high = UINT64_C(1) << bucket;
    uint64_t low = bucket == 0 ? high : high / 2;
    uint64_t within = command->buckets[bucket];
    return within == 0 ? high : low + (high - low) * (wanted - below) / within;
}

static void describe_latencies(const struct figures *figures, struct buffer *text) {
    for (uint32_t i = 0; i < figures->command_count; i++) {
        const struct figures_command *command = &figures->commands[i];
        if (command->calls > 0) {
            buffer_append_view(text, VIEW("latency_percentiles_usec_"));
            buffer_append_view(text, command->name);
            append_pair(text, VIEW(":p50="), percentile(command, 500));
            append_pair(text, VIEW(".000,p99="), percentile(command, 990));
            append_pair(text, VIEW(".000,p99.9="), percentile(command, 999));
            buffer_append_view(text, VIEW(".000\r\n"));
        }
    }
}

static void describe_keyspace(const struct figures *figures, struct buffer *text) {
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        if (figures->keys.keys[database] > 0) {
            append_pair(text, VIEW("db"), database);
            append_pair(text, VIEW(":keys="), figures->keys.keys[database]);
            append_pair(text, VIEW(",expires="), figures->keys.expiring[database]);
            uint64_t expiring = figures->keys.expiring[database];
            append_pair(text, VIEW(",avg_ttl="), expiring == 0 ? 0 : figures->keys.left_ms[database] / expiring);
            buffer_append_view(text, VIEW("\r\n"));
        }
    }
}

static void describe(const struct front *front, enum section section, enum redis_mode mode,
                     const struct figures *figures, struct buffer *text) {
    struct figure_list lines = text_figures(text);
    switch (section) {
    case SECTION_SERVER:
        buffer_append_view(text, VIEW("redis_version:" REDIS_VERSION "\r\n"
                                      "gramme_version:" GRAMME_VERSION "\r\n"));
        buffer_append_view(text, mode != REDIS_MODE_CLUSTER ? VIEW("redis_mode:standalone\r\n")
                                                            : VIEW("redis_mode:cluster\r\n"));
        buffer_append_view(text, VIEW("arch_bits:64\r\navailability_zone:"));
        buffer_append_view(text, front_zone(front));
        buffer_append_view(text, VIEW("\r\n"));
        break;
    case SECTION_CLIENTS:
        figures_list_clients(figures, &lines);
        figure_level(&lines, VIEW("pubsub_clients"), figures->sessions.subscribed);
        figure_level(&lines, VIEW("watching_clients"), figures->sessions.watching);
        figure_level(&lines, VIEW("client_recent_max_input_buffer"), figures->sessions.input_bytes_max);
        figure_level(&lines, VIEW("client_recent_max_output_buffer"), figures->sessions.output_bytes_max);
        break;
    case SECTION_MEMORY:
        figure_level(&lines, VIEW("number_of_cached_scripts"), figures->scripts.count);
        figure_level(&lines, VIEW("number_of_functions"), front->functions.function_count);
        figure_level(&lines, VIEW("number_of_libraries"), front->functions.library_count);
        figure_level(&lines, VIEW("gramme_maxmemory_used"), figures->keys.budgeted_bytes);
        break;
    case SECTION_PERSISTENCE:
        buffer_append_view(text, VIEW("loading:0\r\nasync_loading:0\r\n"));
        break;
    case SECTION_STATS:
        figures_list_stats(figures, &lines);
        describe_rates(&figures->statistics, text);
        figure_level(&lines, VIEW("gramme_shard"), front->options.shard_index);
        break;
    case SECTION_REPLICATION:
        buffer_append_view(text, VIEW("role:master\r\nconnected_slaves:0\r\n"));
        break;
    case SECTION_COMMANDSTATS:
        describe_commands(figures, text);
        break;
    case SECTION_ERRORSTATS:
        describe_errors(figures, text);
        break;
    case SECTION_LATENCYSTATS:
        describe_latencies(figures, text);
        break;
    case SECTION_CLUSTER:
        text_append_line(text, VIEW("cluster_enabled"), mode == REDIS_MODE_SINGLE ? 0 : 1);
        figures_list_shards(figures, &lines);
        break;
    case SECTION_KEYSPACE:
        describe_keyspace(figures, text);
        break;
    default:
        break;
    }
    front->node_port->information(front->node_port->self, view_of_string(section_names[section]), text);
}

/* ---- the command ---- */

static uint32_t sections_asked(const struct call *call) {
    uint32_t sections = call->count == 1 ? SECTIONS_DEFAULT : 0;
    for (size_t i = 1; i < call->count; i++) {
        if (call_is(call, i, VIEW("all")) || call_is(call, i, VIEW("everything"))) {
            sections |= SECTIONS_ALL;
        } else if (call_is(call, i, VIEW("default"))) {
            sections |= SECTIONS_DEFAULT;
        }
        for (uint32_t section = 0; section < SECTION_COUNT; section++) {
            sections |= call_is(call, i, view_of_string(section_names[section])) ? 1U << section : 0;
        }
    }
    return sections;
}

/* `figures`: NULL when no section asks for them. */
static void write_sections(struct front *front, uint32_t sections, const struct figures *figures, int protocol,
                           struct buffer *reply) {
    struct buffer *text = &front->encoding;
    buffer_clear(text);
    for (uint32_t section = 0; section < SECTION_COUNT; section++) {
        if ((sections & 1U << section) != 0) {
            buffer_append_view(text, buffer_size(text) > 0 ? VIEW("\r\n# ") : VIEW("# "));
            buffer_append_view(text, view_of_string(section_names[section]));
            buffer_append_view(text, VIEW("\r\n"));
            describe(front, section, sections >> MODE_SHIFT, figures, text);
        }
    }
    resp_write_verbatim(reply, "txt", buffer_view(text), protocol);
}

/* A thread that can't answer is left out: whoever watches a node that is in trouble is told what there is to tell. */
static void gather(struct answer *answer) {
    if (answer->result->outcome == OUTCOME_DONE) {
        pending_add_piece(answer->front, answer->pending, answer->result->object);
    }
}

static struct figures *sum_of_threads(struct answer *answer) {
    struct figures *figures = figures_new(answer->front->statistics.commands, answer->arena);
    struct reader answers = pending_pieces(answer->pending);
    struct view told;
    while (threads_read(&answers, &told)) {
        figures_add(figures, told);
    }
    return figures;
}

static void finish(struct answer *answer) {
    write_sections(answer->front, answer->pending->option, sum_of_threads(answer), answer->pending->protocol,
                   answer->reply);
}

static const struct pending_kind info_kind = {
    .gather = gather, .next = threads_next, .finish = finish, .is_alone = true};

void run_info(struct call *call) {
    struct front *front = call->front;
    uint32_t sections = sections_asked(call) | (uint32_t)call_redis_mode(call) << MODE_SHIFT;
    /* A script's commands have a front of their own, which counts nothing of the clients. */
    if ((sections & SECTIONS_OF_THREADS) != 0 && (front->options.shard_count > 1 || call->session->is_script)) {
        uint8_t question = THREAD_FIGURES;
        call_ask_threads_with(call, &info_kind, sections, view_of(&question, 1));
        return;
    }
    struct figures *figures = NULL;
    if ((sections & SECTIONS_OF_THREADS) != 0) {
        figures = figures_new(front->statistics.commands, call->turn->arena);
        struct buffer *own = &front->encoding;
        buffer_clear(own);
        figures_tell(front, own);
        uint8_t *kept = arena_take(call->turn->arena, buffer_size(own));
        memcpy(kept, buffer_view(own).data, buffer_size(own));
        figures_add(figures, view_of(kept, buffer_size(own)));
    }
    write_sections(front, sections, figures, call_protocol(call), call->reply);
}

/* ---- MEMORY STATS ---- */

/* `label` includes the line break before it and the colon. Returns 0 if there is no such line. */
static int64_t number_in(struct view lines, struct view label) {
    int64_t number = 0;
    for (size_t i = 0; i + label.size < lines.size; i++) {
        if (view_equal(view_slice(lines, i, label.size), label)) {
            const struct view rest = view_slice(lines, i + label.size, lines.size - i - label.size);
            (void)view_to_int64(view_slice(rest, 0, view_find(rest, '\r')), &number);
        }
    }
    return number;
}

static void finish_memory_stats(struct answer *answer) {
    const struct figures *figures = sum_of_threads(answer);
    struct buffer *text = &answer->front->encoding;
    buffer_clear(text);
    describe(answer->front, SECTION_MEMORY, REDIS_MODE_CLUSTER, figures, text);
    const int64_t allocated = number_in(buffer_view(text), VIEW("\nused_memory:"));
    const int64_t resident = number_in(buffer_view(text), VIEW("\nused_memory_rss:"));
    int64_t keys = 0;
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        keys += (int64_t)figures->keys.keys[database];
    }
    const struct {
        const char *name;
        int64_t value;
    } fields[] = {
        {"total.allocated", allocated},
        {"keys.count", keys},
        {"allocator.allocated", allocated},
        {"allocator.resident", resident},
        {"fragmentation.bytes", resident - allocated},
    };
    resp_write_map(answer->reply, sizeof(fields) / sizeof(fields[0]) + 1, answer->pending->protocol);
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        resp_write_bulk(answer->reply, view_of_string(fields[i].name));
        resp_write_integer(answer->reply, fields[i].value);
    }
    buffer_clear(text);
    text_append_fraction(text, allocated > 0 ? (uint64_t)(100 * resident / allocated) : 0, 100);
    resp_write_bulk(answer->reply, VIEW("fragmentation"));
    resp_write_double(answer->reply, buffer_view(text), answer->pending->protocol);
}

void run_memory_stats(struct call *call) {
    static const struct pending_kind kind = ASKS_THREADS(finish_memory_stats);
    const uint8_t question = THREAD_FIGURES;
    call_ask_threads(call, &kind, view_of(&question, 1));
}
