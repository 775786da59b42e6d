#include "replica/collections/tree_nodes.h"

#include "replica/parking.h"
#include "shared/cleanup.h"
#include "replica/cache/cache_index.h"
#include "shared/shard_state.h"

/* A pin is dropped when no command has used it for so many rounds of loading, or for so long. */
enum { PIN_ROUNDS = 8, PIN_IDLE_MS = 2000 };
enum { SNAPSHOTS_DIVISOR = 2 /* of the longest reply */ };

struct pin_owner {
    struct map_node node;
    struct list pins;
    struct partition partition;
    struct blob key;
    uint32_t reading; /* pins */
    uint32_t round;
    size_t largest_bytes; /* of the nodes that have arrived */
    bool is_kept;
    struct instant woken;
    struct instant held_until; /* see tree_nodes_hold() */
};

enum pin_cause { PIN_MISSED, PIN_GUESSED, PIN_GUESSED_RIGHT };

struct pin {
    struct map_node node; /* unless the record has changed since */
    struct list_node link;
    struct pin_owner *owner;
    struct tree_node_id id;
    enum forest_status status; /* WAITING: the store is reading it */
    bool is_outdated;          /* a command of this step may still borrow the bytes */
    enum pin_cause cause;
    uint32_t used_round;
    struct blob bytes;
};

void tree_nodes_init(struct shard *shard) {
    struct tree_nodes *nodes = shard->tree_nodes;
    uint32_t partitions = ring_partition_count(shard->ring);
    map_init(&nodes->pins, 0);
    map_init(&nodes->owners, 0);
    pool_init(&nodes->pin_pool, sizeof(struct pin), 64);
    pool_init(&nodes->owner_pool, sizeof(struct pin_owner), 16);
    nodes->has_orphans = ARENA_ARRAY(&shard->permanent, bool, partitions);
    for (uint32_t i = 0; i < partitions; i++) { /* the last run may have ended before its sweep */
        nodes->has_orphans[i] =
            shard_of_partition(shard, (struct partition){(uint16_t)i}) == shard->options.shard_index &&
            cleanup_is_pending(shard, (struct partition){(uint16_t)i});
        nodes->orphaned += nodes->has_orphans[i] ? 1 : 0;
    }
    list_init(&nodes->staged);
    nodes->may_have_staged = ARENA_ARRAY(&shard->permanent, bool, partitions);
    memcpy(nodes->may_have_staged, nodes->has_orphans, partitions * sizeof(bool));
    tree_snapshots_init(&nodes->snapshots, &shard->blobs,
                        shard->load.budget.reply_bytes / SNAPSHOTS_DIVISOR / shard->options.shard_count);
}

void tree_nodes_release(struct shard *shard) {
    struct tree_nodes *nodes = shard->tree_nodes;
    map_release(&nodes->pins);
    map_release(&nodes->owners);
    pool_release(&nodes->pin_pool);
    pool_release(&nodes->owner_pool);
    buffer_release(&nodes->born);
    tree_snapshots_release(&nodes->snapshots);
}

/* ---- keys ---- */

struct view tree_nodes_record_key(uint64_t generation, struct tree_node_id id, uint8_t key[TREE_NODE_KEY_BYTES_MAX]) {
    generation = htole64(generation);
    memcpy(key, &generation, sizeof(generation));
    return view_of(key, (size_t)(varint_store(key + sizeof(generation), id.value) - key));
}

uint64_t tree_nodes_generation_of(struct view key) {
    struct reader reader = reader_of(key);
    uint64_t generation = read_u64(&reader);
    (void)read_varint(&reader);
    return reader_finished(&reader) ? generation : 0;
}

/* The first byte of a record's key stays below 0x80, so that the store cannot take it for the name of a page. */
uint64_t tree_nodes_new_generation(struct shard *shard) {
    uint64_t generation = (rng_next(&shard->rng) & ~UINT64_C(0x80)) | 1;
    tree_nodes_note_birth(shard, generation);
    return generation;
}

void tree_nodes_note_birth(struct shard *shard, uint64_t generation) {
    if (shard->tree_nodes->notes_births) {
        buffer_append(&shard->tree_nodes->born, &generation, sizeof(generation));
    }
}

void tree_nodes_note_orphans(struct shard *shard, struct partition partition) {
    struct tree_nodes *nodes = shard->tree_nodes;
    if (!nodes->has_orphans[partition.value]) {
        nodes->has_orphans[partition.value] = true;
        nodes->orphaned++;
        cleanup_note_pending(shard, partition);
    }
}

/* ---- pins ---- */

static uint64_t pin_hash(uint64_t generation, struct tree_node_id id) {
    return (generation >> 8) + id.value;
}

