#include "routing/relay.h"

#include "coordinator/coordinator.h"
#include "coordinator/reads/large_reads.h"
#include "coordinator/writes/large_writes.h"
#include "coordinator/reads/long_reads.h"
#include "coordinator/regions/region_choice.h"
#include "coordinator/request.h"
#include "coordinator/deadlines/retries.h"
#include "links/clocks.h"
#include "routing/confirming.h"
#include "routing/relay_state.h"
#include "routing/resending.h"
#include "routing/router.h"
#include "coordinator/router_choice.h"
#include "coordinator/regions/write_scope.h"
#include "links/lane.h"
#include "members/settings/flush.h"
#include "links/progress.h"
#include "links/speed.h"
#include "regions/shipping.h"
#include "routing/sloppy.h"
#include "shared/kept_operation.h"
#include "wire/operations/abandoned_message.h"
#include "wire/operations/operation_message.h"
#include "wire/transactions/group_message.h"

enum { RELAY_TRIES = 3, LEADER_SEARCH_MS = 20, RELAY_GRACE_MS = 50, MARGIN_DIVISOR = 32 };

static alarm_handler on_alarm;

void router_init(struct shard *shard) {
    struct router *router = shard->router;
    map_init(&router->relays, 256);
    list_init(&router->active);
    pool_init(&router->relay_pool, sizeof(struct relay), 128);
}

void router_release(struct shard *shard) {
    struct list_node *node;
    while ((node = list_take_first(&shard->router->active)) != NULL) {
        ring_free(CONTAINER_OF(node, struct relay, active)->ring);
    }
    map_release(&shard->router->relays);
    pool_release(&shard->router->relay_pool);
}

/* ---- relays ---- */

struct relay *relay_new(struct shard *shard, const struct operation *operation, const struct origin *origin,
                        struct partition partition) {
    struct router *router = shard->router;
    struct relay *relay = pool_take(&router->relay_pool);
    relay->id = shard->next_request++;
    relay->origin = *origin;
    relay->partition = partition;
    relay->ring = ring_retain(shard->ring);
    relay->alarm.ring = on_alarm;
    relay->counts = !operation_is(operation, TRAIT_SLEEPS);
    relay->began = shard_now(shard);
    relay->deadline = instant_after_ms(relay->began, operation->deadline_ms);
    relay->bytes = operation_keep(shard, operation, &relay->operation);
    if (relay->counts) {
        load_began(shard, relay->bytes.size);
    }
    map_insert(&router->relays, &relay->node, relay->id);
    list_push_back(&router->active, &relay->active);
    return relay;
}

/* A coordinator cannot see the least delay of a link in a message's age, so the sender allows for it. */
static void relay_allow_for_distance(const struct shard *shard, struct relay *relay, struct region region) {
    relay->distance_ms = write_scope_distance_ms(shard, &relay->operation, region, relay->partition);
    relay->deadline = instant_after_ms(relay->deadline, relay->distance_ms);
    if (relay->distance_ms > 0) {
        (void)deadline_add_distance(shard, &relay->operation, relay->began, relay->deadline);
    }
}

static bool relay_leaves_region(const struct shard *shard, const struct relay *relay) {
    return ring_home(relay->ring).value != ring_home(shard->ring).value;
}

void relay_close(struct shard *shard, struct relay *relay, uint64_t tries) {
    const struct member_index *list = ring_preference(relay->ring, relay->partition);
    for (uint64_t left = relay->open & tries; left != 0; left &= left - 1) {
        shard->peers[list[__builtin_ctzll(left)].value].relays_open--;
    }
    relay->open &= ~tries;
}

static void relay_free(struct shard *shard, struct relay *relay) {
    resending_close_attempt(shard, relay);
    struct router *router = shard->router;
    relay_close(shard, relay, UINT64_MAX);
    map_remove(&router->relays, &relay->node);
    list_remove(&relay->active);
    timers_cancel(&shard->timers, &relay->alarm.timer);
    if (relay->counts) {
        load_ended(shard, relay->bytes.size);
    }
    ring_free(relay->ring);
    blob_give(&shard->blobs, &relay->bytes);
    pool_give(&router->relay_pool, relay);
}

