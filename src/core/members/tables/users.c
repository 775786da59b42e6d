#include "members/tables/users.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "members/membership/roster.h"
#include "members/gossip/witness.h"
#include "shared/shard_state.h"
#include "users/table.h"

struct view users_table(const struct shard *shard) {
    return cluster_table_contents(shard->users->table);
}

static void on_adopted(struct shard *shard) {
    shard_trace_peer(shard, TRACE_USERS, shard->self, NULL);
}

/* `version` is the standing. With `is_new` the clients must go. Without it, a majority has confirmed known users. */
static void on_notice(struct shard *shard, const struct table_progress *notice) {
    struct users *users = shard->users;
    if (notice->is_new) {
        LISTENERS_FOR_EACH (shard, on_users_revoked) {
            listener->on_users_revoked(listener->self);
        }
    }
    if (users->standing != notice->version) {
        users->standing = (enum users_standing)notice->version;
        NOTIFY_LISTENERS(shard, on_table, TABLE_USERS, users->table->version, users_table(shard))
    }
    users->is_confirmed = !notice->is_new && users_are_known(shard);
}

static void notify_all_shards(struct shard *shard, enum users_standing standing, bool is_new) {
    const struct table_progress notice = {.version = standing, .is_new = is_new};
    on_notice(shard, &notice);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_table_progress(mail_output(shard, index), TABLE_USERS, &notice);
    }
}

/* The clients may have been admitted by a configuration that was already out of date. The next ones wait as at any
 * start, because the table may come from the minority side of a network partition. */
static void on_first_version(struct shard *shard) {
    struct users *users = shard->users;
    if (users_are_known(shard) && !users->has_heard_majority) {
        notify_all_shards(shard, USERS_KNOWN, true);
        users->is_open = false;
        users->opens_at = instant_after_ms(shard_now(shard), USERS_PATIENCE_MS);
    }
}

/* Whether a majority of the voters is reachable and knows of no later version. */
static bool is_current(const struct shard *shard) {
    const struct cluster_table *table = shard->users->table;
    const struct consensus *machine = &table->changes.paxos.machine;
    uint32_t heard = 0;
    for (struct member_index voter = {0}; member_set_next(&machine->voters, &voter); voter.value++) {
        bool is_self = member_index_equal(voter, shard->self);
        const struct table_progress *progress = is_self ? &table->reported : cluster_table_progress_of(table, voter);
        if (table->version == 0) {
            /* Nobody reports version 0. A peer with a later table would have sent it before the link came up. */
            heard += is_self || peer_first_is_reachable(shard, voter) ? 1 : 0;
        } else {
            heard += progress != NULL && !progress->is_new && progress->version <= table->version ? 1 : 0;
        }
    }
    return heard >= (table->version == 0 ? machine->voter_count / 2 + 1 : machine->quorum);
}

struct witnesses {
    uint32_t voters;
    uint32_t knowing;            /* reachable voters that knew the users when their link came up */
    struct member_index missing; /* an unreachable member, or this node if there is none */
};

/* A link comes up only after the later of its two tables has crossed it. */
static struct witnesses count_witnesses(const struct shard *shard) {
    const struct cluster_table *table = shard->users->table;
    struct witnesses found = {.missing = shard->self};
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        const bool is_voter = table->version == 0 ? ring_is_voter(shard->ring, member)
                                                  : member_set_has(&table->changes.paxos.machine.voters, member);
        found.voters += is_voter ? 1 : 0;
        if (peer_first_is_reachable(shard, member)) {
            found.knowing += is_voter && shard->peers[member.value].lanes[0][0]->link->hello.knows_users ? 1 : 0;
        } else if (ring_is_awaited(shard->ring, member) && !member_index_equal(member, shard->self)) {
            found.missing = member;
        }
    }
    return found;
}

static enum users_standing standing_without_users(const struct shard *shard) {
    const bool has_past =
        shard->options.had_earlier_store || shard->witness->began_empty || shard->users->table->version > 0;
    return has_past ? USERS_LOST : USERS_MAY_BE_NEW;
}

