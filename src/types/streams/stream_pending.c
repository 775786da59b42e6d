/* The commands on a consumer group's pending entries: XACK, XPENDING, XCLAIM and XAUTOCLAIM. */
#include "types/commands.h"
#include "types/streams/stream_call.h"

static void type_xack(struct type_call *call) {
    const struct stream_group group = {type_open(call, VALUE_ENTRY), call->arguments[2]};
    struct stream_id id;
    int64_t removed = 0;
    if (group.elements == NULL) {
        return;
    }
    /* Redis checks the ids only if the group exists. */
    const bool exists = group_exists(&group);
    for (size_t i = 3; exists && i < call->count; i++) {
        if (!stream_read_id(call, i, &id)) {
            return;
        }
        removed += group_remove_pending(&group, id) ? 1 : 0;
    }
    resp_write_integer(call->reply, removed);
}

/* ---- XPENDING ---- */

static void write_counts_by_consumer(struct type_call *call, const struct stream_group *group) {
    const struct span consumers = group_consumers(group);
    struct view *names = ARENA_ARRAY(call->arena, struct view, span_count(consumers));
    uint32_t *counts = ARENA_ARRAY(call->arena, uint32_t, span_count(consumers));
    uint32_t busy = 0;
    for (uint32_t rank = consumers.from; rank < consumers.to; rank++) {
        names[busy] = group_consumer_at(group, rank).name;
        counts[busy] = span_count(group_pending(group, &names[busy], ALL_STREAM_IDS));
        busy += counts[busy] > 0 ? 1 : 0;
    }
    resp_write_array(call->reply, busy);
    for (uint32_t i = 0; i < busy; i++) {
        uint8_t text[DECIMAL_BYTES_MOST];
        resp_write_array(call->reply, 2);
        resp_write_bulk(call->reply, names[i]);
        resp_write_bulk(call->reply, view_of(text, (size_t)(decimal_store(text, counts[i]) - text)));
    }
}

static void write_summary(struct type_call *call, const struct stream_group *group) {
    const struct span pending = group_pending(group, NULL, ALL_STREAM_IDS);
    resp_write_array(call->reply, 4);
    resp_write_integer(call->reply, span_count(pending));
    if (span_count(pending) == 0) {
        resp_write_null(call->reply, call->protocol);
        resp_write_null(call->reply, call->protocol);
        resp_write_null_array(call->reply, call->protocol);
        return;
    }
    stream_write_id(call, group_pending_at(group, pending.from).id);
    stream_write_id(call, group_pending_at(group, pending.to - 1).id);
    write_counts_by_consumer(call, group);
}

struct pending_query {
    int64_t idle_min_ms;
    struct stream_range range;
    int64_t limit;
    const struct view *consumer;
};

static bool read_query(struct type_call *call, struct pending_query *query) {
    enum { ARGUMENTS_MIN = 6, ARGUMENTS_MAX = 9 };
    const bool fits = call->count >= ARGUMENTS_MIN && call->count <= ARGUMENTS_MAX;
    const bool has_idle = fits && type_is(call, 3, VIEW("idle"));
    const size_t first = has_idle ? 5 : 3;
    if (has_idle && !type_integer(call, 4, &query->idle_min_ms)) {
        return false;
    }
    if (!fits || first + 3 > call->count) {
        type_syntax_error(call);
        return false;
    }
    query->consumer = first + 3 < call->count ? &call->arguments[first + 3] : NULL;
    return type_integer(call, first + 2, &query->limit) && stream_read_bound(call, first, true, &query->range.first) &&
           stream_read_bound(call, first + 1, false, &query->range.last);
}

static void type_xpending(struct type_call *call) {
    const bool is_summary = call->count == 3;
    struct pending_query query = {0};
    struct stream stream;
    struct stream_group group;
    if ((!is_summary && !read_query(call, &query)) || !stream_open_group(call, VIEW(""), &stream, &group)) {
        return;
    }
    if (is_summary) {
        write_summary(call, &group);
        return;
    }
    const struct span span = group_pending(&group, query.consumer, query.range);
    const struct pending_list list = stream_list_pending(call, &group, span, query.limit, query.idle_min_ms);
    resp_write_array(call->reply, list.count);
    for (uint32_t i = 0; i < list.count; i++) {
        resp_write_array(call->reply, 4);
        stream_write_id(call, list.entries[i].id);
        resp_write_bulk(call->reply, list.entries[i].consumer);
        resp_write_integer(call->reply, idle_since(list.entries[i].delivered_ms, call->now));
        resp_write_integer(call->reply, (int64_t)list.entries[i].deliveries);
    }
}

/* ---- claiming ---- */

enum { CLAIM_CONSUMER = 3, CLAIM_IDLE = 4, CLAIM_FIRST_ID = 5 /* arguments */ };

struct claim {
    struct stream stream;
    struct stream_group group;
    int64_t idle_min_ms;
    uint64_t delivered_ms;
    int64_t deliveries; /* RETRYCOUNT; negative: count this delivery */
    struct stream_id last_id;
    bool is_forced;
    bool wants_ids; /* JUSTID */

