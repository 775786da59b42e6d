#include "sim/transfer_watch.h"

#include "shared/shard_state.h"
#include "transactions/transaction_keys.h"
#include "transactions/transaction_table.h"
#include "transactions/transfer.h"

uint64_t transfer_watch_progress(const struct cluster *cluster, struct view key) {
    uint64_t progress = 0;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            const struct list *all = &node->shards[i].shard->transactions->with_transfers;
            for (struct list_node *link = list_first(all); link != NULL; link = list_next(all, link)) {
                const struct transaction *transaction = CONTAINER_OF(link, struct transaction, with_transfer);
                const bool is_copying = transaction->phase == PHASE_TRANSFERRING &&
                                        view_equal(blob_view(&transaction->destination->name), key);
                progress += is_copying ? transfer_deadline(transaction->transfer).ns : 0;
            }
        }
    }
    return progress;
}
