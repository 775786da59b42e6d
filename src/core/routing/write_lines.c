#include "routing/write_lines.h"

#include "coordinator/coordinator.h"
#include "coordinator/region_choice.h"
#include "routing/relay.h"
#include "routing/router.h"
#include "handover/router_choice.h"
#include "coordinator/write_leases.h"
#include "coordinator/write_scope.h"
#include "links/lane.h"
#include "links/progress.h"
#include "regions/shipping.h"
#include "replica/replica.h"
#include "shared/kept_operation.h"
#include "wire/lease_message.h"

enum {
    FOLLOW_MS = 100, /* no write follows a head that has had no news for longer, or its lease would delay the retry */
    LOOK_AGAIN_MS = 10,
    NO_PLACE = -1,
    FALLBACK_PLACE = LIMIT_REPLICAS, /* of this node, if it is no replica */
};

enum line_write_state {
    WRITE_UNSENT,
    WRITE_SENT,    /* its latest try has not been answered */
    WRITE_RENEWED, /* likewise, and the coordinator has reported that it is working on the write */
    WRITE_REFUSED, /* its latest try has failed, and another node may do better */
    WRITE_LOCAL,   /* this node is coordinating it */
};

enum write_verdict { WRITE_UNDECIDED, WRITE_SUCCEEDED, WRITE_FAILED };

/* Which copies of the latest try are durable. This replica's copy is UNFIT if it does not count. */
enum known_copies { COPY_HERE = 1 << 0, COPY_AT_COORDINATOR = 1 << 1, COPY_UNFIT = 1 << 2 };

struct line_write {
    struct map_node node; /* its hash is the write's id */
    struct list_node link;
    struct line *line;
    struct origin origin;
    struct operation operation; /* its views point into `bytes` */
    struct blob bytes;
    struct ring *ring;    /* retained; places are indexes into its preference list */
    uint32_t distance_ms; /* the round trips between regions that its answer takes */
    struct instant deadline;
    struct instant limit; /* all tries together take no longer than one request may (links/progress.h) */

    enum line_write_state state;
    int place;                   /* of the latest try */
    unsigned copies;             /* enum known_copies */
    struct instant news;         /* when the latest try was sent or renewed */
    struct instant try_deadline; /* of the latest try */
    struct instant lease_end;    /* of the latest try, with the margin; 0 once that has been answered */
    uint64_t tried;              /* a bit for each place */
    uint64_t open;               /* the tries whose answers can still arrive */
    bool may_have_landed;        /* by a try that is no longer open */
    bool prefers_self;           /* a try of this write, or of its line's head, has timed out or met a full node */
    bool met_full_disk;

    enum write_verdict verdict;
    struct result result; /* once there is a verdict */
    struct blob detail;
};

struct line {
    struct map_node node;
    struct list_node link;
    struct partition partition;
    struct list sent;   /* the head, even before its first try, and the writes that have followed it */
    struct list unsent; /* the rest */
    struct alarm alarm;
    struct instant progress; /* when a write last succeeded or was renewed */
    bool is_advancing;       /* further up the stack */
};

static alarm_handler on_alarm;
/* A try that this node coordinates itself. */
static void on_answer(struct shard *shard, uint64_t id, const struct result *result) {
    write_lines_on_result(shard, shard->self, id, result);
}

static const struct requester requester = {.answer = on_answer, .traits = REQUESTER_SERVES_CLIENT};

static struct write_lines *lines_of(const struct shard *shard) {
    return &shard->router->lines;
}

static struct line_write *write_at(const struct list_node *node) {
    return node != NULL ? CONTAINER_OF(node, struct line_write, link) : NULL;
}

static struct line_write *head_of(const struct line *line) {
    return write_at(list_first(list_empty(&line->sent) ? &line->unsent : &line->sent));
}

static struct line_write *next_sent(const struct line_write *write) {
    return write_at(list_next(&write->line->sent, &write->link));
}

