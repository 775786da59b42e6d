/* SORT with BY or GET patterns. The client's node reads the keys that they name, many at a time, as MGET does.
 *
 *      ELEMENTS --> WEIGHTS --> ORDERING --> VALUES --> STORING
 *
 * A phase that has nothing to read is skipped. Without a BY pattern, the collection's coordinator sorts and applies
 * LIMIT, so only the selected elements travel. With STORE, all of this runs inside a transaction
 * (front/transactions/joint.h). */
#include "base/sort.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/pending/scatter.h"
#include "front/scheduling/computations.h"
#include "front/transactions/replies.h"
#include "types/element_cost.h"
#include "types/list_position.h"
#include "types/recipe.h"
#include "types/sort.h"
#include "wire/limit_errors.h"
#include "wire/transactions/transfer_message.h"

enum sort_phase { SORT_ELEMENTS, SORT_WEIGHTS, SORT_ORDERING, SORT_VALUES, SORT_STORING };

/* The pending command's `extra`, followed by the bytes of the patterns. Its pieces are the elements, and its key is
 * the destination. */
struct sort {
    enum sort_phase phase;
    struct sorting options;
    bool stores;
    uint32_t count;      /* of the elements */
    uint32_t first_part; /* of this phase */
    struct view gets[];
};

static struct sort *sort_of(const struct pending *pending) {
    return (struct sort *)(void *)pending->extra.data;
}

static void refuse(struct answer *answer, struct view error) {
    answer_count_failure(answer, OUTCOME_REFUSED, error);
}

static bool refuse_if_error(struct answer *answer) {
    const struct view reply = answer->result->object;
    if (reply.size < 3 || reply.data[0] != '-') {
        return false;
    }
    refuse(answer, view_slice(reply, 1, reply.size - 3));
    return true;
}

/* ---- reading the keys that patterns name ---- */

/* "user:*->name" is the field "name" of a hash. */
struct key_pattern {
    struct view before;
    struct view after;
    struct view field; /* empty for a string */
};

static struct key_pattern split_pattern(struct view text) {
    const size_t star = view_find(text, '*');
    const struct view rest = view_slice(text, star + 1, text.size - star - 1);
    struct key_pattern pattern = {.before = view_slice(text, 0, star), .after = rest};
    for (size_t i = 0; i + 2 < rest.size && pattern.field.size == 0; i++) {
        if (rest.data[i] == '-' && rest.data[i + 1] == '>') {
            pattern.after = view_slice(rest, 0, i);
            pattern.field = view_slice(rest, i + 2, rest.size - i - 2);
        }
    }
    return pattern;
}

/* What a part of the pending command reads. Its `tag` holds this. */
enum read_kind { READ_STRING, READ_FIELD, READ_NOTHING };

static enum read_kind add_read(struct answer *answer, const struct key_pattern *pattern, struct view element,
                               struct buffer *reads) {
    const uint8_t database = answer->pending->session->database;
    struct buffer *text = &answer->front->encoding;
    buffer_clear(text);
    buffer_append_view(text, pattern->before);
    buffer_append_view(text, element);
    buffer_append_view(text, pattern->after);
    const struct view key = database_stored(database, buffer_view(text), answer->arena);
    /* No client can have written such a key, and it must not reach into another database. The part reads the empty
     * name instead, and ignores the result. */
    const bool is_invalid = key.size > LIMIT_KEY_BYTES || (database == 0 && key_has_mark(key));
    write_sized(reads, is_invalid ? VIEW("") : key);
    buffer_clear(text);
    if (pattern->field.size > 0) {
        type_arguments_encode(text, (const struct view[]){VIEW("hget"), VIEW(""), pattern->field}, 3, 2);
    }
    write_sized(reads, buffer_view(text));
    return is_invalid ? READ_NOTHING : pattern->field.size > 0 ? READ_FIELD : READ_STRING;
}

/* Reads each pattern's key for all elements. Returns false if the phase has nothing to wait for. */
static bool begin_phase(struct answer *answer, enum sort_phase phase, const struct view *patterns, size_t count) {
    struct pending *pending = answer->pending;
    struct sort *sort = sort_of(pending);
    struct buffer reads = {0};
    uint32_t part = pending->parts;
    sort->phase = phase;
    sort->first_part = part;
    for (size_t i = 0; i < count; i++) {
        if (!sort_is_pattern(patterns[i])) {
            continue;
        }
        const struct key_pattern pattern = split_pattern(patterns[i]);
        for (struct reader elements = pending_pieces(pending); reader_left(&elements) > 0;) {
            pending_part(pending, part++)->tag = (uint8_t)add_read(answer, &pattern, read_sized(&elements), &reads);
        }
    }
    if (part > sort->first_part) {
        scatter_extend(answer, buffer_view(&reads), part - sort->first_part);
    }
    buffer_release(&reads);
    return part > sort->first_part;
}

