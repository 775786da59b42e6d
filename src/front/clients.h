/* The connections of a shard, of both APIs, as CLIENT LIST and CLIENT KILL see them. */
#ifndef GRAMME_FRONT_CLIENTS_H
#define GRAMME_FRONT_CLIENTS_H

#include "front/state.h"

enum { CLIENT_IDS_MOST = 1024 };

/* Which sessions are meant: those that every part lets pass; what is empty says nothing. */
struct client_filter {
    struct view ids; /* a sized decimal for each */
    struct view address;
    struct view local_address;
    struct view user; /* who has logged in as that one */
    bool has_address;
    bool has_local_address;
    bool wants_listeners; /* TYPE pubsub: in the middle of SUBSCRIBE */
    bool wants_normal;    /* TYPE normal */
    bool wants_none;      /* of a type that there is not here */
    bool skips_asker;
    uint64_t age_min_s; /* MAXAGE */
    uint64_t asker;     /* its session's id; it is closed behind its reply */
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
