#include "sim/checkers/excuses.h"

#include "base/ensure.h"
#include "ring/slot.h"
#include "sim/checkers/history.h"

#include <stdio.h>
#include <stdlib.h>

const char *excuse_name(enum excuse excuse) {
    static const char *const names[EXCUSE_KINDS] = {
        [EXCUSE_NONE] = "none",
        [EXCUSE_IN_DOUBT] = "in-doubt",
        [EXCUSE_SLOPPY_QUORUM] = "sloppy-quorum",
        [EXCUSE_STALE_REPLICA] = "stale-replica",
        [EXCUSE_FLUSH] = "flush",
        [EXCUSE_UNREAD] = "unread",
        [EXCUSE_TYPE_CONFLICT] = "type-conflict",
        [EXCUSE_LOST_DATA] = "lost-data",
        [EXCUSE_PAUSED_NODE] = "paused-node",
        [EXCUSE_KEY_BY_KEY] = "key-by-key",
        [EXCUSE_PURGE_WAITS] = "purge-waits",
        [EXCUSE_STALE_USERS] = "stale-users",
        [EXCUSE_OTHER_REGION] = "other-region",
        [EXCUSE_LAG_UNKNOWN] = "lag-unknown",
        [EXCUSE_BACKLOG_STUCK] = "backlog-stuck",
        [EXCUSE_REGION_LOST] = "region-lost",
        [EXCUSE_LATE_EXPIRY] = "late-expiry",
        [EXCUSE_PURGE_UNDER_WAY] = "purge-under-way",
        [EXCUSE_SILENT_NODE] = "silent-node",
        [EXCUSE_EXPIRY_FAILOVER] = "expiry-failover",
        [EXCUSE_MISSED_RENEWAL] = "missed-renewal",
        [EXCUSE_EVICTING_DELETE] = "evicting-delete",
        [EXCUSE_CLOCKS_JUMPED] = "clocks-jumped",
        [EXCUSE_RUN_QUEUE] = "run-queue",
        [EXCUSE_SLOW_CLOCK] = "slow-clock",
        [EXCUSE_REMOTE_LOCK] = "remote-lock",
        [EXCUSE_BACKUP_GAP] = "backup-gap",
    };
    return names[excuse];
}

/* ---- windows ---- */

static bool is_among(uint32_t kinds, enum excuse kind) {
    return (kinds >> kind & 1) != 0;
}

static struct excuse_window *latest_window(struct excuse_windows *windows, enum excuse kind) {
    struct excuse_window *window = &windows->items[windows->count - 1];
    while (window->kind != kind) {
        window--;
    }
    return window;
}

void excuse_open(struct key_record *key, enum excuse kind, struct instant from) {
    struct excuse_windows *windows = &key->windows;
    if (is_among(windows->open, kind)) {
        struct excuse_window *window = latest_window(windows, kind);
        window->from = from.ns < window->from.ns ? from : window->from;
        return;
    }
    struct excuse_window *items = realloc(windows->items, sizeof(*items) * (windows->count + 1));
    ENSURE(items != NULL);
    items[windows->count++] = (struct excuse_window){kind, from, WINDOW_STILL_OPEN, 0};
    windows->items = items;
    windows->open |= UINT32_C(1) << kind;
}

void excuse_open_between_regions(struct key_record *key, struct instant now) {
    if (key->writing_regions != 0 && __builtin_popcount(key->recent_regions) > 1) {
        excuse_open(key, EXCUSE_OTHER_REGION, now);
        latest_window(&key->windows, EXCUSE_OTHER_REGION)->sole_writer =
            __builtin_popcount(key->writing_regions) == 1 ? key->writing_regions : 0;
    }
}

void excuse_close(struct key_record *key, uint32_t kinds, struct instant now) {
    for (int kind = 0; kind < EXCUSE_KINDS; kind++) {
        if (is_among(key->windows.open & kinds, (enum excuse)kind)) {
            latest_window(&key->windows, (enum excuse)kind)->to = now;
        }
    }
    key->windows.open &= ~kinds;
}

static const struct excuse_window *find_window(const struct key_record *key, uint32_t kinds, struct instant from,
                                               struct instant to, uint32_t regions) {
    for (size_t index = 0; index < key->windows.count; index++) {
        const struct excuse_window *window = &key->windows.items[index];
        if (is_among(kinds, window->kind) && window->from.ns <= to.ns && window->to.ns >= from.ns &&
            (regions == 0 || regions != window->sole_writer)) {
            return window;
        }
    }
    return NULL;
}

