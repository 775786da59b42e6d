/* The subcommands of XINFO. Their rows for clients are in front/tables/streams.c. */
#include "types/commands.h"
#include "types/streams/stream_call.h"

#define NO_SUCH_KEY VIEW("ERR no such key")

static void write_label(struct type_call *call, const char *label) {
    resp_write_bulk(call->reply, view_of_string(label));
}

static void write_number(struct type_call *call, const char *label, int64_t number) {
    write_label(call, label);
    resp_write_integer(call->reply, number);
}

static void write_number_if(struct type_call *call, const char *label, bool is_known, int64_t number) {
    write_label(call, label);
    if (is_known) {
        resp_write_integer(call->reply, number);
    } else {
        resp_write_null(call->reply, call->protocol);
    }
}

static void write_id(struct type_call *call, const char *label, struct stream_id id) {
    write_label(call, label);
    stream_write_id(call, id);
}

static void begin_named_map(struct type_call *call, struct view name, size_t other_fields) {
    resp_write_map(call->reply, 1 + other_fields, call->protocol);
    write_label(call, "name");
    resp_write_bulk(call->reply, name);
}

static void write_progress(struct type_call *call, const struct stream *stream, const struct stream_group *group) {
    const struct group_progress progress = group_progress(group, stream);
    write_id(call, "last-delivered-id", progress.last_delivered);
    write_number_if(call, "entries-read", progress.entries_read != ENTRIES_READ_UNKNOWN, progress.entries_read);
    write_number_if(call, "lag", progress.has_lag, progress.lag);
}

static void type_groups(struct type_call *call) {
    struct stream stream;
    if (!stream_open_existing(call, NO_SUCH_KEY, &stream)) {
        return;
    }
    const struct span groups = stream_groups(&stream);
    resp_write_array(call->reply, span_count(groups));
    for (uint32_t rank = groups.from; rank < groups.to; rank++) {
        const struct stream_group group = group_at(&stream, rank);
        begin_named_map(call, group.name, 5);
        write_number(call, "consumers", span_count(group_consumers(&group)));
        write_number(call, "pending", span_count(group_pending(&group, NULL, ALL_STREAM_IDS)));
        write_progress(call, &stream, &group);
    }
}

static void type_consumers(struct type_call *call) {
    struct stream stream;
    if (!stream_open_existing(call, NO_SUCH_KEY, &stream)) {
        return;
    }
    const struct stream_group group = {stream.elements, call->arguments[3]};
    if (!stream_require_group(call, &group)) {
        return;
    }
    const struct span consumers = group_consumers(&group);
    resp_write_array(call->reply, span_count(consumers));
    for (uint32_t rank = consumers.from; rank < consumers.to; rank++) {
        const struct group_consumer consumer = group_consumer_at(&group, rank);
        begin_named_map(call, consumer.name, 3);
        write_number(call, "pending", span_count(group_pending(&group, &consumer.name, ALL_STREAM_IDS)));
        write_number(call, "idle", idle_since(consumer.seen_ms, call->now));
        write_number(call, "inactive", consumer.active_ms != 0 ? idle_since(consumer.active_ms, call->now) : -1);
    }
}

/* ---- XINFO STREAM ---- */

/* `consumer` is NULL for the pending entries of the whole group. */
static void write_pending(struct type_call *call, const struct stream_group *group, const struct view *consumer,
                          int64_t limit) {
    const struct span span = group_pending(group, consumer, ALL_STREAM_IDS);
    const struct pending_list list = stream_list_pending(call, group, span, limit, 0);
    write_number(call, "pel-count", span_count(span));
    write_label(call, "pending");
    resp_write_array(call->reply, list.count);
    for (uint32_t i = 0; i < list.count; i++) {
        resp_write_array(call->reply, consumer == NULL ? 4 : 3);
        stream_write_id(call, list.entries[i].id);
        if (consumer == NULL) {
            resp_write_bulk(call->reply, list.entries[i].consumer);
        }
        resp_write_integer(call->reply, (int64_t)list.entries[i].delivered_ms);
        resp_write_integer(call->reply, (int64_t)list.entries[i].deliveries);
    }
}

