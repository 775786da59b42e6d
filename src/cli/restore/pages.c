#include "cli/restore/pages.h"

static bool is_converted(const struct backup_key *root) {
    for (uint32_t i = 0; i < root->copy_count; i++) {
        const struct collection_part *part = root->copies[i].object.collection;
        if (part != NULL && page_walk_has_ended(part)) {
            return true;
        }
    }
    return false;
}

bool restore_pages_are_needed(const struct backup_key *key) {
    return key->object.is_split && !is_converted(key);
}

bool restore_pages_is_orphan(struct backup_reader *reader, const struct backup_key *page, struct arena *arena) {
    if ((!page->object.is_split && !object_has_elements(&page->object)) ||
        backup_reader_find(reader, page->partition, page_parent(page->name, arena), arena).object.is_split) {
        return false;
    }
    const struct backup_key root = backup_reader_find(reader, page->partition, page_owner(page->name), arena);
    return !is_converted(&root);
}

static bool is_above_orphan(const struct restore_pages *pages, struct page_place place) {
    for (size_t i = 0; i < pages->orphans.count; i++) {
        const struct page_place orphan = pages->orphans.items[i];
        if (place.digits < orphan.digits && page_place_contains(place, orphan.hash)) {
            return true;
        }
    }
    return false;
}

static void read_children(struct restore_pages *pages) {
    struct arena *arena = page_walk_arena(pages->walk);
    for (uint32_t digit = 0; digit < PAGE_CHILDREN; digit++) {
        struct page_place place = page_place_below(page_walk_place(pages->walk), digit);
        struct view name = page_name(pages->root->name, place, arena);
        struct object page = backup_reader_find(pages->reader, pages->root->partition, name, arena).object;
        if (is_above_orphan(pages, place)) {
            page = page_as_split(&page, arena);
        }
        page_walk_take(pages->walk, digit, &page);
    }
}

bool restore_pages_next(struct restore_pages *pages, struct wall_time now, size_t update_bytes,
                        struct update *ret_update) {
    if (pages->walk == NULL) {
        const struct object root = page_as_split(&pages->root->object, &pages->arena);
        pages->walk = page_walk_begin(&root, now, update_bytes);
    }
    enum page_walk_state state;
    while ((state = page_walk_advance(pages->walk)) == PAGE_WALK_READS) {
        read_children(pages);
    }
    *ret_update = *page_walk_update(pages->walk);
    return state == PAGE_WALK_UPDATE;
}

void restore_pages_release(struct restore_pages *pages) {
    if (pages->walk != NULL) {
        page_walk_free(pages->walk);
    }
    pages->walk = NULL;
    arena_release(&pages->arena);
}
