#include "base/heap.h"
#include "server/network/host_names.h"
#include "server/monitor/monitor.h"

#include "admin/ailments.h"
#include "http/exposition.h"
#include "http/fields.h"
#include "server/network/acceptor.h"
#include "http/json.h"
#include "server/system/clock.h"
#include "server/discovery/founding.h"
#include "server/health/self_check.h"
#include "server/monitor/metrics.h"
#include "server/monitor/pages.h"
#include "server/monitor/state.h"
#include "server/monitor/visitor.h"
#include "server/health/probe.h"
#include "server/information.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    VISITORS_MOST = 64,
    LOOK_EACH_MS = 500,
    FULL_MS = 100,     /* then it is looked again whether there is room, or a descriptor */
    PATIENCE_MS = 500, /* with shards that are busy: then what they told before is told again */
};

struct monitor {
    struct node *node;
    pthread_t thread;
    int over; /* an eventfd */
    struct listening listening;
    struct overview overview;
    uint64_t round; /* of questions to the shards: the one under way, or the last */
    bool is_asking;
    int64_t asked_ms;
    int64_t full_until_ms; /* nobody is let in before */
    size_t visitor_count;
    struct visitor visitors[VISITORS_MOST];
    struct pollfd polls[2 + LISTENERS_MOST + VISITORS_MOST];
    struct buffer text; /* of an answer */
};

/* ---- answers ---- */

static void answer(struct visitor *visitor, uint16_t status, const char *type, struct view body) {
    visitor_answer(visitor, (struct http_response){.status = status, .type = type, .body = body}, clock_now_ms());
}

static void say(struct visitor *visitor, uint16_t status, const char *text) {
    answer(visitor, status, HTTP_TYPE_TEXT, view_of_string(text));
}

static const struct page *page_of(struct view path) {
    struct view name = path.size > 1 ? view_slice(path, 1, path.size - 1) : VIEW("index.html");
    const struct page *page = pages;
    while (page->name != NULL && !view_equal(name, view_of_string(page->name))) {
        page++;
    }
    return page->name == NULL ? NULL : page;
}

static void answer_page(struct visitor *visitor, const struct page *page) {
    const char *end = strrchr(page->name, '.');
    const char *type = strcmp(end, ".css") == 0  ? "text/css; charset=utf-8"
                       : strcmp(end, ".js") == 0 ? "text/javascript; charset=utf-8"
                                                 : "text/html; charset=utf-8";
    answer(visitor, 200, type, view_of(page->bytes, page->size));
}

static bool serves(const struct node *node) {
    return node_phase(node) == NODE_RUNNING && atomic_load(&node->loops) != NULL &&
           atomic_load_explicit(&node->lets_clients_in, memory_order_acquire);
}

/* What the shards know: of none that are there yet, too. */
static void answer_with(struct monitor *monitor, struct visitor *visitor, const struct overview *overview) {
    struct view path = visitor->request.path;
    struct buffer *text = &monitor->text;
    buffer_clear(text);
    if (view_equal(path, VIEW("/metrics"))) {
        metrics_write(monitor->node, overview, visitor->slow_detail, text);
        answer(visitor, 200, EXPOSITION_TYPE, buffer_view(text));
    } else if (view_equal(path, VIEW("/state.json"))) {
        state_write(monitor->node, overview, visitor->slow_detail, text);
        answer(visitor, 200, "application/json", buffer_view(text));
    } else if (overview != NULL && overview->ring != NULL) {
        state_write_ring(overview, text);
        answer(visitor, 200, "application/json", buffer_view(text));
    } else {
        say(visitor, 503, "The node is loading its data. Try again shortly.\n");
    }
}

/* ---- who may ask ---- */

/* What he says, and what he is told, could be read on the way. */
static bool must_speak_tls(const struct node *node, const struct visitor *visitor) {
    return visitor->tls == NULL && node->certificates != NULL && !config_is_loopback(visitor->arrival->address);
}

#define TABLES_PATH "/tables/"

