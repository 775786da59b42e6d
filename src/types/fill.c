#include "types/fill.h"

#include "base/codec.h"
#include "types/commands.h"
#include "types/element_cost.h"

enum { FILL_KIND = 2, FILL_EXPIRY = 3, FILL_ABSENCE = 4, FILL_FIRST = 5 /* arguments */ };
/* In place of the kind: a hash whose values are each followed by an expiry time. */
enum { FIELDS_WITH_TTLS = 100 };

static void write_number(struct buffer *buffer, uint64_t number) {
    uint8_t text[DECIMAL_BYTES_MOST];
    write_sized(buffer, view_of(text, (size_t)(decimal_store(text, number) - text)));
}

struct element_write type_fill_write(const struct collection *collection) {
    struct item_list list = collection_list(collection);
    struct element_change *changes = ARENA_ARRAY(collection->arena, struct element_change, list.count);
    for (uint32_t i = 0; i < list.count; i++) {
        changes[i] =
            (struct element_change){.name = list.items[i]->name, .bytes = list.items[i]->bytes, .verb = ELEMENT_SET};
    }
    return (struct element_write){.kind = collection->kind, .changes = changes, .count = list.count};
}

/* Writes the format of type_arguments_encode() directly, without building an array of arguments first. */
void type_fill_encode(struct buffer *buffer, const struct element_write *write, uint64_t expires_at_ms,
                      bool needs_absence) {
    uint32_t count = 0;
    bool has_ttls = false;
    for (uint32_t i = 0; i < write->count; i++) {
        count += write->changes[i].verb == ELEMENT_SET ? 1 : 0;
        has_ttls = has_ttls || write->changes[i].expires_at_ms != 0;
    }
    write_u8(buffer, 2);
    write_varint(buffer, FILL_FIRST - 1 + (has_ttls ? 3 : 2) * (uint64_t)count);
    write_sized(buffer, VIEW("gramme.fill"));
    write_number(buffer, has_ttls ? FIELDS_WITH_TTLS : (uint64_t)write->kind);
    write_number(buffer, expires_at_ms);
    write_number(buffer, needs_absence ? 1 : 0);
    for (uint32_t i = 0; i < write->count; i++) {
        if (write->changes[i].verb == ELEMENT_SET) {
            write_sized(buffer, write->changes[i].name);
            write_sized(buffer, write->changes[i].bytes);
            if (has_ttls) {
                write_number(buffer, write->changes[i].expires_at_ms);
            }
        }
    }
}

bool type_fill_fits(const struct collection *collection, size_t budget_bytes) {
    return elements_fit(ELEMENTS_WRITTEN, collection->count, collection_bytes(collection), budget_bytes);
}

/* A score must have the size of a double, or other replicas would reject the object. */
static bool has_scores(const struct type_call *call) {
    bool has_scores = true;
    for (size_t i = FILL_FIRST; i < call->count; i += 2) {
        has_scores = has_scores && call->arguments[i + 1].size == SCORE_BYTES;
    }
    return has_scores;
}

static void fill_fields_with_ttls(struct type_call *call) {
    struct collection *hash = type_replace(call, VALUE_FIELD);
    for (size_t i = FILL_FIRST; i < call->count && !call->has_failed; i += 3) {
        struct wall_time expires_at;
        if (!view_to_uint64(call->arguments[i + 2], &expires_at.ms) || expires_at.ms > FIELD_EXPIRY_MS_MAX) {
            type_syntax_error(call);
            return;
        }
        (void)collection_set_expiring(hash, call->arguments[i], call->arguments[i + 1], expires_at);
    }
}

static void fill_elements(struct type_call *call, enum value_type kind) {
    struct collection *collection = type_replace(call, kind);
    for (size_t i = FILL_FIRST; i < call->count; i += 2) {
        (void)collection_set(collection, call->arguments[i], call->arguments[i + 1]);
    }
}

static void type_fill(struct type_call *call) {
    uint64_t kind;
    uint64_t expires_at_ms;
    bool is_whole = call->count > FILL_FIRST && view_to_uint64(call->arguments[FILL_KIND], &kind) &&
                    (kind == FIELDS_WITH_TTLS || (kind >= VALUE_FIELD && kind <= VALUE_ENTRY)) &&
                    (call->count - FILL_FIRST) % (kind == FIELDS_WITH_TTLS ? 3 : 2) == 0 &&
                    view_to_uint64(call->arguments[FILL_EXPIRY], &expires_at_ms) &&
                    (kind != VALUE_SCORE || has_scores(call));
    if (!is_whole) {
        type_syntax_error(call);
        return;
    }
    if (view_equal(call->arguments[FILL_ABSENCE], VIEW("1")) && type_key_exists(call)) {
        resp_write_integer(call->reply, 0);
        return;
    }
    if (kind == FIELDS_WITH_TTLS) {
        fill_fields_with_ttls(call);
    } else {
        fill_elements(call, (enum value_type)kind);
    }
    if (!call->has_failed) {
        call->collection->expires_at_ms = expires_at_ms;
        resp_write_integer(call->reply, 1);
    }
}

/* ---- the table ---- */

static const struct type_command rows[] = {
    INTERNAL("gramme.fill", type_fill, TYPE_ADDS),
};

const struct type_table fill_commands = TYPE_TABLE(rows);