void relay_finish(struct shard *shard, struct relay *relay, const struct result *result) {
    struct origin origin = relay->origin;
    const bool is_dropped = large_reads_intercept(shard, &relay->operation, &origin, result) ||
                            retries_take(shard, &relay->operation, &origin, result, relay->began);
    relay_free(shard, relay);
    if (!is_dropped) {
        origin_answer(shard, &origin, result);
    }
}

struct relay *relay_find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->router->relays, id), struct relay, node);
}

/* A read may be at several replicas at once, unless it blocks a client there or only a leader can serve it. */
static bool may_hedge(const struct relay *relay) {
    return !relay->by_mail && operation_is_read(&relay->operation) && !operation_is(&relay->operation, TRAIT_SLEEPS) &&
           !operation_needs_leader(&relay->operation);
}

uint64_t relay_left_ms(const struct shard *shard, const struct relay *relay) {
    uint64_t now = shard_now(shard).ns;
    return relay->deadline.ns > now ? (relay->deadline.ns - now) / NS_PER_MS : 0;
}

/* A coordinator's deadline leaves out the margin that its answer needs, unless no more than that is left. Without a
 * margin, a refusal at the deadline would arrive just too late, and the client would be left in doubt. A transaction
 * repeats its own requests, and takes the leases of its locks from their deadlines, so those need none. */
uint32_t relay_coordinator_deadline_ms(const struct shard *shard, const struct relay *relay) {
    const uint64_t left_ms = relay_left_ms(shard, relay);
    const bool is_of_transaction = relay->operation.kind == OPERATION_LOCK || relay->operation.kind == OPERATION_SETTLE;
    const uint64_t margin_ms =
        relay->distance_ms + (relay->by_mail || is_of_transaction ? 0 : left_ms / MARGIN_DIVISOR);
    return (uint32_t)(left_ms > margin_ms ? left_ms - margin_ms : min_u64(left_ms, relay->operation.deadline_ms));
}

/* Each owner gets one: all but the last may decline. */
static bool relay_has_tries_left(const struct relay *relay) {
    return relay->tries < RELAY_TRIES || relay->tries < ring_replica_count(relay->ring);
}

/* When to look at the relay again if no answer comes. */
static void relay_arm(struct shard *shard, struct relay *relay) {
    struct instant due = instant_after_ms(relay->deadline, relay->by_mail ? RELAY_GRACE_MS : 0);
    struct instant next = instant_after_ms(shard_now(shard), RELAY_PATIENCE_MS + relay->distance_ms);
    if (may_hedge(relay) && relay_has_tries_left(relay) && next.ns < due.ns) {
        due = next;
    }
    timers_schedule(&shard->timers, &relay->alarm.timer, due);
}

/* False when the target is out of reach after all. */
static bool relay_send(struct shard *shard, struct relay *relay) {
    struct operation operation = relay->operation;
    operation.deadline_ms = relay_coordinator_deadline_ms(shard, relay);
    if (large_reads_may_postpone(shard, &operation, &relay->origin) ||
        large_writes_may_postpone(shard, &operation, &relay->origin)) {
        operation.may_postpone = true;
    }
    bool lets_go = operation.kind == OPERATION_SETTLE && settle_lets_go(operation.value);
    struct buffer *output = relay->by_mail ? mail_output(shard, relay->to_shard)
                            : lets_go      ? lane_output_even_silent(shard, relay->target, relay->partition)
                                           : lane_output(shard, relay->target, relay->partition, relay->bytes.size);
    if (output == NULL) {
        return false;
    }
    struct message_operation message = {
        .request = relay->id,
        .hopped = relay->hopped || !relay->by_mail,
        .placement_mark = ring_placement_mark(relay->ring, relay->partition),
        .sent = shard_now(shard),
        .operation = operation,
    };
    if (!relay->by_mail) {
        resending_open_attempt(shard, relay, &message.operation);
        message.sender_confirms = operation_needs_leader(&operation) && !relay->may_not_confirm &&
                                  confirming_is_possible(shard, relay->ring, relay->partition);
    }
    message_encode_operation(output, &message);
    relay->tries++;
    relay_arm(shard, relay);
    return true;
}

