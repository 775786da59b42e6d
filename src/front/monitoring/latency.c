#include "front/monitoring/latency.h"

#include "base/text/units.h"
#include "front/call.h"

struct slow_entry {
    struct list_node link;
    struct blob text; /* as it is told */
};

enum { ENTRIES_PER_SLAB = 32 };

void latency_init(struct front *front) {
    struct latency *latency = &front->latency;
    latency->slow_us = front->options.slow_us;
    latency->slow_most = front->options.slow_most;
    latency->threshold_ms = front->options.latency_threshold_ms;
    latency->script_ms = front->options.script_time_limit_ms;
    latency->tracked_keys = front->options.tracked_keys_max;
    latency->bootstrap_rate = (int64_t)front->options.bootstrap_bytes_per_s;
    list_init(&latency->slow);
    pool_init(&latency->slow_pool, sizeof(struct slow_entry), ENTRIES_PER_SLAB);
    map_init(&latency->times, 64);
    pool_init(&latency->times_pool, sizeof(struct command_times), ENTRIES_PER_SLAB);
}

/* ---- the slow log ---- */

static void drop_oldest(struct front *front) {
    struct latency *latency = &front->latency;
    struct slow_entry *entry = CONTAINER_OF(list_take_first(&latency->slow), struct slow_entry, link);
    blob_give(&front->blobs, &entry->text);
    pool_give(&latency->slow_pool, entry);
    latency->slow_count--;
}

static void drop_what_is_too_much(struct front *front) {
    while (front->latency.slow_count > front->latency.slow_most) {
        drop_oldest(front);
    }
}

void latency_forget_slow(struct front *front) {
    while (front->latency.slow_count > 0) {
        drop_oldest(front);
    }
}

void latency_release(struct front *front) {
    struct latency *latency = &front->latency;
    latency_forget_slow(front);
    buffer_release(&latency->text);
    pool_release(&latency->slow_pool);
    map_release(&latency->times);
    pool_release(&latency->times_pool);
}

static size_t kept_bytes(size_t argument_bytes) {
    return argument_bytes < SLOW_ARGUMENT_BYTES_MAX ? argument_bytes : SLOW_ARGUMENT_BYTES_MAX;
}

/* Encodes a command for latency_read_typed(), shortened as Redis shortens it. */
static struct blob keep_typed(struct front *front, const struct view *words, size_t total) {
    uint8_t typed[VARINT_BYTES_MOST + SLOW_ARGUMENTS_MAX * (VARINT_BYTES_MOST + SLOW_ARGUMENT_BYTES_MAX)];
    size_t count = total <= SLOW_ARGUMENTS_MAX ? total : SLOW_ARGUMENTS_MAX - 1;
    uint8_t *to = varint_store(typed, total);
    for (size_t i = 0; i < count; i++) {
        struct view argument = words[i];
        size_t kept = kept_bytes(argument.size);
        to = varint_store(to, argument.size);
        if (kept > 0) {
            memcpy(to, argument.data, kept);
            to += kept;
        }
    }
    return blob_copy(&front->blobs, view_of(typed, (size_t)(to - typed)));
}

size_t latency_typed_count(struct reader *typed) {
    return (size_t)read_varint(typed);
}

bool latency_read_typed(struct reader *typed, size_t *ret_bytes, struct view *ret_start) {
    if (reader_left(typed) == 0) {
        return false;
    }
    *ret_bytes = (size_t)read_varint(typed);
    *ret_start = read_bytes(typed, kept_bytes(*ret_bytes));
    return !typed->failed;
}

static struct slow_client client_of(const struct session *session) {
    return (struct slow_client){.address = blob_view(&session->address), .name = blob_view(&session->name)};
}

static void add_slow(struct front *front, struct slow_client client, struct wall_time wall, uint64_t took_us,
                     struct view typed, struct view phases) {
    struct latency *latency = &front->latency;
    struct buffer *text = &latency->text;
    buffer_clear(text);
    write_u64(text, latency->slow_next++ * front->options.shard_count + front->options.shard_index);
    write_u64(text, wall.ms / 1000);
    write_u64(text, took_us);
    write_sized(text, typed);
    write_sized(text, client.address);
    write_sized(text, client.name);
    write_sized(text, phases);
    struct slow_entry *entry = pool_take(&latency->slow_pool);
    entry->text = blob_copy(&front->blobs, buffer_view(text));
    list_push_back(&latency->slow, &entry->link);
    latency->slow_count++;
    drop_what_is_too_much(front);
}

