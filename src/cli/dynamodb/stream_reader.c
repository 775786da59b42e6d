#include "cli/dynamodb/stream_reader.h"

#include "base/hash.h"
#include "base/heap.h"
#include "server/clock.h"

#include <stdlib.h>

/* All readers of a stream share a small quota of DescribeStream calls. */
enum { SHARDS_AT_ONCE = 32, LIST_PERIOD_MS = 5000 };

enum shard_state { SHARD_SKIPS_TO_END, SHARD_NEEDS_ITERATOR, SHARD_READING, SHARD_ENDED };

struct stream_shard {
    struct map_node node;
    enum shard_state state;
    struct buffer id;
    struct buffer iterator;
    struct buffer sequence; /* of the last record that was read */
};

static bool works(const struct stream_reader *reader) {
    return job_ok(reader->source->job) && reader->status.gap == NULL;
}

static bool expect(struct stream_reader *reader, const struct table_request *request, struct arena *arena) {
    if (text_is_among(request->error, "TrimmedDataAccessException ResourceNotFoundException")) {
        reader->status.gap = "the source's stream has dropped unread records";
    }
    return works(reader) && table_request_expect(request, reader->source->job, arena);
}

static void add_shard(struct stream_reader *reader, const struct json_value *json, enum shard_state state) {
    const struct view id = member_text(json, "ShardId");
    const bool is_closed = member(member(json, "SequenceNumberRange"), "EndingSequenceNumber") != NULL;
    if (map_first(&reader->shards, hash64(id, 0)) == NULL) {
        struct stream_shard *shard = heap_take_zeroed(sizeof(*shard));
        shard->state = is_closed && state == SHARD_SKIPS_TO_END ? SHARD_ENDED : state;
        buffer_set(&shard->id, id);
        map_insert(&reader->shards, &shard->node, hash64(id, 0));
    }
}

static void list_shards(struct stream_reader *reader, enum shard_state state_of_new) {
    struct arena arena = {0};
    struct view last = {0};
    do {
        struct buffer body = {0};
        struct json json = request_begin(&body, "StreamArn", reader->arn);
        if (last.size > 0) {
            json_text(&json, VIEW("ExclusiveStartShardId"), last);
        }
        const struct table_request request =
            table_request_run(reader->source, "DescribeStream", request_end(&json, &arena), &arena);
        const struct json_value *page = member(request.reply, "StreamDescription");
        if (expect(reader, &request, &arena) && !view_equal(member_text(page, "StreamStatus"), VIEW("ENABLED"))) {
            reader->status.gap = "the source's stream is not enabled";
        }
        for (const struct json_value *at = member_first(page, "Shards"); at != NULL; at = at->next) {
            add_shard(reader, at, state_of_new);
        }
        last = member_text(page, "LastEvaluatedShardId");
    } while (last.size > 0 && works(reader));
    reader->list_at_ms = clock_now_ms() + LIST_PERIOD_MS;
    arena_release(&arena);
}

static struct table_request next_request(const struct stream_reader *reader, const struct stream_shard *shard,
                                         struct arena *arena) {
    struct buffer body = {0};
    if (shard->state == SHARD_READING) {
        struct json json = request_begin(&body, "ShardIterator", buffer_view(&shard->iterator));
        return (struct table_request){.operation = "GetRecords", .json = request_end(&json, arena)};
    }
    struct json json = request_begin(&body, "StreamArn", reader->arn);
    struct view type = shard->state == SHARD_SKIPS_TO_END ? VIEW("LATEST") : VIEW("TRIM_HORIZON");
    if (buffer_size(&shard->sequence) > 0) {
        type = VIEW("AFTER_SEQUENCE_NUMBER");
        json_text(&json, VIEW("SequenceNumber"), buffer_view(&shard->sequence));
    }
    json_text(&json, VIEW("ShardId"), buffer_view(&shard->id));
    json_text(&json, VIEW("ShardIteratorType"), type);
    return (struct table_request){.operation = "GetShardIterator", .json = request_end(&json, arena)};
}

