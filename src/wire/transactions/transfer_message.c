#include "wire/transactions/transfer_message.h"

#include "version/clock.h"

/* Far more elements than a collection can have, and few enough that their dots are valid. */
#define RANK_MAX (UINT64_C(1) << 48)

/* ---- elements ---- */

void element_list_add(struct buffer *list, struct view name, struct view bytes) {
    uint8_t size[VARINT_BYTES_MOST];
    write_varint(list, (size_t)(varint_store(size, name.size) - size) + name.size + bytes.size);
    write_sized(list, name);
    write_bytes(list, bytes);
}

void element_list_add_expiring(struct buffer *list, struct view name, struct view bytes, struct wall_time expires_at) {
    if (expires_at.ms != 0) {
        write_u8(list, 0);
        write_varint(list, expires_at.ms);
    }
    element_list_add(list, name, bytes);
}

bool element_list_next(struct reader *list, struct listed_element *ret_element) {
    if (list->failed || reader_left(list) == 0) {
        return false;
    }
    ret_element->value = read_sized(list);
    ret_element->expires_at.ms = ret_element->value.size == 0 ? read_varint(list) : 0;
    if (ret_element->expires_at.ms != 0) {
        ret_element->value = read_sized(list);
    }
    struct reader value = reader_of(ret_element->value);
    ret_element->name = read_sized(&value);
    ret_element->bytes = read_bytes(&value, reader_left(&value));
    list->failed = list->failed || value.failed;
    return !list->failed;
}

static bool is_score(struct view bytes) {
    double score = 0;
    if (bytes.size == SCORE_BYTES) {
        memcpy(&score, bytes.data, SCORE_BYTES);
    }
    return bytes.size == SCORE_BYTES && !__builtin_isnan(score);
}

bool element_list_check(struct view list, enum value_type kind, uint64_t *ret_count) {
    struct reader reader = reader_of(list);
    struct listed_element element;
    for (*ret_count = 0; element_list_next(&reader, &element); ++*ret_count) {
        if ((kind == VALUE_SCORE && !is_score(element.bytes)) ||
            element.expires_at.ms > (kind == VALUE_FIELD ? FIELD_EXPIRY_MS_MAX : 0)) {
            return false;
        }
    }
    return reader_finished(&reader);
}

struct view element_list_start(struct view list, size_t cost_max, uint64_t *ret_count) {
    struct reader reader = reader_of(list);
    struct listed_element element;
    size_t end = 0;
    size_t cost = 0;
    for (*ret_count = 0; element_list_next(&reader, &element); ++*ret_count) {
        cost += listed_element_cost(element.name, element.bytes);
        if (cost > cost_max && end > 0) {
            break;
        }
        end = reader.position;
    }
    return view_of(list.data, end);
}

/* ---- fields ---- */

static uint64_t read_bounded(struct reader *reader, uint64_t max) {
    uint64_t number = read_varint(reader);
    reader->failed = reader->failed || number > max;
    return number;
}

static enum value_type read_kind(struct reader *reader) {
    uint8_t kind = read_u8(reader);
    reader->failed = reader->failed || kind < VALUE_FIELD || kind > VALUE_ENTRY;
    return reader->failed ? VALUE_FIELD : (enum value_type)kind;
}

/* ---- steps ---- */

void transfer_step_encode(struct buffer *buffer, const struct transfer_step *step) {
    write_u8(buffer, (uint8_t)step->kind);
    if (step->kind == TRANSFER_RENEW) {
        write_varint(buffer, step->renew.lease_ms);
        write_bytes(buffer, step->renew.locks);
        return;
    }
    if (step->kind == TRANSFER_FIND) {
        write_u64(buffer, step->find.tree);
        write_bytes(buffer, step->find.dots);
        return;
    }
    if (step->kind == TRANSFER_SLICE) {
        write_varint(buffer, step->slice.lock);
        write_varint(buffer, step->slice.lease_ms);
        write_varint(buffer, step->slice.rank);
        write_varint(buffer, step->slice.cost_max);
        write_sized(buffer, step->slice.selection);
        return;
    }
    const struct append_request *append = &step->append;
    write_u64(buffer, append->tree);
    write_u64(buffer, append->first.actor);
    write_varint(buffer, append->first.n);
    write_u64(buffer, append->time.value);
    write_varint(buffer, append->born.ms);
    write_varint(buffer, append->lease_ms);
    write_u8(buffer, (uint8_t)append->kind);
    write_u8(buffer, append->is_last ? 1 : 0);
    write_u8(buffer, append->is_for_log ? 1 : 0);
    write_varint(buffer, append->rank);
    write_bytes(buffer, append->elements);
}