static uint64_t bit_of(int place) {
    ENSURE(place >= 0 && place <= FALLBACK_PLACE);
    return UINT64_C(1) << place;
}

static bool is_future(const struct shard *shard, struct instant instant) {
    return shard_now(shard).ns < instant.ns;
}

static struct instant later_of(struct instant one, struct instant other) {
    return one.ns > other.ns ? one : other;
}

/* ---- one write ---- */

static struct line_write *find_write(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&lines_of(shard)->writes, id), struct line_write, node);
}

static struct member_index member_at(const struct shard *shard, const struct line_write *write, int place) {
    return place == FALLBACK_PLACE ? shard->self : ring_preference(write->ring, write->line->partition)[place];
}

/* The bit of a replica's place; 0 for any other member. */
static uint64_t bit_of_member(const struct line_write *write, struct member_index member) {
    const struct member_index *replicas = ring_preference(write->ring, write->line->partition);
    for (int place = 0; place < (int)ring_replica_count(write->ring); place++) {
        if (member_index_equal(replicas[place], member)) {
            return bit_of(place);
        }
    }
    return 0;
}

static void close_tries(struct shard *shard, struct line_write *write, uint64_t tries) {
    for (uint64_t left = write->open & tries; left != 0; left &= left - 1) {
        shard->peers[member_at(shard, write, __builtin_ctzll(left)).value].relays_open--;
    }
    write->open &= ~tries;
}

/* Lets the write go to any replica again. Its new id keeps the answers to earlier tries out. */
static void start_over(struct shard *shard, struct line_write *write, struct ring *ring) {
    struct ring *before = write->ring;
    write->may_have_landed = write->may_have_landed || write->open != 0 || write->verdict == WRITE_SUCCEEDED;
    close_tries(shard, write, UINT64_MAX);
    write->ring = ring_retain(ring);
    ring_free(before);
    write->tried = 0;
    write->verdict = WRITE_UNDECIDED;
    map_remove(&lines_of(shard)->writes, &write->node);
    map_insert(&lines_of(shard)->writes, &write->node, shard->next_request++);
}

static void postpone_deadline(struct line_write *write, struct instant until) {
    write->deadline = later_of(write->deadline, until.ns < write->limit.ns ? until : write->limit);
}

/* The longest deadline for a request that must end by the write's limit, however much progress it makes. */
static uint32_t deadline_within_limit_ms(const struct shard *shard, const struct line_write *write) {
    const uint64_t left_ns = is_future(shard, write->limit) ? write->limit.ns - shard_now(shard).ns : 0;
    return (uint32_t)(left_ns / NS_PER_MS / DEADLINES_MOST);
}

/* A deadline counts time without progress, so it starts again while the writes ahead make progress. */
static void extend_deadline(struct line_write *write, struct instant from) {
    uint64_t ms = progress_pace_ms(write->bytes.size) + write->operation.deadline_ms + write->distance_ms;
    postpone_deadline(write, instant_after_ms(from, ms));
}

/* The time that a coordinator can be given. */
static uint32_t left_ms(const struct shard *shard, const struct line_write *write) {
    struct instant back = instant_after_ms(shard_now(shard), write->distance_ms);
    return write->deadline.ns > back.ns ? (uint32_t)((write->deadline.ns - back.ns) / NS_PER_MS) : 0;
}

static bool awaits_answer(const struct line_write *write) {
    return write->state == WRITE_SENT || write->state == WRITE_RENEWED;
}

/* NO_PLACE unless this node is a replica that can coordinate the write. */
static int own_place(const struct shard *shard, const struct line_write *write) {
    const struct partition partition = write->line->partition;
    uint64_t others = ~bit_of_member(write, shard->self);
    return ring_is_owner(shard->ring, partition, shard->self)
               ? router_choose_owner(shard, write->ring, &write->operation, partition, others)
               : NO_PLACE;
}

