#include "tables/streams/remnant.h"

#include "tables/programs.h"
#include "tables/streams/records.h"
#include "tables/space.h"
#include "tables/streams/streams.h"

uint64_t remnant_needed_until_ms(const struct table *table, uint64_t now_ms, struct arena *arena) {
    const struct stream_list streams = streams_readable(table, now_ms, arena);
    if (streams.count == 0 || table_is_remnant(table)) {
        return 0;
    }
    return (streams.all[0].ended_ms != 0 ? streams.all[0].ended_ms : now_ms) + STREAM_KEEPS_MS;
}

/* Shards, records and the state row are neighbours. Every removal comes with the state, so no replica of the bucket can
 * lack rows without knowing why. */
bool remnant_empty_some(struct bucket *bucket) {
    const struct row_range ranges[] = {
        {.first = VIEW("A"), .end = rows_of_kind(ROW_SHARD, 0, bucket->call->memory).first},
        {.first = row_after(STATE_ROW, bucket->call->memory), .end = VIEW("\xff")}};
    const struct bucket_state old = bucket->state;
    bucket->state = (struct bucket_state){.version = old.version,
                                          .next_record = old.next_record,
                                          .outbox_head = old.outbox_tail,
                                          .outbox_tail = old.outbox_tail,
                                          .neighbour = old.neighbour,
                                          .is_backup = true,
                                          .is_emptied = true};
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        if (bucket_read_page(bucket, ranges[i]).total > 0) {
            rows_add_removal(&bucket->changes, ranges[i].first, ranges[i].end);
            bucket->stored_state = VIEW("");
            return true;
        }
    }
    return false;
}

struct result remnant_empty(struct task *task, const struct table *remnant) {
    enum { BUCKETS_AT_ONCE = 16 };
    const struct upkeep_request request = {.scope = UPKEEP_EMPTIES};
    struct arena *lasting = task->arena;
    struct arena of_round = {0};
    uint32_t buckets[BUCKETS_AT_ONCE];
    uint32_t count = 0;
    bool has_failed = false;
    task->arena = &of_round;
    for (uint32_t next = 0; !has_failed && (count > 0 || next < table_buckets(remnant)); arena_reset(&of_round)) {
        while (count < BUCKETS_AT_ONCE && next < table_buckets(remnant)) {
            buckets[count++] = next++;
        }
        const uint32_t submitted = count;
        struct submission *steps = ARENA_ARRAY(task->arena, struct submission, submitted);
        for (uint32_t i = 0; i < submitted; i++) {
            steps[i].operation = upkeep_operation(remnant, buckets[i], &request, task->arena);
        }
        task_renew(task);
        task_submit(task, steps, submitted);
        count = 0;
        for (uint32_t i = 0; i < submitted; i++) {
            const struct result *result = &steps[i].result;
            has_failed |= result->outcome != OUTCOME_DONE || program_status(result->object) != BUCKET_DONE;
            buckets[count] = buckets[i];
            count += program_reply_has_more(result->object) ? 1 : 0;
        }
    }
    task->arena = lasting;
    arena_release(&of_round);
    return (struct result){.outcome = has_failed ? OUTCOME_BUSY : OUTCOME_DONE};
}

bool remnant_must_yield(struct task *task, const struct table *table) {
    const struct shard *core = task->scheduler->core;
    if (!table_is_remnant(table) || task_moment(task).wall.ms < table->created_ms + REMNANT_GRACE_MS ||
        !space_refuses_clients(core)) {
        return false;
    }
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        if (space_room_of_key(core, bucket_key(table, table_primary(table), bucket, task->arena)) == 0) {
            return true;
        }
    }
    return false;
}
