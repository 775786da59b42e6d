#include "cli/setup/new_nodes.h"

#include "base/buffer.h"
#include "base/ensure.h"
#include "cli/certificates/authority.h"
#include "cli/command.h"
#include "cli/dev/dev_cluster.h"
#include "cli/setup/join_check.h"
#include "cli/setup/ports.h"
#include "cli/random_id.h"
#include "cli/setup/service.h"
#include "server/config/encoding.h"
#include "server/config/text_file.h"
#include "server/config/words.h"
#include "server/storage/folder.h"
#include "server/buffer_printf.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int new_nodes_fail(struct new_nodes *nodes, int code, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(nodes->error, sizeof(nodes->error), format, arguments);
    va_end(arguments);
    return code;
}

/* --- Addresses --------------------------------------------------------------------------------------------------- */

static bool write_address(char address[MEMBER_ADDRESS_SIZE], const char *host, uint32_t port) {
    bool is_ipv6 = strchr(host, ':') != NULL;
    int size = snprintf(address, MEMBER_ADDRESS_SIZE, is_ipv6 ? "[%s]:%u" : "%s:%u", host, port);
    return size > 0 && size < MEMBER_ADDRESS_SIZE && port <= UINT16_MAX;
}

bool new_nodes_add(struct new_nodes *nodes, const char *address, uint16_t usual_port) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port = usual_port;
    size_t size = strlen(address);
    if (nodes->count == NEW_NODES_MOST || size == 0 || size >= sizeof(host)) {
        return false;
    }
    if (!config_split_address(address, host, &port)) {
        const char *colon = strchr(address, ':');
        if (colon != NULL && strchr(colon + 1, ':') == NULL) {
            return false; /* a port that is none, not an IPv6 address */
        }
        (void)snprintf(host, sizeof(host), "%s", address);
    }
    struct new_node *node = &nodes->nodes[nodes->count++];
    memcpy(node->host, host, strlen(host) + 1);
    node->port = port;
    bool is_zone = nodes->zone == NULL && strlen(host) < sizeof(node->zone);
    (void)snprintf(node->zone, sizeof(node->zone), "%.*s", (int)sizeof(node->zone) - 1,
                   is_zone               ? host
                   : nodes->zone != NULL ? nodes->zone
                                         : "default");
    return write_address(node->address, host, port) &&
           write_address(node->peer_address, host, port + DEV_PEER_PORT_STEP);
}

bool new_node_set_region(struct new_node *node, struct view name) {
    char zone[REGION_NAME_SIZE + MEMBER_ZONE_SIZE];
    (void)snprintf(node->region, sizeof(node->region), "%.*s", (int)name.size, (const char *)name.data);
    if (!view_equal(view_of(node->zone, strcspn(node->zone, "/")), name)) {
        (void)snprintf(zone, sizeof(zone), "%s/%s", node->region, node->zone);
        (void)snprintf(node->zone, sizeof(node->zone), "%.*s", MEMBER_ZONE_SIZE - 1, zone);
    }
    return name.size < sizeof(node->region) && region_name_is_valid(node->region);
}

/* --- What a member says ------------------------------------------------------------------------------------------ */

/* Lines that must be the same on all nodes, or that a new one does well to have as the others do. */
static const char *const shared_settings[] = {
    "consistency",
    "read-quorum",
    "write-quorum",
    "primary-read-quorum",
    "primary-write-quorum",
    "conflict",
    "durability",
    "maxmemory",
    "maxmemory-policy",
    "write-scope",
    "home-region",
    "home-unreachable",
    "region-failover",
    "keyspace",
    "moved-port-offset",
    "answers-for",
    "redis-mode",
    "sentinel-names",
    "ordering",
    "cluster-secret",
    "previous-cluster-secret",
    "dynamodb-secret",
    "dynamodb-tables-grow",
    "dynamodb-strict-transaction-size",
    "dynamodb-enforce-limits",
    "backup-max-age",
    "tls-clients",
    "tls-auth-clients",
    "tls-auth-clients-user",
    "tls-peers",
    "requirepass",
    "user",
};