/* /tables/ lists the tables, and /tables/NAME describes one. The JSON is in the monitor's text. */
static struct table_query table_query_of(struct monitor *monitor, struct view path) {
    const size_t start = sizeof(TABLES_PATH) - 1;
    struct json json = {.output = &monitor->text};
    if (!view_starts_with(path, VIEW(TABLES_PATH))) {
        return (struct table_query){0};
    }
    buffer_clear(&monitor->text);
    json_begin(&json, JSON_NO_NAME, '{');
    if (path.size > start) {
        json_text(&json, VIEW("TableName"), view_slice(path, start, path.size - start));
    }
    json_end(&json, '}');
    return (struct table_query){.operation = path.size > start ? VIEW("DescribeTable") : VIEW("ListTables"),
                                .json = buffer_view(&monitor->text)};
}

/* Answering ends the admission, so the JSON is copied first. */
static void answer_table_query(struct monitor *monitor, struct visitor *visitor) {
    buffer_set(&monitor->text, visitor->admission.table_json);
    answer(visitor, (uint16_t)visitor->admission.table_status, "application/json", buffer_view(&monitor->text));
}

static void ask_for_admission(struct monitor *monitor, struct visitor *visitor) {
    struct buffer user = {0};
    struct buffer password = {0};
    bool is_given = http_read_login(visitor->request.authorization, &user, &password);
    struct admission_login login = {is_given, buffer_view(&user), buffer_view(&password)};
    if (admission_begin(&visitor->admission, monitor->node, visitor->arrival, buffer_view(&visitor->arrival->names),
                        &login, table_query_of(monitor, visitor->request.path))) {
        visitor_enter(visitor, VISITOR_ENTERING, clock_now_ms());
    } else {
        say(visitor, 503, "The node is busy. Try again shortly.\n");
    }
    buffer_release(&user);
    buffer_release(&password);
}

static void hear_admission(struct monitor *monitor, struct visitor *visitor) {
    const struct page *page = page_of(visitor->request.path);
    switch (admission_read(&visitor->admission, &visitor->slow_detail)) {
    case ADMISSION_WAITS:
        break;
    case ADMISSION_GRANTED:
        if (visitor->admission.has_query) {
            answer_table_query(monitor, visitor);
            break;
        }
        admission_end(&visitor->admission);
        if (page != NULL) {
            answer_page(visitor, page);
        } else {
            visitor->round = monitor->round + 1; /* what is asked already may have been answered before he came */
            visitor_enter(visitor, VISITOR_WAITING, clock_now_ms());
        }
        break;
    case ADMISSION_NEEDS_LOGIN:
        say(visitor, 401, "Log in with the name and password of a user who may run INFO.\n");
        break;
    case ADMISSION_REFUSED:
        say(visitor, 403,
            "Access denied. The user must be allowed to run INFO, and other machines are refused until the user "
            "'default' has a password.\n");
        break;
    case ADMISSION_USERS_UNKNOWN:
        say(visitor, 503, "The node " USERS_UNKNOWN_PROBLEM ".\n");
        break;
    case ADMISSION_FAILED:
        say(visitor, 503, "The node is busy or stopping. Try again shortly.\n");
        break;
    }
}

/* ---- requests ---- */

/* The route needs no login, so the answer names no member. */
static void answer_safe_to_stop(const struct node *node, struct visitor *visitor) {
    if (!serves(node)) {
        say(visitor, 503, "The node is starting or stopping, and has no verdict.\n");
        return;
    }
    const uint8_t ailments = self_check_stop_obstacle(node->self_check);
    char text[256] = "ok\n";
    if (ailments != 0) {
        (void)snprintf(text, sizeof(text), "It is not safe to stop the node, because another replica %s.\n",
                       ailments_text(ailments));
    }
    say(visitor, ailments != 0 ? 503 : 200, text);
}

