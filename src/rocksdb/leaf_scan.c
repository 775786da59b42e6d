/* Reads a range: what the journal has of it, collected and sorted first, and the tables' records between. Where both
 * have a key the journal counts, deletions too. */
#include "rocksdb/damage.h"
#include "rocksdb/internal.h"

#include <stdlib.h>

struct found {
    struct leaf_entry entry;
    uint64_t volume; /* the greatest counts */
};

struct collection {
    struct buffer found; /* struct found */
    uint64_t volume;
};

static void collect(void *self, const struct leaf_entry *entry) {
    struct collection *collection = self;
    struct found found = {*entry, collection->volume};
    buffer_append(&collection->found, &found, sizeof(found));
}

static int compare(const void *left, const void *right) {
    const struct found *a = left;
    const struct found *b = right;
    int order = view_compare(a->entry.key, b->entry.key);
    return order != 0 ? order : a->volume > b->volume ? -1 : a->volume < b->volume;
}

/* Sorted, each key once. The entries lie in the journal: the reader looks. */
static const struct found *collect_journal(const struct rocksdb_leaf *leaf, enum leaf_family family, struct view from,
                                           struct view to, struct collection *collection, size_t *ret_count) {
    for (const struct journal_volume *volume = journal_newest(&leaf->journal); volume != NULL;
         volume = journal_older(volume)) {
        collection->volume = volume->number;
        generation_each(&volume->generation, family, from, to, collect, collection);
    }
    struct found *found = (void *)(uintptr_t)buffer_view(&collection->found).data;
    size_t count = buffer_size(&collection->found) / sizeof(*found);
    size_t kept = 0;
    if (count > 1) {
        qsort(found, count, sizeof(*found), compare);
    }
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || !view_equal(found[i].entry.key, found[kept - 1].entry.key)) {
            found[kept++] = found[i];
        }
    }
    *ret_count = kept;
    return found;
}

/* How the last key begins. */
struct reached {
    uint8_t key[DAMAGE_KEY_BYTES];
    size_t bytes;
};

static void reach(struct reached *reached, struct view key) {
    reached->bytes = key.size < sizeof(reached->key) ? key.size : sizeof(reached->key);
    if (reached->bytes > 0) {
        memcpy(reached->key, key.data, reached->bytes);
    }
}

struct merge {
    const struct found *found;
    size_t count;
    size_t next;
    bool (*visit)(void *self, struct view key, struct view value);
    void *self;
};

/* What the journal has before the key, or all that is left; false when the visitor has enough. */
static bool visit_before(struct merge *merge, const struct view *key) {
    bool goes_on = true;
    while (goes_on && merge->next < merge->count &&
           (key == NULL || view_compare(merge->found[merge->next].entry.key, *key) < 0)) {
        const struct leaf_entry *entry = &merge->found[merge->next++].entry;
        goes_on = entry->is_delete || merge->visit(merge->self, entry->key, entry->value);
    }
    return goes_on;
}

static bool visit_record(struct merge *merge, struct view key, struct view value) {
    bool goes_on = visit_before(merge, &key);
    bool is_hidden = merge->next < merge->count && view_equal(merge->found[merge->next].entry.key, key);
    return goes_on && (is_hidden || merge->visit(merge->self, key, value));
}

/* The iterator has no fixed read-ahead, which it would pay once for every table that overlaps the range. RocksDB reads
 * ahead by itself in a table from which it has taken several blocks in a row. */
static enum leaf_status scan_tables(struct rocksdb_leaf *leaf, enum leaf_family family, struct view from,
                                    struct view to, struct merge *merge) {
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    rocksdb_readoptions_set_fill_cache(options, 0);
    rocksdb_readoptions_set_iterate_upper_bound(options, text_of(to), to.size);
    rocksdb_iterator_t *iterator = rocksdb_create_iterator_cf(leaf->database, options, leaf->families[family]);
    if (from.size == 0) {
        rocksdb_iter_seek_to_first(iterator);
    } else {
        rocksdb_iter_seek(iterator, text_of(from), from.size);
    }
    struct reached reached;
    reach(&reached, from);
    bool goes_on = true;
    while (goes_on && rocksdb_iter_valid(iterator)) {
        size_t key_bytes = 0;
        size_t value_bytes = 0;
        const char *key = rocksdb_iter_key(iterator, &key_bytes);
        const char *value = rocksdb_iter_value(iterator, &value_bytes);
        reach(&reached, view_of(key, key_bytes));
        goes_on = visit_record(merge, view_of(key, key_bytes), view_of(value, value_bytes));
        if (goes_on) {
            rocksdb_iter_next(iterator); /* reads the next one, and that may be large */
        }
    }
    char *error = NULL;
    rocksdb_iter_get_error(iterator, &error);
    rocksdb_iter_destroy(iterator);
    rocksdb_readoptions_destroy(options);
    bool failed = error != NULL;
    if (failed) {
        rocksdb_leaf_note_damage(leaf, error, family, view_of(reached.key, reached.bytes));
    } else if (goes_on) {
        (void)visit_before(merge, NULL);
    }
    rocksdb_free(error);
    return failed ? LEAF_FAILED : LEAF_DONE;
}

/* In this order: a volume that is flushed meanwhile is found twice, not missed. */
enum leaf_status rocksdb_leaf_scan(struct rocksdb_leaf *leaf, enum leaf_family family, struct view from, struct view to,
                                   bool (*visit)(void *self, struct view key, struct view value), void *self) {
    struct journal_reader reader = {.epoch = 0};
    struct collection collection = {.volume = 0};
    struct merge merge = {.visit = visit, .self = self};
    buffer_init(&collection.found);
    journal_reader_join(&leaf->journal, &reader);
    journal_look(&leaf->journal, &reader);
    merge.found = collect_journal(leaf, family, from, to, &collection, &merge.count);
    enum leaf_status status = scan_tables(leaf, family, from, to, &merge);
    journal_reader_leave(&leaf->journal, &reader);
    buffer_release(&collection.found);
    return status;
}