    struct item *claimed;
    uint32_t claimed_count;
    size_t claimed_bytes;
    struct stream_id *dropped; /* pending entries that were deleted from the stream */
    uint32_t dropped_count;
};

static void claim_entry(struct type_call *call, struct claim *claim, struct stream_id id) {
    struct pending_entry pending = {.id = id, .deliveries = 1};
    const bool is_pending = group_find_pending(&claim->group, id, &pending);
    const struct item *entry = stream_find(&claim->stream, id);
    /* An entry that has not arrived at this replica yet must stay pending. */
    if (entry == NULL && !collection_awaits(claim->group.elements, pending.added) &&
        group_remove_pending(&claim->group, id)) {
        claim->dropped = arena_grow(call->arena, claim->dropped, claim->dropped_count, sizeof(id));
        claim->dropped[claim->dropped_count++] = id;
    }
    if (entry == NULL ||
        (is_pending ? idle_since(pending.delivered_ms, call->now) < claim->idle_min_ms : !claim->is_forced)) {
        return;
    }
    pending.added = entry->dot;
    pending.consumer = call->arguments[CLAIM_CONSUMER];
    pending.delivered_ms = claim->delivered_ms;
    pending.deliveries += claim->wants_ids ? 0 : 1;
    pending.deliveries = claim->deliveries >= 0 ? (uint64_t)claim->deliveries : pending.deliveries;
    group_set_pending(&claim->group, &pending);
    claim->claimed = arena_grow(call->arena, claim->claimed, claim->claimed_count, sizeof(*entry));
    claim->claimed[claim->claimed_count++] = *entry;
    claim->claimed_bytes += entry->bytes.size;
}

static void finish_claim(struct type_call *call, const struct claim *claim) {
    bool is_new =
        group_see_consumer(&claim->group, call->arguments[CLAIM_CONSUMER], call->now, claim->claimed_count > 0);
    type_notify_if(call, is_new, KEY_EVENT_XGROUP_CREATECONSUMER);
    resp_write_array(call->reply, claim->claimed_count);
    for (uint32_t i = 0; i < claim->claimed_count; i++) {
        if (claim->wants_ids) {
            stream_write_id(call, stream_id_of_name(claim->claimed[i].name));
        } else {
            stream_write_entry(call, &claim->claimed[i]);
        }
    }
}

static bool read_named_integer(struct type_call *call, size_t argument, struct view what, int64_t *ret) {
    if (!view_to_int64(call->arguments[argument], ret)) {
        TYPE_ERROR_OF(call, VIEW("ERR Invalid "), what, VIEW(" argument for "),
                      type_is(call, 0, VIEW("xclaim")) ? VIEW("XCLAIM") : VIEW("XAUTOCLAIM"));
    }
    return !call->has_failed;
}

static bool read_claim_options(struct type_call *call, size_t first, struct claim *claim) {
    for (size_t i = first; i < call->count && !call->has_failed; i++) {
        const bool has_value = i + 1 < call->count;
        int64_t ms = 0;
        if (type_is(call, i, VIEW("force"))) {
            claim->is_forced = true;
        } else if (type_is(call, i, VIEW("justid"))) {
            claim->wants_ids = true;
        } else if (has_value && type_is(call, i, VIEW("idle"))) {
            (void)read_named_integer(call, ++i, VIEW("IDLE option"), &ms);
            claim->delivered_ms = call->now.ms - (uint64_t)ms;
        } else if (has_value && type_is(call, i, VIEW("time"))) {
            (void)read_named_integer(call, ++i, VIEW("TIME option"), &ms);
            claim->delivered_ms = (uint64_t)ms;
        } else if (has_value && type_is(call, i, VIEW("retrycount"))) {
            (void)read_named_integer(call, ++i, VIEW("RETRYCOUNT option"), &claim->deliveries);
        } else if (has_value && type_is(call, i, VIEW("lastid"))) {
            (void)stream_read_id(call, ++i, &claim->last_id);
        } else {
            TYPE_ERROR_OF(call, VIEW("ERR Unrecognized XCLAIM option '"), call->arguments[i], VIEW("'"));
        }
    }
    /* A time in the future, or one before 1970 that has wrapped around, counts as now. */
    claim->delivered_ms = claim->delivered_ms < call->now.ms ? claim->delivered_ms : call->now.ms;
    return !call->has_failed;
}

/* Redis replicates XREADGROUP as XCLAIM with LASTID. */
static void skip_to_last_id(struct type_call *call, const struct claim *claim) {
    struct stream_cursor cursor = group_cursor(&claim->group);
    if (stream_id_compare(claim->last_id, stream_cursor_top(&cursor)) > 0) {
        const struct cursor_move move = group_move_to(&claim->group, claim->last_id, call->now);
        cursor.start = claim->last_id;
        group_set_cursor(&claim->group, &cursor, &move);
    }
}

