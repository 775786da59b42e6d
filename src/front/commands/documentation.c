/* COMMAND and HELP: the command table told to clients, which find keys and choose nodes by it. */
#include "base/text/pattern.h"
#include "front/access/categories.h"
#include "front/commands/commands.h"
#include "front/syntax.h"
#include "wire/resp/text.h"

/* ---- names of flags ---- */

static const char *const flag_names[COMMAND_FLAG_COUNT] = {
    "write",        "readonly", "denyoom", "admin",      "noscript", "loading",     "stale",
    "skip_slowlog", "fast",     "no_auth", "allow_busy", "pubsub",   "movablekeys", "blocking",
};
static const char *const key_flag_names[KEY_FLAG_COUNT] = {
    "RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "variable_flags",
};
static const char *const group_names[] = {
    [GROUP_CONNECTION] = "connection",
    [GROUP_GENERIC] = "generic",
    [GROUP_STRING] = "string",
    [GROUP_BITMAP] = "bitmap",
    [GROUP_HASH] = "hash",
    [GROUP_SET] = "set",
    [GROUP_SORTED_SET] = "sorted-set",
    [GROUP_LIST] = "list",
    [GROUP_STREAM] = "stream",
    [GROUP_GEO] = "geo",
    [GROUP_HYPERLOGLOG] = "hyperloglog",
    [GROUP_SERVER] = "server",
    [GROUP_CLUSTER] = "cluster",
    [GROUP_TRANSACTIONS] = "transactions",
    [GROUP_PUBSUB] = "pubsub",
    [GROUP_SCRIPTING] = "scripting",
};

/* ---- COMMAND, COMMAND INFO ---- */

static void write_set_of(struct buffer *reply, uint32_t set, const char *const *names, int count, int protocol) {
    resp_write_set(reply, (size_t)__builtin_popcount(set & ((1U << count) - 1)), protocol);
    for (int i = 0; i < count; i++) {
        if ((set >> i & 1) != 0) {
            resp_write_simple(reply, view_of_string(names[i]));
        }
    }
}

static void write_tips(struct buffer *reply, const char *tips) {
    struct view words = view_of_string(tips == NULL ? "" : tips);
    size_t count = 0;
    for (struct view rest = words; view_take_until(&rest, ' ').size > 0;) {
        count++;
    }
    resp_write_array(reply, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_bulk(reply, view_take_until(&words, ' '));
    }
}

static void write_pair(struct buffer *reply, struct view name, int64_t number) {
    resp_write_bulk(reply, name);
    resp_write_integer(reply, number);
}

static void write_range(struct buffer *reply, const struct command_keys *keys, int protocol) {
    bool is_of_streams = keys->counted_by == KEYS_BEHIND_STREAMS;
    resp_write_bulk(reply, VIEW("range"));
    resp_write_bulk(reply, VIEW("spec"));
    resp_write_map(reply, 3, protocol);
    write_pair(reply, VIEW("lastkey"), is_of_streams || keys->last < 0 ? keys->last : keys->last - keys->first);
    write_pair(reply, VIEW("keystep"), keys->step);
    write_pair(reply, VIEW("limit"), is_of_streams ? 2 : 0);
}

static void write_key_specification(struct buffer *reply, const struct command_keys *keys, struct view keyword,
                                    int protocol) {
    bool has_keyword = keys->counted_by < 0;
    bool is_counted = keys->counted_by > 0;
    resp_write_map(reply, 3, protocol);
    resp_write_bulk(reply, VIEW("flags"));
    write_set_of(reply, keys->flags, key_flag_names, KEY_FLAG_COUNT, protocol);
    resp_write_bulk(reply, VIEW("begin_search"));
    resp_write_map(reply, 2, protocol);
    resp_write_text_field(reply, VIEW("type"), has_keyword ? VIEW("keyword") : VIEW("index"));
    resp_write_bulk(reply, VIEW("spec"));
    resp_write_map(reply, has_keyword ? 2 : 1, protocol);
    if (has_keyword) {
        resp_write_text_field(reply, VIEW("keyword"), keyword);
        write_pair(reply, VIEW("startfrom"), keys->first);
    } else {
        write_pair(reply, VIEW("index"), is_counted ? keys->counted_by : keys->first);
    }
    resp_write_bulk(reply, VIEW("find_keys"));
    resp_write_map(reply, 2, protocol);
    resp_write_bulk(reply, VIEW("type"));
    if (!is_counted) {
        write_range(reply, keys, protocol);
        return;
    }
    resp_write_bulk(reply, VIEW("keynum"));
    resp_write_bulk(reply, VIEW("spec"));
    resp_write_map(reply, 3, protocol);
    write_pair(reply, VIEW("keynumidx"), 0);
    write_pair(reply, VIEW("firstkey"), 1);
    write_pair(reply, VIEW("keystep"), keys->step);
}

