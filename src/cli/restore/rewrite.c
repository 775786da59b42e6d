/* Writes the keys of a backup as new versions, while clients use the cluster.
 *
 * Invariant: without --replace, a key is written only if its coordinator finds it missing, and then as a whole. So a
 * restore can be repeated, and never adds to a counter or a list. The key gets the timestamp of the restore's
 * start, so a write that the coordinator has not seen wins over it (barrier.h). */
#include "cli/random_number.h"
#include "cli/remote/topology.h"
#include "cli/restore/barrier.h"
#include "cli/restore/kept_collections.h"
#include "cli/restore/pages.h"
#include "cli/restore/run.h"
#include "cli/restore/shown_key.h"
#include "cli/restore/staging.h"
#include "ring/database.h"
#include "server/system/clock.h"
#include "types/redis_payload.h"
#include "types/streams/stream_groups.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/operations/restore_message.h"
#include "wire/transactions/transfer_message.h"

enum { BATCH_KEYS = 512, BATCH_VALUES = 8192, BATCH_BYTES = 2 * 1024 * 1024 };

/* What a request writes. */
struct written {
    uint32_t values;
    bool is_collection;
    struct partition partition; /* in the backup */
};

/* The keys of its requests are stored names. */
struct batch {
    struct pipeline pipeline;
    struct written written[BATCH_KEYS];
    uint64_t value_count;
};

struct rewriter {
    struct restore_run *run;
    struct remote remote;
    struct staging staging;
    struct batch batches[DATABASE_COUNT];
    struct kept_collections *kept;
    uint64_t actor;
    struct written current; /* of the key at hand, without its values */
    struct arena arena;     /* of one key */
    struct buffer payload;
};

/* ---- batches ---- */

static void keep(struct rewriter *rewriter, struct view key, struct written written) {
    rewriter->run->kept++;
    if (written.is_collection) {
        kept_collections_add(rewriter->kept, written.partition, key);
    }
}

static void take_reply(struct rewriter *rewriter, struct view key, const struct resp_reply *reply,
                       struct written written) {
    struct restore_run *run = rewriter->run;
    if (view_equal(reply->text, VIEW("OK"))) {
        run->restored++;
        run->values += written.values;
    } else if (reply_is_error(reply) && !reply_has_code(reply, "BUSYKEY")) {
        restore_fail_key(&run->sender, key, reply->text);
    } else if (job_ok(&run->job)) {
        keep(rewriter, key, written);
    }
}

static void send_batch(struct rewriter *rewriter, struct batch *batch) {
    struct pipeline *pipeline = &batch->pipeline;
    if (pipeline->count > 0 && restore_room_take(&rewriter->run->sender, buffer_size(&pipeline->commands))) {
        (void)remote_run(&rewriter->remote, pipeline);
    }
    for (size_t i = 0; i < pipeline->count; i++) {
        take_reply(rewriter, pipeline->requests[i].key, pipeline->requests[i].reply, batch->written[i]);
    }
    pipeline_clear(pipeline);
    batch->value_count = 0;
}

static struct batch *batch_of(struct rewriter *rewriter, struct view key) {
    return &rewriter->batches[database_of_key(key)];
}

static void add_request(struct rewriter *rewriter, struct view key, uint32_t values, const struct view *words,
                        size_t count) {
    struct batch *batch = batch_of(rewriter, key);
    struct pipeline *pipeline = &batch->pipeline;
    batch->written[pipeline->count] = rewriter->current;
    batch->written[pipeline->count].values = values;
    batch->value_count += values;
    pipeline->database = database_of_key(key);
    pipeline_request(pipeline, REQUEST_WRITE, arena_copy(&pipeline->arena, key));
    pipeline_command(pipeline, words, count);
    if (pipeline->count == BATCH_KEYS || batch->value_count >= BATCH_VALUES ||
        buffer_size(&pipeline->commands) >= BATCH_BYTES) {
        send_batch(rewriter, batch);
    }
}

