#include "front/commands/collections/source_batches.h"

#include "base/text/decimal.h"
#include "front/pending/answer.h"
#include "orset/part.h"
#include "types/element_cost.h"
#include "wire/limit_errors.h"
#include "wire/resp/resp_reader.h"

#define BATCH_MEMBERS "512"

#define NO_DRIVER     UINT32_MAX

/* ---- the list of large sources ---- */

struct large_source {
    uint32_t index;
    enum value_type kind;
    struct view key;
    size_t next; /* the offset of the following one */
};

static struct large_source large_source_at(const struct answer *answer, size_t offset) {
    struct reader reader = reader_of(blob_view(&answer->pending->key));
    struct large_source source;
    reader.position = offset;
    source.index = read_u32(&reader);
    source.kind = (enum value_type)read_u8(&reader);
    source.key = read_sized(&reader);
    source.next = reader.position;
    return source;
}

static size_t list_end(const struct answer *answer) {
    return answer->pending->key.size;
}

/* ---- kept members ---- */

struct source_member {
    uint32_t source;
    struct view name;
    struct view score; /* empty in a set */
};

static void keep(struct source_batches *batches, struct answer *answer, struct source_member member) {
    struct buffer *piece = &answer->front->encoding;
    buffer_clear(piece);
    write_varint(piece, member.source);
    write_sized(piece, member.name);
    write_bytes(piece, member.score);
    pending_add_piece(answer->front, answer->pending, buffer_view(piece));
    batches->kept_count++;
}

static struct source_member next_member(struct reader *pieces) {
    struct reader piece = reader_of(read_sized(pieces));
    struct source_member member = {.source = (uint32_t)read_varint(&piece)};
    member.name = read_sized(&piece);
    member.score = read_bytes(&piece, reader_left(&piece));
    return member;
}

static struct reader batch_of(const struct source_batches *batches, const struct answer *answer) {
    struct reader batch = pending_pieces(answer->pending);
    batch.position = batches->batch_start;
    return batch;
}

/* ---- requests ---- */

static struct operation request(struct answer *answer, struct view *arguments, size_t count, struct view key) {
    struct buffer *encoded = &answer->front->encoding;
    buffer_clear(encoded);
    type_arguments_encode(encoded, arguments, count, 2);
    return (struct operation){.kind = OPERATION_QUERY,
                              .key = arena_copy(answer->arena, key),
                              .value = arena_copy(answer->arena, buffer_view(encoded))};
}

static struct operation scan_request(struct source_batches *batches, struct answer *answer) {
    struct large_source source = large_source_at(answer, batches->scanned);
    uint8_t cursor[DECIMAL_BYTES_MOST];
    struct view arguments[] = {source.kind == VALUE_SCORE ? VIEW("zscan") : VIEW("sscan"), source.key,
                               view_of(cursor, (size_t)(decimal_store(cursor, batches->cursor) - cursor)),
                               VIEW("count"), VIEW(BATCH_MEMBERS)};
    batches->asked = batches->scanned;
    return request(answer, arguments, sizeof(arguments) / sizeof(arguments[0]), source.key);
}

/* The arguments of a lookup: two unset ones, then the driver's members in the batch. */
static struct view *candidates_of(const struct source_batches *batches, struct answer *answer, size_t *ret_count) {
    struct view *arguments = NULL;
    size_t count = 0;
    for (struct reader batch = batch_of(batches, answer); count < 2 || reader_left(&batch) > 0;) {
        struct source_member member =
            count < 2 ? (struct source_member){.source = batches->driver} : next_member(&batch);
        if (member.source == batches->driver) {
            arguments = arena_grow(answer->arena, arguments, count, sizeof(*arguments));
            arguments[count++] = member.name;
        }
    }
    *ret_count = count;
    return arguments;
}

/* Looks up the candidates in the large source at `offset` or the one after it. Returns false if the batch is done. */
static bool look_up(struct source_batches *batches, struct answer *answer, size_t offset,
                    struct operation *ret_operation) {
    bool is_driver = offset < list_end(answer) && offset == batches->scanned;
    batches->asked = is_driver ? large_source_at(answer, offset).next : offset;
    if (batches->operation == SET_UNION || batches->asked == list_end(answer)) {
        return false;
    }
    size_t count;
    struct view *arguments = candidates_of(batches, answer, &count);
    struct large_source source = large_source_at(answer, batches->asked);
    arguments[0] = source.kind == VALUE_SCORE ? VIEW("zmscore") : VIEW("smismember");
    if (count > 2) {
        *ret_operation = request(answer, arguments, count, source.key);
    }
    return count > 2;
}

/* ---- answers ---- */

static struct view score_of(const struct resp_reply *text, struct arena *arena) {
    double score = 0;
    (void)double_read(text->text, &score);
    return score_bytes(score, arena);
}

