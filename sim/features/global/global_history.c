#include "sim/features/global/global_history.h"

/* A node's clock counts whole milliseconds. */
enum { CLOCK_MARGIN_MS = 2 };
/* A write that was sent again to a new leader has waited at least this long for the old one. */
enum { FAILOVER_MS = 200 };

void global_history_release(struct global_history *history) {
    arena_release(&history->arena);
}

/* ---- the order of versions ---- */

static void add_edge(struct global_history *history, uint32_t earlier, uint32_t later) {
    if (earlier != 0) {
        history->edges = arena_grow(&history->arena, history->edges, history->edge_count, sizeof(*history->edges));
        history->edges[history->edge_count++] = (struct version_edge){earlier, history->writes[later].last_edge};
        history->writes[later].last_edge = history->edge_count;
    }
}

/* Gives the history's current mark to all versions that are known to be earlier than the write. */
/* NOLINTNEXTLINE(misc-no-recursion): the depth is at most the number of one item's writes */
static void mark_earlier(struct global_history *history, uint32_t write) {
    uint32_t edge = write != 0 ? history->writes[write].last_edge : 0;
    for (; edge != 0; edge = history->edges[edge - 1].next) {
        const uint32_t earlier = history->edges[edge - 1].earlier;
        if (history->writes[earlier].mark != history->mark) {
            history->writes[earlier].mark = history->mark;
            mark_earlier(history, earlier);
        }
    }
}

/* A deposed leader can append a late copy of a write that its successor has acknowledged. If the majority is then lost,
 * that copy is committed instead, with a later time. The write is no longer known to be earlier than any other. */
static bool excuse_late_copy(struct global_history *history, uint32_t number) {
    struct global_write *write = &history->writes[number];
    if (!write->may_have_late_copy || history->awaits_loss) {
        return false;
    }
    write->may_have_late_copy = false;
    history->late_copies++;
    for (struct version_edge *edge = history->edges; edge < history->edges + history->edge_count; edge++) {
        edge->earlier = edge->earlier == number ? 0 : edge->earlier;
    }
    return true;
}

const char *global_history_order(struct global_history *history, uint32_t earlier, uint32_t later) {
    history->mark++;
    mark_earlier(history, earlier);
    if (earlier == later || (history->writes[later].mark == history->mark && !excuse_late_copy(history, later))) {
        return "a replaced or deleted value is back";
    }
    add_edge(history, earlier, later);
    return NULL;
}

static bool has_failed(const struct global_write *write) {
    return write->outcome == CALL_REJECTED || write->outcome == CALL_REFUSED;
}

static bool may_have_expired(const struct global_history *history, const struct global_write *write) {
    const uint64_t now_ms = WORLD_EPOCH_MS + history->world->now.ns / NS_PER_MS;
    return write->expires_s != 0 && (!history->has_true_clocks || write->expires_s * 1000 <= now_ms + CLOCK_MARGIN_MS);
}

static bool is_obsolete(const struct global_history *history, uint32_t write) {
    return write < history->settled_count && write != history->settled[history->writes[write].item];
}

/* Whether a delete or an expiry that has no mark can be the item's latest version. */
static bool has_unmarked_removal(const struct global_history *history, uint32_t item) {
    for (uint32_t number = history->latest[item]; number != 0; number = history->writes[number].previous) {
        const struct global_write *write = &history->writes[number];
        const bool removes = write->is_delete || may_have_expired(history, write);
        if (write->mark != history->mark && !has_failed(write) && removes && !is_obsolete(history, number)) {
            return true;
        }
    }
    return false;
}

/* ---- calls ---- */

void global_history_set_switching(struct global_history *history, uint32_t region, bool is_switching) {
    history->switching = (history->switching & ~(1U << region)) | (is_switching ? 1U << region : 0);
    history->switches[region]++;
    for (uint32_t i = 0; i < REGION_CLIENTS; i++) {
        memset(history->seen[region * REGION_CLIENTS + i], 0, sizeof(history->seen[0]));
    }
}

