#include "front/rights.h"

#include "base/pattern.h"
#include "front/categories.h"
#include "front/commands/commands.h"
#include "users/words.h"

struct command_rule {
    bool allows;
    uint32_t categories;           /* or, when there are none, */
    const struct command *command; /* with its subcommands */
    struct view first_argument;    /* if it has one, only with that */
};

struct key_rule {
    unsigned uses;
    struct view pattern;
};

void rights_init(struct rights *rights) {
    *rights = (struct rights){0};
    buffer_init(&rights->name);
    buffer_init(&rights->rules);
    buffer_init(&rights->commands);
    buffer_init(&rights->keys);
    user_init(&rights->user);
}

void rights_release(struct rights *rights) {
    buffer_release(&rights->name);
    buffer_release(&rights->rules);
    buffer_release(&rights->commands);
    buffer_release(&rights->keys);
    user_release(&rights->user);
}

/* ---- rules of commands ---- */

static const char unknown_name[] = "Unknown command or category name in ACL";

/* "+get", "-config|get", "+@read", "+select|0". `ret_rule` has neither categories nor a command when it is about what
 * is refused here. */
static const char *read_rule(const struct command_index *commands, struct view rule, struct command_rule *ret_rule) {
    struct view name = view_slice(rule, 1, rule.size - 1);
    const struct refusal *refusal;
    *ret_rule = (struct command_rule){.allows = rule.data[0] == '+'};
    if (name.size > 0 && name.data[0] == '@') {
        ret_rule->categories = category_named(view_slice(name, 1, name.size - 1));
        return ret_rule->categories == 0 ? unknown_name : NULL;
    }
    size_t bar = view_find(name, '|');
    const struct command *command = command_find(commands, view_slice(name, 0, bar), &refusal);
    if (command == NULL) {
        return refusal != NULL ? NULL : unknown_name;
    }
    ret_rule->command = command;
    if (bar == name.size) {
        return NULL;
    }
    struct view behind = view_slice(name, bar + 1, name.size - bar - 1);
    if (command->subcommand_count == 0) {
        ret_rule->first_argument = behind;
        return !ret_rule->allows ? unknown_name : behind.size == 0 ? "Syntax error" : NULL;
    }
    size_t next_bar = view_find(behind, '|');
    ret_rule->command = command_find_subcommand(command, view_slice(behind, 0, next_bar));
    /* DEBUG has no subcommands in Redis, where "+debug|word" allows any word as the first argument. */
    bool allows_debug_word =
        ret_rule->allows && behind.size > 0 && view_equal(view_of_string(command->name), VIEW("debug"));
    bool is_known = ret_rule->command != NULL || allows_debug_word ||
                    refusal_of_subcommand(command, view_slice(behind, 0, next_bar)) != NULL;
    if (!is_known || (next_bar < behind.size && !ret_rule->allows)) {
        return unknown_name;
    }
    return next_bar < behind.size ? "Allowing first-arg of a subcommand is not supported" : NULL;
}

const char *command_rule_problem(const struct command_index *commands, struct view rule) {
    struct command_rule read;
    bool is_of_all = view_equal_ignoring_case(view_slice(rule, 1, rule.size - 1), VIEW("@all"));
    return is_of_all ? NULL : read_rule(commands, rule, &read);
}

static void read_keys(struct rights *rights) {
    struct view rest = buffer_view(&rights->user.keys);
    struct view word;
    struct key_rule rule;
    buffer_clear(&rights->keys);
    while (words_next(&rest, &word)) {
        if (key_rule_read(word, &rule.uses, &rule.pattern)) {
            buffer_append(&rights->keys, &rule, sizeof(rule));
        }
    }
}

void rights_read(struct rights *rights, const struct command_index *commands, struct view rules) {
    struct view word;
    struct command_rule rule;
    memset(rights->known, 0, sizeof(rights->known));
    rights->looks_at_arguments = false;
    buffer_clear(&rights->rules);
    buffer_append_view(&rights->rules, rules);
    buffer_clear(&rights->commands);
    user_release(&rights->user);
    user_init(&rights->user);
    (void)user_read(&rights->user, rules);
    struct view rest = buffer_view(&rights->user.commands);
    while (words_next(&rest, &word)) {
        /* A member of a later version may know more commands. */
        if (read_rule(commands, word, &rule) == NULL && (rule.categories != 0 || rule.command != NULL)) {
            buffer_append(&rights->commands, &rule, sizeof(rule));
            rights->looks_at_arguments = rights->looks_at_arguments || rule.first_argument.size > 0;
        }
    }
    read_keys(rights);
    rights->has_all = rights->user.has_all_keys && rights->user.has_all_channels && rights->user.begins_with_all &&
                      buffer_size(&rights->commands) == 0;
}

