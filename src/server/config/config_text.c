#include "server/config/config_text.h"

enum { SUGGEST_SIZE = 40 };

static size_t least_of(size_t a, size_t b, size_t c) {
    size_t least = a < b ? a : b;
    return least < c ? least : c;
}

/* Insertions, deletions and replacements that turn one into the other (Levenshtein, 1965). */
static size_t edit_distance(struct view a, struct view b) {
    size_t row[SUGGEST_SIZE + 1];
    for (size_t j = 0; j <= b.size; j++) {
        row[j] = j;
    }
    for (size_t i = 1; i <= a.size; i++) {
        size_t diagonal = row[0];
        row[0] = i;
        for (size_t j = 1; j <= b.size; j++) {
            size_t above = row[j];
            size_t replaced = diagonal + (a.data[i - 1] != b.data[j - 1]);
            row[j] = least_of(row[j - 1] + 1, above + 1, replaced);
            diagonal = above;
        }
    }
    return row[b.size];
}

const char *suggest(struct view word, const char *const *candidates) {
    const char *best = NULL;
    size_t best_distance = word.size < 6 ? 2 : 3;
    if (word.size == 0 || word.size > SUGGEST_SIZE) {
        return NULL;
    }
    for (size_t i = 0; candidates[i] != NULL; i++) {
        struct view candidate = view_of_string(candidates[i]);
        if (candidate.size > SUGGEST_SIZE) {
            continue;
        }
        size_t distance = edit_distance(word, candidate);
        if (distance >= word.size && distance >= candidate.size) {
            continue; /* the two have nothing in common */
        }
        bool halves = word.size >= 4 && view_starts_with(candidate, word);
        if (distance < best_distance || (distance == best_distance && best == NULL) || (halves && best == NULL)) {
            best = candidates[i];
            best_distance = distance < best_distance ? distance : best_distance;
        }
    }
    return best;
}
