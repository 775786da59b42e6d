#include "server/discovery/founding.h"

#include "base/text/ascii.h"
#include "base/codec.h"
#include "base/ensure.h"
#include "server/system/clock.h"
#include "server/config/discovery.h"
#include "server/network/lookup.h"
#include "version/proof.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#define QUESTION_PATH "/founding/" /* followed by the challenge in hexadecimal */

enum { TIMEOUT_MS = 2000, POLL_MS = 100, REPLY_BYTES_MAX = 4096 };

uint64_t founding_fingerprint(const struct config *config, uint32_t number) {
    struct buffer facts = {0};
    buffer_append(&facts, &config->secrets.cluster, sizeof(config->secrets.cluster));
    write_u64(&facts, number);
    write_u64(&facts, config->discovery.founders);
    write_u64(&facts, config->partitions);
    write_u64(&facts, config->replicas);
    keyspace_table_encode(&facts, &config->keyspaces);
    const uint64_t fingerprint = hash64(buffer_view(&facts), 0) | 1;
    buffer_release(&facts);
    return fingerprint;
}

bool founding_answer(const struct config *config, uint64_t fingerprint, struct view path,
                     char ret_text[FOUNDING_SENTENCE_SIZE]) {
    struct challenge challenge;
    if (!view_starts_with(path, VIEW(QUESTION_PATH)) ||
        !hex_decode(view_from(path, strlen(QUESTION_PATH)), &challenge, sizeof(challenge))) {
        return false;
    }
    if (fingerprint == 0) {
        (void)snprintf(ret_text, FOUNDING_SENTENCE_SIZE, "The node is not waiting for a cluster.\n");
        return true;
    }
    const uint64_t facts = htole64(fingerprint);
    const struct proof proof = proof_make(&config->secrets, PROOF_OF_FOUNDER, view_of(&challenge, sizeof(challenge)),
                                          view_of(&facts, sizeof(facts)));
    char text[2 * sizeof(proof) + 1] = "";
    hex_encode(view_of(&proof, sizeof(proof)), text);
    (void)snprintf(ret_text, FOUNDING_SENTENCE_SIZE, FOUNDING_WAITING " (%s).\n", text);
    return true;
}

/* `answer` is the whole HTTP response, which ends with the sentence of founding_answer(). */
static bool is_proved(const struct config *config, uint32_t number, struct challenge challenge, struct view answer) {
    const uint64_t facts = htole64(founding_fingerprint(config, number));
    struct proof proof;
    const size_t tail = 2 * sizeof(proof) + strlen(").\n");
    return answer.size >= tail &&
           hex_decode(view_slice(answer, answer.size - tail, 2 * sizeof(proof)), &proof, sizeof(proof)) &&
           proof_is_valid(&config->secrets, PROOF_OF_FOUNDER, view_of(&challenge, sizeof(challenge)),
                          view_of(&facts, sizeof(facts)), view_of(&proof, sizeof(proof)));
}

static bool has_received(const struct client *client, const char *text) {
    struct view input = buffer_view(&client->input);
    return input.size > 0 && memmem(input.data, input.size, text, strlen(text)) != NULL;
}

/* Returns NULL if the node is waiting, and otherwise the reason. The reply must name the node, because an outdated DNS
 * record can lead to another one. */
static const char *ask(struct client *client, const struct config *config, const char *host, uint32_t number) {
    struct challenge challenge;
    char text[2 * sizeof(challenge) + 1] = "";
    char question[128];
    arc4random_buf(&challenge, sizeof(challenge));
    hex_encode(view_of(&challenge, sizeof(challenge)), text);
    (void)snprintf(question, sizeof(question), "GET " QUESTION_PATH "%s HTTP/1.1\r\nHost: localhost\r\n\r\n", text);
    if (!client_connect(client, host, (uint16_t)config->http_port, TIMEOUT_MS) ||
        !client_send(client, view_of_string(question), TIMEOUT_MS)) {
        return client->error;
    }
    int64_t deadline_ms = clock_now_ms() + TIMEOUT_MS;
    while (!has_received(client, ".\n")) {
        (void)poll(&(struct pollfd){.fd = client->descriptor, .events = POLLIN}, 1, POLL_MS);
        if (!client_poll(client) || clock_now_ms() > deadline_ms || buffer_size(&client->input) > REPLY_BYTES_MAX) {
            return "its HTTP port does not answer";
        }
    }
    if (is_proved(config, number, challenge, buffer_view(&client->input))) {
        return NULL;
    }
    return has_received(client, FOUNDING_WAITING)
               ? "its secret or its discovery, founders, partitions, replicas or keyspace settings differ"
               : "it is starting, or already belongs to a cluster";
}

static struct lookup *look_up_node(const struct config *config, uint32_t number) {
    const struct member node = discovery_member(config, number, 0);
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port;
    (void)config_split_address(node.client_address, host, &port);
    return lookup_begin(host, NULL, NULL);
}

static bool is_found(const struct lookup *lookup) {
    const char *problem = NULL;
    return lookup_wait(lookup, TIMEOUT_MS, &problem) && problem == NULL;
}

static bool has_addresses_of(const struct lookup *lookup, const struct lookup *other) {
    struct lookup_address wanted;
    struct lookup_address found;
    bool has_address = true;
    for (size_t i = 0; has_address && lookup_address(other, i, 0, &wanted); i++) {
        has_address = false;
        for (size_t j = 0; !has_address && lookup_address(lookup, j, 0, &found); j++) {
            has_address = view_equal(view_of(&found.address, found.size), view_of(&wanted.address, wanted.size));
        }
    }
    return has_address;
}

/* A wildcard record in a search domain answers for every name. A number that no node has reveals its addresses. */
static bool is_in_dns(const struct config *config, uint32_t number) {
    struct lookup *node = look_up_node(config, number);
    bool exists = is_found(node);
    if (exists) {
        struct lookup *wildcard = look_up_node(config, UINT16_MAX);
        exists = !is_found(wildcard) || !has_addresses_of(node, wildcard);
        lookup_end(wildcard);
    }
    lookup_end(node);
    return exists;
}

bool founding_is_agreed(const struct config *config, char ret_problem[CLIENT_ERROR_SIZE]) {
    bool is_agreed = true;
    for (uint32_t number = 0; is_agreed && number < LIMIT_MEMBERS; number++) {
        struct member other = discovery_member(config, number, 0);
        struct client client;
        char host[MEMBER_ADDRESS_SIZE];
        uint16_t port;
        (void)config_split_address(other.client_address, host, &port);
        if (number >= config->discovery.founders && !is_in_dns(config, number)) {
            break;
        }
        client_init(&client);
        const char *problem = number == config->discovery.number ? NULL : ask(&client, config, host, number);
        if (problem != NULL) {
            (void)snprintf(ret_problem, CLIENT_ERROR_SIZE, "waiting for %s: %.400s", other.zone, problem);
            is_agreed = false;
        }
        client_release(&client);
    }
    return is_agreed;
}

void founding_write_log(const struct config *config, struct membership *log) {
    for (uint32_t number = 0; number < config->discovery.founders; number++) {
        struct member founder = discovery_member(config, number, 0);
        struct membership_event event = {
            .lamport = number + 1, .issuer = founder.id, .kind = MEMBERSHIP_JOIN, .member = founder};
        enum membership_status status = membership_add(log, &event);
        ENSURE(status == MEMBERSHIP_ADDED);
    }
}
