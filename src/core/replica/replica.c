#include "replica/replica.h"

#include "links/progress.h"
#include "replica/absences.h"
#include "replica/cache/cache_index.h"
#include "replica/change_times.h"
#include "replica/collections/collection_parts.h"
#include "replica/collections/collection_work.h"
#include "replica/due.h"
#include "replica/hints/hint_count.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/label.h"
#include "replica/collections/tree_nodes.h"
#include "replica/sync/trees.h"
#include "shared/cleanup.h"
#include "shared/incidents.h"
#include "shared/shard_state.h"
#include "version/fold.h"

/* ---- roles ---- */

/* An owner to come: what it has is less than reads need, until it was filled. */
static bool is_to_come(const struct shard *shard, struct partition partition) {
    return ring_phase(shard->ring) == RING_JOINT && !ring_is_owner(shard->ring, partition, shard->self);
}

/* What an earlier run held of partitions that it is no owner of may lie there still, unless it said that it is clean.
 */
static enum replica_role role_at_start(struct shard *shard, struct partition partition) {
    if (shard_of_partition(shard, partition) != shard->options.shard_index) {
        return ROLE_NONE;
    }
    if (ring_is_holder(shard->ring, partition, shard->self)) {
        shard->replica->is_filling[partition.value] = is_to_come(shard, partition);
        return ROLE_HOLDER;
    }
    bool may_hold =
        ring_has_moved(shard->ring) && ring_phase(shard->ring) == RING_SETTLING && !shard->options.was_cleaned;
    return may_hold ? ROLE_FORMER : ROLE_FALLBACK;
}

static void set_role(struct shard *shard, struct partition partition, enum replica_role role) {
    struct replica *replica = shard->replica;
    enum replica_role *at = &replica->roles[partition.value];
    replica->held -= *at == ROLE_HOLDER ? 1 : 0;
    replica->former -= *at == ROLE_FORMER ? 1 : 0;
    *at = role;
    replica->held += *at == ROLE_HOLDER ? 1 : 0;
    replica->former += *at == ROLE_FORMER ? 1 : 0;
}

static void distrust_partition(struct shard *shard, struct partition partition, bool is_loss) {
    incidents_note(shard);
    shard->replica->losses[partition.value]++;
    shard->replica->is_lost[partition.value] = true;
    heads_clear(shard);
    informed_forget(shard, partition, is_loss);
    shard->up.partition_lost(shard, partition);
    due_look_again(shard, partition);
}

static void adopt_partition(struct shard *shard, struct partition partition, bool was_filled) {
    struct replica *replica = shard->replica;
    bool was_holder = replica->roles[partition.value] == ROLE_HOLDER;
    bool is_holder = ring_is_holder(shard->ring, partition, shard->self);
    bool was_filling = replica->is_filling[partition.value];
    if (is_holder && !was_holder) {
        set_role(shard, partition, ROLE_HOLDER);
        trees_hold(shard, partition);
        horizons_clear(shard, partition);
        hint_count_role_changed(shard, partition);
    } else if (!is_holder && was_holder) {
        set_role(shard, partition, ROLE_FORMER);
        absences_forget(shard, partition);
    }
    bool is_new = is_holder && (!was_holder || was_filling);
    replica->is_filling[partition.value] = is_new && is_to_come(shard, partition);
    bool is_owner = is_new && !replica->is_filling[partition.value];
    informed_adopt(shard, partition, is_owner && was_filling && was_filled);
    if (is_owner && !(was_filling && was_filled)) {
        /* The move has ended without this process. If the store is intact, an earlier process has filled it. */
        distrust_partition(shard, partition, !was_filling || shard->options.is_refilling);
    }
}

/* A version that this node has no part in, though it is awaited: it was wiped since, and began from its configuration.
 * Nothing that it has found out about its data holds. */
static bool has_missed_a_move(const struct shard *shard, uint64_t before) {
    return ring_committed(shard->ring) > before && ring_joint(shard->ring) > before;
}

