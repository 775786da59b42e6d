/* Merges the keys of a backup into another cluster with their original versions, and reads a sample back. A key that
 * was deleted in that cluster would not come back in this way, so it is rewritten afterwards.
 *
 * A database that has keys already, as after an interrupted restore, may have the changes of clients too. A sampled
 * string that existed there may therefore differ. All collections of such a database are compared instead. In any
 * other database, only the keys that the cluster has declined are compared. */
#include "cli/copy/key_copy.h"
#include "cli/remote/reply.h"
#include "cli/remote/topology.h"
#include "cli/restore/kept_collections.h"
#include "cli/restore/pages.h"
#include "cli/restore/run.h"
#include "cli/restore/shown_key.h"
#include "cli/restore/staging.h"
#include "server/system/clock.h"

#include "base/heap.h"
#include "base/rng.h"
#include "rdb/payload.h"
#include "ring/database.h"
#include "migration/page.h"
#include "types/redis_payload.h"
#include "version/counter.h"
#include "version/object_codec.h"
#include "version/shown.h"

#include <stdio.h>

enum { SAMPLE = 100, CLOCK_MARGIN_MS = 2000, RETRY_DELAY_MS = 100, UNCOMPARED_MAX = 1024 };

enum database_state { DATABASE_UNKNOWN, DATABASE_WAS_EMPTY, DATABASE_HAD_KEYS };

struct sampled {
    struct buffer key;
    bool is_collection; /* then the only value is what DUMP gives */
    bool may_differ;    /* a client may have changed the key before this restore */
    struct digest values[LIMIT_SIBLINGS];
    uint32_t count;
    struct wall_time expires_at; /* of the value that expires first */
};

struct merger {
    struct restore_run *run;
    struct remote remote;
    enum database_state databases[DATABASE_COUNT];
    struct kept_collections *kept;
    struct buffer uncompared; /* the collections that were sent last: u16 partition, sized key */
    size_t uncompared_count;
    size_t deleted_offset; /* of the first of the sender's deleted keys that can be among those */
    struct rng rng;
    struct sampled sample[SAMPLE];
    struct arena arena;         /* of the key at hand */
    bool has_part;              /* the cluster has been sent a collection part for that key */
    struct partition partition; /* of the key at hand */
    bool is_checked;            /* likewise */
    struct buffer encoded;
    uint64_t sampled; /* the keys that the sample was drawn from */
};

/* ---- databases that had keys ---- */

/* Must be asked before the first key of a database is sent. */
static bool had_keys(struct merger *merger, struct view key) {
    enum database_state *state = &merger->databases[database_of_key(key)];
    if (*state == DATABASE_UNKNOWN) {
        const struct resp_reply *size = remote_ask(&merger->remote, NULL, database_of_key(key), WORDS(VIEW("DBSIZE")));
        const bool is_empty = merger->remote.lists_all_keys && !reply_is_error(size) && size->integer == 0;
        *state = is_empty ? DATABASE_WAS_EMPTY : DATABASE_HAD_KEYS;
    }
    return *state == DATABASE_HAD_KEYS;
}

static bool exists(struct merger *merger, struct view key) {
    return remote_ask(&merger->remote, NULL, database_of_key(key), WORDS(VIEW("EXISTS"), database_strip(key)))
               ->integer == 1;
}

static bool is_among(const struct declined_keys *keys, size_t offset, struct view key) {
    struct reader reader = reader_of(view_from(buffer_view(&keys->requests), offset));
    for (struct restore_request request; restore_request_read(&reader, &request);) {
        if (view_equal(request.key, key)) {
            return true;
        }
    }
    return false;
}

/* A deleted key is left to restore_deleted_keys(). */
static bool flush_and_compare(struct merger *merger) {
    const struct declined_keys *deleted = &merger->run->sender.deleted;
    if (!restore_flush(&merger->run->sender)) {
        return false;
    }
    for (struct reader reader = reader_of(buffer_view(&merger->uncompared)); reader_left(&reader) > 0;) {
        const struct partition partition = {read_u16(&reader)};
        const struct view key = read_sized(&reader);
        if (!is_among(deleted, merger->deleted_offset, key)) {
            kept_collections_add(merger->kept, partition, key);
        }
    }
    buffer_clear(&merger->uncompared);
    merger->uncompared_count = 0;
    merger->deleted_offset = buffer_size(&deleted->requests);
    return job_ok(&merger->run->job);
}

