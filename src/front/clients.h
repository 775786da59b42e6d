/* The connections of a shard, of both APIs, as CLIENT LIST and CLIENT KILL see them. */
#ifndef GRAMME_FRONT_CLIENTS_H
#define GRAMME_FRONT_CLIENTS_H

#include "front/state.h"

enum { CLIENT_IDS_MOST = 1024 };

/* What a filter can ask about a connection. Nodes send these values to each other. */
enum client_property {
    CLIENT_ID,   /* one of several: a sized decimal for each */
    CLIENT_TYPE, /* "normal" or "pubsub"; no connection has another type */
    CLIENT_USER,
    CLIENT_ADDRESS,
    CLIENT_LOCAL_ADDRESS,
    CLIENT_HOST,
    CLIENT_NAME,
    CLIENT_LIBRARY_NAME,
    CLIENT_LIBRARY_VERSION,
    CLIENT_DATABASE,
    CLIENT_FLAGS,        /* all of these letters */
    CLIENT_CAPABILITIES, /* all of these letters */
    CLIENT_AGE,          /* at least so many seconds */
    CLIENT_IDLE_TIME,    /* at least so many seconds */
    CLIENT_PROPERTY_COUNT,
};

struct client_criterion {
    bool is_set;
    struct view value; /* a number is in decimal */
};

/* A connection passes if it meets every required condition, and no excluded one. */
struct client_filter {
    struct client_criterion required[CLIENT_PROPERTY_COUNT];
    struct client_criterion excluded[CLIENT_PROPERTY_COUNT];
    bool skips_asker;
    uint64_t asker; /* its session's id; it is closed behind its reply */
};

/* Connections of both APIs take their ids from here. */
uint64_t clients_next_id(struct front *front);
void client_count_output(struct session *session, size_t bytes);
void client_append(struct buffer *text, const struct session *session, struct instant now);

void client_filter_write(struct buffer *question, const struct client_filter *filter);
/* Lines of CLIENT LIST. */
void clients_list(struct front *front, struct reader *question, struct buffer *text);
/* How many were closed. */
uint64_t clients_kill(struct front *front, struct reader *question);
#endif
