#include "server/network/lookup.h"

#include "base/ensure.h"
#include "base/list.h"
#include "server/system/clock.h"

#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

/* One name that is being looked up, or was. */
struct query {
    struct list_node node; /* of those without an answer */
    struct list lookups;
    uint32_t holders; /* lookups, and the thread */
    bool is_done;
    int status;
    size_t count;
    struct lookup_address addresses[LOOKUP_ADDRESSES_MOST];
    char host[];
};

struct lookup {
    struct list_node node;
    struct query *query;
    void (*wake)(void *self);
    void *self;
};

/* All that is above, but for what a query that is done has found. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t answered = PTHREAD_COND_INITIALIZER;
static struct list queries = {{&queries.head, &queries.head}};

static void add_address(struct query *query, const struct sockaddr *address, socklen_t size) {
    if (query->count < LOOKUP_ADDRESSES_MOST && size <= sizeof(query->addresses[0].address)) {
        struct lookup_address *place = &query->addresses[query->count++];
        memcpy(&place->address, address, size);
        place->size = size;
    }
}

/* An address needs no name server, nor the machinery that might ask one. */
static bool take_address(struct query *query) {
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    bool is_any = strcmp(query->host, "*") == 0;
    if (uv_ip4_addr(is_any ? "0.0.0.0" : query->host, 0, &four) == 0) {
        add_address(query, (const struct sockaddr *)&four, sizeof(four));
    }
    if (uv_ip6_addr(is_any ? "::" : query->host, 0, &six) == 0) {
        add_address(query, (const struct sockaddr *)&six, sizeof(six));
    }
    return query->count > 0;
}

bool lookup_is_name(const char *host) {
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    return strcmp(host, "*") != 0 && uv_ip4_addr(host, 0, &four) != 0 && uv_ip6_addr(host, 0, &six) != 0;
}

static void let_go(struct query *query) {
    if (--query->holders == 0) {
        free(query);
    }
}

static void *run(void *argument) {
    struct query *query = argument;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int status = getaddrinfo(query->host, NULL, &hints, &found);
    pthread_mutex_lock(&mutex);
    for (const struct addrinfo *at = status == 0 ? found : NULL; at != NULL; at = at->ai_next) {
        add_address(query, at->ai_addr, at->ai_addrlen);
    }
    query->status = status;
    query->is_done = true;
    list_remove(&query->node);
    LIST_FOR_EACH (const struct lookup, lookup, node, &query->lookups) {
        if (lookup->wake != NULL) {
            lookup->wake(lookup->self);
        }
    }
    let_go(query);
    pthread_cond_broadcast(&answered);
    pthread_mutex_unlock(&mutex);
    if (status == 0) {
        freeaddrinfo(found);
    }
    return NULL;
}

static struct query *find(const char *host) {
    LIST_FOR_EACH (struct query, query, node, &queries) {
        if (strcmp(query->host, host) == 0) {
            return query;
        }
    }
    return NULL;
}

static struct query *begin(const char *host) {
    size_t size = strlen(host) + 1;
    struct query *query = calloc(1, sizeof(*query) + size);
    pthread_t thread;
    ENSURE(query != NULL);
    memcpy(query->host, host, size);
    list_init(&query->lookups);
    query->is_done = take_address(query);
    if (!query->is_done && pthread_create(&thread, NULL, run, query) != 0) {
        query->is_done = true;
        query->status = EAI_AGAIN;
    } else if (!query->is_done) {
        (void)pthread_detach(thread);
        query->holders++;
        list_push_back(&queries, &query->node);
    }
    return query;
}

struct lookup *lookup_begin(const char *host, void (*wake)(void *self), void *self) {
    struct lookup *lookup = calloc(1, sizeof(*lookup));
    ENSURE(lookup != NULL);
    pthread_mutex_lock(&mutex);
    struct query *query = find(host);
    lookup->query = query != NULL ? query : begin(host);
    lookup->wake = wake;
    lookup->self = self;
    lookup->query->holders++;
    list_push_back(&lookup->query->lookups, &lookup->node);
    pthread_mutex_unlock(&mutex);
    return lookup;
}

void lookup_end(struct lookup *lookup) {
    if (lookup == NULL) {
        return;
    }
    pthread_mutex_lock(&mutex);
    list_remove(&lookup->node);
    let_go(lookup->query);
    pthread_mutex_unlock(&mutex);
    free(lookup);
}

static bool tell(const struct query *query, const char **ret_problem) {
    *ret_problem = query->is_done && query->status != 0 ? gai_strerror(query->status) : NULL;
    return query->is_done;
}

bool lookup_is_done(const struct lookup *lookup, const char **ret_problem) {
    pthread_mutex_lock(&mutex);
    bool is_done = tell(lookup->query, ret_problem);
    pthread_mutex_unlock(&mutex);
    return is_done;
}

bool lookup_wait(const struct lookup *lookup, int timeout_ms, const char **ret_problem) {
    int64_t until_ms = clock_now_ms() + timeout_ms;
    struct timespec until = {.tv_sec = (time_t)(until_ms / 1000), .tv_nsec = (long)(until_ms % 1000) * 1000000};
    pthread_mutex_lock(&mutex);
    while (!lookup->query->is_done && pthread_cond_clockwait(&answered, &mutex, CLOCK_MONOTONIC, &until) == 0) {
    }
    bool is_done = tell(lookup->query, ret_problem);
    pthread_mutex_unlock(&mutex);
    return is_done;
}

/* What was found changes no more once the query is done. */
bool lookup_address(const struct lookup *lookup, size_t nth, uint16_t port, struct lookup_address *ret_address) {
    if (nth >= lookup->query->count) {
        return false;
    }
    *ret_address = lookup->query->addresses[nth];
    if (ret_address->address.ss_family == AF_INET) {
        ((struct sockaddr_in *)(void *)&ret_address->address)->sin_port = htons(port);
    } else if (ret_address->address.ss_family == AF_INET6) {
        ((struct sockaddr_in6 *)(void *)&ret_address->address)->sin6_port = htons(port);
    }
    return true;
}