void latency_tell_slow(const struct front *front, struct buffer *text) {
    const struct list *slow = &front->latency.slow;
    LIST_FOR_EACH (struct slow_entry, entry, link, slow) {
        write_sized(text, blob_view(&entry->text));
    }
}

/* ---- settings ---- */

const struct latency_bounds latency_settings[LATENCY_SETTINGS] = {
    [LATENCY_SLOW_US] = {"slowlog-log-slower-than", -1, INT64_MAX, .unit_us = UNIT_US},
    [LATENCY_SLOW_MOST] = {"slowlog-max-len", 0, SLOW_MOST, .other_name = NULL},
    [LATENCY_THRESHOLD_MS] = {"latency-monitor-threshold", 0, INT32_MAX, .unit_us = UNIT_MS},
    [LATENCY_SCRIPT_MS] = {"busy-reply-threshold", 0, INT32_MAX, "lua-time-limit", .unit_us = UNIT_MS},
    [LATENCY_TRACKED_KEYS] = {"tracking-table-max-keys", 0, INT32_MAX, .other_name = NULL},
    [LATENCY_BOOTSTRAP_RATE] = {"bootstrap-rate-limit", 0, INT64_MAX, .is_size = true},
};

int64_t latency_get(const struct front *front, enum latency_setting setting) {
    const struct latency *latency = &front->latency;
    return setting == LATENCY_SLOW_US          ? latency->slow_us
           : setting == LATENCY_SLOW_MOST      ? latency->slow_most
           : setting == LATENCY_SCRIPT_MS      ? latency->script_ms
           : setting == LATENCY_TRACKED_KEYS   ? latency->tracked_keys
           : setting == LATENCY_BOOTSTRAP_RATE ? latency->bootstrap_rate
                                               : latency->threshold_ms;
}

void latency_set(struct front *front, enum latency_setting setting, int64_t number) {
    struct latency *latency = &front->latency;
    if (setting == LATENCY_SLOW_US) {
        latency->slow_us = number;
    } else if (setting == LATENCY_SLOW_MOST) {
        latency->slow_most = (uint32_t)number;
        drop_what_is_too_much(front);
    } else if (setting == LATENCY_THRESHOLD_MS) {
        latency->threshold_ms = (uint32_t)number;
    } else if (setting == LATENCY_SCRIPT_MS) {
        latency->script_ms = (uint32_t)number;
    } else if (setting == LATENCY_TRACKED_KEYS) {
        latency->tracked_keys = (uint32_t)number;
    } else if (setting == LATENCY_BOOTSTRAP_RATE) {
        latency->bootstrap_rate = number;
    }
    front_share_time_limits(front);
}

void front_share_time_limits(const struct front *front) {
    const struct latency *latency = &front->latency;
    if (front->port.core != NULL) {
        core_set_time_limits(front->port.core, latency->slow_us < 0 ? UINT64_MAX : (uint64_t)latency->slow_us,
                             latency->script_ms);
        core_set_bootstrap_rate(front->port.core, (uint64_t)latency->bootstrap_rate);
    }
}

/* ---- histograms ---- */

static struct command_times *find_times(struct latency *latency, const struct command *command) {
    uint64_t hash = (uint64_t)(uintptr_t)command * UINT64_C(0x9e3779b97f4a7c15);
    MAP_FOR_EACH_MATCH (struct command_times, times, node, &latency->times, hash) {
        if (times->command == command) {
            return times;
        }
    }
    struct command_times *times = pool_take(&latency->times_pool);
    times->command = command;
    map_insert(&latency->times, &times->node, hash);
    return times;
}

static struct command_times *times_of(struct latency *latency, const struct command *command) {
    if (latency->last == NULL || latency->last->command != command) {
        latency->last = find_times(latency, command);
    }
    return latency->last;
}

void latency_forget_times(struct front *front) {
    struct latency *latency = &front->latency;
    struct map_cursor cursor = {0};
    struct map_node *node;
    while ((node = map_each(&latency->times, &cursor)) != NULL) {
        struct command_times *times = CONTAINER_OF(node, struct command_times, node);
        times->calls = 0;
        times->total_us = 0;
        times->rejected = 0;
        times->failed = 0;
        memset(times->buckets, 0, sizeof(times->buckets));
    }
}

uint32_t latency_bucket(uint64_t us) {
    uint32_t bucket = us <= 1 ? 0 : (uint32_t)(64 - __builtin_clzll(us - 1));
    return bucket < LATENCY_BUCKETS ? bucket : LATENCY_BUCKETS - 1;
}

