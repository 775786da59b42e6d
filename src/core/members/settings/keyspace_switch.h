/* Changes the consistency of some keys, or the home region of linearizable ones. The first member's first shard leads
 * all shards through these steps (everyone.h):
 *
 *      ANNOUNCES   they store a table in which the keyspace is *switching*, and its keys answer BUSY
 *      DRAINS      garbage-collection epochs pass, so no request, hint, redo record or log entry of those keys is left
 *      EQUALIZES   each replica gets all that the others have, and stores it durably (repair/equalizing.h)
 *      FINISHES    they store the final table
 *
 * Invariant: when the keys are served again, all their replicas are equal, and nothing else can still reach them.
 *
 * A switch that is interrupted leaves the keyspace switching, and the first member takes all steps again as soon as it
 * can. The stored table has the new settings, so that needs no other state. The exception is a keyspace that is being
 * removed: it stays as it was if the first member has restarted, or the table has changed meanwhile.
 *
 * A *short* switch goes from ANNOUNCES straight to FINISHES. It creates the keyspace of the DynamoDB tables, whose keys
 * nobody can have written yet. It also makes any other change while a member is absent (keyspaces.h), and then
 * announces the present table again.
 *
 * A change that protects a cache's keys from eviction has a single step, CATCHES_UP, while the keys are served. A node
 * that has just returned may have old copies of evicted keys, which the new policy would keep. */
#ifndef GRAMME_CORE_MEMBERS_SETTINGS_KEYSPACE_SWITCH_H
#define GRAMME_CORE_MEMBERS_SETTINGS_KEYSPACE_SWITCH_H

#include "ring/keyspace.h"
#include "shared/origin.h"

enum switch_step { SWITCH_NONE, SWITCH_ANNOUNCES, SWITCH_DRAINS, SWITCH_EQUALIZES, SWITCH_FINISHES, SWITCH_CATCHES_UP };

struct keyspace_switch {
    enum switch_step step;
    bool is_asking;
    bool is_short;
    uint64_t ring_version;
    struct instant gives_up_at;
    struct instant switching_since;     /* 0 if no keyspace is switching */
    struct digest announced;            /* of the switching table that `final_table` follows */
    struct keyspace_table *final_table; /* its version is that of the switching table, until the last step */
};

/* Whether a keyspace of the table is switching. */
bool keyspace_switch_is_pending(const struct keyspace_table *table);
/* Whether a change of that prefix adds the keyspace of the DynamoDB tables to the table. */
bool keyspace_switch_creates_tables(const struct keyspace_table *table, struct view prefix);
/* NULL, or the whole error if the cluster cannot begin a switch of that keyspace now. */
const char *keyspace_switch_problem(const struct shard *shard, struct view prefix);
/* Call it after everyone_begin(). */
void keyspace_switch_begin(struct shard *shard, const struct keyspace_table *during,
                           const struct keyspace_table *final_table);
void keyspace_switch_begin_short(struct shard *shard, const struct keyspace_table *during,
                                 const struct keyspace_table *final_table);
/* Publishes the table once every replica has synced since its last absence. Call it after everyone_begin(). */
void keyspace_switch_begin_catch_up(struct shard *shard, const struct keyspace_table *final_table);
bool keyspace_switch_is_running(const struct shard *shard);
/* `all_agree` matters only for the questions that can be answered with no. */
void keyspace_switch_all_answered(struct shard *shard, bool all_agree);
void keyspace_switch_give_up(struct shard *shard);
/* Stops a resumed switch, because another change needs the members' answers. A later tick resumes it again. */
void keyspace_switch_suspend(struct shard *shard);
void keyspace_switch_tick(struct shard *shard);
/* What a switch that is blocked or slow waits for, as a phrase for the operator. NULL if there is no such switch. */
const char *keyspace_switch_obstacle(const struct shard *shard);

#endif
