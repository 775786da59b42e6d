/* Certificates as nodes and clients of Gramme need them: an authority's own, and those that it signs. All have P-256
 * keys, and are valid from an hour ago, since clocks differ.
 *
 * The URI among its alternative names says whose a certificate is: `gramme:CLUSTER-ID/NODE-ID` a node's,
 * `gramme:user/NAME` a user's. */
#ifndef GRAMME_CLI_CERTIFICATES_CERTIFICATE_H
#define GRAMME_CLI_CERTIFICATES_CERTIFICATE_H

#include "server/config/config.h"

#include <openssl/types.h>
#include <sys/types.h>

enum { CERTIFICATE_NAME_MOST = 64, CERTIFICATE_URI_SIZE = 128, CERTIFICATE_ERROR_SIZE = 2 * CONFIG_PATH_SIZE };

struct certificate {
    X509 *x509;
    EVP_PKEY *key;
};

enum certificate_kind { CERTIFICATE_OF_AUTHORITY, CERTIFICATE_OF_NODE, CERTIFICATE_OF_CLIENT };

struct certificate_order {
    enum certificate_kind kind;
    char name[CERTIFICATE_NAME_MOST + 1];
    char uri[CERTIFICATE_URI_SIZE];     /* empty: none */
    char (*hosts)[MEMBER_ADDRESS_SIZE]; /* names and IP addresses by which clients may reach it */
    size_t host_count;
    EVP_PKEY *key; /* borrowed; NULL creates a new key */
    uint32_t days; /* until it ends; no later than its authority does */
};

/* A sentence, after a failure. */
struct certificate_error {
    char text[CERTIFICATE_ERROR_SIZE];
};

/* Keeps the sentence. False. */
__attribute__((format(printf, 2, 3))) bool certificate_fail(struct certificate_error *error, const char *format, ...);

/* The URIs. False when the user's name has bytes that none can have. */
void certificate_name_node(struct cluster_id cluster, struct node_id node, char uri[CERTIFICATE_URI_SIZE]);
bool certificate_name_user(const char *user, char uri[CERTIFICATE_URI_SIZE]);

/* Signed by the authority; one's own is signed by itself, and `authority` is NULL. */
bool certificate_make(const struct certificate_order *order, const struct certificate *authority,
                      struct certificate *ret, struct certificate_error *ret_error);
void certificate_release(struct certificate *certificate);

/* Creates a PEM file with the parts that are not NULL. Overwrites nothing, and leaves no file after a failure. */
bool certificate_write_file(const char *path, mode_t mode, const EVP_PKEY *key, const X509 *first, const X509 *second,
                            struct certificate_error *ret_error);
/* Creates both files or neither. The key's mode is 0600. `intermediate` may be NULL. */
bool certificate_write(const struct certificate *certificate, const X509 *intermediate, const char *path,
                       const char *key_path, struct certificate_error *ret_error);
/* An authority that can sign: its certificate is valid today, and the key belongs to it. */
bool certificate_read_authority(const char *path, const char *key_path, struct certificate *ret,
                                struct certificate_error *ret_error);

#endif
