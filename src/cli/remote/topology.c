#include "cli/remote/topology.h"

#include "base/hashing/hash.h"
#include "base/heap.h"
#include "cli/login.h"
#include "rdb/format.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>

static struct remote_node *find_or_add(struct remote *remote, const struct address *address) {
    struct remote_node **link = &remote->nodes;
    while (*link != NULL &&
           ((*link)->address.port != address->port || strcmp((*link)->address.host, address->host) != 0)) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        *link = heap_take_zeroed(sizeof(**link));
        (*link)->address = *address;
        client_init(&(*link)->client);
    }
    return *link;
}

static struct remote_node *node_at(struct remote *remote, struct view host, struct view rest) {
    char text[ADDRESS_TEXT_SIZE];
    struct address address;
    int size = snprintf(text, sizeof(text), "%.*s%.*s", (int)host.size, (const char *)host.data, (int)rest.size,
                        (const char *)rest.data);
    bool is_printable = strchr(quote(view_of_string(text)).text, '\\') == NULL;
    bool is_valid = (size_t)size < sizeof(text) && is_printable && address_parse(text, &address) && address.port != 0;
    return is_valid ? find_or_add(remote, &address) : NULL;
}

struct remote_node *topology_node(struct remote *remote, struct view address, const struct remote_node *reporter) {
    bool lacks_host = view_starts_with(address, VIEW(":")) && !view_starts_with(address, VIEW("::"));
    return node_at(remote, view_of_string(lacks_host ? reporter->address.host : ""), address);
}

bool topology_note_failure(struct remote *remote, const struct remote_node *node) {
    bool names_node = strstr(node->client.error, node->address.host) != NULL;
    snprintf(remote->problem, sizeof(remote->problem), "%s%s%s", names_node ? "" : node->address.text,
             names_node ? "" : ": ", node->client.error);
    return false;
}

static bool shares_member(struct view known, struct view info) {
    while (known.size > 0) {
        const struct view id = text_after(view_take_until(&known, '\n'), ":id=", ',');
        if (id.size > 0 && memmem(info.data, info.size, id.data, id.size) != NULL) {
            return true;
        }
    }
    return false;
}

/* Behind a tunnel or NAT, the address that a member announces may lead to another cluster. */
static bool identify(struct remote *remote, struct remote_node *node) {
    bool is_gramme = remote->kind == REMOTE_GRAMME;
    const struct resp_reply *info;
    if (!client_ask(&node->client, WORDS(VIEW("INFO"), is_gramme ? VIEW("members") : VIEW("server")), REMOTE_REPLY_MS,
                    &info)) {
        return false;
    }
    if (is_gramme && buffer_size(&remote->members) > 0 && !shares_member(buffer_view(&remote->members), info->text)) {
        client_release(&node->client);
        client_init(&node->client);
        snprintf(node->client.error, sizeof(node->client.error), "it is starting, or belongs to another cluster");
        return false;
    }
    uint64_t run_id = hash64(reply_info(info, "run_id"), 0);
    remote->generation += !is_gramme && node->run_id != 0 && node->run_id != run_id ? 1 : 0;
    node->run_id = run_id;
    return true;
}

/* The DUMP of a large key can take minutes on a slow link, and the source's changes must be read meanwhile. */
static void on_progress(void *job) {
    job_tick(job);
}

