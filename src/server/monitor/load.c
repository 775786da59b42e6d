#include "server/monitor/load.h"

#include "front/usage/ranking.h"
#include "http/exposition.h"

enum { ROWS_SHOWN = 5, USER_SERIES_MAX = 64, MICROSECONDS = 6 };

static bool may_see(enum usage_kind kind, enum slow_detail detail) {
    return kind == USAGE_TABLES || detail >= (kind == USAGE_KEYS ? SLOW_ARGUMENTS : SLOW_NAMES);
}

static void write_rows(struct json *json, enum usage_kind kind, struct ranking ranking, struct arena *arena) {
    json_begin(json, usage_kind_name(kind), '[');
    for (size_t i = 0; i < ranking.count && i < ROWS_SHOWN; i++) {
        const struct usage_entry *entry = &ranking.entries[i];
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("name"), usage_entry_text(entry, arena));
        json_number(json, VIEW("qps"), usage_entry_qps(entry));
        if (kind != USAGE_KEYS) {
            json_number(json, VIEW("work_us_per_s"), entry->work_ns / NS_PER_US);
        } else if ((int64_t)entry->owner != USAGE_ITEM_DATABASE) {
            json_number(json, VIEW("db"), entry->owner);
        }
        json_end(json, '}');
    }
    json_end(json, ']');
}

void load_write_state(const struct overview *overview, enum slow_detail detail, struct json *json) {
    struct arena arena = {0};
    json_begin(json, VIEW("load"), '{');
    for (enum usage_kind kind = USAGE_USERS; kind < USAGE_KINDS; kind++) {
        if (may_see(kind, detail)) {
            write_rows(json, kind, ranking_of(buffer_view(&overview->usage), kind, &arena), &arena);
        }
    }
    json_end(json, '}');
    arena_release(&arena);
}

static struct exposition_sample begin_gauge(struct buffer *text, const char *name, const char *help) {
    exposition_family(text, view_of_string(name), EXPOSITION_GAUGE, view_of_string(help));
    return (struct exposition_sample){.name = view_of_string(name)};
}

static void write_work(struct buffer *text, struct exposition_sample sample, uint64_t work_ns) {
    sample.value = work_ns / NS_PER_US;
    sample.decimals = MICROSECONDS;
    exposition_sample(text, &sample);
}

void load_write_metrics(const struct overview *overview, enum slow_detail detail, struct buffer *text) {
    struct arena arena = {0};
    const struct view reports = buffer_view(&overview->usage);
    const struct ranking users = ranking_of(reports, USAGE_USERS, &arena);
    struct exposition_sample sample =
        begin_gauge(text, "gramme_user_load_cores", "Recent work per second of each of the 64 heaviest users");
    for (size_t i = 0; may_see(USAGE_USERS, detail) && i < users.count && i < USER_SERIES_MAX; i++) {
        sample.labels[0] = (struct exposition_label){VIEW("user"), usage_entry_text(&users.entries[i], &arena)};
        write_work(text, sample, users.entries[i].work_ns);
    }

    const struct ranking clients = ranking_of(reports, USAGE_CLIENTS, &arena);
    sample = begin_gauge(text, "gramme_heaviest_client_load_cores",
                         "Recent work per second of the heaviest client; GRAMME.LOAD names it");
    write_work(text, sample, clients.count > 0 ? clients.entries[0].work_ns : 0);

    const struct ranking keys = ranking_of(reports, USAGE_KEYS, &arena);
    sample = begin_gauge(text, "gramme_hottest_key_qps",
                         "Recent accesses per second to the hottest key or item; HOTKEYS GET names it");
    sample.value = keys.count > 0 ? usage_entry_qps(&keys.entries[0]) : 0;
    exposition_sample(text, &sample);
    arena_release(&arena);
}
