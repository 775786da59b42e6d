#include "dynamodb/operations/table_fields.h"

#include "items/text.h"
#include "tables/growth/growth.h"

enum { KEY_NAME_BYTES_MAX = 255, DEFINITIONS_MAX = 1000, INCLUDED_MAX = 20, INCLUDED_IN_TABLE_MAX = 100 };
enum { TAG_KEY_LENGTH_MAX = 128, TAG_VALUE_LENGTH_MAX = 256 };
enum { TAG_BYTES_MAX = 4 * (TAG_KEY_LENGTH_MAX + TAG_VALUE_LENGTH_MAX) }; /* in UTF-8 */

const char *const billing_names[] = {"PROVISIONED", "PAY_PER_REQUEST", NULL};
const char *const projection_names[] = {"ALL", "INCLUDE", "KEYS_ONLY", NULL};
const char *const stream_view_names[] = {"NEW_AND_OLD_IMAGES", "KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", NULL};

uint64_t new_index_id(const struct api_call *call) {
    return core_random(call->task.scheduler->core) >> 1;
}

/* ---- keys ---- */

static const struct key_attribute *find_definition(struct definitions definitions, struct view name) {
    for (size_t i = 0; i < definitions.count; i++) {
        if (view_equal(definitions.all[i].name, name)) {
            return &definitions.all[i];
        }
    }
    return NULL;
}

struct definitions read_definitions(struct fields fields, enum presence presence) {
    static const char *const types[] = {"B", "N", "S", NULL};
    struct api_call *call = fields.call;
    struct field_list list = field_list(fields, "AttributeDefinitions", presence, BETWEEN(0, DEFINITIONS_MAX),
                                        JSON_IS_OBJECT, "AttributeDefinition");
    struct definitions definitions = {ARENA_ARRAY(call->arena, struct key_attribute, list.count), 0};
    struct fields element;
    while (field_list_next(&list, &element)) {
        const struct view name = field_string(element, "AttributeName", REQUIRED, BETWEEN(1, KEY_NAME_BYTES_MAX));
        const int type = field_choice(element, "AttributeType", REQUIRED, types);
        if (find_definition(definitions, name) != NULL) {
            (void)api_check(call, VIEW("Cannot have two attributes with the same name"));
        }
        definitions.all[definitions.count++] =
            (struct key_attribute){name, attribute_type_named(view_of_string(types[type < 0 ? 0 : type]))};
    }
    return definitions;
}

struct definitions definitions_of_table(const struct table *table, struct arena *arena) {
    struct definitions definitions = {ARENA_ARRAY(arena, struct key_attribute, KEYS_MAX * (size_t)table->index_count),
                                      0};
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        for (uint32_t i = 0; i < index->key_count; i++) {
            if (find_definition(definitions, index->keys[i].name) == NULL) {
                definitions.all[definitions.count++] = index->keys[i];
            }
        }
    }
    return definitions;
}

static struct view names_of(struct definitions definitions, struct arena *arena) {
    struct buffer names = {0};
    for (size_t i = 0; i < definitions.count; i++) {
        text_list_add(&names, definitions.all[i].name);
    }
    return arena_adopt(arena, &names);
}

