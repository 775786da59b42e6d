/* `gramme restore`: what backups of one cluster hold, taken into another. */
#include "cli/backup_coverage.h"
#include "cli/backup_reader.h"
#include "cli/command.h"
#include "cli/login.h"
#include "cli/restore.h"
#include "cli/restore_collection.h"
#include "cli/restore_pages.h"
#include "cli/restore_settings.h"
#include "server/clock.h"
#include "server/node.h"

#include "base/rng.h"
#include "orset/part_values.h"
#include "ring/database.h"
#include "ring/page.h"
#include "types/redis_payload.h"
#include "version/counter.h"
#include "version/object_codec.h"
#include "version/shown.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { FOLDERS_MOST = 256, SAMPLE = 100, PROGRESS_MS = 1000, ERROR_SIZE = 1200 };

struct sampled {
    struct buffer key;
    bool is_collection; /* then the only value is what DUMP gives */
    struct digest values[LIMIT_SIBLINGS];
    uint32_t count;
};

struct job {
    const struct command *command;
    struct backup_reader *reader;
    struct backup_coverage *coverage;
    struct restore_report report;
    struct restore restore;
    struct rng rng;
    struct sampled sample[SAMPLE];
    struct arena arena; /* of the key at hand */
    bool has_part;      /* the cluster has been sent a collection part for that key */
    json_t *orphans;    /* the finding; NULL until there is one */
    struct buffer encoded;
    uint64_t keys;
    uint64_t live;    /* those with a value that is neither deleted nor expired */
    uint64_t values;  /* of these */
    uint64_t sampled; /* of these keys, those that a sample may have */
    uint64_t verified;
    uint64_t verified_of;
    int64_t began_ms;
    int64_t told_ms;
    bool shows_progress;
    bool accepts_missing;
};

/* ---- sending ---- */

/* An object without a part would remove the elements of the key's part whose dots are in its context. */
static struct view encode(struct job *job, const struct object *object) {
    bool needs_part = job->has_part && object->collection == NULL;
    const struct object sent = needs_part ? part_of_update(object, &(struct update){0}, &job->arena) : *object;
    buffer_clear(&job->encoded);
    object_encode(&job->encoded, &sent);
    return buffer_view(&job->encoded);
}

static bool send_object(struct job *job, struct view key, const struct object *object) {
    return restore_add(&job->restore, key, encode(job, object));
}

/* Counters stand at events that the vector covers, with their resets. A string of the same actor would seem to be
 * replaced then: such a key is given up. */