/* Nobody waits for its answer any more, or ever did. */
static bool is_disowned(const struct relay *relay) {
    return relay->origin.kind == ORIGIN_NOBODY;
}

/* The result of a write that no replica has taken. */
static struct result relay_refusal(const struct shard *shard, const struct operation *operation, bool met_full_disk) {
    if (met_full_disk || !load_fits_disk(shard, operation)) {
        return result_refused(REASON_DISK_FULL, VIEW(DISK_FULL_DETAIL));
    }
    bool lacks_region = write_scope_is_unreachable(shard, operation);
    return (struct result){.outcome = OUTCOME_NOREPLICAS,
                           .detail = lacks_region ? VIEW(WRITE_SCOPE_REFUSAL) : VIEW("")};
}

void relay_give_up(struct shard *shard, struct relay *relay) {
    struct result result = {.outcome = OUTCOME_INDOUBT};
    if (!operation_is_write(&relay->operation)) {
        result.outcome = OUTCOME_NOQUORUM;
    } else if (relay->is_uncertain || relay->open != 0) {
        shard->router->in_doubt += is_disowned(relay) ? 0 : 1;
    } else {
        result = relay_refusal(shard, &relay->operation, relay->met_full_disk);
    }
    relay_finish(shard, relay, &result);
}

void relay_try_here(struct shard *shard, struct relay *relay) {
    if (relay->repeats_set) {
        sloppy_repeat_here(shard, relay);
        return;
    }
    struct origin origin = relay->origin;
    struct operation operation = relay->operation;
    deadline_keep_end(shard, &operation, relay->began);
    operation.deadline_ms = relay_coordinator_deadline_ms(shard, relay);
    coordinator_begin(shard, &operation, &origin, relay->partition);
    relay_free(shard, relay);
}

void relay_run_transaction_here(struct shard *shard, struct relay *relay) {
    relay->operation.flags &= ~(uint32_t)OPERATION_PATH_FLAGS;
    relay->operation.transaction.on_keys = true;
    relay_try_here(shard, relay);
}

/* Whether an earlier try rules out that this node serves the operation. */
static bool may_be_done_twice(const struct relay *relay) {
    return operation_is_write(&relay->operation) && (relay->open != 0 || relay->is_uncertain) &&
           !(relay->repeats_set && !operation_needs_leader(&relay->operation));
}

static bool relay_may_end_as_fallback(const struct shard *shard, const struct relay *relay) {
    return !relay_leaves_region(shard, relay) && router_may_stand_in(shard, &relay->operation, relay->partition);
}

/* A replica may be asked again, so the relay takes a new id, which a duplicate of an earlier refusal does not have. */
static void relay_take_new_id(struct shard *shard, struct relay *relay) {
    relay->id = shard->next_request++;
    map_remove(&shard->router->relays, &relay->node);
    map_insert(&shard->router->relays, &relay->node, relay->id);
}

bool relay_takes_later_ring(struct shard *shard, struct relay *relay) {
    struct ring *latest = region_ring(shard, ring_home(relay->ring));
    if (relay->ring == latest || relay->open != 0) {
        return false;
    }
    /* The region that takes over from a removed one does not have its receipts. */
    if (may_be_done_twice(relay) && region_serving(latest).value != region_serving(relay->ring).value) {
        return false;
    }
    ring_free(relay->ring);
    relay->ring = ring_retain(latest);
    relay->tried = 0;
    relay->non_voters = 0;
    relay_take_new_id(shard, relay);
    return true;
}

bool relay_reaches_majority(const struct shard *shard, const struct relay *relay) {
    const struct member_index *replicas = ring_preference(relay->ring, relay->partition);
    const uint32_t count = ring_replica_count(relay->ring);
    uint32_t reachable = 0;
    for (uint32_t place = 0; place < count; place++) {
        const bool may_vote = operation_is_linearizable(&relay->operation) || (relay->non_voters >> place & 1) == 0;
        reachable += may_vote && peer_is_reachable(shard, replicas[place], relay->partition) ? 1 : 0;
    }
    return 2 * reachable > count;
}

