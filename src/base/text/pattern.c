#include "base/text/pattern.h"

#include "base/ensure.h"

#include <stdlib.h>

enum { WORD_BITS = 64, BYTE_VALUES = 256, SET_WORDS = BYTE_VALUES / WORD_BITS };

#define NOT_FOUND SIZE_MAX

static uint8_t folded(uint8_t byte, enum letter_case letters) {
    return letters == CASE_ASIDE && byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte | 0x20) : byte;
}

/* ---- elements ---- */

struct byte_set {
    uint64_t words[SET_WORDS];
};

static bool has_bit(const uint64_t *words, size_t bit) {
    return (words[bit / WORD_BITS] >> (bit % WORD_BITS) & 1) != 0;
}

static void set_bit(uint64_t *words, size_t bit) {
    words[bit / WORD_BITS] |= UINT64_C(1) << (bit % WORD_BITS);
}

/* The ends of the range may come in either order. */
static void add_range(struct byte_set *set, uint8_t one_end, uint8_t other_end) {
    unsigned low = one_end < other_end ? one_end : other_end;
    unsigned high = one_end < other_end ? other_end : one_end;
    for (unsigned word = low / WORD_BITS; word <= high / WORD_BITS; word++) {
        uint64_t from_low = word == low / WORD_BITS ? UINT64_MAX << (low % WORD_BITS) : UINT64_MAX;
        uint64_t to_high = word == high / WORD_BITS ? UINT64_MAX >> (WORD_BITS - 1 - high % WORD_BITS) : UINT64_MAX;
        set->words[word] |= from_low & to_high;
    }
}

/* Reads a class from just after its '['. Returns the offset after its ']', or the pattern's end if it has none. */
static size_t read_class(struct view pattern, size_t at, enum letter_case letters, struct byte_set *set) {
    bool is_negated = at < pattern.size && pattern.data[at] == '^';
    at += is_negated ? 1 : 0;
    while (at < pattern.size && pattern.data[at] != ']') {
        if (pattern.data[at] == '\\' && at + 1 < pattern.size) {
            at++;
        }
        size_t last = at + 2 < pattern.size && pattern.data[at + 1] == '-' ? at + 2 : at;
        add_range(set, folded(pattern.data[at], letters), folded(pattern.data[last], letters));
        at = last + 1;
    }
    for (size_t i = 0; is_negated && i < SET_WORDS; i++) {
        set->words[i] = ~set->words[i];
    }
    return at < pattern.size ? at + 1 : at;
}

/* Reads the element at `at` as the set of case-folded bytes that it matches. Returns the offset after it. */
static size_t read_element(struct view pattern, size_t at, enum letter_case letters, struct byte_set *ret_set) {
    uint8_t first = pattern.data[at];
    *ret_set = (struct byte_set){{0}};
    if (first == '[') {
        return read_class(pattern, at + 1, letters, ret_set);
    }
    if (first == '?') {
        add_range(ret_set, 0, UINT8_MAX);
        return at + 1;
    }
    at += first == '\\' && at + 1 < pattern.size ? 1 : 0;
    set_bit(ret_set->words, folded(pattern.data[at], letters));
    return at + 1;
}

/* ---- segments ---- */

struct segment {
    struct view text;
    size_t length;      /* in elements, which is the number of bytes that it matches */
    size_t class_bytes; /* of the text */
    bool is_plain;      /* the text has no ?, [ or backslash */
};

/* Reads up to the next star. Stops after `length_max` + 1 elements, so that a long pattern costs a short name little.
 */
static struct segment read_segment(struct view pattern, size_t from, size_t length_max) {
    struct segment segment = {.is_plain = true};
    size_t at = from;
    for (; at < pattern.size && pattern.data[at] != '*' && segment.length <= length_max; segment.length++) {
        struct byte_set unused;
        uint8_t first = pattern.data[at];
        bool is_plain = first != '?' && first != '[' && first != '\\';
        size_t next = is_plain ? at + 1 : read_element(pattern, at, CASE_COUNTS, &unused);
        segment.is_plain = segment.is_plain && is_plain;
        segment.class_bytes += first == '[' ? next - at : 0;
        at = next;
    }
    segment.text = view_slice(pattern, from, at - from);
    return segment;
}

