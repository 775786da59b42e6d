/* Streams: entries whose names are their ids (stream_id.h). An entry holds its fields and values, each sized.
 *
 * Ids never go back, so the last one outlives its entry: whoever removes that entry leaves a note, an element with an
 * empty name that holds the id. It also keeps the key there when no entry is. Of notes that were left on two sides the
 * greatest holds, whichever was written last. */
#include "base/codec.h"
#include "types/commands.h"
#include "types/stream_id.h"

struct stream {
    struct collection *elements;
    struct item **entries; /* in order, without the note */
    uint32_t count;
    struct stream_id last; /* that there ever was, as far as is known here */
    struct stream_id noted;
};

#define INVALID_ID "ERR Invalid stream ID specified as stream command argument"

/* ---- what is there ---- */

static struct stream_id greatest_note(const struct type_call *call, const struct object *object) {
    struct stream_id greatest = {0, 0};
    struct expiry hour = object_hour(object);
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct value value = value_in_time(&object->values[i], hour);
        if (value.type == VALUE_ENTRY && element_name(&value).size == 0 && value_is_live(&value, call->now)) {
            struct stream_id id = stream_id_of_name(element_bytes(&value));
            greatest = stream_id_compare(id, greatest) > 0 ? id : greatest;
        }
    }
    return greatest;
}

static void put_in_order(struct stream *stream) {
    stream->entries = collection_sorted(stream->elements, item_compare_names);
    stream->count = stream->elements->count;
    if (stream->count > 0 && stream->entries[0]->name.size == 0) {
        stream->entries++;
        stream->count--;
    }
}

static struct stream_id id_at(const struct stream *stream, uint32_t place) {
    return stream_id_of_name(stream->entries[place]->name);
}

/* False, with the error written, when the key holds something else. */
static bool read_stream(struct type_call *call, struct collection *elements, const struct object *object,
                        struct stream *ret) {
    if (elements == NULL) {
        return false;
    }
    *ret = (struct stream){.elements = elements};
    put_in_order(ret);
    if (ret->count < elements->count) {
        ret->noted = greatest_note(call, object);
    }
    ret->last = ret->count > 0 ? id_at(ret, ret->count - 1) : ret->noted;
    ret->last = stream_id_compare(ret->noted, ret->last) > 0 ? ret->noted : ret->last;
    return true;
}

static bool open_stream(struct type_call *call, struct stream *ret) {
    return read_stream(call, type_open(call, VALUE_ENTRY), call->object, ret);
}

/* Before the command ends: what no entry tells any more is noted. */
static void keep_last(struct stream *stream) {
    bool is_told = stream->count > 0 && stream_id_compare(id_at(stream, stream->count - 1), stream->last) == 0;
    if (!is_told && stream_id_compare(stream->noted, stream->last) < 0) {
        (void)collection_set(stream->elements, VIEW(""), stream_id_name(stream->last, stream->elements->arena));
    }
}

/* ---- trimming ---- */

enum trimming_kind { TRIM_NOTHING, TRIM_TO_LENGTH, TRIM_TO_ID };

struct trimming {
    enum trimming_kind kind;
    int64_t length;
    struct stream_id least;
    bool is_about; /* Redis then leaves some more; here it is as exact as without */
    bool has_limit;
    int64_t limit; /* 0: none */
    bool makes_no_stream;
};

static bool read_id(struct type_call *call, size_t argument, struct stream_id *ret) {
    if (!stream_id_parse(call->arguments[argument], 0, ret)) {
        type_error(call, VIEW(INVALID_ID));
        return false;
    }
    return true;
}

static bool read_number(struct type_call *call, size_t argument, struct view error, int64_t *ret) {
    if (!type_integer(call, argument, ret)) {
        return false;
    }
    if (*ret < 0) {
        type_error(call, error);
        return false;
    }
    return true;
}

/* MAXLEN or MINID, maybe = or ~, and the threshold: how many arguments they are. */
static size_t read_threshold(struct type_call *call, size_t place, enum trimming_kind kind, struct trimming *trimming) {
    if (trimming->kind != TRIM_NOTHING) {
        type_error(call, VIEW("ERR syntax error, MAXLEN and MINID options at the same time are not compatible"));
        return 0;
    }
    bool has_more = place + 2 < call->count;
    bool is_about = has_more && type_is(call, place + 1, VIEW("~"));
    size_t threshold = place + (is_about || (has_more && type_is(call, place + 1, VIEW("="))) ? 2 : 1);
    trimming->kind = kind;
    trimming->is_about = is_about;
    if (kind == TRIM_TO_ID) {
        (void)read_id(call, threshold, &trimming->least);
    } else {
        (void)read_number(call, threshold, VIEW("ERR The MAXLEN argument must be >= 0."), &trimming->length);
    }
    return threshold + 1 - place;
}

