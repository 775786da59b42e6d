#include "tables/layout.h"

#include "items/text.h"
#include "ring/regional_key.h"

enum { PARTITION_KEY_BYTES_MAX = 2048, SORT_KEY_BYTES_MAX = 1024, SLOTS = 16384, PAGE_BYTES = 1024 * 1024 };

static void write_big_endian(struct buffer *buffer, uint64_t number, size_t bytes) {
    while (bytes-- > 0) {
        write_u8(buffer, (uint8_t)(number >> 8 * bytes));
    }
}

/* ---- keys of the store ---- */

static struct view key_prefix(const struct table *table, struct arena *arena) {
    return regional_key_prefix(region_of_name(table->name), arena);
}

struct view catalogue_key(struct view region, struct arena *arena) {
    return FORMAT(arena, "%catalogue", regional_key_prefix(region, arena));
}

struct view token_key(const struct table *table, struct view token, struct arena *arena) {
    return FORMAT(arena, "%token:%", key_prefix(table, arena), token);
}

/* The CRC of a text is linear in its last two bytes, so running it backwards gives the bytes that lead to any slot. */
static uint16_t suffix_for_slot(struct view text, uint16_t slot) {
    enum { POLYNOMIAL = 0x1021 };
    uint16_t state = slot;
    for (int bit = 0; bit < 16; bit++) {
        state = (uint16_t)((state & 1) != 0 ? (state ^ POLYNOMIAL) >> 1 | 0x8000 : state >> 1);
    }
    return state ^ crc16_xmodem(text);
}

static struct view key_in_slot(const struct table *table, uint64_t id, uint64_t bucket, uint64_t slot_offset,
                               struct arena *arena) {
    const struct view name = FORMAT(arena, "%bucket:%:%:..", key_prefix(table, arena),
                                    text_of_integer(arena, (int64_t)id), text_of_integer(arena, (int64_t)bucket));
    const uint16_t suffix = suffix_for_slot(view_slice(name, 0, name.size - 2), (uint16_t)((id + slot_offset) % SLOTS));
    uint8_t *key = memcpy(arena_take(arena, name.size), name.data, name.size);
    key[name.size - 2] = (uint8_t)(suffix >> 8);
    key[name.size - 1] = (uint8_t)suffix;
    return view_of(key, name.size);
}

struct view child_key(const struct table *table, const struct table_index *index, struct split split,
                      struct arena *arena) {
    return key_in_slot(table, index->id, split.id, split.id, arena);
}

struct view bucket_key(const struct table *table, const struct table_index *index, uint32_t bucket,
                       struct arena *arena) {
    index = index->kind == INDEX_LOCAL ? table_primary(table) : index;
    return bucket < table->bucket_count
               ? key_in_slot(table, index->id, bucket, bucket * SLOTS / table->bucket_count, arena)
               : child_key(table, index, directory_origin(table, index, bucket), arena);
}

bool bucket_key_id(struct view key, uint64_t *ret_id) {
    struct view rest = regional_key_rest(key);
    rest = view_starts_with(rest, VIEW("bucket:")) ? view_from(rest, VIEW("bucket:").size) : VIEW("");
    return view_to_uint64(view_slice(rest, 0, view_find(rest, ':')), ret_id);
}

struct view bucket_key_for_reads(const struct table *table, const struct table_index *index, uint32_t bucket,
                                 struct arena *arena) {
    const struct table_index previous = {.kind = INDEX_GLOBAL, .id = index->previous_id, .splits = index->splits};
    return bucket_key(table, previous.id != 0 ? &previous : index, bucket, arena);
}

uint32_t partition_key_hash(const struct table_index *index, const struct attribute *values) {
    uint64_t hash = 0;
    for (uint32_t i = 0; i < index->partition_key_count; i++) {
        hash = hash64(values[i].bytes, hash);
    }
    return (uint32_t)(hash >> 32);
}

uint32_t hash_of_item(const struct table_index *index, struct attribute item) {
    struct attribute values[KEY_PARTS_MAX];
    for (uint32_t i = 0; i < index->partition_key_count; i++) {
        values[i] = attribute_get(item, index->keys[i].name);
    }
    return partition_key_hash(index, values);
}

/* It uses other bits of the hash than the bucket does. */
uint64_t partition_key_footprint(struct attribute value) {
    enum { BITS = 64 };
    const uint64_t hash = hash64(value.bytes, 0);
    return UINT64_C(1) << hash % BITS | UINT64_C(1) << hash / BITS % BITS;
}

