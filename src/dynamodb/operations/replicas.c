/* Adds, removes and shows the replicas of global tables. A request only edits the original's definition, and a review
 * (global/review.h) does the rest. */
#include "dynamodb/operations/table_fields.h"
#include "global/definitions.h"
#include "global/departures.h"
#include "items/text.h"
#include "ring/regions.h"
#include "tables/streams/streams.h"

/* Terraform recognises a replica that is gone by this text. */
#define NO_SUCH_REPLICA "Replica specified in the Replica Update or Replica Delete action of the request was not found"

static struct shard *core_of(const struct api_call *call) {
    return call->task.scheduler->core;
}

/* Empty for an original that is no region's replica. */
static struct view listed_region(const struct replica_set *set, const struct table_replica *member) {
    return member == set->members ? set->home : member->region;
}

void check_unprotected(struct api_call *call, const struct table *table) {
    if (table->is_protected) {
        (void)api_check(
            call, VIEW("Resource cannot be deleted as it is currently protected against deletion. Disable deletion "
                       "protection first."));
    }
}

/* ---- regions without a replica ---- */

static struct view own_region(const struct api_call *call) {
    return arena_copy(call->arena, request_region(core_of(call), call->request.region));
}

static bool loses_tag(const struct table *old, const struct table *edited) {
    struct named_attribute tag;
    for (struct reader reader = reader_of(old->tags.bytes); attribute_next_entry(&reader, &tag);) {
        if (!attribute_equal(tag.value, attribute_get(edited->tags, tag.name))) {
            return true;
        }
    }
    return false;
}

static void refuse_fallback(struct api_call *call, const struct table *table) {
    const struct view region = region_of_name(table->name);
    (void)api_check(call, FORMAT(call->arena,
                                 "The table % has no replica in %, so this would change or delete the table of "
                                 "another region. To do that, sign the request for %",
                                 client_name(table->name), own_region(call),
                                 region.size > 0 ? region : original_owner(core_of(call), table)));
}

void check_own_settings(struct api_call *call, const struct table *old, const struct table *edited) {
    const struct view region = region_of_name(old->name);
    const bool is_own = region.size > 0 ? view_equal(region, own_region(call))
                                        : original_belongs_to(core_of(call), old, own_region(call));
    if (!is_own && (edited->recovery_days < old->recovery_days || (old->is_protected && !edited->is_protected) ||
                    loses_tag(old, edited))) {
        refuse_fallback(call, old);
    }
}

struct view name_taken_message(struct api_call *call, struct view name, const struct table *table) {
    if (table == NULL || !call_hides_table(call, table)) {
        return FORMAT(call->arena, "Table already exists: %", name);
    }
    return FORMAT(call->arena,
                  "Table already exists: %. It was deleted in %, but all regions share its name. Add a replica in % "
                  "with UpdateTable in another region, or delete the table there too",
                  name, own_region(call), own_region(call));
}

/* ---- adding ---- */

static bool check_region(struct api_call *call, struct view name) {
    const struct ring *ring = core_cluster(core_of(call)).ring;
    struct buffer names = {0};
    if (!ring_has_regions(ring)) {
        return api_check(call, FORMAT(call->arena,
                                      "The cluster has no regions, so it cannot have a replica in %. Its tables are "
                                      "replicated across its nodes; add regions with 'gramme cluster region'",
                                      name));
    }
    if (ring_has_serving_region(ring, name)) {
        return true;
    }
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        if (ring_region_state(ring, region) == REGION_SERVING) {
            text_list_add(&names, view_of_string(ring_region_name(ring, region)));
        }
    }
    return api_check(call, FORMAT(call->arena, "The cluster has no region %. RegionName must be one of: %", name,
                                  arena_adopt(call->arena, &names)));
}

/* A request that names its own region wants a replica there, beside the table in the home. A region that has lost its
 * replica must not take the table over from the home. Returns an empty name if the table has been deleted in the home,
 * because no other region has asked for a replica. */
