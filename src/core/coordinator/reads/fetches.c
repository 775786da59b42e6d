#include "coordinator/reads/fetches.h"

#include "coordinator/reads/read.h"
#include "coordinator/request.h"
#include "shared/completions.h"

enum {
    POLL_MS = 1,
    /* The message, the merged record, and that record in the store and in its batch. */
    FETCH_COPIES = 4,
};

/* A fetch names its request by id, so a request that ends need not look for its fetches. */
struct fetch {
    struct list_node link;
    uint64_t wire_id;
    struct member_index member;
    size_t room_bytes;
};

/* NULL unless the request still expects the participant's answer, in that state. */
static struct participant *participant_of(struct request *request, const struct fetch *fetch, enum fetch_state state) {
    struct participant *participant =
        request != NULL && request->state == REQUEST_READING ? quorum_find(&request->quorum, fetch->member) : NULL;
    return participant != NULL && participant->state == PARTICIPANT_ASKED && participant->fetch == state ? participant
                                                                                                         : NULL;
}

/* A value that exceeds the share is fetched alone. */
static bool take_room(struct shard *shard, size_t bytes) {
    struct memory_budget *budget = shard->load.budget.shared;
    return budget == NULL || memory_budget_take(budget, MEMORY_FOR_FETCHES, bytes, budget->tight_bytes);
}

static void on_stored(struct shard *shard, uint64_t room_bytes, bool is_durable) {
    (void)is_durable;
    if (shard->load.budget.shared != NULL) {
        memory_budget_give(shard->load.budget.shared, MEMORY_FOR_FETCHES, room_bytes);
    }
}

static void fetch_free(struct shard *shard, struct fetch *fetch) {
    struct blob memory = blob_lying_at(fetch, sizeof(*fetch));
    list_remove(&fetch->link);
    blob_give(&shard->blobs, &memory);
}

/* A replica that has fallen silent must not keep the room from one that could answer. */
static void end_answered(struct shard *shard, struct fetches *fetches) {
    LIST_FOR_EACH_SAFE (struct fetch, fetch, link, &fetches->asked) {
        const struct participant *participant =
            participant_of(request_find_by_wire_id(shard, fetch->wire_id), fetch, FETCH_HAS_ROOM);
        if (participant == NULL || participant->is_late) {
            write_barrier(shard, DURABILITY_INTERVAL, on_stored, fetch->room_bytes);
            fetch_free(shard, fetch);
        }
    }
}

static void start_waiting(struct shard *shard, struct fetches *fetches) {
    for (struct fetch *fetch; (fetch = ITEM_OF(list_first(&fetches->waiting), struct fetch, link)) != NULL;) {
        struct request *request = request_find_by_wire_id(shard, fetch->wire_id);
        struct participant *participant = participant_of(request, fetch, FETCH_AWAITS_ROOM);
        if (participant == NULL) {
            fetch_free(shard, fetch);
            continue;
        }
        if (!take_room(shard, fetch->room_bytes)) {
            return;
        }
        list_remove(&fetch->link);
        list_push_back(&fetches->asked, &fetch->link);
        participant->fetch = FETCH_HAS_ROOM;
        read_fetch(shard, request, participant);
    }
}

/* Other shards give room back without notice, so a shard polls while it has a fetch. */
static void on_poll(struct shard *shard, struct alarm *alarm) {
    struct fetches *fetches = CONTAINER_OF(alarm, struct fetches, poll);
    start_waiting(shard, fetches);
    end_answered(shard, fetches); /* second, so that other shards get a chance to take the room */
    if (!list_empty(&fetches->waiting) || !list_empty(&fetches->asked)) {
        timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), POLL_MS));
    }
}

void fetches_init(struct fetches *fetches) {
    *fetches = (struct fetches){.poll.ring = on_poll};
    list_init(&fetches->waiting);
    list_init(&fetches->asked);
}

void fetches_begin(struct shard *shard, struct request *request, struct participant *participant, size_t bytes) {
    struct fetches *fetches = &shard->coordinator->large_fetches;
    struct fetch *fetch = (void *)blob_take(&shard->blobs, sizeof(*fetch)).data;
    ENSURE(participant->state == PARTICIPANT_ASKED && participant->fetch < FETCH_AWAITS_ROOM);
    *fetch = (struct fetch){
        .wire_id = request_wire_id(request), .member = participant->member, .room_bytes = FETCH_COPIES * bytes};
    participant->fetch = FETCH_AWAITS_ROOM;
    if (list_empty(&fetches->waiting)) {
        timers_schedule(&shard->timers, &fetches->poll.timer, shard_now(shard));
    }
    list_push_back(&fetches->waiting, &fetch->link);
}

bool fetches_delay(const struct request *request) {
    for (uint32_t i = 0; request->state == REQUEST_READING && i < request->quorum.count; i++) {
        const struct participant *participant = &request->quorum.participants[i];
        if (participant->state == PARTICIPANT_ASKED && participant->fetch == FETCH_AWAITS_ROOM) {
            return true;
        }
    }
    return false;
}
