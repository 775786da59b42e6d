/* Whoever has a page says that what is above it is split. A collection is split by one write, and the next may go to a
 * page already though only one node has that first one: were it lost there, nobody would look for the page.
 *
 * And the index of its elements is begun while they are few. */
#include "pages/spread.h"
#include "replica/replica.h"
#include "requests/router.h"
#include "shared/shard_state.h"

struct unsplit {
    struct list_node link;
    struct blob key;
    struct partition partition;
    enum value_type kind; /* TOMBSTONE: a page is below it. Else it was split just now */
    bool has_expired;     /* or it is to be deleted */
    bool is_below;        /* or it is a page that must not be there yet, if the order is to hold */
    bool is_read;         /* storage will tell of it, or of what is above it */
    struct instant due;
    uint32_t looks;
};

void spread_above_init(struct shard *shard) {
    list_init(&shard->spread->unsplit);
    pool_init(&shard->spread->unsplit_pool, sizeof(struct unsplit), 16);
}

void spread_above_release(struct shard *shard) {
    pool_release(&shard->spread->unsplit_pool);
}

static struct unsplit *look_later(struct shard *shard, struct view key, enum value_type kind) {
    struct unsplit *unsplit = pool_take(&shard->spread->unsplit_pool);
    *unsplit = (struct unsplit){
        .key = blob_copy(&shard->blobs, key), .partition = ring_partition_of_key(shard->ring, key), .kind = kind};
    list_push_back(&shard->spread->unsplit, &unsplit->link);
    return unsplit;
}

static bool is_awaited(struct shard *shard, struct view key) {
    const struct list *list = &shard->spread->unsplit;
    bool is_awaited = false;
    for (struct list_node *node = list_first(list); node != NULL && !is_awaited; node = list_next(list, node)) {
        const struct unsplit *unsplit = CONTAINER_OF(node, struct unsplit, link);
        is_awaited = unsplit->due.ns != 0 && view_equal(blob_view(&unsplit->key), key);
    }
    return is_awaited;
}

void spread_look_above(struct shard *shard, struct view page) {
    struct page_place place;
    struct view root = page_root(page, &place);
    struct view above = page_name(root, page_place_at(place.hash, place.digits - 1), &shard->scratch);
    const struct object *known = forebears_object(shard, above);
    if (known == NULL || !known->is_split) {
        (void)look_later(shard, above, VALUE_TOMBSTONE);
    }
}

void spread_say_split(struct shard *shard, struct view root) {
    (void)look_later(shard, root, VALUE_TOMBSTONE);
}

void spread_look_at_split(struct shard *shard, struct view root, enum value_type kind) {
    (void)look_later(shard, root, kind);
}

void spread_look_again(struct shard *shard, struct view root, enum value_type kind, uint32_t looks) {
    if (!is_awaited(shard, root)) {
        struct unsplit *unsplit = look_later(shard, root, kind);
        /* Most of what was in the way is soon over, and until then the key exists, with its hour. */
        unsplit->due = instant_after_ms(shard_now(shard), looks <= 1 ? SPREAD_SOON_MS : SPREAD_DOUBT_MS);
        unsplit->looks = looks;
    }
}

void spread_clear_expired(struct shard *shard, struct view root) {
    look_later(shard, root, VALUE_TOMBSTONE)->has_expired = true; /* who asks is in the midst of what storage lent */
}

/* False: storage has to read it first. */
static bool check_absence(struct shard *shard, struct view page) {
    struct storage *storage = &shard->options.storage;
    struct order *order = order_find(shard, page_owner(page));
    struct view record;
    if (order == NULL) {
        return true;
    }
    enum storage_family family = replica_family(shard, order->partition);
    enum storage_status status = storage->read(storage->self, family, order->partition, page, &record);
    if (status != STORAGE_ABSENT && status != STORAGE_PENDING) {
        order_make_void(shard, order);
    }
    return status != STORAGE_PENDING;
}

/* As a rule there are none. Where a disk has to be asked the order stays until it answers: a collection that grows
 * splits pages faster than its order can be read anew. */
