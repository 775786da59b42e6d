#include "store/metadata.h"

#include "store/store.h"

#include "store/log_recovery.h"
#include "store/object_buffer.h"
#include "store/summary_log.h"
#include "wire/members/cluster_version_message.h"

enum {
    METADATA_FORMAT = 1,
    IDENTITY_BYTES = 1 + sizeof(struct node_id) + sizeof(struct cluster_id),
    HINTS_BATCH_BYTES = 1024 * 1024, /* of hints that are dropped at once */
};

/* Where a metadata record belongs is its key. */
static uint64_t place_of(struct view key) {
    return hash64(key, 0);
}

struct view metadata_shard_key(uint8_t to[METADATA_SHARD_KEY_BYTES], const char name[6], uint32_t shard_index) {
    ENSURE(shard_index <= UINT16_MAX);
    memcpy(to, name, METADATA_SHARD_KEY_BYTES - 2);
    to[METADATA_SHARD_KEY_BYTES - 2] = (uint8_t)(shard_index >> 8);
    to[METADATA_SHARD_KEY_BYTES - 1] = (uint8_t)shard_index;
    return view_of(to, METADATA_SHARD_KEY_BYTES);
}

void metadata_widen_doubt(struct view stored, const struct doubt *loss, struct buffer *sealed) {
    const uint64_t place = place_of(METADATA_DOUBT_KEY);
    struct doubt doubt = *loss;
    struct buffer record = {0};
    struct view earlier;
    if (seal_open(stored, place, &earlier)) {
        doubt_merge(&doubt, earlier);
    } else if (stored.size > 0) {
        doubt.is_total = true;
    }
    doubt_encode(&record, &doubt);
    seal_write(buffer_reserve(sealed, SEAL_BYTES + buffer_size(&record)), buffer_view(&record), place);
    buffer_commit(sealed, SEAL_BYTES + buffer_size(&record));
    buffer_release(&record);
}

void metadata_put(struct leaf_batch *batch, struct view key, struct view record) {
    seal_write(leaf_batch_put_room(batch, LEAF_METADATA, key, SEAL_BYTES + record.size), record, place_of(key));
}

static void put_for_shards(struct leaf_batch *batch, const char name[6], uint32_t shard_count, struct view record) {
    uint8_t key[METADATA_SHARD_KEY_BYTES];
    for (uint32_t shard = 0; shard < shard_count; shard++) {
        metadata_put(batch, metadata_shard_key(key, name, shard), record);
    }
}

static void delete_for_shards(struct leaf_batch *batch, const char name[6], uint32_t first, uint32_t end) {
    uint8_t key[METADATA_SHARD_KEY_BYTES];
    for (uint32_t shard = first; shard < end; shard++) {
        leaf_batch_delete(batch, LEAF_METADATA, metadata_shard_key(key, name, shard));
    }
}

static struct view identity_write(uint8_t to[IDENTITY_BYTES], struct node_id node, struct cluster_id cluster) {
    to[0] = METADATA_FORMAT;
    memcpy(to + 1, node.bytes, sizeof(node.bytes));
    memcpy(to + 1 + sizeof(node.bytes), cluster.bytes, sizeof(cluster.bytes));
    return view_of(to, IDENTITY_BYTES);
}

struct survey {
    struct view identity; /* as it should be */
    struct store_birth birth;
    bool has_identity;
    bool has_anything;
    bool is_damaged;
    uint32_t witness_shards;   /* one more than the greatest that wrote down what others told */
    uint32_t doubtful_shards;  /* one more than the greatest that was in doubt */
    struct doubt doubt;        /* of all those shards */
    uint64_t note_checksums;   /* the sum of those in the shards' last notes */
    struct leaf_batch changes; /* that this start makes */

    uint32_t cause_shards;              /* one more than the greatest shard that stored why it is refilled */
    uint32_t keyspace_shards;           /* one more than the greatest shard that stored a table of keyspaces */
    struct unsynced_keys last_run_keys; /* the keys that the last run acknowledged without an fsync */
    struct unsynced_keys earlier_keys;  /* the keys that were already in doubt when `earlier_keys_run` began */
    uint64_t earlier_keys_run;          /* 0: there is no "unsynced" record */
};

/* Raises `*count` so that it includes the shard that the key names. */
static void count_shard(uint32_t *count, struct view key) {
    uint32_t shard_index = (uint32_t)key.data[5] << 8 | key.data[6];
    *count = shard_index + 1 > *count ? shard_index + 1 : *count;
}