/* How many arguments the option at `place` is, 0 if it is none. */
static size_t read_option(struct type_call *call, size_t place, bool is_adding, struct trimming *trimming) {
    bool has_value = place + 1 < call->count;
    if (has_value && type_is(call, place, VIEW("maxlen"))) {
        return read_threshold(call, place, TRIM_TO_LENGTH, trimming);
    }
    if (has_value && type_is(call, place, VIEW("minid"))) {
        return read_threshold(call, place, TRIM_TO_ID, trimming);
    }
    if (has_value && type_is(call, place, VIEW("limit"))) {
        trimming->has_limit = true;
        (void)read_number(call, place + 1, VIEW("ERR The LIMIT argument must be >= 0."), &trimming->limit);
        return 2;
    }
    if (is_adding && type_is(call, place, VIEW("nomkstream"))) {
        trimming->makes_no_stream = true;
        return 1;
    }
    return 0;
}

/* Up to the first argument that is no option. */
static bool read_options(struct type_call *call, bool is_adding, struct trimming *ret, size_t *ret_place) {
    *ret = (struct trimming){0};
    size_t place = 2;
    for (size_t used = 1; used > 0 && place < call->count && !call->has_failed; place += used) {
        used = read_option(call, place, is_adding, ret);
    }
    *ret_place = place;
    return !call->has_failed;
}

static bool check_options(struct type_call *call, bool is_adding, const struct trimming *trimming) {
    if (trimming->kind == TRIM_NOTHING && trimming->limit > 0) {
        type_error(call, VIEW("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"));
    } else if (trimming->kind == TRIM_NOTHING && !is_adding) {
        type_error(call, VIEW("ERR syntax error, XTRIM must be called with a trimming strategy"));
    } else if (trimming->has_limit && !trimming->is_about) {
        type_error(call, VIEW("ERR syntax error, LIMIT cannot be used without the special ~ option"));
    }
    return !call->has_failed;
}

static uint32_t trim(struct stream *stream, const struct trimming *trimming) {
    uint32_t excess = 0;
    if (trimming->kind == TRIM_TO_LENGTH) {
        excess = stream->count > trimming->length ? stream->count - (uint32_t)trimming->length : 0;
    }
    while (trimming->kind == TRIM_TO_ID && excess < stream->count &&
           stream_id_compare(id_at(stream, excess), trimming->least) < 0) {
        excess++;
    }
    excess = trimming->limit > 0 && excess > trimming->limit ? (uint32_t)trimming->limit : excess;
    for (uint32_t i = 0; i < excess; i++) {
        collection_remove(stream->elements, stream->entries[i]);
    }
    stream->entries += excess;
    stream->count -= excess;
    return excess;
}

void type_xtrim(struct type_call *call) {
    struct trimming trimming;
    struct stream stream;
    size_t place;
    if (!read_options(call, false, &trimming, &place)) {
        return;
    }
    if (place < call->count) {
        type_syntax_error(call);
        return;
    }
    if (check_options(call, false, &trimming) && open_stream(call, &stream)) {
        resp_write_integer(call->reply, trim(&stream, &trimming));
        keep_last(&stream);
    }
}

/* ---- adding and removing ---- */

enum id_kind { ID_CHOSEN, ID_AT_MS, ID_AT_PRESENT };

static bool read_new_id(struct type_call *call, size_t place, enum id_kind *ret_kind, struct stream_id *ret) {
    struct view text = call->arguments[place];
    size_t dash = view_find(text, '-');
    *ret = (struct stream_id){0, 0};
    *ret_kind = ID_CHOSEN;
    if (view_equal(text, VIEW("*"))) {
        *ret_kind = ID_AT_PRESENT;
        return true;
    }
    if (dash + 2 == text.size && text.data[dash + 1] == '*') {
        *ret_kind = ID_AT_MS;
        text.size = dash;
    }
    if (!stream_id_parse(text, 0, ret)) {
        type_error(call, VIEW(INVALID_ID));
        return false;
    }
    return true;
}