void replica_adopt(struct shard *shard, uint64_t before, const bool *was_filled) {
    heads_clear(shard);
    for (uint32_t index = 0; has_missed_a_move(shard, before) && index < ring_partition_count(shard->ring); index++) {
        if (shard->replica->roles[index] == ROLE_HOLDER) {
            informed_doubt_all(shard);
            replica_lost(shard, (struct partition){(uint16_t)index});
        }
    }
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        if (shard->replica->roles[index] != ROLE_NONE) {
            adopt_partition(shard, (struct partition){(uint16_t)index}, was_filled[index]);
        }
    }
}

enum replica_role replica_role(const struct shard *shard, struct partition partition) {
    return shard->replica->roles[partition.value];
}

bool replica_is_filling(const struct shard *shard, struct partition partition) {
    return shard->replica->is_filling[partition.value];
}

uint32_t replica_former_count(const struct shard *shard) {
    return shard->replica->former;
}

void replica_leave(struct shard *shard, struct partition partition) {
    set_role(shard, partition, ROLE_FALLBACK);
    shard->replica->is_lost[partition.value] = false;
    informed_check_doubt(shard);
    shard_trace(shard, &(struct trace_record){.kind = TRACE_LEFT, .peer = shard->self, .dot = {.n = partition.value}});
    trees_let_go(shard, partition);
    tree_nodes_note_orphans(shard, partition);
    hint_count_role_changed(shard, partition);
}

void replica_init(struct shard *shard) {
    struct replica *replica = shard->replica;
    uint32_t partitions = ring_partition_count(shard->ring);
    replica->is_lost = ARENA_ZEROED(&shard->permanent, bool, partitions);
    replica->losses = ARENA_ZEROED(&shard->permanent, uint32_t, partitions);
    replica->new_cache_keys = ARENA_ZEROED(&shard->permanent, uint32_t, partitions);
    replica->lists_only_early_keys = ARENA_ZEROED(&shard->permanent, bool, partitions);
    replica->refreshed = ARENA_ZEROED(&shard->permanent, uint64_t, partitions);
    replica->roles = ARENA_ARRAY(&shard->permanent, enum replica_role, partitions);
    replica->is_filling = ARENA_ZEROED(&shard->permanent, bool, partitions);
    for (uint32_t index = 0; index < partitions; index++) {
        replica->roles[index] = role_at_start(shard, (struct partition){(uint16_t)index});
        replica->held += replica->roles[index] == ROLE_HOLDER ? 1 : 0;
        replica->former += replica->roles[index] == ROLE_FORMER ? 1 : 0;
    }
    replica_parking_init(shard);
    pool_init(&replica->write_pool, sizeof(struct waiting_write), 256);
}

void replica_release(struct shard *shard) {
    replica_parking_release(shard);
    pool_release(&shard->replica->write_pool);
}

/* ---- the copy ---- */

void replica_forget_parsed(struct shard *shard, struct view key) {
    heads_drop(shard, key);
    shard->up.record_dropped(shard, key);
}

enum storage_family replica_family(const struct shard *shard, struct partition partition) {
    enum replica_role role = shard->replica->roles[partition.value];
    return role == ROLE_HOLDER || role == ROLE_FORMER ? STORAGE_OBJECTS : STORAGE_HINTS;
}

bool replica_copy_open(enum storage_family family, struct view bytes, struct copy *copy) {
    return family == STORAGE_HINTS ? hint_record_decode(bytes, &copy->hint_for, &copy->record)
                                   : record_decode(bytes, &copy->record);
}

/* What a flush leaves of a copy that was just opened; false when it is nothing. */
static bool copy_is_left(struct shard *shard, struct view key, struct copy *copy) {
    struct object left;
    bool is_left = floor_leaves(shard, key, &copy->object, &left);
    copy->is_flushed = left.value_count != copy->object.value_count;
    if (!is_left) {
        *copy = (struct copy){.stored = copy->stored, .was = copy->was, .is_flushed = true};
        copy->was.is_flushed = copy->was.is_key;
    } else if (copy->is_flushed) {
        copy->was.is_flushed = copy->was.is_key && !object_is_key(&left);
        buffer_clear(&shard->encoded);
        object_encode(&shard->encoded, &left);
        copy->object = left;
        copy->record.object_bytes = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    }
    return is_left;
}

enum storage_status replica_load(struct shard *shard, struct partition partition, struct view key,
                                 struct copy *ret_copy) {
    bool waits = replica_is_frozen(shard, key);
    return waits ? STORAGE_PENDING : replica_load_to_read(shard, partition, key, ret_copy);
}

