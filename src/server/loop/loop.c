#include "server/loop/loop.h"

#include "base/ensure.h"
#include "server/system/clock.h"
#include "server/logging/script_log.h"
#include "server/network/acceptor.h"
#include "server/storage/backup.h"
#include "server/logging/audit_log.h"
#include "server/logging/mode_log.h"
#include "server/security/certificates.h"
#include "server/config/config_rewrite.h"
#include "server/network/connection.h"
#include "server/network/dial.h"
#include "server/network/dynamodb_protocol.h"
#include "server/security/encryption.h"
#include "server/health/self_check.h"
#include "server/health/speed_meter.h"
#include "server/information.h"
#include "server/system/memory.h"
#include "server/monitor/watch.h"
#include "server/storage/node_leaf.h"
#include "server/security/password_thread.h"
#include "server/loop/slice.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    HOUSEKEEPINGS_PER_TIDY = 10,
    CONNECTIONS_PER_SLAB = 64,
    MEMORY_ROOM_DIVISOR = 20,
    KEPT_BLOCK_DIVISOR = 32, /* a few freed blocks of that part of the limit would fill the node */
};

/* ---- time ---- */

static uint64_t civil_ms(const struct node *node) {
    int64_t ms = (int64_t)unix_time_ms() + node->clock_offset_ms;
    return ms < 0 ? 0 : (uint64_t)ms;
}

static struct moment moment_of_node(const struct node *node) {
    return (struct moment){.now = {uv_hrtime()}, .wall = {civil_ms(node)}};
}

static struct moment loop_moment(struct loop *loop) {
    if (!loop->has_moment) {
        loop->moment = moment_of_node(loop->node);
        loop->has_moment = true;
        turn_meter_begin(&loop->turn_meter, loop->moment.now);
    }
    return loop->moment;
}

struct instant loop_now(struct loop *loop) {
    return loop_moment(loop).now;
}

struct moment loop_step(struct loop *loop) {
    loop->has_work = true;
    return loop_moment(loop);
}

/* ---- what the shard asks of its driver ---- */

static enum client_presence driver_session_presence(void *self, const struct session *session) {
    (void)self;
    return connection_presence(session_handle(session));
}

static void driver_session_wake(void *self, struct session *session) {
    (void)self;
    connection_mark_dirty(session_handle(session));
}

static void driver_link_dial(void *self, struct link *link, const char *address) {
    dial_want(self, link, address);
}

static void driver_link_wake(void *self, struct link *link) {
    (void)self;
    connection_mark_dirty(link_handle(link));
}

static void driver_link_close(void *self, struct link *link) {
    struct connection *connection = link_handle(link);
    if (connection != NULL) {
        connection_close(connection);
    } else {
        dial_cancel(self, link);
    }
}

static void driver_mail_wake(void *self, uint32_t to_shard) {
    struct loop *loop = self;
    loop->mail_wanted |= UINT64_C(1) << to_shard;
}

static void driver_configuration(void *self, void (*emit)(void *context, struct view name, struct view value),
                                 void *context) {
    configuration_describe(self, emit, context);
}

static void driver_sleep(void *self, uint64_t ms) {
    (void)self;
    uv_sleep((unsigned)ms);
}

static struct instant driver_clock(void *self) {
    (void)self;
    return (struct instant){uv_hrtime()};
}

static struct instant driver_boot_clock(void *) {
    return (struct instant){clock_ns(CLOCK_BOOTTIME)};
}

static const char *driver_rewrite(void *self, struct view settings) {
    const struct loop *loop = self;
    return config_rewrite(loop->node->config->path, settings);
}

static const char *driver_renew(void *self) {
    static thread_local char problem[TLS_PROBLEM_SIZE];
    const struct loop *loop = self;
    struct certificates *certificates = loop->node->certificates;
    return certificates == NULL || certificates_reload(certificates, problem) ? NULL : problem;
}

static void driver_information(void *self, struct view section, struct buffer *text) {
    const struct loop *loop = self;
    information_describe(loop->node, &shard_keyspaces(loop->shard)->keyspaces[0], section, text);
}

static const char *driver_backup(void *self, enum backup_kind kind, struct view argument, uint64_t token) {
    return kind == BACKUP_TO_FOLDER ? backup_begin(self, argument, token) : backup_serve(self, argument, token);
}

static enum password_outcome driver_ask_password(void *self, struct view question, uint64_t token,
                                                 struct buffer *ret_answer) {
    struct loop *loop = self;
    return password_thread_ask(loop->node->passwords, loop, question, token, ret_answer);
}

static void driver_draw(void *self, uint8_t *ret_bytes, size_t size) {
    (void)self;
    arc4random_buf(ret_bytes, size);
}

