#include "tables/catalogue.h"

#include "base/heap.h"
#include "ring/regions.h"
#include "tables/invariants.h"
#include "tables/recovery/rebuild.h"

/* It must be far shorter than the life of the markers of a deleted table. */
enum { CACHE_MS = 10 * 60 * 1000 };
enum { FRESH_MS = 500, REFRESH_MS = 2000, CREATION_MS = 60 * 1000, LIST_BYTES = 4 * 1024 * 1024 };

struct cached_table {
    struct map_node node;
    struct instant expires;
    struct instant refresh_at;
    struct instant fresh_until;
    uint64_t spared_revision; /* the core_loss_revision() at which it needed no rebuild, or UINT64_MAX */
    struct view name;
    struct view encoded;
    uint8_t bytes[];
};

static const struct result done = {.outcome = OUTCOME_DONE};
static const struct result unreachable = {.outcome = OUTCOME_NOREPLICAS};
static const struct result malformed = {.outcome = OUTCOME_REFUSED, .reason = REASON_STORE_FAILED};

struct operation rows_read_operation(struct view key, struct view query, bool is_consistent) {
    return (struct operation){.kind = OPERATION_QUERY,
                              .flags = is_consistent ? 0 : OPERATION_AT_FIRST,
                              .read_quorum = is_consistent ? 0 : 1,
                              .primary_read_quorum = is_consistent ? 0 : 1,
                              .key = key,
                              .value = query};
}

struct result rows_take_result(const struct result *result, struct arena *arena, struct row_page *ret_pages,
                               size_t count) {
    if (result->reason == REASON_WRONG_TYPE) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    if (result->outcome != OUTCOME_DONE) {
        return *result;
    }
    return rows_decode(result->object, arena, ret_pages, count) ? done : result_refused(result->reason, result->object);
}

/* ---- the cache ---- */

void catalogue_init(struct catalogue *catalogue, uint64_t hash_seed) {
    map_init(&catalogue->cached, 0);
    catalogue->hash_seed = hash_seed;
}

void catalogue_prune(struct catalogue *catalogue, struct instant now) {
    struct map_cursor cursor = {0};
    struct map_node *node;
    while ((node = map_each(&catalogue->cached, &cursor)) != NULL) {
        if (CONTAINER_OF(node, struct cached_table, node)->expires.ns <= now.ns) {
            map_remove(&catalogue->cached, node);
            heap_give(node);
        }
    }
}

void catalogue_release(struct catalogue *catalogue) {
    catalogue_prune(catalogue, (struct instant){UINT64_MAX});
    map_release(&catalogue->cached);
}

static struct cached_table *find(const struct catalogue *catalogue, struct view name) {
    MAP_FOR_EACH_MATCH (struct cached_table, cached, node, &catalogue->cached, hash64(name, catalogue->hash_seed)) {
        if (view_equal(cached->name, name)) {
            return cached;
        }
    }
    return NULL;
}

void catalogue_forget(struct catalogue *catalogue, struct view name) {
    struct cached_table *cached = find(catalogue, name);
    if (cached != NULL) {
        map_remove(&catalogue->cached, &cached->node);
        heap_give(cached);
    }
}

bool catalogue_claim_refresh(struct catalogue *catalogue, struct view name, struct instant now) {
    struct cached_table *cached = find(catalogue, name);
    if (cached == NULL || now.ns < cached->refresh_at.ns) {
        return false;
    }
    cached->refresh_at = instant_after_ms(now, REFRESH_MS);
    return true;
}

bool catalogue_is_fresh(const struct catalogue *catalogue, struct view name, struct instant now) {
    const struct cached_table *cached = find(catalogue, name);
    return cached != NULL && now.ns < cached->fresh_until.ns;
}

void catalogue_confirm(struct catalogue *catalogue, struct view name, struct instant now) {
    struct cached_table *cached = find(catalogue, name);
    if (cached != NULL) {
        cached->fresh_until = instant_after_ms(now, FRESH_MS);
    }
}