/* With a majority there will be a leader in a moment, although no replica has taken the operation. */
static bool relay_expects_leader(const struct shard *shard, const struct relay *relay) {
    return operation_needs_leader(&relay->operation) && !relay->met_full_disk &&
           !(relay->is_uncertain && operation_is_write(&relay->operation)) && relay_reaches_majority(shard, relay) &&
           relay_left_ms(shard, relay) > relay->distance_ms + 2 * LEADER_SEARCH_MS;
}

bool relay_renew(struct shard *shard, struct relay *relay) {
    if (!deadline_renew(shard, &relay->operation, relay->began, 0, relay->distance_ms)) {
        return false;
    }
    const uint64_t try_ms = relay->operation.deadline_ms + progress_pace_ms(relay->bytes.size) + relay->distance_ms;
    relay->deadline.ns = max_u64(relay->deadline.ns, instant_after_ms(shard_now(shard), try_ms).ns);
    return true;
}

bool relay_renew_for_client(struct shard *shard, struct relay *relay) {
    return (relay->origin.kind == ORIGIN_CLIENT || relay->origin.kind == ORIGIN_MESSAGE) &&
           relay->operation.deadline_ms >= shard->options.deadline_ms && relay_renew(shard, relay);
}

/* A node that has just started holds no election until it has had time to check its clock. */
static bool relay_outwaits_start(struct shard *shard, struct relay *relay) {
    return clocks_await_peers(shard) && !relay->is_uncertain && operation_needs_leader(&relay->operation) &&
           relay_reaches_majority(shard, relay) && relay_renew_for_client(shard, relay);
}

void relay_rest(struct shard *shard, struct relay *relay, uint32_t ms) {
    relay->is_resting = true;
    timers_schedule(&shard->timers, &relay->alarm.timer, instant_after_ms(shard_now(shard), ms));
}

void relay_forget_tries(struct shard *shard, struct relay *relay) {
    relay->tried = 0;
    relay->is_seconded = false;
    relay->tries = 0;
    relay_take_new_id(shard, relay);
}

void relay_start_over(struct shard *shard, struct relay *relay, uint64_t excluded) {
    relay->is_resting = false;
    relay_forget_tries(shard, relay);
    relay->tried = excluded;
    if (operation_place(&relay->operation) != PLACE_TARGET) {
        relay_try(shard, relay);
    } else if (!relay_send(shard, relay)) {
        relay_give_up(shard, relay);
    }
}

void relay_try(struct shard *shard, struct relay *relay) {
    bool is_retry = relay->tries > 0;
    if (relay->tried == 0) {
        (void)relay_takes_later_ring(shard, relay); /* it may have waited for a leader */
    }
    sloppy_decide(shard, relay);
    const struct operation operation = relay->operation;
    const bool may_send = !relay->repeats_set || !operation_needs_leader(&operation);
    while (may_send && relay_has_tries_left(relay) && relay_left_ms(shard, relay) > relay->distance_ms) {
        int place = router_choose_owner(shard, relay->ring, &operation, relay->partition, relay->tried);
        if (place < 0 && relay_takes_later_ring(shard, relay)) {
            continue;
        }
        if (place < 0) {
            break;
        }
        relay->tried |= UINT64_C(1) << place;
        relay->target = ring_preference(relay->ring, relay->partition)[place];
        if (!may_be_done_twice(relay) && member_index_equal(relay->target, shard->self)) {
            relay_try_here(shard, relay);
            return;
        }
        if (relay_is_resending(relay) && member_index_equal(relay->target, shard->self)) {
            resending_try_here(shard, relay);
            return;
        }
        if (relay_send(shard, relay)) {
            relay->open |= UINT64_C(1) << place;
            shard->peers[relay->target.value].relays_open++;
            shard->router->retried += is_retry ? 1 : 0;
            return;
        }
    }
    if (relay->open != 0 && relay_left_ms(shard, relay) > 0) {
        timers_schedule(&shard->timers, &relay->alarm.timer, relay->deadline);
    } else if (relay_is_resending(relay)) {
        resending_wait(shard, relay, LEADER_SEARCH_MS);
    } else if (sloppy_awaits_opinion(shard, relay)) {
        return;
    } else if (relay->open == 0 && (relay_expects_leader(shard, relay) || relay_outwaits_start(shard, relay))) {
        relay_rest(shard, relay, LEADER_SEARCH_MS);
    } else if (relay_left_ms(shard, relay) > 0 && !may_be_done_twice(relay) &&
               relay_may_end_as_fallback(shard, relay)) {
        relay_try_here(shard, relay);
    } else {
        relay_give_up(shard, relay);
    }
}

