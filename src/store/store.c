#include "store/store.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "store/bulk.h"
#include "store/group_commit.h"
#include "store/metadata.h"
#include "store/object_buffer.h"
#include "store/patch.h"
#include "store/scan.h"
#include "store/seal.h"
#include "store/summary_log.h"
#include "version/object_codec.h"

/* The memtable has a larger record for a while anyway, and a second copy would evict many small ones. */
enum { WRITE_THROUGH_BYTES_MAX = 64 * 1024 };
enum { KEPT_LOG_BYTES_MAX = 1024 * 1024 };

struct store {
    struct leaf_port *port;
    struct store_options options;
    struct object_buffer objects;
    struct record_cache cache; /* an empty record there means that the key is absent */
    struct group_commit group;
    struct scans scans;
    struct bulks bulks;
    struct buffer summary_entries; /* of this turn */
    uint64_t summary_checksum;
    struct buffer leaf_key; /* scratch */
    uint32_t atomic_depth;  /* of begin_atomic() */
    bool was_behind;        /* at the outermost begin_atomic() */
    bool may_delay;         /* see store_allow_delay() */
    size_t turn_read_bytes;
    uint64_t hits;
    uint64_t misses;
    uint64_t corrupt_records;
    uint64_t refusals;
};

struct store *store_new(struct leaf_port *port, struct store_options options) {
    struct store *store = heap_take_zeroed(sizeof(*store));
    store->port = port;
    store->options = options;
    object_buffer_init(&store->objects);
    record_cache_init(&store->cache, port->synchronous ? 0 : options.buffer_bytes);
    group_commit_init(&store->group, port, options.pacing_bytes);
    scans_init(&store->scans, port, &store->objects, &store->cache);
    bulks_init(&store->bulks, &store->group, &store->scans);
    return store;
}

void store_free(struct store *store) {
    if (store == NULL) {
        return;
    }
    object_buffer_release(&store->objects);
    record_cache_release(&store->cache);
    group_commit_release(&store->group);
    bulks_release(&store->bulks);
    scans_release(&store->scans);
    buffer_release(&store->leaf_key);
    buffer_release(&store->summary_entries);
    heap_give(store);
}

static enum leaf_family leaf_family_of(enum storage_family family) {
    return family == STORAGE_HINTS ? LEAF_HINTS : LEAF_OBJECTS;
}

static struct view leaf_key_of(struct store *store, struct partition partition, struct view key, uint64_t hash) {
    buffer_clear(&store->leaf_key);
    object_place_write(buffer_reserve(&store->leaf_key, PLACE_BYTES), partition, hash);
    buffer_commit(&store->leaf_key, PLACE_BYTES);
    buffer_append_view(&store->leaf_key, key);
    return buffer_view(&store->leaf_key);
}

static struct record_name name_of(const struct store *store, enum storage_family family, struct partition partition,
                                  struct view key) {
    return (struct record_name){leaf_family_of(family), partition, key, hash64(key, store->options.hash_seed)};
}

/* What the leaf answered about an entry in READING. Bytes that aren't what was sealed are never an absence: the key was
 * there. */
static void resolve(struct store *store, struct object_entry *entry, enum leaf_status status, struct view value) {
    struct view record;
    if (status == LEAF_ABSENT) {
        object_buffer_hold(&store->objects, entry, OBJECT_ABSENT);
    } else if (status == LEAF_DONE && seal_open(value, entry->node.hash, &record)) {
        object_buffer_fill(&store->objects, entry, record);
    } else {
        bool is_damaged = status == LEAF_DONE || status == LEAF_DAMAGED;
        store->corrupt_records += is_damaged ? 1 : 0;
        object_buffer_hold(&store->objects, entry, is_damaged ? OBJECT_DAMAGED : OBJECT_ERROR);
    }
}