static bool is_damaged(const struct global_history *history, uint32_t client) {
    return (history->damaged >> region_of_client(client) & 1) != 0;
}

bool global_history_is_steady(const struct global_history *history, const struct item_access *access) {
    const uint32_t region = region_of_client(access->client);
    return access->switches == history->switches[region] && (history->switching >> region & 1) == 0 &&
           !is_damaged(history, access->client);
}

struct item_access global_history_begin_read(const struct global_history *history, uint32_t client, uint32_t item) {
    const uint32_t region = region_of_client(client);
    struct item_access access = {.client = client, .item = item, .switches = history->switches[region]};
    for (uint32_t i = 0; i < REGION_CLIENTS && !is_damaged(history, client); i++) {
        access.written[i].write = history->written[region * REGION_CLIENTS + i][item];
        access.seen[i] = history->seen[region * REGION_CLIENTS + i][item];
    }
    return access;
}

static uint32_t add_write(struct global_history *history, struct global_write write) {
    history->writes = arena_grow(&history->arena, history->writes, history->write_count, sizeof(write));
    history->writes[history->write_count] = write;
    return history->write_count++;
}

struct item_access global_history_begin_write(struct global_history *history, uint32_t client, uint32_t item,
                                              bool is_delete, uint64_t expires_s) {
    struct item_access access = global_history_begin_read(history, client, item);
    if (history->write_count == 0) {
        (void)add_write(history, (struct global_write){0});
    }
    access.write = history->latest[item] =
        add_write(history, (struct global_write){.item = item,
                                                 .outcome = CALL_IN_DOUBT,
                                                 .began = history->world->now,
                                                 .is_delete = is_delete,
                                                 .expires_s = expires_s,
                                                 .may_be_lost = history->awaits_loss && is_damaged(history, client),
                                                 .previous = history->latest[item]});
    add_edge(history, history->settled[item], access.write);
    for (uint32_t i = 0; i < REGION_CLIENTS; i++) {
        add_edge(history, access.written[i].write, access.write);
    }
    for (uint32_t other = 0; history->has_true_clocks && other < GLOBAL_CLIENTS; other++) {
        const uint32_t earlier = history->written[other][item];
        if (instant_after_ms(history->writes[earlier].acknowledged, CLOCK_MARGIN_MS).ns < history->world->now.ns) {
            add_edge(history, earlier, access.write);
        }
    }
    return access;
}

const char *global_history_check_value(const struct global_history *history, uint32_t item, uint32_t value) {
    if (value == 0 || value >= history->write_count || history->writes[value].item != item ||
        history->writes[value].is_delete) {
        return "an item has a value that no client has written";
    }
    return has_failed(&history->writes[value]) ? "a write that has failed is visible" : NULL;
}

/* Returns how many versions the access must have found, or replaced by later ones. */
static uint32_t list_bounds(const struct global_history *history, const struct item_access *access,
                            struct version_bound ret_bounds[2 * REGION_CLIENTS + 1]) {
    uint32_t count = 0;
    ret_bounds[count] = (struct version_bound){.write = history->settled[access->item]};
    count += ret_bounds[count].write != 0 ? 1 : 0;
    for (uint32_t i = 0; i < REGION_CLIENTS; i++) {
        ret_bounds[count] = access->written[i];
        count += ret_bounds[count].write != 0 ? 1 : 0;
        ret_bounds[count] = access->seen[i];
        count += ret_bounds[count].write != 0 && global_history_is_steady(history, access) ? 1 : 0;
    }
    return count;
}

