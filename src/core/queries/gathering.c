#include "queries/gathering.h"

#include "queries/listing.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

void *gathering_new(struct shard *shard, const struct gathering_kind *kind, size_t bytes, const struct origin *origin,
                    uint32_t deadline_ms) {
    ENSURE(bytes >= sizeof(struct gathering));
    const struct blob memory = blob_take(&shard->blobs, bytes);
    struct gathering *gathering = memset(memory.data, 0, bytes);
    *gathering = (struct gathering){.memory = memory,
                                    .kind = kind,
                                    .id = ++shard->listing->next_id,
                                    .origin = *origin,
                                    .deadline = instant_after_ms(shard_now(shard), deadline_ms)};
    list_push_back(&shard->listing->gatherings, &gathering->link);
    return gathering;
}

static void gathering_free(struct shard *shard, struct gathering *gathering) {
    struct blob memory = gathering->memory;
    if (gathering->kind->release != NULL) {
        gathering->kind->release(shard, gathering);
    }
    list_remove(&gathering->link);
    buffer_release(&gathering->answers);
    blob_give(&shard->blobs, &memory);
}

void gatherings_release(struct shard *shard) {
    for (struct list_node *node; (node = list_first(&shard->listing->gatherings)) != NULL;) {
        gathering_free(shard, CONTAINER_OF(node, struct gathering, link));
    }
}

void *gathering_find(const struct shard *shard, uint64_t id) {
    struct list_node *node = list_first(&shard->listing->gatherings);
    while (node != NULL && CONTAINER_OF(node, struct gathering, link)->id != id) {
        node = list_next(&shard->listing->gatherings, node);
    }
    ENSURE(node != NULL);
    return CONTAINER_OF(node, struct gathering, link);
}

/* ---- answers ---- */

static void count_answer(struct shard *shard, struct gathering *gathering, bool suffices) {
    ENSURE(gathering->awaited > 0);
    gathering->awaited--;
    if (!gathering->is_finished && (gathering->awaited == 0 || suffices)) {
        gathering->kind->conclude(shard, gathering);
    } else if (gathering->awaited == 0) {
        gathering_free(shard, gathering);
    }
}

static void on_answer(struct shard *shard, uint64_t id, const struct result *result) {
    struct gathering *gathering = gathering_find(shard, id);
    const bool is_good = result->outcome == OUTCOME_DONE;
    if (is_good && !gathering->is_finished) {
        buffer_append_view(&gathering->answers, result->object);
    }
    gathering->lacks_answer |= !is_good;
    gathering->was_busy |= result->outcome == OUTCOME_BUSY;
    count_answer(shard, gathering,
                 is_good && gathering->kind->suffices != NULL && gathering->kind->suffices(gathering, result->object));
}

void gathering_hold(struct gathering *gathering) {
    gathering->awaited++;
}

void gathering_end_hold(struct shard *shard, struct gathering *gathering) {
    count_answer(shard, gathering, false);
}

/* ---- questions ---- */

static const struct requester requester = {.answer = on_answer};

uint32_t gathering_left_ms(const struct shard *shard, const struct gathering *gathering) {
    const uint64_t now = shard_now(shard).ns;
    return gathering->deadline.ns > now ? (uint32_t)((gathering->deadline.ns - now) / NS_PER_MS) : 0;
}

struct operation gathering_operation(struct shard *shard, const struct share_ask *ask, uint32_t deadline_ms) {
    struct buffer *question = &shard->listing->question;
    buffer_clear(question);
    share_ask_encode(question, ask);
    return (struct operation){.kind = OPERATION_LIST, .deadline_ms = deadline_ms, .value = buffer_view(question)};
}

/* A bit for each shard that the question concerns. */
static uint64_t shards_asked(const struct shard *shard, const struct share_ask *ask) {
    static_assert(LIMIT_SHARDS <= 64);
    const uint64_t all = UINT64_MAX >> (64 - shard->options.shard_count);
    uint64_t shards = ask->question == SHARE_THREADS ? all : 0;
    for (uint32_t bit = 0; shards != all && bit < 8 * ask->asked.size; bit++) {
        if (bitmap_has(ask->asked, bit)) {
            shards |= UINT64_C(1) << shard_of_partition(shard, (struct partition){(uint16_t)(ask->first + bit)});
        }
    }
    return shards;
}

void gathering_ask(struct shard *shard, struct gathering *gathering, struct member_index member,
                   const struct share_ask *ask) {
    const struct origin origin = origin_of(&requester, gathering->id);
    const uint32_t left_ms = gathering_left_ms(shard, gathering);
    ENSURE(gathering->awaited > 0);
    if (!member_index_equal(member, shard->self)) {
        const struct operation operation = gathering_operation(shard, ask, left_ms);
        gathering->awaited++;
        router_ask_member(shard, &operation, &origin, member);
        return;
    }
    for (uint64_t shards = shards_asked(shard, ask); shards != 0; shards &= shards - 1) {
        const uint32_t index = (uint32_t)__builtin_ctzll(shards);
        gathering->awaited++;
        if (index == shard->options.shard_index) {
            gathering->kind->answer_here(shard, ask, &origin);
        } else {
            const struct operation operation = gathering_operation(shard, ask, left_ms);
            router_ask_shard(shard, &operation, &origin, index);
        }
    }
}

void gathering_ask_own_shards(struct shard *shard, struct gathering *gathering, const struct share_ask *ask) {
    gathering_hold(gathering);
    gathering_ask(shard, gathering, shard->self, ask);
    gathering_end_hold(shard, gathering);
}

/* ---- results ---- */

void gathering_finish(struct shard *shard, struct gathering *gathering, const struct result *result) {
    const struct origin origin = gathering->origin;
    ENSURE(!gathering->is_finished);
    gathering->is_finished = true;
    if (gathering->awaited == 0) {
        gathering_free(shard, gathering);
    }
    origin_answer(shard, &origin, result);
}

void gathering_refuse(struct shard *shard, struct gathering *gathering, enum outcome outcome, const char *detail) {
    gathering_finish(shard, gathering, &(struct result){.outcome = outcome, .detail = view_of_string(detail)});
}

void gathering_finish_listing(struct shard *shard, struct gathering *gathering, const struct listing_answer *answer) {
    buffer_clear(&shard->encoded);
    listing_answer_encode(&shard->encoded, answer);
    gathering_finish(shard, gathering,
                     &(struct result){.outcome = OUTCOME_DONE, .object = buffer_view(&shard->encoded)});
}

void gathering_pass_on(struct shard *shard, struct gathering *gathering) {
    const struct view answers = arena_copy(&shard->scratch, buffer_view(&gathering->answers));
    gathering_finish(shard, gathering, &(struct result){.outcome = OUTCOME_DONE, .object = answers});
}
