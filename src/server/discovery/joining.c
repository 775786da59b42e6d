#include "server/discovery/joining.h"

#include "admin/operator.h"
#include "server/system/clock.h"
#include "server/discovery/founding.h"
#include "server/discovery/identity.h"
#include "server/logging/log.h"
#include "server/server.h"
#include "server/system/service_manager.h"
#include "wire/health/finding.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { ASK_EACH_MS = 250, STAGED_ASK_EACH_MS = 100, TIMEOUT_MS = 2000, SAY_EACH_MS = 60000, ERROR_SHOWN_MOST = 300 };

struct joining {
    struct config *config;
    struct start_settings *start;
    const sigset_t *signals;
    struct membership *log;
    struct buffer *addresses;
    _Atomic uint64_t *fingerprint;
    int64_t said_ms; /* when it last said what it waits for; 0: never */
    size_t next_seed;
    bool is_staged;                  /* and a majority may have chosen it already: writes need this node then */
    struct client_login login;       /* by TLS, where this node speaks nothing else */
    char problem[CLIENT_ERROR_SIZE]; /* of the last round */
};

static const struct member *self_of(const struct joining *joining) {
    return &joining->config->members[joining->config->self];
}

/* ---- asking ---- */

static void write_request(struct buffer *bytes, const struct token_secrets *secrets, const struct member *self) {
    struct members_request request = {.protocol = server_protocol(), .seeker = {secrets->cluster, *self}};
    arc4random_buf(&request.challenge, sizeof(request.challenge));
    members_write_request(bytes, &request);
}

static struct resp_reply check_answer(const struct token_secrets *secrets, struct view request,
                                      struct resp_reply answer) {
    if (answer.kind != RESP_REPLY_BULK) {
        return answer;
    }
    struct reader reader = reader_of(answer.text);
    const struct view proof = read_bytes(&reader, sizeof(struct proof));
    answer.text = read_bytes(&reader, reader_left(&reader));
    return proof_is_valid(secrets, PROOF_OF_SEED, request, answer.text, proof)
               ? answer
               : (struct resp_reply){.kind = RESP_REPLY_ERROR, .text = VIEW(MEMBERS_OTHER_SECRET)};
}

bool joining_seek(struct client *client, const struct token_secrets *secrets, const struct member *self,
                  struct resp_reply *ret_answer) {
    struct view words[4] = {VIEW("GRAMME.MEMBERS"), VIEW("SEEK")};
    const struct resp_reply *reply;
    if (!client_ask(client, words, 2, TIMEOUT_MS, &reply)) {
        return false;
    }
    if (reply->kind != RESP_REPLY_BULK) {
        *ret_answer = *reply;
        return true;
    }
    struct buffer request = {0};
    write_request(&request, secrets, self);
    const struct proof proof = proof_make(secrets, PROOF_OF_SEEKER, reply->text, buffer_view(&request));
    words[2] = buffer_view(&request);
    words[3] = view_of(&proof, sizeof(proof));
    const bool is_answered = client_ask(client, words, 4, TIMEOUT_MS, &reply);
    if (is_answered) {
        *ret_answer = check_answer(secrets, buffer_view(&request), *reply);
    }
    buffer_release(&request);
    return is_answered;
}

/* ---- what was answered ---- */

static enum joining_end refuse(const struct joining *joining, const char *why, const char *advice) {
    log_event(CONFIG_LOG_ERROR, "join-refused", "why=\"%s\" do=\"%s\" data=\"%s\"", why, advice, joining->config->data);
    return JOINING_REFUSED;
}

static void compare_records(const struct joining *joining, const struct member *theirs) {
    const struct member *own = self_of(joining);
    if (strcmp(own->client_address, theirs->client_address) != 0 ||
        strcmp(own->peer_address, theirs->peer_address) != 0) {
        log_event(CONFIG_LOG_WARNING, "addresses-differ",
                  "own=%s,%s cluster=%s,%s meaning=\"other nodes connect to the addresses that the cluster has "
                  "recorded, not to those in this configuration\"",
                  own->client_address, own->peer_address, theirs->client_address, theirs->peer_address);
    }
}

static bool settings_fit(struct joining *joining, const struct cluster_answer *answer) {
    struct config_error error;
    if (!config_take_shape(joining->config, answer->found.shape, &error)) {
        (void)refuse(
            joining, error.text,
            "remove partitions and replicas from the configuration; a joining node gets them from the cluster");
        return false;
    }
    struct buffer why = {0};
    const bool differs =
        inherited_contradicts(buffer_view(&joining->start->lines), joining->config->node, answer, &why);
    if (differs) {
        log_escape(buffer_view(&why), error.text, sizeof(error.text));
        (void)refuse(joining, error.text, "remove that line; a joining node takes it from the cluster");
    }
    buffer_release(&why);
    return !differs;
}

