/* The clients of bench/overload. Unlike gramme-load, they behave like an application with a connection pool: a request
 * has a connection to itself, a timeout closes that connection, and a failed attempt is repeated. */
#include "base/identity.h"
#include "base/list.h"
#include "base/rng.h"
#include "load/engine.h"
#include "load/histogram.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

static const char usage[] =
    "usage: pool-load PORT NODES CONNECTIONS TIMEOUT_MS ATTEMPTS REPLIES KEYS [RATE MILLISECONDS]... <REQUEST\n"
    "\n"
    "Sends the request to NODES consecutive ports on loopback. It is one HTTP request, or Redis commands with REPLIES\n"
    "replies. Each run of ~ in it becomes a random number below KEYS. A phase offers RATE requests a second; with 0,\n"
    "it keeps all connections busy. For each phase, a line of JSON describes the requests that ended in it. The last\n"
    "phase waits for all replies.\n";

enum argument { PORT = 1, NODES, CONNECTIONS, TIMEOUT_MS, ATTEMPTS, REPLIES, KEYS, FIRST_PHASE };
enum { BACKOFF_MS = 50, READ_BYTES = 64 * 1024, EVENTS_MAX = 256, EXIT_USAGE = 2 };

struct client {
    struct list_node link;
    int socket;
    bool awaits_room;
    struct octets input, output;
    uint64_t intended_ns; /* latency counts from here, however late the request was sent */
    uint64_t due_ns;      /* its timeout, or the end of its backoff */
    uint64_t attempts, replies_left;
    char error[TALLY_PREFIX_BYTES];
};

struct client_pool {
    uint64_t settings[FIRST_PHASE];
    struct octets request;
    struct rng rng;
    int poller;
    uint64_t opened;
    struct list idle, waiting, resting; /* the last two are in the order of `due_ns` */
    struct histogram latencies;
    struct tally errors; /* of attempts */
    uint64_t failed;     /* requests */
};

static void require(bool holds, const char *what) {
    if (!holds) {
        (void)fprintf(stderr, "pool-load: %s: %s\n", what, strerror(errno));
        exit(EXIT_FAILURE);
    }
}

static struct client *first_of(const struct list *list) {
    return ITEM_OF(list_first(list), struct client, link);
}

static void wait_in(struct list *list, struct client *client, uint64_t ms) {
    list_remove(&client->link);
    list_push_back(list, &client->link);
    client->due_ns = now_ns_read() + ms * NS_PER_MS;
}

static void end_attempt(struct client_pool *pool, struct client *client) {
    client->replies_left = 0;
    if (client->error[0] == '\0') {
        histogram_record(&pool->latencies, now_ns_read() - client->intended_ns);
    } else {
        tally_add(&pool->errors, client->error);
        if (client->attempts < pool->settings[ATTEMPTS]) {
            wait_in(&pool->resting, client, BACKOFF_MS);
            return;
        }
        pool->failed++;
    }
    list_remove(&client->link);
    list_push_front(&pool->idle, &client->link);
}

static void disconnect(struct client_pool *pool, struct client *client, const char *error) {
    close(client->socket);
    client->socket = -1;
    octets_clear(&client->input);
    octets_clear(&client->output);
    if (client->replies_left > 0) {
        tally_prefix(client->error, error, strlen(error));
        end_attempt(pool, client);
    }
}

/* ---- sending ---- */

static void watch(const struct client_pool *pool, struct client *client, int change, bool awaits_room) {
    struct epoll_event event = {.events = EPOLLIN | (awaits_room ? EPOLLOUT : 0), .data.ptr = client};
    client->awaits_room = awaits_room;
    require(epoll_ctl(pool->poller, change, client->socket, &event) == 0, "epoll_ctl");
}

static void open_socket(struct client_pool *pool, struct client *client) {
    const uint64_t port = pool->settings[PORT] + pool->opened++ % pool->settings[NODES];
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    client->socket = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    require(client->socket >= 0, "socket");
    (void)setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    (void)connect(client->socket, (const struct sockaddr *)&address, sizeof(address)); /* send() reports a failure */
    watch(pool, client, EPOLL_CTL_ADD, false);
}