static struct view first_region(const struct api_call *call, const struct table *original, struct view added) {
    const struct shard *core = core_of(call);
    const bool is_signed =
        call->request.region.size > 0 && ring_has_serving_region(core_cluster(core).ring, call->request.region);
    const struct view own = is_signed ? call->request.region : local_region(core);
    const bool is_first = !view_equal(own, added) && ring_has_serving_region(core_cluster(core).ring, own) &&
                          original_belongs_to(core, original, own);
    if (is_first) {
        return own;
    }
    return original_belongs_to(core, original, catalogue_home(core)) ? catalogue_home(core) : VIEW("");
}

static void add_region(struct api_call *call, struct table *original, struct view region) {
    struct table_replica *present = replica_set_listed(&original->replicas, region);
    if (!check_region(call, region)) {
        return;
    }
    const struct view first = first_region(call, original, region);
    if (present != NULL && table_removes_replica(original, present)) {
        original_cancel_removal(original, present, call->arena);
        return;
    }
    if (present != NULL) { /* Terraform goes on after the words "already exist" */
        (void)api_check(call,
                        FORMAT(call->arena, "A replica of the table % already exists in %", original->name, region));
        return;
    }
    const bool needs_first = !table_is_global(original) && first.size > 0;
    if (needs_first && !view_equal(first, region)) {
        original_add_region(core_of(call), original, first, call->arena);
    } else if (needs_first && departures_find(original->departures, region) == DEPARTURE_NONE) {
        (void)api_check(call, FORMAT(call->arena, "The table % already has a replica in %", original->name, region));
        return;
    }
    original_add_region(core_of(call), original, region, call->arena);
}

/* ---- removing ---- */

static void check_replica_unprotected(struct api_call *call, const struct table *original,
                                      const struct table_replica *member) {
    const struct table *replica =
        member->region.size > 0 ? call_read_definition(call, stored_name(original->name, member->region, call->arena))
                                : original;
    if (replica != NULL) {
        check_unprotected(call, replica);
    }
}

/* The departure begins the removal of a regional replica. The original stays, because regions without one use it. */
static void remove_member(struct api_call *call, struct table *original, struct table_replica *member,
                          enum departure departure) {
    if (!table_removes_replica(original, member)) {
        check_replica_unprotected(call, original, member);
    }
    original->departures =
        departures_with(original->departures, listed_region(&original->replicas, member), departure, call->arena);
    if (member->region.size == 0) {
        original->replicas.home = VIEW("");
    }
    /* The home's consumers must see their stream end. Regions without a replica get a new one. */
    if (member->region.size == 0 && departure >= DEPARTURE_DELETED && original->stream.is_enabled) {
        const uint64_t now_ms = task_moment(&call->task).wall.ms;
        stream_begin(original, original->stream.view, now_ms, now_ms, call->arena);
    }
}

static struct view list_other_regions(struct api_call *call, const struct table *original,
                                      const struct table_replica *own) {
    const struct replica_set *set = &original->replicas;
    struct buffer names = {0};
    for (uint32_t place = 0; place < set->count; place++) {
        const struct table_replica *member = &set->members[place];
        if (member != own && !table_removes_replica(original, member) && listed_region(set, member).size > 0) {
            text_list_add(&names, listed_region(set, member));
        }
    }
    return arena_adopt(call->arena, &names);
}

bool remove_own_region(struct api_call *call, struct table *original) {
    const struct view region = own_region(call);
    struct table_replica *own = replica_set_listed(&original->replicas, region);
    const struct view others = list_other_regions(call, original, own);
    const bool is_leaving = own != NULL && table_removes_replica(original, own);
    if (is_leaving && departures_find(original->departures, region) < DEPARTURE_DELETED) {
        return api_fail(
            call, API_IN_USE,
            FORMAT(call->arena, "UpdateTable is already removing the replica of % in %", original->name, region));
    }
    if (own != NULL && (others.size > 0 || is_leaving)) {
        remove_member(call, original, own,
                      view_equal(region, call->request.region) ? DEPARTURE_DELETED : DEPARTURE_DELETED_AT_NODES);
        return false;
    }
    if (others.size > 0) {
        return api_fail(call, API_IN_USE,
                        FORMAT(call->arena, "The table % has no replica in this region. Delete its replicas in: %",
                               original->name, others));
    }
    if (own != NULL) {
        check_replica_unprotected(call, original, own);
    } else if (!original_belongs_to(core_of(call), original, region)) {
        refuse_fallback(call, original);
    }
    return call_is_valid(call);
}

