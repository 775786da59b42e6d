#include "items/evaluate.h"

#include "items/number.h"

struct attribute item_find(struct attribute item, struct path path) {
    for (const struct path_step *step = path.steps; step < path.steps + path.count; step++) {
        item = step->name.size > 0 ? attribute_get(item, step->name) : attribute_at(item, step->index);
    }
    return item;
}

/* DynamoDB measures a string in UTF-16 code units. */
static size_t string_length(struct view text) {
    size_t length = 0;
    for (size_t i = 0; i < text.size; i++) {
        length += text.data[i] >= 0xf0 ? 2 : (text.data[i] & 0xc0) != 0x80 ? 1 : 0;
    }
    return length;
}

static struct attribute operand_of(const struct expression *operand, struct attribute item, struct arena *arena) {
    if (operand->kind != EXPRESSION_SIZE) {
        return operand->kind == EXPRESSION_PATH ? item_find(item, operand->path) : operand->value;
    }
    const struct attribute value = operand_of(operand->operands[0], item, arena);
    if (!attribute_exists(value) || value.type == ATTRIBUTE_NUMBER || value.type == ATTRIBUTE_BOOL ||
        value.type == ATTRIBUTE_NULL) {
        return NO_ATTRIBUTE;
    }
    const size_t size = value.type == ATTRIBUTE_STRING   ? string_length(value.bytes)
                        : value.type == ATTRIBUTE_BINARY ? value.bytes.size
                                                         : attribute_count(value);
    return (struct attribute){ATTRIBUTE_NUMBER, number_of_count(size, arena)};
}

static bool are_texts(struct attribute a, struct attribute b) {
    return a.type == b.type && (a.type == ATTRIBUTE_STRING || a.type == ATTRIBUTE_BINARY);
}

static bool contains(struct attribute whole, struct attribute part) {
    if (are_texts(whole, part)) {
        return part.bytes.size == 0 || (part.bytes.size <= whole.bytes.size &&
                                        memmem(whole.bytes.data, whole.bytes.size, part.bytes.data, part.bytes.size));
    }
    const bool has_elements = whole.type == ATTRIBUTE_LIST || attribute_type_is_set(whole.type);
    struct attribute element;
    for (struct reader reader = reader_of(whole.bytes);
         has_elements && attribute_next_element(&reader, whole.type, &element);) {
        if (attribute_equal(element, part)) {
            return true;
        }
    }
    return false;
}

/* Values of different types are unequal, and neither is less than the other. */
static bool relation_holds(enum expression_kind kind, struct attribute a, struct attribute b) {
    const bool are_ordered = a.type == b.type && attribute_type_is_ordered(a.type);
    const int order = are_ordered ? view_compare(a.bytes, b.bytes) : 0;
    switch (kind) {
    case EXPRESSION_EQUAL:
        return attribute_exists(a) && attribute_equal(a, b);
    case EXPRESSION_NOT_EQUAL:
        return !attribute_exists(a) || !attribute_equal(a, b);
    case EXPRESSION_LESS:
        return order < 0;
    case EXPRESSION_LESS_OR_EQUAL:
        return are_ordered && order <= 0;
    case EXPRESSION_GREATER:
        return order > 0;
    case EXPRESSION_GREATER_OR_EQUAL:
        return are_ordered && order >= 0;
    case EXPRESSION_HAS_TYPE:
        return attribute_exists(a) && b.type == ATTRIBUTE_STRING && attribute_type_named(b.bytes) == a.type;
    case EXPRESSION_BEGINS_WITH:
        return are_texts(a, b) && view_starts_with(a.bytes, b.bytes);
    default:
        return kind == EXPRESSION_CONTAINS && contains(a, b);
    }
}

bool condition_holds(const struct expression *condition, struct attribute item, struct arena *arena) {
    if (condition == NULL || !expression_is_condition(condition)) {
        return condition == NULL;
    }
    const enum expression_kind kind = condition->kind;
    if (kind == EXPRESSION_AND || kind == EXPRESSION_OR || kind == EXPRESSION_NOT) {
        for (uint32_t i = 0; i < condition->count; i++) {
            if (condition_holds(condition->operands[i], item, arena) != (kind == EXPRESSION_AND)) {
                return kind == EXPRESSION_OR;
            }
        }
        return kind != EXPRESSION_OR;
    }
    const struct attribute first = operand_of(condition->operands[0], item, arena);
    if (kind == EXPRESSION_EXISTS || kind == EXPRESSION_NOT_EXISTS) {
        return attribute_exists(first) == (kind == EXPRESSION_EXISTS);
    }
    if (kind == EXPRESSION_BETWEEN) {
        return relation_holds(EXPRESSION_GREATER_OR_EQUAL, first, operand_of(condition->operands[1], item, arena)) &&
               relation_holds(EXPRESSION_LESS_OR_EQUAL, first, operand_of(condition->operands[2], item, arena));
    }
    for (uint32_t i = 1; i < condition->count; i++) {
        if (relation_holds(kind == EXPRESSION_IN ? EXPRESSION_EQUAL : kind, first,
                           operand_of(condition->operands[i], item, arena))) {
            return true;
        }
    }
    return false;
}
