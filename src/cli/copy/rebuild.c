#include "cli/copy/rebuild.h"

#include "base/text/float_text.h"
#include "base/sort.h"

enum { CHUNK_ELEMENTS = 2000, CHUNK_COMMANDS = 250, CHUNK_BYTES = 512 * 1024 };

enum rebuild_state { REBUILDING, REBUILD_IN_DOUBT, REBUILD_REFUSED };

struct rebuild {
    struct remote *remote;
    struct pipeline *pipeline; /* holds one chunk */
    struct view key;
    enum rebuild_state state;
    enum request_kind block_kind;
    const struct resp_reply *refusal;
    struct buffer words; /* the views of the command that is being assembled */
    size_t element_count;
    size_t element_bytes;

    /* XCLAIM cannot make an entry pending that is no longer in the stream. Such an entry gets a placeholder, which is
     * removed again after the groups are complete. */
    struct arena arena;
    struct rdb_id *pending; /* of all groups, in order; the ids of the placeholders overwrite its start */
    size_t pending_count;
    size_t next_pending;
    size_t placeholder_count;
    size_t leading_placeholder_count; /* before the first entry */
    uint64_t entry_count;
    struct rdb_id last_added;
};

/* ---- chunks ---- */

static void send_chunk(struct rebuild *rebuild) {
    struct pipeline *pipeline = rebuild->pipeline;
    if (rebuild->state != REBUILDING || pipeline->count == 0) {
        return;
    }
    const struct request *request = &pipeline->requests[0];
    if (request->command_count > 1) {
        pipeline_command(pipeline, WORDS(VIEW("EXEC")));
    }
    if (!remote_run(rebuild->remote, pipeline) || request->state == REQUEST_ABANDONED) {
        rebuild->state = REBUILD_IN_DOUBT;
    } else if (reply_is_error(request->reply)) {
        rebuild->state = REBUILD_REFUSED;
        rebuild->refusal = request->reply;
    } else {
        pipeline_clear(pipeline);
    }
}

static void send_alone(struct rebuild *rebuild, enum request_kind kind, const struct view *words, size_t count) {
    pipeline_request(rebuild->pipeline, kind, rebuild->key);
    pipeline_command(rebuild->pipeline, words, count);
    send_chunk(rebuild);
}

/* In a MULTI block, an overloaded node refuses all commands or none, so a retry keeps their order. */
static void send_in_block(struct rebuild *rebuild, const struct view *words, size_t count) {
    struct pipeline *pipeline = rebuild->pipeline;
    if (rebuild->state != REBUILDING) {
        return;
    }
    if (pipeline->count == 0) {
        pipeline_request(pipeline, rebuild->block_kind, rebuild->key);
        pipeline_command(pipeline, WORDS(VIEW("MULTI")));
    }
    pipeline_command(pipeline, words, count);
    if (pipeline->requests[0].command_count > CHUNK_COMMANDS || buffer_size(&pipeline->commands) >= CHUNK_BYTES) {
        send_chunk(rebuild);
    }
}

static void add_words(struct rebuild *rebuild, const struct view *words, size_t count) {
    for (size_t i = 0; i < count; i++) {
        struct view word = arena_copy(&rebuild->pipeline->arena, words[i]);
        buffer_append(&rebuild->words, &word, sizeof(word));
    }
}

static void send_words(struct rebuild *rebuild, enum rdb_kind kind) {
    const struct view *words = (const void *)rebuild->words.data;
    size_t count = buffer_size(&rebuild->words) / sizeof(*words);
    if (count > 0 && kind == RDB_STREAM) {
        send_in_block(rebuild, words, count);
    } else if (count > 0) {
        send_alone(rebuild, kind == RDB_LIST ? REQUEST_WRITE_ONCE : REQUEST_WRITE, words, count);
    }
    buffer_clear(&rebuild->words);
    rebuild->element_count = 0;
    rebuild->element_bytes = 0;
}

/* ---- streams ---- */

static bool collect_pending(void *self, const struct rdb_stream *stream) {
    struct rebuild *rebuild = self;
    for (size_t group = 0; group < stream->group_count; group++) {
        for (size_t i = 0; i < stream->groups[group].pending_count; i++) {
            rebuild->pending =
                arena_grow(&rebuild->arena, rebuild->pending, rebuild->pending_count, sizeof(struct rdb_id));
            rebuild->pending[rebuild->pending_count++] = stream->groups[group].pending[i].id;
        }
    }
    rebuild->pending =
        sort_stable(rebuild->pending, rebuild->pending_count, sizeof(struct rdb_id), rdb_id_compare, &rebuild->arena);
    return true;
}