static void send_output(struct client_pool *pool, struct client *client) {
    struct octets *output = &client->output;
    const ssize_t sent = send(client->socket, octets_front(output), octets_count(output), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) {
        disconnect(pool, client, "CLOSED");
        return;
    }
    octets_eat(output, sent > 0 ? (size_t)sent : 0);
    if (client->awaits_room != (octets_count(output) > 0)) {
        watch(pool, client, EPOLL_CTL_MOD, !client->awaits_room);
    }
}

static void fill_in_keys(struct client_pool *pool, struct octets *output) {
    const char *end = output->bytes + output->end;
    for (char *at = output->bytes + output->start; (at = memchr(at, '~', (size_t)(end - at))) != NULL;) {
        uint64_t key = rng_below(&pool->rng, pool->settings[KEYS]);
        size_t width = 0;
        while (at + width < end && at[width] == '~') {
            width++;
        }
        for (; width > 0; key /= 10) {
            at[--width] = (char)('0' + key % 10);
        }
    }
}

static void begin_attempt(struct client_pool *pool, struct client *client) {
    client->attempts++;
    client->error[0] = '\0';
    client->replies_left = pool->settings[REPLIES];
    wait_in(&pool->waiting, client, pool->settings[TIMEOUT_MS]);
    if (client->socket < 0) {
        open_socket(pool, client);
    }
    octets_append(&client->output, octets_front(&pool->request), octets_count(&pool->request));
    fill_in_keys(pool, &client->output);
    send_output(pool, client);
}

static void begin_request(struct client_pool *pool, uint64_t intended_ns) {
    struct client *client = first_of(&pool->idle);
    if (client == NULL) {
        tally_add(&pool->errors, "UNSENT");
        pool->failed++;
        return;
    }
    client->intended_ns = intended_ns;
    client->attempts = 0;
    begin_attempt(pool, client);
}

/* ---- receiving ---- */

/* Answers like reply_read(). The text of an error is its type. A zero byte must follow the input. */
static long http_reply_read(const char *bytes, size_t count, struct reply *ret_reply) {
    static const char length_name[] = "\r\ncontent-length:";
    const char *gap = strstr(bytes, "\r\n\r\n");
    const char *length = strcasestr(bytes, length_name);
    if (gap == NULL || length == NULL) {
        return gap == NULL ? 0 : -1;
    }
    const size_t size = (size_t)(gap - bytes) + 4 + strtoul(length + strlen(length_name), NULL, 10);
    if (count < size) {
        return 0;
    }
    *ret_reply = (struct reply){.type = REPLY_STATUS};
    if (strncmp(bytes, "HTTP/1.1 200", strlen("HTTP/1.1 200")) != 0) {
        const char *mark = strchr(gap, '#');
        const char *type = mark != NULL ? mark + 1 : "HTTP";
        *ret_reply = (struct reply){.type = REPLY_ERROR, .bytes = type, .byte_count = strcspn(type, "\"")};
    }
    return (long)size;
}

static void receive(struct client_pool *pool, struct client *client) {
    struct octets *input = &client->input;
    ssize_t count;
    do {
        count = recv(client->socket, octets_reserve(input, READ_BYTES + 1), READ_BYTES, 0);
        input->end += count > 0 ? (size_t)count : 0;
    } while (count == READ_BYTES);
    const bool is_closed = count == 0 || (count < 0 && errno != EAGAIN);
    long size = 1;
    input->bytes[input->end] = '\0';
    while (size > 0 && client->replies_left > 0) {
        struct reply reply;
        const char *bytes = octets_front(input);
        size = (bytes[0] == 'H' ? http_reply_read : reply_read)(bytes, octets_count(input), &reply);
        if (size > 0 && reply.type == REPLY_ERROR) {
            tally_prefix(client->error, reply.bytes, reply.byte_count);
        }
        octets_eat(input, size > 0 ? (size_t)size : 0);
        if (size > 0 && --client->replies_left == 0) {
            end_attempt(pool, client);
        }
    }
    if (is_closed || size < 0) {
        disconnect(pool, client, is_closed ? "CLOSED" : "GARBLED");
    }
}

