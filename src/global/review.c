#include "global/review.h"

#include "base/numbers.h"
#include "global/barrier.h"
#include "global/definitions.h"
#include "global/departures.h"
#include "tables/jobs.h"
#include "tables/recovery/rebuild.h"

/* The barrier of a switch may take this long, plus twice as long as its rehearsal took. */
enum { SWITCH_PATIENCE_MS = 1000, USUAL_REHEARSAL_MS = 1000, QUICK_REHEARSAL_MS = 3000 };

struct review {
    struct tables *tables;
    struct task *task;
    struct shard *core;
    bool advances;
    uint64_t *rehearsal_ms; /* of the last one in any round */
    struct table *original;
    struct view stored; /* its definition, as the catalogue has it */
    /* By their places in the set. A definition may be missing, or be that of an earlier replica in the region. */
    bool is_read[TABLE_REPLICAS_MAX];
    struct table *replicas[TABLE_REPLICAS_MAX];
};

static uint32_t places_in(const struct replica_set *set, enum replica_phase phase) {
    uint32_t places = 0;
    for (uint32_t place = 0; place < set->count; place++) {
        places |= set->members[place].phase == phase ? 1U << place : 0;
    }
    return places;
}

/* While clients wait for a switch, a region that has just failed must not hold up the review, so it gets one attempt.
 */
static void renew_for(const struct review *review, struct view name) {
    const struct replica_set *set = review->original != NULL ? &review->original->replicas : NULL;
    task_renew(review->task);
    if (set != NULL && region_of_name(name).size > 0 &&
        (places_in(set, REPLICA_SWITCHING) | places_in(set, REPLICA_LEAVING)) != 0) {
        review->task->until = task_moment(review->task).now;
    }
}

static bool swap(const struct review *review, struct view stored, const struct table *table) {
    struct task *task = review->task;
    renew_for(review, table->name);
    return catalogue_swap(&review->tables->catalogue, task, table->name, stored, table_encode(table, task->arena))
               .outcome == OUTCOME_DONE;
}

static bool store_revision(const struct review *review, bool resyncs) {
    original_revise(review->original, resyncs);
    const bool is_stored = swap(review, review->stored, review->original);
    tables_start_change(review->tables, review->original->name);
    return is_stored;
}

static void read_replicas(struct review *review) {
    const struct replica_set *set = &review->original->replicas;
    struct task *task = review->task;
    review->is_read[0] = true;
    review->replicas[0] = review->original;
    for (uint32_t place = 1; place < set->count; place++) {
        const struct view region = set->members[place].region;
        const struct view name = stored_name(review->original->name, region, task->arena);
        renew_for(review, name);
        review->is_read[place] =
            region_is_reachable(review->core, region) &&
            catalogue_read(&review->tables->catalogue, task, name, &review->replicas[place]).outcome == OUTCOME_DONE;
    }
}

static bool is_present(const struct review *review, uint32_t place) {
    const struct table *replica = review->replicas[place];
    return replica != NULL && !replica->is_deleting &&
           table_primary(replica)->id == review->original->replicas.members[place].id;
}

bool review_delete_replica(struct tables *tables, struct task *task, struct table *replica) {
    const struct view stored = table_encode(replica, task->arena);
    replica->is_deleting = true;
    replica->version += replica->snapshot_count > 0 ? 1 : 0;
    const bool is_stored = swap(&(struct review){.tables = tables, .task = task}, stored, replica);
    if (is_stored && replica->snapshot_count > 0) {
        (void)tables_publish_schema(task, replica); /* its buckets stay for a while, but must refuse writes */
    }
    tables_start_change(tables, replica->name);
    return is_stored;
}

/* ---- correcting the set ---- */

bool replica_has_served(const struct table *replica) {
    const struct table_replica *own = table_is_global(replica) ? table_own_replica(replica) : NULL;
    return own != NULL && own->has_served && own->phase != REPLICA_PLANNED && own->phase != REPLICA_LEAVING;
}

