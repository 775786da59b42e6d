#include "orset/part.h"

#include "base/mutant.h"
#include "orset/ttl/expiries.h"
#include "orset/merge.h"
#include "orset/part_values.h"
#include "orset/upkeep.h"

/* ---- nodes that are not stored yet ---- */

#define NO_ENTRY UINT32_MAX
enum { BUCKETS_MIN = 16 };

struct node_log_entry {
    struct forest_change change;
    uint32_t older; /* the previous entry of the same bucket */
};

/* Every version of every changed node, oldest first. Successive parts share one log, and each sees a prefix of it. */
struct node_log {
    struct node_log_entry *entries;
    uint32_t count;
    uint32_t *buckets; /* by node id: the newest entry */
    uint32_t bucket_count;
};

struct part_changes {
    struct node_log *log;
    uint32_t log_count;
    size_t bytes; /* of the newest version of each node */
    struct key_range *touched;
    uint32_t touched_count;
    struct dot_set applied;
    const struct update *delta; /* if these are the changes of a single write */
};

static uint32_t *bucket_of(const struct node_log *log, struct tree_node_id id) {
    return &log->buckets[id.value & (log->bucket_count - 1)];
}

static const struct forest_change *find_change(const struct part_changes *changes, struct tree_node_id id) {
    if (changes == NULL || changes->log_count == 0) {
        return NULL;
    }
    const struct node_log *log = changes->log;
    for (uint32_t at = *bucket_of(log, id); at != NO_ENTRY; at = log->entries[at].older) {
        if (at < changes->log_count && log->entries[at].change.id.value == id.value) {
            return &log->entries[at].change;
        }
    }
    return NULL;
}

static void link_entry(struct node_log *log, uint32_t at) {
    uint32_t *bucket = bucket_of(log, log->entries[at].change.id);
    log->entries[at].older = *bucket;
    *bucket = at;
}

static void add_change(struct part_changes *changes, struct forest_change change, struct arena *arena) {
    const struct forest_change *before = find_change(changes, change.id);
    changes->bytes += change.node.size - (before != NULL ? before->node.size : 0);
    if (changes->log == NULL) {
        changes->log = ARENA_ARRAY(arena, struct node_log, 1);
        *changes->log = (struct node_log){0};
    }
    struct node_log *log = changes->log;
    while (log->count > changes->log_count) {
        log->count--;
        *bucket_of(log, log->entries[log->count].change.id) = log->entries[log->count].older;
    }
    if (log->count == log->bucket_count) {
        log->bucket_count = log->count == 0 ? BUCKETS_MIN : 2 * log->count;
        log->buckets = memset(ARENA_ARRAY(arena, uint32_t, log->bucket_count), UINT8_MAX,
                              log->bucket_count * sizeof(*log->buckets));
        for (uint32_t at = 0; at < log->count; at++) {
            link_entry(log, at);
        }
    }
    log->entries = arena_grow(arena, log->entries, log->count, sizeof(*log->entries));
    log->entries[log->count].change = change;
    link_entry(log, log->count++);
    changes->log_count = log->count;
}

static void add_touched(struct part_changes *changes, struct key_range range, struct arena *arena) {
    changes->touched = arena_grow(arena, changes->touched, changes->touched_count, sizeof(range));
    changes->touched[changes->touched_count++] = range;
}

const struct forest_change *part_node_changes(const struct collection_part *part, struct arena *arena,
                                              uint32_t *ret_count) {
    const struct part_changes *changes = part->changes;
    uint32_t logged = changes != NULL ? changes->log_count : 0;
    struct forest_change *newest = ARENA_ARRAY(arena, struct forest_change, logged);
    *ret_count = 0;
    for (uint32_t at = 0; at < logged; at++) {
        const struct forest_change *change = &changes->log->entries[at].change;
        if (find_change(changes, change->id) == change) {
            newest[(*ret_count)++] = *change;
        }
    }
    return newest;
}

