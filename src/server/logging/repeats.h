/* What repeats itself in the log: of one cause a line a minute, so that a log stays readable, and a disk free, while
 * something goes wrong ten times a second.
 *
 * A cause is a *subject* (a peer, a disk, a reason to refuse) and an *event* that befalls it. The first line of a cause
 * is logged at once, and so is what undoes it: a link may go down, up, and no more, within one minute. What was left
 * out last of a subject is kept, and logged when its minute is over: the log's last word on a subject is always true.
 *
 *      down  up  down  up  down                                              down, left out 2
 *      ====  ==  ----  --  ----  ...........................................  ====
 *
 * Pure: it is told the time. Subjects beyond REPEATS_SUBJECTS within a minute count as one. */
#ifndef GRAMME_SERVER_LOGGING_REPEATS_H
#define GRAMME_SERVER_LOGGING_REPEATS_H

#include <stddef.h>
#include <stdint.h>

enum { REPEATS_SUBJECTS = 256, REPEATS_EVENTS = 4, REPEATS_PAUSE_MS = 60000, REPEATS_TEXT_SIZE = 1024 };

struct repeats_line {
    int level;
    const char *event; /* a literal; NULL: there is no line */
    const char *text;
    uint64_t kind; /* lines of one kind count as the same event of a subject */
};

struct repeats_subject {
    uint64_t hash;
    struct {
        uint64_t kind;
        int64_t logged_ms;    /* 0: never */
    } events[REPEATS_EVENTS]; /* the oldest gives way */
    uint32_t left_out;        /* since the last line that was logged, the kept one among them */
    struct repeats_line kept;
    int64_t kept_until_ms;
    char text[REPEATS_TEXT_SIZE]; /* of the kept one */
};

struct repeats {
    struct repeats_subject subjects[REPEATS_SUBJECTS]; /* zeros to begin with */
    size_t kept;                                       /* of how many a line is */
};

/* True: the line is to be logged now, *ret_left_out being those of the subject that were not. False: it was copied, and
 * replaces the one that was kept. */
bool repeats_pass(struct repeats *repeats, uint64_t subject, struct repeats_line line, int64_t now_ms,
                  uint32_t *ret_left_out);

/* A kept line whose minute is over, valid until the next call; false when there is none. */
bool repeats_next(struct repeats *repeats, int64_t now_ms, struct repeats_line *ret_line, uint32_t *ret_left_out);

#endif