static bool send_counters(struct job *job, struct view key, const struct object *object) {
    struct value *values = ARENA_ARRAY(&job->arena, struct value, object->value_count);
    struct dot *vector = ARENA_ARRAY(&job->arena, struct dot, object->value_count);
    struct reset *resets = ARENA_ARRAY(&job->arena, struct reset, object->context.reset_count);
    struct object counters = {.values = values};
    uint32_t reset_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        const struct reset *reset = context_reset_of(&object->context, value->dot.actor);
        if (!value_is_counter(value)) {
            if (object_counter_of(object, value->dot.actor) != NULL) {
                restore_fail_key(&job->restore, key,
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
        context_normalise(vector, counters.value_count, NULL, 0, object->context.greatest, &job->arena);
    counters.context = context_reset(&bare, resets, reset_count, &job->arena);
    return counters.value_count == 0 || send_object(job, key, &counters);
}

/* Values one by one, each under its own dot alone: together they do not go into one argument. */
static bool send_values(struct job *job, struct view key, const struct object *object) {
    bool is_sent = send_counters(job, key, object);
    for (uint32_t i = 0; is_sent && i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        struct object alone = {.values = value, .value_count = 1};
        struct context none = context_empty();
        if (value_is_counter(value)) {
            continue;
        }
        none.greatest = value->time;
        alone.context = context_add(&none, value->dot, &job->arena);
        alone.context.greatest = value->time;
        is_sent = send_object(job, key, &alone);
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

/* Whoever holds the same elements dumps them in the same order. */
static struct digest digest_of_collection(struct job *job, const struct object *object, enum value_type kind,
                                          struct wall_time now) {
    buffer_clear(&job->encoded);
    redis_payload_write(&job->encoded,
                        &(struct redis_value){.collection = collection_of(object, kind, now, &job->arena)});
    return hash128(buffer_view(&job->encoded));
}

/* Each key is as likely to be in the sample (reservoir sampling). */
static void keep_sample(struct job *job, struct view key, const struct object *object, struct wall_time now) {
    const struct value *latest = object_shown(object, now, &job->arena);
    struct object shown = object_siblings(object, now, &job->arena);
    job->sampled++;
    uint64_t place = job->sampled <= SAMPLE ? job->sampled - 1 : rng_below(&job->rng, job->sampled);
    if (place >= SAMPLE) {
        return;
    }
    struct sampled *sampled = &job->sample[place];
    buffer_clear(&sampled->key);
    buffer_append_view(&sampled->key, key);
    sampled->is_collection = latest != NULL && value_is_element(latest);
    if (sampled->is_collection) {
        sampled->values[0] = digest_of_collection(job, object, value_kind(latest), now);
        return;
    }
    sampled->count = shown.value_count < LIMIT_SIBLINGS ? shown.value_count : LIMIT_SIBLINGS;
    for (uint32_t i = 0; i < sampled->count; i++) {
        sampled->values[i] = shown.values[i].hash;
    }
}

static void tell_progress(struct job *job) {
    int64_t now_ms = clock_now_ms();
    if (job->shows_progress && now_ms - job->told_ms >= PROGRESS_MS) {
        job->told_ms = now_ms;
        fprintf(stderr, "%" PRIu64 " keys read, %" PRIu64 " sent, %" PRIu64 " per second\n", job->keys,
                job->restore.done, job->restore.done * 1000 / (uint64_t)(now_ms - job->began_ms + 1));
    }
}

/* Each step waits for the one before it, and a refused step ends the key. */
static bool send_steps(struct job *job, struct view key, struct restore_collection *collection) {
    const struct object nothing = object_empty();
    uint32_t steps = restore_collection_steps(collection);
    if (steps > 1 && !restore_flush(&job->restore)) {
        return false;
    }
    uint64_t failed = job->restore.failed;
    for (uint32_t i = 0; i < steps && job->restore.failed == failed; i++) {
        struct update step;
        if (!restore_collection_next(collection, &step)) {
            restore_fail_key(&job->restore, key, VIEW("a backup became unreadable during the restore"));
            break;
        }
        arena_reset(&job->arena);
        const struct object object = part_of_update(&nothing, &step, &job->arena);
        if (!send_object(job, key, &object) || (steps > 1 && !restore_flush(&job->restore))) {
            return false;
        }
        tell_progress(job);
    }
    return true;
}

/* The values that restore_collection_next() does not supply. */
static struct object values_beside_elements(const struct backup_key *key, struct arena *arena) {
    if (key->object.is_split || restore_pages_are_needed(key)) {
        return object_without_values(&key->object, value_is_element, arena);
    }
    return key->copy_count > 0 ? object_without_tree_values(&key->object, arena) : key->object;
}

/* Closes the collection. */
static bool send_collection(struct job *job, const struct backup_key *key, struct restore_collection *collection,
                            struct wall_time now) {
    uint64_t count = restore_collection_count(collection);
    job->live += count > 0 && !job->has_part ? 1 : 0;
    job->has_part = job->has_part || count > 0;
    job->values += count;
    bool is_sent = count == 0 || send_steps(job, key->name, collection);
    const struct object rest = values_beside_elements(key, &job->arena);
    bool is_whole_key = !object_has_live(&rest, now) && (key->copy_count == 0 || !restore_pages_are_needed(key));
    struct object whole;
    if (is_sent && count > 0 && is_whole_key && restore_collection_expand(collection, &whole)) {
        keep_sample(job, key->name, &whole, now);
    }
    restore_collection_close(collection);
    return is_sent;
}

/* A page is normally restored with its root. */
static bool send_if_orphan(struct job *job, const struct backup_key *page, struct wall_time now) {
    struct arena arena = {0};
    bool is_sent = true;
    if (restore_pages_is_orphan(job->reader, page, &arena)) {
        struct page_place place;
        const struct backup_key root =
            backup_reader_find(job->reader, page->partition, page_root(page->name, &place), &arena);
        struct restore_collection *collection = restore_collection_open_pages(job->reader, &root, place, now);
        if (restore_collection_count(collection) > 0) {
            if (job->orphans == NULL) {
                job->orphans = restore_report_add(&job->report, FINDING_NOTE, "orphaned-pages",
                                                  "these keys have pages from release 0.2.0 that nothing refers to; "
                                                  "their elements are restored, but not counted");
            }
            finding_add_item(job->orphans, finding_key(root.name));
            is_sent = send_steps(job, root.name, collection);
        }
        restore_collection_close(collection);
    }
    arena_release(&arena);
    return is_sent;
}

static bool send_living(struct job *job, struct view key, const struct object *object, struct wall_time now) {
    struct object alive = living(object, now, &job->arena);
    if (alive.value_count == 0) {
        return true;
    }
    job->values += alive.value_count;
    if (!job->has_part) {
        job->live++;
        keep_sample(job, key, &alive, now);
    }
    struct view bytes = encode(job, &alive);
    return bytes.size <= LIMIT_RESTORED_BYTES ? restore_add(&job->restore, key, bytes) : send_values(job, key, &alive);
}

static bool send_key(struct job *job, const struct backup_key *key) {
    struct wall_time now = {unix_time_ms()};
    arena_reset(&job->arena);
    job->has_part = false;
    if (page_is(key->name)) {
        return send_if_orphan(job, key, now);
    }
    job->keys += key->copy_count > 0 || !object_is_absent(&key->object) ? 1 : 0;
    if (lifetime_is_over(key->object.lifetime)) {
        return true; /* one backup has a copy that another node had evicted */
    }
    if (key->copy_count > 0 && !send_collection(job, key, restore_collection_open(job->reader, key, now), now)) {
        return false;
    }
    if (restore_pages_are_needed(key) &&
        !send_collection(job, key, restore_collection_open_pages(job->reader, key, (struct page_place){0}, now), now)) {
        return false;
    }
    const struct object rest = values_beside_elements(key, &job->arena);
    return send_living(job, key->name, &rest, now);
}

static bool send_all_keys(struct job *job) {
    struct backup_key next;
    while (backup_reader_next(job->reader, &next)) {
        backup_coverage_check_key(job->coverage, &next);
        if (!send_key(job, &next)) {
            return false;
        }
        tell_progress(job);
    }
    return restore_flush(&job->restore);
}

/* ---- verifying ---- */

static bool holds(const struct resp_reply *reply, const struct sampled *sampled) {
    if (sampled->is_collection) {
        return reply->kind == RESP_REPLY_BULK && digest_equal(hash128(reply->text), sampled->values[0]);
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
static bool ask_for(struct job *job, const struct sampled *sampled, const struct resp_reply **ret_reply) {
    struct view key = buffer_view(&sampled->key);
    char number[4];
    int size = snprintf(number, sizeof(number), "%u", database_of_key(key));
    const struct view choice[] = {VIEW("SELECT"), view_of(number, (size_t)size)};
    const struct view request[] = {sampled->is_collection ? VIEW("DUMP") : VIEW("GRAMME.GET"), database_strip(key)};
    return restore_ask(&job->restore, choice, 2, ret_reply) && restore_ask(&job->restore, request, 2, ret_reply);
}

static void verify(struct job *job) {
    job->verified_of = job->sampled < SAMPLE ? job->sampled : SAMPLE;
    json_t *finding = NULL;
    for (uint64_t i = 0; i < job->verified_of; i++) {
        const struct resp_reply *reply;
        if (ask_for(job, &job->sample[i], &reply) && holds(reply, &job->sample[i])) {
            job->verified++;
            continue;
        }
        if (finding == NULL) {
            finding = restore_report_add(&job->report, FINDING_MISSING, "unverified-keys",
                                         "these sampled keys differ from the backups when read back; a client may have "
                                         "written them during the restore");
        }
        finding_add_item(finding, finding_key(buffer_view(&job->sample[i].key)));
    }
}

/* ---- the whole ---- */

/* `is_sent`: the cluster answered for every key. */
static int tell(const struct job *job, bool is_sent, bool json) {
    struct backup_reading read = backup_reader_figures(job->reader);
    double took_s = (double)(clock_now_ms() - job->began_ms) / 1000;
    bool is_stored = is_sent && job->restore.failed == 0 && job->verified == job->verified_of;
    bool is_good = is_stored && restore_report_is_complete(&job->report);
    int code = is_good || (is_stored && job->accepts_missing) ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
    restore_report_print(&job->report, job->command);
    if (is_stored && code != EXIT_CODE_OK) {
        command_complain(job->command, "the restore is incomplete: supply what is missing and run it again, or accept "
                                       "the result with --accept-missing");
    }
    if (json) {
        printf("{\"complete\":%s,\"records\":%" PRIu64 ",\"damaged\":%" PRIu64 ",\"keys\":%" PRIu64
               ",\"restored\":%" PRIu64 ",\"values\":%" PRIu64 ",\"left_out\":%" PRIu64 ",\"failed\":%" PRIu64
               ",\"sent_again\":%" PRIu64 ",\"verified\":%" PRIu64 ",\"verified_of\":%" PRIu64
               ",\"seconds\":%.1f,\"why\":\"%s\"",
               is_good ? "true" : "false", read.records, read.damaged, job->keys, job->live, job->values,
               job->keys - job->live, job->restore.failed, job->restore.again, job->verified, job->verified_of, took_s,
               job->restore.why);
        restore_report_print_json(&job->report);
        printf("}\n");
        return code;
    }
    printf("%" PRIu64 " records read, %" PRIu64 " damaged; %" PRIu64 " keys found: %" PRIu64 " restored with %" PRIu64
           " values, %" PRIu64 " skipped as deleted or expired\n",
           read.records, read.damaged, job->keys, job->live, job->values, job->keys - job->live);
    printf("%" PRIu64 " retried, %" PRIu64 " failed, in %.1f s; %" PRIu64 " of %" PRIu64
           " sampled keys read back correctly\n",
           job->restore.again, job->restore.failed, took_s, job->verified, job->verified_of);
    return code;
}

static int run_job(struct job *job, bool json) {
    char cluster[64];
    char own[NODE_ID_TEXT_SIZE];
    struct cluster_id of_backup = backup_reader_cluster(job->reader);
    struct node_id as_node;
    memcpy(as_node.bytes, of_backup.bytes, sizeof(as_node.bytes));
    node_id_to_text(as_node, own);
    if (!restore_begin(&job->restore, cluster)) {
        command_complain(job->command, "%s", job->restore.client.error);
        return EXIT_CODE_UNREACHABLE;
    }
    if (strcmp(cluster, own) == 0) {
        command_complain(job->command,
                         "cannot restore a backup into the cluster that it came from, because keys deleted since then "
                         "would come back: restore into a new cluster with a different cluster-id");
        return EXIT_CODE_FAILURE;
    }
    job->coverage = backup_coverage_new(job->reader, &job->report);
    restore_settings_compare(&job->restore, job->reader, &job->report);
    bool is_sent = send_all_keys(job);
    backup_coverage_free(job->coverage);
    if (!is_sent) {
        (void)restore_report_add(&job->report, FINDING_MISSING, "interrupted",
                                 "the cluster stopped accepting keys: %s. It is safe to run the restore again",
                                 job->restore.client.error);
    }
    verify(job);
    return tell(job, is_sent, json);
}

static int restore_folders(const struct command *command, const char *const *folders, size_t count,
                           const struct address *address, bool json, bool accepts_missing) {
    char error[ERROR_SIZE];
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL) {
        abort();
    }
    job->command = command;
    job->accepts_missing = accepts_missing;
    restore_report_init(&job->report);
    job->reader = backup_reader_open(folders, count, &job->report, error);
    if (job->reader == NULL) {
        command_complain(command, "%s", error);
        restore_report_release(&job->report);
        free(job);
        return EXIT_CODE_FAILURE;
    }
    job->began_ms = clock_now_ms();
    job->told_ms = job->began_ms;
    job->shows_progress = isatty(STDERR_FILENO) != 0 || !json;
    restore_init(&job->restore, address, &job->report);
    rng_init(&job->rng, (uint64_t)job->began_ms);
    arena_init(&job->arena);
    buffer_init(&job->encoded);
    int code = run_job(job, json);
    for (size_t i = 0; i < SAMPLE; i++) {
        buffer_release(&job->sample[i].key);
    }
    buffer_release(&job->encoded);
    arena_release(&job->arena);
    restore_release(&job->restore);
    backup_reader_close(job->reader);
    restore_report_release(&job->report);
    free(job);
    return code;
}

static int run_restore(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--into", NULL}, LOGIN_OPTIONS, {NULL, NULL}};
    const char *folders[FOLDERS_MOST];
    size_t count;
    login_take_flag(&argc, argv);
    bool json = options_take_flag(&argc, argv, "--json");
    bool accepts_missing = options_take_flag(&argc, argv, "--accept-missing");
    enum options_status parsed = options_parse(command, options, argc, argv, folders, FOLDERS_MOST, &count);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    struct address address;
    if (count == 0) {
        return command_usage_error(command, "FOLDER is missing");
    }
    if (options[0].value == NULL && !login_tells_place(&options[1])) {
        return command_usage_error(command, "--into HOST:PORT is missing");
    }
    int code = login_read(command, options[0].value, &options[1], &address);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    return restore_folders(command, folders, count, &address, json, accepts_missing);
}

const struct command command_restore = {
    .name = "restore",
    .arguments = "FOLDER... --into HOST:PORT [--accept-missing] [--json]",
    .summary = "load backups into a new cluster",
    .help = "Reads the backups of one cluster's nodes, merges the copies of each key, and\n"
            "writes the result, with siblings and TTLs, to the running cluster at HOST:PORT.\n"
            "Each key is written to a write quorum. Deleted and expired values are skipped.\n"
            "The backups are not changed.\n"
            "\n"
            "The target cluster can have any number of nodes. It must have a different\n"
            "cluster-id and should be empty: values that it already has are merged with\n"
            "the restored ones. Contexts from the old cluster are not valid in it. If a\n"
            "restore is interrupted or partly fails, it is safe to run it again.\n"
            "\n"
            "The restore brings back all that it can, lists what is missing, and exits with 1\n"
            "if anything is. It lists nodes without a backup that may hold acknowledged\n"
            "writes, partitions and keys with too few intact copies, damaged folders, and\n"
            "users and keyspaces that the new cluster lacks.\n"
            "\n"
            "  --into HOST:PORT  any node of the target cluster\n"
            "  --accept-missing  exit with 0 even if something is missing; keys that the\n"
            "                    cluster refuses are still an error\n"
            "  --json            print the result and what is missing as JSON\n" LOGIN_HELP "\n"
            "Exit codes: 0 everything was restored and a sample was verified, 1 the restore\n"
            "is incomplete, 2 usage error, 4 the cluster is unreachable.\n",
    .run = run_restore,
};
