/* What `gramme restore` and the nodes agree on, beyond the objects that GRAMME.RESTORE carries. */
#ifndef GRAMME_WIRE_RESTORE_MESSAGE_H
#define GRAMME_WIRE_RESTORE_MESSAGE_H

#include "version/object.h"
#include "wire/operation.h"

enum { PROTOCOL_WITH_CHECKED_RESTORES = 11 };
/* A larger collection is built under a temporary key (cli/restore/staging.h). */
enum { RESTORE_ELEMENTS_MAX = 4096, RESTORE_ELEMENTS_BYTES_MAX = 2 * 1024 * 1024 };

/* Both flags share their bits with flags that these operations never have. */
enum {
    /* RESTORE: reads the key under its lock first. The result is RESTORE_KEY_IS_DELETED if the key's history could hide
     * the object, and UNCHANGED if merging could double a list or a counter. */
    OPERATION_CHECKED = OPERATION_IF_PRESENT,
    /* With ON_TYPE or IN_STEPS: the collection is written with the earliest possible timestamp from `addend` on, so
     * that it loses to a concurrent write of a client. */
    OPERATION_BACKDATED = OPERATION_KEEP_EXPIRY,
};

#define RESTORE_KEY_IS_DELETED "DELETED the key was deleted or has expired here; restore it with NX"

/* Ends the name of a temporary key whose RENAMENX is backdated to the timestamp of its elements. */
#define RESTORE_BACKDATED_SUFFIX ":gramme-backdated"

/* A time of 0 leaves the operation as it is. */
static inline void operation_backdate(struct operation *operation, struct hybrid_time time) {
    if (time.value != 0 && (operation->flags & (OPERATION_ON_TYPE | OPERATION_IN_STEPS)) != 0) {
        operation->flags |= OPERATION_BACKDATED;
        operation->addend = (int64_t)time.value;
    }
}

static inline struct hybrid_time operation_backdated_to(const struct operation *operation) {
    return (struct hybrid_time){(operation->flags & OPERATION_BACKDATED) != 0 ? (uint64_t)operation->addend : 0};
}

#endif
