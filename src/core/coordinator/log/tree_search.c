#include "coordinator/log/tree_search.h"

#include "consensus/terms.h"
#include "links/lane.h"
#include "orset/part.h"
#include "replica/collections/staging.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"
#include "wire/operation.h"

/* ---- at each replica ---- */

/* A replica applies a write with its tree or not at all, so the write's dots prove that it has the elements. */
static bool has_installed(struct shard *shard, const struct object *object, struct view dots) {
    struct reader reader = reader_of(dots);
    struct orset_header header;
    return object->collection != NULL && orset_header_decode(object->collection->bytes, &shard->scratch, &header) &&
           dot_set_covers(header.state.context, dot_set_read(&reader, &shard->scratch));
}

bool tree_search_answer(struct shard *shard, struct view key, const struct find_request *find,
                        struct result *ret_result) {
    static const uint8_t findings[] = {TREE_IS_ABSENT, TREE_IS_STAGED, TREE_IS_INSTALLED};
    const struct partition partition = ring_partition_of_key(shard->ring, key);
    struct copy copy;
    const enum storage_status status = replica_load(shard, partition, key, &copy);
    *ret_result = (struct result){.outcome = OUTCOME_BUSY};
    if ((status == STORAGE_FOUND || status == STORAGE_ABSENT) && staging_load(shard, partition)) {
        const enum tree_finding finding = has_installed(shard, &copy.object, find->dots) ? TREE_IS_INSTALLED
                                          : staging_has_durably(shard, key, find->tree)  ? TREE_IS_STAGED
                                                                                         : TREE_IS_ABSENT;
        *ret_result = (struct result){.outcome = OUTCOME_DONE, .object = view_of(&findings[finding], 1)};
    }
    return status != STORAGE_PENDING;
}

/* ---- at the leader ---- */

struct question {
    struct search *search;
    struct node_id replica;
    enum tree_finding finding;
};

/* It is at the start of its own memory. */
struct search {
    struct blob memory;
    struct blob key;
    struct blob delta;
    struct partition partition;
    uint64_t tree;
    uint32_t awaited;
    bool is_absent_here; /* otherwise the merge has failed for another reason */
    bool is_found;
    bool has_doubt;
    struct question questions[HOLDERS_MOST];
};

/* The write is committed, so a store may get it at any time. */
static void send_write(struct shard *shard, const struct search *search, const struct question *question) {
    const struct view key = blob_view(&search->key);
    struct member_index member;
    if (question->finding != TREE_IS_STAGED || !ring_find_member(shard->ring, question->replica, &member)) {
        return;
    }
    ENSURE(!member_index_equal(member, shard->self));
    const struct message_put put =
        replica_put_message(shard, shard->ring, search->partition, key, blob_view(&search->delta));
    struct buffer *output = lane_output(shard, member, search->partition, search->delta.size);
    if (output != NULL) {
        message_encode_put(output, &put);
    }
}

static void count_answer(struct shard *shard, struct search *search) {
    ENSURE(search->awaited > 0);
    if (--search->awaited > 0) {
        return;
    }
    if (search->is_absent_here && search->is_found) {
        leader_step_aside(shard, search->partition);
        for (size_t i = 0; i < HOLDERS_MOST; i++) {
            send_write(shard, search, &search->questions[i]);
        }
        shard->up.compare_soon(shard, search->partition);
    } else if (search->is_absent_here && !search->has_doubt) {
        staging_give_up(shard, blob_view(&search->key), search->tree);
    }
    struct blob memory = search->memory;
    blob_give(&shard->blobs, &search->key);
    blob_give(&shard->blobs, &search->delta);
    blob_give(&shard->blobs, &memory);
}

static void on_answer(struct shard *shard, uint64_t address, const struct result *result) {
    struct question *question = (struct question *)(uintptr_t)address;
    struct search *search = question->search;
    if (result->outcome != OUTCOME_DONE || result->object.size != 1 || result->object.data[0] > TREE_IS_INSTALLED) {
        search->has_doubt = true;
    } else if (node_id_equal(question->replica, ring_member(shard->ring, shard->self)->id)) {
        search->is_absent_here = result->object.data[0] == TREE_IS_ABSENT;
    } else {
        question->finding = (enum tree_finding)result->object.data[0];
        search->is_found |= question->finding != TREE_IS_ABSENT;
    }
    count_answer(shard, search);
}

static void ask_all(struct shard *shard, struct search *search, struct view step) {
    static const struct requester requester = {.answer = on_answer};
    const struct region_replicas replicas =
        ring_region_replicas(shard->ring, ring_home(shard->ring), search->partition);
    ENSURE(replicas.count <= HOLDERS_MOST);
    for (uint32_t i = 0; i < replicas.count; i++) {
        if (ring_is_awaited(shard->ring, replicas.members[i])) {
            struct question *question = &search->questions[i];
            *question = (struct question){search, ring_member(shard->ring, replicas.members[i])->id, TREE_IS_ABSENT};
            const struct origin origin = origin_of(&requester, (uintptr_t)question);
            search->awaited++;
            shard->up.route(shard,
                            &(struct operation){.kind = OPERATION_TRANSFER_STEP,
                                                .key = blob_view(&search->key),
                                                .value = step,
                                                .deadline_ms = shard->options.deadline_ms,
                                                .target = question->replica},
                            &origin);
        }
    }
}

void tree_search_begin(struct shard *shard, struct partition partition, const struct log_write *write) {
    struct object delta;
    struct update update;
    if (!object_decode(write->delta, &shard->scratch, &delta) || staging_named_by(&delta) == 0 ||
        !part_as_update(&delta, &shard->scratch, &update)) {
        return;
    }
    const struct transfer_step step = {
        .kind = TRANSFER_FIND, .find = {staging_named_by(&delta), dot_set_bytes(update.applied, &shard->scratch)}};
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct search));
    struct search *search = (void *)memory.data;
    struct buffer encoded = {0};
    *search = (struct search){.memory = memory,
                              .key = blob_copy(&shard->blobs, write->key),
                              .delta = blob_copy(&shard->blobs, write->delta),
                              .partition = partition,
                              .tree = step.find.tree,
                              .awaited = 1};
    transfer_step_encode(&encoded, &step);
    ask_all(shard, search, buffer_view(&encoded));
    buffer_release(&encoded);
    count_answer(shard, search);
}
