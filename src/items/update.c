/* Updates and projections. Both walk an item and a sorted series of paths side by side, so each takes one pass. */
#include "items/evaluate.h"

#include "items/number.h"
#include "items/text.h"

/* Short expressions can copy a large value many times. Their result would be too large, but is not built to find out.
 */
enum { COMPUTED_BYTES_MAX = 32 * ITEM_BYTES_MAX };

#define WRONG_OPERAND "An operand in the update expression has an incorrect data type"
#define INVALID_PATH  "The document path provided in the update expression is invalid for update"

struct walk {
    const struct expression *series;
    const struct attribute *values; /* for each action: what its path gets, or nothing to remove it. NULL: projects */
    struct attribute item;
    struct arena *arena;
    size_t computed_bytes;
    const char *problem;
};

/* The elements of the series from `from` up to `to`, whose first `level` steps are equal. */
struct branch {
    uint32_t from;
    uint32_t to;
    uint32_t level;
};

static struct attribute fail(struct walk *walk, const char *problem) {
    walk->problem = walk->problem != NULL ? walk->problem : problem;
    return NO_ATTRIBUTE;
}

/* ---- the values of actions ---- */

static struct attribute add_numbers(struct walk *walk, struct attribute a, struct attribute b, bool subtracts) {
    struct attribute sum = {.type = ATTRIBUTE_NUMBER};
    const char *problem = a.type == ATTRIBUTE_NUMBER && b.type == ATTRIBUTE_NUMBER
                              ? number_add(a.bytes, b.bytes, subtracts, walk->arena, &sum.bytes)
                              : WRONG_OPERAND;
    return problem != NULL ? fail(walk, problem) : sum;
}

static struct attribute append_lists(struct walk *walk, struct attribute a, struct attribute b) {
    if (a.type != ATTRIBUTE_LIST || b.type != ATTRIBUTE_LIST) {
        return fail(walk, WRONG_OPERAND);
    }
    return (struct attribute){ATTRIBUTE_LIST, FORMAT(walk->arena, "%%", a.bytes, b.bytes)};
}

static struct attribute counted(struct walk *walk, struct attribute value) {
    walk->computed_bytes += value.bytes.size;
    return walk->computed_bytes > COMPUTED_BYTES_MAX ? fail(walk, UPDATE_TOO_LARGE) : value;
}

static struct attribute compute(struct walk *walk, const struct expression *operand) {
    if (operand->kind == EXPRESSION_VALUE) {
        return counted(walk, operand->value);
    }
    if (operand->kind == EXPRESSION_PATH) {
        const struct attribute value = item_find(walk->item, operand->path);
        return attribute_exists(value)
                   ? counted(walk, value)
                   : fail(walk, "The provided expression refers to an attribute that does not exist in the item");
    }
    if (operand->kind == EXPRESSION_IF_NOT_EXISTS) {
        const bool exists = attribute_exists(item_find(walk->item, operand->operands[0]->path));
        return compute(walk, operand->operands[exists ? 0 : 1]);
    }
    if (operand->count != 2) {
        return fail(walk, WRONG_OPERAND);
    }
    const struct attribute a = compute(walk, operand->operands[0]);
    const struct attribute b = compute(walk, operand->operands[1]);
    return operand->kind == EXPRESSION_LIST_APPEND ? counted(walk, append_lists(walk, a, b))
                                                   : add_numbers(walk, a, b, operand->kind == EXPRESSION_MINUS);
}

static struct attribute value_of_action(struct walk *walk, const struct expression *action) {
    if (action->count < 2) {
        return NO_ATTRIBUTE;
    }
    const struct attribute given = compute(walk, action->operands[1]);
    if (action->kind == EXPRESSION_SET) {
        return given;
    }
    const struct attribute old = item_find(walk->item, expression_target(action));
    const bool removes = action->kind == EXPRESSION_DELETE;
    if (!attribute_exists(old)) {
        return removes ? NO_ATTRIBUTE : given;
    }
    if (old.type == given.type && attribute_type_is_set(old.type)) {
        return attribute_set_change(old, given, removes, walk->arena);
    }
    if (action->kind == EXPRESSION_ADD_OR_APPEND && old.type == ATTRIBUTE_LIST) {
        return append_lists(walk, old, given);
    }
    return removes ? fail(walk, WRONG_OPERAND) : add_numbers(walk, old, given, false);
}

