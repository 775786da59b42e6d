#include "cli/restore/kept_collections.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "cli/backup/table_rows.h"
#include "cli/restore/shown_key.h"
#include "cli/restore/value_counts.h"
#include "ring/database.h"
#include "server/system/clock.h"
#include "types/streams/stream_layout.h"
#include "version/shown.h"

enum { BATCH_QUESTIONS = 256, QUESTION_ELEMENTS = 1024, PAGE_ITEMS_MAX = 8192 };
enum { BATCH_BYTES = 2 * 1024 * 1024, QUESTION_BYTES = 512 * 1024, CLOCK_MARGIN_MS = 2000 };

struct element {
    struct view name;
    struct view value;
    struct wall_time expires_at;
};

/* About some elements of one key, or about one pass over a list. */
struct question {
    uint64_t key_number; /* the questions about one key follow each other */
    enum value_type kind;
    struct wall_time expires_at; /* of the key */
    struct element *elements;    /* without their values */
    uint64_t count;              /* of the elements, or of the items that a list was asked for */
    struct value_counts values;
};

/* The keys of its requests are stored names. */
struct batch {
    struct pipeline pipeline;
    struct question questions[BATCH_QUESTIONS];
    uint64_t bytes; /* of the questions and of the replies to expect */
    uint64_t reported_key_number;
};

struct kept_collections {
    struct restore_run *run;
    struct remote *remote;
    struct batch batches[DATABASE_COUNT];
    uint64_t key_number;
    struct arena arena; /* of one key */
};

/* ---- the elements in the backup ---- */

struct element_reader {
    struct view key;
    struct collection_facts facts;
    struct backup_rows rows;
    struct item_list items; /* instead of the rows, for a small collection of release 0.2.0 */
    uint32_t next_item;
};

static void rewind_elements(struct element_reader *reader) {
    reader->next_item = 0;
    reader->rows = (struct backup_rows){.collection = reader->rows.collection};
    if (reader->rows.collection != NULL) {
        restore_collection_renew(reader->rows.collection, 1, (struct hybrid_time){1});
    }
}

static bool next_element(struct element_reader *reader, struct element *ret_element) {
    struct row row;
    do {
        if (reader->next_item < reader->items.count) {
            const struct item *item = reader->items.items[reader->next_item++];
            *ret_element = (struct element){item->name, item->bytes, item->expires_at};
        } else if (backup_rows_next(&reader->rows, &row)) {
            *ret_element = (struct element){row.name, row.value, reader->rows.expires_at};
        } else {
            return false;
        }
    } while (reader->facts.kind == VALUE_ENTRY && !stream_name_is_entry(ret_element->name));
    return true;
}

/* ---- answers ---- */

enum verdict { HAS_ALL, LACKS_SOME, MAY_NOT_READ, UNREADABLE };

static bool may_have_expired(struct wall_time expires_at) {
    return expiry_is_due(expires_at, (struct wall_time){unix_time_ms() + CLOCK_MARGIN_MS});
}

static enum verdict verdict_of_error(const struct resp_reply *error) {
    return reply_has_code(error, "WRONGTYPE") ? LACKS_SOME
           : reply_has_code(error, "NOPERM")  ? MAY_NOT_READ
                                              : UNREADABLE;
}

static enum verdict judge_names(const struct question *question, const struct resp_reply *reply) {
    enum { NO_SUCH_FIELD = -2 };
    for (size_t i = 0; i < question->count; i++) {
        const struct resp_reply *answer = reply_item(reply, i);
        const bool exists = question->kind == VALUE_SCORE    ? answer->text.size > 0
                            : question->kind == VALUE_MEMBER ? answer->integer == 1
                                                             : i < reply->count && answer->integer != NO_SUCH_FIELD;
        if (!exists && !may_have_expired(question->elements[i].expires_at)) {
            return LACKS_SOME;
        }
    }
    return HAS_ALL;
}

