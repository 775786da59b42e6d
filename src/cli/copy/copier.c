#include "cli/copy/copier.h"

#include "base/heap.h"
#include "cli/copy/fetch.h"
#include "cli/copy/pages.h"
#include "cli/copy/rebuild.h"
#include "rdb/payload.h"
#include "ring/database.h"
#include "server/system/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

/* The two sides are read at different moments, and their clocks differ a little. */
enum { EXPIRY_MARGIN_MS = 1000 };

struct batch {
    struct copier *copier;
    struct pass *pass;
    uint64_t database;
    struct key_copy **copies; /* those that still need work */
    size_t count;
    struct pipeline pipeline;
};

void copier_skip(struct copier *copier, struct pass *pass, const char *format, ...) {
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    uint64_t hash = hash64(view_of_string(text), 0);
    if (copier->named[hash % COPIER_NAMED_SLOTS] != hash) {
        copier->named[hash % COPIER_NAMED_SLOTS] = hash;
        job_print(copier->job, "cannot %s %s", copier->job->command->name, text);
    }
    pass->skipped++;
}

static void skip_key(struct batch *batch, struct key_copy *copy, const char *reason) {
    copier_skip(batch->copier, batch->pass, "%s in database %" PRIu64 ": %s", quote(copy->key).text, batch->database,
                reason);
    copy->state = COPY_UNSUPPORTED;
}

static const char *name_problem(uint64_t database, struct view key) {
    if (database >= DATABASE_COUNT) {
        return "Gramme has only the databases 0 to 15";
    }
    if (key.size + (database == 0 ? 0 : DATABASE_MARK_BYTES) > LIMIT_KEY_BYTES) {
        return "its name is too long; the limit is 64 KiB";
    }
    return database == 0 && key_has_mark(key) ? "its name starts with bytes that Gramme reserves" : NULL;
}

static bool tracks_keys(const struct copier *copier) {
    return copier->marker != NULL && !copier->marker->owns_all;
}

bool copier_is_foreign(const struct copier *copier, uint64_t database, struct view key) {
    return tracks_keys(copier) && own_keys_state(&copier->marker->own, database, key) == OWN_KEY_UNKNOWN;
}

/* Whether the target can have the key only if someone else has written it. */
static bool is_new(const struct batch *batch, struct view key) {
    const struct copier *copier = batch->copier;
    return tracks_keys(copier) ? own_keys_state(&copier->marker->own, batch->database, key) < OWN_KEY_WRITTEN
                               : !copier->may_delete && batch->pass->mode == MODE_WRITE;
}

static void note_own(const struct batch *batch, const struct key_copy *copy) {
    if (tracks_keys(batch->copier) && batch->pass->mode != MODE_COMPARE) {
        own_keys_note(&batch->copier->marker->own, batch->database, copy);
    }
}

static bool is_left_alone(const struct batch *batch, const struct key_copy *copy) {
    const struct copier *copier = batch->copier;
    return copy->state != COPY_ENCODED && copier->marker != NULL &&
           (!copier->may_delete || copier_is_foreign(copier, batch->database, copy->key));
}

static void admit(struct batch *batch, struct key_copy *copy, uint64_t now_ms) {
    const char *problem = name_problem(batch->database, copy->key);
    if (copy->state != COPY_ABSENT && copy->expires_at_ms != 0 && copy->expires_at_ms <= now_ms) {
        copy->state = COPY_ABSENT;
        batch->pass->expired++;
    }
    if (copy->state == COPY_ENCODED && problem == NULL) {
        batch->pass->keys++;
    } else if (copy->state != COPY_ABSENT) {
        skip_key(batch, copy, problem != NULL ? problem : copy->problem);
    }
    if (problem == NULL && !is_left_alone(batch, copy)) {
        batch->copies[batch->count++] = copy;
    }
}

/* Redis takes a value of any size in one RESTORE. */
static bool needs_rebuild(const struct copier *copier, const struct key_copy *copy) {
    return copier->target->kind == REMOTE_GRAMME && copy->state == COPY_ENCODED && key_copy_is_large(copy);
}

/* ---- comparing ---- */

