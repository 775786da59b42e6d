/* A command on a collection is a pure function of its arguments and of what its key holds. It writes the client's
 * reply and changes a `struct collection`, so it needs no message and no state of its own.
 *
 *     static void type_hlen(struct type_call *call) {
 *         const struct collection *hash = type_open(call, VALUE_FIELD);
 *         if (hash != NULL) {
 *             resp_write_integer(call->reply, hash->count);
 *         }
 *     }
 *
 * A command checks its arguments before or after it opens the key, whichever Redis does, so that it reports the same
 * error. A command that fails writes nothing. A command may be run again if its first run could not be committed.
 *
 * The key's coordinator runs a command on one key. The client's node runs a command on several keys, after it has read
 * each of them (`sources`). */
#ifndef GRAMME_TYPES_TYPE_CALL_H
#define GRAMME_TYPES_TYPE_CALL_H

#include "base/text/float_text.h"
#include "base/rng.h"
#include "types/collection.h"
#include "wire/resp/command_info.h"
#include "wire/events/key_event.h"
#include "wire/reason.h"
#include "wire/resp/resp_writer.h"

#define TYPE_WRONG "WRONGTYPE Operation against a key holding the wrong kind of value"

struct read_budget;

struct type_call {
    const struct view *arguments; /* the command's name, then the key if the command has only one */
    size_t count;
    const struct object *object;  /* what the key holds */
    const struct object *sources; /* what each key of a command on several keys holds; NULL means nothing */
    size_t source_count;
    /* A key whose elements are not in its object has an element source, and commands then ignore the object. A source
     * without elements means that the key does not exist. Both fields, and each entry of the array, may be NULL. */
    struct element_source *stored;
    struct element_source *const *stored_sources;
    const struct context *follows; /* the client's context, which names the values that the write replaces */
    struct wall_time now;
    struct rng *rng;
    struct arena *arena;
    struct buffer *reply;   /* RESP, for the client */
    size_t reply_bytes_max; /* a command with a longer reply fails; 0: LIMIT_OUTPUT_BYTES */
    /* A command fails if what it reads or removes of `stored` needs more memory (element_cost.h); 0: no limit. */
    size_t read_bytes_max;
    /* A command that knows beforehand that it will change more elements may set `is_long` and stop; 0: no limit. */
    uint32_t short_changes_max;
    /* A command that reads more elements of `stored`, or very large ones, stops with `is_long`; 0: no limit. */
    uint32_t short_reads_max;
    int protocol;

    /* The command sets the rest. */
    struct collection *collection; /* the key's collection, once it is open */
    struct read_budget *reads;     /* of `stored`, while the command runs */
    struct key_events events;      /* for keyspace notifications; type_run() adds the `del` of an emptied key */
    enum reason reason;            /* of the error */
    bool has_failed;               /* the reply is an error */
    bool is_long;                  /* see `short_changes_max` and `short_reads_max`; the reply is void */
    bool is_conditional;           /* this run of a TYPE_SETS command depends on the stored elements after all */
    bool wakes_all; /* every client that is blocked on the key must look again, although nothing was added */
};

enum type_use {
    TYPE_READS,
    TYPE_WRITES, /* needs a read quorum: without one, a removal could wrongly report that there was nothing */
    TYPE_ADDS,   /* writes, and may run even if too few replicas can be read */
    TYPE_SETS,   /* like TYPE_ADDS, and only its reply depends on the stored elements, not what it writes */
};

/* How the front runs a command that a client has sent. */
enum type_route {
    ROUTE_KEY,          /* it sends the command to the key's coordinator */
    ROUTE_REMOVAL,      /* likewise, and then the command for the rest of its range (range_removal.h) */
    ROUTE_KEYS,         /* it reads each source, runs the command itself, and stores any result in the first key */
    ROUTE_STORE_OPTION, /* as ROUTE_KEY, or with a STORE option as ROUTE_KEYS */
    ROUTE_INTERNAL,     /* clients cannot send the command */
};

/* One row of a table in commands.h. */
struct type_command {
    struct command info; /* an internal command has little more than a name */
    void (*run)(struct type_call *call);
    enum type_use use;
    enum type_route route;
};

/* `name` is in lower case. Returns NULL if there is no such command. */
const struct type_command *type_command_find(struct view name);

/* Whether the command, with these arguments, is right even if too few replicas can be read. */
bool type_may_skip_read(const struct type_command *command, const struct view *arguments, size_t count);

/* Returns NULL unless the command is on a collection. */
static inline const struct type_command *type_command_of(const struct command *command) {
    return (command->flags & COMMAND_ON_COLLECTION) != 0 ? (const struct type_command *)command : NULL;
}