/* ---- the walk ---- */

static struct path path_at(const struct walk *walk, uint32_t element) {
    return expression_target(walk->series->operands[element]);
}

/* Takes from the branch those elements that share its next step. */
static struct branch take_twig(const struct walk *walk, struct branch *branch) {
    struct branch twig = {branch->from, branch->from + 1, branch->level + 1};
    const struct path start = {path_at(walk, twig.from).steps, twig.level};
    while (twig.to < branch->to && path_at(walk, twig.to).count >= twig.level &&
           path_compare((struct path){path_at(walk, twig.to).steps, twig.level}, start) == 0) {
        twig.to++;
    }
    branch->from = twig.to;
    return twig;
}

static bool next_child(struct reader *reader, enum attribute_type type, struct named_attribute *ret_child) {
    return type == ATTRIBUTE_MAP ? attribute_next_entry(reader, ret_child)
                                 : attribute_next_element(reader, type, &ret_child->value);
}

static void write_child(struct buffer *bytes, enum attribute_type type, struct named_attribute child) {
    if (attribute_exists(child.value)) {
        if (type == ATTRIBUTE_MAP) {
            write_sized(bytes, child.name);
        }
        attribute_write(bytes, child.value);
    }
}

/* Indexes refer to the old list. One beyond its end appends. */
static struct attribute rewrite(struct walk *walk, struct attribute old, struct branch branch) {
    const bool projects = walk->values == NULL;
    if (path_at(walk, branch.from).count == branch.level) {
        return projects ? old : walk->values[branch.from];
    }
    const bool has_names = path_at(walk, branch.from).steps[branch.level].name.size > 0;
    if (old.type != (has_names ? ATTRIBUTE_MAP : ATTRIBUTE_LIST)) {
        return fail(walk, INVALID_PATH);
    }
    struct buffer bytes = {0};
    struct reader reader = reader_of(old.bytes);
    struct named_attribute child = {0};
    bool has_child = next_child(&reader, old.type, &child);
    for (uint32_t index = 0; branch.from < branch.to || (has_child && !projects);) {
        const struct path_step *step = branch.from < branch.to ? &path_at(walk, branch.from).steps[branch.level] : NULL;
        const int order = step == NULL ? -1
                          : !has_child ? 1
                          : has_names  ? view_compare(child.name, step->name)
                                       : (index > step->index) - (index < step->index);
        if (order >= 0) {
            const struct branch twig = take_twig(walk, &branch);
            const struct attribute value = rewrite(walk, order == 0 ? child.value : NO_ATTRIBUTE, twig);
            write_child(&bytes, old.type, (struct named_attribute){step->name, value});
        } else if (!projects) {
            write_child(&bytes, old.type, child);
        }
        if (order <= 0) {
            has_child = next_child(&reader, old.type, &child);
            index++;
        }
    }
    const struct attribute result = {old.type, arena_adopt(walk->arena, &bytes)};
    return projects && result.bytes.size == 0 && branch.level > 0 ? NO_ATTRIBUTE : result;
}

struct attribute item_project(struct attribute item, const struct expression *series, struct arena *arena) {
    if (series == NULL || !attribute_exists(item)) {
        return item;
    }
    struct walk walk = {.series = series, .arena = arena};
    return series->count == 0 ? (struct attribute){ATTRIBUTE_MAP, VIEW("")}
                              : rewrite(&walk, item, (struct branch){0, series->count, 0});
}

const char *item_update(struct attribute item, const struct expression *actions, struct arena *arena,
                        struct attribute *ret_item) {
    if (actions == NULL || actions->count == 0) {
        *ret_item = item;
        return NULL;
    }
    struct attribute *values = ARENA_ARRAY(arena, struct attribute, actions->count);
    struct walk walk = {.series = actions, .values = values, .item = item, .arena = arena};
    for (uint32_t i = 0; i < actions->count && walk.problem == NULL; i++) {
        values[i] = value_of_action(&walk, actions->operands[i]);
    }
    if (walk.problem == NULL) {
        *ret_item = rewrite(&walk, item, (struct branch){0, actions->count, 0});
    }
    return walk.problem;
}
