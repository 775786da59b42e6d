#include "sim/checkers/final.h"

#include "links/lane.h"
#include "replica/hints/hint_record.h"
#include "replica/collections/tree_nodes.h"
#include "ring/regional_key.h"
#include "sim/checkers/divergence.h"
#include "sim/checkers/parts.h"
#include "sim/checkers/redo_check.h"
#include "sim/checkers/stored_logs.h"
#include "sim/clients/solo.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"
#include "shared/shard_state.h"
#include "sim/checkers/valid_object.h"

#include <stdio.h>

enum { LEAF_KEY_PREFIX_BYTES = 10 }; /* partition, hash */

struct visit {
    enum leaf_family family;
    struct node *node;
    struct arena *arena;
    void (*visit)(void *self, struct node *node, bool is_hint, struct view key, const struct object *object);
    void *self;
};

/* False when it is damaged. */
static bool open_record(enum leaf_family family, struct view leaf_key, struct view sealed, struct record *ret_record) {
    struct hint_owners owners;
    struct partition partition;
    struct view key;
    struct view bytes;
    uint64_t place;
    if (!object_place_read(leaf_key, &partition, &place, &key) || !seal_open(sealed, place, &bytes)) {
        return false;
    }
    return family == LEAF_HINTS ? hint_record_decode(bytes, &owners, ret_record) : record_decode(bytes, ret_record);
}

static bool is_record_of_key(struct view leaf_key) {
    struct partition partition;
    struct view key;
    uint64_t place;
    return !object_place_read(leaf_key, &partition, &place, &key) || storage_holds_keys(partition);
}

static bool visit_record(void *self, struct view key, struct view value) {
    struct visit *visit = self;
    struct record record;
    struct object object;
    if (!is_record_of_key(key)) {
        return false; /* the other records follow all keys */
    }
    if (!open_record(visit->family, key, value, &record)) {
        return true;
    }
    bool opens = object_decode(record.object_bytes, visit->arena, &object);
    ENSURE(opens);
    visit->visit(visit->self, visit->node, visit->family == LEAF_HINTS,
                 view_slice(key, LEAF_KEY_PREFIX_BYTES, key.size - LEAF_KEY_PREFIX_BYTES), &object);
    return true;
}

void final_each_object(struct node *node, struct arena *arena,
                       void (*visit)(void *self, struct node *node, bool is_hint, struct view key,
                                     const struct object *object),
                       void *self) {
    struct visit state = {.family = LEAF_OBJECTS, .node = node, .arena = arena, .visit = visit, .self = self};
    memory_leaf_each(node->leaf, LEAF_OBJECTS, visit_record, &state);
    state.family = LEAF_HINTS;
    memory_leaf_each(node->leaf, LEAF_HINTS, visit_record, &state);
}

/* ---- one key ---- */

struct search {
    struct view key;
    struct view object_bytes;
    bool found;
};

static bool search_record(void *self, struct view key, struct view value) {
    struct search *search = self;
    struct record record;
    struct view name = view_slice(key, LEAF_KEY_PREFIX_BYTES, key.size - LEAF_KEY_PREFIX_BYTES);
    if (view_equal(name, search->key) && open_record(LEAF_OBJECTS, key, value, &record)) {
        search->object_bytes = record.object_bytes;
        search->found = true;
    }
    return !search->found && !parts_is_node_record(key);
}

static struct view object_on(struct node *node, struct view key) {
    struct search search = {.key = key};
    memory_leaf_each(node->leaf, LEAF_OBJECTS, search_record, &search);
    return search.object_bytes;
}

static void explain(char *violation, size_t violation_bytes, struct world *world, const char *promise, const char *key,
                    const char *what) {
    if (!world->failed) {
        snprintf(violation, violation_bytes, "%s key %s: %s", promise, key, what);
        world->failed = true;
    }
}

