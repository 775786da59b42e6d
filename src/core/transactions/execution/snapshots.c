#include "transactions/execution/snapshots.h"

#include "coordinator/locks/key_lock.h"
#include "coordinator/writes/large_writes.h"
#include "coordinator/locks/locks.h"
#include "coordinator/regions/region_choice.h"
#include "links/lane.h"
#include "members/settings/flush.h"
#include "members/leaders/preferred_leader.h"
#include "replica/change_times.h"
#include "replica/collections/collection_parts.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "transactions/execution/execution.h"
#include "version/object_codec.h"

/* A read with R=1 does not ask the lock holder, and a linearizable key must not depend on clocks. Only a lock
 * brings its holder's flush timestamps. */
static bool can_validate(const struct shard *shard, struct view key) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    return !keyspace_is_linearizable(keyspace) && !keyspace->is_switching &&
           (keyspace->read_quorum > 1 || ring_replica_count(shard->ring) == 1) &&
           region_choose_for_lock(shard, key) == shard->ring && !flush_may_be_missed(shard, key);
}

/* WATCH and CLIENT TRACKING compare versions with those at the lock holder. */
bool snapshot_is_worth_trying(struct shard *shard, const struct operation *operation,
                              const struct script_message *message) {
    return operation->transaction.failed_snapshots < SNAPSHOT_TRIES_MAX &&
           shard->options.ordering != ORDERING_PER_KEY && message->watched_count == 0 && operation->client == 0 &&
           can_validate(shard, operation->key) && execution_expects_only_reads(shard, message);
}

/* A replica that is new or has restarted does not know when its keys last changed. */
static uint64_t fingerprint_of_members(const struct shard *shard) {
    uint64_t sum = ring_version(shard->ring);
    for (size_t i = 0; i < ring_member_count(shard->ring); i++) {
        sum += shard->peers[i].process;
    }
    return sum;
}

void snapshot_begin_reading(const struct shard *shard, struct transaction *transaction) {
    transaction->snapshot = (struct snapshot){.state = SNAPSHOT_VALID, .members = fingerprint_of_members(shard)};
}

void snapshot_fail(struct transaction *transaction, enum snapshot_state state) {
    ENSURE(transaction_is_snapshot(transaction));
    transaction->snapshot.state = state > transaction->snapshot.state ? state : transaction->snapshot.state;
}

/* The `holder` is asked for tree nodes. If another replica has served the read, they do not fit, and the snapshot is
 * outdated. */
void snapshot_read_key(struct shard *shard, struct transaction_key *key) {
    struct transaction *transaction = key->transaction;
    if (!can_validate(shard, blob_view(&key->name))) {
        snapshot_fail(transaction, SNAPSHOT_NEEDS_LOCKS);
    }
    if (transaction->snapshot.state != SNAPSHOT_VALID) {
        return;
    }
    const struct operation read = {.kind = OPERATION_READ,
                                   .flags = OPERATION_AT_FIRST,
                                   .key = blob_view(&key->name),
                                   .deadline_ms = 2 * commit_wait_ms(shard) + 1};
    struct origin origin = origin_of(shard->transactions->of_keys, key->id);
    origin.may_postpone = true;
    key->holder = ring_member(shard->ring, preferred_leader_member(shard, key->partition, 0))->id;
    key->state = KEY_ASKED;
    transaction->awaited++;
    transaction->snapshot.asked = shard_now(shard);
    router_route(shard, &read, &origin);
}

/* Only a lock prepares collections, and reserves memory for large values. */
static bool is_usable(struct shard *shard, const struct transaction_key *key, struct view bytes) {
    struct object object;
    return !large_writes_is_large(shard, bytes.size) &&
           shard->transactions->snapshot_bytes < shard->load.budget.locked_bytes &&
           (bytes.size == 0 || (object_decode(bytes, &shard->scratch, &object) &&
                                !collections_need_preparing(shard, blob_view(&key->name), &object)));
}

void snapshot_take_key(struct shard *shard, struct transaction_key *key, const struct result *result) {
    struct transaction *transaction = key->transaction;
    struct snapshot *snapshot = &transaction->snapshot;
    key->state = KEY_FREE;
    if (result->outcome != OUTCOME_DONE || !is_usable(shard, key, result->object)) {
        snapshot_fail(transaction, SNAPSHOT_NEEDS_LOCKS);
        return;
    }
    if (result->reason == REASON_HELD ||
        (result->unchanged_us != 0 &&
         result->unchanged_us * NS_PER_US <= shard_clock(shard).ns - transaction->began.ns + NS_PER_US)) {
        snapshot_fail(transaction, SNAPSHOT_OUTDATED);
        return;
    }
    struct buffer *held = &shard->transactions->encoded;
    buffer_clear(held);
    held_message_encode(held, &(struct held_message){.object = result->object});
    transaction_key_keep_read(shard, key, buffer_view(held));
    key->state = KEY_HELD;
    key->commit = (struct key_commit){.judged_at = {result->judged_at_ms}};
    snapshot->bytes += sizeof(*key) + key->name.size + key->held.size;
    shard->transactions->snapshot_bytes += sizeof(*key) + key->name.size + key->held.size;
}

/* The times include a margin, because a replica counts its wait from the start of its turn. */
bool snapshot_is_valid(const struct shard *shard, struct transaction *transaction) {
    struct snapshot *snapshot = &transaction->snapshot;
    ENSURE(transaction->awaited == 0);
    if (snapshot->asked.ns != 0 && (shard_has_elapsed(shard, snapshot->asked, commit_wait_ms(shard) * 3 / 4) ||
                                    shard_has_elapsed(shard, transaction->began, CHANGE_AGE_MS_MAX / 2) ||
                                    snapshot->members != fingerprint_of_members(shard))) {
        snapshot_fail(transaction, SNAPSHOT_NEEDS_LOCKS);
    }
    snapshot->asked = (struct instant){0};
    return snapshot->state == SNAPSHOT_VALID;
}

/* The operation returns to the shard's queue, where transactions that need locks can share them. */
bool snapshot_end_reading(struct shard *shard, struct transaction *transaction) {
    const enum snapshot_state state = transaction->snapshot.state;
    shard->transactions->snapshot_bytes -= transaction->snapshot.bytes;
    if (state == SNAPSHOT_VALID || transaction->reason == REASON_KILLED) {
        shard->transactions->snapshots++;
        return false;
    }
    struct operation again = transaction->operation;
    again.transaction.on_keys = true;
    again.transaction.failed_snapshots =
        state == SNAPSHOT_OUTDATED ? (uint8_t)(again.transaction.failed_snapshots + 1) : SNAPSHOT_TRIES_MAX;
    if (origin_is_remote(&transaction->origin, &again)) {
        again.deadline_ms = transaction_left_ms(shard, transaction);
    }
    shard->transactions->failed_snapshots++;
    shard->up.serve(shard, &again, &transaction->origin);
    return true;
}
