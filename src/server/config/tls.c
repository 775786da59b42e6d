/* What the settings of TLS say with each other. */
#include "server/config/parser.h"
#include "server/config/settings.h"

static bool fail_at(struct parser *parser, const char *setting, const char *why) {
    parser->line = settings_line_of(parser, setting);
    return parser_fail(parser, "%s %s", setting, why);
}

/* A node that is none of the members is refused elsewhere. */
static const struct member *own_member(const struct config *config) {
    for (size_t i = 0; i < config->member_count; i++) {
        if (node_id_equal(config->members[i].id, config->node)) {
            return &config->members[i];
        }
    }
    return NULL;
}

static bool listens_on_loopback(const char *listen_address, const char *member_address) {
    return config_is_loopback(listen_address[0] != '\0' ? listen_address : member_address);
}

/* A node that has the files for TLS uses it on every port that other machines can reach. */
static void set_defaults(struct parser *parser, const struct member *own) {
    struct config *config = &parser->config;
    if (settings_line_of(parser, "tls-clients") == 0) {
        const bool is_local = listens_on_loopback(config->listen_clients, own->client_address);
        config->tls.clients = is_local ? CONFIG_DEMAND_OPTIONAL : CONFIG_DEMAND_YES;
    }
    if (settings_line_of(parser, "tls-peers") == 0 && config->tls.authority[0] != '\0' &&
        !listens_on_loopback(config->listen_peers, own->peer_address)) {
        config->tls.peers = CONFIG_PEERS_REQUIRE;
    }
}

bool finish_tls(struct parser *parser) {
    struct config_tls *tls = &parser->config.tls;
    bool has_certificate = tls->certificate[0] != '\0';
    bool has_authority = tls->authority[0] != '\0';
    bool may_ask = has_certificate && has_authority;
    if (has_certificate != (tls->key[0] != '\0')) {
        return has_certificate
                   ? fail_at(parser, "tls-cert-file", "also needs tls-key-file, the certificate's private key")
                   : fail_at(parser, "tls-key-file", "also needs tls-cert-file, the certificate for this key");
    }
    if (tls->clients != CONFIG_DEMAND_NO && !has_certificate) {
        return fail_at(parser, "tls-clients", "needs a certificate; set tls-cert-file and tls-key-file");
    }
    if (tls->client_certificates == CONFIG_DEMAND_YES && !may_ask) {
        return fail_at(
            parser, "tls-auth-clients",
            "needs tls-cert-file, tls-key-file and tls-ca-cert-file, the authority that signs client certificates");
    }
    if (tls->naming != CONFIG_NAMING_OFF && (!may_ask || tls->client_certificates == CONFIG_DEMAND_NO)) {
        return fail_at(parser, "tls-auth-clients-user",
                       "needs client certificates; set tls-cert-file, tls-key-file and tls-ca-cert-file, and set "
                       "tls-auth-clients to optional or yes");
    }
    if (tls->peers != CONFIG_PEERS_PLAIN && !may_ask) {
        return fail_at(
            parser, "tls-peers",
            "needs tls-cert-file, tls-key-file and tls-ca-cert-file, the authority that signs node certificates");
    }
    const struct member *own = own_member(&parser->config);
    if (has_certificate && own != NULL) {
        set_defaults(parser, own);
    }
    return true;
}