/* What the member would hold of the key after a crash now. */
static bool durable_object(struct cluster *cluster, const struct node *node, enum leaf_family family, struct view key,
                           struct object *ret_object) {
    uint8_t *bytes = arena_take(&cluster->world->scratch, PLACE_BYTES + key.size);
    const struct view place = view_of(bytes, PLACE_BYTES + key.size);
    struct view sealed;
    struct record record;
    object_place_write(bytes, ring_partition_of_key(cluster->ring, key), hash64(key, SIM_PLACE_SEED));
    memcpy(bytes + PLACE_BYTES, key.data, key.size);
    return memory_leaf_durable(node->leaf, family, place, &sealed) && open_record(family, place, sealed, &record) &&
           record.object_bytes.size > 0 && object_decode(record.object_bytes, &cluster->world->scratch, ret_object);
}

/* One that reads ask, by the newest ring that anybody has. */
static bool is_owner(struct cluster *cluster, const struct node *node, struct view key) {
    return (cluster_replicas(cluster, key) >> node->index & 1) != 0;
}

bool final_replicas_agree(struct cluster *cluster, struct node *node, struct view key) {
    const struct view own = object_bytes_shared(object_on(node, key));
    bool agree = true;
    for (struct node *other = cluster->nodes; other < cluster->nodes + cluster->node_count; other++) {
        agree =
            agree && (!is_owner(cluster, other, key) || view_equal(own, object_bytes_shared(object_on(other, key))));
    }
    return agree;
}

static bool counts_as_replica(struct cluster *cluster, const struct node *node, struct view key) {
    return is_owner(cluster, node, key) || (cluster_leaving_replicas(cluster, key) >> node->index & 1) != 0;
}

static bool is_in(uint32_t regions, const struct node *node) {
    return regions == 0 || (regions >> node->region & 1) != 0;
}

struct durable_copies final_logged_copies(struct cluster *cluster, uint32_t regions, struct view key,
                                          struct hybrid_time time) {
    struct durable_copies copies = {0};
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const struct stored_deltas logged = stored_logs_deltas(cluster, node, key);
        bool has_it = false;
        for (size_t i = 0; i < logged.count && is_in(regions, node); i++) {
            has_it = has_it || logged.deltas[i].context.greatest.value == time.value;
        }
        copies.all += has_it ? 1 : 0;
        copies.owners += has_it && counts_as_replica(cluster, node, key) ? 1 : 0;
    }
    return copies;
}

struct durable_copies final_durable_copies(struct cluster *cluster, uint32_t regions, struct account *account,
                                           struct view key, uint32_t value_id) {
    struct durable_copies copies = {0};
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        const struct node *node = &cluster->nodes[index];
        struct object object;
        if (!is_in(regions, node)) {
            continue;
        }
        bool is_own = durable_object(cluster, node, LEAF_OBJECTS, key, &object) &&
                      account_is_covered(account, key, value_id, &object);
        const struct stored_deltas logged = is_own ? (struct stored_deltas){0} : stored_logs_deltas(cluster, node, key);
        for (size_t i = 0; i < logged.count && !is_own; i++) {
            is_own = account_is_covered(account, key, value_id, &logged.deltas[i]);
        }
        bool is_hint = durable_object(cluster, node, LEAF_HINTS, key, &object) &&
                       account_is_covered(account, key, value_id, &object);
        copies.all += is_own || is_hint ? 1 : 0;
        copies.owners += is_own && counts_as_replica(cluster, node, key) ? 1 : 0;
    }
    return copies;
}

static bool has_dot(struct cluster *cluster, const struct object *object, struct dot dot) {
    return context_contains(&object->context, dot) ||
           dot_set_has(contents_of_header(object, &cluster->world->scratch).part_dots, dot);
}

static bool has_dot_durably(struct cluster *cluster, const struct node *node, enum leaf_family family, struct view key,
                            struct dot dot) {
    struct object object;
    if (durable_object(cluster, node, family, key, &object) && has_dot(cluster, &object, dot)) {
        return true;
    }
    const struct stored_deltas logged =
        family == LEAF_OBJECTS ? stored_logs_deltas(cluster, node, key) : (struct stored_deltas){0};
    for (size_t i = 0; i < logged.count; i++) {
        if (has_dot(cluster, &logged.deltas[i], dot)) {
            return true;
        }
    }
    return false;
}

