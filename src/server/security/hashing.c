#include "server/security/hashing.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

enum { SCRYPT_BYTES_MOST = 96 * 1024 * 1024 };

static void digest(struct view bytes, uint8_t ret_digest[PASSWORD_DIGEST_BYTES]) {
    const uint8_t *made = SHA256(bytes.data == NULL ? (const uint8_t *)"" : bytes.data, bytes.size, ret_digest);
    ENSURE(made != NULL);
}

static void derive(const struct password_hash *how, const uint8_t bytes[PASSWORD_DIGEST_BYTES],
                   uint8_t ret_hash[PASSWORD_HASH_BYTES]) {
    int is_made =
        EVP_PBE_scrypt((const char *)bytes, PASSWORD_DIGEST_BYTES, how->salt, sizeof(how->salt),
                       UINT64_C(1) << how->log_n, how->r, how->p, SCRYPT_BYTES_MOST, ret_hash, PASSWORD_HASH_BYTES);
    ENSURE(is_made == 1); /* the parameters were looked at (password_hash_read()); or there is no memory left */
}

struct password_means hashing_means(struct view cluster) {
    return (struct password_means){.digest = digest, .derive = derive, .cluster = cluster};
}

/* ---- signatures; these calls of OpenSSL fail only for lack of memory ---- */

static struct sha256 *sha256_new(void) {
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    int is_made = context == NULL ? 0 : EVP_DigestInit_ex2(context, EVP_sha256(), NULL);
    ENSURE(is_made == 1);
    return (struct sha256 *)context;
}

static void sha256_add(struct sha256 *state, struct view bytes) {
    int is_added = EVP_DigestUpdate((EVP_MD_CTX *)state, bytes.data, bytes.size);
    ENSURE(is_added == 1);
}

static void sha256_finish(struct sha256 *state, uint8_t ret_hash[SHA256_BYTES]) {
    EVP_MD_CTX *context = (EVP_MD_CTX *)state;
    bool is_done = EVP_DigestFinal_ex(context, ret_hash, NULL) == 1 && EVP_DigestInit_ex2(context, NULL, NULL) == 1;
    ENSURE(is_done);
}

static void sha256_free(struct sha256 *state) {
    EVP_MD_CTX_free((EVP_MD_CTX *)state);
}

static void hmac(struct view key, struct view bytes, uint8_t ret_code[SHA256_BYTES]) {
    uint8_t code[SHA256_BYTES];
    const uint8_t *made = HMAC(EVP_sha256(), key.data, (int)key.size, bytes.data, bytes.size, code, NULL);
    ENSURE(made != NULL);
    memcpy(ret_code, code, sizeof(code));
}

static bool equal(const uint8_t a[SHA256_BYTES], const uint8_t b[SHA256_BYTES]) {
    return CRYPTO_memcmp(a, b, SHA256_BYTES) == 0;
}

const struct cryptography hashing_cryptography = {
    .sha256_new = sha256_new,
    .sha256_add = sha256_add,
    .sha256_finish = sha256_finish,
    .sha256_free = sha256_free,
    .hmac = hmac,
    .equal = equal,
};
