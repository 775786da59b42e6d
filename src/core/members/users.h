/* The table of users as state of the cluster: which passwords open it, and what each user may do. What is in a table is
 * users/table.h's; here it is bytes with a version.
 *
 * Version 0 is that of each node's configuration. Every later one is chosen by the members, with the machine that
 * chooses the entries of the membership log (members/paxos_host.h), but of whose values only the latest is kept:
 *
 *      OPERATION_USERS --> WAITING --applied to the latest table--> PROPOSED --chosen--> SPREADING --> DONE
 *      at any node            ^                                        |
 *                             +---- another change was chosen ---------+
 *
 * A change that is chosen is DONE when all shards of every member in reach go by it, durably, and of those who chose it
 * so many that no later choice is made without one of them. A table names, beside the users, its *voters*: a majority
 * of them chooses what follows. So it does not matter when a node hears that the members have changed. When they have,
 * the same table is chosen again with other voters, and the change of the members does not end before.
 *
 * Version 0 names no voters, so a majority of the membership log's voters chooses version 1. Every member is needed
 * while a membership change settles, because the voters have just changed, and beside release 0.2.0, which relies on
 * that.
 *
 * A node that is behind gets the table before anything else on a link (core/greeting.c), so it sends no request under
 * the old one. A node that restarts with users, stored or configured, admits no client until it hears a majority of the
 * voters: one of them knows each later table that was acknowledged. After USERS_PATIENCE_MS it admits clients anyway.
 *
 * What holds: tables of one version are equal. Once a change is answered, a node goes by an earlier table only while it
 * hears nobody who has the later one. So a password that was taken away opens
 *      - the nodes of a side that is cut off, until they hear one of the others,
 *      - a node that starts alone, after its patience,
 *      - a node whose disk was lost or that keeps its data in memory, until its first link: it has the configuration's
 *        users, and coordinates nothing before a majority has greeted it. Who came in by these is sent away then, and
 *        the next ones wait for a majority.
 *
 * A voter that lost its disk has forgotten what it promised, and votes on nothing that may have been begun before: from
 * the table after the greatest that any member has told it. Until a node has a table, it counts as wiped for as long
 * as it does for the membership log (members/council.h). */
#ifndef GRAMME_CORE_MEMBERS_USERS_H
#define GRAMME_CORE_MEMBERS_USERS_H

#include "base/figure.h"
#include "members/paxos_host.h"
#include "shared/driver.h"
#include "shared/origin.h"
#include "wire/users_message.h"

struct link;
struct shard;
struct source;

enum {
    USERS_CHANGES_MOST = 64, /* that wait at one node */
    USERS_PATIENCE_MS = 10000,
    USERS_AGAIN_MS = 1000,  /* then who was told a table and does not say that he has it is told again */
    USERS_RENEWAL_MS = 500, /* the members propose other voters one after the other, should the first ones fail to */
};

enum users_request_state { USERS_NONE, USERS_WAITING, USERS_PROPOSED, USERS_SPREADING };

struct users_request {
    enum users_request_state state;
    uint64_t number; /* they are proposed in this order */
    uint64_t mark;   /* in the table that it led to */
    bool is_renewal; /* of the voters: nobody waits for it */
    struct origin origin;
    struct blob change;
    struct instant until;
    bool is_offered;            /* a voter may have accepted it: what becomes of it is not for this node to say */
    uint64_t base;              /* the table that it was applied to last */
    uint64_t version;           /* SPREADING: of the table that has it ... */
    struct member_set electors; /* ... and who chose that */
    uint32_t quorum;
};

/* What a member's first shard said over the link that it has now. */
struct users_peer {
    uint64_t run; /* of the process that said it; 0: nothing was said */
    struct message_users_known known;
    uint64_t told;          /* the version that it got from here, ... */
    struct instant told_at; /* ... then, or by the greeting */
};

struct users {
    uint64_t version;
    struct blob record; /* encoded; of version 0 the table alone */

    /* First shards only. */
    struct paxos_host paxos;
    bool is_writing; /* the table, ... */
    uint64_t wanted; /* ... of this version */
    uint64_t durable;
    uint64_t of_shards[LIMIT_SHARDS]; /* the versions that they go by */
    struct message_users_known told;  /* to all */
    struct users_peer *of;            /* by member */
    bool is_open;                     /* to clients */
    bool is_confirmed;                /* a majority was heard since the start, or there was no need */
    struct instant opens_at;
    bool has_heard_majority; /* since the start */
    bool is_store_new;       /* this node counts as a wiped voter of the membership log; council.c sets it */
    bool is_table_announced; /* a handshake has named a version above 0 */
    struct users_request changes[USERS_CHANGES_MOST];
    uint64_t next_number;
    struct instant unseated_since; /* others should vote; 0: it is well */
};

/* What a store keeps of a table, for `shard_options.users_kept`. */
struct users_kept {
    uint64_t version;
    uint64_t abstains_below; /* as a voter; CONSENSUS_VERSION_MOST: it has not heard from all yet */
    struct view record;
};
bool users_kept_read(struct view bytes, struct users_kept *ret_kept);

void users_init(struct shard *shard);
void users_release(struct shard *shard);
void users_beat(struct shard *shard);
/* Another ring: voters may have other places in it. */
void users_adopt_ring(struct shard *shard);

/* OPERATION_USERS, at a first shard: its value is a change (users/table.h). */
void users_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
void users_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
void users_on_durable(struct shard *shard, bool is_durable);
void users_on_promise_durable(struct shard *shard, uint64_t token, bool is_durable);

/* Adds this table's message for one that has an earlier version. */
void users_tell(struct shard *shard, struct buffer *output);
/* A member's handshake has named its version of the table. */
void users_greeted(struct shard *shard, uint64_t version, bool is_new_run);
/* A member has a table, and this node has not stored one yet. A wiped node must go on counting as wiped until then. */
bool users_await_first_table(const struct shard *shard);
/* A link is up: tells the other first shard how far this one is. */
void users_link_up(struct shard *shard, struct link *link);

struct view users_table(const struct shard *shard);
/* First shard: clients may come in. */
bool users_let_in(const struct shard *shard);
/* First shard: who votes on the next table are the members who vote on the next entry of the log. */
bool users_are_seated(const struct shard *shard);

/* For people and for monitoring. */
void users_figures(const struct shard *shard, const struct figure_list *list);

/* ---- between the files of this module ---- */

/* users.c: what this node goes by, and who knows it. */
void users_adopt(struct shard *shard, uint64_t version, struct view record);
void users_tell_member(struct shard *shard, struct member_index member);
void users_tell_all(struct shard *shard);
void users_send_clients_away(struct shard *shard);
void users_keep(struct shard *shard);
/* All shards of this node go by this version, also after a restart. */
uint64_t users_whole(const struct shard *shard);
/* What the member said by the link that it has now; NULL: it is out of reach, or said nothing yet. */
const struct message_users_known *users_known_of(const struct shard *shard, struct member_index member);

/* users_choice.c: the machine, and the changes that are proposed here. */
void users_choice_init(struct shard *shard, struct view promise, uint64_t abstains_below);
void users_choice_advance(struct shard *shard, uint64_t version_before);
void users_choice_seat(struct shard *shard);
void users_choice_beat(struct shard *shard);
/* Proposes what waits, and answers what is done. After each call of the machine, and whenever somebody came further. */
void users_choice_settle(struct shard *shard);
void users_choice_receive(struct shard *shard, const struct source *source, const struct consensus_word *word);

#endif
