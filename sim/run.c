#include "sim/run.h"

#include "shared/shard_state.h"

#include "core/shard.h"
#include "replica/replica.h"
#include "sim/account.h"
#include "sim/client.h"
#include "sim/convergence.h"
#include "sim/detection.h"
#include "sim/final.h"
#include "sim/guests.h"
#include "sim/isolation.h"
#include "sim/nemesis.h"
#include "sim/queues.h"
#include "sim/trace_line.h"
#include "types/collection.h"
#include "version/counter.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    WRITE_QUORUM = 2,
    REPLICAS = 3,
    CONVERGENCE_S = 30,
    MOVE_S = 60,
    COUNTER_KEYS = 8,
    COLLECTION_KEYS = 10,
    TRANSACTING = 4,
    PAGED_BYTES = 100
};

struct run {
    struct world world;
    struct cluster cluster;
    struct history history;
    struct account account;
    struct nemesis nemesis;
    struct workload workload;
    struct isolation isolation;
    struct convergence convergence;
    struct guests guests;
    bool has_guests;
    struct rng rng;
    uint64_t second_rounds;
    uint64_t repairs;
    uint64_t reaped;  /* by reads */
    uint64_t hints;   /* writes that a fallback took for an owner */
    uint64_t version; /* of the membership log: the greatest that was adopted */
};

/* The first violation counts. */
__attribute__((format(printf, 2, 3))) static void report(struct run *run, const char *format, ...) {
    if (run->world.failed) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(run->workload.violation, sizeof(run->workload.violation), format, arguments);
    va_end(arguments);
    run->world.failed = true;
}

/* The node should hold the object durably. Returns true if it does, or if it has an excuse. */
static bool is_held_at(struct run *run, const struct node *node, const struct trace_record *record) {
    const uint64_t under_way_most_ns = 6 * NS_PER_S; /* it may have lost its disk while its answer was under way */
    if (account_is_flushed(&run->account, record->key, record->object) ||
        account_was_reaped(&run->account, record->key, record->object) ||
        final_is_home(&run->cluster, node, record->key, record->object)) {
        return true;
    }
    struct instant now = run->world.now;
    struct instant since = {now.ns > under_way_most_ns ? now.ns - under_way_most_ns : 0};
    enum excuse excuse =
        excuse_between(history_find_key(&run->history, record->key), EXCUSE_BIT(LOST_DATA), since, now);
    return node == run->nemesis.victim && excuse_grant(&run->history, excuse, NULL);
}

/* G9: an owner that acknowledged a hint keeps it through a crash, or what followed it. */
static void check_is_home(struct run *run, const struct trace_record *record) {
    if (!is_held_at(run, &run->cluster.nodes[record->peer.value], record)) {
        report(run, "G9 key %.*s: a hint was taken for delivered that its owner would lose in a crash",
               (int)record->key.size, (const char *)record->key.data);
    }
}

/* Records that vanished from its disk went without a word. */
static void note_left(struct run *run, const struct node *node, uint32_t partition) {
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        struct view key = view_of_string(run->history.keys[index].name);
        if (ring_partition_of_key(run->cluster.ring, key).value == partition) {
            account_left(&run->account, node->index, key);
        }
    }
}

/* G10: a former owner deletes its copy only when every owner has, durably, all that it has. */
static void check_let_go(struct run *run, const struct trace_record *record) {
    const struct ring *ring = run->cluster.ring;
    struct partition partition = ring_partition_of_key(ring, record->key);
    const struct member_index *list = ring_preference(ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
        if (!is_held_at(run, cluster_node_of_member(&run->cluster, list[place]), record)) {
            report(run, "G10 key %.*s: a former owner deletes what an owner has not", (int)record->key.size,
                   (const char *)record->key.data);
        }
    }
}

/* G10: from the moment that reads ask the new owners, these have what was acknowledged, W of them each value. After
 * a sloppy quorum some of the copies may still be hints. */
static void check_committed(struct run *run) {
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        const struct key_record *key = &run->history.keys[index];
        struct view name = view_of_string(key->name);
        bool is_checked = !key->is_paged && key->is_solo && key->last_set != 0 && key->last_set != ID_UNKNOWN &&
                          !account_value_is_below(&run->account, name, key->last_set);
        if (!is_checked) {
            continue;
        }
        struct durable_copies copies = final_durable_copies(&run->cluster, &run->account, name, key->last_set);
        uint32_t kinds = EXCUSES_OF_SOLO_KEYS | (copies.owners + 1 == WRITE_QUORUM ? EXCUSE_BIT(LOST_DATA) : 0);
        enum excuse excuse = excuse_between(key, kinds, run->world.now, run->world.now);
        if (copies.owners < WRITE_QUORUM && !excuse_grant(&run->history, excuse, NULL)) {
            report(run, "G10 key %s: id %u is on %u of the owners that reads are to ask from now on, not %u", key->name,
                   key->last_set, copies.owners, (unsigned)WRITE_QUORUM);
        }
    }
}

static void note_version(struct run *run) {
    uint64_t version = ring_version(run->cluster.ring);
    if (version > run->version && ring_phase(run->cluster.ring) == RING_COMMITTED) {
        check_committed(run);
    }
    run->version = version;
}

/* Only owners that are in sync count for a read. */
static bool reads_are_strict(const struct run *run) {
    const struct keyspace *keyspace = &run->cluster.keyspaces.keyspaces[0];
    return keyspace->primary_read_quorum >= keyspace->read_quorum;
}

