#include "tls/acceptance.h"

#include "base/ensure.h"
#include "tls/internal.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>

static X509 *certificate_of(const struct tls_credentials *credentials) {
    return SSL_CTX_get0_certificate(credentials->contexts[TLS_FOR_CLIENT]);
}

static bool refuse(char problem[TLS_PROBLEM_SIZE], const char *text) {
    (void)snprintf(problem, TLS_PROBLEM_SIZE, "%s", text);
    return false;
}

/* ---- authorities ---- */

static X509_STORE_CTX *new_check(const struct tls_credentials *subject, const struct tls_credentials *verifier,
                                 int purpose) {
    STACK_OF(X509) *chain = NULL;
    X509_STORE *authorities = SSL_CTX_get_cert_store(verifier->contexts[TLS_FOR_PEER]);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    (void)SSL_CTX_get0_chain_certs(subject->contexts[TLS_FOR_CLIENT], &chain);
    bool is_ready = check != NULL && X509_STORE_CTX_init(check, authorities, certificate_of(subject), chain) == 1 &&
                    X509_STORE_CTX_set_purpose(check, purpose) == 1;
    ENSURE(is_ready);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
                                     SSL_CTX_get_security_level(verifier->contexts[TLS_FOR_PEER]));
    return check;
}

int64_t tls_authority_end(const struct tls_credentials *credentials) {
    X509_STORE_CTX *check = new_check(credentials, credentials, X509_PURPOSE_SSL_SERVER);
    (void)X509_verify_cert(check); /* builds the chain even if it fails */
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    int64_t end = INT64_MAX;
    for (int i = 1; i < sk_X509_num(chain); i++) {
        const int64_t next = tls_certificate_end(sk_X509_value(chain, i));
        end = next != 0 && next < end ? next : end;
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return end;
}

/* Verifies the certificate and chain of `subject` as a handshake with `verifier` would. Returns an X509_V_ code. */
static int verify(const struct tls_credentials *subject, const struct tls_credentials *verifier, int purpose) {
    X509_STORE_CTX *check = new_check(subject, verifier, purpose);
    int result = X509_verify_cert(check) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(check);
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return result;
}

static bool is_trusted_by(const struct tls_credentials *subject, const struct tls_credentials *verifier) {
    return verify(subject, verifier, X509_PURPOSE_SSL_SERVER) == X509_V_OK;
}

bool tls_is_from_own_authority(const struct tls_credentials *credentials) {
    return is_trusted_by(credentials, credentials);
}

static bool check_authority(const struct tls_credentials *credentials, int purpose, char problem[TLS_PROBLEM_SIZE]) {
    int result = verify(credentials, credentials, purpose);
    if (result != X509_V_OK) {
        (void)snprintf(problem, TLS_PROBLEM_SIZE,
                       "it does not verify against tls-ca-cert-file (%s); use a certificate from that authority, "
                       "followed by any intermediate certificates",
                       X509_verify_cert_error_string(result));
    }
    return result == X509_V_OK;
}

/* ---- hosts ---- */

bool tls_covers_host(const struct tls_credentials *credentials, const char *host) {
    return X509_check_ip_asc(certificate_of(credentials), host, 0) == 1 ||
           tls_credentials_are_for(credentials, view_of_string(host));
}

static bool host_text(const GENERAL_NAME *name, char ret_host[TLS_HOST_SIZE]) {
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    if (type != GEN_DNS && type != GEN_IPADD) {
        return false;
    }
    int size = ASN1_STRING_length(value);
    const unsigned char *bytes = ASN1_STRING_get0_data(value);
    if (type == GEN_DNS) {
        return snprintf(ret_host, TLS_HOST_SIZE, "%.*s", size, (const char *)bytes) == size && size < TLS_HOST_SIZE;
    }
    bool is_ipv4 = size == (int)sizeof(struct in_addr);
    return (is_ipv4 || size == (int)sizeof(struct in6_addr)) &&
           inet_ntop(is_ipv4 ? AF_INET : AF_INET6, bytes, ret_host, TLS_HOST_SIZE) != NULL;
}

bool tls_nth_host(const struct tls_credentials *credentials, size_t nth, char ret_host[TLS_HOST_SIZE]) {
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate_of(credentials), NID_subject_alt_name, NULL, NULL);
    size_t found = 0;
    for (int i = 0; found <= nth && i < sk_GENERAL_NAME_num(names); i++) {
        found += host_text(sk_GENERAL_NAME_value(names, i), ret_host) ? 1 : 0;
    }
    GENERAL_NAMES_free(names);
    return found > nth;
}

