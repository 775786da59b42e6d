/* Takes the input for the JSON of an item, for a stored item, and for the definition of a table. An item or a table
 * that is accepted must come back from its other form. */
#include "dynamodb/request/item_json.h"
#include "items/text.h"
#include "tables/layout.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct attribute item_of_text(struct view text, struct arena *arena) {
    const struct json_value *json;
    struct item_reader reader = {.arena = arena};
    if (json_value_parse(text, SIZE_MAX, arena, &json) != NULL) {
        return NO_ATTRIBUTE;
    }
    const struct attribute item = item_from_json(&reader, json);
    return reader.problem.size == 0 ? item : NO_ATTRIBUTE;
}

static struct view text_of_item(struct attribute item, struct arena *arena) {
    struct buffer text = {0};
    json_item(&(struct json){.output = &text}, JSON_NO_NAME, item);
    return arena_adopt(arena, &text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view input = view_of(data, size);
    struct arena arena = {0};
    const struct attribute item = item_of_text(input, &arena);
    if (attribute_exists(item) && attribute_item_size(item) != SIZE_MAX) {
        ENSURE(attribute_equal(item_of_text(text_of_item(item, &arena), &arena), item));
    }
    (void)text_of_item(item_of_row(input), &arena);
    (void)attribute_item_size(item_of_row(input));
    const struct table *table = table_decode(input, &arena);
    if (table != NULL) {
        const struct view encoded = table_encode(table, &arena);
        table = table_decode(encoded, &arena);
        ENSURE(table != NULL && view_equal(table_encode(table, &arena), encoded));
        for (uint32_t i = 0; i < table->index_count; i++) {
            (void)bucket_key(table, &table->indexes[i], table->bucket_count - 1, &arena);
            (void)row_of_item(table, &table->indexes[i], table->tags, &arena);
            (void)item_in_index(table, &table->indexes[i], table->tags, &arena);
        }
    }
    arena_release(&arena);
    return 0;
}