/* With strict quorums a fallback's copy is only an extra one, and excuses nothing. */
static void note_sloppy(struct run *run, struct view key) {
    if (!reads_are_strict(run)) {
        excuse_open(history_find_key(&run->history, key), EXCUSE_SLOPPY_QUORUM, run->world.now);
    }
}

/* A fallback that read for owners out of reach keeps what it saw, and unless quorums are strict that counts for R. So
 * does the copy of an owner that misses a write while the partition moves, and is a fallback afterwards. */
static void note_fallback(struct run *run, const struct node *node, struct view key) {
    struct partition partition = ring_partition_of_key(run->cluster.ring, key);
    const struct shard *shard = node->shards[partition_shard(partition, node->shard_count)].shard;
    uint32_t other_owners;
    (void)ring_other_owners(shard->ring, partition, &other_owners);
    if (replica_family(shard, partition) == STORAGE_HINTS || other_owners > 0) {
        note_sloppy(run, key);
    }
}

/* G15: nobody else would take it. G21: another may hold the key since the node has said that it leaves. */
static void check_stamped(struct run *run, const struct shard *shard, const struct trace_record *record) {
    if (!object_is_whole(record->object)) {
        report(run, "G15 key %.*s: what is written has a value whose bytes are not those of its hash",
               (int)record->key.size, (const char *)record->key.data);
    }
    if (shard->is_leaving && history_find_key(&run->history, record->key)->part == PART_PAIR) {
        report(run, "G21 key %.*s: a node that leaves writes it for a transaction", (int)record->key.size,
               (const char *)record->key.data);
    }
}

static bool is_paged(const struct run *run, struct view key) {
    const struct key_record *record = history_find_key(&run->history, key);
    return record != NULL && record->is_paged;
}

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    struct run *run = watcher;
    struct node *node = shard->node;
    if (world_traces(&run->world)) {
        trace_line(&run->world, node->index, record);
    }
    struct workload *workload = &run->workload;
    if (!detection_holds(&run->nemesis, node, record, workload->violation, sizeof(workload->violation))) {
        run->world.failed = true;
    }
    isolation_watch(&run->isolation, record);
    if (shard->index == 0) {
        guests_watch(&run->guests, node, record);
    }
    run->second_rounds += record->kind == TRACE_SECOND_ROUND ? 1 : 0;
    if (record->kind == TRACE_HINTED) {
        note_sloppy(run, record->key);
        run->hints++;
    } else if (record->kind == TRACE_UNREAD) {
        history_find_key(&run->history, record->key)->unread = run->world.now;
        excuse_open(history_find_key(&run->history, record->key), EXCUSE_UNREAD, run->world.now);
    } else if (record->kind == TRACE_LINGERS) {
        history_find_key(&run->history, record->key)->lingers = true;
    } else if (record->kind == TRACE_STORED) {
        note_fallback(run, node, record->key);
    } else if (record->kind == TRACE_STAMPED) {
        check_stamped(run, shard->shard, record);
    } else if (record->kind == TRACE_LEFT) {
        note_left(run, node, (uint32_t)record->dot.n);
    } else if (record->kind == TRACE_LET_GO && !is_paged(run, record->key)) {
        check_let_go(run, record);
    } else if (record->kind == TRACE_MEMBERSHIP) {
        note_version(run);
    } else if (record->kind == TRACE_HINT_HOME && !is_paged(run, record->key)) {
        check_is_home(run, record);
    } else if (record->kind == TRACE_TREE_DIVERGED) {
        /* Right where the data did change. */
        if (node != run->nemesis.victim) {
            report(run, "G5: a hash tree kept up by writes is not the one built from the data");
        }
    }
    run->repairs += record->kind == TRACE_REPAIRED ? 1 : 0;
    if (record->kind == TRACE_REPAIRED || record->kind == TRACE_HINTED || record->kind == TRACE_HINT_HOME ||
        record->is_repair) {
        history_find_key(&run->history, record->key)->mended = run->world.now;
    }
    if (record->key.size > 0 && is_paged(run, record->key)) {
        run->account.let_go += record->kind == TRACE_REAPED || record->kind == TRACE_PRUNED ? 1 : 0;
        return; /* its elements lie in many records: clients and the end tell what is wrong */
    }
    /* What a rolled-back store holds is nobody's business: all that counts is that nobody takes it. */
    bool is_on_trial = nemesis_tries(&run->nemesis, node);
    if (is_on_trial && record->kind != TRACE_STAMPED) {
        return;
    }
    account_watch(&run->account, node->index, shard->index, node_wall(node), record);
}

static bool was_just_mended(const struct run *run, const struct key_record *pair) {
    const uint64_t just_now_ns = 100 * NS_PER_MS;
    uint64_t first = pair->mended.ns;
    uint64_t second = run->history.keys[pair->twin].mended.ns;
    uint64_t last = first > second ? first : second;
    return last > 0 && last + just_now_ns > run->world.now.ns;
}

/* G21: what a transaction writes in one slot reaches each owner in one piece, so that a crash leaves all of it or
 * nothing. Later hints, reads and exchange bring it key by key; and an owner whose memory is short refuses what makes a
 * key larger.
 */