/* The region may still have a replica that the shared catalogue had forgotten. Returns whether the member has changed.
 */
static bool adopt_forgotten(const struct review *review, struct table_replica *member, const struct table *found) {
    if (found == NULL || found->is_deleting || found->replicas.id != review->original->replicas.id ||
        !replica_has_served(found)) {
        return false;
    }
    member->id = table_primary(found)->id;
    member->bucket_count = found->bucket_count;
    member->has_served = true;
    return true;
}

/* Returns whether it has changed the set. */
static bool correct_member(const struct review *review, uint32_t place) {
    struct table_replica *member = &review->original->replicas.members[place];
    const struct table *replica = review->replicas[place];
    const bool is_gone = place > 0 && !region_exists(review->core, member->region);
    if (is_gone ||
        (review->is_read[place] && !is_present(review, place) && table_removes_replica(review->original, member))) {
        original_drop_replica(review->original, member, review->task->arena);
        return true;
    }
    if (!review->is_read[place]) {
        return false;
    }
    if (is_present(review, place)) {
        const uint64_t loss_ms = loss_ms_of_version(replica->version);
        const bool needs_resync = member->phase == REPLICA_PLANNED || loss_ms > member->loss_ms;
        if (needs_resync) {
            table_resume_draining(review->original, member, review->task->arena);
            member->loss_ms = loss_ms;
            member->phase = REPLICA_JOINING;
        }
        return needs_resync;
    }
    if (member->phase == REPLICA_PLANNED) {
        return adopt_forgotten(review, member, replica);
    }
    /* Buckets can outlive a definition that was lost, but not one that was deleted. */
    if (replica != NULL || core_region_lost_ms(review->core, member->region) <= member->loss_ms) {
        original_plan_replica(review->core, review->original, member);
    }
    member->phase = REPLICA_PLANNED;
    return true;
}

static bool home_has_moved(const struct shard *core, const struct replica_set *set) {
    return set->home.size > 0 && !view_equal(set->home, catalogue_home(core));
}

/* The former home gets a replica of its own. */
static void correct_set(const struct review *review) {
    struct replica_set *set = &review->original->replicas;
    if (home_has_moved(review->core, set)) {
        const struct view region = set->home;
        set->home = VIEW("");
        if (region_exists(review->core, region)) {
            original_add_region(review->core, review->original, region, review->task->arena);
        }
        (void)store_revision(review, false);
        return;
    }
    bool has_changed = false;
    for (uint32_t place = set->count; place-- > 0;) { /* backwards, because dropping one moves the later ones */
        has_changed |= correct_member(review, place);
    }
    if (has_changed) {
        (void)store_revision(review, true);
    }
}

/* The name must not be free while a cached definition can still lead to the buckets of a replica. Returns whether the
 * review must start again. */
static bool delete_all(const struct review *review) {
    struct replica_set *set = &review->original->replicas;
    for (uint32_t place = 1; place < set->count; place++) {
        struct table *replica = review->replicas[place];
        if (replica != NULL && table_primary(replica)->id == set->members[place].id) {
            return (replica->is_deleting || review_delete_replica(review->tables, review->task, replica)) &&
                   tables_finish_change(review->tables, review->task, replica->name).outcome == OUTCOME_DONE;
        }
        if (!review->is_read[place] && region_exists(review->core, set->members[place].region)) {
            return false;
        }
    }
    set->count = 1;
    return store_revision(review, false);
}

/* ---- publishing ---- */

/* Returns whether it has been created. The definition of an earlier replica must go first. */
static bool create_replica(const struct review *review, uint32_t place) {
    struct table *earlier = review->replicas[place];
    if (earlier != NULL) {
        (void)(earlier->is_deleting || review_delete_replica(review->tables, review->task, earlier));
        return false;
    }
    return swap(
        review, VIEW(""),
        replica_new(review->core, review->original, &review->original->replicas.members[place], review->task->arena));
}

