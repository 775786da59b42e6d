/* Where a request finds that its key's elements lie in pages, and hands work over to pages/spread.h. */
#include "members/clock_bound.h"
#include "replica/replica.h"
#include "requests/coordinator.h"
#include "shared/shard_state.h"

/* What is left of a time that began with the request; it has some, or it would be over. */
static uint32_t left_ms(const struct shard *shard, const struct request *request, uint32_t time_ms) {
    uint64_t since_ms = (shard_now(shard).ns - request->begun.ns) / NS_PER_MS;
    return since_ms < time_ms ? time_ms - (uint32_t)since_ms : time_ms == 0 ? 0 : 1;
}

bool request_is_spread(struct shard *shard, struct request *request, const struct copy *copy) {
    struct partition partition = request->partition;
    struct operation operation = request->operation;
    if (!copy->object.is_split || request->round > 0 ||
        forebears_take(shard, replica_family(shard, partition), partition, operation.key) != STORAGE_FOUND) {
        return false;
    }
    if (request_has_read(request) && request->counted >= request->keyspace->read_quorum) {
        forebears_make_sure(shard, operation.key, request->doubts);
    } else if (!request->is_at_once) {
        forebears_note_unread(shard, operation.key);
    }
    struct origin origin = request->origin;
    operation.key = arena_copy(&shard->scratch, operation.key);
    operation.value = arena_copy(&shard->scratch, operation.value);
    operation.context = arena_copy(&shard->scratch, operation.context);
    operation.deadline_ms = left_ms(shard, request, operation.deadline_ms);
    operation.stamp_ms = left_ms(shard, request, operation.stamp_ms);
    uint64_t id = request->id;
    request->origin = (struct origin){.is_spread = true}; /* whoever takes it over answers, perhaps at once */
    if (!shard->up.spread(shard, &operation, &origin, partition, !request->is_at_once)) {
        request->origin = origin;
        return false;
    }
    request = request_find(shard, id);
    ENSURE(request != NULL);
    request_leave(shard, request);
    return true;
}

bool request_must_clear_pages(const struct request *request, const struct copy *copy) {
    bool is_blind_set = request->operation.kind == OPERATION_PUT && request_has(request, OPERATION_PLAIN) &&
                        !request_has(request, OPERATION_TOMBSTONE);
    bool are_cleared = request->origin.is_spread || request->has_cleared_pages;
    return request->round == 1 && copy->object.is_split && is_blind_set && !are_cleared;
}

void request_clear_pages(struct shard *shard, struct request *request) {
    request->has_cleared_pages = true;
    request->is_parked = true;
    shard->up.clear_under(shard, &request->operation, request->partition, request->id);
}

void coordinator_pages_cleared(struct shard *shard, uint64_t id, bool is_done) {
    struct request *request = request_find(shard, id);
    if (request != NULL && !is_done) {
        request_finish_short(shard, request);
    } else {
        request_resume(shard, id);
    }
}

/* ---- floors ---- */

void coordinator_tell_time(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    bool has_passed = clock_bound_pass(shard, (struct hybrid_time){(uint64_t)operation->addend});
    uint64_t time = htole64(shard_time(shard).value);
    struct result result = {.outcome = has_passed ? OUTCOME_DONE : OUTCOME_UNCHANGED,
                            .object = view_of(&time, sizeof(time))};
    origin_answer(shard, origin, &result);
}

/* A stamp may lie far ahead of all clocks, above an older value that does: no floor may, or it took what comes next. */
void request_set_floor(const struct shard *shard, const struct stamp *stamp, struct object *root) {
    struct hybrid_time floor = stamp->time.value < shard_time(shard).value ? stamp->time : shard_time(shard);
    root->floor = floor.value > root->floor.value ? floor : root->floor;
    root->is_split = true;
}
