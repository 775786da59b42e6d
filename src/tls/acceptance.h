/* Whether peers and clients would accept a node's certificate, as far as the node can judge from its own files. Each
 * function that returns false with a problem describes it in a sentence that can follow the certificate's path. */
#ifndef GRAMME_TLS_ACCEPTANCE_H
#define GRAMME_TLS_ACCEPTANCE_H

#include "tls/credentials.h"

/* The certificate is valid now and may be used by a server. With `is_for_peers` it must also be usable by a client and
 * lead to the node's own authority, which the peers are taken to share. Clients may trust another authority. */
bool tls_check_usable(const struct tls_credentials *credentials, bool is_for_peers, char ret_problem[TLS_PROBLEM_SIZE]);

/* Those who accept `current` would also accept `next`. `host` is the node's host name or IP address for clients. */
bool tls_check_successor(const struct tls_credentials *current, const struct tls_credentials *next, const char *host,
                         char ret_problem[TLS_PROBLEM_SIZE]);

/* The certificate leads to an authority in the node's own authority file. */
bool tls_is_from_own_authority(const struct tls_credentials *credentials);
/* When the first of the authorities above the certificate expires, in seconds since 1970; INT64_MAX if none is known.
 */
int64_t tls_authority_end(const struct tls_credentials *credentials);
/* The certificate is valid for this host name or IP address. */
bool tls_covers_host(const struct tls_credentials *credentials, const char *host);

/* Writes the certificate's nth host name or IP address. False when there are no more. */
enum { TLS_HOST_SIZE = 256 };
bool tls_nth_host(const struct tls_credentials *credentials, size_t nth, char ret_host[TLS_HOST_SIZE]);

#endif
