#include "coordinator/consistency.h"

#include "consensus/open_logs.h"
#include "consensus/leader.h"
#include "consensus/terms.h"
#include "coordinator/quorums/quorum.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"

static bool is_on_key(const struct operation *operation) {
    return (operation_is_read(operation) || operation_writes_key(operation)) &&
           !operation_transaction(operation).on_keys;
}

static uint32_t eventual_path(const struct shard *shard, const struct operation *operation,
                              const struct keyspace *keyspace) {
    if ((operation->flags & OPERATION_WITHOUT_MAJORITY) != 0) {
        return OPERATION_SLOPPY;
    }
    if (operation_is_read(operation)) {
        const bool follows_writes =
            (operation->flags & OPERATION_AT_FIRST) != 0 || operation_is(operation, TRAIT_SLEEPS);
        return follows_writes || operation_read_quorum(operation, keyspace) > 1 ||
                       open_log_outruns_only_store(shard, operation->key)
                   ? OPERATION_NEEDS_LEADER
                   : 0;
    }
    const bool needs_one_node = operation_write_quorum(operation, keyspace) == 1 && ring_replica_count(shard->ring) > 1;
    const bool skips_log = operation->kind == OPERATION_MERGE || (needs_one_node && operation->kind != OPERATION_LOCK);
    return OPERATION_NEEDS_LEADER | (skips_log ? OPERATION_SLOPPY : 0);
}

struct operation consistency_classify(const struct shard *shard, const struct operation *operation) {
    struct operation classified = *operation;
    classified.flags &= ~(uint32_t)OPERATION_PATH_FLAGS;
    if (operation->kind == OPERATION_ASK_LEADER) {
        classified.flags |= OPERATION_NEEDS_LEADER | OPERATION_LINEARIZABLE;
    }
    if (!is_on_key(operation) && operation->kind != OPERATION_MERGE) {
        return classified;
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    if (!keyspace_is_linearizable(keyspace)) {
        classified.flags |= eventual_path(shard, operation, keyspace);
    } else if (operation->kind != OPERATION_MERGE && !operation_reads_one_replica(operation)) {
        classified.flags |= OPERATION_NEEDS_LEADER | OPERATION_LINEARIZABLE;
        classified.flags &= ~(uint32_t)OPERATION_MAY_SKIP_READ;
    }
    return classified;
}

/* Transactions and upkeep set quorums for reasons of their own, which a majority serves as well. */
static bool has_clients_quorums(const struct operation *operation) {
    return operation->kind != OPERATION_LOCK && operation->kind != OPERATION_UPKEEP &&
           !operation_is(operation, TRAIT_TRANSACTION) &&
           (operation->read_quorum | operation->write_quorum | operation->primary_read_quorum |
            operation->primary_write_quorum) != 0;
}

static const char *problem_of(const struct operation *operation) {
    if ((operation->context.size > 0 && operation->kind != OPERATION_READ) ||
        (operation->kind == OPERATION_PUT && (operation->flags & OPERATION_PLAIN) == 0)) {
        return "ERR a linearizable key has no siblings, so it takes no writes with a context; use SET, DEL or HSET, "
               "with WATCH or a script for a condition";
    }
    if (has_clients_quorums(operation)) {
        return "ERR a linearizable key always uses a majority of its replicas; leave out the quorum options";
    }
    return operation->awaits_all_regions
               ? "ERR a linearizable key commits in its home region alone; use WAIT for copies in other regions"
               : NULL;
}

struct result consistency_refusal(const struct shard *shard, const struct operation *operation) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    if (operation->kind == OPERATION_MERGE) {
        /* A switch waits for all redo records, so a delta that comes after it is a repetition. */
        const bool is_late = keyspace_is_linearizable(keyspace) && !keyspace->is_switching;
        return (struct result){.outcome = is_late ? OUTCOME_NOREPLICAS : OUTCOME_DONE};
    }
    if (keyspace_switches_key(keyspace, operation->key)) {
        return result_refused(REASON_NONE, VIEW(SWITCHING_ERROR));
    }
    if (operation_is_linearizable(operation) && !leader_of_key_is_local(shard, keyspace, operation->key)) {
        return (struct result){.outcome = OUTCOME_NOREPLICAS};
    }
    const char *problem = operation_is_linearizable(operation) ? problem_of(operation) : NULL;
    return problem != NULL ? result_refused(REASON_NONE, view_of_string(problem))
                           : (struct result){.outcome = OUTCOME_DONE};
}