static const struct resp_reply *ask(struct rewriter *rewriter, struct view key, const struct view *words,
                                    size_t count) {
    return remote_ask(&rewriter->remote, NULL, database_of_key(key), words, count);
}

/* ---- strings ---- */

static struct view encode_strings(struct rewriter *rewriter, struct value *values, uint32_t count,
                                  struct hybrid_time time) {
    const struct dot last = {rewriter->actor += 2, count};
    for (uint32_t i = 0; i < count; i++) {
        values[i] = (struct value){
            .dot = {last.actor, i + 1},
            .time = time,
            .expiry = {values[i].expiry.at, {values[i].expiry.at.ms != 0 ? time.value : 0}},
            .type = VALUE_STRING,
            .format = VALUE_FORMAT,
            .hash = hash128(values[i].bytes),
            .bytes = values[i].bytes,
        };
    }
    buffer_clear(&rewriter->payload);
    object_encode(&rewriter->payload,
                  &(struct object){.context = {.vector = &last, .vector_count = 1, .greatest = time},
                                   .values = values,
                                   .value_count = count});
    return buffer_view(&rewriter->payload);
}

/* For siblings that do not fit into one command. The shown one goes first, and the others get an earlier time. */
static void write_one_by_one(struct rewriter *rewriter, struct view key, struct value *values, uint32_t count) {
    const struct hybrid_time time = rewriter->staging.time;
    struct view object = encode_strings(rewriter, &values[count - 1], 1, time);
    const struct resp_reply *reply =
        ask(rewriter, key, WORDS(VIEW("GRAMME.RESTORE"), database_strip(key), object, VIEW("NX")));
    for (uint32_t i = 0; i + 1 < count && view_equal(reply->text, VIEW("OK")); i++) {
        object = encode_strings(rewriter, &values[i], 1, (struct hybrid_time){time.value - 1});
        reply = ask(rewriter, key, WORDS(VIEW("GRAMME.RESTORE"), database_strip(key), object));
    }
    take_reply(rewriter, key, reply, (struct written){.values = count});
}

static void write_string(struct rewriter *rewriter, struct view key, const struct shown_key *shown,
                         struct wall_time now) {
    const struct object siblings = object_siblings(&shown->values, now, &rewriter->arena);
    struct value *values = ARENA_ARRAY(&rewriter->arena, struct value, siblings.value_count + 1);
    const struct view name = database_strip(key);
    uint32_t count = 0;
    for (uint32_t i = 0; i < siblings.value_count; i++) {
        if (!view_equal(siblings.values[i].bytes, shown->value->bytes)) {
            values[count++] = siblings.values[i];
        }
    }
    values[count++] = *shown->value; /* the last one gets the latest time */
    if (rewriter->staging.replaces && count == 1) {
        uint64_t expires_at_ms = shown->value->expiry.at.ms;
        const struct view words[] = {VIEW("SET"), name, shown->value->bytes, VIEW("PXAT"),
                                     pipeline_number(&batch_of(rewriter, key)->pipeline, expires_at_ms)};
        add_request(rewriter, key, 1, words, expires_at_ms != 0 ? 5 : 3);
        return;
    }
    if (rewriter->staging.replaces &&
        !(restore_room_take(&rewriter->run->sender, object_value_bytes(&siblings)) &&
          remote_expect(&rewriter->remote, ask(rewriter, key, WORDS(VIEW("DEL"), name)), "DEL"))) {
        return;
    }
    struct view object = encode_strings(rewriter, values, count, rewriter->staging.time);
    /* A key that was just deleted must not wait for its batch to fill. */
    if (!rewriter->staging.replaces && object.size <= LIMIT_RESTORED_BYTES && count <= LIMIT_SIBLINGS) {
        add_request(rewriter, key, count, WORDS(VIEW("GRAMME.RESTORE"), name, object, VIEW("NX")));
    } else {
        write_one_by_one(rewriter, key, values, count);
    }
}

/* ---- collections ---- */