/* As in Redis, a key of another type counts as missing. */
static void take_value(struct answer *answer) {
    const enum read_kind kind = pending_part(answer->pending, answer->part)->tag;
    const struct view reply = answer->result->object;
    struct view field;
    if (kind == READ_STRING) {
        const struct value *value = answer_count_shown(answer);
        if (value != NULL && !value_is_element(value)) {
            (void)answer_keep(answer, value->bytes);
        }
    } else if (kind == READ_FIELD && answer->result->reason != REASON_WRONG_TYPE) {
        answer_count(answer);
        if (!refuse_if_error(answer) && replies_read_bulk(reply, &field)) {
            (void)answer_keep(answer, field);
        }
    }
}

/* ---- the elements and their order ---- */

/* An upper bound for the names of all keys that the command reads. */
static size_t name_bytes(const struct pending *pending, size_t selected, size_t longest_element) {
    const struct sort *sort = sort_of(pending);
    const size_t selected_bytes = selected * longest_element;
    size_t bytes = sort->options.by.size * sort->count + pending->pieces_bytes;
    for (size_t i = 0; i < sort->options.get_count; i++) {
        bytes += sort->gets[i].size * selected;
        bytes += selected_bytes < pending->pieces_bytes ? selected_bytes : pending->pieces_bytes;
    }
    return bytes;
}

static void take_elements(struct answer *answer) {
    const struct front_options *limits = &answer->front->options;
    struct pending *pending = answer->pending;
    struct sort *sort = sort_of(pending);
    struct view replies = replies_of_array(answer->result->object);
    size_t longest = 0;
    for (struct view element; replies_read_bulk(replies_take(&replies, 1), &element); sort->count++) {
        pending_add_piece(answer->front, pending, element);
        longest = element.size > longest ? element.size : longest;
    }
    const size_t weights = sort->options.by.size > 0 ? sort->count : 0;
    const size_t selected = weights > 0 ? span_count(sorting_span(&sort->options, sort->count)) : sort->count;
    const size_t results = selected * sort->options.get_count;
    const size_t bytes = name_bytes(pending, selected, longest);
    if (bytes > limits->reply_bytes ||
        !elements_fit(ELEMENTS_LISTED, weights + results, bytes, limits->command_bytes)) {
        answer_count_limit(answer, VIEW(LIMIT_ERROR_ELEMENTS));
        return;
    }
    /* With STORE, the transaction locks every key that it reads, and writes the result in one step. */
    const size_t reads = weights + selected * sort->options.get_pattern_count;
    if (sort->stores && (reads > RECIPE_ONE_STEP_ELEMENTS_MAX || results > RECIPE_ONE_STEP_ELEMENTS_MAX)) {
        answer_count_limit(answer, VIEW(LIMIT_ERROR_SORT_PATTERNS));
        return;
    }
    pending_gather_parts(answer->front, pending, (uint32_t)(2 + reads)); /* with the elements and their ordering */
}

struct weighted {
    double number;    /* with ALPHA: 0 if the weight is missing, so that it comes first, and otherwise 1 */
    struct view text; /* with ALPHA */
    struct view element;
};

static int compare_weighted(const void *left, const void *right) {
    const struct weighted *a = left;
    const struct weighted *b = right;
    const int order = a->number < b->number ? -1 : a->number > b->number ? 1 : view_compare(a->text, b->text);
    return order != 0 ? order : view_compare(a->element, b->element);
}

