/* Checks the port for Redis Cluster clients. Most files do not mention it, so its conflicts are found here, where
 * `gramme check-config` reports them, and not when the node binds it. */
#include "server/config/parser.h"
#include "server/config/settings.h"

#include <strings.h>

struct endpoint {
    char host[MEMBER_ADDRESS_SIZE];
    uint32_t port; /* 0 for an address that is not set */
};

static struct endpoint endpoint_of(const char *address, uint32_t offset) {
    struct endpoint endpoint = {.port = 0};
    uint16_t port = 0;
    if (config_split_address(address, endpoint.host, &port)) {
        endpoint.port = port + offset;
    }
    return endpoint;
}

static bool is_wildcard(const char *host) {
    return strcmp(host, "*") == 0 || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

static bool is_at(const struct endpoint *endpoint, const char *address) {
    const struct endpoint other = endpoint_of(address, 0);
    return other.port == endpoint->port && strcasecmp(other.host, endpoint->host) == 0;
}

static bool overlaps_listener(const struct endpoint *endpoint, const char *address) {
    const struct endpoint other = endpoint_of(address, 0);
    return is_at(endpoint, address) ||
           (other.port == endpoint->port && (is_wildcard(other.host) || is_wildcard(endpoint->host)));
}

/* Returns why this node cannot listen on the endpoint, or NULL. */
static const char *listener_conflict(const struct config *config, const struct endpoint *moved) {
    return moved->port > UINT16_MAX                            ? "above 65535"
           : overlaps_listener(moved, config->listen_peers)    ? "this node's peer port"
           : overlaps_listener(moved, config->listen_http)     ? "this node's HTTP port"
           : overlaps_listener(moved, config->listen_dynamodb) ? "this node's DynamoDB port"
                                                               : NULL;
}

/* Returns why clients cannot be sent to the endpoint, or NULL. */
static const char *member_conflict(const struct config *config, const struct endpoint *moved) {
    for (const struct member *member = config->members; member < config->members + config->member_count; member++) {
        if (is_at(moved, member->client_address) || is_at(moved, member->peer_address)) {
            return "in a 'member' line of the same host";
        }
    }
    return moved->port > UINT16_MAX ? "above 65535" : NULL;
}

static bool check_conflict(struct parser *parser, const struct endpoint *moved, const char *conflict) {
    return conflict == NULL ||
           parser_fail(parser,
                       "the port for Redis Cluster clients would be %u, which is %s; it is moved-port-offset (%u) "
                       "above the client port, so set another moved-port-offset on all nodes",
                       moved->port, conflict, parser->config.moved_port_offset);
}

bool finish_moved_port(struct parser *parser) {
    const struct config *config = &parser->config;
    const uint32_t offset = config->moved_port_offset;
    parser->line = settings_line_of(parser, "moved-port-offset");
    if (offset == 0) {
        const bool is_alone = config->member_count == 1 && config->seed_count == 0;
        return is_alone || config->answers_for == CONFIG_ANSWERS_FOR_NODE || config->redis_mode == REDIS_MODE_SINGLE ||
               parser_fail(parser, "without their own port, Redis Cluster clients would count each key once for every "
                                   "node; remove 'moved-port-offset 0', or add 'redis-mode single' if you have no such "
                                   "clients, or 'answers-for node' if you have no others");
    }
    const struct endpoint bound = endpoint_of(config->listen_clients, offset);
    const struct endpoint announced = endpoint_of(config->members[config->self].client_address, offset);
    return check_conflict(parser, &bound, listener_conflict(config, &bound)) &&
           check_conflict(parser, &announced, member_conflict(config, &announced));
}
