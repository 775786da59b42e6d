#include "server/cluster_settings/inquiry.h"

#include "admin/operator.h"
#include "server/discovery/joining.h"
#include "users/table.h"

#include <stdio.h>
#include <unistd.h>

enum { CONNECT_MS = 2000, NODES_ASKED_MAX = 5 };

bool cluster_answer_read(struct cluster_answer *answer, struct view bytes) {
    struct members_found *found = &answer->found;
    buffer_append_view(&answer->bytes, bytes);
    if (!members_read_found(buffer_view(&answer->bytes), found) || !membership_decode(found->events, &answer->log) ||
        !keyspace_table_decode(found->keyspaces, &answer->keyspaces) ||
        !users_table_is_valid(users_all(found->users)) ||
        ring_new(&answer->log, found->shape, &answer->ring) != RING_OK) {
        return false;
    }
    answer->settings = (struct cluster_settings){.log = &answer->log,
                                                 .ring = answer->ring,
                                                 .keyspaces = &answer->keyspaces,
                                                 .users = found->users,
                                                 .users_version = found->users_version,
                                                 .shared = found->shared,
                                                 .shared_version = found->shared_version};
    return true;
}

void cluster_answer_release(struct cluster_answer *answer) {
    buffer_release(&answer->bytes);
    membership_release(&answer->log);
    ring_free(answer->ring);
    memset(answer, 0, sizeof(*answer));
}

static void read_reply(const struct resp_reply *reply, struct inquiry *inquiry) {
    if (reply->kind == RESP_REPLY_ERROR && view_starts_with(reply->text, VIEW("WRONGCLUSTER"))) {
        const bool is_secret = view_equal(reply->text, VIEW(MEMBERS_OTHER_SECRET));
        inquiry->result = is_secret ? INQUIRY_OTHER_SECRET : INQUIRY_OTHER_CLUSTER;
    } else if (reply->kind == RESP_REPLY_BULK && cluster_answer_read(&inquiry->answer, reply->text)) {
        inquiry->result = INQUIRY_ACCEPTED;
    } else {
        cluster_answer_release(&inquiry->answer);
        (void)snprintf(inquiry->problem, sizeof(inquiry->problem), "the node did not send its membership log");
    }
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

void cluster_inquire_at(const struct config *config, const char *where, struct inquiry *inquiry) {
    struct client_login login = {0};
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port = 0;
    const bool is_socket = strchr(where, '/') != NULL || !config_split_address(where, host, &port);
    if (inquiry->result != INQUIRY_NO_ANSWER || where[0] == '\0' ||
        (!is_socket && config->tls.clients == CONFIG_DEMAND_YES && !load_trust(&config->tls, &login, inquiry))) {
        return;
    }
    struct member asker = config->members[config->self];
    asker.id = MEMBERS_INQUIRY_ID;
    struct client client;
    struct resp_reply reply;
    client_init(&client);
    client.login = &login;
    if (client_connect(&client, is_socket ? where : host, port, CONNECT_MS) &&
        joining_seek(&client, &config->secrets, &asker, &reply)) {
        read_reply(&reply, inquiry);
    } else {
        (void)snprintf(inquiry->problem, sizeof(inquiry->problem), "%s", client.error);
    }
    client_release(&client);
    client_trust_free(login.trust);
}

void cluster_inquire_of_others(const struct config *config, struct inquiry *inquiry) {
    const char *own = config->members[config->self].client_address;
    const size_t count = config->member_count + config->seed_count;
    for (size_t i = 1; i < count && i <= NODES_ASKED_MAX; i++) {
        const char *where = i < config->member_count
                                ? config->members[(config->self + i) % config->member_count].client_address
                                : config->seeds[i - config->member_count];
        if (strcmp(where, own) != 0) {
            cluster_inquire_at(config, where, inquiry);
        }
    }
}
