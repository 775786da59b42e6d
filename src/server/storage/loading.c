#include "server/storage/loading.h"

#include "base/heap.h"
#include "base/redis_version.h"
#include "server/security/certificates.h"
#include "server/system/clock.h"
#include "server/security/encryption.h"
#include "server/network/skim.h"
#include "tls/tls.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { VISITORS_MOST = 1000, LOOK_EACH_MS = 100, INFORMATION_SIZE = 512, READ_BYTES = 64 * 1024 };

struct visitor {
    struct arrival *arrival;
    struct skim skim;
    struct tls *tls; /* of one that was greeted so */
    bool has_spoken;
};

struct loading {
    struct listening *listening;
    const struct node *node;
    pthread_t thread;
    int over;       /* an eventfd */
    bool has_begun; /* to answer */
    int64_t since_ms;
    time_t since;
    size_t visitor_count;
    struct visitor visitors[VISITORS_MOST];
    struct pollfd polls[1 + LISTENERS_MOST + VISITORS_MOST];
    uint8_t bytes[READ_BYTES];
    struct buffer plain; /* what those who speak TLS said */
};

/* ---- answers ---- */

static bool send_all(const struct visitor *visitor, struct view bytes) {
    return bytes.size == 0 || send(visitor->arrival->descriptor, bytes.data, bytes.size, MSG_DONTWAIT | MSG_NOSIGNAL) ==
                                  (ssize_t)bytes.size;
}

static bool send_sealed(const struct visitor *visitor) {
    struct buffer *sealed = tls_output(visitor->tls);
    bool is_sent = send_all(visitor, buffer_view(sealed));
    buffer_clear(sealed);
    return is_sent;
}

static bool say(const struct visitor *visitor, const char *text) {
    struct view bytes = view_of_string(text);
    return visitor->tls == NULL ? send_all(visitor, bytes) : tls_seal(visitor->tls, bytes) && send_sealed(visitor);
}

/* The names that clients and their libraries look for before they use a connection. */
static bool inform(const struct loading *loading, const struct visitor *visitor) {
    char text[INFORMATION_SIZE];
    char reply[INFORMATION_SIZE + 16];
    long long seconds = (long long)(clock_now_ms() - loading->since_ms) / 1000;
    const enum redis_mode mode = visitor->arrival->redirects ? REDIS_MODE_CLUSTER : loading->node->config->redis_mode;
    int size = snprintf(text, sizeof(text),
                        "# Server\r\nredis_version:" REDIS_VERSION "\r\ngramme_version:" GRAMME_VERSION "\r\n"
                        "redis_mode:%s\r\nprocess_id:%d\r\nuptime_in_seconds:%lld\r\n\r\n"
                        "# Persistence\r\nloading:1\r\nasync_loading:0\r\nloading_start_time:%lld\r\n"
                        "loading_eta_seconds:1\r\n\r\n# Cluster\r\ncluster_enabled:%d\r\ngramme_ready:0\r\n\r\n"
                        "# Health\r\ngramme_health_ready:0\r\ngramme_health_loading:1\r\n",
                        mode == REDIS_MODE_CLUSTER ? "cluster" : "standalone", (int)getpid(), seconds,
                        (long long)loading->since, mode == REDIS_MODE_SINGLE ? 0 : 1);
    (void)snprintf(reply, sizeof(reply), "$%d\r\n%s\r\n", size, text);
    return say(visitor, reply);
}

/* False: hang up. A browser's POST says these words: what comes behind them is nobody's command. */
static bool answer(const struct loading *loading, const struct visitor *visitor) {
    const char *word = visitor->skim.word;
    if (strcmp(word, "INFO") == 0) {
        return inform(loading, visitor);
    }
    if (strcmp(word, "QUIT") == 0) {
        (void)say(visitor, "+OK\r\n");
        return false;
    }
    return strcmp(word, "POST") != 0 && strcmp(word, "HOST:") != 0 &&
           say(visitor, "-LOADING Gramme is loading the dataset in memory\r\n");
}

static bool commands_wait(const struct loading *loading) {
    return clock_now_ms() - loading->since_ms < LOADING_COMMANDS_WAIT_MS;
}