static bool has_storedist(const struct command *command) {
    return command->later_keys.counted_by == KEY_AFTER_STORE && command->group == GROUP_GEO;
}

static size_t count_key_specifications(const struct command *command) {
    return (size_t)(command->keys.first != 0) + (command->later_keys.first != 0) + has_storedist(command);
}

/* One, or more where the first key is used otherwise than those behind it. */
static void write_key_specifications(struct buffer *reply, const struct command *command, int protocol) {
    struct command_keys keys = command->keys;
    const struct command_keys *later = &command->later_keys;
    resp_write_array(reply, count_key_specifications(command));
    if (later->first != 0 && later->counted_by == 0) {
        keys.last = keys.first;
    }
    if (keys.first != 0) {
        write_key_specification(reply, &keys, VIEW("STREAMS"), protocol);
    }
    if (later->first != 0) {
        write_key_specification(reply, later, VIEW("STORE"), protocol);
    }
    if (has_storedist(command)) {
        write_key_specification(reply, later, VIEW("STOREDIST"), protocol);
    }
}

static void write_name(struct buffer *reply, const struct command *command) {
    char name[COMMAND_NAME_BYTES];
    resp_write_bulk(reply, view_of(name, command_full_name(command, name)));
}

/* All but the subcommands, which close the entry. */
static void write_entry_head(struct buffer *reply, const struct command *command, int protocol) {
    resp_write_array(reply, 10);
    write_name(reply, command);
    resp_write_integer(reply, command->arity);
    write_set_of(reply, command->flags, flag_names, COMMAND_FLAG_COUNT, protocol);
    bool is_told = command->keys.counted_by == 0; /* where they lie does not depend on other arguments */
    resp_write_integer(reply, is_told ? command->keys.first : 0);
    resp_write_integer(reply, is_told ? command->keys.last : 0);
    resp_write_integer(reply, is_told ? command->keys.step : 0);
    write_set_of(reply, command_categories(command), category_names, CATEGORY_COUNT, protocol);
    write_tips(reply, command->tips);
    write_key_specifications(reply, command, protocol);
}

static void write_entry(struct buffer *reply, const struct command *command, int protocol) {
    write_entry_head(reply, command, protocol);
    resp_write_array(reply, command->subcommand_count);
    for (size_t i = 0; i < command->subcommand_count; i++) {
        write_entry_head(reply, &command->subcommands[i], protocol);
        resp_write_array(reply, 0);
    }
}

static void write_all_entries(struct call *call) {
    size_t count = command_count();
    resp_write_array(call->reply, count);
    for (size_t i = 0; i < count; i++) {
        write_entry(call->reply, command_at(i), call_protocol(call));
    }
}

/* "get", or "client|list". */
static const struct command *find_by_full_name(const struct call *call, struct view name) {
    const struct refusal *refusal;
    size_t bar = view_find(name, '|');
    const struct command *command = command_find(&call->front->commands, view_slice(name, 0, bar), &refusal);
    if (command == NULL || bar == name.size) {
        return command;
    }
    return command_find_subcommand(command, view_slice(name, bar + 1, name.size - bar - 1));
}

void run_command(struct call *call) {
    if (call->count > 1) {
        call_unknown_subcommand(call);
    } else {
        write_all_entries(call);
    }
}

void run_command_info(struct call *call) {
    if (call->count == 2) {
        write_all_entries(call);
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count && resp_fits(call->reply, 0); i++) {
        const struct command *command = find_by_full_name(call, call->arguments[i]);
        if (command != NULL) {
            write_entry(call->reply, command, call_protocol(call));
        } else {
            resp_write_null(call->reply, call_protocol(call));
        }
    }
}

