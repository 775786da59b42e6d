#include "repair/purge/fence.h"

#include "consensus/log_store.h"
#include "links/lane.h"
#include "members/settings/flush.h"
#include "members/settings/keyspaces.h"
#include "members/membership/roster.h"
#include "replica/hints/hint_count.h"
#include "replica/label.h"
#include "replica/redo_log.h"
#include "shared/shard_state.h"
#include "wire/repair/fence_message.h"

static write_handler on_drain_durable;

static bool all_neighbours_have_greeted(const struct shard *shard) {
    size_t neighbours = 0;
    size_t greeted = 0;
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (ring_is_awaited(shard->ring, member) && ring_is_local(shard->ring, member) &&
            !member_index_equal(member, shard->self)) {
            neighbours++;
            greeted += shard->fence->has_greeted[member.value] ? 1 : 0;
        }
    }
    return neighbours > 0 && greeted == neighbours;
}

/* Nothing of the cluster can be of later than the first number, if none of its majority knows of any. */
static void learn_first(struct shard *shard) {
    struct fence *fence = shard->fence;
    size_t greeted = 1;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        greeted += fence->has_greeted[index] && ring_is_awaited(shard->ring, (struct member_index){index}) ? 1 : 0;
    }
    roster_greeted(shard, greeted);
    if (ring_has_regions(shard->ring) && shard->label->heard != LABEL_UNKNOWN && all_neighbours_have_greeted(shard)) {
        roster_greeted_by_region(shard);
    }
    if (shard->label->heard == LABEL_UNKNOWN && greeted * 2 > lanes_awaited_members(shard)) {
        label_begin_first(shard);
    }
}

void fence_init(struct shard *shard) {
    struct fence *fence = shard->fence;
    size_t members = shard_member_capacity(shard);
    fence->drained_by = ARENA_ZEROED(&shard->permanent, uint64_t, members);
    fence->agreed_by = ARENA_ZEROED(&shard->permanent, uint64_t, members);
    fence->has_greeted = ARENA_ZEROED(&shard->permanent, bool, members);
    learn_first(shard);
}

void fence_adopt(struct shard *shard) {
    if (lanes_awaited_members(shard) < ring_present_count(shard->ring)) {
        learn_first(shard);
    }
}

void fence_greeted(struct shard *shard, struct member_index member, uint64_t number, bool is_new_run) {
    struct fence *fence = shard->fence;
    if (is_new_run) {
        fence->drained_by[member.value] = 0;
        fence->agreed_by[member.value] = 0;
    }
    fence->has_greeted[member.value] = true;
    label_hear(shard, number);
    learn_first(shard);
}

void fence_want(struct shard *shard, uint64_t number, struct hybrid_time time) {
    struct fence *fence = shard->fence;
    fence->wanted = number;
    fence->time = time.value > fence->time.value ? time : fence->time;
}

/* ---- draining ---- */

/* A shard takes redo records and log entries from before an epoch that it has drained, because their writes could not
 * finish otherwise. It takes back its report for as long as it keeps one. */
static uint64_t oldest_redo_label(const struct shard *shard) {
    const uint64_t of_records = redo_log_oldest_label(shard);
    const uint64_t of_logs = log_store_oldest_epoch(shard);
    return of_records < of_logs ? of_records : of_logs;
}

static void drain(struct shard *shard, uint64_t oldest) {
    struct fence *fence = shard->fence;
    uint64_t number = shard->label->heard;
    if (fence->draining != 0 || fence->drained == number || shard->label->durable < number || oldest < number ||
        oldest_redo_label(shard) < number) {
        return;
    }
    /* From now on no hint of before comes, so those that are still here only get fewer, however many others come. */
    shard->label->hint_floor = number;
    hint_count_expect_below(shard, number);
    if (!hint_count_below_are_gone(shard, number)) {
        return;
    }
    fence->draining = number;
    /* Hints that are gone must not come back with a crash. */
    write_barrier(shard, DURABILITY_SYNC, on_drain_durable, 0);
}

static void on_drain_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)id;
    struct fence *fence = shard->fence;
    if (is_durable) {
        fence->drained = fence->draining;
    }
    fence->draining = 0;
}

/* ---- words ---- */

static void say(const struct shard *shard, struct buffer *output, const struct fence_state *state) {
    struct message_fence message = {
        .heard = state->heard,
        .drained = state->drained,
        .agreed = state->agreed,
        .passed = state->passed,
        .flushed = floors_least(&shard->floor.of).value,
        .floors = shard->floor.of,
        .keyspaces = shard->options.keyspaces->version,
        .time = shard->fence->time,
        .wanted = state->wanted,
    };
    if (output != NULL) {
        message_encode_fence(output, &message);
    }
}

static struct fence_state state_of_shard(const struct shard *shard) {
    uint64_t redo_label = oldest_redo_label(shard);
    return (struct fence_state){
        .heard = shard->label->heard,
        .drained = redo_label < shard->fence->drained ? redo_label : shard->fence->drained,
        .agreed = shard->fence->agreed,
        .passed = shard->label->passed,
        .wanted = shard->fence->wanted,
    };
}

