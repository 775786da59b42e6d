#include "transactions/no_op_keys.h"

#include "coordinator/regions/no_ops.h"
#include "links/progress.h"
#include "routing/router.h"
#include "coordinator/regions/write_scope.h"
#include "regions/shipping_types.h"
#include "transactions/execution/transaction_run.h"

enum { KEYS_AT_ONCE = 256 };

bool no_op_keys_find(struct shard *shard, struct transaction *transaction) {
    const struct execution_key *key = transaction_run_execution(transaction)->run.first_key;
    for (; shipping_is_on(shard) && key != NULL; key = key->next) {
        const struct operation write = {.kind = OPERATION_PUT, .key = key->key};
        if (key->has_no_op) {
            key_filter_add(&transaction->no_ops, no_op_filter_of(shard, key->key));
        }
        if (!key->has_no_op || !write_scope_is_all_regions(shard, &write)) {
            continue;
        }
        if (write_scope_is_unreachable(shard, &write)) {
            return false;
        }
        transaction_keys_add(shard, transaction, &transaction->keys, key->key)->awaits_regions = true;
        transaction->unconfirmed = list_first(&transaction->keys);
    }
    return true;
}

bool no_op_keys_confirm(struct shard *shard, struct transaction *transaction) {
    if (transaction->unconfirmed == NULL || transaction->failure != OUTCOME_DONE) {
        return false;
    }
    progress_report(shard, &transaction->origin, PROGRESS_WORK, 0);
    while (transaction->unconfirmed != NULL && transaction->awaited < KEYS_AT_ONCE) {
        const struct transaction_key *key = CONTAINER_OF(transaction->unconfirmed, struct transaction_key, link);
        const struct operation inspect = {
            .kind = OPERATION_INSPECT,
            .write_quorum = transaction->operation.write_quorum,
            .awaits_all_regions = true,
            .deadline_ms = shard->options.deadline_ms,
            .key = blob_view(&key->name),
            .target = key->holder,
        };
        transaction->unconfirmed = list_next(&transaction->keys, &key->link);
        if (key->awaits_regions) {
            transaction->awaited++;
            router_route(
                shard, &inspect,
                &(struct origin){.kind = ORIGIN_MODULE, .requester = shard->transactions->of_keys, .token = key->id});
        }
    }
    return true;
}

/* Any other error would claim that the transaction has written nothing. */
void no_op_keys_answered(struct shard *shard, struct transaction *transaction, const struct result *result) {
    if (result->outcome != OUTCOME_DONE) {
        transaction_take_failure(shard, transaction, &(struct result){.outcome = OUTCOME_INDOUBT});
    }
}