static const char *difference(const struct copier *copier, const struct key_copy *source,
                              const struct key_copy *target) {
    uint64_t soon_ms = unix_time_ms() + EXPIRY_MARGIN_MS;
    bool in_source = key_copy_exists_at(source, 0);
    if (in_source != (target->state != COPY_ABSENT)) {
        uint64_t expires_at_ms = in_source ? source->expires_at_ms : target->expires_at_ms;
        bool is_expiring = expires_at_ms != 0 && expires_at_ms <= soon_ms;
        return is_expiring ? NULL : in_source ? "is missing in" : "exists only in";
    }
    if (!in_source) {
        return NULL;
    }
    if (source->summary.kind != target->summary.kind) {
        return "has another type in";
    }
    if (!digest_equal(source->summary.digest, target->summary.digest)) {
        return "has another value in";
    }
    bool is_close = source->expires_at_ms <= target->expires_at_ms + copier->expiry_tolerance_ms &&
                    target->expires_at_ms <= source->expires_at_ms + copier->expiry_tolerance_ms;
    return is_close ? NULL : "has another TTL in";
}

static struct key_copy without_fields_until(struct batch *batch, struct key_copy copy, uint64_t horizon_ms) {
    if (!copy.summary.has_field_ttls) {
        return copy;
    }
    const struct rdb_visitor visitor = value_summary_visitor(&copy.summary);
    copy.summary.horizon_ms = horizon_ms;
    if (copy.state == COPY_ENCODED) {
        (void)key_copy_visit(&copy, visitor);
    } else {
        (void)pages_visit(batch->copier->target, batch->pipeline.database, copy.key, visitor);
    }
    copy.state = copy.summary.count == 0 ? COPY_ABSENT : copy.state;
    return copy;
}

/* Fields keep expiring while the two sides are read. Hashes that differ are therefore compared once more, without the
 * fields that may expire before that ends. */
static const char *compare(struct batch *batch, const struct key_copy *source, struct key_copy *target) {
    struct copier *copier = batch->copier;
    const int64_t began_ms = clock_now_ms();
    if (target->state == COPY_PAGED && source->state == COPY_ENCODED &&
        pages_visit(copier->target, batch->pipeline.database, target->key, value_summary_visitor(&target->summary)) !=
            PAGES_READ) {
        target->state = COPY_ABSENT;
    }
    if (!job_ok(copier->job) || difference(copier, source, target) == NULL) {
        return NULL;
    }
    const uint64_t horizon_ms = unix_time_ms() + 3 * (uint64_t)(clock_now_ms() - began_ms) + EXPIRY_MARGIN_MS;
    const struct key_copy lasting_target = without_fields_until(batch, *target, horizon_ms);
    const struct key_copy lasting_source =
        source->state == COPY_ENCODED ? without_fields_until(batch, *source, horizon_ms) : *source;
    return job_ok(copier->job) ? difference(copier, &lasting_source, &lasting_target) : NULL;
}

static bool is_own_value(struct batch *batch, const struct key_copy *source, struct key_copy *target) {
    struct copier *copier = batch->copier;
    if (own_keys_state(&copier->marker->own, batch->database, target->key) == OWN_KEY_UNKNOWN) {
        return false;
    }
    if (target->state == COPY_PAGED && source->state != COPY_ENCODED) { /* compare() has not read it */
        (void)pages_visit(copier->target, batch->pipeline.database, target->key,
                          value_summary_visitor(&target->summary));
    }
    return own_keys_have_value(&copier->marker->own, batch->database, target);
}

/* The marker of an older release does not tell which keys clients have added. */
static bool may_be_of_client(const struct batch *batch, const struct key_copy *source) {
    const struct copier *copier = batch->copier;
    if (copier->doubts_own_keys || is_new(batch, source->key)) {
        return true;
    }
    return tracks_keys(copier)
               ? copier->target->writes_in_doubt == 0 &&
                     own_keys_state(&copier->marker->own, batch->database, source->key) == OWN_KEY_WRITTEN
               : source->state != COPY_ENCODED;
}

/* No client is meant to write to the target of an export, so its differences are only outdated copies. */
static void admit_loss(struct batch *batch, const struct key_copy *source, struct key_copy *target) {
    struct copier *copier = batch->copier;
    if (copier->target->kind != REMOTE_GRAMME || (batch->pass->mode == MODE_WRITE && !is_new(batch, source->key)) ||
        is_own_value(batch, source, target)) {
        return;
    }
    copier->losses.need_consent = may_be_of_client(batch, source);
    (void)losses_admit(&copier->losses, copier->job, source->state == COPY_ENCODED ? LOSS_OVERWRITE : LOSS_DELETION,
                       "%s in database %" PRIu64, quote(target->key).text, batch->database);
}

