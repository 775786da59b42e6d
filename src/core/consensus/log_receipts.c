#include "consensus/log_receipts.h"

#include "base/numbers.h"
#include "base/prefetch.h"

void log_receipts_init(struct log_receipts *receipts, struct log_memory *memory, struct partition partition) {
    *receipts = (struct log_receipts){.memory = memory, .partition = partition};
    list_init(&receipts->origins);
}

/* ---- origins ---- */

static uint64_t hash_of(struct partition partition, struct attempt_id name) {
    return (name.process + name.number) * UINT64_C(0x9e3779b97f4a7c15) + partition.value;
}

static struct log_origin *find_origin(const struct log_receipts *receipts, struct attempt_id id) {
    const struct attempt_id name = attempt_origin_name(id);
    MAP_FOR_EACH_MATCH (struct log_origin, origin, node, &receipts->memory->origins,
                        hash_of(receipts->partition, name)) {
        if (origin->partition.value == receipts->partition.value && attempt_id_equal(origin->name, name)) {
            return origin;
        }
    }
    return NULL;
}

void log_receipts_prefetch(const struct log_memory *memory, struct partition partition, struct attempt_id id,
                           enum receipts_step step) {
    if (id.number == 0) {
        return;
    }
    const uint64_t hash = hash_of(partition, attempt_origin_name(id));
    const struct log_origin *origin;
    if (step == RECEIPTS_BUCKET) {
        prefetch_bytes((const void *)map_bucket(&memory->origins, hash), 1);
    } else if (step == RECEIPTS_ORIGIN) {
        prefetch_bytes(*map_bucket(&memory->origins, hash), sizeof(*origin));
    } else if ((origin = ITEM_OF(map_first(&memory->origins, hash), struct log_origin, node)) != NULL) {
        prefetch_bytes(origin->receipts.head.next, sizeof(struct log_receipt));
    }
}

static struct log_origin *find_or_add_origin(struct log_receipts *receipts, uint64_t floor, struct attempt_id id) {
    struct log_origin *origin = find_origin(receipts, id);
    if (origin == NULL) {
        origin = (void *)blob_take(receipts->memory->blobs, sizeof(*origin)).data;
        *origin =
            (struct log_origin){.partition = receipts->partition, .name = attempt_origin_name(id), .horizon = floor};
        list_init(&origin->receipts);
        list_push_back(&receipts->origins, &origin->link);
        map_insert(&receipts->memory->origins, &origin->node, hash_of(receipts->partition, origin->name));
        receipts->origin_count++;
    }
    return origin;
}

static void free_origin(struct log_receipts *receipts, struct log_origin *origin) {
    ENSURE(list_empty(&origin->receipts) && receipts->origin_count > 0);
    struct blob memory = blob_lying_at(origin, sizeof(*origin));
    map_remove(&receipts->memory->origins, &origin->node);
    list_remove(&origin->link);
    receipts->origin_count--;
    blob_give(receipts->memory->blobs, &memory);
}

uint64_t log_receipts_horizon(const struct log_receipts *receipts, uint64_t floor, struct attempt_id id) {
    const struct log_origin *origin = find_origin(receipts, id);
    return origin != NULL ? origin->horizon : floor;
}

uint64_t log_receipts_drop_origin(struct log_receipts *receipts, struct attempt_id id) {
    struct log_origin *origin = find_origin(receipts, id);
    if (origin == NULL || !list_empty(&origin->receipts)) {
        return 0;
    }
    const uint64_t horizon = origin->horizon;
    free_origin(receipts, origin);
    return horizon;
}

/* ---- receipts ---- */

/* The last receipt whose number is no greater, or the head of the list. Most numbers are new, and belong at the end. */
static struct list_node *place_of(struct log_origin *origin, uint64_t number) {
    struct list_node *node = origin->receipts.head.previous;
    while (node != &origin->receipts.head && CONTAINER_OF(node, struct log_receipt, link)->id.number > number) {
        node = node->previous;
    }
    return node;
}

static struct log_receipt *find_in(struct log_origin *origin, uint64_t number) {
    struct list_node *node = place_of(origin, number);
    struct log_receipt *receipt = node != &origin->receipts.head ? CONTAINER_OF(node, struct log_receipt, link) : NULL;
    return receipt != NULL && receipt->id.number == number ? receipt : NULL;
}

struct log_receipt *log_receipts_find(const struct log_receipts *receipts, struct attempt_id id) {
    struct log_origin *origin = find_origin(receipts, id);
    return origin != NULL ? find_in(origin, id.number) : NULL;
}