static void survey_identity(struct survey *survey, struct view record) {
    struct store_birth *birth = &survey->birth;
    survey->has_identity = true;
    birth->is_foreign = !view_equal(record, survey->identity);
    if (record.size == IDENTITY_BYTES) {
        memcpy(birth->node.bytes, record.data + 1, sizeof(birth->node.bytes));
        memcpy(birth->cluster.bytes, record.data + 1 + sizeof(birth->node.bytes), sizeof(birth->cluster.bytes));
    }
}

/* The latest that any shard remembered. */
static void survey_keyspaces(struct survey *survey, struct view key, struct view record) {
    struct keyspace_table table;
    if (!keyspace_table_decode(record, &table)) {
        survey->is_damaged = true;
        return;
    }
    if (table.version > survey->birth.keyspaces.version || survey->birth.keyspaces.count == 0) {
        survey->birth.keyspaces = table;
    }
    unsynced_keys_add(&survey->last_run_keys, &table);
    count_shard(&survey->keyspace_shards, key);
}

static void survey_unsynced(struct survey *survey, struct view record) {
    struct reader reader = reader_of(record);
    survey->earlier_keys_run = read_u64(&reader);
    struct view table = read_bytes(&reader, reader_left(&reader));
    survey->is_damaged = survey->is_damaged || !keyspace_table_decode(table, &survey->earlier_keys.table);
}

/* The greatest that any shard remembered: of all databases, or of some. */
static void survey_floors(struct survey *survey, struct view key, struct view record) {
    struct reader reader = reader_of(record);
    struct hybrid_time least = {view_starts_with(key, VIEW("flush")) ? read_u64(&reader) : 0};
    struct floors floors = floors_decode_rest(&reader, least);
    survey->is_damaged = survey->is_damaged || !reader_finished(&reader);
    (void)floors_raise(&survey->birth.flush_floor, &floors);
}

/* The greatest that any shard remembered. */
static void survey_number(struct survey *survey, struct view key, struct view record) {
    struct store_birth *birth = &survey->birth;
    uint64_t *kept = view_starts_with(key, VIEW("fence"))   ? &birth->fence_floor
                     : view_starts_with(key, VIEW("clock")) ? &birth->clock_floor.value
                     : view_starts_with(key, VIEW("evict")) ? &birth->horizon.value
                     : view_starts_with(key, VIEW("proto")) ? &birth->cluster_version
                                                            : NULL;
    if (kept == NULL) {
        return;
    }
    struct reader reader = reader_of(record);
    uint64_t number = read_u64(&reader);
    survey->is_damaged = survey->is_damaged || !reader_finished(&reader);
    *kept = number > *kept ? number : *kept;
}

static void survey_table(struct store_birth *birth, struct view key, struct view record) {
    for (enum table_id id = 0; id < TABLE_COUNT; id++) {
        if (view_equal(key, metadata_membership_key(storage_table_record(id)))) {
            buffer_append_view(&birth->tables[id], record);
        } else if (view_equal(key, metadata_membership_key(storage_table_promise(id)))) {
            buffer_append_view(&birth->table_promises[id], record);
        }
    }
}