static struct view id_text(const struct element *entry, struct arena *arena) {
    return stream_id_text(stream_id_of_name(entry->name), arena_take(arena, STREAM_ID_TEXT_BYTES_MOST));
}

enum { RANGE_WORDS = 6 };

/* Asks for the entries from the question's element `first` to its last one. */
static struct view *range_command(struct pipeline *pipeline, struct view key, const struct question *question,
                                  uint64_t first) {
    struct view *words = ARENA_ARRAY(&pipeline->arena, struct view, RANGE_WORDS);
    words[0] = VIEW("XRANGE");
    words[1] = database_strip(key);
    words[2] = id_text(&question->elements[first], &pipeline->arena);
    words[3] = id_text(&question->elements[question->count - 1], &pipeline->arena);
    words[4] = VIEW("COUNT");
    words[5] = pipeline_number(pipeline, question->count - first);
    return words;
}

/* A reply can end early, because the stream may have other entries between those of the backup. */
static enum verdict judge_entries(struct kept_collections *kept, struct pipeline *pipeline, struct view key,
                                  const struct question *question, const struct resp_reply *reply) {
    uint64_t found = 0;
    while (!reply_is_error(reply)) {
        const uint64_t before = found;
        for (size_t i = 0; i < reply->count && found < question->count; i++) {
            struct stream_id id = STREAM_ID_MIN;
            (void)stream_id_parse(reply_item(&reply->items[i], 0)->text, 0, &id);
            found += stream_id_compare(id, stream_id_of_name(question->elements[found].name)) == 0 ? 1 : 0;
        }
        if (found == question->count || found == before) {
            return found == question->count ? HAS_ALL : LACKS_SOME;
        }
        reply = remote_ask(kept->remote, NULL, pipeline->database, range_command(pipeline, key, question, found),
                           RANGE_WORDS);
    }
    return verdict_of_error(reply);
}

static uint64_t page_items(uint64_t items, uint64_t bytes) {
    return min_u64(PAGE_ITEMS_MAX, QUESTION_BYTES / (bytes / (items > 0 ? items : 1) + 1) + 1);
}

static enum verdict judge_list(struct kept_collections *kept, struct pipeline *pipeline, struct view key,
                               struct question *question, const struct resp_reply *reply) {
    uint64_t first = 0;
    for (uint64_t asked = question->count; !reply_is_error(reply);) {
        uint64_t bytes = 0;
        for (size_t i = 0; i < reply->count; i++) {
            value_counts_take(&question->values, reply->items[i].text);
            bytes += reply->items[i].text.size;
        }
        if (question->values.left == 0 || reply->count < asked) {
            return question->values.left == 0 ? HAS_ALL : LACKS_SOME;
        }
        first += asked;
        asked = min_u64(4 * asked, page_items(asked, bytes));
        reply = remote_ask(kept->remote, NULL, pipeline->database,
                           WORDS(VIEW("LRANGE"), database_strip(key), pipeline_number(pipeline, first),
                                 pipeline_number(pipeline, first + asked - 1)));
        restore_show_progress(kept->run);
    }
    return verdict_of_error(reply);
}

static enum verdict judge(struct kept_collections *kept, struct batch *batch, size_t index) {
    const struct request *request = &batch->pipeline.requests[index];
    struct question *question = &batch->questions[index];
    if (question->kind == VALUE_ITEM) {
        return judge_list(kept, &batch->pipeline, request->key, question, request->reply);
    }
    if (question->kind == VALUE_ENTRY) {
        return judge_entries(kept, &batch->pipeline, request->key, question, request->reply);
    }
    return reply_is_error(request->reply) ? verdict_of_error(request->reply) : judge_names(question, request->reply);
}

