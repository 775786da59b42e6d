#include "replica/sync/trees.h"

#include "base/mutant.h"
#include "replica/collections/collection_work.h"
#include "replica/due.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "replica/collections/tree_nodes.h"
#include "ring/database.h"
#include "ring/regional_key.h"
#include "shared/cleanup.h"
#include "shared/shard_state.h"
#include "shared/summary.h"

static constexpr uint32_t UNKNOWN_COUNT = UINT32_MAX;

static scan_handler on_scanned;

static void set_state(struct trees *trees, uint32_t partition, enum tree_state state) {
    bool was_known = trees->states[partition] != TREE_IN_DOUBT;
    trees->turns += was_known != (state != TREE_IN_DOUBT) ? 1 : 0;
    trees->count[trees->states[partition]]--;
    trees->states[partition] = state;
    trees->count[state]++;
}

static void copy_totals(struct trees *trees, uint32_t partition, uint8_t database) {
    const struct hash_tree *tree = trees->of[partition];
    trees->roots[partition] = tree->sum.low;
    trees->totals[database][partition].keys = tree->counts[database].keys;
    trees->totals[database][partition].expiring = tree->counts[database].expiring;
}

static bool has_current_totals(const struct trees *trees, uint32_t partition) {
    const struct hash_tree *tree = trees->of[partition];
    bool is_current = trees->roots[partition] == tree->sum.low;
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        const struct key_totals *totals = &trees->totals[database][partition];
        is_current = is_current && totals->keys == tree->counts[database].keys &&
                     totals->expiring == tree->counts[database].expiring;
    }
    return is_current;
}

static void set_tree(struct trees *trees, uint32_t partition, const struct hash_tree *tree) {
    *trees->of[partition] = *tree;
    for (uint8_t database = 0; database < (uint8_t)DATABASE_COUNT; database++) {
        copy_totals(trees, partition, database);
    }
}

static struct buffer *summary_entries(const struct shard *shard, uint32_t partition) {
    return shard->trees->suspensions[partition] > 0 ? NULL : shard->options.storage.summary_entries;
}

void trees_suspend_summary(struct shard *shard, struct partition partition) {
    summary_log_tree(summary_entries(shard, partition.value), partition, NULL);
    shard->trees->suspensions[partition.value]++;
}

void trees_resume_summary(struct shard *shard, struct partition partition) {
    shard->trees->suspensions[partition.value]--;
    summary_log_tree(summary_entries(shard, partition.value), partition, trees_known(shard, partition));
}

/* A tree that this shard will not maintain must not reach a later start. */
static void take_kept(struct shard *shard, struct partition partition) {
    struct trees *trees = shard->trees;
    const struct summary *summary = summaries_find(shard->options.summaries, partition);
    if (summary == NULL || !summary->has_tree || shard_of_partition(shard, partition) != shard->options.shard_index) {
        return;
    }
    if (trees->of[partition.value] == NULL) {
        summary_log_tree(shard->options.storage.summary_entries, partition, NULL);
        return;
    }
    set_tree(trees, partition.value, &summary->tree);
    set_state(trees, partition.value, TREE_KEPT);
    trees->kept++;
}

void trees_hold(struct shard *shard, struct partition partition) {
    struct trees *trees = shard->trees;
    struct hash_tree **tree = &trees->of[partition.value];
    if (*tree != NULL) {
        return; /* a former owner comes back */
    }
    if (trees->room[partition.value] == NULL) {
        trees->room[partition.value] = ARENA_ARRAY(&shard->permanent, struct hash_tree, 1);
    }
    *tree = trees->room[partition.value];
    memset(*tree, 0, sizeof(**tree));
    trees->states[partition.value] = TREE_IN_DOUBT;
    trees->count[TREE_IN_DOUBT]++;
    trees->owned++;
}

void trees_let_go(struct shard *shard, struct partition partition) {
    struct trees *trees = shard->trees;
    if (trees->of[partition.value] == NULL) {
        return;
    }
    trees_doubt(shard, partition);
    trees->count[TREE_IN_DOUBT]--;
    trees->owned--;
    trees->of[partition.value] = NULL;
}

