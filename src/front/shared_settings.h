/* Settings that CONFIG SET changes for the whole cluster. They form a cluster table (members/tables/cluster_table.h): a
 * sized name and a sized value for each setting that has ever been set. A change is one such pair. */
#ifndef GRAMME_FRONT_SHARED_SETTINGS_H
#define GRAMME_FRONT_SHARED_SETTINGS_H

#include "base/codec.h"

struct call;
struct front;

/* Replies OK once every reachable node uses the value. */
void shared_setting_submit(struct call *call, struct view name, struct view value);
/* The same for an entry that is not a setting, and so is not for the audit trail. */
void shared_record_submit(struct call *call, struct view name, struct view value);
/* Returns false if no command has set it. */
bool shared_setting_find(const struct front *front, struct view name, struct view *ret_value);

#define TABLE_LIMITS_SETTING "dynamodb-enforce-limits"

bool front_enforces_table_limits(const struct front *front);

/* The front borrows the table until the next call. */
void front_take_settings(struct front *front, struct view table);
/* Returns false after the last setting. */
bool shared_settings_next(struct reader *table, struct view *ret_name, struct view *ret_value);
bool shared_settings_find(struct view table, struct view name, struct view *ret_value);
bool shared_settings_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem);

#endif