static struct pin *find_pin(const struct tree_nodes *nodes, uint64_t generation, struct tree_node_id id) {
    struct map_node *node = nodes->pins.size == 0 ? NULL : map_first(&nodes->pins, pin_hash(generation, id));
    for (; node != NULL; node = map_next(node)) {
        struct pin *pin = CONTAINER_OF(node, struct pin, node);
        if (pin->id.value == id.value && pin->owner->node.hash == generation) {
            return pin;
        }
    }
    return NULL;
}

static struct pin *add_pin(struct shard *shard, struct node_owner of, struct tree_node_id id) {
    struct tree_nodes *nodes = shard->tree_nodes;
    struct map_node *found = map_first(&nodes->owners, of.generation);
    struct pin_owner *owner =
        found != NULL ? CONTAINER_OF(found, struct pin_owner, node) : pool_take(&nodes->owner_pool);
    if (found == NULL) {
        list_init(&owner->pins);
        owner->partition = of.partition;
        owner->key = blob_copy(&shard->blobs, of.key);
        map_insert(&nodes->owners, &owner->node, of.generation);
    }
    struct pin *pin = pool_take(&nodes->pin_pool);
    *pin = (struct pin){.owner = owner, .id = id, .status = FOREST_WAITING, .used_round = owner->round};
    map_insert(&nodes->pins, &pin->node, pin_hash(of.generation, id));
    list_push_back(&owner->pins, &pin->link);
    owner->reading++;
    nodes->waits++;
    return pin;
}

/* An error is reported only to the commands that waited for it, so that later ones try the disk again. */
static void drop_unused(struct shard *shard, struct pin_owner *owner, bool drops_all) {
    struct tree_nodes *nodes = shard->tree_nodes;
    struct list_node *next;
    for (struct list_node *link = list_first(&owner->pins); link != NULL; link = next) {
        struct pin *pin = CONTAINER_OF(link, struct pin, link);
        bool is_unused = drops_all || pin->is_outdated || pin->status == FOREST_UNREADABLE ||
                         owner->round - pin->used_round > PIN_ROUNDS;
        next = list_next(&owner->pins, link);
        if (pin->status == FOREST_WAITING || !is_unused) {
            continue;
        }
        if (!pin->is_outdated) {
            map_remove(&nodes->pins, &pin->node);
        }
        list_remove(link);
        blob_give(&shard->blobs, &pin->bytes);
        pool_give(&nodes->pin_pool, pin);
    }
    if (list_empty(&owner->pins)) {
        map_remove(&nodes->owners, &owner->node);
        blob_give(&shard->blobs, &owner->key);
        pool_give(&nodes->owner_pool, owner);
    }
}

static bool is_held(const struct shard *shard, const struct pin_owner *owner) {
    return shard_now(shard).ns < owner->held_until.ns;
}

void tree_nodes_beat(struct shard *shard) {
    struct map_cursor cursor = {0};
    struct map_node *node;
    while (shard->tree_nodes->owners.size > 0 && (node = map_each(&shard->tree_nodes->owners, &cursor)) != NULL) {
        struct pin_owner *owner = CONTAINER_OF(node, struct pin_owner, node);
        const bool is_idle = owner->reading == 0 && !is_held(shard, owner) &&
                             shard_now(shard).ns > instant_after_ms(owner->woken, PIN_IDLE_MS).ns;
        if (!owner->is_kept) {
            drop_unused(shard, owner, is_idle);
        }
    }
}

static struct pin_owner *find_owner(const struct shard *shard, uint64_t generation) {
    const struct map *owners = &shard->tree_nodes->owners;
    return ITEM_OF(owners->size == 0 ? NULL : map_first(owners, generation), struct pin_owner, node);
}

void tree_nodes_keep(struct shard *shard, uint64_t generation, bool keeps) {
    struct pin_owner *owner = find_owner(shard, generation);
    if (owner != NULL) {
        owner->is_kept = keeps;
    }
}

void tree_nodes_hold(struct shard *shard, uint64_t generation) {
    struct pin_owner *owner = find_owner(shard, generation);
    if (owner != NULL) {
        owner->held_until = instant_after_ms(shard_now(shard), PIN_IDLE_MS);
    }
}

bool tree_nodes_are_reading(const struct shard *shard, uint64_t generation, struct instant asked) {
    const struct pin_owner *owner = find_owner(shard, generation);
    return owner != NULL && owner->reading > 0 && owner->woken.ns <= asked.ns;
}

/* ---- reading and writing ---- */