/* Returns whether the replica has the whole revision now. */
static bool publish_to(const struct review *review, uint32_t place) {
    struct table *replica = review->replicas[place];
    struct arena *arena = review->task->arena;
    if (!is_present(review, place) || replica->replicas.revision > review->original->replicas.revision) {
        return false;
    }
    const struct view stored = table_encode(replica, arena);
    const uint64_t version = replica->version;
    const bool is_whole = replica_follow(review->core, replica, review->original, arena);
    if (replica->version == version) {
        return is_whole;
    }
    if (!swap(review, stored, replica)) {
        return false;
    }
    if (!review->advances) { /* a barrier does this too, and the replica's sweeps finish the change */
        task_renew(review->task);
        (void)tables_publish_schema(review->task, replica);
    }
    return is_whole;
}

/* Returns whether the review must start again. */
static bool publish(struct review *review) {
    struct table *original = review->original;
    bool is_published = true;
    bool has_created = false;
    for (uint32_t place = 1; place < original->replicas.count; place++) {
        if (original->replicas.members[place].phase == REPLICA_PLANNED && review->is_read[place]) {
            has_created |= create_replica(review, place);
        }
        is_published &= publish_to(review, place);
    }
    if (is_published && original->published_revision != original->replicas.revision) {
        original->published_revision = original->replicas.revision;
        if (!swap(review, review->stored, original)) {
            return true;
        }
        review->stored = table_encode(original, review->task->arena);
    }
    return has_created;
}

/* ---- the next phases ---- */

static bool await_barrier(const struct review *review, uint32_t sources, uint32_t targets, uint64_t patience_ms) {
    const struct barrier barrier = {.tables = review->tables,
                                    .task = review->task,
                                    .original = review->original,
                                    .sources = sources,
                                    .targets = targets};
    const bool has_passed = barrier_await_shipments(barrier, patience_ms) != 0;
    task_renew(review->task);
    return has_passed;
}

/* The barrier of a switch, while the clients still write. A slow one may have waited for a backlog, so only a second
 * one shows what the switch will take. */
static bool rehearse(const struct review *review, uint32_t sources, uint32_t targets) {
    for (uint32_t count = 1;; count++) {
        const struct instant began = task_moment(review->task).now;
        if (!await_barrier(review, sources, targets, BARRIER_PATIENCE_MS)) {
            return false;
        }
        *review->rehearsal_ms = (task_moment(review->task).now.ns - began.ns) / NS_PER_MS;
        if (count == 2 || *review->rehearsal_ms <= QUICK_REHEARSAL_MS) {
            return true;
        }
    }
}

static bool await_switch(const struct review *review, uint32_t sources, uint32_t targets) {
    return await_barrier(review, sources, targets,
                         min_u64(SWITCH_PATIENCE_MS + 2 * *review->rehearsal_ms, BARRIER_PATIENCE_MS));
}

/* A barrier can take long, and other changes of the original, such as splits, must not undo its result. Returns NULL if
 * there is a new revision. */
static struct table_replica *read_again(struct review *review, uint32_t place) {
    struct table *latest = NULL;
    task_renew(review->task);
    (void)catalogue_read(&review->tables->catalogue, review->task, review->original->name, &latest);
    if (latest == NULL || latest->replicas.id != review->original->replicas.id ||
        latest->replicas.revision != review->original->replicas.revision) {
        return NULL;
    }
    review->original = latest;
    review->stored = table_encode(latest, review->task->arena);
    return &latest->replicas.members[place];
}

static bool enter_phase(struct review *review, uint32_t place, enum replica_phase phase) {
    struct table_replica *member = read_again(review, place);
    if (member != NULL) {
        const uint64_t kept = phase == REPLICA_LEAVING && member->phase == REPLICA_ACTIVE ? member->active_in : 0;
        member->phase = phase;
        member->has_served |= phase == REPLICA_ACTIVE;
        member->active_in = phase == REPLICA_ACTIVE && place > 0 ? review->original->version + 1 : kept;
        (void)store_revision(review, false);
    }
    return true;
}