static void report(struct restore_run *run, struct view key, enum verdict verdict) {
    if (verdict == LACKS_SOME) {
        restore_report_item(
            &run->report, FINDING_MISSING, "existing-collections", finding_key(key),
            "these keys exist in the cluster, and lack elements of the backup; --replace restores them, "
            "but discards later changes, so narrow it with --prefix");
    } else if (verdict == UNREADABLE) {
        restore_report_item(&run->report, FINDING_MISSING, "unchecked-collections", finding_key(key),
                            "these keys exist in the cluster, but could not be read; run the restore again");
    } else {
        restore_report_item(&run->report, FINDING_NOTE, "unchecked-collections", finding_key(key),
                            "these keys exist in the cluster, but could not be compared with the backup; check that "
                            "the restore's user has +@read");
    }
}

static void ask_batch(struct kept_collections *kept, struct batch *batch) {
    (void)remote_run(kept->remote, &batch->pipeline);
    for (size_t i = 0; i < batch->pipeline.count && job_ok(&kept->run->job); i++) {
        const struct question *question = &batch->questions[i];
        const enum verdict verdict =
            question->key_number == batch->reported_key_number ? HAS_ALL : judge(kept, batch, i);
        if (verdict != HAS_ALL && job_ok(&kept->run->job) && !may_have_expired(question->expires_at)) {
            batch->reported_key_number = question->key_number;
            report(kept->run, batch->pipeline.requests[i].key, verdict);
        }
    }
    pipeline_clear(&batch->pipeline);
    batch->bytes = 0;
    restore_show_progress(kept->run);
}

/* ---- questions ---- */

static struct question *begin_question(struct kept_collections *kept, struct batch *batch,
                                       const struct element_reader *reader) {
    struct question *question = &batch->questions[batch->pipeline.count];
    *question = (struct question){
        .key_number = kept->key_number, .kind = reader->facts.kind, .expires_at = reader->facts.expires_at};
    return question;
}

static void end_question(struct kept_collections *kept, struct batch *batch, struct view key, const struct view *words,
                         size_t count) {
    struct pipeline *pipeline = &batch->pipeline;
    pipeline->database = database_of_key(key);
    pipeline_request(pipeline, REQUEST_READ, arena_copy(&pipeline->arena, key));
    pipeline_command(pipeline, words, count);
    if (pipeline->count == BATCH_QUESTIONS || batch->bytes >= BATCH_BYTES) {
        ask_batch(kept, batch);
    }
}

/* HPTTL shows whether fields exist, and sends no values. */
static void ask_for_names(struct kept_collections *kept, struct batch *batch, struct view key,
                          const struct question *question) {
    struct view *words = ARENA_ARRAY(&batch->pipeline.arena, struct view, question->count + 4);
    size_t count = 0;
    words[count++] = question->kind == VALUE_FIELD    ? VIEW("HPTTL")
                     : question->kind == VALUE_MEMBER ? VIEW("SMISMEMBER")
                                                      : VIEW("ZMSCORE");
    words[count++] = database_strip(key);
    if (question->kind == VALUE_FIELD) {
        words[count++] = VIEW("FIELDS");
        words[count++] = pipeline_number(&batch->pipeline, question->count);
    }
    for (size_t i = 0; i < question->count; i++) {
        words[count++] = question->elements[i].name;
    }
    end_question(kept, batch, key, words, count);
}

/* Returns false if no element was left. */
static bool ask_about_elements(struct kept_collections *kept, struct batch *batch, struct element_reader *reader) {
    struct arena *arena = &batch->pipeline.arena;
    struct question *question = begin_question(kept, batch, reader);
    uint64_t bytes = 0;
    for (struct element element;
         question->count < QUESTION_ELEMENTS && bytes < QUESTION_BYTES && next_element(reader, &element);) {
        question->elements = arena_grow(arena, question->elements, question->count, sizeof(element));
        question->elements[question->count++] =
            (struct element){.name = arena_copy(arena, element.name), .expires_at = element.expires_at};
        bytes += sizeof(element) + element.name.size + (question->kind == VALUE_ENTRY ? element.value.size : 0);
    }
    batch->bytes += bytes;
    if (question->count == 0) {
        return false;
    }
    if (question->kind == VALUE_ENTRY) {
        end_question(kept, batch, reader->key, range_command(&batch->pipeline, reader->key, question, 0), RANGE_WORDS);
    } else {
        ask_for_names(kept, batch, reader->key, question);
    }
    return true;
}