/* Records that this build doesn't know are left alone: a later one may have written them. */
static bool survey_visit(void *self, struct view key, struct view value) {
    struct survey *survey = self;
    survey->has_anything = true;
    struct view record;
    if (!seal_open(value, place_of(key), &record)) {
        survey->is_damaged = true;
        return false;
    }
    if (view_equal(key, VIEW("identity"))) {
        survey_identity(survey, record);
    } else if (view_equal(key, VIEW("clean"))) {
        survey->birth.was_clean = true;
    } else if (key.size == METADATA_SHARD_KEY_BYTES && view_starts_with(key, VIEW("doubt"))) {
        count_shard(&survey->doubtful_shards, key);
        doubt_merge(&survey->doubt, record);
    } else if (key.size == METADATA_SHARD_KEY_BYTES && view_starts_with(key, VIEW("keysp"))) {
        survey_keyspaces(survey, key, record);
    } else if (key.size == METADATA_SHARD_KEY_BYTES && view_starts_with(key, VIEW("cause"))) {
        count_shard(&survey->cause_shards, key);
        bool is_older = record.size > 0 && record.data[0] == REFILL_OLDER_DATA;
        survey->birth.refill_cause = is_older ? REFILL_OLDER_DATA : REFILL_NEW_STORE;
    } else if (view_equal(key, metadata_membership_key(STORAGE_MEMBERSHIP_DATA_LOSS))) {
        buffer_append_view(&survey->birth.data_loss, record);
    } else if (view_equal(key, metadata_membership_key(STORAGE_MEMBERSHIP_EXCLUSION))) {
        buffer_append_view(&survey->birth.exclusion, record);
    } else if (view_equal(key, VIEW("unsynced"))) {
        survey_unsynced(survey, record);
    } else if (key.size == METADATA_SHARD_KEY_BYTES &&
               (view_starts_with(key, VIEW("flush")) || view_starts_with(key, VIEW("floor")))) {
        survey_floors(survey, key, record);
    } else if (key.size == METADATA_SHARD_KEY_BYTES && view_starts_with(key, VIEW("peers"))) {
        count_shard(&survey->witness_shards, key);
        buffer_append_view(&survey->birth.witnessed, record);
    } else if (view_equal(key, metadata_membership_key(STORAGE_MEMBERSHIP_LOG))) {
        buffer_append_view(&survey->birth.membership, record);
    } else if (view_equal(key, metadata_membership_key(STORAGE_MEMBERSHIP_PROMISE))) {
        buffer_append_view(&survey->birth.promise, record);
    } else if (view_equal(key, metadata_membership_key(STORAGE_MEMBERSHIP_ROLLED_BACK))) {
        survey->birth.is_rolled_back = true;
    } else if (view_equal(key, VIEW("runs"))) {
        survey->is_damaged = survey->is_damaged || !lineage_decode(record, &survey->birth.lineage);
    } else if (key.size == METADATA_SHARD_KEY_BYTES && view_starts_with(key, VIEW("hrzns"))) {
        write_sized(&survey->birth.horizon_lists, record);
    } else if (key.size == METADATA_SHARD_KEY_BYTES && view_starts_with(key, VIEW("quiet"))) {
        write_sized(&survey->birth.incidents, record);
    } else if (key.size == METADATA_SHARD_KEY_BYTES) {
        survey_number(survey, key, record);
    } else {
        survey_table(&survey->birth, key, record);
    }
    return true;
}

static bool tree_visit(void *self, struct view key, struct view value) {
    struct survey *survey = self;
    survey->has_anything = true;
    survey->note_checksums += summary_log_checksum(key, value);
    leaf_batch_delete(&survey->changes, LEAF_METADATA, key);
    return true;
}

static bool object_visit(void *self, struct view key, struct view value) {
    (void)key;
    (void)value;
    struct survey *survey = self;
    survey->has_anything = true;
    return false;
}

/* Above every key there is: keys are at most 64 KiB of client's bytes behind a partition and a hash, and partitions end
 * below 0xffff. */
static struct view after_all_keys(void) {
    static const uint8_t last[8] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    return view_of(last, sizeof(last));
}

static enum leaf_status scan_all(struct leaf_port *port, enum leaf_family family,
                                 bool (*visit)(void *self, struct view key, struct view value), void *self) {
    return port->operations->scan(port, family, view_of(NULL, 0), after_all_keys(), visit, self);
}

/* Trees apart, and after the rest: what is wrong with them does not matter. */
static bool look_at_metadata(struct leaf_port *port, struct survey *survey) {
    struct view first = VIEW("tree");
    struct view after = VIEW("tref");
    enum leaf_status status =
        port->operations->scan(port, LEAF_METADATA, view_of(NULL, 0), first, survey_visit, survey);
    if (status == LEAF_DONE) {
        status = port->operations->scan(port, LEAF_METADATA, after, after_all_keys(), survey_visit, survey);
    }
    if (status == LEAF_DONE &&
        port->operations->scan(port, LEAF_METADATA, first, after, tree_visit, survey) != LEAF_DONE) {
        survey->note_checksums = UINT64_MAX; /* matches no log */
    }
    return status == LEAF_DONE && !survey->is_damaged;
}

static void set_doubt(struct store_birth *birth, const struct doubt *doubt) {
    birth->doubts_all = doubt->is_total;
    birth->doubts_unsynced = doubt->has_unsynced;
    birth->damaged = doubt->damaged;
    birth->unverified = doubt->unverified;
}

/* A new store may lack anything, and one that did not stop cleanly may lack what was not synced. The number of shards
 * may have changed, so each one starts with the doubts of all. */