struct durable_copies final_durable_copies_of_dot(struct cluster *cluster, uint32_t regions, struct view key,
                                                  struct dot dot) {
    struct durable_copies copies = {0};
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        const struct node *node = &cluster->nodes[index];
        if (!is_in(regions, node)) {
            continue;
        }
        bool is_own = has_dot_durably(cluster, node, LEAF_OBJECTS, key, dot);
        copies.all += is_own || has_dot_durably(cluster, node, LEAF_HINTS, key, dot) ? 1 : 0;
        copies.owners += is_own && counts_as_replica(cluster, node, key) ? 1 : 0;
    }
    return copies;
}

struct object final_durable_object(struct cluster *cluster, const struct node *node, struct view key) {
    struct object object;
    return durable_object(cluster, node, LEAF_OBJECTS, key, &object) ? object : object_empty();
}

bool final_hint_is_intact(struct cluster *cluster, const struct node *node, struct view key) {
    struct object hint;
    return !durable_object(cluster, node, LEAF_HINTS, key, &hint) || hint.collection == NULL ||
           parts_survey(node, key, &hint).is_intact;
}

static void note_owner(void *self, struct node *node, bool is_hint, struct view key, const struct object *object) {
    struct tree_owners *owners = self;
    (void)is_hint;
    if (object->collection != NULL) {
        owners->all = arena_grow(&node->cluster->world->scratch, owners->all, owners->count, sizeof(*owners->all));
        owners->all[owners->count++] = (struct tree_owner){object->collection->generation, key};
    }
}

struct tree_owners final_tree_owners(struct node *node) {
    struct tree_owners owners = {0};
    final_each_object(node, &node->cluster->world->scratch, note_owner, &owners);
    return owners;
}

struct view final_owner_of_node(struct tree_owners owners, struct view record_key) {
    const uint64_t generation = tree_nodes_generation_of(record_key);
    for (size_t i = owners.count; i > 0; i--) {
        if (owners.all[i - 1].generation == generation) {
            return owners.all[i - 1].key;
        }
    }
    return (struct view){0};
}

static bool stores_value(struct cluster *cluster, struct account *account, const struct node *node, struct view key,
                         uint32_t value_id) {
    struct object object;
    return durable_object(cluster, node, LEAF_OBJECTS, key, &object) &&
           account_is_covered(account, key, value_id, &object);
}

static bool logs_value(struct cluster *cluster, struct account *account, const struct node *node, struct view key,
                       uint32_t value_id) {
    const struct stored_deltas logged = stored_logs_deltas(cluster, node, key);
    for (size_t i = 0; i < logged.count; i++) {
        if (account_is_covered(account, key, value_id, &logged.deltas[i])) {
            return true;
        }
    }
    return false;
}

/* A replica merges an entry key by key, and keeps it in its log until all are stored. */
bool final_has_half(struct cluster *cluster, struct account *account, const struct node *node, struct view first,
                    struct view second, uint32_t value_id) {
    const bool has_first = stores_value(cluster, account, node, first, value_id);
    return has_first != stores_value(cluster, account, node, second, value_id) &&
           !logs_value(cluster, account, node, has_first ? second : first, value_id);
}

bool final_is_home(struct cluster *cluster, const struct node *owner, struct view key, const struct object *object) {
    struct object held = object_empty();
    if (!durable_object(cluster, owner, LEAF_OBJECTS, key, &held)) {
        return false;
    }
    for (uint32_t index = 0; index < object->value_count; index++) {
        struct dot dot = object->values[index].dot;
        if (!context_contains(&held.context, dot)) {
            return false;
        }
    }
    return true;
}

static const char *check_solo(struct account *account, const struct key_record *key, const struct contents *contents) {
    const char *problem = key->is_solo ? solo_problem(key, contents, &account->world->scratch) : NULL;
    enum excuse excuse = excuse_between(key, EXCUSES_OF_SOLO_KEYS, account->world->now, account->world->now);
    return problem == NULL || excuse_grant(account->history, excuse, NULL) ? NULL : problem;
}

