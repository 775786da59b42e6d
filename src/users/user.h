/* A user: who may log in by which passwords, and what he may do then, told in the rule language of Redis' ACL. Rules
 * are applied one after the other, and their order counts. Which commands there are is not known here: rules of
 * commands are kept as they were told, and whoever has a table of commands reads them. */
#ifndef GRAMME_USERS_USER_H
#define GRAMME_USERS_USER_H

#include "base/buffer.h"

enum {
    USER_BYTES_MOST = 64 * 1024,    /* of one user's rules */
    USER_PATTERN_BYTES_MOST = 1024, /* so that comparing a long key with it takes bounded time */
};

/* One set of permissions. A command needs one selector that allows it with all of its keys and channels. */
struct selector {
    bool has_all_keys;
    bool has_all_channels;
    bool begins_with_all;   /* `commands` are exceptions from all commands, or from none */
    struct buffer keys;     /* words (users/words.h): "~p", "%R~p", "%W~p" */
    struct buffer channels; /* "&p" */
    struct buffer commands; /* "+get", "-@dangerous", "+config|get", in lower case */
};

struct user {
    bool is_on;
    bool needs_no_password;    /* any will do */
    struct buffer passwords;   /* "#scrypt:..." (users/password.h) */
    struct buffer access_keys; /* "accesskey:ID" (users/access_key.h) */
    uint32_t rate_per_s;       /* "ratelimit:N": commands and requests in the whole cluster; 0: no limit */
    struct selector root;
    struct buffer selectors; /* struct selector: those in parentheses */
};

/* The root selector comes first. */
size_t user_selector_count(const struct user *user);
const struct selector *user_selector(const struct user *user, size_t index);

/* A selector is one rule, although it may be typed as several words. Returns whether the next word belongs to this one.
 */
static inline bool rule_is_open_selector(struct view rule) {
    return rule.size > 0 && rule.data[0] == '(' && rule.data[rule.size - 1] != ')';
}

static inline bool rule_is_selector(struct view rule) {
    return rule.size > 0 && rule.data[0] == '(' && rule.data[rule.size - 1] == ')';
}

/* Identifies the user's limit in base/load/rate_limiter.h. */
uint64_t user_limit_id(struct view name);

/* What a user may do with keys that match a pattern. */
enum user_key_right { USER_READS = 1 << 0, USER_WRITES = 1 << 1 };

/* "~p", "%R~p", "%RW~p" and the like. */
bool key_rule_read(struct view rule, unsigned *ret_uses, struct view *ret_pattern);

/* A new user: off, and may do nothing. */
void user_init(struct user *user);
void user_release(struct user *user);

/* Applies one rule. What is wrong with it, in the words of Redis, or NULL. Passwords must be scrypt's already. */
const char *user_apply(struct user *user, struct view rule);
/* Applies rules with blanks between them, as user_write() writes them. False: something is wrong with one. */
bool user_read(struct user *user, struct view rules);
/* Appends what he may do alone: "on ~cart:* resetchannels -@all +get", of a user who is on. */
void user_write_rights(const struct user *user, struct buffer *text);
/* Appends the rules that make such a user of a new one: "on #scrypt:... ~cart:* resetchannels -@all +get". */
void user_write(const struct user *user, struct buffer *text);

#endif
