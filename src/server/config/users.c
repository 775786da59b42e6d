/* `requirepass` and `user NAME rule...`: the users with whom a cluster is created. Any word of these lines may be a
 * misplaced password, so errors give its position and never repeat it. */
#include "front/access/rights.h"
#include "server/config/environment.h"
#include "server/config/parser.h"
#include "users/access_key.h"
#include "users/password.h"
#include "users/table.h"
#include "users/user.h"
#include "users/words.h"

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

bool parse_requirepass(struct parser *parser) {
    const struct words *words = &parser->words;
    if (words->count != 2) {
        return parser_fail(parser, words->count == 1
                                       ? "requirepass needs a password"
                                       : "requirepass takes one password; put one that contains spaces in double "
                                         "quotes, and a space after the # of a comment");
    }
    if (words->word[1].quote == 0 && view_starts_with(words->word[1].text, VIEW(":"))) {
        return parser_fail(parser, "the password starts with ':'; put a space after the ':', or the value in double "
                                   "quotes");
    }
    return parser_check_exact(parser, "the password", &words->word[1]) && parse_password(parser, words->word[1].text);
}

static bool expand_rule(struct parser *parser, struct word *rule) {
    if (rule->quote == 0 && view_equal(rule->text, VIEW(">"))) {
        return parser_fail(parser, "a password must follow its '>' without a space; write \">\" for an empty one");
    }
    const bool is_password = view_starts_with(rule->text, VIEW(">")) || view_starts_with(rule->text, VIEW("<"));
    return is_password ? environment_expand_password(parser, &rule->text, 1) : environment_expand(parser, &rule->text);
}

static bool parse_rules(struct parser *parser, struct buffer *rules) {
    struct command_index commands;
    struct user user;
    const char *problem = NULL;
    user_init(&user);
    command_index_init(&commands);
    write_sized(rules, VIEW("reset"));
    struct buffer joined = {0};
    bool is_good = true;
    size_t next = 2;
    while (problem == NULL && next < parser->words.count &&
           (is_good = expand_rule(parser, &parser->words.word[next]))) {
        if (rule_is_open_selector(buffer_view(&joined))) {
            buffer_append_byte(&joined, ' ');
        } else {
            buffer_clear(&joined);
        }
        buffer_append_view(&joined, parser->words.word[next++].text);
        if (!rule_is_open_selector(buffer_view(&joined))) {
            problem = check_rule(&commands, &user, buffer_view(&joined));
            write_sized(rules, buffer_view(&joined));
        }
    }
    problem = rule_is_open_selector(buffer_view(&joined)) ? "Unmatched parenthesis in selector" : problem;
    is_good =
        is_good && (problem == NULL || parser_fail(parser, "rule %zu after the user's name: %s", next - 2, problem));
    buffer_release(&joined);
    user_release(&user);
    return is_good;
}

static bool parse_name(struct parser *parser, struct view *ret_name) {
    struct word *name = parser->words.count > 1 ? &parser->words.word[1] : NULL;
    /* ACL USERS would show a password that stands in the name's place, or has no space in front of it. */
    const bool has_name = name != NULL && (name->quote != 0 || view_find(name->text, '>') == name->text.size);
    if (has_name && !(parser_check_exact(parser, "the user's name", name) && environment_expand(parser, &name->text))) {
        return false;
    }
    if (!has_name || !word_is_one(name->text) || name->text.size > USERS_NAME_BYTES_MOST) {
        return parser_fail(parser,
                           "expected 'user NAME [rule ...]', for example: user alice on >password ~cart:* +@read");
    }
    *ret_name = name->text;
    return !is_there(&parser->config.users, name->text) || parser_fail(parser, "this user is defined twice");
}

bool parse_user(struct parser *parser) {
    struct view name = {0};
    struct buffer rules = {0};
    const bool is_good = parse_name(parser, &name) && parse_rules(parser, &rules);
    if (is_good) {
        write_sized(&parser->config.users, name);
        write_sized(&parser->config.users, buffer_view(&rules));
    }
    buffer_release(&rules);
    return is_good;
}
