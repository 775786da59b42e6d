#include "server/config/discovery.h"

#include "server/config/settings.h"
#include "server/config/text_file.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

enum {
    CLIENT_PORT = 7001,
    HTTP_PORT_OFFSET = 1000,
    PEER_PORT_OFFSET = 10000,
    VALUE_SIZE = CONFIG_PATH_SIZE + 32,
};

struct member discovery_member(const struct config *config, uint32_t number, uint32_t generation) {
    const struct config_discovery *discovery = &config->discovery;
    struct member member = {.weight = 1};
    struct secret cluster;
    char text[VALUE_SIZE];
    (void)snprintf(member.zone, sizeof(member.zone), "%s%u", discovery->prefix, (uint16_t)number);
    (void)snprintf(member.client_address, sizeof(member.client_address), "%s.%s:%u", member.zone, discovery->domain,
                   discovery->port);
    (void)snprintf(member.peer_address, sizeof(member.peer_address), "%s.%s:%u", member.zone, discovery->domain,
                   (uint16_t)(discovery->port + PEER_PORT_OFFSET));
    (void)snprintf(text, sizeof(text), "node %u, generation %u", number, generation);
    memcpy(&cluster, &config->secrets.cluster, sizeof(cluster));
    siphash128(&cluster, view_of_string(text), member.id.bytes);
    return member;
}

static bool has(const struct parser *parser, const char *setting) {
    return settings_line_of(parser, setting) != 0;
}

static bool set_default(struct parser *parser, const char *setting, const char *value) {
    return has(parser, setting) || settings_read_value(parser, setting, view_of_string(value));
}

static bool set_default_id(struct parser *parser, const char *setting, const struct secret *key, struct view text) {
    struct node_id id;
    char digits[NODE_ID_TEXT_SIZE];
    siphash128(key, text, id.bytes);
    node_id_to_text(id, digits);
    return set_default(parser, setting, digits);
}

/* ---- names ---- */