static void send_entry(struct rebuild *rebuild, struct rdb_id id, const struct view *strings, size_t count) {
    add_words(rebuild, WORDS(VIEW("XADD"), rebuild->key, pipeline_id(rebuild->pipeline, id)));
    add_words(rebuild, strings, count);
    send_words(rebuild, RDB_STREAM);
    rebuild->last_added = id;
}

/* `before` is the next entry, or NULL after the last one. */
static void send_placeholders(struct rebuild *rebuild, const struct rdb_id *before) {
    for (; rebuild->next_pending < rebuild->pending_count; rebuild->next_pending++) {
        struct rdb_id id = rebuild->pending[rebuild->next_pending];
        if (before != NULL && rdb_id_compare(&id, before) >= 0) {
            return;
        }
        if (rdb_id_compare(&id, &rebuild->last_added) > 0) {
            send_entry(rebuild, id, WORDS(VIEW(""), VIEW("")));
            rebuild->pending[rebuild->placeholder_count++] = id;
        }
    }
}

static void send_group(struct rebuild *rebuild, const struct rdb_group *group) {
    struct pipeline *pipeline = rebuild->pipeline;
    struct view key = rebuild->key;
    send_in_block(rebuild,
                  WORDS(VIEW("XGROUP"), VIEW("CREATE"), key, group->name, pipeline_id(pipeline, group->last_delivered),
                        VIEW("ENTRIESREAD"), pipeline_number(pipeline, (uint64_t)group->entries_read)));
    for (size_t i = 0; i < group->consumer_count; i++) {
        send_in_block(rebuild,
                      WORDS(VIEW("XGROUP"), VIEW("CREATECONSUMER"), key, group->name, group->consumers[i].name));
    }
    for (size_t i = 0; i < group->pending_count; i++) {
        const struct rdb_pending *pending = &group->pending[i];
        send_in_block(rebuild, WORDS(VIEW("XCLAIM"), key, group->name, group->consumers[pending->consumer].name,
                                     VIEW("0"), pipeline_id(pipeline, pending->id), VIEW("TIME"),
                                     pipeline_number(pipeline, pending->delivered_at_ms), VIEW("RETRYCOUNT"),
                                     pipeline_number(pipeline, pending->deliveries), VIEW("FORCE"), VIEW("JUSTID")));
    }
}

/* XSETID cannot reset the greatest deleted id to 0-0, so what the source has trimmed is trimmed here too. */
static void remove_placeholders(struct rebuild *rebuild) {
    struct pipeline *pipeline = rebuild->pipeline;
    size_t trimmed = rebuild->entry_count == 0 ? rebuild->placeholder_count : rebuild->leading_placeholder_count;
    for (size_t i = trimmed; i < rebuild->placeholder_count; i++) {
        send_in_block(rebuild, WORDS(VIEW("XDEL"), rebuild->key, pipeline_id(pipeline, rebuild->pending[i])));
    }
    if (trimmed > 0) {
        send_in_block(rebuild, WORDS(VIEW("XTRIM"), rebuild->key, VIEW("MAXLEN"),
                                     pipeline_number(pipeline, rebuild->entry_count)));
    }
}

static bool finish_stream(void *self, const struct rdb_stream *stream) {
    struct rebuild *rebuild = self;
    struct pipeline *pipeline = rebuild->pipeline;
    send_placeholders(rebuild, NULL);
    for (size_t i = 0; i < stream->group_count; i++) {
        send_group(rebuild, &stream->groups[i]);
    }
    remove_placeholders(rebuild);
    send_in_block(rebuild, WORDS(VIEW("XSETID"), rebuild->key, pipeline_id(pipeline, stream->last_id),
                                 VIEW("ENTRIESADDED"), pipeline_number(pipeline, stream->entries_added),
                                 VIEW("MAXDELETEDID"), pipeline_id(pipeline, stream->max_deleted_id)));
    send_chunk(rebuild);
    return true;
}

static bool add_entry(void *self, const struct rdb_element *entry) {
    struct rebuild *rebuild = self;
    send_placeholders(rebuild, &entry->id);
    if (rebuild->entry_count++ == 0) {
        rebuild->leading_placeholder_count = rebuild->placeholder_count;
    }
    send_entry(rebuild, entry->id, entry->strings, entry->count);
    return rebuild->state == REBUILDING;
}