void trees_init(struct shard *shard) {
    struct trees *trees = shard->trees;
    uint32_t partitions = ring_partition_count(shard->ring);
    trees->of = ARENA_ARRAY(&shard->permanent, struct hash_tree *, partitions);
    trees->states = ARENA_ARRAY(&shard->permanent, enum tree_state, partitions);
    trees->changed = ARENA_ZEROED(&shard->permanent, struct instant, partitions);
    trees->shared_changed = ARENA_ZEROED(&shard->permanent, struct instant, partitions);
    trees->newest = ARENA_ZEROED(&shard->permanent, struct hybrid_time, partitions);
    trees->roots = ARENA_ZEROED(&shard->permanent, uint64_t, partitions);
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        trees->totals[database] = ARENA_ZEROED(&shard->permanent, struct key_totals, partitions);
    }
    trees->suspensions = ARENA_ZEROED(&shard->permanent, uint32_t, partitions);
    trees->room = ARENA_ARRAY(&shard->permanent, struct hash_tree *, partitions);
    for (uint32_t index = 0; index < partitions; index++) {
        trees->of[index] = NULL;
        trees->room[index] = NULL;
        trees->states[index] = TREE_IN_DOUBT;
        trees_forget_flushed_keys(shard, (struct partition){(uint16_t)index});
        if (replica_family(shard, (struct partition){(uint16_t)index}) == STORAGE_OBJECTS) {
            trees_hold(shard, (struct partition){(uint16_t)index});
        }
        take_kept(shard, (struct partition){(uint16_t)index});
    }
    ENSURE(partitions > 0);
    trees->building = (uint32_t)rng_below(&shard->rng, partitions);
    /* The scrub follows the wall clock, so a restart does not set it back. Each node has its own offset. */
    struct node_id self = ring_member(shard->ring, shard->self)->id;
    uint64_t steps = shard_wall(shard).ms / (shard->options.scrub_period_ms / partitions + 1);
    trees->scrubbing = (uint32_t)((steps + hash64(view_of(&self, sizeof(self)), 0)) % partitions);
}

uint64_t trees_place(const struct shard *shard, struct view key) {
    return hash64(key, shard->options.place_seed);
}

void trees_stored(struct shard *shard, struct partition partition, struct hybrid_time time) {
    struct hybrid_time *newest = &shard->trees->newest[partition.value];
    *newest = time.value > newest->value ? time : *newest;
}

/* What an earlier incarnation stored is older than a flush that only this one has heard of, because a flush needs every
 * member. It may have a later timestamp if its writer's clock was far ahead; it is then listed again after the sweep.
 */
bool trees_is_flushed(const struct shard *shard, struct partition partition, uint8_t database) {
    if (database == DATABASE_INTERNAL) {
        return false;
    }
    const uint64_t flushed = shard->floor.of.of[database].value;
    return floor_is_mixed(&shard->floor) && flushed > shard->options.flush_floor.of[database].value &&
           flushed > shard->options.clock_floor.value && flushed >= shard->trees->newest[partition.value].value;
}

void trees_note_flush(struct shard *shard, uint16_t databases, bool was_swept) {
    ENSURE(databases != 0 && floor_is_mixed(&shard->floor));
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        const bool is_known = trees_known(shard, partition) != NULL;
        for (uint8_t database = 0; is_known && database < (uint8_t)DATABASE_COUNT; database++) {
            struct key_totals *totals = &shard->trees->totals[database][partition.value];
            if ((databases >> database & 1) != 0) {
                const bool takes_all = totals->keys == 0 || trees_is_flushed(shard, partition, database);
                totals->flushed = takes_all ? totals->keys : UNKNOWN_COUNT;
            } else if (was_swept) {
                totals->flushed = 0;
            }
        }
    }
}

void trees_forget_flushed_keys(struct shard *shard, struct partition partition) {
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        shard->trees->totals[database][partition.value].flushed = UNKNOWN_COUNT;
    }
}

const struct hash_tree *trees_known(const struct shard *shard, struct partition partition) {
    return shard->trees->states[partition.value] != TREE_IN_DOUBT ? shard->trees->of[partition.value] : NULL;
}

bool trees_count_keys(const struct shard *shard, struct partition partition, uint8_t database, uint64_t *ret_keys) {
    const struct hash_tree *tree = database != DATABASE_INTERNAL ? trees_known(shard, partition) : NULL;
    *ret_keys = tree == NULL ? 0 : shard->trees->totals[database][partition.value].keys;
    return tree != NULL;
}

/* The count can be wrong after the disk has silently lost records, until the scrub notices. */
struct key_count trees_expired_keys(const struct shard *shard, struct partition partition, uint8_t database) {
    struct key_count expired = due_expired_keys(shard, partition, database);
    return expired.keys <= shard->trees->totals[database][partition.value].expiring ? expired : (struct key_count){0};
}