static int choose_place(struct shard *shard, struct line_write *write) {
    const struct operation *operation = &write->operation;
    const struct partition partition = write->line->partition;
    struct ring *latest = write->ring == shard->ring ? shard->ring : region_ring(shard, ring_home(write->ring));
    if (deadline_within_limit_ms(shard, write) <= operation->deadline_ms / 4) {
        return NO_PLACE;
    }
    if (write->ring != latest && write->open == 0) {
        start_over(shard, write, latest);
    }
    if (write->state == WRITE_UNSENT) {
        extend_deadline(write, write->line->progress);
    }
    bool has_time = left_ms(shard, write) > 0;
    if ((write->prefers_self || (!has_time && write->tried != 0)) && own_place(shard, write) != NO_PLACE) {
        return own_place(shard, write);
    }
    uint64_t excluded = write->tried | (write->ring != latest ? bit_of_member(write, shard->self) : 0);
    int place = has_time ? router_choose_owner(shard, write->ring, operation, partition, excluded) : NO_PLACE;
    bool stands_in = place < 0 && has_time && write->open == 0 && latest == shard->ring &&
                     router_may_stand_in(shard, operation, partition);
    return stands_in ? FALLBACK_PLACE : place;
}

/* A failed coordinator may have used up a short deadline, and that must not fail the write. */
static void try_here(struct shard *shard, struct line_write *write) {
    struct operation operation = write->operation;
    uint32_t left = left_ms(shard, write);
    uint32_t half = (operation.deadline_ms + 1) / 2;
    operation.deadline_ms = left > operation.deadline_ms ? operation.deadline_ms : left > half ? left : half;
    uint32_t within_limit = deadline_within_limit_ms(shard, write);
    operation.deadline_ms = operation.deadline_ms < within_limit ? operation.deadline_ms : within_limit;
    write->state = WRITE_LOCAL;
    load_ended(shard, write->bytes.size); /* the request counts instead */
    coordinator_begin(shard, &operation,
                      &(struct origin){.kind = ORIGIN_MODULE, .requester = &requester, .token = write->node.hash},
                      write->line->partition);
}

static void try_at(struct shard *shard, struct line_write *write, int place) {
    const struct partition partition = write->line->partition;
    const struct member_index target = member_at(shard, write, place);
    shard->router->retried += write->state != WRITE_UNSENT ? 1 : 0;
    write->place = place;
    write->copies = 0;
    write->tried |= bit_of(place);
    if (member_index_equal(target, shard->self)) {
        try_here(shard, write);
        return;
    }
    struct buffer *output = lane_output(shard, target, partition, write->bytes.size);
    if (output == NULL) {
        write->state = WRITE_REFUSED;
        return;
    }
    struct message_operation message = {.request = write->node.hash,
                                        .hopped = true,
                                        .placement_mark = ring_placement_mark(write->ring, partition),
                                        .sent = shard_now(shard),
                                        .operation = write->operation};
    uint32_t lease_ms = write_lease_ms(shard, write->bytes.size);
    message.operation.deadline_ms = left_ms(shard, write);
    message.operation.stamp_ms = lease_ms < message.operation.deadline_ms ? lease_ms : message.operation.deadline_ms;
    message_encode_operation(output, &message);
    shard->router->forwarded += write->state == WRITE_UNSENT ? 1 : 0;
    shard->peers[target.value].relays_open++;
    write->state = WRITE_SENT;
    write->open |= bit_of(place);
    write->news = shard_now(shard);
    write->try_deadline = write->deadline;
    write->lease_end = instant_after_ms(write->news, (uint64_t)message.operation.stamp_ms + WRITE_LEASE_MARGIN_MS +
                                                         write->distance_ms);
}

