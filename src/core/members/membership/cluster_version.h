/* The cluster version is the lowest protocol that a member may run. Data that needs a protocol may be stored only once
 * the cluster version has reached that protocol.
 *
 *      undecided --+-- a peer has a version --------> that version --- the operator finishes the upgrade --> newest
 *     (new store)  +-- all members are undecided ---> newest
 *
 * A stored version below PROTOCOL_VERSION_LEAST, or none, counts as PROTOCOL_VERSION_LEAST.
 *
 * A shard raises the version only while every member is connected, and has confirmed in its handshake that it supports
 * the new one. All other shards adopt the greatest version that they hear of, and each stores it.
 *
 * Invariants:
 * - The version never falls, and never exceeds the node's own protocol.
 * - No connection uses a protocol below it.
 * - A shard sends the version on each connection before any data that needs it.
 * - Restarting or replacing nodes with a newer protocol does not raise it, so the operator can still roll back. */
#ifndef GRAMME_CORE_MEMBERS_MEMBERSHIP_CLUSTER_VERSION_H
#define GRAMME_CORE_MEMBERS_MEMBERSHIP_CLUSTER_VERSION_H

#include "base/figure.h"
#include "members/settings/everyone.h"
#include "wire/members/cluster_version_message.h"

struct link;

struct cluster_version {
    uint16_t current;
    uint16_t written; /* storage has accepted it, so a node with a lower protocol refuses the data folder */
    uint16_t durable;
    struct everyone_debts debts;
};

void cluster_version_init(struct shard *shard);
void cluster_version_tick(struct shard *shard);

/* Whether the shard may store data that needs the protocol. */
bool cluster_version_has(const struct shard *shard, uint16_t protocol);
/* Raises the version to the protocol if necessary. Returns NULL, or an error if a member may lack the protocol. */
const char *cluster_version_require(struct shard *shard, uint16_t protocol);
/* The oldest protocol that a connection may use. */
uint16_t cluster_version_oldest_protocol(const struct shard *shard);
/* The version for operators and for nodes that want to join. An undecided cluster counts as new. */
uint16_t cluster_version_shown(const struct shard *shard);

/* At the first shard. Raises the version to this node's protocol, and answers when every member has it on disk. */
void cluster_version_finish_upgrade(struct shard *shard, uint32_t deadline_ms, const struct origin *origin);
void cluster_version_on_question(struct shard *shard, uint64_t id, uint64_t version);

/* Takes the version of a peer or of another shard, and closes the connections that it excludes. */
void cluster_version_adopt(struct shard *shard, uint16_t version);
void cluster_version_receive(struct shard *shard, const struct source *source, struct view body);
void cluster_version_on_link_up(struct shard *shard, struct link *link);

void cluster_version_figures(const struct shard *shard, const struct figure_list *list);

#endif