static void keep_different(struct batch *batch) {
    struct copier *copier = batch->copier;
    struct key_copy *targets = heap_take(batch->count * sizeof(*targets));
    size_t kept = 0;
    for (size_t i = 0; i < batch->count; i++) {
        const struct key_copy *source = batch->copies[i];
        bool needs_dump = source->state == COPY_ENCODED && !needs_rebuild(copier, source);
        targets[i] = (struct key_copy){.key = source->key, .state = needs_dump ? COPY_ABSENT : COPY_PAGED};
    }
    fetch_values(copier->target, &batch->pipeline, targets, batch->count, FETCH_NO_POSITIONS);
    for (size_t i = 0; i < batch->count && job_ok(copier->job); i++) {
        struct key_copy *source = batch->copies[i];
        struct key_copy *target = &targets[i];
        const char *found = compare(batch, source, target);
        if (found == NULL) {
            target->state = target->state == COPY_PAGED ? COPY_ENCODED : target->state;
            if (!is_new(batch, target->key)) { /* a client's key stays its own, even if it is equal */
                note_own(batch, target);
            }
            continue;
        }
        if (batch->pass->mode == MODE_COMPARE) {
            job_print(copier->job, "%s in database %" PRIu64 " %s %s", quote(target->key).text, batch->database, found,
                      copier->job->target_name);
        } else if (target->state != COPY_ABSENT) {
            admit_loss(batch, source, target);
        }
        batch->copies[kept++] = source;
    }
    batch->count = kept;
    batch->pass->different += batch->pass->mode == MODE_WRITE ? 0 : kept;
    heap_give(targets);
}

static bool has_collision(struct batch *batch) {
    struct view *words = heap_take((batch->count + 1) * sizeof(*words));
    size_t count = 0;
    words[count++] = VIEW("EXISTS");
    for (size_t i = 0; i < batch->count; i++) {
        if (is_new(batch, batch->copies[i]->key)) {
            words[count++] = batch->copies[i]->key;
        }
    }
    struct remote *target = batch->copier->target;
    const struct resp_reply *reply =
        count > 1 ? remote_ask(target, NULL, batch->pipeline.database, words, count) : &reply_null;
    heap_give(words);
    /* An error, as for too many long names, leaves the question to the comparison. */
    return reply_is_error(reply) || reply->integer > 0;
}

/* ---- writing ---- */

/* ERR concerns one key. Other errors, such as NOPERM or OOM, would hit the remaining keys too. */
static void take_reply(struct batch *batch, struct key_copy *copy, const struct resp_reply *reply) {
    struct remote *target = batch->copier->target;
    char reason[sizeof(struct quoted) + 32];
    if (copy->state == COPY_ENCODED && reply_has_code(reply, "ERR WRONGTYPE BUSYGROUP NOGROUP")) {
        snprintf(reason, sizeof(reason), "%s answered %s", batch->copier->job->target_name, quote(reply->text).text);
        skip_key(batch, copy, reason);
        batch->pass->keys--;
        batch->pass->different -= batch->pass->mode == MODE_REPAIR ? 1 : 0;
        reply = remote_ask_key(target, batch->pipeline.database, WORDS(VIEW("DEL"), copy->key));
    }
    remote_expect(target, reply, "a write");
}

static void request_write(struct pipeline *pipeline, const struct key_copy *copy, struct buffer *payload) {
    pipeline_request(pipeline, REQUEST_WRITE, copy->key);
    if (copy->state != COPY_ENCODED) {
        pipeline_command(pipeline, WORDS(VIEW("DEL"), copy->key));
        return;
    }
    struct rdb_reader reader = rdb_reader_of(copy->input, NULL);
    buffer_clear(payload);
    buffer_append_byte(payload, copy->type);
    buffer_append_view(payload, rdb_read_bytes(&reader, copy->input.end - copy->input.offset));
    rdb_payload_finish(payload, copy->input.version);
    pipeline_command(pipeline, WORDS(VIEW("RESTORE"), copy->key, pipeline_number(pipeline, copy->expires_at_ms),
                                     buffer_view(payload), VIEW("REPLACE"), VIEW("ABSTTL")));
}

