#include "transactions/commit/one_round.h"

#include "base/mutant.h"
#include "consensus/expiry_time.h"
#include "consensus/leader.h"
#include "coordinator/log/extra_copies.h"
#include "coordinator/log/repeats.h"
#include "coordinator/log/attempts.h"
#include "links/progress.h"
#include "routing/leader_questions.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "transactions/commit/commit_ids.h"
#include "transactions/commit/commit_steps.h"
#include "transactions/commit/transaction_receipts.h"
#include "transactions/lock_leases.h"
#include "transactions/transaction_group.h"
#include "version/object_codec.h"

/* Asking outlasts the seconds until a slow leader is replaced. */
enum { ASKING_DEADLINES = 4, ASKING_PAUSE_MS = 20 };
/* A buffer that begins smaller usually has to grow at once. */
enum { USUAL_CHANGE_BYTES = 256 };

/* ---- during the run ---- */

static void rely_on(struct transaction_key *key, const struct object *object, struct wall_time after,
                    struct arena *arena) {
    struct key_commit *commit = &key->commit;
    const struct wall_time relied = expiry_time_between(object, after, key->transaction->chance.wall, arena);
    commit->relied_on = relied.ms > commit->relied_on.ms ? relied : commit->relied_on;
}

/* A snapshot has no commit that could raise the log's time, so it must not find more expired than the leader has. */
bool one_round_use_key(struct shard *shard, struct transaction_key *key, const struct object *object) {
    rely_on(key, object, key->commit.judged_at, &shard->scratch);
    return (key->commit.relied_on.ms == 0 || !transaction_is_snapshot(key->transaction)) &&
           expiry_time_between(object, key->transaction->chance.wall, key->commit.judged_at, &shard->scratch).ms == 0;
}

static struct operation write_of(const struct shard *shard, const struct transaction_key *key) {
    const struct operation *operation = &key->transaction->operation;
    return (struct operation){.kind = OPERATION_PUT,
                              .key = blob_view(&key->name),
                              .write_quorum = operation->write_quorum,
                              .awaits_all_regions = operation->awaits_all_regions,
                              .deadline_ms = shard->options.deadline_ms,
                              .client = operation->client};
}

void one_round_prepare_key(struct shard *shard, struct transaction_key *key, const struct draft *after,
                           struct object delta) {
    struct transaction_commit *commit = &key->transaction->commit;
    rely_on(key, &after->object, (struct wall_time){0}, &shard->scratch);
    /* A restore keeps old timestamps, but the key must count as written now (consensus/expiry_time.h). */
    delta.context.greatest = hybrid_time_max(delta.context.greatest, key->commit.locked_at);
    commit->latest =
        hybrid_time_max(commit->latest, hybrid_time_max(delta.context.greatest, object_greatest_time(&after->object)));
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, blob_view(&key->name));
    commit->needs_sync |= keyspace->durability == DURABILITY_SYNC;
    if (!keyspace_is_linearizable(keyspace)) {
        const struct operation write = write_of(shard, key);
        commit->has_eventual_change = true;
        commit->needs_copies |= extra_copies_are_needed(shard, &write);
    }
    buffer_clear(&key->changes);
    (void)buffer_reserve(&key->changes, USUAL_CHANGE_BYTES);
    commit_change_write(&key->changes, &(struct commit_change){after->stamp.dot.n - 1, after->arrivals, {0}});
    object_encode(&key->changes, &delta);
}

/* ---- sending ---- */

/* A forwarded request has its receipt in the partition of its key. Otherwise one that this node leads saves messages
 * after a failure. Returns false if that partition is not locked. */
static bool choose_first(const struct shard *shard, struct transaction *transaction,
                         const struct operation *attempted) {
    const struct node_id self = ring_member(shard->ring, shard->self)->id;
    struct transaction_key *first = NULL;
    while ((first = commit_steps_next_partition(transaction, first)) != NULL &&
           (attempted != NULL ? first->partition.value != ring_partition_of_key(shard->ring, attempted->key).value
                              : !node_id_equal(first->holder, self))) {
    }
    transaction->commit.first = first != NULL ? first : commit_steps_next_partition(transaction, NULL);
    return attempted == NULL || first != NULL;
}

static enum commit_state refuse(struct shard *shard, struct transaction *transaction, struct result refusal) {
    transaction_take_failure(shard, transaction, &refusal);
    return COMMIT_REFUSED;
}

