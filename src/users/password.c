#include "users/password.h"

#include "base/text/ascii.h"
#include "base/text/decimal.h"
#include "users/words.h"

bool hexadecimal_read(struct view text, uint8_t *ret_bytes, size_t size) {
    for (size_t i = 0; i < text.size; i++) {
        if (ascii_lower(text.data[i]) != text.data[i]) {
            return false;
        }
    }
    return hex_decode(text, ret_bytes, size);
}

void hexadecimal_write(const uint8_t *bytes, size_t size, struct buffer *text) {
    hex_encode(view_of(bytes, size), buffer_reserve(text, 2 * size));
    buffer_commit(text, 2 * size);
}

static bool number_read(struct view text, uint64_t least, uint64_t most, uint8_t *ret) {
    uint64_t number;
    if (!view_to_uint64(text, &number) || number < least || number > most) {
        return false;
    }
    *ret = (uint8_t)number;
    return true;
}

bool password_hash_read(struct view text, struct password_hash *ret_hash) {
    struct password_hash hash = {0};
    bool is_scrypt = view_equal(view_take_until(&text, ':'), VIEW("scrypt"));
    /* 16 MiB and 50 ms at 14, 8 and 1; at most 64 MiB. */
    if (!is_scrypt || !number_read(view_take_until(&text, ':'), 10, 16, &hash.log_n) ||
        !number_read(view_take_until(&text, ':'), 8, 8, &hash.r) ||
        !number_read(view_take_until(&text, ':'), 1, 4, &hash.p) ||
        !hexadecimal_read(view_take_until(&text, ':'), hash.salt, sizeof(hash.salt)) ||
        !hexadecimal_read(text, hash.hash, sizeof(hash.hash))) {
        return false;
    }
    *ret_hash = hash;
    return true;
}

static void number_write(uint8_t number, struct buffer *text) {
    text_append_number(text, number);
    buffer_append_byte(text, ':');
}

static void password_hash_write(const struct password_hash *hash, struct buffer *text) {
    buffer_append_view(text, VIEW("scrypt:"));
    number_write(hash->log_n, text);
    number_write(hash->r, text);
    number_write(hash->p, text);
    hexadecimal_write(hash->salt, sizeof(hash->salt), text);
    buffer_append_byte(text, ':');
    hexadecimal_write(hash->hash, sizeof(hash->hash), text);
}

/* ---- questions ---- */

void password_question_write(struct buffer *buffer, const struct password_question *question) {
    write_u8(buffer, question->is_digest ? 1 : 0);
    write_sized(buffer, question->user);
    write_sized(buffer, question->password);
    write_sized(buffer, question->words);
}

bool password_question_read(struct view bytes, struct password_question *ret_question) {
    struct reader reader = reader_of(bytes);
    ret_question->is_digest = read_u8(&reader) != 0;
    ret_question->user = read_sized(&reader);
    ret_question->password = read_sized(&reader);
    ret_question->words = read_sized(&reader);
    return reader_finished(&reader) &&
           (!ret_question->is_digest || ret_question->password.size == PASSWORD_DIGEST_BYTES);
}

static bool is_made_alike(const struct password_hash *a, const struct password_hash *b) {
    return a->log_n == b->log_n && a->r == b->r && a->p == b->p && memcmp(a->salt, b->salt, sizeof(a->salt)) == 0;
}

/* Without a hint, by the time that it takes, at how much of it is right. */
static bool is_same_hash(const uint8_t a[PASSWORD_HASH_BYTES], const uint8_t b[PASSWORD_HASH_BYTES]) {
    uint8_t difference = 0;
    for (size_t i = 0; i < PASSWORD_HASH_BYTES; i++) {
        difference |= a[i] ^ b[i];
    }
    return difference == 0;
}

static void begin_own(const struct password_question *question, const struct password_means *means,
                      struct password_hash *own) {
    uint8_t digest[PASSWORD_DIGEST_BYTES];
    struct buffer text = {0};
    write_sized(&text, means->cluster);
    write_bytes(&text, question->user);
    means->digest(buffer_view(&text), digest);
    buffer_release(&text);
    *own = (struct password_hash){.log_n = PASSWORD_LOG_N, .r = PASSWORD_R, .p = PASSWORD_P};
    memcpy(own->salt, digest, sizeof(own->salt));
}

void password_answer_write(const struct password_question *question, const struct password_means *means,
                           struct buffer *answer) {
    uint8_t digest[PASSWORD_DIGEST_BYTES];
    struct password_hash own;
    struct password_hash made;
    struct password_hash kept;
    struct view rest = question->words;
    struct view word;
    if (question->is_digest) {
        memcpy(digest, question->password.data, sizeof(digest));
    } else {
        means->digest(question->password, digest);
    }
    begin_own(question, means, &own);
    means->derive(&own, digest, own.hash);
    made = own;
    while (words_next(&rest, &word)) {
        if (word.data[0] != '#' || !password_hash_read(view_slice(word, 1, word.size - 1), &kept)) {
            continue;
        }
        if (!is_made_alike(&made, &kept)) {
            made = kept;
            means->derive(&made, digest, made.hash);
        }
        if (is_same_hash(made.hash, kept.hash)) {
            write_u8(answer, 1);
            write_bytes(answer, word);
            return;
        }
    }
    write_u8(answer, 0);
    buffer_append_byte(answer, '#');
    password_hash_write(&own, answer);
}

bool password_answer_read(struct view bytes, struct password_answer *ret_answer) {
    if (bytes.size < 2) {
        return false;
    }
    ret_answer->is_known = bytes.data[0] != 0;
    ret_answer->word = view_slice(bytes, 1, bytes.size - 1);
    return true;
}

/* ---- without cost ---- */

static void plain_digest(struct view bytes, uint8_t ret_digest[PASSWORD_DIGEST_BYTES]) {
    struct digest print = hash128(bytes);
    memcpy(ret_digest, &print, sizeof(print));
    memcpy(ret_digest + sizeof(print), &print, sizeof(print));
}

static void plain_derive(const struct password_hash *how, const uint8_t digest[PASSWORD_DIGEST_BYTES],
                         uint8_t ret_hash[PASSWORD_HASH_BYTES]) {
    for (size_t i = 0; i < PASSWORD_HASH_BYTES; i++) {
        ret_hash[i] = digest[i] ^ how->salt[i % PASSWORD_SALT_BYTES];
    }
}

const struct password_means password_means_of_nothing = {.digest = plain_digest, .derive = plain_derive};
