#include "queues/waits.h"

#include "base/numbers.h"
#include "queues/woken_clients.h"
#include "types/type_call.h"
#include "shared/shard_state.h"
#include "wire/frame.h"
#include "wire/operation.h"

/* XREAD takes nothing away, so one entry serves all its clients, whichever ids they ask for. */
enum { QUESTION_OF_READERS = 0 };

/* The clients that ask one key the same question, such as the consumers of one group, in the order in which they came.
 */
struct crowd {
    struct map_node node;
    struct blob key;
    struct timers waits;    /* a heap, by the time at which each client first blocked */
    struct list_node woken; /* in waits.woken while its clients are being woken */
    uint32_t owed;          /* so many of them are still to be woken */
    uint32_t mover_count;
    uint64_t question; /* its hash */
};

enum wait_state {
    WAIT_ASLEEP,
    WAIT_RENEWING, /* its time is over, and it keeps the client's place until that asks again */
};

struct wait {
    enum wait_state state;
    struct timer place;   /* in its crowd */
    struct map_node node; /* in waits.by_client */
    struct crowd *crowd;
    struct alarm alarm;
    struct origin origin;
    int64_t waiter;
    bool is_for_move;
    bool goes_first;  /* woken_clients.h */
    bool keeps_place; /* while it is renewed */
};

static alarm_handler on_alarm;

void waits_init(struct shard *shard) {
    map_init(&shard->waits->crowds, 64);
    map_init(&shard->waits->by_client, 64);
    list_init(&shard->waits->woken);
    pool_init(&shard->waits->crowd_pool, sizeof(struct crowd), 32);
    pool_init(&shard->waits->wait_pool, sizeof(struct wait), 64);
}

void waits_release(struct shard *shard) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&shard->waits->crowds, &cursor)) != NULL;) {
        timers_release(&CONTAINER_OF(node, struct crowd, node)->waits);
    }
    map_release(&shard->waits->crowds);
    map_release(&shard->waits->by_client);
    pool_release(&shard->waits->crowd_pool);
    pool_release(&shard->waits->wait_pool);
}

/* Returns the key's crowd after `previous`, or its first one. */
static struct crowd *next_crowd(const struct shard *shard, struct view key, struct crowd *previous) {
    if (shard->waits->crowds.size == 0) {
        return NULL;
    }
    struct map_node *node =
        previous != NULL ? map_next(&previous->node) : map_first(&shard->waits->crowds, hash64(key, 0));
    for (; node != NULL; node = map_next(node)) {
        struct crowd *crowd = CONTAINER_OF(node, struct crowd, node);
        if (view_equal(blob_view(&crowd->key), key)) {
            return crowd;
        }
    }
    return NULL;
}

bool waits_has_any(const struct shard *shard, struct view key) {
    return next_crowd(shard, key, NULL) != NULL;
}

bool waits_has_mover(const struct shard *shard, struct view key) {
    struct crowd *crowd = next_crowd(shard, key, NULL);
    while (crowd != NULL && crowd->mover_count == 0) {
        crowd = next_crowd(shard, key, crowd);
    }
    return crowd != NULL;
}

static void forget_if_empty(struct shard *shard, struct crowd *crowd) {
    if (crowd->waits.size == 0 && !list_node_linked(&crowd->woken)) {
        timers_release(&crowd->waits);
        map_remove(&shard->waits->crowds, &crowd->node);
        blob_give(&shard->blobs, &crowd->key);
        pool_give(&shard->waits->crowd_pool, crowd);
    }
}

static void free_wait(struct shard *shard, struct wait *wait) {
    struct crowd *crowd = wait->crowd;
    crowd->mover_count -= wait->is_for_move ? 1 : 0;
    timers_cancel(&crowd->waits, &wait->place);
    map_remove(&shard->waits->by_client, &wait->node);
    timers_cancel(&shard->timers, &wait->alarm.timer);
    pool_give(&shard->waits->wait_pool, wait);
    forget_if_empty(shard, crowd);
}

static void answer(struct shard *shard, struct origin origin, enum wait_reply with) {
    const uint8_t reply[] = {':', (uint8_t)('0' + with), '\r', '\n'};
    origin_answer(shard, &origin, &(struct result){.outcome = OUTCOME_DONE, .object = view_of(reply, sizeof(reply))});
}