static void put_doubts(struct leaf_batch *batch, struct survey *survey, const struct store_opening *opening) {
    const uint32_t shard_count = opening->shard_count;
    struct doubt doubt = survey->doubt;
    doubt.is_total |= survey->birth.is_new || opening->accepts_older_data;
    doubt.has_unsynced |= doubt.is_total || !survey->birth.was_clean;
    set_doubt(&survey->birth, &doubt);
    if (!doubt_is_empty(&doubt)) {
        struct buffer record = {0};
        doubt_encode(&record, &doubt);
        put_for_shards(batch, "doubt", shard_count, buffer_view(&record));
        buffer_release(&record);
    }
    delete_for_shards(batch, "doubt", shard_count, survey->doubtful_shards);
}

/* Versions before 0.3.0 record neither the configured keyspaces nor the keys that are in doubt. */
static bool last_run_kept_records(const struct survey *survey) {
    const struct lineage *lineage = &survey->birth.lineage;
    return lineage->count > 0 && lineage->runs[lineage->count - 1].run == survey->earlier_keys_run;
}

/* The cause outlives restarts until the shards settle their doubt. Older versions store no cause, and their doubt may
 * be that of a new store, so it is not taken for damage. */
static void put_refill_cause(struct survey *survey, const struct store_opening *opening) {
    struct store_birth *birth = &survey->birth;
    if (opening->accepts_older_data && !birth->is_new) {
        birth->refill_cause = REFILL_OLDER_DATA;
    } else if (survey->cause_shards == 0) {
        birth->refill_cause = last_run_kept_records(survey) ? REFILL_DAMAGE : REFILL_NEW_STORE;
    }
    uint8_t cause = (uint8_t)birth->refill_cause;
    uint32_t stored_shards = birth->doubts_all && birth->refill_cause != REFILL_DAMAGE ? opening->shard_count : 0;
    put_for_shards(&survey->changes, "cause", stored_shards, view_of(&cause, sizeof(cause)));
    delete_for_shards(&survey->changes, "cause", stored_shards, survey->cause_shards);
}

/* A crash loses writes only in keyspaces that the stored tables do not sync (members/settings/keyspaces.h). Those keys
 * stay in doubt until every shard has settled its doubt, even if the keyspaces change and the node restarts meanwhile.
 */
static void find_unsynced_keys(struct survey *survey, const struct keyspace_table *configured) {
    struct store_birth *birth = &survey->birth;
    unsynced_keys_init_none(&birth->unsynced);
    if (birth->is_new || !birth->doubts_unsynced) {
        return;
    }
    if (last_run_kept_records(survey)) {
        if (survey->doubt.has_unsynced) {
            unsynced_keys_add(&birth->unsynced, &survey->earlier_keys.table);
        }
        if (!birth->was_clean) {
            unsynced_keys_add(&birth->unsynced, &survey->last_run_keys.table);
        }
    } else if (birth->keyspaces.version == 0) {
        unsynced_keys_add(&birth->unsynced, configured);
    } else {
        unsynced_keys_init_all(&birth->unsynced);
    }
}

/* Records the keys in doubt, and the table that every shard of this run starts with. */
static void put_keyspaces(struct survey *survey, const struct store_opening *opening) {
    struct keyspace_table default_table;
    struct buffer record = {0};
    keyspace_table_init(&default_table);
    const struct keyspace_table *configured =
        opening->configured_keyspaces != NULL ? opening->configured_keyspaces : &default_table;
    find_unsynced_keys(survey, configured);
    write_u64(&record, opening->run);
    keyspace_table_encode(&record, &survey->birth.unsynced.table);
    metadata_put(&survey->changes, VIEW("unsynced"), buffer_view(&record));
    buffer_clear(&record);
    keyspace_table_encode(&record, survey->birth.keyspaces.version > 0 ? &survey->birth.keyspaces : configured);
    put_for_shards(&survey->changes, "keysp", opening->shard_count, buffer_view(&record));
    delete_for_shards(&survey->changes, "keysp", opening->shard_count, survey->keyspace_shards);
    buffer_release(&record);
}

static void put_lineage(struct survey *survey, const struct store_opening *opening) {
    struct buffer record = {0};
    if (opening->accepts_older_data) {
        survey->birth.lineage = (struct lineage){0}; /* it is another store from now on: nobody remembers more of it */
    }
    lineage_begin(&survey->birth.lineage, opening->run, survey->birth.clock_floor);
    lineage_encode(&record, &survey->birth.lineage);
    metadata_put(&survey->changes, VIEW("runs"), buffer_view(&record));
    buffer_release(&record);
}

