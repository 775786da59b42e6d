#include "cli/restore/pages.h"

static bool is_converted(const struct backup_key *root) {
    for (uint32_t i = 0; i < root->copy_count; i++) {
        const struct collection_part *part = root->copies[i].object.collection;
        if (part != NULL && (part->flags & PART_HAS_PAGES) != 0) {
            return true;
        }
    }
    return false;
}

/* Counters beside a part belong to its elements, and the cluster adds them to those. */
bool restore_pages_are_needed(const struct backup_key *key) {
    return key->object.is_split ? !is_converted(key)
                                : key->copy_count == 0 && object_has_element_counters(&key->object);
}

bool restore_pages_is_orphan(struct backup_reader *reader, const struct backup_key *page, struct arena *arena) {
    if ((!page->object.is_split && !object_has_elements(&page->object)) ||
        backup_reader_find(reader, page->partition, page_parent(page->name, arena), arena).object.is_split) {
        return false;
    }
    const struct backup_key root = backup_reader_find(reader, page->partition, page_owner(page->name), arena);
    return !is_converted(&root);
}

static void read_children(struct restore_pages *pages) {
    struct arena *arena = page_walk_arena(pages->walk);
    for (uint32_t digit = 0; digit < PAGE_CHILDREN; digit++) {
        struct page_place place = page_place_below(page_walk_place(pages->walk), digit);
        struct view name = page_name(pages->root->name, place, arena);
        struct object page = backup_reader_find(pages->reader, pages->root->partition, name, arena).object;
        if (place.digits < pages->orphan.digits && page_place_contains(place, pages->orphan.hash)) {
            page = page_as_split(&page, (struct hybrid_time){0}, arena);
        }
        page_walk_take(pages->walk, digit, &page);
    }
}

bool restore_pages_next(struct restore_pages *pages, struct wall_time now, size_t update_bytes,
                        struct update *ret_update) {
    if (pages->walk == NULL) {
        const struct object root = page_as_split(&pages->root->object, (struct hybrid_time){0}, &pages->arena);
        pages->walk = page_walk_begin(&root, now, update_bytes);
    }
    enum page_walk_state state;
    while ((state = page_walk_advance(pages->walk)) == PAGE_WALK_READS) {
        if (pages->root->object.is_split || pages->orphan.digits > 0) {
            read_children(pages);
        }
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