static void ask_about_list(struct kept_collections *kept, struct batch *batch, struct element_reader *reader,
                           uint64_t pass) {
    enum { NEWER_ITEMS = 4 }; /* these often save a second request */
    const uint64_t length = reader->facts.length;
    struct question *question = begin_question(kept, batch, reader);
    uint64_t bytes = 0;
    question->values = value_counts_new(length, pass, &batch->pipeline.arena);
    rewind_elements(reader);
    for (struct element element; next_element(reader, &element);) {
        value_counts_add(&question->values, element.value);
        bytes += sizeof(element) + element.value.size;
    }
    batch->bytes += bytes;
    question->count = min_u64(length + NEWER_ITEMS, page_items(length, bytes));
    end_question(kept, batch, reader->key,
                 WORDS(VIEW("LRANGE"), database_strip(reader->key), VIEW("0"),
                       pipeline_number(&batch->pipeline, question->count - 1)));
}

static bool is_undecided(const struct kept_collections *kept, const struct batch *batch) {
    return job_ok(&kept->run->job) && batch->reported_key_number != kept->key_number;
}

static void compare(struct kept_collections *kept, struct element_reader *reader) {
    struct batch *batch = &kept->batches[database_of_key(reader->key)];
    kept->key_number++;
    if (reader->facts.kind == VALUE_ITEM) {
        for (uint64_t pass = 0; pass < value_counts_passes(reader->facts.length) && is_undecided(kept, batch); pass++) {
            ask_about_list(kept, batch, reader, pass);
        }
    } else {
        rewind_elements(reader);
        while (is_undecided(kept, batch) && ask_about_elements(kept, batch, reader)) {
        }
    }
}

/* ---- keys ---- */

struct kept_collections *kept_collections_new(struct restore_run *run, struct remote *remote) {
    struct kept_collections *kept = heap_take_zeroed(sizeof(*kept));
    kept->run = run;
    kept->remote = remote;
    return kept;
}

void kept_collections_add(struct kept_collections *kept, struct partition partition, struct view key) {
    const struct wall_time now = {unix_time_ms()};
    struct restore_run *run = kept->run;
    arena_reset(&kept->arena);
    struct backup_key found = backup_reader_find(run->reader, partition, key, &kept->arena);
    found.was_read_before = true;
    struct shown_key shown = shown_key_open(run->reader, &found, now, &kept->arena);
    struct element_reader reader = {.key = key, .rows.collection = shown.collection};
    if (shown.collection != NULL) {
        reader.facts = restore_collection_facts(shown.collection);
    } else if (shown.value != NULL && value_is_element(shown.value)) {
        const enum value_type kind = value_kind(shown.value);
        reader.items = collection_list(collection_of(&shown.values, kind, now, &kept->arena));
        reader.facts =
            (struct collection_facts){.kind = kind, .length = reader.items.count, .expires_at = shown.value->expiry.at};
    }
    if (reader.facts.length > 0) {
        compare(kept, &reader);
    }
    if (found.intact_copies == 0 || reader.rows.status != ROWS_READABLE) {
        restore_fail_key(&run->sender, key, VIEW("a backup became unreadable during the restore"));
    }
    shown_key_close(&shown);
}

void kept_collections_finish(struct kept_collections *kept) {
    for (size_t i = 0; i < DATABASE_COUNT; i++) {
        ask_batch(kept, &kept->batches[i]);
        pipeline_release(&kept->batches[i].pipeline);
    }
    arena_release(&kept->arena);
    heap_give(kept);
}