/* False: it is about something else. */
static bool answer_health(struct monitor *monitor, struct visitor *visitor) {
    const bool needs_quorums = view_equal(visitor->request.path, VIEW("/health/serving"));
    bool is_ready = needs_quorums || view_equal(visitor->request.path, VIEW("/health/ready"));
    const uint64_t fingerprint = atomic_load(&monitor->node->founding_fingerprint);
    char founding[FOUNDING_SENTENCE_SIZE];
    if (founding_answer(monitor->node->config, fingerprint, visitor->request.path, founding)) {
        say(visitor, 200, founding);
        return true;
    }
    if (!is_ready && !view_equal(visitor->request.path, VIEW("/health/live"))) {
        return false;
    }
    const struct shard_health health = node_figures(monitor->node).health;
    if (is_ready && fingerprint != 0) {
        say(visitor, 503, FOUNDING_WAITING ".\n");
    } else if (is_ready && !serves(monitor->node)) {
        say(visitor, 503, "The node is starting or stopping, and does not accept clients.\n");
    } else if (is_ready && health.readiness != READINESS_READY) {
        char text[256];
        (void)snprintf(text, sizeof(text), "The node %s.\n", probe_explanation(health.readiness));
        say(visitor, 503, text);
    } else if (needs_quorums && health.is_isolated) {
        say(visitor, 503, "The node reaches too few other members to serve most keys.\n");
    } else {
        say(visitor, 200, "ok\n");
    }
    return true;
}

static void take_request(struct monitor *monitor, struct visitor *visitor) {
    static const struct view documents[] = {{(const uint8_t *)"/", 1},
                                            {(const uint8_t *)"/state.json", 11},
                                            {(const uint8_t *)"/ring.json", 10},
                                            {(const uint8_t *)"/metrics", 8}};
    struct node *node = monitor->node;
    const struct http_request *request = &visitor->request;
    const struct page *page = page_of(request->path);
    bool is_document = view_starts_with(request->path, VIEW(TABLES_PATH));
    for (size_t i = 0; i < sizeof(documents) / sizeof(documents[0]); i++) {
        is_document = is_document || view_equal(request->path, documents[i]);
    }
    if (request->method == HTTP_OTHER_METHOD) {
        say(visitor, 405, "This port is read-only. Use GET or HEAD.\n");
    } else if (view_equal(request->path, VIEW("/health/safe-to-stop"))) {
        answer_safe_to_stop(node, visitor);
    } else if (answer_health(monitor, visitor)) {
        return;
    } else if (must_speak_tls(node, visitor)) {
        say(visitor, 403, "This node requires TLS from other machines. Use https://\n");
    } else if (!host_names_node(request->host, node->name.http_address, node->name.address, node->certificates)) {
        say(visitor, 421,
            "This node does not answer to that host name. Use its address, or set the name with 'listen-http'.\n");
    } else if (!is_document && page == NULL) {
        say(visitor, 404,
            "Not found. Try /, /metrics, /health/live, /health/ready, /health/serving or /health/safe-to-stop.\n");
    } else if (page != NULL && (!is_document || !serves(node))) {
        answer_page(visitor, page); /* nothing in it is secret: what it shows, it asks for */
    } else if (!serves(node)) {
        answer_with(monitor, visitor, NULL);
    } else {
        ask_for_admission(monitor, visitor);
    }
}

static void look_for_request(struct monitor *monitor, struct visitor *visitor) {
    uint16_t status = 0;
    switch (visitor_next(visitor, &status)) {
    case HTTP_MORE:
        break;
    case HTTP_REQUEST:
        take_request(monitor, visitor);
        break;
    case HTTP_REFUSED:
        visitor->request.stays = false;
        say(visitor, status, "The node cannot parse this HTTP request.\n");
        break;
    }
}

/* ---- what the shards know ---- */

static void ask_shards(struct monitor *monitor) {
    bool is_wanted = false;
    for (size_t i = 0; i < monitor->visitor_count; i++) {
        is_wanted = is_wanted || monitor->visitors[i].stage == VISITOR_WAITING;
    }
    if (is_wanted && !monitor->is_asking) {
        monitor->is_asking = watch_ask(monitor->node->watch, monitor->node);
        monitor->asked_ms = clock_now_ms();
        monitor->round++;
    }
}

