#include "cli/copy/fetch.h"

#include "base/heap.h"
#include "rdb/payload.h"

struct key_copy *fetch_sizes(struct remote *remote, uint32_t database, const struct view *keys, size_t count) {
    enum { GUESSED_BYTES = 64 * 1024 };     /* where a host forbids MEMORY */
    enum { DUMPED_BYTES_MAX = 256 * 1024 }; /* a larger DUMP would delay Gramme's other clients */
    struct key_copy *copies = heap_take((count + 1) * sizeof(*copies));
    struct pipeline pipeline = {.database = database};
    for (size_t i = 0; i < count; i++) {
        pipeline_request(&pipeline, REQUEST_READ, keys[i]);
        pipeline_command(&pipeline, WORDS(VIEW("MEMORY"), VIEW("USAGE"), keys[i]));
    }
    remote_run(remote, &pipeline);
    for (size_t i = 0; i < count; i++) {
        const struct resp_reply *reply = pipeline.requests[i].reply;
        copies[i] = (struct key_copy){
            .key = keys[i], .estimated_bytes = reply_is_error(reply) ? GUESSED_BYTES : (uint64_t)reply->integer};
        if (remote->kind == REMOTE_GRAMME && copies[i].estimated_bytes > DUMPED_BYTES_MAX) {
            copies[i].state = COPY_PAGED;
        }
    }
    pipeline_release(&pipeline);
    return copies;
}

size_t fetch_batch_count(const struct key_copy *copies, size_t count) {
    enum { BATCH_BYTES = 4 * 1024 * 1024 };
    size_t taken = 0;
    for (uint64_t bytes = 0; taken < count && bytes < BATCH_BYTES; taken++) {
        bytes += copies[taken].estimated_bytes;
    }
    return taken;
}

struct stream_position fetch_position_of(const struct resp_reply *info) {
    struct view id = reply_info(info, "master_replid");
    return (struct stream_position){id.size == 0 ? 0 : hash64(id, 0),
                                    text_number(reply_info(info, "master_repl_offset"))};
}

/* Redis runs a block atomically, so the value, the TTL and the position belong together. */
enum { BLOCK_PAYLOAD, BLOCK_EXPIRY, BLOCK_TIME, BLOCK_INFO };

static void request_block(const struct remote *remote, struct pipeline *pipeline, struct view key, bool with_position) {
    pipeline_request(pipeline, REQUEST_READ, key);
    pipeline_command(pipeline, WORDS(VIEW("MULTI")));
    pipeline_command(pipeline, WORDS(VIEW("DUMP"), key));
    pipeline_command(pipeline, WORDS(remote->has_expiry_times ? VIEW("PEXPIRETIME") : VIEW("PTTL"), key));
    if (!remote->has_expiry_times || with_position) {
        pipeline_command(pipeline, WORDS(VIEW("TIME")));
    }
    if (with_position) {
        pipeline_command(pipeline, WORDS(VIEW("INFO"), VIEW("replication")));
    }
    pipeline_command(pipeline, WORDS(VIEW("EXEC")));
}

static size_t separate_request_count(const struct remote *remote) {
    return remote->has_expiry_times ? 2 : 3;
}

static void request_separately(const struct remote *remote, struct pipeline *pipeline, const struct key_copy *copy) {
    pipeline_request(pipeline, REQUEST_READ, copy->key);
    pipeline_command(pipeline, WORDS(copy->state == COPY_PAGED ? VIEW("EXISTS") : VIEW("DUMP"), copy->key));
    pipeline_request(pipeline, REQUEST_READ, copy->key);
    pipeline_command(pipeline, WORDS(remote->has_expiry_times ? VIEW("PEXPIRETIME") : VIEW("PTTL"), copy->key));
    if (!remote->has_expiry_times) {
        pipeline_request(pipeline, REQUEST_READ, copy->key);
        pipeline_command(pipeline, WORDS(VIEW("TIME")));
    }
}

static int64_t expiry_time(const struct remote *remote, const struct resp_reply *expiry,
                           const struct resp_reply *time) {
    if (remote->has_expiry_times || expiry->integer < 0) {
        return expiry->integer;
    }
    uint64_t now_ms = text_number(reply_item(time, 0)->text) * 1000 + text_number(reply_item(time, 1)->text) / 1000;
    return (int64_t)((uint64_t)expiry->integer + now_ms);
}

