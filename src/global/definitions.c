#include "global/definitions.h"

#include "base/numbers.h"
#include "tables/growth/growth.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/streams.h"

/* ---- the original ---- */

void original_revise(struct table *original, bool resyncs) {
    struct replica_set *set = &original->replicas;
    set->revision = ++original->version;
    set->resync = resyncs || set->resync == 0 ? set->revision : set->resync;
    if (set->count <= 1) {
        *set = (struct replica_set){0};
        original->published_revision = 0;
    }
}

/* Equal ranges need no directory, so the set alone says which buckets a replica begins with. */
void original_plan_replica(struct shard *core, const struct table *original, struct table_replica *member) {
    member->id = core_random(core) >> 1;
    member->bucket_count = table_buckets(original);
    member->phase = REPLICA_PLANNED;
    member->loss_ms = core_region_lost_ms(core, member->region);
}

static void make_global(struct table *original, struct arena *arena) {
    struct replica_set *set = &original->replicas;
    if (set->count == 0) {
        *set = replica_set_copy(&(struct replica_set){.id = table_primary(original)->id}, arena);
        set->members[set->count++] = (struct table_replica){.id = set->id,
                                                            .bucket_count = original->bucket_count,
                                                            .phase = REPLICA_ACTIVE,
                                                            .has_served = true,
                                                            .loss_ms = loss_ms_of_version(original->version)};
    }
}

/* The set can be full only of regions that are gone, until the next review. */
void original_add_replica(struct shard *core, struct table *original, struct view region, struct arena *arena) {
    struct replica_set *set = &original->replicas;
    make_global(original, arena);
    ENSURE(replica_set_listed(set, region) == NULL);
    original->departures = departures_without(original->departures, region, arena);
    if (set->count < TABLE_REPLICAS_MAX) {
        struct table_replica *member = &set->members[set->count++];
        *member = (struct table_replica){.region = arena_copy(arena, region)};
        original_plan_replica(core, original, member);
    }
}

void original_add_region(struct shard *core, struct table *original, struct view region, struct arena *arena) {
    make_global(original, arena);
    if (view_equal(region, catalogue_home(core)) && original->replicas.home.size == 0) {
        original->replicas.home = arena_copy(arena, region);
        original->departures = departures_without(original->departures, region, arena);
    } else {
        original_add_replica(core, original, region, arena);
    }
}

void original_drop_replica(struct table *original, struct table_replica *member, struct arena *arena) {
    struct replica_set *set = &original->replicas;
    ENSURE(member > set->members && member < set->members + set->count);
    original->departures = departures_with(original->departures, member->region, DEPARTURE_REMOVED, arena);
    set->count--;
    memmove(member, member + 1, (size_t)(set->members + set->count - member) * sizeof(*member));
}

void table_resume_draining(struct table *table, struct table_replica *member, struct arena *arena) {
    if (member->phase == REPLICA_LEAVING) {
        member->phase = member->active_in != 0 ? REPLICA_ACTIVE : REPLICA_JOINING;
        table->departures = departures_with(table->departures, member->region, DEPARTURE_REMOVED, arena);
    }
}

void original_cancel_removal(struct table *original, struct table_replica *member, struct arena *arena) {
    table_resume_draining(original, member, arena);
    original->departures = departures_without(original->departures, member->region, arena);
}

/* ---- the other replicas ---- */

static struct table_index copy_of_index(struct shard *core, const struct table_index *model) {
    struct table_index index = *model;
    index.id = model->kind == INDEX_GLOBAL ? core_random(core) >> 1 : model->id;
    index.added_in = index.previous_id = 0;
    index.splits = VIEW("");
    return index;
}

static void copy_tag(struct table *table, const struct table *model, struct view name, struct arena *arena) {
    if (table_has_tag(model, name)) {
        table->tags = attribute_map_with(table->tags, name, attribute_get(model->tags, name), arena);
    }
}

/* The version is that of the member's last loss. After a later one, the first reader starts a rebuild, which finds any
 * buckets that have outlived a lost definition. */
