#include "dynamodb/request/expressions.h"

#include "items/parser.h"
#include "items/text.h"

/* No request has room in its expressions for more placeholders than this, and each use searches them all. */
enum { PLACEHOLDER_BYTES_MAX = 255, PLACEHOLDERS_MAX = 3 * EXPRESSION_BYTES_MAX / 2 };

static const struct {
    const char *name;
    const char *legacy_name;
    enum expression_use use;
} clause_fields[CLAUSES] = {
    [CLAUSE_UPDATE] = {"UpdateExpression", "AttributeUpdates", USE_UPDATE},
    [CLAUSE_CONDITION] = {"ConditionExpression", "Expected", USE_CONDITION},
    [CLAUSE_PROJECTION] = {"ProjectionExpression", "AttributesToGet", USE_PROJECTION},
    [CLAUSE_QUERY_FILTER] = {"FilterExpression", "QueryFilter", USE_CONDITION},
    [CLAUSE_SCAN_FILTER] = {"FilterExpression", "ScanFilter", USE_CONDITION},
    [CLAUSE_KEY_CONDITION] = {"KeyConditionExpression", "KeyConditions", USE_CONDITION},
};

#define NAMES_FIELD  "ExpressionAttributeNames"
#define VALUES_FIELD "ExpressionAttributeValues"

/* ---- which parameters go together ---- */

static void check_styles(struct fields fields, unsigned clauses) {
    struct arena *arena = fields.call->arena;
    struct buffer lists[3] = {0}; /* legacy parameters, expressions, and the absent expressions that take values */
    bool takes_values = false;
    for (enum clause clause = 0; clause < CLAUSES; clause++) {
        const char *name = clause_fields[clause].name;
        /* DynamoDB had filter and projection expressions before it had one for keys, so it lets them mix. */
        const bool may_mix = clause == CLAUSE_KEY_CONDITION && !field_is_present(fields, name);
        if ((clauses & WITH(clause)) != 0 && !may_mix && field_is_present(fields, clause_fields[clause].legacy_name)) {
            text_list_add(&lists[0], view_of_string(clause_fields[clause].legacy_name));
        }
        if ((clauses & WITH(clause)) != 0 && field_is_present(fields, name)) {
            text_list_add(&lists[1], view_of_string(name));
            takes_values = takes_values || clause != CLAUSE_PROJECTION;
        } else if ((clauses & WITH(clause)) != 0 && clause != CLAUSE_PROJECTION) {
            buffer_append_view(&lists[2], buffer_size(&lists[2]) > 0 ? VIEW(" and ") : VIEW(""));
            buffer_append_view(&lists[2], view_of_string(name));
        }
    }
    if (clauses != WITH(CLAUSE_PROJECTION) && field_is_present(fields, "ConditionalOperator")) {
        text_list_add(&lists[0], VIEW("ConditionalOperator"));
    }
    const struct view legacy = arena_adopt(arena, &lists[0]);
    const struct view modern = arena_adopt(arena, &lists[1]);
    const struct view absent = arena_adopt(arena, &lists[2]);
    if (legacy.size > 0 && modern.size > 0) {
        (void)api_check(fields.call,
                        FORMAT(arena,
                               "Can not use both expression and non-expression parameters in the same request: "
                               "Non-expression parameters: {%} Expression parameters: {%}",
                               legacy, modern));
    } else if (modern.size == 0 && field_is_present(fields, NAMES_FIELD)) {
        (void)api_check(fields.call, VIEW(NAMES_FIELD " can only be specified when using expressions"));
    } else if (!takes_values && absent.size > 0 && field_is_present(fields, VALUES_FIELD)) {
        (void)api_check(fields.call,
                        FORMAT(arena, VALUES_FIELD " can only be specified when using expressions: % % null", absent,
                               view_find(absent, ' ') < absent.size ? VIEW("are") : VIEW("is")));
    }
}

/* ---- placeholders ---- */

static bool is_placeholder(struct view key, uint8_t mark) {
    bool is_valid = key.size > 1 && key.size <= PLACEHOLDER_BYTES_MAX && key.data[0] == mark;
    for (size_t i = 1; i < key.size && is_valid; i++) {
        const uint8_t byte = key.data[i];
        is_valid = ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z') || (byte >= '0' && byte <= '9') || byte == '_';
    }
    return is_valid;
}

