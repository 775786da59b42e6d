/* An item that was read from the source is written before the source is read again. So an older version never replaces
 * a newer one, however the scan and the stream interleave. */
#include "cli/dynamodb/live_table.h"

#include "base/hashing/hash.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "cli/dynamodb/aws/aws_client.h"
#include "cli/dynamodb/definition.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/item_writer.h"
#include "cli/dynamodb/kept_items.h"
#include "cli/dynamodb/live_progress.h"
#include "cli/dynamodb/read_limit.h"
#include "cli/dynamodb/seen_items.h"
#include "cli/dynamodb/table_extras.h"
#include "items/text.h"
#include "server/system/clock.h"
#include "tables/growth/growth.h"
#include "tables/layout.h"

#include <inttypes.h>

/* DynamoDB serves only a few GetRecords a second for each shard. */
enum { ROUND_MS = 250, LAST_ROUNDS = 8, WINDOW_ITEMS = 800, KEY_SUMS = 1 << 22 };

enum target_kind { TARGET_MISSING, TARGET_CREATED, TARGET_EXISTING };

struct live_table {
    struct import *import;
    struct job *job;
    struct remote source;
    struct table original;
    struct table copy; /* the same definition, with the target's name */
    uint64_t source_id;
    struct view source_arn;
    struct view stream_arn;  /* empty unless the stream is enabled */
    enum target_kind target; /* the definition of an existing one is left alone */
    struct item_writer writer;
    struct stream_reader stream;
    struct follower follower;
    struct live_progress progress;
    struct kept_items kept;
    struct seen_items seen;
    struct table_extras extras;
    bool has_foreign_checkpoint; /* of another import, which must be gone before this one sets its marker */
    uint64_t resumed_at_ms;      /* since 1970; 0 unless the stream is read from a checkpoint */
    int64_t poll_at_ms;
    /* A pass adds the hash of each key of the source to one of these sums, and subtracts those of the target. A key
     * that only the target has leaves its sum nonzero, so the source is asked about few keys. */
    uint64_t *key_sums;
    struct arena arena;
};

static bool succeeds(struct live_table *live, const char *problem) {
    return problem == NULL ? job_ok(live->job) : job_fail(live->job, "%s", problem);
}

/* ---- the two tables ---- */

/* Only a table of Gramme has a layout, and the fixed middle of its id tells it apart. */
static void copy_layout(struct live_table *live, const struct json_value *description) {
    struct arena *arena = &live->arena;
    if (!text_contains(member_text(description, "TableId"), "-0000-4000-8000-")) {
        return;
    }
    struct table_request request =
        table_request_run(&live->source, "DescribeTable",
                          FORMAT(arena, "{\"TableName\":\"%\",\"GrammeBuckets\":true}", live->original.name), arena);
    if (table_request_expect(&request, live->job, arena) &&
        !table_set_layout(&live->copy, member_text(member(request.reply, "Table"), "GrammeLayout"))) {
        job_fail(live->job, "the source is a Gramme cluster that does not report the table's layout; upgrade it, or "
                            "export the table with its own release and import that export");
    }
}

static void advise(struct live_table *live, const struct json_value *table) {
    const struct json_value *indexes = member(table, "GlobalSecondaryIndexes");
    const uint64_t capacity = table_primary(&live->original)->throughput.reads;
    if (capacity > 0 && live->source.read_limit == NULL) {
        job_notify(live->job,
                   "note: the import competes with the source's clients for its %" PRIu64
                   " read capacity units; --read-limit sets its share",
                   capacity);
    }
    if (member_first(table, "Replicas") != NULL && live->import->goal == GOAL_FOLLOW) {
        job_notify(live->job, "note: the source is a global table. To cut over, stop the writers in all its regions, "
                              "and wait until their writes have been replicated");
    }
    if (indexes != NULL && indexes->count > GLOBAL_INDEXES_MAX) {
        job_notify(live->job, "warning: the source has %u global indexes, but a table of Gramme can have only %d",
                   indexes->count, GLOBAL_INDEXES_MAX);
    }
}