size_t part_changed_bytes(const struct collection_part *part) {
    return part != NULL && part->changes != NULL ? part->changes->bytes : 0;
}

const struct collection_part *part_with_changes_of(const struct collection_part *part,
                                                   const struct collection_part *from, struct arena *arena) {
    if (from == NULL || from->changes == NULL) {
        return part;
    }
    struct part_changes *changes = ARENA_ARRAY(arena, struct part_changes, 1);
    struct reader applied = reader_of(dot_set_bytes(from->changes->applied, arena));
    uint32_t count;
    const struct forest_change *nodes = part_node_changes(from, arena, &count);
    *changes = (struct part_changes){.applied = dot_set_read(&applied, arena)};
    for (uint32_t i = 0; i < count; i++) {
        add_change(changes, (struct forest_change){nodes[i].id, arena_copy(arena, nodes[i].node)}, arena);
    }
    for (uint32_t i = 0; i < from->changes->touched_count; i++) {
        struct key_range range = from->changes->touched[i];
        add_touched(changes, (struct key_range){arena_copy(arena, range.first), arena_copy(arena, range.end)}, arena);
    }
    struct collection_part *copy = ARENA_ARRAY(arena, struct collection_part, 1);
    *copy = *part;
    copy->changes = changes;
    return copy;
}

/* ---- views ---- */

struct part_source {
    const struct collection_part *part;
    struct part_env *env;
};

static enum forest_status load(void *self, struct tree_node_id id, struct view *ret_node) {
    const struct part_source *source = self;
    const struct forest_change *change = source->part != NULL ? find_change(source->part->changes, id) : NULL;
    if (change != NULL) {
        *ret_node = change->node;
        return change->node.size > 0 ? FOREST_COMPLETE : FOREST_DAMAGED;
    }
    if (source->part == NULL || source->part->generation == 0 || source->env->load == NULL) {
        return FOREST_DAMAGED;
    }
    return source->env->load(source->env->self, source->part->generation, id, ret_node);
}

struct orset *part_open(const struct object *object, struct part_env *env, struct arena *arena) {
    const struct collection_part *part = object->collection;
    struct part_source *source = ARENA_ARRAY(arena, struct part_source, 1);
    *source = (struct part_source){part, env};
    const struct orset_options options = {{source, load}, env->limits, env->floor, env->step_bytes};
    const struct view header = part != NULL ? part->bytes : (struct view){0};
    struct orset *set = part == NULL || part->form == PART_HEADER ? orset_open(header, &options, arena) : NULL;
    if (set == NULL) {
        return NULL;
    }
    set->is_linearizable = env->is_linearizable;
    if (part == NULL && !object_is_absent(object)) {
        struct update values = update_of_values(object, arena);
        update_claim_deletion(&values, object, arena);
        (void)orset_merge(set, &values, (struct view){0});
    }
    return set;
}

uint64_t part_count(const struct collection_part *part) {
    struct arena arena = {0};
    struct orset_header header;
    uint64_t count =
        part != NULL && orset_header_decode(part->bytes, &arena, &header) ? orset_header_count(&header) : 0;
    arena_release(&arena);
    return count;
}

bool part_is_complete(const struct orset *set, struct part_env *env) {
    bool is_complete = orset_status(set) == FOREST_COMPLETE;
    env->failed = is_complete || env->failed != NULL ? env->failed : set;
    return is_complete;
}

struct wall_time part_next_field_expiry(const struct object *object, struct wall_time after, struct part_env *env,
                                        struct arena *arena) {
    const struct collection_part *part = object->collection;
    if (part == NULL || part->field_expiries.last.ms <= after.ms) {
        return (struct wall_time){0};
    }
    if (part->field_expiries.first.ms > after.ms) {
        return part->field_expiries.first;
    }
    struct part_env no_nodes = {.limits = FOREST_DEFAULT_LIMITS};
    struct expiring_field next = {.expires_at = {after.ms + 1}};
    env = env != NULL ? env : &no_nodes;
    struct orset *set = part_open(object, env, arena);
    if (set != NULL) {
        (void)expiries_read(set, expiries_count_until(set, after), 1, &next);
        (void)part_is_complete(set, env);
    }
    return next.expires_at;
}