static enum storage_status answer(struct object_entry *entry, struct view *ret_record) {
    switch ((enum object_state)entry->state) {
    case OBJECT_FOUND:
        *ret_record = blob_view(&entry->record);
        return STORAGE_FOUND;
    case OBJECT_ABSENT:
        return STORAGE_ABSENT;
    case OBJECT_DAMAGED:
        return STORAGE_DAMAGED;
    case OBJECT_ERROR:
        return STORAGE_ERROR;
    case OBJECT_READING:
        return STORAGE_PENDING;
    }
    ENSURE(false);
    return STORAGE_ERROR;
}

static void count_read(struct store *store, struct view value) {
    store->turn_read_bytes += value.size;
    store->port->defers_reads =
        store->options.turn_read_bytes != 0 && store->turn_read_bytes >= store->options.turn_read_bytes;
}

/* The token of a get is the family, which its completion does not tell otherwise. What the leaf keeps in memory is
 * shown as it lies there. */
static enum storage_status read_missing(struct store *store, const struct record_name *name, struct view *ret_record) {
    store->misses++;
    struct view value = {NULL, 0};
    struct view leaf_key = leaf_key_of(store, name->partition, name->key, name->hash);
    if (!list_empty(&store->bulks.all) && bulks_defer_read(&store->bulks, name, leaf_key)) {
        object_buffer_add(&store->objects, name)->reading = true;
        return STORAGE_PENDING;
    }
    enum leaf_status status = store->port->operations->get(store->port, name->family, leaf_key, name->family, &value);
    if (store->port->is_near && (status == LEAF_ABSENT || seal_take_off(value, ret_record))) {
        return status == LEAF_ABSENT ? STORAGE_ABSENT : STORAGE_FOUND;
    }
    count_read(store, value);
    if (status == LEAF_DONE && seal_open(value, name->hash, ret_record) && ret_record->size > 0) {
        *ret_record = record_cache_put(&store->cache, name, *ret_record);
        return STORAGE_FOUND;
    }
    if (status == LEAF_ABSENT) { /* a leader reads a new key again when its write is committed */
        (void)record_cache_put(&store->cache, name, (struct view){0});
        return STORAGE_ABSENT;
    }
    struct object_entry *entry = object_buffer_add(&store->objects, name);
    if (status == LEAF_PENDING) {
        entry->reading = true;
    } else {
        resolve(store, entry, status, value);
    }
    return answer(entry, ret_record);
}

static enum storage_status read_record(void *self, enum storage_family of, struct partition partition, struct view key,
                                       struct view *ret_record) {
    struct store *store = self;
    const struct record_name name = name_of(store, of, partition, key);
    struct object_entry *entry = object_buffer_find(&store->objects, &name);
    if (entry == NULL && !record_cache_get(&store->cache, &name, ret_record)) {
        return read_missing(store, &name, ret_record);
    }
    store->hits++;
    if (entry == NULL) {
        return ret_record->size > 0 ? STORAGE_FOUND : STORAGE_ABSENT;
    }
    return answer(entry, ret_record);
}

static bool pin(void *self, enum storage_family family, struct partition partition, struct view key) {
    struct store *store = self;
    struct view record;
    const enum storage_status status = read_record(self, family, partition, key, &record);
    if (status != STORAGE_FOUND && status != STORAGE_ABSENT) {
        return false;
    }
    const struct record_name name = name_of(store, family, partition, key);
    struct object_entry *entry = object_buffer_find(&store->objects, &name);
    if (entry == NULL) {
        entry = object_buffer_add(&store->objects, &name);
        if (status == STORAGE_FOUND) {
            object_buffer_fill(&store->objects, entry, record);
        } else {
            object_buffer_hold(&store->objects, entry, OBJECT_ABSENT);
        }
    }
    entry->pins++;
    return true;
}

static void unpin(void *self, enum storage_family family, struct partition partition, struct view key) {
    struct store *store = self;
    const struct record_name name = name_of(store, family, partition, key);
    struct object_entry *entry = object_buffer_find(&store->objects, &name);
    ENSURE(entry != NULL);
    object_buffer_unpin(&store->objects, entry);
}

