#include "server/network/host_names.h"

#include "http/fields.h"
#include "server/security/certificates.h"
#include "server/config/config.h"

static bool has_name(const char *address, struct view name) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port;
    return config_split_address(address, host, &port) && view_equal_ignoring_case(view_of_string(host), name);
}

bool host_names_node(struct view host, const char *listen_address, const char *client_address,
                     struct certificates *certificates) {
    struct view name = http_host_name(host);
    if (host.size == 0 || http_host_is_plain(host) || has_name(listen_address, name) ||
        has_name(client_address, name)) {
        return true;
    }
    if (certificates == NULL) {
        return false;
    }
    struct tls_credentials *credentials = certificates_now(certificates);
    bool is_ours = tls_credentials_are_for(credentials, name);
    tls_credentials_release(credentials);
    return is_ours;
}
