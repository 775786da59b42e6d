#include "front/reference.h"

#include "base/ensure.h"
#include "front/command.h"
#include "wire/resp/text.h"

enum { SECTION_COMMANDS_MAX = 128 };

static const char *const introduction[] = {
    "This page lists every command that Gramme supports, what it costs, and how it differs from Redis 7.4. "
    "`gramme commands` prints it from the tables in `src/front`, and `make docs` saves it.",
    "Any node accepts any command. The key's leader puts its commands in one order, and without a majority they use a "
    "sloppy quorum; see [How it works](../concepts.md). A command without a note "
    "behaves as in Redis. See also [Compatibility](../guide/compatibility.md), [Errors](../guide/errors.md) and "
    "[Guarantees and limits](../guarantees.md).",
    "**The notes on quorums, siblings, concurrent writes and network partitions describe eventually consistent keys,** "
    "the default. Commands on [linearizable keys](../guide/transactions.md#what-is-different) take effect in one order "
    "whatever fails, or get an error. A pop whose reply is lost or is `-INDOUBT` can lose its element there too.",
    "Costs count a request to a quorum as O(1). Every command on a key also reads or writes the key's stored object, "
    "which is the whole value of a string. For collections, N is the size of the collection, and M is the number of "
    "elements that the command names, returns or removes.",
    ("A collection of any size is stored as a tree, and a command reads only the nodes that it needs. Only disk space "
     "limits the size of a collection, but commands and replies have [limits](../guide/compatibility.md#size-limits)."),
};

struct section {
    const char *title;
    const char *introduction; /* NULL: none */
    enum command_group group;
    bool is_gramme; /* the section has the GRAMME.* commands of all groups, and `group` is unused */
};

static const struct section sections[] = {
    {.title = "Strings",
     .group = GROUP_STRING,
     .introduction = "A value can be at most 16 MiB. [Data types](../guide/data-types.md) explains how concurrent "
                     "writes merge for each type."},
    {.title = "Bitmaps",
     .group = GROUP_BITMAP,
     .introduction = "A bitmap is a string, so it holds at most 134,217,728 bits."},
    {.title = "Hashes", .group = GROUP_HASH},
    {.title = "Lists",
     .group = GROUP_LIST,
     .introduction = "To use a list as a work queue, read [Queues and locks](../guide/transactions.md#queues)."},
    {.title = "Sets", .group = GROUP_SET},
    {.title = "Sorted sets", .group = GROUP_SORTED_SET},
    {.title = "Streams",
     .group = GROUP_STREAM,
     .introduction =
         "To share the work on a stream, read [Consumer groups](../guide/transactions.md#consumer-groups)."},
    {.title = "Geospatial indexes", .group = GROUP_GEO, .introduction = "A geospatial index is a sorted set."},
    {.title = "HyperLogLogs", .group = GROUP_HYPERLOGLOG},
    {.title = "Keys", .group = GROUP_GENERIC},
    {.title = "Transactions",
     .group = GROUP_TRANSACTIONS,
     .introduction =
         "[Transactions](../guide/transactions.md) explains what is isolated, what is atomic, and the limits."},
    {.title = "Scripts",
     .group = GROUP_SCRIPTING,
     .introduction = "Scripts run in Lua 5.1, and their keys can be on different nodes. See "
                     "[Transactions](../guide/transactions.md)."},
    {.title = "Pub/Sub",
     .group = GROUP_PUBSUB,
     .introduction = "Sharded channels are a separate set of names that work like ordinary channels, on any node."},
    {.title = "Connections",
     .group = GROUP_CONNECTION,
     .introduction = "These commands apply only to the node that receives them, unless a note says otherwise."},
    {.title = "Server",
     .group = GROUP_SERVER,
     .introduction = "`INFO`, `MONITOR` and the commands that read settings, statistics or logs describe only the node "
                     "that receives them. "
                     "Users belong to the whole cluster; see [Security](../operations/security.md)."},
    {.title = "Redis Cluster",
     .group = GROUP_CLUSTER,
     .introduction = "Any node serves any key. A Redis Cluster client uses these commands to send each request "
                     "straight to a replica."},
    {.title = "Gramme's own commands",
     .is_gramme = true,
     .introduction =
         "A context is an opaque token that names the versions that a client has read. Pass it back with a write to "
         "replace exactly those versions. `R` and `W` override the keyspace's quorums for one command. `PR` and `PW` "
         "set how many of the replies must come from the key's own replicas instead of fallback nodes."},
};

/* The commands and subcommands of one section, in the order of the command table. */
struct entries {
    const struct command *commands[SECTION_COMMANDS_MAX];
    size_t count;
};

/* ---- Markdown ---- */

