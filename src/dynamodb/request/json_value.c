#include "dynamodb/request/json_value.h"

#include "base/text/utf8.h"
#include "dynamodb/request/json_surrogates.h"

#include <yajl/yajl_parse.h>

/* Each level of an item takes two. A value takes far more memory here than in the document, so their number is limited.
 */
enum { JSON_DEPTH_MAX = 100, JSON_VALUES_MAX = 2000000 };

struct tree_builder {
    struct view document;
    struct arena *arena;
    struct json_value *open[JSON_DEPTH_MAX + 1]; /* [0] holds the root */
    struct json_value *last[JSON_DEPTH_MAX + 1];
    uint32_t depth;
    size_t values_left;
    struct view name; /* of the next value */
    const char *problem;
};

/* YAJL accepts overlong forms and surrogates, and passes a text that had escapes in a buffer of its own. */
static struct view keep_text(struct tree_builder *builder, const void *data, size_t size) {
    const struct view text = view_of(data, size);
    if (!utf8_is_valid(text)) {
        builder->problem = "The request is not valid UTF-8";
    }
    const bool is_in_document = (uintptr_t)data - (uintptr_t)builder->document.data < builder->document.size;
    return size == 0 ? VIEW("") : is_in_document ? text : arena_copy(builder->arena, text);
}

static int add(struct tree_builder *builder, enum json_kind kind, struct view text) {
    if (builder->values_left-- == 0) {
        builder->problem = "The request has too many JSON values for the node's memory; send fewer items at a time";
    }
    struct json_value *value = ARENA_ARRAY(builder->arena, struct json_value, 1);
    struct json_value *parent = builder->open[builder->depth];
    *value = (struct json_value){.kind = kind, .name = builder->name, .text = text};
    *(parent->count++ == 0 ? &parent->first : &builder->last[builder->depth]->next) = value;
    builder->last[builder->depth] = value;
    builder->name = (struct view){0};
    if (kind >= JSON_IS_LIST && builder->depth == JSON_DEPTH_MAX) {
        builder->problem = "Nesting Levels have exceeded supported limits";
    } else if (kind >= JSON_IS_LIST) {
        builder->open[++builder->depth] = value;
    }
    return builder->problem == NULL;
}

static int on_null(void *self) {
    return add(self, JSON_IS_NULL, VIEW("null"));
}

static int on_boolean(void *self, int value) {
    return add(self, JSON_IS_BOOL, value != 0 ? VIEW("true") : VIEW("false"));
}

static int on_number(void *self, const char *text, size_t size) {
    return add(self, JSON_IS_NUMBER, keep_text(self, text, size));
}

static int on_string(void *self, const unsigned char *text, size_t size) {
    return add(self, JSON_IS_STRING, keep_text(self, text, size));
}

static int on_name(void *self, const unsigned char *text, size_t size) {
    struct tree_builder *builder = self;
    builder->name = keep_text(builder, text, size);
    return builder->problem == NULL;
}

static int on_object(void *self) {
    return add(self, JSON_IS_OBJECT, VIEW(""));
}

static int on_list(void *self) {
    return add(self, JSON_IS_LIST, VIEW(""));
}

static int on_end(void *self) {
    ((struct tree_builder *)self)->depth--;
    return 1;
}

const char *json_value_parse(struct view document, size_t bytes_max, struct arena *arena,
                             const struct json_value **ret_value) {
    static const yajl_callbacks callbacks = {.yajl_null = on_null,
                                             .yajl_boolean = on_boolean,
                                             .yajl_number = on_number,
                                             .yajl_string = on_string,
                                             .yajl_start_map = on_object,
                                             .yajl_map_key = on_name,
                                             .yajl_end_map = on_end,
                                             .yajl_start_array = on_list,
                                             .yajl_end_array = on_end};
    document = json_without_lone_surrogates(document, arena);
    const struct view byte_order_mark = VIEW("\xef\xbb\xbf");
    const size_t skipped = view_starts_with(document, byte_order_mark) ? byte_order_mark.size : 0;
    const size_t values_max = bytes_max / sizeof(struct json_value);
    struct json_value holder = {.kind = JSON_IS_LIST};
    struct tree_builder builder = {.document = view_slice(document, skipped, document.size - skipped),
                                   .arena = arena,
                                   .open = {&holder},
                                   .values_left = values_max < JSON_VALUES_MAX ? values_max : JSON_VALUES_MAX};
    yajl_handle parser = yajl_alloc(&callbacks, NULL, &builder);
    (void)yajl_config(parser, yajl_dont_validate_strings, 1);
    const bool is_whole = yajl_parse(parser, builder.document.data, builder.document.size) == yajl_status_ok &&
                          yajl_complete_parse(parser) == yajl_status_ok;
    yajl_free(parser);
    *ret_value = holder.first;
    return is_whole || builder.problem != NULL ? builder.problem : "The request is not valid JSON";
}

const struct json_value *json_value_field(const struct json_value *object, struct view name) {
    const struct json_value *found = NULL;
    for (const struct json_value *field = object != NULL ? object->first : NULL; field != NULL; field = field->next) {
        found = view_equal(field->name, name) ? field : found;
    }
    return found != NULL && found->kind != JSON_IS_NULL ? found : NULL;
}
