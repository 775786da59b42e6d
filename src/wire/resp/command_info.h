/* The description of a client command: what COMMAND and COMMAND DOCS report about it. The front's own commands are
 * described in front/tables/, and those on collections beside their handlers (types/commands.h). Source: Redis command
 * reference, COMMAND and key specifications. */
#ifndef GRAMME_WIRE_RESP_COMMAND_INFO_H
#define GRAMME_WIRE_RESP_COMMAND_INFO_H

#include <stddef.h>
#include <stdint.h>

struct call;
typedef void command_handler(struct call *call);

enum command_flag {
    COMMAND_WRITE = 1 << 0,
    COMMAND_READONLY = 1 << 1,
    COMMAND_DENYOOM = 1 << 2,
    COMMAND_ADMIN = 1 << 3,
    COMMAND_NOSCRIPT = 1 << 4,
    COMMAND_LOADING = 1 << 5,
    COMMAND_STALE = 1 << 6,
    COMMAND_SKIP_SLOWLOG = 1 << 7,
    COMMAND_FAST = 1 << 8,
    COMMAND_NO_AUTH = 1 << 9,
    COMMAND_ALLOW_BUSY = 1 << 10,
    COMMAND_PUBSUB = 1 << 11,
    COMMAND_MOVABLE_KEYS = 1 << 12, /* other arguments decide which ones are keys */
    COMMAND_BLOCKING = 1 << 13,
    COMMAND_FLAG_COUNT = 14,         /* COMMAND reports only the flags above */
    COMMAND_AT_ONCE = 1 << 14,       /* runs inside MULTI instead of being queued */
    COMMAND_DANGEROUS = 1 << 15,     /* is in the ACL category @dangerous */
    COMMAND_LISTENER = 1 << 16,      /* may be sent on a RESP2 connection that has subscribed to channels */
    COMMAND_JOINT = 1 << 17,         /* writes what it read in other keys, as a transaction of one command */
    COMMAND_SECRET = 1 << 18,        /* has arguments that other clients must not see (front/access/secrets.h) */
    COMMAND_MAY_REPLICATE = 1 << 19, /* changes no key, but is a write for CLIENT PAUSE and read-only scripts */
    COMMAND_ON_COLLECTION = 1 << 20, /* is the first member of a `struct type_command` */
    COMMAND_ACL_ADMIN = 1 << 26,     /* is in the ACL categories @admin and @dangerous, without the flag `admin` */

    /* ACL categories that replace the category of the command's group. */
    COMMAND_ACL_KEYSPACE = 1 << 27,
    COMMAND_ACL_CONNECTION = 1 << 28,
    COMMAND_ACL_SCRIPTING = 1 << 29,
    COMMAND_ACL_SORTABLE = 1 << 30, /* @list, @set and @sortedset */
};

enum command_group {
    GROUP_CONNECTION,
    GROUP_GENERIC,
    GROUP_STRING,
    GROUP_BITMAP,
    GROUP_HASH,
    GROUP_SET,
    GROUP_SORTED_SET,
    GROUP_LIST,
    GROUP_STREAM,
    GROUP_GEO,
    GROUP_HYPERLOGLOG,
    GROUP_SERVER,
    GROUP_CLUSTER,
    GROUP_TRANSACTIONS,
    GROUP_PUBSUB,
    GROUP_SCRIPTING
};

/* What a command does to its keys. */
enum key_flag {
    KEY_RO = 1 << 0,
    KEY_RW = 1 << 1,
    KEY_OW = 1 << 2,
    KEY_RM = 1 << 3,
    KEY_ACCESS = 1 << 4,
    KEY_UPDATE = 1 << 5,
    KEY_INSERT = 1 << 6,
    KEY_DELETE = 1 << 7,
    KEY_VARIABLE = 1 << 8,
    KEY_FLAG_COUNT = 9,
};

struct command_keys {
    int first; /* 0: no keys */
    int last;  /* negative: from the end */
    int step;
    uint32_t flags;
    int counted_by; /* the argument that gives the number of keys; 0: the keys end at `last` */
};

/* The `counted_by` of XREAD: the first half of the arguments after STREAMS are keys. */
enum { KEYS_BEHIND_STREAMS = -1 };
/* The `counted_by` of a destination that follows the option STORE or STOREDIST. The options begin at `first`. */
enum { KEY_AFTER_STORE = -2 };

struct command {
    const char *name;     /* in lower case; a subcommand's name does not include its parent */
    command_handler *run; /* NULL if only its subcommands run, and for a command on a collection */
    int arity;            /* counts the name; a negative arity is a minimum */
    uint32_t flags;
    enum command_group group;
    struct command_keys keys;
    const char *tips; /* separated by spaces, or NULL */
    const char *since;
    const char *summary;
    const char *cost;   /* a request to a quorum counts as O(1); NULL for HELP, and if only its subcommands run */
    const char *note;   /* how the command differs from Redis, in Markdown, or "" if it does not */
    const char *parent; /* of a subcommand */
    const struct command *subcommands;
    size_t subcommand_count;
    /* The keys after the first, if the command uses them differently. `keys` includes them unless they are counted. */
    struct command_keys later_keys;
};

#endif
