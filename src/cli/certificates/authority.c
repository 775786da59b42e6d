#include "cli/certificates/authority.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>
#include <stdlib.h>

static bool make_path(char path[CONFIG_PATH_SIZE], const char *folder, const char *name, const char *ending,
                      struct certificate_error *ret_error) {
    bool is_here = strcmp(folder, ".") == 0;
    int size = snprintf(path, CONFIG_PATH_SIZE, "%s%s%s%s", is_here ? "" : folder, is_here ? "" : "/", name, ending);
    return (size > 0 && size < CONFIG_PATH_SIZE) || certificate_fail(ret_error, "the path %s is too long", folder);
}

static bool find_authority(const char *folder, struct issued *paths, struct certificate_error *ret_error) {
    return make_path(paths->certificate, folder, "ca", ".crt", ret_error) &&
           make_path(paths->key, folder, "ca", ".key", ret_error);
}

static bool make_folder(const char *folder, struct certificate_error *ret_error) {
    return mkdir(folder, 0700) == 0 || errno == EEXIST ||
           certificate_fail(ret_error, "cannot create the folder %s: %s", folder, strerror(errno));
}

bool authority_found(const char *folder, uint32_t days, struct certificate_error *ret_error) {
    struct certificate_order order = {.kind = CERTIFICATE_OF_AUTHORITY, .days = days};
    struct certificate authority;
    struct issued paths;
    if (!make_folder(folder, ret_error)) {
        return false;
    }
    /* Who trusts an old authority and its successor finds the right one by its name. */
    (void)snprintf(order.name, sizeof(order.name), "Gramme authority %08x", arc4random());
    if (!find_authority(folder, &paths, ret_error) || !certificate_make(&order, NULL, &authority, ret_error)) {
        return false;
    }
    bool is_written = certificate_write(&authority, NULL, paths.certificate, paths.key, ret_error);
    certificate_release(&authority);
    return is_written;
}

static bool copy_unless_there(const char *from, const char *to, struct certificate_error *ret_error) {
    char text[65536];
    if (access(to, F_OK) == 0) {
        return true;
    }
    FILE *file = fopen(from, "re");
    size_t size = file == NULL ? 0 : fread(text, 1, sizeof(text), file);
    if (file != NULL) {
        (void)fclose(file);
    }
    if (size == 0 || size == sizeof(text)) {
        return certificate_fail(ret_error, "cannot read %s", from);
    }
    file = fopen(to, "wex");
    bool is_written = file != NULL && fwrite(text, 1, size, file) == size;
    if (file != NULL) {
        (void)fchmod(fileno(file), 0644); /* a certificate is public, whatever the umask */
        is_written = fclose(file) == 0 && is_written;
    }
    return is_written || certificate_fail(ret_error, "cannot write %s: %s", to, strerror(errno));
}

static bool read_authority(const char *folder, struct issued *paths, struct certificate *ret_authority,
                           struct certificate_error *ret_error) {
    if (!find_authority(folder, paths, ret_error)) {
        return false;
    }
    if (access(paths->certificate, F_OK) != 0 && errno == ENOENT) {
        return certificate_fail(
            ret_error,
            "there is no certificate authority in %s: create one with 'gramme cert ca', or give --authority DIR",
            folder);
    }
    return certificate_read_authority(paths->certificate, paths->key, ret_authority, ret_error);
}

bool authority_issue(const char *folder, const struct certificate_order *order, const char *to, const char *name,
                     struct issued *ret, struct certificate_error *ret_error) {
    struct issued paths;
    struct certificate authority;
    struct certificate made = {0};
    if (!make_path(ret->certificate, to, name, ".crt", ret_error) ||
        !make_path(ret->key, to, name, ".key", ret_error) || !make_path(ret->authority, to, "ca", ".crt", ret_error) ||
        !read_authority(folder, &paths, &authority, ret_error)) {
        return false;
    }
    /* Those who trust only the root need an intermediate authority's certificate to verify what it signed. */
    const X509 *intermediate = X509_self_signed(authority.x509, 0) == 1 ? NULL : authority.x509;
    bool is_written = certificate_make(order, &authority, &made, ret_error) && make_folder(to, ret_error) &&
                      certificate_write(&made, intermediate, ret->certificate, ret->key, ret_error) &&
                      copy_unless_there(paths.certificate, ret->authority, ret_error);
    certificate_release(&authority);
    certificate_release(&made);
    return is_written;
}

bool authority_find_trusted(const struct config *config, char ret_path[CONFIG_PATH_SIZE]) {
    memcpy(ret_path, config->tls.authority, CONFIG_PATH_SIZE);
    if (ret_path[0] != '\0' && access(ret_path, R_OK) != 0) {
        const char *slash = strrchr(config->path, '/');
        (void)snprintf(ret_path, CONFIG_PATH_SIZE, "%.*sca.crt", slash == NULL ? 0 : (int)(slash + 1 - config->path),
                       config->path);
    }
    if (access(ret_path, R_OK) != 0) {
        ret_path[0] = '\0';
    }
    return ret_path[0] != '\0';
}

bool authority_check_trusted(const char *folder, const char *trusted, struct certificate_error *ret_error) {
    struct issued paths;
    struct certificate authority = {0};
    if (!read_authority(folder, &paths, &authority, ret_error)) {
        return false;
    }
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool is_trusted = store != NULL && check != NULL && X509_STORE_load_file(store, trusted) == 1 &&
                      X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
                      X509_STORE_CTX_init(check, store, authority.x509, NULL) == 1 && X509_verify_cert(check) == 1;
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    ERR_clear_error();
    certificate_release(&authority);
    return is_trusted ||
           certificate_fail(ret_error,
                            "the authority in %s is not trusted by %s: give the cluster's authority with --authority "
                            "DIR, or, to change authorities, first append %s to that file on every node",
                            folder, trusted, paths.certificate);
}

bool authority_copy_trusted(const char *trusted, const char *to, struct certificate_error *ret_error) {
    char path[CONFIG_PATH_SIZE];
    return make_path(path, to, "ca", ".crt", ret_error) && copy_unless_there(trusted, path, ret_error);
}

/* --- Nodes ------------------------------------------------------------------------------------------------------- */

bool node_hosts_add(struct node_hosts *hosts, const char *host) {
    for (size_t i = 0; i < hosts->count; i++) {
        if (strcasecmp(hosts->host[i], host) == 0) {
            return true;
        }
    }
    if (hosts->count == AUTHORITY_HOSTS_MOST || strlen(host) >= MEMBER_ADDRESS_SIZE) {
        return false;
    }
    (void)snprintf(hosts->host[hosts->count++], MEMBER_ADDRESS_SIZE, "%s", host);
    return true;
}

void authority_order_node(const struct config *config, struct node_hosts *hosts, struct certificate_order *ret) {
    const struct member *self = &config->members[config->self];
    const char *const addresses[] = {self->client_address, self->peer_address};
    char node[NODE_ID_TEXT_SIZE];
    for (size_t i = 0; i < sizeof(addresses) / sizeof(addresses[0]); i++) {
        char host[MEMBER_ADDRESS_SIZE];
        uint16_t port;
        if (config_split_address(addresses[i], host, &port)) {
            (void)node_hosts_add(hosts, host);
        }
    }
    *ret = (struct certificate_order){
        .kind = CERTIFICATE_OF_NODE, .hosts = hosts->host, .host_count = hosts->count, .days = CERTIFICATE_DAYS};
    node_id_to_text(config->node, node);
    (void)snprintf(ret->name, sizeof(ret->name), "node %s", node);
    certificate_name_node(config->secrets.cluster, config->node, ret->uri);
}