static bool is_shared(const struct config *member, struct view line) {
    const struct view name = line_name(line);
    for (size_t i = 0; i < sizeof(shared_settings) / sizeof(shared_settings[0]); i++) {
        if (word_is(name, shared_settings[i])) {
            return !config_setting_is_in_environment(member, shared_settings[i]);
        }
    }
    return false;
}

static void copy_shared(struct buffer *to, const struct config *member, struct view text) {
    struct view line;
    while (line_take(&text, &line)) {
        if (is_shared(member, line)) {
            buffer_printf(to, "%.*s\n", (int)line.size, (const char *)line.data);
        }
    }
}

static bool copy_shared_variables(struct buffer *to, const struct config *member, struct config_error *ret_error) {
    bool is_read = true;
    for (size_t i = 0; is_read && i < sizeof(shared_settings) / sizeof(shared_settings[0]); i++) {
        is_read = !config_setting_is_in_environment(member, shared_settings[i]) ||
                  config_lines_of_variable(member, shared_settings[i], to, ret_error);
    }
    return is_read;
}

static void write_seeds(struct buffer *to, const struct config *member) {
    for (size_t i = 0; i < member->member_count; i++) {
        buffer_printf(to, "seed %s\n", member->members[i].client_address);
    }
    for (size_t i = 0; i < member->seed_count; i++) {
        buffer_printf(to, "seed %s\n", member->seeds[i]);
    }
}

/* A load balancer expects a new node to serve the API as the members do. The distance from the client port is kept,
 * because the member may be on the same machine. */
static void inherit_dynamodb_port(struct new_node *node, const struct config *member) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t member_port;
    if (member->dynamodb_port != 0 &&
        config_split_address(member->members[member->self].client_address, host, &member_port)) {
        const int64_t port = (int64_t)member->dynamodb_port - member_port + node->port;
        node->dynamodb_port = port > 0 && port <= UINT16_MAX ? (uint16_t)port : 0;
    }
}

/* The cluster that a node joins: its lines are the same on each of the new nodes. */
static int write_joined(struct new_nodes *nodes, struct buffer *to) {
    struct config member;
    struct config_error error;
    struct buffer bytes = {0};
    struct buffer text = {0};
    if (!config_load(nodes->member, &member, &error)) {
        return new_nodes_fail(nodes, EXIT_CODE_CONFIGURATION, "%s", error.text);
    }
    char cluster[NODE_ID_TEXT_SIZE];
    struct node_id id;
    memcpy(id.bytes, member.secrets.cluster.bytes, sizeof(id.bytes));
    node_id_to_text(id, cluster);
    buffer_printf(to, "cluster-id %s\n", cluster);
    if (!copy_shared_variables(to, &member, &error)) {
        config_release(&member);
        return new_nodes_fail(nodes, EXIT_CODE_CONFIGURATION, "%s", error.text);
    }
    bool is_read = text_file_read(nodes->member, &bytes, &error) && encoding_read(buffer_view(&bytes), &text);
    buffer_release(&bytes);
    copy_shared(to, &member, buffer_view(&text));
    write_seeds(to, &member);
    if (!nodes->has_dynamodb_port) {
        inherit_dynamodb_port(&nodes->nodes[0], &member);
    }
    nodes->speaks_tls = member.tls.certificate[0] != '\0';
    nodes->is_insecure = nodes->is_insecure || member.insecure_bind;
    buffer_release(&text);
    config_release(&member);
    return is_read ? EXIT_CODE_OK : new_nodes_fail(nodes, EXIT_CODE_CONFIGURATION, "cannot read %s", nodes->member);
}

static void write_regions(const struct new_nodes *nodes, struct buffer *to) {
    for (const struct new_node *node = nodes->nodes; node < nodes->nodes + nodes->count; node++) {
        const struct new_node *first = nodes->nodes;
        while (strcmp(first->region, node->region) != 0) {
            first++;
        }
        if (first == node && node->region[0] != '\0') {
            buffer_printf(to, "region %s 3\n", node->region);
        }
    }
}

static void write_member(const struct new_node *node, struct buffer *to) {
    buffer_printf(to, "member %s ", node->id);
    (void)config_append_value(to, view_of_string(node->zone)); /* check_text() refuses a line without it */
    buffer_printf(to, " 1 %s %s\n", node->address, node->peer_address);
}