/* Most headers and deltas fit into this, so encoding them needs no second allocation. */
enum { ENCODING_BYTES = 2048 };

static struct buffer encoding_buffer(void) {
    struct buffer buffer = {0};
    (void)buffer_reserve(&buffer, ENCODING_BYTES);
    return buffer;
}

static uint64_t fingerprint_of(const struct orset_state *state, struct buffer *empty) {
    orset_state_write(empty, state);
    uint64_t fingerprint = hash64(buffer_view(empty), 0);
    buffer_clear(empty);
    return fingerprint;
}

static void describe(struct collection_part *part, const struct orset *set) {
    const struct orset_header *header = &set->header;
    const struct orset_state *state = &header->state;
    const struct ttl_claims claims = state->registers.claims;
    const bool has_claims = registers_have_claims(&state->registers);
    const struct ttl_status status = registers_ttl(&state->registers);
    const struct ttl *ttl = has_claims ? &status.next.ttl : &state->registers.ttl;
    bool hides_versions = orset_header_has_expired(header) && (header->expired_born_min.ms < set->hidden_before.ms ||
                                                               header->jobs[ORSET_JOB_MOVE].size > 0);
    bool has_cells = header->roots[ORSET_ELEMENTS].size > 0 || orset_header_has_expired(header);
    bool has_expired = ttl->at.ms != 0 && state->registers.expired_before.ms >= ttl->cutoff.ms &&
                       header->born_min.ms >= ttl->cutoff.ms;
    bool has_writers =
        state->context.count > 0 && state->context.runs[0].actor != state->context.runs[state->context.count - 1].actor;
    has_writers = has_writers || (claims.count > 0 && claims.items[0].actor != claims.items[claims.count - 1].actor);
    part->kind = orset_header_kind(header);
    bool all_fields_expire =
        part->kind == VALUE_FIELD && header->expiring_count == header->counts[VALUE_FIELD - KIND_FIRST];
    part->field_expiries = header->field_expiries;
    part->added = state->registers.added;
    part->oldest = has_cells ? header->time_min : (struct hybrid_time){0};
    part->expires_at = has_expired ? (struct wall_time){0} : ttl->at;
    part->flags =
        (part->expires_at.ms != 0 && header->born_max.ms >= ttl->cutoff.ms ? PART_OUTLIVES_TTL : 0) |
        (orset_header_is_untidy(header, set->floor) || orset_header_owes_writes(header) ? PART_IS_UNTIDY : 0) |
        (header->expiring_count > 0 ? PART_HAS_FIELD_TTLS : 0) |
        (all_fields_expire && !MUTANT(HASH_OUTLIVES_FIELDS) ? PART_ENDS_WITH_FIELDS : 0) |
        (has_writers || state->partial.count > 0 ? PART_MAY_FORGET : 0) | (has_claims ? PART_HAS_TTL_CLAIMS : 0) |
        (hides_versions ? PART_HAS_EXPIRED : 0);
}

static struct object with_part(const struct object *object, const struct collection_part *part,
                               struct hybrid_time greatest) {
    struct object whole = *object;
    whole.collection = part;
    whole.context.greatest = greatest.value > whole.context.greatest.value ? greatest : whole.context.greatest;
    return whole;
}