/* The clients of a leaving replica may use any other next, also one that returns from LEAVING. An unreachable one must
 * not hold up the removal, and gets the writes from the resync. */
static uint32_t find_heirs(const struct review *review, uint32_t leaver) {
    const struct replica_set *set = &review->original->replicas;
    uint32_t heirs = 0;
    for (uint32_t place = 0; place < set->count; place++) {
        const struct table_replica *member = &set->members[place];
        const bool may_serve =
            member->phase == REPLICA_ACTIVE || (member->phase == REPLICA_LEAVING && member->active_in != 0);
        heirs |= may_serve && place != leaver && review->is_read[place] ? 1U << place : 0;
    }
    return heirs != 0 ? heirs : 1;
}

static bool begin_leaving(struct review *review, uint32_t place) {
    const bool has_served = review->original->replicas.members[place].has_served;
    return is_present(review, place) && (!has_served || rehearse(review, 1U << place, find_heirs(review, place))) &&
           enter_phase(review, place, REPLICA_LEAVING);
}

/* A replica that has returned to serving by itself may have writes that the barrier has missed. */
static bool delete_leaver(struct review *review, uint32_t place) {
    const struct barrier barrier = {.tables = review->tables, .task = review->task, .original = review->original};
    struct table *replica = read_again(review, place) != NULL ? barrier_read_replica(&barrier, place) : NULL;
    return replica != NULL && table_own_replica(replica)->phase == REPLICA_LEAVING &&
           review_delete_replica(review->tables, review->task, replica);
}

/* No client waits for a replica that has never served. */
static bool finish_leaving(struct review *review, uint32_t place) {
    if (!review->original->replicas.members[place].has_served) {
        return is_present(review, place) && delete_leaver(review, place);
    }
    if (is_present(review, place) && await_switch(review, 1U << place, find_heirs(review, place)) &&
        delete_leaver(review, place)) {
        return true;
    }
    struct table_replica *member = read_again(review, place);
    if (member != NULL) {
        table_resume_draining(review->original, member, review->task->arena);
        (void)store_revision(review, false);
    }
    return true;
}

/* A region that is cut off finds its replica by its own copy of the shared catalogue, so that must list it. */
static bool advance_member(struct review *review, uint32_t place) {
    const struct replica_set *set = &review->original->replicas;
    const struct table_replica *member = &set->members[place];
    const uint32_t sources = all_places(set) & ~places_in(set, REPLICA_PLANNED);
    const bool is_removed = table_removes_replica(review->original, member);
    switch (member->phase) {
    case REPLICA_JOINING:
        if (is_removed) {
            return begin_leaving(review, place);
        }
        return rehearse(review, sources, 1U << place) &&
               await_replicas(review->task, NULL, catalogue_key(VIEW(""), review->task->arena), AWAIT_REACHABLE) &&
               enter_phase(review, place, REPLICA_SWITCHING);
    case REPLICA_SWITCHING:
        return enter_phase(review, place,
                           !is_removed && await_switch(review, sources, 1U << place) ? REPLICA_ACTIVE
                                                                                     : REPLICA_JOINING);
    case REPLICA_ACTIVE:
        return is_removed && begin_leaving(review, place);
    case REPLICA_LEAVING:
        return finish_leaving(review, place);
    case REPLICA_PLANNED:
        break;
    }
    return false;
}

/* Replicas whose clients are waiting come first. A filling can take long, so it comes last. */
static bool advance(struct review *review) {
    static const enum replica_phase order[] = {REPLICA_SWITCHING, REPLICA_LEAVING, REPLICA_ACTIVE, REPLICA_JOINING};
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        const uint32_t places = places_in(&review->original->replicas, order[i]);
        for (uint32_t place = 0; places >> place != 0; place++) {
            if ((places >> place & 1) != 0 && advance_member(review, place)) {
                return true;
            }
        }
    }
    return false;
}