/* Appends `CLIENT ID` for "client" and "id". If `parent` is NULL, the name can be "client|id". */
static void append_name(struct buffer *text, const char *parent, const char *name) {
    buffer_append_string(text, "`");
    if (parent != NULL) {
        text_append_upper(text, view_of_string(parent));
        buffer_append_string(text, " ");
    }
    for (const char *letter = name; *letter != '\0'; letter++) {
        text_append_upper(text, *letter == '|' ? VIEW(" ") : view_of(letter, 1));
    }
    buffer_append_string(text, "`");
}

/* A list item is collected in its own buffer, names first, because it can only be wrapped as a whole. */
static void item_add_name(struct buffer *item, const char *parent, const char *name) {
    buffer_append_string(item, buffer_size(item) == 0 ? "- " : ", ");
    append_name(item, parent, name);
}

static void item_finish(struct buffer *item, struct buffer *text) {
    text_append_wrapped(text, buffer_view(item), VIEW("  "));
    buffer_clear(item);
}

/* ---- sections ---- */

static bool is_same_text(const char *a, const char *b) {
    return view_equal(view_of_string(a), view_of_string(b));
}

/* Skips commands without a cost: HELP, and those that only have subcommands. */
static void entries_add(struct entries *entries, const struct command *command) {
    if (command->cost != NULL) {
        ENSURE(entries->count < SECTION_COMMANDS_MAX);
        entries->commands[entries->count++] = command;
    }
}

static void entries_collect(struct entries *entries, const struct section *section) {
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
        bool is_gramme = view_starts_with(view_of_string(command->name), VIEW("gramme."));
        if (section->is_gramme ? !is_gramme : is_gramme || command->group != section->group) {
            continue;
        }
        entries_add(entries, command);
        for (size_t part = 0; part < command->subcommand_count; part++) {
            entries_add(entries, &command->subcommands[part]);
        }
    }
}

static void append_table(struct buffer *text, const struct entries *entries) {
    buffer_append_string(text, "\n| command | what it does | cost |\n|---|---|---|\n");
    for (size_t i = 0; i < entries->count; i++) {
        buffer_append_string(text, "| ");
        append_name(text, entries->commands[i]->parent, entries->commands[i]->name);
        buffer_append_string(text, " | ");
        buffer_append_string(text, entries->commands[i]->summary);
        buffer_append_string(text, " | ");
        buffer_append_string(text, entries->commands[i]->cost);
        buffer_append_string(text, " |\n");
    }
}

/* One list item for each distinct note, naming all the commands that have it. */
static void append_notes(struct buffer *text, const struct entries *entries, struct buffer *item) {
    bool is_listed[SECTION_COMMANDS_MAX] = {false};
    const char *before_item = "\n";
    for (size_t i = 0; i < entries->count; i++) {
        const char *note = entries->commands[i]->note;
        if (is_listed[i] || note[0] == '\0') {
            continue;
        }
        for (size_t other = i; other < entries->count; other++) {
            if (is_same_text(note, entries->commands[other]->note)) {
                is_listed[other] = true;
                item_add_name(item, entries->commands[other]->parent, entries->commands[other]->name);
            }
        }
        buffer_append_string(item, ": ");
        buffer_append_string(item, note);
        buffer_append_string(text, before_item);
        before_item = "";
        item_finish(item, text);
    }
}

static void append_section(struct buffer *text, const struct section *section, struct buffer *item) {
    struct entries entries = {0};
    entries_collect(&entries, section);
    buffer_append_string(text, "\n## ");
    buffer_append_string(text, section->title);
    buffer_append_string(text, "\n");
    if (section->introduction != NULL) {
        text_append_paragraphs(text, section->introduction);
    }
    append_table(text, &entries);
    append_notes(text, &entries, item);
}

/* Commands that are refused for the same reason are neighbours in the table, and share a list item. */
static void append_refusals(struct buffer *text, struct buffer *item) {
    size_t count;
    const struct refusal *table = refusal_table(&count);
    buffer_append_string(
        text,
        "\n## Unsupported commands\n\nGramme refuses these Redis commands with an error that gives the reason.\n\n");
    for (size_t i = 0; i < count; i++) {
        item_add_name(item, NULL, table[i].name);
        if (i + 1 == count || !is_same_text(table[i].reason, table[i + 1].reason)) {
            buffer_append_string(item, table[i].reason);
            buffer_append_string(item, ".");
            item_finish(item, text);
        }
    }
}

void reference_write(struct buffer *text) {
    struct buffer item = {0};
    buffer_append_string(text, "# Command reference\n");
    for (size_t i = 0; i < sizeof(introduction) / sizeof(introduction[0]); i++) {
        text_append_paragraphs(text, introduction[i]);
    }
    for (size_t i = 0; i < sizeof(sections) / sizeof(sections[0]); i++) {
        append_section(text, &sections[i], &item);
    }
    append_refusals(text, &item);
    buffer_release(&item);
}