/* A repeated request needs a receipt even if it writes nothing, because another copy of it might. */
static enum commit_state send_steps(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    const struct operation *attempted = transaction_attempted_operation(transaction);
    size_t partitions = 0;
    for (struct transaction_key *first = NULL; (first = commit_steps_next_partition(transaction, first)) != NULL;) {
        const size_t bytes = commit_steps_written_bytes(first);
        if (bytes > LOG_CHANGE_BYTES_MAX) {
            return refuse(shard, transaction, result_refused(REASON_LIMIT, VIEW(LOG_CHANGE_TOO_LARGE_ERROR)));
        }
        commit->written_bytes += bytes;
        partitions++;
    }
    const bool is_logged = commit->written_bytes > 0 || (attempted != NULL && attempted->attempt.is_repeated);
    if (!choose_first(shard, transaction, is_logged ? attempted : NULL)) {
        return refuse(shard, transaction, (struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_NO_RECEIPT});
    }
    commit->publishes = (transaction->published.size > 0 && !MUTANT(PUBLISH_AFTER_UNLOCK)) ||
                        (transaction->events.size > 0 && commit->has_eventual_change);
    commit->step = !is_logged ? STEP_CONFIRM : partitions == 1 && !commit->publishes ? STEP_WRITE : STEP_PREPARE;
    /* A read can pass the lock of an eventual key, and must not follow a write that has followed this transaction. */
    commit->names_read_keys = commit->has_eventual_change && commit->step == STEP_PREPARE;
    commit->id = commit_id_open(shard);
    commit->round = ROUND_SENT;
    commit_steps_send(shard, transaction, commit->step);
    return COMMIT_UNDER_WAY;
}

/* ---- asking ---- */

static struct instant end_of_asking(const struct shard *shard, const struct transaction *transaction) {
    const uint64_t deadline_ms = shard->options.deadline_ms;
    const uint64_t last_ns =
        deadline_end(shard, &transaction->operation, transaction->began).ns - deadline_ms * NS_PER_MS;
    const struct instant wanted = instant_after_ms(shard_now(shard), ASKING_DEADLINES * deadline_ms);
    return (struct instant){
        max_u64(min_u64(wanted.ns, last_ns), instant_after_ms(shard_now(shard), deadline_ms / 2).ns)};
}

static void ask_first_partition(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    const uint64_t left_ms = (commit->asks_until.ns - shard_now(shard).ns) / NS_PER_MS + 1;
    const struct origin origin = origin_of(shard->transactions->of_keys, commit->first->id);
    ENSURE(commit->round == ROUND_ASKING && commit->asks_until.ns > shard_now(shard).ns);
    commit->asked_at = shard_now(shard);
    transaction->awaited++;
    leader_question_send_to_region(shard, commit->lock_regions, blob_view(&commit->first->name),
                                   (struct leader_question){QUESTION_STATUS, commit->id->id},
                                   (uint32_t)min_u64(left_ms, shard->options.deadline_ms), &origin);
}

/* A question that fails at once has found no majority, which is worth waiting for only until the deadline. */
static void take_status(struct shard *shard, struct transaction *transaction, enum commit_status status) {
    struct transaction_commit *commit = &transaction->commit;
    const bool lacks_majority =
        status == STATUS_UNANSWERED && !shard_has_elapsed(shard, commit->asked_at, shard->options.deadline_ms / 2);
    if (status == STATUS_COMMITTED || status == STATUS_ABORTED) {
        commit->round = status == STATUS_COMMITTED ? ROUND_COMMITTED : ROUND_ABORTED;
    } else if (status == STATUS_UNKNOWN ||
               (lacks_majority && shard_now(shard).ns >= lock_leases_commit_deadline(transaction).ns)) {
        commit->round = ROUND_IN_DOUBT;
    } else {
        transaction_rest(shard, transaction, ASKING_PAUSE_MS);
    }
}

/* ---- answers ---- */

static bool is_undecided(const struct transaction_commit *commit) {
    return commit->round == ROUND_SENT || commit->round == ROUND_ASKING;
}

/* An earlier copy of the forwarded request has committed, so this run's reply, failure and messages do not count. */
static void take_earlier_reply(struct shard *shard, struct transaction *transaction, struct view receipt) {
    const struct result reply = repeats_replay(shard, receipt);
    transaction->commit.has_earlier_reply = true;
    blob_give(&shard->blobs, &transaction->events);
    blob_give(&shard->blobs, &transaction->published);
    blob_give(&shard->blobs, &transaction->reply);
    transaction->reply = blob_copy(&shard->blobs, reply.object);
    transaction_take_failure(shard, transaction,
                             outcome_is_good(reply.outcome) ? &(struct result){.outcome = OUTCOME_DONE} : &reply);
}

static void take_refusal(struct shard *shard, struct transaction *transaction, const struct result *result) {
    struct transaction_commit *commit = &transaction->commit;
    commit->round = ROUND_ABORTED;
    if (result->is_logged && !transaction_is_shared(&transaction->operation)) {
        take_earlier_reply(shard, transaction, result->object);
    } else if (result->is_logged || reason_is_of_attempt(result->reason)) {
        const struct result stale = result_stale_attempt(0);
        commit->horizon = result->horizon;
        transaction_take_failure(shard, transaction, &stale);
    } else if (result->outcome == OUTCOME_REFUSED) {
        transaction_take_failure(shard, transaction, result);
    } else {
        attempts_pass_horizon(shard, result->horizon);
    }
}