static void end(struct shard *shard, struct wait *wait, enum wait_reply with) {
    const struct origin origin = wait->origin;
    const bool is_asleep = wait->state == WAIT_ASLEEP;
    free_wait(shard, wait);
    if (is_asleep) {
        answer(shard, origin, with);
    }
}

/* A client that is renewing its wait learns that it was woken when it asks again. */
static void wake(struct shard *shard, struct wait *wait) {
    const struct view key = blob_view(&wait->crowd->key);
    if (wait->goes_first) {
        woken_clients_add(shard, key, wait->waiter);
    }
    const bool holds_reply =
        wait->state == WAIT_ASLEEP && held_replies_mover_woken(shard, key, wait->waiter, &wait->origin);
    end(shard, wait, holds_reply ? WAIT_WOKEN_FOR_MOVE : wait->goes_first ? WAIT_WOKEN_FIRST : WAIT_WOKEN);
}

static bool must_await_turn(const struct shard *shard, const struct crowd *crowd) {
    return woken_clients_are_alone(shard) && crowd->question != QUESTION_OF_READERS &&
           woken_clients_exist(shard, blob_view(&crowd->key));
}

static uint64_t hash_of_client(struct view key, int64_t waiter) {
    return hash64(key, (uint64_t)waiter);
}

/* A client that asks again is done with what it asked before. */
static struct wait *find_earlier(const struct shard *shard, const struct wait *than) {
    const uint64_t hash = hash_of_client(blob_view(&than->crowd->key), than->waiter);
    MAP_FOR_EACH_MATCH (struct wait, wait, node, &shard->waits->by_client, hash) {
        if (wait != than && wait->crowd == than->crowd && wait->waiter == than->waiter &&
            (wait->state == WAIT_RENEWING || wait->origin.source.lane == than->origin.source.lane)) {
            return wait;
        }
    }
    return NULL;
}

static struct instant instant_ago(const struct shard *shard, uint64_t ns) {
    return (struct instant){shard_now(shard).ns - min_u64(ns, shard_now(shard).ns)};
}

static struct crowd *find_or_add_crowd(struct shard *shard, struct view key, uint64_t question) {
    struct crowd *crowd = next_crowd(shard, key, NULL);
    while (crowd != NULL && crowd->question != question) {
        crowd = next_crowd(shard, key, crowd);
    }
    if (crowd == NULL) {
        crowd = pool_take(&shard->waits->crowd_pool);
        crowd->key = blob_copy(&shard->blobs, key);
        crowd->question = question;
        timers_init(&crowd->waits);
        map_insert(&shard->waits->crowds, &crowd->node, hash64(key, 0));
    }
    return crowd;
}

/* A client that asks again keeps its place before those that blocked after it. */
static struct wait *add_wait(struct shard *shard, struct crowd *crowd, int64_t waiter, uint64_t waited_ns,
                             uint32_t timeout_ms) {
    struct wait *wait = pool_take(&shard->waits->wait_pool);
    wait->crowd = crowd;
    wait->waiter = waiter;
    wait->alarm.ring = on_alarm;
    timers_schedule(&crowd->waits, &wait->place, instant_ago(shard, waited_ns));
    map_insert(&shard->waits->by_client, &wait->node, hash_of_client(blob_view(&crowd->key), waiter));
    timers_schedule(&shard->timers, &wait->alarm.timer, instant_after_ms(shard_now(shard), timeout_ms));
    return wait;
}

bool waits_go_first(const struct shard *shard, const struct operation *operation) {
    return operation->wait_for_item.waited_ms != 0 && shard->options.ordering != ORDERING_PER_KEY;
}