static bool read_slice(struct reader *reader, struct slice_request *ret_slice) {
    ret_slice->lock = read_varint(reader);
    ret_slice->lease_ms = (uint32_t)read_bounded(reader, UINT32_MAX);
    ret_slice->rank = read_bounded(reader, RANK_MAX);
    ret_slice->cost_max = (uint32_t)read_bounded(reader, UINT32_MAX);
    ret_slice->selection = read_sized(reader);
    return reader_finished(reader);
}

static bool read_append(struct reader *reader, struct append_request *ret_append) {
    uint64_t count;
    ret_append->tree = read_u64(reader);
    ret_append->first.actor = read_u64(reader);
    ret_append->first.n = read_bounded(reader, RANK_MAX);
    ret_append->time.value = read_u64(reader);
    ret_append->born.ms = read_bounded(reader, hybrid_time_wall(ret_append->time).ms);
    ret_append->lease_ms = (uint32_t)read_bounded(reader, UINT32_MAX);
    ret_append->kind = read_kind(reader);
    ret_append->is_last = read_u8(reader) != 0;
    ret_append->is_for_log = read_u8(reader) != 0;
    ret_append->rank = read_bounded(reader, RANK_MAX);
    ret_append->elements = read_bytes(reader, reader_left(reader));
    return !reader->failed && ret_append->tree != 0 && ret_append->first.actor != 0 && ret_append->first.n != 0 &&
           ret_append->time.value != 0 && ret_append->time.value <= INT64_MAX &&
           element_list_check(ret_append->elements, ret_append->kind, &count) && count > 0;
}

bool transfer_step_decode(struct view bytes, struct transfer_step *ret_step) {
    struct reader reader = reader_of(bytes);
    uint8_t kind = read_u8(&reader);
    if (kind == TRANSFER_RENEW) {
        *ret_step = (struct transfer_step){.kind = TRANSFER_RENEW};
        ret_step->renew.lease_ms = (uint32_t)read_bounded(&reader, UINT32_MAX);
        ret_step->renew.locks = read_bytes(&reader, reader_left(&reader));
        return !reader.failed;
    }
    if (kind == TRANSFER_FIND) {
        *ret_step = (struct transfer_step){.kind = TRANSFER_FIND, .find.tree = read_u64(&reader)};
        ret_step->find.dots = read_bytes(&reader, reader_left(&reader));
        return reader_finished(&reader);
    }
    *ret_step = (struct transfer_step){.kind = kind == TRANSFER_SLICE ? TRANSFER_SLICE : TRANSFER_APPEND};
    return kind == TRANSFER_SLICE ? read_slice(&reader, &ret_step->slice)
                                  : kind == TRANSFER_APPEND && read_append(&reader, &ret_step->append);
}

/* ---- installing ---- */

void install_request_encode(struct buffer *buffer, const struct install_request *install) {
    write_u64(buffer, install->tree);
    write_u8(buffer, (uint8_t)install->kind);
    write_varint(buffer, install->expires_at.ms);
}

bool install_request_decode(struct view bytes, struct install_request *ret_install) {
    struct reader reader = reader_of(bytes);
    ret_install->tree = read_u64(&reader);
    ret_install->kind = read_kind(&reader);
    ret_install->expires_at.ms = read_varint(&reader);
    return reader_finished(&reader) && ret_install->tree != 0;
}