static void type_xclaim(struct type_call *call) {
    struct claim claim = {.delivered_ms = call->now.ms, .deliveries = -1};
    struct stream_id *ids = ARENA_ARRAY(call->arena, struct stream_id, call->count);
    size_t end = CLAIM_FIRST_ID;
    while (end < call->count && stream_id_parse(call->arguments[end], 0, &ids[end])) {
        end++;
    }
    if (!stream_open_group(call, VIEW(""), &claim.stream, &claim.group) ||
        !read_named_integer(call, CLAIM_IDLE, VIEW("min-idle-time"), &claim.idle_min_ms) ||
        !read_claim_options(call, end, &claim) || !stream_name_fits(call, CLAIM_CONSUMER)) {
        return;
    }
    skip_to_last_id(call, &claim);
    for (size_t i = CLAIM_FIRST_ID; i < end; i++) {
        claim_entry(call, &claim, ids[i]);
    }
    finish_claim(call, &claim);
}

static bool read_autoclaim_options(struct type_call *call, struct claim *claim, int64_t *limit) {
    for (size_t i = CLAIM_FIRST_ID + 1; i < call->count && !call->has_failed; i++) {
        if (type_is(call, i, VIEW("justid"))) {
            claim->wants_ids = true;
        } else if (i + 1 == call->count || !type_is(call, i, VIEW("count"))) {
            type_syntax_error(call);
        } else if (!view_to_int64(call->arguments[++i], limit) || *limit < 1 || *limit > INT64_MAX / STREAM_ID_BYTES) {
            type_error(call, VIEW("ERR COUNT must be > 0"));
        }
    }
    return !call->has_failed;
}

static void type_xautoclaim(struct type_call *call) {
    enum { COUNT_DEFAULT = 100, SCANNED_PER_CLAIM = 10 };
    struct claim claim = {.delivered_ms = call->now.ms, .deliveries = -1};
    struct stream_range range = ALL_STREAM_IDS;
    int64_t limit = COUNT_DEFAULT;
    if (!read_named_integer(call, CLAIM_IDLE, VIEW("min-idle-time"), &claim.idle_min_ms) ||
        !stream_read_bound(call, CLAIM_FIRST_ID, true, &range.first) || !read_autoclaim_options(call, &claim, &limit) ||
        !stream_name_fits(call, CLAIM_CONSUMER) || !stream_open_group(call, VIEW(""), &claim.stream, &claim.group)) {
        return;
    }
    struct collection_cursor walk =
        collection_cursor(claim.group.elements, ORDER_BY_NAME, group_pending(&claim.group, NULL, range), FORWARDS);
    struct stream_id next = STREAM_ID_MIN;
    int64_t scanned = 0;
    for (const struct item *record; (record = collection_next(&walk)) != NULL; scanned++) {
        struct pending_entry pending = {0};
        (void)group_read_pending(&claim.group, record, &pending);
        if (claim.claimed_count + claim.dropped_count == limit || scanned == limit * SCANNED_PER_CLAIM ||
            scanned == DELIVERY_ENTRIES_MAX || claim.claimed_bytes >= DELIVERY_BYTES_MAX) {
            next = pending.id;
            break;
        }
        claim_entry(call, &claim, pending.id);
    }
    resp_write_array(call->reply, 3);
    stream_write_id(call, next);
    finish_claim(call, &claim);
    resp_write_array(call->reply, claim.dropped_count);
    for (uint32_t i = 0; i < claim.dropped_count; i++) {
        stream_write_id(call, claim.dropped[i]);
    }
}

/* ---- the table ---- */

#define CLAIMS "During a network partition, a consumer on each side can claim the same entry."

static const struct type_command rows[] = {
    ON_KEY(
        "xack", type_xack, TYPE_WRITES, -4, COMMAND_WRITE | COMMAND_FAST, GROUP_STREAM, ONE_KEY(KEY_RW | KEY_UPDATE),
        NULL, "5.0.0", "Acknowledges entries and returns how many were pending", "O(M log N)",
        "An entry that is delivered or claimed on the other side of a network partition is pending again afterwards."),
    ON_KEY("xpending", type_xpending, TYPE_READS, -3, COMMAND_READONLY, GROUP_STREAM, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_OUTPUT, "5.0.0", "Lists or counts the entries that a group has not acknowledged", "O(M log N)",
           NOTE_NONE),
    ON_KEY("xclaim", type_xclaim, TYPE_WRITES, -6, COMMAND_WRITE | COMMAND_FAST, GROUP_STREAM,
           ONE_KEY(KEY_RW | KEY_UPDATE), TIP_RANDOM_OUTPUT, "5.0.0", "Gives pending entries to another consumer",
           "O(M log N)", CLAIMS),
    ON_KEY("xautoclaim", type_xautoclaim, TYPE_WRITES, -6, COMMAND_WRITE | COMMAND_FAST, GROUP_STREAM,
           ONE_KEY(KEY_RW | KEY_DELETE), TIP_RANDOM_OUTPUT, "6.2.0", "Finds idle pending entries and claims them",
           "O(M log N)", CLAIMS " One call stops after 10,000 entries or 4 MiB."),
};

const struct type_table stream_pending_commands = TYPE_TABLE(rows);
