#include "consensus/log.h"

#include "base/numbers.h"

void partition_log_init(struct partition_log *log, struct log_memory *memory, struct partition partition) {
    *log = (struct partition_log){0};
    list_init(&log->entries);
    list_init(&log->prepared);
    log_receipts_init(&log->receipts, memory, partition);
}

/* ---- entries ---- */

static struct view moved(struct view part, struct view from, const uint8_t *to) {
    return part.size > 0 ? view_of(to + (part.data - from.data), part.size) : (struct view){0};
}

/* `change` was decoded from `bytes`. */
static struct log_entry *add_entry(struct partition_log *log, struct list *list, struct view bytes,
                                   const struct log_change *change, uint64_t index, struct instant now) {
    ENSURE(index > 0 && index <= log->head.index);
    const struct blob memory = blob_take(log->receipts.memory->blobs, sizeof(struct log_entry) + bytes.size);
    struct log_entry *entry = (void *)memory.data;
    uint8_t *copy = (uint8_t *)(entry + 1);
    view_store(copy, bytes);
    *entry = (struct log_entry){.memory = memory,
                                .partition = log->receipts.partition,
                                .index = index,
                                .first_index = index,
                                .bytes = view_of(copy, bytes.size),
                                .change = *change,
                                .since = now};
    entry->change.partitions = moved(change->partitions, bytes, copy);
    entry->change.receipts = moved(change->receipts, bytes, copy);
    entry->change.writes = moved(change->writes, bytes, copy);
    list_push_back(list, &entry->link);
    log->entry_bytes += bytes.size;
    log->receipts.memory->entry_bytes += bytes.size;
    return entry;
}

static void free_entry(struct log_memory *memory, struct log_entry *entry) {
    ENSURE(!list_node_linked(&entry->link) && entry->merge.running == 0);
    struct blob own = entry->memory;
    memory->entry_bytes -= entry->bytes.size;
    blob_give(memory->blobs, &own);
}

void partition_log_drop(struct partition_log *log, struct log_entry *entry) {
    ENSURE(log->entry_bytes >= entry->bytes.size);
    log->entry_bytes -= entry->bytes.size;
    log->merged_until = entry == log->merged_until ? NULL : log->merged_until;
    list_remove(&entry->link);
    if (entry->merge.running == 0) {
        free_entry(log->receipts.memory, entry);
    }
}

bool log_entry_end_merge(struct log_memory *memory, struct log_entry *entry) {
    ENSURE(entry->merge.running > 0);
    const bool is_in_log = list_node_linked(&entry->link);
    if (--entry->merge.running == 0 && !is_in_log) {
        free_entry(memory, entry);
    }
    return is_in_log;
}

struct log_entry *partition_log_next(const struct partition_log *log, const struct log_entry *previous) {
    struct list_node *node = previous != NULL ? previous->link.next : log->entries.head.next;
    node = node == &log->entries.head ? log->prepared.head.next : node;
    return node == &log->prepared.head ? NULL : CONTAINER_OF(node, struct log_entry, link);
}

static struct log_entry *entry_after(const struct partition_log *log, const struct log_entry *previous) {
    return ITEM_OF(previous != NULL ? list_next(&log->entries, &previous->link) : list_first(&log->entries),
                   struct log_entry, link);
}

static struct log_entry *last_of_merged(const struct partition_log *log) {
    struct log_entry *last = log->merged_until;
    ENSURE(last == NULL || log_entry_is_merged(last));
    for (struct log_entry *next; (next = entry_after(log, last)) != NULL && log_entry_is_merged(next);) {
        last = next;
    }
    return last;
}

void partition_log_skip_merged(struct partition_log *log) {
    log->merged_until = last_of_merged(log);
}

struct log_entry *partition_log_first_unmerged(const struct partition_log *log) {
    return entry_after(log, last_of_merged(log));
}

struct log_entry *partition_log_find_prepared(const struct partition_log *log, struct attempt_id id) {
    LIST_FOR_EACH (struct log_entry, entry, link, &log->prepared) {
        if (attempt_id_equal(entry->change.id, id)) {
            return entry;
        }
    }
    return NULL;
}

bool partition_log_prepares_receipt(const struct partition_log *log, struct attempt_id id) {
    LIST_FOR_EACH (const struct log_entry, entry, link, &log->prepared) {
        struct reader receipts = reader_of(entry->change.receipts);
        for (struct receipt receipt; receipt_read(&receipts, &receipt);) {
            if (attempt_id_equal(receipt.id, id)) {
                return true;
            }
        }
    }
    return false;
}

size_t partition_log_count(const struct partition_log *log) {
    size_t count = 0;
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(log, entry)) != NULL;) {
        count++;
    }
    return count;
}

uint64_t partition_log_oldest_epoch(const struct partition_log *log) {
    uint64_t oldest = UINT64_MAX;
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(log, entry)) != NULL;) {
        oldest = min_u64(oldest, entry->change.epoch);
    }
    return oldest;
}

/* ---- changes ---- */

static void add_receipts(struct partition_log *log, struct view receipts, struct instant now) {
    struct reader reader = reader_of(receipts);
    for (struct receipt receipt; receipt_read(&reader, &receipt);) {
        log_receipts_close_below(&log->receipts, log->head.floor, receipt.id, receipt.lowest_open);
        log_receipts_add(&log->receipts, log->head.floor, receipt.id, receipt.body, (struct view){0}, now);
    }
}

