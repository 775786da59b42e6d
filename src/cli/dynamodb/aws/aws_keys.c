#include "cli/dynamodb/aws/aws_keys.h"

#include "base/text/time_text.h"
#include "cli/dynamodb/json_fields.h"
#include "cli/remote/reply.h"
#include "items/text.h"

/* Drops the fraction of a second. The result is not 0, which stands for keys that never expire. */
static bool read_expiry(struct view text, uint64_t *ret_time_ms) {
    int64_t time_ms;
    const bool is_read = time_text_parse_date(text, &time_ms);
    *ret_time_ms = time_ms >= 1000 ? (uint64_t)(time_ms - time_ms % 1000) : 1;
    return is_read;
}

/* Returns NULL unless the field is missing, or a string that can be part of an HTTP header. */
static const char *read_key(const struct json_value *json, const char *name, struct arena *arena) {
    const struct json_value *field = member(json, name);
    const struct view text = member_text(json, name);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ') {
            return NULL;
        }
    }
    return field == NULL || field->kind == JSON_IS_STRING ? arena_string(arena, text) : NULL;
}

const char *aws_keys_parse(struct view output, struct arena *arena, struct aws_keys *ret_keys) {
    const struct view byte_order_mark = VIEW("\xef\xbb\xbf");
    const struct json_value *json = NULL;
    output = view_starts_with(output, byte_order_mark) ? view_from(output, byte_order_mark.size) : output;
    if (json_value_parse(output, SIZE_MAX, arena, &json) != NULL || json->kind != JSON_IS_OBJECT) {
        return "it is not one JSON object";
    }
    if (!text_is_among(member_text(json, "Version"), "1 1.0")) {
        return "its Version is not 1";
    }
    struct aws_keys keys = {.id = read_key(json, "AccessKeyId", arena),
                            .secret = read_key(json, "SecretAccessKey", arena),
                            .token = read_key(json, "SessionToken", arena)};
    if (keys.id == NULL || keys.secret == NULL || keys.token == NULL) {
        return "a key is not a string, or has a control character";
    }
    if (keys.id[0] == '\0' || keys.secret[0] == '\0') {
        return "it lacks AccessKeyId or SecretAccessKey";
    }
    if (member(json, "Expiration") != NULL && !read_expiry(member_text(json, "Expiration"), &keys.expires_at_ms)) {
        return "its Expiration is not a time such as 2027-01-31T09:30:00Z";
    }
    *ret_keys = keys;
    return NULL;
}
