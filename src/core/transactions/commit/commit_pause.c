#include "transactions/commit/commit_pause.h"

#include "consensus/open_logs.h"
#include "replica/hints/hint_count.h"
#include "replica/redo_log.h"
#include "shared/shard_state.h"
#include "transactions/commit/leader_answers.h"
#include "transactions/commit/prepared.h"
#include "transactions/commit/settle.h"
#include "transactions/transaction_keys.h"

static bool runs_commit(const struct shard *shard) {
    const struct list *all = &shard->transactions->all;
    LIST_FOR_EACH (const struct transaction, transaction, all, all) {
        /* A transfer pauses only between its rounds, and any round may end in its commit. */
        if (transaction->phase == PHASE_COMMITTING ||
            (transaction->phase == PHASE_TRANSFERRING && !timer_is_scheduled(&transaction->alarm.timer))) {
            return true;
        }
    }
    return shard->redos->by_id.size > 0;
}

/* A barrier makes the leader retire its entries at once, or brings about an election. */
static bool awaits_entries(struct shard *shard, enum poll_verb verb) {
    size_t count;
    const struct partition *partitions = open_logs_find(shard, &count);
    bool awaits_any = open_logs_are_recovering(shard);
    for (size_t i = 0; i < count; i++) {
        const bool awaits =
            open_log_is_orphaned(shard, partitions[i]) || open_log_has_transaction(shard, partitions[i]);
        if (awaits && verb == POLL_PAUSE) {
            leader_answers_wake(shard, partitions[i]);
        }
        awaits_any = awaits_any || awaits;
    }
    return awaits_any;
}

/* Lock holders and keepers report too, because the node that runs a transaction may be unreachable. */
struct commit_activity commit_pause_poll(struct shard *shard, enum poll_verb verb, uint32_t pause_ms) {
    const uint64_t counts[] = {
        shard->options.shard_index,    shard->transactions->commits,
        shard->settlements->written,   shard->redo_log->stored_pieces,
        shard->hint_count->handed_off, shard->participants->prepared + shard->participants->commits};
    const bool is_committing = awaits_entries(shard, verb) || runs_commit(shard) || shard->settlements->running > 0 ||
                               !redo_log_is_empty(shard);
    if (verb != POLL_PEEK) {
        shard->transactions->paused_until = instant_after_ms(shard_now(shard), verb == POLL_PAUSE ? pause_ms : 0);
        shard->hint_count->kept_until = shard->transactions->paused_until;
    }
    return (struct commit_activity){
        .fingerprint = hash64(view_of(counts, sizeof(counts)), shard->options.run),
        .is_committing = is_committing,
    };
}

bool commit_pause_holds_back(const struct shard *shard, const struct transaction *transaction) {
    /* A transfer has two deadlines to make progress, whatever its operation's deadline is. */
    const uint32_t reserve_ms =
        transaction->transfer != NULL ? shard->options.deadline_ms : transaction->operation.deadline_ms / 2;
    return shard_now(shard).ns < shard->transactions->paused_until.ns &&
           transaction_left_ms(shard, transaction) > reserve_ms;
}
