#include "shared/kept_operation.h"

#include "shared/shard_state.h"
#include "wire/operation.h"

struct blob operation_keep(struct shard *shard, const struct operation *operation, struct operation *ret_kept) {
    struct blob bytes = blob_take(&shard->blobs, operation->key.size + operation->value.size + operation->context.size);
    *ret_kept = *operation;
    struct view *views[] = {&ret_kept->key, &ret_kept->value, &ret_kept->context};
    size_t position = 0;
    for (size_t i = 0; i < sizeof(views) / sizeof(views[0]); i++) {
        if (views[i]->size > 0) {
            memcpy(bytes.data + position, views[i]->data, views[i]->size);
            views[i]->data = bytes.data + position;
            position += views[i]->size;
        }
    }
    return bytes;
}
