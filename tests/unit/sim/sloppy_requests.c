#include "sloppy_requests.h"

#include "coordinator/consistency.h"

bool all_requests_are_sloppy;

/* The linker sends the core's calls of consistency_classify() here (tests/unit/CMakeLists.txt). */
struct operation __real_consistency_classify(const struct shard *shard, const struct operation *operation);
struct operation __wrap_consistency_classify(const struct shard *shard, const struct operation *operation);

struct operation __wrap_consistency_classify(const struct shard *shard, const struct operation *operation) {
    struct operation marked = *operation;
    marked.flags |= all_requests_are_sloppy ? OPERATION_WITHOUT_MAJORITY : 0;
    return __real_consistency_classify(shard, &marked);
}