enum storage_status replica_load_to_read(struct shard *shard, struct partition partition, struct view key,
                                         struct copy *ret_copy) {
    struct storage *storage = &shard->options.storage;
    enum storage_family family = replica_family(shard, partition);
    struct copy copy = {0};
    struct view bytes;
    enum storage_status status = storage->read(storage->self, family, partition, key, &bytes);
    if (status == STORAGE_DAMAGED) {
        if (!replica_discard(shard, family, partition, key)) {
            return STORAGE_ERROR;
        }
        status = STORAGE_ABSENT;
    }
    if (status == STORAGE_FOUND && (!replica_copy_open(family, bytes, &copy) ||
                                    !object_decode(copy.record.object_bytes, &shard->scratch, &copy.object))) {
        status = STORAGE_ERROR;
    }
    copy.stored = copy.record.object_bytes;
    copy.was = object_life(&copy.object);
    if (status == STORAGE_FOUND && shard->floor.is_any && !copy_is_left(shard, key, &copy)) {
        status = STORAGE_ABSENT;
    }
    if (status == STORAGE_FOUND || status == STORAGE_ABSENT) {
        *ret_copy = copy;
    }
    return status;
}

bool replica_load_head(struct shard *shard, struct partition partition, struct view key, struct copy *ret_copy) {
    bool is_ours = replica_family(shard, partition) == STORAGE_OBJECTS && !floor_is_mixed(&shard->floor);
    const struct head *head = is_ours ? heads_find(shard, key) : NULL;
    if (head == NULL || !floor_leaves_bytes(shard, key, head_outline(head)) || replica_is_awaited(shard, key)) {
        return false;
    }
    struct copy copy = {.record = {head->local, head_outline(head)},
                        .stored = head_outline(head),
                        .is_head = true,
                        .facts = head->facts};
    bool is_object = object_decode(head_outline(head), &shard->scratch, &copy.object);
    ENSURE(is_object);
    copy.was = object_life(&copy.object);
    *ret_copy = copy;
    return true;
}

bool replica_peek(struct shard *shard, struct partition partition, struct view key, struct view *ret_object) {
    struct storage *storage = &shard->options.storage;
    struct view record;
    struct copy copy;
    *ret_object = (struct view){0};
    if (replica_role(shard, partition) != ROLE_HOLDER || replica_is_frozen(shard, key)) {
        return false;
    }
    const enum storage_status status = storage->read(storage->self, STORAGE_OBJECTS, partition, key, &record);
    if (status != STORAGE_FOUND || !replica_copy_open(STORAGE_OBJECTS, record, &copy)) {
        return status == STORAGE_ABSENT;
    }
    *ret_object = copy.record.object_bytes;
    return true;
}

enum storage_status replica_load_bytes(struct shard *shard, struct partition partition, struct view key,
                                       struct view *ret_object) {
    struct storage *storage = &shard->options.storage;
    enum storage_family family = replica_family(shard, partition);
    struct view bytes;
    struct copy copy;
    *ret_object = (struct view){0};
    if (floor_is_mixed(&shard->floor)) {
        enum storage_status status = replica_load_to_read(shard, partition, key, &copy);
        *ret_object = status == STORAGE_FOUND ? copy.record.object_bytes : *ret_object;
        return status;
    }
    enum storage_status status = storage->read(storage->self, family, partition, key, &bytes);
    if (status == STORAGE_DAMAGED && !replica_discard(shard, family, partition, key)) {
        return STORAGE_ERROR;
    }
    if (status != STORAGE_FOUND) {
        return status;
    }
    if (!replica_copy_open(family, bytes, &copy)) {
        return STORAGE_ERROR;
    }
    if (!floor_leaves_bytes(shard, key, copy.record.object_bytes)) {
        return STORAGE_ABSENT;
    }
    *ret_object = copy.record.object_bytes;
    return STORAGE_FOUND;
}

void replica_lost(struct shard *shard, struct partition partition) {
    distrust_partition(shard, partition, true);
}

void replica_write_again(struct shard *shard, struct partition partition) {
    struct storage *storage = &shard->options.storage;
    storage->write_again(storage->self, STORAGE_OBJECTS, partition);
    cleanup_note_pending(shard, partition);
    floor_sweep_again(&shard->floor);
    trees_forget_flushed_keys(shard, partition);
    due_look_again(shard, partition);
}