static uint32_t flushed_count(const struct shard *shard, struct partition partition, uint8_t database) {
    if (!floor_is_mixed(&shard->floor)) {
        return 0;
    }
    const uint32_t flushed = shard->trees->totals[database][partition.value].flushed;
    return flushed == UNKNOWN_COUNT && !cleanup_is_pending(shard, partition) ? 0 : flushed;
}

bool trees_count_unflushed(const struct shard *shard, struct partition partition, uint8_t database,
                           struct unflushed_keys *ret_count) {
    if (database == DATABASE_INTERNAL || trees_known(shard, partition) == NULL) {
        return false;
    }
    const struct key_totals *stored = &shard->trees->totals[database][partition.value];
    const uint32_t flushed = flushed_count(shard, partition, database);
    if (flushed > stored->keys) {
        /* A tree that was built after the flush has no such number, but may have nothing newer either. */
        *ret_count = (struct unflushed_keys){0};
        return trees_is_flushed(shard, partition, database);
    }
    ret_count->keys = stored->keys - flushed;
    /* The count of expired keys includes flushed ones, which must not be subtracted twice. */
    ret_count->expired = flushed == 0 && stored->expiring > 0 ? trees_expired_keys(shard, partition, database).keys : 0;
    return true;
}

uint64_t trees_all_keys(const struct hash_tree *tree) {
    uint64_t keys = 0;
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        keys += tree->counts[database].keys;
    }
    return keys;
}

uint32_t trees_segments_per_scan(const struct shard *shard, struct partition partition) {
    const uint64_t keys = trees_all_keys(trees_known(shard, partition)) + 1;
    return (uint32_t)((uint64_t)shard->options.scan_records * HASH_TREE_SEGMENTS / 2 / keys);
}

struct digest trees_entry(const struct shard *shard, struct view key, struct view object_bytes) {
    return object_bytes.size == 0 ? (struct digest){0, 0}
                                  : hash_tree_entry(shard->options.place_seed, key, object_bytes);
}

void trees_expect(const struct shard *shard, struct partition partition, struct view key) {
    const struct hash_tree *tree = shard->trees->of[partition.value];
    if (tree != NULL) {
        __builtin_prefetch(&tree->segments[hash_tree_segment(trees_place(shard, key))], 1);
    }
}

static void apply(struct hash_tree *tree, struct view key, uint64_t place, const struct tree_change *change) {
    if (key_is_regional(key)) {
        hash_tree_add_regional(tree, place, tree_change_difference(change));
    }
    hash_tree_subtract(tree, place, change->before);
    hash_tree_add(tree, place, change->after);
    hash_tree_count(tree, key, change->was, change->is);
}

void trees_changed(struct shard *shard, struct partition partition, struct view key, const struct tree_change *change) {
    struct trees *trees = shard->trees;
    uint64_t place = trees_place(shard, key);
    trees->changed[partition.value] = shard_now(shard);
    if (key_is_regional(key)) {
        trees->has_regional_keys = true;
    } else {
        trees->shared_changed[partition.value] = shard_now(shard);
    }
    bool is_frozen = MUTANT(TREES_KEPT_FROZEN) && trees->states[partition.value] == TREE_KEPT;
    if (trees->states[partition.value] != TREE_IN_DOUBT && !is_frozen) {
        apply(trees->of[partition.value], key, place, change);
        copy_totals(trees, partition.value, database_of_key(key));
        if (!MUTANT(SUMMARY_MISSES_WRITES)) {
            summary_log_change(summary_entries(shard, partition.value), partition, key, place, change);
        }
    }
    if (change->was.is_flushed != change->is.is_flushed) {
        uint32_t *flushed = &trees->totals[database_of_key(key)][partition.value].flushed;
        *flushed += *flushed == UNKNOWN_COUNT ? 0 : (uint32_t)change->is.is_flushed - (uint32_t)change->was.is_flushed;
    }
    due_changed(shard, partition, place, key, change);
    bool is_behind = trees->is_building && trees->building == partition.value && place < trees->cursor;
    if (is_behind && !MUTANT(TREE_IGNORES_WRITES)) {
        apply(&trees->next, key, place, change);
    }
}

void trees_doubt(struct shard *shard, struct partition partition) {
    struct trees *trees = shard->trees;
    set_state(trees, partition.value, TREE_IN_DOUBT);
    trees_forget_flushed_keys(shard, partition);
    summary_log_tree(shard->options.storage.summary_entries, partition, NULL);
    if (trees->is_building && trees->building == partition.value) {
        trees->is_building = false; /* and what a scan under way will tell is of no use */
    }
}

