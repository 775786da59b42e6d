#include "server/monitor/metrics.h"

#include "http/exposition.h"
#include "links/detector.h"
#include "server/information.h"
#include "server/system/memory.h"
#include "server/monitor/families.h"
#include "server/monitor/load.h"
#include "server/monitor/replicas.h"
#include "tables/replica_set.h"
#include "tables/sweep.h"
#include "wire/health/troubles.h"

#include <sys/resource.h>

enum {
    /* Buckets of latency that are told: from 16 us, below which times are that of a turn, to 17 s. */
    BUCKET_FIRST = 4,
    BUCKET_LAST = 24,
    MICROSECONDS = 6,
};

static void family(struct buffer *text, const char *name, enum exposition_kind kind, const char *help) {
    exposition_family(text, view_of_string(name), kind, view_of_string(help));
}

static void sample(struct buffer *text, const char *name, const char *label, struct view value, uint64_t number) {
    exposition_sample(text, &(struct exposition_sample){.name = view_of_string(name),
                                                        .labels = {{view_of_string(label), value}},
                                                        .value = number});
}

static void single(struct buffer *text, const char *name, enum exposition_kind kind, const char *help, uint64_t value,
                   uint32_t decimals) {
    family(text, name, kind, help);
    exposition_sample(text,
                      &(struct exposition_sample){.name = view_of_string(name), .value = value, .decimals = decimals});
}

static void take_figure(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    struct family found;
    if (family_of_figure(name, kind, &found)) {
        single(self, found.name, found.is_count ? EXPOSITION_COUNTER : EXPOSITION_GAUGE, found.help, value,
               found.decimals);
    }
}

/* ---- the process, by the names that all exporters have ---- */