/* Its number is by chance, and not 0 or the next: two sides of a cut that add at the same time would give two entries
 * one id, and one of them would be hidden by the other. */
static struct stream_id present_id(struct type_call *call, struct stream_id last) {
    uint64_t chance = rng_next(call->rng) >> 32;
    if (call->now.ms > last.ms) {
        return (struct stream_id){call->now.ms, chance};
    }
    (void)stream_id_next(&last);
    last.number += last.number < UINT64_MAX - chance ? chance : 0;
    return last;
}

/* False, with the error written, when it does not come behind the last. */
static bool choose_id(struct type_call *call, const struct stream *stream, enum id_kind kind, struct stream_id *id) {
    struct stream_id next = stream->last;
    if (!stream_id_next(&next)) {
        type_error(call, VIEW("ERR The stream has exhausted the last possible ID, unable to add more items"));
        return false;
    }
    if (kind == ID_AT_PRESENT) {
        *id = present_id(call, stream->last);
    } else if (kind == ID_AT_MS && id->ms == next.ms) {
        *id = next;
    }
    if (stream_id_compare(*id, stream->last) <= 0) {
        type_error(call, VIEW("ERR The ID specified in XADD is equal or smaller than the target stream top item"));
        return false;
    }
    return true;
}

static struct view encode_fields(const struct type_call *call, size_t first) {
    size_t most = 0;
    for (size_t i = first; i < call->count; i++) {
        most += VARINT_BYTES_MOST + call->arguments[i].size;
    }
    struct buffer bytes = {.data = arena_take(call->arena, most), .capacity = most};
    for (size_t i = first; i < call->count; i++) {
        write_sized(&bytes, call->arguments[i]);
    }
    return buffer_view(&bytes);
}

static void write_id(struct type_call *call, struct stream_id id) {
    uint8_t text[STREAM_ID_TEXT_BYTES_MOST];
    resp_write_bulk(call->reply, stream_id_text(id, text));
}

void type_xadd(struct type_call *call) {
    struct trimming trimming;
    struct stream stream;
    struct stream_id id = {0, 0};
    enum id_kind kind = ID_CHOSEN;
    size_t place;
    if (!read_options(call, true, &trimming, &place) ||
        (place < call->count && !read_new_id(call, place, &kind, &id)) || !check_options(call, true, &trimming)) {
        return;
    }
    if (place + 3 > call->count || (call->count - place) % 2 == 0) {
        type_arity_error(call);
        return;
    }
    if (kind == ID_CHOSEN && id.ms == 0 && id.number == 0) {
        type_error(call, VIEW("ERR The ID specified in XADD must be greater than 0-0"));
        return;
    }
    if (!open_stream(call, &stream)) {
        return;
    }
    if (trimming.makes_no_stream && stream.elements->count == 0) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    if (choose_id(call, &stream, kind, &id)) {
        (void)collection_set(stream.elements, stream_id_name(id, call->arena), encode_fields(call, place + 1));
        stream.last = id;
        put_in_order(&stream);
        (void)trim(&stream, &trimming);
        keep_last(&stream);
        write_id(call, id);
    }
}

void type_xdel(struct type_call *call) {
    struct stream stream;
    struct stream_id id;
    int64_t removed = 0;
    if (!open_stream(call, &stream)) {
        return;
    }
    /* Redis looks at the ids only where there is a stream. */
    bool is_there = stream.elements->count > 0;
    for (size_t i = 2; is_there && i < call->count; i++) {
        if (!read_id(call, i, &id)) {
            return;
        }
        struct item *entry = collection_find(stream.elements, stream_id_name(id, call->arena));
        if (entry != NULL) {
            collection_remove(stream.elements, entry);
            removed++;
        }
    }
    put_in_order(&stream);
    keep_last(&stream);
    resp_write_integer(call->reply, removed);
}

/* ---- reading ---- */

void type_xlen(struct type_call *call) {
    struct stream stream;
    if (open_stream(call, &stream)) {
        resp_write_integer(call->reply, stream.count);
    }
}

static void write_entry(struct type_call *call, const struct item *entry) {
    size_t count = 0;
    for (struct reader reader = reader_of(entry->bytes); reader_left(&reader) > 0; count++) {
        (void)read_sized(&reader);
    }
    resp_write_array(call->reply, 2);
    write_id(call, stream_id_of_name(entry->name));
    resp_write_array(call->reply, count);
    for (struct reader reader = reader_of(entry->bytes); reader_left(&reader) > 0;) {
        resp_write_bulk(call->reply, read_sized(&reader));
    }
}