static struct attribute read_placeholder(struct api_call *call, const char *field, const struct json_value *json) {
    struct item_reader reader = {.arena = call->arena};
    struct attribute value = {ATTRIBUTE_STRING, json->text};
    if (json->name.data[0] == ':') {
        value = value_from_json(&reader, json);
    } else if (call_expect_kind(call, json, JSON_IS_STRING) && json->text.size == 0) {
        reader.problem = VIEW("Empty attribute name");
    }
    if (reader.problem.size > 0) {
        (void)api_fail(call, reader.is_malformed ? API_SERIALIZATION : API_VALIDATION,
                       FORMAT(call->arena, "% contains invalid value: % for key %", view_of_string(field),
                              reader.problem, json->name));
    }
    return value;
}

static void read_placeholders(struct fields fields, const char *field, uint8_t mark,
                              struct placeholders *placeholders) {
    struct api_call *call = fields.call;
    const struct json_value *map = field_of_kind(fields, field, OPTIONAL, JSON_IS_OBJECT);
    if (map != NULL && (map->count == 0 || map->count > PLACEHOLDERS_MAX)) {
        (void)api_check(call,
                        FORMAT(call->arena,
                               map->count == 0 ? "% must not be empty" : "% has more entries than expressions can use",
                               view_of_string(field)));
        return;
    }
    for (const struct json_value *json = map != NULL ? map->first : NULL; json != NULL; json = json->next) {
        if (!is_placeholder(json->name, mark)) {
            (void)api_check(call, FORMAT(call->arena, "% contains invalid key: Syntax error; key: \"%\"",
                                         view_of_string(field), json->name));
            return;
        }
        placeholders->all = arena_grow(call->arena, placeholders->all, placeholders->count, sizeof(*placeholders->all));
        placeholders->all[placeholders->count++] =
            (struct placeholder){.key = json->name, .value = read_placeholder(call, field, json)};
    }
}

static void check_all_used(struct api_call *call, const struct placeholders *placeholders, const char *field,
                           uint8_t mark) {
    struct buffer unused = {0};
    for (size_t i = 0; i < placeholders->count; i++) {
        if (!placeholders->all[i].is_used && placeholders->all[i].key.data[0] == mark) {
            text_list_add(&unused, placeholders->all[i].key);
        }
    }
    const struct view keys = arena_adopt(call->arena, &unused);
    if (keys.size > 0) {
        (void)api_check(call, FORMAT(call->arena, "Value provided in % unused in expressions: keys: {%}",
                                     view_of_string(field), keys));
    }
}

/* ---- clauses ---- */

bool expressions_read(struct fields fields, unsigned clauses, struct expressions *ret_expressions) {
    struct api_call *call = fields.call;
    struct placeholders placeholders = {0};
    *ret_expressions = (struct expressions){0};
    check_styles(fields, clauses);
    read_placeholders(fields, NAMES_FIELD, '#', &placeholders);
    if (clauses != WITH(CLAUSE_PROJECTION)) {
        read_placeholders(fields, VALUES_FIELD, ':', &placeholders);
    }
    for (enum clause clause = 0; clause < CLAUSES && call_is_valid(call); clause++) {
        if ((clauses & WITH(clause)) == 0) {
            continue;
        }
        const char *name = clause_fields[clause].name;
        const struct view text = field_string(fields, name, OPTIONAL, AT_LEAST(0));
        if (text.data == NULL) {
            ret_expressions->of[clause] = legacy_read(fields, clause, clause_fields[clause].legacy_name);
            continue;
        }
        const struct view problem =
            expression_parse(text, clause_fields[clause].use, &placeholders, call->arena, &ret_expressions->of[clause]);
        if (problem.size > 0) {
            (void)api_check(call, FORMAT(call->arena, "Invalid %: %", view_of_string(name), problem));
        }
    }
    check_all_used(call, &placeholders, NAMES_FIELD, '#');
    check_all_used(call, &placeholders, VALUES_FIELD, ':');
    return call_is_valid(call);
}