/* ---- ReplicaUpdates ---- */

static struct view read_region(struct fields action, const struct table *original) {
    check_replica_overrides(action, original);
    return field_string(action, "RegionName", REQUIRED, BETWEEN(1, UINT8_MAX));
}

static void edit_replica(struct fields element, struct table *original) {
    struct api_call *call = element.call;
    const struct fields creation = field_object(element, "Create", OPTIONAL);
    const struct fields deletion = field_object(element, "Delete", OPTIONAL);
    const struct fields update = field_object(element, "Update", OPTIONAL);
    if ((creation.object != NULL) + (deletion.object != NULL) + (update.object != NULL) != 1) {
        (void)api_check(call,
                        VIEW(INVALID_PARAMETER "A ReplicationGroupUpdate must have one of Create, Update and Delete"));
        return;
    }
    const struct view region = read_region(creation.object != NULL   ? creation
                                           : deletion.object != NULL ? deletion
                                                                     : update,
                                           original);
    struct table_replica *member = replica_set_listed(&original->replicas, region);
    if (!call_is_valid(call)) {
        return;
    }
    if (creation.object != NULL) {
        add_region(call, original, region);
    } else if (member == NULL) {
        (void)api_check(call, FORMAT(call->arena, NO_SUCH_REPLICA ": %", region));
    } else if (deletion.object != NULL) {
        remove_member(call, original, member, DEPARTURE_REMOVED);
    }
}

bool edit_replicas(struct fields fields, struct table *original) {
    const struct json_value *given = json_value_field(fields.object, VIEW("ReplicaUpdates"));
    if (given != NULL && given->count == 0 && given->text.size == 0) {
        return true; /* an empty value of any type is accepted */
    }
    struct field_list list =
        field_list(fields, "ReplicaUpdates", OPTIONAL, AT_LEAST(0), JSON_IS_OBJECT, "ReplicationGroupUpdate");
    struct fields element;
    while (call_is_valid(fields.call) && field_list_next(&list, &element)) {
        edit_replica(element, original);
    }
    return field_is_present(fields, "ReplicaUpdates");
}

/* ---- describing ---- */

/* A replica can work alone only once its own definition says that it is active. */
static bool is_active(const struct table *table, const struct table_replica *member) {
    return member->phase == REPLICA_ACTIVE && !table_removes_replica(table, member) &&
           (region_of_name(table->name).size > 0 || member->active_in <= table->published_revision);
}

bool replicas_are_active(const struct table *table) {
    bool are_active = true;
    for (uint32_t i = 0; i < table->replicas.count; i++) {
        are_active = are_active && is_active(table, &table->replicas.members[i]);
    }
    return are_active;
}

static struct view status_of(const struct table *table, const struct table_replica *member) {
    if (is_active(table, member) || table_removes_replica(table, member)) {
        return is_active(table, member) ? VIEW("ACTIVE") : VIEW("DELETING");
    }
    return member->has_served ? VIEW("UPDATING") : VIEW("CREATING");
}

/* Terraform would plan to delete a replica in the request's own region. */
void write_replicas(struct api_call *call, const struct table *table) {
    const struct replica_set *set = &table->replicas;
    const struct table_replica *addressed = route_addressed(core_of(call), set, call->request.region);
    struct json *output = &call->output;
    json_text(output, VIEW("GlobalTableVersion"), VIEW("2019.11.21"));
    json_text(output, VIEW("MultiRegionConsistency"), VIEW("EVENTUAL"));
    json_begin(output, VIEW("Replicas"), '[');
    for (const struct table_replica *member = set->members; member < set->members + set->count; member++) {
        if (member != addressed && listed_region(set, member).size > 0) {
            json_begin(output, JSON_NO_NAME, '{');
            json_text(output, VIEW("RegionName"), listed_region(set, member));
            json_text(output, VIEW("ReplicaStatus"), status_of(table, member));
            json_end(output, '}');
        }
    }
    json_end(output, ']');
}
