#include "users/table.h"

#include "users/access_key.h"
#include "users/user.h"
#include "users/words.h"

static const char first_table[] = "user default on nopass ~* &* +@all\n";

/* ---- reading ---- */

struct view users_all(struct view table) {
    return table.size == 0 ? view_of_string(first_table) : table;
}

bool users_next(struct view *rest, struct user_line *ret_user) {
    if (rest->size == 0) {
        return false;
    }
    struct view line = view_take_until(rest, '\n');
    struct view words = line;
    struct view user = {0};
    struct view name = {0};
    words_next(&words, &user);
    words_next(&words, &name);
    *ret_user = (struct user_line){.line = line, .name = name, .rules = words};
    return true;
}

/* Lines are in order: each look halves what is left. */
bool users_find(struct view table, struct view name, struct user_line *ret_user) {
    struct view left = users_all(table);
    while (left.size > 0) {
        size_t begin = left.size / 2;
        while (begin > 0 && left.data[begin - 1] != '\n') {
            begin--;
        }
        struct view behind = view_slice(left, begin, left.size - begin);
        (void)users_next(&behind, ret_user);
        int order = view_compare(name, ret_user->name);
        if (order == 0) {
            return true;
        }
        left = order < 0 ? view_slice(left, 0, begin) : behind;
    }
    return false;
}

static bool line_is_valid(const struct user_line *found) {
    struct user user;
    struct buffer text = {0};
    user_init(&user);
    bool is_read = user_read(&user, found->rules);
    buffer_append_view(&text, VIEW("user "));
    words_add(&text, found->name);
    user_write(&user, &text);
    bool is_same = is_read && word_is_one(found->name) && view_equal(buffer_view(&text), found->line);
    buffer_release(&text);
    user_release(&user);
    return is_same;
}

bool users_table_is_valid(struct view table) {
    struct view rest = table;
    struct user_line found;
    struct view before = {0};
    if (table.size > USERS_TABLE_BYTES_MOST || (table.size > 0 && table.data[table.size - 1] != '\n')) {
        return false;
    }
    while (users_next(&rest, &found)) {
        if (view_compare(before, found.name) >= 0 || !line_is_valid(&found)) {
            return false;
        }
        before = found.name;
    }
    return users_find(table, VIEW("default"), &found);
}

/* ---- changes ---- */

enum change_kind { CHANGE_RULES = 1, CHANGE_DELETES = 2 };

void users_change_encode(struct buffer *buffer, const struct users_change *change) {
    write_u8(buffer, change->deletes ? CHANGE_DELETES : CHANGE_RULES);
    write_sized(buffer, change->name);
    write_varint(buffer, change->count);
    for (size_t i = 0; i < change->count; i++) {
        write_sized(buffer, change->words[i]);
    }
}

static void write_user(struct buffer *table, struct view name, const struct user *user) {
    buffer_append_view(table, VIEW("user "));
    words_add(table, name);
    user_write(user, table);
    buffer_append_byte(table, '\n');
}

static void copy_line(struct buffer *table, const struct user_line *user) {
    buffer_append_view(table, user->line);
    buffer_append_byte(table, '\n');
}

static bool apply_rules(struct user *user, struct reader *rules, uint64_t count, struct buffer *ret_problem) {
    for (uint64_t i = 0; i < count; i++) {
        struct view rule = read_sized(rules);
        const char *problem = user_apply(user, rule);
        if (problem != NULL) {
            buffer_append_view(ret_problem, VIEW("ERR Error in ACL SETUSER modifier '"));
            buffer_append_view(ret_problem, rule);
            buffer_append_view(ret_problem, VIEW("': "));
            buffer_append_view(ret_problem, view_of_string(problem));
            return false;
        }
    }
    return true;
}

static bool refuse(struct buffer *ret_problem, struct view problem) {
    buffer_append_view(ret_problem, problem);
    return false;
}

static size_t user_bytes(const struct user *user) {
    enum { SELECTOR_FRAME_BYTES = sizeof("(resetchannels -@all)") };
    size_t bytes = buffer_size(&user->passwords) + buffer_size(&user->access_keys) +
                   (user_selector_count(user) - 1) * SELECTOR_FRAME_BYTES;
    for (size_t i = 0; i < user_selector_count(user); i++) {
        const struct selector *selector = user_selector(user, i);
        bytes += buffer_size(&selector->keys) + buffer_size(&selector->channels) + buffer_size(&selector->commands);
    }
    return bytes;
}