static bool take_scan(struct source_batches *batches, struct answer *answer, const struct resp_reply *reply) {
    struct large_source source = large_source_at(answer, batches->scanned);
    size_t step = source.kind == VALUE_SCORE ? 2 : 1;
    if (reply->count != 2 || !view_to_uint64(reply->items[0].text, &batches->cursor)) {
        return false;
    }
    const struct resp_reply *found = &reply->items[1];
    for (size_t i = 0; i + step <= found->count; i += step) {
        struct view score = step == 2 ? score_of(&found->items[i + 1], answer->arena) : (struct view){0};
        keep(batches, answer, (struct source_member){source.index, found->items[i].text, score});
    }
    return true;
}

/* A candidate's entry from the driver is followed by its entries from the sources that have been asked. */
static bool take_lookup(struct source_batches *batches, struct answer *answer, const struct resp_reply *reply) {
    struct large_source source = large_source_at(answer, batches->asked);
    struct reader rest = batch_of(batches, answer);
    struct reader batch = reader_of(arena_copy(answer->arena, read_bytes(&rest, reader_left(&rest))));
    size_t candidates = 0;
    bool stays = false;
    answer->pending->pieces_bytes = batches->batch_start;
    while (reader_left(&batch) > 0) {
        struct source_member member = next_member(&batch);
        batches->kept_count--;
        if (member.source != batches->driver) {
            if (stays) {
                keep(batches, answer, member);
            }
            continue;
        }
        if (candidates == reply->count) {
            return false;
        }
        const struct resp_reply *item = &reply->items[candidates++];
        bool is_found = source.kind == VALUE_SCORE ? item->kind != RESP_REPLY_NULL : item->integer == 1;
        stays = is_found == (batches->operation == SET_INTERSECTION);
        if (stays) {
            keep(batches, answer, member);
        }
        if (stays && is_found && !batches->only_counts) {
            struct view score = source.kind == VALUE_SCORE ? score_of(item, answer->arena) : (struct view){0};
            keep(batches, answer, (struct source_member){source.index, member.name, score});
        }
    }
    return true;
}

/* The key may have got another type since the first read. */
static bool take_answer(struct source_batches *batches, struct answer *answer) {
    struct resp_reader reader = {0};
    const struct resp_reply *reply;
    size_t consumed;
    bool is_read = resp_read(&reader, answer->result->object, answer->arena, &consumed, &reply) == RESP_REPLY_READY;
    if (is_read && reply->kind == RESP_REPLY_ERROR) {
        answer_count_failure(answer, OUTCOME_REFUSED, reply->text);
        return false;
    }
    if (!is_read || !(batches->asked == batches->scanned ? take_scan : take_lookup)(batches, answer, reply)) {
        answer_count_failure(answer, OUTCOME_REFUSED,
                             VIEW("IOERR the data stored under one of the keys cannot be read"));
        return false;
    }
    if (!batches->only_counts && !elements_fit(ELEMENTS_COMBINED, batches->kept_count, answer->pending->pieces_bytes,
                                               answer->front->options.command_bytes)) {
        answer_count_limit(answer, VIEW(LIMIT_ERROR_ELEMENTS));
        return false;
    }
    return true;
}

/* Returns false if there is no further batch. */
static bool end_batch(struct source_batches *batches, struct answer *answer) {
    if (batches->only_counts) {
        answer->pending->pieces_bytes = 0;
        batches->kept_count = batches->kept_count < batches->limit ? batches->kept_count : batches->limit;
    }
    batches->batch_start = answer->pending->pieces_bytes;
    if (batches->cursor == 0 && batches->operation == SET_UNION) {
        batches->scanned = large_source_at(answer, batches->scanned).next;
        return batches->scanned < list_end(answer);
    }
    return batches->cursor != 0 && !(batches->only_counts && batches->kept_count == batches->limit);
}

bool source_batches_continue(struct source_batches *batches, struct answer *answer, struct operation *ret_operation) {
    if (!take_answer(batches, answer)) {
        return false;
    }
    size_t next = batches->asked == batches->scanned ? 0 : large_source_at(answer, batches->asked).next;
    if (look_up(batches, answer, next, ret_operation)) {
        return true;
    }
    if (!end_batch(batches, answer)) {
        return false;
    }
    *ret_operation = scan_request(batches, answer);
    return true;
}

/* ---- the start ---- */

/* The names are those of ZINTER, SINTERCARD and so on, after their first letter. */
static bool name_starts_with(const struct type_call *call, struct view start) {
    return view_starts_with(view_slice(call->arguments[0], 1, call->arguments[0].size - 1), start);
}

static uint32_t choose_driver(const struct type_call *call, enum set_operation operation) {
    uint32_t smallest = 0;
    uint64_t smallest_count = UINT64_MAX;
    for (uint32_t i = 0; operation == SET_INTERSECTION && i < call->source_count; i++) {
        const struct object *source = &call->sources[i];
        uint64_t count = source->collection != NULL ? UINT32_MAX + part_count(source->collection) : source->value_count;
        smallest = count < smallest_count ? i : smallest;
        smallest_count = count < smallest_count ? count : smallest_count;
    }
    return operation == SET_UNION ? NO_DRIVER : smallest;
}