void waits_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct view key = operation->key;
    held_replies_mover_done(shard, key, operation->wait_for_item.waiter, origin);
    const bool only_reads = view_equal(type_arguments_name(operation->value), VIEW("gramme.news"));
    const uint64_t question = only_reads ? QUESTION_OF_READERS : hash64(operation->value, 0);
    struct crowd *crowd = find_or_add_crowd(shard, key, question);
    struct wait *wait = add_wait(shard, crowd, operation->wait_for_item.waiter,
                                 operation->wait_for_item.waited_ms * NS_PER_MS, operation->wait_for_item.timeout_ms);
    wait->origin = *origin;
    wait->is_for_move = (operation->flags & OPERATION_FOR_MOVE) != 0;
    crowd->mover_count += wait->is_for_move ? 1 : 0;
    wait->goes_first = waits_go_first(shard, operation);
    wait->keeps_place = wait->goes_first && view_equal(type_arguments_name(operation->value), VIEW("gramme.ready"));
    struct wait *earlier = find_earlier(shard, wait);
    if (earlier != NULL && earlier->state == WAIT_RENEWING) { /* `waited_ms` leaves out this request's own delay */
        timers_schedule(&crowd->waits, &wait->place, earlier->place.due);
    }
    if (earlier != NULL) {
        end(shard, earlier, WAIT_OVER);
    }
}

/* A crowd stays first in the list while it is being woken, so those who are answered find the list not empty. */
static void wake_all_owed(struct shard *shard) {
    struct list_node *node;
    while ((node = list_first(&shard->waits->woken)) != NULL) {
        struct crowd *crowd = CONTAINER_OF(node, struct crowd, woken);
        if (crowd->owed > 0 && crowd->waits.size > 0 && !must_await_turn(shard, crowd)) {
            crowd->owed--;
            wake(shard, CONTAINER_OF(timers_first(&crowd->waits), struct wait, place));
        } else {
            list_remove(node);
            forget_if_empty(shard, crowd);
        }
    }
}

/* Who is answered may wait again at once: that one comes last, and is not woken twice. Or it has another woken, of this
 * key or of one that it pushes to, and so on for thousands: that is left to the loop which is under way. */
void waits_wake(struct shard *shard, struct view key, uint32_t count) {
    bool is_under_way = !list_empty(&shard->waits->woken);
    for (struct crowd *crowd = next_crowd(shard, key, NULL); crowd != NULL; crowd = next_crowd(shard, key, crowd)) {
        const bool wakes_all = crowd->question == QUESTION_OF_READERS && count > 0;
        const uint64_t wanted = wakes_all ? UINT32_MAX : (uint64_t)crowd->owed + count;
        crowd->owed = (uint32_t)min_u64(wanted, crowd->waits.size);
        if (!list_node_linked(&crowd->woken)) {
            list_push_back(&shard->waits->woken, &crowd->woken);
        }
    }
    if (!is_under_way) {
        wake_all_owed(shard);
    }
}

/* A key is listed once for each of its crowds. */
static struct view *find_keys(struct shard *shard, partition_filter *filter, const void *argument, size_t *ret_count) {
    struct view *keys = NULL;
    size_t count = 0;
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&shard->waits->crowds, &cursor)) != NULL;) {
        const struct view key = blob_view(&CONTAINER_OF(node, struct crowd, node)->key);
        if (filter(shard, ring_partition_of_key(shard->ring, key), argument)) {
            keys = arena_grow(&shard->scratch, keys, count, sizeof(*keys));
            keys[count++] = arena_copy(&shard->scratch, key);
        }
    }
    *ret_count = count;
    return keys;
}

void waits_wake_partitions(struct shard *shard, partition_filter *filter, const void *argument) {
    size_t count;
    const struct view *keys = find_keys(shard, filter, argument, &count);
    for (size_t i = 0; i < count; i++) {
        waits_wake(shard, keys[i], UINT32_MAX);
    }
}

static bool is_partition(const struct shard *shard, struct partition partition, const void *wanted) {
    (void)shard;
    return partition.value == ((const struct partition *)wanted)->value;
}

void waits_wake_partition(struct shard *shard, struct partition partition) {
    waits_wake_partitions(shard, is_partition, &partition);
}

/* ---- another leader ---- */