/* ---- building and scrubbing ---- */

static void trust_kept(struct shard *shard) {
    struct trees *trees = shard->trees;
    for (uint32_t index = 0; trees->count[TREE_KEPT] > 0 && index < ring_partition_count(shard->ring); index++) {
        if (trees->states[index] == TREE_KEPT && !cleanup_is_pending(shard, (struct partition){(uint16_t)index})) {
            set_state(trees, index, TREE_BUILT);
            trees->has_trusted = true;
        }
    }
}

static void withdraw_trust(struct shard *shard) {
    struct trees *trees = shard->trees;
    for (uint32_t index = 0; trees->has_trusted && index < ring_partition_count(shard->ring); index++) {
        if (trees->states[index] == TREE_BUILT) {
            set_state(trees, index, TREE_KEPT);
        }
    }
    trees->has_trusted = false;
}

/* The next partition that is to be scanned, from the one behind the last: those in doubt first, then those that nobody
 * has read since the start, then, when it is time, the next in turn. */
static bool choose_partition(struct shard *shard) {
    struct trees *trees = shard->trees;
    uint32_t partitions = ring_partition_count(shard->ring);
    if (trees->divergences > 0 || shard->replica->damaged > 0) {
        withdraw_trust(shard);
    } else if (trees->sampled_bytes >= shard->options.start_sample_bytes) {
        trust_kept(shard);
    }
    enum tree_state wanted = trees->count[TREE_IN_DOUBT] > 0 ? TREE_IN_DOUBT
                             : trees->count[TREE_KEPT] > 0   ? TREE_KEPT
                                                             : TREE_BUILT;
    if (trees->owned == 0 || (wanted == TREE_BUILT && shard_now(shard).ns < trees->scrub_due.ns)) {
        return false;
    }
    trees->building = wanted == TREE_BUILT ? trees->scrubbing : trees->building;
    do {
        trees->building = (trees->building + 1) % partitions;
    } while (trees->of[trees->building] == NULL || trees->states[trees->building] != wanted);
    trees->scrubbing = wanted == TREE_BUILT ? trees->building : trees->scrubbing;
    trees->scrub_due = instant_after_ms(shard_now(shard), shard->options.scrub_period_ms / trees->owned);
    memset(&trees->next, 0, sizeof(trees->next));
    trees->cursor = 0;
    trees->is_building = true;
    shard->collection_work->is_unfinished[trees->building] = false; /* this scan queues that work again */
    due_begin_pass(shard, DUE_TREES, (struct partition){(uint16_t)trees->building});
    return true;
}

static void scan_on(struct shard *shard) {
    struct trees *trees = shard->trees;
    if (trees->is_scanning || trees->scans_left == 0 || collection_work_is_full(shard) ||
        (!trees->is_building && !choose_partition(shard))) {
        return;
    }
    trees->scans_left--;
    const struct scan_range range = {STORAGE_OBJECTS,
                                     (struct partition){(uint16_t)trees->building},
                                     trees->cursor,
                                     UINT64_MAX,
                                     load_scan_records(shard),
                                     TREE_SCAN_BYTES};
    trees->is_scanning = scan_begin(shard, &range, on_scanned, 0);
}

void trees_beat(struct shard *shard) {
    bool has_unread = shard->trees->count[TREE_BUILT] < shard->trees->owned;
    uint32_t most = shard->load.is_idle ? TREE_SCANS_IDLE : TREE_SCANS_A_BEAT;
    shard->trees->scans_left = load_share(shard, has_unread ? most : 1);
    scan_on(shard);
}

static void scan_ended(struct shard *shard) {
    struct trees *trees = shard->trees;
    struct hash_tree *tree = trees->of[trees->building];
    trees->is_building = false;
    bool is_first = trees->states[trees->building] == TREE_IN_DOUBT;
    bool is_same = is_first || memcmp(tree, &trees->next, sizeof(*tree)) == 0;
    due_end_pass(shard, DUE_TREES);
    if (trees->states[trees->building] == TREE_BUILT) {
        tree_nodes_note_orphans(shard, (struct partition){(uint16_t)trees->building});
    }
    set_state(trees, trees->building, TREE_BUILT);
    if (is_first) {
        trees->built++;
        set_tree(trees, trees->building, &trees->next);
        summary_log_tree(summary_entries(shard, trees->building), (struct partition){(uint16_t)trees->building}, tree);
    } else {
        trees->scrubbed++;
        ENSURE(has_current_totals(trees, trees->building));
    }
    if (!is_same) {
        struct partition partition = {(uint16_t)trees->building};
        trees->divergences++;
        shard_trace_peer(shard, TRACE_TREE_DIVERGED, shard->self,
                         "a partition's stored data does not match its Merkle tree");
        informed_doubt_all(shard); /* records that vanish without an error may be missing anywhere */
        replica_lost(shard, partition);
        replica_write_again(shard, partition);
        trees_doubt(shard, partition);
    }
}