/* Whether `other` is valid for one of the hosts that `credentials` names. */
static bool covers_any_host(const struct tls_credentials *other, const struct tls_credentials *credentials) {
    char host[TLS_HOST_SIZE];
    for (size_t nth = 0; tls_nth_host(credentials, nth, host); nth++) {
        if (tls_covers_host(other, host)) {
            return true;
        }
    }
    return false;
}

/* Clients may reach a node by a name that its configuration lacks. A certificate that keeps none of the current names
 * is then taken to be for another machine. Both directions are compared because either name may be a wildcard. */
static bool check_hosts(const struct tls_credentials *current, const struct tls_credentials *next, const char *host,
                        char problem[TLS_PROBLEM_SIZE]) {
    char first[TLS_HOST_SIZE];
    bool needs_host = tls_covers_host(current, host);
    if (tls_covers_host(next, host) ||
        (!needs_host &&
         (!tls_nth_host(current, 0, first) || covers_any_host(next, current) || covers_any_host(current, next)))) {
        return true;
    }
    (void)snprintf(problem, TLS_PROBLEM_SIZE,
                   "it is not valid for %s, as the certificate in use is; add that name, or restart the node if "
                   "clients no longer use it",
                   needs_host ? host : first);
    return false;
}

/* ---- checks ---- */

static bool has_expired(const struct tls_credentials *credentials) {
    return X509_cmp_current_time(X509_get0_notAfter(certificate_of(credentials))) <= 0;
}

bool tls_check_usable(const struct tls_credentials *credentials, bool is_for_peers,
                      char ret_problem[TLS_PROBLEM_SIZE]) {
    X509 *certificate = certificate_of(credentials);
    if (has_expired(credentials)) {
        return refuse(ret_problem, "it has expired; make a new one with 'gramme cert node'");
    }
    if (X509_cmp_current_time(X509_get0_notBefore(certificate)) >= 0) {
        return refuse(ret_problem, "it is not valid yet; check the clocks of this machine and of the authority");
    }
    if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) != 1) {
        return refuse(ret_problem, "its key usage does not allow a TLS server; use a certificate with serverAuth");
    }
    if (is_for_peers && X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) != 1) {
        return refuse(ret_problem, "its key usage does not allow a TLS client, which tls-peers needs; use a "
                                   "certificate with both serverAuth and clientAuth");
    }
    return !is_for_peers || (check_authority(credentials, X509_PURPOSE_SSL_SERVER, ret_problem) &&
                             check_authority(credentials, X509_PURPOSE_SSL_CLIENT, ret_problem));
}

bool tls_check_successor(const struct tls_credentials *current, const struct tls_credentials *next, const char *host,
                         char ret_problem[TLS_PROBLEM_SIZE]) {
    if (has_expired(current)) {
        return true;
    }
    if (tls_is_from_own_authority(current)) {
        if (!check_authority(next, X509_PURPOSE_SSL_SERVER, ret_problem)) {
            return false;
        }
        /* A change of authority passes through a file that holds both. Without that overlap, the new files agree with
         * each other but not with what the other machines trust. */
        if (!is_trusted_by(next, current) && !is_trusted_by(current, next)) {
            return refuse(ret_problem, "the certificate and tls-ca-cert-file both changed to another authority; keep "
                                       "the old authority in that file until every node has a new certificate");
        }
    }
    return check_hosts(current, next, host, ret_problem);
}
