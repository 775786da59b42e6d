/* Follows a recipe (types/recipe.h) in one step, on a transaction's copies of the sources. It reads only the tree nodes
 * that the command needs, and gives up as soon as it exceeds a budget. */
#ifndef GRAMME_CORE_TRANSACTIONS_RECIPES_H
#define GRAMME_CORE_TRANSACTIONS_RECIPES_H

#include "coordinator/apply.h"
#include "types/recipe.h"

struct recipe_budget {
    size_t cost_max; /* of listed_element_cost(), for the elements that it reads, and again for those that it writes */
    size_t written_max; /* elements */
};

enum recipe_end {
    RECIPE_REPLIES, /* it has nothing to store: the command only reads, or has failed */
    RECIPE_WRITES,
    RECIPE_TOO_LARGE,
    RECIPE_MISSES_NODES, /* `failed` is set in the trees of some sources */
};

/* Both live in the environment's arena. */
struct recipe_result {
    struct view reply;
    enum reason reason;     /* if the reply is an error */
    struct operation write; /* WRITES: replaces the operation's key */
};

/* `sources` has one copy for each source of the recipe. The environment's own trees are not used. */
enum recipe_end recipes_follow(const struct operation *operation, const struct recipe *recipe,
                               const struct draft *const *sources, const struct apply_env *env,
                               struct recipe_budget budget, struct recipe_result *ret_result);

#endif
