#include "cli/setup/cluster_inquiry.h"

#include "cli/address.h"
#include "admin/operator.h"
#include "server/config_users.h"
#include "server/joining.h"

#include <stdio.h>
#include <unistd.h>

enum { CONNECT_MS = 2000, NODES_ASKED_MAX = 5 };

static void read_reply(const struct resp_reply *reply, struct inquiry *inquiry) {
    struct members_found found;
    struct membership log = {0};
    if (reply->kind == RESP_REPLY_ERROR && view_equal(reply->text, VIEW(MEMBERS_OTHER_USERS))) {
        inquiry->result = INQUIRY_OTHER_USERS;
    } else if (reply->kind == RESP_REPLY_ERROR && view_starts_with(reply->text, VIEW("WRONGCLUSTER"))) {
        bool is_secret = view_equal(reply->text, VIEW(MEMBERS_OTHER_SECRET));
        inquiry->result = is_secret ? INQUIRY_OTHER_SECRET : INQUIRY_OTHER_CLUSTER;
    } else if (reply->kind == RESP_REPLY_BULK && members_read_found(reply->text, &found) &&
               membership_decode(found.events, &log) && ring_new(&log, found.shape, &inquiry->ring) == RING_OK) {
        inquiry->result = INQUIRY_ACCEPTED;
        inquiry->keyspaces_version = found.keyspaces_version;
        inquiry->keyspaces = found.keyspaces;
    } else {
        (void)snprintf(inquiry->problem, sizeof(inquiry->problem), "the node did not send its membership log");
    }
    membership_release(&log);
}

static bool load_trust(const struct config_tls *tls, struct client_login *login, struct inquiry *inquiry) {
    bool has_key = access(tls->key, R_OK) == 0;
    const struct client_tls_files files = {
        .authority = tls->authority[0] != '\0' ? tls->authority : NULL,
        .certificate = has_key ? tls->certificate : NULL,
        .key = has_key ? tls->key : NULL,
    };
    char problem[CLIENT_TLS_PROBLEM_SIZE] = "";
    login->trust = client_trust_new(&files, problem);
    (void)snprintf(inquiry->problem, sizeof(inquiry->problem), "%.500s", problem);
    return login->trust != NULL;
}

static struct inquiry inquire(const struct config *config, const char *where, const struct buffer *users) {
    struct inquiry inquiry = {.result = INQUIRY_NO_ANSWER};
    struct client_login login = {0};
    struct address address;
    if (!address_parse(where, &address) || (address.port != 0 && config->tls.clients == CONFIG_DEMAND_YES &&
                                            !load_trust(&config->tls, &login, &inquiry))) {
        return inquiry;
    }
    struct member asker = config->members[config->self];
    asker.id = MEMBERS_INQUIRY_ID;
    struct client client;
    struct resp_reply reply;
    client_init(&client);
    client.login = &login;
    if (client_connect(&client, address.host, address.port, CONNECT_MS) &&
        joining_seek(&client, &config->secrets, &asker, users, &reply)) {
        read_reply(&reply, &inquiry);
    } else {
        (void)snprintf(inquiry.problem, sizeof(inquiry.problem), "%s", client.error);
    }
    client_release(&client);
    client_trust_free(login.trust);
    return inquiry;
}

struct inquiry cluster_inquire_at(const struct config *config, const char *where) {
    return inquire(config, where, NULL);
}

struct inquiry cluster_inquire(const struct config *config) {
    struct buffer users = {0};
    config_users(config, &users);
    struct inquiry inquiry = inquire(config, config->unix_socket, &users);
    size_t count = config->member_count + config->seed_count;
    for (size_t i = 0; inquiry.result == INQUIRY_NO_ANSWER && i < count && i < NODES_ASKED_MAX; i++) {
        const char *where = i < config->member_count
                                ? config->members[(config->self + i) % config->member_count].client_address
                                : config->seeds[i - config->member_count];
        inquiry = inquire(config, where, &users);
    }
    buffer_release(&users);
    return inquiry;
}
