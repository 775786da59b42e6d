#include "items/expression.h"

#include "base/sort.h"
#include "items/text.h"

enum { NO_EXPRESSION = 0xff };

static const struct {
    const char *name;
    uint32_t operands_min;
    uint32_t operands_max;
} kinds[EXPRESSION_KINDS] = {
    [EXPRESSION_PATH] = {"", 0, 0},
    [EXPRESSION_VALUE] = {"", 0, 0},
    [EXPRESSION_SIZE] = {"size", 1, 1},
    [EXPRESSION_IF_NOT_EXISTS] = {"if_not_exists", 2, 2},
    [EXPRESSION_LIST_APPEND] = {"list_append", 2, 2},
    [EXPRESSION_PLUS] = {"+", 2, 2},
    [EXPRESSION_MINUS] = {"-", 2, 2},
    [EXPRESSION_EQUAL] = {"=", 2, 2},
    [EXPRESSION_NOT_EQUAL] = {"<>", 2, 2},
    [EXPRESSION_LESS] = {"<", 2, 2},
    [EXPRESSION_LESS_OR_EQUAL] = {"<=", 2, 2},
    [EXPRESSION_GREATER] = {">", 2, 2},
    [EXPRESSION_GREATER_OR_EQUAL] = {">=", 2, 2},
    [EXPRESSION_BETWEEN] = {"BETWEEN", 3, 3},
    [EXPRESSION_IN] = {"IN", 2, UINT32_MAX},
    [EXPRESSION_EXISTS] = {"attribute_exists", 1, 1},
    [EXPRESSION_NOT_EXISTS] = {"attribute_not_exists", 1, 1},
    [EXPRESSION_HAS_TYPE] = {"attribute_type", 2, 2},
    [EXPRESSION_BEGINS_WITH] = {"begins_with", 2, 2},
    [EXPRESSION_CONTAINS] = {"contains", 2, 2},
    [EXPRESSION_AND] = {"AND", 2, UINT32_MAX},
    [EXPRESSION_OR] = {"OR", 2, UINT32_MAX},
    [EXPRESSION_NOT] = {"NOT", 1, 1},
    [EXPRESSION_SET] = {"SET", 2, 2},
    [EXPRESSION_REMOVE] = {"REMOVE", 1, 1},
    [EXPRESSION_ADD] = {"ADD", 2, 2},
    [EXPRESSION_DELETE] = {"DELETE", 2, 2},
    [EXPRESSION_ADD_OR_APPEND] = {"ADD", 2, 2},
    [EXPRESSION_SERIES] = {"", 0, UINT32_MAX},
};

struct view expression_kind_name(enum expression_kind kind) {
    return view_of_string(kinds[kind].name);
}

bool expression_kind_takes(enum expression_kind kind, size_t operands) {
    return operands >= kinds[kind].operands_min && operands <= kinds[kind].operands_max;
}

/* ---- building ---- */

void expression_add(struct expression *expression, struct expression *operand, struct arena *arena) {
    expression->operands = arena_grow(arena, expression->operands, expression->count, sizeof(struct expression *));
    expression->operands[expression->count++] = operand;
}

struct expression *expression_new(enum expression_kind kind, struct expression *first, struct expression *second,
                                  struct arena *arena) {
    struct expression *expression = ARENA_ARRAY(arena, struct expression, 1);
    *expression = (struct expression){.kind = kind};
    if (first != NULL) {
        expression_add(expression, first, arena);
    }
    if (second != NULL) {
        expression_add(expression, second, arena);
    }
    return expression;
}

struct expression *expression_of_name(struct view name, struct arena *arena) {
    struct expression *expression = expression_new(EXPRESSION_PATH, NULL, NULL, arena);
    expression->path = (struct path){ARENA_ARRAY(arena, struct path_step, 1), 1};
    expression->path.steps[0] = (struct path_step){.name = name};
    return expression;
}

struct expression *expression_of_value(struct attribute value, struct arena *arena) {
    struct expression *expression = expression_new(EXPRESSION_VALUE, NULL, NULL, arena);
    expression->value = value;
    return expression;
}

struct expression *expression_join(enum expression_kind kind, struct expression *first, struct expression *second,
                                   struct arena *arena) {
    if (first == NULL || second == NULL) {
        return first != NULL ? first : second;
    }
    if (first->kind != kind || first->has_parentheses) {
        return expression_new(kind, first, second, arena);
    }
    expression_add(first, second, arena);
    return first;
}

/* ---- paths ---- */

bool expression_mentions(const struct expression *expression, struct view name) {
    if (expression == NULL || expression->kind == EXPRESSION_PATH) {
        return expression != NULL && view_equal(expression->path.steps[0].name, name);
    }
    for (uint32_t i = 0; i < expression->count; i++) {
        if (expression_mentions(expression->operands[i], name)) {
            return true;
        }
    }
    return false;
}

static int compare_steps(struct path_step a, struct path_step b) {
    const int order = view_compare(a.name, b.name);
    return order != 0 ? order : (a.index > b.index) - (a.index < b.index);
}

static uint32_t common_steps(struct path a, struct path b) {
    uint32_t common = 0;
    while (common < a.count && common < b.count && compare_steps(a.steps[common], b.steps[common]) == 0) {
        common++;
    }
    return common;
}