static void expect(void *self, enum storage_family family, struct partition partition, struct view key) {
    struct store *store = self;
    uint64_t hash = hash64(key, store->options.hash_seed);
    if (!store->port->synchronous) {
        record_cache_expect(&store->cache, partition, hash);
    }
    store->port->operations->expect(store->port, leaf_family_of(family), partition, hash);
}

static bool is_behind(const struct store *store) {
    return store->atomic_depth > 0 ? store->was_behind : group_commit_backlog(&store->group) > STORE_BACKLOG_BYTES_MOST;
}

struct disk_space store_space_after_backlog(const struct store *store, struct disk_space space, uint32_t shards) {
    return disk_space_after(space, (uint64_t)group_commit_backlog(&store->group) * shards);
}

size_t store_unwritten_bytes(const struct store *store) {
    return store->group.failed ? 0 : store->objects.dirty_bytes + group_commit_unwritten_bytes(&store->group);
}

static void begin_atomic(void *self) {
    struct store *store = self;
    store->was_behind = is_behind(store);
    store->atomic_depth++;
}

static void end_atomic(void *self) {
    struct store *store = self;
    store->atomic_depth--;
}

/* The entry that is about to change, or NULL when the store takes no changes. */
static struct object_entry *entry_to_change(struct store *store, const struct record_name *name) {
    if (store->group.failed) {
        return NULL;
    }
    if (is_behind(store) && !storage_holds_nodes(name->partition)) {
        store->refusals++;
        return NULL;
    }
    scans_disturb(&store->scans, name);
    struct object_entry *entry = object_buffer_find(&store->objects, name);
    return entry != NULL ? entry : object_buffer_add(&store->objects, name);
}

/* Other records are mostly replaced as a whole, so comparing their versions would be wasted. */
static bool changes_in_place(struct partition partition, struct view bytes) {
    struct record record;
    return storage_holds_nodes(partition) || (storage_holds_keys(partition) && record_decode(bytes, &record) &&
                                              object_bytes_have_collection(record.object_bytes));
}

/* A record that is written again unchanged replaces a copy that the disk may have lost, so it is logged in full. */
static void offer_patch(struct store *store, const struct record_name *name, const struct object_entry *entry,
                        struct view record) {
    struct view base = blob_view(&entry->record);
    if (name->family == LEAF_OBJECTS && changes_in_place(name->partition, record) &&
        (entry->state == OBJECT_FOUND || record_cache_peek(&store->cache, name, &base)) && base.data != record.data) {
        leaf_batch_offer_patch(&store->group.batch, base, record, name->hash);
    }
}

static enum storage_status write_record(void *self, enum storage_family of, struct partition partition, struct view key,
                                        struct view record, enum durability durability, uint64_t token) {
    struct store *store = self;
    const struct record_name name = name_of(store, of, partition, key);
    struct object_entry *entry = entry_to_change(store, &name);
    if (entry == NULL) {
        return STORAGE_ERROR;
    }
    if (record.size >= PATCH_RECORD_BYTES_MIN && store->port->takes_patches) {
        offer_patch(store, &name, entry, record);
    }
    uint8_t *to = group_commit_put(&store->group, leaf_family_of(of), object_entry_leaf_key(entry),
                                   SEAL_BYTES + record.size, durability);
    seal_write(to, record, entry->node.hash);
    /* Only a start reads vote records and log records. */
    if (record.size > KEPT_LOG_BYTES_MAX && storage_holds_votes(partition)) {
        object_buffer_write_unkept(&store->objects, entry, store->group.number);
    } else {
        object_buffer_write(&store->objects, entry, record, store->group.number);
    }
    if (record.size > 0 && record.size <= WRITE_THROUGH_BYTES_MAX && !storage_holds_votes(partition)) {
        (void)record_cache_put(&store->cache, &name, blob_view(&entry->record));
    } else {
        record_cache_remove(&store->cache, &name);
    }
    return group_commit_ask(&store->group, durability, token);
}

