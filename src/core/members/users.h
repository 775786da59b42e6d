/* The users (users/table.h) as a cluster table (cluster_table.h), and when a node may admit clients by them.
 *
 * A node that is behind gets this table before anything else on a link (core/greeting.c), so it sends no request under
 * the old one. A node that restarts with users, stored or configured, admits no client until it hears a majority of the
 * voters: one of them knows each later table that was acknowledged. After USERS_PATIENCE_MS it admits clients anyway.
 *
 * A revoked password therefore still works on
 *      - the other side of a network partition, until it heals,
 *      - a node that starts alone, after that time,
 *      - a node that has lost its disk or keeps its data in memory, until its first link. It has the configured users,
 *        and coordinates nothing before a majority has connected. It then disconnects its clients, and the next ones
 *        wait for a majority. */
#ifndef GRAMME_CORE_MEMBERS_USERS_H
#define GRAMME_CORE_MEMBERS_USERS_H

#include "base/figure.h"
#include "base/rate_limiter.h"
#include "members/cluster_table.h"

enum { USERS_PATIENCE_MS = 10000 };

struct users {
    const struct cluster_table *table;
    bool is_open;      /* to clients */
    bool is_confirmed; /* by a majority since the start, or there was no need */
    struct instant opens_at;
    bool has_heard_majority;     /* since the start */
    struct rate_limiter limiter; /* rate_limits.h */
};

void users_init(struct shard *shard);
struct view users_table(const struct shard *shard);
/* At the first shard: whether clients may connect. */
bool users_let_in(const struct shard *shard);
void users_figures(const struct shard *shard, const struct figure_list *list);

#endif