void run_command_count(struct call *call) {
    resp_write_integer(call->reply, (int64_t)command_count());
}

/* ---- COMMAND DOCS ---- */

static void write_documentation_head(struct buffer *reply, const struct command *command, size_t more, int protocol) {
    const char *syntax = syntax_of(command);
    write_name(reply, command);
    resp_write_map(reply, 3 + more + (command->cost != NULL) + (syntax != NULL), protocol);
    resp_write_text_field(reply, VIEW("summary"), view_of_string(command->summary));
    resp_write_text_field(reply, VIEW("since"), view_of_string(command->since));
    resp_write_text_field(reply, VIEW("group"), view_of_string(group_names[command->group]));
    if (command->cost != NULL) {
        resp_write_text_field(reply, VIEW("complexity"), view_of_string(command->cost));
    }
    if (syntax != NULL) {
        resp_write_bulk(reply, VIEW("arguments"));
        syntax_write_arguments(reply, syntax, count_key_specifications(command), protocol);
    }
}

static void write_documentation(struct buffer *reply, const struct command *command, int protocol) {
    bool has_parts = command->subcommand_count > 0;
    write_documentation_head(reply, command, has_parts ? 1 : 0, protocol);
    if (has_parts) {
        resp_write_bulk(reply, VIEW("subcommands"));
        resp_write_map(reply, command->subcommand_count, protocol);
        for (size_t i = 0; i < command->subcommand_count; i++) {
            write_documentation_head(reply, &command->subcommands[i], 0, protocol);
        }
    }
}

void run_command_docs(struct call *call) {
    size_t count = command_count();
    int protocol = call_protocol(call);
    if (call->count == 2) {
        resp_write_map(call->reply, count, protocol);
        for (size_t i = 0; i < count; i++) {
            write_documentation(call->reply, command_at(i), protocol);
        }
        return;
    }
    size_t known = 0;
    for (size_t i = 2; i < call->count; i++) {
        known += find_by_full_name(call, call->arguments[i]) != NULL ? 1 : 0;
    }
    resp_write_map(call->reply, known, protocol);
    for (size_t i = 2; i < call->count && resp_fits(call->reply, 0); i++) {
        const struct command *command = find_by_full_name(call, call->arguments[i]);
        if (command != NULL) {
            write_documentation(call->reply, command, protocol);
        }
    }
}

/* ---- COMMAND LIST ---- */

enum list_filter { FILTER_NONE, FILTER_MODULE, FILTER_CATEGORY, FILTER_PATTERN };

static bool filter_passes(enum list_filter filter, const struct command *command, struct view wanted,
                          struct pattern_budget *budget) {
    char name[COMMAND_NAME_BYTES];
    switch (filter) {
    case FILTER_MODULE:
        return false;
    case FILTER_CATEGORY:
        return (command_categories(command) & category_named(wanted)) != 0;
    case FILTER_PATTERN:
        return pattern_matches_within(wanted, view_of(name, command_full_name(command, name)), CASE_ASIDE, budget);
    case FILTER_NONE:
        break;
    }
    return true;
}

/* Writes the names that pass, or only counts them. Unlike the table, a list has subcommands among the commands.
 * Returns SIZE_MAX if matching the pattern takes too long. */
static size_t list_names(struct buffer *reply, enum list_filter filter, struct view wanted) {
    struct pattern_budget budget = pattern_budget_for_short_names();
    size_t passed = 0;
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
        for (size_t place = 0; place <= command->subcommand_count; place++) {
            const struct command *listed = place == 0 ? command : &command->subcommands[place - 1];
            if (filter_passes(filter, listed, wanted, &budget)) {
                passed++;
                if (reply != NULL) {
                    write_name(reply, listed);
                }
            }
        }
    }
    return pattern_budget_is_spent(&budget) ? SIZE_MAX : passed;
}