/* ---- for the commands ---- */

/* The type of the key, or of one of the sources. A key that does not exist has VALUE_TOMBSTONE. */
enum value_type type_key_kind(const struct type_call *call);
enum value_type type_source_kind(const struct type_call *call, size_t source);
/* Whether the key has any live value, even one that a later deletion hides from reads. */
bool type_key_exists(const struct type_call *call);

/* Opens the key, or one of the sources. A key that does not exist is an empty collection. If the key has another type,
 * these write the error and return NULL. */
struct collection *type_open(struct type_call *call, enum value_type kind);
struct collection *type_open_source(struct type_call *call, size_t source, enum value_type kind);
/* Returns an empty collection that replaces whatever the key holds when the command ends, as in SUNIONSTORE. */
struct collection *type_replace(struct type_call *call, enum value_type kind);
/* Call this before work on that many elements. If it returns false, the command is long, and should return. */
bool type_fits_step(struct type_call *call, uint64_t elements);
/* Whether that many elements can be read, and fit in the reply. If not, type_run() replaces the reply with an error. */
bool type_reply_has_room(struct type_call *call, uint64_t elements);
/* collection_list() for a reply with every element. The list is empty if the reply has no room for them. */
struct item_list type_list_for_reply(struct type_call *call, const struct collection *collection);
/* collection_next() for a reply. It also returns NULL once the reply is over its limit. */
const struct item *type_next_for_reply(struct type_call *call, struct collection_cursor *cursor);
/* The whole of HDEL, SREM and ZREM. */
void type_remove_named(struct type_call *call, enum value_type kind, enum key_event event);

/* Raises a keyspace event, unless the command fails in the end. */
static inline void type_notify(struct type_call *call, enum key_event event) {
    key_events_add(&call->events, event);
}

static inline void type_notify_if(struct type_call *call, bool condition, enum key_event event) {
    if (condition) {
        type_notify(call, event);
    }
}

/* `text` begins with its code: "ERR syntax error". */
void type_error(struct type_call *call, struct view text);
void type_limit_error(struct type_call *call, struct view text);
/* Writes an error whose text is the pieces joined together. */
void type_error_of(struct type_call *call, const struct view *pieces, size_t count);
#define TYPE_ERROR_OF(call, ...)                                                                                       \
    type_error_of((call), (const struct view[]){__VA_ARGS__},                                                          \
                  sizeof((const struct view[]){__VA_ARGS__}) / sizeof(struct view))
void type_syntax_error(struct type_call *call);
void type_arity_error(struct type_call *call); /* "ERR wrong number of arguments for 'hset' command" */

static inline bool type_is(const struct type_call *call, size_t argument, struct view word) {
    return view_equal_ignoring_case(call->arguments[argument], word);
}
/* Writes the error and returns false if the argument is not an integer. */
bool type_integer(struct type_call *call, size_t argument, int64_t *ret);
/* The same for a count whose sign has a meaning of its own, so that INT64_MIN is out of range. */
bool type_signed_count(struct type_call *call, size_t argument, int64_t *ret);
/* Writes `error` unless the argument is an integer of 0 or more. */
bool type_unsigned_count(struct type_call *call, size_t argument, struct view error, int64_t *ret);
/* Reads the count of a pop, which is argument 2. Writes the error and returns false unless it is 0 or more. */
bool type_pop_count(struct type_call *call, uint64_t *ret);

/* Formats a score as Redis does. `to` has room for SCORE_TEXT_BYTES_MOST. */
enum { SCORE_TEXT_BYTES_MOST = DOUBLE_TEXT_BYTES_MOST };
struct view score_text(double score, uint8_t *to);
void type_write_score(struct type_call *call, double score);

/* ---- for the callers of commands ---- */

/* The reply of TYPE, such as "hash". */
struct view type_name(enum value_type kind);
/* Writes the reply of OBJECT ENCODING. It needs no arguments. */
void type_encoding(struct type_call *call);

/* Runs the command. Returns true, with the changes in `ret_write`, if it has something to write. */
bool type_run(struct type_call *call, const struct type_command *command, struct element_write *ret_write);

/* Encodes the arguments as an operation carries them, without the key. */
void type_arguments_encode(struct buffer *buffer, const struct view *arguments, size_t count, int protocol);
/* Decodes the arguments and puts the key back among them. Returns false if the bytes are malformed. A few empty
 * arguments follow the last one, so a command may read as many as its arity promises. */
bool type_arguments_decode(struct view bytes, struct view key, struct arena *arena, struct type_call *call);
/* Decodes only the command's name. */
struct view type_arguments_name(struct view bytes);

#endif
