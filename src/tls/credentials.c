#include "tls/credentials.h"

#include "base/ensure.h"
#include "tls/internal.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

/* What the files say. */
struct material {
    X509 *certificate;
    STACK_OF(X509) * chain; /* that signed it, the next one first */
    EVP_PKEY *key;
    STACK_OF(X509) * authority; /* none: empty */
};

/* ---- files ---- */

static bool fail(char problem[TLS_PROBLEM_SIZE], const char *file, const char *what) {
    (void)snprintf(problem, TLS_PROBLEM_SIZE, "%s: %s", file, what);
    return false;
}

/* Of a file that can't be opened, or holds something else. */
static bool fail_reading(char problem[TLS_PROBLEM_SIZE], const char *file, const char *wanted) {
    unsigned long error = ERR_peek_error();
    char what[128];
    bool is_absent = ERR_GET_LIB(error) == ERR_LIB_SYS || ERR_GET_REASON(error) == BIO_R_NO_SUCH_FILE;
    const char *reason = ERR_SYSTEM_ERROR(error) ? strerrordesc_np(ERR_GET_REASON(error)) : NULL;
    (void)snprintf(what, sizeof(what), is_absent ? "cannot open it: %s" : "contains no %s in PEM format",
                   is_absent ? (reason != NULL ? reason : "no such file") : wanted);
    return fail(problem, file, what);
}

/* A key under a passphrase is no use to a node that starts by itself, and must not make it ask a terminal. */
static int give_no_passphrase(char *buffer, int size, int is_writing, void *context) {
    (void)buffer;
    (void)size;
    (void)is_writing;
    *(bool *)context = true;
    return -1;
}

static bool read_key(const char *file, EVP_PKEY **ret_key, char problem[TLS_PROBLEM_SIZE]) {
    bool is_locked = false;
    ERR_clear_error();
    BIO *input = BIO_new_file(file, "r");
    *ret_key = input == NULL ? NULL : PEM_read_bio_PrivateKey(input, NULL, give_no_passphrase, &is_locked);
    BIO_free(input);
    if (is_locked) {
        return fail(problem, file,
                    "the key has a passphrase, which a node cannot prompt for; remove it with 'openssl pkey'");
    }
    return *ret_key != NULL || fail_reading(problem, file, "private key");
}

static bool read_certificates(const char *file, STACK_OF(X509) * ret_list, char problem[TLS_PROBLEM_SIZE]) {
    X509 *next;
    ERR_clear_error();
    BIO *input = BIO_new_file(file, "r");
    while (input != NULL && (next = PEM_read_bio_X509(input, NULL, NULL, NULL)) != NULL) {
        int count = sk_X509_push(ret_list, next);
        ENSURE(count > 0);
    }
    BIO_free(input);
    return sk_X509_num(ret_list) > 0 || fail_reading(problem, file, "certificate");
}

/* Each must have been signed by the next: a file of which one part was replaced is not whole. */
static bool check_chain(const struct material *material, const char *file, char problem[TLS_PROBLEM_SIZE]) {
    X509 *subject = material->certificate;
    for (int i = 0; i < sk_X509_num(material->chain); i++) {
        X509 *issuer = sk_X509_value(material->chain, i);
        if (X509_check_issued(issuer, subject) != X509_V_OK) {
            return fail(problem, file,
                        "the certificates do not form a chain; each must be signed by the next one in the file");
        }
        subject = issuer;
    }
    return true;
}

static bool read_material(const struct tls_options *options, struct material *material,
                          char problem[TLS_PROBLEM_SIZE]) {
    if (!read_certificates(options->certificate_file, material->chain, problem) ||
        !read_key(options->key_file, &material->key, problem) ||
        (options->authority_file[0] != '\0' &&
         !read_certificates(options->authority_file, material->authority, problem))) {
        return false;
    }
    material->certificate = sk_X509_shift(material->chain);
    if (X509_check_private_key(material->certificate, material->key) != 1) {
        return fail(problem, options->key_file, "this key does not match the certificate");
    }
    return check_chain(material, options->certificate_file, problem);
}

static void release_material(struct material *material) {
    X509_free(material->certificate);
    sk_X509_pop_free(material->chain, X509_free);
    sk_X509_pop_free(material->authority, X509_free);
    EVP_PKEY_free(material->key);
}

/* ---- contexts ---- */

/* Sessions are not resumed: a ticket is bytes that are no data, and waiting for it hangs some clients. Those who try
 * all the same must find an id, or they are refused. */
