/* Both matchers of glob patterns must agree. The input is the pattern's size in one byte, the pattern, and a name. */
#include "base/ensure.h"
#include "base/text/pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0 || data[0] >= size) {
        return 0;
    }
    struct view pattern = view_of(data + 1, data[0]);
    struct view name = view_of(data + 1 + pattern.size, size - 1 - pattern.size);
    const enum letter_case modes[] = {CASE_COUNTS, CASE_ASIDE};
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        struct pattern_budget budget = pattern_budget_for_short_names();
        bool matches = pattern_matches_within(pattern, name, modes[i], &budget);
        ENSURE(pattern_budget_is_spent(&budget) || matches == pattern_matches(pattern, name, modes[i]));
    }
    return 0;
}
