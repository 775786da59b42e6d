#include "users/user.h"

#include "base/text/decimal.h"
#include "base/hashing/hash.h"
#include "users/access_key.h"
#include "users/password.h"
#include "users/words.h"

static const char syntax_error[] = "Syntax error";

void user_init(struct user *user) {
    *user = (struct user){0};
}

size_t user_selector_count(const struct user *user) {
    return 1 + buffer_size(&user->selectors) / sizeof(struct selector);
}

const struct selector *user_selector(const struct user *user, size_t index) {
    return index == 0 ? &user->root : (const struct selector *)(const void *)user->selectors.data + (index - 1);
}

static void selector_release(struct selector *selector) {
    buffer_release(&selector->keys);
    buffer_release(&selector->channels);
    buffer_release(&selector->commands);
}

static void clear_selectors(struct user *user) {
    struct selector *selectors = (void *)user->selectors.data;
    for (size_t i = 0; i + 1 < user_selector_count(user); i++) {
        selector_release(&selectors[i]);
    }
    buffer_clear(&user->selectors);
}

void user_release(struct user *user) {
    clear_selectors(user);
    selector_release(&user->root);
    buffer_release(&user->selectors);
    buffer_release(&user->passwords);
    buffer_release(&user->access_keys);
}

static void set_password_need(struct user *user, bool needs_none) {
    user->needs_no_password = needs_none;
    buffer_clear(&user->passwords);
}

static void set_all_keys(struct selector *selector, bool has_all) {
    selector->has_all_keys = has_all;
    buffer_clear(&selector->keys);
}

static void set_all_channels(struct selector *selector, bool has_all) {
    selector->has_all_channels = has_all;
    buffer_clear(&selector->channels);
}

static void set_all_commands(struct selector *selector, bool has_all) {
    selector->begins_with_all = has_all;
    buffer_clear(&selector->commands);
}

/* ---- rules that are words ---- */

static bool is(struct view rule, const char *word) {
    return view_equal_ignoring_case(rule, view_of_string(word));
}

/* These two return false for any other rule. */
static bool apply_selector_word(struct selector *selector, struct view rule) {
    if (is(rule, "allkeys") || is(rule, "~*") || is(rule, "resetkeys")) {
        set_all_keys(selector, !is(rule, "resetkeys"));
    } else if (is(rule, "allchannels") || is(rule, "&*") || is(rule, "resetchannels")) {
        set_all_channels(selector, !is(rule, "resetchannels"));
    } else if (is(rule, "allcommands") || is(rule, "+@all")) {
        set_all_commands(selector, true);
    } else if (is(rule, "nocommands") || is(rule, "-@all")) {
        set_all_commands(selector, false);
    } else {
        return false;
    }
    return true;
}

static bool apply_user_word(struct user *user, struct view rule) {
    if (is(rule, "on") || is(rule, "off")) {
        user->is_on = is(rule, "on");
    } else if (is(rule, "nopass") || is(rule, "resetpass")) {
        set_password_need(user, is(rule, "nopass"));
    } else if (is(rule, "clearselectors")) {
        clear_selectors(user);
    } else if (is(rule, "reset")) {
        user_release(user);
        user_init(user);
    } else {
        return rule.size == 0 || is(rule, "sanitize-payload") || is(rule, "skip-sanitize-payload"); /* always done */
    }
    return true;
}

static const char *apply_access_key(struct user *user, struct view rule) {
    const size_t colon = view_find(rule, ':');
    const struct view id = view_slice(rule, colon + 1, rule.size - colon - 1);
    if (!access_key_id_is_valid(id)) {
        return "An access key's id has 20 capital letters or digits";
    }
    struct buffer word = {0};
    buffer_append_view(&word, VIEW(ACCESS_KEY_ADDING_RULE));
    buffer_append_view(&word, id);
    (void)words_remove(&user->access_keys, buffer_view(&word));
    if (view_equal(rule, buffer_view(&word))) {
        words_add(&user->access_keys, rule);
    }
    buffer_release(&word);
    return NULL;
}

#define RATE_RULE "ratelimit:"

static bool rule_is_rate_limit(struct view rule) {
    const size_t size = VIEW(RATE_RULE).size;
    return rule.size >= size && is(view_slice(rule, 0, size), RATE_RULE);
}

uint64_t user_limit_id(struct view name) {
    return hash64(name, 0);
}

