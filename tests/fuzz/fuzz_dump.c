/* RESTORE's payload: of any bytes with a right checksum, since everybody can make one, nothing is read that was not
 * there; and what was read is written so that it is read again. */
#include "base/ensure.h"
#include "base/limits.h"
#include "rdb/format.h"
#include "rdb/payload.h"
#include "types/redis_payload.h"

#include <stddef.h>
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *read_payload(struct view payload, struct arena *arena, struct redis_value *ret_value) {
    struct rng rng;
    rng_init(&rng, 1);
    return redis_payload_read(payload, &(struct payload_context){.now = {1000}, .rng = &rng, .arena = arena},
                              ret_value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct arena arena = {0};
    struct buffer sealed = {0};
    struct redis_value value;
    (void)read_payload(view_of(data, size), &arena, &value);
    buffer_append_view(&sealed, view_of(data, size));
    rdb_payload_finish(&sealed, RDB_VERSION_REDIS_8_8);
    if (read_payload(arena_copy(&arena, buffer_view(&sealed)), &arena, &value) == NULL && !value.has_groups) {
        ENSURE(value.string.size <= LIMIT_VALUE_BYTES);
        buffer_clear(&sealed);
        redis_payload_write(&sealed, &value);
        struct view written = arena_copy(&arena, buffer_view(&sealed));
        ENSURE(read_payload(written, &arena, &value) == NULL);
        buffer_clear(&sealed);
        redis_payload_write(&sealed, &value);
        ENSURE(view_equal(written, buffer_view(&sealed)));
    }
    buffer_release(&sealed);
    arena_release(&arena);
    return 0;
}