static void keep(struct catalogue *catalogue, struct view name, struct view encoded, struct instant now) {
    catalogue_forget(catalogue, name);
    if (encoded.size > 0) {
        struct cached_table *cached = heap_take(sizeof(*cached) + name.size + encoded.size);
        cached->expires = instant_after_ms(now, CACHE_MS);
        cached->refresh_at = instant_after_ms(now, REFRESH_MS);
        cached->fresh_until = instant_after_ms(now, FRESH_MS);
        cached->spared_revision = UINT64_MAX;
        cached->name = view_of(memcpy(cached->bytes, name.data, name.size), name.size);
        cached->encoded = view_of(memcpy(cached->bytes + name.size, encoded.data, encoded.size), encoded.size);
        map_insert(&catalogue->cached, &cached->node, hash64(name, catalogue->hash_seed));
    }
}

struct table *catalogue_cached(const struct catalogue *catalogue, struct task *task, struct view name) {
    const struct shard *core = task->scheduler->core;
    struct cached_table *cached = find(catalogue, name);
    if (cached == NULL || task_moment(task).now.ns >= cached->expires.ns) {
        return NULL;
    }
    struct table *table = table_decode(arena_copy(task->arena, cached->encoded), task->arena);
    if (table == NULL || (cached->spared_revision != core_loss_revision(core) && table_needs_rebuild(core, table))) {
        return NULL;
    }
    cached->spared_revision = core_loss_revision(core);
    return table;
}

/* ---- the keyspace ---- */

static const struct keyspace *find_keyspace(const struct shard *core) {
    const struct keyspace *keyspace = keyspace_of_name(core_cluster(core).keyspaces, internal_key_mark());
    return key_is_internal(keyspace_prefix(keyspace)) ? keyspace : NULL;
}

bool catalogue_exists(const struct shard *core) {
    return find_keyspace(core) != NULL;
}

struct view local_region(const struct shard *core) {
    const struct ring *ring = core_cluster(core).ring;
    return view_of_string(ring_region_name(ring, ring_home(ring)));
}

bool region_exists(const struct shard *core, struct view name) {
    const struct ring *ring = core_cluster(core).ring;
    struct region region;
    return name.size > 0 && ring_find_region(ring, name, &region) && ring_region_state(ring, region) != REGION_EMPTY;
}

struct view catalogue_home(const struct shard *core) {
    const struct ring *ring = core_cluster(core).ring;
    const struct keyspace *keyspace = ring_has_regions(ring) ? find_keyspace(core) : NULL;
    struct region home;
    return keyspace != NULL && ring_find_home(ring, view_of_string(keyspace->regions.home), &home)
               ? view_of_string(ring_region_name(ring, home))
               : VIEW("");
}

bool region_is_reachable(const struct shard *core, struct view name) {
    const struct ring *ring = core_cluster(core).ring;
    name = name.size > 0 ? name : catalogue_home(core);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(ring); member.value++) {
        if (ring_is_awaited(ring, member) && core_member(core, member).is_reachable &&
            view_equal(name, view_of_string(ring_region_name(ring, ring_region_of(ring, member))))) {
            return true;
        }
    }
    return false;
}

bool catalogue_is_elsewhere(const struct shard *core, struct view region) {
    region = region.size > 0 ? region : catalogue_home(core);
    return region.size > 0 && !view_equal(region, local_region(core));
}

/* A node that has lost its disk starts without the keyspace, and learns of it from the first member that it reaches.
 * Until then it must not report that there are no tables. */
static bool may_have_missed_keyspace(const struct shard *core) {
    return !catalogue_exists(core) && (!core_reaches_majority(core) || core_may_be_among_empty_nodes(core));
}

/* Returns false if it is still unknown whether the keyspace exists. */
static bool await_members(struct task *task) {
    while (may_have_missed_keyspace(task->scheduler->core) && task_sleep(task)) {
    }
    return !may_have_missed_keyspace(task->scheduler->core);
}

static struct operation creation_of_keyspace(struct task *task) {
    const struct ring *ring = core_cluster(task->scheduler->core).ring;
    struct keyspace_change change = keyspace_change_none();
    struct buffer encoded = {0};
    memcpy(change.keyspace.prefix, internal_key_mark().data, DATABASE_MARK_BYTES);
    change.keyspace.prefix_bytes = DATABASE_MARK_BYTES;
    change.keyspace.consistency = CONSISTENCY_LINEARIZABLE;
    if (ring_has_regions(ring) && !catalogue_exists(task->scheduler->core)) {
        const char *home = ring_region_name(ring, ring_home(ring));
        memcpy(change.keyspace.regions.home, home, strlen(home) + 1);
        change.region_options = 1U << REGION_OPTION_HOME;
    }
    keyspace_change_encode(&encoded, &change);
    return (struct operation){
        .kind = OPERATION_KEYSPACES, .value = arena_adopt(task->arena, &encoded), .deadline_ms = CREATION_MS};
}

