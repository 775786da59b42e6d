/* Commands on collections, as the coordinator of their key runs them: a function of what the key holds and of the
 * arguments, which writes the client's reply and changes a collection. So none needs a message or a state of its own.
 *
 *     static void run_hlen(struct type_call *call) {
 *         const struct collection *hash = type_open(call, VALUE_FIELD);
 *         if (hash != NULL) {
 *             resp_write_integer(call->reply, hash->count);
 *         }
 *     }
 *
 * A command looks at its arguments before it opens the key or after, as Redis does: so errors come in its order. Of a
 * command that ends in an error nothing is written. It may be run twice, if its first run could not be written yet.
 *
 * Commands on several keys are run by the client's own node, with what each key held (`sources`). */
#ifndef GRAMME_TYPES_TYPE_CALL_H
#define GRAMME_TYPES_TYPE_CALL_H

#include "base/float_text.h"
#include "base/rng.h"
#include "types/collection.h"
#include "wire/resp_writer.h"

#define TYPE_WRONG "WRONGTYPE Operation against a key holding the wrong kind of value"

struct type_call {
    const struct view *arguments; /* the command's name first, then, of a command on one key, the key */
    size_t count;
    const struct object *object;  /* what the key holds */
    const struct object *sources; /* of a command on several keys, what each holds, in their order; NULL: nothing */
    size_t source_count;
    const struct context *follows; /* of a write with a context, which names what it replaces */
    bool is_window;     /* `object` has the elements that the arguments mean, and no others (types/large.h) */
    uint64_t elsewhere; /* so many more elements */
    uint64_t cursor;    /* of a scan that tells these: where it goes on */
    struct wall_time now;
    struct rng *rng;
    struct arena *arena;
    struct buffer *reply;   /* the client's, RESP */
    size_t reply_bytes_max; /* a command with a longer reply fails; 0: LIMIT_OUTPUT_BYTES */
    int protocol;
    /* Names of items that are being moved to another list: nobody else is given them (requests/reservations.h). */
    const struct view *reserved;
    size_t reserved_count;
    struct view reserves;          /* the command's: one more of them, ... */
    struct view releases;          /* ... or one no more */
    struct collection *collection; /* once it is open */
    bool has_failed;               /* the reply is an error */
    bool is_conditional;           /* of a command that SETS otherwise: this time it depends on what there is */
};

/* ADDS: it writes, and is right also where too few owners can be read. What removes is not: it would tell that there
 * was nothing. SETS: the same, and what it writes is the same whatever there is; only its reply is not. */
enum type_use { TYPE_READS, TYPE_WRITES, TYPE_ADDS, TYPE_SETS };

struct type_command {
    const char *name; /* in small letters */
    void (*run)(struct type_call *call);
    enum type_use use;
};

/* NULL: there is none. */
const struct type_command *type_command_find(struct view name);
/* The same of any rows that begin with a name in small letters, and are sorted by it. */
const void *type_row_find(const void *rows, size_t count, size_t row_bytes, struct view name);

/* ---- for the commands ---- */

/* The key's elements, none where it is absent. NULL, with the error written, where it holds another type. */
struct collection *type_open(struct type_call *call, enum value_type kind);
/* The same of a source. */
struct collection *type_open_source(struct type_call *call, size_t source, enum value_type kind);
/* Nothing, which replaces whatever the key holds when the command is over (SUNIONSTORE, and its like). */
struct collection *type_replace(struct type_call *call, enum value_type kind);

/* `text` begins with its code: "ERR syntax error". */
void type_error(struct type_call *call, struct view text);
/* Of pieces, one behind the other. */
void type_error_of(struct type_call *call, const struct view *pieces, size_t count);
void type_syntax_error(struct type_call *call);
void type_arity_error(struct type_call *call); /* "ERR wrong number of arguments for 'hset' command" */

static inline bool type_is(const struct type_call *call, size_t argument, struct view word) {
    return view_equal_ignoring_case(call->arguments[argument], word);
}
/* False, with the error written, when it is no integer. */
bool type_integer(struct type_call *call, size_t argument, int64_t *ret);

/* A score as Redis writes it. `to` has room for
 * SCORE_TEXT_BYTES_MOST. */
enum { SCORE_TEXT_BYTES_MOST = DOUBLE_TEXT_BYTES_MOST };
struct view score_text(double score, uint8_t *to);
/* As Redis reads them: also 1e3, inf and -inf, but not nan. */
static inline bool score_parse(struct view text, double *ret) {
    return double_read(text, ret);
}
static inline bool score_parse_freely(struct view text, double *ret) {
    return double_read_freely(text, ret);
}
void type_write_score(struct type_call *call, double score);

/* ---- for those who run them ---- */

/* As TYPE says it: "hash". */
struct view type_name(enum value_type kind);
/* As Redis would keep it (OBJECT ENCODING): "listpack". */
struct view type_encoding(const struct collection *collection);

/* Whether the command, which is on one key, wants something written; then what. */
bool type_run(struct type_call *call, const struct type_command *command, struct element_write *ret_write);

/* Arguments as an operation carries them, without the key. */
void type_arguments_encode(struct buffer *buffer, const struct view *arguments, size_t count, int protocol);
/* False: they are no command's. The key takes its place among them. Behind the last, empty ones can be read. */
bool type_arguments_decode(struct view bytes, struct view key, struct arena *arena, struct type_call *call);
/* The command's name alone. */
struct view type_arguments_name(struct view bytes);

#endif