static uint64_t slowest_clock_ms(struct cluster *cluster) {
    uint64_t slowest_ms = UINT64_MAX;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        uint64_t clock_ms = node_wall(&cluster->nodes[index]).ms;
        slowest_ms = clock_ms < slowest_ms ? clock_ms : slowest_ms;
    }
    return slowest_ms;
}

/* Clocks that restarted often run ahead; what they stamped is not let go before all owners' clocks are beyond it. */
static bool is_ahead_of_clocks(struct cluster *cluster, const struct object *object) {
    const uint64_t margin_ms = 5000;
    return hybrid_time_wall(object->context.greatest).ms + margin_ms > slowest_clock_ms(cluster);
}

/* Or nothing at all, but that something was: each of the last fields may have been removed beside the other. */
static bool is_bare_tombstone(const struct object *object) {
    const struct collection_part *part = object->collection;
    bool is_bare = !object_is_absent(object) && (part == NULL || part->kind == VALUE_TOMBSTONE);
    for (uint32_t index = 0; index < object->value_count; index++) {
        is_bare = is_bare && object->values[index].type == VALUE_TOMBSTONE;
    }
    return is_bare;
}

static bool run_is_present(const struct cluster *cluster, uint16_t tag) {
    bool is_present = false;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        is_present = is_present || lanes_run_tag(cluster->nodes[index].run) == tag;
    }
    return is_present;
}

/* A fence waits where what was proved lies a minute ahead of some member's clock; and has then half a minute of the run
 * left. And a replica that has just found a loss proves nothing before it is filled; then all begins. */
static bool fences_may_wait(struct cluster *cluster, const struct account *account) {
    const uint64_t surely_agreed_ms = 30000;
    const uint64_t surely_proved_ns = 25 * NS_PER_S;
    if (account->loss_found.ns != 0 && cluster->world->now.ns < account->loss_found.ns + surely_proved_ns) {
        return true;
    }
    return hybrid_time_wall(account->latest).ms > slowest_clock_ms(cluster) + surely_agreed_ms;
}

static bool has_ended_actor(const struct cluster *cluster, const struct object *object) {
    for (uint32_t index = 0; index < object->context.vector_count; index++) {
        struct dot entry = object->context.vector[index];
        if (!run_is_present(cluster, actor_run_tag(entry.actor)) && object_may_prune(object, entry)) {
            return true;
        }
    }
    return false;
}

static bool purge_may_wait(struct cluster *cluster, const struct account *account, const struct object *object) {
    return (is_bare_tombstone(object) && is_ahead_of_clocks(cluster, object)) || fences_may_wait(cluster, account);
}

/* A flush that was never acknowledged is lost if every node that knew of it has crashed before storing it. */
static struct hybrid_time surviving_flush(const struct cluster *cluster, const struct account *account,
                                          struct view key) {
    struct hybrid_time floor = account_answered_flush(account, key, cluster->world->now);
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t shard = 0; node->is_up && shard < node->shard_count; shard++) {
            const struct floors known = node->shards[shard].shard->floor.of;
            floor = hybrid_time_max(floor, floors_of_key(&known, key));
        }
    }
    return floor;
}

static bool awaits_flush(const struct cluster *cluster, const struct account *account, struct view key,
                         const struct object *object) {
    return !object_is_absent(object) && object->context.greatest.value <= surviving_flush(cluster, account, key).value;
}

