#include "consensus/log_store.h"

#include "base/numbers.h"
#include "consensus/merging.h"
#include "replica/label.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "upgrade/old_votes.h"
#include "wire/log/vote_record.h"

enum { LOADS_MAX = 64, KEPT_BUFFER_BYTES = 256 * 1024, LARGE_RECORD_BYTES = 2048 };
/* A vote with a small log needs no room. A connection also carries the writes that have claimed room, which may be four
 * times as much as the votes. */
enum { SMALL_LOG_BYTES = 2048, OUTPUT_PER_VOTE_BYTE = 5 };
/* See checkpoint_is_due(). */
enum {
    CHECKPOINT_MS_MIN = 1000,
    CHECKPOINT_MS_MAX = 10000,
    CHEAP_CHECKPOINT_LOGS = 16,
    CHEAP_CHECKPOINT_BYTES = 1024 * 1024,
    BYTES_PER_CHECKPOINTED_LOG = 4096
};
/* Log records take at most this fraction of the free disk space. */
enum { FREE_SPACE_DIVISOR = 32 };

void log_store_init(struct shard *shard) {
    shard->log_store = ARENA_ZEROED(&shard->permanent, struct log_store, 1);
    list_init(&shard->log_store->outdated);
    list_init(&shard->log_store->unstored);
}

void log_store_release(struct shard *shard) {
    buffer_release(&shard->log_store->sections);
    buffer_release(&shard->log_store->record);
}

/* ---- vote records ---- */

static void mark_outdated(struct log_store *store, struct acceptor *acceptor) {
    if (!list_node_linked(&acceptor->stored.outdated)) {
        list_push_back(&store->outdated, &acceptor->stored.outdated);
        store->outdated_count++;
    }
}

static void mark_stored(struct log_store *store, struct acceptor *acceptor) {
    store->outdated_count -= list_node_linked(&acceptor->stored.outdated) ? 1 : 0;
    list_remove_if_linked(&acceptor->stored.outdated);
    list_remove_if_linked(&acceptor->stored.unstored);
}

static void mark_unstored(struct log_store *store, struct acceptor *acceptor) {
    mark_outdated(store, acceptor);
    if (!list_node_linked(&acceptor->stored.unstored)) {
        list_push_back(&store->unstored, &acceptor->stored.unstored);
    }
}

/* The incarnation is random, so a record that was removed and made again shares no generation with the old one. */
static enum storage_status write_vote(struct shard *shard, struct acceptor *acceptor, enum durability durability,
                                      uint64_t token) {
    struct log_store *store = shard->log_store;
    struct storage *storage = &shard->options.storage;
    const uint64_t generation = shard->options.run + ++store->generations;
    struct vote_key key;
    buffer_clear(&store->record);
    vote_record_write(&store->record, generation, &acceptor->promise, acceptor_image(shard, acceptor));
    buffer_release_if_large(&shard->acceptors->image);
    const enum storage_status status =
        storage->write(storage->self, STORAGE_HINTS, storage_votes_of(acceptor->partition),
                       vote_record_key(acceptor->partition, &key), buffer_view(&store->record), durability, token);
    if (status != STORAGE_ERROR) {
        acceptor->stored.generation = generation;
        acceptor->stored.entry_bytes = acceptor->log.entry_bytes;
        acceptor->stored.oldest_epoch = partition_log_oldest_epoch(&acceptor->log);
        mark_stored(store, acceptor);
    }
    buffer_release_if_large(&store->record);
    return status;
}

static size_t vote_bytes_max(const struct shard *shard) {
    const struct memory_budget *budget = shard->load.budget.shared;
    return budget != NULL ? budget->transit_bytes / 2 / shard->options.shard_count : SIZE_MAX;
}

static void on_votes_written(struct shard *shard, uint64_t bytes, bool is_durable) {
    (void)is_durable;
    shard->log_store->vote_bytes -= bytes;
}

enum storage_status log_store_write_vote(struct shard *shard, struct acceptor *acceptor, uint64_t token) {
    struct log_store *store = shard->log_store;
    const enum storage_status status = write_vote(shard, acceptor, DURABILITY_SYNC, token);
    const size_t bytes = acceptor->log.entry_bytes + acceptor->log.receipts.bytes;
    store->vote_bytes += bytes;
    store->unawaited_vote_bytes += bytes;
    if (store->unawaited_vote_bytes > vote_bytes_max(shard) / 2) {
        write_barrier(shard, DURABILITY_SYNC, on_votes_written, store->unawaited_vote_bytes);
        store->unawaited_vote_bytes = 0;
    }
    return status;
}