/* A node that has lost its disk and seems to be alone may be the founder of a cluster that has grown since. */
static bool may_yet_be_found(const struct shard *shard) {
    return shard->options.had_earlier_store && lanes_awaited_members(shard) == 1 &&
           shard_now(shard).ns < shard->users->found_by.ns;
}

static void try_to_learn(struct shard *shard) {
    struct users *users = shard->users;
    const struct witnesses found = count_witnesses(shard);
    const uint32_t quorum =
        users->table->version == 0 ? found.voters / 2 + 1 : users->table->changes.paxos.machine.quorum;
    const bool has_met_all = member_index_equal(found.missing, shard->self) && !may_yet_be_found(shard);
    if (found.knowing >= quorum || has_met_all) {
        users->is_provisional = found.knowing == 0 && !shard->witness->began_empty;
        users->has_heard_majority = true;
        notify_all_shards(shard, USERS_KNOWN, false);
    } else if (users->standing == USERS_MAY_BE_NEW && standing_without_users(shard) == USERS_LOST) {
        notify_all_shards(shard, USERS_LOST, false);
    } else if (!users->has_reported_unknown && shard_now(shard).ns >= users->opens_at.ns) {
        users->has_reported_unknown = true;
        shard_trace_peer(shard, TRACE_USERS_UNKNOWN, found.missing, NULL);
    }
}

static void try_to_open(struct shard *shard) {
    struct users *users = shard->users;
    if (users->is_provisional && shard->witness->began_empty) {
        users->is_provisional = false;
        notify_all_shards(shard, USERS_LOST, true);
    }
    if (!users_are_known(shard)) {
        try_to_learn(shard);
        return;
    }
    users->has_heard_majority = users->has_heard_majority || is_current(shard);
    if (!users->is_confirmed && cluster_table_node_version(users->table) == users->table->version &&
        is_current(shard)) {
        notify_all_shards(shard, USERS_KNOWN, false);
    }
    if (users->is_open || (!users->is_confirmed && shard_now(shard).ns < users->opens_at.ns)) {
        return;
    }
    users->is_open = true;
    if (!users->is_confirmed) {
        shard_trace_peer(shard, TRACE_USERS_UNCONFIRMED, shard->self, NULL);
    }
}

static const struct table_kind users_kind = {
    .id = TABLE_USERS,
    .on_adopted = on_adopted,
    .on_first_version = on_first_version,
    .on_progress = try_to_open,
    .on_notice = on_notice,
};

void users_init(struct shard *shard) {
    struct users *users = shard->users;
    rate_limiter_init(&users->limiter, shard->options.shard_index, shard->options.shard_count, shard_now(shard));
    cluster_table_init(shard, &users_kind, shard->options.users);
    core_set_table_editor(shard, TABLE_USERS, users_apply);
    users->table = &shard->tables->of[TABLE_USERS];
    bool may_be_revoked = users->table->version > 0 || (shard->options.users.size > 0 && shard->options.log_is_kept &&
                                                        lanes_awaited_members(shard) > 2);
    shard->options.users = (struct view){0};
    const bool is_store_new = shard->roster->was_forgotten;
    users->found_by = instant_after_ms(shard_now(shard), KNOCK_MOST_MS + REDIAL_MOST_MS);
    users->is_provisional = is_store_new && lanes_awaited_members(shard) == 1 && !may_yet_be_found(shard);
    users->standing = is_store_new && !users->is_provisional ? standing_without_users(shard) : USERS_KNOWN;
    users->is_open = !may_be_revoked || !users_are_known(shard) || MUTANT(USERS_UNHEARD);
    users->is_confirmed = users->is_open && users_are_known(shard);
    users->opens_at = instant_after_ms(shard_now(shard), USERS_PATIENCE_MS);
}

bool users_let_in(const struct shard *shard) {
    return shard->users->is_open;
}

bool users_are_known(const struct shard *shard) {
    return shard->users->standing == USERS_KNOWN;
}

enum users_standing core_users_standing(const struct shard *shard) {
    return shard->users->standing;
}

void users_figures(const struct shard *shard, const struct figure_list *list) {
    figure_least(list, VIEW("gramme_users_version"), shard->users->table->version);
    figure_least(list, VIEW("gramme_users_confirmed"), shard->users->is_confirmed ? 1 : 0);
}