void tree_nodes_delete_record(struct shard *shard, struct partition partition, struct view key) {
    struct storage *storage = &shard->options.storage;
    cache_index_node_scanned(shard, key, 0);
    (void)storage->remove(storage->self, STORAGE_OBJECTS, storage_nodes_of(partition), arena_copy(&shard->scratch, key),
                          DURABILITY_INTERVAL, 0);
}

/* A tree takes a damaged node for a missing one, and may never look at it again. The record is therefore deleted at
 * once: if it became readable again, nothing would free it. */
static enum forest_status read_record(struct shard *shard, struct partition partition, struct view key,
                                      struct view *ret_node) {
    struct storage *storage = &shard->options.storage;
    switch (storage->read(storage->self, STORAGE_OBJECTS, storage_nodes_of(partition), key, ret_node)) {
    case STORAGE_FOUND:
        return FOREST_COMPLETE;
    case STORAGE_PENDING:
        return FOREST_WAITING;
    case STORAGE_ERROR:
        return FOREST_UNREADABLE;
    case STORAGE_DAMAGED:
        tree_nodes_delete_record(shard, partition, key);
        break;
    case STORAGE_ABSENT:
        break;
    }
    return FOREST_DAMAGED;
}

size_t tree_nodes_read_ahead(uint32_t rounds, size_t largest_bytes) {
    enum { LEVELS = 12, NODES_FIRST = 16, DOUBLINGS_MAX = 9, BYTES_MAX = 8 * 1024 * 1024 };
    if (rounds < LEVELS) {
        return 0;
    }
    size_t count = (size_t)NODES_FIRST << (rounds - LEVELS < DOUBLINGS_MAX ? rounds - LEVELS : DOUBLINGS_MAX);
    return count * largest_bytes <= BYTES_MAX ? count : BYTES_MAX / largest_bytes;
}

/* On a busy key the rounds never end, even if each command needs only one path. Nodes that exist therefore justify a
 * small guess, and only guesses that a command has used justify more. */
static size_t limit_read_ahead(const struct pin_owner *owner, size_t count) {
    enum { READS_PER_NODE = 4, UNPROVEN_MAX = 16 };
    size_t unproven = 0;
    size_t proven = 0;
    for (struct list_node *link = list_first(&owner->pins); link != NULL && proven < count;
         link = list_next(&owner->pins, link)) {
        const struct pin *pin = CONTAINER_OF(link, struct pin, link);
        const size_t reads = pin->status == FOREST_COMPLETE ? READS_PER_NODE : 0;
        unproven += pin->cause == PIN_MISSED && unproven < UNPROVEN_MAX ? reads : 0;
        proven += pin->cause == PIN_GUESSED_RIGHT ? reads : 0;
    }
    return unproven + proven < count ? unproven + proven : count;
}

/* Follows the first miss of a round. A list or a stream gives its leaves ascending ids as it grows. */
static void read_ahead(struct shard *shard, struct node_owner of, const struct pin *missed) {
    const struct pin_owner *owner = missed->owner;
    size_t count = owner->reading == 1 ? tree_nodes_read_ahead(owner->round, owner->largest_bytes) : 0;
    count = limit_read_ahead(owner, count);
    uint64_t first = missed->id.value > count / 2 ? missed->id.value - count / 2 : 1;
    for (struct tree_node_id id = {first}; id.value < first + count; id.value++) {
        uint8_t key[TREE_NODE_KEY_BYTES_MAX];
        struct view node;
        if (find_pin(shard->tree_nodes, of.generation, id) == NULL &&
            read_record(shard, of.partition, tree_nodes_record_key(of.generation, id, key), &node) == FOREST_WAITING) {
            add_pin(shard, of, id)->cause = PIN_GUESSED;
        }
    }
}

static enum forest_status load(struct shard *shard, struct node_owner owner, struct tree_node_id id, bool reads_ahead,
                               struct view *ret_node) {
    struct tree_nodes *nodes = shard->tree_nodes;
    struct pin *pin = find_pin(nodes, owner.generation, id);
    uint8_t key[TREE_NODE_KEY_BYTES_MAX];
    nodes->reads++;
    if (pin != NULL) {
        pin->used_round = pin->owner->round;
        pin->cause = pin->cause == PIN_GUESSED && reads_ahead ? PIN_GUESSED_RIGHT : pin->cause;
        *ret_node = blob_view(&pin->bytes);
        return pin->status;
    }
    enum forest_status status =
        read_record(shard, owner.partition, tree_nodes_record_key(owner.generation, id, key), ret_node);
    if (status == FOREST_WAITING) {
        const struct pin *missed = add_pin(shard, owner, id);
        if (reads_ahead) {
            read_ahead(shard, owner, missed);
        }
    }
    return status;
}

