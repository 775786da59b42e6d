/* SORT with BY or GET patterns. The client's node reads the keys that they name, many at a time, as MGET does.
 *
 * Without a BY pattern, the collection's coordinator sorts and applies LIMIT, so only the selected elements travel.
 * With STORE, all of this runs inside a transaction (front/joint.h). */
#include "base/sort.h"
#include "front/command_task.h"
#include "front/commands/commands.h"
#include "front/replies.h"
#include "ring/page.h"
#include "types/element_cost.h"
#include "types/list_position.h"
#include "types/recipe.h"
#include "types/sort.h"
#include "wire/limit_errors.h"
#include "wire/transfer_message.h"

struct sort {
    struct sorting options;
    size_t destination; /* the index of that argument, or 0 */
    struct view *elements;
    uint32_t count;
};

struct sort_value {
    struct view text;
    bool exists;
};

static struct view encode_query(struct command_task *task, const struct view *arguments, size_t count) {
    buffer_clear(&task->front->encoding);
    type_arguments_encode(&task->front->encoding, arguments, count, 2);
    return arena_copy(task->arena, buffer_view(&task->front->encoding));
}

/* ---- reading the keys that patterns name ---- */

/* "user:*->name" is the field "name" of a hash. */
struct key_pattern {
    struct view before;
    struct view after;
    struct view query; /* an encoded HGET, or empty for a string */
};

static struct key_pattern split_pattern(struct command_task *task, struct view text) {
    const size_t star = view_find(text, '*');
    const struct view rest = view_slice(text, star + 1, text.size - star - 1);
    struct key_pattern pattern = {.before = view_slice(text, 0, star), .after = rest};
    for (size_t i = 0; i + 2 < rest.size && pattern.query.size == 0; i++) {
        if (rest.data[i] == '-' && rest.data[i + 1] == '>') {
            pattern.after = view_slice(rest, 0, i);
            const struct view hget[] = {VIEW("hget"), VIEW(""), view_slice(rest, i + 2, rest.size - i - 2)};
            pattern.query = encode_query(task, hget, 3);
        }
    }
    return pattern;
}

/* Reads each pattern's key for each element. */
struct lookup {
    const struct sort *sort;
    struct key_pattern *patterns;
    struct sort_value *values;
};

static struct operation make_read(struct command_task *task, void *self, size_t index) {
    struct lookup *lookup = self;
    const struct key_pattern *pattern = &lookup->patterns[index / lookup->sort->count];
    struct buffer *text = &task->front->encoding;
    buffer_clear(text);
    buffer_append_view(text, pattern->before);
    buffer_append_view(text, lookup->sort->elements[index % lookup->sort->count]);
    buffer_append_view(text, pattern->after);
    const struct view key =
        database_stored(task->database, arena_copy(task->scratch, buffer_view(text)), task->scratch);
    /* No client can have written such a key, and it must not reach into another database. The task reads the empty
     * name instead, and ignores the result. */
    const bool is_invalid =
        key.size > LIMIT_KEY_BYTES || (task->database == 0 && (page_has_mark(key) || key_has_mark(key)));
    lookup->values[index] = (struct sort_value){.exists = !is_invalid};
    return (struct operation){.kind = pattern->query.size > 0 ? OPERATION_QUERY : OPERATION_READ,
                              .key = is_invalid ? VIEW("") : key,
                              .value = pattern->query};
}

/* As in Redis, a key of another type counts as missing. */
static void take_value(struct command_task *task, void *self, size_t index, struct answer *answer) {
    struct lookup *lookup = self;
    struct sort_value *value = &lookup->values[index];
    const struct view reply = answer->result->object;
    if (!value->exists || answer->result->reason == REASON_WRONG_TYPE) {
        value->exists = false;
    } else if (lookup->patterns[index / lookup->sort->count].query.size > 0) {
        answer_count(answer);
        value->exists = command_task_check_reply(task, reply) && replies_read_bulk(reply, &value->text);
    } else {
        const struct value *shown = answer_count_shown(answer);
        value->exists = shown != NULL && !value_is_element(shown);
        value->text = value->exists ? shown->bytes : VIEW("");
    }
    value->text = value->exists ? command_task_keep(task, value->text) : VIEW("");
}