bool log_store_has_room_for_vote(const struct shard *shard, const struct acceptor *acceptor,
                                 const struct buffer *output) {
    const size_t bytes_max = vote_bytes_max(shard);
    return acceptor == NULL || acceptor->log.entry_bytes + acceptor->log.receipts.bytes <= SMALL_LOG_BYTES ||
           (shard->log_store->vote_bytes <= bytes_max &&
            (output == NULL || buffer_size(output) / OUTPUT_PER_VOTE_BYTE <= bytes_max));
}

/* ---- changes ---- */

static struct buffer *next_log_record(struct log_store *store) {
    if (buffer_size(&store->sections) == 0) {
        write_u8(&store->sections, LOG_RECORD_FORMAT);
    }
    return &store->sections;
}

void log_store_ask_for_flush(struct shard *shard) {
    shard->log_store->wants_flush = true;
    acceptors_schedule(shard);
}

void log_store_ask_for_sync(struct shard *shard) {
    shard->log_store->wants_sync = true;
    log_store_ask_for_flush(shard);
}

void log_store_add_changes(struct shard *shard, struct acceptor *acceptor, uint64_t index, struct view changes,
                           bool is_unsynced) {
    ENSURE(changes.size > 0 && index < acceptor->log.head.index);
    acceptor->stored.entry_bytes += changes.size;
    if (acceptor->stored.entry_bytes > LOG_FOLLOWER_BYTES_MAX) {
        mark_unstored(shard->log_store, acceptor);
    } else if (!list_node_linked(&acceptor->stored.unstored)) {
        stored_section_add(next_log_record(shard->log_store), acceptor->partition,
                           &(struct stored_section){acceptor->stored.generation, index, changes});
    }
    mark_outdated(shard->log_store, acceptor);
    acceptor_mark_unreported(shard, acceptor);
    shard->log_store->wants_sync |= !is_unsynced;
}

void log_store_add_whole(struct shard *shard, struct acceptor *acceptor) {
    mark_unstored(shard->log_store, acceptor);
    log_store_ask_for_sync(shard);
}

/* A checkpoint that large entries have put off is cheapest now. After the next write it would store that one twice. */
void log_store_note_retired(struct shard *shard, struct acceptor *acceptor) {
    mark_outdated(shard->log_store, acceptor);
    if (shard->log_store->bytes > shard->load.budget.log_record_bytes &&
        shard->acceptors->memory.entry_bytes <= CHEAP_CHECKPOINT_BYTES) {
        log_store_ask_for_flush(shard);
    }
}

bool log_store_needs_flush(const struct shard *shard) {
    return shard->log_store->wants_flush;
}

bool log_store_needs_sync(const struct shard *shard) {
    return shard->log_store->wants_sync;
}

/* ---- log records ---- */

/* Any slot that the last period has not used would stay on the disk for ever. The others will be overwritten, but a
 * flush of the WAL may come first, so large records are cheaper to delete. */
static void checkpoint(struct shard *shard) {
    struct log_store *store = shard->log_store;
    struct storage *storage = &shard->options.storage;
    struct vote_key key;
    for (struct list_node *node; (node = list_first(&store->outdated)) != NULL;) {
        if (write_vote(shard, CONTAINER_OF(node, struct acceptor, stored.outdated), DURABILITY_NONE, 0) ==
            STORAGE_ERROR) {
            return;
        }
    }
    shard->acceptors->oldest_epoch = UINT64_MAX;
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        shard->acceptors->oldest_epoch = min_u64(shard->acceptors->oldest_epoch, acceptor->stored.oldest_epoch);
    }
    const bool are_large = store->bytes >= (size_t)store->next_slot * LARGE_RECORD_BYTES;
    const uint32_t kept_slots = are_large || load_disk_is_full(&shard->load) ? 0 : store->next_slot;
    while (store->stored_slots > kept_slots &&
           storage->remove(storage->self, STORAGE_HINTS, storage_votes_of((struct partition){0}),
                           log_record_key(shard->options.shard_index, store->stored_slots - 1, &key), DURABILITY_NONE,
                           0) != STORAGE_ERROR) {
        store->stored_slots--;
    }
    store->next_slot = 0;
    store->bytes = 0;
    store->checkpointed_at = shard_now(shard);
}