/* A store that may have lost records reads all that it has, which also verifies its collections. */
static void load_summaries(struct leaf_port *port, struct survey *survey, const struct store_opening *opening) {
    struct store_birth *birth = &survey->birth;
    struct buffer log = {0};
    bool is_trusted = birth->lineage.count > 0 && !birth->doubts_all &&
                      birth->damaged.count + birth->unverified.count == 0 && !opening->was_repaired;
    uint64_t expected = is_trusted ? birth->lineage.runs[birth->lineage.count - 1].run + survey->note_checksums : 0;
    port->operations->take_summary_log(port, &log);
    birth->summaries = summary_log_replay(buffer_view(&log), expected);
    summary_log_put_start(&survey->changes, birth->summaries.capacity > 0 ? expected : 0, opening->run);
    buffer_release(&log);
}

static bool redo_visit(void *self, struct view leaf_key, struct view sealed) {
    struct survey *survey = self;
    struct partition partition;
    uint64_t place;
    struct view key;
    struct view piece;
    if (object_place_read(leaf_key, &partition, &place, &key) && seal_open(sealed, place, &piece)) {
        write_u16(&survey->birth.redo_records, partition.value % PARTITION_COUNT_MOST);
        write_sized(&survey->birth.redo_records, piece);
    } else {
        leaf_batch_delete(&survey->changes, LEAF_HINTS, leaf_key);
        uint8_t quiet_key[METADATA_SHARD_KEY_BYTES];
        metadata_put(&survey->changes, metadata_shard_key(quiet_key, "quiet", 0), VIEW(""));
        write_sized(&survey->birth.incidents, VIEW(""));
    }
    return true;
}

/* The shards need the redo records before they send any key to another node. */
static enum leaf_status load_redo_records(struct leaf_port *port, struct survey *survey) {
    uint8_t from[PLACE_BYTES];
    uint8_t to[PLACE_BYTES];
    object_place_write(from, storage_redo_of((struct partition){0}), 0);
    object_place_write(to, storage_votes_of((struct partition){0}), 0);
    return port->operations->scan(port, LEAF_HINTS, view_of(from, sizeof(from)), view_of(to, sizeof(to)), redo_visit,
                                  survey);
}

/* Everything that the start changes is one batch. */
static enum leaf_status make_birth(struct leaf_port *port, struct survey *survey, const struct store_opening *opening) {
    struct leaf_batch *changes = &survey->changes;
    if (survey->birth.is_foreign) {
        return LEAF_DONE;
    }
    if (survey->birth.is_new) {
        metadata_put(changes, VIEW("identity"), survey->identity);
        const uint64_t undecided = htole64(CLUSTER_VERSION_UNDECIDED);
        put_for_shards(changes, "proto", 1, view_of(&undecided, sizeof(undecided)));
        survey->birth.cluster_version = CLUSTER_VERSION_UNDECIDED;
    }
    if (survey->birth.is_rolled_back && opening->accepts_older_data) {
        survey->birth.is_rolled_back = false;
        leaf_batch_delete(changes, LEAF_METADATA, metadata_membership_key(STORAGE_MEMBERSHIP_ROLLED_BACK));
    }
    put_doubts(changes, survey, opening);
    put_refill_cause(survey, opening);
    put_keyspaces(survey, opening);
    load_summaries(port, survey, opening);
    put_lineage(survey, opening); /* last, because the steps above need to know which run came before this one */
    delete_for_shards(changes, "peers", opening->shard_count, survey->witness_shards); /* nobody would keep it up */
    if (survey->birth.was_clean) {
        leaf_batch_delete(changes, LEAF_METADATA, VIEW("clean"));
    }
    return changes->count == 0 ? LEAF_DONE : leaf_submit_and_wait(port, changes, DURABILITY_SYNC);
}

/* The logs follow the hints. They stay for their shards to salvage (consensus/merging.h). */
static bool hint_visit(void *self, struct view key, struct view) {
    struct leaf_batch *batch = self;
    struct partition partition;
    if (object_place_read(key, &partition, &(uint64_t){0}, &(struct view){0}) && storage_holds_votes(partition)) {
        return false;
    }
    leaf_batch_delete(batch, LEAF_HINTS, key);
    return buffer_size(&batch->entries) < HINTS_BATCH_BYTES;
}

/* Hints of older data are of before fences that have passed since: their owners would refuse them for ever. What was
 * acknowledged of them went home in the history that the others remember. */