int path_compare(struct path a, struct path b) {
    const uint32_t common = common_steps(a, b);
    return common < a.count && common < b.count ? compare_steps(a.steps[common], b.steps[common])
                                                : (a.count > b.count) - (a.count < b.count);
}

struct view path_text(struct path path, struct arena *arena) {
    struct buffer steps = {0};
    for (const struct path_step *step = path.steps; step < path.steps + path.count; step++) {
        text_list_add(&steps,
                      step->name.size > 0 ? step->name : FORMAT(arena, "[%]", text_of_integer(arena, step->index)));
    }
    const struct view list = arena_adopt(arena, &steps);
    return FORMAT(arena, "[%]", list);
}

struct numbered_element {
    struct expression *element;
    uint32_t number;
};

static int compare_elements(const void *a, const void *b) {
    return path_compare(expression_target(((const struct numbered_element *)a)->element),
                        expression_target(((const struct numbered_element *)b)->element));
}

struct view expression_sort_series(struct expression *series, struct arena *arena) {
    struct numbered_element *sorted = ARENA_ARRAY(arena, struct numbered_element, series->count);
    for (uint32_t i = 0; i < series->count; i++) {
        sorted[i] = (struct numbered_element){series->operands[i], i};
    }
    sorted = sort_stable(sorted, series->count, sizeof(*sorted), compare_elements, arena);
    for (uint32_t i = 0; i < series->count; i++) {
        series->operands[i] = sorted[i].element;
    }
    for (uint32_t i = 1; i < series->count; i++) {
        const bool is_in_order = sorted[i - 1].number < sorted[i].number;
        const struct path one = expression_target(sorted[is_in_order ? i - 1 : i].element);
        const struct path two = expression_target(sorted[is_in_order ? i : i - 1].element);
        const uint32_t common = common_steps(one, two);
        const bool overlap = common == one.count || common == two.count;
        if (overlap || (one.steps[common].name.size == 0) != (two.steps[common].name.size == 0)) {
            return FORMAT(arena,
                          "Two document paths % with each other; must remove or rewrite one of these paths; "
                          "path one: %, path two: %",
                          overlap ? VIEW("overlap") : VIEW("conflict"), path_text(one, arena), path_text(two, arena));
        }
    }
    return VIEW("");
}

/* ---- encoding ---- */

void expression_write(struct buffer *buffer, const struct expression *expression) {
    write_u8(buffer, expression != NULL ? (uint8_t)expression->kind : NO_EXPRESSION);
    if (expression == NULL) {
        return;
    }
    if (expression->kind == EXPRESSION_VALUE) {
        attribute_write(buffer, expression->value);
        return;
    }
    write_varint(buffer, expression->kind == EXPRESSION_PATH ? expression->path.count : expression->count);
    for (uint32_t i = 0; i < expression->path.count; i++) {
        write_sized(buffer, expression->path.steps[i].name);
        write_varint(buffer, expression->path.steps[i].index);
    }
    for (uint32_t i = 0; i < expression->count; i++) {
        expression_write(buffer, expression->operands[i]);
    }
}

static struct path read_path(struct reader *reader, uint64_t count, struct arena *arena) {
    reader->failed = reader->failed || count == 0 || count > ITEM_LEVELS_MAX;
    const uint32_t steps = reader->failed ? 0 : (uint32_t)count;
    const struct path path = {ARENA_ARRAY(arena, struct path_step, steps), steps};
    for (uint32_t i = 0; i < steps; i++) {
        path.steps[i].name = read_sized(reader);
        path.steps[i].index = (uint32_t)read_varint(reader);
    }
    return path;
}

/* Whether expression_target() may be called for it. */
static bool has_target(const struct expression *element) {
    return element->kind == EXPRESSION_PATH || (element->kind >= EXPRESSION_SET && element->kind < EXPRESSION_SERIES &&
                                                element->operands[0]->kind == EXPRESSION_PATH);
}

static struct expression *read_at_depth(struct reader *reader, uint32_t depth, struct arena *arena) {
    const uint8_t kind = read_u8(reader);
    if (reader->failed || kind >= EXPRESSION_KINDS || depth > 2 * EXPRESSION_DEPTH_MAX) {
        reader->failed = reader->failed || kind != NO_EXPRESSION || depth > 0;
        return NULL;
    }
    if (kind == EXPRESSION_VALUE) {
        return expression_of_value(attribute_read(reader), arena);
    }
    struct expression *expression = expression_new((enum expression_kind)kind, NULL, NULL, arena);
    const uint64_t count = read_varint(reader);
    if (kind == EXPRESSION_PATH) {
        expression->path = read_path(reader, count, arena);
        return expression;
    }
    reader->failed = reader->failed || !expression_kind_takes(expression->kind, (size_t)count);
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        struct expression *operand = read_at_depth(reader, depth + 1, arena);
        reader->failed = reader->failed || operand == NULL || (kind == EXPRESSION_SERIES && !has_target(operand));
        expression_add(expression, operand, arena);
    }
    return expression;
}

struct expression *expression_read(struct reader *reader, struct arena *arena) {
    struct expression *expression = read_at_depth(reader, 0, arena);
    return reader->failed ? NULL : expression;
}