/* A checkpoint stores the entries that are not retired a second time. If they are large, it waits until it frees twice
 * as much. */
static bool frees_enough(const struct shard *shard) {
    size_t kept_bytes = 0;
    LIST_FOR_EACH (const struct acceptor, acceptor, stored.outdated, &shard->log_store->outdated) {
        kept_bytes += acceptor->log.entry_bytes;
    }
    return kept_bytes <= CHEAP_CHECKPOINT_BYTES || shard->log_store->bytes >= 2 * kept_bytes;
}

/* A checkpoint writes a record for each changed log, which can cost more than the changes did. It therefore waits until
 * it frees enough bytes, unless garbage collection or a full disk needs it. */
static bool checkpoint_is_due(const struct shard *shard) {
    const struct log_store *store = shard->log_store;
    const bool is_worthwhile = store->outdated_count <= CHEAP_CHECKPOINT_LOGS ||
                               store->bytes >= (size_t)store->outdated_count * BYTES_PER_CHECKPOINTED_LOG;
    const bool is_needed = shard->acceptors->oldest_epoch < shard->label->heard || load_disk_is_full(&shard->load);
    return shard_has_elapsed(shard, store->checkpointed_at, CHECKPOINT_MS_MAX) ||
           (shard_has_elapsed(shard, store->checkpointed_at, CHECKPOINT_MS_MIN) &&
            (is_needed || (is_worthwhile && frees_enough(shard))));
}

static bool has_outgrown_period(const struct shard *shard) {
    const struct disk_space *disk = &shard->load.disk;
    const uint64_t share = disk->free_bytes / FREE_SPACE_DIVISOR / shard->options.shard_count;
    const uint64_t limit = shard->load.budget.log_record_bytes;
    return shard->log_store->bytes > (disk->total_bytes != 0 ? min_u64(share, limit) : limit) && frees_enough(shard);
}

static enum storage_status write_log_record(struct shard *shard, uint64_t token) {
    struct log_store *store = shard->log_store;
    struct storage *storage = &shard->options.storage;
    struct vote_key key;
    const enum storage_status status = storage->write(
        storage->self, STORAGE_HINTS, storage_votes_of((struct partition){0}),
        log_record_key(shard->options.shard_index, store->next_slot, &key), buffer_view(next_log_record(store)),
        store->wants_sync ? DURABILITY_SYNC : DURABILITY_INTERVAL, token);
    if (status != STORAGE_ERROR) {
        store->next_slot++;
        store->stored_slots = (uint32_t)max_u64(store->stored_slots, store->next_slot);
        store->bytes += buffer_size(&store->sections);
    }
    return status;
}

/* A backlog from another region could otherwise use up all reserves before the disk is measured again. The other shards
 * may be writing as much. */
static void count_against_disk(struct shard *shard, size_t bytes) {
    shard->load.disk = disk_space_after(shard->load.disk, (uint64_t)bytes * shard->options.shard_count);
}

/* The sections that storage has refused would leave a gap, so their logs need new vote records. */
enum storage_status log_store_flush(struct shard *shard, uint64_t token, size_t *ret_bytes) {
    struct log_store *store = shard->log_store;
    enum storage_status status = STORAGE_FOUND;
    *ret_bytes = buffer_size(&store->sections);
    count_against_disk(shard, *ret_bytes);
    for (struct list_node *node; status != STORAGE_ERROR && (node = list_first(&store->unstored)) != NULL;) {
        struct acceptor *acceptor = CONTAINER_OF(node, struct acceptor, stored.unstored);
        status = write_vote(shard, acceptor, DURABILITY_NONE, 0);
        *ret_bytes += acceptor->log.entry_bytes + acceptor->log.receipts.bytes;
    }
    status = status != STORAGE_ERROR ? write_log_record(shard, token) : status;
    store->wants_flush = store->wants_sync = false;
    store->is_stalled = status == STORAGE_ERROR;
    buffer_clear(&store->sections);
    buffer_release_if_large(&store->sections);
    if (store->is_stalled) {
        LIST_FOR_EACH (struct acceptor, acceptor, stored.outdated, &store->outdated) {
            mark_unstored(store, acceptor);
        }
    } else if (has_outgrown_period(shard)) {
        checkpoint(shard);
    }
    return status;
}

