#include "global/routing.h"

#include "global/definitions.h"
#include "global/departures.h"
#include "ring/regions.h"
#include "tables/recovery/rebuild.h"

static const struct result done = {.outcome = OUTCOME_DONE};

/* ---- choosing ---- */

/* A stored name would let a client choose a replica, and avoid the rules for the table's name. */
static bool is_client_name(struct view name) {
    return client_name(name).size == name.size;
}

struct table_replica *route_addressed(const struct shard *core, const struct replica_set *set,
                                      struct view signed_region) {
    struct table_replica *member = replica_set_listed(set, signed_region);
    member = member != NULL ? member : replica_set_listed(set, local_region(core));
    return member != NULL ? member : &set->members[0];
}

bool route_addresses(const struct shard *core, const struct table *table, struct view signed_region) {
    return !table_is_global(table) ||
           route_addressed(core, &table->replicas, signed_region) == table_own_replica(table);
}

static bool hides(const struct route *route, const struct table *table) {
    return table != NULL && !route->ignores_departures &&
           table_is_hidden_from(route->task->scheduler->core, table, route->signed_region);
}

/* Whether the replica serves, or its clients wait for the end of a switch. */
static bool has_clients(const struct table_replica *member) {
    return member != NULL && (member->phase == REPLICA_ACTIVE || member->phase == REPLICA_SWITCHING ||
                              (member->phase == REPLICA_LEAVING && member->has_served));
}

/* Returns NULL if the request must wait. Clients that have fallen back to a replica wait for its switches as its own
 * clients do, or they could miss their last writes. A damaged replica serves only if all are damaged, because an update
 * of an item that it has lost would win everywhere. */
static struct table_replica *choose(const struct route *route, const struct replica_set *set) {
    const struct shard *core = route->task->scheduler->core;
    struct table_replica *addressed = route_addressed(core, set, route->signed_region);
    /* The request would have gone to this node's region before its own region was listed. */
    struct table_replica *chosen = has_clients(addressed) ? addressed : replica_set_listed(set, local_region(core));
    for (uint32_t place = 0; place < set->count && !has_clients(chosen); place++) {
        chosen = &set->members[place];
    }
    if (has_clients(chosen)) {
        return chosen->phase == REPLICA_ACTIVE ? chosen : NULL;
    }
    return addressed->has_served && addressed->phase == REPLICA_JOINING ? addressed : &set->members[0];
}

/* Whether the request belongs here by the replica's own definition, which is what its buckets check. */
static bool serves(const struct route *route, const struct table *table) {
    if (table == NULL || !table_is_global(table)) {
        return table != NULL && region_of_name(table->name).size == 0;
    }
    return !table->is_deleting && !replica_has_new_loss(table) &&
           choose(route, &table->replicas) == table_own_replica(table);
}

/* ---- reading ---- */

static struct table *cached(const struct route *route, struct view name) {
    return route->trusts_cache ? catalogue_cached(&route->tables->catalogue, route->task, name) : NULL;
}

static struct result read_latest(struct route *route, struct view name, struct table **ret_table) {
    const bool may_use_copy = route->may_use_copy && region_of_name(name).size == 0 &&
                              catalogue_is_elsewhere(route->task->scheduler->core, VIEW(""));
    route->may_be_outdated |= may_use_copy;
    *ret_table = NULL;
    return (may_use_copy ? catalogue_read_or_copy : catalogue_read)(&route->tables->catalogue, route->task, name,
                                                                    ret_table);
}

/* A replica that is being deleted counts as missing, and so does the definition of an earlier one. */
static struct result read_replica(struct route *route, const struct table *original, const struct table_replica *member,
                                  struct table **ret_table) {
    const struct result result =
        read_latest(route, stored_name(original->name, member->region, route->task->arena), ret_table);
    const struct table *table = *ret_table;
    if (table != NULL && (table->is_deleting || !table_is_global(table) || table_primary(table)->id != member->id)) {
        *ret_table = NULL;
    }
    return result;
}

/* Outside the home, this region's copy of the shared catalogue leads to the addressed replica without a round trip,
 * also while the home is unreachable. Returns NULL if that replica is not regional, or cannot be read, or if
 * the copy hides the table. */
