/* Lets a flush or a change of a keyspace go ahead while one member is unreachable (everyone.h). That member may still
 * be running, so every other shard first *cuts it off*:
 *
 *      CONNECTED --QUESTION_CUT_OFF--> CLOSING --no term of the member is left--> CUT OFF
 *          ^                              |                                          |
 *          +------------------- a link to the member comes up -----------------------+
 *
 * The shard closes its links to the member, so that the member's next message follows a handshake, which carries the
 * flush timestamps and the keyspaces. The shard also has a new leader elected wherever the member may lead. The member
 * could otherwise commit what it had computed from flushed data, such as the next value of a counter.
 *
 * Nothing keeps the member out. If it returns before the change has ended, the shard objects to the next question.
 *
 * Invariants:
 * - The member alone makes no read or write quorum of the keys that the change concerns.
 * - A shard agrees to a question only if it has had no link to the member since the same asker had it cut off.
 * - When all shards have cut the member off, no entry that only the member has can ever be committed. */
#ifndef GRAMME_CORE_MEMBERS_SETTINGS_ABSENCE_H
#define GRAMME_CORE_MEMBERS_SETTINGS_ABSENCE_H

#include "ring/keyspace.h"
#include "shared/member_set.h"
#include "wire/members/question_message.h"

struct shard;

struct absence {
    bool has_member;
    struct member_index member; /* the latest that this shard has cut off */
    struct member_set askers;   /* the members that have asked for that since its last link came up */
    struct instant elects_until;
};

/* ---- at the asker ---- */

/* Whether each partition of the member has a majority without it, and no membership change is in progress. */
bool absence_is_tolerable(const struct shard *shard, struct member_index member);
/* Whether one node can serve a read or a write of the keyspace. */
bool absence_leaves_quorum(const struct keyspace *keyspace);

/* ---- at each shard ---- */

/* Takes QUESTION_CUT_OFF. Returns false if the shard objects. */
bool absence_cut_off(struct shard *shard, const struct message_question *message);
/* Asks for the missing elections, for up to a deadline. Returns true once, when the member has been cut off. */
bool absence_advance(struct shard *shard);
/* Whether the first shard may pass QUESTION_CUT_OFF on to the others. It may not while it reaches the member. */
bool absence_is_confirmed(const struct shard *shard, const struct message_question *message);
/* Call it before any later question takes effect. Returns false if the member has returned. Otherwise it ends the
 * handshakes that are in progress, because they would give the member the state from before the question. */
bool absence_renew(struct shard *shard, const struct message_question *message);
/* Returns true if that is the member that was last cut off. */
bool absence_on_link_up(struct shard *shard, struct member_index member);

#endif