static int write_founded(struct new_nodes *nodes, struct buffer *to) {
    char cluster[NODE_ID_TEXT_SIZE];
    char secret[NODE_ID_TEXT_SIZE];
    char dynamodb_secret[NODE_ID_TEXT_SIZE];
    draw_id(cluster);
    draw_id(secret);
    draw_id(dynamodb_secret);
    buffer_printf(to, "cluster-id %s\ncluster-secret %s\ndynamodb-secret %s\n", cluster, secret, dynamodb_secret);
    buffer_printf(to, "redis-mode %s\n", nodes->redis_mode != NULL ? nodes->redis_mode : "standalone");
    if (nodes->speaks_tls) {
        buffer_printf(to, "tls-clients yes\ntls-auth-clients-user uri\ntls-peers require\nrequirepass %s\n",
                      nodes->password);
    }
    if (nodes->is_linearizable) {
        buffer_printf(to, "consistency linearizable\n");
    }
    if (nodes->is_linearizable && nodes->nodes[0].region[0] != '\0') {
        buffer_printf(to, "home-region %s\n", nodes->nodes[0].region);
    }
    write_regions(nodes, to);
    for (size_t i = 0; i < nodes->count; i++) {
        write_member(&nodes->nodes[i], to);
    }
    return EXIT_CODE_OK;
}

/* --- One node's configuration ------------------------------------------------------------------------------------ */

/* An option's path counts from the working directory, but in the configuration it would count from the file. */
static int make_absolute(const char *path, char ret_path[PATH_MAX]) {
    char here[PATH_MAX];
    return path[0] == '/' || getcwd(here, sizeof(here)) == NULL
               ? snprintf(ret_path, PATH_MAX, "%s", path)
               : snprintf(ret_path, PATH_MAX, "%s/%s", strcmp(here, "/") == 0 ? "" : here, path);
}

static void name_data(const struct new_nodes *nodes, const struct new_node *node, char data[PATH_MAX]) {
    const char *told = nodes->is_service ? SERVICE_DATA : nodes->data;
    if (told == NULL) {
        (void)snprintf(data, PATH_MAX, "%.4000s/data", node->folder);
    } else if (strchr("~$", told[0]) != NULL || path_is_remote(view_of_string(told))) {
        (void)snprintf(data, PATH_MAX, "%s", told); /* check_text() says what is wrong with it */
    } else {
        (void)make_absolute(told, data);
    }
}

static void write_own(const struct new_nodes *nodes, const struct new_node *node, struct buffer *to) {
    char data[PATH_MAX];
    name_data(nodes, node, data);
    buffer_printf(to,
                  "\n"
                  "# Settings for this node only.\n"
                  "node-id %s\n",
                  node->id);
    config_append_path(to, "data", data, "");
    buffer_printf(to, "empty-folder stop\n");
    buffer_printf(to, "http-port %u\n", node->http_port);
    if (node->dynamodb_port != 0) {
        buffer_printf(to, "dynamodb-port %u\n", node->dynamodb_port);
    } else {
        buffer_printf(to, "# To serve the DynamoDB API, add a line such as: dynamodb-port 9001\n");
    }
    if (nodes->is_service) {
        buffer_printf(to, "unix-socket \"" SERVICE_SOCKET "\"\n");
    } else if (strlen(node->folder) + sizeof("/" SOCKET_NAME) <= CONFIG_SOCKET_PATH_SIZE) {
        config_append_path(to, "unix-socket", node->folder, SOCKET_NAME);
    }
    if (nodes->member != NULL) {
        write_member(node, to);
    }
    if (nodes->speaks_tls) {
        config_append_path(to, "tls-cert-file", node->folder, "node.crt");
        config_append_path(to, "tls-key-file", node->folder, "node.key");
        config_append_path(to, "tls-ca-cert-file", node->folder, "ca.crt");
    }
    if (nodes->is_insecure) {
        buffer_printf(to, "insecure-bind yes-i-know\n");
    }
}