/* Memory may still have what the disk lost. */
static void mend_from_memory(struct shard *shard, const struct storage_scanned *records, uint32_t count) {
    bool is_bad = false;
    for (uint32_t index = 0; index < count; index++) {
        is_bad = is_bad || records[index].is_bad_on_disk;
    }
    if (is_bad) {
        replica_write_again(shard, (struct partition){(uint16_t)shard->trees->building});
    }
}

/* False when there were any: then the partition is in doubt, and its tree to be built from what is left. */
static bool discard_damaged(struct shard *shard, const struct storage_scanned *records, uint32_t count) {
    struct partition partition = {(uint16_t)shard->trees->building};
    bool is_whole = true;
    for (uint32_t index = 0; index < count; index++) {
        if (records[index].status == STORAGE_DAMAGED) {
            replica_discard(shard, STORAGE_OBJECTS, partition, arena_copy(&shard->scratch, records[index].key));
            is_whole = false;
        }
    }
    return is_whole;
}

static void take_record(struct shard *shard, const struct storage_scanned *scanned) {
    struct hash_tree *next = &shard->trees->next;
    struct partition partition = {(uint16_t)shard->trees->building};
    bool is_scrub = shard->trees->states[partition.value] == TREE_BUILT;
    bool may_be_damaged =
        shard->options.is_refilling || informed_started_with_damage(shard) || shard->replica->is_lost[partition.value];
    struct record record;
    struct object object;
    if (scanned->status != STORAGE_FOUND || !record_decode(scanned->record, &record)) {
        return; /* as if it were not there: the others' trees say what belongs here */
    }
    const struct digest entry = hash_tree_entry(shard->options.place_seed, scanned->key, record.object_bytes);
    hash_tree_add(next, scanned->hash, entry);
    if (key_is_regional(scanned->key)) {
        hash_tree_add_regional(next, scanned->hash, entry);
    }
    if (object_decode(record.object_bytes, &shard->scratch, &object)) {
        hash_tree_count(next, scanned->key, (struct key_life){.is_key = false}, object_life(&object));
        due_found(shard, DUE_TREES, scanned->hash, scanned->key, &object);
        collection_work_found(shard, partition, scanned->key, &object, is_scrub || may_be_damaged);
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct trees *trees = shard->trees;
    trees->is_scanning = false;
    if (page->status == STORAGE_ERROR) {
        shard->collection_work->is_unfinished[trees->building] = true;
        trees->is_building = false; /* begins anew; a store that has failed says so itself */
        return;
    }
    if (!trees->is_building || !discard_damaged(shard, page->records, page->count)) {
        scan_on(shard);
        return;
    }
    for (uint32_t index = 0; index < page->count; index++) {
        take_record(shard, &page->records[index]);
        if (trees->states[trees->building] == TREE_KEPT) {
            trees->sampled_bytes += page->records[index].key.size + page->records[index].record.size;
        }
    }
    trees->cursor = page->next_hash;
    trees->scans_left += page->count == 0 ? 1 : 0; /* it cost nothing */
    mend_from_memory(shard, page->records, page->count);
    if (page->is_end) {
        scan_ended(shard);
    }
    scan_on(shard);
}

/* ---- for those who look ---- */

void trees_figures(const struct shard *shard, const struct figure_list *list) {
    const struct trees *trees = shard->trees;
    figure_level(list, VIEW("gramme_trees_in_doubt"), trees->count[TREE_IN_DOUBT]);
    figure_count(list, VIEW("gramme_trees_kept"), trees->kept);
    figure_level(list, VIEW("gramme_trees_unread"), trees->count[TREE_KEPT]);
    figure_count(list, VIEW("gramme_trees_built"), trees->built);
    figure_count(list, VIEW("gramme_trees_scrubbed"), trees->scrubbed);
    figure_count(list, VIEW("gramme_trees_diverged"), trees->divergences);
}
