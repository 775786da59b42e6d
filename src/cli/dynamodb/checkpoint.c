#include "cli/dynamodb/checkpoint.h"

#include "base/text/base64url.h"
#include "base/ensure.h"
#include "base/numbers.h"
#include "cli/remote/reply.h"
#include "dynamodb/request/item_json.h"
#include "items/text.h"

#include <zlib.h>

#define FORMAT_1 "1 "

/* A table can have 50 tags. Some stay free for the marker and for the operator. */
enum { TAGS_MAX = 40, TAG_BYTES = 256, JSON_BYTES_MAX = 1024 * 1024 };

static struct view tag_key(size_t number, struct arena *arena) {
    return FORMAT(arena, CHECKPOINT_TAG_PREFIX "%", text_of_integer(arena, (int64_t)number));
}

struct view checkpoint_tag_keys(struct arena *arena) {
    struct buffer text = {0};
    struct json json = {.output = &text};
    for (size_t i = 0; i < TAGS_MAX; i++) {
        json_text(&json, JSON_NO_NAME, tag_key(i, arena));
    }
    return arena_adopt(arena, &text);
}

size_t checkpoint_room(const struct json_value *tags) {
    size_t room = TAGS_MAX;
    for (; tags != NULL && room > 0; tags = tags->next) {
        room -= view_starts_with(member_text(tags, "Key"), VIEW(CHECKPOINT_TAG_PREFIX)) ? 0 : 1;
    }
    return room;
}

/* ---- writing ---- */

static void write_segments(struct json *json, const struct scan_position *scan, size_t count) {
    json_begin(json, VIEW("Segments"), '[');
    for (size_t i = 0; i < SCAN_SEGMENTS; i++) {
        json_begin(json, JSON_NO_NAME, '{');
        if (scan->has_ended[i]) {
            json_bool(json, VIEW("Ended"), true);
        } else if (i < count && attribute_exists(scan->last_keys[i])) {
            json_item(json, VIEW("After"), scan->last_keys[i]);
        }
        json_end(json, '}');
    }
    json_end(json, ']');
}

static void write_shards(struct json *json, const struct shard_position *shards, size_t count) {
    json_begin(json, VIEW("Shards"), '[');
    for (size_t i = 0; i < count; i++) {
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("Id"), shards[i].id);
        if (shards[i].has_ended) {
            json_bool(json, VIEW("Ended"), true);
        } else {
            json_text(json, VIEW("After"), shards[i].sequence);
        }
        json_end(json, '}');
    }
    json_end(json, ']');
}

/* Writes the first `count` positions. The segments come first, because a scan costs more than reading a shard. */
static struct view encode(const struct checkpoint *checkpoint, size_t count, struct arena *arena) {
    struct buffer text = {0};
    struct json json = {.output = &text};
    json_begin(&json, JSON_NO_NAME, '{');
    json_bool(&json, VIEW("Follows"), checkpoint->follows);
    json_number(&json, VIEW("Began"), checkpoint->began_ms);
    json_number(&json, VIEW("SourceBegan"), checkpoint->source_began_ms);
    json_number(&json, VIEW("Current"), checkpoint->current_ms);
    json_number(&json, VIEW("Items"), checkpoint->item_count);
    json_text(&json, VIEW("Stream"), checkpoint->stream_arn);
    write_segments(&json, &checkpoint->scan, count);
    write_shards(&json, checkpoint->shards, count - min_u64(count, SCAN_SEGMENTS));
    json_end(&json, '}');
    uLongf size = compressBound(buffer_size(&text));
    uint8_t *bytes = arena_take(arena, size);
    const int status = compress(bytes, &size, buffer_view(&text).data, buffer_size(&text));
    ENSURE(status == Z_OK);
    buffer_release(&text);
    char *encoded = arena_take(arena, base64url_encoded_size(size));
    return FORMAT(arena, FORMAT_1 "%.", view_of(encoded, base64url_encode(view_of(bytes, size), encoded)));
}