/* The only option of SINTERCARD and ZINTERCARD is LIMIT, and the last one applies. */
static uint64_t limit_of(const struct type_call *call) {
    int64_t limit = 0;
    if (call->count > 2 + call->source_count) {
        (void)view_to_int64(call->arguments[call->count - 1], &limit);
    }
    return limit > 0 ? (uint64_t)limit : UINT64_MAX;
}

/* Returns the driver's offset in the list, or the list's end if the driver is small. */
static size_t list_large_sources(struct answer *answer, const struct type_call *call, struct view keys,
                                 uint32_t driver) {
    struct buffer *list = &answer->front->encoding;
    struct reader names = reader_of(keys);
    size_t driver_offset = SIZE_MAX;
    buffer_clear(list);
    for (uint32_t i = 0; i < call->source_count; i++) {
        struct view key = read_sized(&names);
        if (call->sources[i].collection != NULL) {
            driver_offset = i == driver ? buffer_size(list) : driver_offset;
            write_u32(list, i);
            write_u8(list, (uint8_t)call->sources[i].collection->kind);
            write_sized(list, key);
        }
    }
    answer->pending->key = blob_copy(&answer->front->blobs, buffer_view(list));
    return driver_offset == SIZE_MAX ? buffer_size(list) : driver_offset;
}

bool source_batches_begin(struct source_batches *batches, struct answer *answer, const struct type_call *call,
                          struct view keys, struct operation *ret_operation) {
    enum set_operation operation = name_starts_with(call, VIEW("inter"))  ? SET_INTERSECTION
                                   : name_starts_with(call, VIEW("diff")) ? SET_DIFFERENCE
                                                                          : SET_UNION;
    *batches = (struct source_batches){.operation = operation, .driver = choose_driver(call, operation)};
    size_t driver_offset = list_large_sources(answer, call, keys, batches->driver);
    batches->scanned = operation == SET_UNION ? 0 : driver_offset;
    if (batches->scanned < list_end(answer)) {
        batches->only_counts = name_starts_with(call, VIEW("intercard")); /* all its sources are large */
        batches->limit = batches->only_counts ? limit_of(call) : 0;
        *ret_operation = scan_request(batches, answer);
        return true;
    }
    enum value_type kind = type_source_kind(call, batches->driver) == VALUE_SCORE ? VALUE_SCORE : VALUE_MEMBER;
    struct item_list members =
        collection_list(collection_of(&call->sources[batches->driver], kind, call->now, answer->arena));
    for (uint32_t i = 0; i < members.count; i++) {
        keep(batches, answer, (struct source_member){batches->driver, members.items[i]->name, members.items[i]->bytes});
    }
    return look_up(batches, answer, 0, ret_operation);
}

/* ---- the end ---- */

/* The values get no hashes and their object no context, because only collection_of() reads them. */
static void add_value(struct object *source, struct source_member member, struct arena *arena) {
    size_t capacity = VARINT_BYTES_MOST + member.name.size + member.score.size;
    struct buffer bytes = {.data = arena_take(arena, capacity), .capacity = capacity};
    struct value *values = (struct value *)source->values;
    write_sized(&bytes, member.name);
    write_bytes(&bytes, member.score);
    values[source->value_count] = (struct value){
        .dot = {1, (uint64_t)source->value_count + 1},
        .time = {1},
        .type = member.score.size > 0 ? VALUE_SCORE : VALUE_MEMBER,
        .format = VALUE_FORMAT,
        .bytes = buffer_view(&bytes),
    };
    source->value_count++;
}

struct element_source **source_batches_reduce(const struct source_batches *batches, struct answer *answer,
                                              struct object *sources, uint32_t count) {
    uint32_t *kept = ARENA_ZEROED(answer->arena, uint32_t, count);
    for (struct reader pieces = pending_pieces(answer->pending); reader_left(&pieces) > 0;) {
        kept[next_member(&pieces).source]++;
        pace(answer->arena, PACE_COMPARISON);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (i == batches->driver || sources[i].collection != NULL) {
            sources[i] = object_empty();
            sources[i].values = ARENA_ARRAY(answer->arena, struct value, kept[i]);
        }
    }
    for (struct reader pieces = pending_pieces(answer->pending); reader_left(&pieces) > 0;) {
        struct source_member member = next_member(&pieces);
        add_value(&sources[member.source], member, answer->arena);
        pace(answer->arena, PACE_ELEMENT + member.name.size / PACE_BYTES_PER_UNIT);
    }
    answer->pending->pieces_bytes = 0;
    struct element_source **stored = ARENA_ARRAY(answer->arena, struct element_source *, count);
    for (uint32_t i = 0; i < count; i++) {
        stored[i] = kept[i] > 0
                        ? collection_of(&sources[i], sources[i].values[0].type, answer->wall, answer->arena)->source
                        : NULL;
    }
    return stored;
}
