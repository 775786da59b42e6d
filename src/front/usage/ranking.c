#include "front/usage/ranking.h"

#include "base/numbers.h"
#include "base/sort.h"
#include "wire/operations/thread_question.h"

enum { HEAVY_CLIENT_NS_PER_S = 50 * 1000 * 1000 };

static int descending(uint64_t a, uint64_t b) {
    return (a < b) - (a > b);
}

static int compare_ids(const void *a, const void *b) {
    return descending(((const struct usage_entry *)a)->id, ((const struct usage_entry *)b)->id);
}

static int compare_weights(const void *first, const void *second) {
    const struct usage_entry *a = first;
    const struct usage_entry *b = second;
    return a->work_ns != b->work_ns ? descending(a->work_ns, b->work_ns) : descending(a->requests, b->requests);
}

static struct ranking collect(struct view reports, enum usage_kind kind, struct arena *arena) {
    struct ranking all = {0};
    struct reader reader = reader_of(reports);
    for (struct view report; threads_read(&reader, &report);) {
        struct view entries = usage_report_entries(report, kind);
        for (struct usage_entry entry; usage_take_entry(&entries, &entry);) {
            all.entries = arena_grow(arena, all.entries, all.count, sizeof(entry));
            all.entries[all.count++] = entry;
        }
    }
    return all;
}

struct ranking ranking_of(struct view reports, enum usage_kind kind, struct arena *arena) {
    const struct ranking all = collect(reports, kind, arena);
    if (all.count == 0) {
        return all;
    }
    struct usage_entry *entries = sort_stable(all.entries, all.count, sizeof(*entries), compare_ids, arena);
    size_t last = 0;
    for (size_t i = 1; i < all.count; i++) {
        if (entries[i].id == entries[last].id) {
            entries[last].work_ns += entries[i].work_ns;
            entries[last].requests += entries[i].requests;
        } else {
            entries[++last] = entries[i];
        }
    }
    return (struct ranking){sort_stable(entries, last + 1, sizeof(*entries), compare_weights, arena), last + 1};
}

/* The heaviest connection of all may be a victim, if the cause is a pool of many lighter ones. */
struct view ranking_heaviest_client(struct view reports, struct arena *arena) {
    const struct ranking clients = ranking_of(reports, USAGE_CLIENTS, arena);
    if (clients.count == 0 || clients.entries[0].work_ns < HEAVY_CLIENT_NS_PER_S) {
        return VIEW("");
    }
    const struct usage_entry *client = &clients.entries[0];
    const struct ranking connections = collect(reports, USAGE_CONNECTIONS, arena);
    for (size_t i = 0; i < connections.count; i++) {
        const struct usage_entry *connection = &connections.entries[i];
        if (connection->owner == client->id && connection->work_ns > client->work_ns / 4 * 3) {
            return usage_entry_text(connection, arena);
        }
    }
    return usage_entry_text(client, arena);
}

struct view usage_kind_name(enum usage_kind kind) {
    static const char *const names[USAGE_KINDS] = {"users", "clients", "connections", "tables", "keys"};
    return view_of_string(names[kind]);
}

uint64_t usage_entry_qps(const struct usage_entry *entry) {
    return max_u64((entry->requests + USAGE_REQUEST / 2) / USAGE_REQUEST, 1);
}

struct view usage_entry_text(const struct usage_entry *entry, struct arena *arena) {
    static const char digits[] = "0123456789abcdef";
    struct buffer text = {0};
    for (size_t i = 0; i < entry->name.size; i++) {
        const uint8_t byte = entry->name.data[i];
        if (byte >= ' ' && byte <= '~' && byte != '\\') {
            buffer_append_byte(&text, byte);
        } else {
            buffer_append(&text, (char[]){'\\', 'x', digits[byte / 16], digits[byte % 16]}, 4);
        }
    }
    return arena_adopt(arena, &text);
}
