/* Reads the fields of a request, and checks the constraints that the API's model has for them. A field that is absent
 * or invalid gives an empty, zero or default result, and the call then has its error (dynamodb/call.h). */
#ifndef GRAMME_DYNAMODB_REQUEST_FIELDS_H
#define GRAMME_DYNAMODB_REQUEST_FIELDS_H

#include "dynamodb/call.h"

/* An object of the request. */
struct fields {
    struct api_call *call;
    const struct json_value *object; /* NULL if it is absent; none of its fields is then required */
    struct view path;                /* for messages, such as "keySchema.1.member." */
};

enum presence { OPTIONAL, REQUIRED };

struct bounds {
    int64_t min;
    int64_t max;
};

#define AT_LEAST(min)     ((struct bounds){(min), INT64_MAX})
#define BETWEEN(min, max) ((struct bounds){(min), (max)})

static inline struct fields fields_of(struct api_call *call) {
    return (struct fields){call, call->input, VIEW("")};
}

bool field_is_present(struct fields fields, const char *name);
const struct json_value *field_of_kind(struct fields fields, const char *name, enum presence presence,
                                       enum json_kind kind);
/* Adds "Value ... at ... failed to satisfy constraint: ...". `value` is null if it has no data. */
void field_violate(struct fields fields, const char *name, struct view value, struct view constraint);

/* The result has no data if the field is absent. */
struct view field_string(struct fields fields, const char *name, enum presence presence, struct bounds length);
/* Like field_string(), but the length counts Unicode characters instead of bytes. */
struct view field_characters(struct fields fields, const char *name, enum presence presence, struct bounds length);
/* Of a table or an index. */
struct view field_resource_name(struct fields fields, const char *name, enum presence presence);
/* Takes a name or an ARN. */
struct view field_table_name(struct fields fields);
struct view table_name_checked(struct fields fields, const char *name, struct view text);
/* `choices` ends with NULL. Returns the place of the value among them, or -1. */
int field_choice(struct fields fields, const char *name, enum presence presence, const char *const *choices);
int64_t field_integer(struct fields fields, const char *name, enum presence presence, struct bounds bounds,
                      int64_t absent);
/* The API has times in seconds. */
uint64_t field_time_us(struct fields fields, const char *name, uint64_t absent);
bool field_bool(struct fields fields, const char *name, bool absent);
struct attribute field_item(struct fields fields, const char *name, enum presence presence);
struct fields field_object(struct fields fields, const char *name, enum presence presence);

struct field_list {
    struct fields parent;
    const char *name;
    const struct json_value *next;
    uint32_t count;
    uint32_t taken;
};

/* All elements must have the kind. `type` names that of objects, for messages. */
struct field_list field_list(struct fields fields, const char *name, enum presence presence, struct bounds length,
                             enum json_kind kind, const char *type);
/* The element is the result's `object`, whatever its kind. Returns false at the end. */
bool field_list_next(struct field_list *list, struct fields *ret_element);
/* A list of attribute values, or of strings, as one value. It is missing if the field is. */
struct attribute field_values(struct fields fields, const char *name, struct bounds length);
struct attribute field_strings(struct fields fields, const char *name, enum presence presence, struct bounds length);

/* For JSON that is not a named field. */
struct attribute call_read_item(struct api_call *call, const struct json_value *json);
struct attribute call_read_value(struct api_call *call, const struct json_value *json);
bool call_expect_kind(struct api_call *call, const struct json_value *json, enum json_kind kind);
/* Reads ReturnConsumedCapacity. */
void call_read_capacity_report(struct api_call *call);

#endif
