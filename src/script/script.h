/* Scripts of clients, in Lua 5.1, run on data that somebody else has: a pure function of the text, the keys, the
 * arguments, a seed, and of what the commands answer that it calls. What it returns, and how it fails, is as in Redis
 * 7.0. Never run twice at once in one `struct scripts`; nothing of one run is there in the next, except the local
 * variables of a function library, which may be reset between any two runs.
 *
 * A script ends when it needs more memory than its run allows, or when the world says so; no pcall() of its own keeps
 * it alive. A world that runs the script on a fiber (base/fiber.h) may suspend it in `call` and in `poll`. */
#ifndef GRAMME_SCRIPT_SCRIPT_H
#define GRAMME_SCRIPT_SCRIPT_H

#include "script/function_table.h"

enum {
    SCRIPT_TEXT_BYTES_MOST = 1024 * 1024,
    /* Of one Lua string or table. Copying or hashing it cannot be suspended, and no command accepts more. */
    SCRIPT_BLOCK_BYTES_MAX = 64 * 1024 * 1024,
    SCRIPT_TEXTS_MOST = 1000, /* that stay compiled */
    SCRIPT_NAME_BYTES = 40,
};

enum script_permission { SCRIPT_MAY, SCRIPT_MAY_NOT, SCRIPT_UNKNOWN_COMMAND };

/* What a script can reach of the world. Only `call` must be there. */
struct script_world {
    void *self;
    /* Runs a command, and appends its reply: one whole reply in RESP of that protocol, 2 or 3, which the script has
     * chosen. Returns false to interrupt the script. The arguments are valid until this returns. */
    bool (*call)(void *self, const struct view *arguments, size_t count, int protocol, struct buffer *reply);
    /* Whether the last call has failed because of one of Gramme's own limits. */
    bool (*has_met_limit)(void *self);
    /* redis.log(); level as Redis counts them, 0 to 3. */
    void (*log)(void *self, int level, struct view text);
    /* redis.acl_check_cmd() */
    enum script_permission (*check)(void *self, const struct view *arguments, size_t count);
    /* Called after every few microseconds of work. Returns false to end the script: with the error that it has put
     * into `ret_error`, or else as interrupted. It is also called while a run's garbage is collected, and its result is
     * then ignored. */
    bool (*poll)(void *self, const char **ret_error);
    /* os.clock(), in nanoseconds from any origin. */
    uint64_t (*clock)(void *self);
};

struct script_run {
    struct view text;      /* that of a library is needed only until the world is first called */
    struct view function;  /* the name under which that library registers it; empty for a script */
    struct digest library; /* the digest of the text */
    const struct view *keys;
    size_t key_count;
    const struct view *arguments;
    size_t argument_count;
    int protocol;  /* of the client: 2 or 3 */
    uint64_t seed; /* of math.random() */
    size_t memory_bytes_max;
};

/* What a first line such as `#!lua flags=no-writes,allow-oom` says. */
struct script_flags {
    bool has_line; /* without one a script may do all that the flags speak of, as before there were any */
    uint8_t bits;
};

/* The values are stored (function_table.h). Only the first two have an effect. */
enum script_flag {
    SCRIPT_NO_WRITES = 1 << 0,
    SCRIPT_ALLOW_OOM = 1 << 1,
    SCRIPT_ALLOW_STALE = 1 << 2,
    SCRIPT_NO_CLUSTER = 1 << 3,
    SCRIPT_ALLOW_CROSS_SLOT_KEYS = 1 << 4,
};

enum { SCRIPT_FLAG_COUNT = 5 };
extern const char *const script_flag_names[SCRIPT_FLAG_COUNT]; /* by the number of the bit */

struct scripts; /* a state of Lua that is ready to run, and the texts that are compiled in it */

struct scripts *scripts_new(void);
void scripts_free(struct scripts *scripts);
/* What the state takes, with all that is yet to be collected. */
size_t scripts_bytes(const struct scripts *scripts);

enum script_outcome {
    SCRIPT_FINISHED,    /* it returned, or raised an error of its own; the client's reply was appended */
    SCRIPT_ABORTED,     /* it ran into a limit; the error was appended, and the caller must discard its writes */
    SCRIPT_INTERRUPTED, /* the world ended it without an error; nothing was appended */
};

enum script_outcome script_run(struct scripts *scripts, const struct script_run *run, const struct script_world *world,
                               struct buffer *reply);
/* False: the text has an error, and the client's reply, which tells it, was appended. */
bool script_compile(struct scripts *scripts, struct view text, struct buffer *reply);
/* The same for its first line alone. */
bool script_read_flags(struct view text, struct script_flags *ret, struct buffer *reply);
/* Reads the first line of a library, `#!lua name=NAME`. Returns false after appending an error. */
bool script_read_library_name(struct view code, struct view *ret_name, struct buffer *reply);
/* Runs a library's top level, and appends the library with its functions to a function table. Returns false after
 * appending an error to the reply. The world needs no `call`, and must not suspend the run. */
bool script_register_library(struct scripts *scripts, struct view code, const struct script_world *world,
                             struct buffer *table, struct buffer *reply);
/* The SHA1 of a text, in small hexadecimal digits: its name for EVALSHA. */
void script_name(struct view text, char ret_name[SCRIPT_NAME_BYTES]);

#endif