static void write_full_group(struct type_call *call, const struct stream *stream, const struct stream_group *group,
                             int64_t limit) {
    const struct span consumers = group_consumers(group);
    begin_named_map(call, group->name, 6);
    write_progress(call, stream, group);
    write_pending(call, group, NULL, limit);
    write_label(call, "consumers");
    resp_write_array(call->reply, span_count(consumers));
    for (uint32_t rank = consumers.from; rank < consumers.to; rank++) {
        const struct group_consumer consumer = group_consumer_at(group, rank);
        begin_named_map(call, consumer.name, 4);
        write_number(call, "seen-time", (int64_t)consumer.seen_ms);
        write_number(call, "active-time", consumer.active_ms != 0 ? (int64_t)consumer.active_ms : -1);
        write_pending(call, group, &consumer.name, limit);
    }
}

static void write_overview(struct type_call *call, const struct stream *stream, size_t other_fields) {
    /* Clients require the sizes of Redis' radix tree. These are about what Redis would have by default. */
    enum { ENTRIES_PER_RADIX_KEY = 100 };
    const struct stream_statistics statistics = stream_statistics_of(stream->elements);
    const int64_t length = span_count(stream->entries);
    const int64_t radix_keys = (length + ENTRIES_PER_RADIX_KEY - 1) / ENTRIES_PER_RADIX_KEY;
    resp_write_map(call->reply, 7 + other_fields, call->protocol);
    write_number(call, "length", length);
    write_number(call, "radix-tree-keys", radix_keys);
    write_number(call, "radix-tree-nodes", radix_keys + 1);
    write_id(call, "last-generated-id", stream->last);
    write_id(call, "max-deleted-entry-id", statistics.max_deleted);
    write_number(call, "entries-added", (int64_t)(statistics.removed + (uint64_t)length));
    write_id(call, "recorded-first-entry-id", stream_first_id(stream));
}

static void write_entry_at(struct type_call *call, const char *label, const struct stream *stream, uint32_t rank) {
    write_label(call, label);
    if (span_count(stream->entries) == 0) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    const struct item entry = collection_at(stream->elements, ORDER_BY_NAME, rank);
    stream_write_entry(call, &entry);
}

static bool read_full(struct type_call *call, int64_t *ret_limit) {
    enum { COUNT_DEFAULT = 10 };
    const bool has_count = call->count == 6 && type_is(call, 4, VIEW("count"));
    int64_t count = COUNT_DEFAULT;
    if (!type_is(call, 3, VIEW("full")) || (call->count != 4 && !has_count)) {
        stream_subcommand_error(call, VIEW("XINFO"));
    } else if (has_count) {
        (void)type_integer(call, 5, &count);
    }
    *ret_limit = count < 0 ? COUNT_DEFAULT : count == 0 ? INT64_MAX : count;
    return !call->has_failed;
}

static void type_stream(struct type_call *call) {
    struct stream stream;
    int64_t limit;
    if (!stream_open_existing(call, NO_SUCH_KEY, &stream)) {
        return;
    }
    const struct span groups = stream_groups(&stream);
    if (call->count == 3) {
        write_overview(call, &stream, 3);
        write_number(call, "groups", span_count(groups));
        write_entry_at(call, "first-entry", &stream, stream.entries.from);
        write_entry_at(call, "last-entry", &stream, stream.entries.to - 1);
    } else if (read_full(call, &limit)) {
        write_overview(call, &stream, 2);
        write_label(call, "entries");
        stream_write_entries(call, &stream, stream.entries, limit, FORWARDS);
        write_label(call, "groups");
        resp_write_array(call->reply, span_count(groups));
        for (uint32_t rank = groups.from; rank < groups.to; rank++) {
            const struct stream_group group = group_at(&stream, rank);
            write_full_group(call, &stream, &group, limit);
        }
    }
}

static const struct type_command rows[] = {
    INTERNAL("xinfo|stream", type_stream, TYPE_READS),
    INTERNAL("xinfo|groups", type_groups, TYPE_READS),
    INTERNAL("xinfo|consumers", type_consumers, TYPE_READS),
};

const struct type_table stream_xinfo_commands = TYPE_TABLE(rows);