static int check_text(struct new_nodes *nodes, struct view text) {
    struct config config;
    struct config_error error;
    if (config_parse(text, "gramme.conf", &config, &error)) {
        config_release(&config);
        return EXIT_CODE_OK;
    }
    const char *sentence = strstr(error.text, ": ");
    return new_nodes_fail(nodes, EXIT_CODE_USAGE, "these options give an invalid configuration: %s",
                          sentence == NULL ? error.text : sentence + 2);
}

/* --- Folders ----------------------------------------------------------------------------------------------------- */

static void name_folder(struct new_nodes *nodes, size_t index) {
    struct new_node *node = &nodes->nodes[index];
    int size = (int)strlen(nodes->folder);
    if (nodes->is_service) {
        (void)snprintf(node->folder, sizeof(node->folder), SERVICE_FOLDER);
        if (!node->is_here) {
            (void)snprintf(node->staged, sizeof(node->staged), "%.*s/%s", size, nodes->folder, node->host);
        }
    } else if (nodes->count == 1) {
        (void)snprintf(node->folder, sizeof(node->folder), "%s", nodes->folder);
    } else {
        (void)snprintf(node->folder, sizeof(node->folder), "%.*s/node%zu", size, nodes->folder, index + 1);
    }
}

static int name_folders(struct new_nodes *nodes, const char *folder) {
    char absolute[PATH_MAX];
    int size = make_absolute(folder, absolute);
    if (size <= 0 || size > CONFIG_PATH_SIZE - 64 || strpbrk(absolute, "\"'\\\n\r\t") != NULL) {
        return new_nodes_fail(nodes, EXIT_CODE_USAGE,
                              "the path %s is too long, or contains a quote, backslash, tab or line break", folder);
    }
    while (size > 1 && absolute[size - 1] == '/') {
        absolute[--size] = '\0';
    }
    (void)snprintf(nodes->folder, sizeof(nodes->folder), "%s", absolute);
    for (size_t i = 0; i < nodes->count; i++) {
        char path[2 * PATH_MAX];
        struct new_node *node = &nodes->nodes[i];
        name_folder(nodes, i);
        (void)snprintf(path, sizeof(path), "%s", node->folder);
        (void)snprintf(node->config_path, sizeof(node->config_path), "%.*s/gramme.conf", PATH_MAX - 16, path);
        (void)snprintf(path, sizeof(path), "%s%s", node->staged, node->config_path);
        if (access(path, F_OK) == 0) {
            return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "%.4000s already exists and will not be overwritten%s",
                                  path, node->is_here && nodes->is_service ? "" : ": choose another --folder");
        }
    }
    return EXIT_CODE_OK;
}

static int certify(struct new_nodes *nodes, const struct new_node *node, struct view text) {
    struct config config;
    struct config_error config_error;
    struct certificate_order order;
    struct certificate_error error;
    struct issued issued;
    struct node_hosts hosts = {.count = 0};
    char folder[2 * PATH_MAX];
    bool is_legal = config_parse(text, "gramme.conf", &config, &config_error);
    (void)snprintf(folder, sizeof(folder), "%s%s", node->staged, node->folder);
    ENSURE(is_legal); /* check_text() has seen to it */
    authority_order_node(&config, &hosts, &order);
    config_release(&config);
    /* While an authority is being replaced, the members trust two of them, and so must the new node. */
    return (nodes->trusted[0] == '\0' || authority_copy_trusted(nodes->trusted, folder, &error)) &&
                   authority_issue(nodes->authority, &order, folder, "node", &issued, &error)
               ? EXIT_CODE_OK
               : new_nodes_fail(nodes, EXIT_CODE_FAILURE, "%s", error.text);
}

static int look_at(struct new_nodes *nodes, const struct new_node *node, struct view text) {
    char data[PATH_MAX];
    name_data(nodes, node, data);
    if (!config_can_hold(data)) {
        return new_nodes_fail(nodes, EXIT_CODE_USAGE,
                              "a configuration file cannot hold the path %.4000s, because of its quotes and "
                              "backslashes; choose another --data",
                              data);
    }
    if (node->staged[0] == '\0' && folder_has_entries(data)) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "%s is not empty: a new node needs an empty data folder", data);
    }
    return check_text(nodes, text);
}