/* Returns the values of one pattern after another, or NULL after a failure. Texts that are no patterns are skipped. */
static const struct sort_value *look_up(struct command_task *task, const struct sort *sort, const struct view *texts,
                                        size_t text_count) {
    struct lookup lookup = {.sort = sort, .patterns = ARENA_ARRAY(task->arena, struct key_pattern, text_count)};
    size_t count = 0;
    for (size_t i = 0; i < text_count; i++) {
        if (sort_is_pattern(texts[i])) {
            lookup.patterns[count++] = split_pattern(task, texts[i]);
        }
    }
    const struct command_batch reads = {count * sort->count, make_read, take_value, &lookup};
    lookup.values = ARENA_ARRAY(task->arena, struct sort_value, reads.count);
    return command_task_submit(task, &reads) ? lookup.values : NULL;
}

/* ---- the elements and their order ---- */

static bool read_elements(struct command_task *task, struct sort *sort) {
    const struct sorting *options = &sort->options;
    struct view arguments[9] = {VIEW("sort_ro"), task->arguments[1]};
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
        arguments[count++] = decimal_text(options->start, task->scratch);
        arguments[count++] = decimal_text(options->count, task->scratch);
    }
    const struct operation query = {
        .kind = OPERATION_QUERY, .key = arguments[1], .value = encode_query(task, arguments, count)};
    struct view reply;
    if (!command_task_apply(task, &query, &reply) || !command_task_check_reply(task, reply)) {
        return false;
    }
    for (struct view rest = replies_of_array(reply), element; replies_read_bulk(replies_take(&rest, 1), &element);) {
        sort->elements = arena_grow(task->arena, sort->elements, sort->count, sizeof(element));
        sort->elements[sort->count++] = element;
    }
    return true;
}

/* An upper bound for the names of all keys that the command reads. */
static size_t name_bytes(const struct sort *sort, size_t selected) {
    size_t total = 0;
    size_t longest = 0;
    for (uint32_t i = 0; i < sort->count; i++) {
        total += sort->elements[i].size;
        longest = sort->elements[i].size > longest ? sort->elements[i].size : longest;
    }
    size_t bytes = sort->options.by.size * sort->count + total;
    for (size_t i = 0; i < sort->options.get_count; i++) {
        bytes += sort->options.gets[i].size * selected + (selected * longest < total ? selected * longest : total);
    }
    return bytes;
}