/* ---- any collection ---- */

static bool add_element(void *self, const struct rdb_element *element) {
    static const char *const commands[RDB_STREAM + 1] = {
        [RDB_LIST] = "RPUSH", [RDB_SET] = "SADD", [RDB_SORTED_SET] = "ZADD", [RDB_HASH] = "HSET"};
    struct rebuild *rebuild = self;
    ENSURE(commands[element->kind] != NULL);
    if (element->expires_at_ms != 0) {
        return true;
    }
    size_t bytes = element->strings[0].size + (element->count > 1 ? element->strings[1].size : 0);
    if (rebuild->element_count == CHUNK_ELEMENTS || rebuild->element_bytes + bytes > CHUNK_BYTES) {
        send_words(rebuild, element->kind);
    }
    if (rebuild->element_count++ == 0) {
        add_words(rebuild, WORDS(view_of_string(commands[element->kind]), rebuild->key));
    }
    if (element->kind == RDB_SORTED_SET) {
        char score[DOUBLE_TEXT_BYTES_MOST];
        add_words(rebuild, WORDS(view_of(score, double_store(score, element->score))));
    }
    add_words(rebuild, element->strings, element->count);
    rebuild->element_bytes += bytes;
    return rebuild->state == REBUILDING;
}

static bool add_expiring_field(void *self, const struct rdb_element *field) {
    struct rebuild *rebuild = self;
    if (field->expires_at_ms != 0) {
        send_in_block(rebuild, WORDS(VIEW("HSETEX"), rebuild->key, VIEW("PXAT"),
                                     pipeline_number(rebuild->pipeline, field->expires_at_ms), VIEW("FIELDS"),
                                     VIEW("1"), field->strings[0], field->strings[1]));
    }
    return rebuild->state == REBUILDING;
}

static void visit(struct rebuild *rebuild, const struct key_copy *copy, struct rdb_visitor visitor) {
    enum rdb_status status = key_copy_visit(copy, visitor);
    if (status != RDB_OK && status != RDB_STOPPED) {
        job_fail(rebuild->remote->job, "the file changed while %s was read from it", quote(copy->key).text);
    }
}

static void attempt(struct rebuild *rebuild, const struct key_copy *copy) {
    rebuild->block_kind = copy->summary.kind == RDB_STREAM ? REQUEST_WRITE_ONCE : REQUEST_WRITE;
    pipeline_clear(rebuild->pipeline);
    send_alone(rebuild, REQUEST_WRITE, WORDS(VIEW("DEL"), copy->key));
    if (copy->summary.kind == RDB_STREAM) {
        visit(rebuild, copy, (struct rdb_visitor){rebuild, NULL, collect_pending});
        visit(rebuild, copy, (struct rdb_visitor){rebuild, add_entry, finish_stream});
    } else {
        visit(rebuild, copy, (struct rdb_visitor){rebuild, add_element, NULL});
        send_words(rebuild, copy->summary.kind);
    }
    if (copy->summary.has_field_ttls) {
        visit(rebuild, copy, (struct rdb_visitor){rebuild, add_expiring_field, NULL});
        send_chunk(rebuild);
    }
    if (copy->expires_at_ms != 0) {
        send_alone(rebuild, REQUEST_WRITE,
                   WORDS(VIEW("PEXPIREAT"), copy->key, pipeline_number(rebuild->pipeline, copy->expires_at_ms)));
    }
    buffer_release(&rebuild->words);
    arena_release(&rebuild->arena);
}

const struct resp_reply *rebuild_key(struct remote *gramme, struct pipeline *pipeline, const struct key_copy *copy) {
    struct retry retry = {0};
    struct rebuild rebuild = {0};
    bool is_disturbed;
    do {
        /* A late write from the attempt before can make XADD or XGROUP fail. */
        bool follows_doubt = rebuild.state == REBUILD_IN_DOUBT;
        rebuild = (struct rebuild){.remote = gramme, .pipeline = pipeline, .key = copy->key, .refusal = &reply_null};
        attempt(&rebuild, copy);
        is_disturbed = rebuild.state == REBUILD_IN_DOUBT || (rebuild.state == REBUILD_REFUSED && follows_doubt);
    } while (is_disturbed && job_retry(gramme->job, &retry, gramme->problem));
    return rebuild.refusal;
}
