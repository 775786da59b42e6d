/* `requirepass` and `user NAME rule...`: the users with whom a cluster is born. The lines are split apart from others,
 * since they may have any number of words, and the SHA-256 of a password begins as a comment does. */
#include "front/access/rights.h"
#include "server/config/environment.h"
#include "server/config/parser.h"
#include "users/access_key.h"
#include "users/password.h"
#include "users/table.h"
#include "users/user.h"
#include "users/words.h"

static bool is_blank(uint8_t byte) {
    return byte == ' ' || byte == '\t';
}

/* Alone, since the SHA-256 of a password begins so too. */
static bool is_comment(struct view word) {
    return view_equal(word, VIEW("#"));
}

/* The next word, without the double quotes around it. False at the end of the line; an open quote is part of the word.
 */
static bool take_word(struct view *line, struct view *ret_word) {
    size_t at = 0;
    while (at < line->size && is_blank(line->data[at])) {
        at++;
    }
    size_t begin = at;
    bool is_quoted = at < line->size && line->data[at] == '"';
    if (is_quoted) {
        size_t inside = view_find(view_slice(*line, at + 1, line->size - at - 1), '"');
        size_t end = at + 1 + inside;
        is_quoted = end < line->size && (end + 1 == line->size || is_blank(line->data[end + 1]));
        begin = is_quoted ? at + 1 : at;
        at = is_quoted ? end : at;
    }
    while (!is_quoted && at < line->size && !is_blank(line->data[at])) {
        at++;
    }
    *ret_word = view_slice(*line, begin, at - begin);
    size_t used = is_quoted ? at + 1 : at;
    *line = view_slice(*line, used, line->size - used);
    return is_quoted || (ret_word->size > 0 && !is_comment(*ret_word));
}

bool is_line_of_users(struct view line) {
    struct view word;
    return take_word(&line, &word) && (word_is(word, "user") || word_is(word, "requirepass"));
}

/* ---- rules ---- */

static const char no_hash[] =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";

static const char *check_rule(const struct command_index *commands, struct user *user, struct view rule) {
    uint8_t digest[PASSWORD_DIGEST_BYTES];
    bool is_hash = rule.size > 0 && rule.data[0] == '#' && !view_starts_with(rule, VIEW("#scrypt:"));
    if (is_hash) {
        return hexadecimal_read(view_slice(rule, 1, rule.size - 1), digest, sizeof(digest)) ? NULL : no_hash;
    }
    if (rule.size > 0 && rule.data[0] == '>') {
        return NULL;
    }
    if (rule_is_of_access_key(rule)) {
        return "Access keys cannot be set in the configuration; use GRAMME.ACCESSKEY CREATE";
    }
    if (rule_is_rate_limit(rule)) {
        return "Rate limits cannot be set in the configuration; use ACL SETUSER";
    }
    const char *problem = command_rule_problem(commands, rule);
    return problem != NULL ? problem : user_apply(user, rule);
}

/* ---- lines ---- */

static bool is_there(const struct buffer *users, struct view name) {
    struct reader reader = reader_of(buffer_view(users));
    bool is_same = false;
    while (!is_same && reader_left(&reader) > 0) {
        is_same = view_equal(read_sized(&reader), name);
        (void)read_sized(&reader);
    }
    return is_same;
}

bool parse_password(struct parser *parser, struct view password) {
    struct buffer rules = {0};
    if (buffer_size(&parser->config.password) > 0) {
        return parser_fail(parser, "'requirepass' is set twice");
    }
    if (!environment_expand_password(parser, &password, 0)) {
        return false;
    }
    write_sized(&rules, VIEW("resetpass"));
    if (password.size == 0) {
        write_sized(&rules, VIEW("nopass"));
    } else {
        write_varint(&rules, password.size + 1);
        buffer_append_byte(&rules, '>');
        buffer_append_view(&rules, password);
    }
    write_sized(&parser->config.password, VIEW("default"));
    write_sized(&parser->config.password, buffer_view(&rules));
    buffer_release(&rules);
    return true;
}

static bool expand_rule(struct parser *parser, struct view *rule) {
    bool is_password = view_starts_with(*rule, VIEW(">")) || view_starts_with(*rule, VIEW("<"));
    return is_password ? environment_expand_password(parser, rule, 1) : environment_expand(parser, rule);
}

static bool parse_rules(struct parser *parser, struct view name, struct view line, struct buffer *rules) {
    struct command_index commands;
    struct user user;
    struct view rule;
    const char *problem = NULL;
    user_init(&user);
    command_index_init(&commands);
    write_sized(rules, VIEW("reset"));
    struct buffer joined = {0};
    bool is_good = true;
    while (problem == NULL && take_word(&line, &rule) && (is_good = expand_rule(parser, &rule))) {
        if (rule_is_open_selector(buffer_view(&joined))) {
            buffer_append_byte(&joined, ' ');
        } else {
            buffer_clear(&joined);
        }
        buffer_append_view(&joined, rule);
        if (!rule_is_open_selector(buffer_view(&joined))) {
            problem = check_rule(&commands, &user, buffer_view(&joined));
            write_sized(rules, buffer_view(&joined));
        }
    }
    rule = buffer_view(&joined);
    problem = rule_is_open_selector(rule) ? "Unmatched parenthesis in selector" : problem;
    is_good =
        is_good && (problem == NULL || parser_fail(parser, "user %.*s: '%.*s': %s", SHOWN(name), SHOWN(rule), problem));
    buffer_release(&joined);
    user_release(&user);
    return is_good;
}

static bool parse_user(struct parser *parser, struct view line) {
    struct view name;
    struct buffer rules = {0};
    bool has_name = take_word(&line, &name);
    if (has_name && !environment_expand(parser, &name)) {
        return false;
    }
    if (!has_name || !word_is_one(name) || name.size > USERS_NAME_BYTES_MOST) {
        return parser_fail(parser,
                           "expected 'user NAME [rule ...]', for example: user alice on >password ~cart:* +@read");
    }
    if (is_there(&parser->config.users, name)) {
        return parser_fail(parser, "user '%.*s' is defined twice", SHOWN(name));
    }
    bool is_good = parse_rules(parser, name, line, &rules);
    if (is_good) {
        write_sized(&parser->config.users, name);
        write_sized(&parser->config.users, buffer_view(&rules));
    }
    buffer_release(&rules);
    return is_good;
}

bool parse_line_of_users(struct parser *parser, struct view line) {
    struct view setting;
    struct view password;
    (void)take_word(&line, &setting);
    if (environment_replaces(parser, setting)) {
        return true;
    }
    if (word_is(setting, "user")) {
        return parse_user(parser, line);
    }
    return take_word(&line, &password) ? parse_password(parser, password)
                                       : parser_fail(parser, "requirepass needs a password");
}
