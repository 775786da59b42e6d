/* What `gramme restore` and the nodes agree on, beyond the objects that GRAMME.RESTORE carries. */
#ifndef GRAMME_WIRE_OPERATIONS_RESTORE_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_RESTORE_MESSAGE_H

#include "version/object.h"
#include "wire/operation.h"

/* A larger collection is built under a temporary key (cli/restore/staging.h). */
enum { RESTORE_ELEMENTS_MAX = 4096, RESTORE_ELEMENTS_BYTES_MAX = 2 * 1024 * 1024 };

#define RESTORE_KEY_IS_DELETED "DELETED the key was deleted or has expired here; restore it with NX"

/* Ends the name of a temporary key whose RENAMENX is backdated to the timestamp of its elements. */
#define RESTORE_BACKDATED_SUFFIX ":gramme-backdated"

static inline bool operation_may_be_backdated(const struct operation *operation) {
    return operation->kind == OPERATION_UPDATE || operation->kind == OPERATION_INSTALL;
}

/* A time of 0 leaves the operation as it is. */
static inline void operation_backdate(struct operation *operation, struct hybrid_time time) {
    if (operation_may_be_backdated(operation)) {
        operation->update.backdated_to = time.value;
    }
}

static inline struct hybrid_time operation_backdated_to(const struct operation *operation) {
    return (struct hybrid_time){operation_may_be_backdated(operation) ? operation->update.backdated_to : 0};
}

#endif