bool replica_discard(struct shard *shard, enum storage_family family, struct partition partition, struct view key) {
    struct storage *storage = &shard->options.storage;
    shard->replica->damaged++;
    shard_trace(shard, &(struct trace_record){
                           .kind = TRACE_DAMAGED, .key = key, .peer = shard->self, .is_hint = family == STORAGE_HINTS});
    if (family == STORAGE_OBJECTS) {
        replica_lost(shard, partition); /* before the record goes: it is what tells of the loss so far */
        trees_doubt(shard, partition);
        cache_index_remove(shard, key);
    } else {
        shard->replica->losses[partition.value]++;
        incidents_note(shard);
    }
    replica_forget_parsed(shard, key);
    tree_nodes_note_orphans(shard, partition);
    enum storage_status status = storage->remove(storage->self, family, partition, key, DURABILITY_SYNC, 0);
    if (family == STORAGE_HINTS && status != STORAGE_ERROR) {
        hint_count_lost(shard, partition);
    }
    return status != STORAGE_ERROR;
}

struct view replica_compared(struct shard *shard, struct view object_bytes) {
    bool is_large = object_bytes.size >= shard->options.outline_bytes;
    struct view outline = is_large ? object_bytes_outline(object_bytes, &shard->scratch) : (struct view){0};
    return outline.size > 0 ? outline : object_bytes;
}

struct digest replica_digest(struct shard *shard, struct view object_bytes) {
    return hash128(object_bytes_shared(replica_compared(shard, object_bytes)));
}

bool replica_is_informed(const struct shard *shard, const struct keyspace *keyspace, struct partition partition) {
    if (shard->is_rolled_back || shard->replica->is_filling[partition.value] ||
        informed_is_withheld(shard, partition)) {
        return false;
    }
    if (informed_has_met_all(shard, partition)) {
        return true;
    }
    return !shard->options.is_refilling && !shard->replica->is_lost[partition.value] &&
           (keyspace == NULL || !unsynced_keys_overlap(&shard->informed->unsynced, shard->options.keyspaces, keyspace));
}

uint32_t replica_uninformed_count(const struct shard *shard) {
    bool is_in_doubt = shard->options.is_refilling || shard->options.may_lack_unsynced;
    uint32_t count = is_in_doubt ? shard->replica->held - informed_count(shard) : 0;
    for (uint32_t index = 0; !is_in_doubt && index < ring_partition_count(shard->ring); index++) {
        count += shard->replica->is_lost[index] ? 1 : 0;
    }
    return count > shard->informed->withheld_count ? count : shard->informed->withheld_count;
}

struct view replica_written(const struct shard *shard, struct partition partition) {
    struct copy copy;
    bool is_ours = replica_copy_open(replica_family(shard, partition), buffer_view(&shard->record), &copy);
    ENSURE(is_ours);
    return copy.record.object_bytes;
}

/* A store that refuses a write has failed for good, or its disk is too far behind just now; the first refuses
 * everything. */
static void note_refusal(struct shard *shard, enum storage_status status) {
    struct storage *storage = &shard->options.storage;
    if (status == STORAGE_ERROR && storage->barrier(storage->self, DURABILITY_NONE, 0) == STORAGE_ERROR) {
        shard_note_failed_store(shard);
    }
}

static void count_new_cache_key(struct shard *shard, struct partition partition, struct view key,
                                const struct copy *copy) {
    if ((copy->stored.size == 0 || object_is_absent(&copy->object)) &&
        keyspace_is_cache(keyspace_of_key(shard->options.keyspaces, key))) {
        shard->replica->new_cache_keys[partition.value]++;
    }
}

/* Updates what memory knows about the key, after its object was written over the copy. */
static void index_written(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                          const struct object *object, struct tree_change change) {
    struct view written = replica_written(shard, partition);
    change.after = trees_entry(shard, key, written);
    trees_changed(shard, partition, key, &change);
    heads_stored(shard, key, &copy->record.local, object, written.size, change.after);
    cache_index_stored(shard, key, object, buffer_size(&shard->record));
    if (shard->expiry_queue != NULL) {
        shard->up.expiry_changed(shard, partition, key, &copy->object, written);
    }
}

