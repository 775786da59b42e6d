#include "replica/absences.h"

#include "orset/print.h"
#include "shared/shard_state.h"

enum { ABSENCES_MAX = 16384 /* about 1 MiB */, ABSENCES_PER_SLAB = 64 };

/* The key's seeded hash stands for its name. */
struct absence {
    struct map_node node;
    struct list_node use;
    struct partition partition;
    uint64_t since;
    struct hybrid_time last_write; /* of the key's tombstone or expired value */
};

static struct absence *find(const struct shard *shard, struct view key) {
    const struct map *map = &shard->absences->by_key;
    return ITEM_OF(map->size > 0 ? map_first(map, hash64(key, shard->options.place_seed)) : NULL, struct absence, node);
}

static void drop(struct absences *absences, struct absence *absence) {
    map_remove(&absences->by_key, &absence->node);
    list_remove(&absence->use);
    pool_give(&absences->pool, absence);
}

static void shrink_to(struct absences *absences, size_t count) {
    struct list_node *node;
    while (absences->by_key.size > count && (node = list_first(&absences->by_use)) != NULL) {
        drop(absences, CONTAINER_OF(node, struct absence, use));
    }
}

void absences_init(struct absences *absences) {
    map_init(&absences->by_key, 0);
    list_init(&absences->by_use);
    pool_init(&absences->pool, sizeof(struct absence), ABSENCES_PER_SLAB);
    absences->latest = 0;
}

void absences_release(struct absences *absences) {
    shrink_to(absences, 0);
    map_release(&absences->by_key);
    pool_release(&absences->pool);
}

uint64_t absences_watch(struct shard *shard, struct partition partition, struct view key, const struct object *object) {
    struct absences *absences = shard->absences;
    if (object_print(object, shard_wall(shard)) != 0) {
        return 0;
    }
    absences->latest = hybrid_time_max(shard_time(shard), (struct hybrid_time){absences->latest + 1}).value;
    struct absence *absence = find(shard, key);
    if (absence != NULL) {
        list_remove(&absence->use);
    } else {
        shrink_to(absences, ABSENCES_MAX - 1);
        absence = pool_take(&absences->pool);
        *absence = (struct absence){.partition = partition, .since = absences->latest};
        map_insert(&absences->by_key, &absence->node, hash64(key, shard->options.place_seed));
    }
    absence->last_write = object_last_write(object);
    list_push_back(&absences->by_use, &absence->use);
    return absences->latest;
}

uint64_t absences_since(const struct shard *shard, struct view key) {
    const struct absence *absence = find(shard, key);
    return absence != NULL ? absence->since : 0;
}

void absences_on_store(struct shard *shard, struct view key, const struct object *object) {
    struct absence *absence = find(shard, key);
    if (absence != NULL &&
        (object_last_write(object).value > absence->last_write.value || object_has_live(object, shard_wall(shard)))) {
        drop(shard->absences, absence);
    }
}

void absences_forget(struct shard *shard, struct partition partition) {
    struct absences *absences = shard->absences;
    LIST_FOR_EACH_SAFE (struct absence, absence, use, &absences->by_use) {
        if (absence->partition.value == partition.value) {
            drop(absences, absence);
        }
    }
}
