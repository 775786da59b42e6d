#include "cli/restore/table_marker.h"

#include "base/hashing/hash.h"
#include "cli/dynamodb/definition.h"
#include "cli/dynamodb/export_files.h"
#include "dynamodb/operations/table_fields.h"
#include "items/text.h"

#include <inttypes.h>

static const char *const stage_names[] = {[STAGE_ITEMS] = "items", [STAGE_DEFINITION] = "definition"};

/* The result does not depend on the order of the folders. */
struct view table_marker_source(const struct backup_reader *reader, const struct backup_table *table,
                                struct arena *arena) {
    enum { TIME_BYTES_MAX = 32 };
    struct view earliest = {0};
    struct view cluster = {0};
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        const struct view manifest = buffer_view(&backup_reader_folder(reader, i)->manifest);
        const struct view time = manifest_value(manifest, "time");
        if (time.size > 0 && time.size <= TIME_BYTES_MAX && (earliest.size == 0 || view_compare(time, earliest) < 0)) {
            earliest = time;
            cluster = manifest_value(manifest, "cluster-id");
        }
    }
    const uint64_t hash = hash64(cluster, table_primary(&table->definition)->id);
    return FORMAT(arena, "% %", earliest, view_of_string(arena_printf(arena, "%016" PRIx64, hash)));
}

struct table_marker table_marker_parse(struct view value) {
    const struct view stage = view_take_until(&value, ' ');
    for (enum table_stage known = STAGE_ITEMS; known < STAGE_FINISHED; known++) {
        if (view_equal(stage, view_of_string(stage_names[known]))) {
            return (struct table_marker){known, value};
        }
    }
    return (struct table_marker){.stage = STAGE_FINISHED};
}

struct view table_marker_time(struct table_marker marker) {
    return view_take_until(&marker.source, ' ');
}

static struct view value_of(struct table_marker marker, struct arena *arena) {
    return FORMAT(arena, "% %", view_of_string(stage_names[marker.stage]), marker.source);
}

static struct json begin_about(struct buffer *body, const struct json_value *description) {
    return request_begin(body, "ResourceArn", member_text(description, "TableArn"));
}

const char *table_marker_read(struct remote *remote, const struct json_value *description, struct arena *arena,
                              struct table_marker *ret_marker) {
    struct buffer body = {0};
    struct json json = begin_about(&body, description);
    const struct table_request request =
        table_request_run(remote, "ListTagsOfResource", request_end(&json, arena), arena);
    const struct json_value *tag = member_first(request.reply, "Tags");
    while (tag != NULL && !view_equal(member_text(tag, "Key"), RESTORE_TAG)) {
        tag = tag->next;
    }
    *ret_marker = table_marker_parse(member_text(tag, "Value"));
    return request.reply != NULL ? NULL : table_request_problem(&request, arena);
}

/* A request has room for only TAGS_MAX tags, so one that means nothing to Gramme may have to follow the items. */
static struct named_attribute postponed_tag(const struct table *table) {
    struct named_attribute tag;
    for (struct reader reader = reader_of(table->tags.bytes);
         attribute_count(table->tags) >= TAGS_MAX && attribute_next_entry(&reader, &tag);) {
        if (!view_starts_with(tag.name, VIEW("gramme:"))) {
            return tag;
        }
    }
    return (struct named_attribute){0};
}

const char *table_marker_create_table(struct remote *remote, const struct table *table, struct view source,
                                      struct arena *arena) {
    const struct named_attribute postponed = postponed_tag(table);
    const struct view value = value_of((struct table_marker){STAGE_ITEMS, source}, arena);
    struct table marked = *table;
    if (postponed.name.size > 0) {
        marked.tags = attribute_map_with(marked.tags, postponed.name, NO_ATTRIBUTE, arena);
    }
    marked.tags = attribute_map_with(marked.tags, RESTORE_TAG, (struct attribute){ATTRIBUTE_STRING, value}, arena);
    return definition_create(remote, &marked, arena);
}

const char *table_marker_advance(struct remote *remote, const struct table *table, const struct json_value *description,
                                 struct table_marker marker, struct arena *arena) {
    const bool is_finished = marker.stage == STAGE_FINISHED;
    struct buffer body = {0};
    struct json json = begin_about(&body, description);
    if (is_finished) {
        json_as_is(&json, VIEW("TagKeys"), FORMAT(arena, "[\"%\"]", RESTORE_TAG));
    } else {
        struct named_attribute tags[] = {{RESTORE_TAG, {ATTRIBUTE_STRING, value_of(marker, arena)}},
                                         postponed_tag(table)};
        definition_write_tags(&json, attribute_map_of(tags, tags[1].name.size > 0 ? 2 : 1, arena));
    }
    const struct table_request request =
        table_request_run(remote, is_finished ? "UntagResource" : "TagResource", request_end(&json, arena), arena);
    return request.reply != NULL ? NULL : table_request_problem(&request, arena);
}
