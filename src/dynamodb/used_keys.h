/* The items and partition keys that a request has named, for the detection of hot keys. */
#ifndef GRAMME_DYNAMODB_USED_KEYS_H
#define GRAMME_DYNAMODB_USED_KEYS_H

#include "base/buffer.h"
#include "items/attribute.h"

struct api_call;
struct table;
struct table_index;

/* All that it borrows must last as long as the call. */
struct used_key {
    const struct table *table;
    const struct table_index *index;
    struct attribute item;                 /* a whole item or its key; */
    const struct attribute *partition_key; /* or, for a query, the values of the index's partition key */
};

void call_use_key(struct api_call *call, struct used_key key);
/* Appends `dynamodb:TABLE` or `dynamodb:TABLE/INDEX`, a space, and the key in DynamoDB's JSON. */
void used_key_write_name(const struct used_key *key, struct buffer *name);

#endif
