#include "rocksdb/internal.h"

#include "base/heap.h"
#include "base/list.h"
#include "rocksdb/file_calls.h"

enum { SPARE_BATCH_BYTES_MOST = 1024 * 1024, COMPLETED_BYTES_MAX = 2 * 1024 * 1024 };

static struct rocksdb_port *port_of(struct leaf_port *port) {
    return CONTAINER_OF(port, struct rocksdb_port, port);
}

static struct rocksdb_work *work_of(struct work_item *item) {
    return (struct rocksdb_work *)(void *)item;
}

/* A burst of reads leaves hundreds of spares. If those served batches too, each would end up with a large buffer. */
static struct work_list *spares_of(struct rocksdb_port *port, enum leaf_completion_kind kind) {
    return kind == LEAF_COMPLETION_BATCH ? &port->spare_batches : &port->spare;
}

static struct rocksdb_work *work_new(struct rocksdb_port *port, enum leaf_completion_kind kind, uint64_t token) {
    struct work_item *item = work_list_take(spares_of(port, kind));
    struct rocksdb_work *work = item != NULL ? work_of(item) : heap_take_zeroed(sizeof(*work));
    work->port = port;
    work->kind = kind;
    work->token = token;
    port->under_way++;
    return work;
}

static void work_free(struct work_item *item) {
    struct rocksdb_work *work = work_of(item);
    leaf_batch_release(&work->batch);
    buffer_release(&work->key);
    buffer_release(&work->to);
    leaf_run_release(&work->run);
    heap_give(work);
}

static void free_spares(struct work_list *spares) {
    for (struct work_item *item; (item = work_list_take(spares)) != NULL;) {
        work_free(item);
    }
}

static void work_recycle(struct rocksdb_port *port, struct rocksdb_work *work) {
    if (work == NULL) {
        return;
    }
    if (work->value != NULL) {
        rocksdb_pinnableslice_destroy(work->value);
        work->value = NULL;
    }
    if (work->large_result_bytes > 0) {
        atomic_fetch_sub(&port->leaf->large_result_bytes, work->large_result_bytes);
        work->large_result_bytes = 0;
    }
    leaf_batch_clear(&work->batch);
    buffer_shrink(&work->batch.entries, SPARE_BATCH_BYTES_MOST);
    buffer_shrink(&work->batch.patches, SPARE_BATCH_BYTES_MOST);
    buffer_clear(&work->key);
    buffer_clear(&work->to);
    leaf_run_release(&work->run);
    work_list_push(spares_of(port, work->kind), &work->item);
}

static void unpin(struct rocksdb_port *port) {
    if (port->pinned != NULL) {
        rocksdb_pinnableslice_destroy(port->pinned);
        port->pinned = NULL;
    }
}

static struct view pinned_view(const rocksdb_pinnableslice_t *slice) {
    size_t bytes = 0;
    const char *data = rocksdb_pinnableslice_value(slice, &bytes);
    return view_of(data, bytes);
}

static char *get_from_tables(struct rocksdb_leaf *leaf, enum leaf_family family, struct view key,
                             rocksdb_pinnableslice_t **ret_value) {
    char *error = NULL;
    *ret_value = rocksdb_get_pinned_cf(leaf->database, leaf->read_options, leaf->families[family], text_of(key),
                                       key.size, &error);
    return error;
}

enum leaf_status rocksdb_leaf_get(struct rocksdb_leaf *leaf, enum leaf_family family, struct view key,
                                  rocksdb_pinnableslice_t **ret_value) {
    char *error = get_from_tables(leaf, family, key, ret_value);
    if (error != NULL) {
        bool is_damaged = view_starts_with(view_of_string(error), VIEW("Corruption"));
        if (is_damaged) {
            rocksdb_leaf_note_damage(leaf, error, family, key);
        }
        rocksdb_free(error);
        return is_damaged ? LEAF_DAMAGED : LEAF_FAILED;
    }
    return *ret_value != NULL ? LEAF_DONE : LEAF_ABSENT;
}