static void write_process(const struct node *node, struct buffer *text) {
    struct rusage usage = {0};
    (void)getrusage(RUSAGE_SELF, &usage);
    uint64_t cpu_us = (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000 +
                      (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
    single(text, "process_cpu_seconds_total", EXPOSITION_COUNTER, "CPU time used by all threads", cpu_us, MICROSECONDS);
    single(text, "process_resident_memory_bytes", EXPOSITION_GAUGE, "Resident memory of the process",
           memory_resident_bytes(), 0);
    single(text, "process_start_time_seconds", EXPOSITION_GAUGE, "Start time of the process, in seconds since 1970",
           (uint64_t)node->started_at, 0);
    family(text, "gramme_build_info", EXPOSITION_GAUGE, "Always 1; the label gives the version");
    sample(text, "gramme_build_info", "version", VIEW(GRAMME_VERSION), 1);
}

/* ---- commands and errors ---- */

/* `series` has the name, and at most three labels. */
static void write_duration(struct buffer *text, struct exposition_sample series, const struct figures_command *times) {
    struct exposition_label *bound = &series.labels[3];
    struct buffer seconds = {0};
    series.suffix = VIEW("_bucket");
    for (uint32_t bucket = 0; bucket <= BUCKET_LAST; bucket++) {
        series.value += times->buckets[bucket];
        if (bucket >= BUCKET_FIRST) {
            buffer_clear(&seconds);
            exposition_number(&seconds, UINT64_C(1) << bucket, MICROSECONDS);
            *bound = (struct exposition_label){VIEW("le"), buffer_view(&seconds)};
            exposition_sample(text, &series);
        }
    }
    buffer_release(&seconds);
    bound->value = VIEW("+Inf");
    series.value = times->calls;
    exposition_sample(text, &series);

    bound->name = VIEW("");
    struct exposition_sample sum = series;
    sum.suffix = VIEW("_sum");
    sum.value = times->total_us;
    sum.decimals = MICROSECONDS;
    exposition_sample(text, &sum);
    series.suffix = VIEW("_count");
    exposition_sample(text, &series);
}

static void write_commands(struct buffer *text, const struct figures *figures) {
    family(text, "gramme_command_duration_seconds", EXPOSITION_HISTOGRAM,
           "Command latency, from the last byte of the command to the first byte of its reply");
    for (uint32_t i = 0; i < figures->command_count; i++) {
        const struct exposition_sample series = {.name = VIEW("gramme_command_duration_seconds"),
                                                 .labels = {{VIEW("command"), figures->commands[i].name}}};
        write_duration(text, series, &figures->commands[i]);
    }
    family(text, "gramme_command_failures_total", EXPOSITION_COUNTER, "Commands that were answered with an error");
    for (uint32_t i = 0; i < figures->command_count; i++) {
        const struct figures_command *command = &figures->commands[i];
        sample(text, "gramme_command_failures_total", "command", command->name, command->failed);
    }
    family(text, "gramme_command_rejections_total", EXPOSITION_COUNTER, "Commands that were rejected before they ran");
    for (uint32_t i = 0; i < figures->command_count; i++) {
        const struct figures_command *command = &figures->commands[i];
        sample(text, "gramme_command_rejections_total", "command", command->name, command->rejected);
    }
    family(text, "gramme_errors_total", EXPOSITION_COUNTER, "Error replies, by error code");
    for (uint32_t i = 0; i < figures->error_count; i++) {
        sample(text, "gramme_errors_total", "error", figures->errors[i].name, figures->errors[i].count);
    }
}

static struct exposition_sample table_sample(const char *name, const struct table_series *series) {
    return (struct exposition_sample){
        .name = view_of_string(name),
        .labels = {{VIEW("table"), series->table}, {VIEW("operation"), view_of_string(series->operation)}}};
}

static void write_tables(struct buffer *text, const struct table_metrics *tables) {
    static const char duration[] = "gramme_dynamodb_request_duration_seconds";
    static const char work[] = "gramme_dynamodb_work_seconds_total";
    static const char errors[] = "gramme_dynamodb_request_errors_total";
    static const char *const kinds[CALL_ENDS] = {[CALL_CONDITION_FAILED] = "condition",
                                                 [CALL_CLIENT_ERROR] = "client",
                                                 [CALL_THROTTLED] = "throttled",
                                                 [CALL_SERVER_ERROR] = "server"};
    family(text, duration, EXPOSITION_HISTOGRAM,
           "Latency of DynamoDB requests; a request counts for each of its tables");
    for (const struct table_series *series = NULL; (series = table_metrics_next(tables, series)) != NULL;) {
        write_duration(text, table_sample(duration, series), &series->times);
    }
    family(text, work, EXPOSITION_COUNTER, "Work of DynamoDB requests; a request's tables share its work equally");
    for (const struct table_series *series = NULL; (series = table_metrics_next(tables, series)) != NULL;) {
        struct exposition_sample used = table_sample(work, series);
        used.value = series->work_ns / NS_PER_US;
        used.decimals = MICROSECONDS;
        exposition_sample(text, &used);
    }
    family(text, errors, EXPOSITION_COUNTER, "DynamoDB requests that were answered with an error");
    for (const struct table_series *series = NULL; (series = table_metrics_next(tables, series)) != NULL;) {
        struct exposition_sample failed = table_sample(errors, series);
        for (size_t end = CALL_SUCCEEDED + 1; end < CALL_ENDS; end++) {
            failed.labels[2] = (struct exposition_label){VIEW("kind"), view_of_string(kinds[end])};
            failed.value = series->ends[end];
            exposition_sample(text, &failed);
        }
    }
}

static void write_buckets(struct buffer *text, const struct overview *overview) {
    static const char *const families[][2] = {
        {"gramme_dynamodb_bucket_items", "Items in each non-empty bucket that this node leads"},
        {"gramme_dynamodb_bucket_bytes", "Estimated size of the items in a bucket"},
        {"gramme_dynamodb_bucket_copied_percent", "Progress of a bucket's split or backfill; 100 if there is none"},
    };
    struct buffer number = {0};
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
        family(text, families[i][0], EXPOSITION_GAUGE, families[i][1]);
        for (uint32_t shard = 0; shard < overview->shard_count; shard++) {
            struct reader reports = reader_of(overview->bucket_reports[shard]);
            for (struct bucket_report report; bucket_report_read(&reports, &report); buffer_clear(&number)) {
                const uint64_t values[] = {report.items, report.bytes, report.copied_percent};
                const struct view region = region_of_name(report.table); /* the node may lead the original too */
                exposition_number(&number, report.bucket, 0);
                exposition_sample(text, &(struct exposition_sample){
                                            .name = view_of_string(families[i][0]),
                                            .labels = {{VIEW("table"), client_name(report.table)},
                                                       {VIEW("index"), report.index},
                                                       {VIEW("bucket"), buffer_view(&number)},
                                                       {region.size > 0 ? VIEW("replica") : VIEW(""), region}},
                                            .value = values[i]});
            }
        }
    }
    buffer_release(&number);
}

static void write_keys(struct buffer *text, const struct figures *figures) {
    static const struct {
        const char *name;
        const char *help;
        size_t at;
    } families[] = {
        {"gramme_keys", "Keys, by database; each key is counted at one node, so the sum over all nodes is the total",
         offsetof(struct key_counts, keys)},
        {"gramme_expiring_keys", "Keys that have a TTL, by database", offsetof(struct key_counts, expiring)},
    };
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
        family(text, families[i].name, EXPOSITION_GAUGE, families[i].help);
        for (uint64_t database = 0; database < DATABASE_COUNT; database++) {
            struct buffer number = {0};
            uint64_t keys;
            memcpy(&keys, (const char *)&figures->keys + families[i].at + database * sizeof(keys), sizeof(keys));
            exposition_number(&number, database, 0);
            if (database == 0 || figures->keys.keys[database] > 0) {
                sample(text, families[i].name, "database", buffer_view(&number), keys);
            }
            buffer_release(&number);
        }
    }
}

/* ---- members and troubles ---- */

