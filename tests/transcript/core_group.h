/* Several real shards, one for each member, which get each other's reads, writes, operations and catch-ups. The
 * notation of core_notation.h cannot describe a tree, so tests of collections let real replicas produce the messages.
 * Everything else, such as handshakes and pings, is still played by each shard's own rig. */
#ifndef GRAMME_CORE_GROUP_H
#define GRAMME_CORE_GROUP_H

#include "core_harness.h"

struct group {
    struct rig *rigs[RIG_MEMBERS];
    uint32_t count;
    uint64_t incarnations;
    bool holds[UINT8_MAX + 1]; /* by kind: such messages wait */
    char held_for;             /* all messages to this member wait; 0: none */
    char stalled_disk;         /* the writes of this member do not become durable; 0: none */
};

/* Zeros in the options mean the defaults. All nodes have tiny tree nodes. */
struct group *group_new(struct rig_options options);
/* Every member is a rig_new_sloppy(). */
struct group *group_new_sloppy(struct rig_options options);
/* From now on, as group_new_sloppy(). */
void group_turns_sloppy(struct group *group);
void group_free(struct group *group);

static inline struct rig *group_rig(const struct group *group, char member) {
    return group->rigs[member - 'A'];
}

/* Delivers messages and completes disk writes, while that much time passes. */
void group_run(struct group *group, uint64_t ms);
/* Delivers the first message of that kind that is waiting for the member, and then whatever is not held. */
void group_deliver(struct group *group, char to, uint8_t kind);
/* The messages that are waiting for that member are lost. */
void group_lose(struct group *group, char to);
/* Breaks or restores the connections between the member and each of the others, at both ends. */
void group_disconnect(struct group *group, char member, const char *others);
void group_connect(struct group *group, char member, const char *others);
/* Replaces the member with a process that has an empty disk. */
void group_wipe(struct group *group, char member);
/* The members evict k, and their notices are lost. */
void group_evict_silently(struct group *group, const char *members);

/* Runs until that client of the member has a reply, and returns the reply. */
const char *group_reply(struct group *group, char member, int client);
/* Forgets what the member has said, sends it the command and returns the reply. */
const char *group_ask(struct group *group, char member, const char *command, ...) __attribute__((format(printf, 3, 4)));
#define expect(group, member, command, reply)                                                                          \
    assert_string_equal(group_ask((group), (member), "%s", (command)), (reply))

/* Whether the two members' copies of the key's collection part have the same state. */
bool group_agree(const struct group *group, const char *key, char one, char other);

#endif
