/* Glob patterns as in Redis: `*`, `?`, `[a-z]`, `[^a-z]` and `\`.
 *
 * Stars divide a pattern into segments, and each element of a segment matches exactly one byte. The first segment must
 * match at the start of the name and the last at its end. Each inner segment is searched for once, from where the one
 * before it ended: the leftmost match leaves the most room for the rest, so the matcher never backtracks. */
#ifndef GRAMME_BASE_PATTERN_H
#define GRAMME_BASE_PATTERN_H

#include "base/view.h"

enum letter_case { CASE_COUNTS, CASE_ASIDE };

/* Takes time linear in the sizes of the pattern and the name. The exception is an inner segment that is not plain text:
 * searching for it costs one step per byte of the name for every 64 of its elements. */
bool pattern_matches(struct view pattern, struct view name, enum letter_case letters);

enum { PATTERN_COMPLEXITY_MAX = 2048 };
#define PATTERN_TOO_COMPLEX                                                                                            \
    "ERR pattern is too complex: its character classes, repeated stars, and parts between two stars that contain ?, "  \
    "[ or \\ may total 2048 bytes at most; use a simpler pattern"

/* Whether the parts that PATTERN_TOO_COMPLEX names exceed the limit. A command refuses such a pattern. Matching any
 * other pattern takes time linear in the size of the name, however long the pattern is. */
bool pattern_is_too_complex(struct view pattern);

#endif
