#include "types/whole_value.h"

#include "base/limits.h"
#include "types/bounded_source.h"
#include "types/commands.h"
#include "types/redis_payload.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/limit_errors.h"
#include "wire/transactions/transfer_message.h"

/* A payload has at least two bytes for each element. It leaves out the position of a list's item, and shortens the id
 * of a stream's entry. */
enum { DUMPED_BYTES_MIN = 2, UNDUMPED_BYTES_MAX = 32 };

static void type_dump(struct type_call *call) {
    enum value_type kind = type_key_kind(call);
    size_t reply_max = call->reply_bytes_max != 0 ? call->reply_bytes_max : LIMIT_OUTPUT_BYTES;
    size_t count = call->stored != NULL ? call->stored->count : 0;
    struct read_budget budget = {.cost_max = reply_max + count * (ELEMENT_COST_BYTES + UNDUMPED_BYTES_MAX)};
    struct redis_value value = {0};
    struct buffer payload = {0};
    if (kind == VALUE_TOMBSTONE) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    if (count * DUMPED_BYTES_MIN > reply_max) {
        type_limit_error(call, VIEW(LIMIT_ERROR_REPLY));
        return;
    }
    if (!type_fits_step(call, count)) {
        return;
    }
    if (kind == VALUE_STRING) {
        value.string = object_shown(call->object, call->now, call->arena)->bytes;
    } else if (call->stored != NULL) {
        value.collection =
            collection_open(bounded_source_of(call->stored, &budget, call->arena), call->now, call->arena);
    } else {
        value.collection = collection_of(call->object, kind, call->now, call->arena);
    }
    redis_payload_write(&payload, &value);
    if (read_budget_is_exceeded(&budget)) {
        type_limit_error(call, VIEW(LIMIT_ERROR_REPLY));
    } else {
        resp_write_bulk(call->reply, buffer_view(&payload));
    }
    buffer_release(&payload);
}

/* Estimates what one replica stores, from up to SAMPLES elements that are spread over the collection. */
static uint64_t estimate_bytes(const struct collection *collection) {
    enum { SAMPLES = 16, HEADER_BYTES = 96, ELEMENT_BYTES = 16 };
    bool is_ordered = collection->kind == VALUE_ITEM || collection->kind == VALUE_ENTRY;
    uint64_t samples = collection->count < SAMPLES ? collection->count : SAMPLES;
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < samples; i++) {
        uint32_t rank = (uint32_t)((2 * i + 1) * collection->count / (2 * samples));
        struct item item = collection_at(collection, is_ordered ? ORDER_BY_NAME : ORDER_OF_STORAGE, rank);
        bytes += (item.name.size + item.bytes.size + ELEMENT_BYTES) * (collection->kind == VALUE_SCORE ? 2 : 1);
    }
    return HEADER_BYTES + (samples > 0 ? bytes * collection->count / samples : 0);
}

static uint64_t encoded_bytes(const struct object *object) {
    struct buffer encoded = {0};
    object_encode(&encoded, object);
    uint64_t bytes = buffer_size(&encoded);
    buffer_release(&encoded);
    return bytes;
}

static void type_usage(struct type_call *call) {
    enum value_type kind = type_key_kind(call);
    if (kind == VALUE_TOMBSTONE) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    uint64_t bytes = call->stored != NULL ? estimate_bytes(type_open(call, kind)) : encoded_bytes(call->object);
    resp_write_integer(call->reply, (int64_t)(call->arguments[1].size + bytes));
}

static const struct type_command rows[] = {
    INTERNAL("gramme.dump", type_dump, TYPE_READS),
    INTERNAL("gramme.usage", type_usage, TYPE_READS),
};

const struct type_table whole_value_commands = TYPE_TABLE(rows);