struct table *replica_new(struct shard *core, const struct table *model, const struct table_replica *member,
                          struct arena *arena) {
    const uint64_t now_ms = core_moment(core).wall.ms;
    struct table *table = ARENA_ARRAY(arena, struct table, 1);
    *table = (struct table){.name = stored_name(client_name(model->name), member->region, arena),
                            .bucket_count = member->bucket_count,
                            .grows = model->grows,
                            .version = first_version_after_loss(member->loss_ms),
                            .finished_version = first_version_after_loss(member->loss_ms),
                            .indexes = ARENA_ARRAY(arena, struct table_index, INDEXES_MAX),
                            .ttl_attribute = model->ttl_attribute,
                            .ending_ttl = model->ending_ttl,
                            .replicas = model->replicas,
                            .departures = model->departures,
                            .created_ms = now_ms,
                            .echoed = model->echoed};
    if (model->stream.is_enabled) {
        table->stream = (struct table_stream){now_ms, model->stream.view, true};
    }
    for (const struct table_index *index = model->indexes; index < model->indexes + model->index_count; index++) {
        if (index->deleted_in == 0) {
            table->indexes[table->index_count++] = copy_of_index(core, index);
        }
    }
    table->indexes[0].id = member->id;
    copy_tag(table, model, BUCKETS_TAG, arena);
    copy_tag(table, model, SPLIT_BYTES_TAG, arena);
    return table;
}

static bool have_same_rows(const struct table_index *a, const struct table_index *b) {
    bool are_same = a->key_count == b->key_count && a->partition_key_count == b->partition_key_count &&
                    a->projection == b->projection && attribute_equal(a->included, b->included);
    for (uint32_t i = 0; are_same && i < a->key_count; i++) {
        are_same = a->keys[i].type == b->keys[i].type && view_equal(a->keys[i].name, b->keys[i].name);
    }
    return are_same;
}

static void delete_unwanted_indexes(struct table *replica, const struct table *original) {
    for (struct table_index *index = replica->indexes; index < replica->indexes + replica->index_count; index++) {
        const struct table_index *wanted = index_is_live_global(index) ? table_find_index(original, index->name) : NULL;
        if (wanted != NULL && index_is_live_global(wanted) && have_same_rows(index, wanted)) {
            index->throughput = wanted->throughput;
        } else if (index_is_live_global(index)) {
            index->deleted_in = ++replica->version;
        }
    }
}

/* Returns whether the replica has them all now. */
static bool add_missing_indexes(struct shard *core, struct table *replica, const struct table *original,
                                struct arena *arena) {
    struct table_index *indexes = ARENA_ARRAY(arena, struct table_index, INDEXES_MAX);
    bool has_all = true;
    replica->indexes = memcpy(indexes, replica->indexes, replica->index_count * sizeof(*indexes));
    for (const struct table_index *wanted = original->indexes; wanted < original->indexes + original->index_count;
         wanted++) {
        const struct table_index *present = table_find_index(replica, wanted->name);
        if (!index_is_live_global(wanted) || (present != NULL && present->deleted_in == 0)) {
            continue;
        }
        if (present != NULL || replica->index_count == INDEXES_MAX) {
            has_all = false;
            continue;
        }
        struct table_index *index = &indexes[replica->index_count++];
        *index = copy_of_index(core, wanted);
        index->splits = table_primary(replica)->splits;
        replica->rebuilt_in = index->added_in = ++replica->version;
    }
    return has_all;
}

static void follow_stream(struct table *replica, const struct table_stream *wanted, uint64_t now_ms,
                          struct arena *arena) {
    if (wanted->is_enabled && (!replica->stream.is_enabled || replica->stream.view != wanted->view)) {
        stream_begin(replica, wanted->view, now_ms, now_ms, arena);
    } else if (!wanted->is_enabled && replica->stream.is_enabled) {
        stream_end(replica, now_ms, arena);
    }
}

bool replica_follow(struct shard *core, struct table *replica, const struct table *original, struct arena *arena) {
    ENSURE(replica->replicas.revision <= original->replicas.revision);
    if (replica->replicas.revision < original->replicas.revision) {
        replica->version++;
        replica->replicas = original->replicas;
        replica->departures = original->departures;
        replica->echoed = original->echoed;
        replica->ending_ttl = original->ending_ttl;
        replica->indexes[0].throughput = table_primary(original)->throughput;
        follow_stream(replica, &original->stream, core_moment(core).wall.ms, arena);
        if (!view_equal(replica->ttl_attribute, original->ttl_attribute)) {
            replica->ttl_attribute = original->ttl_attribute;
            replica->rebuilt_in = original->ttl_attribute.size > 0 ? replica->version : replica->rebuilt_in;
        }
        delete_unwanted_indexes(replica, original);
    }
    return add_missing_indexes(core, replica, original, arena);
}
