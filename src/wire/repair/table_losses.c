#include "wire/repair/table_losses.h"

#include "base/numbers.h"

/* Returns `count` if the partition has no time of its own. */
static size_t place_of(const struct table_losses *losses, struct partition partition) {
    size_t place = 0;
    while (place < losses->count && losses->partitions[place].value != partition.value) {
        place++;
    }
    return place;
}

uint64_t table_losses_in(const struct table_losses *losses, struct partition partition) {
    const size_t place = place_of(losses, partition);
    return place < losses->count ? losses->lost_ms[place] : losses->everywhere_ms;
}

uint64_t table_losses_latest(const struct table_losses *losses) {
    uint64_t latest_ms = losses->everywhere_ms;
    for (size_t i = 0; i < losses->count; i++) {
        latest_ms = max_u64(latest_ms, losses->lost_ms[i]);
    }
    return latest_ms;
}

bool table_losses_add_everywhere(struct table_losses *losses, uint64_t lost_ms) {
    if (lost_ms <= losses->everywhere_ms) {
        return false;
    }
    struct table_losses later = {.everywhere_ms = lost_ms};
    for (size_t i = 0; i < losses->count; i++) {
        if (losses->lost_ms[i] > lost_ms) {
            later.partitions[later.count] = losses->partitions[i];
            later.lost_ms[later.count++] = losses->lost_ms[i];
        }
    }
    *losses = later;
    return true;
}

/* A full list makes room by extending the oldest loss to all partitions. */
bool table_losses_add(struct table_losses *losses, struct partition partition, uint64_t lost_ms) {
    if (lost_ms <= table_losses_in(losses, partition)) {
        return false;
    }
    if (place_of(losses, partition) == TABLE_LOSSES_MAX) {
        uint64_t oldest_ms = lost_ms;
        for (size_t i = 0; i < losses->count; i++) {
            oldest_ms = min_u64(oldest_ms, losses->lost_ms[i]);
        }
        (void)table_losses_add_everywhere(losses, oldest_ms);
    }
    if (lost_ms > losses->everywhere_ms) {
        const size_t place = place_of(losses, partition);
        ENSURE(place < TABLE_LOSSES_MAX);
        losses->count += place == losses->count ? 1 : 0;
        losses->partitions[place] = partition;
        losses->lost_ms[place] = lost_ms;
    }
    ENSURE(table_losses_in(losses, partition) == lost_ms);
    return true;
}

bool table_losses_merge(struct table_losses *losses, const struct table_losses *other) {
    bool has_risen = table_losses_add_everywhere(losses, other->everywhere_ms);
    for (size_t i = 0; i < other->count; i++) {
        has_risen |= table_losses_add(losses, other->partitions[i], other->lost_ms[i]);
    }
    return has_risen;
}

void table_losses_encode(struct buffer *buffer, const struct table_losses *losses) {
    write_varint(buffer, losses->everywhere_ms);
    for (size_t i = 0; i < losses->count; i++) {
        write_u16(buffer, losses->partitions[i].value);
        write_varint(buffer, losses->lost_ms[i] - losses->everywhere_ms);
    }
}

struct table_losses table_losses_decode(struct view bytes, uint64_t latest_ms) {
    struct reader reader = reader_of(bytes);
    struct table_losses losses = {.everywhere_ms = read_varint(&reader)};
    reader_require(&reader, losses.everywhere_ms <= latest_ms);
    while (!reader.failed && reader_left(&reader) > 0) {
        const struct partition partition = {read_u16(&reader)};
        const uint64_t later_ms = read_varint(&reader);
        reader_require(&reader, losses.count < TABLE_LOSSES_MAX && later_ms <= latest_ms - losses.everywhere_ms &&
                                    table_losses_add(&losses, partition, losses.everywhere_ms + later_ms));
    }
    return reader.failed ? (struct table_losses){.everywhere_ms = latest_ms} : losses;
}
