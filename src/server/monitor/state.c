#include "server/monitor/state.h"

#include "base/codec.h"
#include "http/json.h"
#include "ring/keyspace_name.h"
#include "server/health/self_check.h"
#include "server/information.h"
#include "server/monitor/load.h"
#include "server/monitor/replicas.h"
#include "wire/health/troubles.h"

enum { SLOW_SHOWN = 16 };

static void take_figure(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    (void)kind;
    json_number(self, name, value);
}

static void write_id(struct json *json, struct view name, struct node_id id) {
    char text[NODE_ID_TEXT_SIZE];
    node_id_to_text(id, text);
    json_text(json, name, view_of_string(text));
}

static void write_node(struct json *json, const struct node *node, const struct overview *overview) {
    bool is_leaving = node_phase(node) != NODE_RUNNING;
    json_begin(json, VIEW("node"), '{');
    write_id(json, VIEW("id"), node->name.id);
    json_text(json, VIEW("address"), view_of_string(node->name.address));
    json_text(json, VIEW("version"), VIEW(GRAMME_VERSION));
    json_number(json, VIEW("uptime_ms"), (uv_hrtime() - node->started.ns) / NS_PER_MS);
    json_text(json, VIEW("phase"), overview == NULL ? VIEW("loading") : is_leaving ? VIEW("leaving") : VIEW("running"));
    json_number(json, VIEW("silent_shards"), overview == NULL ? 0 : overview->silent);
    json_end(json, '}');
}

static void write_figures(struct json *json, const struct node *node, const struct overview *overview) {
    struct figure_list list = {.self = json, .take = take_figure};
    json_begin(json, VIEW("figures"), '{');
    figures_list_clients(&overview->figures, &list);
    figures_list_stats(&overview->figures, &list);
    information_list(node, &list);
    figures_list_shards(&overview->figures, &list);
    json_end(json, '}');
}

static void write_verdicts(struct json *json, const struct overview *overview) {
    static const char *const names[] = {"alive", "suspect", "dead"};
    struct view verdicts = overview->of[0].verdicts;
    struct snapshot_verdict verdict;
    json_begin(json, VIEW("verdicts"), '[');
    while (snapshot_next_verdict(&verdicts, &verdict)) {
        json_begin(json, JSON_NO_NAME, '{');
        write_id(json, VIEW("id"), verdict.id);
        json_text(json, VIEW("verdict"), view_of_string(names[verdict.verdict]));
        json_number(json, VIEW("since_ms"), verdict.since_ms);
        if (verdict.heard_ms != UINT64_MAX) {
            json_number(json, VIEW("heard_ms"), verdict.heard_ms);
        }
        json_number(json, VIEW("protocol"), verdict.protocol);
        json_end(json, '}');
    }
    json_end(json, ']');
}

/* One entry for each shard that keeps any: who reads adds them up. */
static void write_hints(struct json *json, const struct overview *overview) {
    json_begin(json, VIEW("hints"), '[');
    for (uint32_t shard = 0; shard < overview->shard_count; shard++) {
        struct reader reader = reader_of(overview->of[shard].hints);
        while (reader_left(&reader) > 0 && !reader.failed) {
            struct node_id id;
            read_into(&reader, id.bytes, sizeof(id.bytes));
            json_begin(json, JSON_NO_NAME, '{');
            write_id(json, VIEW("for"), id);
            json_number(json, VIEW("count"), read_u64(&reader));
            json_end(json, '}');
        }
    }
    json_end(json, ']');
}

static void write_uninformed(struct json *json, const struct overview *overview) {
    json_begin(json, VIEW("uninformed"), '[');
    for (uint32_t shard = 0; shard < overview->shard_count; shard++) {
        struct reader reader = reader_of(overview->of[shard].uninformed);
        while (reader_left(&reader) > 0) {
            json_number(json, JSON_NO_NAME, read_u16(&reader));
        }
    }
    json_end(json, ']');
}

static void write_calls(struct json *json, const struct figures_command *times, uint64_t failed) {
    json_number(json, VIEW("calls"), times->calls);
    json_number(json, VIEW("failed"), failed);
    json_begin(json, VIEW("buckets"), '[');
    for (uint32_t bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
        json_number(json, JSON_NO_NAME, times->buckets[bucket]);
    }
    json_end(json, ']');
}