void users_put(struct view table, struct view name, const struct user *user, struct buffer *ret_table) {
    struct user_line found;
    struct view rest = users_all(table);
    bool is_written = false;
    while (users_next(&rest, &found)) {
        int order = view_compare(name, found.name);
        if (order <= 0 && !is_written) {
            write_user(ret_table, name, user);
            is_written = true;
        }
        if (order != 0) {
            copy_line(ret_table, &found);
        }
    }
    if (!is_written) {
        write_user(ret_table, name, user);
    }
}

static bool takes_key_of_another(struct view table, struct view name, struct reader rules, uint64_t count) {
    for (uint64_t i = 0; i < count; i++) {
        struct view rule = read_sized(&rules);
        struct view id;
        struct user_line owner;
        if (rule_is_of_access_key(rule) && access_keys_next(&rule, &id) && access_key_find(table, id, &owner) &&
            !view_equal(owner.name, name)) {
            return true;
        }
    }
    return false;
}

static bool change_user(struct view table, struct view name, struct reader *rules, uint64_t count,
                        struct buffer *ret_table, struct buffer *ret_problem) {
    struct user user;
    struct user_line found;
    if (takes_key_of_another(table, name, *rules, count)) {
        return refuse(ret_problem, VIEW("ERR that access key belongs to another user"));
    }
    user_init(&user);
    if (users_find(table, name, &found)) {
        user_read(&user, found.rules);
    }
    bool is_good = apply_rules(&user, rules, count, ret_problem);
    if (is_good && user_bytes(&user) > USER_BYTES_MOST) {
        is_good = refuse(ret_problem,
                         VIEW("ERR the rules of one user can total at most 65536 bytes; use fewer or shorter rules"));
    }
    if (is_good) {
        users_put(table, name, &user, ret_table);
    }
    user_release(&user);
    return is_good;
}

static bool is_among(struct view name, struct reader names, uint64_t count) {
    for (uint64_t i = 0; i < count; i++) {
        if (view_equal(read_sized(&names), name)) {
            return true;
        }
    }
    return false;
}

static bool delete_users(struct view table, const struct reader *names, uint64_t count, struct buffer *ret_table,
                         struct buffer *ret_problem) {
    struct view rest = users_all(table);
    struct user_line found;
    if (is_among(VIEW("default"), *names, count)) {
        buffer_append_view(ret_problem, VIEW("ERR The 'default' user cannot be removed"));
        return false;
    }
    while (users_next(&rest, &found)) {
        if (!is_among(found.name, *names, count)) {
            copy_line(ret_table, &found);
        }
    }
    return true;
}

bool users_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem) {
    struct reader reader = reader_of(change);
    size_t size_before = buffer_size(ret_table);
    uint8_t kind = read_u8(&reader);
    struct view name = read_sized(&reader);
    uint64_t count = read_varint(&reader);
    struct reader words = reader;
    for (uint64_t i = 0; i < count && !reader.failed; i++) {
        read_sized(&reader);
    }
    if (!reader_finished(&reader) || (kind != CHANGE_RULES && kind != CHANGE_DELETES) || count > USERS_RULES_MOST) {
        return refuse(ret_problem, VIEW("ERR the ACL change is malformed or has more than 1024 rules"));
    }
    if (kind == CHANGE_RULES && (!word_is_one(name) || name.size > USERS_NAME_BYTES_MOST)) {
        return refuse(ret_problem, VIEW("ERR Usernames can't contain spaces or null characters"));
    }
    bool is_good = kind == CHANGE_RULES ? change_user(table, name, &words, count, ret_table, ret_problem)
                                        : delete_users(table, &words, count, ret_table, ret_problem);
    if (is_good && buffer_size(ret_table) - size_before > USERS_TABLE_BYTES_MOST) {
        buffer_truncate(ret_table, size_before);
        return refuse(
            ret_problem,
            VIEW("ERR all users and their rules would exceed the limit of 1 MiB; delete unused users or rules"));
    }
    return is_good;
}
