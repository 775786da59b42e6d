/* Definitions that both this folder's modules and their callers need. */
#ifndef GRAMME_CORE_REGIONS_SHIPPING_TYPES_H
#define GRAMME_CORE_REGIONS_SHIPPING_TYPES_H

#include "shared/shard_state.h"
#include "wire/regions/region_message.h"

/* False in a cluster that has never had a second region. The functions of shipping.h may be called regardless. */
static inline bool shipping_is_on(const struct shard *shard) {
    return shard->shipping != NULL;
}

/* Precedes every other instant. A shard does not know how old the writes of its previous incarnation are. */
enum { UNSHIPPED_SINCE_UNKNOWN = 1 };

/* The request ids of the PUTs that pass a shipment on have this bit. */
#define SHIPPING_WIRE_ID_BIT (UINT64_C(1) << 62)

#endif
