#include "store/memory_pages.h"

#include "base/hash.h"
#include "ring/page.h"
#include "store/object_buffer.h"
#include "store/packed_page.h"

enum { BUFFER_KEPT_BYTES = 256 * 1024 };

struct page {
    struct memory_pages *pages;
    struct partition partition;
    struct view root;
    struct page_place place;
};

void memory_pages_init(struct memory_pages *pages, struct leaf_port *port, uint64_t hash_seed) {
    *pages = (struct memory_pages){.port = port, .hash_seed = hash_seed};
    arena_init(&pages->copies);
    arena_init(&pages->scratch);
    buffer_init(&pages->packed);
    buffer_init(&pages->unpacked);
}

void memory_pages_release(struct memory_pages *pages) {
    arena_release(&pages->copies);
    arena_release(&pages->scratch);
    buffer_release(&pages->packed);
    buffer_release(&pages->unpacked);
    for (size_t i = 0; i < RECENT_PAGES; i++) {
        buffer_release(&pages->recent[i].key);
        buffer_release(&pages->recent[i].record);
    }
}

void memory_pages_end_step(struct memory_pages *pages) {
    if (pages->copies.used > 0) {
        arena_reset(&pages->copies);
    }
}

/* Ends what the call before has left. */
static struct page begin_with(struct memory_pages *pages, struct view key) {
    struct page page = {.pages = pages};
    uint64_t hash;
    struct view name;
    arena_reset(&pages->scratch);
    buffer_clear(&pages->packed);
    buffer_clear(&pages->unpacked);
    buffer_shrink(&pages->packed, BUFFER_KEPT_BYTES);
    buffer_shrink(&pages->unpacked, BUFFER_KEPT_BYTES);
    bool is_place = object_place_read(key, &page.partition, &hash, &name);
    ENSURE(is_place);
    page.root = page_root(name, &page.place);
    return page;
}

/* Of another page of the same collection. */
static struct view key_at(const struct page *page, struct page_place place) {
    struct view name = page_name(page->root, place, &page->pages->scratch);
    uint8_t *key = arena_take(&page->pages->scratch, LEAF_PLACE_BYTES + name.size);
    object_place_write(key, page->partition, hash64(name, page->pages->hash_seed));
    memcpy(key + LEAF_PLACE_BYTES, name.data, name.size);
    return view_of(key, LEAF_PLACE_BYTES + name.size);
}

static struct view find(const struct memory_pages *pages, struct view key) {
    struct view packed;
    bool is_there = pages->port->operations->get(pages->port, LEAF_OBJECTS, key, 0, &packed) == LEAF_DONE;
    return is_there ? packed : (struct view){0};
}

/* A root is no page, and lends nothing. */
static struct view find_above(void *self) {
    const struct page *page = self;
    if (page->place.digits <= 1) {
        return (struct view){0};
    }
    return find(page->pages, key_at(page, page_place_at(page->place.hash, page->place.digits - 1)));
}

static struct view find_given(void *self) {
    return *(const struct view *)self;
}

struct view memory_pages_look(struct memory_pages *pages, struct view key, struct view packed) {
    struct page page = begin_with(pages, key);
    return page_unpack(&pages->unpacked, packed, &(struct page_lender){find_above, &page}, &pages->scratch);
}

static struct recent_page *recent_place(struct memory_pages *pages, struct view key) {
    return &pages->recent[key.data[LEAF_PLACE_BYTES - 1] % RECENT_PAGES];
}

static struct view look_and_keep(struct memory_pages *pages, struct view key, struct view packed) {
    struct recent_page *recent = recent_place(pages, key);
    if (view_equal(buffer_view(&recent->key), key)) {
        return buffer_view(&recent->record);
    }
    struct view record = memory_pages_look(pages, key, packed);
    if (record.size <= RECENT_PAGE_BYTES_MOST) {
        buffer_clear(&recent->key);
        buffer_clear(&recent->record);
        buffer_append_view(&recent->key, key);
        buffer_append_view(&recent->record, record);
    }
    return record;
}

struct view memory_pages_copy(struct memory_pages *pages, struct view key, struct view packed) {
    struct view record;
    return arena_copy(&pages->copies, packed_page_shows(packed, &record) ? record : look_and_keep(pages, key, packed));
}

static void pack_below_anew(const struct page *page, struct leaf_batch *batch, struct view before, struct view after) {
    struct memory_pages *pages = page->pages;
    for (uint64_t digit = 0; digit < PAGE_CHILDREN; digit++) {
        struct view key = key_at(page, page_place_below(page->place, digit));
        struct view packed = find(pages, key);
        if (packed.size == 0 || packed_page_lends(packed)) {
            continue;
        }
        struct view record =
            page_unpack(&pages->unpacked, packed, &(struct page_lender){find_given, &before}, &pages->scratch);
        buffer_clear(&pages->packed);
        page_pack(&pages->packed, record, (struct view){0}, &(struct page_lender){find_given, &after}, &pages->scratch);
        leaf_batch_put(batch, LEAF_OBJECTS, key, buffer_view(&pages->packed));
    }
}

void memory_pages_change(struct memory_pages *pages, struct leaf_batch *batch, struct view key,
                         const struct view *record) {
    struct page page = begin_with(pages, key);
    struct view before = find(pages, key);
    buffer_clear(&recent_place(pages, key)->key);
    if (record != NULL) {
        page_pack(&pages->packed, *record, before, &(struct page_lender){find_above, &page}, &pages->scratch);
        leaf_batch_put(batch, LEAF_OBJECTS, key, buffer_view(&pages->packed));
    } else {
        leaf_batch_delete(batch, LEAF_OBJECTS, key);
    }
    struct view after = buffer_view(&pages->packed);
    bool may_have_pages_below = page.place.digits > 0 && page.place.digits < PAGE_DIGITS_MOST;
    if (may_have_pages_below && (packed_page_lends(before) || packed_page_lends(after))) {
        pack_below_anew(&page, batch, before, arena_copy(&pages->scratch, after));
    }
}