static void encode_record(struct shard *shard, enum storage_family family, const struct copy *copy,
                          const struct object *object) {
    buffer_clear(&shard->record);
    if (family == STORAGE_HINTS) {
        hint_record_encode(&shard->record, &copy->hint_for, &copy->record.local, object);
    } else {
        record_encode(&shard->record, &copy->record.local, object);
    }
}

static enum storage_status write_record(struct shard *shard, struct partition partition, struct view key,
                                        const struct copy *copy, const struct object *object,
                                        enum durability durability, struct waiting_write *waiting, bool is_ingested) {
    struct storage *storage = &shard->options.storage;
    enum storage_family family = replica_family(shard, partition);
    bool is_new = copy->stored.size == 0;
    if (is_new) {
        /* If a catch-up of the key is running, the disk has silently lost what it had merged. */
        shard->up.record_dropped(shard, key);
    }
    object = object->collection != NULL ? collections_before_store(shard, object) : object;
    if (shard->has_watchers && family == STORAGE_OBJECTS) {
        shard->up.storing(shard, partition, key, copy, object);
    }
    absences_on_store(shard, key, object);
    count_new_cache_key(shard, partition, key, copy);
    change_times_note(shard->change_times, key, shard_clock(shard)); /* the turn may have begun before a read did */
    trees_expect(shard, partition, key);
    encode_record(shard, family, copy, object);
    if (waiting != NULL) {
        waiting->bytes = buffer_size(&shard->record);
        progress_disk_owes(shard, waiting->bytes);
    }
    /* The write frees the old record, from which the copy and the object borrow values. Hints are in no tree. */
    struct hint_owners owners = copy->hint_for;
    struct tree_change change = {.was = copy->was, .is = object_life(object)};
    if (family == STORAGE_OBJECTS) {
        change.before = copy->is_head ? copy->facts.entry : trees_entry(shard, key, copy->stored);
        trees_stored(shard, partition, object_greatest_time(object));
        due_stored(shard, partition, trees_place(shard, key), key, object);
    }
    enum storage_status status =
        is_ingested ? STORAGE_FOUND
                    : storage->write(storage->self, family, partition, key, buffer_view(&shard->record), durability,
                                     (uint64_t)(uintptr_t)waiting);
    note_refusal(shard, status);
    if (status == STORAGE_PENDING && waiting != NULL && object->collection != NULL &&
        object->collection->generation != 0) {
        waiting->tree_writes = replica_unsynced_tree_writes(shard, key);
        ++*waiting->tree_writes;
    }
    if (object->collection != NULL && status != STORAGE_ERROR) {
        collections_after_store(shard, partition, key, object->collection, durability);
    }
    if (family == STORAGE_HINTS && status != STORAGE_ERROR) {
        hint_count_stored(shard, partition, &owners, is_new);
    }
    if (family == STORAGE_OBJECTS && status != STORAGE_ERROR) {
        due_replaced(shard, partition, change.was, change.is);
        index_written(shard, partition, key, copy, object, change);
    } else {
        heads_drop(shard, key);
    }
    return status;
}

void replica_note_ingested(struct shard *shard, struct partition partition, struct view key, struct view record) {
    static const struct copy missing;
    struct copy copy = {0};
    const bool is_valid =
        record_decode(record, &copy.record) && object_decode(copy.record.object_bytes, &shard->scratch, &copy.object);
    ENSURE(is_valid);
    shard->replica->ingested++;
    copy.stored = copy.record.object_bytes;
    copy.was = object_life(&copy.object);
    if (copy_is_left(shard, key, &copy)) {
        replica_trace_stored(shard, key, &copy.object, true);
    }
    if (!copy.is_flushed) {
        (void)write_record(shard, partition, key, &missing, &copy.object, DURABILITY_NONE, NULL, true);
        return;
    }
    /* A flush has come during the ingestion, so the flushed values must not be announced as new ones. */
    trees_changed(shard, partition, key,
                  &(struct tree_change){.after = trees_entry(shard, key, copy.stored), .is = copy.was});
    (void)replica_drop_flushed(shard, STORAGE_OBJECTS, partition, key, record);
}

