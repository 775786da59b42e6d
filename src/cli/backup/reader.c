#include "cli/backup/reader.h"

#include "base/arena.h"
#include "base/heap.h"
#include "cli/remote/reply.h"
#include "migration/elements.h"
#include "migration/page.h"
#include "orset/merge.h"
#include "orset/part.h"
#include "replica/hints/hint_record.h"
#include "replica/collections/tree_nodes.h"
#include "rocksdb/cursor.h"
#include "rocksdb/rocksdb_leaf.h"
#include "rocksdb/small_file.h"
#include "server/storage/backup.h"
#include "server/system/clock.h"
#include "store/metadata.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "store/snapshot_page.h"
#include "version/counter.h"

#include <stdio.h>
#include <sys/resource.h>

enum { PATH_SIZE = 2048, RUN_RECORDS = 512, RUN_BYTES = 4 * 1024 * 1024 };

/* The records of one family of one backup, in order, some at a time. */
struct stream {
    struct rocksdb_leaf *leaf;
    struct leaf_port *port;
    enum leaf_family family;
    struct leaf_run run;
    size_t position;
    struct buffer from; /* where the next run begins */
    struct leaf_entry entry;
    bool has_entry;
    bool is_last_run;
    uint64_t holes; /* places that could not be read */
};

struct backup {
    struct backup_folder folder;
    struct rocksdb_leaf *leaf; /* NULL if the port is borrowed */
    struct leaf_port *port;
    struct stream streams[2];
};

struct backup_reader {
    struct cluster_id cluster;
    struct backup *backups;
    size_t count;
    struct arena arena; /* of the key at hand */
    struct buffer key;
    struct buffer place; /* of the latest lookup */
    struct backup_reading figures;
    struct restore_report *report;
    struct floors flushes; /* the latest that any backup knows */
};

/* ---- manifests ---- */

static bool read_manifest(struct backup_folder *folder, char ret_error[BACKUP_ERROR_SIZE]) {
    int error = small_file_read(folder->path, BACKUP_MANIFEST, &folder->manifest);
    if (error != 0) {
        snprintf(ret_error, BACKUP_ERROR_SIZE, "%.500s is not a backup: cannot read its " BACKUP_MANIFEST ": %s",
                 folder->path, strerrordesc_np(error));
        return false;
    }
    bool is_known = false;
    for (int format = DATA_FORMAT_FIRST; format <= DATA_FORMAT_LATEST && !is_known; format++) {
        char line[32];
        snprintf(line, sizeof(line), BACKUP_FORMAT_PREFIX "%d\n", format);
        is_known = view_starts_with(buffer_view(&folder->manifest), view_of_string(line));
    }
    if (!is_known) {
        snprintf(ret_error, BACKUP_ERROR_SIZE,
                 "%.500s has a backup format that this release cannot read, or its manifest is damaged", folder->path);
        return false;
    }
    return true;
}

static bool manifest_id(struct view manifest, const char *name, struct node_id *ret_id) {
    struct view value = manifest_value(manifest, name);
    char word[NODE_ID_TEXT_SIZE];
    snprintf(word, sizeof(word), "%.*s", (int)value.size, (const char *)value.data);
    return node_id_from_text(word, ret_id);
}

static bool take_cluster(struct backup_reader *reader, struct cluster_id cluster, const char *folder, bool is_first,
                         char ret_error[BACKUP_ERROR_SIZE]) {
    if (!is_first && memcmp(&cluster, &reader->cluster, sizeof(cluster)) != 0) {
        snprintf(ret_error, BACKUP_ERROR_SIZE, "%.500s comes from a different cluster than the folders before it",
                 folder);
        return false;
    }
    reader->cluster = cluster;
    return true;
}