static enum storage_status remove_record(void *self, enum storage_family of, struct partition partition,
                                         struct view key, enum durability durability, uint64_t token) {
    struct store *store = self;
    const struct record_name name = name_of(store, of, partition, key);
    struct object_entry *entry = entry_to_change(store, &name);
    if (entry == NULL) {
        return STORAGE_ERROR;
    }
    bulks_note_removal(&store->bulks, &name, object_entry_leaf_key(entry));
    group_commit_delete(&store->group, leaf_family_of(of), object_entry_leaf_key(entry), durability);
    record_cache_remove(&store->cache, &name);
    object_buffer_remove(&store->objects, entry, store->group.number);
    return group_commit_ask(&store->group, durability, token);
}

static void each_cached(struct store *store, enum storage_family of, struct partition partition,
                        void (*visit)(void *self, enum storage_family of, struct partition partition,
                                      struct view key)) {
    struct buffer names = {0};
    struct record_name name;
    record_cache_list(&store->cache, leaf_family_of(of), partition, &names);
    for (size_t at = 0; at < buffer_size(&names); at += sizeof(name)) {
        memcpy(&name, names.data + at, sizeof(name));
        visit(store, of, partition, name.key);
    }
    buffer_release(&names);
}

static void write_cached(void *self, enum storage_family of, struct partition partition, struct view key) {
    struct view record;
    if (read_record(self, of, partition, key, &record) == STORAGE_FOUND) {
        (void)write_record(self, of, partition, key, record, DURABILITY_SYNC, 0);
    }
}

static void write_again(void *self, enum storage_family of, struct partition partition) {
    each_cached(self, of, partition, write_cached);
}

static void evict(void *self, enum storage_family of, struct partition partition, struct view key) {
    struct store *store = self;
    const struct record_name name = name_of(store, of, partition, key);
    struct object_entry *entry = object_buffer_find(&store->objects, &name);
    if (entry == NULL || !entry->dirty) {
        record_cache_remove(&store->cache, &name);
    }
    if (entry != NULL) {
        object_buffer_evict(&store->objects, entry);
    }
}

static void forget(void *self, enum storage_family of, struct partition partition) {
    each_cached(self, of, partition, evict);
}

static bool stage(void *self, struct partition partition, struct view key, struct view record) {
    struct store *store = self;
    const struct record_name name = name_of(store, STORAGE_OBJECTS, partition, key);
    bulk_stage(&store->bulks, &name, leaf_key_of(store, partition, key, name.hash), record);
    return true;
}

/* A cached record or absence would let a read pass the lock. */
static bool ingest(void *self, struct partition partition, uint64_t token) {
    struct store *store = self;
    const bool has_begun = bulk_ingest(&store->bulks, partition, token);
    if (has_begun) {
        forget(store, STORAGE_OBJECTS, partition);
    }
    return has_begun;
}

static enum storage_status drop(void *self, struct partition partition, bool with_nodes, uint64_t token) {
    struct store *store = self;
    forget(store, STORAGE_OBJECTS, partition);
    return bulk_drop(&store->bulks, partition, with_nodes, token) ? STORAGE_PENDING : STORAGE_ERROR;
}

static bool unstage(void *self, struct partition partition, struct storage_scanned *ret_record) {
    struct store *store = self;
    return bulk_unstage(&store->bulks, partition, ret_record);
}

static enum storage_status scan(void *self, const struct scan_range *range, struct view pattern, uint64_t token) {
    struct store *store = self;
    if (store->group.failed) {
        return STORAGE_ERROR;
    }
    scans_begin(&store->scans, leaf_family_of(range->family), range, pattern, token);
    return STORAGE_PENDING;
}

static enum storage_status barrier(void *self, enum durability durability, uint64_t token) {
    struct store *store = self;
    return group_commit_barrier(&store->group, durability, token);
}

/* Only the next start reads metadata, and a synchronous engine ends with the process. */
static bool stores_metadata(const struct store *store) {
    return !store->group.failed && !store->port->synchronous;
}

static enum storage_status status_without_write(const struct store *store) {
    return store->group.failed ? STORAGE_ERROR : STORAGE_FOUND;
}