static void finish(struct shard *shard, struct line_write *write) {
    struct result result = write->result;
    if (write->verdict != WRITE_SUCCEEDED && (write->may_have_landed || write->open != 0)) {
        bool is_counted = result.outcome == OUTCOME_INDOUBT && write->state == WRITE_LOCAL;
        shard->router->in_doubt += is_counted ? 0 : 1;
        result = result.outcome == OUTCOME_INDOUBT ? result : (struct result){.outcome = OUTCOME_INDOUBT};
    } else if (write->verdict == WRITE_UNDECIDED) {
        result = relay_refusal(shard, &write->operation, write->met_full_disk);
    }
    close_tries(shard, write, UINT64_MAX);
    map_remove(&lines_of(shard)->writes, &write->node);
    if (write->state != WRITE_LOCAL) {
        load_ended(shard, write->bytes.size);
    }
    origin_answer(shard, &write->origin, &result);
    list_remove(&write->link);
    ring_free(write->ring);
    blob_give(&shard->blobs, &write->bytes);
    blob_give(&shard->blobs, &write->detail);
    pool_give(&lines_of(shard)->write_pool, write);
}

/* ---- the line ---- */

static bool is_running_here(const struct line_write *write) {
    return write->state == WRITE_LOCAL && write->verdict == WRITE_UNDECIDED;
}

/* Only small messages keep their order, because large ones take another connection. */
static bool may_follow(const struct shard *shard, const struct line_write *head, const struct line_write *next) {
    return head->state == WRITE_LOCAL ||
           (head->bytes.size < BULK_BYTES && next->bytes.size < BULK_BYTES &&
            is_future(shard, instant_after_ms(head->news, (uint64_t)FOLLOW_MS + head->distance_ms)));
}

/* Returns false if no further write can follow the head now. */
static bool send_follower(struct shard *shard, struct line *line, const struct line_write *head) {
    struct line_write *next = write_at(list_first(&line->unsent));
    if (next == NULL || !may_follow(shard, head, next) || choose_place(shard, next) != head->place ||
        next->ring != head->ring) {
        return false;
    }
    list_remove(&next->link);
    list_push_back(&line->sent, &next->link);
    try_at(shard, next, head->place);
    return true;
}

/* Prepares the line for a retry of its head. Returns false while a follower can still take effect. */
static bool recall_followers(struct shard *shard, struct line *line, struct line_write *head) {
    for (const struct line_write *write = next_sent(head); write != NULL; write = next_sent(write)) {
        if (is_future(shard, write->lease_end)) {
            return false;
        }
    }
    list_append(&line->sent, &line->unsent);
    for (struct line_write *write = next_sent(head); write != NULL; write = next_sent(head)) {
        bool shares_region = ring_home(write->ring).value == ring_home(head->ring).value;
        ENSURE(write->state != WRITE_LOCAL);
        start_over(shard, write, shares_region ? head->ring : write->ring);
        write->state = WRITE_UNSENT;
        write->tried = shares_region ? head->tried : 0;
        write->prefers_self = head->prefers_self;
        write->operation.flags |= head->operation.flags & OPERATION_TIMED_OUT;
        write->met_full_disk = head->met_full_disk;
        list_remove(&write->link);
        list_push_back(&line->unsent, &write->link);
    }
    return true;
}

static bool wait_until(struct shard *shard, struct line *line, struct instant until) {
    timers_schedule(&shard->timers, &line->alarm.timer, until);
    return false;
}

/* After a pause of this thread, the answer may be in a socket that has not been read yet. */
static bool may_have_unread_answer(const struct shard *shard, const struct line_write *write) {
    return write->open != 0 && (progress_is_late(shard) || progress_is_back(shard->progress, shard_now(shard))) &&
           is_future(shard, write->deadline);
}

