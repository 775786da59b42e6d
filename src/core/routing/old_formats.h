/* What a coordinator does with a paged collection of release 0.2.0, which this release can convert but not serve. An
 * operation on it is refused with BUSY until the conversion has ended (upgrade/conversion.h). */
#ifndef GRAMME_CORE_ROUTING_OLD_FORMATS_H
#define GRAMME_CORE_ROUTING_OLD_FORMATS_H

#include "shared/origin.h"

#define OLD_FORMAT_BEING_CONVERTED                                                                                     \
    "BUSY this large collection is being converted from the format of release 0.2.0, which needs every member; "       \
    "nothing was done. Retry shortly"

struct copy;
struct request;

/* Returns true if the request has ended here. */
bool old_formats_intercept(struct shard *shard, struct request *request, const struct copy *copy);

#endif