bool topology_connect(struct remote *remote, struct remote_node *node) {
    struct client *client = &node->client;
    if (client->descriptor >= 0) {
        return true;
    }
    client->login = remote->login;
    node->database = 0;
    const bool is_connected = remote->kind == REMOTE_GRAMME
                                  ? login_connect(client, &node->address, REMOTE_CONNECT_MS)
                                  : client_connect(client, node->address.host, node->address.port, REMOTE_CONNECT_MS);
    if (!is_connected || !identify(remote, node)) {
        return topology_note_failure(remote, node);
    }
    client->reader.is_unlimited = true;
    client->on_progress = on_progress;
    client->observer = remote->job;
    (void)setsockopt(client->descriptor, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return true;
}

/* A line of CLUSTER NODES: id ip:port@bus[,hostname] flags primary ping pong epoch link slots... */
static void read_cluster_node(struct remote *remote, struct view line, const struct remote_node *reporter) {
    enum { ADDRESS = 1, FLAGS = 2, FIELDS = 8 };
    struct view fields[FIELDS];
    for (int i = 0; i < FIELDS; i++) {
        fields[i] = view_take_until(&line, ' ');
    }
    /* A primary without slots has keys while it imports its first slot. */
    bool is_sound = text_is_among(fields[FLAGS], "master myself,master master,nofailover myself,master,nofailover");
    if (!is_sound && line.size == 0) {
        return;
    }
    struct view address = view_take_until(&fields[ADDRESS], '@');
    struct view hostname = text_after(fields[ADDRESS], ",", ',');
    const uint8_t *colon = memrchr(address.data, ':', address.size);
    /* Certificates name hosts more often than addresses. */
    struct remote_node *node =
        remote->login->trust != NULL && hostname.size > 0 && colon != NULL
            ? node_at(remote, hostname, view_of(colon, (size_t)(address.data + address.size - colon)))
            : topology_node(remote, address, reporter);
    if (node == NULL) {
        job_fail(remote->job, "a primary of the Redis Cluster has the invalid address %s", quote(address).text);
        return;
    }
    node->is_shard = true;
    while (line.size > 0 && line.data[0] != '[') {
        struct view range = view_take_until(&line, ' ');
        uint64_t first = text_number(view_take_until(&range, '-'));
        uint64_t last = range.size > 0 ? text_number(range) : first;
        for (uint64_t slot = first; slot <= last && slot < SLOT_COUNT; slot++) {
            remote->slots[slot] = node;
        }
    }
}

static uint64_t hash_of_shards(const struct remote *remote) {
    uint64_t hash = 0;
    for (const struct remote_node *node = remote->nodes; node != NULL; node = node->next) {
        hash = node->is_shard ? hash64(view_of_string(node->address.text), hash) : hash;
    }
    return hash;
}

static bool read_cluster(struct remote *remote, struct remote_node *reporter) {
    const struct resp_reply *reply;
    if (!topology_connect(remote, reporter) ||
        !client_ask(&reporter->client, WORDS(VIEW("CLUSTER"), VIEW("NODES")), REMOTE_REPLY_MS, &reply)) {
        return topology_note_failure(remote, reporter);
    }
    if (reply_is_error(reply)) {
        snprintf(remote->problem, sizeof(remote->problem), "CLUSTER NODES failed with %s", quote(reply->text).text);
        return false;
    }
    uint64_t before = hash_of_shards(remote);
    for (struct remote_node *node = remote->nodes; node != NULL; node = node->next) {
        node->is_shard = false;
    }
    for (struct view text = reply->text; text.size > 0;) {
        read_cluster_node(remote, view_take_until(&text, '\n'), reporter);
    }
    remote->generation += hash_of_shards(remote) == before ? 0 : 1;
    return true;
}

static void use_next_node(struct remote *remote) {
    remote->current = remote->current->next != NULL ? remote->current->next : remote->nodes;
}

bool topology_refresh(struct remote *remote) {
    const struct remote_node *first = remote->current;
    while (remote->kind == REMOTE_REDIS_CLUSTER && !read_cluster(remote, remote->current)) {
        use_next_node(remote);
        if (remote->current == first) {
            return false;
        }
    }
    return true;
}

void topology_fail_over(struct remote *remote) {
    if (remote->kind == REMOTE_GRAMME) {
        use_next_node(remote);
    } else {
        (void)topology_refresh(remote);
    }
}

/* The client's messages are written for a connection to Gramme. */
static const char *redis_advice(const struct remote *remote) {
    const char *error = remote->current->client.error;
    if (strcmp(remote->role, "target") == 0 && strstr(error, " --") != NULL) {
        return ". For the target, the options are rediss://, --target-ca, --target-any-name, --target-cert and "
               "--target-key";
    }
    if (strstr(error, " --") != NULL && strstr(error, " --source-") == NULL) {
        return ". For the source, the options are rediss://, --source-ca, --source-cert and --source-key";
    }
    bool was_dropped = strstr(error, remote->current->address.host) == NULL;
    return was_dropped && remote->login->trust == NULL ? "; if it uses TLS, write rediss://" : "";
}

/* Returns the node's INFO, or NULL. An address that fails at the start is probably wrong, so it is not retried. */
static const struct resp_reply *greet(struct remote *remote, const struct address *address) {
    remote->current = find_or_add(remote, address);
    if (!topology_connect(remote, remote->current)) {
        job_fail(remote->job, "%s%s", remote->problem, remote->kind == REMOTE_REDIS ? redis_advice(remote) : "");
        remote->job->exit_code = EXIT_CODE_UNREACHABLE;
        return NULL;
    }
    const struct resp_reply *info = remote_ask(remote, NULL, 0, WORDS(VIEW("INFO"), VIEW("server")));
    return remote_expect(remote, info, "INFO") ? info : NULL;
}

/* Such as 704 for 7.4.1, or 0. */
static uint64_t release_of(const struct resp_reply *info, const char *field) {
    struct view version = reply_info(info, field);
    const uint64_t major = text_number(view_take_until(&version, '.'));
    return 100 * major + text_number(view_take_until(&version, '.'));
}

static void read_release(struct remote *remote, const struct resp_reply *info) {
    const uint64_t redis = release_of(info, "redis_version");
    const uint64_t valkey = release_of(info, "valkey_version");
    remote->has_expiry_times = redis >= 700;
    remote->omits_listpack_padding = redis >= 808 || valkey >= 900;
    remote->rdb_version = valkey >= 900  ? RDB_VERSION_VALKEY_9
                          : redis >= 704 ? RDB_VERSION_REDIS_7_4
                          : redis >= 700 ? RDB_VERSION_REDIS_7
                                         : RDB_VERSION_REDIS_5;
}

bool remote_open_redis(struct remote *remote, struct job *job, const struct address *address,
                       const struct client_login *login, const char *role) {
    *remote = (struct remote){.job = job, .login = login, .kind = REMOTE_REDIS, .role = role};
    const struct resp_reply *info = greet(remote, address);
    if (info == NULL) {
        return false;
    }
    if (reply_info(info, "gramme_version").size > 0) {
        return job_fail(job,
                        "the %s %s is a Gramme node; between two clusters, run 'gramme export FILE' and import "
                        "the file",
                        role, address->text);
    }
    if (text_contains(info->text, "_mode:sentinel")) {
        return job_fail(job, "the %s %s is a Sentinel; give the address of the primary", role, address->text);
    }
    read_release(remote, info);
    remote->current->is_shard = true;
    if (text_contains(info->text, "_mode:cluster")) {
        remote->kind = REMOTE_REDIS_CLUSTER;
        remote->slots = heap_take_zeroed(SLOT_COUNT * sizeof(struct remote_node *));
    }
    return topology_refresh(remote) ? job_ok(job) : job_fail(job, "%s", remote->problem);
}

/* On the port for cluster clients, SCAN would silently list only a part of the keys. */
static bool expect_ordinary_port(struct remote *remote, uint64_t port, uint64_t offset) {
    char other_port[32];
    const struct resp_reply *client = remote_ask(remote, NULL, 0, WORDS(VIEW("CLIENT"), VIEW("INFO")));
    snprintf(other_port, sizeof(other_port), ":%u fd=", (unsigned)(port + offset));
    if (offset != 0 && text_contains(client->text, other_port)) {
        return job_fail(remote->job, "%s is the port for cluster clients; use the node's ordinary port, %u",
                        remote->current->address.text, (unsigned)port);
    }
    return remote_expect(remote, client, "CLIENT INFO");
}

static bool read_members(struct remote *remote) {
    const struct resp_reply *info = remote_ask(remote, NULL, 0, WORDS(VIEW("INFO"), VIEW("members")));
    struct view id = text_after(info->text, ":id=", ',');
    if (!remote_expect(remote, info, "INFO") || id.size == 0) {
        return job_fail(remote->job, "%s reports no members; wait until it has started", remote->current->address.text);
    }
    buffer_set(&remote->members, info->text);
    for (struct view text = info->text; text.size > 0;) {
        /* Another region has the same keys, but not yet the writes of this job. */
        struct view line = view_take_until(&text, '\n');
        struct remote_node *node =
            text_contains(line, ",remote=1") ? NULL : node_at(remote, VIEW(""), text_after(line, "address=", ','));
        if (node != NULL) {
            node->is_shard = !remote->lists_all_keys;
        }
    }
    return true;
}

bool remote_open_gramme(struct remote *remote, struct job *job, const struct address *address) {
    *remote = (struct remote){.job = job, .login = login_of_options(), .kind = REMOTE_GRAMME, .has_expiry_times = true};
    const struct resp_reply *info = greet(remote, address);
    if (info == NULL || reply_info(info, "gramme_version").size == 0) {
        return job_fail(job, "%s is not a Gramme node", address->text);
    }
    uint64_t port = text_number(reply_info(info, "tcp_port"));
    const struct resp_reply *settings =
        remote_ask(remote, NULL, 0,
                   WORDS(VIEW("CONFIG"), VIEW("GET"), VIEW("answers-for"), VIEW("moved-port-offset"),
                         VIEW("deadline-ms"), VIEW("exchange-period-ms")));
    remote->lists_all_keys = view_equal(reply_field(settings, "answers-for")->text, VIEW("cluster"));
    remote->deadline_ms = text_number(reply_field(settings, "deadline-ms")->text);
    remote->exchange_period_ms = text_number(reply_field(settings, "exchange-period-ms")->text);
    return remote_expect(remote, settings, "CONFIG GET") &&
           expect_ordinary_port(remote, port, text_number(reply_field(settings, "moved-port-offset")->text)) &&
           read_members(remote);
}

void remote_close(struct remote *remote) {
    while (remote->nodes != NULL) {
        struct remote_node *node = remote->nodes;
        remote->nodes = node->next;
        client_release(&node->client);
        heap_give(node);
    }
    heap_give(remote->slots);
    buffer_release(&remote->members);
    pipeline_release(&remote->last);
}
