#include "cli/copy/value_writer.h"

#include "base/name_index.h"
#include "rdb/format.h"
#include "rdb/writer.h"
#include "server/system/clock.h"

#include <errno.h>
#include <unistd.h>

enum { FLUSH_BYTES = 1024 * 1024 };

/* ---- the output ---- */

bool rdb_output_check(struct rdb_output *output, bool is_written) {
    return is_written || job_fail(output->job, "cannot write %s: %s", output->path, strerror(errno));
}

static void write_at(struct rdb_output *output, uint64_t offset, struct view bytes) {
    for (size_t done = 0; done < bytes.size && job_ok(output->job);) {
        const ssize_t written =
            pwrite(output->descriptor, bytes.data + done, bytes.size - done, (off_t)(offset + done));
        done += rdb_output_check(output, written > 0) ? (size_t)written : 0;
    }
}

bool rdb_output_flush(struct rdb_output *output, size_t bytes_min) {
    if (output->descriptor >= 0 && buffer_size(&output->bytes) >= bytes_min) {
        write_at(output, output->offset, buffer_view(&output->bytes));
        output->offset += buffer_size(&output->bytes);
        buffer_clear(&output->bytes);
    }
    return job_ok(output->job);
}

void rdb_output_overwrite(struct rdb_output *output, uint64_t offset, struct view bytes) {
    if (offset >= output->offset) {
        view_store(output->bytes.data + (offset - output->offset), bytes);
    } else {
        write_at(output, offset, bytes);
    }
}

static void truncate_output(struct rdb_output *output, uint64_t size) {
    buffer_truncate(&output->bytes, size > output->offset ? size - output->offset : 0);
    output->offset = size < output->offset ? size : output->offset;
}

/* ---- sources ---- */

static enum pages_status visit_live(void *self, struct rdb_visitor visitor) {
    const struct live_value *live = self;
    if (live->copy->state == COPY_ENCODED && live->copy->summary.kind == RDB_HASH) {
        return key_copy_visit(live->copy, visitor) == RDB_OK ? PAGES_READ : PAGES_INTERRUPTED;
    }
    return pages_visit(live->gramme, live->database, live->copy->key, visitor);
}

struct value_source value_source_of_live(struct live_value *live) {
    return (struct value_source){visit_live, live, live->copy->key, live->copy->expires_at_ms, .may_repeat = true};
}

bool dump_suits_all(const struct key_copy *copy) {
    return copy->state == COPY_ENCODED && copy->summary.kind != RDB_STREAM && !copy->summary.has_field_ttls;
}

/* ---- one value ---- */

struct attempt {
    struct rdb_output *output;
    const struct value_source *source;
    struct rdb_writer writer;
    bool has_begun;         /* with the first element, which shows the type */
    uint64_t count_offset;  /* 0: it is a string */
    struct name_index seen; /* digests of the names so far */
    struct written_value result;
};

static void begin_value(struct attempt *attempt, enum rdb_kind kind) {
    struct buffer *bytes = &attempt->output->bytes;
    if (attempt->has_begun) {
        return;
    }
    const uint8_t type = rdb_written_type(&attempt->writer, kind);
    attempt->has_begun = true;
    attempt->result.version = attempt->writer.has_field_ttls     ? attempt->writer.version
                              : type == RDB_TYPE_STREAM_COUNTERS ? RDB_VERSION_REDIS_7
                                                                 : RDB_VERSION_REDIS_5;
    if (attempt->output->descriptor >= 0) {
        rdb_write_key(bytes, attempt->source->key, type, attempt->source->expires_at_ms);
    } else {
        buffer_append_byte(bytes, type);
    }
    rdb_write_preamble(bytes, type);
    if (kind != RDB_STRING) {
        attempt->count_offset = rdb_output_size(attempt->output);
        rdb_write_wide_length(bytes, 0);
    }
}

static bool is_repeated(struct attempt *attempt, const struct rdb_element *element) {
    if (!attempt->source->may_repeat || element->kind == RDB_LIST || element->kind == RDB_STREAM) {
        return false;
    }
    const struct digest digest = hash128(element->strings[0]);
    const uint32_t known = attempt->seen.count;
    return name_index_add(&attempt->seen, arena_copy(attempt->seen.arena, view_of(&digest, sizeof(digest)))) < known;
}

static bool write_element(void *self, const struct rdb_element *element) {
    struct attempt *attempt = self;
    if (element->expires_at_ms != 0 && !attempt->writer.has_field_ttls) {
        attempt->result.outcome = VALUE_NEEDS_FIELD_TTLS;
        return false;
    }
    begin_value(attempt, element->kind);
    if (!is_repeated(attempt, element)) {
        rdb_write_element(&attempt->writer, element);
    }
    return rdb_output_flush(attempt->output, FLUSH_BYTES);
}

static bool write_stream(void *self, const struct rdb_stream *stream) {
    struct attempt *attempt = self;
    begin_value(attempt, RDB_STREAM);
    rdb_write_stream(&attempt->writer, stream);
    attempt->result.has_ambiguous_item = attempt->writer.node.has_ambiguous_item;
    return true;
}

static enum pages_status try_to_write(struct attempt *attempt) {
    struct arena arena = {0};
    struct rdb_output *output = attempt->output;
    const uint64_t start = rdb_output_size(output);
    attempt->seen = name_index_new(0, unix_time_ms(), &arena);
    const enum pages_status status =
        attempt->source->visit(attempt->source->self, (struct rdb_visitor){attempt, write_element, write_stream});
    if (status != PAGES_READ || !attempt->has_begun) {
        truncate_output(output, start);
        attempt->result.outcome = attempt->result.outcome == VALUE_WRITTEN ? VALUE_GONE : attempt->result.outcome;
    } else if (attempt->count_offset != 0) {
        struct buffer count = {0};
        rdb_write_wide_length(&count, attempt->writer.count);
        rdb_output_overwrite(output, attempt->count_offset, buffer_view(&count));
        buffer_release(&count);
    }
    rdb_writer_release(&attempt->writer);
    arena_release(&arena);
    return status;
}

/* A hash with field TTLs has another type, so the first such field makes it start again. */
struct written_value value_write(struct rdb_output *output, struct rdb_dialect dialect,
                                 const struct value_source *source) {
    struct retry retry = {0};
    for (bool has_field_ttls = false;;) {
        struct attempt attempt = {.output = output,
                                  .source = source,
                                  .writer = {.output = &output->bytes,
                                             .version = dialect.version,
                                             .has_field_ttls = has_field_ttls,
                                             .node = {.omits_padding = dialect.omits_padding}}};
        const enum pages_status status = try_to_write(&attempt);
        const bool needs_field_ttls = attempt.result.outcome == VALUE_NEEDS_FIELD_TTLS;
        has_field_ttls |= needs_field_ttls;
        if (needs_field_ttls ? dialect.version < RDB_VERSION_REDIS_7_4
                             : status != PAGES_INTERRUPTED ||
                                   !job_retry(output->job, &retry, "a client keeps replacing a key while it is read")) {
            return attempt.result;
        }
    }
}
