#include "front/scripts/script_copy.h"

#include "front/scripts/lookup.h"
#include "front/threads.h"
#include "wire/operations/listing_message.h"

static void take_page(void *self, uint64_t token, const struct result *result) {
    struct front *front = self;
    struct script_copy *copy = &front->script_copy;
    struct listing_answer answer;
    (void)token;
    if (copy->state == SCRIPT_COPY_FLUSHED) {
        return;
    }
    if (result->outcome != OUTCOME_DONE || !listing_answer_decode(result->object, &answer)) {
        copy->state = SCRIPT_COPY_HAS_MORE;
        return;
    }
    copy->state = SCRIPT_COPY_IDLE;
    copy->page++;
    struct reader threads = reader_of(answer.keys);
    for (struct view page; threads_read(&threads, &page);) {
        struct reader texts = reader_of(page);
        copy->state = read_u8(&texts) != 0 ? SCRIPT_COPY_HAS_MORE : copy->state;
        for (struct view text; threads_read(&texts, &text);) {
            lookup_keep(front, text, TEXT_LOADED);
        }
    }
}

static uint32_t count_usable_peers(const struct shard *core) {
    const struct cluster_view cluster = core_cluster(core);
    uint32_t count = 0;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(cluster.ring); member.value++) {
        count += !member_index_equal(member, cluster.self) && core_member(core, member).is_entry_candidate ? 1 : 0;
    }
    return count;
}

void script_copy_tick(struct front *front) {
    struct script_copy *copy = &front->script_copy;
    struct shard *core = front->port.core;
    if (front->options.shard_index != 0) {
        return;
    }
    const uint32_t peers = count_usable_peers(core);
    if (copy->state == SCRIPT_COPY_IDLE && peers > copy->nodes_asked) {
        *copy = (struct script_copy){
            .state = SCRIPT_COPY_HAS_MORE, .nodes_asked = peers, .client = {.self = front, .complete = take_page}};
    }
    if (copy->state == SCRIPT_COPY_HAS_MORE) {
        struct buffer question = {0};
        write_u8(&question, THREAD_LOADED_TEXTS);
        write_u32(&question, copy->page);
        const struct operation operation =
            threads_operation_for_all(front, front->options.deadline_ms, buffer_view(&question));
        buffer_release(&question);
        copy->state = SCRIPT_COPY_ASKING;
        core_submit(core, &copy->client, &operation, 0);
    }
}
