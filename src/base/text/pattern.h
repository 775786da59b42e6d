/* Glob patterns as in Redis: `*`, `?`, `[a-z]`, `[^a-z]` and `\`.
 *
 * Stars divide a pattern into segments, and each element of a segment matches exactly one byte. The first segment must
 * match at the start of the name and the last at its end. Each inner segment is searched for once, from where the one
 * before it ended: the leftmost match leaves the most room for the rest, so the matcher never backtracks. */
#ifndef GRAMME_BASE_TEXT_PATTERN_H
#define GRAMME_BASE_TEXT_PATTERN_H

#include "base/view.h"

enum letter_case { CASE_COUNTS, CASE_ASIDE };

/* Takes time linear in the sizes of the pattern and the name. The exception is an inner segment that is not plain text:
 * searching for it costs one step per byte of the name for every 64 of its elements. */
bool pattern_matches(struct view pattern, struct view name, enum letter_case letters);

/* ---- patterns of any size, from clients ----
 *
 * Some patterns cost pattern_matches() much more than the size of a name: those whose classes, repeated stars and inner
 * segments with ?, [ or \ exceed PATTERN_COMPLEXITY_MAX bytes. Most names fail such a pattern within a few bytes, so it
 * is matched by backtracking, and the steps are counted. A command gives up once it has spent its budget of steps. */
enum { PATTERN_COMPLEXITY_MAX = 2048, PATTERN_STEPS_MAX = 1 << 28 };

#define PATTERN_TOO_COMPLEX "ERR pattern is too complex: matching takes too long; use fewer or simpler patterns"

struct pattern_budget {
    bool backtracks;
    uint64_t steps_left;
};

bool pattern_is_complex(struct view pattern);
struct pattern_budget pattern_budget_for(struct view pattern);
/* For any number of patterns. With names of a few dozen bytes, backtracking is the faster way for all of them. */
struct pattern_budget pattern_budget_for_short_names(void);
/* Adds an allowance for `names` more names, for a command that lets other clients in between its batches of names. */
void pattern_budget_extend(struct pattern_budget *budget, uint32_t names);

/* Once the budget is spent, nothing matches. */
bool pattern_matches_within(struct view pattern, struct view name, enum letter_case letters,
                            struct pattern_budget *budget);

static inline bool pattern_budget_is_spent(const struct pattern_budget *budget) {
    return budget->steps_left == 0;
}

#endif