static void check_groups(struct run *run, const struct node *node, uint64_t just_begun_ns) {
    struct history *history = &run->history;
    bool was_short =
        node->memory_is_short || (node->relieved.ns > 0 && node->relieved.ns + NS_PER_S > run->world.now.ns);
    for (size_t index = history->count; index-- > 0;) {
        struct op_record *operation = &history->operations[index];
        const struct key_record *pair = &history->keys[operation->key];
        if (operation->start.ns + just_begun_ns < run->world.now.ns) {
            return;
        }
        if (operation->name != OP_PAIR_ADD || pair->is_apart ||
            !final_has_half(&run->cluster, &run->account, node, view_of_string(pair->name),
                            view_of_string(history->keys[pair->twin].name), operation->value_id)) {
            continue;
        }
        enum excuse excuse =
            node == run->nemesis.victim ? excuse_during(history, operation, EXCUSE_BIT(LOST_DATA)) : EXCUSE_NONE;
        excuse = was_short || was_just_mended(run, pair) ? EXCUSE_KEY_BY_KEY : excuse;
        if (!excuse_grant(history, excuse, operation)) {
            report(run,
                   "G21 key %s: after a crash node %u would have id %u there, and not at the other counter of the pair",
                   pair->name, node->index, operation->value_id);
        }
    }
}

static void node_gone(void *self, struct node *node) {
    struct run *run = self;
    check_groups(run, node, 100 * NS_PER_MS);
    isolation_look_again(&run->isolation);
    account_forget_node(&run->account, node->index);
}

static void note_lost(struct run *run, struct key_record *key, bool may_be_believed) {
    excuse_open(key, EXCUSE_LOST_DATA, run->world.now);
    if (may_be_believed) {
        excuse_open(key, EXCUSE_STALE_REPLICA, run->world.now);
    }
}

static void node_wiped(void *self, struct node *node) {
    struct run *run = self;
    account_wipe_node(&run->account, node->index);
    /* Unless quorums are strict, what an uninformed owner has counts for R, be it old. And where R is 1, a node that
     * was put back to an old disk answers alone until it meets one that knows better. */
    bool may_be_believed = !reads_are_strict(run) || run->cluster.keyspaces.keyspaces[0].read_quorum == 1;
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        note_lost(run, &run->history.keys[index], may_be_believed);
    }
}

static void record_lost(void *self, struct node *node, struct view name, bool is_forgotten) {
    struct run *run = self;
    struct key_record *key = history_find_key(&run->history, name);
    if (!key->is_paged) {
        account_lose_record(&run->account, node->index, name, is_forgotten);
    }
    /* That a record vanished is noticed by a scrub at the earliest: until then it is believed to be absent. Damage is
     * noticed, but where quorums are not strict, what an uninformed owner has counts for R, be it old. */
    note_lost(run, key, is_forgotten || !reads_are_strict(run));
}

static void recall(void *self, struct node *node, bool is_hint, struct view key, const struct object *object) {
    struct run *run = self;
    if (is_hint) {
        note_sloppy(run, key); /* a crash may bring back a hint that had been deleted */
    }
    if (!is_paged(run, key)) {
        account_recall(&run->account, node->index, is_hint, key, object);
    }
}

static void node_back(void *self, struct node *node) {
    struct run *run = self;
    isolation_look_again(&run->isolation);
    final_each_object(node, &run->world.scratch, recall, run);
}

/* G14: a write that was acknowledged is durable on W nodes, PW owners among them. */
static void acknowledged(void *self, const struct key_record *key, uint32_t value_id) {
    struct run *run = self;
    if (key->is_paged) {
        return;
    }
    struct durable_copies copies =
        final_durable_copies(&run->cluster, &run->account, view_of_string(key->name), value_id);
    uint32_t primary = run->cluster.keyspaces.keyspaces[0].primary_write_quorum;
    uint32_t owners_least = primary < WRITE_QUORUM ? primary : WRITE_QUORUM; /* N may have been lowered to that */
    /* One that had stored it may have lost its disk before the last answer came. */
    struct op_record *operation = &run->history.operations[run->history.writer_of[value_id]];
    bool suffices = copies.all >= WRITE_QUORUM && copies.owners >= owners_least;
    bool lacks_one = copies.all + 1 >= WRITE_QUORUM && copies.owners + 1 >= owners_least;
    bool has_lost = run->nemesis.last_loss.ns >= operation->start.ns;
    enum excuse excuse = lacks_one && has_lost ? EXCUSE_LOST_DATA : EXCUSE_NONE;
    bool is_below = account_value_is_below(&run->account, view_of_string(key->name), value_id);
    for (uint32_t index = 0; key->part == PART_PAIR && index < run->cluster.node_count; index++) {
        if (run->cluster.nodes[index].is_up) {
            check_groups(run, &run->cluster.nodes[index], 10 * NS_PER_MS);
        }
    }
    if (key->is_durable && !suffices && !is_below && !excuse_grant(&run->history, excuse, operation)) {
        report(run,
               "G14 key %s: id %u was acknowledged and would survive on %u nodes, %u of them owners, not %u and %u",
               key->name, value_id, copies.all, copies.owners, (unsigned)WRITE_QUORUM, owners_least);
    }
}

static void flushed(void *self, const struct op_record *flush) {
    struct run *run = self;
    struct floors least = run->account.floor;
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        for (uint32_t shard = 0; node->is_up && shard < node->shard_count; shard++) {
            struct floors floor = shard_flush_floor(node->shards[shard].shard);
            for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
                bool is_less = floor.of[database].value < least.of[database].value;
                least.of[database] = is_less ? floor.of[database] : least.of[database];
            }
        }
    }
    account_flush_answered(&run->account, flush, &least);
}

static bool is_flushed(void *self, const struct key_record *key, uint32_t value_id, struct instant time) {
    struct run *run = self;
    return account_value_is_flushed(&run->account, view_of_string(key->name), value_id, time);
}

