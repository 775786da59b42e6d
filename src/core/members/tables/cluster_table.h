/* A cluster table is a byte string with a version, of which every shard of every member has a copy: the users
 * (users.h), the shared settings and the function libraries. Version 0 comes from each node's configuration. The
 * members choose every later version by Paxos (table_changes.h), and keep only the latest.
 *
 * A node's first shard stores the table, passes it to the other shards, and reports its progress to the other nodes'
 * first shards. They send the table to any member that is behind.
 *
 * Invariants: copies of one version are equal. Once a change has been answered, a node keeps an earlier version only
 * until it hears from a member that has the later one. */
#ifndef GRAMME_CORE_MEMBERS_TABLES_CLUSTER_TABLE_H
#define GRAMME_CORE_MEMBERS_TABLES_CLUSTER_TABLE_H

#include "members/tables/table_changes.h"

struct link;

enum { TABLE_RESEND_MS = 1000 }; /* until a member that has not confirmed a version gets it again */

/* What differs between the tables. */
struct table_kind {
    enum table_id id;
    void (*on_adopted)(struct shard *shard); /* optional */
    /* Optional, at the first shard. Version 0 was replaced without this node's vote. */
    void (*on_first_version)(struct shard *shard);
    /* Optional, at the first shard. This node or another may have made progress. */
    void (*on_progress)(struct shard *shard);
    /* Optional, at the other shards. The table's owner at the first shard has sent them this message. */
    void (*on_notice)(struct shard *shard, const struct table_progress *notice);
};

/* About a member's first shard, since its present link came up. */
struct table_peer {
    uint64_t run; /* of the process that reported `progress`; 0: none has */
    struct table_progress progress;
    uint64_t sent_version;
    struct instant sent_at;
};

struct cluster_table {
    struct shard *shard;
    const struct table_kind *kind;
    table_editor *edit; /* NULL if no front end knows the table */
    uint64_t version;
    struct blob record;         /* an encoded table_record; for version 0, only the contents */
    uint64_t announced_version; /* the greatest that a peer has named in a handshake */

    /* Only at the first shard. */
    uint64_t writing_version; /* 0: no write is in progress */
    uint64_t durable_version;
    uint64_t shard_versions[LIMIT_SHARDS];
    struct table_progress reported; /* to all members */
    struct table_peer *peers;       /* by member */
    struct table_changes changes;
};

struct cluster_tables {
    struct cluster_table of[TABLE_COUNT];
    bool is_store_new; /* this node counts as a wiped voter of the membership log; council.c sets it */
};

struct stored_table {
    uint64_t version;
    uint64_t abstains_below; /* as a voter; CONSENSUS_VERSION_MOST: some members have not reported yet */
    struct view record;
};

bool stored_table_decode(struct view bytes, struct stored_table *ret_stored);

/* ---- one table ---- */

/* `configured` is version 0. It is copied, unless the shard's options have a stored version. */
void cluster_table_init(struct shard *shard, const struct table_kind *kind, struct view configured);
/* For the tables whose contents mean nothing to the core. Unlike the users, they delay no handshake and no start. */
void cluster_tables_init_opaque(struct shard *shard);
/* Valid until the shard adopts another version. */
struct view cluster_table_contents(const struct cluster_table *table);
/* Appends a message with the table. */
void cluster_table_encode(const struct cluster_table *table, struct buffer *output);
/* Does nothing unless the version is later and the record is valid. */
void cluster_table_adopt(struct cluster_table *table, uint64_t version, struct view record);
/* Sends the table, unless the member has it or it is on its way. */
void cluster_table_offer(struct cluster_table *table, struct member_index member);
/* The version that this node has stored, and that all of its shards use. */
uint64_t cluster_table_node_version(const struct cluster_table *table);
/* NULL if the member is unreachable, or has not reported over its present link. */
const struct table_progress *cluster_table_progress_of(const struct cluster_table *table, struct member_index member);

/* ---- events, for all tables ---- */

void cluster_tables_release(struct shard *shard);
void cluster_tables_tick(struct shard *shard);
void cluster_tables_adopt_ring(struct shard *shard);
void cluster_tables_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
void cluster_tables_on_handshake(struct shard *shard, const uint64_t versions[TABLE_COUNT], bool is_new_run);
void cluster_tables_on_link_up(struct shard *shard, const struct link *link);
/* A member has a table that this node has not stored yet. A wiped node must go on counting as wiped until then. */
bool cluster_tables_await_first_version(const struct shard *shard);
/* At the first shard: every table has the voters of the membership log. */
bool cluster_tables_have_current_voters(const struct shard *shard);

#endif
