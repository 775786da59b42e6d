/* The subcommands of XGROUP. Their rows for clients are in front/tables/streams.c. */
#include "types/commands.h"
#include "types/streams/stream_call.h"

enum { XGROUP_NAME = 3, XGROUP_ID = 4, XGROUP_CONSUMER = 4, XGROUP_OPTIONS = 5 /* arguments */ };

struct xgroup {
    struct stream stream;
    struct stream_group group;
    int64_t entries_read;
    bool makes_stream;
};

static bool read_options(struct type_call *call, bool is_create, struct xgroup *xgroup) {
    xgroup->entries_read = ENTRIES_READ_UNKNOWN;
    for (size_t i = XGROUP_OPTIONS; i < call->count && !call->has_failed; i++) {
        if (is_create && type_is(call, i, VIEW("mkstream"))) {
            xgroup->makes_stream = true;
        } else if (i + 1 < call->count && type_is(call, i, VIEW("entriesread"))) {
            (void)stream_read_at_least(call, ++i, ENTRIES_READ_UNKNOWN,
                                       VIEW("ERR value for ENTRIESREAD must be positive or -1"), &xgroup->entries_read);
        } else {
            stream_subcommand_error(call, VIEW("XGROUP"));
        }
    }
    return !call->has_failed;
}

static bool open_key(struct type_call *call, struct xgroup *xgroup) {
    const struct view error = VIEW("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may "
                                   "want to use the MKSTREAM option to create an empty stream automatically.");
    bool is_open =
        xgroup->makes_stream ? stream_open(call, &xgroup->stream) : stream_open_existing(call, error, &xgroup->stream);
    xgroup->group = (struct stream_group){call->collection, call->arguments[XGROUP_NAME]};
    return is_open;
}

static bool open_group(struct type_call *call, struct xgroup *xgroup) {
    return open_key(call, xgroup) && stream_require_group(call, &xgroup->group);
}

static bool has_at_most(struct type_call *call, size_t count) {
    if (call->count > count) {
        stream_subcommand_error(call, VIEW("XGROUP"));
    }
    return !call->has_failed;
}

static bool read_start(struct type_call *call, struct stream_id *ret) {
    return type_is(call, XGROUP_ID, VIEW("$")) || stream_read_id(call, XGROUP_ID, ret);
}

/* An id skips everything up to it, even what arrives later. $ skips only the entries that this replica has now. */
static void place_cursor(struct type_call *call, const struct xgroup *xgroup, struct stream_id start,
                         uint64_t created_ms) {
    const struct cursor_move move = {.reached = type_is(call, XGROUP_ID, VIEW("$")) ? xgroup->stream.last : start,
                                     .oldest_pending = STREAM_ID_MAX};
    /* A stream that is still in the format of release 0.2.0 does not show its dots, so only an id can skip its entries.
     */
    const bool has_dots = xgroup->stream.elements->source->set != NULL;
    const struct stream_cursor cursor = {.identity = rng_next(call->rng),
                                         .created_ms = created_ms,
                                         .start = has_dots ? start : move.reached,
                                         .entries_read = xgroup->entries_read};
    group_set_cursor(&xgroup->group, &cursor, &move);
    resp_write_simple(call->reply, VIEW("OK"));
}

static void type_create(struct type_call *call) {
    struct xgroup xgroup = {0};
    struct stream_id start = STREAM_ID_MIN;
    if (!read_options(call, true, &xgroup) || !open_key(call, &xgroup) || !has_at_most(call, XGROUP_OPTIONS + 3) ||
        !read_start(call, &start) || !stream_name_fits(call, XGROUP_NAME)) {
        return;
    }
    if (group_exists(&xgroup.group)) {
        type_error(call, VIEW("BUSYGROUP Consumer Group name already exists"));
    } else {
        type_notify(call, KEY_EVENT_XGROUP_CREATE);
        place_cursor(call, &xgroup, start, call->now.ms);
    }
}

static void type_setid(struct type_call *call) {
    struct xgroup xgroup = {0};
    const bool is_end = type_is(call, XGROUP_ID, VIEW("+"));
    struct stream_id start = is_end ? STREAM_ID_MAX : STREAM_ID_MIN;
    if (read_options(call, false, &xgroup) && open_group(call, &xgroup) && has_at_most(call, XGROUP_OPTIONS + 2) &&
        (is_end || type_is(call, XGROUP_ID, VIEW("-")) || read_start(call, &start))) {
        type_notify(call, KEY_EVENT_XGROUP_SETID);
        place_cursor(call, &xgroup, start, 0);
        call->wakes_all = true;
    }
}

static void type_destroy(struct type_call *call) {
    struct xgroup xgroup = {0};
    if (!open_key(call, &xgroup)) {
        return;
    }
    bool exists = group_exists(&xgroup.group);
    if (exists) {
        type_notify(call, KEY_EVENT_XGROUP_DESTROY);
        group_destroy(&xgroup.group, &xgroup.stream);
        call->wakes_all = true;
    }
    resp_write_integer(call->reply, exists ? 1 : 0);
}

static void type_createconsumer(struct type_call *call) {
    struct xgroup xgroup = {0};
    if (!open_group(call, &xgroup) || !stream_name_fits(call, XGROUP_CONSUMER)) {
        return;
    }
    bool is_new = !group_has_consumer(&xgroup.group, call->arguments[XGROUP_CONSUMER]);
    if (is_new) {
        group_set_consumer(&xgroup.group, (struct group_consumer){call->arguments[XGROUP_CONSUMER], call->now.ms, 0});
    }
    type_notify_if(call, is_new, KEY_EVENT_XGROUP_CREATECONSUMER);
    resp_write_integer(call->reply, is_new ? 1 : 0);
}

static void type_delconsumer(struct type_call *call) {
    struct xgroup xgroup = {0};
    if (!open_group(call, &xgroup)) {
        return;
    }
    const struct view *consumer = &call->arguments[XGROUP_CONSUMER];
    call->is_long = call->short_changes_max != 0 &&
                    span_count(group_pending(&xgroup.group, consumer, ALL_STREAM_IDS)) > call->short_changes_max;
    type_notify_if(call, group_has_consumer(&xgroup.group, *consumer), KEY_EVENT_XGROUP_DELCONSUMER);
    resp_write_integer(call->reply, call->is_long ? 0 : group_remove_consumer(&xgroup.group, *consumer));
}

static const struct type_command rows[] = {
    INTERNAL_ON_STREAM("xgroup|create", type_create, COMMAND_DENYOOM),
    INTERNAL_ON_STREAM("xgroup|setid", type_setid, 0),
    INTERNAL_ON_STREAM("xgroup|destroy", type_destroy, 0),
    INTERNAL_ON_STREAM("xgroup|createconsumer", type_createconsumer, COMMAND_DENYOOM),
    INTERNAL_ON_STREAM("xgroup|delconsumer", type_delconsumer, 0),
};

const struct type_table stream_xgroup_commands = TYPE_TABLE(rows);