static void write_table_requests(struct json *json, const struct table_metrics *tables) {
    json_begin(json, VIEW("table_requests"), '[');
    for (const struct table_series *series = NULL; (series = table_metrics_next(tables, series)) != NULL;) {
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("table"), series->table);
        json_text(json, VIEW("operation"), view_of_string(series->operation));
        write_calls(json, &series->times, series->times.calls - series->ends[CALL_SUCCEEDED]);
        json_number(json, VIEW("failed_conditions"), series->ends[CALL_CONDITION_FAILED]);
        json_end(json, '}');
    }
    json_end(json, ']');
}

static void write_commands(struct json *json, const struct figures *figures) {
    json_begin(json, VIEW("commands"), '[');
    for (uint32_t i = 0; i < figures->command_count; i++) {
        const struct figures_command *command = &figures->commands[i];
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("name"), command->name);
        write_calls(json, command, command->failed + command->rejected);
        json_number(json, VIEW("rejected"), command->rejected);
        json_end(json, '}');
    }
    json_end(json, ']');
    json_begin(json, VIEW("errors"), '{');
    for (uint32_t i = 0; i < figures->error_count; i++) {
        json_number(json, figures->errors[i].name, figures->errors[i].count);
    }
    json_end(json, '}');
}

static void write_keyspaces(struct json *json, const struct overview *overview) {
    struct keyspace_table table;
    json_begin(json, VIEW("keyspaces"), '[');
    if (keyspace_table_decode(overview->of[0].keyspaces, &table)) {
        for (size_t i = 0; i < table.count; i++) {
            const struct keyspace *keyspace = &table.keyspaces[i];
            json_begin(json, JSON_NO_NAME, '{');
            json_text(json, VIEW("prefix"), keyspace_name(keyspace));
            json_bool(json, VIEW("has_tables"), key_is_internal(keyspace_prefix(keyspace)));
            json_number(json, VIEW("read"), keyspace->read_quorum);
            json_number(json, VIEW("write"), keyspace->write_quorum);
            json_text(json, VIEW("conflict"), view_of_string(conflict_names[keyspace->conflict]));
            json_text(json, VIEW("durability"), view_of_string(durability_names[keyspace->durability]));
            json_text(json, VIEW("consistency"), view_of_string(consistency_names[keyspace->consistency]));
            json_bool(json, VIEW("switching"), keyspace->is_switching);
            if (ring_has_regions(overview->ring)) {
                json_text(json, VIEW("scope"), view_of_string(write_scope_names[keyspace->regions.scope]));
                json_text(json, VIEW("home"), view_of_string(keyspace->regions.home));
            }
            json_end(json, '}');
        }
    }
    json_end(json, ']');
}

static void write_held_keys(struct json *json, const struct overview *overview) {
    uint64_t keys = 0;
    uint64_t partitions = 0;
    for (uint32_t shard = 0; shard < overview->shard_count; shard++) {
        struct reader reader = reader_of(overview->of[shard].held_keys);
        keys += read_u64(&reader);
        partitions += read_u64(&reader);
    }
    json_begin(json, VIEW("held"), '{');
    json_number(json, VIEW("keys"), keys);
    json_number(json, VIEW("partitions"), partitions);
    json_end(json, '}');
}

/* In the order of the findings in `cluster`. */
static void write_finding_ages(struct json *json, const struct node *node, const struct overview *overview) {
    struct reader findings = reader_of(overview->of[0].findings);
    struct finding finding;
    json_begin(json, VIEW("finding_ages_ms"), '[');
    while (snapshot_next_finding(&findings, &finding)) {
        json_number(json, JSON_NO_NAME, self_check_finding_age_ms(node->self_check, &finding));
    }
    json_end(json, ']');
}

/* Of all that there are: any member may have them. */
static void write_troubles(struct json *json) {
    json_begin(json, VIEW("troubles"), '{');
    for (uint32_t nth = 0; nth < TROUBLE_COUNT; nth++) {
        json_begin(json, view_of_string(finding_name(nth)), '{');
        json_text(json, VIEW("meaning"), view_of_string(finding_template(nth)));
        json_bool(json, VIEW("is_note"), finding_severity(nth) == SEVERITY_NOTE);
        json_end(json, '}');
    }
    json_end(json, '}');
}

/* ---- slow commands ---- */