/* Writes as many small values as a node can take well within its deadline, and returns their number. */
static size_t write_small(struct batch *batch, struct key_copy **copies, size_t count) {
    enum { ELEMENTS_AT_ONCE = 8192 };
    struct pipeline *pipeline = &batch->pipeline;
    struct buffer payload = {0};
    uint64_t elements = 0;
    pipeline_clear(pipeline);
    for (size_t i = 0; i < count && elements < ELEMENTS_AT_ONCE && !needs_rebuild(batch->copier, copies[i]); i++) {
        request_write(pipeline, copies[i], &payload);
        elements += copies[i]->summary.count;
    }
    buffer_release(&payload);
    remote_run(batch->copier->target, pipeline);
    for (size_t i = 0; i < pipeline->count; i++) {
        take_reply(batch, copies[i], pipeline->requests[i].reply);
    }
    return pipeline->count;
}

/* The marker tells a continued import that a half-written key is no write of a client. */
static void write_large(struct batch *batch, struct key_copy *copy) {
    struct marker *marker = batch->copier->marker;
    own_keys_note_partial(&marker->own, batch->database, copy->key);
    if (marker_save_keys(marker)) {
        take_reply(batch, copy, rebuild_key(batch->copier->target, &batch->pipeline, copy));
        own_keys_note(&marker->own, batch->database, copy);
        (void)marker_save_keys(marker);
    }
}

static void write_all(struct batch *batch) {
    for (size_t i = 0; i < batch->count && job_ok(batch->copier->job); i++) {
        note_own(batch, batch->copies[i]);
    }
    if (tracks_keys(batch->copier) && job_ok(batch->copier->job)) {
        (void)marker_save_keys(batch->copier->marker);
    }
    for (size_t done = 0; done < batch->count && job_ok(batch->copier->job);) {
        struct key_copy *next = batch->copies[done];
        if (needs_rebuild(batch->copier, next)) {
            write_large(batch, next);
            done++;
        } else {
            done += write_small(batch, batch->copies + done, batch->count - done);
        }
    }
}

bool copier_run(struct copier *copier, struct pass *pass, uint64_t database, struct key_copy *copies, size_t count) {
    struct batch batch = {
        .copier = copier, .pass = pass, .database = database, .pipeline = {.database = (uint32_t)database}};
    uint64_t now_ms = unix_time_ms();
    batch.copies = heap_take((count + 1) * sizeof(struct key_copy *));
    for (size_t i = 0; i < count && job_ok(copier->job); i++) {
        admit(&batch, &copies[i], now_ms);
    }
    if (batch.count > 0 && (pass->mode == MODE_COMPARE || pass->mode == MODE_REPAIR ||
                            (pass->mode == MODE_WRITE && has_collision(&batch)))) {
        keep_different(&batch);
    }
    if (pass->mode == MODE_REPAIR || pass->mode == MODE_WRITE) {
        write_all(&batch);
    }
    heap_give(batch.copies);
    pipeline_release(&batch.pipeline);
    return job_ok(copier->job);
}

/* ---- reporting ---- */

const char *pass_activity(const struct pass *pass) {
    static const char *const activities[] = {[MODE_CHECK] = "checking",
                                             [MODE_COMPARE] = "comparing",
                                             [MODE_REPAIR] = "comparing and copying",
                                             [MODE_WRITE] = "copying"};
    return activities[pass->mode];
}

void pass_show_progress(const struct pass *pass, struct job *job) {
    job_progress(job, "%s: %" PRIu64 " %s%s", pass_activity(pass), pass->keys, job->unit, plural(pass->keys));
}

void copier_report(struct copier *copier, const struct pass *pass) {
    struct job *job = copier->job;
    if (!job_ok(job)) {
        return;
    }
    if (pass->mode == MODE_COMPARE && pass->different > 0) {
        job_fail(job, "found %" PRIu64 " difference%s", pass->different, plural(pass->different));
        return;
    }
    const char *verb = job->command->name;
    if (pass->mode == MODE_COMPARE) {
        job_print(job, "%" PRIu64 " %s%s compared, no differences", pass->keys, job->unit, plural(pass->keys));
    } else {
        job_print(job, "%" PRIu64 " %s%s %s%sed", pass->keys, job->unit, plural(pass->keys),
                  pass->mode == MODE_CHECK ? "can be " : "", verb);
    }
    if (pass->expired > 0) {
        job_print(job, "%" PRIu64 " more had already expired", pass->expired);
    }
    const uint64_t skipped = pass->skipped + copier->skipped_users;
    if (skipped > 0) {
        job_fail(job, "%" PRIu64 " item%s, named above, cannot be %sed", skipped, plural(skipped), verb);
    }
}