static bool check_limits(struct command_task *task, const struct sort *sort) {
    const struct front_options *limits = &task->front->options;
    const size_t weights = sort->options.by.size > 0 ? sort->count : 0;
    const size_t selected = weights > 0 ? span_count(sorting_span(&sort->options, sort->count)) : sort->count;
    const size_t results = selected * sort->options.get_count;
    const size_t bytes = name_bytes(sort, selected);
    if (bytes > limits->reply_bytes ||
        !elements_fit(ELEMENTS_LISTED, weights + results, bytes, limits->command_bytes)) {
        return command_task_fail_limit(task, VIEW(LIMIT_ERROR_ELEMENTS));
    }
    /* With STORE, the transaction locks every key that it reads, and writes the result in one step. */
    const size_t reads = weights + selected * sort->options.get_pattern_count;
    if (sort->destination != 0 && (reads > RECIPE_ONE_STEP_ELEMENTS_MAX || results > RECIPE_ONE_STEP_ELEMENTS_MAX)) {
        return command_task_fail_limit(task, VIEW(LIMIT_ERROR_SORT_PATTERNS));
    }
    return true;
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
static bool order_by_weights(struct command_task *task, struct sort *sort) {
    const struct sort_value *weights = look_up(task, sort, &sort->options.by, 1);
    if (weights == NULL) {
        return false;
    }
    struct weighted *all = ARENA_ARRAY(task->scratch, struct weighted, sort->count);
    for (uint32_t i = 0; i < sort->count; i++) {
        all[i] = (struct weighted){.element = sort->elements[i]};
        if (weights[i].exists && sort->options.is_alphabetic) {
            all[i].number = 1;
            all[i].text = weights[i].text;
        } else if (weights[i].exists && !score_parse_freely(weights[i].text, &all[i].number)) {
            return command_task_fail(task, VIEW(SORT_ERROR_NOT_A_NUMBER));
        }
    }
    all = sort_stable(all, sort->count, sizeof(*all), compare_weighted, task->scratch);
    const struct span span = sorting_span(&sort->options, sort->count);
    sort->count = span_count(span);
    for (uint32_t i = 0; i < sort->count; i++) {
        sort->elements[i] = all[sort->options.is_descending ? span.to - 1 - i : span.from + i].element;
    }
    return true;
}

/* ---- the result ---- */

/* Returns NULL after a failure. */
static const struct sort_value *read_results(struct command_task *task, const struct sort *sort) {
    const struct sorting *options = &sort->options;
    const struct sort_value *values = look_up(task, sort, options->gets, options->get_count);
    if (values == NULL) {
        return NULL;
    }
    struct sort_value *results = ARENA_ARRAY(task->scratch, struct sort_value, sort->count * options->get_count);
    for (size_t get = 0; get < options->get_count; get++) {
        const bool is_pattern = sort_is_pattern(options->gets[get]);
        const bool is_element = view_equal(options->gets[get], VIEW("#"));
        for (size_t i = 0; i < sort->count; i++) {
            const struct sort_value element = {is_element ? sort->elements[i] : VIEW(""), is_element};
            results[i * options->get_count + get] = is_pattern ? *values++ : element;
        }
    }
    return results;
}

static void store_results(struct command_task *task, struct view key, const struct sort_value *results, size_t count) {
    struct front *front = task->front;
    struct buffer items = {0};
    struct rng rng;
    rng_init(&rng, front->now.ns ^ task->pending->session_id);
    int64_t position = position_number_at(task->wall);
    for (size_t i = 0; i < count; i++) {
        element_list_add(&items, position_pushed(position++, &rng, task->scratch), results[i].text);
    }
    if (buffer_size(&items) > front->options.reply_bytes ||
        !elements_fit(ELEMENTS_WRITTEN, count, buffer_size(&items), front->options.command_bytes)) {
        buffer_release(&items);
        (void)command_task_fail_limit(task, VIEW(LIMIT_ERROR_ELEMENTS));
        return;
    }
    buffer_clear(&front->encoding);
    const struct operation write =
        recipe_write(arena_copy(task->arena, key), VALUE_ITEM, buffer_view(&items), 0, &front->encoding, task->arena);
    buffer_release(&items);
    struct view reply;
    /* An empty result is a plain delete, which has no reply. */
    if (command_task_apply(task, &write, &reply) && (count == 0 || command_task_check_reply(task, reply))) {
        resp_write_integer(&task->reply, (int64_t)count);
    }
}

static void write_results(struct command_task *task, const struct sort_value *results, size_t count) {
    const struct resp_limit limit = resp_limit_begin(&task->reply, task->front->options.reply_bytes);
    resp_write_array(&task->reply, count);
    for (size_t i = 0; i < count; i++) {
        if (results[i].exists) {
            resp_write_bulk(&task->reply, results[i].text);
        } else {
            resp_write_null(&task->reply, task->pending->protocol);
        }
    }
    if (!resp_limit_end(&task->reply, limit)) {
        (void)command_task_fail_limit(task, VIEW(LIMIT_ERROR_REPLY));
    }
}

static void sort_with_patterns(struct command_task *task) {
    struct sort sort = {.destination = command_next_key(task->pending->command, task->arguments, task->count, 1)};
    struct type_call parsing = {
        .arguments = task->arguments, .count = task->count, .arena = task->arena, .reply = &task->reply};
    if (!sorting_read(&parsing, 2, sort.destination != 0, &sort.options) || !read_elements(task, &sort) ||
        !check_limits(task, &sort)) {
        return;
    }
    if (sort.options.by.size > 0 && !order_by_weights(task, &sort)) {
        return;
    }
    const struct sort_value *results = read_results(task, &sort);
    const size_t count = sort.count * sort.options.get_count;
    if (results != NULL && sort.destination != 0) {
        store_results(task, task->arguments[sort.destination], results, count);
    } else if (results != NULL) {
        write_results(task, results, count);
    }
}

void run_sort_with_patterns(struct call *call, size_t destination) {
    if (call_key_fits(call, call->arguments[1]) &&
        (destination == 0 || call_key_fits(call, call->arguments[destination]))) {
        command_task_start(call, sort_with_patterns);
    }
}