static bool describe_source(struct live_table *live) {
    struct arena *arena = &live->arena;
    const struct view name = live->copy.name;
    const struct json_value *table =
        table_describe(&live->source, live->original.name, "; check the region and the account", arena);
    const struct table_request request =
        table_request_about(&live->source, "DescribeTimeToLive", live->original.name, arena);
    const struct json_value *ttl = member(request.reply, "TimeToLiveDescription");
    const uint64_t id = hash64(member_text(table, "TableArn"), hash64(member_text(table, "TableId"), 0));
    if (!table_request_expect(&request, live->job, arena)) {
        return false;
    }
    if (!view_equal(member_text(table, "TableName"), live->original.name)) {
        return job_fail(live->job, "give the table's name and not its ARN, with credentials of the table's account");
    }
    if (live->source_id != 0 && live->source_id != id) {
        return job_fail(live->job, "the source is now another table of the same name; to import it, use --replace");
    }
    live->original = table_of_description(table, arena);
    if (!table_has_valid_key(&live->original)) {
        return job_fail(live->job, "the source describes the table without a valid primary key");
    }
    if (live->source_id == 0) {
        advise(live, table);
    }
    live->source_id = id;
    live->source_arn = member_text(table, "TableArn");
    live->stream_arn = live->original.stream.is_enabled ? member_text(table, "LatestStreamArn") : VIEW("");
    if (text_is_among(member_text(ttl, "TimeToLiveStatus"), "ENABLED ENABLING")) {
        live->original.ttl_attribute = member_text(ttl, "AttributeName");
    }
    live->copy = live->original;
    live->copy.name = name;
    if (live->target == TARGET_MISSING) {
        copy_layout(live, table);
    }
    return job_ok(live->job);
}

static struct view marker_of(struct live_table *live, enum target_kind kind) {
    return view_of_string(arena_printf(&live->arena, "1 %s %016" PRIx64,
                                       kind == TARGET_CREATED ? "created" : "existing", live->source_id));
}

/* `fields` is empty, or JSON that begins with a comma. */
static const struct json_value *request_tags(struct live_table *live, const char *operation, struct view fields) {
    struct remote *target = &live->import->target;
    const struct view arn = member_text(table_describe(target, live->copy.name, "", &live->arena), "TableArn");
    const struct table_request request = table_request_run(
        target, operation, FORMAT(&live->arena, "{\"ResourceArn\":\"%\"%}", arn, fields), &live->arena);
    (void)table_request_expect(&request, live->job, &live->arena);
    return member_first(request.reply, "Tags");
}

static bool has_checkpoint_tags(const struct json_value *tag) {
    while (tag != NULL && !view_starts_with(member_text(tag, "Key"), VIEW(CHECKPOINT_TAG_PREFIX))) {
        tag = tag->next;
    }
    return tag != NULL;
}

static bool check_marker(struct live_table *live) {
    struct import *import = live->import;
    live->target = TARGET_EXISTING;
    const struct json_value *tags = request_tags(live, "ListTagsOfResource", VIEW(""));
    for (const struct json_value *tag = tags; tag != NULL; tag = tag->next) {
        if (view_equal(member_text(tag, "Key"), VIEW(IMPORT_MARKER_TAG))) {
            live->target = text_contains(member_text(tag, "Value"), "created") ? TARGET_CREATED : TARGET_EXISTING;
            import->resumes = view_equal(member_text(tag, "Value"), marker_of(live, live->target));
            import->target.writes_in_doubt++; /* the interrupted process may have left writes in flight */
        }
    }
    import->target_had_keys = import->resumes || table_has_items(&import->target, live->copy.name);
    live->progress.room = checkpoint_room(tags);
    live->progress.is_inherited = import->resumes && checkpoint_read(tags, &live->arena, &live->progress.checkpoint);
    live->has_foreign_checkpoint = !import->resumes && has_checkpoint_tags(tags);
    if (import->resumes) {
        import_announce_resumption(import);
    } else if (import->target_had_keys && !import->replaces) {
        job_fail(live->job,
                 "the table %s already has items, so nothing was imported. With --replace, the import overwrites them, "
                 "and deletes those that the source lacks",
                 quote(live->copy.name).text);
    }
    return job_ok(live->job);
}

