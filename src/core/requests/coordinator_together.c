/* Requests that wait for one key and are written together, as one put: all that read before they write.
 * (Scripts do the same: coordinator_script.c.) A hot key costs a quorum for each round of its requests, not for each
 * request.
 *
 *     leader   --READING--> its operation runs on the copy --> STORING, for all --> DONE: each is told what its own run
 *     rider    --QUEUED behind it--> runs on what the one before left --^           made of the copy
 *                                                                            \--> INDOUBT, NOREPLICAS: so are all
 *
 * What holds:
 * - Riders run in the order in which they came, each on what all before it have made; so each sum is told once.
 * - There is one put. Whoever it is that saw another's change is answered by the same W answers as that other, or is in
 *   doubt with it: nobody is told of something that may yet turn out not to have been done.
 * - Nothing is stamped before it is certain that W nodes can be asked, so "nothing was done" is true of all.
 * - A rider came before the leader's reading began: or it might not be told of what was acknowledged elsewhere since.
 * - It asks for the same quorums, and its time to be stamped is not over.
 * - An item that one pop was offered is offered to nobody behind it (reservations.h), though the put is not done yet.
 * Reads that wait among them are passed over, and see what was written. Everything else waits for its own turn, and so
 * do those behind it. Of a large collection the other owners are sent what all of them changed, as one change. */
#include "base/mutant.h"
#include "members/flush.h"
#include "requests/coordinator.h"
#include "requests/operate.h"
#include "requests/reservations.h"
#include "shared/shard_state.h"

/* Each run leaves a copy of the value in memory until the step ends: of so many bytes, and one more. */
enum { TOGETHER_MOST = 256, TOGETHER_BYTES_MOST = 1024 * 1024 };

/* ---- who may ---- */

/* By what is written to a root for its pages' sake the collection is split from then on, and that is said at the end.
 */
static bool may_be_together(const struct request *request) {
    const struct operation *operation = &request->operation;
    const uint32_t others = OPERATION_GIVES_WAY | OPERATION_SCRIPT | OPERATION_HOLD;
    bool is_for_pages = request->origin.is_spread && !page_is(operation->key);
    bool reads = operation->kind == OPERATION_EXPIRE ||
                 (operation->kind == OPERATION_PUT && (operation->flags & OPERATION_READS) != 0);
    return reads && !is_for_pages && (operation->flags & others) == 0 && operation->context.size == 0 &&
           operation->value.size < LARGE_BYTES;
}

bool request_may_ride(const struct shard *shard, const struct request *leader, const struct request *rider) {
    const struct operation *one = &leader->operation;
    const struct operation *other = &rider->operation;
    bool asks_the_same = one->read_quorum == other->read_quorum && one->write_quorum == other->write_quorum &&
                         one->primary_read_quorum == other->primary_read_quorum &&
                         one->primary_write_quorum == other->primary_write_quorum;
    return asks_the_same && rider->id < leader->read_since && shard_now(shard).ns < rider->stamp_until.ns;
}

static struct request *next_rider(const struct shard *shard, const struct request *leader, const struct request *last) {
    struct request *rider = request_next_waiting(shard, leader->operation.key, last);
    while (rider != NULL && rider->operation.kind == OPERATION_READ) {
        rider = request_next_waiting(shard, leader->operation.key, rider);
    }
    bool rides = rider != NULL && may_be_together(rider) && request_may_ride(shard, leader, rider);
    return rides ? rider : NULL;
}

bool request_may_lead(const struct shard *shard, const struct request *request) {
    return request->round == 0 && may_be_together(request) && request_problem_of_growth(shard) == NULL &&
           next_rider(shard, request, NULL) != NULL;
}

/* ---- running ---- */

/* What one after the other has made of the key. */
struct run {
    struct copy_in_use copy;
    struct operate_means means;
    uint32_t arrivals;
    size_t bytes;            /* of the values that each has left */
    struct stamped *stamped; /* for whoever watches; or NULL */
    uint32_t stamped_count;
};

static void note_stamped(struct shard *shard, struct run *run, struct dot dot) {
    struct stamped *stamped = &run->stamped[run->stamped_count++];
    struct element_write *elements = run->copy.elements;
    for (uint32_t i = 0; elements != NULL && i < elements->count; i++) {
        elements->changes[i].name = arena_copy(&shard->scratch, elements->changes[i].name);
    }
    buffer_clear(&shard->encoded);
    object_encode(&shard->encoded, &run->copy.object);
    *stamped = (struct stamped){
        .dot = dot, .object = arena_copy(&shard->scratch, buffer_view(&shard->encoded)), .elements = elements};
}

/* Items on their way elsewhere: those behind it are not given them. */
static void keep_reservations(struct shard *shard, struct request *request, struct run *run) {
    struct view key = request->operation.key;
    if (run->copy.releases.size > 0) {
        request_release_item(shard, request, run->copy.releases, run->copy.elements != NULL);
    }
    if (run->copy.reserves.size > 0) {
        reservations_add(shard, key, run->copy.reserves);
    }
    if (run->copy.releases.size > 0 || run->copy.reserves.size > 0) {
        run->means.reserved_count = reservations_of(shard, key, &run->means.reserved);
    }
}

