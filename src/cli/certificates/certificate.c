#include "cli/certificates/certificate.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { VALID_SINCE_S = 3600, SERIAL_BITS = 159 };

bool certificate_fail(struct certificate_error *error, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(error->text, sizeof(error->text), format, arguments);
    va_end(arguments);
    return false;
}

static const char *openssl_reason(void) {
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return reason == NULL ? "out of memory" : reason;
}

void certificate_release(struct certificate *certificate) {
    X509_free(certificate->x509);
    EVP_PKEY_free(certificate->key);
    *certificate = (struct certificate){0};
}

/* --- Names ------------------------------------------------------------------------------------------------------- */

void certificate_name_node(struct cluster_id cluster, struct node_id node, char uri[CERTIFICATE_URI_SIZE]) {
    char cluster_text[NODE_ID_TEXT_SIZE];
    char node_text[NODE_ID_TEXT_SIZE];
    struct node_id as_node;
    memcpy(as_node.bytes, cluster.bytes, sizeof(as_node.bytes));
    node_id_to_text(as_node, cluster_text);
    node_id_to_text(node, node_text);
    (void)snprintf(uri, CERTIFICATE_URI_SIZE, "gramme:%s/%s", cluster_text, node_text);
}

bool certificate_name_user(const char *user, char uri[CERTIFICATE_URI_SIZE]) {
    size_t size = strlen(user);
    for (size_t i = 0; i < size; i++) {
        /* What has a meaning in a URI would need a way to be written there, and a reader who knows it. */
        if (!isalnum((unsigned char)user[i]) && strchr("-._~@+:", user[i]) == NULL) {
            return false;
        }
    }
    (void)snprintf(uri, CERTIFICATE_URI_SIZE, "gramme:user/%s", user);
    return size > 0 && size <= CERTIFICATE_NAME_MOST;
}

static bool is_host_name(const char *host) {
    for (const char *at = host; *at != '\0'; at++) {
        if (!isalnum((unsigned char)*at) && strchr("-._*", *at) == NULL) {
            return false;
        }
    }
    return host[0] != '\0';
}

/* Clients compare an address that they connect to with addresses only, never with names. */
static int type_of_host(const char *host) {
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(host);
    const int type = address != NULL ? GEN_IPADD : GEN_DNS;
    ASN1_OCTET_STRING_free(address);
    return type;
}

static bool add_name(GENERAL_NAMES *names, int type, const char *text) {
    GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, type, text, 0);
    if (name != NULL && sk_GENERAL_NAME_push(names, name) > 0) {
        return true;
    }
    GENERAL_NAME_free(name);
    return false;
}

static bool add_names(X509 *x509, const struct certificate_order *order) {
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    bool is_done = names != NULL && (order->uri[0] == '\0' || add_name(names, GEN_URI, order->uri));
    for (size_t i = 0; is_done && i < order->host_count; i++) {
        is_done = add_name(names, type_of_host(order->hosts[i]), order->hosts[i]);
    }
    is_done = is_done && (sk_GENERAL_NAME_num(names) == 0 ||
                          X509_add1_ext_i2d(x509, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1);
    GENERAL_NAMES_free(names);
    return is_done;
}

/* --- Making ------------------------------------------------------------------------------------------------------ */

struct extension {
    int id;
    const char *value;
};

/* Strict clients, such as Python's from 3.13 on, refuse an authority whose constraints or usage are not critical. */
static const struct extension extensions[][5] = {
    [CERTIFICATE_OF_AUTHORITY] = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                  {NID_key_usage, "critical,keyCertSign,cRLSign"},
                                  {NID_subject_key_identifier, "hash"}},
    /* A node is a server to some and a client to others. */
    [CERTIFICATE_OF_NODE] = {{NID_basic_constraints, "critical,CA:FALSE"},
                             {NID_key_usage, "critical,digitalSignature"},
                             {NID_ext_key_usage, "serverAuth,clientAuth"},
                             {NID_subject_key_identifier, "hash"},
                             {NID_authority_key_identifier, "keyid:always"}},
    [CERTIFICATE_OF_CLIENT] = {{NID_basic_constraints, "critical,CA:FALSE"},
                               {NID_key_usage, "critical,digitalSignature"},
                               {NID_ext_key_usage, "clientAuth"},
                               {NID_subject_key_identifier, "hash"},
                               {NID_authority_key_identifier, "keyid:always"}},
};

static bool add_extensions(X509 *x509, X509 *issuer, enum certificate_kind kind) {
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    X509V3_set_ctx(&context, issuer, x509, NULL, NULL, 0);
    for (size_t i = 0; i < sizeof(extensions[kind]) / sizeof(extensions[kind][0]); i++) {
        const struct extension *wanted = &extensions[kind][i];
        if (wanted->value == NULL) {
            break;
        }
        X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, wanted->id, wanted->value);
        bool is_added = extension != NULL && X509_add_ext(x509, extension, -1) == 1;
        X509_EXTENSION_free(extension);
        if (!is_added) {
            return false;
        }
    }
    return true;
}