/* Both ends included. */
struct id_range {
    struct stream_id first;
    struct stream_id last;
};

static void write_range(struct type_call *call, const struct stream *stream, const struct id_range *range, int64_t most,
                        bool is_reverse) {
    uint32_t begin = 0;
    uint32_t end = stream->count;
    while (begin < end && stream_id_compare(id_at(stream, begin), range->first) < 0) {
        begin++;
    }
    while (end > begin && stream_id_compare(id_at(stream, end - 1), range->last) > 0) {
        end--;
    }
    uint32_t count = end - begin < most ? end - begin : (uint32_t)most;
    resp_write_array(call->reply, count);
    for (uint32_t i = 0; i < count; i++) {
        write_entry(call, stream->entries[is_reverse ? end - 1 - i : begin + i]);
    }
}

/* One end of a range: -, +, an id, or one behind a parenthesis, which is not in the range itself. */
static bool read_bound(struct type_call *call, size_t argument, bool is_first, struct stream_id *ret) {
    struct view text = call->arguments[argument];
    bool is_left_out = text.size > 0 && text.data[0] == '(';
    if (view_equal(text, VIEW("-")) || view_equal(text, VIEW("+"))) {
        uint64_t word = text.data[0] == '-' ? 0 : UINT64_MAX;
        *ret = (struct stream_id){word, word};
        return true;
    }
    text = is_left_out ? view_slice(text, 1, text.size - 1) : text;
    if (!stream_id_parse(text, is_first ? 0 : UINT64_MAX, ret)) {
        type_error(call, VIEW(INVALID_ID));
        return false;
    }
    if (is_left_out && !(is_first ? stream_id_next(ret) : stream_id_previous(ret))) {
        type_error(call, is_first ? VIEW("ERR invalid start ID for the interval")
                                  : VIEW("ERR invalid end ID for the interval"));
        return false;
    }
    return true;
}

static bool read_count(struct type_call *call, int64_t *ret) {
    *ret = INT64_MAX;
    for (size_t i = 4; i < call->count; i += 2) {
        if (i + 1 == call->count || !type_is(call, i, VIEW("count"))) {
            type_syntax_error(call);
            return false;
        }
        if (!type_integer(call, i + 1, ret)) {
            return false;
        }
        *ret = *ret < 0 ? 0 : *ret;
    }
    return true;
}

static void reply_range(struct type_call *call, bool is_reverse) {
    struct id_range range;
    struct stream stream;
    int64_t most;
    if (!read_bound(call, is_reverse ? 3 : 2, true, &range.first) ||
        !read_bound(call, is_reverse ? 2 : 3, false, &range.last) || !read_count(call, &most) ||
        !open_stream(call, &stream)) {
        return;
    }
    if (most == 0 && stream.elements->count > 0) {
        resp_write_null_array(call->reply, call->protocol);
    } else {
        write_range(call, &stream, &range, most, is_reverse);
    }
}

void type_xrange(struct type_call *call) {
    reply_range(call, false);
}

void type_xrevrange(struct type_call *call) {
    reply_range(call, true);
}

/* ---- XREAD ---- */

struct reading {
    size_t keys; /* the place of the first key; the ids are behind the last */
    size_t count;
    int64_t most; /* of each stream */
};

static void read_timeout(struct type_call *call, size_t argument) {
    int64_t timeout;
    if (!view_to_int64(call->arguments[argument], &timeout)) {
        type_error(call, VIEW("ERR timeout is not an integer or out of range"));
    } else if (timeout < 0) {
        type_error(call, VIEW("ERR timeout is negative"));
    }
}

/* How many arguments the option at `place` is, 0 if it is none. */
static size_t read_reading_option(struct type_call *call, size_t place, struct reading *reading) {
    bool has_value = place + 1 < call->count;
    if (has_value && type_is(call, place, VIEW("count"))) {
        (void)type_integer(call, place + 1, &reading->most);
        reading->most = reading->most <= 0 ? INT64_MAX : reading->most;
        return 2;
    }
    if (has_value && type_is(call, place, VIEW("block"))) {
        read_timeout(call, place + 1);
        return 2;
    }
    if (place + 2 < call->count && type_is(call, place, VIEW("group"))) {
        type_error(call, VIEW("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."));
    } else if (type_is(call, place, VIEW("noack"))) {
        type_error(call, VIEW("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."));
    }
    return 0;
}