static void hear_shards(struct monitor *monitor) {
    bool are_all = watch_answered(monitor->node->watch) == monitor->node->shard_count;
    if (!monitor->is_asking || (!are_all && clock_now_ms() - monitor->asked_ms < PATIENCE_MS)) {
        return;
    }
    monitor->is_asking = false;
    overview_take(&monitor->overview, monitor->node->watch);
    for (size_t i = 0; i < monitor->visitor_count; i++) {
        struct visitor *visitor = &monitor->visitors[i];
        if (visitor->stage == VISITOR_WAITING && visitor->round <= monitor->round) {
            answer_with(monitor, visitor, &monitor->overview);
        }
    }
}

/* ---- visitors ---- */

/* The others keep their order, which is that in which they came: of many who came in one millisecond it tells the first
 * from the last. */
static void drop(struct monitor *monitor, size_t index) {
    struct visitor *visitor = &monitor->visitors[index];
    visitor_release(visitor);
    memmove(visitor, visitor + 1, (--monitor->visitor_count - index) * sizeof(*visitor));
}

/* The one who has said nothing for longest; false when all are being served. */
static bool make_room(struct monitor *monitor) {
    size_t oldest = VISITORS_MOST;
    for (size_t i = 0; i < monitor->visitor_count; i++) {
        const struct visitor *visitor = &monitor->visitors[i];
        bool is_silent = visitor->stage == VISITOR_READING || visitor->stage == VISITOR_PARTING;
        if (is_silent && (oldest == VISITORS_MOST || visitor->since_ms < monitor->visitors[oldest].since_ms)) {
            oldest = i;
        }
    }
    if (oldest < VISITORS_MOST) {
        drop(monitor, oldest);
    }
    return oldest < VISITORS_MOST;
}

static void let_in(struct monitor *monitor, int listener) {
    while (monitor->visitor_count < VISITORS_MOST || make_room(monitor)) {
        struct arrival *arrival = listening_accept(listener, LISTENS_FOR_HTTP);
        if (arrival == NULL && (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED)) {
            return;
        }
        if (arrival == NULL) {
            break;
        }
        visitor_init(&monitor->visitors[monitor->visitor_count++], arrival, clock_now_ms());
    }
    monitor->full_until_ms = clock_now_ms() + FULL_MS;
}

/* False: he is gone. */
static bool attend(struct monitor *monitor, struct visitor *visitor, bool is_ready) {
    bool is_there = true;
    if (is_ready && visitor->stage == VISITOR_ENTERING) {
        hear_admission(monitor, visitor);
    } else if (is_ready && (visitor->stage == VISITOR_READING || visitor->stage == VISITOR_PARTING)) {
        is_there = visitor_read(visitor, monitor->node);
    }
    /* What he sent at once may be several requests. */
    while (is_there && visitor->stage == VISITOR_READING && buffer_size(&visitor->input) > 0) {
        look_for_request(monitor, visitor);
        if (visitor->stage != VISITOR_WRITING) {
            break;
        }
        is_there = visitor_write(visitor, clock_now_ms());
    }
    if (is_there && visitor->stage == VISITOR_WRITING) {
        is_there = visitor_write(visitor, clock_now_ms());
    }
    return is_there && !visitor_takes_too_long(visitor, clock_now_ms());
}

/* ---- the thread ---- */

static struct pollfd poll_of(const struct visitor *visitor) {
    int descriptor = visitor->arrival->descriptor;
    switch (visitor->stage) {
    case VISITOR_ENTERING:
        return (struct pollfd){.fd = visitor->admission.descriptor, .events = POLLIN};
    case VISITOR_WAITING:
        return (struct pollfd){.fd = -1};
    case VISITOR_WRITING:
        return (struct pollfd){.fd = descriptor, .events = POLLOUT};
    case VISITOR_READING:
    case VISITOR_PARTING:
        break;
    }
    return (struct pollfd){.fd = descriptor, .events = POLLIN};
}