/* The newest of all shards, newest first. */
static size_t find_slow(const struct overview *overview, struct slow *slow) {
    size_t count = 0;
    for (uint32_t shard = 0; shard < overview->shard_count; shard++) {
        struct reader list = reader_of(overview->of[shard].slow);
        for (struct slow found; latency_read_slow(read_sized(&list), &found);) {
            size_t at = count < SLOW_SHOWN ? count++ : SLOW_SHOWN;
            for (; at > 0 && slow[at - 1].second <= found.second; at--) {
                if (at < SLOW_SHOWN) {
                    slow[at] = slow[at - 1];
                }
            }
            if (at < SLOW_SHOWN) {
                slow[at] = found;
            }
        }
    }
    return count;
}

static void write_typed(struct json *json, struct view text, size_t words_max) {
    struct reader typed = reader_of(text);
    size_t total = latency_typed_count(&typed);
    size_t told = 0;
    size_t bytes;
    struct view start;
    struct buffer word = {0};
    json_begin(json, VIEW("words"), '[');
    for (; told < words_max && latency_read_typed(&typed, &bytes, &start); told++) {
        buffer_clear(&word);
        buffer_append_view(&word, start);
        buffer_append_view(&word, start.size < bytes ? VIEW("\u2026") : VIEW(""));
        json_text(json, JSON_NO_NAME, buffer_view(&word));
    }
    buffer_release(&word);
    json_end(json, ']');
    json_number(json, VIEW("more"), total - told);
}

static void write_slow(struct json *json, const struct overview *overview, enum slow_detail detail) {
    struct slow slow[SLOW_SHOWN];
    size_t count = find_slow(overview, slow);
    json_begin(json, VIEW("slow"), '[');
    for (size_t i = 0; i < count; i++) {
        json_begin(json, JSON_NO_NAME, '{');
        json_number(json, VIEW("at"), slow[i].second);
        json_number(json, VIEW("us"), slow[i].us);
        json_text(json, VIEW("client"), slow[i].address);
        write_typed(json, slow[i].typed, detail == SLOW_ARGUMENTS ? SIZE_MAX : 1);
        json_end(json, '}');
    }
    json_end(json, ']');
}

/* ---- the documents ---- */

void state_write(const struct node *node, const struct overview *overview, enum slow_detail slow_detail,
                 struct buffer *text) {
    struct json json = {.output = text};
    json_begin(&json, JSON_NO_NAME, '{');
    write_node(&json, node, overview);
    if (overview != NULL && overview->ring != NULL) {
        json_number(&json, VIEW("ring"), ring_version(overview->ring));
        write_figures(&json, node, overview);
        json_as_is(&json, VIEW("cluster"), overview->of[0].members);
        write_finding_ages(&json, node, overview);
        write_held_keys(&json, overview);
        write_verdicts(&json, overview);
        write_hints(&json, overview);
        write_uninformed(&json, overview);
        write_commands(&json, &overview->figures);
        write_table_requests(&json, &overview->tables);
        replicas_write_state(overview, &json);
        write_keyspaces(&json, overview);
        write_troubles(&json);
        load_write_state(overview, slow_detail, &json);
        if (slow_detail != SLOW_HIDDEN) {
            write_slow(&json, overview, slow_detail);
        }
    }
    json_end(&json, '}');
}

void state_write_ring(const struct overview *overview, struct buffer *text) {
    struct json json = {.output = text};
    const struct ring *ring = overview->ring;
    json_begin(&json, JSON_NO_NAME, '{');
    json_number(&json, VIEW("ring"), ring_version(ring));
    json_begin(&json, VIEW("members"), '[');
    for (size_t index = 0; index < ring_member_count(ring); index++) {
        write_id(&json, JSON_NO_NAME, ring_member(ring, (struct member_index){(uint16_t)index})->id);
    }
    json_end(&json, ']');
    json_begin(&json, VIEW("owners"), '[');
    for (uint32_t index = 0; index < ring_partition_count(ring); index++) {
        const struct member_index *owners = ring_preference(ring, (struct partition){(uint16_t)index});
        json_begin(&json, JSON_NO_NAME, '[');
        for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
            json_number(&json, JSON_NO_NAME, owners[place].value);
        }
        json_end(&json, ']');
    }
    json_end(&json, ']');
    json_end(&json, '}');
}