/* Replaces the elements with those that LIMIT selects, in their order. */
static void order_by_weights(struct answer *answer) {
    struct pending *pending = answer->pending;
    struct sort *sort = sort_of(pending);
    struct reader elements = pending_pieces(pending);
    struct weighted *all = ARENA_ARRAY(answer->arena, struct weighted, sort->count);
    for (uint32_t i = 0; i < sort->count; i++) {
        pace(answer->arena, PACE_ELEMENT);
        const struct part *weight = pending_part(pending, sort->first_part + i);
        all[i] = (struct weighted){.element = arena_copy(answer->arena, read_sized(&elements))};
        if (weight->is_there && sort->options.is_alphabetic) {
            all[i].number = 1;
            all[i].text = blob_view(&weight->bytes);
        } else if (weight->is_there && !double_read_freely(blob_view(&weight->bytes), &all[i].number)) {
            refuse(answer, VIEW(SORT_ERROR_NOT_A_NUMBER));
            return;
        }
    }
    all = sort_stable(all, sort->count, sizeof(*all), compare_weighted, answer->arena);
    const struct span span = sorting_span(&sort->options, sort->count);
    sort->count = span_count(span);
    pending->pieces_bytes = 0;
    for (uint32_t i = 0; i < sort->count; i++) {
        const uint32_t rank = sort->options.is_descending ? span.to - 1 - i : span.from + i;
        pending_add_piece(answer->front, pending, all[rank].element);
        pace(answer->arena, PACE_ELEMENT);
    }
}

/* ---- the result ---- */

struct sort_result {
    struct view text;
    bool is_null;
};

static size_t result_count(const struct sort *sort) {
    return sort->count * sort->options.get_count;
}

static const struct sort_result *list_results(struct answer *answer) {
    const struct sort *sort = sort_of(answer->pending);
    struct sort_result *results = ARENA_ARRAY(answer->arena, struct sort_result, result_count(sort));
    uint32_t next_part = sort->first_part;
    for (size_t get = 0; get < sort->options.get_count; get++) {
        const bool is_pattern = sort_is_pattern(sort->gets[get]);
        struct reader elements = pending_pieces(answer->pending);
        for (size_t i = get; i < result_count(sort); i += sort->options.get_count) {
            if (is_pattern) {
                const struct part *part = pending_part(answer->pending, next_part++);
                results[i] = (struct sort_result){blob_view(&part->bytes), !part->is_there};
            } else if (view_equal(sort->gets[get], VIEW("#"))) {
                results[i] = (struct sort_result){.text = read_sized(&elements)};
            } else {
                results[i] = (struct sort_result){.is_null = true};
            }
        }
    }
    return results;
}

static bool store_results(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    const size_t count = result_count(sort_of(pending));
    const struct sort_result *results = list_results(answer);
    struct buffer items = {0};
    struct rng rng;
    rng_init(&rng, answer->front->now.ns ^ pending->session_id);
    int64_t position = position_number_at(answer->wall);
    for (size_t i = 0; i < count; i++) {
        element_list_add(&items, position_pushed(position++, &rng, answer->arena), results[i].text);
    }
    const bool fits = buffer_size(&items) <= answer->front->options.reply_bytes &&
                      elements_fit(ELEMENTS_WRITTEN, count, buffer_size(&items), answer->front->options.command_bytes);
    if (fits) {
        buffer_clear(&answer->front->encoding);
        *ret_operation = recipe_write(arena_copy(answer->arena, blob_view(&pending->key)), VALUE_ITEM,
                                      buffer_view(&items), 0, &answer->front->encoding, answer->arena);
    } else {
        answer_count_limit(answer, VIEW(LIMIT_ERROR_ELEMENTS));
    }
    buffer_release(&items);
    sort_of(pending)->phase = SORT_STORING;
    return fits;
}

static void finish_sort(struct answer *answer) {
    const size_t count = result_count(sort_of(answer->pending));
    if (!answer_all_good(answer)) {
        return;
    }
    if (sort_of(answer->pending)->stores) {
        resp_write_integer(answer->reply, (int64_t)count);
        return;
    }
    const struct sort_result *results = list_results(answer);
    const struct resp_limit limit = resp_limit_begin(answer->reply, answer->front->options.reply_bytes);
    resp_write_array(answer->reply, count);
    for (size_t i = 0; i < count; i++) {
        if (results[i].is_null) {
            resp_write_null(answer->reply, answer->pending->protocol);
        } else {
            resp_write_bulk(answer->reply, results[i].text);
        }
    }
    if (!resp_limit_end(answer->reply, limit)) {
        answer_limit_error(answer, VIEW(LIMIT_ERROR_REPLY));
    }
}

/* ---- the phases ---- */

static void gather_sort(struct answer *answer) {
    const struct sort *sort = sort_of(answer->pending);
    if (sort->phase == SORT_WEIGHTS || sort->phase == SORT_VALUES) {
        take_value(answer);
        answer->pending->is_cut_short |= answer->pending->tally.failed > 0;
        return;
    }
    answer_count(answer);
    const bool has_reply = sort->phase == SORT_ELEMENTS || sort->count > 0; /* an empty result is a plain delete */
    if (answer->pending->tally.failed == 0 && has_reply && !refuse_if_error(answer) && sort->phase == SORT_ELEMENTS) {
        take_elements(answer);
    }
}

