/* Items and attribute values in DynamoDB's JSON, such as {"id": {"N": "7"}}. */
#ifndef GRAMME_DYNAMODB_REQUEST_ITEM_JSON_H
#define GRAMME_DYNAMODB_REQUEST_ITEM_JSON_H

#include "dynamodb/request/json_value.h"
#include "http/json.h"
#include "items/attribute.h"

/* It keeps the first problem, and its results are then of no use. */
struct item_reader {
    struct arena *arena;
    struct view problem;
    bool is_malformed; /* the JSON has the wrong shape, as opposed to an invalid value */
};

struct attribute value_from_json(struct item_reader *reader, const struct json_value *json);
struct attribute item_from_json(struct item_reader *reader, const struct json_value *json);

void json_value_of_attribute(struct json *json, struct view name, struct attribute value);
void json_item(struct json *json, struct view name, struct attribute item);

#endif