static void claims(void *self, struct op_record *operation) {
    struct run *run = self;
    if (!run->history.keys[operation->key].is_paged) {
        account_claim(&run->account, operation);
    }
}

static const char *problem_of_field(void *self, const struct op_record *read, uint32_t field, uint32_t id,
                                    struct instant *since) {
    struct run *run = self;
    return run->history.keys[read->key].is_paged ? NULL
                                                 : account_problem_of_field(&run->account, read, field, id, since);
}

/* ---- knobs ---- */

/* Some of the keys lie in another database, under names that others have in the first. */
static void move_keys(struct run *run) {
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        struct key_record *key = &run->history.keys[index];
        char name[KEY_NAME_SIZE];
        size_t length = strlen(key->name);
        if (index % 2 == 1 && length + DATABASE_MARK_BYTES < KEY_NAME_SIZE) {
            memcpy(name, key->name, length + 1);
            name[length - 1] = name[length - 1] == '0' ? '0' : (char)(name[length - 1] - 1);
            database_mark((uint8_t)(index % 4 == 1 ? 1 : 15), (uint8_t *)key->name);
            memcpy(key->name + DATABASE_MARK_BYTES, name, length + 1);
        }
    }
}

static void add_usual_keys(struct run *run, uint32_t client_count) {
    struct key_record key = {.is_durable = true};
    for (uint32_t index = 0; index < 12; index++) {
        snprintf(key.name, sizeof(key.name), "shared:%u", index);
        history_add_key(&run->history, &key);
    }
    for (uint32_t index = 0; index < 4; index++) {
        key.is_lww = true;
        snprintf(key.name, sizeof(key.name), "lww:%u", index);
        history_add_key(&run->history, &key);
    }
    for (uint32_t index = 0; index < 3; index++) {
        key = (struct key_record){0};
        snprintf(key.name, sizeof(key.name), "none:%u", index);
        history_add_key(&run->history, &key);
        snprintf(key.name, sizeof(key.name), "interval:%u", index);
        history_add_key(&run->history, &key);
    }
    for (uint32_t index = 0; index < COUNTER_KEYS; index++) {
        bool is_lww = index % 4 == 3;
        key = (struct key_record){
            .is_durable = true, .is_counter = true, .is_pure = index < COUNTER_KEYS / 2, .is_lww = is_lww};
        snprintf(key.name, sizeof(key.name), "%scounter:%u", is_lww ? "lww:" : "", index);
        history_add_key(&run->history, &key);
    }
    for (uint32_t client = 0; client < client_count; client++) {
        for (uint32_t index = 0; index < 4; index++) {
            key = (struct key_record){.is_durable = true, .is_solo = true, .owner = client, .is_lww = index == 3};
            snprintf(key.name, sizeof(key.name), "%ssolo:%u:%u", index == 3 ? "lww:" : "", client, index);
            history_add_key(&run->history, &key);
        }
    }
}

/* Collections are split when they have two or three elements: in a third of the seeds. */
static bool has_pages(const struct run_options *options) {
    bool is_drawn = hash64(view_of(&options->seed, sizeof(options->seed)), 4) % 3 == 0;
    return options->pages == PAGES_DRAWN ? is_drawn : options->pages != PAGES_NONE;
}

/* Half of them hashes. */
static enum collection_kind draw_collection(const struct run_options *options, uint32_t key) {
    static const enum collection_kind kinds[] = {COLLECTION_HASH, COLLECTION_HASH, COLLECTION_SET,
                                                 COLLECTION_SORTED_SET};
    return kinds[hash64(view_of(&options->seed, sizeof(options->seed)), 6 + key) % 4];
}

/* Some that all clients write, and two of each client's own. */
static void add_collections(struct run *run, const struct run_options *options) {
    static const char *const names[COLLECTION_KINDS] = {"", "hash", "set", "sorted"};
    for (uint32_t index = 0; index < COLLECTION_KEYS; index++) {
        bool is_lww = index % 5 == 4;
        struct key_record key = {.is_durable = true,
                                 .collection = draw_collection(options, index),
                                 .is_mixed = !is_lww && index % 2 == 1,
                                 .is_paged = has_pages(options),
                                 .is_lww = is_lww};
        snprintf(key.name, sizeof(key.name), "%s%s:%u", is_lww ? "lww:" : "", names[key.collection], index);
        history_add_key(&run->history, &key);
    }
    for (uint32_t index = 0; index < 2 * options->client_count; index++) {
        struct key_record key = {.is_durable = true,
                                 .collection = draw_collection(options, COLLECTION_KEYS + index),
                                 .is_mixed = index % 2 == 1,
                                 .is_paged = has_pages(options),
                                 .is_solo = true,
                                 .owner = index / 2};
        snprintf(key.name, sizeof(key.name), "solo%s:%u:%u", names[key.collection], key.owner, index % 2);
        history_add_key(&run->history, &key);
    }
}

static bool has_guests(const struct run_options *options) {
    bool is_drawn = hash64(view_of(&options->seed, sizeof(options->seed)), 5) % 4 == 0;
    return options->guests == GUESTS_DRAWN ? is_drawn : options->guests == GUESTS_SOME;
}

static bool has_transactions(const struct run_options *options) {
    bool is_drawn = hash64(view_of(&options->seed, sizeof(options->seed)), 1) % 2 == 0;
    return options->transactions == TRANSACTIONS_DRAWN ? is_drawn : options->transactions == TRANSACTIONS_SOME;
}