/* PENDING after any error: a reader thread tries again, and reports the error if it is a real one. */
static enum leaf_status get_without_waiting(struct rocksdb_port *port, enum leaf_family family, struct view key) {
    file_calls_avoid_disk(true);
    char *error = get_from_tables(port->leaf, family, key, &port->pinned);
    file_calls_avoid_disk(false);
    if (error != NULL) {
        rocksdb_free(error);
        return LEAF_PENDING;
    }
    return port->pinned != NULL ? LEAF_DONE : LEAF_ABSENT;
}

/* Only tools open a database read-only. A tool would just wait for the reader thread, at the cost of two context
 * switches for each record, so it waits for the disk itself. */
static enum leaf_status get_on_this_thread(struct rocksdb_port *port, enum leaf_family family, struct view key) {
    if (port->leaf->options.is_read_only) {
        return rocksdb_leaf_get(port->leaf, family, key, &port->pinned);
    }
    return port->port.defers_reads ? LEAF_PENDING : get_without_waiting(port, family, key);
}

/* What the journal has counts; the tables are asked for the rest. */
static bool find_in_journal(struct rocksdb_port *port, enum leaf_family family, struct view key,
                            struct leaf_entry *ret_entry) {
    if (!journal_is_looking(&port->reader)) {
        journal_look(&port->leaf->journal, &port->reader);
    }
    return journal_find(&port->leaf->journal, family, key, &port->patched, ret_entry);
}

static enum leaf_status port_get(struct leaf_port *port, enum leaf_family family, struct view key, uint64_t token,
                                 struct view *ret_value) {
    struct rocksdb_port *self = port_of(port);
    struct rocksdb_leaf *leaf = self->leaf;
    struct leaf_entry entry;
    unpin(self);
    const bool is_in_journal = find_in_journal(self, family, key, &entry);
    port->is_near = is_in_journal && !entry.is_patch; /* a rebuilt value must be checked, and is worth caching */
    if (is_in_journal) {
        atomic_fetch_add_explicit(&leaf->memory_reads, 1, memory_order_relaxed);
        *ret_value = entry.value;
        return entry.is_delete ? LEAF_ABSENT : LEAF_DONE;
    }
    enum leaf_status status = get_on_this_thread(self, family, key);
    if (status == LEAF_DONE) {
        *ret_value = pinned_view(self->pinned);
    }
    if (status != LEAF_PENDING) {
        atomic_fetch_add_explicit(&leaf->memory_reads, 1, memory_order_relaxed);
        return status;
    }
    atomic_fetch_add_explicit(&leaf->disk_reads, 1, memory_order_relaxed);
    struct rocksdb_work *work = work_new(self, LEAF_COMPLETION_GET, token);
    work->family = family;
    buffer_append_view(&work->key, key);
    work_queue_push(&leaf->reads, &work->item);
    return LEAF_PENDING;
}

static enum leaf_status port_submit(struct leaf_port *port, struct leaf_batch *batch, enum durability durability,
                                    uint64_t token) {
    struct rocksdb_port *self = port_of(port);
    atomic_fetch_add_explicit(&self->leaf->batches, 1, memory_order_relaxed);
    if (self->leaf->options.writes_inline && self->batches_under_way == 0 &&
        rocksdb_leaf_write_inline(self->leaf, batch, durability)) {
        leaf_batch_clear(batch);
        return LEAF_DONE;
    }
    struct rocksdb_work *work = work_new(self, LEAF_COMPLETION_BATCH, token);
    work->durability = durability;
    struct leaf_batch empty = work->batch;
    work->batch = *batch;
    *batch = empty;
    self->batches_under_way++;
    work_queue_push(&self->leaf->writes, &work->item);
    return LEAF_PENDING;
}

static void port_sync(struct leaf_port *port) {
    struct rocksdb_port *self = port_of(port);
    struct rocksdb_work *work = work_new(self, LEAF_COMPLETION_SYNC, 0);
    rocksdb_leaf_ask_syncer(self->leaf, work);
}

static bool port_accepts_bulk(struct leaf_port *port, enum leaf_bulk_kind kind) {
    return rocksdb_leaf_accepts_bulk(port_of(port)->leaf, kind);
}

