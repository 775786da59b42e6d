/* What this node proves itself with, and whom it believes: a certificate, its key and the authority, read from files in
 * one piece and never changed. Renewed files become new credentials; connections keep those that they began with. */
#ifndef GRAMME_TLS_CREDENTIALS_H
#define GRAMME_TLS_CREDENTIALS_H

#include "base/identity.h"
#include "base/view.h"

#include <stdint.h>

enum { TLS_PROBLEM_SIZE = 512 };

/* Whether clients show a certificate. */
enum tls_proof { TLS_PROOF_NO, TLS_PROOF_OPTIONAL, TLS_PROOF_REQUIRED };

struct tls_options {
    const char *certificate_file; /* the node's first, then those up to the authority */
    const char *key_file;
    const char *authority_file; /* one certificate or several; empty: nobody's certificate is believed */
    enum tls_proof clients;
    struct cluster_id cluster; /* whose nodes are peers */
};

struct tls_credentials;

/* NULL, with a sentence, when a file can't be read, or the key is not that of the certificate. Has one owner. */
struct tls_credentials *tls_credentials_load(const struct tls_options *options, char ret_problem[TLS_PROBLEM_SIZE]);
/* From any thread. */
struct tls_credentials *tls_credentials_retain(struct tls_credentials *credentials);
void tls_credentials_release(struct tls_credentials *credentials); /* NULL: nothing */

/* Civil time, in seconds, at which the first of this node's certificate and its chain ends. */
int64_t tls_credentials_end(const struct tls_credentials *credentials);
/* The certificate is for a host of that name. */
bool tls_credentials_are_for(const struct tls_credentials *credentials, struct view host);
/* The node that the certificate names. False when it names none of this cluster: then it is good for clients alone. */
bool tls_credentials_node(const struct tls_credentials *credentials, struct node_id *ret_node);

#endif