enum forest_status tree_nodes_load(struct shard *shard, struct node_owner owner, struct tree_node_id id,
                                   struct view *ret_node) {
    return load(shard, owner, id, true, ret_node);
}

enum forest_status tree_nodes_load_from_disk(struct shard *shard, struct node_owner owner, struct tree_node_id id,
                                             struct view *ret_node) {
    struct storage *storage = &shard->options.storage;
    uint8_t key[TREE_NODE_KEY_BYTES_MAX];
    if (storage->evict != NULL && find_pin(shard->tree_nodes, owner.generation, id) == NULL) {
        storage->evict(storage->self, STORAGE_OBJECTS, storage_nodes_of(owner.partition),
                       tree_nodes_record_key(owner.generation, id, key));
    }
    return load(shard, owner, id, false, ret_node);
}

void tree_nodes_on_read(struct shard *shard, struct view key) {
    struct reader reader = reader_of(key);
    uint64_t generation = read_u64(&reader);
    struct pin *pin = find_pin(shard->tree_nodes, generation, (struct tree_node_id){read_varint(&reader)});
    struct view bytes = {0};
    if (pin == NULL || pin->status != FOREST_WAITING) {
        return;
    }
    struct pin_owner *owner = pin->owner;
    pin->status = read_record(shard, owner->partition, key, &bytes);
    ENSURE(pin->status != FOREST_WAITING);
    pin->bytes = blob_copy(&shard->blobs, pin->status == FOREST_COMPLETE ? bytes : (struct view){0});
    owner->largest_bytes = pin->bytes.size > owner->largest_bytes ? pin->bytes.size : owner->largest_bytes;
    if (--owner->reading > 0) {
        return;
    }
    owner->round += owner->is_kept ? 0 : 1;
    owner->woken = shard_now(shard);
    bool still_waits = replica_wake(shard, blob_view(&owner->key));
    if (!owner->is_kept) {
        drop_unused(shard, owner, !still_waits && !is_held(shard, owner));
    }
}

/* Work that needs many nodes would never have them all, if each write to the key made it load some of them again. */
static void replace_pin(struct shard *shard, struct pin *old, struct view node) {
    struct tree_nodes *nodes = shard->tree_nodes;
    old->is_outdated = true;
    map_remove(&nodes->pins, &old->node);
    if (node.size > 0 && !old->owner->is_kept) {
        struct pin *pin = pool_take(&nodes->pin_pool);
        *pin = (struct pin){.owner = old->owner,
                            .id = old->id,
                            .status = FOREST_COMPLETE,
                            .used_round = old->used_round,
                            .bytes = blob_copy(&shard->blobs, node)};
        map_insert(&nodes->pins, &pin->node, pin_hash(old->owner->node.hash, old->id));
        list_push_back(&old->owner->pins, &pin->link);
    }
}

/* The write has usually just read the node, so it is in memory. */
static void save_for_snapshots(struct shard *shard, struct node_owner owner, struct tree_node_id id) {
    struct view node = {0};
    if (tree_snapshots_need(&shard->tree_nodes->snapshots, owner.generation, id)) {
        const bool is_read = load(shard, owner, id, false, &node) == FOREST_COMPLETE;
        tree_snapshots_save(&shard->tree_nodes->snapshots, owner.generation, id, is_read ? node : (struct view){0});
    }
}

void tree_nodes_store(struct shard *shard, struct node_owner owner, const struct forest_change *changes, uint32_t count,
                      enum durability durability) {
    struct storage *storage = &shard->options.storage;
    struct tree_nodes *nodes = shard->tree_nodes;
    struct partition partition = storage_nodes_of(owner.partition);
    for (uint32_t i = 0; nodes->snapshots.histories.size > 0 && i < count; i++) {
        save_for_snapshots(shard, owner, changes[i].id);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint8_t room[TREE_NODE_KEY_BYTES_MAX];
        struct view key = tree_nodes_record_key(owner.generation, changes[i].id, room);
        struct pin *pin = find_pin(nodes, owner.generation, changes[i].id);
        if (pin != NULL && pin->status != FOREST_WAITING) {
            replace_pin(shard, pin, changes[i].node);
        }
        if (changes[i].node.size > 0) {
            (void)storage->write(storage->self, STORAGE_OBJECTS, partition, key, changes[i].node, durability, 0);
        } else {
            (void)storage->remove(storage->self, STORAGE_OBJECTS, partition, key, durability, 0);
        }
    }
    cache_index_nodes_stored(shard, owner.key, owner.generation, changes, count);
    nodes->writes += count;
}