/* For a collection of release 0.2.0 that is too long for a list of elements. */
static void write_dump(struct rewriter *rewriter, struct view key, struct collection *elements,
                       struct wall_time expires_at) {
    buffer_clear(&rewriter->payload);
    redis_payload_write(&rewriter->payload, &(struct redis_value){.collection = elements, .keeps_statistics = true});
    const struct view words[] = {VIEW("RESTORE"),
                                 database_strip(key),
                                 pipeline_number(&batch_of(rewriter, key)->pipeline, expires_at.ms),
                                 buffer_view(&rewriter->payload),
                                 VIEW("ABSTTL"),
                                 VIEW("REPLACE")};
    add_request(rewriter, key, elements->count, words, rewriter->staging.replaces ? 6 : 5);
}

/* Returns false if the collection is too large for one command. */
static bool write_elements(struct rewriter *rewriter, struct view key, struct collection *elements,
                           struct wall_time expires_at) {
    struct pipeline *pipeline = &batch_of(rewriter, key)->pipeline;
    const bool replaces = rewriter->staging.replaces;
    buffer_clear(&rewriter->payload);
    const struct item_list list = collection_list(elements);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct item *item = list.items[i];
        element_list_add_expiring(&rewriter->payload, item->name, element_bytes_for_copy(elements->source, item),
                                  item->expires_at);
    }
    if (buffer_size(&rewriter->payload) > RESTORE_ELEMENTS_BYTES_MAX || elements->count > RESTORE_ELEMENTS_MAX) {
        return false;
    }
    const struct view words[] = {VIEW("GRAMME.RESTORE"),
                                 database_strip(key),
                                 buffer_view(&rewriter->payload),
                                 replaces ? VIEW("REPLACE") : VIEW("NX"),
                                 pipeline_number(pipeline, elements->kind),
                                 pipeline_number(pipeline, expires_at.ms),
                                 pipeline_number(pipeline, replaces ? 0 : rewriter->staging.time.value)};
    add_request(rewriter, key, elements->count, words, sizeof(words) / sizeof(words[0]));
    return true;
}

static void write_collection(struct rewriter *rewriter, struct view key, struct restore_collection *collection) {
    struct restore_run *run = rewriter->run;
    struct update step;
    if (restore_collection_steps(collection) == 1 && restore_collection_count(collection) <= RESTORE_ELEMENTS_MAX &&
        restore_collection_next(collection, &step)) {
        struct collection *elements = restore_collection_elements(collection);
        if (write_elements(rewriter, key, elements, restore_collection_facts(collection).expires_at)) {
            return;
        }
    }
    switch (staging_restore(&rewriter->staging, key, collection)) {
    case STAGING_RESTORED:
        run->restored++;
        run->values += restore_collection_count(collection);
        break;
    case STAGING_KEPT:
        keep(rewriter, key, rewriter->current);
        break;
    case STAGING_EXPIRED:
        run->left_out++;
        break;
    case STAGING_FAILED:
        if (job_ok(&run->job)) {
            restore_fail_key(&run->sender, key, view_of_string(rewriter->staging.error));
        }
        break;
    }
}

/* ---- all keys ---- */

static void write_key(struct rewriter *rewriter, const struct backup_key *key) {
    struct restore_run *run = rewriter->run;
    const struct wall_time now = {unix_time_ms()};
    arena_reset(&rewriter->arena);
    struct shown_key shown = shown_key_open(run->reader, key, now, &rewriter->arena);
    if (page_is(key->name) && restore_pages_is_orphan(run->reader, key, &rewriter->arena)) {
        restore_report_item(&run->report, FINDING_MISSING, "unconverted-keys", finding_key(key->name),
                            "these keys have stray pages from release 0.2.0, "
                            "which only a restore into a new cluster brings back");
    }
    rewriter->current = (struct written){.is_collection = shown.collection != NULL ||
                                                          (shown.value != NULL && value_is_element(shown.value)),
                                         .partition = key->partition};
    if (shown.collection != NULL) {
        write_collection(rewriter, key->name, shown.collection);
    } else if (shown.value == NULL) {
        run->left_out += restore_is_key(key) ? 1 : 0;
    } else if (value_is_element(shown.value)) {
        struct collection *elements = collection_of(&shown.values, value_kind(shown.value), now, &rewriter->arena);
        if (!write_elements(rewriter, key->name, elements, shown.value->expiry.at)) {
            write_dump(rewriter, key->name, elements, shown.value->expiry.at);
        }
    } else {
        write_string(rewriter, key->name, &shown, now);
    }
    shown_key_close(&shown);
}

