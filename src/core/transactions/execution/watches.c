/* Decides whether a key has changed since a client began to watch it (execution_watches_hold() in core/api.h). */
#include "transactions/execution/execution.h"

#include "orset/print.h"
#include "replica/due.h"
#include "shared/shard_state.h"

/* Reclaiming removes the earliest expiries, and takes only those that are long past. */
static bool may_have_reclaimed_since(const struct watched_key *watched, const struct collection_part *part,
                                     struct wall_time now) {
    const struct wall_time first = part != NULL ? part->field_expiries.first : (struct wall_time){0};
    return first.ms != watched->first_expiry_ms && !expiry_is_due(first, (struct wall_time){watched->since_ms}) &&
           now.ms > watched->since_ms + DUE_MARGIN_MS - CLOCK_SKEW_LIMIT_MS;
}

/* The expiry of a field is not a write, so it does not change the print. Also returns true if the run has ended. */
static bool has_field_expired(struct execution *execution, struct execution_key *key,
                              const struct watched_key *watched) {
    const struct execution_job *job = &execution->run.job;
    for (uint32_t attempts = 0;; attempts++) {
        const struct wall_time next = part_next_field_expiry(&key->copy.object, (struct wall_time){watched->since_ms},
                                                             key->copy.trees, workspace_arena(&execution->workspace));
        if (key->copy.trees->failed == NULL) {
            return expiry_is_due(next, job->wall) ||
                   may_have_reclaimed_since(watched, key->copy.object.collection, job->wall);
        }
        job->host->want_nodes(job->self, key, attempts);
        if (!execution_wait(execution)) {
            return true;
        }
    }
}

/* For a key that was absent at its WATCH, and is absent now. */
static bool may_have_come_and_gone(const struct shard *shard, const struct execution_key *key,
                                   const struct watched_key *watched) {
    enum { MARGIN_MS = 2000 }; /* a write can get its timestamp before the WATCH, and be stored after it */
    const struct object *object = &key->copy.object;
    if (object_last_write(object).value >= watched->changed_from) {
        return true;
    }
    if (key->absent_since != 0 && key->absent_since <= watched->absent_since) {
        return false;
    }
    const struct wall_time since = hybrid_time_wall((struct hybrid_time){watched->absent_since});
    const struct hybrid_time forgotten = hybrid_time_max(floor_of_key(&shard->floor, key->key), object->lifetime.after);
    return watched->may_be_purged || (since.ms != 0 && hybrid_time_wall(forgotten).ms + MARGIN_MS >= since.ms);
}

static bool has_changed(struct execution *execution, struct execution_key *key, const struct watched_key *watched) {
    if (object_exact_print(&key->copy.object, execution->run.job.wall) != watched->print) {
        return true;
    }
    if (watched->print == 0) {
        return watched->changed_from != 0 && may_have_come_and_gone(execution->shard, key, watched);
    }
    return watched->since_ms != 0 && has_field_expired(execution, key, watched);
}

bool execution_watches_hold(struct execution *execution) {
    const struct execution_job *job = &execution->run.job;
    for (size_t i = 0; i < job->message->watched_count && execution_yield(execution); i++) {
        const struct watched_key *watched = &job->message->watched[i];
        struct execution_key *key = execution_lock_key(execution, watched->key);
        if (key == NULL || has_changed(execution, key, watched)) {
            return false;
        }
    }
    return true;
}