static struct table *find_by_copy(struct route *route, struct view name) {
    const struct shard *core = route->task->scheduler->core;
    if (!catalogue_is_elsewhere(core, VIEW(""))) {
        return NULL;
    }
    struct task *task = route->task;
    const struct instant until = task->until;
    const bool reaches_home = region_is_reachable(core, VIEW(""));
    task->until = reaches_home ? task_moment(task).now : until; /* the home can be asked too */
    const struct table *copy = catalogue_read_copy(task, name);
    route->is_hidden = hides(route, copy);
    const struct table_replica *member = copy != NULL && table_is_global(copy) && !route->is_hidden
                                             ? route_addressed(core, &copy->replicas, route->signed_region)
                                             : NULL;
    struct table *table = NULL;
    task->until = until;
    /* Waiting for an unreachable replica would use up the time of a request that belongs to another one. */
    if (member != NULL && member->region.size > 0 && (!reaches_home || region_is_reachable(core, member->region))) {
        (void)read_replica(route, copy, member, &table);
    }
    return table;
}

/* ---- items ---- */

static struct table *find_cached_replica(const struct route *route, struct view name) {
    const struct shard *core = route->task->scheduler->core;
    const struct view regions[] = {route->signed_region, local_region(core)};
    for (size_t i = 0; i < 2 && ring_has_regions(core_cluster(core).ring); i++) {
        struct table *table =
            region_exists(core, regions[i]) ? cached(route, stored_name(name, regions[i], route->task->arena)) : NULL;
        if (serves(route, table)) {
            return table;
        }
    }
    return NULL;
}

/* Sets no table if the request must wait. The original may not know yet that a replica has lost data. */
static struct result find_by_original(struct route *route, struct table *original, struct table **ret_table) {
    const struct replica_set set = replica_set_copy(&original->replicas, route->task->arena);
    struct table_replica *addressed = route_addressed(route->task->scheduler->core, &set, route->signed_region);
    struct table *table = NULL;
    *ret_table = NULL;
    /* A leaving replica serves until it has heard of that. */
    if (addressed->phase == REPLICA_LEAVING &&
        read_replica(route, original, addressed, &table).outcome == OUTCOME_DONE && serves(route, table)) {
        *ret_table = table;
    }
    for (struct table_replica *member; *ret_table == NULL && (member = choose(route, &set)) != NULL;) {
        table = original;
        const struct result result = member->region.size > 0 ? read_replica(route, original, member, &table) : done;
        if (result.outcome != OUTCOME_DONE) {
            return result;
        }
        if (table == NULL || (replica_has_new_loss(table) && member->phase == REPLICA_ACTIVE)) {
            ENSURE(member->phase != REPLICA_PLANNED);
            member->phase = table == NULL ? REPLICA_PLANNED : REPLICA_JOINING;
        } else if (table->replicas.revision == set.revision || serves(route, table)) {
            *ret_table = table;
        } else {
            break;
        }
    }
    return done;
}

static bool is_leaving(const struct table *replica) {
    const struct table_replica *own = replica != NULL ? table_own_replica(replica) : NULL;
    return own != NULL && own->phase == REPLICA_LEAVING && own->active_in != 0;
}

/* Only the home can end a switch, so a LEAVING replica that is cut off from it goes back to draining by itself. Returns
 * NULL unless the addressed replica serves afterwards. */
static struct table *resume_without_home(struct route *route, struct view name) {
    struct task *task = route->task;
    task_renew(task);
    struct table *replica = find_by_copy(route, name);
    if (is_leaving(replica)) {
        const struct view stored = table_encode(replica, task->arena);
        table_resume_draining(replica, table_own_replica(replica), task->arena);
        const struct view resumed = table_encode(replica, task->arena);
        if (catalogue_swap(&route->tables->catalogue, task, replica->name, stored, resumed).outcome != OUTCOME_DONE) {
            replica = find_by_copy(route, name); /* another request may have done the same */
        }
    }
    return serves(route, replica) ? replica : NULL;
}