static void log_damaged(const struct loop *loop, struct view key) {
    enum { KEY_BYTES_SHOWN = 128 };
    int size = key.size < KEY_BYTES_SHOWN ? (int)key.size : KEY_BYTES_SHOWN;
    log_repeated(
        CONFIG_LOG_ERROR, "record-damaged", (struct log_subject){.kind = "record-damaged"},
        "shard=%u key=\"%.*s\" why=\"the stored record is corrupt; the node will restore it from the other replicas\"",
        loop->index, size, (const char *)key.data);
}

static void log_rolled_back(const char *address, const char *text) {
    log_event(CONFIG_LOG_ERROR, "data-rolled-back", "peer=%s why=\"%s\" do=\"" ROLLED_BACK_ADVICE "\"", address, text);
}

/* Of a node that took its leave it is nothing to alarm anybody with. */
static void log_verdict(enum trace_kind kind, const char *address, const char *text) {
    struct log_subject subject = {.kind = "member", .name = address, .variant = text};
    bool is_dead = kind == TRACE_DIED;
    if (kind == TRACE_REFUTED) {
        log_repeated(CONFIG_LOG_INFO, "member-alive", subject, "peer=%s", address);
        return;
    }
    enum config_log_level level = text[0] != '\0' ? CONFIG_LOG_INFO : is_dead ? CONFIG_LOG_ERROR : CONFIG_LOG_WARNING;
    log_repeated(level, is_dead ? "member-dead" : "member-suspect", subject, "peer=%s%s%s%s", address,
                 text[0] != '\0' ? " why=\"" : "", text, text[0] != '\0' ? "\"" : "");
}