/* Returns whether the internal keys are served. The keyspace is switching while it is created, or gets another home. */
static bool await_keyspace(struct task *task) {
    const struct keyspace *keyspace;
    while ((keyspace = find_keyspace(task->scheduler->core)) != NULL && keyspace->is_switching && task_sleep(task)) {
    }
    return keyspace != NULL && !keyspace->is_switching;
}

/* A second request is refused while the first one runs, and waits for that. It also finishes one that was interrupted.
 */
struct result catalogue_create(struct task *task) {
    struct submission creation = {.result = done};
    if (!await_members(task)) {
        return unreachable;
    }
    for (int attempt = 0; attempt < 3 && !await_keyspace(task); attempt++) {
        task_renew(task);
        creation.operation = creation_of_keyspace(task);
        task_submit(task, &creation, 1);
        if (creation.result.outcome == OUTCOME_NOREPLICAS) {
            return creation.result;
        }
        task_renew(task);
        (void)task_sleep(task);
    }
    task_renew(task);
    return await_keyspace(task) ? done : result_refused(creation.result.reason, creation.result.detail);
}

/* ---- the rows ---- */

static struct result read_range(struct task *task, struct view region, struct row_range range, bool is_consistent,
                                struct row_page *ret_page) {
    *ret_page = (struct row_page){0};
    if (!await_members(task)) {
        return unreachable;
    }
    if (!await_keyspace(task) && !catalogue_exists(task->scheduler->core)) {
        return done;
    }
    if (region.size > 0 && !region_exists(task->scheduler->core, region)) {
        return done;
    }
    struct submission read = {.operation = rows_read_operation(catalogue_key(region, task->arena),
                                                               rows_query(&range, 1, task->arena), is_consistent)};
    task_submit(task, &read, 1);
    const struct result result = rows_take_result(&read.result, task->arena, ret_page, 1);
    return result.outcome == OUTCOME_UNCHANGED ? malformed : result;
}

struct result catalogue_list(struct task *task, struct view region, struct view after, struct view end,
                             uint32_t count_max, bool is_consistent, struct row_page *ret_page) {
    const struct row_range range = {
        .first = row_after(after, task->arena), .end = end, .count_max = count_max, .bytes_max = LIST_BYTES};
    return read_range(task, region, range, is_consistent, ret_page);
}

struct result catalogue_is_used(struct task *task, struct view region, bool *ret_is_used) {
    struct row_page page = {0};
    const struct result result =
        region.size > 0 ? catalogue_list(task, region, VIEW(""), CATALOGUE_END, 1, false, &page) : done;
    *ret_is_used = result.outcome == OUTCOME_DONE && page.count > 0;
    return result;
}

struct result catalogue_list_or_copy(struct task *task, struct view after, struct view end, uint32_t count_max,
                                     struct row_page *ret_page) {
    if (!catalogue_is_elsewhere(task->scheduler->core, VIEW(""))) {
        return catalogue_list(task, VIEW(""), after, end, count_max, true, ret_page);
    }
    task->until = task_moment(task).now; /* the home gets one attempt */
    const struct result result = catalogue_list(task, VIEW(""), after, end, count_max, true, ret_page);
    task_renew(task);
    return result.outcome == OUTCOME_DONE ? result
                                          : catalogue_list(task, VIEW(""), after, end, count_max, false, ret_page);
}

static struct result read_table(struct catalogue *catalogue, struct task *task, struct view name,
                                struct table **ret_table) {
    const struct instant asked = task_moment(task).now;
    struct row_page page;
    const struct result result = read_range(task, region_of_name(name), row_named(name), true, &page);
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    *ret_table = page.count > 0 ? table_decode(row_page_value(page), task->arena) : NULL;
    keep(catalogue, name, row_page_value(page), asked);
    return page.count > 0 && *ret_table == NULL ? malformed : done;
}