static void check_key(struct cluster *cluster, const struct key_record *key, struct element_account *elements,
                      char *violation, size_t violation_bytes) {
    struct account *account = elements->account;
    struct world *world = cluster->world;
    struct view name = view_of_string(key->name);
    struct partition partition = ring_partition_of_key(cluster->ring, name);
    const struct member_index *list = ring_preference(cluster->ring, partition);
    struct view first = object_on(cluster_node_of_member(cluster, list[0]), name);
    for (size_t nth = 0; nth < ring_present_count(cluster->ring); nth++) {
        struct node *node = cluster_node_of_member(cluster, ring_nth_by_id(cluster->ring, nth));
        struct view other = object_on(node, name);
        if (is_owner(cluster, node, name) ? !view_equal(object_bytes_shared(first), object_bytes_shared(other))
                                          : other.size > 0) {
            explain(violation, violation_bytes, world, "G5", key->name,
                    is_owner(cluster, node, name) ? "its owners hold different objects"
                                                  : "a node that is no owner holds it");
            return;
        }
    }
    struct object object = object_empty();
    if (first.size > 0 && (!object_decode(first, &world->scratch, &object) || !object_is_valid(&object))) {
        explain(violation, violation_bytes, world, "G5", key->name, "its object does not decode");
        return;
    }
    if (awaits_flush(cluster, account, name, &object)) {
        explain(violation, violation_bytes, world, "G6", key->name, "what was flushed still takes space");
    }
    enum excuse excuse = purge_may_wait(cluster, account, &object) ? EXCUSE_PURGE_WAITS : EXCUSE_NONE;
    if (is_bare_tombstone(&object) && !excuse_grant(account->history, excuse, NULL)) {
        explain(violation, violation_bytes, world, "G6", key->name, "its tombstone was not reaped");
    }
    if (has_ended_actor(cluster, &object) && !excuse_grant(account->history, excuse, NULL)) {
        explain(violation, violation_bytes, world, "G6", key->name, "the entry of an actor that ended was not pruned");
    }
    const struct contents contents = final_contents_of(cluster, account, key);
    const char *what = check_solo(account, key, &contents);
    if (what != NULL) {
        explain(violation, violation_bytes, world, "G17", key->name, what);
    }
    if (key_has_causal_account(key)) {
        account_check_final(account, name, &object, surviving_flush(cluster, account, name));
    } else {
        element_account_check_final(elements, key, &contents);
    }
}

struct contents final_contents_of(struct cluster *cluster, const struct account *account,
                                  const struct key_record *key) {
    const struct view name = view_of_string(key->name);
    struct member_index replicas[ALL_REPLICAS_MAX];
    const uint32_t count = ring_key_replicas(cluster->ring, name, replicas);
    const struct hybrid_time floor = surviving_flush(cluster, account, name);
    struct contents contents = {0};
    bool is_complete = false;
    for (uint32_t place = 0; !is_complete && place < count; place++) {
        const struct node *node = cluster_node_of_member(cluster, replicas[place]);
        struct object object = final_durable_object(cluster, node, name);
        object = floor.value == 0 ? object : object_above(&object, floor, &cluster->world->scratch);
        is_complete = contents_read(node, name, &object, &contents);
    }
    contents_flush(&contents, floor);
    return contents;
}

/* ---- convergence ---- */

/* One pass over one family of a node's disk. */
struct survey {
    const struct history *history;
    const struct memory_leaf *leaf;
    enum leaf_family family;
    bool *is_agreed; /* by key */
    uint64_t *sums;  /* by key: of the hashes of its records */
};

static bool survey_record(void *self, struct view leaf_key, struct view value) {
    struct survey *survey = self;
    struct view name = view_slice(leaf_key, LEAF_KEY_PREFIX_BYTES, leaf_key.size - LEAF_KEY_PREFIX_BYTES);
    if (!is_record_of_key(leaf_key)) {
        return false; /* the other records follow all keys */
    }
    size_t key = (size_t)(history_find_key(survey->history, name) - survey->history->keys);
    struct view durable;
    struct record record;
    if (!survey->is_agreed[key]) {
        return true;
    }
    survey->is_agreed[key] = survey->family == LEAF_OBJECTS &&
                             memory_leaf_durable(survey->leaf, LEAF_OBJECTS, leaf_key, &durable) &&
                             view_equal(durable, value) && open_record(LEAF_OBJECTS, leaf_key, value, &record);
    survey->sums[key] += survey->is_agreed[key] ? hash64(object_bytes_shared(record.object_bytes), hash64(name, 0)) : 0;
    return true;
}

