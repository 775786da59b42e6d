/* What the two halves of this layer share. */
#ifndef GRAMME_TLS_INTERNAL_H
#define GRAMME_TLS_INTERNAL_H

#include "tls/tls.h"

#include <openssl/ssl.h>

struct tls_credentials {
    _Atomic uint32_t holders;
    SSL_CTX *contexts[TLS_TO_PEER + 1]; /* by enum tls_role */
    SSL_CTX *door;                      /* reads greetings, and takes none */
    BIO_METHOD *bytes;                  /* how OpenSSL reads and writes */
    struct cluster_id cluster;
    struct node_id node;
    bool has_node;
    int64_t end;
};

/* How connections read and write; made once for all credentials' connections. */
BIO_METHOD *tls_make_bytes(void);
/* The door: the shard that a greeting names goes to the SSL's application data, a uint32_t. */
int tls_hear_greeting(SSL *ssl, int *ret_alert, void *context);
/* Of peers: beside what OpenSSL has looked at, the certificate must name a node of this cluster. */
int tls_judge_peer(int is_good, X509_STORE_CTX *store);

/* When the certificate expires, in seconds since 1970, or 0 if it has no valid time. */
int64_t tls_certificate_end(const X509 *certificate);
/* The first that is a node of that cluster. */
bool tls_find_node(const X509 *certificate, struct cluster_id cluster, struct node_id *ret_node);

#endif