static bool draw_serial(X509 *x509) {
    BIGNUM *number = BN_new();
    bool is_drawn = number != NULL && BN_rand(number, SERIAL_BITS, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1 &&
                    BN_to_ASN1_INTEGER(number, X509_get_serialNumber(x509)) != NULL;
    BN_free(number);
    return is_drawn;
}

static bool set_times(X509 *x509, const X509 *authority, uint32_t days) {
    if (X509_gmtime_adj(X509_getm_notBefore(x509), -VALID_SINCE_S) == NULL ||
        X509_time_adj_ex(X509_getm_notAfter(x509), (int)days, 0, NULL) == NULL) {
        return false;
    }
    const ASN1_TIME *end = authority == NULL ? NULL : X509_get0_notAfter(authority);
    return end == NULL || ASN1_TIME_compare(X509_get0_notAfter(x509), end) <= 0 || X509_set1_notAfter(x509, end) == 1;
}

static bool fill(X509 *x509, EVP_PKEY *key, const struct certificate_order *order,
                 const struct certificate *authority) {
    X509_NAME *name = X509_get_subject_name(x509);
    X509 *issuer = authority == NULL ? x509 : authority->x509;
    return X509_set_version(x509, X509_VERSION_3) == 1 && draw_serial(x509) &&
           X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, (const unsigned char *)order->name, -1, -1, 0) == 1 &&
           X509_set_issuer_name(x509, X509_get_subject_name(issuer)) == 1 &&
           set_times(x509, authority == NULL ? NULL : issuer, order->days) && X509_set_pubkey(x509, key) == 1 &&
           add_extensions(x509, issuer, order->kind) && add_names(x509, order) &&
           X509_sign(x509, authority == NULL ? key : authority->key, EVP_sha256()) > 0;
}

bool certificate_make(const struct certificate_order *order, const struct certificate *authority,
                      struct certificate *ret, struct certificate_error *ret_error) {
    for (size_t i = 0; i < order->host_count; i++) {
        if (type_of_host(order->hosts[i]) == GEN_DNS && !is_host_name(order->hosts[i])) {
            return certificate_fail(ret_error, "'%s' is neither a host name nor an IP address", order->hosts[i]);
        }
    }
    ERR_clear_error();
    struct certificate made = {.x509 = X509_new(),
                               .key = order->key != NULL ? EVP_PKEY_dup(order->key) : EVP_EC_gen("P-256")};
    if (made.x509 == NULL || made.key == NULL || !fill(made.x509, made.key, order, authority)) {
        certificate_release(&made);
        return certificate_fail(ret_error, "cannot create a certificate: %s", openssl_reason());
    }
    *ret = made;
    return true;
}

/* --- Files ------------------------------------------------------------------------------------------------------- */

bool certificate_write_file(const char *path, mode_t mode, const EVP_PKEY *key, const X509 *first, const X509 *second,
                            struct certificate_error *ret_error) {
    int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (descriptor < 0) {
        return errno == EEXIST ? certificate_fail(ret_error, "%s already exists and will not be overwritten", path)
                               : certificate_fail(ret_error, "cannot write %s: %s", path, strerror(errno));
    }
    (void)fchmod(descriptor, mode); /* a certificate is public, whatever the umask */
    FILE *file = fdopen(descriptor, "w");
    ENSURE(file != NULL);
    (void)setvbuf(file, NULL, _IONBF, 0); /* leaves no copy of the key in freed memory */
    bool is_written = (key == NULL || PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1) &&
                      (first == NULL || PEM_write_X509(file, first) == 1) &&
                      (second == NULL || PEM_write_X509(file, second) == 1) && fsync(descriptor) == 0;
    if (!is_written) {
        certificate_fail(ret_error, "cannot write %s: %s", path, strerror(errno));
        (void)unlink(path);
    }
    (void)fclose(file);
    return is_written;
}

bool certificate_write(const struct certificate *certificate, const X509 *intermediate, const char *path,
                       const char *key_path, struct certificate_error *ret_error) {
    if (!certificate_write_file(key_path, 0600, certificate->key, NULL, NULL, ret_error)) {
        return false;
    }
    bool is_written = certificate_write_file(path, 0644, NULL, certificate->x509, intermediate, ret_error);
    if (!is_written) {
        (void)unlink(key_path);
    }
    return is_written;
}

/* Nobody is asked for a password. */
static int no_password(char *to, int size, int is_writing, void *context) {
    (void)to;
    (void)size;
    (void)is_writing;
    (void)context;
    return -1;
}

bool certificate_read_authority(const char *path, const char *key_path, struct certificate *ret,
                                struct certificate_error *ret_error) {
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return certificate_fail(ret_error, "cannot open %s: %s", path, strerror(errno));
    }
    struct certificate read = {.x509 = PEM_read_X509(file, NULL, no_password, NULL)};
    (void)fclose(file);
    file = fopen(key_path, "re");
    if (file == NULL) {
        certificate_release(&read);
        return certificate_fail(ret_error, "cannot open %s: %s", key_path, strerror(errno));
    }
    read.key = PEM_read_PrivateKey(file, NULL, no_password, NULL);
    (void)fclose(file);
    bool is_legal = false;
    if (read.x509 == NULL || read.key == NULL) {
        certificate_fail(ret_error, "%s is not a PEM %s: %s", read.x509 == NULL ? path : key_path,
                         read.x509 == NULL ? "certificate" : "key without a password", openssl_reason());
    } else if (X509_check_private_key(read.x509, read.key) != 1) {
        certificate_fail(ret_error, "the key in %s does not match the certificate in %s", key_path, path);
    } else if (X509_check_ca(read.x509) == 0) {
        certificate_fail(ret_error, "%s is not a certificate authority, so it cannot sign certificates", path);
    } else if (X509_cmp_current_time(X509_get0_notAfter(read.x509)) <= 0) {
        certificate_fail(ret_error,
                         "the certificate authority in %s has expired: create a new one with 'gramme cert ca'", path);
    } else {
        is_legal = true;
    }
    ERR_clear_error();
    if (!is_legal) {
        certificate_release(&read);
        return false;
    }
    *ret = read;
    return true;
}