/* A group is written when all its keys are at hand in one step. A disk has what was just read in memory, but this one
 * never: where all reads are slow, hardly a group is written. That is tried in a quarter of the seeds. */
static bool may_read_slowly(const struct run_options *options) {
    return !has_transactions(options) || hash64(view_of(&options->seed, sizeof(options->seed)), 2) % 4 == 0;
}

/* In databases 1 and 7. */
static void add_transacted(struct run *run, enum key_part part, const char *name, uint32_t count) {
    for (uint32_t index = 0; index < count; index++) {
        struct key_record key = {.is_durable = true, .part = part, .is_counter = part == PART_PAIR, .is_pure = true};
        uint32_t twin = run->history.key_count + 1;
        key.is_apart = part == PART_PAIR && index == 2;
        size_t mark = index % 2 == 0 ? 0 : DATABASE_MARK_BYTES; /* in databases 0 and 7 */
        if (mark > 0) {
            database_mark(7, (uint8_t *)key.name);
        }
        snprintf(key.name + mark, sizeof(key.name) - mark, key.is_apart ? "%s%u:a" : "{%s%u}a", name, index);
        key.twin = part == PART_PAIR ? twin : 0;
        history_add_key(&run->history, &key);
        if (part == PART_PAIR) {
            key.name[strlen(key.name) - 1] = 'b';
            key.twin = twin - 1;
            history_add_key(&run->history, &key);
        }
    }
}

static bool has_queues(const struct run_options *options) {
    bool is_drawn = hash64(view_of(&options->seed, sizeof(options->seed)), 3) % 3 == 0;
    return has_transactions(options) && (options->queues == QUEUES_DRAWN ? is_drawn : options->queues == QUEUES_ALONE);
}

/* In one database, or no item could move. */
static void add_queues(struct run *run, const struct run_options *options) {
    for (uint32_t index = 0; index < QUEUE_KEYS; index++) {
        struct key_record key = {.is_durable = true, .part = PART_QUEUE, .is_paged = has_pages(options)};
        snprintf(key.name, sizeof(key.name), "queue%u", index);
        history_add_key(&run->history, &key);
    }
}

/* Their keys; tells how many clients run them. */
static uint32_t begin_transactions(struct run *run, const struct run_options *options) {
    if (has_queues(options)) {
        add_queues(run, options);
    } else {
        add_transacted(run, PART_PAIR, "pair", 3);
        add_transacted(run, PART_NUMBER, "number", 2);
        add_transacted(run, PART_LOCK, "lock", 2);
    }
    isolation_init(&run->isolation, &run->cluster, &run->history);
    return TRANSACTING;
}

/* Like the default one, but for its conflict rule and durability. */
static void add_keyspace(struct keyspace_table *table, const char *prefix, enum conflict_rule conflict,
                         enum durability durability) {
    struct keyspace keyspace = table->keyspaces[0];
    keyspace.conflict = conflict;
    keyspace.durability = durability;
    keyspace.prefix_bytes = (uint8_t)strlen(prefix);
    memcpy(keyspace.prefix, prefix, keyspace.prefix_bytes);
    bool added = keyspace_table_add(table, &keyspace);
    ENSURE(added);
}

static enum run_hashes hashes_of(const struct run_options *options) {
    static const enum run_hashes drawn[] = {HASHES_NONE, HASHES_NONE, HASHES_SOME, HASHES_ALONE};
    uint64_t draw = hash64(view_of(&options->seed, sizeof(options->seed)), 0) % 4;
    return options->hashes == HASHES_DRAWN ? drawn[draw] : options->hashes;
}

static void make_keyspaces(struct run *run, const struct run_options *options, struct keyspace_table *keyspaces) {
    keyspace_table_init(keyspaces);
    /* Strict quorums in half of the seeds; one owner at least in a quarter; fallbacks as they come in the last. */
    uint8_t primary = (uint8_t)(rng_chance(&run->rng, 500000) ? WRITE_QUORUM : rng_below(&run->rng, WRITE_QUORUM));
    keyspaces->keyspaces[0].primary_read_quorum = primary;
    keyspaces->keyspaces[0].primary_write_quorum = primary;
    if (options->reads_one) {
        struct keyspace *first = &keyspaces->keyspaces[0];
        first->read_quorum = 1;
        first->write_quorum = REPLICAS;
        first->primary_read_quorum = primary == WRITE_QUORUM ? 1 : 0;
        first->primary_write_quorum = primary == WRITE_QUORUM ? REPLICAS : primary;
    }
    add_keyspace(keyspaces, "lww:", CONFLICT_LWW, DURABILITY_SYNC);
    add_keyspace(keyspaces, "none:", CONFLICT_SIBLINGS, DURABILITY_NONE);
    add_keyspace(keyspaces, "interval:", CONFLICT_SIBLINGS, DURABILITY_INTERVAL);
}

static void add_keys(struct run *run, const struct run_options *options) {
    if (hashes_of(options) != HASHES_ALONE) {
        add_usual_keys(run, options->client_count);
    }
    if (hashes_of(options) != HASHES_NONE) {
        add_collections(run, options);
    }
}

static void begin_guests(struct run *run, const struct run_options *options) {
    run->has_guests = has_guests(options);
    run->cluster.has_users = run->has_guests;
    guests_init(&run->guests, &run->world, &run->cluster, &run->nemesis, options->seed);
    run->guests.history = &run->history;
}

/* In quick succession in an eighth of the seeds that have any. */
static uint32_t flushes_of(const struct run_options *options) {
    return hash64(view_of(&options->seed, sizeof(options->seed)), 6) % 8 == 0 ? 20000 : 400;
}

