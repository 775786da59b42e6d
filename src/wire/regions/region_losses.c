#include "wire/regions/region_losses.h"

#include "base/hashing/hash.h"
#include "base/limits.h"

/* A later loss must be able to count up from any time that is let in. */
#define LOST_MS_LIMIT (UINT64_MAX >> 8)

static_assert(LIMIT_REGIONS <= 8, "each region has a bit in `with_keys`");
static_assert((int)LIMIT_REGIONS <= (int)TABLE_LOSSES_MAX, "each region has a time of its own");

static struct partition id_of(struct view region) {
    return (struct partition){(uint16_t)hash64(region, 0)};
}

uint64_t region_losses_in(const struct region_losses *losses, struct view region) {
    return table_losses_in(&losses->times, id_of(region));
}

bool region_losses_is_empty(const struct region_losses *losses) {
    return losses->with_keys == 0 && table_losses_latest(&losses->times) == 0;
}

bool region_losses_add(struct region_losses *losses, struct view region, uint64_t lost_ms) {
    return table_losses_add(&losses->times, id_of(region), lost_ms);
}

bool region_losses_merge(struct region_losses *losses, const struct region_losses *other) {
    const bool has_new_region = (other->with_keys & ~losses->with_keys) != 0;
    losses->with_keys |= other->with_keys;
    return table_losses_merge(&losses->times, &other->times) || has_new_region;
}

void region_losses_encode(struct buffer *buffer, const struct region_losses *losses) {
    write_u8(buffer, losses->with_keys);
    table_losses_encode(buffer, &losses->times);
}

struct region_losses region_losses_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct region_losses losses = {.with_keys = read_u8(&reader)};
    losses.times = table_losses_decode(read_bytes(&reader, reader_left(&reader)), LOST_MS_LIMIT);
    return losses.times.everywhere_ms < LOST_MS_LIMIT ? losses : (struct region_losses){0};
}
