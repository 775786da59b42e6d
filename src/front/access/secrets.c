#include "front/access/secrets.h"

#include "base/text/ascii.h"
#include "front/backup_records.h"
#include "front/commands/commands.h"
#include "front/commands/admin/keyspaces.h"
#include "front/monitoring/latency.h"
#include "front/notifications.h"
#include "front/shared_settings.h"

static bool is_word(struct view argument, const char *word) {
    return view_equal_ignoring_case(argument, view_of_string(word));
}

static bool contains(struct view text, struct view part) {
    enum { SEARCHED_BYTES = 128 };
    for (text = view_truncated(text, SEARCHED_BYTES); text.size >= part.size; text = view_from(text, 1)) {
        if (view_equal_ignoring_case(view_truncated(text, part.size), part)) {
            return true;
        }
    }
    return false;
}

static bool is_secret_of_hello(const struct view *arguments, size_t place) {
    int64_t protocol;
    if (place == 1) {
        return !is_word(arguments[1], "auth") && !(arguments[1].size == 1 && view_to_int64(arguments[1], &protocol));
    }
    if (is_word(arguments[place - 1], "auth") || is_word(arguments[place - 2], "auth")) {
        return true;
    }
    return !is_word(arguments[place], "auth") && !is_word(arguments[place], "setname") &&
           !is_word(arguments[place - 1], "setname");
}

static bool is_harmless_setting(struct view name) {
    bool is_harmless = is_budget_setting(name) || is_word(name, NOTIFY_SETTING) ||
                       is_word(name, BACKUP_MAX_AGE_SETTING) || is_word(name, TABLE_LIMITS_SETTING);
    for (unsigned i = 0; i < LATENCY_SETTINGS; i++) {
        const char *other_name = latency_settings[i].other_name;
        is_harmless =
            is_harmless || is_word(name, latency_settings[i].name) || (other_name != NULL && is_word(name, other_name));
    }
    return is_harmless;
}

/* The first other setting hides all that follows it, because a password with a space looks like more settings. */
static bool is_secret_of_config_set(const struct view *arguments, size_t place) {
    enum { SHOWN_ARGUMENTS_MAX = 32 };
    size_t name = 2;
    while (name <= place && name < SHOWN_ARGUMENTS_MAX && is_harmless_setting(arguments[name])) {
        name += 2;
    }
    bool is_secret = place > name;
    for (size_t i = 0; place == name && i < arguments[name].size; i++) {
        is_secret = is_secret || !(ascii_is_letter(arguments[name].data[i]) || arguments[name].data[i] == '-');
    }
    return is_secret;
}

static bool is_secret(const struct command *command, const struct view *arguments, size_t place) {
    if (command->run == run_auth) {
        return true;
    }
    if (command->run == run_hello) {
        return is_secret_of_hello(arguments, place);
    }
    if (command->run == run_config_set) {
        return is_secret_of_config_set(arguments, place);
    }
    /* The others show a user's name, or the name of the command that they examine. ACL DRYRUN shows both. */
    const struct view argument = arguments[place];
    return place > (command->run == run_acl_dryrun ? 3 : 2) || view_find(argument, '>') < argument.size ||
           view_find(argument, ' ') < argument.size;
}

struct view secret_shown(const struct command *command, const struct view *arguments, size_t place) {
    bool is_hidden = (command->flags & COMMAND_SECRET) != 0 && place > 0 && is_secret(command, arguments, place);
    return is_hidden ? VIEW(SECRET_REDACTED) : arguments[place];
}

struct view secret_shown_rule(const struct view *rules, size_t place) {
    const struct view signs = VIEW("+-~%&(");
    const struct view rule = rules[place];
    const bool is_of_rights = rule.size > 0 && view_find(signs, rule.data[0]) < signs.size &&
                              view_find(rule, '>') == rule.size && view_find(rule, '<') == rule.size;
    const bool follows_sign = place > 0 && (is_word(rules[place - 1], ">") || is_word(rules[place - 1], "<"));
    return is_of_rights && !follows_sign ? rule : VIEW(SECRET_REDACTED);
}

/* AUTH with a letter too many or too few, a wrong one, or two in the wrong order. */
static bool resembles_auth(struct view name) {
    const int letters =
        contains(name, VIEW("a")) + contains(name, VIEW("u")) + contains(name, VIEW("t")) + contains(name, VIEW("h"));
    return name.size <= 5 && letters >= 3;
}

bool secret_may_be_among(const struct view *arguments, size_t count) {
    enum { SEARCHED_ARGUMENTS = 64 };
    bool may_be = resembles_auth(arguments[0]);
    for (size_t i = 0; i < count && i < SEARCHED_ARGUMENTS && !may_be; i++) {
        may_be = contains(arguments[i], VIEW("auth")) || contains(arguments[i], VIEW("pass")) ||
                 contains(arguments[i], VIEW("secret")) || contains(arguments[i], VIEW("setuser")) ||
                 view_starts_with(arguments[i], VIEW(">"));
    }
    return may_be;
}

void secrets_hide(struct call *call) {
    struct view *typed = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    for (size_t i = 0; i < call->count; i++) {
        typed[i] = secret_shown(call->command, call->arguments, i);
    }
    call->front->latency.typed = typed;
}