uint64_t relay_open_try(const struct relay *relay, struct member_index member) {
    const struct member_index *list = ring_preference(relay->ring, relay->partition);
    for (uint32_t place = 0; place < ring_replica_count(relay->ring); place++) {
        if (member_index_equal(list[place], member)) {
            return relay->open & (UINT64_C(1) << place);
        }
    }
    return 0;
}

/* An inspection was sent to the member, which is in no preference list that counts. */
static bool relay_inspects(const struct relay *relay, struct member_index member) {
    return relay->tries > 0 && relay->tried == 0 && member_index_equal(relay->target, member);
}

/* Who was to hold a key, and has fallen silent, may hold it yet when it goes on: the relay stays, to let go of it. */
static void relay_disown(struct shard *shard, struct relay *relay) {
    struct origin origin = relay->origin;
    relay->origin = (struct origin){.kind = ORIGIN_NOBODY};
    origin_answer_outcome(shard, &origin, OUTCOME_INDOUBT, "");
}

static void let_go(struct shard *shard, const struct relay *relay, const struct result *result) {
    struct held_message held;
    struct buffer message = {0};
    struct view key = relay->operation.key;
    if (result->outcome != OUTCOME_DONE || !held_message_decode(result->object, &held)) {
        return;
    }
    settle_add(&message, &(struct settle_part){.hold = held.hold, .key = key});
    const struct operation operation = {
        .kind = OPERATION_SETTLE,
        .key = key,
        .value = buffer_view(&message),
        .deadline_ms = shard->options.deadline_ms,
        .target = held.holder,
    };
    router_route(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY});
    buffer_release(&message);
}

/* A try came to nothing that is known of: another now, later, or never. */
static void relay_lost(struct shard *shard, struct relay *relay, uint64_t try) {
    struct operation operation = relay->operation;
    if (operation.kind == OPERATION_LOCK && peer_is_silent(shard, relay->target, relay->partition)) {
        relay_disown(shard, relay);
        return;
    }
    relay_close(shard, relay, try);
    relay->is_uncertain = true;
    if (operation_is_read(&operation) || operation.kind == OPERATION_ASK_LEADER) {
        relay_try(shard, relay);
    } else {
        relay_give_up(shard, relay);
    }
}

/* ---- forwarding ---- */

void relay_to_replica(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      struct partition partition, struct ring *ring) {
    struct relay *relay = relay_new(shard, operation, origin, partition);
    if (shipping_is_on(shard)) {
        ring_free(relay->ring);
        relay->ring = ring_retain(ring);
        relay_allow_for_distance(shard, relay, region_serving(ring));
    }
    relay->deadline = instant_after_ms(relay->deadline, progress_pace_ms(relay->bytes.size));
    shard->router->forwarded++;
    relay_try(shard, relay);
}

void relay_to_member(struct shard *shard, const struct operation *operation, const struct origin *origin,
                     struct partition partition, struct member_index member) {
    struct relay *relay = relay_new(shard, operation, origin, partition);
    relay->target = member;
    if (operation->kind == OPERATION_COMMIT_STEP && !ring_is_local(shard->ring, member)) {
        ring_free(relay->ring);
        relay->ring = ring_retain(region_ring(shard, ring_region_of(shard->ring, member)));
    }
    relay_allow_for_distance(shard, relay, ring_region_of(shard->ring, member));
    if (!relay_send(shard, relay)) {
        relay_give_up(shard, relay);
    }
}

void relay_to_shard(struct shard *shard, const struct operation *operation, const struct origin *origin,
                    struct partition partition, uint32_t to_shard, bool hopped) {
    struct relay *relay = relay_new(shard, operation, origin, partition);
    relay->by_mail = true;
    relay->hopped = hopped;
    relay->to_shard = to_shard;
    relay_send(shard, relay);
}

/* ---- answers ---- */