void one_round_answered(struct shard *shard, struct transaction *transaction, const struct result *result) {
    struct transaction_commit *commit = &transaction->commit;
    if (commit->round == ROUND_COMMITTED && commit->has_replaced_expired) {
        return; /* the commit is certain, whatever became of that write */
    }
    ENSURE(is_undecided(commit) || commit->round == ROUND_ABORTED || commit->round == ROUND_COPYING);
    if (commit->round == ROUND_COPYING) {
        transaction->is_in_doubt |= result->outcome != OUTCOME_DONE;
    } else if (commit->round == ROUND_ASKING) {
        take_status(shard, transaction, commit_status_of(result));
    } else if (result->outcome == OUTCOME_INDOUBT && commit->step != STEP_CONFIRM) {
        commit->has_doubt = true;
    } else if (result->outcome != OUTCOME_DONE && !commit->has_earlier_reply) {
        take_refusal(shard, transaction, result);
    }
}

/* ---- the end ---- */

static void release_id(struct shard *shard, struct transaction_commit *commit, bool is_in_doubt) {
    commit_id_release(shard, commit->id, is_in_doubt && commit->step == STEP_PREPARE);
    commit->id = NULL;
}

/* The transaction then unlocks the keys that no prepared entry has taken, as after any failure. */
static enum commit_state abort_all(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    if (commit->step == STEP_PREPARE) {
        commit_steps_send(shard, transaction, STEP_ABORT);
    }
    release_id(shard, commit, false);
    if (transaction->failure != OUTCOME_DONE) {
        return COMMIT_REFUSED;
    }
    return commit->has_earlier_reply ? COMMIT_DONE : COMMIT_LOST_LOCKS;
}

static void write_copies(struct shard *shard, const struct transaction_key *key) {
    const struct operation write = write_of(shard, key);
    const struct origin origin = origin_of(shard->transactions->of_keys, key->id);
    key->transaction->awaited++;
    extra_copies_write(shard, &write, commit_change_decode(buffer_view(&key->changes)).delta,
                       key->transaction->commit.label, &origin);
}

static bool writes_extra_copies(struct shard *shard, struct transaction *transaction) {
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        const struct operation write = write_of(shard, key);
        if (buffer_size(&key->changes) > 0 && extra_copies_are_needed(shard, &write)) {
            transaction->commit.round = ROUND_COPYING;
            write_copies(shard, key);
        }
    }
    return transaction->commit.round == ROUND_COPYING;
}

/* A leader announces an expiry when it stores the write that replaces the key, and the events of that write must
 * follow. */
static bool replaces_expired_key(struct shard *shard, struct transaction_commit *commit) {
    if (commit->expired == NULL || commit->has_replaced_expired || commit->step != STEP_PREPARE ||
        commit->expired->transaction->is_linearizable) {
        return false;
    }
    commit->has_replaced_expired = true;
    write_copies(shard, commit->expired);
    return true;
}

enum commit_state one_round_finish(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    if (commit->round != ROUND_COMMITTED) {
        return COMMIT_DONE;
    }
    if (commit->step == STEP_PREPARE) {
        commit_steps_send(shard, transaction, STEP_COMMIT);
    }
    release_id(shard, commit, false);
    LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
        if (!commit->publishes || commit->names_read_keys || buffer_size(&key->changes) > 0) {
            key->state = KEY_FREE; /* its leader unlocks it */
        }
    }
    return commit->needs_copies && writes_extra_copies(shard, transaction) ? COMMIT_UNDER_WAY : COMMIT_DONE;
}

enum commit_state one_round_advance(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    if (commit->round == ROUND_PLANNED && (transaction->must_restart || transaction->failure != OUTCOME_DONE)) {
        return transaction->failure != OUTCOME_DONE ? COMMIT_REFUSED : COMMIT_LOST_LOCKS;
    }
    if (commit->round == ROUND_PLANNED) {
        return send_steps(shard, transaction);
    }
    if (commit->round == ROUND_SENT) {
        commit->round = commit->has_doubt ? ROUND_ASKING : ROUND_COMMITTED;
        commit->asks_until = commit->has_doubt ? end_of_asking(shard, transaction) : commit->asks_until;
    }
    if (commit->round == ROUND_ASKING && shard_now(shard).ns < commit->asks_until.ns) {
        ask_first_partition(shard, transaction);
        return COMMIT_UNDER_WAY;
    }
    if (commit->round == ROUND_COPYING) {
        return transaction->is_in_doubt ? COMMIT_IN_DOUBT : COMMIT_DONE;
    }
    if (commit->round == ROUND_ABORTED) {
        return abort_all(shard, transaction);
    }
    if (commit->round != ROUND_COMMITTED) {
        release_id(shard, commit, true);
        return COMMIT_IN_DOUBT;
    }
    return replaces_expired_key(shard, commit) ? COMMIT_UNDER_WAY : COMMIT_DONE;
}