static const char *apply_rate_limit(struct user *user, struct view rule) {
    enum { RATE_MAX = 1000000000 };
    uint64_t rate = 0;
    (void)view_take_until(&rule, ':');
    if (!view_to_uint64(rule, &rate) || rate > RATE_MAX) {
        return "A rate limit is a number of commands a second up to 1000000000, or 0 for no limit";
    }
    user->rate_per_s = (uint32_t)rate;
    return NULL;
}

/* ---- rules that begin with a sign ---- */

static const char *apply_password(struct user *user, struct view rule) {
    struct view password = view_slice(rule, 1, rule.size - 1);
    struct password_hash hash;
    if (!password_hash_read(password, &hash)) {
        return syntax_error;
    }
    struct buffer word = {0};
    buffer_append_byte(&word, '#');
    buffer_append_view(&word, password);
    const char *problem = NULL;
    if (rule.data[0] == '!') {
        bool was_there = words_remove(&user->passwords, buffer_view(&word));
        problem = was_there ? NULL : "The password you are trying to remove from the user does not exist";
    } else {
        user->needs_no_password = false;
        if (!words_have(buffer_view(&user->passwords), buffer_view(&word))) {
            words_add(&user->passwords, buffer_view(&word));
        }
    }
    buffer_release(&word);
    return problem;
}

bool key_rule_read(struct view rule, unsigned *ret_uses, struct view *ret_pattern) {
    unsigned uses = 0;
    size_t at = 1;
    if (rule.size > 0 && rule.data[0] == '~') {
        uses = USER_READS | USER_WRITES;
    } else if (rule.size > 0 && rule.data[0] == '%') {
        for (; at < rule.size && rule.data[at] != '~'; at++) {
            unsigned use = (rule.data[at] | 0x20) == 'r' ? USER_READS : (rule.data[at] | 0x20) == 'w' ? USER_WRITES : 0;
            if (use == 0 || (uses & use) != 0) {
                return false;
            }
            uses |= use;
        }
        at++;
    }
    if (uses == 0 || at > rule.size) {
        return false;
    }
    *ret_uses = uses;
    *ret_pattern = view_slice(rule, at, rule.size - at);
    return true;
}

static void add_key_rule(struct buffer *keys, unsigned uses, struct view pattern) {
    buffer_append_view(keys, uses == USER_READS ? VIEW("%R~") : uses == USER_WRITES ? VIEW("%W~") : VIEW("~"));
    words_add(keys, pattern);
}

/* "%R~*" and "%W~*" come to this. */
static bool is_of_all_keys(struct view words) {
    return words_have(words, VIEW("~*"));
}

/* A pattern that is there already may be used for more from now on, and keeps its place. */
static const char *apply_key(struct selector *selector, struct view rule) {
    unsigned uses;
    struct view pattern;
    if (selector->has_all_keys) {
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any "
               "effect. "
               "Try 'resetkeys' to start with an empty list of patterns";
    }
    if (!key_rule_read(rule, &uses, &pattern)) {
        return syntax_error;
    }
    struct buffer keys = {0};
    struct view rest = buffer_view(&selector->keys);
    struct view word;
    bool is_there = false;
    while (words_next(&rest, &word)) {
        unsigned other_uses = 0;
        struct view other = {0};
        bool is_same = key_rule_read(word, &other_uses, &other) && view_equal(other, pattern);
        add_key_rule(&keys, is_same ? other_uses | uses : other_uses, other);
        is_there = is_there || is_same;
    }
    if (!is_there) {
        add_key_rule(&keys, uses, pattern);
    }
    buffer_swap(&keys, &selector->keys);
    buffer_release(&keys);
    if (is_of_all_keys(buffer_view(&selector->keys))) {
        set_all_keys(selector, true);
    }
    return NULL;
}

static const char *apply_channel(struct selector *selector, struct view rule) {
    if (selector->has_all_channels) {
        return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any "
               "effect. Try 'resetchannels' to start with an empty list of channels";
    }
    if (!words_have(buffer_view(&selector->channels), rule)) {
        words_add(&selector->channels, rule);
    }
    return NULL;
}