/* `was_leaving` is true if the request has just found the addressed replica LEAVING. */
static struct result find_latest(struct route *route, struct view name, bool was_leaving, struct table **ret_table) {
    do {
        struct table *original = NULL;
        if (was_leaving && !region_is_reachable(route->task->scheduler->core, VIEW(""))) {
            was_leaving = false;
            if ((*ret_table = resume_without_home(route, name)) != NULL) {
                return done;
            }
        }
        struct result result = read_latest(route, name, &original);
        if (was_leaving && result.outcome != OUTCOME_DONE) {
            *ret_table = resume_without_home(route, name);
            return *ret_table != NULL ? done : result;
        }
        *ret_table = original;
        if (result.outcome != OUTCOME_DONE || original == NULL || !table_is_global(original) || original->is_deleting) {
            return result;
        }
        result = find_by_original(route, original, ret_table);
        if (result.outcome != OUTCOME_DONE || *ret_table != NULL) {
            return result;
        }
    } while (task_sleep(route->task));
    return result_refused(
        REASON_NONE,
        VIEW("The table's replica in this region is being added or removed; nothing was done. Retry shortly"));
}

/* A cached original may predate this region's replica. Its buckets would say so, but they may be unreachable. */
static bool may_hide_replica(const struct route *route, const struct table *original) {
    const struct shard *core = route->task->scheduler->core;
    return catalogue_is_elsewhere(core, VIEW("")) &&
           (!catalogue_is_fresh(&route->tables->catalogue, original->name, task_moment(route->task).now) ||
            (table_is_global(original) &&
             route_addressed(core, &original->replicas, route->signed_region)->region.size > 0));
}

/* The copy may be outdated, so it has the last word on a hidden table only while the home is unreachable. */
static struct result find_items(struct route *route, struct view name, struct table **ret_table) {
    struct table *table = find_cached_replica(route, name);
    struct table *original = table == NULL ? cached(route, name) : NULL;
    bool was_leaving = false;
    original = serves(route, original) ? original : NULL;
    if (table == NULL && (original == NULL || may_hide_replica(route, original))) {
        table = find_by_copy(route, name);
        was_leaving = is_leaving(table);
        if (serves(route, table) || route->is_hidden) {
            catalogue_forget(&route->tables->catalogue, name);
            original = NULL;
        } else {
            catalogue_confirm(&route->tables->catalogue, name, task_moment(route->task).now);
            table = NULL;
        }
    }
    *ret_table = table != NULL ? table : original;
    route->may_be_outdated |= *ret_table != NULL;
    if (*ret_table != NULL || (route->is_hidden && !region_is_reachable(route->task->scheduler->core, VIEW("")))) {
        return done;
    }
    route->is_hidden = false;
    return find_latest(route, name, was_leaving, ret_table);
}

/* After DeleteTable, only the region's own replica may still serve its requests. */
struct result route_to_items(struct route *route, struct view name, struct table **ret_table) {
    const struct shard *core = route->task->scheduler->core;
    *ret_table = NULL;
    const struct result result = is_client_name(name) ? find_items(route, name, ret_table) : done;
    if (*ret_table != NULL && table_is_deleted_for(core, *ret_table, route->signed_region) &&
        !view_equal(region_of_name((*ret_table)->name), request_region(core, route->signed_region))) {
        route->is_hidden = true;
        *ret_table = NULL;
    }
    return result;
}

/* ---- tables ---- */

struct result route_to_table(struct route *route, struct view name, struct table **ret_table) {
    const struct shard *core = route->task->scheduler->core;
    if (!is_client_name(name)) {
        *ret_table = NULL;
        return done;
    }
    struct table *table = find_by_copy(route, name);
    if (table != NULL && route_addresses(core, table, route->signed_region) && !hides(route, table)) {
        *ret_table = table;
        return done;
    }
    struct result result = read_latest(route, name, ret_table);
    route->is_hidden = hides(route, *ret_table);
    *ret_table = route->is_hidden ? NULL : *ret_table;
    const struct table *original = *ret_table;
    if (original == NULL || !table_is_global(original)) {
        return result;
    }
    const struct table_replica *member = route_addressed(core, &original->replicas, route->signed_region);
    table = NULL;
    result = member->region.size > 0 ? read_replica(route, original, member, &table) : result;
    *ret_table = table != NULL || result.outcome != OUTCOME_DONE ? table : *ret_table;
    return result;
}

struct result route_to_stored(struct route *route, struct view name, struct table **ret_table) {
    *ret_table = cached(route, name);
    route->may_be_outdated |= *ret_table != NULL;
    return *ret_table != NULL ? done : read_latest(route, name, ret_table);
}
