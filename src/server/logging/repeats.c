#include "server/logging/repeats.h"

#include <stdio.h>

/* Of no event of it the minute is still running, and nothing is kept. */
static bool is_over(const struct repeats_subject *subject, int64_t now_ms) {
    bool is = subject->kept.event == NULL;
    for (size_t i = 0; i < REPEATS_EVENTS; i++) {
        is = is && (subject->events[i].logged_ms == 0 || now_ms - subject->events[i].logged_ms >= REPEATS_PAUSE_MS);
    }
    return is;
}

/* Its place, or a free one, or the last, which those share that find none. */
static struct repeats_subject *find(struct repeats *repeats, uint64_t hash, int64_t now_ms) {
    struct repeats_subject *free_one = NULL;
    for (size_t i = 0; i + 1 < REPEATS_SUBJECTS; i++) {
        struct repeats_subject *subject = &repeats->subjects[i];
        if (subject->hash == hash) {
            return subject;
        }
        if (free_one == NULL && is_over(subject, now_ms)) {
            free_one = subject;
        }
    }
    if (free_one == NULL) {
        return &repeats->subjects[REPEATS_SUBJECTS - 1];
    }
    *free_one = (struct repeats_subject){.hash = hash};
    return free_one;
}

static bool is_event(const struct repeats_subject *subject, size_t place, uint64_t kind) {
    return subject->events[place].logged_ms != 0 && subject->events[place].kind == kind;
}

/* Where that event of the subject is, or the oldest one, which gives way. */
static size_t place_of(const struct repeats_subject *subject, uint64_t kind) {
    size_t place = 0;
    for (size_t i = 0; i < REPEATS_EVENTS && !is_event(subject, place, kind); i++) {
        bool is_better = is_event(subject, i, kind) || subject->events[i].logged_ms < subject->events[place].logged_ms;
        place = is_better ? i : place;
    }
    return place;
}

static void set_kept(struct repeats *repeats, struct repeats_subject *subject, struct repeats_line line) {
    repeats->kept += (line.event != NULL ? 1U : 0U) - (subject->kept.event != NULL ? 1U : 0U);
    subject->kept = line;
}

static void note_logged(struct repeats_subject *subject, uint64_t kind, int64_t now_ms) {
    size_t place = place_of(subject, kind);
    subject->events[place].kind = kind;
    subject->events[place].logged_ms = now_ms;
    subject->left_out = 0;
}

bool repeats_pass(struct repeats *repeats, uint64_t hash, struct repeats_line line, int64_t now_ms,
                  uint32_t *ret_left_out) {
    struct repeats_subject *subject = find(repeats, hash, now_ms);
    size_t place = place_of(subject, line.kind);
    int64_t until_ms = subject->events[place].logged_ms + REPEATS_PAUSE_MS;
    if (is_event(subject, place, line.kind) && now_ms < until_ms) {
        (void)snprintf(subject->text, sizeof(subject->text), "%s", line.text);
        line.text = subject->text;
        set_kept(repeats, subject, line);
        subject->kept_until_ms = until_ms;
        subject->left_out++;
        return false;
    }
    *ret_left_out = subject->left_out;
    set_kept(repeats, subject, (struct repeats_line){0}); /* this one is later */
    note_logged(subject, line.kind, now_ms);
    return true;
}

bool repeats_next(struct repeats *repeats, int64_t now_ms, struct repeats_line *ret_line, uint32_t *ret_left_out) {
    for (size_t i = 0; repeats->kept > 0 && i < REPEATS_SUBJECTS; i++) {
        struct repeats_subject *subject = &repeats->subjects[i];
        if (subject->kept.event != NULL && now_ms >= subject->kept_until_ms) {
            *ret_line = subject->kept;
            *ret_left_out = subject->left_out - 1; /* it is logged after all */
            set_kept(repeats, subject, (struct repeats_line){0});
            note_logged(subject, ret_line->kind, now_ms);
            return true;
        }
    }
    return false;
}