static bool check_manifest(struct backup_reader *reader, struct backup_folder *backup, bool is_first,
                           char ret_error[BACKUP_ERROR_SIZE]) {
    const char *folder = backup->path;
    struct cluster_id cluster;
    struct node_id id;
    if (!read_manifest(backup, ret_error)) {
        return false;
    }
    struct view text = buffer_view(&backup->manifest);
    if (!manifest_id(text, "cluster-id", &id)) {
        snprintf(ret_error, BACKUP_ERROR_SIZE, "%.500s: its manifest has no valid cluster-id", folder);
        return false;
    }
    memcpy(cluster.bytes, id.bytes, sizeof(id.bytes));
    (void)manifest_id(text, "node-id", &backup->node); /* without it, the folder counts for no member */
    backup->members = manifest_number(text, "members");
    return take_cluster(reader, cluster, folder, is_first, ret_error);
}

/* ---- streams ---- */

static void stream_open(struct stream *stream, const struct backup *backup, enum leaf_family family) {
    *stream = (struct stream){.leaf = backup->leaf, .port = backup->port, .family = family};
    leaf_run_init(&stream->run, family, RUN_RECORDS, RUN_BYTES);
}

static void stream_close(struct stream *stream) {
    leaf_run_release(&stream->run);
    buffer_release(&stream->from);
}

/* The next run. Where the store is damaged it ends, and the one after it begins behind the damage. */
static void stream_read(struct stream *stream) {
    leaf_run_release(&stream->run);
    leaf_run_init(&stream->run, stream->family, RUN_RECORDS, RUN_BYTES);
    stream->position = 0;
    uint8_t first_node[PLACE_BYTES];
    object_place_write(first_node, storage_nodes_of((struct partition){0}), 0);
    struct view end = view_of(first_node, sizeof(first_node));
    enum leaf_status status = stream->port->operations->scan(stream->port, stream->family, buffer_view(&stream->from),
                                                             end, leaf_run_visit, &stream->run);
    stream->is_last_run = status == LEAF_DONE && !stream->run.is_full;
    struct leaf_entry last = {0};
    for (size_t position = 0; leaf_batch_next(&stream->run.entries, &position, &last);) {
    }
    if (last.key.size > 0) {
        buffer_clear(&stream->from);
        buffer_append_view(&stream->from, last.key);
        buffer_append_byte(&stream->from, 0);
    }
    if (status != LEAF_DONE) {
        struct buffer next = {0};
        stream->holes++;
        stream->is_last_run =
            !rocksdb_leaf_pass_damage(stream->leaf, stream->family, buffer_view(&stream->from), &next) ||
            view_compare(buffer_view(&next), end) >= 0;
        buffer_swap(&stream->from, &next);
        buffer_release(&next);
    }
}

static void stream_advance(struct stream *stream) {
    while (!(stream->has_entry = leaf_batch_next(&stream->run.entries, &stream->position, &stream->entry)) &&
           !stream->is_last_run) {
        stream_read(stream);
    }
}

/* ---- opening ---- */

static void report_folder(struct backup_reader *reader, const struct backup *backup, const char *problem) {
    (void)restore_report_add(reader->report, FINDING_MISSING, "damaged-folder", "%.500s is damaged: %s",
                             backup->folder.path, problem);
}

static void read_attachments(struct backup_reader *reader, struct backup *backup) {
    static const char *const names[] = {BACKUP_SETTINGS, BACKUP_USERS};
    struct backup_folder *folder = &backup->folder;
    struct buffer contents = {0};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char problem[64];
        if (attachment_read(folder->path, buffer_view(&folder->manifest), names[i], &contents) == ATTACHMENT_DAMAGED) {
            snprintf(problem, sizeof(problem), "its %s is missing or has changed", names[i]);
            report_folder(reader, backup, problem);
        } else if (strcmp(names[i], BACKUP_USERS) == 0) {
            buffer_swap(&contents, &folder->users);
        }
    }
    buffer_release(&contents);
}

