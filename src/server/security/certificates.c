#include "server/security/certificates.h"

#include "base/heap.h"
#include "server/health/file_stamp.h"
#include "server/logging/log.h"
#include "tls/acceptance.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { LOOK_EACH_MS = 60 * 1000, WARN_EACH_MS = 24 * 60 * 60 * 1000, WARN_DAYS = 30, DAY_S = 24 * 60 * 60 };

struct certificates {
    struct tls_options options;
    struct node_id node; /* whose name the certificate must have, where peers are to see it */
    bool is_for_peers;
    char host[MEMBER_ADDRESS_SIZE]; /* at which clients reach this node */
    pthread_mutex_t mutex;          /* of what follows, up to the figures */
    struct tls_credentials *now;
    uint64_t files;          /* as they were when `now` was read */
    uint64_t rejected_files; /* the stamp of the last files that could not be loaded */
    int64_t looked_ms;
    int64_t warned_ms; /* of their end; 0: never */
    bool did_not_fit;  /* at the last look */

    _Atomic uint64_t connections;
    _Atomic uint64_t failures;
};

/* ---- files ---- */

static uint64_t look_at_files(const struct tls_options *options) {
    return file_stamp(options->certificate_file, file_stamp(options->key_file, file_stamp(options->authority_file, 1)));
}

static int64_t seconds_left(const struct tls_credentials *credentials) {
    int64_t seconds = tls_credentials_end(credentials) - (int64_t)time(NULL);
    return seconds < 0 ? 0 : seconds;
}

static int64_t days_left(const struct tls_credentials *credentials) {
    return seconds_left(credentials) / DAY_S;
}

static bool names_this_node(const struct certificates *certificates, const struct tls_credentials *credentials) {
    struct node_id node;
    return tls_credentials_node(credentials, &node) && node_id_equal(node, certificates->node);
}

/* Whether peers and clients would accept `next`. `current` is the certificate that it replaces, or NULL. */
static bool would_be_accepted(const struct certificates *certificates, const struct tls_credentials *current,
                              const struct tls_credentials *next, char ret_problem[TLS_PROBLEM_SIZE]) {
    char reason[TLS_PROBLEM_SIZE];
    if (tls_check_usable(next, certificates->is_for_peers, reason) &&
        (current == NULL || tls_check_successor(current, next, certificates->host, reason))) {
        return true;
    }
    (void)snprintf(ret_problem, TLS_PROBLEM_SIZE, "%.200s: %.300s", certificates->options.certificate_file, reason);
    return false;
}

/* The mutex is held, or nobody else is there yet. */
static bool load(struct certificates *certificates, char ret_problem[TLS_PROBLEM_SIZE]) {
    uint64_t files = look_at_files(&certificates->options);
    struct tls_credentials *credentials = tls_credentials_load(&certificates->options, ret_problem);
    if (credentials == NULL) {
        return false;
    }
    if (certificates->is_for_peers && !names_this_node(certificates, credentials)) {
        tls_credentials_release(credentials);
        (void)snprintf(ret_problem, TLS_PROBLEM_SIZE,
                       "%s: it does not name this node; tls-peers needs the subject alternative name "
                       "gramme:CLUSTER-ID/NODE-ID with the ids in this configuration, which 'gramme cert node' adds; "
                       "if the certificate is only for clients, set 'tls-peers no' on all nodes",
                       certificates->options.certificate_file);
        return false;
    }
    if (certificates->now != NULL && !would_be_accepted(certificates, certificates->now, credentials, ret_problem)) {
        tls_credentials_release(credentials);
        return false;
    }
    tls_credentials_release(certificates->now);
    certificates->now = credentials;
    certificates->files = files;
    certificates->rejected_files = 0;
    certificates->did_not_fit = false;
    certificates->warned_ms = 0;
    return true;
}

static bool renew(struct certificates *certificates, char ret_problem[TLS_PROBLEM_SIZE]) {
    uint64_t files = look_at_files(&certificates->options);
    if (!load(certificates, ret_problem)) {
        certificates->rejected_files = files;
        return false;
    }
    log_event(CONFIG_LOG_INFO, "certificate-renewed", "file=\"%s\" days_left=%lld",
              certificates->options.certificate_file, (long long)days_left(certificates->now));
    return true;
}

static void warn_of_end(struct certificates *certificates, int64_t now_ms) {
    int64_t days = days_left(certificates->now);
    bool was_told = certificates->warned_ms != 0 && now_ms - certificates->warned_ms < WARN_EACH_MS;
    if (days < WARN_DAYS && !was_told) {
        certificates->warned_ms = now_ms;
        log_event(CONFIG_LOG_WARNING, "certificate-ends",
                  "file=\"%s\" days_left=%lld do=\"renew the certificate with 'gramme cert node'; the node loads the "
                  "new files without a restart\"",
                  certificates->options.certificate_file, (long long)days);
    }
}

/* ---- the contract ---- */

bool certificates_open(const struct config *config, struct certificates **ret_certificates,
                       char ret_problem[TLS_PROBLEM_SIZE]) {
    static const enum tls_proof proofs[] = {
        [CONFIG_DEMAND_NO] = TLS_PROOF_NO,
        [CONFIG_DEMAND_OPTIONAL] = TLS_PROOF_OPTIONAL,
        [CONFIG_DEMAND_YES] = TLS_PROOF_REQUIRED,
    };
    *ret_certificates = NULL;
    if (config->tls.certificate[0] == '\0') {
        return true;
    }
    struct certificates *certificates = heap_take_zeroed(sizeof(*certificates));
    pthread_mutex_init(&certificates->mutex, NULL);
    certificates->options = (struct tls_options){
        .certificate_file = config->tls.certificate,
        .key_file = config->tls.key,
        .authority_file = config->tls.authority,
        .clients = proofs[config->tls.client_certificates],
        .cluster = config->secrets.cluster,
    };
    certificates->node = config->node;
    certificates->is_for_peers = config->tls.peers != CONFIG_PEERS_PLAIN;
    uint16_t port;
    if (config->self < config->member_count) {
        (void)config_split_address(config->members[config->self].client_address, certificates->host, &port);
    }
    if (!load(certificates, ret_problem)) {
        certificates_close(certificates);
        return false;
    }
    *ret_certificates = certificates;
    return true;
}

