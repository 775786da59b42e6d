#include "coordinator/locks/node_reads.h"

#include "coordinator/coordinator.h"
#include "coordinator/locks/transfer_steps.h"
#include "replica/collections/collection_work.h"
#include "replica/collections/collections.h"
#include "wire/operation.h"
#include "wire/transactions/node_read_message.h"

enum { ANSWER_BYTES_MAX = 4 * 1024 * 1024 };

static enum storage_status look_for_damage(struct collection_access *access, uint64_t header_hash) {
    struct copy copy;
    enum storage_status status = replica_load(access->shard, access->partition, access->key, &copy);
    if (status == STORAGE_FOUND && copy.object.collection != NULL &&
        hash64(copy.object.collection->bytes, 0) == header_hash) {
        collection_work_add(access->shard, access->partition, access->key, WORK_VERIFY);
    }
    return status;
}

static enum storage_status write_nodes(struct collection_access *access, struct node_request *request,
                                       struct buffer *answer) {
    enum storage_status status = STORAGE_FOUND;
    struct tree_node_id id;
    while (buffer_size(answer) < ANSWER_BYTES_MAX && node_request_next(request, &id.value)) {
        struct view node = {0};
        enum forest_status found = access->env.load(access, request->generation, id, &node);
        if (found == FOREST_UNREADABLE) {
            return STORAGE_ERROR;
        }
        status = found == FOREST_WAITING ? STORAGE_PENDING : status;
        node_answer_add(answer, id.value, found == FOREST_COMPLETE ? node : (struct view){0});
    }
    return status;
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    struct reader reader = reader_of(blob_view(&parked->body));
    struct origin origin;
    struct operation operation;
    read_into(&reader, &origin, sizeof(origin));
    bool is_valid = operation_decode(&reader, &operation);
    ENSURE(is_valid);
    node_reads_answer(shard, &operation, &origin);
}

static void park(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    buffer_clear(&shard->encoded);
    buffer_append(&shard->encoded, origin, sizeof(*origin));
    operation_encode(&shard->encoded, operation);
    replica_park(shard, operation->key, on_loaded, 0)->body = blob_copy(&shard->blobs, buffer_view(&shard->encoded));
}

static void answer_with_nodes(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct collection_access *access =
        collections_access(shard, ring_partition_of_key(shard->ring, operation->key), operation->key);
    struct node_request request;
    if (!node_request_decode(operation->value, &request)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR internal error: a request for tree nodes is malformed");
        return;
    }
    buffer_clear(&shard->encoded);
    enum storage_status status = reader_left(&request.ids) == 0 ? look_for_damage(access, request.header_hash)
                                                                : write_nodes(access, &request, &shard->encoded);
    if (status == STORAGE_PENDING) {
        park(shard, operation, origin);
    } else if (status == STORAGE_ERROR) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "IOERR this node cannot read its copy of the key");
    } else {
        struct view answer = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
        origin_answer(shard, origin, &(struct result){.outcome = OUTCOME_DONE, .object = answer});
    }
}

static void answer_with_cells(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct partition partition = ring_partition_of_key(shard->ring, operation->key);
    struct collection_access *access = collections_access(shard, partition, operation->key);
    struct copy copy;
    bool has_part =
        replica_load(shard, partition, operation->key, &copy) == STORAGE_FOUND && copy.object.collection != NULL;
    struct orset *set = has_part ? part_open(&copy.object, &access->env, &shard->scratch) : NULL;
    if (set == NULL) {
        coordinator_inspect(shard, operation, origin, partition);
        return;
    }
    struct update cells = update_of(set);
    (void)update_add_cells(&cells, set, ALL_KEYS,
                           operation->inspect.cell_bytes < ANSWER_BYTES_MAX ? operation->inspect.cell_bytes
                                                                            : ANSWER_BYTES_MAX);
    if (part_is_complete(set, &access->env)) {
        struct view bytes = part_of_update(&copy.object, &cells, &shard->scratch).collection->bytes;
        origin_answer(shard, origin,
                      &(struct result){.outcome = OUTCOME_DONE, .object = copy.record.object_bytes, .context = bytes});
    } else if (collections_recover(access) == STORAGE_PENDING) {
        park(shard, operation, origin);
    } else {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "IOERR this node cannot read its copy of the key");
    }
}

void node_reads_answer(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    if (operation->kind == OPERATION_READ_NODES) {
        answer_with_nodes(shard, operation, origin);
    } else if (operation->kind == OPERATION_INSPECT) {
        answer_with_cells(shard, operation, origin);
    } else if (!transfer_steps_answer(shard, operation, origin)) {
        park(shard, operation, origin);
    }
}