static bool compare_later(struct merger *merger, const struct backup_key *key) {
    bool has_elements = merger->has_part;
    for (uint32_t i = 0; i < key->object.value_count; i++) {
        has_elements |= value_is_element(&key->object.values[i]);
    }
    if (!has_elements || page_is(key->name)) {
        return true;
    }
    write_u16(&merger->uncompared, key->partition.value);
    write_sized(&merger->uncompared, key->name);
    return ++merger->uncompared_count < UNCOMPARED_MAX || flush_and_compare(merger);
}

/* A client can begin a list in a database that was empty, before the restore has reached that key. */
static void compare_declined_keys(struct merger *merger) {
    struct reader reader = reader_of(buffer_view(&merger->run->sender.kept.requests));
    for (struct restore_request request; restore_request_read(&reader, &request);) {
        if (!page_is(request.key) && !had_keys(merger, request.key)) {
            kept_collections_add(merger->kept, request.partition, request.key);
        }
    }
}

/* ---- sending ---- */

/* An object without a part would remove the elements of the key's part whose dots are in its context. */
static struct view encode(struct merger *merger, const struct object *object) {
    bool needs_part = merger->has_part && object->collection == NULL;
    const struct object sent = needs_part ? part_of_update(object, &(struct update){0}, &merger->arena) : *object;
    buffer_clear(&merger->encoded);
    object_encode(&merger->encoded, &sent);
    return buffer_view(&merger->encoded);
}

static bool send_encoded(struct merger *merger, struct view key, struct view object) {
    return restore_add(&merger->run->sender,
                       &(struct restore_request){merger->partition, merger->is_checked, key, object});
}

static bool send_object(struct merger *merger, struct view key, const struct object *object) {
    return send_encoded(merger, key, encode(merger, object));
}

/* Counters stand at events that the vector covers, with their resets. A string of the same actor would seem to be
 * replaced then: such a key is given up. */
static bool send_counters(struct merger *merger, struct view key, const struct object *object) {
    struct value *values = ARENA_ARRAY(&merger->arena, struct value, object->value_count);
    struct dot *vector = ARENA_ARRAY(&merger->arena, struct dot, object->value_count);
    struct reset *resets = ARENA_ARRAY(&merger->arena, struct reset, object->context.reset_count);
    struct object counters = {.values = values};
    uint32_t reset_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        const struct reset *reset = context_reset_of(&object->context, value->dot.actor);
        if (!value_is_counter(value)) {
            if (object_counter_of(object, value->dot.actor) != NULL) {
                restore_fail_key(&merger->run->sender, key,
                                 VIEW("the key's values and counters are too large to restore in one command"));
                return true;
            }
            continue;
        }
        vector[counters.value_count] = value->dot;
        values[counters.value_count++] = *value;
        if (reset != NULL) {
            resets[reset_count++] = *reset;
        }
    }
    struct context bare =
        context_normalise(vector, counters.value_count, NULL, 0, object->context.greatest, &merger->arena);
    counters.context = context_reset(&bare, resets, reset_count, &merger->arena);
    return counters.value_count == 0 || send_object(merger, key, &counters);
}

/* Values one by one, each under its own dot alone: together they do not go into one argument. */
static bool send_values(struct merger *merger, struct view key, const struct object *object) {
    bool is_sent = send_counters(merger, key, object);
    for (uint32_t i = 0; is_sent && i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        struct object alone = {.values = value, .value_count = 1};
        struct context none = context_empty();
        if (value_is_counter(value)) {
            continue;
        }
        none.greatest = value->time;
        alone.context = context_add(&none, value->dot, &merger->arena);
        alone.context.greatest = value->time;
        is_sent = send_object(merger, key, &alone);
    }
    return is_sent;
}

