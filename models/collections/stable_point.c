/* The protocol that lets replicas forget (orset/upkeep.h). The first replica drives it. The epochs are modelled by
 * their result: they have passed when no message or hint from before the first proof is left. */
#include "world.h"

#include "base/mutant.h"
#include "orset/upkeep.h"

static uint32_t count_losses(const struct world *world) {
    return world->nodes[0].losses + world->nodes[1].losses + world->nodes[2].losses;
}

static bool replicas_agree(struct world *world) {
    struct orset *first = node_open(world, 0);
    bool agree = nodes_have_all_data(world);
    for (uint32_t node = 0; node < REPLICAS && agree; node++) {
        agree = states_are_equal(world, &first->header.state, &node_open(world, node)->header.state);
        node_sync(world, node);
    }
    return agree;
}

bool writer_has_ended(const struct world *world, uint64_t actor) {
    return world->nodes[0].next_dot.actor != actor && world->nodes[1].next_dot.actor != actor &&
           world->nodes[2].next_dot.actor != actor;
}

static bool is_unused(struct world *world, uint64_t actor) {
    struct view from = {0};
    for (;;) {
        struct orset *set = node_open(world, 0);
        enum writer_search result = orset_find_writer(set, actor, &from);
        if (orset_status(set) != FOREST_COMPLETE || result != WRITER_SEARCH_PAUSED) {
            return orset_status(set) == FOREST_COMPLETE && result == WRITER_IS_UNUSED;
        }
    }
}

static struct dot_set keep(struct world *world, struct dot_set dots) {
    struct reader reader = reader_of(dot_set_bytes(dots, &world->scratch));
    return dot_set_read(&reader, &world->arena);
}

static void prove(struct world *world) {
    struct orset *set = node_open(world, 0);
    struct proof *proof = &world->proof;
    *proof = (struct proof){
        .step = world->step,
        .losses = count_losses(world),
        .context = keep(world, set->header.state.context),
        .seen = keep(world, orset_seen_anywhere(set)),
        .hidden_before = set->hidden_before,
    };
    say(world, "the replicas prove that they agree");
    for (uint32_t i = 0; i < proof->context.count && i < EVENTS_MAX; i++) {
        uint64_t actor = proof->context.runs[i].actor;
        if (dot_set_find(set->header.state.registers.closed, actor) != NULL) {
            proof->unused[proof->unused_count] = actor;
            proof->unused_count += is_unused(world, actor) || MUTANT(FORGET_USED_WRITER) ? 1 : 0;
        } else if (writer_has_ended(world, actor)) {
            proof->ended[proof->ended_count++] = actor;
        }
    }
}

static bool epochs_have_passed(const struct world *world) {
    uint32_t step = world->proof.step;
    bool have_passed = world->nodes[FALLBACK].store->oldest_step > step;
    for (uint32_t i = 0; i < world->message_count; i++) {
        have_passed = have_passed && world->messages[i].sent_step > step;
    }
    for (uint32_t i = 0; i < world->transfer_count; i++) {
        have_passed = have_passed && world->transfers[i].began_step > step;
    }
    return have_passed || MUTANT(STABLE_WITHOUT_EPOCHS);
}

static void forget(struct world *world) {
    const struct proof *proof = &world->proof;
    struct orset *set = node_open(world, 0);
    world->figures->settled += dot_set_covers(set->header.state.context, proof->seen) ? 0 : 1;
    orset_settle(set, proof->seen);
    if (expired_has_any(set) && set->hidden_before.ms >= proof->hidden_before.ms) {
        orset_drop_expired(set, proof->hidden_before);
    }
    for (uint32_t i = 0; i < proof->ended_count; i++) {
        orset_close_writer(set, proof->ended[i]);
    }
    if (node_commit(world, 0, set) == NULL) {
        return;
    }
    say(world, "a stable point: %u writers are closed, %u unused", proof->ended_count, proof->unused_count);
    world->figures->stable_points++;
    for (uint32_t node = 0; node < NODES; node++) {
        if (node_open(world, node)->header.jobs[ORSET_JOB_RESETS].size > 0) {
            history_abandon_resets(&world->history, node);
        }
    }
    client_purge_resets(world, 0, proof->context);
    for (uint32_t i = 0; i < proof->unused_count * REPLICAS && world->message_count < MESSAGES_MAX; i++) {
        world->messages[world->message_count++] = (struct message){.kind = MESSAGE_FORGET_WRITER,
                                                                   .to = i % REPLICAS,
                                                                   .sent_step = world->step,
                                                                   .actor = proof->unused[i / REPLICAS]};
    }
}

void stable_point_advance(struct world *world) {
    struct proof *proof = &world->proof;
    if (proof->step != 0 && proof->losses != count_losses(world)) {
        proof->step = 0;
    }
    if (proof->step == 0 && replicas_agree(world)) {
        prove(world);
    } else if (proof->step != 0 && epochs_have_passed(world) && replicas_agree(world)) {
        forget(world);
        proof->step = 0;
    }
}
