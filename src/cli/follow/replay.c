#include "cli/follow/replay.h"

#include "server/system/clock.h"

enum { BLOCK_COMMANDS = 250, ROUND_COMMANDS = 2000, ROUND_BYTES = 1024 * 1024, CLOCK_MARGIN_MS = 2000 };

static void request_block(struct pipeline *pipeline, struct change *change) {
    pipeline_request(pipeline, REQUEST_WRITE_ONCE, change->key);
    pipeline_command(pipeline, WORDS(VIEW("MULTI")));
    for (int i = 0; i < BLOCK_COMMANDS && change->command_count > 0 && buffer_size(&pipeline->commands) < ROUND_BYTES;
         i++) {
        pipeline_encoded_command(pipeline, *change->commands++);
        change->command_count--;
    }
    pipeline_command(pipeline, WORDS(VIEW("EXEC")));
}

/* HPEXPIREAT and HPERSIST report a field that is missing. */
static bool has_missed_field(const struct resp_reply *block) {
    enum { NO_SUCH_FIELD = -2 };
    bool has_missed = false;
    for (size_t command = 0; command < block->count; command++) {
        for (size_t i = 0; i < block->items[command].count; i++) {
            has_missed |= block->items[command].items[i].integer == NO_SUCH_FIELD;
        }
    }
    return has_missed;
}

/* Gramme lets a key or field expire by its own clock, even if the command that extends the TTL is already on its way.
 */
static bool has_succeeded(const struct request *request, const struct change *change) {
    return request->reply->kind == RESP_REPLY_ARRAY && !has_missed_field(request->reply) &&
           unix_time_ms() + CLOCK_MARGIN_MS < change->earliest_expiry_ms;
}

bool replay_changes(struct remote *target, struct changes *changes, uint32_t database, struct change *batch,
                    size_t count) {
    struct pipeline pipeline = {.database = database};
    bool is_complete = true;
    do {
        /* One block for each key at a time, since a retry could reorder two. */
        pipeline_clear(&pipeline);
        struct change **sent = ARENA_ARRAY(&pipeline.arena, struct change *, count);
        size_t commands = 0;
        for (size_t i = 0; i < count && commands < ROUND_COMMANDS && buffer_size(&pipeline.commands) < ROUND_BYTES;
             i++) {
            if (batch[i].command_count > 0) {
                sent[pipeline.count] = &batch[i];
                request_block(&pipeline, &batch[i]);
                commands += pipeline.requests[pipeline.count - 1].command_count;
            }
        }
        remote_run(target, &pipeline);
        for (size_t i = 0; i < pipeline.count; i++) {
            if (!has_succeeded(&pipeline.requests[i], sent[i])) {
                changes_mark(changes, database, sent[i]->key);
                sent[i]->command_count = 0;
                is_complete = false;
            }
        }
    } while (pipeline.count > 0);
    pipeline_release(&pipeline);
    return is_complete;
}
