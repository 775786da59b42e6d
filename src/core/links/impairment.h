/* A node is *impaired* if it answers its peers, but would fail the requests that it coordinates: its disk is full, has
 * failed or stalls, its memory is full, or its links are slow. It stays a replica and a voter, but leaves coordinating
 * and leading to the healthy replicas. Quorums then hide it, as they hide a node that is down.
 *
 *     healthy --symptoms in 3 of the last 10 seconds--> impaired --no symptom for 3 to 4 seconds--> healthy
 *
 * A node that fails requests already is impaired at once: it refuses writes, or its disk or its links take about half
 * of the deadline. Load is no symptom: waiting for a busy shard counts against neither a link nor a disk, and a disk
 * may stall for as long as those of the peers do.
 *
 * A node without such a *fault* is also impaired while it is much slower than its peers (links/speed.h). It can still
 * serve, so it takes its keys back when another member has a fault.
 *
 * The node itself decides, and repeats its announcement in every tick. All members therefore change a key's coordinator
 * at nearly the same moment. A member does not wait for the announcement of a peer whose pings take a whole deadline.
 * If half of a partition's replicas are impaired, as when all disks are full, none of them yields. */
#ifndef GRAMME_CORE_LINKS_IMPAIRMENT_H
#define GRAMME_CORE_LINKS_IMPAIRMENT_H

#include "links/speed.h"
#include "shared/alarm.h"
#include "shared/origin.h"

struct link;
struct peer;

struct impairment {
    uint64_t second;     /* of the latest tick */
    uint32_t history;    /* a bit for each recent second in which this shard had a symptom; the latest is lowest */
    const char *symptom; /* the latest */
    struct instant announced;
    struct alarm recovery;                            /* of the next member */
    struct instant own_fault_until, peer_fault_until; /* as announced */
    enum slowness slowness;                           /* that a shard of this node has announced last */
    struct speed speed;
};

void impairment_tick(struct shard *shard);
void impairment_receive(struct shard *shard, const struct source *source, struct view body);
/* If this node is impaired, tells the peer for how much longer. Call it when a link has come up. */
void impairment_greet(struct shard *shard, struct link *link);
/* Call it when the peer has restarted. Its new process takes its keys back at once, so this node must agree. */
void impairment_forget(struct shard *shard, struct peer *peer);
/* Whether another member of this region is impaired, has just started, or has a slow disk or a bad link. */
bool impairment_suspects_peer(const struct shard *shard);
/* NONE unless this node is impaired only because it is slower than its peers. */
enum slowness impairment_slowness(const struct shard *shard);
/* Whether the shard should keep writing to its disk, to find out if the disk is slow. */
bool impairment_probes_disk(const struct shard *shard);

#endif
