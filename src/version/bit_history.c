#include "version/bit_history.h"

#include "base/codec.h"
#include "base/limits.h"
#include "base/numbers.h"
#include "base/sort.h"

/* value = string, entry*, u64 origin, u64 replaced, u64 began, u64 forgotten, u32 entries, u8 widths
 * entry = u64 timestamp, u64 (first bit << 37 | (bits - 1) << 10 | tag)          ascending by both numbers
 *
 * A value is made before it gets its timestamp, so OWN_TIME stands for that timestamp. The tag is a hash of the written
 * bytes, which orders concurrent writes of one range that have equal timestamps. */
enum {
    ENTRY_BYTES = 16,
    FOOTER_BYTES = 37,
    TAG_BITS = 10,
    PLACE_BITS = 27,
    STRING_BYTES_PER_ENTRY = 256,
    BURST_MS = 10 * 1000,
    VALUE_BYTES_MAX = (LIMIT_VALUE_BYTES + LIMIT_RESTORED_BYTES) / 2, /* so that a backup of it can be restored */
};

#define OWN_TIME UINT64_MAX

static_assert(LIMIT_VALUE_BYTES <= (1 << PLACE_BITS) / 8, "an entry can name any range of a string");

/* The values are stored, and a join takes the greater one. */
enum widths { ONLY_BITS = 0, HAS_FIELDS = 1, HAS_FORGOTTEN_FIELDS = 2 };

struct entry {
    uint64_t time;
    uint64_t place;
};

struct history {
    struct view string;
    struct view stored_entries;
    struct entry *entries; /* only history_of() sets these */
    size_t count;
    uint64_t origin;    /* a hash of the string that the first edit found */
    uint64_t replaced;  /* the timestamp of that string, or of the deleted or expired value in its place */
    uint64_t began;     /* the timestamp of the first edit */
    uint64_t forgotten; /* all entries are later */
    enum widths widths;
};

static struct bit_range range_of(struct entry entry) {
    return (struct bit_range){entry.place >> (PLACE_BITS + TAG_BITS),
                              (entry.place >> TAG_BITS & ((UINT64_C(1) << PLACE_BITS) - 1)) + 1};
}

static int compare_entries(struct entry a, struct entry b) {
    return a.time != b.time ? compare_u64(a.time, b.time) : compare_u64(a.place, b.place);
}

/* ---- encoding ---- */

/* False if the value has no history, or lacks its bytes. */
static bool read_footer(const struct value *value, struct history *ret_history) {
    if (!value_has_bit_history(value) || value->bytes.size < FOOTER_BYTES) {
        return false;
    }
    const size_t end = value->bytes.size - FOOTER_BYTES;
    struct reader footer = reader_of(view_slice(value->bytes, end, FOOTER_BYTES));
    struct history history = {.origin = read_u64(&footer)};
    history.replaced = read_u64(&footer);
    history.began = min_u64(read_u64(&footer), value->time.value);
    history.forgotten = min_u64(read_u64(&footer), value->time.value);
    history.count = read_u32(&footer);
    const uint8_t widths = read_u8(&footer);
    if (history.count > end / ENTRY_BYTES || widths > HAS_FORGOTTEN_FIELDS) {
        return false;
    }
    history.widths = (enum widths)widths;
    history.string = view_slice(value->bytes, 0, end - history.count * ENTRY_BYTES);
    history.stored_entries = view_slice(value->bytes, history.string.size, history.count * ENTRY_BYTES);
    *ret_history = history;
    return true;
}

static struct entry stored_entry(const struct history *history, size_t index) {
    uint64_t words[2];
    memcpy(words, history->stored_entries.data + index * ENTRY_BYTES, sizeof(words));
    return (struct entry){le64toh(words[0]), le64toh(words[1])};
}

static bool is_within(struct entry entry, struct view string) {
    return bit_range_end(range_of(entry)) <= 8 * (uint64_t)string.size;
}

/* The value's footer must be readable. */
static struct history history_of(const struct value *value, struct arena *arena) {
    struct history history;
    const bool is_readable = read_footer(value, &history);
    ENSURE(is_readable);
    history.entries = ARENA_ARRAY(arena, struct entry, history.count);
    for (size_t i = 0; i < history.count; i++) {
        const struct entry entry = stored_entry(&history, i);
        history.entries[i] = (struct entry){min_u64(entry.time, value->time.value), entry.place};
    }
    return history;
}

static struct view encode(const struct history *history, struct arena *arena) {
    const size_t entry_bytes = history->count * ENTRY_BYTES;
    uint8_t *bytes = arena_take(arena, entry_bytes + FOOTER_BYTES);
    for (size_t i = 0; i < history->count; i++) {
        const uint64_t words[] = {htole64(history->entries[i].time), htole64(history->entries[i].place)};
        memcpy(bytes + i * ENTRY_BYTES, words, sizeof(words));
    }
    struct buffer footer = {.data = bytes + entry_bytes, .capacity = FOOTER_BYTES};
    write_u64(&footer, history->origin);
    write_u64(&footer, history->replaced);
    write_u64(&footer, history->began);
    write_u64(&footer, history->forgotten);
    write_u32(&footer, (uint32_t)history->count);
    write_u8(&footer, (uint8_t)history->widths);
    return view_of(bytes, entry_bytes + FOOTER_BYTES);
}

