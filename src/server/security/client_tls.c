#include "server/security/client_tls.h"

#include "base/ensure.h"
#include "base/heap.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <unistd.h>

enum { PIECE_BYTES = 16384 };

struct client_trust {
    SSL_CTX *context;
    enum client_tls_server server;
};

struct client_tls {
    enum client_tls_server server;
    SSL *ssl;
    BIO *input; /* owned by `ssl`, as is the output */
    BIO *output;
    struct buffer encrypted; /* what client_tls_encrypt() returned last */
    enum client_tls_state state;
    char problem[CLIENT_TLS_PROBLEM_SIZE];
};

static const char *reason(void) {
    const char *text = ERR_reason_error_string(ERR_peek_last_error());
    return text == NULL ? "no reason given" : text;
}

/* ---- trust ---- */

static bool are_readable(const struct client_tls_files *files, char ret_problem[CLIENT_TLS_PROBLEM_SIZE]) {
    const char *const names[] = {files->authority, files->certificate, files->key};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (names[i] != NULL && access(names[i], R_OK) != 0) {
            (void)snprintf(ret_problem, CLIENT_TLS_PROBLEM_SIZE, "cannot read %.256s: %s", names[i],
                           strerrordesc_np(errno));
            return false;
        }
    }
    return true;
}

static bool load(SSL_CTX *context, const struct client_tls_files *files, char ret_problem[CLIENT_TLS_PROBLEM_SIZE]) {
    const char *wrong = NULL;
    if (files->authority == NULL ? SSL_CTX_set_default_verify_paths(context) != 1
                                 : SSL_CTX_load_verify_file(context, files->authority) != 1) {
        wrong = files->authority == NULL ? "this machine's certificate authorities" : files->authority;
    } else if (files->certificate != NULL && SSL_CTX_use_certificate_chain_file(context, files->certificate) != 1) {
        wrong = files->certificate;
    } else if (files->key != NULL && SSL_CTX_use_PrivateKey_file(context, files->key, SSL_FILETYPE_PEM) != 1) {
        wrong = files->key;
    }
    if (wrong != NULL) {
        (void)snprintf(ret_problem, CLIENT_TLS_PROBLEM_SIZE, "cannot use %.256s: %s", wrong, reason());
    }
    return wrong == NULL;
}

struct client_trust *client_trust_new(const struct client_tls_files *files, char ret_problem[CLIENT_TLS_PROBLEM_SIZE]) {
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    ENSURE(context != NULL);
    ERR_clear_error();
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    /* An intermediate authority is a trust anchor too, as it is for the nodes. */
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    bool is_legal = SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 && are_readable(files, ret_problem) &&
                    load(context, files, ret_problem);
    ERR_clear_error();
    if (!is_legal) {
        SSL_CTX_free(context);
        return NULL;
    }
    struct client_trust *trust = heap_take_zeroed(sizeof(*trust));
    trust->context = context;
    return trust;
}

void client_trust_free(struct client_trust *trust) {
    if (trust != NULL) {
        SSL_CTX_free(trust->context);
        heap_give(trust);
    }
}

void client_trust_set_server(struct client_trust *trust, enum client_tls_server server) {
    trust->server = server;
}

/* ---- problems ---- */

static const char *certificate_problem(long found, bool is_source) {
    switch (found) {
    case X509_V_OK:
        return NULL;
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
        return is_source ? "has a certificate from an unknown authority; pass the authority with --source-ca FILE"
                         : "has a certificate from an unknown authority; pass the authority with --ca FILE (ca.crt, "
                           "next to the "
                           "node's certificate)";
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return is_source ? "has an expired certificate; renew it"
                         : "has an expired certificate; renew it with 'gramme cert node'";
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return "has a certificate that is not valid yet; check the clocks of both machines";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        return is_source ? "has a certificate for another host; use that name in the URL, or pass --source-any-name "
                           "with --source-ca FILE"
                         : "has a certificate for other addresses; connect to an address that 'gramme cert show' "
                           "lists, or add "
                           "this one with 'gramme cert node --names'";
    default:
        return X509_verify_cert_error_string(found);
    }
}

static const char *alert_problem(unsigned long error, bool is_source) {
    if (ERR_GET_LIB(error) != ERR_LIB_SSL) {
        return NULL;
    }
    switch (ERR_GET_REASON(error)) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
        return "does not use TLS; leave out --tls, --ca, --cert and --key";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
        return is_source ? "requires a client certificate; pass it with --source-cert FILE and --source-key FILE"
                         : "requires a client certificate; create one with 'gramme cert client' and pass it with "
                           "--cert FILE and "
                           "--key FILE";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return "does not trust the authority that signed the certificate given with --cert";
    default:
        return NULL;
    }
}

