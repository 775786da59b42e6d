#include "front/scripts/texts.h"

#include "base/codec.h"
#include "base/hashing/hash.h"

enum { EVICTABLE_COUNT_MAX = 1000, TEXT_PAGE_BYTES = 256 * 1024 };

struct text {
    struct map_node node;
    struct list_node used;
    char name[SCRIPT_NAME_BYTES];
    struct blob bytes;
    enum text_kind kind;
};

void texts_init(struct texts *texts, size_t bytes_max) {
    map_init(&texts->map, 16);
    list_init(&texts->evictable.texts);
    list_init(&texts->loaded.texts);
    pool_init(&texts->pool, sizeof(struct text), 16);
    texts->bytes_max = bytes_max;
}

static size_t cost_of(size_t text_bytes) {
    return sizeof(struct text) + text_bytes;
}

static struct text_list *list_of_kind(struct texts *texts, enum text_kind kind) {
    return kind == TEXT_LOADED ? &texts->loaded : &texts->evictable;
}

static struct text *first_of(const struct text_list *list) {
    return CONTAINER_OF(list_first(&list->texts), struct text, used);
}

static void forget(struct texts *texts, struct blobs *blobs, struct text *text) {
    struct text_list *list = list_of_kind(texts, text->kind);
    list->count--;
    list->bytes -= cost_of(text->bytes.size);
    map_remove(&texts->map, &text->node);
    list_remove(&text->used);
    blob_give(blobs, &text->bytes);
    pool_give(&texts->pool, text);
}

void texts_clear(struct texts *texts, struct blobs *blobs) {
    while (texts->map.size > 0) {
        forget(texts, blobs, first_of(texts->loaded.count > 0 ? &texts->loaded : &texts->evictable));
    }
}

void texts_release(struct texts *texts, struct blobs *blobs) {
    texts_clear(texts, blobs);
    map_release(&texts->map);
    pool_release(&texts->pool);
}

static struct text *find(const struct texts *texts, const char name[SCRIPT_NAME_BYTES]) {
    MAP_FOR_EACH_MATCH (struct text, text, node, &texts->map, hash64(view_of(name, SCRIPT_NAME_BYTES), 0)) {
        if (memcmp(text->name, name, SCRIPT_NAME_BYTES) == 0) {
            return text;
        }
    }
    return NULL;
}

bool texts_add(struct texts *texts, struct blobs *blobs, struct view bytes, enum text_kind kind) {
    const size_t cost = cost_of(bytes.size);
    char name[SCRIPT_NAME_BYTES];
    script_name(bytes, name);
    struct text *text = find(texts, name);
    if (text != NULL && text->kind == TEXT_LOADED) {
        return true;
    }
    if (kind == TEXT_LOADED && texts->loaded.bytes + cost > texts->bytes_max) {
        return false;
    }
    if (text != NULL) {
        forget(texts, blobs, text);
    }
    struct text_list *list = list_of_kind(texts, kind);
    while (kind == TEXT_EVICTABLE && list->count > 0 &&
           (list->count >= EVICTABLE_COUNT_MAX || list->bytes + cost > texts->bytes_max)) {
        forget(texts, blobs, first_of(list));
    }
    text = pool_take(&texts->pool);
    memcpy(text->name, name, SCRIPT_NAME_BYTES);
    text->bytes = blob_copy(blobs, bytes);
    text->kind = kind;
    map_insert(&texts->map, &text->node, hash64(view_of(text->name, SCRIPT_NAME_BYTES), 0));
    list_push_back(&list->texts, &text->used);
    list->count++;
    list->bytes += cost;
    return true;
}

bool texts_name(struct view typed, char ret_name[SCRIPT_NAME_BYTES]) {
    if (typed.size != SCRIPT_NAME_BYTES) {
        return false;
    }
    for (size_t i = 0; i < SCRIPT_NAME_BYTES; i++) {
        char digit = (char)(typed.data[i] >= 'A' && typed.data[i] <= 'F' ? typed.data[i] | 0x20 : typed.data[i]);
        if (!(digit >= '0' && digit <= '9') && !(digit >= 'a' && digit <= 'f')) {
            return false;
        }
        ret_name[i] = digit;
    }
    return true;
}

struct view texts_find(struct texts *texts, struct view typed) {
    char name[SCRIPT_NAME_BYTES];
    struct text *text = texts_name(typed, name) ? find(texts, name) : NULL;
    if (text == NULL) {
        return (struct view){0};
    }
    if (text->kind == TEXT_EVICTABLE) {
        list_remove(&text->used);
        list_push_back(&texts->evictable.texts, &text->used);
    }
    return text->bytes.size == 0 ? VIEW("") : blob_view(&text->bytes);
}

enum text_kind texts_kind(const struct texts *texts, struct view typed) {
    char name[SCRIPT_NAME_BYTES];
    const struct text *text = texts_name(typed, name) ? find(texts, name) : NULL;
    return text != NULL ? text->kind : TEXT_MISSING;
}

void texts_write_page(const struct texts *texts, uint32_t page, struct buffer *to) {
    const struct list *list = &texts->loaded.texts;
    if ((uint64_t)page * TEXT_PAGE_BYTES >= texts->loaded.bytes) {
        return;
    }
    write_u8(to, 1);
    size_t offset = 0;
    LIST_FOR_EACH (const struct text, text, used, list) {
        if (offset / TEXT_PAGE_BYTES == page) {
            write_sized(to, blob_view(&text->bytes));
        }
        offset += cost_of(text->bytes.size);
    }
}

void texts_tell(const struct texts *texts, struct buffer *to) {
    struct map_cursor cursor = {0};
    write_u32(to, (uint32_t)texts->map.size);
    for (const struct map_node *node; (node = map_each(&texts->map, &cursor)) != NULL;) {
        write_u64(to, node->hash);
    }
}
