/* Applies compiled expressions to items. Results are in the arena, or borrow from the item and the expression. */
#ifndef GRAMME_ITEMS_EVALUATE_H
#define GRAMME_ITEMS_EVALUATE_H

#include "items/expression.h"

#define UPDATE_TOO_LARGE "Item size to update has exceeded the maximum allowed size"

struct attribute item_find(struct attribute item, struct path path);

/* The item may be missing. A NULL condition holds. */
bool condition_holds(const struct expression *condition, struct attribute item, struct arena *arena);

/* Keeps what the paths or the actions of a sorted series name. A NULL series keeps everything. */
struct attribute item_project(struct attribute item, const struct expression *series, struct arena *arena);

/* Applies a sorted series of actions, which all see the old item. Returns DynamoDB's message, or NULL. */
const char *item_update(struct attribute item, const struct expression *actions, struct arena *arena,
                        struct attribute *ret_item);

#endif