/* A TTL has ended when no bucket of any replica has it, and every replica has received the others' last expiries.
 * A barrier needs two replicas, or it reaches no bucket. */
static bool end_ttl(struct review *review) {
    const struct replica_set *set = &review->original->replicas;
    const uint32_t places = all_places(set) & ~places_in(set, REPLICA_PLANNED);
    if (review->original->ending_ttl.size == 0 || places == 1 ||
        !await_barrier(review, places, places, BARRIER_PATIENCE_MS)) {
        return false;
    }
    if (read_again(review, 0) != NULL) {
        review->original->ending_ttl = VIEW("");
        (void)store_revision(review, false);
    }
    return true;
}

/* ---- the review ---- */

bool review_is_urgent(const struct shard *core, const struct table *original) {
    const struct replica_set *set = &original->replicas;
    bool is_urgent = original->is_deleting || original->published_revision != set->revision ||
                     !table_replicas_are_settled(original) || home_has_moved(core, set) ||
                     original->ending_ttl.size > 0 || loss_ms_of_version(original->version) > set->members[0].loss_ms;
    for (const struct table_replica *member = set->members + 1; member < set->members + set->count; member++) {
        is_urgent |=
            !region_exists(core, member->region) || core_region_lost_ms(core, member->region) > member->loss_ms;
    }
    return is_urgent;
}

enum round_end { ROUND_SETTLED, ROUND_ADVANCED, ROUND_FAILED };

static enum round_end run_round(struct tables *tables, struct task *task, struct view name, bool advances,
                                uint64_t *rehearsal_ms) {
    struct review review = {.tables = tables,
                            .task = task,
                            .core = task->scheduler->core,
                            .advances = advances,
                            .rehearsal_ms = rehearsal_ms};
    task_renew(task);
    (void)catalogue_read(&tables->catalogue, task, name, &review.original);
    if (review.original == NULL || !table_is_global(review.original)) {
        return ROUND_SETTLED;
    }
    review.stored = table_encode(review.original, task->arena);
    read_replicas(&review);
    if (review.original->is_deleting) {
        return delete_all(&review) ? ROUND_ADVANCED : ROUND_FAILED;
    }
    const uint64_t revision = review.original->replicas.revision;
    correct_set(&review);
    if (review.original->replicas.revision != revision || publish(&review) ||
        (advances && (advance(&review) || end_ttl(&review)))) {
        return ROUND_ADVANCED;
    }
    const bool is_published = review.original->published_revision == revision;
    return is_published && (!advances || table_replicas_are_settled(review.original)) ? ROUND_SETTLED : ROUND_FAILED;
}

/* A swap fails whenever a replica's own job has just changed its definition, and clients may be waiting. A review
 * therefore tries again a few times before it leaves the rest to the next sweep. */
static void run_rounds(struct tables *tables, struct task *task, struct view name, bool advances) {
    enum { ROUNDS_MAX = 8 * TABLE_REPLICAS_MAX, FAILURES_MAX = 3 };
    struct arena *lasting = task->arena;
    struct arena of_round = {0};
    enum round_end end = ROUND_ADVANCED;
    uint64_t rehearsal_ms = USUAL_REHEARSAL_MS; /* another review may have begun a switch */
    task->arena = &of_round;
    for (uint32_t round = 0, failures = 0; round < ROUNDS_MAX && failures < FAILURES_MAX && end != ROUND_SETTLED;
         round++) {
        end = run_round(tables, task, name, advances, &rehearsal_ms);
        failures = end == ROUND_FAILED ? failures + 1 : 0;
        arena_reset(&of_round);
    }
    task->arena = lasting;
    arena_release(&of_round);
    task_renew(task);
}

void review_publish(struct tables *tables, struct task *task, struct view name) {
    run_rounds(tables, task, name, false);
}

void review_table(struct tables *tables, struct task *task, struct view name) {
    run_rounds(tables, task, name, true);
}
