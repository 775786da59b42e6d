#include "tables/recovery/strays.h"

#include "base/numbers.h"
#include "base/sort.h"
#include "items/text.h"
#include "ring/regional_key.h"
#include "tables/jobs.h"
#include "tables/recovery/rebuild.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/operations/listing_message.h"

enum { KEYS_PER_PAGE = 1024, TABLES_PER_PAGE = 64 };

struct stored_bucket {
    struct view key;
    uint64_t index_id;
    bool is_named;
};

struct search {
    struct task *task;
    struct view region;
    struct arena lasting;
    struct stored_bucket *buckets; /* sorted by their keys once the listing is over */
    size_t bucket_count;
    uint64_t *index_ids; /* of all definitions */
    size_t index_count;
};

bool table_delays_strays(const struct shard *core, const struct table *table) {
    return table_is_unsettled_by_loss(core, table) || table_needs_rebuild(core, table) || table->retired_ids.size > 0;
}

bool strays_may_exist(const struct tables *tables, struct view region) {
    const struct shard *core = tables->scheduler.core;
    return catalogue_lost_ms(core, region) > tables->strays[region.size > 0].done_loss_ms;
}

void strays_note_failure(struct stray_progress *progress, uint64_t loss_ms, struct instant now) {
    enum { PAUSE_MS_MIN = 5 * 1000, PAUSE_MS_MAX = 60 * 60 * 1000 };
    progress->pause_ms =
        progress->failed_loss_ms == loss_ms ? min_u64(2 * progress->pause_ms, PAUSE_MS_MAX) : PAUSE_MS_MIN;
    progress->failed_loss_ms = loss_ms;
    progress->next_attempt = instant_after_ms(now, progress->pause_ms);
}

bool strays_are_paused(const struct stray_progress *progress, uint64_t loss_ms, struct instant now) {
    return progress->failed_loss_ms == loss_ms && now.ns < progress->next_attempt.ns;
}

static struct result run(struct task *task, struct operation operation) {
    struct submission submission = {.operation = operation};
    task_renew(task);
    task_submit(task, &submission, 1);
    return submission.result;
}

/* ---- what is stored ---- */

static int compare_buckets(const void *a, const void *b) {
    return view_compare(((const struct stored_bucket *)a)->key, ((const struct stored_bucket *)b)->key);
}

/* A string is the marker of a bucket that has been removed already. */
static void take_keys(struct search *search, struct view listed) {
    enum value_type kind;
    struct view key;
    uint64_t id;
    for (struct reader keys = reader_of(listed); listing_next_key(&keys, &kind, &key);) {
        if (kind != VALUE_STRING && bucket_key_id(key, &id) && view_equal(regional_key_region(key), search->region)) {
            search->buckets =
                arena_grow(&search->lasting, search->buckets, search->bucket_count, sizeof(*search->buckets));
            search->buckets[search->bucket_count++] =
                (struct stored_bucket){.key = arena_copy(&search->lasting, key), .index_id = id};
        }
    }
}

/* It pauses between pages, to leave the disks to clients. */
static bool list_buckets(struct search *search) {
    struct task *task = search->task;
    const struct view prefix = view_from(regional_key_prefix(search->region, &search->lasting), DATABASE_MARK_BYTES);
    struct listing_ask ask = {.question = LISTING_KEYS,
                              .most = KEYS_PER_PAGE,
                              .is_of_cluster = true,
                              .database = DATABASE_INTERNAL,
                              .text = FORMAT(&search->lasting, "%bucket:*", prefix)};
    do {
        struct buffer question = {0};
        struct listing_answer answer;
        arena_reset(task->arena);
        listing_ask_encode(&question, &ask);
        const struct result result =
            run(task, (struct operation){.kind = OPERATION_LIST, .value = arena_adopt(task->arena, &question)});
        if (result.outcome != OUTCOME_DONE || !listing_answer_decode(result.object, &answer)) {
            return false;
        }
        take_keys(search, answer.keys);
        ask.cursor = answer.cursor;
        task_renew(task);
    } while (ask.cursor != 0 && task_sleep(task));
    search->buckets =
        sort_stable(search->buckets, search->bucket_count, sizeof(*search->buckets), compare_buckets, &search->lasting);
    return ask.cursor == 0;
}

/* ---- what is named ---- */

