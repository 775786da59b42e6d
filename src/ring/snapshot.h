/* The contents of a ring. Internal to this layer. */
#ifndef GRAMME_RING_SNAPSHOT_H
#define GRAMME_RING_SNAPSHOT_H

#include "ring/fold.h"

#include <stdatomic.h>

struct ring_member_entry {
    struct member member;
    uint16_t number; /* ring/member_number.h */
    bool is_present;
    bool is_leaving;
    bool is_excused;
    bool is_voter;
    bool is_in_other;
    uint8_t region;
};

struct preferences {
    size_t length;
    uint32_t configured;        /* N: owners, were there as many members */
    uint32_t owners;            /* the first of each list */
    struct member_index *lists; /* `length` for each partition; NULL: there is no such placement */
};

struct ring {
    atomic_uint references;
    size_t member_count;
    size_t present_count;
    size_t zone_count;
    struct ring_member_entry *members;
    struct member_index *by_id; /* of those present */
    struct {
        struct preferences read;
        struct preferences other;
    } regions[LIMIT_REGIONS];
    uint8_t home;
    struct preferences read; /* as the home region sees them; the lists belong to `regions` */
    struct preferences other;
    uint32_t *first_owned; /* by member, in the placement that reads ask */
    uint32_t *replica_owned;
    uint32_t zone_violations;
    struct digest digest;
    struct fold fold; /* it goes on in a successor */
};

#endif
