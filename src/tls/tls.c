#include "tls/tls.h"

#include "base/heap.h"
#include "tls/internal.h"
#include "tls/names.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>

enum { RECORD_BYTES = 16 * 1024, TEXT_SIZE = 192, UNREAD_MOST = 64 * 1024 };

struct tls {
    struct tls_credentials *credentials;
    SSL *ssl;
    struct view input; /* that OpenSSL has not read yet: of the call that is under way */
    struct buffer output;
    struct node_id peer;
    bool names_no_node;
    bool has_failed;
    char problem[TEXT_SIZE];
};

/* ---- how OpenSSL reads and writes ---- */

static int read_bytes(BIO *bio, char *to, size_t size, size_t *ret_size) {
    struct tls *tls = BIO_get_data(bio);
    size_t count = size < tls->input.size ? size : tls->input.size;
    BIO_clear_retry_flags(bio);
    if (count == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(to, tls->input.data, count);
    tls->input = view_slice(tls->input, count, tls->input.size - count);
    *ret_size = count;
    return 1;
}

static int write_bytes(BIO *bio, const char *from, size_t size, size_t *ret_size) {
    struct tls *tls = BIO_get_data(bio);
    buffer_append(&tls->output, from, size);
    *ret_size = size;
    return 1;
}

static long control_bytes(BIO *bio, int command, long number, void *pointer) {
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

BIO_METHOD *tls_make_bytes(void) {
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "bytes of a connection");
    ENSURE(method != NULL);
    (void)BIO_meth_set_read_ex(method, read_bytes);
    (void)BIO_meth_set_write_ex(method, write_bytes);
    (void)BIO_meth_set_ctrl(method, control_bytes);
    return method;
}

/* ---- certificates ---- */

/* Copies the nth URI among a certificate's alternative names. Returns false if there are no more. */
static bool nth_uri(const X509 *certificate, size_t nth, struct buffer *ret_uri) {
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    size_t seen = 0;
    bool is_found = false;
    for (int i = 0; !is_found && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI && seen++ == nth) {
            const ASN1_STRING *uri = name->d.uniformResourceIdentifier;
            is_found = true;
            buffer_set(ret_uri, view_of(ASN1_STRING_get0_data(uri), (size_t)ASN1_STRING_length(uri)));
        }
    }
    GENERAL_NAMES_free(names);
    return is_found;
}

bool tls_find_node(const X509 *certificate, struct cluster_id cluster, struct node_id *ret_node) {
    struct buffer uri = {0};
    bool is_found = false;
    for (size_t nth = 0; !is_found && nth_uri(certificate, nth, &uri); nth++) {
        struct cluster_id named;
        is_found = tls_read_node(buffer_view(&uri), &named, ret_node) && memcmp(&named, &cluster, sizeof(cluster)) == 0;
    }
    buffer_release(&uri);
    return is_found;
}

int tls_judge_peer(int is_good, X509_STORE_CTX *store) {
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls *tls = SSL_get_app_data(ssl);
    if (is_good != 1 || X509_STORE_CTX_get_error_depth(store) != 0) {
        return is_good;
    }
    tls->names_no_node = !tls_find_node(X509_STORE_CTX_get_current_cert(store), tls->credentials->cluster, &tls->peer);
    if (tls->names_no_node) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_HOSTNAME_MISMATCH);
    }
    return tls->names_no_node ? 0 : 1;
}

/* ---- greetings ---- */

int tls_hear_greeting(SSL *ssl, int *ret_alert, void *context) {
    uint32_t *shard = SSL_get_app_data(ssl);
    const uint8_t *protocols;
    size_t size;
    (void)context;
    if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &protocols, &size) == 1) {
        (void)tls_read_protocols(view_of(protocols, size), shard);
    }
    *ret_alert = SSL_AD_USER_CANCELLED;
    return SSL_CLIENT_HELLO_ERROR;
}

enum tls_greeting tls_greeting_shard(struct tls_credentials *credentials, struct view bytes, uint32_t *ret_shard) {
    uint32_t shard = UINT32_MAX;
    SSL *ssl = SSL_new(credentials->door);
    BIO *input = BIO_new_mem_buf(bytes.data, (int)bytes.size);
    BIO *output = BIO_new(BIO_s_mem());
    ENSURE(ssl != NULL && input != NULL && output != NULL);
    BIO_set_mem_eof_return(input, -1);
    SSL_set_bio(ssl, input, output);
    SSL_set_app_data(ssl, &shard);
    ERR_clear_error();
    bool wants_more = SSL_get_error(ssl, SSL_accept(ssl)) == SSL_ERROR_WANT_READ;
    SSL_free(ssl);
    if (shard != UINT32_MAX) {
        *ret_shard = shard;
        return TLS_GREETING_READY;
    }
    return wants_more ? TLS_GREETING_MORE : TLS_GREETING_CORRUPT;
}

/* ---- life ---- */