void final_keep_agreed(struct cluster *cluster, const struct history *history, bool *is_agreed) {
    const size_t keys = history->key_count;
    uint64_t *sums = ARENA_ARRAY(&cluster->world->scratch, uint64_t, keys * cluster->node_count);
    memset(sums, 0, sizeof(*sums) * keys * cluster->node_count);
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        struct survey survey = {history, cluster->nodes[index].leaf, LEAF_HINTS, is_agreed, &sums[index * keys]};
        if (node_takes_part(&cluster->nodes[index])) {
            memory_leaf_each(survey.leaf, LEAF_HINTS, survey_record, &survey);
            survey.family = LEAF_OBJECTS;
            memory_leaf_each(survey.leaf, LEAF_OBJECTS, survey_record, &survey);
        }
    }
    for (size_t key = 0; key < keys; key++) {
        if (!is_agreed[key]) {
            continue;
        }
        struct view name = view_of_string(history->keys[key].name);
        const struct member_index *list = ring_preference(cluster->ring, ring_partition_of_key(cluster->ring, name));
        uint64_t first = sums[cluster_node_of_member(cluster, list[0])->index * keys + key];
        const uint32_t replicas = cluster_replicas(cluster, name);
        for (uint32_t index = 0; is_agreed[key] && index < cluster->node_count; index++) {
            is_agreed[key] = sums[index * keys + key] == ((replicas >> index & 1) != 0 ? first : 0);
        }
    }
}

/* ---- the end ---- */

static bool name_record(void *self, struct view key, struct view value) {
    char *text = self;
    struct record record;
    struct view name = view_slice(key, LEAF_KEY_PREFIX_BYTES, key.size - LEAF_KEY_PREFIX_BYTES);
    bool opens = open_record(LEAF_HINTS, key, value, &record);
    snprintf(text, 100, "%.*s%s", (int)name.size, (const char *)name.data, opens ? "" : " (damaged)");
    return false;
}

struct tree_check {
    struct cluster *cluster;
    struct history *history;
    uint64_t *digests; /* by key; 0: no part was met yet */
    /* The parts on the disk that is being read, and one spare entry. */
    struct checked_part {
        const struct key_record *key;
        uint64_t generation;
        int64_t unused_nodes;
    } *parts;
    uint32_t part_count;
    bool has_orphans;
    uint32_t node;
    const char *failed_key;
    const char *problem;
};

static void check_part(void *self, struct node *node, bool is_hint, struct view name, const struct object *object) {
    struct tree_check *check = self;
    if (object->collection == NULL || is_hint || check->problem != NULL) {
        return;
    }
    const struct part_survey survey = parts_survey(node, name, object);
    const struct key_record *key = history_find_key(check->history, name);
    uint64_t *digest = &check->digests[key - check->history->keys];
    check->parts[check->part_count++] =
        (struct checked_part){key, object->collection->generation, -(int64_t)survey.node_count};
    check->failed_key = key->name;
    check->problem = !survey.is_intact                                ? "a tree node is missing or damaged"
                     : *digest != 0 && *digest != (survey.digest | 1) ? "its owners hold different elements"
                                                                      : NULL;
    *digest = survey.digest | 1;
}

static bool check_node_record(void *self, struct view leaf_key, struct view value) {
    struct tree_check *check = self;
    (void)value;
    if (parts_is_node_record(leaf_key)) {
        struct view key = view_slice(leaf_key, LEAF_KEY_PREFIX_BYTES, leaf_key.size - LEAF_KEY_PREFIX_BYTES);
        uint64_t generation = tree_nodes_generation_of(key);
        uint32_t at = 0;
        while (at < check->part_count && check->parts[at].generation != generation) {
            at++;
        }
        check->has_orphans = check->has_orphans || at == check->part_count;
        check->parts[at].unused_nodes++;
    }
    return true;
}