static bool outcome_did_nothing(enum outcome outcome) {
    return outcome == OUTCOME_NOREPLICAS || outcome == OUTCOME_BUSY || outcome == OUTCOME_REFUSED;
}

/* A write that has used up its time in its coordinator's queue must not use the margin at another replica, where it
 * would pass the key's lock. */
static bool has_timed_out_there(const struct shard *shard, const struct relay *relay) {
    return operation_is_write(&relay->operation) &&
           relay_left_ms(shard, relay) <= relay->distance_ms + 2 * relay->operation.deadline_ms / MARGIN_DIVISOR;
}

/* The answer of one try: "nothing was done" is true of that try alone. */
static void relay_take_result(struct shard *shard, struct relay *relay, uint64_t try, const struct result *result) {
    struct operation operation = relay->operation;
    bool is_write = operation_is_write(&operation);
    relay_close(shard, relay, try);
    if (is_disowned(relay) && operation.kind == OPERATION_LOCK) {
        let_go(shard, relay, result);
        relay_finish(shard, relay, result);
        return;
    }
    bool did_nothing = outcome_did_nothing(result->outcome) || result->outcome == OUTCOME_NOQUORUM;
    bool is_in_doubt = is_write && result->outcome == OUTCOME_INDOUBT;
    relay->is_uncertain = relay->is_uncertain || is_in_doubt;
    bool is_done = !did_nothing && !is_in_doubt;
    if (is_done) {
        relay_finish(shard, relay, result);
    } else if (relay->open != 0) {
        return; /* another try may still succeed */
    } else if (result->outcome == OUTCOME_NOREPLICAS && !has_timed_out_there(shard, relay) &&
               (!relay->is_uncertain || may_hedge(relay) || (operation_needs_leader(&operation) && !is_write))) {
        relay->met_full_disk = relay->met_full_disk || result->reason == REASON_DISK_FULL;
        if (relay_takes_later_ring(shard, relay)) {
            relay->tries = 1; /* whom it asked may be an owner no more */
        }
        relay_try(shard, relay);
    } else if (is_write && relay->is_uncertain) {
        relay_give_up(shard, relay);
    } else {
        relay_finish(shard, relay, result);
    }
}

/* A forwarded transaction can get more time to wait for its locks only here (transactions/lock_leases.h). */
static bool takes_back_transaction(struct shard *shard, struct relay *relay, const struct result *result) {
    if (retry_of(result) != RETRY_AT_SENDER || relay->operation.kind != OPERATION_PROGRAM || relay->is_uncertain ||
        origin_client_has_left(&relay->origin, true)) {
        return false;
    }
    relay->deadline = instant_after_ms(shard_now(shard), relay->operation.deadline_ms + relay->distance_ms);
    relay_close(shard, relay, UINT64_MAX);
    relay_run_transaction_here(shard, relay);
    return true;
}

/* The deadline allows for one round trip to another region, but the search for the coordinator can take more: one to
 * each replica before an election, and one to each after it. A replica's refusal therefore gives its round trip back.
 */
static void relay_allow_for_redirect(const struct shard *shard, struct relay *relay, const struct result *result) {
    const enum retry retry = retry_of(result);
    if (relay->distance_ms == 0 || (retry != RETRY_REDIRECTED && retry != RETRY_WITHOUT_NODE) ||
        relay->redirects++ >= 2 * ring_replica_count(relay->ring)) {
        return;
    }
    const uint32_t trip_ms = region_round_trip_ms(shard, region_serving(relay->ring), relay->partition);
    const struct instant wanted = instant_after_ms(relay->deadline, trip_ms);
    relay->deadline.ns =
        max_u64(relay->deadline.ns, deadline_add_distance(shard, &relay->operation, relay->began, wanted).ns);
}

/* Returns false if the result must not be used. The relay has then started over, and may have been freed. */
static bool relay_confirms(struct shard *shard, struct relay *relay, const struct peer *leader, struct result *result) {
    const uint64_t term_counter = result->unconfirmed_term;
    result->unconfirmed_term = 0;
    if (term_counter == 0 || confirming_accepts(shard, relay->ring, relay->partition, leader, term_counter)) {
        return true;
    }
    relay->may_not_confirm = true;
    relay_close(shard, relay, UINT64_MAX);
    if (!relay_is_resending(relay)) {
        resending_close_attempt(shard, relay);
    }
    relay_start_over(shard, relay, 0);
    return false;
}

