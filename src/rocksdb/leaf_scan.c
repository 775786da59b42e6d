/* Reads a range of keys by merging the memtables with the tables. If both have a key, the memtable's entry wins, even
 * if it is a deletion. */
#include "base/codec.h"
#include "rocksdb/damage.h"
#include "rocksdb/internal.h"

struct found {
    uint64_t prefix; /* decides most comparisons without a look at the key */
    struct leaf_entry entry;
    const struct journal_volume *volume; /* the newest counts */
};

struct collection {
    struct buffer *found;
    const struct journal_volume *volume;
};

static void collect(void *self, const struct leaf_entry *entry) {
    struct collection *collection = self;
    struct found found = {generation_key_prefix(entry->key), *entry, collection->volume};
    buffer_append(collection->found, &found, sizeof(found));
}

/* A binary min-heap. Most scans stop after one page, so sorting all entries of the range would be wasted. */
struct heap {
    struct found *entries;
    size_t count;
};

/* Of two entries for one key, the newer comes first. */
static bool precedes(const struct found *a, const struct found *b) {
    if (a->prefix != b->prefix) {
        return a->prefix < b->prefix;
    }
    int order = view_compare(a->entry.key, b->entry.key);
    return order != 0 ? order < 0 : a->volume->number > b->volume->number;
}

static void sift_down(struct heap *heap, size_t place) {
    const struct found moving = heap->entries[place];
    for (size_t child; (child = 2 * place + 1) < heap->count; place = child) {
        child += child + 1 < heap->count && precedes(&heap->entries[child + 1], &heap->entries[child]) ? 1 : 0;
        if (!precedes(&heap->entries[child], &moving)) {
            break;
        }
        heap->entries[place] = heap->entries[child];
    }
    heap->entries[place] = moving;
}

static bool starts_with_key(const struct heap *heap, struct view key) {
    return heap->count > 0 && view_equal(heap->entries[0].entry.key, key);
}

/* Removes all entries of the smallest key, and returns the newest. */
static struct found take_first(struct heap *heap) {
    const struct found first = heap->entries[0];
    do {
        heap->entries[0] = heap->entries[--heap->count];
        sift_down(heap, 0);
    } while (starts_with_key(heap, first.entry.key));
    return first;
}

/* The entries point into the journal, so they are valid only while the scanner is open. */
static struct heap collect_journal(struct leaf_scanner *scanner, struct view from, struct view to) {
    struct collection collection = {.found = &scanner->found};
    buffer_clear(&scanner->found);
    for (struct reader volumes = reader_of(buffer_view(&scanner->volumes)); reader_left(&volumes) > 0;) {
        read_into(&volumes, (void *)&collection.volume, sizeof(const struct journal_volume *));
        generation_each(&collection.volume->generation, scanner->family, from, to, collect, &collection);
    }
    struct heap heap = {(void *)(uintptr_t)buffer_view(&scanner->found).data,
                        buffer_size(&scanner->found) / sizeof(struct found)};
    for (size_t place = heap.count / 2; place-- > 0;) {
        sift_down(&heap, place);
    }
    return heap;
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
    struct heap journal;
    struct patch_scratch scratch;
    bool (*visit)(void *self, struct view key, struct view value);
    void *self;
};

/* What the journal has before the key, or all that is left; false when the visitor has enough. */
static bool visit_before(struct merge *merge, const struct view *key) {
    bool goes_on = true;
    while (goes_on && merge->journal.count > 0 &&
           (key == NULL || view_compare(merge->journal.entries[0].entry.key, *key) < 0)) {
        const struct found first = take_first(&merge->journal);
        const struct view value = patch_chain_value(&first.volume->generation, &first.entry, &merge->scratch);
        goes_on = first.entry.is_delete || merge->visit(merge->self, first.entry.key, value);
    }
    return goes_on;
}

static bool visit_record(struct merge *merge, struct view key, struct view value) {
    bool goes_on = visit_before(merge, &key);
    bool is_hidden = starts_with_key(&merge->journal, key);
    return goes_on && (is_hidden || merge->visit(merge->self, key, value));
}

static enum leaf_status scan_tables(const struct leaf_scanner *scanner, struct view from, struct view to,
                                    struct merge *merge) {
    rocksdb_iterator_t *iterator = scanner->iterator;
    rocksdb_readoptions_set_iterate_upper_bound(scanner->options, text_of(to), to.size);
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
    bool failed = error != NULL;
    if (failed) {
        rocksdb_leaf_note_damage(scanner->leaf, error, scanner->family, view_of(reached.key, reached.bytes));
    } else if (goes_on) {
        (void)visit_before(merge, NULL);
    }
    rocksdb_free(error);
    return failed ? LEAF_FAILED : LEAF_DONE;
}

/* The volumes are noted before the iterator is made, so one that is flushed meanwhile is found twice, and not missed.
 * The iterator has no fixed read-ahead, which it would pay once for every table that overlaps a range. RocksDB reads
 * ahead by itself in a table from which it has taken several blocks in a row. */
void leaf_scanner_open(struct leaf_scanner *scanner, struct rocksdb_leaf *leaf, enum leaf_family family) {
    *scanner = (struct leaf_scanner){.leaf = leaf, .family = family, .options = rocksdb_readoptions_create()};
    journal_reader_join(&leaf->journal, &scanner->reader);
    journal_look(&leaf->journal, &scanner->reader);
    for (const struct journal_volume *volume = journal_newest(&leaf->journal); volume != NULL;
         volume = journal_older(volume)) {
        buffer_append(&scanner->volumes, (const void *)&volume, sizeof(const struct journal_volume *));
    }
    rocksdb_readoptions_set_fill_cache(scanner->options, 0);
    /* The iterator keeps a pointer to the bound in the options, which may change before each seek. */
    rocksdb_readoptions_set_iterate_upper_bound(scanner->options, "", 0);
    scanner->iterator = rocksdb_create_iterator_cf(leaf->database, scanner->options, leaf->families[family]);
}

void leaf_scanner_close(struct leaf_scanner *scanner) {
    rocksdb_iter_destroy(scanner->iterator);
    rocksdb_readoptions_destroy(scanner->options);
    journal_reader_leave(&scanner->leaf->journal, &scanner->reader);
    buffer_release(&scanner->volumes);
    buffer_release(&scanner->found);
}

enum leaf_status leaf_scanner_read(struct leaf_scanner *scanner, struct view from, struct view to,
                                   bool (*visit)(void *self, struct view key, struct view value), void *self) {
    struct merge merge = {.journal = collect_journal(scanner, from, to), .visit = visit, .self = self};
    const enum leaf_status status = scan_tables(scanner, from, to, &merge);
    patch_scratch_release(&merge.scratch);
    return status;
}

enum leaf_status rocksdb_leaf_scan(struct rocksdb_leaf *leaf, enum leaf_family family, struct view from, struct view to,
                                   bool (*visit)(void *self, struct view key, struct view value), void *self) {
    struct leaf_scanner scanner;
    leaf_scanner_open(&scanner, leaf, family);
    const enum leaf_status status = leaf_scanner_read(&scanner, from, to, visit, self);
    leaf_scanner_close(&scanner);
    return status;
}
