/* The users (users/table.h) as a cluster table (cluster_table.h), and when a node may admit clients by them.
 *
 * A node that is behind gets this table before anything else on a link (core/greeting.c), so it sends no request under
 * the old one. A node that restarts with its disk and has users, stored or configured, accepts no client until it hears
 * a majority of the voters: one of them knows each later table that was acknowledged. After USERS_PATIENCE_MS it admits
 * clients anyway, so a revoked password still works there, as it does beyond a network partition.
 *
 * A node with a new store has only its configured users, and no timeout makes it trust them:
 *
 *      MAY_BE_NEW --a sign of an earlier store or table--> LOST
 *      either --a quorum of the voters know the users, or every member is reachable--> KNOWN
 *      KNOWN only because no member knew more --a further member remembers an earlier store--> LOST
 *
 * The last move is that of a founder whose configuration lacks the members that joined later. A store counts as new
 * until its node has met every member (council.h), so a restart does not shorten the wait.
 *
 * Invariant: a node becomes KNOWN only with a table that has every change acknowledged before its start, unless no
 * member in its log has that change any more. */
#ifndef GRAMME_CORE_MEMBERS_TABLES_USERS_H
#define GRAMME_CORE_MEMBERS_TABLES_USERS_H

#include "base/figure.h"
#include "base/load/rate_limiter.h"
#include "members/tables/cluster_table.h"
#include "wire/members/users_standing.h"

enum { USERS_PATIENCE_MS = 10000 };

struct users {
    const struct cluster_table *table;
    enum users_standing standing;
    bool is_provisional; /* no other member knew the users when this node took them as known */
    bool has_reported_unknown;
    struct instant found_by; /* members that its log lacks have dialled or knocked by then, if they can reach it */
    bool is_open;            /* to connections */
    bool is_confirmed;       /* by a majority since the start, or there was no need */
    struct instant opens_at;
    bool has_heard_majority;     /* since the start */
    struct rate_limiter limiter; /* rate_limits.h */
};

void users_init(struct shard *shard);
struct view users_table(const struct shard *shard);
/* At the first shard: whether clients may connect. */
bool users_let_in(const struct shard *shard);
bool users_are_known(const struct shard *shard);
void users_figures(const struct shard *shard, const struct figure_list *list);

#endif
