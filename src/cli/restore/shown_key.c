#include "cli/restore/shown_key.h"

#include "cli/restore/pages.h"
#include "orset/part_values.h"
#include "version/counter.h"
#include "version/shown.h"

struct object values_beside_elements(const struct backup_key *key, struct arena *arena) {
    if (key->object.is_split) {
        return object_without_values(&key->object, value_is_element, arena);
    }
    return key->copy_count > 0 ? object_without_tree_values(&key->object, arena) : key->object;
}

struct shown_key shown_key_open(struct backup_reader *reader, const struct backup_key *key, struct wall_time now,
                                struct arena *arena) {
    struct shown_key shown = {0};
    if (page_is(key->name) || lifetime_is_over(key->object.lifetime)) {
        return shown;
    }
    shown.values = values_beside_elements(key, arena);
    shown.values.is_split = false;
    shown.value = object_shown(&shown.values, now, arena);
    if (restore_pages_are_needed(key)) {
        shown.collection = restore_collection_open_pages(reader, key, (struct page_places){0}, now);
    } else if (key->copy_count > 0) {
        shown.collection = restore_collection_open(reader, key, now);
    } else {
        return shown;
    }
    const struct collection_facts facts = restore_collection_facts(shown.collection);
    if (facts.kind == VALUE_TOMBSTONE ||
        (shown.value != NULL && !value_is_element(shown.value) && shown.value->time.value >= facts.added.value)) {
        shown_key_close(&shown);
    }
    return shown;
}

void shown_key_close(struct shown_key *shown) {
    if (shown->collection != NULL) {
        restore_collection_close(shown->collection);
    }
    shown->collection = NULL;
}
