#include "server/config/config_users.h"

#include "server/security/hashing.h"
#include "users/table.h"
#include "users/user.h"

/* A password that is told is hashed. What is wrong with a rule the parser has found. */
static void apply_rule(struct user *user, struct view cluster, struct view name, struct view rule) {
    uint8_t digest[PASSWORD_DIGEST_BYTES];
    bool is_hash = rule.size > 0 && rule.data[0] == '#' && !view_starts_with(rule, VIEW("#scrypt:"));
    if (rule.size == 0 || (rule.data[0] != '>' && !is_hash)) {
        (void)user_apply(user, rule);
        return;
    }
    struct password_question question = {
        .user = name, .password = view_slice(rule, 1, rule.size - 1), .is_digest = is_hash};
    if (is_hash && hexadecimal_read(question.password, digest, sizeof(digest))) {
        question.password = view_of(digest, sizeof(digest));
    }
    const struct password_means means = hashing_means(cluster);
    struct password_answer answer;
    struct buffer told = {0};
    password_answer_write(&question, &means, &told);
    bool is_answer = password_answer_read(buffer_view(&told), &answer);
    ENSURE(is_answer);
    (void)user_apply(user, answer.word);
    buffer_release(&told);
}

static void add_user(const struct config *config, struct view name, struct view rules, struct buffer *table) {
    struct view cluster = view_of(&config->secrets.cluster, sizeof(config->secrets.cluster));
    struct reader reader = reader_of(rules);
    struct user_line line;
    struct user user;
    struct buffer next = {0};
    user_init(&user);
    if (users_find(buffer_view(table), name, &line)) {
        (void)user_read(&user, line.rules);
    }
    while (reader_left(&reader) > 0) {
        apply_rule(&user, cluster, name, read_sized(&reader));
    }
    users_put(buffer_view(table), name, &user, &next);
    buffer_swap(&next, table);
    buffer_release(&next);
    user_release(&user);
}

void config_users(const struct config *config, struct buffer *ret_table) {
    const struct buffer *const said[] = {&config->users, &config->password};
    for (size_t i = 0; i < sizeof(said) / sizeof(said[0]); i++) {
        struct reader reader = reader_of(buffer_view(said[i]));
        while (reader_left(&reader) > 0) {
            struct view name = read_sized(&reader);
            add_user(config, name, read_sized(&reader), ret_table);
        }
    }
}