/* ---- loading ---- */

/* Returns false if a section is missing or malformed. */
static bool replay(struct shard *shard, struct acceptor *acceptor, struct view sections) {
    struct reader reader = reader_of(sections);
    while (reader_left(&reader) > 0) {
        struct stored_section section;
        if (!stored_section_decode(read_sized(&reader), &section)) {
            return false;
        }
        if (section.generation != acceptor->stored.generation) {
            continue;
        }
        struct reader changes = reader_of(section.changes);
        reader_require(&changes, section.index == acceptor->log.head.index);
        while (!changes.failed && reader_left(&changes) > 0) {
            reader_require(&changes, acceptor_apply(shard, acceptor, read_sized(&changes)));
        }
        if (changes.failed) {
            return false;
        }
    }
    return true;
}

/* A start has synced the store, so all that it reads is durable. */
static bool take_record(struct shard *shard, struct acceptor *acceptor, struct view bytes, bool *ret_is_older_data) {
    struct vote_record record;
    const bool is_old = old_vote_record_convert(&bytes, &shard->scratch);
    if (!vote_record_decode(bytes, &record)) {
        return false;
    }
    acceptor->promise = record.promise;
    acceptor->stored.generation = record.generation;
    acceptor_replace_log(shard, acceptor, &record.image);
    const bool is_whole = replay(shard, acceptor, record.sections);
    acceptor->following.durable = acceptor->stored.loaded_index = acceptor->log.head.index;
    acceptor->stored.entry_bytes = acceptor->log.entry_bytes;
    *ret_is_older_data = vote_record_is_older_data(&record);
    if (*ret_is_older_data) {
        return true; /* a checkpoint must not store it without its mark, and the replica catches up anyway */
    }
    if (is_old) {
        log_store_add_whole(shard, acceptor);
    } else if (record.sections.size > 0) {
        mark_outdated(shard->log_store, acceptor);
    }
    return is_whole;
}

static bool counts_as_loading(enum acceptor_state state) {
    return state == ACCEPTOR_LOADING || state == ACCEPTOR_SALVAGING;
}

static void set_state(struct acceptors *acceptors, struct acceptor *acceptor, enum acceptor_state state) {
    acceptors->wanted -= acceptor->state == ACCEPTOR_WANTED ? 1 : 0;
    acceptors->loading -= counts_as_loading(acceptor->state) ? 1 : 0;
    acceptor->state = state;
    acceptors->wanted += state == ACCEPTOR_WANTED ? 1 : 0;
    acceptors->loading += counts_as_loading(state) ? 1 : 0;
}

static parked_handler on_read;

static void load(struct shard *shard, struct acceptor *acceptor) {
    struct storage *storage = &shard->options.storage;
    struct vote_key memory;
    const struct view key = vote_record_key(acceptor->partition, &memory);
    struct view record;
    bool is_older_data = false;
    const enum storage_status status =
        storage->read(storage->self, STORAGE_HINTS, storage_votes_of(acceptor->partition), key, &record);
    if (status == STORAGE_PENDING) {
        replica_park(shard, key, on_read, acceptor->partition.value);
    } else if (status == STORAGE_DAMAGED ||
               (status == STORAGE_FOUND && !take_record(shard, acceptor, record, &is_older_data))) {
        shard->replica->damaged++;
        replica_lost(shard, acceptor->partition);
        log_store_add_whole(shard, acceptor);
    }
    set_state(shard->acceptors, acceptor,
              status == STORAGE_PENDING ? ACCEPTOR_LOADING
              : status == STORAGE_ERROR ? ACCEPTOR_WANTED
              : is_older_data           ? ACCEPTOR_SALVAGING
                                        : ACCEPTOR_READY);
    if (is_older_data) {
        merging_continue_later(shard, acceptor);
    }
}

static void load_some(struct shard *shard) {
    struct acceptors *acceptors = shard->acceptors;
    for (uint32_t i = 0;
         i < ring_partition_count(shard->ring) && acceptors->wanted > 0 && acceptors->loading < LOADS_MAX; i++) {
        if (acceptors->of[i].state == ACCEPTOR_WANTED) {
            load(shard, &acceptors->of[i]);
        }
    }
}

