#include "base/ensure.h"
#include "server/config/parser.h"
#include "server/config/settings.h"
#include "server/config/values.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

bool config_split_address(const char *address, char *ret_host, uint16_t *ret_port) {
    const char *colon = strrchr(address, ':');
    if (colon == NULL || strlen(address) >= MEMBER_ADDRESS_SIZE) {
        return false;
    }
    uint64_t port;
    if (!view_to_uint64(view_of_string(colon + 1), &port) || port < 1 || port > UINT16_MAX) {
        return false;
    }
    const char *from = address;
    const char *to = colon;
    if (*from == '[') {
        from++;
        if (to - from < 1 || to[-1] != ']') {
            return false;
        }
        to--;
    } else if (memchr(from, ':', (size_t)(to - from)) != NULL) {
        return false; /* an IPv6 address without its brackets: which colon is the port's? */
    }
    if (to <= from) {
        return false;
    }
    memcpy(ret_host, from, (size_t)(to - from));
    ret_host[to - from] = '\0';
    *ret_port = (uint16_t)port;
    return true;
}

/* In the environment's list, each member has one line. */
static size_t line_of_member(const struct parser *parser, size_t index) {
    return parser->member_lines[index] >= FIRST_ENVIRONMENT_LINE ? index + 1 : parser->member_lines[index];
}

static bool check_new_member(struct parser *parser, const struct member *member) {
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(member->id, id);
    if (strcmp(member->client_address, member->peer_address) == 0) {
        return parser_fail(parser, "the client address and the peer address must differ, but both are %s",
                           member->peer_address);
    }
    for (size_t i = 0; i < parser->config.member_count; i++) {
        const struct member *other = &parser->config.members[i];
        if (node_id_equal(other->id, member->id)) {
            return parser_fail(parser, "member %s is defined twice, first in line %zu", id, line_of_member(parser, i));
        }
        const char *same = strcmp(other->client_address, member->client_address) == 0 ||
                                   strcmp(other->peer_address, member->client_address) == 0
                               ? member->client_address
                               : NULL;
        same = strcmp(other->client_address, member->peer_address) == 0 ||
                       strcmp(other->peer_address, member->peer_address) == 0
                   ? member->peer_address
                   : same;
        if (same != NULL) {
            return parser_fail(parser, "the address %s is already used by the member in line %zu", same,
                               line_of_member(parser, i));
        }
    }
    return true;
}

void parser_keep_member(struct parser *parser, const struct member *member) {
    struct config *config = &parser->config;
    struct member *members = realloc(config->members, (config->member_count + 1) * sizeof(*members));
    size_t *lines = realloc(parser->member_lines, (config->member_count + 1) * sizeof(*lines));
    ENSURE(members != NULL && lines != NULL);
    config->members = members;
    parser->member_lines = lines;
    members[config->member_count] = *member;
    lines[config->member_count] = parser->line;
    config->member_count++;
}

bool parse_member(struct parser *parser) {
    const struct word *word = parser->words.word;
    struct member member;
    memset(&member, 0, sizeof(member));
    if (parser->words.count != 6) {
        return parser_fail(parser, "expected 'member ID ZONE WEIGHT CLIENT-ADDRESS PEER-ADDRESS'");
    }
    if (parser->config.member_count == LIMIT_MEMBERS) {
        return parser_fail(parser, "too many members; the limit is %d", LIMIT_MEMBERS);
    }
    if (!parse_hex16(parser, "the id of a member", word[1].text, member.id.bytes) ||
        !parser_check_exact(parser, "the zone of a member", &word[2]) ||
        !parse_plain(parser, "the zone of a member", word[2].text, member.zone, sizeof(member.zone)) ||
        !parse_number(parser, "the weight of a member", word[3].text, 1, MEMBER_WEIGHT_MAX, &member.weight) ||
        !parse_address(parser, "the client address", word[4].text, member.client_address) ||
        !parse_address(parser, "the peer address", word[5].text, member.peer_address)) {
        return false;
    }
    if (!check_new_member(parser, &member)) {
        return false;
    }
    parser_keep_member(parser, &member);
    return true;
}

static int compare_members(const void *left, const void *right) {
    return node_id_compare(((const struct member *)left)->id, ((const struct member *)right)->id);
}

bool config_is_loopback(const char *address) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port;
    if (!config_split_address(address, host, &port)) {
        return false;
    }
    if (strcasecmp(host, "localhost") == 0 || strcmp(host, "::1") == 0) {
        return true;
    }
    /* 127.0.0.0/8, all four numbers written out; a name that merely begins so is no loopback address. */
    unsigned number[4];
    int end = 0;
    return sscanf(host, "%3u.%3u.%3u.%3u%n", &number[0], &number[1], &number[2], &number[3], &end) == 4 &&
           host[end] == '\0' && number[0] == 127 && number[1] < 256 && number[2] < 256 && number[3] < 256;
}

/* `is_guarded`: who connects there is looked at. */
static bool check_bind(struct parser *parser, const char *address, bool is_guarded) {
    if (is_guarded || parser->config.insecure_bind || config_is_loopback(address)) {
        return true;
    }
    return parser_fail(parser,
                       "this node would listen on %s, beyond loopback, without TLS; use a loopback address, or set up "
                       "a certificate with 'tls-clients yes' and 'tls-peers require' ('gramme init' does this); to let "
                       "anyone who can connect read and write all data, add 'insecure-bind yes-i-know'",
                       address);
}