/* Does one thing for the line. Returns false if the line must wait for an event. */
static bool step(struct shard *shard, struct line *line, struct line_write *head) {
    const struct instant soon = instant_after_ms(shard_now(shard), LOOK_AGAIN_MS);
    if (is_running_here(head)) {
        return send_follower(shard, line, head);
    }
    if (is_future(shard, head->lease_end)) {
        return send_follower(shard, line, head) || wait_until(shard, line, head->lease_end);
    }
    if (head->verdict == WRITE_UNDECIDED) {
        if (may_have_unread_answer(shard, head)) {
            return wait_until(shard, line, soon);
        }
        head->operation.flags |= awaits_answer(head) ? OPERATION_TIMED_OUT : 0;
        head->prefers_self = head->prefers_self || awaits_answer(head);
        int place = choose_place(shard, head);
        if (place != NO_PLACE && head->state != WRITE_UNSENT && !recall_followers(shard, line, head)) {
            return wait_until(shard, line, soon);
        }
        if (place != NO_PLACE) {
            try_at(shard, head, place);
            return true;
        }
    }
    if (head->verdict != WRITE_SUCCEEDED && head->open != 0 && is_future(shard, head->deadline)) {
        return wait_until(shard, line, head->deadline);
    }
    finish(shard, head);
    return true;
}

/* Frees the line when its last write has ended. */
static void advance(struct shard *shard, struct line *line) {
    if (line->is_advancing) {
        return;
    }
    line->is_advancing = true;
    for (struct line_write *head = head_of(line); head != NULL; head = head_of(line)) {
        if (list_empty(&line->sent)) {
            list_push_back(&line->sent, list_take_first(&line->unsent));
        }
        if (!step(shard, line, head)) {
            line->is_advancing = false;
            return;
        }
    }
    timers_cancel(&shard->timers, &line->alarm.timer);
    map_remove(&lines_of(shard)->by_key, &line->node);
    list_remove(&line->link);
    pool_give(&lines_of(shard)->line_pool, line);
}

static struct line *find_line(const struct shard *shard, struct view key, uint64_t hash) {
    MAP_FOR_EACH_MATCH (struct line, line, node, &lines_of(shard)->by_key, hash) {
        const struct line_write *head = head_of(line);
        if (head != NULL && view_equal(head->operation.key, key)) {
            return line;
        }
    }
    return NULL;
}

static struct line *line_for(struct shard *shard, struct view key, struct partition partition) {
    uint64_t hash = hash64(key, 0);
    struct line *line = find_line(shard, key, hash);
    if (line == NULL) {
        line = pool_take(&lines_of(shard)->line_pool);
        line->partition = partition;
        line->alarm.ring = on_alarm;
        list_init(&line->sent);
        list_init(&line->unsent);
        map_insert(&lines_of(shard)->by_key, &line->node, hash);
        list_push_back(&lines_of(shard)->all, &line->link);
    }
    return line;
}

void write_lines_init(struct shard *shard) {
    struct write_lines *lines = lines_of(shard);
    map_init(&lines->by_key, 256);
    map_init(&lines->writes, 256);
    list_init(&lines->all);
    pool_init(&lines->line_pool, sizeof(struct line), 64);
    pool_init(&lines->write_pool, sizeof(struct line_write), 64);
}

void write_lines_release(struct shard *shard) {
    struct write_lines *lines = lines_of(shard);
    LIST_FOR_EACH (struct line, line, link, &lines->all) {
        list_append(&line->sent, &line->unsent);
        for (struct line_write *write = head_of(line); write != NULL; write = next_sent(write)) {
            ring_free(write->ring);
        }
    }
    map_release(&lines->by_key);
    map_release(&lines->writes);
    pool_release(&lines->line_pool);
    pool_release(&lines->write_pool);
}

bool write_lines_have(const struct shard *shard, struct view key) {
    return lines_of(shard)->by_key.size > 0 && find_line(shard, key, hash64(key, 0)) != NULL;
}

