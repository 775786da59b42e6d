/* Regions: each has its own placement of the same partitions, over its own members and with its own N.
 *
 * A REGION event of the membership log declares a region. A member that joins with the zone `NAME/...` or `NAME`
 * belongs to that region for good. The first region that is declared takes all earlier members, whatever their zones
 * are, so a cluster can become the first region of a larger one without moving data.
 *
 * A ring is seen from one region, its *home*, and the preference lists of ring.h are those of that region. Requests are
 * therefore local without knowing about regions. A region that is being added or removed has no replicas to read from,
 * so its members see those of another region instead. Members, phases and placement versions are the same everywhere.
 */
#ifndef GRAMME_RING_REGIONS_H
#define GRAMME_RING_REGIONS_H

#include "ring/ring.h"

/* The same on all nodes. Another region can get the index after this one has lost all its members. */
struct region {
    uint8_t value;
};

enum region_state {
    REGION_EMPTY,   /* it stores nothing, or all its members were declared dead */
    REGION_FILLING, /* it is being added, and gets writes but serves none */
    REGION_SERVING,
};

/* Returns a new reference. A successor has the same home, and ring_new() has home 0. */
struct ring *ring_seen_from(struct ring *ring, struct region region);
struct region ring_home(const struct ring *ring);

/* A cluster without regions has one region with an empty name. */
bool ring_has_regions(const struct ring *ring);
/* Includes the empty regions. */
uint8_t ring_region_count(const struct ring *ring);
const char *ring_region_name(const struct ring *ring, struct region region);
enum region_state ring_region_state(const struct ring *ring, struct region region);
/* Whether the phase is JOINT or COMMITTED, and the region has no replicas after the change. */
bool ring_region_is_leaving(const struct ring *ring, struct region region);
/* N, whether or not the region has that many members. */
uint32_t ring_region_configured_replicas(const struct ring *ring, struct region region);

struct replica_maximum {
    uint32_t configured; /* N */
    uint32_t placed;     /* N, or the number of members if that is less */
};

/* The greatest of all regions that have members, in both placements of a move. */
struct replica_maximum ring_replica_maximum(const struct ring *ring);

bool ring_find_region(const struct ring *ring, struct view name, struct region *ret_region);
bool ring_has_serving_region(const struct ring *ring, struct view name);
/* The region of that name if it serves, or else the first one that does. Returns false if none serves. */
bool ring_find_home(const struct ring *ring, struct view name, struct region *ret_region);
/* False if the zone names no region. */
bool ring_region_of_zone(const struct ring *ring, const char *zone, struct region *ret_region);

struct region ring_region_of(const struct ring *ring, struct member_index member);
/* Whether the member belongs to the home region. */
bool ring_is_local(const struct ring *ring, struct member_index member);

/* A partition's replicas in one region, in order of preference and without those that were declared dead. */
struct region_replicas {
    struct member_index members[HOLDERS_MOST];
    uint32_t count;
    uint32_t current;  /* the first ones; the rest are only in the other placement of a move */
    uint32_t in_other; /* a bit for each member of that other placement */
};

/* What a set of the replicas, given as bits, is worth as copies. Reads can switch to the other placement of a move at
 * any time, so the set counts as little as it does there. */
uint32_t region_replicas_count_copies(const struct region_replicas *replicas, uint32_t set);

struct region_replicas ring_region_replicas(const struct ring *ring, struct region region, struct partition partition);

enum { ALL_REPLICAS_MAX = LIMIT_REGIONS * LIMIT_REPLICAS };

/* The replicas that reads ask in any region, dead or not, in the same order everywhere. The regions take turns at being
 * first. Returns their number. */
uint32_t ring_all_replicas(const struct ring *ring, struct partition partition,
                           struct member_index ret_members[ALL_REPLICAS_MAX]);
bool ring_is_first_of_all(const struct ring *ring, struct partition partition, struct member_index member);

#endif