struct view bit_history_strip(const struct value *value) {
    struct history history;
    return read_footer(value, &history) ? history.string : value->bytes;
}

bool bit_history_is_whole(const struct value *value) {
    struct history history;
    bool is_whole = read_footer(value, &history);
    for (size_t i = 0; is_whole && i < history.count; i++) {
        is_whole = is_within(stored_entry(&history, i), history.string);
    }
    return is_whole;
}

/* ---- forgetting ---- */

static void forget_until(struct history *history, uint64_t time) {
    history->forgotten = max_u64(history->forgotten, time);
    for (; history->count > 0 && history->entries->time <= history->forgotten; history->entries++, history->count--) {
        history->widths = range_of(*history->entries).count > 1 ? HAS_FORGOTTEN_FIELDS : history->widths;
    }
}

/* A join copies the range of each entry, so the ranges have a limit too. Only overlapping SETRANGEs can reach it. */
static void trim(struct history *history, struct wall_time now) {
    const size_t size = history->string.size;
    const size_t lasting = BIT_HISTORY_ENTRIES + size / STRING_BYTES_PER_ENTRY;
    const size_t room = (VALUE_BYTES_MAX - min_u64(size, LIMIT_VALUE_BYTES)) / ENTRY_BYTES;
    const size_t count_max = min_u64(lasting + BIT_HISTORY_BURST, room);
    const uint64_t bytes_max = 4 * (uint64_t)size + 64 * (uint64_t)count_max;
    uint64_t bytes = 0;
    for (size_t kept = 0; kept < history->count; kept++) {
        const struct entry entry = history->entries[history->count - 1 - kept];
        const bool is_recent = hybrid_time_wall((struct hybrid_time){entry.time}).ms + BURST_MS > now.ms;
        bytes += range_of(entry).count / 8;
        if (kept >= (is_recent ? count_max : min_u64(lasting, count_max)) || bytes > bytes_max) {
            forget_until(history, entry.time);
            return;
        }
    }
}

/* ---- joining ---- */

static bool has_newer_origin(const struct history *a, const struct history *b) {
    return a->replaced != b->replaced ? a->replaced > b->replaced : a->origin > b->origin;
}

const struct value *bit_history_leader(const struct object *object, struct wall_time now) {
    const struct value *leader = object_latest(object);
    struct history newest;
    if (leader == NULL || !value_is_live(leader, now) || !read_footer(leader, &newest)) {
        return NULL;
    }
    for (const struct value *value = object->values; value < object->values + object->value_count; value++) {
        struct history history;
        if (value_is_live(value, now) && read_footer(value, &history) && has_newer_origin(&history, &newest)) {
            leader = value;
            newest = history;
        }
    }
    return leader;
}

bool bit_history_joins(const struct value *leader, const struct value *sibling, struct wall_time now) {
    struct history a;
    struct history b;
    return sibling != leader && value_is_live(sibling, now) && read_footer(leader, &a) && read_footer(sibling, &b) &&
           a.origin == b.origin && (b.replaced == a.replaced || b.began > a.replaced);
}

static struct history join_two(struct history a, struct history b, bool wants_string, struct arena *arena) {
    const uint64_t forgotten[] = {a.forgotten, b.forgotten};
    const size_t size = wants_string ? max_u64(a.string.size, b.string.size) : 0;
    uint8_t *string = arena_take(arena, size);
    forget_until(&a, forgotten[1]);
    forget_until(&b, forgotten[0]);
    struct history joined = {
        .string = view_of(string, size),
        .entries = ARENA_ARRAY(arena, struct entry, a.count + b.count),
        .origin = a.origin,
        .replaced = max_u64(a.replaced, b.replaced),
        .began = min_u64(a.began, b.began),
        .forgotten = a.forgotten,
        .widths = a.widths > b.widths ? a.widths : b.widths,
    };
    if (size > 0) {
        const struct view strings[] = {a.string, b.string};
        const bool unites = joined.widths != HAS_FORGOTTEN_FIELDS;
        bits_combine(BITS_OR, &strings[unites || forgotten[0] >= forgotten[1] ? 0 : 1], unites ? 2 : 1, string, size);
    }
    for (size_t i = 0, j = 0; i < a.count || j < b.count;) {
        const int order = i == a.count ? 1 : j == b.count ? -1 : compare_entries(a.entries[i], b.entries[j]);
        const struct entry entry = order <= 0 ? a.entries[i] : b.entries[j];
        const struct view source = order <= 0 ? a.string : b.string;
        if (size > 0 && is_within(entry, source)) {
            bits_copy(string, source, range_of(entry));
        }
        joined.entries[joined.count++] = entry;
        i += order <= 0 ? 1 : 0;
        j += order >= 0 ? 1 : 0;
    }
    return joined;
}

