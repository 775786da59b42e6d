#include "cli/dynamodb/stream_reader.h"

#include "base/hashing/hash.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "server/system/clock.h"

#include <stdlib.h>

/* All readers of a stream share a small quota of DescribeStream calls. */
enum { SHARDS_AT_ONCE = 32, LIST_PERIOD_MS = 5000 };
/* A record's time is rounded down to a second, and comes from another of the source's machines than a reply's. */
enum { RECORD_TIME_ERROR_MS = 2000 };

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

static void add_shard(struct stream_reader *reader, struct view id, enum shard_state state, struct view sequence) {
    if (map_first(&reader->shards, hash64(id, 0)) == NULL) {
        struct stream_shard *shard = heap_take_zeroed(sizeof(*shard));
        shard->state = state;
        buffer_set(&shard->id, id);
        buffer_set(&shard->sequence, sequence);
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
            const bool is_closed = member(member(at, "SequenceNumberRange"), "EndingSequenceNumber") != NULL;
            add_shard(reader, member_text(at, "ShardId"),
                      is_closed && state_of_new == SHARD_SKIPS_TO_END ? SHARD_ENDED : state_of_new, VIEW(""));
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
                         struct stream_changes *changes, struct arena *arena) {
    struct record_page records = {.ignores_before_ms = reader->ignores_before_ms};
    (void)items_expect_valid(reader->source->job, record_page_read(page, reader->table, arena, &records, changes));
    if (records.sequence.size > 0) {
        buffer_set(&shard->sequence, records.sequence);
    }
    buffer_set(&shard->iterator,
               member_text(page, shard->state == SHARD_READING ? "NextShardIterator" : "ShardIterator"));
    shard->state = buffer_size(&shard->iterator) > 0 ? SHARD_READING : SHARD_ENDED;
    reader->list_at_ms = shard->state == SHARD_ENDED ? 0 : reader->list_at_ms;
    const uint64_t now_ms = unix_time_ms();
    return records.time_ms > 0 && records.time_ms < now_ms ? (int64_t)(now_ms - records.time_ms) : 0;
}

static int compare_keys(const void *first, const void *second) {
    return view_compare(((const struct attribute *)first)->bytes, ((const struct attribute *)second)->bytes);
}

static void drop_repeated(struct items *keys) {
    size_t kept = 0;
    if (keys->count > 0) {
        qsort(keys->all, keys->count, sizeof(*keys->all), compare_keys);
    }
    for (size_t i = 0; i < keys->count; i++) {
        if (kept == 0 || compare_keys(&keys->all[kept - 1], &keys->all[i]) != 0) {
            keys->all[kept++] = keys->all[i];
        }
    }
    keys->count = kept;
}

/* Sends one request for each of the next few shards. Returns false if there was none. */
static bool poll_shards(struct stream_reader *reader, struct map_cursor *cursor, int64_t *behind_ms) {
    struct stream_shard *shards[SHARDS_AT_ONCE];
    struct table_request requests[SHARDS_AT_ONCE];
    struct arena arena = {0};
    struct stream_changes changes = {0};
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
            const int64_t age_ms = take_page(reader, shards[i], requests[i].reply, &changes, &arena);
            *behind_ms = age_ms > *behind_ms ? age_ms : *behind_ms;
        }
    }
    drop_repeated(&changes.keys);
    reader->status.waiting = changes.keys.count;
    reader->status.writes += changes.writes + reader->take_changes(reader->self, &changes);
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

static void reset(struct stream_reader *reader, struct view arn) {
    stream_reader_release(reader);
    map_init(&reader->shards, SHARDS_AT_ONCE);
    reader->arn = arn;
    reader->status.gap = NULL;
    reader->has_rewound = false;
    reader->ignores_before_ms = 0;
}

bool stream_reader_start(struct stream_reader *reader, struct view arn) {
    reset(reader, arn);
    list_shards(reader, SHARD_SKIPS_TO_END);
    return stream_reader_poll(reader);
}

bool stream_reader_resume(struct stream_reader *reader, const struct checkpoint *checkpoint) {
    reset(reader, checkpoint->stream_arn);
    reader->ignores_before_ms = max_u64(checkpoint->source_began_ms, RECORD_TIME_ERROR_MS) - RECORD_TIME_ERROR_MS;
    reader->list_at_ms = 0;
    for (size_t i = 0; i < checkpoint->shard_count; i++) {
        const struct shard_position *shard = &checkpoint->shards[i];
        add_shard(reader, shard->id, shard->has_ended ? SHARD_ENDED : SHARD_NEEDS_ITERATOR, shard->sequence);
    }
    return stream_reader_poll(reader);
}

static void describe_shards(struct stream_reader *reader, bool have_ended, struct checkpoint *checkpoint,
                            struct arena *arena) {
    struct map_cursor cursor = {0};
    for (struct stream_shard *shard; (shard = (struct stream_shard *)map_each(&reader->shards, &cursor)) != NULL;) {
        if ((shard->state == SHARD_ENDED) == have_ended && (have_ended || buffer_size(&shard->sequence) > 0)) {
            checkpoint->shards =
                arena_grow(arena, checkpoint->shards, checkpoint->shard_count, sizeof(*checkpoint->shards));
            checkpoint->shards[checkpoint->shard_count++] =
                (struct shard_position){buffer_view(&shard->id), buffer_view(&shard->sequence), have_ended};
        }
    }
}

/* Open shards come first, because a checkpoint that is too long loses its last positions. */
void stream_reader_describe(struct stream_reader *reader, struct checkpoint *checkpoint, struct arena *arena) {
    checkpoint->shards = NULL;
    checkpoint->shard_count = 0;
    describe_shards(reader, false, checkpoint, arena);
    describe_shards(reader, true, checkpoint, arena);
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
