/* A member's number is its place in the order of joining. Unlike its index, it is the same on every node. */
#ifndef GRAMME_RING_MEMBER_NUMBER_H
#define GRAMME_RING_MEMBER_NUMBER_H

#include "ring/ring.h"

uint16_t ring_member_number(const struct ring *ring, struct member_index member);
/* False unless that member is present. */
bool ring_find_numbered(const struct ring *ring, uint32_t number, struct member_index *ret_member);

#endif