/* With DURABILITY_NONE, the record becomes as durable as its caller asks next. */
static void put_metadata(struct store *store, struct view key, struct view record, enum durability durability) {
    uint8_t *to = group_commit_put(&store->group, LEAF_METADATA, key, SEAL_BYTES + record.size, durability);
    seal_write(to, record, hash64(key, 0));
}

static void put_for_shard(struct store *store, const char name[6], struct view record, enum durability durability) {
    uint8_t key[METADATA_SHARD_KEY_BYTES];
    put_metadata(store, metadata_shard_key(key, name, store->options.shard_index), record, durability);
}

static void put_number(struct store *store, const char name[6], uint64_t number, enum durability durability) {
    number = htole64(number);
    put_for_shard(store, name, view_of(&number, sizeof(number)), durability);
}

static enum storage_status remember_aside(struct store *store, const char name[6], uint64_t number, uint64_t token) {
    if (!stores_metadata(store)) {
        return status_without_write(store);
    }
    put_number(store, name, number, DURABILITY_NONE);
    return group_commit_ask_aside(&store->group, token);
}

static enum storage_status remember_clock(void *self, struct hybrid_time bound, uint64_t token) {
    return remember_aside(self, "clock", bound.value, token);
}

static enum storage_status remember_fence(void *self, uint64_t number, uint64_t token) {
    return remember_aside(self, "fence", number, token);
}

static enum storage_status remember_cluster_version(void *self, uint16_t version, uint64_t token) {
    return remember_aside(self, "proto", version, token);
}

static enum storage_status remember_keyspaces(void *self, struct view table, uint64_t token) {
    struct store *store = self;
    if (!stores_metadata(store)) {
        return status_without_write(store);
    }
    put_for_shard(store, "keysp", table, DURABILITY_NONE);
    return group_commit_ask(&store->group, DURABILITY_SYNC, token);
}

static enum storage_status remember_membership(void *self, enum storage_membership which, struct view record,
                                               uint64_t token) {
    struct store *store = self;
    if (!stores_metadata(store)) {
        return status_without_write(store);
    }
    put_metadata(store, metadata_membership_key(which), record, DURABILITY_SYNC);
    return group_commit_ask(&store->group, DURABILITY_SYNC, token);
}

static void remember_incidents(void *self, struct view record) {
    struct store *store = self;
    if (stores_metadata(store)) {
        put_for_shard(store, "quiet", record, DURABILITY_SYNC);
    }
}

static enum storage_status remember_witness(void *self, struct view list) {
    struct store *store = self;
    if (!stores_metadata(store)) {
        return status_without_write(store);
    }
    put_for_shard(store, "peers", list, DURABILITY_NONE);
    return group_commit_ask(&store->group, DURABILITY_INTERVAL, 0);
}

static size_t memory_bytes(void *self) {
    struct store *store = self;
    return store->port->operations->memory_bytes(store->port);
}

static void remember_horizons(void *self, struct hybrid_time greatest, struct view list) {
    struct store *store = self;
    if (stores_metadata(store)) {
        put_for_shard(store, "hrzns", list, DURABILITY_NONE);
        put_number(store, "evict", greatest.value, DURABILITY_NONE);
    }
}

/* One batch, so both or none. */
static enum storage_status remember_flush(void *self, const struct floors *floors, uint64_t token) {
    struct store *store = self;
    if (!stores_metadata(store)) {
        return status_without_write(store);
    }
    struct buffer rest = {0};
    floors_encode_rest(&rest, floors);
    put_for_shard(store, "floor", buffer_view(&rest), DURABILITY_SYNC);
    buffer_release(&rest);
    put_number(store, "flush", floors_least(floors).value, DURABILITY_SYNC);
    return group_commit_ask(&store->group, DURABILITY_SYNC, token);
}

