/* What a coordinator does with a paged collection of release 0.2.0, which this release can convert but not serve. While
 * a replica still runs that release, the operation goes there. Otherwise it is refused with BUSY until the conversion
 * has ended (upgrade/conversion.h).
 *
 * Every node chooses the first reachable old replica. That replica therefore coordinates all writes of the key and
 * holds its locks, and its index of the elements is exact, although it does not regard itself as the key's coordinator.
 */
#ifndef GRAMME_CORE_COORDINATOR_OLD_FORMATS_H
#define GRAMME_CORE_COORDINATOR_OLD_FORMATS_H

#include "shared/origin.h"
#include "wire/old_format_errors.h"

struct copy;
struct request;

/* Returns true if the request has ended here. */
bool old_formats_intercept(struct shard *shard, struct request *request, const struct copy *copy);
/* Hands a transaction to an old replica of a paged key that it needs. False if there is none, or if the client's
 * session can run the commands one by one instead, as release 0.2.0 does. */
bool old_formats_forward_transaction(struct shard *shard, const struct operation *operation,
                                     const struct origin *origin, struct view paged_key);

#endif
