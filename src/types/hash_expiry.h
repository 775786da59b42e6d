/* The commands on the TTLs of a hash's fields. orset/cell.h explains how those TTLs merge. */
#ifndef GRAMME_TYPES_HASH_EXPIRY_H
#define GRAMME_TYPES_HASH_EXPIRY_H

#include "types/type_call.h"

#define FIELD_TTLS_NEED_UPGRADE                                                                                        \
    "ERR field TTLs and HGETDEL are not available until all nodes have been upgraded and have converted this key"

/* Writes the error and returns false unless the key's format can hold the TTLs of fields. */
bool hash_require_field_ttls(struct type_call *call);

#endif