static bool is_literal(const struct segment *segment, enum letter_case letters) {
    return segment->is_plain && letters == CASE_COUNTS;
}

/* The segment must fit into the name at that offset. */
static bool matches_at(const struct segment *segment, struct view name, size_t offset, enum letter_case letters) {
    if (is_literal(segment, letters)) {
        return view_equal(segment->text, view_slice(name, offset, segment->length));
    }
    for (size_t at = 0; at < segment->text.size; offset++) {
        struct byte_set set;
        at = read_element(segment->text, at, letters, &set);
        if (!has_bit(set.words, folded(name.data[offset], letters))) {
            return false;
        }
    }
    return true;
}

/* ---- searching for a segment that is not literal ---- */

/* The Shift-And algorithm. Bit i of `state` says that the first i + 1 elements match the bytes read last. Bit i of a
 * byte's mask says that element i matches that byte. A mask is computed when its byte first occurs, since most names
 * use few of the 256. */
struct search {
    size_t length;
    size_t words; /* of the state and of each mask */
    struct byte_set *elements;
    uint64_t *state;
    uint64_t *masks;
    struct byte_set has_mask;
};

static void search_init(struct search *search, const struct segment *segment, enum letter_case letters) {
    size_t words = (segment->length + WORD_BITS - 1) / WORD_BITS;
    *search = (struct search){.length = segment->length, .words = words};
    search->elements = malloc(segment->length * sizeof(struct byte_set) + (1 + BYTE_VALUES) * words * sizeof(uint64_t));
    ENSURE(search->elements != NULL);
    search->state = (uint64_t *)(search->elements + segment->length);
    search->masks = search->state + words;
    memset(search->state, 0, words * sizeof(uint64_t));
    for (size_t i = 0, at = 0; i < segment->length; i++) {
        at = read_element(segment->text, at, letters, &search->elements[i]);
    }
}

static const uint64_t *search_mask(struct search *search, uint8_t byte) {
    uint64_t *mask = search->masks + byte * search->words;
    if (!has_bit(search->has_mask.words, byte)) {
        set_bit(search->has_mask.words, byte);
        memset(mask, 0, search->words * sizeof(*mask));
        for (size_t i = 0; i < search->length; i++) {
            if (has_bit(search->elements[i].words, byte)) {
                set_bit(mask, i);
            }
        }
    }
    return mask;
}

/* True when a match ends with this byte. */
static bool search_step(struct search *search, uint8_t byte) {
    const uint64_t *mask = search_mask(search, byte);
    uint64_t *state = search->state;
    uint64_t carry = 1;
    for (size_t i = 0, words = search->words; i < words; i++) {
        uint64_t before = state[i];
        state[i] = (before << 1 | carry) & mask[i];
        carry = before >> (WORD_BITS - 1);
    }
    return has_bit(state, search->length - 1);
}

/* The offset at which the leftmost match of a non-empty segment ends, or NOT_FOUND. */
static size_t find_end(const struct segment *segment, struct view name, enum letter_case letters) {
    if (is_literal(segment, letters)) {
        const uint8_t *found = memmem(name.data, name.size, segment->text.data, segment->length);
        return found == NULL ? NOT_FOUND : (size_t)(found - name.data) + segment->length;
    }
    struct search search;
    size_t at = 0;
    search_init(&search, segment, letters);
    while (at < name.size && !search_step(&search, folded(name.data[at], letters))) {
        at++;
    }
    free(search.elements);
    return at < name.size ? at + 1 : NOT_FOUND;
}

/* ---- patterns ---- */