/* As this machine knows it. */
static int make_data(struct new_nodes *nodes, const struct new_node *node) {
    char known[PATH_MAX];
    char data[2 * PATH_MAX];
    char marker_path[2 * PATH_MAX + 16];
    const struct view text = VIEW("This file lets a Gramme node start once without data. The node then removes it.\n");
    name_data(nodes, node, known);
    (void)snprintf(data, sizeof(data), "%s%s", node->staged, known);
    (void)snprintf(marker_path, sizeof(marker_path), "%s/%s", data, CONFIG_NEW_NODE_FILE);
    return folder_make(data) && folder_write_file(marker_path, text)
               ? EXIT_CODE_OK
               : new_nodes_fail(nodes, EXIT_CODE_FAILURE, "cannot create %.4000s: %s", data, strerror(errno));
}

static int make_folder(struct new_nodes *nodes, const struct new_node *node, struct view text) {
    char path[2 * PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s%s", node->staged, node->config_path);
    if (!folder_make_parent(path)) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "cannot create the folder for %.4000s: %s", path,
                              strerror(errno));
    }
    int code = make_data(nodes, node);
    code = code == EXIT_CODE_OK && nodes->speaks_tls ? certify(nodes, node, text) : code;
    if (code != EXIT_CODE_OK) {
        return code;
    }
    /* Last: with it the node is complete. */
    if (!folder_write_file(path, text) || !folder_sync_parent(path)) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "cannot write %.4000s: %s", path, strerror(errno));
    }
    if (nodes->is_service && !service_take_folders(node->staged)) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE,
                              "cannot make %.4000s accessible to the user " SERVICE_USER ": %s", path, strerror(errno));
    }
    return EXIT_CODE_OK;
}

/* --- The authority ----------------------------------------------------------------------------------------------- */

static bool has_key(const char *folder) {
    char path[PATH_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s/ca.key", folder);
    return access(path, R_OK) == 0;
}

/* Beside the member's configuration, or beside its folder: where it was made with its cluster. That of a service is
 * where the others are made, too. */
static int find_authority(struct new_nodes *nodes) {
    static const char *const places[] = {AUTHORITY_FOLDER, "../" AUTHORITY_FOLDER};
    const char *slash = strrchr(nodes->member, '/');
    int size = slash == NULL ? 0 : (int)(slash + 1 - nodes->member);
    for (size_t i = 0; nodes->authority == NULL && i < sizeof(places) / sizeof(places[0]); i++) {
        (void)snprintf(nodes->authority_path, sizeof(nodes->authority_path), "%.*s%s", size, nodes->member, places[i]);
        nodes->authority = has_key(nodes->authority_path) ? nodes->authority_path : NULL;
    }
    if (nodes->authority == NULL) {
        (void)snprintf(nodes->authority_path, sizeof(nodes->authority_path), "%.4000s/" AUTHORITY_FOLDER,
                       nodes->folder);
        nodes->authority = has_key(nodes->authority_path) ? nodes->authority_path : NULL;
    }
    return nodes->authority != NULL
               ? EXIT_CODE_OK
               : new_nodes_fail(nodes, EXIT_CODE_USAGE,
                                "the cluster uses TLS, so the new node needs a certificate: give the folder "
                                "that has ca.crt and ca.key with --authority DIR");
}

/* Its key goes to no node. */
static int found_authority(struct new_nodes *nodes) {
    struct certificate_error error;
    char path[PATH_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s/password", nodes->folder);
    (void)snprintf(nodes->authority_path, sizeof(nodes->authority_path), "%.4000s/" AUTHORITY_FOLDER, nodes->folder);
    nodes->authority = nodes->authority_path;
    if (!folder_make(nodes->folder) || !folder_write_file(path, view_of_string(nodes->password))) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "cannot write %s: %s", path, strerror(errno));
    }
    return authority_found(nodes->authority, AUTHORITY_DAYS, &error)
               ? EXIT_CODE_OK
               : new_nodes_fail(nodes, EXIT_CODE_FAILURE, "%s", error.text);
}

/* --- The whole --------------------------------------------------------------------------------------------------- */

static bool have_one_host(const struct new_node *one, const struct new_node *other) {
    return strcmp(one->host, other->host) == 0;
}