uint64_t item_footprint(const struct table *table, struct attribute item) {
    return partition_key_footprint(attribute_get(item, table_primary(table)->keys[0].name));
}

uint32_t bucket_of_item(const struct table *table, const struct table_index *index, struct attribute item) {
    return directory_find(table, index, hash_of_item(index, item)).bucket;
}

/* ---- names of rows ---- */

static void write_index_start(struct buffer *name, const struct table_index *index) {
    write_u8(name, index->kind == INDEX_LOCAL ? ROW_LOCAL : ROW_ITEM);
    if (index->kind == INDEX_LOCAL) {
        write_u8(name, (uint8_t)index->id);
    }
}

static void write_key(struct buffer *name, struct attribute value, bool is_whole) {
    if (value.type == ATTRIBUTE_NUMBER) {
        write_bytes(name, value.bytes);
        return;
    }
    for (struct view rest = value.bytes; rest.size > 0;) {
        const size_t zero = view_find(rest, 0);
        write_bytes(name, view_slice(rest, 0, zero));
        if (zero == rest.size) {
            break;
        }
        write_bytes(name, VIEW("\x00\xff"));
        rest = view_slice(rest, zero + 1, rest.size - zero - 1);
    }
    if (is_whole) {
        write_bytes(name, VIEW("\x00\x01"));
    }
}

static size_t key_bytes_max(bool is_partition_key) {
    return is_partition_key ? PARTITION_KEY_BYTES_MAX : SORT_KEY_BYTES_MAX;
}

/* The attributes of one key share its size limit. Returns the size of those that come before `place`. */
static size_t key_bytes_before(const struct table_index *index, uint32_t place, struct attribute item) {
    size_t bytes = 0;
    for (uint32_t i = place < index->partition_key_count ? 0 : index->partition_key_count; i < place; i++) {
        bytes += attribute_get(item, index->keys[i].name).bytes.size;
    }
    return bytes;
}

static bool write_keys(struct buffer *name, const struct table_index *index, struct attribute item) {
    for (uint32_t i = 0; i < index->key_count; i++) {
        const struct attribute value = attribute_get(item, index->keys[i].name);
        if (value.type != index->keys[i].type || value.bytes.size == 0 ||
            key_bytes_before(index, i, item) + value.bytes.size > key_bytes_max(i < index->partition_key_count)) {
            return false;
        }
        write_key(name, value, true);
    }
    return true;
}

struct view row_of_item(const struct table *table, const struct table_index *index, struct attribute item,
                        struct arena *arena) {
    struct buffer name = {0};
    write_index_start(&name, index);
    write_big_endian(&name, hash_of_item(index, item), sizeof(uint32_t));
    if (!write_keys(&name, index, item) ||
        (index->kind != INDEX_PRIMARY && !write_keys(&name, table_primary(table), item))) {
        buffer_clear(&name);
    }
    return arena_adopt(arena, &name);
}

struct view row_prefix_of_hash(const struct table_index *index, uint64_t hash, struct arena *arena) {
    struct buffer name = {0};
    write_index_start(&name, index);
    if (hash == HASHES) {
        return row_prefix_end(arena_adopt(arena, &name), arena);
    }
    write_big_endian(&name, hash, sizeof(uint32_t));
    return arena_adopt(arena, &name);
}

struct view row_prefix_add(struct view prefix, struct attribute value, bool is_whole, struct arena *arena) {
    struct buffer name = {0};
    write_bytes(&name, prefix);
    write_key(&name, value, is_whole);
    return arena_adopt(arena, &name);
}

/* Every name begins with a letter, so some byte can be raised. */
struct view row_prefix_end(struct view prefix, struct arena *arena) {
    while (prefix.data[prefix.size - 1] == 0xff) {
        prefix.size--;
    }
    uint8_t *end = memcpy(arena_take(arena, prefix.size), prefix.data, prefix.size);
    end[prefix.size - 1]++;
    return view_of(end, prefix.size);
}

struct view row_after(struct view name, struct arena *arena) {
    return FORMAT(arena, "%%", name, VIEW("\0"));
}

struct view row_numbered(enum row_kind kind, uint64_t number, struct view rest, struct arena *arena) {
    struct buffer name = {0};
    write_u8(&name, (uint8_t)kind);
    write_big_endian(&name, number, sizeof(number));
    write_bytes(&name, rest);
    return arena_adopt(arena, &name);
}

