#include "members/users.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "users/table.h"

struct view users_table(const struct shard *shard) {
    return cluster_table_contents(shard->users->table);
}

static void on_adopted(struct shard *shard) {
    shard_trace_peer(shard, TRACE_USERS, shard->self, NULL);
}

/* With `is_new` the clients must go. Without it, a majority has confirmed the table. */
static void on_notice(struct shard *shard, const struct table_progress *notice) {
    if (notice->is_new) {
        LISTENERS_FOR_EACH (shard, on_users_revoked) {
            listener->on_users_revoked(listener->self);
        }
    }
    shard->users->is_confirmed = !notice->is_new;
}

static void notify_all_shards(struct shard *shard, bool is_new) {
    const struct table_progress notice = {.version = shard->users->table->version, .is_new = is_new};
    on_notice(shard, &notice);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_table_progress(mail_output(shard, index), TABLE_USERS, &notice);
    }
}

/* The clients may have been admitted by a configuration that was already out of date. The next ones wait as at any
 * start, because the table may come from the minority side of a network partition. */
static void on_first_version(struct shard *shard) {
    struct users *users = shard->users;
    if (users->table->changes.paxos.is_wiped || !users->has_heard_majority) {
        notify_all_shards(shard, true);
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

static void try_to_open(struct shard *shard) {
    struct users *users = shard->users;
    users->has_heard_majority = users->has_heard_majority || is_current(shard);
    if (!users->is_confirmed && cluster_table_node_version(users->table) == users->table->version &&
        is_current(shard)) {
        notify_all_shards(shard, false);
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
    users->is_open = !may_be_revoked || MUTANT(USERS_UNHEARD);
    users->is_confirmed = users->is_open;
    users->opens_at = instant_after_ms(shard_now(shard), USERS_PATIENCE_MS);
}

bool users_let_in(const struct shard *shard) {
    return shard->users->is_open;
}

void users_figures(const struct shard *shard, const struct figure_list *list) {
    figure_least(list, VIEW("gramme_users_version"), shard->users->table->version);
    figure_least(list, VIEW("gramme_users_confirmed"), shard->users->is_confirmed ? 1 : 0);
}