static void port_submit_bulk(struct leaf_port *port, struct leaf_bulk *bulk, uint64_t token) {
    struct rocksdb_work *work = work_new(port_of(port), LEAF_COMPLETION_BULK, token);
    work->bulk = bulk;
    work_queue_push(&port_of(port)->leaf->bulks, &work->item);
}

bool rocksdb_port_postpones(struct rocksdb_work *work) {
    struct rocksdb_port *port = work->port;
    pthread_mutex_lock(&port->mutex);
    bool is_full = port->completed_bytes >= COMPLETED_BYTES_MAX;
    if (is_full) {
        work_list_push(&port->postponed, &work->item);
    }
    pthread_mutex_unlock(&port->mutex);
    return is_full;
}

static void count_large_result(struct rocksdb_leaf *leaf, struct rocksdb_work *work) {
    enum { LARGE_DIVISOR = 8 };
    const size_t bytes = work->value != NULL ? pinned_view(work->value).size : buffer_size(&work->run.entries.entries);
    if (leaf->options.read_memory_bytes != 0 && bytes > leaf->options.read_memory_bytes / LARGE_DIVISOR) {
        work->large_result_bytes = bytes;
        atomic_fetch_add(&leaf->large_result_bytes, bytes);
    }
}

void rocksdb_port_complete(struct rocksdb_work *work) {
    struct rocksdb_port *port = work->port;
    count_large_result(port->leaf, work);
    pthread_mutex_lock(&port->mutex);
    bool was_empty = port->completions.first == NULL;
    port->completed_bytes += work->value != NULL ? pinned_view(work->value).size : 0;
    work_list_push(&port->completions, &work->item);
    /* Whoever wakes may first look whether the port's thread was woken already and not run yet: it must see this by
     * then, so the store may not be delayed past that look. */
    atomic_store_explicit(&port->has_completions, true, memory_order_seq_cst);
    if (was_empty) {
        /* Under the lock, so that a port which is being closed outlives the call. */
        pthread_cond_signal(&port->completed);
        if (port->wake != NULL) {
            port->wake(port->wake_self);
        }
    }
    pthread_mutex_unlock(&port->mutex);
}

static void take_completions(struct rocksdb_port *self) {
    self->taken = self->completions;
    self->completions = (struct work_list){NULL, NULL};
    self->completed_bytes = 0;
    for (struct work_item *item; (item = work_list_take(&self->postponed)) != NULL;) {
        work_queue_push(&self->leaf->reads, item);
    }
    atomic_store_explicit(&self->has_completions, false, memory_order_relaxed);
}

/* The scans of a step go to the threads together, so that they cost one wake-up and can share an iterator. */
static void start_scans(struct rocksdb_port *self) {
    if (self->new_scans.first != NULL) {
        work_queue_push_all(&self->leaf->scans, &self->new_scans);
    }
}

static bool port_take(struct leaf_port *port, struct leaf_completion *ret_completion) {
    struct rocksdb_port *self = port_of(port);
    start_scans(self);
    unpin(self);
    journal_let_go(&self->reader);
    work_recycle(self, self->lent);
    self->lent = NULL;
    if (self->taken.first == NULL && atomic_load_explicit(&self->has_completions, memory_order_relaxed)) {
        pthread_mutex_lock(&self->mutex);
        take_completions(self);
        pthread_mutex_unlock(&self->mutex);
    }
    struct work_item *item = work_list_take(&self->taken);
    if (item == NULL) {
        return false;
    }
    struct rocksdb_work *work = work_of(item);
    self->lent = work;
    self->under_way--;
    self->batches_under_way -= work->kind == LEAF_COMPLETION_BATCH ? 1 : 0;
    *ret_completion = (struct leaf_completion){
        .kind = work->kind,
        .status = work->status,
        .token = work->token,
        .key = buffer_view(&work->key),
        .run = &work->run,
    };
    if (work->kind == LEAF_COMPLETION_GET && work->status == LEAF_DONE) {
        ret_completion->value = pinned_view(work->value);
    }
    return true;
}

