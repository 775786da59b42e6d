#include "shared/kept_operation.h"

#include "shared/shard_state.h"

struct blob operation_keep(struct shard *shard, const struct operation *operation, struct operation *ret_kept) {
    buffer_clear(&shard->encoded);
    operation_encode(&shard->encoded, operation);
    struct blob encoded = blob_copy(&shard->blobs, buffer_view(&shard->encoded));
    struct reader reader = reader_of(blob_view(&encoded));
    bool is_ours = operation_decode(&reader, ret_kept);
    ENSURE(is_ours);
    return encoded;
}