static void run_init(struct run *run, const struct run_options *options) {
    struct keyspace_table keyspaces;
    world_init(&run->world);
    rng_init(&run->rng, options->seed);
    history_init(&run->history);
    run->history.is_strict = options->is_strict;
    account_init(&run->account, &run->world, &run->history);
    add_keys(run, options);
    make_keyspaces(run, options, &keyspaces);
    struct cluster_options cluster = {
        .node_count = options->node_count != 0 ? options->node_count : (uint32_t)rng_between(&run->rng, 3, 7),
        .spare_count = 3,
        .shard_count = options->shard_count != 0 ? options->shard_count : (uint32_t)rng_between(&run->rng, 1, 3),
        .replica_count = REPLICAS,
        .partition_count = rng_chance(&run->rng, 500000) ? 16 : 64,
        .deadline_ms = 350, /* what moves may take eight of them: a client waits a little longer */
        .buffer_bytes = rng_chance(&run->rng, 500000) ? 0 : 4096,
        .exchange_period_ms = (uint32_t)rng_between(&run->rng, 1000, 12000),
        .outline_bytes = rng_chance(&run->rng, 500000) ? 1 : 4096,
        .collection_bytes = has_pages(options) ? PAGED_BYTES : LIMIT_COLLECTION_BYTES,
        .floor_pages = options->pages == PAGES_WITH_FLOORS ? 1 : 0,
        .scan_records = (uint32_t)rng_between(&run->rng, 1, 4),
        .max_requests = rng_chance(&run->rng, 200000) ? (uint32_t)rng_between(&run->rng, 2, 6) : 4096,
        .slow_reads = rng_chance(&run->rng, 500000),
    };
    cluster.slow_reads = cluster.slow_reads && may_read_slowly(options);
    struct rng cluster_rng = rng_split(&run->rng);
    struct rng nemesis_rng = rng_split(&run->rng);
    cluster_init(&run->cluster, &run->world, cluster, &keyspaces, cluster_rng);
    /* Members that know of no collections refuse them, and nothing else would be tried. */
    run->cluster.mixes_protocols =
        run->cluster.mixes_protocols && hashes_of(options) != HASHES_ALONE && !has_transactions(options);
    run->cluster.watch = watch;
    run->cluster.watcher = run;
    nemesis_init(&run->nemesis, &run->world, &run->cluster, options->faults, nemesis_rng);
    run->nemesis.node_gone = node_gone;
    run->nemesis.node_back = node_back;
    run->nemesis.node_wiped = node_wiped;
    run->nemesis.record_lost = record_lost;
    run->nemesis.self = run;
    begin_guests(run, options);
    if (options->is_quiet_network) {
        network_heal(&run->cluster.network);
        run->cluster.disk.slow_per_million = 0;
        run->cluster.disk.read_error_per_million = 0;
    }
    uint64_t think_ns = NS_PER_S * options->client_count / (options->operations_per_s + 1) + 1;
    /* Others than the first are not chosen while a member may speak a protocol without them. */
    if (!run->cluster.mixes_protocols) {
        move_keys(run);
    }
    uint32_t usual_key_count = run->history.key_count;
    uint32_t transacting = has_transactions(options) ? begin_transactions(run, options) : 0;
    history_index_keys(&run->history);
    convergence_init(&run->convergence, &run->cluster, &run->history, &run->account);
    workload_init(&run->workload, &run->world, &run->cluster, &run->history, options->client_count, transacting,
                  think_ns, &run->rng);
    run->workload.usual_key_count = usual_key_count;
    run->workload.acknowledged = acknowledged;
    run->workload.flushed = flushed;
    run->workload.is_flushed = is_flushed;
    run->workload.claims = claims;
    run->workload.problem_of_field = problem_of_field;
    run->workload.keyspace_per_million = rng_chance(&run->rng, 250000) ? 1000 : 0;
    run->workload.flush_per_million = rng_chance(&run->rng, 250000) ? flushes_of(options) : 0;
    run->workload.self = run;
    run->workload.large_per_million = rng_chance(&run->rng, 300000) ? 2000 : 0;
}

static void run_release(struct run *run) {
    workload_stop(&run->workload);
    nemesis_release(&run->nemesis);
    convergence_release(&run->convergence);
    if (run->isolation.cluster != NULL) {
        isolation_release(&run->isolation);
    }
    guests_stop(&run->guests);
    guests_release(&run->guests);
    cluster_release(&run->cluster);
    workload_release(&run->workload);
    account_release(&run->account);
    history_release(&run->history);
    world_release(&run->world);
}

/* ---- phases ---- */

static void pass(struct run *run, uint64_t ns) {
    world_run(&run->world, (struct instant){run->world.now.ns + ns});
}

static void fail(struct run *run, struct run_result *result, const char *why) {
    run->world.failed = true;
    if (result->violation[0] == 0) {
        snprintf(result->violation, sizeof(result->violation), "%s", why);
    }
}

static bool all_are_ready(const struct run *run) {
    bool are_ready = true;
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        are_ready = are_ready && (!node_takes_part(node) || node_is_ready(node));
    }
    return are_ready;
}