/* How the node is, or nothing that it will ever do. */
static bool is_for_now(const char *word) {
    static const char *const words[] = {"PING", "INFO", "GRAMME.MEMBERS", "QUIT", "POST", "HOST:"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(word, words[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* TLS waits, and so does who should speak it and doesn't. */
static bool is_plain(const struct loading *loading, const struct visitor *visitor, uint8_t first_byte) {
    enum config_demand demand = loading->node->config->tls.clients;
    return visitor->arrival->is_operator || demand == CONFIG_DEMAND_NO ||
           (demand == CONFIG_DEMAND_OPTIONAL && first_byte != TLS_FIRST_BYTE);
}

/* Answers what is for now, up to the first command that waits: that one stays in the socket, for the node. */
static bool serve_front(struct loading *loading, struct visitor *visitor) {
    int descriptor = visitor->arrival->descriptor;
    ssize_t count = recv(descriptor, loading->bytes, READ_BYTES, MSG_DONTWAIT | MSG_PEEK);
    if (count <= 0) {
        return count < 0 && (errno == EAGAIN || errno == EINTR);
    }
    if (!visitor->has_spoken && !is_plain(loading, visitor, loading->bytes[0])) {
        return true;
    }
    visitor->has_spoken = true;
    struct view bytes = view_of(loading->bytes, (size_t)count);
    for (;;) {
        struct skim skim = visitor->skim;
        size_t before = bytes.size;
        if (skim_read(&skim, &bytes) != SKIM_REQUEST || !is_for_now(skim.word)) {
            return true;
        }
        /* Taken, and thrown away. */
        bool is_taken = recv(descriptor, NULL, before - bytes.size, MSG_DONTWAIT | MSG_TRUNC) >= 0;
        visitor->skim = skim;
        if (!is_taken || !answer(loading, visitor)) {
            return false;
        }
    }
}

static bool answer_all(struct loading *loading, struct visitor *visitor, struct view bytes) {
    for (;;) {
        switch (skim_read(&visitor->skim, &bytes)) {
        case SKIM_MORE:
            return true;
        case SKIM_REQUEST:
            if (!answer(loading, visitor)) {
                return false;
            }
            break;
        case SKIM_CORRUPT:
            (void)say(visitor, "-ERR Protocol error\r\n");
            return false;
        }
    }
}

static bool serve(struct loading *loading, struct visitor *visitor) {
    ssize_t count = recv(visitor->arrival->descriptor, loading->bytes, sizeof(loading->bytes), MSG_DONTWAIT);
    if (count <= 0) {
        return count < 0 && (errno == EAGAIN || errno == EINTR);
    }
    struct view bytes = view_of(loading->bytes, (size_t)count);
    if (!visitor->has_spoken && !is_plain(loading, visitor, bytes.data[0])) {
        if (bytes.data[0] != TLS_FIRST_BYTE) {
            (void)say(visitor, ENCRYPTION_IS_DEMANDED);
            return false;
        }
        visitor->tls = certificates_new_tls(loading->node->certificates, TLS_FOR_CLIENT);
    }
    visitor->has_spoken = true;
    if (visitor->tls == NULL) {
        return answer_all(loading, visitor, bytes);
    }
    buffer_clear(&loading->plain);
    enum tls_status status = tls_take(visitor->tls, bytes, &loading->plain);
    return send_sealed(visitor) && answer_all(loading, visitor, buffer_view(&loading->plain)) && status == TLS_GOES_ON;
}

/* ---- visitors ---- */

static void drop(struct loading *loading, size_t index) {
    const struct visitor *visitor = &loading->visitors[index];
    if (visitor->tls != NULL) {
        tls_end(visitor->tls);
        (void)send_sealed(visitor);
        tls_free(visitor->tls);
    }
    close(loading->visitors[index].arrival->descriptor);
    arrival_free(loading->visitors[index].arrival);
    loading->visitors[index] = loading->visitors[--loading->visitor_count];
}

static void take_in(struct loading *loading, size_t socket) {
    struct arrival *arrival;
    while (loading->visitor_count < VISITORS_MOST &&
           (arrival = listening_accept(loading->listening->sockets[socket].descriptor,
                                       loading->listening->sockets[socket].listens_for)) != NULL) {
        loading->visitors[loading->visitor_count++] = (struct visitor){.arrival = arrival};
    }
}

/* Who comes when there is no room waits in the listening socket. While commands wait there is always something to read:
 * then visitors are looked at each LOOK_EACH_MS. */
static nfds_t list_polls(struct loading *loading) {
    nfds_t count = 0;
    bool looks_at_all = commands_wait(loading);
    loading->polls[count++] = (struct pollfd){.fd = loading->over, .events = POLLIN};
    for (size_t i = 0; i < loading->listening->count; i++) {
        /* DynamoDB clients would not understand -LOADING, so they wait in the listening socket. */
        enum listens_for purpose = loading->listening->sockets[i].listens_for;
        bool is_open = loading->has_begun && loading->visitor_count < VISITORS_MOST && purpose != LISTENS_FOR_PEERS &&
                       purpose != LISTENS_FOR_DYNAMODB;
        int descriptor = loading->listening->sockets[i].descriptor;
        loading->polls[count++] = (struct pollfd){.fd = is_open ? descriptor : -1, .events = POLLIN};
    }
    for (size_t i = 0; i < loading->visitor_count; i++) {
        int descriptor = loading->visitors[i].arrival->descriptor;
        loading->polls[count++] = (struct pollfd){.fd = looks_at_all ? -1 : descriptor, .events = POLLIN};
    }
    return count;
}

/* From the last to the first: one that is dropped gives its place to the last. */
static void look_around(struct loading *loading) {
    size_t sockets = loading->listening->count;
    bool looks_at_all = commands_wait(loading);
    for (size_t i = loading->visitor_count; i-- > 0;) {
        struct visitor *visitor = &loading->visitors[i];
        bool stays = looks_at_all || loading->polls[1 + sockets + i].revents == 0 || serve(loading, visitor);
        if (!stays || (looks_at_all && !serve_front(loading, visitor))) {
            drop(loading, i);
        }
    }
    for (size_t i = 0; i < sockets; i++) {
        if (loading->polls[1 + i].revents != 0) {
            take_in(loading, i);
        }
    }
}

/* ---- the thread ---- */

/* Linux lets a socket that no longer listens keep its port, and listen again. */
static void begin_to_answer(struct loading *loading) {
    loading->has_begun = true;
    log_event(CONFIG_LOG_INFO, "loading",
              "meaning=\"the node is opening its database and replaying the write-ahead log; clients get -LOADING "
              "until it has finished\"");
    for (size_t i = 0; i < loading->listening->count; i++) {
        if (loading->listening->sockets[i].listens_for == LISTENS_FOR_PEERS) {
            (void)shutdown(loading->listening->sockets[i].descriptor, SHUT_RD);
        }
    }
}

/* Nothing waits for a log that is replayed: the next start begins with it anew, as after any end of a process. */
static void stop_if_told(void) {
    if (listening_is_unwanted()) {
        log_event(CONFIG_LOG_INFO, "stopped", "why=\"a signal stopped the node before its database was open\"");
        _exit(0);
    }
}

static void *run(void *argument) {
    struct loading *loading = argument;
    int timeout_ms = LOADING_PATIENCE_MS;
    for (;;) {
        int ready = poll(loading->polls, list_polls(loading), timeout_ms);
        if (ready > 0 && loading->polls[0].revents != 0) {
            return NULL;
        }
        if (!loading->has_begun) {
            begin_to_answer(loading);
            timeout_ms = LOOK_EACH_MS;
        } else if (ready >= 0) {
            look_around(loading);
        }
        stop_if_told();
    }
}

struct loading *loading_begin(struct listening *listening, const struct node *node) {
    struct loading *loading = heap_take_zeroed(sizeof(*loading));
    loading->listening = listening;
    loading->node = node;
    loading->since_ms = clock_now_ms();
    loading->since = time(NULL);
    loading->over = eventfd(0, EFD_CLOEXEC);
    if (loading->over < 0 || pthread_create(&loading->thread, NULL, run, loading) != 0) {
        close(loading->over);
        loading->over = -1; /* then everybody waits */
    }
    return loading;
}

static bool listen_to_peers(const struct listening *listening) {
    bool listens = true;
    for (size_t i = 0; i < listening->count; i++) {
        if (listening->sockets[i].listens_for == LISTENS_FOR_PEERS) {
            listens = listening_resume(listening->sockets[i].descriptor) && listens;
        }
    }
    return listens;
}

bool loading_end(struct loading *loading, struct list *ret_early) {
    bool listens = true;
    if (loading->over >= 0) {
        (void)eventfd_write(loading->over, 1);
        pthread_join(loading->thread, NULL);
        close(loading->over);
    }
    if (loading->has_begun) {
        log_event(CONFIG_LOG_INFO, "loaded", "ms=%lld", (long long)(clock_now_ms() - loading->since_ms));
        listens = listen_to_peers(loading->listening);
    }
    while (loading->visitor_count > 0) {
        struct visitor *last = &loading->visitors[loading->visitor_count - 1];
        if (last->tls == NULL && skim_is_between(&last->skim)) {
            list_push_back(ret_early, &last->arrival->node);
            loading->visitor_count--;
        } else {
            drop(loading, loading->visitor_count - 1);
        }
    }
    buffer_release(&loading->plain);
    heap_give(loading);
    return listens;
}