void router_on_result(struct shard *shard, const struct source *source, struct view body, struct view tagged) {
    struct message_result message;
    if (!message_decode_result(body, &message)) {
        return;
    }
    if (tagged.size > 0) {
        message_decode_result_fields(tagged, &message.result);
        work_window_hear_delay(&shard->load.queue.window, message.result.delay_us * NS_PER_US);
    }
    struct floors flushed;
    if (tagged.size > 0 && message_decode_result_floors(tagged, &flushed)) {
        flush_hear(shard, flushed);
        message.result.carries_floors = true;
    }
    if (source->lane == NULL) {
        large_reads_mail_received(shard, &message.result);
    }
    const struct peer *peer = source->lane != NULL ? source->lane->peer : NULL;
    if (peer != NULL && message.result.regions == 0 && !ring_is_local(shard->ring, peer->member)) {
        message.result.regions = (uint8_t)(1U << ring_region_of(shard->ring, peer->member).value);
    }
    struct relay *relay = relay_find(shard, message.request);
    if (relay == NULL || relay->by_mail != (peer == NULL)) {
        return;
    }
    if (!relay->by_mail) {
        relay_allow_for_redirect(shard, relay, &message.result);
    }
    bool is_single = relay->by_mail || relay_inspects(relay, source->lane->peer->member);
    uint64_t try = is_single ? 0 : relay_open_try(relay, source->lane->peer->member);
    if (try != 0) {
        sloppy_note_result(relay, try, &message.result);
    }
    if (try != 0 && !relay_confirms(shard, relay, peer, &message.result)) {
        return;
    }
    if (try != 0 && takes_back_transaction(shard, relay, &message.result)) {
        return;
    }
    if ((is_single || try != 0) && resending_takes_result(shard, relay, &message.result)) {
        return;
    }
    if (is_single) {
        relay_finish(shard, relay, &message.result); /* mail, or an inspection: asked once, of one */
    } else if (try != 0) {
        relay_take_result(shard, relay, try, &message.result);
    }
}

void router_on_progress(struct shard *shard, const struct source *source, struct view body) {
    struct message_progress message;
    struct relay *relay = message_decode_progress(body, &message) ? relay_find(shard, message.request) : NULL;
    if (relay == NULL || relay->by_mail != (source->lane == NULL)) {
        return;
    }
    struct operation *operation = &relay->operation;
    const bool is_work = message.is_work;
    struct instant renewed =
        instant_after_ms(shard_now(shard), (uint64_t)message.extra_ms + operation->deadline_ms + relay->distance_ms);
    if (!is_work) {
        renewed.ns = min_u64(renewed.ns, deadline_end(shard, operation, relay->began).ns);
    }
    if (renewed.ns > relay->deadline.ns) {
        deadline_add_work(shard, operation, relay->began, is_work ? (renewed.ns - relay->deadline.ns) / NS_PER_MS : 0);
        relay->deadline = renewed;
        timers_schedule(&shard->timers, &relay->alarm.timer, renewed);
    }
    progress_report(shard, &relay->origin, is_work ? PROGRESS_WORK : PROGRESS_WAITING, message.extra_ms);
    if (operation->kind == OPERATION_QUERY && long_read_is_abandoned(&relay->origin)) {
        struct buffer *output = source_output(shard, source, 0);
        if (output != NULL) {
            message_encode_abandoned(output, message.request);
        }
    }
}

/* A relay passes the news on when it next hears that the read is still waiting. */
void router_on_abandoned(struct shard *shard, const struct source *source, struct view body) {
    uint64_t token;
    if (message_decode_abandoned(body, &token)) {
        LIST_FOR_EACH (struct relay, relay, active, &shard->router->active) {
            origin_abandon_if_from(&relay->origin, source, token);
        }
        LIST_FOR_EACH (struct request, request, active, &shard->coordinator->active) {
            origin_abandon_if_from(&request->origin, source, token);
        }
    }
}