enum storage_status replica_store(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, const struct object *object, enum durability durability,
                                  struct waiting_write *waiting) {
    if (!horizons_concern(shard->horizons, object) || replica_family(shard, partition) == STORAGE_HINTS) {
        return write_record(shard, partition, key, copy, object, durability, waiting, false);
    }
    struct object judged = *object;
    judged.lifetime = replica_lifetime_of(shard, partition, key, copy, object);
    if (!lifetime_is_over(judged.lifetime)) {
        return write_record(shard, partition, key, copy, &judged, durability, waiting, false);
    }
    buffer_clear(&shard->record);
    record_encode(&shard->record, &copy->record.local, &judged); /* for replica_written() */
    struct hybrid_time horizon = horizon_covering(&judged);
    horizons_notify(shard, partition, key, horizon);
    enum storage_status status = replica_evict(shard, partition, key, copy, horizon, durability, waiting);
    note_refusal(shard, status);
    return status;
}

bool replica_scanned_object(const struct shard *shard, const struct storage_scanned *scanned, struct view *ret_object) {
    struct record record;
    if (scanned->status != STORAGE_FOUND || !record_decode(scanned->record, &record) ||
        !floor_leaves_bytes(shard, scanned->key, record.object_bytes)) {
        return false; /* damaged, or flushed: as if it were not there */
    }
    *ret_object = record.object_bytes;
    return true;
}

uint32_t *replica_unsynced_tree_writes(const struct shard *shard, struct view key) {
    return &shard->replica->tree_writes[hash64(key, 0) % TREE_WRITE_COUNTERS];
}

enum durability replica_durability(const struct shard *shard, struct view key) {
    return shard->has_unsaved_keyspaces ? DURABILITY_SYNC : keyspace_of_key(shard->options.keyspaces, key)->durability;
}

struct waiting_write *waiting_write_new(struct shard *shard, uint64_t request) {
    struct waiting_write *waiting = pool_take(&shard->replica->write_pool);
    waiting->request = request;
    progress_answer_owed(shard);
    return waiting;
}

void waiting_write_free(struct shard *shard, struct waiting_write *waiting) {
    progress_answer_given(shard, waiting->bytes);
    blob_give(&shard->blobs, &waiting->kept);
    pool_give(&shard->replica->write_pool, waiting);
}

enum storage_status replica_write(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, const struct object *object, uint64_t request) {
    struct waiting_write *waiting = NULL;
    if (request != 0) {
        waiting = waiting_write_new(shard, request);
        waiting->is_own = true;
    }
    enum storage_status status =
        replica_store(shard, partition, key, copy, object, replica_durability(shard, key), waiting);
    if (waiting != NULL && status != STORAGE_PENDING) {
        waiting_write_free(shard, waiting);
    }
    return status;
}

void replica_trace_stored(struct shard *shard, struct view key, const struct object *object, bool is_repair) {
    if (shard_traces_keys(shard)) {
        struct partition partition = ring_partition_of_key(shard->ring, key);
        bool is_hint = replica_family(shard, partition) == STORAGE_HINTS;
        shard_trace(
            shard, &(struct trace_record){
                       .kind = TRACE_STORED, .key = key, .object = object, .is_hint = is_hint, .is_repair = is_repair});
    }
}

/* The object after merging, or false when the copy has everything already. The caller asks whether it
 * context_fits(). */
bool replica_merged(struct shard *shard, struct view key, const struct copy *copy, const struct object *incoming,
                    struct object *ret_merged) {
    enum conflict_rule rule = keyspace_of_key(shard->options.keyspaces, key)->conflict;
    if (object_is_absent(&copy->object)) {
        *ret_merged = *incoming;
        return !object_is_absent(incoming);
    }
    *ret_merged = object_merge(&copy->object, incoming, rule, &shard->scratch);
    return copy->is_flushed || !object_equal(ret_merged, &copy->object);
}

enum storage_status replica_store_merged(struct shard *shard, struct partition partition, struct view key,
                                         struct copy *copy, const struct object *merged, struct node_id hint_for) {
    bool is_hint = replica_family(shard, partition) == STORAGE_HINTS;
    if (!context_fits(&merged->context) || (is_hint && !hint_owners_add(&copy->hint_for, hint_for))) {
        return STORAGE_ERROR;
    }
    replica_trace_stored(shard, key, merged, true);
    enum storage_status status =
        replica_store(shard, partition, key, copy, merged, replica_durability(shard, key), NULL);
    return status == STORAGE_ERROR ? STORAGE_ERROR : STORAGE_FOUND;
}

