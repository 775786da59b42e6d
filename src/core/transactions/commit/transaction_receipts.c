#include "transactions/commit/transaction_receipts.h"

#include "coordinator/log/attempts.h"
#include "shared/shard_state.h"
#include "transactions/transaction_group.h"

static bool needs_receipt(const struct group_member *member) {
    return member->has_effect && attempt_exists(&member->operation.attempt);
}

const struct operation *transaction_attempted_operation(const struct transaction *transaction) {
    if (!transaction_is_shared(&transaction->operation)) {
        return attempt_exists(&transaction->operation.attempt) ? &transaction->operation : NULL;
    }
    LIST_FOR_EACH (const struct group_member, member, link, &transaction->operation.transaction.group->members) {
        if (needs_receipt(member)) {
            return &member->operation;
        }
    }
    return NULL;
}

/* The first receipt has the events and messages of the whole group. */
static void add_receipt(struct shard *shard, const struct transaction *transaction, const struct attempt *attempt,
                        struct view reply) {
    struct receipt_body body = {.result = {.outcome = OUTCOME_DONE,
                                           .object = reply,
                                           .no_ops = transaction->no_ops,
                                           .sole_holders = transaction->sole_holders}};
    if (buffer_size(&shard->attempts->receipts) == 0) {
        body.events = blob_view(&transaction->events);
        body.messages = blob_view(&transaction->published);
    }
    /* Only this node can wait until the other regions have the keys that were left unchanged (no_op_keys.h), or
     * until the extra copies are made (coordinator/log/extra_copies.h). */
    receipt_add(&shard->attempts->receipts, &shard->attempts->field, attempt,
                transaction->unconfirmed == NULL && !transaction->commit.needs_copies ? &body : NULL);
}

struct view transaction_receipts(struct shard *shard, const struct transaction *transaction) {
    buffer_clear(&shard->attempts->receipts);
    if (transaction_is_shared(&transaction->operation)) {
        struct reader replies = reader_of(blob_view(&transaction->reply));
        LIST_FOR_EACH (const struct group_member, member, link, &transaction->operation.transaction.group->members) {
            const struct view reply = read_sized(&replies);
            if (needs_receipt(member)) {
                add_receipt(shard, transaction, &member->operation.attempt, reply);
            }
        }
    } else if (attempt_exists(&transaction->operation.attempt)) {
        add_receipt(shard, transaction, &transaction->operation.attempt, blob_view(&transaction->reply));
    }
    return buffer_view(&shard->attempts->receipts);
}
