#include "cli/certificates/own_certificate.h"

#include "cli/certificates/authority.h"
#include "server/storage/folder.h"

#include <errno.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <unistd.h>

struct chain {
    struct certificate node;
    struct certificate authority;
    struct certificate previous_authority; /* may be empty */
};

static bool derive(const struct secret *secret, struct view purpose, uint8_t ret[SHA256_DIGEST_LENGTH]) {
    return HMAC(EVP_sha256(), secret, sizeof(*secret), purpose.data, purpose.size, ret, NULL) != NULL;
}

/* Builds an ECPrivateKey (RFC 5915) on P-256 without the optional public key, which OpenSSL then computes. */
static EVP_PKEY *derive_key(const struct secret *secret) {
    static const uint8_t head[] = {0x30, 0x31, 0x02, 0x01, 0x01, 0x04, 0x20};
    static const uint8_t curve[] = {0xa0, 0x0a, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07};
    uint8_t der[sizeof(head) + SHA256_DIGEST_LENGTH + sizeof(curve)];
    const uint8_t *at = der;
    memcpy(der, head, sizeof(head));
    memcpy(der + sizeof(der) - sizeof(curve), curve, sizeof(curve));
    if (!derive(secret, VIEW("key of the authority"), der + sizeof(head))) {
        return NULL;
    }
    der[sizeof(head)] &= 0x7f; /* keeps the number below the order of the curve */
    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, sizeof(der));
    OPENSSL_cleanse(der, sizeof(der));
    return key;
}

/* Every node gets the same name and key, so a client can trust any node's copy of the certificate. */
static bool derive_authority(const struct secret *secret, struct certificate *ret,
                             struct certificate_error *ret_error) {
    struct certificate_order order = {.kind = CERTIFICATE_OF_AUTHORITY, .days = AUTHORITY_DAYS};
    uint8_t name[SHA256_DIGEST_LENGTH];
    order.key = derive(secret, VIEW("name of the authority"), name) ? derive_key(secret) : NULL;
    if (order.key == NULL) {
        return certificate_fail(ret_error, "cannot derive a certificate authority from cluster-secret");
    }
    (void)snprintf(order.name, sizeof(order.name), "Gramme authority %02x%02x%02x%02x", name[0], name[1], name[2],
                   name[3]);
    bool is_made = certificate_make(&order, NULL, ret, ret_error);
    EVP_PKEY_free(order.key);
    return is_made;
}

static bool get_authorities(const struct config *config, struct chain *chain, struct certificate_error *ret_error) {
    const struct token_secrets *secrets = &config->secrets;
    if (config->tls.authority_key[0] != '\0') {
        return certificate_read_authority(config->tls.authority, config->tls.authority_key, &chain->authority,
                                          ret_error);
    }
    return derive_authority(&secrets->current, &chain->authority, ret_error) &&
           (!secrets->has_previous || derive_authority(&secrets->previous, &chain->previous_authority, ret_error));
}

static bool make_chain(const struct config *config, struct chain *chain, struct certificate_error *ret_error) {
    struct node_hosts hosts = {.count = 0};
    struct certificate_order order;
    char names[2 * CONFIG_PATH_SIZE];
    authority_order_node(config, &hosts, &order);
    (void)snprintf(names, sizeof(names), "%s,localhost,127.0.0.1,::1,%s", config->discovery.domain, config->tls.names);
    for (char *rest = names; rest != NULL;) {
        const char *name = strsep(&rest, ", ");
        if (name[0] != '\0' && !node_hosts_add(&hosts, name)) {
            return certificate_fail(ret_error, "tls-names does not fit: a certificate has at most %d names of %d bytes",
                                    AUTHORITY_HOSTS_MOST, MEMBER_ADDRESS_SIZE - 1);
        }
    }
    order.host_count = hosts.count;
    order.days = AUTHORITY_DAYS; /* an earlier end would protect nothing, since the node has the authority's key */
    return get_authorities(config, chain, ret_error) &&
           certificate_make(&order, &chain->authority, &chain->node, ret_error);
}

static void release_chain(struct chain *chain) {
    certificate_release(&chain->node);
    certificate_release(&chain->authority);
    certificate_release(&chain->previous_authority);
}

/* Any of the three parts may be NULL. */
static bool replace_file(const char *path, const EVP_PKEY *key, const X509 *first, const X509 *second,
                         struct certificate_error *ret_error) {
    (void)unlink(path); /* frees the space first, so that a node with a full disk can start */
    return folder_make_parent(path) ? certificate_write_file(path, 0600, key, first, second, ret_error)
                                    : certificate_fail(ret_error, "cannot write %s: %s", path, strerror(errno));
}

static bool write_chain(const struct config_tls *tls, const struct chain *chain, struct certificate_error *ret_error) {
    const X509 *intermediate = X509_self_signed(chain->authority.x509, 0) == 1 ? NULL : chain->authority.x509;
    return replace_file(tls->key, chain->node.key, NULL, NULL, ret_error) &&
           replace_file(tls->certificate, NULL, chain->node.x509, intermediate, ret_error) &&
           (tls->authority_key[0] != '\0' ||
            replace_file(tls->authority, NULL, chain->authority.x509, chain->previous_authority.x509, ret_error));
}

bool own_certificate_issue(const struct config *config, struct certificate_error *ret_error) {
    struct chain chain = {0};
    bool is_issued = make_chain(config, &chain, ret_error) && write_chain(&config->tls, &chain, ret_error);
    release_chain(&chain);
    return is_issued;
}

bool own_certificate_check(const struct config *config, struct certificate_error *ret_error) {
    struct chain chain = {0};
    bool is_valid = make_chain(config, &chain, ret_error);
    release_chain(&chain);
    return is_valid;
}