void run_command_list(struct call *call) {
    enum list_filter filter = FILTER_NONE;
    struct view wanted = {0};
    if (call->count == 5 && call_is(call, 2, VIEW("filterby"))) {
        wanted = call->arguments[4];
        filter = call_is(call, 3, VIEW("module"))    ? FILTER_MODULE
                 : call_is(call, 3, VIEW("aclcat"))  ? FILTER_CATEGORY
                 : call_is(call, 3, VIEW("pattern")) ? FILTER_PATTERN
                                                     : FILTER_NONE;
    }
    if (call->count > 2 && filter == FILTER_NONE) {
        call_syntax_error(call);
        return;
    }
    size_t count = list_names(NULL, filter, wanted);
    if (count == SIZE_MAX) {
        call_limit_error(call, VIEW(PATTERN_TOO_COMPLEX));
        return;
    }
    resp_write_set(call->reply, count, call_protocol(call));
    (void)list_names(call->reply, filter, wanted);
}

/* ---- COMMAND GETKEYS ---- */

/* The command that the arguments behind COMMAND GETKEYS name, if it has keys among them; NULL, with an error written.
 */
static const struct command *find_with_keys(struct call *call) {
    const struct refusal *refusal;
    const struct command *command = command_find(&call->front->commands, call->arguments[2], &refusal);
    if (command != NULL && command->subcommand_count > 0) {
        command = command_find_subcommand(command, call->arguments[3]);
    }
    if (command == NULL) {
        call_error(call, VIEW("ERR Invalid command specified"));
    } else if (command->keys.first == 0) {
        call_error(call, VIEW("ERR The command has no key arguments"));
    } else if (!command_accepts(command, call->count - 2)) {
        call_error(call, VIEW("ERR Invalid number of arguments specified for command"));
    } else {
        return command;
    }
    return NULL;
}

static void write_key(struct call *call, struct view key, bool has_flags, uint32_t flags) {
    if (has_flags) {
        resp_write_array(call->reply, 2);
    }
    resp_write_bulk(call->reply, key);
    if (has_flags) {
        write_set_of(call->reply, flags & ~(uint32_t)KEY_VARIABLE, key_flag_names, KEY_FLAG_COUNT, call_protocol(call));
    }
}

static void write_keys(struct call *call, bool has_flags) {
    const struct command *command = find_with_keys(call);
    const struct view *arguments = call->arguments + 2;
    size_t count = call->count - 2;
    if (command == NULL) {
        return;
    }
    size_t keys = 0;
    for (size_t key = command_next_key(command, arguments, count, 0); key != 0;
         key = command_next_key(command, arguments, count, key)) {
        keys++;
    }
    size_t keys_min = command_runs_script(command) ? 0 : command->later_keys.counted_by > 0 ? 2 : 1;
    if (keys < keys_min) {
        call_error(call, VIEW("ERR Invalid arguments specified for command"));
        return;
    }
    resp_write_array(call->reply, keys);
    for (size_t key = command_next_key(command, arguments, count, 0); key != 0;
         key = command_next_key(command, arguments, count, key)) {
        write_key(call, arguments[key], has_flags, command_key_flags(command, arguments, count, key));
    }
}

void run_command_getkeys(struct call *call) {
    write_keys(call, false);
}

void run_command_getkeysandflags(struct call *call) {
    write_keys(call, true);
}

/* ---- HELP ---- */

/* A line with the command's name, two lines for each subcommand: what it is, and what it does. */
void run_help(struct call *call) {
    const struct refusal *refusal;
    const struct command *parent =
        command_find(&call->front->commands, view_of_string(call->command->parent), &refusal);
    struct buffer *text = &call->front->encoding;
    resp_write_array(call->reply, 1 + 2 * parent->subcommand_count);
    buffer_clear(text);
    text_append_upper(text, view_of_string(parent->name));
    buffer_append_view(text, VIEW(" <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"));
    resp_write_simple(call->reply, buffer_view(text));
    for (size_t i = 0; i < parent->subcommand_count; i++) {
        buffer_clear(text);
        text_append_upper(text, view_of_string(parent->subcommands[i].name));
        resp_write_simple(call->reply, buffer_view(text));
        buffer_clear(text);
        buffer_append_view(text, VIEW("    "));
        buffer_append_view(text, view_of_string(parent->subcommands[i].summary));
        buffer_append_view(text, VIEW("."));
        resp_write_simple(call->reply, buffer_view(text));
    }
}
