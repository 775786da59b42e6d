/* Asks a running cluster for its members and settings. It is the question that a joining node asks, which needs the
 * cluster's secret but no password. */
#ifndef GRAMME_SERVER_CLUSTER_SETTINGS_INQUIRY_H
#define GRAMME_SERVER_CLUSTER_SETTINGS_INQUIRY_H

#include "core/health.h"
#include "server/config/config.h"
#include "wire/members/members_message.h"

/* A member's answer, decoded. It must not be copied or moved. */
struct cluster_answer {
    struct buffer bytes;
    struct members_found found;
    struct membership log;
    struct ring *ring;
    struct keyspace_table keyspaces;
    struct cluster_settings settings;
};

/* `answer` must be all zeros, and needs releasing even if the bytes are malformed. */
bool cluster_answer_read(struct cluster_answer *answer, struct view bytes);
void cluster_answer_release(struct cluster_answer *answer);

enum inquiry_result { INQUIRY_NO_ANSWER, INQUIRY_OTHER_CLUSTER, INQUIRY_OTHER_SECRET, INQUIRY_ACCEPTED };

struct inquiry {
    enum inquiry_result result;
    char problem[CONFIG_ERROR_SIZE]; /* why there was no answer */
    struct cluster_answer answer;    /* only if the inquiry was accepted */
};

/* `inquiry` starts as all zeros, and the caller releases its answer. Both functions do nothing once a node has
 * answered. `where` is HOST:PORT or the path of a Unix socket. */
void cluster_inquire_at(const struct config *config, const char *where, struct inquiry *inquiry);
/* Asks the first few other members and seeds of the configuration, until one answers. */
void cluster_inquire_of_others(const struct config *config, struct inquiry *inquiry);

#endif
