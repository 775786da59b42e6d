#include "store/memory_engine.h"

#include "base/list.h"

static struct memory_engine *engine_of(struct leaf_port *port) {
    return CONTAINER_OF(port, struct memory_engine, port);
}

void memory_engine_apply(struct memory_engine *engine, const struct leaf_entry *entry) {
    if (entry->is_delete) {
        memory_table_delete(&engine->tables[entry->family], entry->key);
    } else {
        memory_table_put(&engine->tables[entry->family], entry->key, entry->value);
    }
}

size_t memory_engine_bytes(const struct memory_engine *engine) {
    size_t bytes = 0;
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        bytes += engine->tables[i].bytes + engine->tables[i].bucket_count * sizeof(void *);
    }
    return bytes;
}

static enum leaf_status port_get(struct leaf_port *port, enum leaf_family family, struct view key, uint64_t token,
                                 struct view *ret_value) {
    (void)token;
    return memory_table_get(&engine_of(port)->tables[family], key, ret_value) ? LEAF_DONE : LEAF_ABSENT;
}

static enum leaf_status port_submit(struct leaf_port *port, struct leaf_batch *batch, enum durability durability,
                                    uint64_t token) {
    (void)durability;
    (void)token;
    struct leaf_entry entry;
    for (size_t position = 0; leaf_batch_next(batch, &position, &entry);) {
        memory_engine_apply(engine_of(port), &entry);
    }
    leaf_batch_clear(batch);
    return LEAF_DONE;
}

static bool port_take(struct leaf_port *port, struct leaf_completion *ret_completion) {
    (void)port;
    (void)ret_completion;
    return false;
}

static bool port_wait(struct leaf_port *port) {
    (void)port;
    return false;
}

static enum leaf_status port_scan(struct leaf_port *port, enum leaf_family family, struct view from, struct view to,
                                  bool (*visit)(void *self, struct view key, struct view value), void *self) {
    memory_table_scan(&engine_of(port)->tables[family], from, &to, visit, self);
    return LEAF_DONE;
}

static void port_expect(struct leaf_port *port, enum leaf_family family, struct partition partition, uint64_t hash) {
    memory_table_expect(&engine_of(port)->tables[family], partition.value, hash);
}

static size_t port_memory_bytes(struct leaf_port *port) {
    return memory_engine_bytes(engine_of(port));
}

static void port_take_summary_log(struct leaf_port *port, struct buffer *log) {
    (void)port;
    (void)log;
}

static const struct leaf_port_operations operations = {
    .get = port_get,
    .submit = port_submit,
    .take = port_take,
    .wait = port_wait,
    .scan = port_scan,
    .expect = port_expect,
    .memory_bytes = port_memory_bytes,
    .take_summary_log = port_take_summary_log,
};

void memory_engine_init(struct memory_engine *engine) {
    engine->port = (struct leaf_port){.operations = &operations, .synchronous = true};
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        memory_table_init(&engine->tables[i], i == LEAF_METADATA ? MEMORY_TABLE_NAMES : MEMORY_TABLE_PLACES);
    }
}

void memory_engine_release(struct memory_engine *engine) {
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        memory_table_release(&engine->tables[i]);
    }
}
