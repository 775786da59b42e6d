#include "users/words.h"

bool words_next(struct view *words, struct view *ret_word) {
    while (words->size > 0) {
        *ret_word = view_take_until(words, ' ');
        if (ret_word->size > 0) {
            return true;
        }
    }
    return false;
}

size_t words_count(struct view words) {
    size_t count = 0;
    for (struct view word; words_next(&words, &word);) {
        count++;
    }
    return count;
}

bool words_have(struct view words, struct view word) {
    struct view other;
    while (words_next(&words, &other)) {
        if (view_equal(other, word)) {
            return true;
        }
    }
    return false;
}

void words_add(struct buffer *words, struct view word) {
    buffer_append_view(words, word);
    buffer_append_byte(words, ' ');
}

bool words_remove(struct buffer *words, struct view word) {
    struct buffer kept = {0};
    struct view rest = buffer_view(words);
    struct view other;
    bool was_there = false;
    while (words_next(&rest, &other)) {
        if (view_equal(other, word)) {
            was_there = true;
        } else {
            words_add(&kept, other);
        }
    }
    buffer_swap(words, &kept);
    buffer_release(&kept);
    return was_there;
}

bool word_is_one(struct view word) {
    for (size_t i = 0; i < word.size; i++) {
        uint8_t byte = word.data[i];
        if (byte == '\0' || byte == ' ' || (byte >= '\t' && byte <= '\r')) {
            return false;
        }
    }
    return word.size > 0;
}