static nfds_t list_polls(struct monitor *monitor, bool is_full) {
    nfds_t count = 0;
    monitor->polls[count++] = (struct pollfd){.fd = monitor->over, .events = POLLIN};
    monitor->polls[count++] = (struct pollfd){.fd = watch_descriptor(monitor->node->watch), .events = POLLIN};
    for (size_t i = 0; i < monitor->visitor_count; i++) {
        monitor->polls[count++] = poll_of(&monitor->visitors[i]);
    }
    for (size_t i = 0; i < monitor->listening.count; i++) {
        int descriptor = monitor->listening.sockets[i].descriptor;
        monitor->polls[count++] = (struct pollfd){.fd = is_full ? -1 : descriptor, .events = POLLIN};
    }
    return count;
}

/* From the last to the first: those behind one that is dropped move up. */
static void look_around(struct monitor *monitor) {
    const struct pollfd *polls = monitor->polls + 2;
    size_t there = monitor->visitor_count;
    eventfd_t ignored;
    (void)eventfd_read(watch_descriptor(monitor->node->watch), &ignored);
    hear_shards(monitor);
    for (size_t i = there; i-- > 0;) {
        if (!attend(monitor, &monitor->visitors[i], polls[i].revents != 0)) {
            drop(monitor, i);
        }
    }
    for (size_t i = 0; i < monitor->listening.count; i++) {
        if (polls[there + i].revents != 0) {
            let_in(monitor, monitor->listening.sockets[i].descriptor);
        }
    }
    ask_shards(monitor);
}

static void *run(void *argument) {
    struct monitor *monitor = argument;
    for (;;) {
        bool is_full = clock_now_ms() < monitor->full_until_ms;
        int timeout_ms = is_full ? FULL_MS : monitor->visitor_count > 0 ? LOOK_EACH_MS : -1;
        int ready = poll(monitor->polls, list_polls(monitor, is_full), timeout_ms);
        if (ready > 0 && monitor->polls[0].revents != 0) {
            return NULL;
        }
        if (ready >= 0) {
            look_around(monitor);
        }
    }
}

/* ---- life ---- */

static void monitor_free(struct monitor *monitor) {
    while (monitor->visitor_count > 0) {
        drop(monitor, monitor->visitor_count - 1);
    }
    listening_close(&monitor->listening);
    overview_release(&monitor->overview);
    buffer_release(&monitor->text);
    (void)close(monitor->over);
    heap_give(monitor);
}

static void name_node(struct node *node) {
    const struct config *config = node->config;
    node->name.id = config->node;
    node->name.certificates_name_users = config->tls.naming == CONFIG_NAMING_URI;
    memcpy(node->name.address, config->members[config->self].client_address, sizeof(node->name.address));
    memcpy(node->name.http_address, config->listen_http, sizeof(node->name.http_address));
}

struct monitor *monitor_begin(struct node *node) {
    name_node(node);
    if (node->name.http_address[0] == '\0') {
        return NULL;
    }
    struct monitor *monitor = heap_take_zeroed(sizeof(*monitor));
    monitor->node = node;
    monitor->over = eventfd(0, EFD_CLOEXEC);
    overview_init(&monitor->overview, node->shard_count);
    if (monitor->over < 0 || !listening_add(&monitor->listening, node->name.http_address, 0, LISTENS_FOR_HTTP)) {
        monitor_free(monitor);
        return NULL;
    }
    node->watch = watch_new(node->shard_count);
    if (pthread_create(&monitor->thread, NULL, run, monitor) != 0) {
        log_event(CONFIG_LOG_ERROR, "no-thread", "of=http");
        monitor_free(monitor);
        return NULL;
    }
    (void)pthread_setname_np(monitor->thread, "gramme-http");
    return monitor;
}

void monitor_end(struct monitor *monitor) {
    if (monitor != NULL) {
        (void)eventfd_write(monitor->over, 1);
        pthread_join(monitor->thread, NULL);
        monitor_free(monitor);
    }
}