static void take_value(struct key_copy *copy, const struct resp_reply *payload, int64_t expiry, struct arena *scratch) {
    enum { NO_SUCH_KEY = -2 };
    struct rdb_input input;
    copy->expires_at_ms = expiry > 0 ? (uint64_t)expiry : 0;
    if (payload->kind == RESP_REPLY_NULL || expiry == NO_SUCH_KEY) {
        copy->state = COPY_ABSENT;
        return;
    }
    if (copy->state == COPY_PAGED) {
        return;
    }
    if (!rdb_payload_open(payload->text, &input)) {
        key_copy_refuse(copy, "the checksum of its DUMP is wrong");
        return;
    }
    struct rdb_reader reader = rdb_reader_of(input, scratch);
    copy->type = (uint8_t)rdb_read_fixed(&reader, 1);
    key_copy_parse(copy, &reader);
    if (!rdb_ok(&reader)) {
        key_copy_refuse(copy, "its DUMP has an encoding that Gramme does not know");
    }
}

static void take_block(struct remote *remote, struct key_copy *copy, const struct resp_reply *block,
                       struct arena *scratch) {
    int64_t expiry = expiry_time(remote, reply_item(block, BLOCK_EXPIRY), reply_item(block, BLOCK_TIME));
    if (remote_expect(remote, block, "DUMP in MULTI")) {
        copy->position = fetch_position_of(reply_item(block, BLOCK_INFO));
        take_value(copy, reply_item(block, BLOCK_PAYLOAD), expiry, scratch);
    }
}

static void take_separate(struct remote *remote, struct key_copy *copy, const struct request *requests,
                          struct arena *scratch) {
    const struct resp_reply *payload = requests[0].reply;
    /* DUMP has no arguments to get wrong, so such an error is about the value's size. Paging reports any other. */
    if (reply_has_code(payload, "ERR")) {
        copy->state = COPY_PAGED;
    } else {
        remote_expect(remote, payload, "DUMP");
    }
    const struct resp_reply *time = remote->has_expiry_times ? &reply_null : requests[2].reply;
    if (remote_expect(remote, requests[1].reply, "to read a TTL") && remote_expect(remote, time, "TIME")) {
        take_value(copy, payload, expiry_time(remote, requests[1].reply, time), scratch);
    }
}

/* Returns false if the server is at its maxmemory, where Redis 6.2 and 7.0 refuse to queue even a read. */
static bool run_blocks(struct remote *remote, struct pipeline *pipeline, const struct key_copy *copies, size_t count,
                       uint64_t position_from_bytes) {
    pipeline_clear(pipeline);
    for (size_t i = 0; i < count; i++) {
        request_block(remote, pipeline, copies[i].key, copies[i].estimated_bytes >= position_from_bytes);
    }
    remote_run(remote, pipeline);
    for (size_t i = 0; i < count; i++) {
        if (reply_has_code(pipeline->requests[i].reply, "OOM")) {
            return false;
        }
    }
    return true;
}

static void run_separately(struct remote *remote, struct pipeline *pipeline, const struct key_copy *copies,
                           size_t count) {
    pipeline_clear(pipeline);
    for (size_t i = 0; i < count; i++) {
        request_separately(remote, pipeline, &copies[i]);
    }
    remote_run(remote, pipeline);
}

bool fetch_values(struct remote *remote, struct pipeline *pipeline, struct key_copy *copies, size_t count,
                  uint64_t position_from_bytes) {
    struct arena scratch = {0};
    /* In Gramme a block would lock the key, which costs much more than two reads. */
    bool is_separate =
        remote->kind == REMOTE_GRAMME || !run_blocks(remote, pipeline, copies, count, position_from_bytes);
    if (is_separate) {
        run_separately(remote, pipeline, copies, count);
    }
    for (size_t i = 0; i < count && job_ok(remote->job); i++) {
        if (is_separate) {
            take_separate(remote, &copies[i], &pipeline->requests[separate_request_count(remote) * i], &scratch);
        } else {
            take_block(remote, &copies[i], pipeline->requests[i].reply, &scratch);
        }
    }
    arena_release(&scratch);
    return job_ok(remote->job);
}