bool pattern_matches(struct view pattern, struct view name, enum letter_case letters) {
    struct segment segment = read_segment(pattern, 0, name.size);
    if (segment.length > name.size || !matches_at(&segment, name, 0, letters)) {
        return false;
    }
    size_t matched = segment.length;
    for (size_t star = segment.text.size; star < pattern.size; star += 1 + segment.text.size) {
        name = view_slice(name, matched, name.size - matched);
        segment = read_segment(pattern, star + 1, name.size);
        if (segment.length > name.size) {
            return false;
        }
        if (star + 1 + segment.text.size == pattern.size) {
            return matches_at(&segment, name, name.size - segment.length, letters);
        }
        matched = segment.length == 0 ? 0 : find_end(&segment, name, letters);
        if (matched == NOT_FOUND) {
            return false;
        }
    }
    return matched == name.size;
}

/* ---- budgets ---- */

bool pattern_is_complex(struct view pattern) {
    size_t complexity = 0;
    for (size_t at = 0; at < pattern.size && complexity <= PATTERN_COMPLEXITY_MAX;) {
        struct segment segment = read_segment(pattern, at, SIZE_MAX);
        bool is_inner = at > 0 && at + segment.text.size < pattern.size;
        complexity += is_inner && !segment.is_plain ? segment.text.size : segment.class_bytes;
        complexity += is_inner && segment.length == 0 ? 1 : 0;
        at += segment.text.size + 1;
    }
    return complexity > PATTERN_COMPLEXITY_MAX;
}

struct pattern_budget pattern_budget_for(struct view pattern) {
    return (struct pattern_budget){.backtracks = pattern_is_complex(pattern), .steps_left = PATTERN_STEPS_MAX};
}

struct pattern_budget pattern_budget_for_short_names(void) {
    return (struct pattern_budget){.backtracks = true, .steps_left = PATTERN_STEPS_MAX};
}

void pattern_budget_extend(struct pattern_budget *budget, uint32_t names) {
    enum { STEPS_PER_NAME = 4 * PATTERN_COMPLEXITY_MAX };
    uint64_t steps = budget->steps_left + (uint64_t)names * STEPS_PER_NAME;
    if (!pattern_budget_is_spent(budget)) {
        budget->steps_left = steps < PATTERN_STEPS_MAX ? steps : PATTERN_STEPS_MAX;
    }
}

/* Whether the element at `*at` matches the byte. Moves `*at` past the element. */
static bool element_matches(struct view pattern, size_t *at, uint8_t byte, enum letter_case letters) {
    uint8_t first = pattern.data[*at];
    if (first != '[' && first != '\\') {
        (*at)++;
        return first == '?' || folded(first, letters) == folded(byte, letters);
    }
    struct byte_set set;
    *at = read_element(pattern, *at, letters, &set);
    return has_bit(set.words, folded(byte, letters));
}

/* After a mismatch only the last star takes one more byte: it can take whatever an earlier star could. One step is one
 * byte of the pattern that is read. */
static bool backtrack(struct view pattern, struct view name, enum letter_case letters, uint64_t *steps_left) {
    size_t at = 0;
    size_t matched = 0;
    size_t after_star = NOT_FOUND;
    size_t star_end = 0; /* in the name */
    while (*steps_left > 0 && (at < pattern.size || matched < name.size)) {
        size_t from = at;
        bool is_star = at < pattern.size && pattern.data[at] == '*';
        bool matches = !is_star && at < pattern.size && matched < name.size &&
                       element_matches(pattern, &at, name.data[matched], letters);
        size_t steps = at > from ? at - from : 1;
        *steps_left -= steps < *steps_left ? steps : *steps_left;
        if (is_star) {
            after_star = ++at;
            star_end = matched;
        } else if (matches) {
            matched++;
        } else if (after_star != NOT_FOUND && star_end < name.size) {
            at = after_star;
            matched = ++star_end;
        } else {
            return false;
        }
    }
    return *steps_left > 0;
}

bool pattern_matches_within(struct view pattern, struct view name, enum letter_case letters,
                            struct pattern_budget *budget) {
    return budget->backtracks ? backtrack(pattern, name, letters, &budget->steps_left)
                              : pattern_matches(pattern, name, letters);
}