/* Runs the request's operation, and keeps what it is to be told. False: it was refused, and changed nothing. */
static bool run_one(struct shard *shard, struct request *request, struct run *run, struct result *ret_result) {
    struct dot dot = run->copy.stamp.dot;
    *ret_result = operate(&run->copy, &request->operation, &run->means);
    request->is_unchanged = ret_result->outcome == OUTCOME_UNCHANGED;
    if (ret_result->outcome != OUTCOME_DONE && !request->is_unchanged) {
        return false;
    }
    keep_reservations(shard, request, run);
    uint32_t arrivals = run->copy.elements != NULL ? request_count_arrivals(run->copy.elements) : 0;
    run->arrivals = run->arrivals + arrivals < arrivals ? UINT32_MAX : run->arrivals + arrivals;
    run->bytes += object_value_bytes(&run->copy.object);
    if (run->stamped != NULL && (run->copy.stamp.dot.n > dot.n || run->copy.elements != NULL)) {
        note_stamped(shard, run, dot);
    }
    blob_give(&shard->blobs, &request->before);
    request->before = blob_copy(&shard->blobs, ret_result->object);
    return true;
}

/* One that is refused has its own turn, and is told then. */
static void run_riders(struct shard *shard, struct request *leader, struct run *run) {
    struct request *rider = next_rider(shard, leader, NULL);
    for (uint32_t taken = 0; rider != NULL && taken < TOGETHER_MOST && run->bytes < TOGETHER_BYTES_MOST; taken++) {
        struct result result;
        struct request *next = next_rider(shard, leader, rider);
        if (!run_one(shard, rider, run, &result)) {
            return;
        }
        request_take_along(shard, leader, rider);
        rider = next;
    }
}

static void store(struct shard *shard, struct request *request, struct copy *copy, struct run *run, struct dot first) {
    request_made(shard, request, copy, &run->copy, first);
    request->arrivals = run->arrivals;
    if (MUTANT(RIDERS_TOLD_EARLY)) {
        request_finish_riders(shard, request, &(struct result){.outcome = OUTCOME_DONE});
    }
    run->copy.object.is_split = run->copy.object.is_split || request_splits(shard, request, &run->copy.object);
    run->copy.changes.is_split = run->copy.object.is_split;
    struct writing writing = {
        .object = &run->copy.object, .stamped = run->stamped, .stamped_count = run->stamped_count};
    struct digest digest;
    if (run->copy.is_apart && request_sends_change(shard, request, copy)) {
        digest = replica_digest(shard, copy->record.object_bytes);
        writing.sent = &run->copy.changes;
        writing.before = &digest;
    }
    request_store_everywhere(shard, request, copy, &writing);
}

void request_store_together(struct shard *shard, struct request *request, struct copy *copy) {
    const struct context nothing = context_empty();
    struct result result;
    struct run run = {
        .copy = {.object = copy->object,
                 .rule = keyspace_of_key(shard->options.keyspaces, request->operation.key)->conflict},
        .means = {.now = shard_wall(shard), .arena = &shard->scratch, .blobs = &shard->blobs, .rng = &shard->rng},
    };
    run.means.reply_bytes_max = load_reply_bytes(shard, &request->operation);
    run.means.may_split = request_may_split(shard, request);
    if (flush_is_asked(shard)) {
        list_push_back(&shard->coordinator->unstamped, &request->waiting);
        return;
    }
    if (!request_make_stamp(shard, request, copy, copy->object.context.greatest, &run.copy.stamp)) {
        return;
    }
    request_begin_sums_again(shard, request->operation.key, copy);
    run.copy.stamp.dot = request_next_dot(shard, request, copy, &nothing, &copy->record.local);
    run.means.reserved_count = reservations_of(shard, request->operation.key, &run.means.reserved);
    if (shard_traces_keys(shard)) {
        run.stamped = ARENA_ARRAY(&shard->scratch, struct stamped, TOGETHER_MOST + 1);
    }
    struct dot first = run.copy.stamp.dot;
    if (!run_one(shard, request, &run, &result)) {
        request_finish(shard, request, &result);
        return;
    }
    const char *problem = request_problem_of_made(shard, copy, &run.copy.object);
    if (problem != NULL) {
        request_finish_outcome(shard, request, OUTCOME_REFUSED, problem);
        return;
    }
    if (request_problem_of_growth(shard) == NULL) {
        run_riders(shard, request, &run);
    }
    if (run.copy.is_changed) {
        store(shard, request, copy, &run, first);
    } else {
        request_finish(shard, request,
                       &(struct result){.outcome = request_outcome(request), .object = blob_view(&request->before)});
    }
}