/* ---- a command that came ---- */

static bool is_about(const struct command_rule *rule, const struct command *command, uint32_t categories,
                     const struct view *arguments, size_t count) {
    if (rule->categories != 0) {
        return (categories & rule->categories) != 0;
    }
    if (rule->first_argument.size > 0) {
        return command == rule->command && count > 1 && view_equal_ignoring_case(arguments[1], rule->first_argument);
    }
    return command == rule->command ||
           (command->parent != NULL && rule->command->parent == NULL &&
            view_equal(view_of_string(command->parent), view_of_string(rule->command->name)));
}

static bool find_command(const struct rights *rights, const struct command *command, const struct view *arguments,
                         size_t count) {
    struct view bytes = buffer_view(&rights->commands);
    const struct command_rule *rules = (const void *)bytes.data;
    uint32_t categories = command_categories(command);
    for (size_t i = bytes.size / sizeof(*rules); i > 0; i--) {
        if (is_about(&rules[i - 1], command, categories, arguments, count)) {
            return rules[i - 1].allows;
        }
    }
    return rights->user.begins_with_all;
}

/* Most users run few commands, again and again. */
static bool have_command(struct rights *rights, const struct command *command, const struct view *arguments,
                         size_t count) {
    struct known_right *known = &rights->known[(uintptr_t)command / sizeof(*command) % RIGHTS_KNOWN];
    if (known->command != command || rights->looks_at_arguments) {
        *known = (struct known_right){command, find_command(rights, command, arguments, count)};
    }
    return known->is_allowed;
}

bool rights_have_key(const struct rights *rights, unsigned uses, struct view key) {
    struct view bytes = buffer_view(&rights->keys);
    const struct key_rule *rules = (const void *)bytes.data;
    for (size_t i = 0; i < bytes.size / sizeof(*rules); i++) {
        if ((rules[i].uses & uses) == uses && pattern_matches(rules[i].pattern, key, CASE_COUNTS)) {
            return true;
        }
    }
    return rights->user.has_all_keys;
}

bool rights_read_all_keys(const struct rights *rights) {
    struct view bytes = buffer_view(&rights->keys);
    const struct key_rule *rules = (const void *)bytes.data;
    for (size_t i = 0; i < bytes.size / sizeof(*rules); i++) {
        if ((rules[i].uses & USER_READS) != 0 && view_equal(rules[i].pattern, VIEW("*"))) {
            return true;
        }
    }
    return rights->user.has_all_keys;
}

bool rights_have_channel(const struct rights *rights, struct view channel, bool is_pattern) {
    struct view rest = buffer_view(&rights->user.channels);
    struct view word;
    while (words_next(&rest, &word)) {
        struct view pattern = view_slice(word, 1, word.size - 1);
        if (is_pattern ? view_equal(pattern, channel) : pattern_matches(pattern, channel, CASE_COUNTS)) {
            return true;
        }
    }
    return rights->user.has_all_channels;
}

/* As Redis: to look whether a key is there any right to it will do. */
static unsigned uses_of(uint32_t key_flags) {
    const uint32_t writes = KEY_INSERT | KEY_DELETE | KEY_UPDATE;
    return ((key_flags & KEY_ACCESS) != 0 ? USER_READS : 0U) | ((key_flags & writes) != 0 ? USER_WRITES : 0U);
}

/* XCLAIM and XAUTOCLAIM reply with entries, although their key flags in Redis say that they only write. */
static bool is_claim(const struct command *command) {
    const struct view name = view_of_string(command->name);
    return view_equal(name, VIEW("xclaim")) || view_equal(name, VIEW("xautoclaim"));
}