/* The values that live, elements with the hour of their key, which may be known from one that lives no more. The
 * context of all stays, so that what they superseded is superseded in the other cluster too. */
static struct object living(const struct object *object, struct wall_time now, struct arena *arena) {
    struct value *values = ARENA_ARRAY(arena, struct value, object->value_count + 1);
    struct object alive = {.context = object->context, .values = values};
    struct expiry hour = object_hour(object);
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct value value = value_in_time(&object->values[i], hour);
        if (value_is_live(&value, now)) {
            values[alive.value_count++] = value;
        }
    }
    return alive;
}

/* A rewritten collection can have its elements in another order, which this digest ignores. */
static struct digest digest_of_dump(struct view payload) {
    struct arena arena = {0};
    struct key_copy copy = {0};
    struct rdb_input input;
    if (rdb_payload_open(payload, &input)) {
        struct rdb_reader reader = rdb_reader_of(input, &arena);
        copy.type = (uint8_t)rdb_read_fixed(&reader, 1);
        key_copy_parse(&copy, &reader);
    }
    arena_release(&arena);
    return copy.state == COPY_ENCODED ? copy.summary.digest : hash128(payload);
}

static struct digest digest_of_collection(struct merger *merger, const struct object *object, enum value_type kind,
                                          struct wall_time now) {
    buffer_clear(&merger->encoded);
    redis_payload_write(&merger->encoded,
                        &(struct redis_value){.collection = collection_of(object, kind, now, &merger->arena)});
    return digest_of_dump(buffer_view(&merger->encoded));
}

/* Each key is as likely to be in the sample (reservoir sampling). */
static void keep_sample(struct merger *merger, struct view key, const struct object *object, struct wall_time now) {
    const struct value *latest = object_shown(object, now, &merger->arena);
    struct object shown = object_siblings(object, now, &merger->arena);
    merger->sampled++;
    uint64_t place = merger->sampled <= SAMPLE ? merger->sampled - 1 : rng_below(&merger->rng, merger->sampled);
    if (place >= SAMPLE) {
        return;
    }
    struct sampled *sampled = &merger->sample[place];
    buffer_set(&sampled->key, key);
    sampled->expires_at = (struct wall_time){0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        sampled->expires_at = expiry_sooner(sampled->expires_at, object->values[i].expiry.at);
    }
    sampled->is_collection = latest != NULL && value_is_element(latest);
    sampled->may_differ = had_keys(merger, key) && (sampled->is_collection || exists(merger, key));
    if (sampled->is_collection) {
        sampled->values[0] = digest_of_collection(merger, object, value_kind(latest), now);
        return;
    }
    sampled->count = shown.value_count < LIMIT_SIBLINGS ? shown.value_count : LIMIT_SIBLINGS;
    for (uint32_t i = 0; i < sampled->count; i++) {
        sampled->values[i] = shown.values[i].hash;
    }
}

static uint64_t count_unmerged(const struct restore *sender) {
    return sender->failed + sender->deleted.count + sender->kept.count;
}

/* Each step waits for the one before it, and a step that is not merged ends the key. */
static bool send_steps(struct merger *merger, struct view key, struct restore_collection *collection) {
    const struct object nothing = object_empty();
    uint32_t steps = restore_collection_steps(collection);
    if (steps > 1 && !restore_flush(&merger->run->sender)) {
        return false;
    }
    const uint64_t unmerged = count_unmerged(&merger->run->sender);
    for (uint32_t i = 0; i < steps && count_unmerged(&merger->run->sender) == unmerged; i++) {
        struct update step;
        if (!restore_collection_next(collection, &step)) {
            restore_fail_key(&merger->run->sender, key, VIEW("a backup became unreadable during the restore"));
            break;
        }
        arena_reset(&merger->arena);
        const struct object object = part_of_update(&nothing, &step, &merger->arena);
        if (!send_object(merger, key, &object) || (steps > 1 && !restore_flush(&merger->run->sender))) {
            return false;
        }
        restore_show_progress(merger->run);
    }
    return true;
}