static bool check_target(struct live_table *live) {
    const struct table_request request =
        table_request_about(&live->import->target, "DescribeTable", live->copy.name, &live->arena);
    const struct table found = table_of_description(member(request.reply, "Table"), &live->arena);
    if (import_writes(live->import) && table_request_failed_with(&request, "ResourceNotFoundException")) {
        return true;
    }
    if (table_request_expect(&request, live->job, &live->arena) && !tables_have_same_keys(&found, &live->copy)) {
        job_fail(live->job,
                 "the table %s has other keys than the source; delete it, or use another name and --source-table",
                 quote(found.name).text);
    }
    return job_ok(live->job) && (!import_writes(live->import) || check_marker(live));
}

static void remove_tags(struct live_table *live) {
    (void)request_tags(
        live, "UntagResource",
        FORMAT(&live->arena, ",\"TagKeys\":[\"" IMPORT_MARKER_TAG "\",%]", checkpoint_tag_keys(&live->arena)));
}

/* The TTL comes after the items, because until then only the source decides when an item goes. The source's tags come
 * last, because they may need the room of the import's own. */
static void finish_created_table(struct live_table *live) {
    struct remote *target = &live->import->target;
    struct arena *arena = &live->arena;
    table_extras_copy_recovery(&live->extras, target, live->copy.name, arena);
    if (succeeds(live, definition_finish(target, &live->copy, arena)) &&
        succeeds(live, definition_enable_ttl(target, &live->copy, arena))) {
        remove_tags(live);
        table_extras_copy_tags(&live->extras, target, live->copy.name, arena);
    }
}

static void set_marker(void *self, bool is_unfinished) {
    struct live_table *live = self;
    struct remote *target = &live->import->target;
    struct arena *arena = &live->arena;
    if (live->has_foreign_checkpoint) {
        remove_tags(live);
        live->has_foreign_checkpoint = false;
    }
    if (is_unfinished && live->target == TARGET_MISSING) {
        live->target = TARGET_CREATED;
        struct named_attribute tag = {VIEW(IMPORT_MARKER_TAG), {ATTRIBUTE_STRING, marker_of(live, live->target)}};
        live->copy.tags = attribute_map_of(&tag, 1, arena);
        (void)succeeds(live, definition_create(target, &live->copy, arena));
    } else if (is_unfinished) {
        (void)request_tags(live, "TagResource",
                           FORMAT(arena, ",\"Tags\":[{\"Key\":\"" IMPORT_MARKER_TAG "\",\"Value\":\"%\"}]",
                                  marker_of(live, live->target)));
    } else if (live->target == TARGET_CREATED) {
        finish_created_table(live);
    } else {
        remove_tags(live);
    }
}

/* ---- items ---- */

/* The backlog is the part of the stream from before a resumption, when clients may have written to the target. */
enum item_origin { FROM_SOURCE, FROM_TARGET, FROM_STREAM, FROM_BACKLOG };

/* Each side deletes an expired item in its own time. */
static struct attribute unless_expired(const struct live_table *live, struct attribute item) {
    return item_expires(&live->original, item, 0) ? NO_ATTRIBUTE : item;
}

/* Counts or names a difference. Returns whether the pass must repair it. */
static bool compare(struct live_table *live, struct attribute key, struct attribute original, struct attribute copy,
                    struct arena *arena) {
    struct pass *pass = &live->import->pass;
    const bool counts = !attribute_equal(unless_expired(live, original), unless_expired(live, copy));
    pass->different += counts ? 1 : 0;
    if (counts && pass->mode == MODE_COMPARE) {
        job_print(live->job, "%s %s", text_of_key(key, arena),
                  !attribute_exists(copy)      ? "is missing"
                  : attribute_exists(original) ? "differs"
                                               : "is not in the source");
    }
    return pass->mode == MODE_REPAIR && !attribute_equal(original, copy);
}