/* A record that could not be read waits for the next tick. */
static void on_read(struct shard *shard, const struct parked *parked) {
    struct acceptor *acceptor = &shard->acceptors->of[parked->id];
    if (acceptor->state == ACCEPTOR_LOADING) {
        load(shard, acceptor);
    }
    if (acceptor->state == ACCEPTOR_READY && shard->acceptors->loading == 0) {
        load_some(shard);
    }
}

void log_store_end_salvage(struct shard *shard, struct acceptor *acceptor) {
    ENSURE(acceptor->state == ACCEPTOR_SALVAGING);
    acceptor_replace_log(shard, acceptor, &(struct log_image){0});
    acceptor->promise = (struct term){0};
    acceptor->following = (struct following){0};
    acceptor->stored.loaded_index = 0;
    log_store_add_whole(shard, acceptor);
    set_state(shard->acceptors, acceptor, ACCEPTOR_READY);
    load_some(shard);
}

/* ---- the shard ---- */

static void clear_acceptor(struct shard *shard, struct acceptor *acceptor) {
    acceptor_replace_log(shard, acceptor, &(struct log_image){0});
    set_state(shard->acceptors, acceptor, ACCEPTOR_UNUSED);
    acceptor->promise = (struct term){0};
    acceptor->stored.oldest_epoch = UINT64_MAX;
    acceptor->stored.loaded_index = 0;
    mark_stored(shard->log_store, acceptor);
    list_remove_if_linked(&acceptor->mergeable);
    list_remove_if_linked(&acceptor->unreported);
}

void log_store_remove(struct shard *shard, struct partition partition) {
    struct storage *storage = &shard->options.storage;
    struct vote_key key;
    ENSURE(replica_role(shard, partition) == ROLE_FALLBACK);
    clear_acceptor(shard, &shard->acceptors->of[partition.value]);
    (void)storage->remove(storage->self, STORAGE_HINTS, storage_votes_of(partition), vote_record_key(partition, &key),
                          DURABILITY_INTERVAL, 0);
}

static void allocate_acceptors(struct shard *shard) {
    struct acceptors *acceptors = shard->acceptors;
    acceptors->of = ARENA_ZEROED(&shard->permanent, struct acceptor, ring_partition_count(shard->ring));
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        struct acceptor *acceptor = &acceptors->of[i];
        acceptor->partition.value = (uint16_t)i;
        acceptor->stored.oldest_epoch = UINT64_MAX;
        partition_log_init(&acceptor->log, &acceptors->memory, acceptor->partition);
    }
}

void log_store_adopt(struct shard *shard) {
    struct acceptors *acceptors = shard->acceptors;
    if (acceptors->of == NULL) {
        allocate_acceptors(shard);
    }
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        struct acceptor *acceptor = &acceptors->of[i];
        const enum replica_role role = replica_role(shard, acceptor->partition);
        const bool is_needed = role == ROLE_HOLDER || role == ROLE_FORMER;
        ENSURE(is_needed || acceptor->state == ACCEPTOR_UNUSED);
        if (is_needed && acceptor->state == ACCEPTOR_UNUSED) {
            set_state(acceptors, acceptor, ACCEPTOR_WANTED);
        }
    }
    /* The next start would otherwise merge the entries that were retired since the last checkpoint. */
    if (shard->is_leaving && !shard->log_store->is_stalled) {
        checkpoint(shard);
    }
}

void log_store_tick(struct shard *shard) {
    struct log_store *store = shard->log_store;
    load_some(shard);
    if (store->is_stalled) {
        log_store_ask_for_sync(shard);
    } else if (checkpoint_is_due(shard)) {
        checkpoint(shard);
    }
    buffer_clear(&store->record);
    buffer_shrink(&store->record, KEPT_BUFFER_BYTES);
    buffer_shrink(&store->sections, KEPT_BUFFER_BYTES);
}

uint64_t log_store_oldest_epoch(const struct shard *shard) {
    const struct acceptors *acceptors = shard->acceptors;
    return acceptors->wanted + acceptors->loading > 0 ? 0 : acceptors->oldest_epoch;
}