static bool takes_new_id(struct joining *joining, const struct ring *ring) {
    struct config_discovery *discovery = &joining->config->discovery;
    uint32_t before = discovery->generation;
    if (config_has_discovery(joining->config)) {
        discovery->generation = identity_generation(joining->config, joining->log, ring);
    }
    return discovery->generation != before;
}

/* True when that ends it. */
static bool take_answer(struct joining *joining, const struct cluster_answer *answer, enum joining_end *ret_end) {
    const struct ring *ring = answer->ring;
    struct member_index self;
    membership_release(joining->log);
    (void)membership_decode(answer->found.events, joining->log);
    if (atomic_exchange(joining->fingerprint, 0) != 0) {
        joining->said_ms = 0;
    }
    if (takes_new_id(joining, ring)) {
        *ret_end = JOINING_NEEDS_NEW_ID;
    } else if (ring_find_member(ring, self_of(joining)->id, &self) && ring_is_awaited(ring, self)) {
        compare_records(joining, ring_member(ring, self));
        buffer_append_view(joining->addresses, answer->found.addresses);
        const bool joins =
            settings_fit(joining, answer) && start_settings_join(joining->start, joining->config, answer);
        *ret_end = joins ? JOINING_IS_MEMBER : JOINING_REFUSED;
    } else if (membership_find_join(joining->log, self_of(joining)->id) != NULL) {
        *ret_end = refuse(joining, "the node with this node-id was removed from the cluster",
                          "join as a new node, with a new node-id and an empty data folder");
    } else if (!settings_fit(joining, answer)) {
        *ret_end = JOINING_REFUSED; /* as long as nobody counts on it */
    } else {
        joining->is_staged = answer->found.is_staged;
        (void)snprintf(joining->problem, sizeof(joining->problem), "%s",
                       joining->is_staged ? "staged, not committed yet" : "not a member yet");
        return false;
    }
    return true;
}

static bool take(struct joining *joining, struct view bytes, enum joining_end *ret_end) {
    struct cluster_answer answer = {0};
    const bool is_valid = cluster_answer_read(&answer, bytes);
    if (!is_valid) {
        (void)snprintf(joining->problem, sizeof(joining->problem), "the seed's reply is not a valid membership log");
    }
    const bool is_over = is_valid && take_answer(joining, &answer, ret_end);
    cluster_answer_release(&answer);
    return is_over;
}

static bool take_error(struct joining *joining, struct view error, enum joining_end *ret_end) {
    int size = error.size < ERROR_SHOWN_MOST ? (int)error.size : ERROR_SHOWN_MOST;
    (void)snprintf(joining->problem, sizeof(joining->problem), "the seed answered: %.*s", size,
                   (const char *)error.data);
    if (!view_starts_with(error, VIEW("WRONGCLUSTER"))) {
        return false;
    }
    *ret_end = refuse(joining, joining->problem,
                      view_equal(error, VIEW(MEMBERS_RELEASE_TOO_OLD))
                          ? "install the release that the members run"
                          : "check cluster-id, cluster-secret and seed in the configuration");
    return true;
}

static bool try_seed(struct joining *joining, const char *seed, enum joining_end *ret_end) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port = 0;
    struct client client;
    struct resp_reply reply;
    bool is_over = false;
    client_init(&client);
    client.login = &joining->login;
    (void)config_split_address(seed, host, &port); /* the configuration's reader has seen to it */
    if (!client_connect(&client, host, port, TIMEOUT_MS) ||
        !joining_seek(&client, &joining->config->secrets, self_of(joining), &reply)) {
        memcpy(joining->problem, client.error, sizeof(joining->problem));
    } else if (reply.kind == RESP_REPLY_BULK) {
        is_over = take(joining, reply.text, ret_end);
    } else if (view_equal(reply.text, VIEW(SEEK_HAS_NO_CHALLENGE))) {
        log_older_peer(seed);
        (void)snprintf(joining->problem, sizeof(joining->problem), "the seed " OLDER_RELEASE_PROBLEM);
    } else {
        is_over = take_error(joining, reply.text, ret_end);
    }
    client_release(&client);
    return is_over;
}

/* ---- waiting ---- */