static bool protects_clients(const struct live_table *live) {
    return import_writes(live->import) && !live->import->replaces;
}

/* A continued import has not seen what its earlier runs have copied. Once it has the consent, it therefore applies the
 * stream without looking, or it would name and keep every item that changes. */
static bool needs_copies(const struct live_table *live, enum item_origin origin) {
    if (origin == FROM_STREAM) {
        return protects_clients(live) && (!live->import->resumes || !live->kept.losses->has_consent);
    }
    return origin == FROM_BACKLOG || live->import->pass.mode != MODE_WRITE;
}

/* Names and keeps a copy that is about to be deleted or overwritten. An earlier version of the source's item needs no
 * consent. It is kept all the same, because the filter can be wrong. */
static void admit_loss(struct live_table *live, struct attribute key, struct attribute original,
                       struct attribute copy) {
    if (attribute_exists(unless_expired(live, copy))) {
        live->kept.losses->need_consent = !seen_items_may_have(&live->seen, copy);
        kept_items_admit(&live->kept, attribute_exists(original) ? LOSS_OVERWRITE : LOSS_DELETION, key, copy);
    }
}

/* Returns whether the target must get the original. */
static bool needs_repair(struct live_table *live, enum item_origin origin, struct attribute key,
                         struct attribute original, struct attribute copy, struct arena *arena) {
    if (origin == FROM_TARGET && attribute_exists(original)) {
        return false; /* the scan of the source has compared it */
    }
    if (origin == FROM_STREAM && (attribute_equal(original, copy) || seen_items_may_have(&live->seen, copy))) {
        return true;
    }
    const bool is_needed = origin == FROM_BACKLOG || origin == FROM_STREAM ? !attribute_equal(original, copy)
                                                                           : compare(live, key, original, copy, arena);
    if (is_needed) {
        admit_loss(live, key, original, copy);
    }
    return is_needed;
}

static void copy_window(struct live_table *live, enum item_origin origin, struct items items, struct arena *arena) {
    const bool compares = needs_copies(live, origin);
    const struct attribute *originals =
        origin == FROM_SOURCE ? items.all
                              : items_fetch(&live->source, &live->original, items, FETCH_WHOLE_ITEMS, arena);
    const struct attribute *copies = origin != FROM_TARGET && compares ? items_fetch(&live->import->target, &live->copy,
                                                                                     items, FETCH_WHOLE_ITEMS, arena)
                                                                       : items.all;
    struct attribute *keys = ARENA_ARRAY(arena, struct attribute, items.count); /* missing: nothing to write */
    for (size_t i = 0; i < items.count && job_ok(live->job); i++) {
        const struct attribute key = item_keys(&live->copy, table_primary(&live->copy), items.all[i], arena);
        keys[i] = !compares || needs_repair(live, origin, key, originals[i], copies[i], arena) ? key : NO_ATTRIBUTE;
    }
    kept_items_sync(&live->kept);
    for (size_t i = 0; i < items.count && job_ok(live->job); i++) {
        const bool exists = attribute_exists(originals[i]);
        if (attribute_exists(keys[i])) {
            (void)item_writer_add(&live->writer, exists ? CHANGE_PUT : CHANGE_DELETE, exists ? originals[i] : keys[i]);
        }
        if (exists && protects_clients(live)) {
            seen_items_add(&live->seen, originals[i]);
        }
    }
}

/* An item that is older than a global index can change and keep a value that does not fit the index's key, but no put
 * can write such an item. The next pass adds the index again. */
static bool recover_from_refusal(struct live_table *live) {
    const struct view name = text_after(view_of_string(live->writer.refusal), "IndexName: ", ',');
    if (name.size == 0 || live->target != TARGET_CREATED) {
        return succeeds(live, live->writer.refusal);
    }
    job_print(live->job, "an item does not fit the index %s, which will be built again before the import ends",
              quote(name).text);
    const char *problem = definition_delete_index(&live->import->target, &live->copy, name, &live->arena);
    item_writer_release(&live->writer);
    live->writer = (struct item_writer){.remote = &live->import->target, .table = &live->copy};
    return succeeds(live, problem);
}