/* Every shard knows where every other node is. */
static bool all_are_where_they_are_known(const struct run *run) {
    const struct cluster *cluster = &run->cluster;
    bool are_known = true;
    for (uint32_t at = 0; at < cluster->node_count * cluster->node_count * SIM_SHARDS_MOST; at++) {
        const struct node *node = &cluster->nodes[at / SIM_SHARDS_MOST / cluster->node_count];
        const struct node *other = &cluster->nodes[at / SIM_SHARDS_MOST % cluster->node_count];
        uint32_t shard = at % SIM_SHARDS_MOST;
        struct member_index member;
        bool is_asked = node_takes_part(node) && node_takes_part(other) && node->is_up && shard < node->shard_count;
        if (is_asked && ring_find_member(node->shards[shard].shard->ring, other->id, &member)) {
            const char *known = shard_peer_address(node->shards[shard].shard, member);
            are_known = are_known && strcmp(known, other->addresses.peer) == 0;
        }
    }
    return are_known;
}

/* Liveness: everything is mended, so within bounded time every node serves and every operation is over. */
static void heal(struct run *run, struct run_result *result) {
    nemesis_heal(&run->nemesis);
    guests_heal(&run->guests);
    run->workload.is_quiet = true;
    pass(run, 10 * NS_PER_S);
    workload_stop(&run->workload);
    guests_stop(&run->guests);
    pass(run, 5 * NS_PER_S);
    for (uint32_t waited = 0; !steward_is_done(&run->nemesis.steward) && waited < MOVE_S * 10; waited++) {
        pass(run, 100 * NS_PER_MS);
    }
    if (!run->world.failed && !steward_is_done(&run->nemesis.steward)) {
        steward_tell(&run->nemesis.steward);
        fail(run, result, "liveness: a change of the members is not over though everything healed");
    }
    for (uint32_t waited = 0; !all_are_ready(run) && waited < 20; waited++) {
        pass(run, 100 * NS_PER_MS); /* a clock that took over a later time waits for its bound */
    }
    if (!all_are_ready(run)) {
        steward_tell(&run->nemesis.steward);
        fail(run, result, "liveness: a node is not ready ten seconds after everything healed");
    }
    if (!run->world.failed && !all_are_where_they_are_known(run)) {
        fail(run, result, "liveness: where a node is now is not known to all ten seconds after everything healed");
    }
    if (!run->world.failed && !workload_is_idle(&run->workload)) {
        fail(run, result, "G19: an operation is not over five seconds after its deadline");
    }
}

/* The operation's number. A node that takes a handful of requests at once may have them from a walk over pages. */
static size_t read_all(struct run *run, uint32_t node, uint32_t key, bool is_typed) {
    enum { TRIES = 3, FEW_REQUESTS = 16 };
    uint32_t tries = run->cluster.options.max_requests < FEW_REQUESTS ? TRIES : 1;
    size_t operation = 0;
    bool is_read = false;
    for (uint32_t time = 0; time < tries && !is_read && !run->world.failed; time++) {
        operation = workload_read_all(&run->workload, node, key, is_typed);
        for (uint32_t waited = 0; !workload_is_idle(&run->workload) && waited < 400; waited++) {
            pass(run, 10 * NS_PER_MS);
        }
        is_read = run->history.operations[operation].outcome == OP_OK;
        pass(run, is_read ? 0 : 500 * NS_PER_MS);
    }
    return operation;
}

/* Every key is read at R=N, which repairs it, from two nodes. */
static void read_everything(struct run *run, struct run_result *result) {
    for (uint32_t key = 0; !run->world.failed && key < run->history.key_count; key++) {
        for (uint32_t time = 0; !run->world.failed && time < 2; time++) {
            uint32_t node = (key + time) % run->cluster.node_count;
            while (!node_takes_part(&run->cluster.nodes[node])) {
                node = (node + 1) % run->cluster.node_count;
            }
            bool has_type =
                run->history.keys[key].collection != COLLECTION_NONE || run->history.keys[key].part == PART_QUEUE;
            bool is_typed = time == 1 && has_type;
            size_t operation = read_all(run, node, key, is_typed);
            /* GRAMME.GET reads a hash or a list, and then says that it is none of its own. What is a string now has no
             * fields to tell; nor has a cluster in which some member knows of none. */
            bool is_refused = has_type && !is_typed;
            bool may_fail =
                is_refused || (is_typed && (run->history.keys[key].is_mixed || run->cluster.mixes_protocols));
            bool fails = run->history.operations[operation].outcome != OP_OK;
            if (!run->world.failed && fails && !may_fail) {
                fail(run, result, "liveness: a read at R=N fails though everything healed");
            }
            if (!run->world.failed && is_typed && run->history.keys[key].collection != COLLECTION_NONE) {
                account_check_fields(&run->account, &run->history.operations[operation]);
            } else if (!run->world.failed && !has_type) {
                account_check_count(&run->account, &run->history.operations[operation]);
            }
        }
    }
    pass(run, 2 * NS_PER_S);
}

