/* Compiles Expected, AttributeUpdates, AttributesToGet, KeyConditions, QueryFilter and ScanFilter. */
#include "dynamodb/request/expressions.h"

#include "items/text.h"

enum { ENTRIES_MAX = 4096 };

static const char *const operator_names[] = {"IN", "NULL", "BETWEEN",     "LT", "NOT_CONTAINS", "EQ", "GT", "NOT_NULL",
                                             "NE", "LE",   "BEGINS_WITH", "GE", "CONTAINS",     NULL};
static const enum expression_kind operator_kinds[] = {
    EXPRESSION_IN,        EXPRESSION_NOT_EXISTS,    EXPRESSION_BETWEEN,     EXPRESSION_LESS,
    EXPRESSION_NOT,       EXPRESSION_EQUAL,         EXPRESSION_GREATER,     EXPRESSION_EXISTS,
    EXPRESSION_NOT_EQUAL, EXPRESSION_LESS_OR_EQUAL, EXPRESSION_BEGINS_WITH, EXPRESSION_GREATER_OR_EQUAL,
    EXPRESSION_CONTAINS};

static struct expression *reject(struct api_call *call, struct view problem) {
    (void)api_check(call, problem);
    return NULL;
}

/* ---- conditions ---- */

static bool operator_takes(enum expression_kind kind, enum attribute_type type) {
    if (kind == EXPRESSION_EQUAL || kind == EXPRESSION_NOT_EQUAL) {
        return true;
    }
    const bool is_scalar = attribute_type_is_ordered(type) || type == ATTRIBUTE_BOOL || type == ATTRIBUTE_NULL;
    return kind == EXPRESSION_CONTAINS
               ? is_scalar
               : attribute_type_is_ordered(type) && (kind != EXPRESSION_BEGINS_WITH || type != ATTRIBUTE_NUMBER);
}

static struct expression *comparison_of(struct api_call *call, struct view name, int operator,
                                        struct attribute values) {
    struct arena *arena = call->arena;
    const struct view operator_name = view_of_string(operator_names[operator]);
    const bool is_negated = operator_kinds[operator] == EXPRESSION_NOT;
    const enum expression_kind kind = is_negated ? EXPRESSION_CONTAINS : operator_kinds[operator];
    struct expression *comparison = expression_new(kind, expression_of_name(name, arena), NULL, arena);
    struct attribute value;
    if (!expression_kind_takes(kind, 1 + attribute_count(values))) {
        return reject(call,
                      FORMAT(arena, INVALID_PARAMETER "Invalid number of argument(s) for the % ComparisonOperator",
                             operator_name));
    }
    for (struct reader reader = reader_of(values.bytes); attribute_next_element(&reader, ATTRIBUTE_LIST, &value);) {
        if (!operator_takes(kind, value.type)) {
            return reject(call,
                          FORMAT(arena, INVALID_PARAMETER "ComparisonOperator % is not valid for % AttributeValue type",
                                 operator_name, attribute_type_name(value.type)));
        }
        if (comparison->count > 1 && value.type != comparison->operands[1]->value.type) {
            return reject(call,
                          VIEW(INVALID_PARAMETER "AttributeValues inside AttributeValueList must be of same type"));
        }
        expression_add(comparison, expression_of_value(value, arena), arena);
    }
    if (kind == EXPRESSION_BETWEEN &&
        view_compare(comparison->operands[1]->value.bytes, comparison->operands[2]->value.bytes) > 0) {
        return reject(
            call,
            VIEW("The BETWEEN condition was provided a range where the lower bound is greater than the upper bound"));
    }
    if (!is_negated) {
        return comparison;
    }
    return expression_new(EXPRESSION_AND, expression_new(EXPRESSION_EXISTS, comparison->operands[0], NULL, arena),
                          expression_new(EXPRESSION_NOT, comparison, NULL, arena), arena);
}

static struct expression *expectation_of(struct fields entry, struct view name) {
    struct api_call *call = entry.call;
    struct arena *arena = call->arena;
    const int operator= field_choice(entry, "ComparisonOperator", OPTIONAL, operator_names);
    const struct json_value *json = field_of_kind(entry, "Value", OPTIONAL, JSON_IS_OBJECT);
    const struct attribute value = json != NULL ? call_read_value(call, json) : NO_ATTRIBUTE;
    const struct attribute values = field_values(entry, "AttributeValueList", AT_LEAST(0));
    const bool has_exists = field_is_present(entry, "Exists");
    const bool exists = field_bool(entry, "Exists", true);
    const char *problem = NULL;
    if (json != NULL && attribute_exists(values)) {
        problem = INVALID_PARAMETER "Value and AttributeValueList cannot be used together for Attribute: %";
    } else if (operator>= 0) {
        problem = has_exists ? INVALID_PARAMETER
                      "Exists and ComparisonOperator cannot be used together for Attribute: %"
                             : NULL;
    } else if (attribute_exists(values)) {
        problem = INVALID_PARAMETER "AttributeValueList can only be used with a ComparisonOperator for Attribute: %";
    } else if (exists != (json != NULL)) {
        problem = !exists      ? INVALID_PARAMETER "Value cannot be used when Exists is false for Attribute: %"
                  : has_exists ? INVALID_PARAMETER "Value must be provided when Exists is true for Attribute: %"
                               : INVALID_PARAMETER "Value must be provided when Exists is null for Attribute: %";
    }
    if (problem != NULL) {
        return reject(call, FORMAT(arena, problem, name));
    }
    if (operator>= 0) {
        return comparison_of(call, name, operator, json != NULL ? attribute_list_of(&value, 1, arena) : values);
    }
    return expression_new(exists ? EXPRESSION_EQUAL : EXPRESSION_NOT_EXISTS, expression_of_name(name, arena),
                          exists ? expression_of_value(value, arena) : NULL, arena);
}