static enum storage_status remember_doubt(void *self, const struct doubt *doubt) {
    struct store *store = self;
    if (!stores_metadata(store)) {
        return status_without_write(store);
    }
    if (!doubt_is_empty(doubt)) {
        struct buffer record = {0};
        doubt_encode(&record, doubt);
        put_for_shard(store, "doubt", buffer_view(&record), DURABILITY_SYNC);
        buffer_release(&record);
        return STORAGE_PENDING;
    }
    uint8_t key[METADATA_SHARD_KEY_BYTES];
    const uint32_t shard = store->options.shard_index;
    group_commit_delete(&store->group, LEAF_METADATA, metadata_shard_key(key, "doubt", shard), DURABILITY_SYNC);
    group_commit_delete(&store->group, LEAF_METADATA, metadata_shard_key(key, "cause", shard), DURABILITY_SYNC);
    return STORAGE_PENDING;
}

/* Above a synchronous leaf there is nothing to buffer, to seal against a disk, or to wait for: records rest in the leaf
 * once, as they are. */

static enum storage_status read_direct(void *self, enum storage_family family, struct partition partition,
                                       struct view key, struct view *ret_record) {
    struct store *store = self;
    struct view leaf_key = leaf_key_of(store, partition, key, hash64(key, store->options.hash_seed));
    switch (store->port->operations->get(store->port, leaf_family_of(family), leaf_key, 0, ret_record)) {
    case LEAF_DONE:
        store->hits++;
        return STORAGE_FOUND;
    case LEAF_ABSENT:
        store->misses++;
        return STORAGE_ABSENT;
    case LEAF_DAMAGED:
        return STORAGE_DAMAGED;
    case LEAF_PENDING:
    case LEAF_FAILED:
        break;
    }
    return STORAGE_ERROR;
}

static enum storage_status submit_direct(struct store *store, enum durability durability) {
    store->group.batches++;
    enum leaf_status status =
        store->port->operations->submit(store->port, &store->group.batch, durability, store->group.number++);
    ENSURE(status != LEAF_PENDING);
    store->group.failed = store->group.failed || status != LEAF_DONE;
    return store->group.failed ? STORAGE_ERROR : STORAGE_FOUND;
}

static enum storage_status write_direct(void *self, enum storage_family family, struct partition partition,
                                        struct view key, struct view record, enum durability durability,
                                        uint64_t token) {
    (void)token;
    struct store *store = self;
    struct view leaf_key = leaf_key_of(store, partition, key, hash64(key, store->options.hash_seed));
    leaf_batch_put(&store->group.batch, leaf_family_of(family), leaf_key, record);
    store->group.writes++;
    return submit_direct(store, durability);
}

static enum storage_status remove_direct(void *self, enum storage_family family, struct partition partition,
                                         struct view key, enum durability durability, uint64_t token) {
    (void)token;
    struct store *store = self;
    struct view leaf_key = leaf_key_of(store, partition, key, hash64(key, store->options.hash_seed));
    leaf_batch_delete(&store->group.batch, leaf_family_of(family), leaf_key);
    store->group.writes++;
    return submit_direct(store, durability);
}

/* The tree nodes are left to the sweep, because one collection can be too large to delete in a step. */
static enum storage_status drop_direct(void *self, struct partition partition, bool with_nodes, uint64_t token) {
    (void)with_nodes;
    (void)token;
    struct store *store = self;
    const struct leaf_range range = object_range(partition, 0, UINT64_MAX);
    (void)store->port->operations->scan(store->port, LEAF_OBJECTS, view_of(range.from, PLACE_BYTES),
                                        view_of(range.to, PLACE_BYTES), leaf_batch_visit_delete, &store->group.batch);
    return submit_direct(store, DURABILITY_NONE);
}

static enum storage_status barrier_direct(void *self, enum durability durability, uint64_t token) {
    (void)durability;
    (void)token;
    return status_without_write(self);
}

