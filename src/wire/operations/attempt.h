/* The id by which a leader recognises a write that is sent again. */
#ifndef GRAMME_WIRE_OPERATIONS_ATTEMPT_H
#define GRAMME_WIRE_OPERATIONS_ATTEMPT_H

#include <stdint.h>

struct attempt_id {
    uint64_t process; /* the process_tag() of its origin */
    uint64_t number;  /* 0: there is no attempt */
};

#define ATTEMPT_NUMBER_MAX ((uint64_t)INT64_MAX)

static inline bool attempt_id_equal(struct attempt_id a, struct attempt_id b) {
    return a.process == b.process && a.number == b.number;
}

/* A write that its sender may send again, because its leader keeps a receipt (routing/resending.h). */
struct attempt {
    struct attempt_id id;
    uint64_t lowest_open; /* logged: no lower number of its origin needs a receipt in this partition. Otherwise 0 */
    bool is_repeated;     /* logged: another copy may have been applied, or may still be under way */
};

static inline bool attempt_exists(const struct attempt *attempt) {
    return attempt->id.number != 0;
}

#endif
