#include "transactions/commit/commit_ids.h"

#include "coordinator/log/attempts.h"
#include "shared/shard_state.h"

struct commits {
    uint64_t process; /* even, and so unlike any process_tag() */
    struct list open; /* by ascending number */
};

void commit_ids_init(struct shard *shard) {
    shard->commits = ARENA_ZEROED(&shard->permanent, struct commits, 1);
    shard->commits->process = shard->attempts->process + 1;
    list_init(&shard->commits->open);
}

struct commit_id *commit_id_open(struct shard *shard) {
    struct commits *commits = shard->commits;
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct commit_id));
    struct commit_id *id = (void *)memory.data;
    *id = (struct commit_id){.memory = memory, .id = {commits->process, attempts_take_number(shard)}, .awaited = 1};
    list_push_back(&commits->open, &id->link);
    id->lowest_open = CONTAINER_OF(list_first(&commits->open), struct commit_id, link)->id.number;
    ENSURE(id->lowest_open <= id->id.number);
    return id;
}

void commit_id_release(struct shard *shard, struct commit_id *id, bool is_in_doubt) {
    struct commits *commits = shard->commits;
    ENSURE(id->awaited > 0);
    if (is_in_doubt && list_node_linked(&id->link)) {
        commits->process += 2;
        while (list_take_first(&commits->open) != NULL) {
        }
    }
    if (--id->awaited == 0) {
        struct blob memory = id->memory;
        list_remove_if_linked(&id->link);
        blob_give(&shard->blobs, &memory);
    }
}

static void on_outcome_answered(struct shard *shard, uint64_t address, const struct result *result) {
    commit_id_release(shard, (struct commit_id *)(uintptr_t)address, result->outcome != OUTCOME_DONE);
}

struct origin commit_id_expect(struct commit_id *id) {
    static const struct requester requester = {.answer = on_outcome_answered};
    ENSURE(id->awaited > 0);
    id->awaited++;
    return origin_of(&requester, (uintptr_t)id);
}