static bool read_reading(struct type_call *call, struct reading *ret) {
    *ret = (struct reading){.most = INT64_MAX};
    size_t place = 1;
    for (size_t used = 1; used > 0 && place < call->count && !type_is(call, place, VIEW("streams")); place += used) {
        used = read_reading_option(call, place, ret);
        if (call->has_failed) {
            return false;
        }
    }
    if (place + 1 >= call->count || !type_is(call, place, VIEW("streams"))) {
        type_syntax_error(call);
        return false;
    }
    ret->keys = place + 1;
    ret->count = (call->count - ret->keys) / 2;
    if ((call->count - ret->keys) % 2 == 1) {
        type_error(call, VIEW("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
                              "specified."));
    } else if (ret->count > call->source_count) {
        type_syntax_error(call); /* options were repeated so often that the keys were not found */
    }
    return !call->has_failed;
}

/* The id behind which the client reads on; $ is the last there is. */
static bool read_position(struct type_call *call, size_t argument, struct stream_id last, struct stream_id *ret) {
    struct view text = call->arguments[argument];
    if (view_equal(text, VIEW(">"))) {
        type_error(call, VIEW("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
                              "<consumer> option."));
        return false;
    }
    *ret = last;
    return view_equal(text, VIEW("$")) || read_id(call, argument, ret);
}

static void write_news(struct type_call *call, struct view key, const struct stream *stream, struct stream_id after,
                       int64_t most) {
    struct id_range range = {after, {UINT64_MAX, UINT64_MAX}};
    (void)stream_id_next(&range.first);
    if (call->protocol < 3) {
        resp_write_array(call->reply, 2);
    }
    resp_write_bulk(call->reply, key);
    write_range(call, stream, &range, most, false);
}

void type_xread(struct type_call *call) {
    struct reading reading;
    if (!read_reading(call, &reading)) {
        return;
    }
    struct stream *streams = ARENA_ARRAY(call->arena, struct stream, reading.count);
    struct stream_id *after = ARENA_ARRAY(call->arena, struct stream_id, reading.count);
    size_t *found = ARENA_ARRAY(call->arena, size_t, reading.count);
    size_t found_count = 0;
    for (size_t i = 0; i < reading.count; i++) {
        struct collection *elements = type_open_source(call, i, VALUE_ENTRY);
        if (!read_stream(call, elements, &call->sources[i], &streams[i]) ||
            !read_position(call, reading.keys + reading.count + i, streams[i].last, &after[i])) {
            return;
        }
        uint32_t count = streams[i].count;
        if (count > 0 && stream_id_compare(id_at(&streams[i], count - 1), after[i]) > 0) {
            found[found_count++] = i;
        }
    }
    if (found_count == 0) {
        resp_write_null_array(call->reply, call->protocol);
        return;
    }
    if (call->protocol >= 3) {
        resp_write_map(call->reply, found_count, call->protocol);
    } else {
        resp_write_array(call->reply, found_count);
    }
    for (size_t i = 0; i < found_count; i++) {
        size_t place = found[i];
        write_news(call, call->arguments[reading.keys + place], &streams[place], after[place], reading.most);
    }
}

/* gramme.news key shown after count: of XREAD with BLOCK, what it tells of one key, which its client calls `shown`; 0
 * when there is nothing. After `$`: the last id, as a status. */
void type_news(struct type_call *call) {
    struct stream stream;
    struct stream_id after;
    int64_t most;
    if (call->count != 5) {
        type_syntax_error(call);
        return;
    }
    if (!open_stream(call, &stream) || !read_position(call, 3, stream.last, &after) || !type_integer(call, 4, &most)) {
        return;
    }
    if (type_is(call, 3, VIEW("$"))) {
        uint8_t text[STREAM_ID_TEXT_BYTES_MOST];
        resp_write_raw(call->reply, VIEW("+"));
        resp_write_raw(call->reply, stream_id_text(stream.last, text));
        resp_write_raw(call->reply, VIEW("\r\n"));
    } else if (stream.count > 0 && stream_id_compare(id_at(&stream, stream.count - 1), after) > 0) {
        write_news(call, call->arguments[2], &stream, after, most <= 0 ? INT64_MAX : most);
    } else {
        resp_write_integer(call->reply, 0);
    }
}