/* Closes the collection. */
static bool send_collection(struct merger *merger, const struct backup_key *key, struct restore_collection *collection,
                            struct wall_time now) {
    uint64_t count = restore_collection_count(collection);
    merger->run->restored += count > 0 && !merger->has_part ? 1 : 0;
    merger->has_part = merger->has_part || count > 0;
    merger->run->values += count;
    bool is_sent = count == 0 || send_steps(merger, key->name, collection);
    const struct object rest = values_beside_elements(key, &merger->arena);
    bool is_whole_key = !object_has_live(&rest, now) && (key->copy_count == 0 || !restore_pages_are_needed(key));
    struct object whole;
    if (is_sent && count > 0 && is_whole_key && restore_collection_expand(collection, &whole)) {
        keep_sample(merger, key->name, &whole, now);
    }
    restore_collection_close(collection);
    return is_sent;
}

/* A page is normally restored with its root. */
static bool send_if_orphan(struct merger *merger, const struct backup_key *page, struct wall_time now) {
    struct arena arena = {0};
    bool is_sent = true;
    if (restore_pages_is_orphan(merger->run->reader, page, &arena)) {
        struct page_place place;
        const struct backup_key root =
            backup_reader_find(merger->run->reader, page->partition, page_root(page->name, &place), &arena);
        struct restore_collection *collection =
            restore_collection_open_pages(merger->run->reader, &root, (struct page_places){&place, 1}, now);
        if (restore_collection_count(collection) > 0) {
            restore_report_item(&merger->run->report, FINDING_NOTE, "orphaned-pages", finding_key(root.name),
                                "these keys have pages from release 0.2.0 that nothing refers to; "
                                "their elements are restored, but not counted");
            is_sent = send_steps(merger, root.name, collection);
        }
        restore_collection_close(collection);
    }
    arena_release(&arena);
    return is_sent;
}

static bool send_living(struct merger *merger, struct view key, const struct object *object, struct wall_time now) {
    struct object alive = living(object, now, &merger->arena);
    if (alive.value_count == 0) {
        return true;
    }
    merger->run->values += alive.value_count;
    if (!merger->has_part) {
        merger->run->restored++;
        keep_sample(merger, key, &alive, now);
    }
    struct view bytes = encode(merger, &alive);
    return bytes.size <= LIMIT_RESTORED_BYTES ? send_encoded(merger, key, bytes) : send_values(merger, key, &alive);
}

static bool send_key(struct merger *merger, const struct backup_key *key) {
    struct wall_time now = {unix_time_ms()};
    arena_reset(&merger->arena);
    merger->has_part = false;
    merger->partition = key->partition;
    merger->is_checked = !page_is(key->name);
    if (page_is(key->name)) {
        return send_if_orphan(merger, key, now);
    }
    if (lifetime_is_over(key->object.lifetime)) {
        return true; /* one backup has a copy that another node had evicted */
    }
    if (key->copy_count > 0 &&
        !send_collection(merger, key, restore_collection_open(merger->run->reader, key, now), now)) {
        return false;
    }
    if (restore_pages_are_needed(key) &&
        !send_collection(merger, key,
                         restore_collection_open_pages(merger->run->reader, key, (struct page_places){0}, now), now)) {
        return false;
    }
    const struct object rest = values_beside_elements(key, &merger->arena);
    return send_living(merger, key->name, &rest, now);
}

static bool send_all_keys(struct merger *merger) {
    struct backup_key next;
    while (restore_next_key(merger->run, &next)) {
        const bool compares = had_keys(merger, page_owner(next.name));
        if (!job_ok(&merger->run->job) || !send_key(merger, &next) || (compares && !compare_later(merger, &next))) {
            return false;
        }
    }
    return flush_and_compare(merger);
}

/* ---- verifying ---- */