static const char *observe_missing(struct global_history *history, const struct item_access *access) {
    struct version_bound bounds[2 * REGION_CLIENTS + 1];
    const uint32_t count = list_bounds(history, access, bounds);
    history->mark++;
    for (uint32_t i = 0; i < count; i++) {
        mark_earlier(history, bounds[i].write);
        history->writes[bounds[i].write].was_replaced |= !is_damaged(history, access->client);
    }
    if (global_history_is_steady(history, access)) {
        history->seen[access->client][access->item].is_replaced = true;
    }
    return count == 0 || has_unmarked_removal(history, access->item) ? NULL : "a consistent read misses an item";
}

const char *global_history_observe(struct global_history *history, const struct item_access *access, uint32_t value) {
    if (value == 0) {
        return observe_missing(history, access);
    }
    const char *problem = global_history_check_value(history, access->item, value);
    if (problem != NULL || is_obsolete(history, value)) {
        return problem != NULL ? problem : "a value is back that all replicas had replaced or deleted";
    }
    struct version_bound bounds[2 * REGION_CLIENTS + 1];
    const uint32_t count = list_bounds(history, access, bounds);
    for (uint32_t i = 0; i < count; i++) {
        if ((bounds[i].write != value || bounds[i].is_replaced) &&
            global_history_order(history, bounds[i].write, value) != NULL) {
            return "a consistent read returns a value that its region had replaced or deleted";
        }
    }
    history->writes[value].was_seen |= !is_damaged(history, access->client);
    if (global_history_is_steady(history, access)) {
        history->seen[access->client][access->item] = (struct version_bound){.write = value};
    }
    return NULL;
}

const char *global_history_end_write(struct global_history *history, const struct item_access *access,
                                     enum api_outcome outcome) {
    struct global_write *write = &history->writes[access->write];
    write->outcome = outcome;
    if (outcome != CALL_ACCEPTED) {
        return has_failed(write) && write->was_seen ? "a write that has failed is visible" : NULL;
    }
    write->acknowledged = history->world->now;
    write->may_have_late_copy =
        write->may_be_lost && instant_after_ms(write->began, FAILOVER_MS).ns <= write->acknowledged.ns;
    history->written[access->client][access->item] = access->write;
    if (!global_history_is_steady(history, access)) {
        return NULL;
    }
    history->seen[access->client][access->item] = (struct version_bound){.write = access->write};
    for (uint32_t i = 0; i < REGION_CLIENTS; i++) {
        if (global_history_order(history, access->seen[i].write, access->write) != NULL) {
            return "a write is lost to one that its region had seen";
        }
    }
    return NULL;
}

/* ---- audits ---- */

const char *global_history_check_final(struct global_history *history, uint32_t item, uint32_t value,
                                       bool excuses_loss) {
    bool was_written = false;
    history->mark++;
    for (uint32_t number = history->latest[item]; number != 0; number = history->writes[number].previous) {
        const struct global_write *write = &history->writes[number];
        const bool must_survive = write->was_seen || number == history->settled[item] ||
                                  (write->outcome == CALL_ACCEPTED && !(excuses_loss && write->may_be_lost));
        if (must_survive && !is_obsolete(history, number)) {
            was_written = true;
            mark_earlier(history, number);
        }
    }
    if (value == 0) {
        return !was_written || has_unmarked_removal(history, item) ? NULL : "a write is lost, and its item is missing";
    }
    const char *problem = global_history_check_value(history, item, value);
    if (problem != NULL) {
        return problem;
    }
    if (history->writes[value].was_replaced || is_obsolete(history, value)) {
        return "a replaced or deleted value is back";
    }
    const bool is_earlier = history->writes[value].mark == history->mark;
    return is_earlier && !(excuses_loss && history->writes[value].may_have_late_copy)
               ? "a write is lost to an earlier one"
               : NULL;
}

void global_history_settle(struct global_history *history, const uint32_t values[GLOBAL_ITEMS]) {
    memcpy(history->settled, values, sizeof(history->settled));
    history->settled_count = history->write_count;
    memset(history->written, 0, sizeof(history->written));
    memset(history->seen, 0, sizeof(history->seen));
}
