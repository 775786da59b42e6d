/* What the table of --dynamodb must contain: the result of replaying its stream, checked against what the clients were
 * told. Every write stores its own number in the attribute `w`, so each image in the stream names the write behind it.
 *
 * The sort key `sk` of an item is its number. Accounts come first, then counters, notes, and items that never change.
 */
#ifndef GRAMME_SIM_FEATURES_TABLE_MODEL_H
#define GRAMME_SIM_FEATURES_TABLE_MODEL_H

#include "sim/features/api_client.h"

enum { TABLE_ACCOUNTS = 5, TABLE_COUNTERS = 3, TABLE_FIRST_NOTE = TABLE_ACCOUNTS + TABLE_COUNTERS };
enum { TABLE_FIRST_CONSTANT = 40, TABLE_ITEMS = 51 };

/* Notes with this time in `expires` must stay. All other times come during the run. */
#define DISTANT_EXPIRY_S INT64_C(4000000000)

struct table_write {
    enum api_outcome outcome; /* of a repeated call: success if any attempt has succeeded */
    uint8_t items;            /* that it changes */
    uint8_t records;          /* that the stream has shown */
    bool may_outlive_token;   /* a majority of clocks can have jumped past the token's life while it was repeated */
    bool was_deleted;         /* a successful DeleteItem has returned its image */
    bool has_removal_record;
};

/* It starts zeroed. The functions that return a text return a violation, or NULL. */
struct table_model {
    struct arena arena;
    struct attribute items[TABLE_ITEMS];
    struct table_write *writes;
    size_t write_count;
};

void table_model_release(struct table_model *model);
/* Returns the number of a new write, which is in doubt. */
uint32_t table_model_add_write(struct table_model *model, uint8_t items);
/* The write whose number an image has, or NULL. */
struct table_write *table_model_write_of(struct table_model *model, const struct json_value *image);

/* Takes the `Records` of GetRecords. */
const char *table_model_replay(struct table_model *model, const struct json_value *records);
/* Once the whole stream is replayed. */
const char *table_model_check_writes(const struct table_model *model);
bool table_model_has_expired_items(const struct table_model *model);
/* Takes the `Items` of a whole Scan of the table or index whose own key is the attribute `key`. */
bool table_model_matches(const struct table_model *model, const struct json_value *items, struct view key,
                         bool has_only_keys, struct arena *scratch);

#endif