static struct history join_siblings(const struct object *object, const struct value *leader, struct wall_time now,
                                    bool wants_string, struct arena *arena) {
    struct history joined = history_of(leader, arena);
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (bit_history_joins(leader, &object->values[i], now)) {
            joined = join_two(joined, history_of(&object->values[i], arena), wants_string, arena);
        }
    }
    return joined;
}

struct view bit_history_join(const struct object *object, const struct value *leader, struct wall_time now,
                             struct arena *arena) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (bit_history_joins(leader, &object->values[i], now)) {
            return join_siblings(object, leader, now, true, arena).string;
        }
    }
    return bit_history_strip(leader);
}

/* ---- writing ---- */

/* A counter changes the string that is shown, so a write on top of one has a new origin. */
static struct history history_before(const struct object *object, const struct value *shown, struct wall_time now,
                                     struct arena *arena) {
    const struct value *leader = bit_history_leader(object, now);
    bool continues = shown != NULL && leader != NULL;
    for (uint32_t i = 0; continues && i < object->value_count; i++) {
        continues = !value_is_counter(&object->values[i]);
    }
    if (continues) {
        return join_siblings(object, leader, now, false, arena);
    }
    const struct value *found = shown != NULL ? shown : object_latest(object);
    return (struct history){.origin = shown != NULL && shown->bytes.size > 0 ? shown->hash.low : 0,
                            .replaced = found != NULL ? found->time.value : 0,
                            .began = OWN_TIME};
}

static int compare_ranges(const void *a, const void *b) {
    return compare_u64(((const struct bit_range *)a)->first, ((const struct bit_range *)b)->first);
}

/* Leaves the ranges that have changed, sorted and without overlaps. */
static void keep_changed_ranges(struct bit_write *write, struct arena *arena) {
    const struct view before = write->before != NULL ? write->before->bytes : (struct view){0};
    struct bit_range *ranges = sort_stable(write->ranges, write->range_count, sizeof(*ranges), compare_ranges, arena);
    size_t count = 0;
    for (size_t i = 0; i < write->range_count; i++) {
        const struct bit_range range = ranges[i];
        if (!bits_differ(before, write->after, range)) {
            continue;
        }
        if (count > 0 && range.first < bit_range_end(ranges[count - 1])) {
            struct bit_range *last = &ranges[count - 1];
            last->count = max_u64(last->count, bit_range_end(range) - last->first);
        } else {
            ranges[count++] = range;
        }
    }
    write->ranges = ranges;
    write->range_count = count;
}

/* The index of the first range that ends after that bit. */
static size_t find_range(const struct bit_write *write, uint64_t bit) {
    size_t low = 0;
    size_t high = write->range_count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const bool is_before = bit_range_end(write->ranges[middle]) <= bit;
        low = is_before ? middle + 1 : low;
        high = is_before ? high : middle;
    }
    return low;
}

static struct entry entry_of(struct bit_range range, struct view string) {
    const size_t first = range.first / 8;
    const uint64_t hash = hash64(view_slice(string, first, (bit_range_end(range) + 7) / 8 - first), 0);
    return (struct entry){OWN_TIME, range.first << (PLACE_BITS + TAG_BITS) | (range.count - 1) << TAG_BITS |
                                        hash >> (64 - TAG_BITS)};
}

struct view bit_history_after(const struct object *object, struct bit_write write, struct wall_time now,
                              struct arena *arena) {
    const struct history old = history_before(object, write.before, now, arena);
    keep_changed_ranges(&write, arena);
    struct history history = old;
    history.string = write.after;
    history.entries = ARENA_ARRAY(arena, struct entry, old.count + write.range_count);
    history.count = 0;
    bool *replaces_entry = ARENA_ZEROED(arena, bool, write.range_count);
    for (size_t i = 0; i < write.range_count; i++) {
        history.widths = history.widths == ONLY_BITS && write.ranges[i].count > 1 ? HAS_FIELDS : history.widths;
    }
    for (size_t i = 0; i < old.count; i++) {
        const struct bit_range range = range_of(old.entries[i]);
        const size_t at = find_range(&write, range.first);
        if (at < write.range_count && write.ranges[at].first <= range.first &&
            bit_range_end(range) <= bit_range_end(write.ranges[at])) {
            replaces_entry[at] = true;
        } else {
            history.entries[history.count++] = old.entries[i];
        }
    }
    for (size_t i = 0; i < write.range_count; i++) {
        const struct bit_field first_bit = {.offset = write.ranges[i].first, .width = 1};
        if (history.widths != ONLY_BITS || replaces_entry[i] || bits_load(write.after, first_bit) == 0) {
            history.entries[history.count++] = entry_of(write.ranges[i], write.after);
        }
    }
    trim(&history, now);
    return encode(&history, arena);
}