/* Checks the place of the attribute that has just been added to the index's keys. */
static struct view key_element_problem(const struct table_index *index, bool is_partition_key) {
    const uint32_t place = index->key_count - 1;
    if (place == 0 && !is_partition_key) {
        return VIEW("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
    }
    if (place > 0 && is_partition_key && index->kind != INDEX_GLOBAL) {
        return VIEW("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
    }
    if (is_partition_key && index->partition_key_count < index->key_count) {
        return VIEW("Invalid KeySchema: All HASH key attributes must come before the RANGE key attributes");
    }
    if (index->partition_key_count > KEY_PARTS_MAX || index->key_count - index->partition_key_count > KEY_PARTS_MAX) {
        return VIEW("Invalid KeySchema: An index can have at most 4 HASH and 4 RANGE key attributes");
    }
    if (index_key_place(index, index->keys[place].name) == place) {
        return VIEW("");
    }
    return index_has_multi_attribute_key(index)
               ? VIEW("Invalid KeySchema: Two KeySchemaElements have the same name")
               : VIEW("Both the Hash Key and the Range Key element in the KeySchema have the same name");
}

void read_key_schema(struct fields fields, struct definitions definitions, struct table_index *index) {
    static const char *const roles[] = {"HASH", "RANGE", NULL};
    struct api_call *call = fields.call;
    const uint32_t keys_max = index->kind == INDEX_GLOBAL ? KEYS_MAX : 2;
    struct field_list list =
        field_list(fields, "KeySchema", REQUIRED, BETWEEN(1, keys_max), JSON_IS_OBJECT, "KeySchemaElement");
    struct fields element;
    bool are_defined = true;
    if (index->kind == INDEX_PRIMARY && list.count > definitions.count) {
        (void)api_check(call, VIEW("Invalid KeySchema: Some index key attribute have no definition"));
    }
    while (index->key_count < keys_max && field_list_next(&list, &element)) {
        struct key_attribute *key = &index->keys[index->key_count++];
        key->name = field_string(element, "AttributeName", REQUIRED, BETWEEN(1, KEY_NAME_BYTES_MAX));
        const bool is_partition_key = field_choice(element, "KeyType", REQUIRED, roles) == 0;
        index->partition_key_count += is_partition_key ? 1 : 0;
        (void)api_check(call, key_element_problem(index, is_partition_key));
        const struct key_attribute *definition = find_definition(definitions, key->name);
        key->type = definition != NULL ? definition->type : ATTRIBUTE_MISSING;
        are_defined = are_defined && definition != NULL;
    }
    if (!are_defined) {
        (void)api_check(call,
                        FORMAT(call->arena,
                               INVALID_PARAMETER "Some index key attributes are not defined in AttributeDefinitions. "
                                                 "Keys: [%], AttributeDefinitions: [%]",
                               names_of((struct definitions){index->keys, index->key_count}, call->arena),
                               names_of(definitions, call->arena)));
    }
}

/* ---- indexes ---- */

struct throughput read_throughput(struct fields fields, enum presence presence) {
    const struct fields object = field_object(fields, "ProvisionedThroughput", presence);
    struct throughput throughput;
    throughput.writes = (uint64_t)field_integer(object, "WriteCapacityUnits", REQUIRED, AT_LEAST(1), 0);
    throughput.reads = (uint64_t)field_integer(object, "ReadCapacityUnits", REQUIRED, AT_LEAST(1), 0);
    return throughput;
}

static void read_projection(struct fields fields, struct table_index *index) {
    const struct fields projection = field_object(fields, "Projection", REQUIRED);
    const int type = field_choice(projection, "ProjectionType", OPTIONAL, projection_names);
    index->included = field_strings(projection, "NonKeyAttributes", OPTIONAL, BETWEEN(1, INCLUDED_MAX));
    index->projection = type < 0 ? PROJECTS_ALL : (enum projection_type)type;
    if (type < 0) {
        (void)api_check(fields.call, VIEW(INVALID_PARAMETER "Unknown ProjectionType: null"));
    } else if (attribute_exists(index->included) != (type == PROJECTS_INCLUDED)) {
        (void)api_check(fields.call, FORMAT(fields.call->arena,
                                            INVALID_PARAMETER "ProjectionType is %, but NonKeyAttributes is %specified",
                                            view_of_string(projection_names[type]),
                                            type == PROJECTS_INCLUDED ? VIEW("not ") : VIEW("")));
    }
    if (index->included.bytes.size > INCLUDED_MAX * (KEY_NAME_BYTES_MAX + 3)) {
        (void)api_check(fields.call,
                        VIEW(INVALID_PARAMETER "The names in NonKeyAttributes can have at most 255 bytes"));
    }
}

static struct view index_problem(const struct table *table, const struct table_index *index, struct arena *arena) {
    const struct table_index *primary = table_primary(table);
    size_t included = attribute_count(index->included);
    for (uint32_t i = 0; i < table->index_count; i++) {
        included += attribute_count(table->indexes[i].included);
    }
    if (index->kind == INDEX_LOCAL && primary->key_count < 2) {
        return VIEW(INVALID_PARAMETER "Table KeySchema does not have a range key, which is required when specifying a "
                                      "LocalSecondaryIndex");
    }
    if (index->kind == INDEX_LOCAL && index->key_count < 2) {
        return FORMAT(arena, INVALID_PARAMETER "Index KeySchema does not have a range key for index: %", index->name);
    }
    if (index->kind == INDEX_LOCAL && !view_equal(index->keys[0].name, primary->keys[0].name)) {
        return FORMAT(arena,
                      INVALID_PARAMETER
                      "Index KeySchema does not have the same leading hash key as table KeySchema for index: "
                      "%. index hash key: %, table hash key: %",
                      index->name, index->keys[0].name, primary->keys[0].name);
    }
    if (table_find_index(table, index->name) != NULL) {
        return FORMAT(arena, INVALID_PARAMETER "Duplicate index name: %", index->name);
    }
    if (index->kind == INDEX_GLOBAL && (index->throughput.reads > 0) != table_is_provisioned(table)) {
        return FORMAT(
            arena,
            table_is_provisioned(table) ? INVALID_PARAMETER "ProvisionedThroughput must be specified for index: %"
                                        : INVALID_PARAMETER
                "ProvisionedThroughput should not be specified for index: % when BillingMode is PAY_PER_REQUEST",
            index->name);
    }
    return included > INCLUDED_IN_TABLE_MAX
               ? VIEW(INVALID_PARAMETER "Number of projected attributes in all indexes exceeds limit of 100")
               : VIEW("");
}

void read_index(struct fields fields, enum index_kind kind, struct definitions definitions, struct table *table) {
    struct table_index index = {.kind = kind,
                                .name = field_resource_name(fields, "IndexName", REQUIRED),
                                .id = kind == INDEX_LOCAL ? table->index_count : new_index_id(fields.call)};
    read_key_schema(fields, definitions, &index);
    read_projection(fields, &index);
    if (kind == INDEX_GLOBAL) {
        index.throughput = read_throughput(fields, OPTIONAL);
        (void)read_capacity_settings(fields, table, &index);
    }
    (void)api_check(fields.call, index_problem(table, &index, fields.call->arena));
    table->indexes[table->index_count++] = index;
}

struct table_index *read_global_index_name(struct fields fields, const struct table *table) {
    const struct view name = field_resource_name(fields, "IndexName", REQUIRED);
    struct table_index *index = table_find_index(table, name);
    if (index == NULL || !index_is_live_global(index)) {
        (void)api_fail(fields.call, API_NOT_FOUND,
                       FORMAT(fields.call->arena, NOT_FOUND_MESSAGE ": Index: % not found", name));
        return NULL;
    }
    return index;
}

/* ---- the rest ---- */

bool read_stream(struct fields fields, struct table_stream *ret_stream) {
    const struct fields stream = field_object(fields, "StreamSpecification", OPTIONAL);
    (void)field_of_kind(stream, "StreamEnabled", REQUIRED, JSON_IS_BOOL);
    const int view = field_choice(stream, "StreamViewType", OPTIONAL, stream_view_names);
    *ret_stream = (struct table_stream){.is_enabled = field_bool(stream, "StreamEnabled", false)};
    if (ret_stream->is_enabled && view < 0) {
        (void)api_check(fields.call,
                        VIEW(INVALID_PARAMETER "StreamViewType must be specified when StreamEnabled is true"));
    } else if (ret_stream->is_enabled) {
        ret_stream->view = (enum stream_view)view;
        ret_stream->began_ms = task_moment(&fields.call->task).wall.ms;
    }
    return stream.object != NULL;
}

void read_tags(struct fields fields, enum presence presence, struct table *table) {
    struct field_list list = field_list(fields, "Tags", presence, BETWEEN(0, TAGS_MAX), JSON_IS_OBJECT, "Tag");
    struct fields element;
    while (field_list_next(&list, &element)) {
        const struct view key = field_characters(element, "Key", REQUIRED, BETWEEN(1, TAG_KEY_LENGTH_MAX));
        const struct view value = field_characters(element, "Value", REQUIRED, BETWEEN(0, TAG_VALUE_LENGTH_MAX));
        if (key.size + value.size <= TAG_BYTES_MAX) {
            table->tags =
                attribute_map_with(table->tags, key, (struct attribute){ATTRIBUTE_STRING, value}, fields.call->arena);
        }
    }
    if (attribute_count(table->tags) > TAGS_MAX + (table_has_tag(table, RESTORE_TAG) ? 1U : 0U)) {
        (void)api_check(fields.call, VIEW(INVALID_PARAMETER "A table can have at most 50 tags"));
    }
    if (view_equal(attribute_get(table->tags, BUCKETS_TAG).bytes, VIEW("auto"))) {
        table->grows = true;
    }
}

struct view read_resource_table(struct api_call *call) {
    const struct arn arn = arn_parse(field_string(fields_of(call), "ResourceArn", REQUIRED, AT_LEAST(1)));
    if (arn.table.size == 0 || arn.rest.size > 0) {
        (void)api_check(call,
                        FORMAT(call->arena, "Invalid TableArn: Invalid ResourceArn provided as input %", arn.text));
        return VIEW("");
    }
    return table_name_checked(fields_of(call), "ResourceArn", arn.text);
}