void certificates_close(struct certificates *certificates) {
    if (certificates != NULL) {
        tls_credentials_release(certificates->now);
        pthread_mutex_destroy(&certificates->mutex);
        heap_give(certificates);
    }
}

struct tls_credentials *certificates_now(struct certificates *certificates) {
    pthread_mutex_lock(&certificates->mutex);
    struct tls_credentials *now = tls_credentials_retain(certificates->now);
    pthread_mutex_unlock(&certificates->mutex);
    return now;
}

struct tls *certificates_new_tls(struct certificates *certificates, enum tls_role role) {
    struct tls_credentials *now = certificates_now(certificates);
    struct tls *tls = tls_new(now, role);
    tls_credentials_release(now);
    return tls;
}

bool certificates_check(struct certificates *certificates, char ret_problem[TLS_PROBLEM_SIZE]) {
    struct tls_credentials *now = certificates_now(certificates);
    bool is_accepted = would_be_accepted(certificates, NULL, now, ret_problem);
    tls_credentials_release(now);
    return is_accepted;
}

bool certificates_reload(struct certificates *certificates, char ret_problem[TLS_PROBLEM_SIZE]) {
    pthread_mutex_lock(&certificates->mutex);
    bool is_good = renew(certificates, ret_problem);
    pthread_mutex_unlock(&certificates->mutex);
    return is_good;
}

bool certificates_look(struct certificates *certificates, int64_t now_ms) {
    char problem[TLS_PROBLEM_SIZE];
    bool is_well = true;
    pthread_mutex_lock(&certificates->mutex);
    if (certificates->looked_ms == 0 && !would_be_accepted(certificates, NULL, certificates->now, problem)) {
        log_event(CONFIG_LOG_ERROR, "certificate-unusable",
                  "why=\"%s\" meaning=\"TLS connections will fail until the certificate is replaced\"", problem);
    }
    if (certificates->looked_ms == 0 || now_ms - certificates->looked_ms >= LOOK_EACH_MS) {
        certificates->looked_ms = now_ms;
        if (look_at_files(&certificates->options) != certificates->files && !renew(certificates, problem)) {
            is_well = !certificates->did_not_fit;
            certificates->did_not_fit = true;
        }
        warn_of_end(certificates, now_ms);
    }
    pthread_mutex_unlock(&certificates->mutex);
    if (!is_well) {
        log_repeated(CONFIG_LOG_WARNING, "certificate-unusable", (struct log_subject){.kind = "certificate"},
                     "why=\"%s\" meaning=\"the node keeps using its current certificate\"", problem);
    }
    return is_well;
}

static void report_expiry(struct health_report *report, enum finding_kind kind, int64_t end) {
    int64_t seconds = end - (int64_t)time(NULL);
    if (seconds < (int64_t)WARN_DAYS * DAY_S) {
        long long days = seconds <= DAY_S ? 1 : (seconds + DAY_S - 1) / DAY_S;
        char detail[32];
        (void)snprintf(detail, sizeof(detail), "%lld day%s", days, days == 1 ? "" : "s");
        health_report_add(report, (struct health_entry){.kind = kind, .detail = view_of_string(detail)});
    }
}

void certificates_report(struct certificates *certificates, struct health_report *report) {
    char problem[TLS_PROBLEM_SIZE];
    struct tls_credentials *now = certificates_now(certificates);
    if (would_be_accepted(certificates, NULL, now, problem)) {
        report_expiry(report, FINDING_CERTIFICATE_EXPIRING, tls_credentials_end(now));
        report_expiry(report, FINDING_AUTHORITY_EXPIRING, tls_authority_end(now));
    } else {
        health_report_add(report, (struct health_entry){.kind = FINDING_CERTIFICATE_INVALID});
    }
    tls_credentials_release(now);
    uint64_t files = look_at_files(&certificates->options);
    pthread_mutex_lock(&certificates->mutex);
    health_report_add_if(report, FINDING_CERTIFICATE_REJECTED,
                         files == certificates->rejected_files && files != certificates->files);
    pthread_mutex_unlock(&certificates->mutex);
}

void certificates_count(struct certificates *certificates, int change) {
    (void)atomic_fetch_add_explicit(&certificates->connections, (uint64_t)(int64_t)change, memory_order_relaxed);
}

void certificates_count_failure(struct certificates *certificates) {
    (void)atomic_fetch_add_explicit(&certificates->failures, 1, memory_order_relaxed);
}

void certificates_list(struct certificates *certificates, const struct figure_list *list) {
    struct tls_credentials *now = certificates_now(certificates);
    figure_level(list, VIEW("gramme_tls_days_left"), (uint64_t)days_left(now));
    figure_level(list, VIEW("gramme_tls_seconds_left"), (uint64_t)seconds_left(now));
    figure_level(list, VIEW("gramme_tls_connections"),
                 atomic_load_explicit(&certificates->connections, memory_order_relaxed));
    figure_count(list, VIEW("gramme_tls_handshakes_failed"),
                 atomic_load_explicit(&certificates->failures, memory_order_relaxed));
    tls_credentials_release(now);
}