struct tls *tls_new(struct tls_credentials *credentials, enum tls_role role) {
    struct tls *tls = heap_take_zeroed(sizeof(*tls));
    tls->credentials = tls_credentials_retain(credentials);
    tls->ssl = SSL_new(credentials->contexts[role]);
    BIO *bytes = BIO_new(credentials->bytes);
    ENSURE(tls->ssl != NULL && bytes != NULL);
    BIO_set_data(bytes, tls);
    BIO_set_init(bytes, 1);
    SSL_set_bio(tls->ssl, bytes, bytes);
    SSL_set_app_data(tls->ssl, tls);
    if (role == TLS_TO_PEER) {
        SSL_set_connect_state(tls->ssl);
    } else {
        SSL_set_accept_state(tls->ssl);
    }
    return tls;
}

void tls_free(struct tls *tls) {
    if (tls != NULL) {
        SSL_free(tls->ssl);
        buffer_release(&tls->output);
        tls_credentials_release(tls->credentials);
        heap_give(tls);
    }
}

/* ---- what went wrong ---- */

static void explain(struct tls *tls) {
    unsigned long error = ERR_peek_error();
    int reason = ERR_GET_REASON(error);
    long verdict = SSL_get_verify_result(tls->ssl);
    const char *text = ERR_reason_error_string(error);
    tls->has_failed = true;
    if (tls->names_no_node) {
        (void)snprintf(tls->problem, sizeof(tls->problem),
                       "the peer's certificate does not name a node of this cluster");
    } else if (ERR_GET_LIB(error) == ERR_LIB_SSL && reason >= SSL_AD_REASON_OFFSET) {
        (void)snprintf(tls->problem, sizeof(tls->problem), "the other end rejected the connection: %s",
                       SSL_alert_desc_string_long(reason - SSL_AD_REASON_OFFSET));
    } else if (verdict != X509_V_OK) {
        (void)snprintf(tls->problem, sizeof(tls->problem), "the other end's certificate was rejected: %s",
                       X509_verify_cert_error_string(verdict));
    } else {
        (void)snprintf(tls->problem, sizeof(tls->problem), "%s", text != NULL ? text : "no TLS");
    }
}

const char *tls_problem(const struct tls *tls) {
    return tls->problem;
}

/* ---- bytes ---- */

/* OpenSSL takes an old error of the thread for one of the next call. To clear none costs as much as to encrypt a
 * record. */
static void forget_errors(void) {
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
}

void tls_greet(struct tls *tls, uint32_t shard) {
    uint8_t protocols[TLS_PROTOCOLS_SIZE];
    size_t size = tls_write_protocols(shard, protocols);
    int refused = SSL_set_alpn_protos(tls->ssl, protocols, (unsigned)size);
    ENSURE(refused == 0);
    forget_errors();
    (void)SSL_do_handshake(tls->ssl);
}

enum tls_status tls_take(struct tls *tls, struct view bytes, struct buffer *plain) {
    int count = 1;
    if (tls->has_failed) {
        return TLS_HAS_FAILED;
    }
    tls->input = bytes;
    while (count > 0 && (tls->input.size > 0 || SSL_has_pending(tls->ssl) == 1)) {
        forget_errors();
        count = SSL_read(tls->ssl, buffer_reserve(plain, RECORD_BYTES), RECORD_BYTES);
        buffer_commit(plain, count > 0 ? (size_t)count : 0);
    }
    if (buffer_size(&tls->output) > UNREAD_MOST) {
        (void)snprintf(tls->problem, sizeof(tls->problem),
                       "the other end keeps requesting key updates without reading the replies");
        tls->has_failed = true;
        return TLS_HAS_FAILED;
    }
    if (count > 0) {
        return TLS_GOES_ON;
    }
    int error = SSL_get_error(tls->ssl, count);
    tls->input = (struct view){0};
    if (error == SSL_ERROR_WANT_READ) {
        return TLS_GOES_ON;
    }
    if (error == SSL_ERROR_ZERO_RETURN) {
        return TLS_IS_OVER;
    }
    explain(tls);
    return TLS_HAS_FAILED;
}

bool tls_is_open(const struct tls *tls) {
    return !tls->has_failed && SSL_is_init_finished(tls->ssl) == 1;
}

bool tls_seal(struct tls *tls, struct view plain) {
    size_t written;
    forget_errors();
    if (plain.size > 0 && SSL_write_ex(tls->ssl, plain.data, plain.size, &written) != 1) {
        explain(tls);
    }
    return !tls->has_failed;
}

void tls_end(struct tls *tls) {
    if (tls_is_open(tls)) {
        forget_errors();
        (void)SSL_shutdown(tls->ssl);
    }
}

struct buffer *tls_output(struct tls *tls) {
    return &tls->output;
}

/* ---- the other end ---- */

struct node_id tls_peer(const struct tls *tls) {
    return tls->peer;
}

bool tls_uri(const struct tls *tls, size_t nth, struct buffer *ret_uri) {
    const X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
    return certificate != NULL && nth_uri(certificate, nth, ret_uri);
}
