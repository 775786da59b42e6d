/* A group is one transaction that runs the programs of several *members*, one after the other, on the same copies of
 * their keys. The queue forms it (transaction_queue.h). It exists only in its shard: other nodes see the locks and the
 * commit of an ordinary transaction.
 *
 * Each program gets its member's own operation, reply and memory reservation, so it cannot tell that it is in a group.
 * Its changes cannot be undone separately, so a member that is refused ends the run for all. */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_GROUP_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_GROUP_H

#include "base/blobs.h"
#include "base/list.h"
#include "shared/alarm.h"
#include "shared/origin.h"
#include "wire/operation.h"

/* Transactions can form a group if these are equal. */
struct transaction_class {
    uint32_t flags;
    bool is_linearizable;
    bool is_internal;
    bool may_postpone;
};

struct group_member {
    struct list_node link;
    struct blob keys; /* pointers to the queue's entries */
    uint32_t key_count;
    uint32_t snapshot_key_count; /* a snapshot holds nobody back, so these keys only add to its weight */
    bool has_finished_run;       /* its program has run to its end, and not as a rehearsal */
    /* The rest is set only for a transaction that has had to wait. */
    struct operation operation;
    struct blob bytes; /* of the operation; empty once it has been answered */
    struct origin origin;
    struct transaction_class class;
    struct instant waits_until; /* for other users of its keys */
    struct instant deadline;    /* unless it is throttled */
    uint32_t groups_left;       /* it runs alone once so many more of its groups have failed */
    bool has_effect;            /* it has written or published in its group's latest run */
};

struct transaction_group {
    struct list_node link;
    struct list members;
    uint32_t member_count;
    size_t key_count;
    size_t bytes;
    bool is_throttled;                 /* all members are */
    const struct operation *attempted; /* while it is formed: of its first member with an attempt, or NULL */
    struct instant began;
    uint64_t rival_wait_ns;       /* for locks that other transactions had */
    struct alarm pause;           /* after its end */
    struct group_member *running; /* its program has begun and not succeeded; or NULL */
};

/* Returns NULL for NULL. */
static inline struct group_member *group_member_of(struct list_node *node) {
    return node != NULL ? CONTAINER_OF(node, struct group_member, link) : NULL;
}

static inline struct group_member *group_first(const struct transaction_group *group) {
    return group_member_of(list_first(&group->members));
}

static inline struct group_member *group_next(const struct transaction_group *group,
                                              const struct group_member *member) {
    return group_member_of(list_next(&group->members, &member->link));
}

/* Whether the operation is that of a group with several members. */
static inline bool transaction_is_shared(const struct operation *operation) {
    return operation->transaction.group != NULL && operation->transaction.group->member_count > 1;
}

/* Such a group gets no more time before its commit, because the deadlines of its members are running. */
static inline bool transaction_must_be_brief(const struct operation *operation) {
    return transaction_is_shared(operation) && !operation->transaction.group->is_throttled;
}

struct script_message group_member_message(const struct group_member *member, struct arena *arena);
uint32_t group_member_left_ms(const struct shard *shard, const struct group_member *member);
/* Whether another node has forwarded one of the members. */
bool group_has_remote_member(const struct transaction_group *group);
/* Gives each member a whole deadline. */
void group_restart_deadlines(struct shard *shard, struct transaction_group *group);

/* The operation that declares the keys of all members. It is valid during this step. */
struct operation group_operation(struct shard *shard, const struct transaction_group *group);
/* The run's reply has a sized reply for each member. A long run leaves out the last members, which have no effect. */
void group_run_members(struct execution *execution, struct transaction_group *group);
/* Whether the run of this operation must end, because one member is keeping the others waiting. */
bool group_has_slow_member(const struct shard *shard, const struct operation *operation, uint64_t ran_ns);

#endif
