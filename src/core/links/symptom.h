/* Separates a lasting symptom from a hiccup. A symptom is raised when four fifths of the observations in a window were
 * bad, and cleared by three good ones in a row. Observations are about a second apart. */
#ifndef GRAMME_CORE_LINKS_SYMPTOM_H
#define GRAMME_CORE_LINKS_SYMPTOM_H

#include <stdint.h>

enum symptom_window { SYMPTOM_SHORT = 10, SYMPTOM_LONG = 30 };

struct symptom {
    uint32_t history; /* one bit for each observation, the latest lowest; 1 is bad */
    bool is_raised;
};

/* Returns whether the symptom is raised. */
static inline bool symptom_observe(struct symptom *symptom, enum symptom_window window, bool is_bad) {
    const uint32_t last_three = 7;
    symptom->history = (symptom->history << 1 | (is_bad ? 1 : 0)) & ((UINT32_C(1) << window) - 1);
    if ((symptom->history & last_three) == 0) {
        symptom->is_raised = false;
    } else if (__builtin_popcount(symptom->history) * 5 >= (int)window * 4) {
        symptom->is_raised = true;
    }
    return symptom->is_raised;
}

#endif