void spread_check_below(struct shard *shard, struct view key) {
    struct page_place place;
    struct view root = page_root(key, &place);
    for (uint64_t digit = 0; digit < PAGE_CHILDREN && place.digits < PAGE_DIGITS_MOST; digit++) {
        struct view page = page_name(root, page_place_below(place, digit), &shard->scratch);
        if (!check_absence(shard, page)) {
            struct unsplit *unsplit = look_later(shard, page, VALUE_TOMBSTONE);
            unsplit->is_below = true;
            unsplit->is_read = true;
        }
    }
}

/* It is there, unless the collection is empty: then that is gone. False: storage has to read the root first. */
static bool see_to_order(struct shard *shard, const struct unsplit *unsplit) {
    struct view key = blob_view(&unsplit->key);
    const struct order *order = order_find(shard, key);
    /* Who has looked in vain goes on, be it the first owner no more: the next one does not know that it may be empty.
     */
    if (unsplit->looks == 0 && !router_is_first(shard, unsplit->partition)) {
        return true;
    }
    enum storage_family family = replica_family(shard, unsplit->partition);
    if (forebears_take(shard, family, unsplit->partition, key) == STORAGE_PENDING) {
        return false;
    }
    if (forebears_kind(shard, key) != unsplit->kind) {
        return true;
    }
    if (order == NULL) {
        struct order *begun = order_new(shard, key, unsplit->partition, unsplit->kind);
        begun->looks = unsplit->looks;
        spread_build(shard, begun);
    } else if (order->is_ready && order->ranked.count == 0) {
        spread_empty(shard, &(struct emptying){
                                key, unsplit->partition, unsplit->kind, {.is_transaction = true}, {0}, unsplit->looks});
    }
    return true;
}

/* False: storage has to read it first. */
static bool say_split(struct shard *shard, const struct unsplit *unsplit) {
    struct view key = blob_view(&unsplit->key);
    if (unsplit->is_below) {
        return check_absence(shard, key);
    }
    if (unsplit->has_expired) {
        spread_begin_expired(shard, key, unsplit->partition);
        return true;
    }
    if (unsplit->kind != VALUE_TOMBSTONE) {
        return see_to_order(shard, unsplit);
    }
    struct copy copy;
    if (replica_family(shard, unsplit->partition) != STORAGE_OBJECTS) {
        return true;
    }
    enum storage_status status = replica_load(shard, unsplit->partition, key, &copy);
    if (status == STORAGE_FOUND && !object_is_absent(&copy.object) && !copy.object.is_split) {
        struct object object = copy.object;
        object.is_split = true;
        (void)replica_store(shard, unsplit->partition, key, &copy, &object, replica_durability(shard, key), NULL);
    }
    return status != STORAGE_PENDING;
}

/* `read`: those alone that wait for storage to tell of that collection; NULL: all that are due. */
static void look_at_some(struct shard *shard, const struct view *read) {
    struct list looked_at; /* what is added meanwhile has its turn later */
    struct list_node *node;
    list_init(&looked_at);
    list_append(&looked_at, &shard->spread->unsplit);
    while ((node = list_take_first(&looked_at)) != NULL) {
        struct unsplit *unsplit = CONTAINER_OF(node, struct unsplit, link);
        bool has_turn = read == NULL ? unsplit->due.ns <= shard_now(shard).ns
                                     : unsplit->is_read && view_equal(page_owner(blob_view(&unsplit->key)), *read);
        if (!has_turn || !say_split(shard, unsplit)) {
            unsplit->is_read = unsplit->is_read || has_turn;
            list_push_back(&shard->spread->unsplit, node);
            continue;
        }
        blob_give(&shard->blobs, &unsplit->key);
        pool_give(&shard->spread->unsplit_pool, unsplit);
    }
}

void spread_above_beat(struct shard *shard) {
    look_at_some(shard, NULL);
}

/* By the next beat a full buffer may have dropped the record again. */
void spread_above_read(struct shard *shard, struct view key) {
    if (!list_empty(&shard->spread->unsplit)) {
        struct view root = arena_copy(&shard->scratch, page_owner(key));
        look_at_some(shard, &root);
    }
}