/* ZADD with INCR replies with the new score, although its key flags, which are those of Redis, say that it only writes.
 * The options end at the first score, so a member named "incr" does not count. */
static bool is_zadd_incr(const struct command *command, const struct view *arguments, size_t count) {
    static const char *const other_options[] = {"nx", "xx", "gt", "lt", "ch"};
    bool is_option = view_equal(view_of_string(command->name), VIEW("zadd"));
    for (size_t i = 2; is_option && i < count; i++) {
        if (view_equal_ignoring_case(arguments[i], VIEW("incr"))) {
            return true;
        }
        is_option = false;
        for (size_t j = 0; j < sizeof(other_options) / sizeof(other_options[0]); j++) {
            is_option = is_option || view_equal_ignoring_case(arguments[i], view_of_string(other_options[j]));
        }
    }
    return false;
}

/* Whether one rule lets the user read every key with the prefix: it matches the prefix, and ends with a wildcard star.
 * After a bracket or a backslash, the star might be a literal. */
static bool reads_prefix(const struct rights *rights, struct view prefix) {
    struct view bytes = buffer_view(&rights->keys);
    const struct key_rule *rules = (const void *)bytes.data;
    for (size_t i = 0; i < bytes.size / sizeof(*rules); i++) {
        const struct view glob = rules[i].pattern;
        const bool is_open_ended = glob.size > 0 && glob.data[glob.size - 1] == '*' &&
                                   view_find(glob, '[') == glob.size && view_find(glob, '\\') == glob.size;
        if ((rules[i].uses & USER_READS) != 0 && is_open_ended && pattern_matches(glob, prefix, CASE_COUNTS)) {
            return true;
        }
    }
    return false;
}

static enum denial check_keys(const struct rights *rights, const struct command *command, const struct view *arguments,
                              size_t count, struct view *ret_key) {
    if (rights->user.has_all_keys) {
        return DENIED_NOTHING;
    }
    /* Neither names a key, but a flush deletes every key and MONITOR shows what is written to every key. */
    if (command->run == run_flushall || (command->run == run_monitor && !rights_read_all_keys(rights))) {
        *ret_key = VIEW("*");
        return DENIED_KEY;
    }
    uint32_t extra_flags = is_zadd_incr(command, arguments, count) || is_claim(command) ? KEY_ACCESS : 0;
    for (size_t key = command_next_key(command, arguments, count, 0); key != 0;
         key = command_next_key(command, arguments, count, key)) {
        uint32_t flags = command_key_flags(command, arguments, count, key) | extra_flags;
        if (!rights_have_key(rights, uses_of(flags), arguments[key])) {
            *ret_key = arguments[key];
            return DENIED_KEY;
        }
    }
    for (size_t i = 0; command_sorts(command) && (i = command_next_pattern(arguments, count, i)) != 0;) {
        if (!reads_prefix(rights, view_slice(arguments[i], 0, view_find(arguments[i], '*')))) {
            *ret_key = arguments[i];
            return DENIED_KEY;
        }
    }
    return DENIED_NOTHING;
}

static enum denial check_channels(const struct rights *rights, const struct command *command,
                                  const struct view *arguments, size_t count, struct view *ret_channel) {
    bool is_listening =
        command->run == run_subscribe || command->run == run_psubscribe || command->run == run_ssubscribe;
    bool is_telling = command->run == run_publish || command->run == run_spublish;
    size_t end = is_listening ? count : is_telling ? 2 : 0;
    for (size_t i = 1; i < end; i++) {
        if (!rights_have_channel(rights, arguments[i], command->run == run_psubscribe)) {
            *ret_channel = arguments[i];
            return DENIED_CHANNEL;
        }
    }
    return DENIED_NOTHING;
}

enum denial rights_check(struct rights *rights, const struct command *command, const struct view *arguments,
                         size_t count, struct view *ret_object) {
    /* As Redis, these run whatever the rules say: without them nobody could become somebody else. */
    if ((command->flags & COMMAND_NO_AUTH) == 0 && !have_command(rights, command, arguments, count)) {
        return DENIED_COMMAND;
    }
    enum denial denial = check_keys(rights, command, arguments, count, ret_object);
    return denial != DENIED_NOTHING ? denial : check_channels(rights, command, arguments, count, ret_object);
}
