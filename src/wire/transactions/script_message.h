/* A script with its keys and arguments, or the commands of an EXEC, as an operation carries them to the owner of their
 * first key. */
#ifndef GRAMME_WIRE_TRANSACTIONS_SCRIPT_MESSAGE_H
#define GRAMME_WIRE_TRANSACTIONS_SCRIPT_MESSAGE_H

#include "base/arena.h"
#include "base/codec.h"

/* A key that must be as it was: a print of what it held (orset/print.h). */
struct watched_key {
    struct view key; /* its stored name (ring/database.h) */
    uint64_t print;
    union {
        /* When it was watched, for a hash with fields that have yet to expire, or 0. */
        uint64_t since_ms;
        /* If `print` is 0: a write with this timestamp or a later one is a change. */
        uint64_t changed_from;
    };
    uint64_t first_expiry_ms; /* of the fields that the hash stored at `since_ms` */
    /* Only with `changed_from`: */
    uint64_t absent_since; /* from the result of the WATCH */
    bool may_be_purged;    /* the watch no longer keeps tombstones */
};

/* The number of a program (core/api.h). These belong to the Redis front end. */
enum script_kind {
    SCRIPT_IN_LUA,
    SCRIPT_BATCH,    /* EXEC: the reply is an array of theirs */
    SCRIPT_COMMAND,  /* one that changes a key by what others hold */
    SCRIPT_FUNCTION, /* FCALL: the text is the name of the function */
    SCRIPT_PIPELINE, /* the reply is a series of theirs; it is refused if one of them meets a limit */
    SCRIPT_BY_HASH,  /* EVALSHA: the text is the hash, followed by the script if the coordinator has asked for it */
};

enum { PROGRAM_NUMBERS = 16 };

#define NO_SCRIPT_ERROR "NOSCRIPT No matching script. Please use EVAL."

/* The arguments of a blocking SCRIPT_COMMAND are the arrival times of its first keys, as u64s (operation_arrival_ms()).
 * If one of these keys was written since, the command does not run, and this is its reply. */
#define NEW_ITEMS_REPLY "+NEW\r\n"

/* What the client's node wants in the script's report (wire/transactions/script_report.h). */
enum script_reporting {
    SCRIPT_REPORTS_NOTHING,
    SCRIPT_REPORTS_EVENTS,   /* log lines and ACL denials */
    SCRIPT_REPORTS_COMMANDS, /* every command as well */
};

struct script_message {
    struct view text;        /* but for Lua: entries */
    const struct view *keys; /* as its client named them */
    const struct view *arguments;
    size_t key_count;
    size_t argument_count;
    uint8_t protocol; /* the client's, of RESP */
    uint8_t database; /* likewise */
    bool is_read_only;
    enum script_kind kind;
    const struct watched_key *watched;
    size_t watched_count;
    /* The rules of the script's user (users/user.h), without passwords. Empty: the user may do everything. */
    struct view rights;
    /* That of a batch applies to the scripts in it. */
    enum script_reporting reporting;
    uint64_t functions_version; /* SCRIPT_FUNCTION: of the table at the client's node */
};

/* An entry of a batch: a command, a script, or a reply that is known already, of a command that can't run. */
enum batch_entry_kind { BATCH_COMMAND, BATCH_SCRIPT, BATCH_REPLY };

struct batch_entry {
    enum batch_entry_kind kind;
    const struct view *arguments; /* BATCH_COMMAND */
    size_t count;
    struct view bytes; /* BATCH_SCRIPT: an encoded message. BATCH_REPLY */
};

void batch_add_command(struct buffer *buffer, const struct view *arguments, size_t count);
void batch_add_bytes(struct buffer *buffer, enum batch_entry_kind kind, struct view bytes);
/* False behind the last one; look at reader_finished() then. */
bool batch_read(struct reader *reader, struct arena *arena, struct batch_entry *ret_entry);

void script_message_encode(struct buffer *buffer, const struct script_message *message);
/* Borrows from the bytes; arrays lie in the arena. */
bool script_message_decode(struct view bytes, struct arena *arena, struct script_message *ret_message);

/* A count, and each view with its size. */
void view_list_write(struct buffer *buffer, const struct view *views, size_t count);
const struct view *view_list_read(struct reader *reader, struct arena *arena, size_t *ret_count);

#endif