/* The second read finds this rebuild or that of another shard. If there is none, as on full disks, the table can still
 * be read and deleted. */
struct result catalogue_read(struct catalogue *catalogue, struct task *task, struct view name,
                             struct table **ret_table) {
    const struct result result = read_table(catalogue, task, name, ret_table);
    struct table *table = result.outcome == OUTCOME_DONE ? *ret_table : NULL;
    if (table == NULL || !table_needs_rebuild(task->scheduler->core, table)) {
        return result;
    }
    *ret_table = NULL;
    const struct view before = table_encode(table, task->arena);
    table_begin_rebuild(task->scheduler->core, table, task->arena);
    (void)catalogue_swap(catalogue, task, name, before, table_encode(table, task->arena));
    return read_table(catalogue, task, name, ret_table);
}

struct table *catalogue_read_copy(struct task *task, struct view name) {
    struct row_page page;
    const struct result result = read_range(task, region_of_name(name), row_named(name), false, &page);
    return result.outcome == OUTCOME_DONE && page.count > 0 ? table_decode(row_page_value(page), task->arena) : NULL;
}

struct result catalogue_read_or_copy(struct catalogue *catalogue, struct task *task, struct view name,
                                     struct table **ret_table) {
    const struct instant until = task->until;
    task->until = task_moment(task).now; /* the home gets one attempt */
    const struct result result = catalogue_read(catalogue, task, name, ret_table);
    task->until = until;
    if (result.outcome == OUTCOME_DONE) {
        return result;
    }
    task_renew(task);
    *ret_table = catalogue_read_copy(task, name);
    return *ret_table != NULL ? done : catalogue_read(catalogue, task, name, ret_table);
}

static bool adds_rows(const struct table *old, const struct table *new) {
    return new->rebuilt_in > old->rebuilt_in || new->snapshot_count > old->snapshot_count ||
           new->recovery_days > old->recovery_days || (new->stream.is_enabled && !old->stream.is_enabled) ||
           (new->plan.id != 0 && old->plan.id == 0);
}

/* The home has accepted such a change already. A replica that refused it could follow no later one, such as its own
 * deletion. A backfill that the change begins still waits for space. */
static bool follows_original(const struct table *old, const struct table *new) {
    return region_of_name(new->name).size > 0 && new->replicas.revision > old->replicas.revision;
}

/* Any other change may be a step towards a deletion, such as ending the table's protection or cancelling its split. */
static bool needs_space(const struct row_swap *swap, struct arena *arena) {
    const struct table *old = table_decode(swap->expected, arena);
    const struct table *new = table_decode(swap->value, arena);
    return old == NULL || (new != NULL && !new->is_deleting && !follows_original(old, new) && adds_rows(old, new));
}

struct result catalogue_swap_all(struct catalogue *catalogue, struct task *task, const struct row_swap *swaps,
                                 size_t count) {
    const struct instant asked = task_moment(task).now;
    const struct view region = region_of_name(swaps[0].name);
    ENSURE(view_equal(region, region_of_name(swaps[count - 1].name)));
    struct submission swap = {.operation =
                                  swap_operation(catalogue_key(region, task->arena), swaps, count, task->arena)};
    for (size_t i = 0; i < count; i++) {
        swap.operation.flags |= needs_space(&swaps[i], task->arena) ? 0U : OPERATION_ALLOWS_OOM;
    }
    catalogue_check_swaps(swaps, count, catalogue_lost_ms(task->scheduler->core, region) != 0, task->arena);
    task_submit(task, &swap, 1);
    const bool is_done = swap.result.outcome == OUTCOME_DONE && program_status(swap.result.object) == BUCKET_DONE;
    for (size_t i = 0; i < count; i++) {
        keep(catalogue, swaps[i].name, is_done ? swaps[i].value : VIEW(""), asked);
    }
    return is_done || swap.result.outcome != OUTCOME_DONE ? swap.result : (struct result){.outcome = OUTCOME_UNCHANGED};
}

struct result catalogue_swap(struct catalogue *catalogue, struct task *task, struct view name, struct view expected,
                             struct view encoded) {
    return catalogue_swap_all(catalogue, task, &(struct row_swap){name, expected, encoded}, 1);
}