static bool port_wait(struct leaf_port *port) {
    struct rocksdb_port *self = port_of(port);
    start_scans(self);
    if (self->taken.first != NULL) {
        return true;
    }
    if (self->under_way == 0) {
        return false;
    }
    pthread_mutex_lock(&self->mutex);
    while (self->completions.first == NULL) {
        pthread_cond_wait(&self->completed, &self->mutex);
    }
    take_completions(self);
    pthread_mutex_unlock(&self->mutex);
    return true;
}

static enum leaf_status port_scan(struct leaf_port *port, enum leaf_family family, struct view from, struct view to,
                                  bool (*visit)(void *self, struct view key, struct view value), void *self) {
    return rocksdb_leaf_scan(port_of(port)->leaf, family, from, to, visit, self);
}

static enum leaf_status port_scan_some(struct leaf_port *port, enum leaf_family family, struct view from,
                                       struct view to, uint32_t records_most, size_t bytes_most, struct view pattern,
                                       uint64_t token) {
    struct rocksdb_port *self = port_of(port);
    struct rocksdb_work *work = work_new(self, LEAF_COMPLETION_SCAN, token);
    work->family = family;
    buffer_append_view(&work->key, from);
    buffer_append_view(&work->to, to);
    leaf_run_init(&work->run, family, records_most, bytes_most);
    leaf_run_filter(&work->run, pattern);
    work->scan_number = atomic_fetch_add(&self->leaf->last_scan_number, 1) + 1;
    work_list_push(&self->new_scans, &work->item);
    return LEAF_PENDING;
}

/* Only what lies in the journal: the tables have caches and filters of their own. */
static void port_expect(struct leaf_port *port, enum leaf_family family, struct partition partition, uint64_t hash) {
    struct rocksdb_port *self = port_of(port);
    struct journal *journal = &self->leaf->journal;
    (void)partition;
    if (!journal_is_looking(&self->reader)) {
        journal_look(journal, &self->reader);
    }
    for (const struct journal_volume *volume = journal_newest(journal); volume != NULL;
         volume = journal_older(volume)) {
        generation_expect(&volume->generation, family, hash);
    }
}

static void port_take_summary_log(struct leaf_port *port, struct buffer *log) {
    buffer_append_view(log, buffer_view(&port_of(port)->leaf->summary_log));
    buffer_release(&port_of(port)->leaf->summary_log);
}

static const struct leaf_port_operations operations = {
    .get = port_get,
    .submit = port_submit,
    .sync = port_sync,
    .accepts_bulk = port_accepts_bulk,
    .submit_bulk = port_submit_bulk,
    .take = port_take,
    .wait = port_wait,
    .scan = port_scan,
    .scan_some = port_scan_some,
    .expect = port_expect,
    .take_summary_log = port_take_summary_log,
};

struct leaf_port *rocksdb_leaf_open_port(struct rocksdb_leaf *leaf, void (*wake)(void *self), void *self) {
    struct rocksdb_port *port = heap_take_zeroed(sizeof(*port));
    port->port.operations = &operations;
    port->port.takes_patches = true;
    port->leaf = leaf;
    port->wake = wake;
    port->wake_self = self;
    pthread_mutex_init(&port->mutex, NULL);
    pthread_cond_init(&port->completed, NULL);
    journal_reader_join(&leaf->journal, &port->reader);
    return &port->port;
}

void rocksdb_leaf_close_port(struct leaf_port *port) {
    struct rocksdb_port *self = port_of(port);
    pthread_mutex_lock(&self->mutex);
    self->wake = NULL;
    pthread_mutex_unlock(&self->mutex);
    struct leaf_completion completion;
    while (port_wait(port)) {
        port_take(port, &completion);
    }
    port_take(port, &completion); /* ends what the last one lent */
    free_spares(&self->spare);
    free_spares(&self->spare_batches);
    journal_reader_leave(&self->leaf->journal, &self->reader);
    patch_scratch_release(&self->patched);
    pthread_cond_destroy(&self->completed);
    pthread_mutex_destroy(&self->mutex);
    heap_give(self);
}
