/* A table's tags and its point-in-time recovery, which a live import copies if it may. They need rights of their own on
 * both sides, and the items do not depend on them. So a failure here is a warning, and does not fail the job. */
#ifndef GRAMME_CLI_DYNAMODB_TABLE_EXTRAS_H
#define GRAMME_CLI_DYNAMODB_TABLE_EXTRAS_H

#include "cli/dynamodb/requests.h"

struct table_extras {
    struct attribute tags;  /* a map, without the tags that AWS and Gramme reserve */
    uint32_t recovery_days; /* 0: point-in-time recovery is off */
};

/* Also tells the user what the source has, and whether the import is going to copy it. */
struct table_extras table_extras_read(struct remote *source, struct view name, struct view arn, bool will_be_copied,
                                      struct arena *arena);
void table_extras_copy_recovery(const struct table_extras *extras, struct remote *target, struct view name,
                                struct arena *arena);
void table_extras_copy_tags(const struct table_extras *extras, struct remote *target, struct view name,
                            struct arena *arena);

#endif