static void check_unused_nodes(struct tree_check *check, struct node *node) {
    memory_leaf_each(node->leaf, LEAF_OBJECTS, check_node_record, check);
    for (uint32_t at = 0; at < check->part_count && check->problem == NULL; at++) {
        const struct key_record *key = check->parts[at].key;
        if (check->parts[at].unused_nodes != 0) {
            check->failed_key = key->name;
            check->problem = "tree nodes that it no longer uses still take space";
        }
    }
    if (check->has_orphans && check->problem == NULL) {
        check->failed_key = "(gone)";
        check->problem = "its tree nodes still take space";
    }
}

/* Equal headers only say that the replicas believe their trees to be equal. */
static struct tree_check check_trees(struct cluster *cluster, struct history *history) {
    struct world *world = cluster->world;
    const size_t keys = history->key_count;
    struct tree_check check = {
        .cluster = cluster,
        .history = history,
        .digests = memset(ARENA_ARRAY(&world->scratch, uint64_t, keys), 0, sizeof(uint64_t) * keys),
        .parts = memset(ARENA_ARRAY(&world->scratch, struct checked_part, keys + 1), 0,
                        sizeof(struct checked_part) * (keys + 1)),
    };
    for (uint32_t index = 0; index < cluster->node_count && check.problem == NULL; index++) {
        struct node *node = &cluster->nodes[index];
        if (node_takes_part(node)) {
            check.part_count = 0;
            check.node = index;
            memory_leaf_sync(node->leaf);
            final_each_object(node, &world->scratch, check_part, &check);
            check_unused_nodes(&check, node);
        }
    }
    return check;
}

bool final_is_tidy(struct cluster *cluster, const struct account *account) {
    struct history *history = account->history;
    const struct clock_range clocks = cluster_clocks(cluster);
    const bool do_clocks_agree = clocks.fastest_ms < clocks.slowest_ms + 10000;
    bool *is_agreed = memset(ARENA_ARRAY(&cluster->world->scratch, bool, history->key_count), 1, history->key_count);
    final_keep_agreed(cluster, history, is_agreed);
    for (uint32_t i = 0; i < history->key_count; i++) {
        const struct view name = view_of_string(history->keys[i].name);
        const struct object object =
            final_durable_object(cluster, &cluster->nodes[__builtin_ctz(cluster_replicas(cluster, name))], name);
        const bool awaits_purge = is_bare_tombstone(&object) || has_ended_actor(cluster, &object);
        if (!is_agreed[i] || (history->keys[i].windows.open & EXCUSE_BIT(IN_DOUBT)) != 0 ||
            awaits_flush(cluster, account, name, &object) ||
            (awaits_purge && (do_clocks_agree || !purge_may_wait(cluster, account, &object)))) {
            return false;
        }
    }
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (node_keeps_pending_writes(&cluster->nodes[i], false)) {
            return false;
        }
    }
    return check_trees(cluster, history).problem == NULL;
}

void final_check(struct cluster *cluster, struct history *history, struct element_account *elements, char *violation,
                 size_t violation_bytes) {
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        struct node *node = &cluster->nodes[index];
        memory_leaf_complete_all(node->leaf);
        if (node_keeps_pending_writes(node, false)) {
            char what[160] = "";
            memory_leaf_each(node->leaf, LEAF_HINTS, name_record, what);
            snprintf(what + strlen(what), sizeof(what) - strlen(what), " kept at node %u", index);
            explain(violation, violation_bytes, cluster->world, "G9", what, "a fallback still keeps a hint");
        }
    }
    const struct tree_check trees = check_trees(cluster, history);
    if (trees.problem != NULL) {
        char text[KEY_NAME_SIZE + 32];
        snprintf(text, sizeof(text), "%s at node %u", trees.failed_key, trees.node);
        explain(violation, violation_bytes, cluster->world, "G5", text, trees.problem);
    }
    for (uint32_t index = 0; index < history->key_count && !cluster->world->failed; index++) {
        arena_reset(&cluster->world->scratch);
        check_key(cluster, &history->keys[index], elements, violation, violation_bytes);
    }
}