const char *config_route_to(const struct config *config, const char *address) {
    for (size_t i = 0; i < config->route_count; i++) {
        if (strcasecmp(config->routes[i].address, address) == 0) {
            return config->routes[i].via;
        }
    }
    return address;
}

bool parse_peer_route(struct parser *parser) {
    struct config *config = &parser->config;
    struct config_route route;
    if (parser->words.count != 3) {
        return parser_fail(parser, "expected 'peer-route PEER-ADDRESS VIA', each as HOST:PORT");
    }
    if (config->route_count == LIMIT_MEMBERS) {
        return parser_fail(parser, "too many peer-route lines; the limit is %d", LIMIT_MEMBERS);
    }
    if (!parse_address(parser, "a peer address", parser->words.word[1].text, route.address) ||
        !parse_address(parser, "a route", parser->words.word[2].text, route.via)) {
        return false;
    }
    if (config_route_to(config, route.address) != route.address) {
        return parser_fail(parser, "%s already has a peer-route", route.address);
    }
    config->routes = realloc(config->routes, (config->route_count + 1) * sizeof(route));
    ENSURE(config->routes != NULL);
    config->routes[config->route_count++] = route;
    return true;
}

bool parse_seed(struct parser *parser) {
    struct config *config = &parser->config;
    char seed[MEMBER_ADDRESS_SIZE];
    if (parser->words.count != 2) {
        return parser_fail(parser, "expected 'seed HOST:PORT', with the client address of a member");
    }
    if (config->seed_count == LIMIT_MEMBERS) {
        return parser_fail(parser, "too many seeds; the limit is %d", LIMIT_MEMBERS);
    }
    if (!parse_address(parser, "a seed", parser->words.word[1].text, seed)) {
        return false;
    }
    config->seeds = realloc(config->seeds, (config->seed_count + 1) * sizeof(*config->seeds));
    ENSURE(config->seeds != NULL);
    memcpy(config->seeds[config->seed_count++], seed, sizeof(seed));
    return true;
}

/* A port that is configured either by its number alone, on the host of the client address, or by a whole address. */
struct optional_port {
    const char *port_setting;
    const char *address_setting;
    uint32_t *port;
    char *address; /* of MEMBER_ADDRESS_SIZE bytes */
};

static bool finish_optional_port(struct parser *parser, struct optional_port optional) {
    const struct config *config = &parser->config;
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port = 0;
    if (optional.address[0] != '\0') {
        parser->line = settings_line_of(parser, optional.address_setting);
        if (settings_line_of(parser, optional.port_setting) != 0) {
            return parser_fail(parser, "%s already includes a port; remove %s", optional.address_setting,
                               optional.port_setting);
        }
        (void)config_split_address(optional.address, host, &port);
        *optional.port = port;
        return check_bind(parser, optional.address, config->tls.clients == CONFIG_DEMAND_YES);
    }
    (void)config_split_address(config->listen_clients, host, &port);
    int size = 0;
    if (*optional.port != 0) {
        const char *format = strchr(host, ':') == NULL ? "%s:%u" : "[%s]:%u";
        size = snprintf(optional.address, MEMBER_ADDRESS_SIZE, format, host, *optional.port);
    }
    return size < MEMBER_ADDRESS_SIZE ||
           parser_fail(parser, "the client address is too long to combine with %s; use %s instead",
                       optional.port_setting, optional.address_setting);
}

static bool finish_optional_ports(struct parser *parser) {
    struct config *config = &parser->config;
    const struct optional_port http = {"http-port", "listen-http", &config->http_port, config->listen_http};
    const struct optional_port dynamodb = {"dynamodb-port", "listen-dynamodb", &config->dynamodb_port,
                                           config->listen_dynamodb};
    return finish_optional_port(parser, http) && finish_optional_port(parser, dynamodb);
}

/* A node listens on its own addresses, unless others reach it by those of somebody else. */
static bool finish_listening(struct parser *parser, const struct member *own) {
    struct config *config = &parser->config;
    if (config->listen_clients[0] == '\0') {
        memcpy(config->listen_clients, own->client_address, sizeof(config->listen_clients));
    } else {
        parser->line = settings_line_of(parser, "listen-clients");
    }
    if (!check_bind(parser, config->listen_clients, config->tls.clients == CONFIG_DEMAND_YES)) {
        return false;
    }
    if (config->listen_peers[0] == '\0') {
        memcpy(config->listen_peers, own->peer_address, sizeof(config->listen_peers));
    } else {
        parser->line = settings_line_of(parser, "listen-peers");
    }
    return check_bind(parser, config->listen_peers, config->tls.peers == CONFIG_PEERS_REQUIRE) &&
           finish_optional_ports(parser);
}

bool finish_members(struct parser *parser) {
    struct config *config = &parser->config;
    size_t own = 0;
    if (config->seed_count > 0 && config->member_count > 1) {
        parser->line = parser->member_lines[1];
        return parser_fail(
            parser,
            "a node with 'seed' lines learns the other members from the cluster; keep only its own 'member' line");
    }
    while (own < config->member_count && !node_id_equal(config->members[own].id, config->node)) {
        own++;
    }
    if (own == config->member_count) {
        parser->line = settings_line_of(parser, "node-id");
        return parser_fail(parser, "no member has this node-id; add a 'member' line for this node");
    }
    parser->line = parser->member_lines[own];
    if (!finish_listening(parser, &config->members[own])) {
        return false;
    }
    qsort(config->members, config->member_count, sizeof(*config->members), compare_members);
    config->self = 0;
    while (!node_id_equal(config->members[config->self].id, config->node)) {
        config->self++;
    }
    return true;
}