static struct expression *filter_of(struct fields entry, struct view name) {
    const int operator= field_choice(entry, "ComparisonOperator", REQUIRED, operator_names);
    const struct attribute values = field_values(entry, "AttributeValueList", AT_LEAST(0));
    return operator>= 0 ? comparison_of(entry.call, name, operator, values) : NULL;
}

/* ---- updates and projections ---- */

static struct expression *action_of(struct fields entry, struct view name) {
    enum { ADDS, PUTS, DELETES };
    static const char *const actions[] = {"ADD", "PUT", "DELETE", NULL};
    struct api_call *call = entry.call;
    const int action = field_choice(entry, "Action", OPTIONAL, actions);
    const struct json_value *json = field_of_kind(entry, "Value", OPTIONAL, JSON_IS_OBJECT);
    struct expression *path = expression_of_name(name, call->arena);
    if (json == NULL) {
        return action == DELETES
                   ? expression_new(EXPRESSION_REMOVE, path, NULL, call->arena)
                   : reject(call, VIEW(INVALID_PARAMETER
                                       "Only DELETE action is allowed when no attribute value is specified"));
    }
    const struct attribute value = call_read_value(call, json);
    if (action == DELETES && !attribute_type_is_set(value.type)) {
        return reject(call,
                      FORMAT(call->arena, INVALID_PARAMETER "DELETE action with value is not supported for the type %",
                             attribute_type_name(value.type)));
    }
    if (action == ADDS && !attribute_type_is_set(value.type) && value.type != ATTRIBUTE_NUMBER &&
        value.type != ATTRIBUTE_LIST) {
        return reject(call, FORMAT(call->arena, INVALID_PARAMETER "ADD action is not supported for the type %",
                                   attribute_type_name(value.type)));
    }
    return expression_new(action == ADDS      ? EXPRESSION_ADD_OR_APPEND
                          : action == DELETES ? EXPRESSION_DELETE
                                              : EXPRESSION_SET,
                          path, expression_of_value(value, call->arena), call->arena);
}

static struct expression *projection_of(struct fields fields, const char *field) {
    struct api_call *call = fields.call;
    const struct attribute names = field_strings(fields, field, OPTIONAL, BETWEEN(1, ENTRIES_MAX));
    struct expression *series = expression_new(EXPRESSION_SERIES, NULL, NULL, call->arena);
    struct attribute name;
    for (struct reader reader = reader_of(names.bytes); attribute_next_element(&reader, ATTRIBUTE_LIST, &name);) {
        if (name.bytes.size == 0 || expression_mentions(series, name.bytes)) {
            return reject(
                call, name.bytes.size == 0
                          ? VIEW(INVALID_PARAMETER "Empty attribute name")
                          : FORMAT(call->arena, INVALID_PARAMETER "Duplicate value in attribute name: %", name.bytes));
        }
        expression_add(series, expression_of_name(name.bytes, call->arena), call->arena);
    }
    (void)expression_sort_series(series, call->arena);
    return series;
}

/* ---- all of them ---- */

static enum expression_kind joining_kind(struct fields fields, enum clause clause) {
    static const char *const choices[] = {"OR", "AND", NULL};
    if (clause == CLAUSE_UPDATE) {
        return EXPRESSION_SERIES;
    }
    return clause != CLAUSE_KEY_CONDITION && field_choice(fields, "ConditionalOperator", OPTIONAL, choices) == 0
               ? EXPRESSION_OR
               : EXPRESSION_AND;
}

struct expression *legacy_read(struct fields fields, enum clause clause, const char *name) {
    struct api_call *call = fields.call;
    if (!field_is_present(fields, name)) {
        return NULL;
    }
    if (clause == CLAUSE_PROJECTION) {
        return projection_of(fields, name);
    }
    const struct fields map = field_object(fields, name, OPTIONAL);
    struct expression *all = expression_new(joining_kind(fields, clause), NULL, NULL, call->arena);
    if (map.object != NULL && map.object->count > ENTRIES_MAX) {
        return reject(call,
                      FORMAT(call->arena, INVALID_PARAMETER "% can have at most 4096 entries", view_of_string(name)));
    }
    for (const struct json_value *json = map.object != NULL ? map.object->first : NULL; json != NULL;
         json = json->next) {
        if (json->name.size == 0 || !call_expect_kind(call, json, JSON_IS_OBJECT)) {
            return reject(call, VIEW(INVALID_PARAMETER "Empty attribute name"));
        }
        const struct fields entry = {call, json, FORMAT(call->arena, "%%.member.", map.path, json->name)};
        struct expression *one = clause == CLAUSE_UPDATE      ? action_of(entry, json->name)
                                 : clause == CLAUSE_CONDITION ? expectation_of(entry, json->name)
                                                              : filter_of(entry, json->name);
        if (one == NULL) {
            return NULL;
        }
        expression_add(all, one, call->arena);
    }
    if (clause == CLAUSE_UPDATE) {
        (void)api_check(call, expression_sort_series(all, call->arena));
    }
    return all->count == 0 ? NULL : all->count == 1 && clause != CLAUSE_UPDATE ? all->operands[0] : all;
}
