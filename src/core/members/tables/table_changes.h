/* Chooses the next version of a cluster table (cluster_table.h), at a node's first shard:
 *
 *      OPERATION_TABLE --> WAITING --applied to the latest table--> PROPOSED --chosen--> SPREADING --> answered
 *      at any node            ^                                        |
 *                             +---- another change was chosen ---------+
 *
 * A change is answered when every reachable member has stored it and uses it in all shards, and when so many voters
 * have it that no later choice is made without one of them.
 *
 * Applications repeat their FUNCTION LOAD or CONFIG SET at every start. A change that would leave the table as it is
 * therefore goes to CHECKING first, and asks the reachable voters, who are a quorum, whether a later version may exist.
 * If none knows of one, it goes on to SPREADING and writes nothing. Otherwise it is proposed like any other.
 *
 * Each version names the *voters* of the next one, so it does not matter when a node hears of a membership change. The
 * same contents are then chosen again with other voters, and the membership change waits for that. Version 0 names no
 * voters, so a majority of the membership log's voters chooses version 1. Every member is needed while a membership
 * change settles, because the voters have just changed.
 *
 * A voter that has lost its disk abstains as paxos_host.h describes. Until a node has a version of the table, it counts
 * as wiped for as long as it does for the membership log (council.h). */
#ifndef GRAMME_CORE_MEMBERS_TABLES_TABLE_CHANGES_H
#define GRAMME_CORE_MEMBERS_TABLES_TABLE_CHANGES_H

#include "members/paxos/paxos_host.h"
#include "shared/origin.h"
#include "wire/members/table_message.h"

struct cluster_table;

enum { TABLE_CHANGES_MAX = 64 }; /* in progress at one node */

enum table_change_state { CHANGE_UNUSED, CHANGE_WAITING, CHANGE_CHECKING, CHANGE_PROPOSED, CHANGE_SPREADING };

struct table_change {
    enum table_change_state state;
    uint64_t number; /* changes are proposed in this order */
    uint64_t mark;   /* identifies it in a table_record */
    bool is_renewal; /* it only replaces the voters, and has no origin */
    struct origin origin;
    struct blob change;
    struct instant until;
    bool is_offered;               /* a voter may have accepted it, so it can no longer fail for certain */
    uint64_t base;                 /* the version that it was last applied to */
    struct instant check_until;    /* 0: it has not been CHECKING yet */
    struct member_set unconfirmed; /* the voters that have not answered that check */
    /* While it is SPREADING: */
    uint64_t version;
    struct member_set electors; /* the voters that chose that version */
    uint32_t quorum;
};

struct table_changes {
    struct paxos_subject subject;
    struct paxos_host paxos;
    struct table_change slots[TABLE_CHANGES_MAX];
    uint64_t next_number;
    struct instant renewal_due_since; /* 0: the voters need not be replaced */
};

void table_changes_init(struct cluster_table *table, struct view promise, uint64_t abstains_below);
/* Serves an OPERATION_TABLE. */
void table_changes_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
void table_changes_receive(struct cluster_table *table, const struct source *source, const struct consensus_word *word);
void table_changes_receive_check(struct cluster_table *table, struct member_index from,
                                 const struct table_check *check);
void table_changes_tick(struct cluster_table *table);
/* The table has a later version. */
void table_changes_advance(struct cluster_table *table, uint64_t version_before);
/* The voters may have other indexes in a new ring, or have been declared dead. */
void table_changes_update_voters(struct cluster_table *table);
/* Answers the changes that are done, and proposes the next. Call it after any progress. */
void table_changes_continue(struct cluster_table *table);
/* Whether the table names the voters of the membership log. */
bool table_has_current_voters(const struct cluster_table *table);

#endif