void log_receipts_add(struct log_receipts *receipts, uint64_t floor, struct attempt_id id, struct view body,
                      struct view pin, struct instant now) {
    struct log_origin *origin = find_or_add_origin(receipts, floor, id);
    origin->used = now;
    if ((id.number <= origin->horizon && pin.size == 0) || find_in(origin, id.number) != NULL) {
        return;
    }
    const struct blob memory = blob_take(receipts->memory->blobs, sizeof(struct log_receipt) + body.size + pin.size);
    struct log_receipt *receipt = (void *)memory.data;
    uint8_t *bytes = (uint8_t *)(receipt + 1);
    *receipt = (struct log_receipt){.memory = memory,
                                    .id = id,
                                    .body = view_of(bytes, body.size),
                                    .pin = view_of(bytes + body.size, pin.size),
                                    .since = now};
    view_store(bytes, body);
    view_store(bytes + body.size, pin);
    list_insert_after(place_of(origin, id.number), &receipt->link);
    receipts->bytes += memory.size;
    receipts->memory->receipt_bytes += memory.size;
}

static void free_receipt(struct log_receipts *receipts, struct log_receipt *receipt) {
    struct blob memory = receipt->memory;
    ENSURE(receipts->bytes >= memory.size && receipts->memory->receipt_bytes >= receipts->bytes);
    receipts->bytes -= memory.size;
    receipts->memory->receipt_bytes -= memory.size;
    list_remove(&receipt->link);
    blob_give(receipts->memory->blobs, &memory);
}

static void raise_horizon(struct log_receipts *receipts, struct log_origin *origin, uint64_t number, bool drops_pins) {
    origin->horizon = max_u64(origin->horizon, number);
    LIST_FOR_EACH_SAFE (struct log_receipt, receipt, link, &origin->receipts) {
        if (receipt->id.number > number) {
            return;
        }
        if (drops_pins || receipt->pin.size == 0) {
            free_receipt(receipts, receipt);
        }
    }
}

void log_receipts_close_below(struct log_receipts *receipts, uint64_t floor, struct attempt_id id,
                              uint64_t lowest_open) {
    ENSURE(lowest_open <= id.number);
    if (lowest_open > 0) {
        raise_horizon(receipts, find_or_add_origin(receipts, floor, id), lowest_open - 1, true);
    }
}

void log_receipts_forget(struct log_receipts *receipts, uint64_t floor, struct attempt_id id) {
    raise_horizon(receipts, find_or_add_origin(receipts, floor, id), id.number, false);
}

void log_receipts_unpin(struct log_receipts *receipts, struct attempt_id id) {
    struct log_origin *origin = find_origin(receipts, id);
    struct log_receipt *receipt = origin != NULL ? find_in(origin, id.number) : NULL;
    if (receipt != NULL && id.number <= origin->horizon) {
        free_receipt(receipts, receipt);
    } else if (receipt != NULL) {
        receipt->pin.size = 0;
    }
}

void log_receipts_clear(struct log_receipts *receipts) {
    LIST_FOR_EACH_SAFE (struct log_origin, origin, link, &receipts->origins) {
        raise_horizon(receipts, origin, UINT64_MAX, true);
        free_origin(receipts, origin);
    }
    ENSURE(receipts->bytes == 0 && receipts->origin_count == 0);
}

/* ---- images ---- */

void log_receipts_encode(const struct log_receipts *receipts, struct buffer *image) {
    LIST_FOR_EACH (const struct log_origin, origin, link, &receipts->origins) {
        log_item_add(image,
                     &(struct log_item){.kind = LOG_ITEM_HORIZON, .id = origin->name, .horizon = origin->horizon});
        LIST_FOR_EACH (const struct log_receipt, receipt, link, &origin->receipts) {
            log_item_add(image,
                         &(struct log_item){
                             .kind = LOG_ITEM_RECEIPT, .id = receipt->id, .bytes = receipt->body, .pin = receipt->pin});
        }
    }
}

/* A listed origin keeps its own horizon, which may be below the floor. */
void log_receipts_load(struct log_receipts *receipts, uint64_t floor, const struct log_item *item, struct instant now) {
    ENSURE(item->kind == LOG_ITEM_HORIZON || item->kind == LOG_ITEM_RECEIPT);
    if (item->kind == LOG_ITEM_HORIZON) {
        find_or_add_origin(receipts, item->horizon, item->id)->used = now;
    } else {
        log_receipts_add(receipts, floor, item->id, item->bytes, item->pin, now);
    }
}