static bool try_founding(struct joining *joining, enum joining_end *ret_end) {
    struct config *config = joining->config;
    bool is_founder = config->discovery.number < config->discovery.founders;
    char problem[CLIENT_ERROR_SIZE] = "this node is not a founder";
    if (!is_founder || !founding_is_agreed(config, problem)) {
        log_repeated(CONFIG_LOG_INFO, "waiting-for-cluster",
                     (struct log_subject){.kind = "cluster", .variant = problem}, "founding=\"%s\" joining=\"%s\"",
                     problem, joining->problem);
        return false;
    }
    if (config->discovery.generation != 0) {
        config->discovery.generation = 0; /* the cluster that had removed this node is gone */
        *ret_end = JOINING_NEEDS_NEW_ID;
        return true;
    }
    membership_release(joining->log);
    founding_write_log(config, joining->log);
    log_event(CONFIG_LOG_INFO, "cluster-created", "founders=%u", config->discovery.founders);
    *ret_end = JOINING_IS_MEMBER;
    return true;
}

static void say(struct joining *joining) {
    const struct member *self = self_of(joining);
    char id[NODE_ID_TEXT_SIZE];
    if (joining->said_ms != 0 && clock_now_ms() < joining->said_ms + SAY_EACH_MS) {
        return;
    }
    joining->said_ms = clock_now_ms();
    node_id_to_text(self->id, id);
    if (joining->config->auto_join) {
        log_event(CONFIG_LOG_INFO, "waiting-to-join",
                  "node=%s client=%s state=\"%s\" meaning=\"auto-join admits this node when all members are reachable "
                  "and no other change is staged or running\"",
                  id, self->client_address, joining->problem);
        return;
    }
    log_event(CONFIG_LOG_INFO, "waiting-to-join",
              "node=%s client=%s seed=%s state=\"%s\" do=\"run 'gramme cluster join %.8s', then 'plan' and 'commit', "
              "against any member\"",
              id, self->client_address, joining->config->seeds[joining->next_seed], joining->problem, id);
    service_manager_tell("STATUS=waiting to join; run 'gramme cluster join %.8s', then 'plan' and 'commit' (%s)", id,
                         joining->problem);
}

/* True: a signal came. */
static bool sleep_until(const struct joining *joining, int64_t due_ms) {
    int64_t left_ms = due_ms - clock_now_ms();
    left_ms = left_ms < 0 ? 0 : left_ms;
    struct timespec time = {.tv_sec = (time_t)(left_ms / 1000), .tv_nsec = (long)(left_ms % 1000) * 1000000};
    return sigtimedwait(joining->signals, NULL, &time) > 0;
}

/* Its certificate is not asked for a password: a node that seeks its cluster has a proof of its own. */
static bool take_certificate(struct joining *joining) {
    const struct config_tls *tls = &joining->config->tls;
    const struct client_tls_files files = {
        .authority = tls->authority[0] != '\0' ? tls->authority : NULL,
        .certificate = tls->certificate,
        .key = tls->key,
    };
    char problem[CLIENT_TLS_PROBLEM_SIZE];
    if (tls->clients == CONFIG_DEMAND_NO ||
        (tls->clients == CONFIG_DEMAND_OPTIONAL && !config_has_discovery(joining->config))) {
        return true;
    }
    joining->login.trust = client_trust_new(&files, problem);
    if (joining->login.trust == NULL) {
        log_event(CONFIG_LOG_ERROR, "certificate-unusable", "why=\"%s\"", problem);
    }
    return joining->login.trust != NULL;
}

static enum joining_end wait(struct joining *joining) {
    const struct config *config = joining->config;
    enum joining_end end = JOINING_STOPPED;
    for (;;) {
        int64_t began_ms = clock_now_ms();
        joining->is_staged = false;
        if (try_seed(joining, config->seeds[joining->next_seed], &end)) {
            return end;
        }
        if (atomic_load(joining->fingerprint) == 0) {
            say(joining);
        } else if (joining->next_seed + 1 == config->seed_count && try_founding(joining, &end)) {
            return end;
        }
        /* Of a seed that answers there is no need to try others. */
        joining->next_seed = joining->is_staged ? joining->next_seed : (joining->next_seed + 1) % config->seed_count;
        if (sleep_until(joining, began_ms + (joining->is_staged ? STAGED_ASK_EACH_MS : ASK_EACH_MS))) {
            log_event(CONFIG_LOG_INFO, "stopped", "why=\"a signal stopped the node before it had joined the cluster\"");
            return JOINING_STOPPED;
        }
    }
}

enum joining_end joining_wait(struct config *config, struct start_settings *start, const sigset_t *signals,
                              _Atomic uint64_t *fingerprint, struct membership *log, struct buffer *addresses) {
    struct joining joining = {.config = config,
                              .start = start,
                              .signals = signals,
                              .log = log,
                              .addresses = addresses,
                              .fingerprint = fingerprint};
    if (config_has_discovery(config)) {
        atomic_store(fingerprint, founding_fingerprint(config, config->discovery.number));
    }
    enum joining_end end = take_certificate(&joining) ? wait(&joining) : JOINING_REFUSED;
    atomic_store(fingerprint, 0);
    client_trust_free(joining.login.trust);
    return end;
}