static void write_members(struct buffer *text, const struct overview *overview) {
    static const char *const states[] = {
        [VERDICT_ALIVE] = "alive", [VERDICT_SUSPECT] = "suspect", [VERDICT_DEAD] = "dead"};
    struct view verdicts = overview->of[0].verdicts;
    struct snapshot_verdict verdict;
    family(text, "gramme_member_state", EXPOSITION_GAUGE, "1 for the member's state as this node sees it");
    while (snapshot_next_verdict(&verdicts, &verdict)) {
        for (size_t state = 0; state < sizeof(states) / sizeof(states[0]); state++) {
            exposition_sample(
                text, &(struct exposition_sample){
                          .name = VIEW("gramme_member_state"),
                          .labels = {{VIEW("member"), verdict.address}, {VIEW("state"), view_of_string(states[state])}},
                          .value = verdict.verdict == state ? 1 : 0,
                      });
        }
    }
}

static void write_troubles(const struct node *node, struct buffer *text) {
    uint64_t troubles = atomic_load_explicit(&node->troubles, memory_order_relaxed);
    family(text, "gramme_trouble", EXPOSITION_GAUGE,
           "1 if the node has this problem; 'gramme cluster check' explains it");
    for (uint32_t nth = 0; nth < TROUBLE_COUNT; nth++) {
        sample(text, "gramme_trouble", "trouble", view_of_string(finding_name(nth)), troubles >> nth & 1);
    }
}

static void write_findings(struct buffer *text, const struct overview *overview) {
    struct reader findings = reader_of(overview->of[0].findings);
    family(text, "gramme_finding", EXPOSITION_GAUGE,
           "1 for each finding that 'gramme cluster status' shows at this node");
    for (struct finding found; snapshot_next_finding(&findings, &found);) {
        struct exposition_sample finding = {
            .name = VIEW("gramme_finding"),
            .labels = {{VIEW("name"), view_of_string(finding_name(found.kind))},
                       {VIEW("severity"), view_of_string(severity_name(finding_severity(found.kind)))},
                       {VIEW("member"), found.member},
                       {VIEW("peer"), found.peer}},
            .value = 1,
        };
        exposition_sample(text, &finding);
    }
}

/* ---- regions ---- */

static void write_regions(struct buffer *text, const struct overview *overview) {
    static const struct {
        const char *name;
        const char *help;
        enum exposition_kind kind;
        uint32_t decimals;
    } families[] = {
        {"gramme_region_round_trip_seconds", "Round trip to another region; absent while it is unreachable",
         EXPOSITION_GAUGE, MICROSECONDS},
        {"gramme_region_lag_seconds", "Age of this region's oldest write that another lacks; absent while unknown",
         EXPOSITION_GAUGE, 3},
        {"gramme_region_lag_known", "0 while the lag and the backlog are unknown, as they are after a start",
         EXPOSITION_GAUGE, 0},
        {"gramme_region_backlog_bytes", "Size of this region's writes that another lacks; absent while unknown",
         EXPOSITION_GAUGE, 0},
        {"gramme_region_received_bytes_total", "Bytes that this node has received from another region",
         EXPOSITION_COUNTER, 0},
    };
    const struct view regions = overview->of[0].regions;
    for (size_t i = 0; regions.size > 0 && i < sizeof(families) / sizeof(families[0]); i++) {
        family(text, families[i].name, families[i].kind, families[i].help);
        for (struct reader reader = reader_of(regions); reader_left(&reader) > 0;) {
            struct snapshot_region region;
            read_into(&reader, &region, sizeof(region));
            const struct region_link *link = &region.link;
            const uint64_t values[] = {link->round_trip_us, link->lag_ms, link->lag_ms != REGION_FIGURE_UNKNOWN,
                                       link->backlog_bytes, region.received_bytes};
            const struct view own = view_of_string(ring_region_name(overview->ring, link->from));
            const struct view other = view_of_string(ring_region_name(overview->ring, link->to));
            bool is_incoming = families[i].kind == EXPOSITION_COUNTER;
            const struct exposition_sample figure = {
                .name = view_of_string(families[i].name),
                .labels = {{VIEW("from"), is_incoming ? other : own}, {VIEW("to"), is_incoming ? own : other}},
                .value = values[i],
                .decimals = families[i].decimals,
            };
            if (figure.value != REGION_FIGURE_UNKNOWN) {
                exposition_sample(text, &figure);
            }
        }
    }
}

void metrics_write(const struct node *node, const struct overview *overview, enum slow_detail slow_detail,
                   struct buffer *text) {
    struct figure_list list = {.self = text, .take = take_figure};
    write_process(node, text);
    single(text, "gramme_loading", EXPOSITION_GAUGE, "1 while the node is loading its data and not yet serving clients",
           overview == NULL ? 1 : 0, 0);
    if (overview == NULL) {
        return;
    }
    single(text, "gramme_silent_shards", EXPOSITION_GAUGE, "Shards that were too busy to report their metrics in time",
           overview->silent, 0);
    figures_list_clients(&overview->figures, &list);
    figures_list_stats(&overview->figures, &list);
    information_list(node, &list);
    figures_list_shards(&overview->figures, &list);
    write_commands(text, &overview->figures);
    write_tables(text, &overview->tables);
    write_buckets(text, overview);
    replicas_write_metrics(overview, text);
    load_write_metrics(overview, slow_detail, text);
    write_keys(text, &overview->figures);
    write_members(text, overview);
    write_troubles(node, text);
    write_findings(text, overview);
    write_regions(text, overview);
}