/* A rule about a command takes the place of those about it, and about its subcommands. */
static const char *apply_command(struct selector *selector, struct view rule) {
    struct buffer kept = {0};
    struct view rest = buffer_view(&selector->commands);
    struct view word;
    struct view name = view_slice(rule, 1, rule.size - 1);
    while (words_next(&rest, &word)) {
        struct view other = view_slice(word, 1, word.size - 1);
        bool is_about = other.size >= name.size && view_equal_ignoring_case(view_slice(other, 0, name.size), name) &&
                        (other.size == name.size || other.data[name.size] == '|');
        if (!is_about) {
            words_add(&kept, word);
        }
    }
    for (size_t i = 0; i < rule.size; i++) {
        uint8_t byte = rule.data[i];
        buffer_append_byte(&kept, byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte | 0x20) : byte);
    }
    buffer_append_byte(&kept, ' ');
    buffer_swap(&kept, &selector->commands);
    buffer_release(&kept);
    return NULL;
}

static const char *selector_apply(struct selector *selector, struct view rule) {
    if (apply_selector_word(selector, rule)) {
        return NULL;
    }
    if (!word_is_one(rule)) {
        return syntax_error;
    }
    if (rule.size > USER_PATTERN_BYTES_MOST) {
        return "A rule can be at most 1024 bytes long";
    }
    switch (rule.data[0]) {
    case '~':
    case '%':
        return apply_key(selector, rule);
    case '&':
        return apply_channel(selector, rule);
    case '+':
    case '-':
        return rule.size > 1 ? apply_command(selector, rule) : syntax_error;
    default:
        return syntax_error;
    }
}

static const char *add_selector(struct user *user, struct view rule) {
    struct view rest = view_slice(rule, 1, rule.size - 2);
    struct selector selector = {0};
    const char *problem = NULL;
    for (struct view word; problem == NULL && words_next(&rest, &word);) {
        problem = selector_apply(&selector, word);
        /* Such a word would close the selector when the user's line is read again. */
        if (problem == NULL && word.data[word.size - 1] == ')') {
            problem = "A rule in a selector cannot end with ')'; write '[)]' instead";
        }
    }
    if (problem == NULL) {
        buffer_append(&user->selectors, &selector, sizeof(selector));
    } else {
        selector_release(&selector);
    }
    return problem;
}

const char *user_apply(struct user *user, struct view rule) {
    if (apply_user_word(user, rule)) {
        return NULL;
    }
    if (rule.data[0] == '#' || rule.data[0] == '!') {
        return apply_password(user, rule);
    }
    if (rule_is_of_access_key(rule)) {
        return apply_access_key(user, rule);
    }
    if (rule_is_rate_limit(rule)) {
        return apply_rate_limit(user, rule);
    }
    return rule_is_selector(rule) ? add_selector(user, rule) : selector_apply(&user->root, rule);
}

/* ---- text ---- */

bool user_read(struct user *user, struct view rules) {
    struct view word;
    while (words_next(&rules, &word)) {
        for (struct view next; rule_is_open_selector(word) && words_next(&rules, &next);) {
            word.size = (size_t)(next.data - word.data) + next.size;
        }
        if (user_apply(user, word) != NULL) {
            return false;
        }
    }
    return true;
}

static void write_selector(const struct selector *selector, struct buffer *text) {
    buffer_append_view(text, selector->has_all_keys ? VIEW("~* ") : buffer_view(&selector->keys));
    buffer_append_view(text, selector->has_all_channels ? VIEW("&* ") : VIEW("resetchannels "));
    buffer_append_view(text, buffer_view(&selector->channels));
    buffer_append_view(text, selector->begins_with_all ? VIEW("+@all ") : VIEW("-@all "));
    buffer_append_view(text, buffer_view(&selector->commands));
    buffer_truncate(text, buffer_size(text) - 1);
}

static void write_rights(const struct user *user, struct buffer *text) {
    write_selector(&user->root, text);
    for (size_t i = 1; i < user_selector_count(user); i++) {
        buffer_append_view(text, VIEW(" ("));
        write_selector(user_selector(user, i), text);
        buffer_append_byte(text, ')');
    }
}

void user_write_rights(const struct user *user, struct buffer *text) {
    words_add(text, VIEW("on"));
    write_rights(user, text);
}

void user_write(const struct user *user, struct buffer *text) {
    words_add(text, user->is_on ? VIEW("on") : VIEW("off"));
    if (user->needs_no_password) {
        words_add(text, VIEW("nopass"));
    }
    buffer_append_view(text, buffer_view(&user->passwords));
    buffer_append_view(text, buffer_view(&user->access_keys));
    if (user->rate_per_s != 0) {
        uint8_t digits[DECIMAL_BYTES_MOST];
        buffer_append_view(text, VIEW(RATE_RULE));
        words_add(text, view_of(digits, (size_t)(decimal_store(digits, user->rate_per_s) - digits)));
    }
    write_rights(user, text);
}
