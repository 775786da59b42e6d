#include "transactions/commit/transaction_receipts.h"

#include "failover/attempts.h"
#include "failover/witnessing.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "transactions/lock_leases.h"
#include "transactions/commit/redo.h"
#include "transactions/transaction_group.h"
#include "transactions/transaction_table.h"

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
    /* Only this node can wait until the other regions have the keys that were left unchanged (no_op_keys.h). */
    receipt_add(&shard->attempts->receipts, &shard->attempts->field, attempt,
                transaction->unconfirmed == NULL ? &body : NULL);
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

static bool send(struct shard *shard, void *owner, struct member_index witness, struct proposal *proposal,
                 bool is_conditional) {
    const struct transaction_commit *commit = &((const struct transaction *)owner)->commit;
    (void)is_conditional;
    proposal->renewal_deadline = commit->renewal_deadline;
    proposal->entries = commit->is_decided ? redo_entries_for_witness(commit->redo, commit->label) : (struct view){0};
    struct buffer *output =
        lane_output(shard, witness, proposal->partition, proposal->entries.size + proposal->receipts.size);
    if (output != NULL) {
        message_encode_proposal(output, proposal);
    }
    return output != NULL;
}

static void on_verdict(struct shard *shard, void *owner, enum witness_verdict verdict) {
    const struct transaction *transaction = owner;
    const struct transaction_key *first = CONTAINER_OF(list_first(&transaction->keys), struct transaction_key, link);
    const struct origin origin = origin_of(shard->transactions->of_keys, first->id);
    if (verdict == WITNESS_ACCEPTED || verdict == WITNESS_IN_DOUBT) {
        origin_answer_outcome(shard, &origin, verdict == WITNESS_ACCEPTED ? OUTCOME_DONE : OUTCOME_INDOUBT, "");
    } else {
        origin_answer_because(shard, &origin, OUTCOME_NOREPLICAS, witness_verdict_reason(verdict), "");
    }
}

/* The first witness is asked first, because it would coordinate the keys next (failover/receipts.h). */
void transaction_propose(struct shard *shard, struct transaction *transaction) {
    static const struct witnessing_host host = {send, on_verdict};
    const struct operation *attempted = transaction_attempted_operation(transaction);
    (void)witnessing_begin(shard,
                           &(struct witnessing_job){.host = &host,
                                                    .owner = transaction,
                                                    .attempt = attempted->attempt,
                                                    .partition = ring_partition_of_key(shard->ring, attempted->key),
                                                    .receipts = transaction_receipts(shard, transaction),
                                                    .until = lock_leases_commit_deadline(transaction)});
}