void latency_tell_times(const struct front *front, struct buffer *text) {
    struct map_cursor cursor = {0};
    struct map_node *node;
    while ((node = map_each(&front->latency.times, &cursor)) != NULL) {
        const struct command_times *times = CONTAINER_OF(node, struct command_times, node);
        char name[COMMAND_NAME_BYTES];
        if (times->calls + times->rejected == 0) {
            continue;
        }
        write_sized(text, view_of(name, command_full_name(times->command, name)));
        write_u64(text, times->calls);
        write_u64(text, times->total_us);
        write_u64(text, times->rejected);
        write_u64(text, times->failed);
        for (uint32_t bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
            write_u64(text, times->buckets[bucket]);
        }
    }
}

/* ---- errors ---- */

static struct error_count *count_of(struct latency *latency, struct view name) {
    for (uint32_t i = 0; i < latency->error_names; i++) {
        if (view_equal(view_of_string(latency->errors[i].name), name)) {
            return &latency->errors[i];
        }
    }
    if (latency->error_names + 1 == ERROR_NAMES_MOST && !view_equal(name, VIEW("OTHER"))) {
        return count_of(latency, VIEW("OTHER"));
    }
    struct error_count *count = &latency->errors[latency->error_names++];
    memcpy(count->name, name.data, name.size);
    count->name[name.size] = '\0';
    return count;
}

void latency_error(struct front *front, struct view text) {
    size_t size = 0;
    while (size < text.size && size < ERROR_NAME_BYTES && text.data[size] > ' ' && text.data[size] <= '~') {
        size++;
    }
    front->statistics.errors++;
    count_of(&front->latency, size == 0 ? VIEW("OTHER") : view_slice(text, 0, size))->count++;
}

void latency_tell_errors(const struct front *front, struct buffer *text) {
    for (uint32_t i = 0; i < front->latency.error_names; i++) {
        write_sized(text, view_of_string(front->latency.errors[i].name));
        write_u64(text, front->latency.errors[i].count);
    }
}

void front_drop_errors(struct front *front) {
    memset(front->latency.errors, 0, front->latency.error_names * sizeof(front->latency.errors[0]));
    front->latency.error_names = 0;
}

/* ---- events ---- */

static void add_sample(struct latency *latency, uint64_t second, uint32_t ms) {
    struct latency_sample *last = &latency->samples[(latency->sample_count + LATENCY_SAMPLES - 1) % LATENCY_SAMPLES];
    latency->longest_ms = ms > latency->longest_ms ? ms : latency->longest_ms;
    if (latency->sample_count > 0 && last->second == second) {
        last->ms = ms > last->ms ? ms : last->ms;
        return;
    }
    latency->samples[latency->sample_count % LATENCY_SAMPLES] = (struct latency_sample){second, ms};
    latency->sample_count++;
}

void latency_tell_samples(const struct front *front, struct buffer *text) {
    const struct latency *latency = &front->latency;
    uint32_t kept = latency->sample_count < LATENCY_SAMPLES ? latency->sample_count : LATENCY_SAMPLES;
    write_u32(text, latency->longest_ms);
    for (uint32_t back = kept; back > 0; back--) {
        const struct latency_sample *sample = &latency->samples[(latency->sample_count - back) % LATENCY_SAMPLES];
        write_u64(text, sample->second);
        write_u32(text, sample->ms);
    }
}

void latency_forget_samples(struct front *front) {
    front->latency.sample_count = 0;
    front->latency.longest_ms = 0;
}

/* ---- counts of commands that ran elsewhere ---- */

static void take_times(struct latency *to, const struct command_times *from) {
    struct command_times *times = times_of(to, from->command);
    times->calls += from->calls;
    times->total_us += from->total_us;
    times->rejected += from->rejected;
    times->failed += from->failed;
    for (uint32_t bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
        times->buckets[bucket] += from->buckets[bucket];
    }
}

void front_take_counts(struct front *front, struct front *from, bool counts) {
    struct front_statistics *to = &front->statistics;
    struct map_cursor cursor = {0};
    struct map_node *node;
    while (counts && (node = map_each(&from->latency.times, &cursor)) != NULL) {
        const struct command_times *times = CONTAINER_OF(node, struct command_times, node);
        if (times->calls + times->rejected > 0) {
            take_times(&front->latency, times);
        }
    }
    to->commands += counts ? from->statistics.commands : 0;
    to->denied_commands += counts ? from->statistics.denied_commands : 0;
    to->denied_keys += counts ? from->statistics.denied_keys : 0;
    to->denied_channels += counts ? from->statistics.denied_channels : 0;
    to->keyspace_hits += counts ? from->statistics.keyspace_hits : 0;
    to->keyspace_misses += counts ? from->statistics.keyspace_misses : 0;
    from->statistics = (struct front_statistics){0};
    latency_forget_times(from);
}