static void fail(struct client_tls *tls) {
    unsigned long error = ERR_peek_last_error();
    const char *known = certificate_problem(SSL_get_verify_result(tls->ssl), tls->server != TLS_SERVER_NODE);
    known = known == NULL ? alert_problem(error, tls->server != TLS_SERVER_NODE) : known;
    if (known != NULL) {
        (void)snprintf(tls->problem, sizeof(tls->problem), "%s", known);
    } else {
        (void)snprintf(tls->problem, sizeof(tls->problem), "closed the TLS connection: %s", reason());
    }
    ERR_clear_error();
    tls->state = CLIENT_TLS_FAILED;
}

/* Updates the state from what SSL_connect() or SSL_read() returned. */
static void note_result(struct client_tls *tls, int returned) {
    const int error = SSL_get_error(tls->ssl, returned);
    if (error == SSL_ERROR_NONE) {
        tls->state = CLIENT_TLS_OPEN;
    } else if (error == SSL_ERROR_ZERO_RETURN && tls->state == CLIENT_TLS_OPEN) {
        tls->state = CLIENT_TLS_ENDED;
    } else if (error != SSL_ERROR_WANT_READ) {
        fail(tls);
    }
}

enum client_tls_state client_tls_state(const struct client_tls *tls) {
    return tls->state;
}

const char *client_tls_problem(const struct client_tls *tls) {
    return tls->problem;
}

/* ---- talking ---- */

struct client_tls *client_tls_new(const struct client_trust *trust, const char *host) {
    struct client_tls *tls = heap_take_zeroed(sizeof(*tls));
    tls->server = trust->server;
    tls->ssl = SSL_new(trust->context);
    tls->input = BIO_new(BIO_s_mem());
    tls->output = BIO_new(BIO_s_mem());
    ENSURE(tls->ssl != NULL && tls->input != NULL && tls->output != NULL);
    (void)BIO_set_mem_eof_return(tls->input, -1); /* nothing there yet is no end */
    SSL_set_bio(tls->ssl, tls->input, tls->output);
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls->ssl), host) != 1) {
        bool is_set = SSL_set1_host(tls->ssl, host) == 1 && SSL_set_tlsext_host_name(tls->ssl, host) == 1;
        ENSURE(is_set);
    }
    if (trust->server == TLS_SERVER_SOURCE_OF_ANY_NAME) {
        (void)X509_VERIFY_PARAM_set1_ip(SSL_get0_param(tls->ssl), NULL, 0);
        (void)X509_VERIFY_PARAM_set1_host(SSL_get0_param(tls->ssl), NULL, 0);
    }
    ERR_clear_error();
    note_result(tls, SSL_connect(tls->ssl));
    return tls;
}

void client_tls_free(struct client_tls *tls) {
    if (tls != NULL) {
        SSL_free(tls->ssl);
        buffer_release(&tls->encrypted);
        heap_give(tls);
    }
}

struct view client_tls_encrypt(struct client_tls *tls, struct view bytes) {
    size_t size;
    ERR_clear_error();
    if (bytes.size > 0 && tls->state != CLIENT_TLS_FAILED &&
        SSL_write_ex(tls->ssl, bytes.data, bytes.size, &size) != 1) {
        fail(tls);
    }
    buffer_clear(&tls->encrypted);
    while (BIO_read_ex(tls->output, buffer_reserve(&tls->encrypted, PIECE_BYTES), PIECE_BYTES, &size) == 1) {
        buffer_commit(&tls->encrypted, size);
    }
    return buffer_view(&tls->encrypted);
}

void client_tls_decrypt(struct client_tls *tls, struct view bytes, struct buffer *to) {
    int got = BIO_write(tls->input, bytes.data, (int)bytes.size);
    ENSURE((size_t)got == bytes.size);
    if (tls->state == CLIENT_TLS_HANDSHAKE) {
        ERR_clear_error();
        note_result(tls, SSL_connect(tls->ssl));
    }
    while (tls->state == CLIENT_TLS_OPEN && got > 0) {
        ERR_clear_error();
        got = SSL_read(tls->ssl, buffer_reserve(to, PIECE_BYTES), PIECE_BYTES);
        buffer_commit(to, got > 0 ? (size_t)got : 0);
        note_result(tls, got);
    }
}
