/* The requests of heavy and quiet clients. Heavy ones are smaller than in real life, because the CPUs are slower. */
#ifndef GRAMME_SIM_OVERLOAD_REQUESTS_H
#define GRAMME_SIM_OVERLOAD_REQUESTS_H

#include "base/buffer.h"

#define OVERLOAD_LINEARIZABLE "busy:"
/* A marked value has this prefix, then the request's number, and then a dot. */
#define OVERLOAD_MARK "mark-of-"

enum { FILL_KEYS_REQUESTS = 200, CREATE_TABLE_REQUESTS = 2, FILL_TABLE_REQUESTS = 96 };

struct request_form {
    const char *name;
    const char *operation; /* of the DynamoDB API; NULL for Redis commands */
    /* The text is the head, `parts` times the part, and the tail. `#` stands for the request's number, `%` for the
     * part's, and `@` for a number below `keys`. Single quotes become double ones. */
    const char *head, *part, *separator, *tail;
    uint32_t parts, keys;
    bool is_marked; /* it writes marked values, which nothing overwrites */
};

extern const struct request_form fill_keys, create_table, fill_table;
extern const struct request_form wide_mget, linearizable_mset, table_query, table_scan, table_batch;
extern const struct request_form write_pipeline, linearizable_pipeline, read_pipeline;

enum { QUIET_FORMS = 5 };
extern const struct request_form quiet_forms[QUIET_FORMS];

/* Appends the request, and returns how many replies it gets. */
uint32_t request_form_write(const struct request_form *form, uint32_t number, struct buffer *output);

#endif
