#include "coordinator/regions/no_ops.h"

#include "replica/sync/trees.h"
#include "ring/regional_key.h"
#include "types/type_call.h"
#include "wire/operation.h"

static bool is_on_type(const struct operation *operation) {
    return operation_is(operation, TRAIT_COMMAND);
}

bool operation_is_pop(const struct operation *operation) {
    static const char *const pops[] = {"lpop", "rpop", "spop", "zpopmin", "zpopmax", "gramme.pop"};
    for (size_t i = 0; is_on_type(operation) && i < sizeof(pops) / sizeof(pops[0]); i++) {
        if (view_equal_ignoring_case(type_arguments_name(operation->value), view_of_string(pops[i]))) {
            return true;
        }
    }
    return false;
}

/* An absent key relies on no write, because a tombstone is purged only when all regions have it. */
bool operation_was_no_op(const struct shard *shard, const struct operation *operation, const struct object *object,
                         const struct result *result) {
    return shipping_is_on(shard) && operation_writes_key(operation) && !object_is_absent(object) &&
           result->outcome != OUTCOME_REFUSED && !key_is_regional(operation->key) &&
           !(is_on_type(operation) && view_starts_with(result->object, VIEW("-"))) && !operation_is_pop(operation);
}

struct key_filter no_op_filter_of(const struct shard *shard, struct view key) {
    return (struct key_filter){key_filter_bit(ring_partition_of_key(shard->ring, key).value),
                               key_filter_bit(hash_tree_segment(trees_place(shard, key)))};
}