struct view row_of_pair(enum row_kind kind, uint64_t first, uint64_t second, struct arena *arena) {
    const uint64_t big_endian = htobe64(second);
    return row_numbered(kind, first, view_of(&big_endian, sizeof(big_endian)), arena);
}

uint64_t row_number(struct view name, size_t which) {
    struct reader reader = reader_of(name);
    (void)read_bytes(&reader, 1 + which * sizeof(uint64_t));
    return __builtin_bswap64(read_u64(&reader));
}

struct view row_item_name(struct view name) {
    struct reader reader = reader_of(name);
    (void)read_bytes(&reader, 1 + sizeof(uint64_t));
    return read_bytes(&reader, reader_left(&reader));
}

struct view row_of_stamp(struct view item_name, struct arena *arena) {
    static_assert(ROW_STAMP + 1 == ROW_ITEM, "the end of the items must lead to the end of the stamps");
    uint8_t *name = arena_take(arena, item_name.size);
    view_store(name, item_name);
    if (item_name.size > 0) {
        name[0]--;
    }
    return view_of(name, item_name.size);
}

uint32_t row_hash(struct view name) {
    struct reader reader = reader_of(name);
    uint8_t kind = read_u8(&reader);
    if (kind == ROW_EXPIRY || kind == ROW_CHANGE || kind == ROW_TOMBSTONE || kind == ROW_TOKEN) {
        (void)read_u64(&reader);
        kind = read_u8(&reader);
    } else if (kind == ROW_LOCAL) {
        (void)read_u8(&reader);
    }
    return kind == ROW_ITEM || kind == ROW_LOCAL || kind == ROW_STAMP ? __builtin_bswap32(read_u32(&reader)) : 0;
}

bool row_is_own_item(struct view name, uint64_t end) {
    return name.size > 0 && name.data[0] == ROW_ITEM && row_hash(name) < end;
}

struct row_range rows_of_kind(enum row_kind kind, uint32_t count_max, struct arena *arena) {
    const uint8_t letter = (uint8_t)kind;
    const struct view first = arena_copy(arena, view_of(&letter, 1));
    return (struct row_range){
        .first = first, .end = row_prefix_end(first, arena), .count_max = count_max, .bytes_max = PAGE_BYTES};
}

/* ---- items ---- */

static bool index_has_key(const struct table_index *index, struct view name) {
    return index_key_place(index, name) < index->key_count;
}

bool index_projects(const struct table *table, const struct table_index *index, struct view name) {
    struct attribute included;
    for (struct reader reader = reader_of(index->included.bytes);
         attribute_next_element(&reader, ATTRIBUTE_LIST, &included);) {
        if (view_equal(included.bytes, name)) {
            return true;
        }
    }
    return index->projection == PROJECTS_ALL || index_has_key(index, name) || index_has_key(table_primary(table), name);
}

struct attribute item_in_indexes(const struct table *table, const struct table_index *const *indexes, size_t count,
                                 struct attribute item, struct arena *arena) {
    bool keeps_all = !attribute_exists(item);
    for (size_t i = 0; i < count; i++) {
        keeps_all = keeps_all || indexes[i]->projection == PROJECTS_ALL;
    }
    if (keeps_all) {
        return item;
    }
    struct buffer kept = {0};
    struct named_attribute entry;
    for (struct reader reader = reader_of(item.bytes); attribute_next_entry(&reader, &entry);) {
        size_t place = 0;
        while (place < count && !index_projects(table, indexes[place], entry.name)) {
            place++;
        }
        if (place < count) {
            write_sized(&kept, entry.name);
            attribute_write(&kept, entry.value);
        }
    }
    return (struct attribute){ATTRIBUTE_MAP, arena_adopt(arena, &kept)};
}

struct attribute item_keys(const struct table *table, const struct table_index *index, struct attribute item,
                           struct arena *arena) {
    struct table_index only_keys = *index;
    only_keys.projection = PROJECTS_KEYS;
    only_keys.included = NO_ATTRIBUTE;
    return item_in_index(table, &only_keys, item, arena);
}

static struct view emptiness_of(struct attribute value) {
    return value.type == ATTRIBUTE_STRING
               ? VIEW("The AttributeValue for a key attribute cannot contain an empty string value.")
               : VIEW("The AttributeValue for a key attribute cannot contain an empty binary value.");
}

