#include "tables/recovery/holds.h"

#include "tables/recovery/history.h"
#include "tables/recovery/rebuild.h"

/* By then, the request that has added a hold has created its snapshot, or never will. */
enum { CREATION_MS = 60 * 1000 };

struct hold {
    struct view name; /* these two are the snapshot's */
    uint64_t id;
    uint64_t added_ms;
    uint64_t loss_ms; /* of the source's version */
};

static void write_hold(struct buffer *holds, const struct hold *hold) {
    write_sized(holds, hold->name);
    write_u64(holds, hold->id);
    write_varint(holds, hold->added_ms);
    write_varint(holds, hold->loss_ms);
}

/* Returns false at the end. */
static bool read_hold(struct reader *holds, struct hold *ret_hold) {
    ret_hold->name = read_sized(holds);
    ret_hold->id = read_u64(holds);
    ret_hold->added_ms = read_varint(holds);
    ret_hold->loss_ms = read_varint(holds);
    return !holds->failed;
}

uint32_t holds_count(const struct table *source) {
    struct reader holds = reader_of(source->holds);
    uint32_t count = 0;
    for (struct hold hold; read_hold(&holds, &hold);) {
        count++;
    }
    return count;
}

void holds_add(struct task *task, struct table *source, const struct table *table) {
    struct buffer holds = {0};
    write_bytes(&holds, source->holds);
    write_hold(&holds, &(struct hold){table->name, table_primary(table)->id, task_moment(task).wall.ms,
                                      loss_ms_of_version(source->version)});
    source->holds = arena_adopt(task->arena, &holds);
    source->snapshot_count++;
    history_note_change(source);
}

bool holds_protect(const struct shard *core, const struct table *source, const struct table *table) {
    struct reader holds = reader_of(source != NULL ? source->holds : VIEW(""));
    for (struct hold hold; source != NULL && read_hold(&holds, &hold);) {
        if (hold.id == table_primary(table)->id) {
            return hold.loss_ms >= catalogue_lost_ms(core, region_of_name(source->name));
        }
    }
    return false;
}

static bool is_needed(struct tables *tables, struct task *task, const struct hold *hold) {
    const uint64_t now_ms = task_moment(task).wall.ms;
    struct table *table = NULL;
    task->until = task_moment(task).now; /* the source's other changes must not wait for an unreachable home */
    const struct result result = catalogue_read(&tables->catalogue, task, hold->name, &table);
    task_renew(task);
    if (result.outcome != OUTCOME_DONE) {
        return true;
    }
    if (table != NULL && table_primary(table)->id == hold->id) {
        return table_needs_source(table);
    }
    return now_ms < hold->added_ms + CREATION_MS && hold->added_ms < now_ms + CREATION_MS;
}

bool holds_release(struct tables *tables, struct task *task, const struct table *source) {
    struct reader holds = reader_of(source->holds);
    struct buffer kept = {0};
    bool has_found = false;
    for (struct hold hold; read_hold(&holds, &hold);) {
        if (has_found || is_needed(tables, task, &hold)) {
            write_hold(&kept, &hold);
        } else {
            has_found = true;
        }
    }
    struct table changed = *source;
    changed.holds = arena_adopt(task->arena, &kept);
    if (has_found) {
        changed.snapshot_count--;
        history_note_change(&changed);
        (void)catalogue_swap(&tables->catalogue, task, source->name, table_encode(source, task->arena),
                             table_encode(&changed, task->arena));
    }
    return has_found;
}