enum excuse excuse_between(const struct key_record *key, uint32_t kinds, struct instant from, struct instant to) {
    const struct excuse_window *window = find_window(key, kinds, from, to, 0);
    return window == NULL ? EXCUSE_NONE : window->kind;
}

enum excuse excuse_on_key(const struct key_record *key, const struct op_record *operation, uint32_t kinds) {
    const struct excuse_window *window =
        find_window(key, kinds, operation->start, operation_end(operation), operation->regions);
    return window == NULL ? EXCUSE_NONE : window->kind;
}

enum excuse excuse_during(const struct history *history, const struct op_record *operation, uint32_t kinds) {
    enum excuse excuse = EXCUSE_NONE;
    for (uint32_t at = 0; excuse == EXCUSE_NONE && at < operation->key_count; at++) {
        excuse = excuse_on_key(&history->keys[operation->keys[at]], operation, kinds);
    }
    return excuse;
}

struct instant excuse_lands_by(const struct key_record *key, const struct op_record *operation) {
    if (operation->outcome != OP_IN_DOUBT && !operation->is_repeated) {
        return operation_end(operation);
    }
    const struct excuse_window *window =
        find_window(key, operation_is_flush(operation->name) ? EXCUSE_BIT(FLUSH) : EXCUSE_BIT(IN_DOUBT), operation->end,
                    operation->end, 0);
    return window == NULL ? operation->end : window->to;
}

/* A commit within one slot has no redo record. It is torn if the one node that had all of it loses a part. */
enum excuse excuse_for_half_done(const struct history *history, const struct op_record *operation) {
    const struct slot slot = slot_of_key(view_of_string(history->keys[operation->key].name));
    bool is_one_batch = true;
    enum excuse loss = EXCUSE_NONE;
    for (uint32_t at = 0; at < operation->key_count; at++) {
        const struct key_record *key = &history->keys[operation->keys[at]];
        is_one_batch = is_one_batch && slot_of_key(view_of_string(key->name)).value == slot.value;
        if (loss == EXCUSE_NONE) {
            loss = excuse_between(key, EXCUSE_BIT(LOST_DATA), operation->start, excuse_lands_by(key, operation));
        }
    }
    if (operation->outcome != OP_IN_DOUBT) {
        return EXCUSE_NONE;
    }
    if (operation->is_in_lost_region) {
        return EXCUSE_REGION_LOST;
    }
    return is_one_batch ? loss : EXCUSE_NONE;
}

/* ---- counts ---- */

bool excuse_grant(struct history *history, enum excuse excuse, struct op_record *operation) {
    if (excuse == EXCUSE_NONE) {
        return false;
    }
    history->granted[excuse]++;
    if (operation != NULL) {
        operation->is_excused = true;
    }
    return true;
}

struct excuse_counts excuse_counts_of(const struct history *history) {
    struct excuse_counts counts = {0};
    memcpy(counts.granted, history->granted, sizeof(counts.granted));
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *operation = &history->operations[index];
        counts.excused_operations += operation->is_excused ? 1 : 0;
        bool is_exposed = operation->outcome != OP_PENDING && excuse_during(history, operation, ~0u) != EXCUSE_NONE;
        counts.exposed_operations += is_exposed ? 1 : 0;
    }
    return counts;
}

void excuse_counts_add(struct excuse_counts *sum, const struct excuse_counts *counts) {
    for (int kind = 0; kind < EXCUSE_KINDS; kind++) {
        sum->granted[kind] += counts->granted[kind];
    }
    sum->excused_operations += counts->excused_operations;
    sum->exposed_operations += counts->exposed_operations;
}

void excuse_counts_print(const struct excuse_counts *counts, uint64_t operations) {
    double percent = operations == 0 ? 0 : 100.0 / (double)operations;
    const char *separator = "";
    printf("excuses granted:");
    for (int kind = EXCUSE_NONE + 1; kind < EXCUSE_KINDS; kind++) {
        if (counts->granted[kind] > 0) {
            printf("%s %s %llu", separator, excuse_name((enum excuse)kind), (unsigned long long)counts->granted[kind]);
            separator = ",";
        }
    }
    printf("%s\n", separator[0] == 0 ? " none" : "");
    printf("%llu operations excused (%.3f %%); %.1f %% ran while an excuse was available for one of their keys\n",
           (unsigned long long)counts->excused_operations, (double)counts->excused_operations * percent,
           (double)counts->exposed_operations * percent);
}