struct storage store_storage(struct store *store) {
    struct storage storage = {
        .self = store,
        .summary_entries = store->port->synchronous ? NULL : &store->summary_entries,
        .read = read_record,
        .expect = store->port->operations->expect != NULL ? expect : NULL,
        .write = write_record,
        .remove = remove_record,
        .write_again = write_again,
        .evict = evict,
        .pin = store->port->synchronous ? NULL : pin,
        .unpin = unpin,
        .begin_atomic = begin_atomic,
        .end_atomic = end_atomic,
        .scan = scan,
        .barrier = barrier,
        .remember_doubt = remember_doubt,
        .remember_fence = remember_fence,
        .remember_cluster_version = remember_cluster_version,
        .remember_flush = remember_flush,
        .remember_keyspaces = remember_keyspaces,
        .remember_incidents = remember_incidents,
        .remember_membership = remember_membership,
        .remember_witness = remember_witness,
        .remember_clock = remember_clock,
        .remember_horizons = store->port->synchronous ? NULL : remember_horizons,
        .memory_bytes = store->port->operations->memory_bytes != NULL ? memory_bytes : NULL,
    };
    if (store->port->synchronous) {
        storage.read = read_direct;
        storage.write = write_direct;
        storage.remove = remove_direct;
        storage.drop = drop_direct;
        storage.barrier = barrier_direct;
    } else {
        storage.stage = stage;
        storage.ingest = ingest;
        storage.unstage = unstage;
        storage.drop = drop;
    }
    return storage;
}

/* A scan under way may have looked before the batch was in the leaf, and answers after it has left the dirty ones: it
 * is asked again, or it would miss these writes. */
static void disturb_by_settling(struct store *store, uint64_t batch) {
    const struct list *dirty = &store->objects.dirty;
    LIST_FOR_EACH (const struct object_entry, entry, link, dirty) {
        struct partition partition;
        uint64_t hash;
        struct view key;
        bool is_place = object_place_read(object_entry_leaf_key(entry), &partition, &hash, &key);
        ENSURE(is_place);
        if (entry->batch > batch) {
            return;
        }
        scans_disturb(&store->scans, &(struct record_name){(enum leaf_family)entry->family, partition, key, hash});
    }
}

static void settle(struct store *store, uint64_t batch) {
    if (batch != 0) {
        if (scans_are_waiting(&store->scans)) {
            disturb_by_settling(store, batch);
        }
        object_buffer_settle(&store->objects, batch);
    }
}

/* A command keeps its own copies of the tree nodes that it has waited for, up to half of the memory limit. */
static bool is_worth_caching(const struct store *store, struct partition partition, const struct object_entry *entry) {
    size_t size = blob_view(&entry->record).size;
    return (size > 0 || entry->state == OBJECT_ABSENT) && size < store->cache.budget_bytes &&
           (size <= WRITE_THROUGH_BYTES_MAX || !storage_holds_nodes(partition));
}

static bool take_read(struct store *store, const struct leaf_completion *completion, struct store_event *ret_event) {
    struct partition partition;
    uint64_t hash;
    struct view key;
    bool is_place = object_place_read(completion->key, &partition, &hash, &key);
    ENSURE(is_place);
    const struct record_name name = {(enum leaf_family)completion->token, partition, key, hash};
    struct object_entry *entry = object_buffer_find(&store->objects, &name);
    ENSURE(entry != NULL);
    count_read(store, completion->value);
    object_buffer_read_over(&store->objects, entry);
    if (entry->state == OBJECT_READING) {
        resolve(store, entry, completion->status, completion->value);
        if (is_worth_caching(store, partition, entry)) {
            (void)record_cache_put(&store->cache, &name, blob_view(&entry->record));
        }
    }
    struct view record;
    *ret_event = (struct store_event){
        .kind = STORE_EVENT_READ,
        .status = answer(entry, &record),
        .partition = partition,
        .key = object_entry_key(entry),
    };
    return true;
}

/* Starts a read that has waited for a lock. Returns true if the engine has answered it at once. */
static bool resume_read(struct store *store, struct store_event *ret_event) {
    struct reader keys = reader_of(buffer_view(&store->bulks.resumed_reads));
    struct leaf_completion read = {.token = LEAF_OBJECTS, .key = read_sized(&keys)};
    read.status = store->port->operations->get(store->port, LEAF_OBJECTS, read.key, read.token, &read.value);
    const bool is_answered = read.status != LEAF_PENDING && take_read(store, &read, ret_event);
    buffer_consume(&store->bulks.resumed_reads, keys.position);
    return is_answered;
}