static bool next_phase(struct answer *answer, struct operation *ret_operation) {
    const struct pending *pending = answer->pending;
    struct sort *sort = sort_of(pending);
    if (pending->answered < pending->parts || pending->tally.failed > 0 || sort->phase == SORT_STORING) {
        return false;
    }
    if (sort->phase == SORT_ELEMENTS && begin_phase(answer, SORT_WEIGHTS, &sort->options.by, 1)) {
        return false;
    }
    if (sort->phase == SORT_WEIGHTS) {
        sort->phase = SORT_ORDERING;
        if (sort->options.by.size > 0 && (!computation_run(answer, sort->count) || pending->tally.failed > 0)) {
            return false;
        }
    }
    if (sort->phase == SORT_ORDERING && begin_phase(answer, SORT_VALUES, sort->gets, sort->options.get_count)) {
        return false;
    }
    return sort->stores && store_results(answer, ret_operation);
}

static const struct pending_kind sort_kind = {.gather = gather_sort,
                                              .next = next_phase,
                                              .compute = order_by_weights,
                                              .finish = finish_sort,
                                              .operation.kind = OPERATION_READ,
                                              .has_values = true,
                                              .is_alone = true};

/* ---- starting ---- */

static struct operation read_of_elements(struct call *call, const struct sorting *options) {
    struct view arguments[9] = {VIEW("sort_ro"), call->arguments[1]};
    size_t count = 2;
    if (options->keeps_order || options->by.size > 0) {
        arguments[count++] = VIEW("by");
        arguments[count++] = VIEW("nosort");
    } else if (options->is_alphabetic) {
        arguments[count++] = VIEW("alpha");
    }
    if (options->by.size == 0) {
        arguments[count++] = options->is_descending ? VIEW("desc") : VIEW("asc");
        arguments[count++] = VIEW("limit");
        arguments[count++] = decimal_text(options->start, call->turn->arena);
        arguments[count++] = decimal_text(options->count, call->turn->arena);
    }
    buffer_clear(&call->front->encoding);
    type_arguments_encode(&call->front->encoding, arguments, count, 2);
    return (struct operation){.kind = OPERATION_QUERY,
                              .key = call->arguments[1],
                              .value = arena_copy(call->turn->arena, buffer_view(&call->front->encoding))};
}

static void keep_options(struct call *call, const struct sorting *options, struct pending *pending) {
    const size_t head_bytes = sizeof(struct sort) + options->get_count * sizeof(struct view);
    struct buffer kept = {0};
    memset(buffer_reserve(&kept, head_bytes), 0, head_bytes);
    buffer_commit(&kept, head_bytes);
    write_sized(&kept, options->by);
    for (size_t i = 0; i < options->get_count; i++) {
        write_sized(&kept, options->gets[i]);
    }
    pending->extra = blob_copy(&call->front->blobs, buffer_view(&kept));
    buffer_release(&kept);

    struct sort *sort = sort_of(pending);
    struct reader patterns = reader_of(blob_view(&pending->extra));
    patterns.position = head_bytes;
    sort->options = *options;
    sort->options.gets = sort->gets;
    sort->options.by = read_sized(&patterns);
    for (size_t i = 0; i < options->get_count; i++) {
        sort->gets[i] = read_sized(&patterns);
    }
}

void run_sort_with_patterns(struct call *call, size_t destination) {
    struct type_call parsing = {
        .arguments = call->arguments, .count = call->count, .arena = call->turn->arena, .reply = call->reply};
    struct sorting options;
    if (!sorting_read(&parsing, 2, destination != 0, &options)) {
        call->front->statistics.errors++;
        return;
    }
    if (!call_key_fits(call, call->arguments[1]) ||
        (destination != 0 && !call_key_fits(call, call->arguments[destination])) || call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(call->front, call->session, &sort_kind, 1);
    keep_options(call, &options, pending);
    if (destination != 0) {
        sort_of(pending)->stores = true;
        pending->key = blob_copy(&call->front->blobs, call->arguments[destination]);
    }
    const struct operation read = read_of_elements(call, &options);
    pending_submit(call->front, pending, 0, &read);
    while (call->session->is_on_copies && call->session->scatter != NULL) {
        scatter_continue(call->front, call->session);
    }
}