/* One that no other new node of the machine is to have: they come in their order. */
static uint16_t choose_http_port(const struct new_nodes *nodes, const struct new_node *node) {
    uint16_t planned[3 * NEW_NODES_MOST];
    size_t count = 0;
    for (size_t i = 0; i < nodes->count; i++) {
        const struct new_node *other = &nodes->nodes[i];
        if (have_one_host(other, node)) {
            planned[count++] = other->port;
            planned[count++] = other->http_port;
            planned[count++] = other->dynamodb_port;
        }
    }
    return port_for_page(node->host, node->port, planned, count);
}

/* The nodes of one machine get consecutive ports. */
static void choose_dynamodb_ports(struct new_nodes *nodes) {
    for (size_t i = 0; nodes->dynamodb_port != 0 && i < nodes->count; i++) {
        nodes->nodes[i].dynamodb_port = (uint16_t)nodes->dynamodb_port;
        for (size_t earlier = 0; earlier < i; earlier++) {
            if (have_one_host(&nodes->nodes[earlier], &nodes->nodes[i])) {
                nodes->nodes[i].dynamodb_port++;
            }
        }
    }
}

/* Ids, a password, ports, and whether others than this machine will come. */
static void begin(struct new_nodes *nodes) {
    draw_id(nodes->password);
    choose_dynamodb_ports(nodes);
    for (size_t i = 0; i < nodes->count; i++) {
        bool is_far = !config_is_loopback(nodes->nodes[i].address);
        nodes->speaks_tls = nodes->speaks_tls || (is_far && !nodes->is_insecure);
        draw_id(nodes->nodes[i].id);
        nodes->nodes[i].http_port = choose_http_port(nodes, &nodes->nodes[i]);
    }
}

static int look_at_or_make(struct new_nodes *nodes, const struct new_node *node, struct view shared, bool is_made) {
    struct buffer text = {0};
    buffer_printf(&text, "# Created by 'gramme init'. After editing, validate it with 'gramme check-config FILE'.\n\n");
    buffer_printf(&text, "# Settings that all nodes share. Keep this file private: it contains secrets.\n");
    buffer_append_view(&text, shared);
    write_own(nodes, node, &text);
    int code = is_made ? make_folder(nodes, node, buffer_view(&text)) : look_at(nodes, node, buffer_view(&text));
    buffer_release(&text);
    return code;
}

/* The service runs one node on a machine, as a user of its own. */
static int look_at_service(struct new_nodes *nodes) {
    if (!service_is_installed()) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE,
                              "the user '" SERVICE_USER
                              "' does not exist: install the package first, which creates it");
    }
    for (size_t i = 0; i < nodes->count; i++) {
        for (size_t other = 0; other < i; other++) {
            if ((nodes->nodes[i].is_here && nodes->nodes[other].is_here) ||
                have_one_host(&nodes->nodes[i], &nodes->nodes[other])) {
                return new_nodes_fail(nodes, EXIT_CODE_USAGE,
                                      "%s and %s are the same machine, but the service runs only one node per machine",
                                      nodes->nodes[other].address, nodes->nodes[i].address);
            }
        }
    }
    return EXIT_CODE_OK;
}

int new_nodes_make(struct new_nodes *nodes, const char *folder) {
    struct buffer shared = {0};
    int code = nodes->is_service ? look_at_service(nodes) : EXIT_CODE_OK;
    begin(nodes);
    code = code == EXIT_CODE_OK ? name_folders(nodes, folder) : code;
    if (code == EXIT_CODE_OK) {
        code = nodes->member != NULL ? write_joined(nodes, &shared) : write_founded(nodes, &shared);
    }
    for (size_t i = 0; code == EXIT_CODE_OK && i < nodes->count; i++) {
        code = look_at_or_make(nodes, &nodes->nodes[i], buffer_view(&shared), false);
    }
    if (code == EXIT_CODE_OK && nodes->speaks_tls) {
        code = nodes->member != NULL ? find_authority(nodes) : found_authority(nodes);
    }
    code = code == EXIT_CODE_OK && nodes->member != NULL ? join_check(nodes) : code;
    for (size_t i = 0; code == EXIT_CODE_OK && i < nodes->count; i++) {
        code = look_at_or_make(nodes, &nodes->nodes[i], buffer_view(&shared), true);
    }
    buffer_release(&shared);
    return code;
}