void write_lines_add(struct shard *shard, const struct operation *operation, const struct origin *origin,
                     struct partition partition, struct ring *ring) {
    struct line_write *write = pool_take(&lines_of(shard)->write_pool);
    write->origin = *origin;
    write->bytes = operation_keep(shard, operation, &write->operation);
    write->line = line_for(shard, write->operation.key, partition);
    write->ring = ring_retain(ring);
    if (shipping_is_on(shard)) {
        write->distance_ms = region_round_trip_ms(shard, region_serving(ring), partition) +
                             write_scope_delay_ms(shard, &write->operation);
    }
    load_began(shard, write->bytes.size);
    const uint64_t deadline_ms = operation->deadline_ms > WRITE_LEASE_MS ? operation->deadline_ms : WRITE_LEASE_MS;
    write->limit = instant_after_ms(shard_now(shard), DEADLINES_MOST * deadline_ms +
                                                          progress_pace_ms(shard->load.bytes) + write->distance_ms);
    extend_deadline(write, shard_now(shard));
    map_insert(&lines_of(shard)->writes, &write->node, shard->next_request++);
    list_push_back(&write->line->unsent, &write->link);
    advance(shard, write->line);
}

/* ---- events ---- */

/* A repeatable write returns no object and no context. */
static void decide(struct shard *shard, struct line_write *write, enum write_verdict verdict,
                   const struct result *result) {
    if (write->verdict == WRITE_SUCCEEDED) {
        return;
    }
    blob_give(&shard->blobs, &write->detail);
    write->detail = blob_copy(&shard->blobs, result->detail);
    write->verdict = verdict;
    write->result = *result;
    write->result.object = write->result.context = (struct view){0};
    write->result.detail = blob_view(&write->detail);
}

/* BUSY for a locked key or a high load is final, because a write at another node would ignore its locks. So is INDOUBT
 * from a coordinator that has worked on the write until its deadline, because the replicas have then had their time.
 * An earlier one may only mean that a renewal of the lease came too late for the second round. */
static bool is_failure_of_node(const struct shard *shard, const struct line_write *write, const struct result *result) {
    const bool is_early = instant_after_ms(shard_now(shard), WRITE_LEASE_MARGIN_MS).ns < write->try_deadline.ns;
    return result->outcome == OUTCOME_NOREPLICAS ||
           (result->outcome == OUTCOME_INDOUBT && (write->state != WRITE_RENEWED || is_early)) ||
           result->reason == REASON_DISK_FULL || result->reason == REASON_STORE_FAILED;
}

void write_lines_on_result(struct shard *shard, struct member_index from, uint64_t id, const struct result *result) {
    struct line_write *write = find_write(shard, id);
    bool is_local = member_index_equal(from, shard->self);
    uint64_t answered = write != NULL ? write->open & bit_of_member(write, from) : 0;
    if (write == NULL || (answered == 0 && !is_local)) {
        return;
    }
    bool is_latest = answered == bit_of(write->place);
    bool has_succeeded = result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED;
    close_tries(shard, write, answered);
    write->may_have_landed = write->may_have_landed || has_succeeded || result->outcome == OUTCOME_INDOUBT;
    write->met_full_disk = write->met_full_disk || result->reason == REASON_DISK_FULL;
    if (is_latest) {
        write->lease_end = (struct instant){0};
    }
    if (has_succeeded && (is_local || !is_running_here(write))) {
        write->line->progress = shard_now(shard);
        decide(shard, write, WRITE_SUCCEEDED, result);
    } else if (is_latest && is_failure_of_node(shard, write, result)) {
        write->state = WRITE_REFUSED;
    } else if (is_latest && result->reason == REASON_MEMORY_FULL && !shard->load.memory_is_short &&
               own_place(shard, write) != NO_PLACE) {
        write->state = WRITE_REFUSED;
        write->prefers_self = true;
    } else if (is_latest || is_local) {
        decide(shard, write, WRITE_FAILED, result);
    }
    advance(shard, write->line);
}

/* The undecided write whose latest try is open at that node, or NULL. */
static struct line_write *find_try(const struct shard *shard, const struct source *source, uint64_t id) {
    struct line_write *write = find_write(shard, id);
    const bool is_open = write != NULL && source->lane != NULL && write->verdict == WRITE_UNDECIDED &&
                         (write->open & bit_of_member(write, source->lane->peer->member)) == bit_of(write->place);
    return is_open ? write : NULL;
}