struct message_put replica_put_message(const struct shard *shard, const struct ring *ring, struct partition partition,
                                       struct view key, struct view object) {
    return (struct message_put){
        .partition = partition,
        .placement_mark = ring_placement_mark(ring, partition),
        .fence = label_of(shard, partition, object_bytes_mark(object)),
        .key = key,
        .object = object,
    };
}

/* ---- letting go ---- */

bool replica_reap(struct shard *shard, struct partition partition, struct view key, const struct copy *copy) {
    struct storage *storage = &shard->options.storage;
    struct tree_change change = {.before = trees_entry(shard, key, copy->stored), .was = copy->was};
    collections_note_dropped(shard, partition, &copy->object);
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_REAPED, .key = key, .object = &copy->object});
    }
    replica_forget_parsed(shard, key);
    enum storage_status status =
        storage->remove(storage->self, STORAGE_OBJECTS, partition, key, replica_durability(shard, key), 0);
    if (status != STORAGE_ERROR) {
        due_replaced(shard, partition, change.was, change.is);
        trees_changed(shard, partition, key, &change);
        if (shard->expiry_queue != NULL) {
            shard->up.expiry_changed(shard, partition, key, &copy->object, (struct view){0});
        }
        cache_index_remove(shard, key);
    }
    return status != STORAGE_ERROR;
}

bool replica_drop_flushed(struct shard *shard, enum storage_family family, struct partition partition, struct view key,
                          struct view record) {
    struct storage *storage = &shard->options.storage;
    struct copy copy = {0};
    if (!replica_copy_open(family, record, &copy) ||
        !object_decode(copy.record.object_bytes, &shard->scratch, &copy.object)) {
        return true; /* of another build, or damaged: the scrub sees to it */
    }
    copy.stored = copy.record.object_bytes;
    copy.was = object_life(&copy.object);
    if (copy_is_left(shard, key, &copy)) {
        collection_work_found(shard, partition, key, &copy.object, false);
        return !copy.is_flushed || replica_write(shard, partition, key, &copy, &copy.object, 0) != STORAGE_ERROR;
    }
    struct tree_change change = {.before = trees_entry(shard, key, copy.stored), .was = copy.was};
    replica_forget_parsed(shard, key);
    if (storage->remove(storage->self, family, partition, key, DURABILITY_INTERVAL, 0) == STORAGE_ERROR) {
        return false;
    }
    shard->floor.dropped++;
    if (family == STORAGE_HINTS) {
        hint_count_dropped(shard, partition);
    } else {
        trees_changed(shard, partition, key, &change);
        cache_index_remove(shard, key);
    }
    return true;
}

bool replica_prune(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                   struct dot entry) {
    struct object pruned = object_prune(&copy->object, entry, &shard->scratch);
    if (shard_traces_keys(shard)) {
        shard_trace(shard,
                    &(struct trace_record){.kind = TRACE_PRUNED, .key = key, .dot = entry, .object = &copy->object});
    }
    return replica_write(shard, partition, key, copy, &pruned, 0) != STORAGE_ERROR;
}

bool replica_fold(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                  const struct fold *fold) {
    const struct object folded = fold_apply(&copy->object, fold, &shard->scratch);
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){
                               .kind = TRACE_FOLDED, .key = key, .dot = fold->latest->dot, .object = &folded});
    }
    return replica_write(shard, partition, key, copy, &folded, 0) != STORAGE_ERROR;
}

/* ---- for those who look ---- */

void replica_figures(const struct shard *shard, const struct figure_list *list) {
    const struct replica *replica = shard->replica;
    figure_count(list, VIEW("gramme_replica_puts"), replica->puts);
    figure_count(list, VIEW("gramme_replica_reads"), replica->reads);
    figure_count(list, VIEW("gramme_records_damaged"), replica->damaged);
    figure_level(list, VIEW("gramme_partitions_owned"), replica->held);
    figure_level(list, VIEW("gramme_partitions_to_bring_home"), replica->former);
    figure_level(list, VIEW("gramme_uninformed_partitions"), replica_uninformed_count(shard));
}
