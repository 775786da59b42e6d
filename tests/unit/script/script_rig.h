/* Scripts, and a world that knows a few commands: GET, SET, DEL and INCRBY on a handful of keys, ECHO, and ANSWER,
 * which answers with the bytes of its argument. Each reply is shown on one line: ends of lines are blanks, zeros are
 * "\0", and the script's SHA1 is "SHA". */
#ifndef GRAMME_SCRIPT_RIG_H
#define GRAMME_SCRIPT_RIG_H

#include "script/script.h"

enum { RIG_KEYS_MOST = 8, RIG_TEXT_BYTES = 128, RIG_POLLS_MAX = 20000, RIG_MEMORY_BYTES_MAX = 64 * 1024 * 1024 };

struct script_rig {
    struct scripts *scripts;
    struct script_world world;
    int protocol;
    uint64_t seed;
    int calls;
    int calls_left; /* then a call ends the script; negative: never */
    int polls;      /* of the latest run */
    int polls_max;  /* then the script ends with `poll_error` */
    const char *poll_error;
    struct fiber *fiber; /* on which the script runs, and is suspended at each poll; or NULL */
    struct {
        char key[RIG_TEXT_BYTES];
        char value[RIG_TEXT_BYTES];
    } slots[RIG_KEYS_MOST];
    char log[RIG_TEXT_BYTES];
    char shown[64 * 1024];
};

/* Setup and teardown of a cmocka test, whose state is a rig. */
int rig_begin(void **state);
int rig_end(void **state);

/* With KEYS {"k1", "k2"} and ARGV {"a1", "a2"}. NULL: the world has ended it. Valid until the next. */
const char *rig_run(struct script_rig *rig, const char *text);
const char *rig_run_bytes(struct script_rig *rig, struct view text);

struct script_case {
    const char *text;
    const char *reply;
    const char *reply3; /* in RESP3, if it differs */
};
/* Runs them all, for clients of both protocols. */
void rig_expect(struct script_rig *rig, const struct script_case *cases, size_t count);
#define RIG_EXPECT_ALL(rig, cases) rig_expect((rig), (cases), sizeof(cases) / sizeof((cases)[0]))

#endif
