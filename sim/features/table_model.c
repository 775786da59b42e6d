#include "sim/features/table_model.h"

#include "items/number.h"

void table_model_release(struct table_model *model) {
    arena_release(&model->arena);
}

uint32_t table_model_add_write(struct table_model *model, uint8_t items) {
    model->writes = arena_grow(&model->arena, model->writes, model->write_count, sizeof(*model->writes));
    model->writes[model->write_count] = (struct table_write){.outcome = CALL_IN_DOUBT, .items = items};
    return (uint32_t)model->write_count++;
}

struct table_write *table_model_write_of(struct table_model *model, const struct json_value *image) {
    const uint64_t number = (uint64_t)json_integer_at(image, "w.N");
    return json_at(image, "w.N") != NULL && number < model->write_count ? &model->writes[number] : NULL;
}

static struct attribute item_of(const struct json_value *json, struct arena *arena) {
    return json != NULL ? item_from_json(&(struct item_reader){.arena = arena}, json) : NO_ATTRIBUTE;
}

static bool is_short_lived(struct attribute item) {
    const struct attribute time = attribute_get(item, VIEW("expires"));
    uint64_t seconds;
    return attribute_exists(time) && number_to_count(time.bytes, &seconds) && seconds != DISTANT_EXPIRY_S;
}

static const char *replay_record(struct table_model *model, const struct json_value *record) {
    const uint64_t item = (uint64_t)json_integer_at(record, "dynamodb.Keys.sk.N");
    const struct json_value *old = json_at(record, "dynamodb.OldImage");
    const struct json_value *new = json_at(record, "dynamodb.NewImage");
    struct table_write *write = table_model_write_of(model, new != NULL ? new : old);
    if (item >= TABLE_ITEMS || write == NULL) {
        return "dynamodb: the stream has a record that no client has written";
    }
    if (!attribute_equal(item_of(old, &model->arena), model->items[item])) {
        return "dynamodb: an OldImage is not the previous NewImage";
    }
    if (json_at(record, "userIdentity") != NULL && !is_short_lived(model->items[item])) {
        return "dynamodb: an item has expired before its time";
    }
    if (item >= TABLE_ACCOUNTS && item < TABLE_FIRST_NOTE &&
        json_integer_at(new, "n.N") != json_integer_at(old, "n.N") + 1) {
        return "dynamodb: a counter was updated although the condition did not hold";
    }
    model->items[item] = item_of(new, &model->arena);
    write->has_removal_record |= new == NULL;
    write->records = (uint8_t)(write->records + (new != NULL));
    return write->records > write->items && !write->may_outlive_token ? "dynamodb: a write has taken effect twice"
                                                                      : NULL;
}

const char *table_model_replay(struct table_model *model, const struct json_value *records) {
    const char *problem = NULL;
    for (const struct json_value *record = records->first; record != NULL && problem == NULL; record = record->next) {
        problem = replay_record(model, record);
    }
    return problem;
}

const char *table_model_check_writes(const struct table_model *model) {
    for (size_t i = 0; i < model->write_count; i++) {
        const struct table_write *write = &model->writes[i];
        if (write->records > 0 && write->outcome != CALL_ACCEPTED && write->outcome != CALL_IN_DOUBT) {
            return "dynamodb: a write that has failed is in the stream";
        }
        if (write->records % write->items != 0) {
            return "dynamodb: only a part of a transaction is in the stream";
        }
        if ((write->records == 0 && write->outcome == CALL_ACCEPTED) ||
            (write->was_deleted && !write->has_removal_record)) {
            return "dynamodb: an acknowledged write is missing from the stream";
        }
    }
    return NULL;
}

bool table_model_has_expired_items(const struct table_model *model) {
    bool is_found = false;
    for (uint32_t item = 0; item < TABLE_ITEMS; item++) {
        is_found = is_found || is_short_lived(model->items[item]);
    }
    return is_found;
}

static struct attribute keys_of(struct attribute item, struct view key, struct arena *arena) {
    struct named_attribute keys[] = {{.name = VIEW("pk")}, {.name = VIEW("sk")}, {.name = key}};
    for (size_t i = 0; i < 3; i++) {
        keys[i].value = attribute_get(item, keys[i].name);
    }
    return attribute_map_of(keys, 3, arena);
}

bool table_model_matches(const struct table_model *model, const struct json_value *items, struct view key,
                         bool has_only_keys, struct arena *scratch) {
    uint64_t unseen = 0;
    for (uint32_t item = 0; item < TABLE_ITEMS; item++) {
        unseen |= attribute_exists(attribute_get(model->items[item], key)) ? UINT64_C(1) << item : 0;
    }
    for (const struct json_value *json = items->first; json != NULL; json = json->next) {
        const uint64_t item = (uint64_t)json_integer_at(json, "sk.N");
        if (item >= TABLE_ITEMS || (unseen >> item & 1) == 0 ||
            !attribute_equal(item_of(json, scratch),
                             has_only_keys ? keys_of(model->items[item], key, scratch) : model->items[item])) {
            return false;
        }
        unseen &= ~(UINT64_C(1) << item);
    }
    return unseen == 0;
}
