#include "cli/remote/pipeline.h"

#include "base/text/decimal.h"
#include "cli/remote/reply.h"
#include "types/streams/stream_id.h"
#include "wire/resp/resp_writer.h"

void pipeline_clear(struct pipeline *pipeline) {
    buffer_clear(&pipeline->commands);
    arena_reset(&pipeline->arena);
    pipeline->requests = NULL;
    pipeline->count = 0;
}

void pipeline_release(struct pipeline *pipeline) {
    buffer_release(&pipeline->commands);
    arena_release(&pipeline->arena);
}

struct request *pipeline_request(struct pipeline *pipeline, enum request_kind kind, struct view key) {
    pipeline->requests = arena_grow(&pipeline->arena, pipeline->requests, pipeline->count, sizeof(struct request));
    struct request *request = &pipeline->requests[pipeline->count++];
    *request =
        (struct request){.kind = kind, .key = key, .offset = buffer_size(&pipeline->commands), .reply = &reply_null};
    return request;
}

void pipeline_command(struct pipeline *pipeline, const struct view *words, size_t count) {
    resp_write_command(&pipeline->commands, words, count);
    pipeline->requests[pipeline->count - 1].command_count++;
}

void pipeline_encoded_command(struct pipeline *pipeline, struct view command) {
    buffer_append_view(&pipeline->commands, command);
    pipeline->requests[pipeline->count - 1].command_count++;
}

struct view pipeline_commands_of(const struct pipeline *pipeline, size_t index) {
    struct view all = buffer_view(&pipeline->commands);
    size_t begin = pipeline->requests[index].offset;
    size_t end = index + 1 < pipeline->count ? pipeline->requests[index + 1].offset : all.size;
    return view_slice(all, begin, end - begin);
}

struct view pipeline_number(struct pipeline *pipeline, uint64_t number) {
    return decimal_text((int64_t)number, &pipeline->arena);
}

struct view pipeline_id(struct pipeline *pipeline, struct rdb_id id) {
    return stream_id_text((struct stream_id){id.ms, id.sequence},
                          arena_take(&pipeline->arena, STREAM_ID_TEXT_BYTES_MOST));
}