static void copy_items(struct live_table *live, enum item_origin origin, struct items items) {
    do {
        /* The table was empty, so an item that it has now comes from the stream or from a client. */
        live->writer.keeps_existing = origin == FROM_SOURCE && live->import->pass.mode == MODE_WRITE;
        for (size_t first = 0; first < items.count && item_writer_works(&live->writer); first += WINDOW_ITEMS) {
            const size_t left = items.count - first;
            struct arena arena = {0};
            copy_window(live, origin, (struct items){items.all + first, left < WINDOW_ITEMS ? left : WINDOW_ITEMS},
                        &arena);
            arena_release(&arena);
        }
    } while (!item_writer_flush(&live->writer) && job_ok(live->job) && recover_from_refusal(live));
}

/* ---- the stream ---- */

/* The TTL deletes only expired items, and the deletion of an item that the target lacks changes nothing there. So only
 * the deletion of a copy that has not expired holds up the cut-over. */
static uint64_t count_live_copies(struct live_table *live, struct items keys) {
    uint64_t count = 0;
    for (size_t first = 0; first < keys.count && job_ok(live->job); first += WINDOW_ITEMS) {
        const struct items window = {keys.all + first, min_u64(keys.count - first, WINDOW_ITEMS)};
        struct arena arena = {0};
        const struct attribute *copies =
            items_fetch(&live->import->target, &live->copy, window, FETCH_WHOLE_ITEMS, &arena);
        for (size_t i = 0; i < window.count; i++) {
            count += attribute_exists(unless_expired(live, copies[i])) ? 1 : 0;
        }
        arena_release(&arena);
    }
    return count;
}

static uint64_t take_changes(void *self, const struct stream_changes *changes) {
    struct live_table *live = self;
    const uint64_t writes = count_live_copies(live, changes->unexplained_deletions);
    copy_items(live, changes->oldest_ms < live->resumed_at_ms ? FROM_BACKLOG : FROM_STREAM, changes->keys);
    return writes;
}

static bool apply(void *self) {
    struct live_table *live = self;
    live->poll_at_ms = clock_now_ms() + ROUND_MS;
    if (!stream_reader_poll(&live->stream)) {
        return false;
    }
    live_progress_save(&live->progress, &live->stream);
    return job_ok(live->job);
}

/* A stream never says that a reader has all records. One can come a moment after its write, after empty pages, or in a
 * new shard. With `reads_backlog`, the rounds count only once the reader has no known backlog. */
static void poll_last_rounds(struct live_table *live, bool reads_backlog) {
    const int64_t began_ms = clock_now_ms();
    live->stream.list_at_ms = 0;
    for (int round = 0; round < LAST_ROUNDS && apply(live);) {
        const int64_t polled_at_ms = live->poll_at_ms - ROUND_MS;
        const bool is_behind = polled_at_ms - live->stream.status.behind_ms < began_ms;
        round = reads_backlog && is_behind ? 0 : round + 1;
        job_sleep(live->job, live->poll_at_ms - clock_now_ms());
    }
}

static bool await_records(void *self) {
    struct live_table *live = self;
    const bool has_compared = live->follower.state == COMPARING;
    poll_last_rounds(live, has_compared);
    if (has_compared && live->stream.has_rewound) {
        live->stream.status.gap = "a position in the source's stream has expired";
    }
    return job_ok(live->job);
}

/* Starts to bring the items before the inherited checkpoint up to date, or discards the checkpoint. */
static void resume_stream(struct live_table *live) {
    struct live_progress *progress = &live->progress;
    const char *obstacle = live_progress_obstacle(progress, live->stream_arn);
    if (obstacle == NULL) {
        live->resumed_at_ms = unix_time_ms();
        (void)stream_reader_resume(&live->stream, &progress->checkpoint);
        obstacle = live->stream.status.gap;
    }
    progress->is_inherited = obstacle == NULL;
    if (obstacle != NULL && job_ok(live->job)) {
        job_print(live->job, "%s, so all items will be compared", obstacle);
    }
}

