#include "users/access_key.h"

#include "users/words.h"

#define ID_PREFIX VIEW("GRAM")

void access_key_id_write(const uint8_t random[ACCESS_KEY_RANDOM_BYTES], struct buffer *text) {
    static const char base32[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    buffer_append_view(text, ID_PREFIX);
    for (size_t i = 0; i < ACCESS_KEY_RANDOM_BYTES; i++) {
        buffer_append_byte(text, (uint8_t)base32[random[i] % 32]);
    }
}

bool access_key_id_is_valid(struct view id) {
    for (size_t i = 0; i < id.size; i++) {
        if ((id.data[i] < 'A' || id.data[i] > 'Z') && (id.data[i] < '0' || id.data[i] > '9')) {
            return false;
        }
    }
    return id.size == ACCESS_KEY_ID_BYTES;
}

bool access_key_id_looks_issued(struct view id) {
    return id.size == ACCESS_KEY_ID_BYTES && view_equal_ignoring_case(view_slice(id, 0, ID_PREFIX.size), ID_PREFIX);
}

bool rule_is_of_access_key(struct view rule) {
    return view_starts_with(rule, VIEW(ACCESS_KEY_ADDING_RULE)) ||
           view_starts_with(rule, VIEW(ACCESS_KEY_REMOVING_RULE));
}

bool access_keys_next(struct view *rules, struct view *ret_id) {
    const struct view prefix = VIEW(ACCESS_KEY_ADDING_RULE);
    for (struct view word; words_next(rules, &word);) {
        if (view_starts_with(word, prefix)) {
            *ret_id = view_slice(word, prefix.size, word.size - prefix.size);
            return true;
        }
    }
    return false;
}

bool access_key_find(struct view table, struct view id, struct user_line *ret_user) {
    struct view rest = users_all(table);
    while (users_next(&rest, ret_user)) {
        struct view rules = ret_user->rules;
        for (struct view other; access_keys_next(&rules, &other);) {
            if (view_equal(other, id)) {
                return true;
            }
        }
    }
    return false;
}