struct view checkpoint_tags(const struct checkpoint *checkpoint, size_t room, struct arena *arena) {
    size_t count = SCAN_SEGMENTS + checkpoint->shard_count;
    struct view text = encode(checkpoint, count, arena);
    while (text.size > room * TAG_BYTES) {
        if (count == 0) {
            return VIEW("");
        }
        count -= count / 8 + 1;
        text = encode(checkpoint, count, arena);
    }
    struct buffer list = {0};
    struct json json = {.output = &list};
    json_begin(&json, JSON_NO_NAME, '[');
    for (size_t i = 0; i * TAG_BYTES < text.size; i++) {
        json_begin(&json, JSON_NO_NAME, '{');
        json_text(&json, VIEW("Key"), tag_key(i, arena));
        json_text(&json, VIEW("Value"), view_truncated(view_from(text, i * TAG_BYTES), TAG_BYTES));
        json_end(&json, '}');
    }
    json_end(&json, ']');
    return arena_adopt(arena, &list);
}

/* ---- reading ---- */

static struct view join_tags(const struct json_value *tags, struct arena *arena) {
    struct buffer text = {0};
    for (size_t i = 0; i < TAGS_MAX; i++) {
        const struct view key = tag_key(i, arena);
        for (const struct json_value *tag = tags; tag != NULL; tag = tag->next) {
            buffer_append_view(&text, view_equal(member_text(tag, "Key"), key) ? member_text(tag, "Value") : VIEW(""));
        }
    }
    return arena_adopt(arena, &text);
}

/* Returns NULL for another format, or if zlib's checksum shows that a tag has been removed or edited. */
static const struct json_value *decode(struct view text, struct arena *arena) {
    const struct json_value *json = NULL;
    struct view packed;
    if (!view_starts_with(text, VIEW(FORMAT_1)) || !base64_decode(text_after(text, FORMAT_1, '.'), arena, &packed)) {
        return NULL;
    }
    uLongf size = JSON_BYTES_MAX;
    uint8_t *bytes = arena_take(arena, size);
    const bool is_whole = uncompress(bytes, &size, packed.data, packed.size) == Z_OK;
    return is_whole && json_value_parse(view_of(bytes, size), SIZE_MAX, arena, &json) == NULL ? json : NULL;
}

static bool read_segments(const struct json_value *at, struct arena *arena, struct scan_position *ret_scan) {
    struct item_reader reader = {.arena = arena};
    size_t count = 0;
    for (; at != NULL && count < SCAN_SEGMENTS; at = at->next, count++) {
        const struct json_value *key = member(at, "After");
        ret_scan->has_ended[count] = member(at, "Ended") != NULL;
        ret_scan->last_keys[count] =
            key != NULL && key->kind == JSON_IS_OBJECT ? item_from_json(&reader, key) : NO_ATTRIBUTE;
    }
    return at == NULL && count == SCAN_SEGMENTS && reader.problem.size == 0;
}

bool checkpoint_read(const struct json_value *tags, struct arena *arena, struct checkpoint *ret_checkpoint) {
    const struct json_value *json = decode(join_tags(tags, arena), arena);
    struct checkpoint checkpoint = {.follows = view_equal(member_text(json, "Follows"), VIEW("true")),
                                    .began_ms = text_number(member_text(json, "Began")),
                                    .source_began_ms = text_number(member_text(json, "SourceBegan")),
                                    .current_ms = text_number(member_text(json, "Current")),
                                    .item_count = text_number(member_text(json, "Items")),
                                    .stream_arn = member_text(json, "Stream")};
    if (!read_segments(member_first(json, "Segments"), arena, &checkpoint.scan)) {
        return false;
    }
    for (const struct json_value *at = member_first(json, "Shards"); at != NULL; at = at->next) {
        checkpoint.shards = arena_grow(arena, checkpoint.shards, checkpoint.shard_count, sizeof(*checkpoint.shards));
        checkpoint.shards[checkpoint.shard_count++] = (struct shard_position){.id = member_text(at, "Id"),
                                                                              .sequence = member_text(at, "After"),
                                                                              .has_ended = member(at, "Ended") != NULL};
    }
    *ret_checkpoint = checkpoint;
    return true;
}