/* An empty page means nothing: only a missing iterator ends a shard. Returns the age of the last record. */
static int64_t take_page(struct stream_reader *reader, struct stream_shard *shard, const struct json_value *page,
                         struct items *keys, struct arena *arena) {
    const struct json_value *change = NULL;
    for (const struct json_value *record = member_first(page, "Records"); record != NULL; record = record->next) {
        change = member(record, "dynamodb");
        items_add_json(keys, member(change, "Keys"), reader->source->job, arena);
        buffer_set(&shard->sequence, member_text(change, "SequenceNumber"));
        /* The TTL goes on deleting items after the clients have stopped, which must not hold up the cut-over. */
        reader->status.writes += text_is_among(member_text(member(record, "userIdentity"), "Type"), "Service") ? 0 : 1;
    }
    buffer_set(&shard->iterator,
               member_text(page, shard->state == SHARD_READING ? "NextShardIterator" : "ShardIterator"));
    shard->state = buffer_size(&shard->iterator) > 0 ? SHARD_READING : SHARD_ENDED;
    reader->list_at_ms = shard->state == SHARD_ENDED ? 0 : reader->list_at_ms;
    const double time_s = strtod(arena_string(arena, member_text(change, "ApproximateCreationDateTime")), NULL);
    const double age_ms = (double)unix_time_ms() - 1000 * time_s;
    return time_s > 0 && age_ms > 0 ? (int64_t)age_ms : 0;
}

/* Sends one request for each of the next few shards. Returns false if there was none. */
static bool poll_shards(struct stream_reader *reader, struct map_cursor *cursor, int64_t *behind_ms) {
    struct stream_shard *shards[SHARDS_AT_ONCE];
    struct table_request requests[SHARDS_AT_ONCE];
    struct arena arena = {0};
    struct items keys = {0};
    size_t count = 0;
    while (count < SHARDS_AT_ONCE &&
           (shards[count] = (struct stream_shard *)map_each(&reader->shards, cursor)) != NULL) {
        if (shards[count]->state != SHARD_ENDED) {
            requests[count] = next_request(reader, shards[count], &arena);
            count++;
        }
    }
    (void)table_requests_run(reader->source, requests, count, &arena);
    for (size_t i = 0; i < count; i++) {
        if (table_request_failed_with(&requests[i], "ExpiredIteratorException")) {
            shards[i]->state = SHARD_NEEDS_ITERATOR;
            reader->has_rewound = true;
        } else if (expect(reader, &requests[i], &arena)) {
            const int64_t age_ms = take_page(reader, shards[i], requests[i].reply, &keys, &arena);
            *behind_ms = age_ms > *behind_ms ? age_ms : *behind_ms;
        }
    }
    reader->status.waiting = keys.count;
    reader->take_keys(reader->self, keys);
    reader->status.waiting = 0;
    arena_release(&arena);
    return count > 0;
}

bool stream_reader_poll(struct stream_reader *reader) {
    struct map_cursor cursor = {0};
    int64_t behind_ms = 0;
    if (clock_now_ms() >= reader->list_at_ms) {
        list_shards(reader, SHARD_NEEDS_ITERATOR);
    }
    while (works(reader) && poll_shards(reader, &cursor, &behind_ms)) {
    }
    reader->status.behind_ms = behind_ms;
    return works(reader);
}

bool stream_reader_start(struct stream_reader *reader, struct view arn) {
    stream_reader_release(reader);
    map_init(&reader->shards, SHARDS_AT_ONCE);
    reader->arn = arn;
    reader->status.gap = NULL;
    reader->has_rewound = false;
    list_shards(reader, SHARD_SKIPS_TO_END);
    return stream_reader_poll(reader);
}

void stream_reader_release(struct stream_reader *reader) {
    struct map_cursor cursor = {0};
    for (struct stream_shard *shard; (shard = (struct stream_shard *)map_each(&reader->shards, &cursor)) != NULL;) {
        buffer_release(&shard->id);
        buffer_release(&shard->iterator);
        buffer_release(&shard->sequence);
        heap_give(shard);
    }
    map_release(&reader->shards);
}