void front_take_errors(struct front *front, struct front *from) {
    for (uint32_t i = 0; i < from->latency.error_names; i++) {
        const struct error_count *error = &from->latency.errors[i];
        count_of(&front->latency, view_of_string(error->name))->count += error->count;
        front->statistics.errors += error->count;
    }
    front_drop_errors(from);
}

/* ---- measuring ---- */

static void count(struct front *front, const struct command *command, uint64_t took_us, bool has_failed) {
    struct command_times *times = times_of(&front->latency, command);
    times->calls++;
    times->total_us += took_us;
    times->failed += has_failed ? 1 : 0;
    times->buckets[latency_bucket(took_us)]++;
}

static bool is_slow(const struct latency *latency, uint64_t took_us) {
    return latency->slow_us >= 0 && took_us >= (uint64_t)latency->slow_us && latency->slow_most > 0;
}

void latency_log_if_slow(struct front *front, struct slow_client client, struct wall_time wall, uint64_t took_us,
                         const struct view *words, size_t count) {
    if (is_slow(&front->latency, took_us)) {
        struct blob typed = keep_typed(front, words, count);
        add_slow(front, client, wall, took_us, blob_view(&typed), (struct view){0});
        blob_give(&front->blobs, &typed);
    }
}

void latency_begin(struct front *front, const struct view *arguments, size_t count) {
    struct latency *latency = &front->latency;
    latency->typed = arguments;
    latency->typed_count = count;
    latency->has_begun = false;
    latency->begun = NULL;
    latency->errors_before = front->statistics.errors;
}

void latency_end(const struct call *call, bool did_run) {
    struct front *front = call->front;
    struct latency *latency = &front->latency;
    bool has_failed = front->statistics.errors != latency->errors_before;
    if (latency->begun != NULL && latency->slow_us >= 0 && latency->begun->typed.data == NULL) {
        latency->begun->typed = keep_typed(front, latency->typed, latency->typed_count);
    }
    latency->begun = NULL;
    if (call->command == NULL || latency->has_begun || call->session->is_uncounted) {
        return;
    }
    if (!did_run) {
        times_of(latency, call->command)->rejected += has_failed ? 1 : 0;
        return;
    }
    count(front, call->command, 0, has_failed);
    if (latency->slow_us == 0 && (call->command->flags & COMMAND_SKIP_SLOWLOG) == 0) {
        latency_log_if_slow(front, client_of(call->session), call->turn->wall, 0, latency->typed, latency->typed_count);
    }
}

void latency_count(struct front *front, const struct command *command, bool has_failed) {
    front->statistics.commands++;
    count(front, command, 0, has_failed);
}

void latency_measure(struct answer *answer, bool has_failed) {
    struct front *front = answer->front;
    struct pending *pending = answer->pending;
    struct latency *latency = &front->latency;
    if (pending->command == NULL || (pending->session != NULL && pending->session->is_uncounted)) {
        return;
    }
    uint64_t took_us = (front->now.ns - pending->begun.ns) / NS_PER_US;
    count(front, pending->command, took_us, has_failed);
    if (is_slow(latency, took_us) && (pending->command->flags & COMMAND_SKIP_SLOWLOG) == 0) {
        if (latency->begun == pending) {
            pending->typed = keep_typed(front, latency->typed, latency->typed_count);
        }
        bool is_done = answer->result != NULL &&
                       (answer->result->outcome == OUTCOME_DONE || answer->result->outcome == OUTCOME_UNCHANGED);
        add_slow(front, client_of(pending->session), answer->wall, took_us, blob_view(&pending->typed),
                 is_done ? answer->result->detail : (struct view){0});
    }
    if (latency->threshold_ms > 0 && took_us / 1000 >= latency->threshold_ms) {
        add_sample(latency, answer->wall.ms / 1000, (uint32_t)(took_us / 1000));
    }
}

bool latency_read_slow(struct view text, struct slow *ret) {
    struct reader reader = reader_of(text);
    ret->id = read_u64(&reader);
    ret->second = read_u64(&reader);
    ret->us = read_u64(&reader);
    ret->typed = read_sized(&reader);
    ret->address = read_sized(&reader);
    ret->client = read_sized(&reader);
    ret->phases = read_sized(&reader);
    return reader_finished(&reader);
}