/* The time must be later than the last flush, which can be ahead of the wall clock after a restart. It must also be
 * earlier than every client's write that overlaps one of the restore, so writes in flight get a moment to finish. */
static bool choose_time(struct rewriter *rewriter, uint64_t flushed_ms) {
    enum { IN_FLIGHT_MS = 250 };
    struct remote *remote = &rewriter->remote;
    const struct resp_reply *time = remote_ask(remote, NULL, 0, WORDS(VIEW("TIME")));
    if (!remote_expect(remote, time, "TIME")) {
        return false;
    }
    uint64_t now_ms = text_number(reply_item(time, 0)->text) * 1000 + text_number(reply_item(time, 1)->text) / 1000;
    uint64_t start_ms = now_ms > flushed_ms + 1 ? now_ms : flushed_ms + 2;
    rewriter->staging.time = hybrid_time_of_wall((struct wall_time){start_ms});
    job_sleep(remote->job, (int64_t)(start_ms - now_ms) + IN_FLIGHT_MS);
    return true;
}

static void begin(struct rewriter *rewriter, struct restore_run *run, uint64_t flushed_ms) {
    *rewriter = (struct rewriter){.run = run, .actor = random_number()};
    rewriter->kept = kept_collections_new(run, &rewriter->remote);
    rewriter->staging =
        (struct staging){.remote = &rewriter->remote, .sender = &run->sender, .replaces = run->options.replaces};
    if (remote_open_gramme(&rewriter->remote, &run->job, &run->options.address) && choose_time(rewriter, flushed_ms) &&
        (!run->awaits_barrier || barrier_await(run))) {
        staging_clean_up(&rewriter->remote);
    }
}

static bool finish(struct rewriter *rewriter) {
    for (size_t i = 0; i < DATABASE_COUNT; i++) {
        send_batch(rewriter, &rewriter->batches[i]);
        pipeline_release(&rewriter->batches[i].pipeline);
    }
    kept_collections_finish(rewriter->kept);
    rewriter->run->sender.again += rewriter->remote.writes_in_doubt;
    remote_close(&rewriter->remote);
    arena_release(&rewriter->arena);
    buffer_release(&rewriter->payload);
    return job_ok(&rewriter->run->job);
}

bool restore_by_rewriting(struct restore_run *run, uint64_t flushed_ms) {
    struct rewriter rewriter;
    begin(&rewriter, run, flushed_ms);
    for (struct backup_key key; job_ok(&run->job) && restore_next_key(run, &key);) {
        write_key(&rewriter, &key);
    }
    return finish(&rewriter);
}

bool restore_deleted_keys(struct restore_run *run) {
    struct reader deleted = reader_of(buffer_view(&run->sender.deleted.requests));
    struct arena arena = {0};
    struct rewriter rewriter;
    begin(&rewriter, run, 0);
    for (struct restore_request request; job_ok(&run->job) && restore_request_read(&deleted, &request);) {
        arena_reset(&arena);
        const struct backup_key key = backup_reader_find(run->reader, request.partition, request.key, &arena);
        if (key.intact_copies == 0) {
            restore_fail_key(&run->sender, key.name, VIEW("a backup became unreadable during the restore"));
        }
        write_key(&rewriter, &key);
    }
    arena_release(&arena);
    return finish(&rewriter);
}