static enum leaf_status drop_hints(struct leaf_port *port) {
    struct leaf_batch batch = {0};
    enum leaf_status status = LEAF_DONE;
    bool is_any = true;
    while (status == LEAF_DONE && is_any) {
        status = scan_all(port, LEAF_HINTS, hint_visit, &batch);
        is_any = batch.count > 0;
        if (status == LEAF_DONE && is_any) {
            status = leaf_submit_and_wait(port, &batch, DURABILITY_SYNC);
        }
    }
    leaf_batch_release(&batch);
    return status;
}

static enum leaf_status survey_and_make(struct leaf_port *port, struct survey *survey,
                                        const struct store_opening *opening) {
    if (!look_at_metadata(port, survey)) {
        return LEAF_FAILED;
    }
    if (!survey->has_identity) {
        /* Empty is not valid: data whose owner is forgotten has lost its metadata, and isn't a new store. */
        if (scan_all(port, LEAF_OBJECTS, object_visit, survey) != LEAF_DONE || survey->has_anything) {
            return LEAF_FAILED;
        }
        survey->birth.is_new = true;
    }
    const bool has_older_data = opening->accepts_older_data && !survey->birth.is_foreign;
    if (has_older_data && drop_hints(port) != LEAF_DONE) {
        return LEAF_FAILED;
    }
    bool has_lost_changes;
    if (load_redo_records(port, survey) != LEAF_DONE ||
        log_recovery_run(port, &survey->changes, has_older_data, &has_lost_changes) != LEAF_DONE) {
        return LEAF_FAILED;
    }
    survey->doubt.is_total |= has_lost_changes;
    return make_birth(port, survey, opening);
}

enum leaf_status store_open_metadata(struct leaf_port *port, const struct store_opening *opening,
                                     struct store_birth *ret_birth) {
    uint8_t identity[IDENTITY_BYTES];
    struct survey survey = {.identity = identity_write(identity, opening->node, opening->cluster)};
    unsynced_keys_init_none(&survey.last_run_keys);
    enum leaf_status status = survey_and_make(port, &survey, opening);
    leaf_batch_release(&survey.changes);
    if (status == LEAF_DONE) {
        *ret_birth = survey.birth;
    } else {
        store_birth_release(&survey.birth);
    }
    return status;
}

bool store_read_metadata(struct leaf_port *port, struct store_birth *ret_birth) {
    struct survey survey = {.has_identity = false};
    unsynced_keys_init_none(&survey.last_run_keys);
    bool is_read = look_at_metadata(port, &survey) && survey.has_identity;
    leaf_batch_release(&survey.changes);
    if (!is_read) {
        store_birth_release(&survey.birth);
        return false;
    }
    survey.birth.is_foreign = false;
    set_doubt(&survey.birth, &survey.doubt);
    *ret_birth = survey.birth;
    return true;
}

void store_birth_release(struct store_birth *birth) {
    buffer_release(&birth->witnessed);
    summaries_release(&birth->summaries);
    buffer_release(&birth->membership);
    buffer_release(&birth->promise);
    for (int id = 0; id < TABLE_COUNT; id++) {
        buffer_release(&birth->tables[id]);
        buffer_release(&birth->table_promises[id]);
    }
    buffer_release(&birth->data_loss);
    buffer_release(&birth->horizon_lists);
    buffer_release(&birth->incidents);
    buffer_release(&birth->exclusion);
    buffer_release(&birth->redo_records);
}

enum leaf_status store_replace_keyspaces(struct leaf_port *port, uint32_t shard_count,
                                         const struct keyspace_table *configured) {
    struct leaf_batch batch = {0};
    struct buffer record = {0};
    keyspace_table_encode(&record, configured);
    put_for_shards(&batch, "keysp", shard_count, buffer_view(&record));
    const enum leaf_status status = leaf_submit_and_wait(port, &batch, DURABILITY_SYNC);
    buffer_release(&record);
    leaf_batch_release(&batch);
    return status;
}

enum leaf_status store_mark_clean_stop(struct leaf_port *port, uint64_t stop) {
    struct leaf_batch batch = {0};
    uint64_t number = htole64(stop);
    ENSURE(stop != 0);
    metadata_put(&batch, VIEW("clean"), view_of(&number, sizeof(number)));
    enum leaf_status status = leaf_submit_and_wait(port, &batch, DURABILITY_SYNC);
    leaf_batch_release(&batch);
    return status;
}
