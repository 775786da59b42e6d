#include "rdb/group.h"

size_t rdb_group_add_consumer(struct rdb_group *group, struct view name, struct arena *arena) {
    group->consumers = arena_grow(arena, group->consumers, group->consumer_count, sizeof(*group->consumers));
    group->consumers[group->consumer_count] = (struct rdb_consumer){.name = name};
    return group->consumer_count++;
}

size_t rdb_group_consumer(struct rdb_group *group, struct name_index *names, struct view name) {
    uint32_t index = name_index_find(names, name);
    if (index < names->count) {
        return index;
    }
    name = arena_copy(names->arena, name);
    (void)name_index_add(names, name);
    return rdb_group_add_consumer(group, name, names->arena);
}

void rdb_group_add_pending(struct rdb_group *group, struct rdb_pending pending, struct arena *arena) {
    group->pending = arena_grow(arena, group->pending, group->pending_count, sizeof(pending));
    group->pending[group->pending_count++] = pending;
}
