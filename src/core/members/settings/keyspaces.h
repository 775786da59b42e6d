/* The table of keyspaces as state of the cluster. Each node is born with the one of its configuration, version 0; a
 * change by command makes the next version, whole, which every shard of every member keeps durably before it is
 * answered.
 *
 * Changes are made one at a time, at the first shard of the first reachable member. A member that was not told (it was
 * absent, its node ended in the middle, or was wiped) is told when a link comes up, before anything else comes over it,
 * or by the next word of a fence (repair/purge/fence.h).
 *
 * One member may be absent (absence.h), unless the change is of a consistency, a home or an eviction policy, or the
 * keyspace has R=1 or W=1. That member may be the only one with the table of a failed change. A version is published
 * only when all members but one have stored the one before, so that table is at most one version ahead. A change
 * without the member therefore takes two versions (keyspace_switch.h), and only the second has the new settings.
 *
 * What holds: no table of a failed change replaces one that was acknowledged later; once a change is answered nobody
 * merges, reads or writes by an earlier table. So where a keyspace turned from `lww` to `siblings`, no concurrent value
 * that was written since is dropped; until it is answered either rule may apply. (Where it turned the other way,
 * siblings go as they are merged next.) Requests under way end with the quorums that they began with; conflicts go by
 * the present rule.
 *
 * A shard syncs every write while its table is not on disk yet. So after a crash the stored table names all the keys
 * that may have lost acknowledged writes (ring/unsynced_keys.h). */
#ifndef GRAMME_CORE_MEMBERS_SETTINGS_KEYSPACES_H
#define GRAMME_CORE_MEMBERS_SETTINGS_KEYSPACES_H

#include "base/figure.h"
#include "members/settings/everyone.h"
#include "shared/origin.h"

struct shard;

struct keyspaces {
    uint64_t announced; /* the greatest version that a peer has named in a handshake */
    uint64_t durable;
    uint64_t confirmed;          /* the latest version that this node has seen all members but one store */
    bool is_confirming;          /* the present table is being sent again, before `next` */
    uint64_t wanted;             /* on its way to the disk; 0: nothing is */
    bool is_replaced;            /* what is on its way, by another of its version */
    struct keyspace_table *next; /* it is published once all shards await it; NULL until there is one */
    struct instant asks_at;      /* when a node with inherited keyspaces next asks the cluster to store them */
    struct everyone_debts done;  /* their times are versions */
};

void keyspaces_init(struct shard *shard);
/* The member that makes the changes that nobody has asked for: the one with the lowest id that is not declared dead. */
struct member_index keyspaces_leader(const struct shard *shard);
/* The member that takes the commands: the reachable one with the lowest id. */
struct member_index keyspaces_coordinator(const struct shard *shard);
/* OPERATION_KEYSPACES, at that member's first shard: its value is a change (ring/keyspace.h). */
void keyspaces_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
void keyspaces_asked(struct shard *shard, uint64_t id, struct view table);
/* Sends the table to everyone, within a change that has begun. */
void keyspaces_publish(struct shard *shard, const struct keyspace_table *table);
/* QUESTION_AWAIT_KEYSPACES at each shard, and then at the asker when all have answered. */
void keyspaces_await(struct shard *shard, uint64_t id, uint64_t version);
void keyspaces_on_awaited(struct shard *shard);
/* All have answered QUESTION_KEYSPACES. Returns true if keyspaces_publish() has more to ask. */
bool keyspaces_on_stored(struct shard *shard);
void keyspaces_beat(struct shard *shard);
/* Whether the default quorums suit the ring's number of replicas. The first member changes them when they do not, and a
 * membership change waits for that, so that no request reads or writes a minority of the new replicas. */
bool keyspaces_fit_ring(const struct shard *shard);
/* Later than this shard's: a greater version, or of the same one by its digest. (No two are made with one version; but
 * should it happen, all come to go by one.) */
bool keyspaces_are_later(const struct shard *shard, uint64_t version, struct digest digest);
void keyspaces_on_handshake(struct shard *shard, uint64_t version);
/* Whether this shard has stored that version, and awaits no later one that may give an absent member W=1. */
bool keyspaces_are_settled(const struct shard *shard, uint64_t version);
/* Whether a peer has named a later version than this shard has. */
bool keyspaces_are_outdated(const struct shard *shard);
/* KEYSPACES: from one that has a later version. */
void keyspaces_receive(struct shard *shard, const struct source *source, struct view body);
/* Adds this table's message for one that has an earlier version. */
void keyspaces_tell(struct shard *shard, struct buffer *output);

/* For people and for monitoring. */
void keyspaces_figures(const struct shard *shard, const struct figure_list *list);

#endif
