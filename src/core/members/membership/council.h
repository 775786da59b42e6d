/* Membership Paxos: how the members choose the next entry of the membership log. paxos_host.h runs the protocol.
 *
 *      an operator's change, or the next phase of a move --> propose --> chosen by a majority of the voters --> roster
 *
 * A wiped voter takes two steps before it votes again. First, each member says in its handshake whether the next entry
 * is in progress. Then all members promise a barrier (vote_barrier.h). If either step finds an entry in progress, the
 * voter abstains from that entry. The abstention is stored with the log, so that it survives another crash.
 *
 * models/choice.pml checks these rules. */
#ifndef GRAMME_CORE_MEMBERS_MEMBERSHIP_COUNCIL_H
#define GRAMME_CORE_MEMBERS_MEMBERSHIP_COUNCIL_H

#include "members/membership/vote_barrier.h"
#include "shared/driver.h"
#include "shared/origin.h"

struct message_hello;

/* Kept as the version of a promise: while this node counts as wiped. */
#define COUNCIL_ABSTAINS_FROM_ALL CONSENSUS_VERSION_MOST

/* First shards only. */
struct council {
    struct paxos_host paxos;
    bool abstention_is_kept; /* the store says that this voter is wiped */
    struct member_set heard; /* while it abstains: members that have greeted this process */
    bool is_being_chosen;    /* one of them said that the next entry was in progress */
    struct vote_barrier barrier;
    /* What is proposed here: for an operator who waits, or by this node itself. */
    bool is_proposing;
    bool is_asked;
    struct origin origin;
    struct instant until;
    struct blob entry;
    uint64_t entry_version;
    uint64_t suspended_version; /* see council_suspend() */
    struct instant open_since;  /* when this voter began to wait for the outcome of an entry that it accepted, or 0 */
};

void council_init(struct shard *shard);
void council_release(struct shard *shard);
void council_beat(struct shard *shard);
void council_adopt(struct shard *shard);
void council_greeted(struct shard *shard, struct member_index member, const struct message_hello *hello,
                     bool is_new_run);
void council_link_up(struct shard *shard);
void council_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* This store may have forgotten a vote, and has not heard from everybody yet. */
bool council_has_forgotten(const struct shard_options *options);
/* First shard, just before the log is kept: the store is not to look like one that forgot nothing. */
void council_log_is_to_be_kept(struct shard *shard);
/* Something is being chosen, as far as this shard knows. */
bool council_is_agreeing(const struct shard *shard);
/* Events for the next entry, with the version and this node as issuer put in. False: something else is proposed here.
 */
bool council_propose(struct shard *shard, const struct membership_event *events, size_t count);
/* The same for an operator, whose answer follows, of events as membership_encode() writes them. */
void council_asked(struct shard *shard, struct view events, uint32_t deadline_ms, const struct origin *origin);
/* Gives up the entry that this node proposes, if any, and proposes none until the log advances. */
void council_suspend(struct shard *shard);

#endif
