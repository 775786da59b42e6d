#include "front/usage/usage.h"

#include "base/codec.h"
#include "base/hashing/hash.h"
#include "base/numbers.h"

enum {
    PERIOD_MS = 1000,
    CHEAP_GAP_MIN = 128,
    FORGOTTEN_AFTER_PERIODS = 64,
    WEIGHT_MIN = USAGE_REQUEST / 4, /* a quarter of an access, or 16 microseconds of work */
};

void usage_init(struct usage *usage, uint64_t seed) {
    *usage = (struct usage){0};
    sampler_init(&usage->cheap_commands, CHEAP_GAP_MIN, seed + 1);
    sampler_init(&usage->commands, 1, seed);
    sampler_init(&usage->items, 1, ~seed);
}

void usage_release(struct usage *usage) {
    for (size_t kind = 0; kind < USAGE_KINDS; kind++) {
        top_counts_release(&usage->top[kind]);
    }
    buffer_release(&usage->name);
}

/* ---- time ---- */

static uint64_t ms_since_decay(const struct usage *usage, struct instant now) {
    return usage->decayed_at.ns == 0 ? 0 : (now.ns - min_u64(usage->decayed_at.ns, now.ns)) / NS_PER_MS;
}

bool usage_decay_is_due(const struct usage *usage, struct instant now) {
    return usage->decayed_at.ns == 0 || ms_since_decay(usage, now) >= PERIOD_MS;
}

void usage_decay(struct usage *usage, struct instant now) {
    const uint64_t periods = ms_since_decay(usage, now) / PERIOD_MS;
    usage->decayed_at = usage->decayed_at.ns == 0 ? now : instant_after_ms(usage->decayed_at, periods * PERIOD_MS);
    for (uint64_t i = 0; i < min_u64(periods, FORGOTTEN_AFTER_PERIODS); i++) {
        for (size_t kind = 0; kind < USAGE_KINDS; kind++) {
            top_counts_decay(&usage->top[kind], WEIGHT_MIN);
        }
        sampler_end_period(&usage->cheap_commands);
        sampler_end_period(&usage->commands);
        sampler_end_period(&usage->items);
    }
}

/* ---- counting ---- */

/* Returns the entry if it needs a name, and otherwise NULL. */
static struct top_count *charge(struct top_counts *counts, uint64_t id, uint64_t work_ns, uint64_t requests) {
    struct top_count *count = top_counts_add(counts, id, max_u64(work_ns, 1), requests * USAGE_REQUEST);
    return count->name == NULL ? count : NULL;
}

static struct view host_of(struct view address) {
    size_t size = address.size;
    while (size > 0 && address.data[size - 1] != ':') {
        size--;
    }
    return size > 0 ? view_truncated(address, size - 1) : address;
}

static struct view name_client(struct buffer *name, struct view address, const struct usage_client *client) {
    buffer_set(name, address);
    buffer_append_string(name, " user=");
    buffer_append_view(name, client->user);
    buffer_append_string(name, client->name.size > 0 ? " name=" : "");
    buffer_append_view(name, client->name);
    buffer_append_string(name, client->uses_http ? " api=dynamodb" : "");
    return buffer_view(name);
}

void usage_charge_client(struct usage *usage, const struct usage_client *client, uint64_t work_ns, uint64_t requests) {
    const struct view host = host_of(client->address);
    const uint64_t user_id = hash64(client->user, 0);
    const uint64_t client_id = hash64(host, client->uses_http ? user_id : hash64(client->name, user_id));
    struct top_count *count = charge(&usage->top[USAGE_USERS], user_id, work_ns, requests);
    if (count != NULL) {
        top_count_set_name(count, client->user, 0);
    }
    count = charge(&usage->top[USAGE_CLIENTS], client_id, work_ns, requests);
    if (count != NULL) {
        top_count_set_name(count, name_client(&usage->name, host, client), 0);
    }
    count = charge(&usage->top[USAGE_CONNECTIONS], hash64(client->address, client_id), work_ns, requests);
    if (count != NULL) {
        top_count_set_name(count, name_client(&usage->name, client->address, client), client_id);
    }
}

void usage_charge_table(struct usage *usage, struct view table, uint64_t work_ns) {
    struct top_count *count = charge(&usage->top[USAGE_TABLES], hash64(table, 0), work_ns, 1);
    if (count != NULL) {
        top_count_set_name(count, table, 0);
    }
}

void usage_count_key(struct usage *usage, int database, struct view key, uint64_t accesses) {
    /* With small seeds, short keys of different databases could have equal hashes. */
    const uint64_t id = hash64(key, 0) + (uint64_t)database;
    struct top_count *count = charge(&usage->top[USAGE_KEYS], id, accesses * USAGE_REQUEST, accesses);
    if (count != NULL) {
        buffer_set(&usage->name, view_truncated(key, USAGE_KEY_BYTES_MAX));
        buffer_append_string(&usage->name, key.size > USAGE_KEY_BYTES_MAX ? "..." : "");
        top_count_set_name(count, buffer_view(&usage->name), (uint64_t)database);
    }
}

/* ---- reports ---- */

void usage_write_report(const struct usage *usage, struct instant now, struct buffer *report) {
    /* Under a steady load, the earlier periods add up to a geometric series. */
    const uint64_t span_ms = (uint64_t)(TOP_DECAY_DIVISOR - 1) * PERIOD_MS + ms_since_decay(usage, now);
    struct buffer entries = {0};
    for (size_t kind = 0; kind < USAGE_KINDS; kind++) {
        for (const struct top_count *count = NULL; (count = top_counts_next(&usage->top[kind], count)) != NULL;) {
            write_u64(&entries, count->id);
            write_u64(&entries, kind == USAGE_KEYS ? 0 : count->amount * 1000 / span_ms);
            write_u64(&entries, count->events * 1000 / span_ms);
            write_u64(&entries, count->tag);
            write_sized(&entries, view_of(count->name, count->name_size));
        }
        write_sized(report, buffer_view(&entries));
        buffer_clear(&entries);
    }
    buffer_release(&entries);
}

struct view usage_report_entries(struct view report, enum usage_kind kind) {
    struct reader reader = reader_of(report);
    for (size_t earlier = 0; earlier < kind; earlier++) {
        (void)read_sized(&reader);
    }
    return read_sized(&reader);
}

bool usage_take_entry(struct view *entries, struct usage_entry *ret_entry) {
    struct reader reader = reader_of(*entries);
    if (entries->size == 0) {
        return false;
    }
    ret_entry->id = read_u64(&reader);
    ret_entry->work_ns = read_u64(&reader);
    ret_entry->requests = read_u64(&reader);
    ret_entry->owner = read_u64(&reader);
    ret_entry->name = read_sized(&reader);
    ENSURE(!reader.failed);
    *entries = view_from(*entries, reader.position);
    return true;
}
