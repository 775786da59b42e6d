/* How far each member is with the present phase of a change of members, and the entry that ends the phase: the first of
 * the members that sees that nothing is waited for any more proposes it, the others after it, should it fail to.
 *
 *      a shard's report --> the node's first shard --> its record, by gossip --> the other members' first shards
 *
 * What a shard has to do in a phase, and when that is done, is repair/moves.h's. */
#ifndef GRAMME_CORE_MEMBERS_MEMBERSHIP_ADVANCE_H
#define GRAMME_CORE_MEMBERS_MEMBERSHIP_ADVANCE_H

#include "base/limits.h"
#include "ring/ring.h"
#include "wire/members/membership_message.h"

struct shard;
struct source;

enum {
    ADVANCE_IDLE_MS = 1000, /* between two reports within a node when nothing is new */
    ADVANCE_RANK_MS = 500,  /* the members propose one after the other, should the first ones fail to */
};

struct advance {
    struct message_report own; /* of this shard; repair/moves.c fills it in */
    struct message_report told;
    struct instant spoke;
    uint64_t all_drained; /* every awaited member has drained this version */
    /* First shard. */
    struct message_report of_shards[LIMIT_SHARDS];
    struct message_report *of; /* by member; this node's own is what it told */
    struct instant due_since;  /* since when the next phase may come; 0: it may not */
};

void advance_init(struct shard *shard);
void advance_adopt(struct shard *shard);
void advance_beat(struct shard *shard);
/* Makes the next heartbeat rewrite the node's member record, even if the report in it has not changed. */
void advance_report_soon(struct shard *shard);
void advance_receive(struct shard *shard, const struct source *source, struct view body);

/* Every awaited member has adopted the shard's version, and no request of an earlier one is open. */
bool advance_all_have_drained(const struct shard *shard);
/* Nothing moves, and nobody holds what it is not to hold: what lies elsewhere than with the owners is not old. */
bool advance_is_over(const struct shard *shard);
/* First shard: the version at which all shards of this node were clean. */
uint64_t advance_clean_of_node(const struct shard *shard);
/* First shard: the awaited member that the present phase waits for; false when it waits for none. */
bool advance_waits_for(const struct shard *shard, struct member_index *ret_member);

struct move_progress {
    uint64_t partitions_left; /* in the present phase; each counts once, however many replicas it has */
    uint64_t copy_ms;         /* until the slowest shard of any member has its data; 0: none, or unknown */
};

/* First shard. */
struct move_progress advance_progress(const struct shard *shard);

#endif