struct view key_value_problem(const struct key_attribute *key, bool is_partition_key, struct attribute value,
                              struct arena *arena) {
    if (value.bytes.size == 0) {
        return FORMAT(arena, EMPTY_KEY_PROBLEM "% Key: %", emptiness_of(value), key->name);
    }
    if (value.bytes.size <= key_bytes_max(is_partition_key)) {
        return VIEW("");
    }
    return is_partition_key
               ? VIEW(INVALID_PARAMETER "Size of hashkey has exceeded the maximum size limit of2048 bytes")
               : VIEW(INVALID_PARAMETER "Aggregated size of all range keys has exceeded the size limit of 1024 bytes");
}

struct view key_problem(const struct table *table, const struct table_index *index, struct attribute key,
                        struct arena *arena) {
    const struct view mismatch = VIEW("The provided key element does not match the schema");
    struct view problem = attribute_equal(item_keys(table, index, key, arena), key) ? VIEW("") : mismatch;
    for (uint32_t i = 0; i < index->key_count + table_primary(table)->key_count && problem.size == 0; i++) {
        const uint32_t place = i < index->key_count ? i : i - index->key_count;
        const struct key_attribute *part =
            i < index->key_count ? &index->keys[place] : &table_primary(table)->keys[place];
        const struct attribute value = attribute_get(key, part->name);
        problem = value.type == part->type
                      ? key_value_problem(part, place == 0 || i < index->partition_key_count, value, arena)
                      : mismatch;
    }
    return problem;
}

static struct view primary_key_problem(const struct table_index *primary, uint32_t place, struct attribute value,
                                       struct arena *arena) {
    const struct key_attribute *key = &primary->keys[place];
    if (!attribute_exists(value)) {
        return FORMAT(arena, INVALID_PARAMETER "Missing the key % in the item", key->name);
    }
    if (value.type != key->type) {
        return FORMAT(arena, INVALID_PARAMETER "Type mismatch for key % expected: % actual: %", key->name,
                      attribute_type_name(key->type), attribute_type_name(value.type));
    }
    return key_value_problem(key, place == 0, value, arena);
}

static struct view index_key_problem(const struct table_index *index, uint32_t place, struct attribute item,
                                     struct attribute old, struct arena *arena) {
    const struct key_attribute *key = &index->keys[place];
    const struct attribute value = attribute_get(item, key->name);
    const size_t bytes_before = key_bytes_before(index, place, item);
    const size_t bytes = bytes_before + value.bytes.size;
    const size_t bytes_max = key_bytes_max(place < index->partition_key_count);
    const bool has_outgrown_limit = bytes > bytes_max && bytes_before > key_bytes_before(index, place, old);
    if (!attribute_exists(value) || (attribute_equal(value, attribute_get(old, key->name)) && !has_outgrown_limit)) {
        return VIEW("");
    }
    if (value.type != key->type) {
        return FORMAT(arena, INVALID_PARAMETER "Type mismatch for Index Key % Expected: % Actual: % IndexName: %",
                      key->name, attribute_type_name(key->type), attribute_type_name(value.type), index->name);
    }
    if (value.bytes.size == 0) {
        return FORMAT(arena,
                      EMPTY_KEY_PROBLEM "A value specified for a secondary index key is not "
                                        "supported. % IndexName: %, IndexKey: %",
                      emptiness_of(value), index->name, key->name);
    }
    if (bytes > bytes_max) {
        return FORMAT(
            arena,
            INVALID_PARAMETER "Size limit exceeded for Index Key % Actual Size: % bytes Max Size: % bytes IndexName: %",
            key->name, text_of_integer(arena, (int64_t)bytes), text_of_integer(arena, (int64_t)bytes_max), index->name);
    }
    return VIEW("");
}

struct view item_problem(const struct table *table, struct attribute item, struct attribute old, struct arena *arena) {
    struct view problem = VIEW("");
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        for (uint32_t i = 0; i < index->key_count && index->deleted_in == 0 && problem.size == 0; i++) {
            problem = index->kind == INDEX_PRIMARY
                          ? primary_key_problem(index, i, attribute_get(item, index->keys[i].name), arena)
                          : index_key_problem(index, i, item, old, arena);
        }
    }
    const size_t size = attribute_item_size(item);
    if (problem.size > 0 || size <= ITEM_BYTES_MAX) {
        return problem;
    }
    return size == SIZE_MAX ? VIEW(NESTED_TOO_DEEPLY) : VIEW("Item size has exceeded the maximum allowed size");
}
