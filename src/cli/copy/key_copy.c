#include "cli/copy/key_copy.h"

#include "rdb/format.h"
#include "rdb/value_reader.h"

#include <stdio.h>

static struct digest mix(struct digest digest, uint64_t first, uint64_t second) {
    const uint64_t words[] = {digest.low, digest.high, first, second};
    return hash128(view_of(words, sizeof(words)));
}

static struct digest mix_string(struct digest digest, struct view string) {
    struct digest hash = hash128(string);
    return mix(digest, hash.low, hash.high);
}

static void add(struct value_summary *summary, struct digest digest) {
    summary->digest.low += digest.low;
    summary->digest.high += digest.high;
}

static bool add_element(void *self, const struct rdb_element *element) {
    struct value_summary *summary = self;
    struct digest digest = {element->id.ms, element->id.sequence};
    if (element->expires_at_ms != 0) {
        if (element->expires_at_ms <= summary->horizon_ms) {
            return true;
        }
        summary->has_field_ttls = true;
        digest.low = element->expires_at_ms;
    } else if (element->kind == RDB_LIST) {
        digest.low = summary->count;
    } else if (element->score != 0) { /* Redis itself keeps the sign of a zero only in some encodings */
        memcpy(&digest.low, &element->score, sizeof(element->score));
    }
    for (size_t i = 0; i < element->count; i++) {
        digest = mix_string(digest, element->strings[i]);
        summary->bytes += element->strings[i].size;
    }
    add(summary, digest);
    summary->kind = element->kind;
    summary->count++;
    return true;
}

static void add_group(struct value_summary *summary, const struct rdb_group *group) {
    struct digest base = mix(hash128(group->name), group->last_delivered.ms, group->last_delivered.sequence);
    add(summary, base);
    for (size_t i = 0; i < group->consumer_count; i++) {
        add(summary, mix_string(base, group->consumers[i].name));
    }
    for (size_t i = 0; i < group->pending_count; i++) {
        const struct rdb_pending *pending = &group->pending[i];
        struct digest owner = mix_string(base, group->consumers[pending->consumer].name);
        add(summary, mix(mix(owner, pending->id.ms, pending->id.sequence), pending->deliveries, 0));
    }
    summary->count += group->pending_count;
}

static bool add_stream(void *self, const struct rdb_stream *stream) {
    struct value_summary *summary = self;
    add(summary, mix((struct digest){0}, stream->last_id.ms, stream->last_id.sequence));
    for (size_t i = 0; i < stream->group_count; i++) {
        add_group(summary, &stream->groups[i]);
    }
    summary->kind = RDB_STREAM;
    return true;
}

struct rdb_visitor value_summary_visitor(struct value_summary *summary) {
    *summary = (struct value_summary){0};
    return (struct rdb_visitor){summary, add_element, add_stream};
}

void key_copy_refuse(struct key_copy *copy, const char *problem) {
    copy->state = COPY_UNSUPPORTED;
    snprintf(copy->problem, sizeof(copy->problem), "%s", problem);
}

void key_copy_parse(struct key_copy *copy, struct rdb_reader *reader) {
    copy->input = reader->input;
    rdb_read_value(reader, copy->type, value_summary_visitor(&copy->summary));
    copy->input.end = reader->input.offset;
    copy->input.window.size = copy->input.load != NULL ? 0 : copy->input.end - copy->input.offset;
    /* Old versions of Redis could save an empty collection. */
    copy->state = copy->summary.count > 0 || copy->summary.kind == RDB_STREAM ? COPY_ENCODED : COPY_ABSENT;
    if (reader->unsupported == RDB_MODULE_TYPE) {
        copy->state = COPY_UNSUPPORTED;
        snprintf(copy->problem, sizeof(copy->problem), "%s, %s", rdb_unsupported_text(RDB_MODULE_TYPE), reader->module);
    } else if (reader->unsupported != RDB_SUPPORTED) {
        key_copy_refuse(copy, rdb_unsupported_text(reader->unsupported));
    }
}

enum rdb_status key_copy_visit(const struct key_copy *copy, struct rdb_visitor visitor) {
    struct arena scratch = {0};
    struct rdb_reader reader = rdb_reader_of(copy->input, &scratch);
    rdb_read_value(&reader, copy->type, visitor);
    arena_release(&scratch);
    return reader.status;
}

bool key_copy_is_large(const struct key_copy *copy) {
    enum { SMALL_COUNT_MAX = 4000, SMALL_BYTES_MAX = 1024 * 1024 };
    return copy->type != RDB_TYPE_STRING &&
           (copy->summary.count > SMALL_COUNT_MAX || copy->summary.bytes > SMALL_BYTES_MAX);
}

bool key_copy_exists_at(const struct key_copy *copy, uint64_t time_ms) {
    bool has_value = copy->state == COPY_ENCODED || copy->state == COPY_PAGED;
    return has_value && (copy->expires_at_ms == 0 || copy->expires_at_ms > time_ms);
}