/* Whether a wait keeps its place depends on its question. The crowd is freed with its last wait. */
static void hand_over_crowd(struct shard *shard, struct crowd *crowd, struct buffer *messages,
                            struct handed_clients *clients) {
    const uint32_t owed = crowd->owed;
    for (size_t i = 0, count = crowd->waits.size; i < count; i++) {
        struct wait *wait = CONTAINER_OF(timers_first(&crowd->waits), struct wait, place);
        if (!wait->keeps_place) {
            return;
        }
        handed_wait_write(messages, &(struct handed_wait){wait->waiter, i < owed ? HANDED_OWED : HANDED_ASLEEP,
                                                          crowd->question, shard_now(shard).ns - wait->place.due.ns});
        if (wait->state == WAIT_ASLEEP) {
            clients->origins = arena_grow(&shard->scratch, clients->origins, clients->count, sizeof(struct origin));
            clients->origins[clients->count++] = wait->origin;
        }
        free_wait(shard, wait);
    }
}

/* The woken clients come first, because the successor must not wake others before it knows them. */
struct handed_clients waits_hand_over(struct shard *shard, struct partition partition, struct buffer *messages) {
    struct handed_clients clients = {0};
    size_t count;
    const struct view *keys = find_keys(shard, is_partition, &partition, &count);
    woken_clients_hand_over(shard, partition, messages);
    for (size_t i = 0; i < count; i++) {
        const size_t frame = frame_begin(messages, MESSAGE_WAITS);
        write_sized(messages, keys[i]);
        for (struct crowd *crowd = next_crowd(shard, keys[i], NULL), *next; crowd != NULL; crowd = next) {
            next = next_crowd(shard, keys[i], crowd);
            hand_over_crowd(shard, crowd, messages, &clients);
        }
        (void)frame_end(messages, frame);
        held_replies_forget_movers(shard, keys[i]);
    }
    return clients;
}

void waits_ask_again(struct shard *shard, struct handed_clients clients) {
    for (size_t i = 0; i < clients.count; i++) {
        answer(shard, clients.origins[i], WAIT_OVER_IN_PLACE);
    }
}

void waits_on_handover(struct shard *shard, const struct source *source, struct view body) {
    struct reader reader = reader_of(body);
    const struct view key = read_sized(&reader);
    for (struct handed_wait handed; source->lane != NULL && handed_wait_read(&reader, &handed);) {
        if (handed.state == HANDED_WOKEN) {
            woken_clients_add(shard, key, handed.waiter);
            continue;
        }
        struct crowd *crowd = find_or_add_crowd(shard, key, handed.question);
        struct wait *wait = add_wait(shard, crowd, handed.waiter, handed.waited_ns, WOKEN_MS_MAX);
        wait->state = WAIT_RENEWING;
        wait->goes_first = wait->keeps_place = true;
        crowd->owed += handed.state == HANDED_OWED ? 1 : 0;
    }
}

/* ---- leaving ---- */

static struct wait *find_renewing(const struct shard *shard, struct view key, int64_t waiter) {
    MAP_FOR_EACH_MATCH (struct wait, wait, node, &shard->waits->by_client, hash_of_client(key, waiter)) {
        if (wait->waiter == waiter && wait->state != WAIT_ASLEEP && view_equal(blob_view(&wait->crowd->key), key)) {
            return wait;
        }
    }
    return NULL;
}

bool waits_is_behind_woken(const struct shard *shard, struct view key, int64_t waiter) {
    return woken_clients_exist(shard, key) && !woken_clients_include(shard, key, waiter) &&
           find_renewing(shard, key, waiter) != NULL;
}

void waits_leave(struct shard *shard, struct view key, int64_t waiter) {
    struct wait *wait = find_renewing(shard, key, waiter);
    if (wait != NULL) {
        free_wait(shard, wait);
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct wait *wait = CONTAINER_OF(alarm, struct wait, alarm);
    const struct view key = arena_copy(&shard->scratch, blob_view(&wait->crowd->key));
    const enum wait_state state = wait->state;
    if (state == WAIT_ASLEEP && wait->is_for_move) {
        held_replies_mover_retries(shard, key, wait->waiter, &wait->origin);
    }
    if (state == WAIT_ASLEEP && wait->keeps_place) {
        wait->state = WAIT_RENEWING;
        wait->crowd->mover_count -= wait->is_for_move ? 1 : 0;
        wait->is_for_move = false;
        timers_schedule(&shard->timers, &wait->alarm.timer, instant_after_ms(shard_now(shard), WOKEN_MS_MAX));
        answer(shard, wait->origin, WAIT_OVER_IN_PLACE);
        return;
    }
    end(shard, wait, WAIT_OVER);
}
