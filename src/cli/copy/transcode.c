#include "cli/copy/transcode.h"

#include "cli/copy/value_writer.h"

static void transcode(struct live_value live, struct rdb_dialect dialect, struct key_copy *copy, struct arena *arena) {
    struct rdb_output output = {.job = live.gramme->job, .descriptor = -1};
    const struct value_source source = value_source_of_live(&live);
    const struct written_value written = value_write(&output, dialect, &source);
    if (written.outcome == VALUE_WRITTEN) {
        struct arena scratch = {0};
        struct rdb_reader reader =
            rdb_reader_of(rdb_input_of(arena_copy(arena, buffer_view(&output.bytes)), written.version), &scratch);
        copy->type = (uint8_t)rdb_read_fixed(&reader, 1);
        key_copy_parse(copy, &reader);
        ENSURE(rdb_ok(&reader));
        arena_release(&scratch);
    } else if (written.outcome == VALUE_NEEDS_FIELD_TTLS) {
        key_copy_refuse(copy, "it has fields with a TTL, which need Redis 7.4 or Valkey 9");
    } else {
        copy->state = COPY_ABSENT;
    }
    buffer_release(&output.bytes);
}

void transcode_copies(struct remote *gramme, const struct remote *target, uint32_t database, struct key_copy *copies,
                      size_t count, struct arena *arena) {
    const struct rdb_dialect dialect = {target->rdb_version, target->omits_listpack_padding};
    for (struct key_copy *copy = copies; copy < copies + count && job_ok(gramme->job); copy++) {
        if (key_copy_exists_at(copy, 0) && !dump_suits_all(copy)) {
            transcode((struct live_value){gramme, database, copy}, dialect, copy, arena);
        }
    }
}