static void collect(struct run *run, const struct run_options *options, struct run_result *result) {
    (void)options;
    if (run->guests.violation[0] != 0) {
        snprintf(result->violation, sizeof(result->violation), "%s", run->guests.violation);
    } else if (run->workload.violation[0] != 0) {
        snprintf(result->violation, sizeof(result->violation), "%s", run->workload.violation);
    } else if (run->account.has_violation) {
        snprintf(result->violation, sizeof(result->violation), "%s", run->account.violation);
    }
    const struct op_record *breach = run->world.failed ? NULL : isolation_find_breach(&run->history);
    if (breach != NULL) {
        snprintf(result->violation, sizeof(result->violation), "G21 key %s, %s by client %u at %.6f s: %s",
                 run->history.keys[breach->key].name, operation_text(&run->history, breach), breach->client,
                 (double)breach->end.ns / 1e9, breach->suspect);
        run->world.failed = true;
    }
    if (run->history.refused != EXCUSE_NONE) {
        size_t length = strlen(result->violation);
        snprintf(result->violation + length, sizeof(result->violation) - length, " (known failure %s)",
                 excuse_name(run->history.refused));
    }
    result->excuses = excuse_counts_of(&run->history);
    result->passed = !run->world.failed;
    result->trace_hash = run->world.trace_hash;
    result->simulated_ns = run->world.now.ns;
    result->events = run->world.event_count;
    result->deliveries = run->cluster.network.deliveries;
    result->stamps = run->account.stamps;
    result->second_rounds = run->second_rounds;
    result->hints = run->hints;
    result->nodes = run->cluster.node_count;
    result->shards = run->cluster.options.shard_count;
    for (int name = 0; name < OP_NAMES; name++) {
        result->ok += run->history.outcomes[name][OP_OK];
        result->failed += run->history.outcomes[name][OP_FAILED];
        result->in_doubt += run->history.outcomes[name][OP_IN_DOUBT];
    }
    result->operations = result->ok + result->failed + result->in_doubt;
    size_t used = 0;
    for (int fault = 0; fault < FAULT_CLASSES; fault++) {
        result->has_fault[fault] = run->nemesis.enabled[fault];
        result->strikes[fault] = fault == FAULT_MEMBERS ? run->nemesis.steward.changed : run->nemesis.fired[fault];
        if (run->nemesis.enabled[fault] && used < sizeof(result->faults)) {
            used += (size_t)snprintf(result->faults + used, sizeof(result->faults) - used, " %s",
                                     fault_text((enum fault_class)fault));
        }
    }
}

/* All go by one table of keyspaces, which has every change that was answered. */
static void check_keyspaces(struct run *run, struct run_result *result) {
    const struct node *some = cluster_node_of_member(&run->cluster, ring_nth_by_id(run->cluster.ring, 0));
    const struct keyspace_table *first = shard_keyspaces(some->shards[0].shard);
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        for (uint32_t shard = 0; node_takes_part(node) && shard < node->shard_count; shard++) {
            const struct keyspace_table *table = shard_keyspaces(node->shards[shard].shard);
            bool is_same = table->version == first->version &&
                           digest_equal(keyspace_table_digest(table), keyspace_table_digest(first));
            if (!run->world.failed && !is_same) {
                fail(run, result, "nodes go by different tables of keyspaces");
            }
        }
    }
    if (!run->world.failed && first->version < run->history.outcomes[OP_KEYSPACE][OP_OK]) {
        fail(run, result, "a change of the keyspaces that was answered is gone");
    }
}

/* What is reaped or pruned goes at one owner after the other: that is no difference. */
static void wait_for_words_under_way(struct run *run) {
    uint64_t let_go_before;
    uint32_t waited = 0;
    do {
        let_go_before = run->account.let_go;
        pass(run, 50 * NS_PER_MS);
        waited++;
    } while (run->account.let_go != let_go_before && waited < 20);
}

/* Hints and exchange alone make replicas equal: reading then finds nothing to repair. */
static void converge(struct run *run, struct run_result *result) {
    if (run->world.failed) {
        return;
    }
    pass(run, CONVERGENCE_S * NS_PER_S);
    check_keyspaces(run, result);
    if (!run->world.failed) {
        (void)guests_are_settled(&run->guests);
    }
    wait_for_words_under_way(run);
    final_check(&run->cluster, &run->history, &run->account, result->violation, sizeof(result->violation));
    if (!run->world.failed) {
        account_check_pairs(&run->account);
    }
    uint64_t repairs_before = run->repairs;
    uint64_t let_go_before = run->account.let_go;
    size_t last_reads = run->history.count;
    read_everything(run, result);
    uint32_t id = 0;
    const char *what = run->world.failed ? NULL : queues_judge(&run->history, last_reads, &id);
    if (what != NULL) {
        report(run, "G22 id %u: %s", id, what);
    }
    /* Owners let go one after the other: a read in between repairs what is going. */
    if (!run->world.failed && run->repairs != repairs_before && run->account.let_go == let_go_before) {
        fail(run, result, "G5: reads still repair after exchange made all replicas equal");
    }
}

void run_seed(const struct run_options *options, struct run_result *ret_result) {
    struct run *run = calloc(1, sizeof(*run));
    ENSURE(run != NULL);
    memset(ret_result, 0, sizeof(*ret_result));
#ifdef GRAMME_MUTANTS
    mutant_active = options->mutant;
#endif
    run_init(run, options);
    if (options->trace_path != NULL) {
        bool to_output = strcmp(options->trace_path, "-") == 0;
        run->world.trace_file = to_output ? stdout : fopen(options->trace_path, "w");
    }
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        if (node_takes_part(&run->cluster.nodes[index])) {
            node_start(&run->cluster.nodes[index]);
        }
    }
    if (run->has_guests) {
        guests_start(&run->guests);
    }
    pass(run, 3 * NS_PER_S);
    if (!options->is_quiet_network) {
        nemesis_start(&run->nemesis);
    }
    pass(run, options->time_ns);
    if (!run->world.failed) {
        heal(run, ret_result);
    }
    converge(run, ret_result);
    collect(run, options, ret_result);
    if (run->world.trace_file != NULL && run->world.trace_file != stdout) {
        fclose(run->world.trace_file);
    }
    run->world.trace_file = NULL;
    run_release(run);
    free(run);
}
