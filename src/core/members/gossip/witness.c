#include "members/gossip/witness.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/members/witness_message.h"

/* A list: each member's id, and what is known of its store. */
static void take_up(struct shard *shard, struct view written) {
    struct reader list = reader_of(written);
    while (!list.failed && reader_left(&list) > 0) {
        struct node_id node;
        struct witnessed known;
        struct member_index member;
        read_into(&list, node.bytes, sizeof(node.bytes));
        if (witness_decode(&list, &known) && ring_find_member(shard->ring, node, &member)) {
            witness_join(&shard->witness->of[member.value], &known);
        }
    }
}

void witness_init(struct shard *shard) {
    struct witness *witness = shard->witness;
    size_t members = shard_member_capacity(shard);
    witness->of = ARENA_ZEROED(&shard->permanent, struct witnessed, members);
    shard->is_rolled_back = shard->options.is_rolled_back && !MUTANT(ROLLED_BACK_SERVES);
    witness->own = (struct witnessed){.store = shard->options.lineage.store};
    take_up(shard, shard->options.witnessed);
    shard->options.witnessed = (struct view){0};
    const struct witnessed *saved = &witness->of[shard->self.value];
    if (saved->store == witness->own.store) {
        memcpy(witness->own.retired, saved->retired, sizeof(saved->retired));
    }
}

bool witness_knows_earlier_store(const struct shard *shard) {
    return shard->witness->own.retired[0] != 0;
}

/* What a member that judged well of this store remembers of others: this node had them before. */
static void learn_of_stores_before(struct shard *shard, const struct witnessed *remembered) {
    struct witnessed *own = &shard->witness->own;
    struct witnessed known = *own;
    witness_hear_retired(own, remembered->store);
    for (size_t i = 0; i < WITNESS_RETIRED; i++) {
        witness_hear_retired(own, remembered->retired[i]);
    }
    if (memcmp(own->retired, known.retired, sizeof(known.retired)) != 0) {
        /* Saved with what is known of the others, so that a node that restarts while it is refilled still knows. */
        shard->witness->of[shard->self.value] = *own;
        shard->witness->has_news = true;
        witness_tell_all(shard);
    }
}

static bool is_other_store_of_new(const struct lineage *own, const struct witnessed *remembered) {
    bool is_new = own->count == 1 && own->before.value == 0;
    return is_new && remembered->store != 0 && remembered->store != own->store;
}

bool witness_judge(struct shard *shard, struct member_index member, const struct witnessed *remembered) {
    struct witness *witness = shard->witness;
    const bool began_empty = is_other_store_of_new(&shard->options.lineage, remembered);
    bool is_rolled_back = lineage_is_rolled_back(&shard->options.lineage, remembered) && !MUTANT(ROLLED_BACK_SERVES);
    is_rolled_back = is_rolled_back || (began_empty && shard->options.must_be_new);
    if (is_rolled_back && !shard->is_rolled_back) {
        shard->is_rolled_back = true;
        const struct storage *storage = &shard->options.storage;
        (void)storage->remember_membership(storage->self, STORAGE_MEMBERSHIP_ROLLED_BACK, (struct view){0}, 0);
        bool was_elsewhere = remembered->store != shard->options.lineage.store;
        shard_trace_peer(shard, TRACE_ROLLED_BACK, member,
                         was_elsewhere ? "the peer has since seen this node run with a different data folder"
                                       : "the peer has seen this node with newer data than it has now");
    }
    if (!is_rolled_back) {
        witness->began_empty = witness->began_empty || began_empty;
        learn_of_stores_before(shard, remembered);
    }
    return !is_rolled_back;
}

void witness_tell(struct shard *shard, struct buffer *output) {
    struct message_bound message = {
        .store = shard->options.lineage.store, .run = shard->options.run, .bound = shard->clock.bound};
    message_encode_bound(output, &message);
    if (shard->witness->own.retired[0] != 0) {
        message_encode_stores_before(output, shard->witness->own.retired);
    }
}

void witness_tell_all(struct shard *shard) {
    struct list_node *node = list_first(&shard->lanes);
    for (; node != NULL; node = list_next(&shard->lanes, node)) {
        struct lane *lane = CONTAINER_OF(node, struct lane, all);
        struct buffer *output = lane->is_bulk ? NULL : lane_open_output(shard, lane, 0);
        if (output != NULL) {
            witness_tell(shard, output);
        }
    }
}

void witness_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct message_bound message;
    uint64_t before[WITNESS_RETIRED];
    if (source->lane == NULL) {
        return;
    }
    struct witnessed *of = &shard->witness->of[source->lane->peer->member.value];
    if (kind == MESSAGE_BOUND && message_decode_bound(body, &message) && message.run == source->lane->peer->run) {
        if (of->store != message.store) {
            /* A peer that is wiped learns only from this record that it had data, so it is saved at the next tick. */
            shard->witness->writes_next = shard_now(shard);
        }
        witness_hear(of, message.store, message.run, message.bound);
        shard->witness->has_news = true;
    } else if (kind == MESSAGE_STORES_BEFORE && message_decode_stores_before(body, before)) {
        const bool knew_of_none = of->retired[0] == 0;
        for (size_t i = 0; i < WITNESS_RETIRED; i++) {
            witness_hear_retired(of, before[i]);
        }
        /* A newcomer can join and lose its disk while a founder is away, and has stored no writes yet. */
        shard->witness->has_missed_store |=
            knew_of_none && of->retired[0] != 0 && ring_is_voter(shard->ring, source->lane->peer->member);
        shard->witness->has_news = true;
    }
}

static void write_down(struct shard *shard) {
    struct storage *storage = &shard->options.storage;
    struct buffer list = {0};
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct node_id node = ring_member(shard->ring, (struct member_index){index})->id;
        if (shard->witness->of[index].store != 0 && ring_is_present(shard->ring, (struct member_index){index})) {
            write_bytes(&list, view_of(node.bytes, sizeof(node.bytes)));
            witness_encode(&list, &shard->witness->of[index]);
        }
    }
    (void)storage->remember_witness(storage->self, buffer_view(&list)); /* a store that has failed says so itself */
    buffer_release(&list);
}

void witness_beat(struct shard *shard) {
    struct witness *witness = shard->witness;
    if (witness->has_news && shard_now(shard).ns >= witness->writes_next.ns) {
        witness->writes_next = instant_after_ms(shard_now(shard), WITNESS_WRITE_MS);
        witness->has_news = false;
        write_down(shard);
    }
}