/* A transaction that is alone in its partition has nobody to keep its outcome for. */
static struct view pin_of(const struct log_entry *prepared) {
    const struct view partitions = prepared->change.partitions;
    const bool is_alone =
        partition_list_count(partitions) == 1 && partition_list_at(partitions, 0).value == prepared->partition.value;
    return is_alone ? (struct view){0} : partitions;
}

static void commit_prepared(struct partition_log *log, struct log_entry *prepared, struct instant now) {
    ENSURE(prepared->change.kind == LOG_PREPARE && prepared->index < log->head.index);
    log_receipts_add(&log->receipts, log->head.floor, prepared->change.id,
                     commit_receipt_body(COMMIT_RECEIPT_COMMITTED), pin_of(prepared), now);
    add_receipts(log, prepared->change.receipts, now);
    if (prepared->change.writes.size == 0) {
        partition_log_drop(log, prepared);
        return;
    }
    prepared->index = log->head.index;
    prepared->merge.is_certain = true;
    prepared->due = (struct instant){0};
    list_remove(&prepared->link);
    list_push_back(&log->entries, &prepared->link);
}

static void apply_outcome(struct partition_log *log, const struct log_change *change, struct instant now) {
    struct log_entry *prepared = partition_log_find_prepared(log, change->id);
    if (change->kind == LOG_ABORT) {
        log_receipts_add(&log->receipts, log->head.floor, change->id, commit_receipt_body(COMMIT_RECEIPT_ABORTED),
                         (struct view){0}, now);
    }
    if (prepared != NULL && change->kind == LOG_ABORT) {
        partition_log_drop(log, prepared);
    } else if (prepared != NULL) {
        commit_prepared(log, prepared, now);
    }
}

/* A rewind is no longer needed once the log's time has reached the old one again. */
static void raise_time(struct log_head *head, struct wall_time time) {
    head->time.ms = max_u64(head->time.ms, time.ms);
    while (head->rewind_count > 0 && head->rewinds[head->rewind_count - 1].from.ms <= head->time.ms) {
        head->rewind_count--;
    }
}

void partition_log_apply(struct partition_log *log, const struct log_change *change, struct view bytes,
                         struct instant now) {
    ENSURE(log->head.index < INT64_MAX);
    log->head.index++;
    log->head.latest = hybrid_time_max(log->head.latest, change->latest);
    switch (change->kind) {
    case LOG_WRITE:
        add_receipts(log, change->receipts, now);
        if (change->writes.size > 0) {
            (void)add_entry(log, &log->entries, bytes, change, log->head.index, now);
        }
        break;
    case LOG_PREPARE:
        log_receipts_close_below(&log->receipts, log->head.floor, change->id, change->lowest_open);
        (void)add_entry(log, &log->prepared, bytes, change, log->head.index, now);
        break;
    case LOG_COMMIT:
    case LOG_ABORT:
        apply_outcome(log, change, now);
        break;
    case LOG_UNPIN:
        log_receipts_unpin(&log->receipts, change->id);
        break;
    case LOG_FORGET:
        log_receipts_forget(&log->receipts, log->head.floor, change->id);
        break;
    case LOG_DROP_ORIGIN:
        log->head.floor = max_u64(log->head.floor, log_receipts_drop_origin(&log->receipts, change->id));
        break;
    case LOG_TIME:
        raise_time(&log->head, change->time);
        break;
    }
}

/* ---- images ---- */

void partition_log_replace(struct partition_log *log, const struct log_image *image, struct instant now) {
    for (struct log_entry *entry; (entry = partition_log_next(log, NULL)) != NULL;) {
        partition_log_drop(log, entry);
    }
    ENSURE(log->entry_bytes == 0);
    log_receipts_clear(&log->receipts);
    log->head = image->head;
    struct reader items = reader_of(image->items);
    for (struct log_item item; log_item_read(&items, &item);) {
        struct log_change change;
        if (item.kind == LOG_ITEM_HORIZON || item.kind == LOG_ITEM_RECEIPT) {
            log_receipts_load(&log->receipts, log->head.floor, &item, now);
            continue;
        }
        const bool is_valid = log_change_decode(item.bytes, &change);
        ENSURE(is_valid);
        struct list *list = item.kind == LOG_ITEM_ENTRY ? &log->entries : &log->prepared;
        add_entry(log, list, item.bytes, &change, item.index, now)->is_inherited = true;
    }
}

static void encode_entries(const struct list *entries, enum log_item_kind kind, struct buffer *image) {
    LIST_FOR_EACH (const struct log_entry, entry, link, entries) {
        log_item_add(image, &(struct log_item){.kind = kind, .index = entry->index, .bytes = entry->bytes});
    }
}

void partition_log_encode(const struct partition_log *log, struct buffer *image) {
    log_head_write(image, &log->head);
    log_receipts_encode(&log->receipts, image);
    encode_entries(&log->entries, LOG_ITEM_ENTRY, image);
    encode_entries(&log->prepared, LOG_ITEM_PREPARED, image);
}