/* A write that cannot be tried elsewhere, at a member that has fallen silent: it may be done yet, until its deadline.
 * (To hold a key writes nothing.) Its client is told no end before, or the write would come behind what that client
 * does next, a DEL behind a SET. A write that follows a redo record has its version, so it may arrive at any time. */
static bool may_be_done_yet(const struct shard *shard, const struct relay *relay, struct member_index member) {
    struct operation operation = relay->operation;
    bool is_hold = operation.kind == OPERATION_LOCK || operation.kind == OPERATION_COMMIT_STEP;
    bool is_decided =
        operation.kind == OPERATION_MERGE || (operation.kind == OPERATION_SETTLE && operation.settle.is_decided);
    return operation_is_write(&operation) && !is_hold && !is_decided && relay_left_ms(shard, relay) > 0 &&
           peer_is_silent(shard, member, relay->partition);
}

void router_peer_lost(struct shard *shard, struct member_index member) {
    /* An ending relay may start others: by id, from a list made first. */
    struct router *router = shard->router;
    uint64_t *ids = ARENA_ARRAY(&shard->scratch, uint64_t, router->relays.size);
    size_t count = 0;
    LIST_FOR_EACH (struct relay, relay, active, &router->active) {
        bool is_asked = !relay->by_mail && (relay_inspects(relay, member) || relay_open_try(relay, member) != 0);
        if (is_asked && !peer_still_answers(shard, member, relay->partition)) {
            ids[count++] = relay->id;
        }
    }
    for (size_t index = 0; index < count; index++) {
        struct relay *relay = relay_find(shard, ids[index]);
        if (relay != NULL && relay->attempt != NULL) {
            resending_begin(shard, relay);
        } else if (relay != NULL && !may_be_done_yet(shard, relay, member)) {
            relay_lost(shard, relay, relay_open_try(relay, member));
        }
    }
}

static bool awaits_mail(const struct shard *shard, const struct relay *relay) {
    return relay->by_mail &&
           shard_now(shard).ns < instant_after_ms(relay->deadline, deadline_mail_ms(&relay->operation)).ns;
}

/* Another copy would only add to the load, and the coordinator answers by itself when its own time is up. */
static bool awaits_saturated_shard(const struct shard *shard, const struct relay *relay) {
    return !relay->by_mail && relay->tries > 0 && shard_now(shard).ns >= relay->deadline.ns &&
           !shard_has_elapsed(shard, relay->deadline, SATURATED_DEADLINES * (uint64_t)shard->options.deadline_ms) &&
           !operation_is(&relay->operation, TRAIT_SLEEPS) && speed_is_saturated(shard) &&
           !peer_is_impaired(shard, relay->target) && peer_is_reachable(shard, relay->target, relay->partition) &&
           deadline_has_room(shard, &relay->operation, relay->began, PROGRESS_LOOK_MS, relay->distance_ms);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct relay *relay = CONTAINER_OF(alarm, struct relay, alarm);
    if (relay->is_resting) {
        relay_start_over(shard, relay, 0);
        return;
    }
    if (awaits_mail(shard, relay) || awaits_saturated_shard(shard, relay)) {
        timers_schedule(&shard->timers, &relay->alarm.timer, instant_after_ms(shard_now(shard), PROGRESS_LOOK_MS));
        return;
    }
    if (relay->attempt != NULL) {
        resending_begin(shard, relay);
        return;
    }
    bool is_over = shard_now(shard).ns >= relay->deadline.ns;
    relay->is_uncertain |= relay->by_mail || relay->tries > 0;
    if (!is_over && may_hedge(relay)) {
        relay_try(shard, relay);
    } else {
        relay_give_up(shard, relay);
    }
}

/* ---- for those who look ---- */

void router_figures(const struct shard *shard, const struct figure_list *list) {
    const struct router *router = shard->router;
    figure_count(list, VIEW("gramme_forwarded"), router->forwarded);
    figure_count(list, VIEW("gramme_forward_retries"), router->retried);
    figure_count(list, VIEW("gramme_sloppy_requests"), router->sloppy);
    figure_count(list, VIEW("gramme_error_indoubt"), shard->coordinator->in_doubt + router->in_doubt);
}