/* A coordinator whose lease has been renewed may write again, so only its result ends the try. */
static void add_copy(struct shard *shard, struct line_write *write, enum known_copies copy) {
    write->copies |= copy;
    if (write->copies == (COPY_HERE | COPY_AT_COORDINATOR) && write->state == WRITE_SENT) {
        write_lines_on_result(shard, member_at(shard, write, write->place), write->node.hash,
                              &(struct result){.outcome = OUTCOME_DONE});
    }
}

void write_lines_on_lease_returned(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease lease;
    struct line_write *write = message_decode_lease(body, &lease) ? find_try(shard, source, lease.operation) : NULL;
    if (write != NULL) {
        add_copy(shard, write, COPY_AT_COORDINATOR);
    }
}

/* Only the first answer decides, because a duplicate of the PUT can find the siblings replaced by a second round. A
 * slow write waits for its result, which tells SLOWLOG where the time went. */
bool write_lines_count_own_copy(struct shard *shard, const struct waiting_write *stored) {
    struct line_write *write = find_try(shard, &stored->source, stored->operation);
    if (write == NULL || (write->copies & (COPY_HERE | COPY_UNFIT)) != 0) {
        return false;
    }
    const bool is_enough = stored->informed && stored->kept.size == 0;
    if (!is_enough || write->state != WRITE_SENT || write->ring != shard->ring ||
        (shard_now(shard).ns - write->news.ns) / NS_PER_US >= shard->slow_us) {
        write->copies |= COPY_UNFIT;
        return false;
    }
    struct source coordinator = stored->source;
    coordinator.is_patient = true;
    struct buffer *output = source_output(shard, &coordinator, 0);
    if (output != NULL) {
        message_encode_put_answer(output, &(struct message_put_answer){
                                              .request = stored->request, .status = ANSWER_COUNTED, .informed = true});
    }
    add_copy(shard, write, COPY_HERE);
    return true;
}

void write_lines_on_renewal(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease lease;
    struct line_write *write = message_decode_lease(body, &lease) ? find_try(shard, source, lease.operation) : NULL;
    if (write == NULL) {
        return;
    }
    const uint64_t wait_ms = (uint64_t)lease.lease_ms + WRITE_LEASE_MARGIN_MS + write->distance_ms;
    const bool is_within_limit = instant_after_ms(shard_now(shard), wait_ms).ns <= write->limit.ns;
    struct buffer *output = is_within_limit ? source_output(shard, source, 0) : NULL;
    if (output == NULL) {
        return;
    }
    message_encode_lease(output, MESSAGE_LEASE_RENEWED, &lease);
    write->state = WRITE_RENEWED;
    write->news = write->line->progress = shard_now(shard);
    write->lease_end = later_of(write->lease_end, instant_after_ms(write->news, wait_ms));
    postpone_deadline(write, instant_after_ms(write->lease_end, WRITE_LEASE_MS));
    advance(shard, write->line);
}

/* The lines advance in a later step, because a write that ends may start or end others. */
void write_lines_peer_lost(struct shard *shard, struct member_index member) {
    const struct list *all = &lines_of(shard)->all;
    LIST_FOR_EACH (struct line, line, link, all) {
        for (struct line_write *write = write_at(list_first(&line->sent)); write != NULL; write = next_sent(write)) {
            uint64_t lost = write->open & bit_of_member(write, member);
            if (lost != 0 && !peer_still_answers(shard, member, line->partition)) {
                close_tries(shard, write, lost);
                write->may_have_landed = true;
                timers_schedule(&shard->timers, &line->alarm.timer, (struct instant){shard_now(shard).ns + 1});
            }
        }
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    advance(shard, CONTAINER_OF(alarm, struct line, alarm));
}