static struct object commit(const struct object *object, struct orset *set, struct part_changes **ret_changes) {
    struct arena *arena = set->arena;
    const struct collection_part *before = object->collection;
    struct part_changes *changes = ARENA_ARRAY(arena, struct part_changes, 1);
    struct collection_part *part = ARENA_ARRAY(arena, struct collection_part, 1);
    struct buffer header = encoding_buffer();
    *changes = before != NULL && before->changes != NULL ? *before->changes : (struct part_changes){0};
    *part = (struct collection_part){
        .fingerprint = fingerprint_of(&set->header.state, &header),
        .form = PART_HEADER,
        .generation = before != NULL ? before->generation : 0,
        .changes = changes,
    };
    struct orset_commit stored = orset_commit(set, &header);
    part->bytes = arena_adopt(arena, &header);
    describe(part, set);
    for (uint32_t i = 0; i < stored.node_count; i++) {
        add_change(changes, stored.nodes[i], arena);
    }
    changes->delta = NULL;
    *ret_changes = changes;
    struct object rest = before != NULL ? *object : object_without_tree_values(object, arena);
    return with_part(&rest, part, set->header.state.registers.greatest);
}

struct object part_commit(const struct object *object, struct orset *set) {
    struct part_changes *changes;
    return commit(object, set, &changes);
}

struct object part_commit_write(const struct object *object, const struct orset_write *write,
                                const struct update *delta) {
    struct arena *arena = write->set->arena;
    struct part_changes *changes;
    struct object written = commit(object, write->set, &changes);
    if (object->collection == NULL || object->collection->changes == NULL) {
        changes->delta = memcpy(ARENA_ARRAY(arena, struct update, 1), delta, sizeof(*delta));
    }
    for (uint32_t i = 0; i < write->touched_count; i++) {
        add_touched(changes, write->touched[i], arena);
    }
    changes->applied = dot_set_union(changes->applied, delta->applied, arena);
    return written;
}

/* ---- between nodes ---- */

struct object part_of_update(const struct object *object, const struct update *update, struct arena *arena) {
    struct collection_part *part = ARENA_ARRAY(arena, struct collection_part, 1);
    struct buffer bytes = encoding_buffer();
    update_encode(&bytes, update, arena);
    *part = (struct collection_part){.form = PART_UPDATE, .kind = VALUE_TOMBSTONE, .bytes = arena_adopt(arena, &bytes)};
    return with_part(object, part, update->state.registers.greatest);
}

bool part_delta(const struct object *object, struct part_env *env, struct arena *arena, struct object *ret_delta) {
    static const struct part_changes none;
    const struct part_changes *changes = object->collection->changes != NULL ? object->collection->changes : &none;
    if (changes->delta != NULL) {
        *ret_delta = part_of_update(object, changes->delta, arena);
        return true;
    }
    struct orset *set = part_open(object, env, arena);
    struct key_range *touched = ARENA_ARRAY(arena, struct key_range, changes->touched_count);
    for (uint32_t i = 0; i < changes->touched_count; i++) {
        touched[i] = changes->touched[i];
    }
    struct update delta = orset_delta(set, touched, changes->touched_count, changes->applied);
    if (!part_is_complete(set, env)) {
        return false;
    }
    *ret_delta = part_of_update(object, &delta, arena);
    return true;
}

/* The update goes through its codec, because only the decoder checks everything that a merge relies on. */
static bool header_as_update(const struct object *object, struct arena *arena, struct update *ret_update) {
    struct part_env no_nodes = {.limits = {UINT32_MAX, UINT32_MAX, UINT32_MAX}, .step_bytes = SIZE_MAX};
    struct orset *set = part_open(object, &no_nodes, arena);
    if (set == NULL) {
        return false;
    }
    struct update update = update_of(set);
    if (orset_is_inline(set) && tree_is_inline(&set->trees[ORSET_SEEN])) {
        (void)update_add_cells(&update, set, ALL_KEYS, SIZE_MAX);
    }
    return orset_status(set) == FOREST_COMPLETE &&
           update_decode(part_of_update(object, &update, arena).collection->bytes, arena, ret_update);
}

bool part_as_update(const struct object *object, struct arena *arena, struct update *ret_update) {
    if (object->collection == NULL) {
        *ret_update = update_of_values(object, arena);
        return true;
    }
    return object->collection->form == PART_UPDATE ? update_decode(object->collection->bytes, arena, ret_update)
                                                   : header_as_update(object, arena, ret_update);
}