static void log_link(const struct loop *loop, enum trace_kind kind, const char *address, const char *text) {
    enum { NAME_SIZE = MEMBER_ADDRESS_SIZE + 16 };
    char name[NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%u %s", loop->index, address);
    struct log_subject subject = {.kind = "link", .name = name, .variant = text};
    switch (kind) {
    case TRACE_LINK_UP:
        log_repeated(CONFIG_LOG_INFO, "link-up", subject, "shard=%u peer=%s link=%s", loop->index, address, text);
        break;
    case TRACE_LINK_DOWN:
        log_repeated(CONFIG_LOG_WARNING, "link-down", subject, "shard=%u peer=%s why=\"%s\"", loop->index, address,
                     text);
        break;
    case TRACE_LINK_RELAYED:
        subject.kind = "path";
        log_repeated(CONFIG_LOG_WARNING, "link-relayed", subject, "shard=%u peer=%s relay=%s", loop->index, address,
                     text);
        break;
    case TRACE_LINK_DIRECT:
        subject.kind = "path";
        log_repeated(CONFIG_LOG_INFO, "link-direct", subject, "shard=%u peer=%s", loop->index, address);
        break;
    case TRACE_PEER_SILENT:
        subject.kind = "hearing";
        log_repeated(CONFIG_LOG_WARNING, "peer-silent", subject, "shard=%u peer=%s link=%s", loop->index, address,
                     text);
        break;
    case TRACE_PEER_HEARD:
        subject.kind = "hearing";
        log_repeated(CONFIG_LOG_INFO, "peer-heard", subject, "shard=%u peer=%s", loop->index, address);
        break;
    default:
        log_repeated(CONFIG_LOG_INFO, "peer-leaving", subject, "shard=%u peer=%s", loop->index, address);
        break;
    }
}

/* Who refuses often has one reason, and whom it refuses may be anybody. */
static void log_refused(const struct loop *loop, const char *text) {
    log_repeated(CONFIG_LOG_WARNING, "refused", (struct log_subject){.kind = "refused", .name = text},
                 "shard=%u why=\"%s\"", loop->index, text);
}

static void log_clock_off(const struct loop *loop) {
    log_repeated(CONFIG_LOG_ERROR, "clock-off", (struct log_subject){.kind = "clock"},
                 "shard=%u why=\"this node's clock differs from most other nodes' clocks by more than a minute\"",
                 loop->index);
}

/* The shard that has seen the symptom names it, and the first shard speaks for the others. */
static void log_impairment(const struct loop *loop, const struct trace_record *record, const char *address) {
    if (record->text != NULL) {
        log_repeated(CONFIG_LOG_WARNING, "impaired", (struct log_subject){.kind = "impaired"},
                     "meaning=\"this node leaves its keys to healthy replicas\" why=\"%s\"", record->text);
    } else if (loop->index == 0) {
        log_event(CONFIG_LOG_INFO, record->kind == TRACE_IMPAIRED ? "member-impaired" : "member-recovered", "peer=%s",
                  address);
    }
}

/* What the members know together. */
static void log_shared(const struct loop *loop, enum trace_kind kind, const char *address) {
    switch (kind) {
    case TRACE_MEMBERSHIP:
        log_event(CONFIG_LOG_INFO, "membership", "shard=%u version=%llu", loop->index,
                  (unsigned long long)shard_membership_version(loop->shard));
        break;
    case TRACE_KEYSPACES:
        log_event(CONFIG_LOG_INFO, "keyspaces", "shard=%u version=%llu", loop->index,
                  (unsigned long long)shard_keyspaces(loop->shard)->version);
        break;
    case TRACE_USERS:
        log_event(CONFIG_LOG_INFO, "users", "shard=%u version=%llu", loop->index,
                  (unsigned long long)shard_users_version(loop->shard));
        break;
    case TRACE_USERS_UNCONFIRMED:
        log_event(CONFIG_LOG_WARNING, "users-unconfirmed",
                  "version=%llu why=\"this node cannot reach a majority of the members to check for changes to users; "
                  "passwords that were revoked while it was down still work here\"",
                  (unsigned long long)shard_users_version(loop->shard));
        break;
    case TRACE_USERS_UNKNOWN:
        log_event(CONFIG_LOG_WARNING, "users-unknown",
                  "peer=%s why=\"this node " USERS_UNKNOWN_PROBLEM "; clients get LOADING\" do=\"start this peer and "
                  "any other member that is down; if they are lost for good, remove them through unix-socket\"",
                  address);
        break;
    case TRACE_FLUSHED:
        log_repeated(CONFIG_LOG_WARNING, "flushed", (struct log_subject){.kind = "flushed"},
                     "shard=%u meaning=\"a flush has deleted the keys that were written before it; the node that "
                     "received the command logs its client as flush-requested\"",
                     loop->index);
        break;
    default:
        break; /* of single keys: for checkers */
    }
}

static void driver_trace(void *self, const struct trace_record *record) {
    struct loop *loop = self;
    if (loop->phase == NODE_ENDING) {
        return; /* all links go down, and nobody needs to be told */
    }
    const char *address = shard_peer_address(loop->shard, record->peer);
    const char *text = record->text != NULL ? record->text : "";
    switch (record->kind) {
    case TRACE_LINK_UP:
    case TRACE_LINK_DOWN:
    case TRACE_LINK_RELAYED:
    case TRACE_LINK_DIRECT:
    case TRACE_PEER_SILENT:
    case TRACE_PEER_HEARD:
    case TRACE_PEER_LEAVING:
        log_link(loop, record->kind, address, text);
        break;
    case TRACE_REFUSED:
        log_refused(loop, text);
        break;
    case TRACE_OUTDATED_PEER:
        log_older_peer(record->text != NULL ? record->text : address);
        break;
    case TRACE_OTHER_SECRET:
        log_other_secret(record->text != NULL ? record->text : address, record->text == NULL);
        break;
    case TRACE_ROLLED_BACK:
        if (!loop->node->must_be_new) { /* otherwise empty_folder_reject_store() gives the reason */
            log_rolled_back(address, text);
        }
        break;
    case TRACE_IMPAIRED:
    case TRACE_RECOVERED:
        log_impairment(loop, record, address);
        break;
    case TRACE_CLAIMED:
        log_event(CONFIG_LOG_INFO, "leaders-gathered", "why=\"most clients use this node\"");
        break;
    case TRACE_CLAIM_ENDED:
        log_event(CONFIG_LOG_INFO, "leaders-spread", "why=\"%s\"", text);
        break;
    case TRACE_AUTO_JOINED:
        audit_log_auto_join(text, address);
        break;
    case TRACE_CLOCK_OFF:
        log_clock_off(loop);
        break;
    case TRACE_TREE_DIVERGED:
        log_repeated(CONFIG_LOG_ERROR, "scrub-diverged", (struct log_subject){.kind = "scrub"}, "shard=%u why=\"%s\"",
                     loop->index, text);
        break;
    case TRACE_DAMAGED:
        log_damaged(loop, record->key);
        break;
    case TRACE_SUSPECTED:
    case TRACE_DIED:
    case TRACE_REFUTED:
        log_verdict(record->kind, address, text);
        break;
    default:
        log_shared(loop, record->kind, address);
        break;
    }
}

/* ---- the turn ---- */

static void loop_take_mail(struct loop *loop) {
    uint64_t senders = mail_senders(loop->node->mail, loop->index);
    while (senders != 0) {
        uint32_t from = (uint32_t)__builtin_ctzll(senders);
        senders &= senders - 1;
        mail_take(loop->node->mail, from, loop->index, &loop->letters);
        shard_mail_input(loop->shard, from, buffer_view(&loop->letters), loop_step(loop));
        mail_discard(&loop->letters);
    }
}

static void loop_send_mail(struct loop *loop) {
    while (loop->mail_wanted != 0) {
        uint32_t to = (uint32_t)__builtin_ctzll(loop->mail_wanted);
        loop->mail_wanted &= loop->mail_wanted - 1;
        struct buffer *letters = shard_mail_output(loop->shard, to);
        if (buffer_size(letters) > 0 && mail_post(loop->node->mail, loop->index, to, letters)) {
            loop_wake(&loop->node->loops[to]);
        }
    }
}

/* False when there was nothing. */
static bool loop_drain_store(struct loop *loop) {
    struct store_event event;
    bool is_any = false;
    while (store_next_event(loop->store, &event)) {
        struct moment moment = loop_step(loop);
        is_any = true;
        switch (event.kind) {
        case STORE_EVENT_READ:
            shard_storage_read(loop->shard, event.partition, event.key, event.status, moment);
            break;
        case STORE_EVENT_WRITTEN:
            shard_storage_written(loop->shard, event.token, event.status, moment);
            break;
        case STORE_EVENT_SCANNED:
            shard_storage_scanned(loop->shard, &event.page, moment);
            break;
        }
    }
    return is_any;
}

/* Each connection once: one that is marked again while it is flushed waits for the next round. Links go first, so that
 * other nodes are at work while clients are answered here, with a system call each. */
static void loop_flush(struct loop *loop) {
    struct list marked;
    struct list clients;
    struct list_node *node;
    list_init(&marked);
    list_init(&clients);
    while ((node = list_take_first(&loop->dirty)) != NULL) {
        list_push_back(CONTAINER_OF(node, struct connection, dirty)->link != NULL ? &marked : &clients, node);
    }
    list_append(&marked, &clients);
    while ((node = list_take_first(&marked)) != NULL) {
        connection_flush(CONTAINER_OF(node, struct connection, dirty));
    }
}

static void on_housekeeping(uv_timer_t *timer);

/* Most of what an idle node costs is waking up. The shard's tick has the same period as the housekeeping, so the
 * housekeeping runs with it, and its own timer is only a fallback. */
static void do_housekeeping_if_near(struct loop *loop) {
    enum { SLACK_MS = HOUSEKEEPING_MS / 10 };
    if (loop->phase == NODE_RUNNING && uv_timer_get_due_in(&loop->housekeeping) <= 2 * SLACK_MS) {
        (void)uv_timer_start(&loop->housekeeping, on_housekeeping, HOUSEKEEPING_MS + SLACK_MS,
                             HOUSEKEEPING_MS + SLACK_MS);
        on_housekeeping(&loop->housekeeping);
    }
}

static void on_alarm(uv_timer_t *timer) {
    struct loop *loop = timer->data;
    loop->alarm_armed = false;
    loop->has_moment = false; /* that of the sockets' callbacks is before the time the timer waited for */
    shard_tick(loop->shard, loop_step(loop));
    do_housekeeping_if_near(loop);
}

static void loop_arm_alarm(struct loop *loop) {
    struct instant due = shard_next_deadline(loop->shard);
    if (loop->alarm_armed && loop->alarm_at.ns <= due.ns) {
        return; /* early is harmless, and cheaper than to move the timer at each turn */
    }
    uint64_t due_ms = (due.ns + NS_PER_MS - 1) / NS_PER_MS;
    uint64_t now_ms = uv_now(&loop->uv);
    loop->alarm_armed = true;
    loop->alarm_at = due;
    (void)uv_timer_start(&loop->alarm, on_alarm, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}

static void loop_check_readiness(struct loop *loop) {
    struct node *node = loop->node;
    if (!loop->was_ready && shard_is_ready(loop->shard)) {
        loop->was_ready = true;
        if (atomic_fetch_add(&node->ready_shards, 1) + 1 == node->shard_count) {
            log_event(CONFIG_LOG_INFO, "ready", "members=%u", shard_awaited_members(loop->shard));
            loop_wake(&node->loops[0]);
        }
    }
    if (loop->acceptor != NULL &&
        atomic_load_explicit(&node->ready_shards, memory_order_relaxed) == node->shard_count) {
        acceptor_welcome(loop->acceptor);
    }
}

/* A write that is alone in its turn is under way to another owner while this one puts it down. With more of them a link
 * would be written twice a turn, where once does for requests and answers. */
static void loop_flush_early(struct loop *loop) {
    const struct list_node *first = list_first(&loop->dirty);
    if (first != NULL && list_next(&loop->dirty, first) == NULL) {
        loop_flush(loop);
    }
}

/* A transaction is answered before its leader merges it. A client that is alone need not wait for that work. */
static void loop_answer_early(struct loop *loop) {
    const struct list_node *first = list_first(&loop->dirty);
    if (first != NULL && CONTAINER_OF(first, const struct connection, dirty)->link == NULL) {
        loop_flush_early(loop);
    }
}

static void loop_account_memory(struct loop *loop) {
    struct memory_budget *budget = &loop->node->memory_budget;
    (void)memory_budget_report(budget, MEMORY_FOR_BACKLOG, &loop->unwritten, store_unwritten_bytes(loop->store));
    node_leaf_report_backlog(loop->node->leaf, budget);
    shard_report_output_sent(loop->shard);
    cache_budget_end_turn(&loop->allocations, loop->store, loop->node->config->memory_limit_bytes,
                          cache_budget_promised_bytes(budget));
}

static void loop_turn(struct loop *loop) {
    if (!list_empty(&loop->greetings)) {
        encryption_greet_some(loop);
    }
    for (bool goes_on = loop->has_work; goes_on;
         goes_on = loop->has_work && uv_hrtime() - loop_now(loop).ns < TURN_PART_NS) {
        loop->has_work = false;
        (void)loop_drain_store(loop);
        if (shard_awaits_end_of_turn(loop->shard)) {
            loop_answer_early(loop);
            shard_end_turn(loop->shard, loop_step(loop));
        }
        loop_flush_early(loop);
        if (shard_may_delay_writes(loop->shard)) {
            store_allow_delay(loop->store);
        }
        store_end_turn(loop->store);
        /* What was written at once is answered in this turn. */
        loop->has_work |= loop_drain_store(loop);
        loop_send_mail(loop);
        dials_start(loop);
        loop_flush(loop);
        loop_account_memory(loop);
        loop->has_work |= !list_empty(&loop->dirty) || loop->mail_wanted != 0 || shard_awaits_end_of_turn(loop->shard);
    }
    if (loop->has_work || shard_has_ready_work(loop->shard)) {
        loop_wake(loop);
    }
    loop_arm_alarm(loop);
    loop_check_readiness(loop);
}

static void on_prepare(uv_prepare_t *prepare) {
    struct loop *loop = prepare->data;
    loop_turn(loop);
    turn_meter_end(&loop->turn_meter, loop->shard);
    loop->has_moment = false; /* poll may take long */
}

static void on_check(uv_check_t *check) {
    loop_turn(check->data);
}

/* ---- other threads ---- */

void loop_wake(struct loop *loop) {
    waker_wake(&loop->waker);
}

struct arrival *arrival_new(int descriptor, bool is_link) {
    struct arrival *arrival = calloc(1, sizeof(*arrival));
    ENSURE(arrival != NULL);
    arrival->descriptor = descriptor;
    arrival->is_link = is_link;
    return arrival;
}

void arrival_free(struct arrival *arrival) {
    buffer_release(&arrival->first_bytes);
    buffer_release(&arrival->names);
    free(arrival);
}

void loop_hand_over(struct loop *loop, struct arrival *arrival) {
    pthread_mutex_lock(&loop->arrivals_mutex);
    list_push_back(&loop->arrivals, &arrival->node);
    pthread_mutex_unlock(&loop->arrivals_mutex);
    loop_wake(loop);
}

static struct arrival *loop_next_arrival(struct loop *loop) {
    pthread_mutex_lock(&loop->arrivals_mutex);
    struct list_node *node = list_take_first(&loop->arrivals);
    pthread_mutex_unlock(&loop->arrivals_mutex);
    return node == NULL ? NULL : CONTAINER_OF(node, struct arrival, node);
}

/* ---- stopping ---- */

static void loop_begin_quiet(struct loop *loop) {
    if (!shard_is_rolled_back(loop->shard)) {
        shard_leave(loop->shard, loop_step(loop));
    }
    if (loop->acceptor != NULL) {
        acceptor_take_waiting(loop->acceptor);
        acceptor_free(loop->acceptor);
        loop->acceptor = NULL;
    }
    connections_drain_clients(loop);
}

static bool loop_is_quiet(const struct loop *loop) {
    bool is_stranger = shard_standing(loop->shard) != SHARD_IS_MEMBER; /* nobody talks to it any more */
    return !connections_have_clients(loop) &&
           (is_stranger || (shard_has_left(loop->shard) && connections_are_sent(loop)));
}

static void close_handle(uv_handle_t *handle) {
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

/* Everything is closed; the loop runs on until libuv has said so of each. */
static void loop_end(struct loop *loop) {
    dials_cancel_all(loop);
    connections_lose_all(loop);
    dials_cancel_all(loop);
    store_end_turn(loop->store);
    close_handle((uv_handle_t *)&loop->prepare);
    close_handle((uv_handle_t *)&loop->check);
    close_handle((uv_handle_t *)&loop->alarm);
    close_handle((uv_handle_t *)&loop->housekeeping);
    close_handle((uv_handle_t *)&loop->waker.poll);
}

static void loop_advance(struct loop *loop) {
    enum node_phase wanted = node_phase(loop->node);
    if (loop->phase == NODE_RUNNING && wanted != NODE_RUNNING) {
        loop->phase = NODE_QUIETENING;
        loop_begin_quiet(loop);
        (void)uv_timer_set_repeat(&loop->housekeeping, STOPPING_HOUSEKEEPING_MS);
        (void)uv_timer_again(&loop->housekeeping);
    }
    if (loop->phase == NODE_QUIETENING && !loop->is_quiet && loop_is_quiet(loop)) {
        loop->is_quiet = true;
        atomic_fetch_add(&loop->node->quiet_loops, 1);
    }
    if (loop->phase == NODE_QUIETENING && wanted == NODE_ENDING) {
        loop->phase = NODE_ENDING;
        loop_end(loop);
    }
}

/* ---- callbacks ---- */

static void take_passwords(struct loop *loop) {
    struct buffer answer = {0};
    uint64_t token;
    while (password_thread_take(loop->node->passwords, loop, &token, &answer)) {
        if (loop->phase != NODE_ENDING) {
            const struct result result = {.outcome = OUTCOME_DONE, .object = buffer_view(&answer)};
            assembly_complete(&loop->assembly, token, &result, loop_step(loop));
        }
        buffer_clear(&answer);
    }
    buffer_release(&answer);
}

static void on_wake(struct waker *waker) {
    struct loop *loop = CONTAINER_OF(waker, struct loop, waker);
    struct arrival *arrival;
    shard_begin_step(loop->shard, loop_step(loop)); /* a new turn gives the run queue more time */
    loop_take_mail(loop);
    take_passwords(loop);
    if (loop->phase != NODE_ENDING) {
        watch_answer(loop);
    }
    while ((arrival = loop_next_arrival(loop)) != NULL) {
        if (loop->phase == NODE_RUNNING || (loop->phase == NODE_QUIETENING && !arrival->is_link)) {
            connection_adopt(loop, arrival);
        } else {
            acceptor_turn_away(loop->node, arrival);
        }
    }
    loop_advance(loop);
}

/* A write that runs alone may pass the limit for a moment. To refuse writes and give up the leadership of partitions
 * would then only cost more memory. With the data in memory, the excess may be there to stay. */
static uint64_t tolerated_bytes(const struct node *node) {
    const bool is_passing =
        node->config->storage != CONFIG_STORAGE_MEMORY && cache_budget_promised_bytes(&node->memory_budget) > 0;
    return is_passing ? node->config->memory_limit_bytes / 4 : 0;
}

/* What the allocator kept is given back first; values are taken again when there is some room. */
static void look_at_memory(struct loop *loop) {
    struct node *node = loop->node;
    uint64_t limit = node->config->memory_limit_bytes;
    if (loop->housekeepings % HOUSEKEEPINGS_PER_TIDY == 0) {
        memory_give_back_blocks_of(limit != 0 ? limit / KEPT_BLOCK_DIVISOR : SIZE_MAX);
    }
    if (limit == 0) {
        return;
    }
    bool was_short = atomic_load_explicit(&node->memory_is_short, memory_order_relaxed);
    uint64_t most = was_short ? limit - limit / MEMORY_ROOM_DIVISOR : limit;
    uint64_t resident = memory_resident_bytes();
    if (resident > most) {
        memory_give_back();
        resident = memory_resident_bytes();
    }
    loop->memory.limit = limit;
    loop->memory.resident = resident + cache_budget_promised_bytes(&node->memory_budget);
    if (loop->housekeepings % HOUSEKEEPINGS_PER_TIDY == 0) {
        memory_available(&loop->memory.machine_total, &loop->memory.machine_available);
        (void)memory_allocated_bytes(resident); /* for memory_peak_bytes() */
    }
    atomic_store_explicit(&node->cache_room, cache_budget_room(loop->memory), memory_order_relaxed);
    bool is_short = resident > most + tolerated_bytes(node);
    if (is_short != was_short) {
        atomic_store_explicit(&node->memory_is_short, is_short, memory_order_relaxed);
        log_repeated(is_short ? CONFIG_LOG_ERROR : CONFIG_LOG_INFO, is_short ? "memory-short" : "memory-enough",
                     (struct log_subject){.kind = "memory"}, "resident=%llu limit=%llu%s", (unsigned long long)resident,
                     (unsigned long long)limit,
                     is_short
                         ? " meaning=\"the node is at its memory-limit; writes fail with BUSY, but deletes still work\""
                         : "");
    }
}

/* server_run() waits for the signal, and says which end it was. */
static void look_at_standing(struct loop *loop) {
    enum shard_standing standing = shard_standing(loop->shard);
    if (loop->index != 0 || standing == SHARD_IS_MEMBER ||
        atomic_exchange(&loop->node->standing, (uint32_t)standing) != SHARD_IS_MEMBER) {
        return;
    }
    if (standing == SHARD_HAS_LEFT) {
        log_event(CONFIG_LOG_INFO, "left",
                  "version=%llu meaning=\"this node has handed off all its data and is no longer a member\"",
                  (unsigned long long)shard_membership_version(loop->shard));
    } else {
        log_event(CONFIG_LOG_ERROR, "declared-dead",
                  "version=%llu meaning=\"this node was declared dead and is no longer a member; its data folder is "
                  "unchanged\" do=\"join as a new node, with a new node-id and an empty data folder\"",
                  (unsigned long long)shard_membership_version(loop->shard));
    }
    (void)kill(getpid(), NODE_STOP_SIGNAL);
}

static void on_housekeeping(uv_timer_t *timer) {
    struct loop *loop = timer->data;
    if (loop->index == 0) {
        look_at_memory(loop);
        condition_look(loop);
        log_tick();
    }
    cache_budget_adjust(loop->store,
                        atomic_load_explicit(&loop->node->cache_room, memory_order_relaxed) / loop->node->shard_count);
    shard_memory_short(loop->shard, atomic_load_explicit(&loop->node->memory_is_short, memory_order_relaxed));
    shard_disk_space(loop->shard, store_space_after_backlog(loop->store, node_leaf_space(loop->node->leaf),
                                                            loop->node->shard_count));
    dials_expire(loop);
    if (loop->acceptor != NULL) {
        acceptor_tidy(loop->acceptor, loop_now(loop));
    }
    if (loop->housekeepings++ % HOUSEKEEPINGS_PER_TIDY == 0) {
        connections_tidy(loop);
    }
    if (!loop->store_failed && store_has_failed(loop->store)) {
        loop->store_failed = true;
        atomic_store(&loop->node->failed, true);
        char text[NODE_LEAF_TEXT_SIZE];
        node_leaf_failure(loop->node->leaf, text);
        log_event(CONFIG_LOG_ERROR, "store-failed",
                  "shard=%u error=\"%s\" meaning=\"this node passes writes to other nodes and stores none until you "
                  "fix the disk and restart it\"",
                  loop->index, text);
    }
    if (shard_is_rolled_back(loop->shard) && !atomic_exchange(&loop->node->is_rolled_back, true)) {
        (void)kill(getpid(), NODE_STOP_SIGNAL); /* server_run() waits for it, and says that it was no clean end */
    }
    look_at_standing(loop);
    self_check_tick(loop->node->self_check, loop);
    information_publish(loop);
    if (loop->phase == NODE_QUIETENING) {
        connections_drain_on(loop);
    }
    loop_advance(loop);
}

static void driver_make_room(void *self, size_t bytes) {
    struct loop *loop = self;
    const size_t promised_bytes = cache_budget_promised_bytes(&loop->node->memory_budget);
    cache_budget_make_room(loop->store, loop->node->config->memory_limit_bytes, bytes + promised_bytes);
    for (uint32_t i = 0; promised_bytes > loop->allocations.promised_seen && i < loop->node->shard_count; i++) {
        loop_wake(&loop->node->loops[i]); /* the other shards' caches give way at the end of their turns */
    }
}

/* ---- life ---- */

static void loop_init_handles(struct loop *loop) {
    int status = uv_loop_init(&loop->uv);
    status = status != 0 ? status : uv_prepare_init(&loop->uv, &loop->prepare);
    status = status != 0 ? status : uv_check_init(&loop->uv, &loop->check);
    status = status != 0 ? status : uv_timer_init(&loop->uv, &loop->alarm);
    status = status != 0 ? status : uv_timer_init(&loop->uv, &loop->housekeeping);
    status = status != 0 ? status : waker_init(&loop->waker, &loop->uv, on_wake);
    ENSURE(status == 0); /* descriptors for it were there when the limit was looked at */
    loop->prepare.data = loop;
    loop->check.data = loop;
    loop->alarm.data = loop;
    loop->housekeeping.data = loop;
    (void)uv_prepare_start(&loop->prepare, on_prepare);
    (void)uv_check_start(&loop->check, on_check);
    /* The first round runs before any request, so that a node never answers as if it had no problems. */
    (void)uv_timer_start(&loop->housekeeping, on_housekeeping, 0, HOUSEKEEPING_MS);
}

static struct front_driver front_driver_of(struct loop *loop) {
    return (struct front_driver){
        .self = loop,
        .session_wake = driver_session_wake,
        .session_presence = driver_session_presence,
        .configuration = driver_configuration,
        .rewrite = driver_rewrite,
        .renew = driver_renew,
        .sleep = loop->node->config->debug_commands ? driver_sleep : NULL,
        .information = driver_information,
        .backup = driver_backup,
        .ask_password = driver_ask_password,
        .draw = driver_draw,
        .script_log = script_log,
        .audit = audit_log,
        .cluster_nodes_refused = mode_log_cluster_nodes_refused,
        .write_secret_key = loop->node->config->has_dynamodb_secret ? dynamodb_write_secret_key : NULL,
    };
}

void loop_init(struct loop *loop, struct node *node, uint32_t index, struct leaf_port *port,
               const struct shard_options *options, struct front_options front_options,
               struct store_options store_options) {
    memset(loop, 0, sizeof(*loop));
    loop->node = node;
    loop->index = index;
    loop->port = port;
    pool_init(&loop->connection_pool, sizeof(struct connection), CONNECTIONS_PER_SLAB);
    list_init(&loop->connections);
    list_init(&loop->dirty);
    list_init(&loop->greetings);
    list_init(&loop->dials);
    list_init(&loop->arrivals);
    pthread_mutex_init(&loop->arrivals_mutex, NULL);
    pthread_mutex_init(&loop->figures_mutex, NULL);
    loop->read_buffer = malloc(READ_BUFFER_BYTES);
    ENSURE(loop->read_buffer != NULL);
    loop_init_handles(loop);

    store_options.shard_index = index;
    loop->store = store_new(port, store_options);
    struct shard_options complete = *options;
    complete.shard_index = index;
    complete.storage = store_storage(loop->store);
    complete.driver = (struct shard_driver){
        .self = loop,
        .link_dial = driver_link_dial,
        .link_wake = driver_link_wake,
        .link_close = driver_link_close,
        .mail_wake = driver_mail_wake,
        .clock = driver_clock,
        .boot_clock = driver_boot_clock,
        .make_room = driver_make_room,
        .trace = driver_trace,
    };
    const struct front_driver front_driver = front_driver_of(loop);
    const struct dynamodb_options dynamodb = dynamodb_options_of(loop);
    assembly_init(&loop->assembly, &complete, front_options, &front_driver, &dynamodb, moment_of_node(node));
    loop->shard = loop->assembly.core;
    speed_meter_attach(loop);
    loop->has_work = true;
    information_publish(loop); /* or all that is not counted yet would look well */
}

static void *loop_run(void *argument) {
    struct loop *loop = argument;
    slice_shorten();
    (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
    store_end_turn(loop->store); /* what was written while it ended goes down too */
    /* Acknowledgements that nobody waits for any longer: only that the bytes are down matters. Reads too, and also of a
     * store that has failed: what completes once the loop is gone would wake it. */
    while (loop->port->operations->wait(loop->port)) {
        struct store_event event;
        while (store_next_event(loop->store, &event)) {
        }
        store_end_turn(loop->store);
    }
    atomic_fetch_add(&loop->node->ended_loops, 1);
    return NULL;
}

bool loop_start(struct loop *loop) {
    char name[16];
    if (pthread_create(&loop->thread, NULL, loop_run, loop) != 0) {
        return false;
    }
    (void)snprintf(name, sizeof(name), "gramme-shard-%u", loop->index % 100);
    (void)pthread_setname_np(loop->thread, name);
    return true;
}

void loop_join(struct loop *loop) {
    pthread_join(loop->thread, NULL);
}

void loop_release(struct loop *loop) {
    struct arrival *arrival;
    if (loop->phase != NODE_ENDING) {
        loop->phase = NODE_ENDING;
        loop_end(loop);
        (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
    }
    int status = uv_loop_close(&loop->uv);
    ENSURE(status == 0);
    while ((arrival = loop_next_arrival(loop)) != NULL) {
        acceptor_turn_away(loop->node, arrival);
    }
    assembly_release(&loop->assembly);
    store_free(loop->store);
    pool_release(&loop->connection_pool);
    buffer_release(&loop->letters);
    buffer_release(&loop->plain);
    pthread_mutex_destroy(&loop->arrivals_mutex);
    pthread_mutex_destroy(&loop->figures_mutex);
    waker_release(&loop->waker);
    free(loop->read_buffer);
}