/* What all shards of this node say together. */
static struct fence_state state_of_node(const struct shard *shard) {
    struct fence_state state = state_of_shard(shard);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        const struct fence_state *of = &shard->fence->of_shards[index];
        state.heard = of->heard > state.heard ? of->heard : state.heard;
        state.drained = of->drained < state.drained ? of->drained : state.drained;
        state.passed = of->passed > state.passed ? of->passed : state.passed;
        state.wanted = of->wanted > state.wanted ? of->wanted : state.wanted;
    }
    return state;
}

static void speak(struct shard *shard) {
    struct fence *fence = shard->fence;
    fence->spoke = shard_now(shard);
    fence->announced = shard->label->passed;
    struct fence_state own = state_of_shard(shard);
    if (!shard_is_first(shard)) {
        say(shard, mail_output(shard, 0), &own);
        return;
    }
    struct fence_state state = state_of_node(shard);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        say(shard, mail_output(shard, index), &own);
    }
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        if (index != shard->self.value && ring_is_awaited(shard->ring, (struct member_index){index})) {
            say(shard, lane_first_output(shard, (struct member_index){index}), &state);
        }
    }
}

static uint64_t least_of_all(const struct shard *shard, const uint64_t *numbers) {
    uint64_t least = UINT64_MAX;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        bool is_less = numbers[index] < least && ring_is_awaited(shard->ring, (struct member_index){index});
        least = is_less ? numbers[index] : least;
    }
    return least;
}

static void lead(struct shard *shard) {
    struct fence *fence = shard->fence;
    struct fence_state state = state_of_node(shard);
    fence->drained_by[shard->self.value] = state.drained;
    label_hear(shard, state.heard);
    label_hear_passed(shard, state.passed);
    fence->agreed = least_of_all(shard, fence->drained_by);
    fence->agreed_by[shard->self.value] = fence->agreed;
    label_hear_passed(shard, least_of_all(shard, fence->agreed_by));
    bool is_due = shard_now(shard).ns >= fence->begun.ns + FENCE_LEAST_MS * NS_PER_MS;
    bool is_over = shard->label->heard != LABEL_UNKNOWN && shard->label->passed == shard->label->heard;
    if (state.wanted > shard->label->heard && is_over && is_due) {
        fence->begun = shard_now(shard);
        label_hear(shard, shard->label->heard + 1);
    }
}

void fence_beat(struct shard *shard, uint64_t oldest) {
    struct fence *fence = shard->fence;
    label_keep(shard);
    drain(shard, oldest);
    if (shard_is_first(shard)) {
        lead(shard);
    }
    bool is_under_way = shard->label->passed < shard->label->heard || fence->wanted > shard->label->passed;
    /* The first shard to find that an epoch has passed may be the only one that knows. */
    if (is_under_way || fence->announced < shard->label->passed ||
        shard_now(shard).ns >= fence->spoke.ns + FENCE_IDLE_MS * NS_PER_MS) {
        speak(shard);
    }
}

/* A member that drained a fence says in that word how late the things are that it proved before. Whoever agrees has
 * taken that over, so what is stamped anywhere once the fence has passed is later, even by a fallback that never held
 * any of it. False: these clocks are too far apart, and the fence waits. */
static bool take_time(struct shard *shard, const struct message_fence *message) {
    struct fence *fence = shard->fence;
    if (!clocks_pass(shard, message->time)) {
        return false;
    }
    fence->time = message->time.value > fence->time.value ? message->time : fence->time;
    return true;
}

void fence_receive(struct shard *shard, const struct source *source, struct view body) {
    struct message_fence message;
    struct fence *fence = shard->fence;
    if (!message_decode_fence(body, &message)) {
        return;
    }
    flush_hear(shard, message.floors);
    struct buffer *output =
        message.keyspaces < shard->options.keyspaces->version ? source_output(shard, source, 0) : NULL;
    if (output != NULL) {
        keyspaces_tell(shard, output);
    }
    label_hear(shard, message.heard);
    bool is_taken = take_time(shard, &message);
    label_hear_passed(shard, message.passed);
    if (!shard_is_first(shard) || !is_taken) {
        return;
    }
    if (source->lane == NULL) {
        fence->of_shards[source->shard] =
            (struct fence_state){message.heard, message.drained, 0, message.passed, message.wanted};
    } else {
        fence->drained_by[source->lane->peer->member.value] = message.drained;
        fence->agreed_by[source->lane->peer->member.value] = message.agreed;
    }
}

bool fence_waits_for(const struct shard *shard, struct member_index *ret_member) {
    if (!shard_is_first(shard) || shard->label->passed >= shard->label->heard) {
        return false;
    }
    bool is_agreed = shard->fence->agreed == shard->label->heard;
    const uint64_t *numbers = is_agreed ? shard->fence->agreed_by : shard->fence->drained_by;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        if (numbers[index] < shard->label->heard && ring_is_awaited(shard->ring, (struct member_index){index})) {
            *ret_member = (struct member_index){index};
            return true;
        }
    }
    return false;
}

/* ---- for those who look ---- */

void fence_figures(const struct shard *shard, const struct figure_list *list) {
    figure_least(list, VIEW("gramme_fence_drained"), shard->fence->drained);
}