void backup_allow_many_files(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static bool backup_open(struct backup_reader *reader, struct backup *backup, char ret_error[BACKUP_ERROR_SIZE]) {
    const char *folder = backup->folder.path;
    char path[PATH_SIZE];
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.is_read_only = true;
    snprintf(path, sizeof(path), "%s/db", folder);
    backup->leaf = rocksdb_leaf_open(path, &options, text);
    if (backup->leaf == NULL) {
        snprintf(ret_error, BACKUP_ERROR_SIZE, "%.400s cannot be read: %.500s", folder, text);
        return false;
    }
    backup->port = rocksdb_leaf_open_port(backup->leaf, NULL, NULL);
    backup->folder.is_readable = true;
    if (!rocksdb_leaf_manifest_is_whole(backup->leaf)) {
        report_folder(reader, backup, "its MANIFEST is truncated, so its newest tables may be skipped");
    }
    if (!store_read_metadata(backup->port, &backup->folder.metadata)) {
        report_folder(reader, backup, "its members, users and keyspaces cannot be read");
    }
    read_attachments(reader, backup);
    (void)floors_raise(&reader->flushes, &backup->folder.metadata.flush_floor);
    stream_open(&backup->streams[0], backup, LEAF_OBJECTS);
    stream_open(&backup->streams[1], backup, LEAF_HINTS);
    stream_advance(&backup->streams[0]);
    stream_advance(&backup->streams[1]);
    return true;
}

static void backup_close(struct backup *backup) {
    buffer_release(&backup->folder.manifest);
    buffer_release(&backup->folder.users);
    store_birth_release(&backup->folder.metadata);
    if (backup->leaf != NULL) {
        stream_close(&backup->streams[0]);
        stream_close(&backup->streams[1]);
        rocksdb_leaf_close_port(backup->port);
        (void)rocksdb_leaf_close(backup->leaf);
    }
}

static struct backup_reader *new_reader(size_t count, struct restore_report *report) {
    struct backup_reader *reader = heap_take_zeroed(sizeof(*reader));
    reader->backups = heap_take_zeroed(count * sizeof(*reader->backups));
    reader->report = report;
    return reader;
}

struct backup_reader *backup_reader_open(const char *const *folders, size_t count, struct restore_report *report,
                                         char ret_error[BACKUP_ERROR_SIZE]) {
    struct backup_reader *reader = new_reader(count, report);
    backup_allow_many_files();
    size_t readable = 0;
    bool is_good = true;
    for (size_t i = 0; is_good && i < count; i++) {
        reader->backups[i].folder.path = folders[i];
        is_good = check_manifest(reader, &reader->backups[i].folder, i == 0, ret_error);
        reader->count = i + 1;
        if (is_good && backup_open(reader, &reader->backups[i], ret_error)) {
            readable++;
        } else if (is_good) {
            (void)restore_report_add(report, FINDING_MISSING, "unreadable-folder", "%s", ret_error);
        }
    }
    if (!is_good || readable == 0) {
        backup_reader_close(reader);
        return NULL;
    }
    return reader;
}

struct backup_reader *backup_reader_of_stores(const struct open_store *stores, size_t count,
                                              struct restore_report *report, char ret_error[BACKUP_ERROR_SIZE]) {
    struct backup_reader *reader = new_reader(count, report);
    for (size_t i = 0; i < count; i++) {
        struct backup *backup = &reader->backups[reader->count++];
        const struct store_birth *metadata = &backup->folder.metadata;
        *backup = (struct backup){.folder = {.path = stores[i].path, .is_readable = true}, .port = stores[i].port};
        if (!store_read_metadata(backup->port, &backup->folder.metadata)) {
            snprintf(ret_error, BACKUP_ERROR_SIZE, "%.500s has no readable metadata", stores[i].path);
        } else if (take_cluster(reader, metadata->cluster, stores[i].path, i == 0, ret_error)) {
            backup->folder.node = metadata->node;
            (void)floors_raise(&reader->flushes, &metadata->flush_floor);
            continue;
        }
        backup_reader_close(reader);
        return NULL;
    }
    return reader;
}

void backup_reader_close(struct backup_reader *reader) {
    for (size_t i = 0; i < reader->count; i++) {
        backup_close(&reader->backups[i]);
    }
    arena_release(&reader->arena);
    buffer_release(&reader->key);
    buffer_release(&reader->place);
    heap_give(reader->backups);
    heap_give(reader);
}

/* ---- reading ---- */

static struct stream *stream_of(struct backup_reader *reader, size_t index) {
    return &reader->backups[index / 2].streams[index % 2];
}

static enum leaf_family family_of(size_t index) {
    return index % 2 == 0 ? LEAF_OBJECTS : LEAF_HINTS;
}

/* The least key that a stream is at. */
static bool find_least(struct backup_reader *reader, struct view *ret_least) {
    bool is_any = false;
    for (size_t i = 0; i < reader->count * 2; i++) {
        const struct stream *stream = stream_of(reader, i);
        if (stream->has_entry && (!is_any || view_compare(stream->entry.key, *ret_least) < 0)) {
            *ret_least = stream->entry.key;
            is_any = true;
        }
    }
    return is_any;
}

/* `copies` has the key's intact copies, and room for one more. */
static void merge_copy(struct backup_key *key, struct backup_copy *copies, struct backup_copy copy,
                       struct arena *arena) {
    copies[key->intact_copies++] = copy;
    key->copies = copies;
    key->copy_count = key->copy_count > 0 || copy.object.collection != NULL ? key->intact_copies : 0;
    copy.object.collection = NULL;
    key->object = object_merge(&key->object, &copy.object, CONFLICT_SIBLINGS, arena);
}

/* Merges one folder's record into the key, unless it is damaged. `copies` has room for a record and a hint of each. */
static void add_copy(struct backup_key *key, struct backup_copy *copies, size_t index, struct view sealed,
                     uint64_t hash, struct arena *arena) {
    struct view bytes;
    struct record record;
    struct hint_owners owners;
    struct object object;
    bool is_intact = seal_open(sealed, hash, &bytes) &&
                     (family_of(index) == LEAF_HINTS ? hint_record_decode(bytes, &owners, &record)
                                                     : record_decode(bytes, &record)) &&
                     object_decode(arena_copy(arena, record.object_bytes), arena, &object) && object_is_whole(&object);
    if (!is_intact) {
        key->damaged_copies++;
        return;
    }
    merge_copy(key, copies, (struct backup_copy){index / 2, object}, arena);
}

static void report_holes(struct backup_reader *reader) {
    for (size_t i = 0; i < reader->count; i++) {
        const struct backup *backup = &reader->backups[i];
        unsigned long long holes = backup->streams[0].holes + backup->streams[1].holes;
        char problem[BACKUP_ERROR_SIZE];
        if (holes > 0) {
            snprintf(problem, sizeof(problem),
                     "%llu key ranges cannot be read, so their keys can only come from the other backups", holes);
            report_folder(reader, backup, problem);
        }
    }
}

/* FLUSHALL and FLUSHDB only record a timestamp. A backup made soon afterwards still holds the older records. */
static void drop_flushed_values(const struct backup_reader *reader, struct backup_key *key, struct arena *arena) {
    struct hybrid_time flush = floors_of_key(&reader->flushes, page_owner(key->name));
    bool has_flushed_value = false;
    key->flushed_until = flush;
    for (uint32_t i = 0; i < key->object.value_count; i++) {
        has_flushed_value = has_flushed_value || key->object.values[i].time.value <= flush.value;
    }
    if (flush.value != 0 && key->object.context.greatest.value <= flush.value) {
        key->object = object_empty();
    } else if (flush.value != 0 && has_flushed_value) {
        key->object = object_above(&key->object, flush, arena);
    }
}

static struct backup_copy *with_room_for_one_more(const struct backup_copy *copies, uint32_t count,
                                                  struct arena *arena) {
    struct backup_copy *larger = ARENA_ARRAY(arena, struct backup_copy, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        larger[i] = copies[i];
    }
    return larger;
}

void backup_reader_add_copy(const struct backup_reader *reader, struct backup_key *key, const struct object *object,
                            struct arena *arena) {
    merge_copy(key, with_room_for_one_more(key->copies, key->intact_copies, arena),
               (struct backup_copy){.object = *object}, arena);
    drop_flushed_values(reader, key, arena);
}

/* If a copy has a part, the merged values lack the elements that have moved into it. The new copy must then have only
 * the counters, or its context would remove those elements. */
void backup_key_convert_counters(struct backup_key *key, struct wall_time now, struct arena *arena) {
    ENSURE(!key->object.is_split && !page_is(key->name));
    if (!object_has_element_counters(&key->object)) {
        return;
    }
    const struct object values = key->copy_count == 0 ? key->object : object_empty();
    const struct update counters = old_counters_as_update(&key->object, now, arena);
    struct part_env env = {.limits = FOREST_DEFAULT_LIMITS, .floor = key->flushed_until, .step_bytes = SIZE_MAX / 2};
    struct orset *set = part_open(&values, &env, arena);
    orset_merge_without_pauses(set, &counters);
    struct backup_copy *copies = with_room_for_one_more(key->copies, key->copy_count, arena);
    copies[key->copy_count++] = (struct backup_copy){.object = part_commit(&values, set)};
    key->copies = copies;
    key->object = object_without_values(&key->object, value_is_element_counter, arena);
}

bool backup_reader_next(struct backup_reader *reader, struct backup_key *ret_key) {
    struct view least = {0};
    uint64_t hash;
    arena_reset(&reader->arena);
    if (!find_least(reader, &least)) {
        report_holes(reader);
        return false;
    }
    *ret_key = (struct backup_key){.object = object_empty()};
    buffer_set(&reader->key, least);
    bool is_place = object_place_read(buffer_view(&reader->key), &ret_key->partition, &hash, &ret_key->name);
    ENSURE(is_place); /* a run has no others */
    struct backup_copy *copies = ARENA_ARRAY(&reader->arena, struct backup_copy, reader->count * 2);
    for (size_t i = 0; i < reader->count * 2; i++) {
        struct stream *stream = stream_of(reader, i);
        if (stream->has_entry && view_equal(stream->entry.key, buffer_view(&reader->key))) {
            add_copy(ret_key, copies, i, stream->entry.value, hash, &reader->arena);
            stream_advance(stream);
        }
    }
    reader->figures.records += ret_key->intact_copies + ret_key->damaged_copies;
    reader->figures.damaged += ret_key->damaged_copies;
    drop_flushed_values(reader, ret_key, &reader->arena);
    if (object_has_element_counters(&ret_key->object) && !ret_key->object.is_split && !page_is(ret_key->name)) {
        backup_key_convert_counters(ret_key, (struct wall_time){unix_time_ms()}, &reader->arena);
    }
    return true;
}

struct view backup_reader_place(struct backup_reader *reader, struct partition partition, struct view name,
                                uint64_t *ret_hash) {
    uint8_t start[PLACE_BYTES];
    *ret_hash = hash64(name, store_hash_seed(reader->cluster));
    object_place_write(start, partition, *ret_hash);
    buffer_set(&reader->place, view_of(start, sizeof(start)));
    buffer_append_view(&reader->place, name);
    return buffer_view(&reader->place);
}

/* The record is valid until the next use of the folder. */
static bool get(struct backup_reader *reader, size_t folder, enum leaf_family family, struct view place,
                struct view *ret_sealed) {
    const enum leaf_status status = leaf_get_and_wait(reader->backups[folder].port, family, place, ret_sealed);
    reader->figures.failed_reads += status == LEAF_FAILED ? 1 : 0;
    return status == LEAF_DONE;
}

bool backup_reader_has_object(struct backup_reader *reader, size_t folder, struct partition partition,
                              struct view name) {
    uint64_t hash;
    struct view sealed;
    return get(reader, folder, LEAF_OBJECTS, backup_reader_place(reader, partition, name, &hash), &sealed);
}

struct backup_key backup_reader_find(struct backup_reader *reader, struct partition partition, struct view name,
                                     struct arena *arena) {
    struct backup_key key = {.name = name, .partition = partition};
    struct backup_copy *copies = ARENA_ARRAY(arena, struct backup_copy, reader->count * 2);
    uint64_t hash;
    struct view place = backup_reader_place(reader, partition, name, &hash);
    for (size_t i = 0; i < reader->count * 2; i++) {
        const struct backup *backup = &reader->backups[i / 2];
        struct view sealed;
        if (backup->folder.is_readable && get(reader, i / 2, family_of(i), place, &sealed)) {
            add_copy(&key, copies, i, sealed, hash, arena);
        }
    }
    drop_flushed_values(reader, &key, arena);
    return key;
}

bool backup_reader_node(struct backup_reader *reader, struct backup_node node, struct arena *arena,
                        struct view *ret_node) {
    uint8_t room[TREE_NODE_KEY_BYTES_MAX];
    struct view name = tree_nodes_record_key(node.generation, (struct tree_node_id){node.id}, room);
    uint64_t hash;
    struct view place = backup_reader_place(reader, storage_nodes_of(node.partition), name, &hash);
    struct view sealed;
    if (!get(reader, node.folder, LEAF_OBJECTS, place, &sealed) || !seal_open(sealed, hash, ret_node)) {
        return false;
    }
    *ret_node = arena_copy(arena, *ret_node);
    return true;
}

void backup_reader_report_collection(struct backup_reader *reader, size_t folder, struct view key) {
    struct backup *backup = &reader->backups[folder];
    restore_report_item(reader->report, FINDING_MISSING, "damaged-collections", finding_key(key),
                        "%.500s has damaged or missing tree nodes of these keys, so some of their elements can "
                        "only come from the other backups",
                        backup->folder.path);
    reader->figures.damaged++;
}

size_t backup_reader_count(const struct backup_reader *reader) {
    return reader->count;
}

const struct backup_folder *backup_reader_folder(const struct backup_reader *reader, size_t index) {
    return &reader->backups[index].folder;
}

const struct keyspace_table *backup_reader_keyspaces(const struct backup_reader *reader) {
    const struct keyspace_table *newest = NULL;
    for (size_t i = 0; i < reader->count; i++) {
        const struct keyspace_table *table = &reader->backups[i].folder.metadata.keyspaces;
        if (table->count > 0 && (newest == NULL || table->version > newest->version)) {
            newest = table;
        }
    }
    return newest;
}

static bool add_to_digest(void *digest, struct view key, struct view value) {
    *(uint64_t *)digest += snapshot_record_digest(key, value);
    return true;
}

void backup_reader_check_digests(struct backup_reader *reader) {
    for (size_t i = 0; i < reader->count; i++) {
        const struct backup *backup = &reader->backups[i];
        struct view expected = manifest_value(buffer_view(&backup->folder.manifest), "records-digest");
        bool is_read = backup->folder.is_readable;
        uint64_t digest = 0;
        for (unsigned family = 0; is_read && family < LEAF_FAMILY_COUNT; family++) {
            is_read = backup->port->operations->scan(backup->port, (enum leaf_family)family, VIEW(""), AFTER_ALL_KEYS,
                                                     add_to_digest, &digest) == LEAF_DONE;
        }
        if (backup->folder.is_readable && (!is_read || (expected.size > 0 && digest != text_number(expected)))) {
            report_folder(reader, backup, "its records are not those that were backed up");
        }
    }
}

struct backup_reading backup_reader_figures(const struct backup_reader *reader) {
    return reader->figures;
}