bool store_next_event(struct store *store, struct store_event *ret_event) {
    while (buffer_size(&store->bulks.resumed_reads) > 0) {
        if (resume_read(store, ret_event)) {
            return true;
        }
    }
    struct scan_page scanned;
    if (scans_direct(&store->scans, &scanned)) {
        *ret_event = (struct store_event){.kind = STORE_EVENT_SCANNED, .page = scanned};
        return true;
    }
    for (;;) {
        uint64_t token;
        enum storage_status status;
        if (group_commit_next(&store->group, &token, &status)) {
            *ret_event = (struct store_event){.kind = STORE_EVENT_WRITTEN, .status = status, .token = token};
            return true;
        }
        struct leaf_completion completion;
        if (store->port->defers_reads || !store->port->operations->take(store->port, &completion)) {
            return false;
        }
        if (completion.kind == LEAF_COMPLETION_GET) {
            return take_read(store, &completion, ret_event);
        }
        if (completion.kind == LEAF_COMPLETION_SCAN) {
            if (scans_complete(&store->scans, &completion, &scanned)) {
                *ret_event = (struct store_event){.kind = STORE_EVENT_SCANNED, .page = scanned};
                return true;
            }
            continue; /* it was disturbed, and is asked again */
        }
        if (completion.kind == LEAF_COMPLETION_BULK) {
            *ret_event = (struct store_event){.kind = STORE_EVENT_WRITTEN,
                                              .status = completion.status == LEAF_DONE ? STORAGE_FOUND : STORAGE_ERROR,
                                              .token = bulks_complete(&store->bulks, &completion)};
            return true;
        }
        if (completion.kind == LEAF_COMPLETION_SYNC) {
            group_commit_synced(&store->group, completion.status);
            continue;
        }
        settle(store, group_commit_complete(&store->group, completion.token, completion.status));
    }
}

void store_allow_delay(struct store *store) {
    store->may_delay = true;
}

void store_end_turn(struct store *store) {
    if (buffer_size(&store->summary_entries) > 0 && !store->group.failed) {
        summary_log_put(&store->group.batch, store->options.shard_index, &store->summary_checksum,
                        buffer_view(&store->summary_entries));
    }
    buffer_clear(&store->summary_entries);
    if (!store->may_delay || !group_commit_can_wait(&store->group) || !list_empty(&store->bulks.all)) {
        settle(store, group_commit_end_turn(&store->group));
    }
    store->may_delay = false;
    bulks_end_turn(&store->bulks);
    object_buffer_end_turn(&store->objects);
    record_cache_end_turn(&store->cache);
    store->turn_read_bytes = 0;
    store->port->defers_reads = false;
}

size_t store_cache_bytes(const struct store *store) {
    return store->cache.bytes;
}

void store_limit_cache(struct store *store, size_t bytes) {
    record_cache_set_budget(&store->cache, bytes < store->options.buffer_bytes ? bytes : store->options.buffer_bytes);
}

bool store_is_idle(const struct store *store) {
    return group_commit_is_idle(&store->group);
}

bool store_has_failed(const struct store *store) {
    return store->group.failed;
}

void store_statistics(const struct store *store, struct store_statistics *ret_statistics) {
    *ret_statistics = (struct store_statistics){
        .hits = store->hits,
        .misses = store->misses,
        .batches = store->group.batches,
        .batched_writes = store->group.writes,
        .evictions = store->cache.evictions,
        .corrupt_records = store->corrupt_records,
        .refusals = store->refusals,
        .buffer_bytes = store->cache.bytes + store->objects.blobs.bytes_in_use,
        .buffer_records = store->cache.count,
        .dirty_records = store->objects.dirty_count,
    };
}