static void attach(void *self) {
    struct live_table *live = self;
    live->progress.is_valid = false; /* until a pass has covered the records that are skipped here */
    for (struct retry retry = {0}; describe_source(live);) {
        if (!live->original.stream.is_enabled) {
            job_fail(live->job, "--follow needs a stream on the source's table; enable one with 'aws dynamodb "
                                "update-table --stream-specification StreamEnabled=true,StreamViewType=KEYS_ONLY'");
        } else if (live->progress.is_inherited) {
            resume_stream(live);
        }
        if (live->progress.is_inherited || !job_ok(live->job)) {
            return;
        }
        live->resumed_at_ms = 0;
        if (stream_reader_start(&live->stream, live->stream_arn) || !job_ok(live->job)) {
            return;
        }
        (void)job_retry(live->job, &retry, live->stream.status.gap);
    }
}

static struct source_status status(void *self) {
    return ((struct live_table *)self)->stream.status;
}

/* ---- passes ---- */

enum scan_purpose { COPY_SOURCE, SUM_TARGET, PRUNE_TARGET };

static void take_pages(struct live_table *live, enum scan_purpose purpose, struct table_scan *scan) {
    struct items chosen = {0};
    for (const struct items *page = scan->pages; page < scan->pages + SCAN_SEGMENTS; page++) {
        for (size_t i = 0; i < page->count; i++) {
            const struct digest hash =
                hash128(item_keys(&live->copy, table_primary(&live->copy), page->all[i], &scan->arena).bytes);
            uint64_t *sum = &live->key_sums[hash.low % KEY_SUMS];
            if (purpose == COPY_SOURCE) {
                *sum += hash.high;
                live->import->pass.keys++;
            }
            if (purpose == SUM_TARGET) {
                *sum -= hash.high;
            } else if (purpose == COPY_SOURCE || *sum != 0) {
                items_add(&chosen, page->all[i], &scan->arena);
            }
        }
    }
    copy_items(live, purpose == COPY_SOURCE ? FROM_SOURCE : FROM_TARGET, chosen);
}

/* The stream is read meanwhile, because a scan can take longer than the stream keeps its records. */
static bool scan_all(struct live_table *live, enum scan_purpose purpose) {
    struct table_scan scan = {.remote = purpose == COPY_SOURCE ? &live->source : &live->import->target,
                              .table = purpose == COPY_SOURCE ? live->original.name : live->copy.name};
    struct live_progress *progress = &live->progress;
    bool goes_on = true;
    if (purpose == COPY_SOURCE) {
        scan.definition = &live->original;
        scan.position = progress->checkpoint.scan;
    }
    while (goes_on && table_scan_next(&scan)) {
        take_pages(live, purpose, &scan);
        if (purpose == COPY_SOURCE) {
            progress->checkpoint.scan = scan.position;
            progress->checkpoint.item_count = live->import->pass.keys;
            live_progress_save(progress, &live->stream);
        }
        pass_show_progress(&live->import->pass, live->job);
        if (live->import->goal == GOAL_FOLLOW && clock_now_ms() >= live->poll_at_ms) {
            goes_on = apply(live) && follower_continues_pass(&live->follower);
        }
    }
    progress->is_valid &= goes_on && job_ok(live->job); /* the keys of an unfinished position go with the arena */
    arena_release(&scan.arena);
    return goes_on && job_ok(live->job);
}

static bool prune_target(struct live_table *live) {
    for (size_t i = 0; i < KEY_SUMS; i++) {
        if (live->key_sums[i] != 0) {
            return scan_all(live, PRUNE_TARGET);
        }
    }
    return true;
}

/* Only an import that follows saves its progress. Any other has no cut-over that would find the changes that it has
 * missed while it was interrupted, so it must compare all items anyway. */
