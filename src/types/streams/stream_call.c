#include "types/streams/stream_call.h"

#include "ring/database.h"

/* ---- opening ---- */

bool stream_open(struct type_call *call, struct stream *ret) {
    struct collection *elements = type_open(call, VALUE_ENTRY);
    if (elements != NULL) {
        *ret = stream_of(elements);
    }
    return elements != NULL;
}

bool stream_open_existing(struct type_call *call, struct view error, struct stream *ret) {
    if (type_key_kind(call) == VALUE_TOMBSTONE) {
        type_error(call, error);
        return false;
    }
    return stream_open(call, ret);
}

/* Redis quotes a name in an error up to its first zero byte. */
static struct view quoted(struct view name) {
    return view_slice(name, 0, view_find(name, '\0'));
}

bool stream_open_group(struct type_call *call, struct view error_end, struct stream *ret_stream,
                       struct stream_group *ret_group) {
    if (!stream_open(call, ret_stream)) {
        return false;
    }
    *ret_group = (struct stream_group){ret_stream->elements, call->arguments[2]};
    if (!group_exists(ret_group)) {
        TYPE_ERROR_OF(call, VIEW("NOGROUP No such key '"), quoted(database_strip(call->arguments[1])),
                      VIEW("' or consumer group '"), quoted(ret_group->name), VIEW("'"), error_end);
    }
    return !call->has_failed;
}

bool stream_require_group(struct type_call *call, const struct stream_group *group) {
    if (!group_exists(group)) {
        TYPE_ERROR_OF(call, VIEW("NOGROUP No such consumer group '"), quoted(group->name), VIEW("' for key name '"),
                      quoted(database_strip(call->arguments[1])), VIEW("'"));
    }
    return !call->has_failed;
}

/* ---- arguments ---- */

bool stream_name_fits(struct type_call *call, size_t argument) {
    if (call->arguments[argument].size > GROUP_NAME_BYTES_MAX) {
        type_error(call, VIEW("ERR the name of a consumer group or consumer cannot be longer than 512 bytes"));
    }
    return !call->has_failed;
}

bool stream_read_id(struct type_call *call, size_t argument, struct stream_id *ret) {
    if (!stream_id_parse(call->arguments[argument], 0, ret)) {
        type_error(call, VIEW(STREAM_INVALID_ID));
        return false;
    }
    return true;
}

bool stream_read_bound(struct type_call *call, size_t argument, bool is_first, struct stream_id *ret) {
    struct view text = call->arguments[argument];
    bool is_left_out = text.size > 0 && text.data[0] == '(';
    if (view_equal(text, VIEW("-")) || view_equal(text, VIEW("+"))) {
        uint64_t word = text.data[0] == '-' ? 0 : UINT64_MAX;
        *ret = (struct stream_id){word, word};
        return true;
    }
    text = is_left_out ? view_slice(text, 1, text.size - 1) : text;
    if (!stream_id_parse(text, is_first ? 0 : UINT64_MAX, ret)) {
        type_error(call, VIEW(STREAM_INVALID_ID));
        return false;
    }
    if (is_left_out && !(is_first ? stream_id_next(ret) : stream_id_previous(ret))) {
        type_error(call, is_first ? VIEW("ERR invalid start ID for the interval")
                                  : VIEW("ERR invalid end ID for the interval"));
        return false;
    }
    return true;
}

bool stream_read_at_least(struct type_call *call, size_t argument, int64_t min, struct view error, int64_t *ret) {
    if (type_integer(call, argument, ret) && *ret < min) {
        type_error(call, error);
    }
    return !call->has_failed;
}

void stream_subcommand_error(struct type_call *call, struct view command) {
    TYPE_ERROR_OF(call, VIEW("ERR unknown subcommand or wrong number of arguments for '"), call->arguments[2],
                  VIEW("'. Try "), command, VIEW(" HELP."));
}

/* ---- replies ---- */

void stream_write_id(struct type_call *call, struct stream_id id) {
    uint8_t text[STREAM_ID_TEXT_BYTES_MOST];
    resp_write_bulk(call->reply, stream_id_text(id, text));
}

void stream_write_entry(struct type_call *call, const struct item *entry) {
    resp_write_array(call->reply, 2);
    stream_write_id_and_fields(call, entry);
}

void stream_write_id_and_fields(struct type_call *call, const struct item *entry) {
    size_t count = 0;
    for (struct reader reader = reader_of(entry->bytes); reader_left(&reader) > 0; count++) {
        (void)read_sized(&reader);
    }
    stream_write_id(call, stream_id_of_name(entry->name));
    if (entry->bytes.data == NULL) {
        resp_write_null_array(call->reply, call->protocol);
        return;
    }
    resp_write_array(call->reply, count);
    for (struct reader reader = reader_of(entry->bytes); reader_left(&reader) > 0;) {
        resp_write_bulk(call->reply, read_sized(&reader));
    }
}

void stream_write_entries(struct type_call *call, const struct stream *stream, struct span span, int64_t limit,
                          enum direction direction) {
    uint32_t count = span_count(span) < limit ? span_count(span) : (uint32_t)limit;
    span =
        direction == FORWARDS ? (struct span){span.from, span.from + count} : (struct span){span.to - count, span.to};
    struct collection_cursor cursor = collection_cursor(stream->elements, ORDER_BY_NAME, span, direction);
    resp_write_array(call->reply, count);
    for (const struct item *entry; (entry = type_next_for_reply(call, &cursor)) != NULL;) {
        stream_write_entry(call, entry);
    }
}

struct pending_list stream_list_pending(struct type_call *call, const struct stream_group *group, struct span span,
                                        int64_t limit, int64_t idle_min_ms) {
    struct collection_cursor walk = collection_cursor(group->elements, ORDER_BY_NAME, span, FORWARDS);
    struct pending_list list = {0};
    struct pending_entry entry;
    for (const struct item *record; list.count < limit && (record = collection_next(&walk)) != NULL;) {
        if (group_read_pending(group, record, &entry) && idle_since(entry.delivered_ms, call->now) >= idle_min_ms) {
            list.entries = arena_grow(call->arena, list.entries, list.count, sizeof(entry));
            list.entries[list.count++] = entry;
        }
    }
    return list;
}