/* DNS ignores letter case, so the ids must not depend on it. */
static bool copy_name(struct view name, char *ret, size_t capacity) {
    if (name.size >= capacity) {
        return false;
    }
    for (size_t i = 0; i < name.size; i++) {
        ret[i] = (char)tolower(name.data[i]);
    }
    ret[name.size] = '\0';
    return strspn(ret, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == name.size;
}

static bool read_domain(struct parser *parser) {
    struct config_discovery *discovery = &parser->config.discovery;
    char host[MEMBER_ADDRESS_SIZE];
    if (!config_split_address(discovery->address, host, &discovery->port)) {
        memcpy(host, discovery->address, sizeof(host));
        discovery->port = CLIENT_PORT;
    }
    struct view domain = view_of_string(host);
    domain.size -= domain.data[domain.size - 1] == '.' ? 1 : 0;
    if (strspn(host, "0123456789.") == strlen(host) ||
        !copy_name(domain, discovery->domain, sizeof(discovery->domain))) {
        return parser_fail(parser,
                           "discovery must be a DNS name of at most %zu bytes, with or without :PORT, not '%.*s'",
                           sizeof(discovery->domain) - 1, SHOWN(view_of_string(discovery->address)));
    }
    return discovery->port <= UINT16_MAX - PEER_PORT_OFFSET ||
           parser_fail(parser, "the port of discovery must be at most %d, because the peer port is %d above it",
                       UINT16_MAX - PEER_PORT_OFFSET, PEER_PORT_OFFSET);
}

static bool read_node_name(struct parser *parser) {
    struct config_discovery *discovery = &parser->config.discovery;
    if (!has(parser, "node-name")) {
        (void)gethostname(discovery->node_name, sizeof(discovery->node_name) - 1);
    }
    struct view name = view_of(discovery->node_name, strcspn(discovery->node_name, "."));
    size_t prefix = name.size;
    while (prefix > 0 && isdigit(name.data[prefix - 1])) {
        prefix--;
    }
    struct view digits = view_slice(name, prefix, name.size - prefix);
    uint64_t number = 0;
    if (prefix == 0 || name.data[prefix - 1] != '-' || !view_to_uint64(digits, &number) || number >= LIMIT_MEMBERS ||
        (digits.size > 1 && digits.data[0] == '0') ||
        !copy_name(view_slice(name, 0, prefix), discovery->prefix, sizeof(discovery->prefix))) {
        return parser_fail(parser,
                           "discovery needs nodes that are numbered from 0, such as store-0, store-1 and store-2, but "
                           "this node is named '%.*s'; change its host name, or set node-name",
                           SHOWN(name));
    }
    discovery->number = (uint32_t)number;
    return true;
}

/* ---- ids ---- */

static bool derive_secret(struct parser *parser) {
    const struct config_tls *tls = &parser->config.tls;
    struct view key;
    if (has(parser, "cluster-secret")) {
        return true;
    }
    if (tls->authority_key[0] == '\0') {
        return parser_fail(parser, "discovery also needs cluster-secret (create one with 'openssl rand -hex 16'), or a "
                                   "certificate authority in tls-ca-cert-file and tls-ca-key-file");
    }
    if (!text_file_read_value(parser, tls->authority_key, tls->authority_key, &key)) {
        return false;
    }
    /* Copies of one key may differ in their line ends. */
    uint8_t *letters = arena_take(&parser->arena, key.size + 1);
    size_t count = 0;
    for (size_t i = 0; i < key.size; i++) {
        letters[count] = key.data[i];
        count += key.data[i] > ' ' ? 1 : 0;
    }
    return set_default_id(parser, "cluster-secret", &(struct secret){{0}}, view_of(letters, count));
}

static bool read_generation(struct parser *parser) {
    char path[VALUE_SIZE];
    struct view text;
    struct view line;
    uint64_t generation = 0;
    (void)snprintf(path, sizeof(path), "%s/" DISCOVERY_GENERATION_FILE, parser->config.data);
    if (access(path, F_OK) != 0) {
        return true;
    }
    if (!text_file_read_value(parser, path, path, &text)) {
        return false;
    }
    if (!line_take(&text, &line) || !view_to_uint64(line, &generation) || generation > UINT32_MAX) {
        return parser_fail(parser, "%s is damaged; start this node with an empty data folder", path);
    }
    parser->config.discovery.generation = (uint32_t)generation;
    return true;
}

static bool add_seed(struct parser *parser, const char *address) {
    return parser_read_line(parser, parser_join(parser, VIEW("seed"), view_of_string(address)));
}

static bool add_self_and_seeds(struct parser *parser) {
    const struct config *config = &parser->config;
    const struct config_discovery *discovery = &config->discovery;
    char text[VALUE_SIZE];
    char id[NODE_ID_TEXT_SIZE];
    (void)snprintf(text, sizeof(text), "cluster %s", discovery->domain);
    if (!set_default_id(parser, "cluster-id", &config->secrets.current, view_of_string(text)) ||
        !set_default_id(parser, "dynamodb-secret", &config->secrets.current, VIEW("dynamodb-secret"))) {
        return false;
    }
    struct member self = discovery_member(config, discovery->number, discovery->generation);
    node_id_to_text(self.id, id);
    parser_keep_member(parser, &self);
    bool is_valid = set_default(parser, "node-id", id);
    for (uint32_t number = 0; is_valid && number <= discovery->founders; number++) {
        struct member seed = discovery_member(config, number, 0);
        is_valid = number == discovery->number || add_seed(parser, seed.client_address);
    }
    /* The domain itself stands for all nodes, so it also leads to those that joined later. */
    (void)snprintf(text, sizeof(text), "%s:%u", discovery->domain, discovery->port);
    return is_valid && add_seed(parser, text);
}

/* ---- defaults ---- */

static bool set_default_path(struct parser *parser, const char *setting, const char *name) {
    char path[VALUE_SIZE];
    (void)snprintf(path, sizeof(path), "%s/%s", parser->config.data, name);
    return set_default(parser, setting, path);
}

static bool set_default_port(struct parser *parser, const char *setting, const char *host, unsigned offset) {
    char address[VALUE_SIZE];
    (void)snprintf(address, sizeof(address), "%s%u", host, parser->config.discovery.port + offset);
    return set_default(parser, setting, address);
}

static bool set_default_ports(struct parser *parser) {
    if (has(parser, "http-port") && parser->config.http_port == 0) {
        return parser_fail(parser,
                           "discovery needs the HTTP port, where founders find each other; remove 'http-port 0'");
    }
    return set_default_port(parser, "listen-clients", "*:", 0) &&
           set_default_port(parser, "listen-peers", "*:", PEER_PORT_OFFSET) &&
           (has(parser, "listen-http") || set_default_port(parser, "http-port", "", HTTP_PORT_OFFSET)) &&
           set_default_path(parser, "unix-socket", "clients.sock");
}

static bool set_default_tls(struct parser *parser) {
    if (has(parser, "tls-ca-cert-file") != has(parser, "tls-ca-key-file")) {
        return parser_fail(parser, "with discovery, each node signs its own certificate; set both tls-ca-cert-file and "
                                   "tls-ca-key-file, or neither to derive an authority from cluster-secret");
    }
    return set_default_path(parser, "tls-cert-file", DISCOVERY_TLS_FOLDER "/node.crt") &&
           set_default_path(parser, "tls-key-file", DISCOVERY_TLS_FOLDER "/node.key") &&
           set_default_path(parser, "tls-ca-cert-file", DISCOVERY_TLS_FOLDER "/ca.crt") &&
           set_default(parser, "tls-peers", "require");
}

static bool refuse_any(struct parser *parser, const char *const *settings, const char *reason) {
    for (; *settings != NULL; settings++) {
        if (has(parser, *settings)) {
            parser->line = settings_line_of(parser, *settings);
            return parser_fail(parser, "%s %s", *settings, reason);
        }
    }
    return true;
}

bool finish_discovery(struct parser *parser) {
    static const char *const dependent[] = {"node-name", "tls-ca-key-file", "tls-names", NULL};
    static const char *const derived[] = {"node-id", "member", "seed", "tls-cert-file", "tls-key-file", NULL};
    if (!has(parser, "discovery")) {
        return refuse_any(parser, dependent, "can only be used with discovery");
    }
    parser->line = settings_line_of(parser, "discovery");
    parser->is_literal = true;
    return refuse_any(parser, derived, "cannot be used with discovery, which sets it automatically") &&
           read_domain(parser) && read_node_name(parser) && set_default(parser, "data", "/var/lib/gramme") &&
           derive_secret(parser) && read_generation(parser) && add_self_and_seeds(parser) &&
           set_default(parser, "empty-folder", "refill") && set_default_ports(parser) && set_default_tls(parser);
}