/* ---- phases ---- */

static void poll_once(struct client_pool *pool) {
    struct epoll_event events[EVENTS_MAX];
    const int count = epoll_wait(pool->poller, events, EVENTS_MAX, 1);
    for (int i = 0; i < count; i++) {
        (events[i].events == EPOLLOUT ? send_output : receive)(pool, events[i].data.ptr);
    }
    const uint64_t now_ns = now_ns_read();
    for (struct client *client; (client = first_of(&pool->waiting)) != NULL && client->due_ns <= now_ns;) {
        disconnect(pool, client, "TIMEOUT");
    }
    for (struct client *client; (client = first_of(&pool->resting)) != NULL && client->due_ns <= now_ns;) {
        begin_attempt(pool, client);
    }
}

static void run_phase(struct client_pool *pool, uint64_t rate, uint64_t ms) {
    const uint64_t began_ns = now_ns_read();
    uint64_t offered = 0;
    for (uint64_t now_ns = began_ns; now_ns < began_ns + ms * NS_PER_MS; now_ns = now_ns_read()) {
        for (uint64_t i = 0; rate == 0 && i < pool->settings[CONNECTIONS] && !list_empty(&pool->idle); i++) {
            begin_request(pool, now_ns);
        }
        for (; rate > 0 && began_ns + offered * NS_PER_S / rate <= now_ns; offered++) {
            begin_request(pool, began_ns + offered * NS_PER_S / rate);
        }
        poll_once(pool);
    }
}

static void report_phase(struct client_pool *pool) {
    printf("{\"served\": %" PRIu64 ", \"failed\": %" PRIu64 ", \"p99_ms\": %.3f, \"p999_ms\": %.3f, \"errors\": ",
           histogram_count(&pool->latencies), pool->failed, (double)histogram_percentile(&pool->latencies, 99) / 1e6,
           (double)histogram_percentile(&pool->latencies, 99.9) / 1e6);
    tally_print_json(&pool->errors, stdout);
    printf("}\n");
    histogram_init(&pool->latencies);
    pool->errors = (struct tally){0};
    pool->failed = 0;
}

static void client_pool_init(struct client_pool *pool) {
    for (size_t count; (count = fread(octets_reserve(&pool->request, READ_BYTES), 1, READ_BYTES, stdin)) > 0;) {
        pool->request.end += count;
    }
    rng_init(&pool->rng, now_ns_read());
    histogram_init(&pool->latencies);
    list_init(&pool->idle);
    list_init(&pool->waiting);
    list_init(&pool->resting);
    pool->poller = epoll_create1(0);
    require(pool->poller >= 0, "epoll_create1");
    for (uint64_t i = 0; i < pool->settings[CONNECTIONS]; i++) {
        struct client *client = calloc(1, sizeof(*client));
        require(client != NULL, "calloc");
        client->socket = -1;
        list_push_back(&pool->idle, &client->link);
    }
}

int main(int argc, char **argv) {
    static struct client_pool pool;
    bool is_valid = argc > FIRST_PHASE && (argc - FIRST_PHASE) % 2 == 0;
    for (int i = PORT; is_valid && i < FIRST_PHASE; i++) {
        pool.settings[i] = strtoull(argv[i], NULL, 10);
        is_valid = pool.settings[i] > 0;
    }
    if (!is_valid) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    client_pool_init(&pool);
    for (int i = FIRST_PHASE; i < argc; i += 2) {
        run_phase(&pool, strtoull(argv[i], NULL, 10), strtoull(argv[i + 1], NULL, 10));
        while (i + 2 == argc && !(list_empty(&pool.waiting) && list_empty(&pool.resting))) {
            poll_once(&pool);
        }
        report_phase(&pool);
    }
    return EXIT_SUCCESS;
}