static int compare_ids(const void *a, const void *b) {
    const uint64_t first = *(const uint64_t *)a;
    const uint64_t second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

static void note_named(struct search *search, struct view key) {
    struct stored_bucket *bucket = sorted_find(&(struct stored_bucket){.key = key}, search->buckets,
                                               search->bucket_count, sizeof(*bucket), compare_buckets);
    if (bucket != NULL) {
        bucket->is_named = true;
    }
}

static void note_table(struct search *search, const struct table *table) {
    struct arena *arena = search->task->arena;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        if (index->kind == INDEX_LOCAL) {
            continue;
        }
        search->index_ids = arena_grow(&search->lasting, search->index_ids, search->index_count, sizeof(uint64_t));
        search->index_ids[search->index_count++] = index->id;
        for (uint32_t bucket = 0; bucket < directory_count(table, index); bucket++) {
            note_named(search, bucket_key(table, index, bucket, arena));
        }
    }
    if (table->plan.id != 0) {
        note_named(search, child_key(table, &table->indexes[table->plan_index], table->plan, arena));
    }
}

/* This must follow the listing: a split is in the catalogue before its child is written. */
static bool read_definitions(struct search *search) {
    struct task *task = search->task;
    struct row_page page = {.total = 1};
    for (struct view after = VIEW(""); page.count < page.total;) {
        arena_reset(task->arena);
        task_renew(task);
        if (catalogue_list(task, search->region, after, CATALOGUE_END, TABLES_PER_PAGE, true, &page).outcome !=
            OUTCOME_DONE) {
            return false;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            const struct table *table = table_decode(page.rows[i].value, task->arena);
            if (table == NULL || table_delays_strays(task->scheduler->core, table)) {
                return false;
            }
            note_table(search, table);
        }
        after = page.count > 0 ? arena_copy(&search->lasting, page.rows[page.count - 1].name) : after;
    }
    search->index_ids =
        sort_stable(search->index_ids, search->index_count, sizeof(uint64_t), compare_ids, &search->lasting);
    return true;
}

/* ---- removing ---- */

/* Returns OUTCOME_UNCHANGED if the index has been removed. Its first bucket is in the same slot for any layout. */
static enum outcome probe_index(const struct search *search, uint64_t id) {
    struct task *task = search->task;
    struct table_index index = {.kind = INDEX_PRIMARY, .id = id};
    const struct table table = {.name = stored_name(VIEW("unknown"), search->region, task->arena),
                                .bucket_count = 1,
                                .indexes = &index,
                                .index_count = 1};
    return table_probe_removal(task, &table).outcome;
}

static bool remove_unnamed(const struct search *search) {
    struct task *task = search->task;
    for (const struct stored_bucket *bucket = search->buckets; bucket < search->buckets + search->bucket_count;
         bucket++) {
        if (bucket->is_named) {
            continue;
        }
        arena_reset(task->arena);
        const bool has_definition = sorted_find(&bucket->index_id, search->index_ids, search->index_count,
                                                sizeof(uint64_t), compare_ids) != NULL;
        enum outcome outcome = has_definition ? OUTCOME_UNCHANGED : probe_index(search, bucket->index_id);
        outcome = outcome == OUTCOME_UNCHANGED ? remove_bucket_keys(task, &bucket->key, 1).outcome : outcome;
        if (outcome != OUTCOME_DONE) {
            return false;
        }
    }
    return true;
}

/* A failed read counts as no loss, which only costs another search. */
static uint64_t read_done_ms(struct task *task, struct view key) {
    const struct result result = run(task, (struct operation){.kind = OPERATION_READ, .key = key});
    struct object object;
    if (result.outcome != OUTCOME_DONE || result.object.size == 0 ||
        !object_decode(result.object, task->arena, &object)) {
        return 0;
    }
    const struct value *value = object_shown(&object, task_moment(task).wall, task->arena);
    uint64_t done_ms;
    return value != NULL && view_to_uint64(value->bytes, &done_ms) ? done_ms : 0;
}

/* A further loss can have set the catalogue back before this node has heard of that, and a live child would then look
 * like a stray. */
static bool search_and_remove(struct search *search) {
    struct task *task = search->task;
    const uint64_t revision = core_loss_revision(task->scheduler->core);
    return list_buckets(search) && read_definitions(search) && await_news_of_losses(task) &&
           core_loss_revision(task->scheduler->core) == revision && remove_unnamed(search);
}

void strays_remove(struct tables *tables, struct task *task, struct view region) {
    struct search search = {.task = task, .region = region};
    const uint64_t loss_ms = catalogue_lost_ms(task->scheduler->core, region);
    const struct operation record = {
        .kind = OPERATION_PUT,
        .flags = OPERATION_PLAIN | OPERATION_ALLOWS_OOM,
        .key = FORMAT(&search.lasting, "%strays-removed", regional_key_prefix(region, &search.lasting)),
        .value = text_of_integer(&search.lasting, (int64_t)loss_ms)};
    if (read_done_ms(task, record.key) >= loss_ms ||
        (search_and_remove(&search) && run(task, record).outcome == OUTCOME_DONE)) {
        tables->strays[region.size > 0].done_loss_ms = loss_ms;
    } else {
        strays_note_failure(&tables->strays[region.size > 0], loss_ms, task_moment(task).now);
    }
    arena_release(&search.lasting);
}