static bool holds(const struct resp_reply *reply, const struct sampled *sampled) {
    if (sampled->is_collection) {
        return reply->kind == RESP_REPLY_BULK && digest_equal(digest_of_dump(reply->text), sampled->values[0]);
    }
    bool holds_all = reply->kind == RESP_REPLY_ARRAY;
    for (uint32_t i = 0; holds_all && i < sampled->count; i++) {
        bool is_there = false;
        for (size_t item = 1; item < reply->count; item++) {
            is_there = is_there || digest_equal(hash128(reply->items[item].text), sampled->values[i]);
        }
        holds_all = is_there;
    }
    return holds_all;
}

/* Asks as a client does, in the key's database. */
static bool ask_for(struct merger *merger, const struct sampled *sampled, int64_t deadline_ms,
                    const struct resp_reply **ret_reply) {
    struct view key = buffer_view(&sampled->key);
    char number[4];
    int size = snprintf(number, sizeof(number), "%u", database_of_key(key));
    const struct view choice[] = {VIEW("SELECT"), view_of(number, (size_t)size)};
    const struct view request[] = {sampled->is_collection ? VIEW("DUMP") : VIEW("GRAMME.GET"), database_strip(key)};
    while (restore_ask(&merger->run->sender, choice, 2, ret_reply) &&
           restore_ask(&merger->run->sender, request, 2, ret_reply)) {
        if (!reply_has_code(*ret_reply, "BUSY NOQUORUM NOREPLICAS") || clock_now_ms() >= deadline_ms) {
            return true;
        }
        job_sleep(&merger->run->job, RETRY_DELAY_MS);
    }
    return false;
}

static void verify(struct merger *merger) {
    const struct restore *sender = &merger->run->sender;
    const int64_t deadline_ms = clock_now_ms() + (int64_t)merger->run->job.timeout_s * 1000;
    for (uint64_t i = 0; i < merger->sampled && i < SAMPLE; i++) {
        const struct view key = buffer_view(&merger->sample[i].key);
        const struct resp_reply *reply;
        if (is_among(&sender->kept, 0, key) || is_among(&sender->deleted, 0, key)) {
            continue;
        }
        const bool is_equal =
            ask_for(merger, &merger->sample[i], deadline_ms, &reply) && holds(reply, &merger->sample[i]);
        if (!is_equal &&
            (merger->sample[i].may_differ ||
             expiry_is_due(merger->sample[i].expires_at, (struct wall_time){unix_time_ms() + CLOCK_MARGIN_MS}))) {
            continue;
        }
        merger->run->verified_of++;
        if (is_equal) {
            merger->run->verified++;
            continue;
        }
        restore_report_item(&merger->run->report, FINDING_MISSING, "unverified-keys", finding_key(key),
                            "these sampled keys differ from the backups when read back; a client may have "
                            "written them during the restore");
    }
}

bool restore_by_merging(struct restore_run *run) {
    struct merger *merger = heap_take_zeroed(sizeof(*merger));
    merger->run = run;
    rng_init(&merger->rng, (uint64_t)clock_now_ms());
    merger->kept = kept_collections_new(run, &merger->remote);
    if (remote_open_gramme(&merger->remote, &run->job, &run->options.address)) {
        staging_clean_up(&merger->remote);
    }
    bool is_sent = job_ok(&run->job) && send_all_keys(merger);
    compare_declined_keys(merger);
    kept_collections_finish(merger->kept);
    remote_close(&merger->remote);
    is_sent = is_sent && job_ok(&run->job);
    run->left_out = run->keys - run->restored;
    verify(merger);
    const uint64_t declined = run->sender.deleted.count + run->sender.kept.count;
    const uint64_t values = run->values; /* which include those of the deleted keys */
    run->restored -= declined < run->restored ? declined : run->restored;
    run->kept = run->sender.kept.count;
    is_sent = is_sent && (run->sender.deleted.count == 0 || restore_deleted_keys(run));
    run->values = values;
    for (size_t i = 0; i < SAMPLE; i++) {
        buffer_release(&merger->sample[i].key);
    }
    buffer_release(&merger->encoded);
    buffer_release(&merger->uncompared);
    arena_release(&merger->arena);
    heap_give(merger);
    return is_sent;
}