static void configure(SSL_CTX *context) {
    static const uint8_t id[] = "gramme";
    (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
    (void)SSL_CTX_set_num_tickets(context, 0);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_session_id_context(context, id, sizeof(id) - 1);
    (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
}

static void add_authority(SSL_CTX *context, const struct material *material, bool names_it) {
    X509_STORE *store = X509_STORE_new();
    ENSURE(store != NULL);
    /* By default OpenSSL trusts only self-signed roots, and the file may hold an intermediate authority instead. */
    (void)X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    for (int i = 0; i < sk_X509_num(material->authority); i++) {
        X509 *certificate = sk_X509_value(material->authority, i);
        (void)X509_STORE_add_cert(store, certificate);
        if (names_it) {
            (void)SSL_CTX_add_client_CA(context, certificate);
        }
    }
    SSL_CTX_set_cert_store(context, store);
}

static SSL_CTX *make_context(enum tls_role role, const struct material *material, enum tls_proof clients,
                             char problem[TLS_PROBLEM_SIZE]) {
    static const int of_clients[] = {SSL_VERIFY_NONE, SSL_VERIFY_PEER,
                                     SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT};
    SSL_CTX *context = SSL_CTX_new(role == TLS_TO_PEER ? TLS_client_method() : TLS_server_method());
    ENSURE(context != NULL);
    configure(context);
    ERR_clear_error();
    if (SSL_CTX_use_cert_and_key(context, material->certificate, material->key, material->chain, 1) != 1) {
        const char *reason = ERR_reason_error_string(ERR_peek_error());
        (void)fail(problem, "the certificate is refused", reason != NULL ? reason : "by OpenSSL");
        SSL_CTX_free(context);
        return NULL;
    }
    add_authority(context, material, role != TLS_TO_PEER);
    if (role == TLS_FOR_CLIENT) {
        bool believes_any = sk_X509_num(material->authority) > 0;
        SSL_CTX_set_verify(context, believes_any ? of_clients[clients] : SSL_VERIFY_NONE, NULL);
    } else {
        (void)SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION); /* both ends are ours */
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, tls_judge_peer);
    }
    return context;
}

int64_t tls_certificate_end(const X509 *certificate) {
    struct tm civil;
    return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &civil) == 1 ? (int64_t)timegm(&civil) : 0;
}

static int64_t first_end(const struct material *material) {
    int64_t end = tls_certificate_end(material->certificate);
    for (int i = 0; i < sk_X509_num(material->chain); i++) {
        int64_t next = tls_certificate_end(sk_X509_value(material->chain, i));
        end = next < end ? next : end;
    }
    return end;
}

/* ---- the contract ---- */

struct tls_credentials *tls_credentials_load(const struct tls_options *options, char ret_problem[TLS_PROBLEM_SIZE]) {
    struct material material = {.chain = sk_X509_new_null(), .authority = sk_X509_new_null()};
    struct tls_credentials *credentials = calloc(1, sizeof(*credentials));
    ENSURE(credentials != NULL && material.chain != NULL && material.authority != NULL);
    credentials->holders = 1;
    credentials->cluster = options->cluster;
    credentials->bytes = tls_make_bytes();
    credentials->door = SSL_CTX_new(TLS_server_method());
    ENSURE(credentials->door != NULL);
    SSL_CTX_set_client_hello_cb(credentials->door, tls_hear_greeting, NULL);
    bool is_good = read_material(options, &material, ret_problem);
    for (int role = 0; is_good && role <= TLS_TO_PEER; role++) {
        credentials->contexts[role] = make_context((enum tls_role)role, &material, options->clients, ret_problem);
        is_good = credentials->contexts[role] != NULL;
    }
    if (is_good) {
        credentials->end = first_end(&material);
        credentials->has_node = tls_find_node(material.certificate, options->cluster, &credentials->node);
    } else {
        tls_credentials_release(credentials);
        credentials = NULL;
    }
    release_material(&material);
    return credentials;
}

struct tls_credentials *tls_credentials_retain(struct tls_credentials *credentials) {
    (void)atomic_fetch_add_explicit(&credentials->holders, 1, memory_order_relaxed);
    return credentials;
}

void tls_credentials_release(struct tls_credentials *credentials) {
    if (credentials == NULL || atomic_fetch_sub_explicit(&credentials->holders, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (int role = 0; role <= TLS_TO_PEER; role++) {
        SSL_CTX_free(credentials->contexts[role]);
    }
    SSL_CTX_free(credentials->door);
    BIO_meth_free(credentials->bytes);
    free(credentials);
}

int64_t tls_credentials_end(const struct tls_credentials *credentials) {
    return credentials->end;
}

bool tls_credentials_node(const struct tls_credentials *credentials, struct node_id *ret_node) {
    *ret_node = credentials->node;
    return credentials->has_node;
}

bool tls_credentials_are_for(const struct tls_credentials *credentials, struct view host) {
    X509 *certificate = SSL_CTX_get0_certificate(credentials->contexts[TLS_FOR_CLIENT]);
    return certificate != NULL && host.size > 0 &&
           X509_check_host(certificate, (const char *)host.data, host.size, 0, NULL) == 1;
}