static void start_scan(struct live_table *live) {
    const uint64_t now_ms = unix_time_ms();
    live->progress.checkpoint = (struct checkpoint){.follows = true,
                                                    .began_ms = now_ms,
                                                    .source_began_ms = aws_client_past_ms(live->source.http),
                                                    .current_ms = now_ms,
                                                    .stream_arn = live->stream_arn};
    live->progress.is_valid = live->import->goal == GOAL_FOLLOW && live->follower.state == COPYING;
}

static void continue_scan(struct live_table *live) {
    const struct checkpoint *checkpoint = &live->progress.checkpoint;
    live->progress.is_valid = true;
    live->import->pass.keys = checkpoint->item_count;
    job_print(live->job, "the scan continues after the %" PRIu64 " item%s that it had copied", checkpoint->item_count,
              plural(checkpoint->item_count));
}

static bool run_pass(void *self) {
    struct live_table *live = self;
    struct live_progress *progress = &live->progress;
    const bool follows = live->import->goal == GOAL_FOLLOW;
    /* The comparison covers all earlier writes. From the stream's end, no backlog can hide a later one. */
    if (live->follower.state == COMPARING) {
        attach(live);
    }
    const bool continues = follows && progress->is_inherited;
    if (live->import->resumes && !follows) {
        job_print(live->job, "comparing all items, because those that were copied earlier may have changed");
    }
    progress->is_inherited = false;
    (continues ? continue_scan : start_scan)(live);
    const bool prunes = !continues && live->import->pass.mode != MODE_WRITE;
    live->key_sums = heap_take_zeroed(KEY_SUMS * sizeof(*live->key_sums));
    const bool is_complete =
        scan_all(live, COPY_SOURCE) && (!prunes || (scan_all(live, SUM_TARGET) && prune_target(live)));
    heap_give(live->key_sums);
    if (is_complete && follows) {
        progress->is_valid = true;
        progress->saves_at_ms = 0;
        live_progress_save(progress, &live->stream);
    }
    return is_complete && (live->target != TARGET_CREATED ||
                           succeeds(live, definition_add_indexes(&live->import->target, &live->copy, &live->arena)));
}

void live_table_import(struct import *import, const struct live_source *source, const char *name) {
    static const struct followed_source dynamodb = {.round_ms = ROUND_MS,
                                                    .attach = attach,
                                                    .pass = run_pass,
                                                    .apply = apply,
                                                    .await = await_records,
                                                    .status = status};
    struct read_limit limit = {.units_per_s = source->read_units_per_s};
    struct live_table live = {
        .import = import,
        .job = &import->job,
        .source = {.job = &import->job, .http = source->client, .read_limit = limit.units_per_s > 0 ? &limit : NULL},
        .original = {.name = view_of_string(source->table)},
        .copy = {.name = view_of_string(name)},
        .writer = {.remote = &import->target, .table = &live.copy},
        .stream = {.source = &live.source, .table = &live.original, .take_changes = take_changes, .self = &live},
        .follower = {.import = import, .source = &dynamodb, .self = &live},
        .progress = {.target = &import->target, .table = view_of_string(name), .room = checkpoint_room(NULL)},
        .kept = {.job = &import->job, .losses = &import->copier.losses, .table = name}};
    import->job.unit = "item";
    import->copier.job = live.job;
    import->set_marker = import_writes(import) ? set_marker : NULL;
    import->self = &live;
    if (describe_source(&live) && check_target(&live)) {
        if (import_writes(import)) {
            live.extras = table_extras_read(&live.source, live.original.name, live.source_arn,
                                            live.target != TARGET_EXISTING, &live.arena);
        }
        if (import->goal == GOAL_FOLLOW) {
            follower_run(&live.follower);
        } else {
            import_run_passes(import, run_pass, &live);
        }
    }
    import->self = NULL;
    stream_reader_release(&live.stream);
    item_writer_release(&live.writer);
    kept_items_release(&live.kept);
    seen_items_release(&live.seen);
    arena_release(&live.arena);
}
