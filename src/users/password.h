/* How a password is kept: scrypt (RFC 7914) of its SHA-256, with a salt and its parameters beside it, since tables of
 * users leak by backups and pasted lists. In text "scrypt:14:8:1:SALT:HASH": log2 N, r, p, and both in hexadecimal. */
#ifndef GRAMME_USERS_PASSWORD_H
#define GRAMME_USERS_PASSWORD_H

#include "base/codec.h"

enum {
    PASSWORD_DIGEST_BYTES = 32, /* SHA-256 */
    PASSWORD_SALT_BYTES = 16,
    PASSWORD_HASH_BYTES = 32,
    /* Of new ones: 50 ms and 16 MiB for each guess. */
    PASSWORD_LOG_N = 14,
    PASSWORD_R = 8,
    PASSWORD_P = 1,
};

struct password_hash {
    uint8_t log_n, r, p;
    uint8_t salt[PASSWORD_SALT_BYTES];
    uint8_t hash[PASSWORD_HASH_BYTES];
};

/* False: it is none, or asks for more memory or time than one may be made to spend. */
bool password_hash_read(struct view text, struct password_hash *ret_hash);
/* ---- questions: as which word does the table of users keep this password? ---- */

struct password_question {
    struct view user;
    struct view password; /* or its SHA-256 */
    bool is_digest;
    struct view words; /* "#scrypt:..." of the user, among others: all that don't begin so are passed over */
};

/* The word that the user has, or, when it is not known, the one that he would be given. */
struct password_answer {
    bool is_known;
    struct view word;
};

/* What takes time or a library. The simulator has means that cost nothing. */
struct password_means {
    void (*digest)(struct view bytes, uint8_t ret_digest[PASSWORD_DIGEST_BYTES]);
    /* By the parameters and the salt of `how`. */
    void (*derive)(const struct password_hash *how, const uint8_t digest[PASSWORD_DIGEST_BYTES],
                   uint8_t ret_hash[PASSWORD_HASH_BYTES]);
    struct view cluster; /* its id */
};

/* For the simulator and for tests: anybody could undo it. */
extern const struct password_means password_means_of_nothing;

void password_question_write(struct buffer *buffer, const struct password_question *question);
bool password_question_read(struct view bytes, struct password_question *ret_question);
/* Appends the answer. All new passwords of a user have one salt, made of his name and the cluster's id: so one is
 * hashed once, however many he has, every node makes the same word of it, and nobody finds out who has no password,
 * since that takes as long. */
void password_answer_write(const struct password_question *question, const struct password_means *means,
                           struct buffer *answer);
bool password_answer_read(struct view bytes, struct password_answer *ret_answer);

/* As many bytes as the text has pairs of digits, in lower case. */
bool hexadecimal_read(struct view text, uint8_t *ret_bytes, size_t size);
void hexadecimal_write(const uint8_t *bytes, size_t size, struct buffer *text);

#endif
