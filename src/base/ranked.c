#include "base/ranked.h"

#include "base/ensure.h"
#include "base/ranked_leaf.h"

#include <endian.h>

enum {
    SLOTS_MOST = 42,                       /* a node with malloc's and the blob's words is within 2 KiB */
    GROWTH_MOST = 5,                       /* of slots, when a wide score comes into a leaf of narrow ones */
    SLOTS_FULL = SLOTS_MOST - GROWTH_MOST, /* between changes */
    HEIGHT_MOST = 24,
    NEIGHBOURS = 5,                         /* leaves that share what one of them has no room for */
    FILL_MOST = RANKED_LEAF_ROOM * 15 / 16, /* of leaves that were packed anew, so that the next entries find room */
};

struct slot {
    struct blob child;
    uint64_t count;
    double score;       /* the first entry's */
    uint64_t prefix[2]; /* of its name, filled up with zeros; these numbers have the order of the bytes */
};

struct inner {
    uint64_t count;
    struct slot slots[SLOTS_MOST];
};

/* The way to an entry, or to where it would be. */
struct place {
    struct {
        struct inner *node;
        uint32_t at;
    } steps[HEIGHT_MOST];
    struct ranked_leaf *leaf;
    uint32_t position;
};

/* ---- nodes ---- */

static struct blob take(struct ranked *ranked, size_t size) {
    size_t before = ranked->blobs->bytes_in_use;
    struct blob blob = blob_take(ranked->blobs, size);
    ranked->bytes += ranked->blobs->bytes_in_use - before;
    return blob;
}

static void give(struct ranked *ranked, struct blob *blob) {
    size_t before = ranked->blobs->bytes_in_use;
    blob_give(ranked->blobs, blob);
    ranked->bytes -= before - ranked->blobs->bytes_in_use;
}

static struct inner *inner_of(const struct blob *blob) {
    return (struct inner *)(void *)blob->data;
}

static struct ranked_leaf *leaf_of(const struct blob *blob) {
    return (struct ranked_leaf *)(void *)blob->data;
}

static struct blob leaf_new(struct ranked *ranked, uint32_t score_bytes) {
    struct blob blob = take(ranked, sizeof(struct ranked_leaf));
    ranked_leaf_init(leaf_of(&blob), score_bytes);
    return blob;
}

static struct blob inner_new(struct ranked *ranked) {
    struct blob blob = take(ranked, sizeof(struct inner));
    inner_of(&blob)->count = 0;
    return blob;
}

static void prefix_of(struct view name, uint64_t *ret) {
    uint64_t words[2] = {0, 0};
    if (name.size > 0) {
        memcpy(words, name.data, name.size < sizeof(words) ? name.size : sizeof(words));
    }
    ret[0] = be64toh(words[0]);
    ret[1] = be64toh(words[1]);
}

static struct slot slot_of_leaf(struct blob child) {
    const struct ranked_leaf *leaf = leaf_of(&child);
    struct slot slot = {.child = child, .count = leaf->count};
    if (leaf->count > 0) {
        slot.score = ranked_leaf_record(leaf, 0).score;
        prefix_of(ranked_leaf_name(leaf, 0), slot.prefix);
    }
    return slot;
}

static struct slot slot_of_inner(struct blob child) {
    const struct inner *inner = inner_of(&child);
    struct slot slot = inner->slots[0];
    slot.child = child;
    for (uint64_t i = 1; i < inner->count; i++) {
        slot.count += inner->slots[i].count;
    }
    return slot;
}

/* Puts `added` slots where `removed` ones were. Whoever calls has given back or moved what those held. */
static void replace_slots(struct inner *node, uint32_t at, uint32_t removed, const struct slot *slots, uint32_t added) {
    ENSURE(at + removed <= node->count && node->count - removed + added <= SLOTS_MOST);
    memmove(&node->slots[at + added], &node->slots[at + removed],
            sizeof(node->slots[0]) * (node->count - at - removed));
    if (added > 0) {
        memcpy(&node->slots[at], slots, sizeof(node->slots[0]) * added);
    }
    node->count = node->count - removed + added;
}

/* ---- finding ---- */

static struct view first_name(const struct blob *node, uint32_t height) {
    for (; height > 0; height--) {
        node = &inner_of(node)->slots[0].child;
    }
    return ranked_leaf_name(leaf_of(node), 0);
}

/* Whether all that is below the slot comes behind what is sought. `height`: of the slot's child. */
static bool is_behind(const struct slot *slot, uint32_t height, const struct ranked_sought *sought,
                      const uint64_t *prefix) {
    if (slot->score < sought->score || slot->score > sought->score) {
        return slot->score > sought->score;
    }
    if (sought->edge != RANKED_AT_NAME) {
        return sought->edge == RANKED_BEFORE_SCORE;
    }
    if (slot->prefix[0] != prefix[0]) {
        return slot->prefix[0] > prefix[0];
    }
    if (slot->prefix[1] != prefix[1]) {
        return slot->prefix[1] > prefix[1];
    }
    return view_compare(first_name(&slot->child, height), sought->name) > 0;
}

/* The set is not empty. Steps beyond its height stay as they are. */
static void find_place(const struct ranked *ranked, const struct ranked_sought *sought, struct place *ret) {
    uint64_t prefix[2];
    prefix_of(sought->name, prefix);
    const struct blob *node = &ranked->root;
    for (uint32_t level = 0; level < ranked->height; level++) {
        struct inner *inner = inner_of(node);
        uint32_t low = 0;
        uint32_t high = (uint32_t)inner->count;
        while (high - low > 1) {
            uint32_t middle = (low + high) / 2;
            if (is_behind(&inner->slots[middle], ranked->height - level - 1, sought, prefix)) {
                high = middle;
            } else {
                low = middle;
            }
        }
        ret->steps[level].node = inner;
        ret->steps[level].at = low;
        node = &inner->slots[low].child;
    }
    for (size_t at = 0; at < RANKED_LEAF_BYTES; at += 64) {
        __builtin_prefetch(node->data + at); /* the search would wait for one line after the other */
    }
    ret->leaf = leaf_of(node);
    ret->position = ranked_leaf_find(ret->leaf, sought);
}

static uint64_t count_before(const struct ranked *ranked, const struct ranked_sought *sought) {
    if (ranked->height == 0) {
        return 0;
    }
    struct place place;
    find_place(ranked, sought, &place);
    uint64_t count = place.position;
    for (uint32_t level = 0; level < ranked->height; level++) {
        for (uint32_t i = 0; i < place.steps[level].at; i++) {
            count += place.steps[level].node->slots[i].count;
        }
    }
    return count;
}

uint64_t ranked_before(const struct ranked *ranked, double score, struct view name) {
    return count_before(ranked, &(struct ranked_sought){score, name, RANKED_AT_NAME});
}

uint64_t ranked_before_score(const struct ranked *ranked, double score, bool with_equal) {
    enum ranked_edge edge = with_equal ? RANKED_BEHIND_SCORE : RANKED_BEFORE_SCORE;
    return count_before(ranked, &(struct ranked_sought){score, view_of(NULL, 0), edge});
}

/* The leaf of a rank that is below `count`, and the entry's position there. */
static const struct ranked_leaf *find_rank(const struct ranked *ranked, uint64_t rank, uint32_t *ret_position) {
    const struct blob *node = &ranked->root;
    for (uint32_t level = 0; level < ranked->height; level++) {
        const struct slot *slot = inner_of(node)->slots;
        while (rank >= slot->count) {
            rank -= slot->count;
            slot++;
        }
        node = &slot->child;
    }
    *ret_position = (uint32_t)rank;
    return leaf_of(node);
}

struct ranked_cursor ranked_from(const struct ranked *ranked, uint64_t rank) {
    return (struct ranked_cursor){.ranked = ranked, .rank = rank};
}

bool ranked_next(struct ranked_cursor *cursor, struct ranked_entry *ret) {
    const struct ranked_leaf *leaf = cursor->leaf;
    if (leaf == NULL || cursor->position == leaf->count) {
        if (cursor->rank >= cursor->ranked->count) {
            return false;
        }
        leaf = find_rank(cursor->ranked, cursor->rank, &cursor->position);
        cursor->leaf = leaf;
    }
    struct ranked_record record = ranked_leaf_record(leaf, cursor->position);
    *ret = (struct ranked_entry){record.score, ranked_record_name(&record)};
    cursor->position++;
    cursor->rank++;
    return true;
}

bool ranked_at(const struct ranked *ranked, uint64_t rank, struct ranked_entry *ret) {
    struct ranked_cursor cursor = ranked_from(ranked, rank);
    return ranked_next(&cursor, ret);
}

/* ---- leaves that share room ---- */

/* Neighbours below one node, and what packing them anew comes to. */
struct stretch {
    uint32_t first;
    uint32_t count;
    uint32_t score_bytes;
    size_t bytes;  /* of all records */
    size_t leaves; /* that these fill */
};

static struct stretch stretch_around(const struct inner *node, uint32_t at) {
    uint32_t all = (uint32_t)node->count;
    uint32_t count = all < NEIGHBOURS ? all : NEIGHBOURS;
    uint32_t first = at < count / 2 ? 0 : at - count / 2;
    return (struct stretch){.first = first + count <= all ? first : all - count, .count = count};
}

/* `more`: a record that will be added, or NULL. Any of the new leaves has room for it: each gets its share of the
 * bytes, at most one record more, and then still takes the largest. */
static void measure(const struct inner *node, struct stretch *stretch, const struct ranked_record *more) {
    size_t entries = more != NULL;
    size_t largest = more != NULL ? ranked_record_bytes(more) : 0;
    size_t bytes = largest;
    uint32_t score_bytes = more != NULL ? ranked_score_bytes(more->score) : 0;
    for (uint32_t i = stretch->first; i < stretch->first + stretch->count; i++) {
        const struct ranked_leaf *leaf = leaf_of(&node->slots[i].child);
        for (uint32_t position = 0; position < leaf->count; position++) {
            struct ranked_record record = ranked_leaf_record(leaf, position);
            size_t record_bytes = ranked_record_bytes(&record);
            uint32_t needed = ranked_score_bytes(record.score);
            bytes += record_bytes;
            largest = record_bytes > largest ? record_bytes : largest;
            score_bytes = needed > score_bytes ? needed : score_bytes;
        }
        entries += leaf->count;
    }
    size_t most = RANKED_LEAF_ROOM - 2 * (largest + score_bytes);
    most = most < FILL_MOST ? most : FILL_MOST;
    stretch->score_bytes = score_bytes;
    stretch->bytes = bytes + entries * score_bytes;
    stretch->leaves = (stretch->bytes + most - 1) / most;
}

/* Packs a stretch's entries into as many leaves as it says, each with its share. */
static void spread(struct ranked *ranked, struct inner *node, const struct stretch *stretch) {
    struct slot slots[NEIGHBOURS + GROWTH_MOST];
    ENSURE(stretch->leaves <= stretch->count + GROWTH_MOST);
    uint32_t added = 0;
    size_t bytes = 0;
    struct blob to = leaf_new(ranked, stretch->score_bytes);
    for (uint32_t i = stretch->first; i < stretch->first + stretch->count; i++) {
        const struct ranked_leaf *from = leaf_of(&node->slots[i].child);
        for (uint32_t position = 0; position < from->count; position++) {
            if (bytes * stretch->leaves >= stretch->bytes * (added + 1)) {
                slots[added++] = slot_of_leaf(to);
                to = leaf_new(ranked, stretch->score_bytes);
            }
            struct ranked_record record = ranked_leaf_record(from, position);
            ranked_leaf_insert(leaf_of(&to), leaf_of(&to)->count, &record);
            bytes += ranked_record_bytes(&record) + stretch->score_bytes;
        }
        give(ranked, &node->slots[i].child);
    }
    slots[added++] = slot_of_leaf(to);
    replace_slots(node, stretch->first, stretch->count, slots, added);
}

/* ---- changes ---- */

static bool is_at_an_end(const struct ranked *ranked, const struct place *place) {
    bool is_first = place->position == 0;
    bool is_last = place->position == place->leaf->count;
    for (uint32_t level = 0; level < ranked->height; level++) {
        is_first = is_first && place->steps[level].at == 0;
        is_last = is_last && place->steps[level].at + 1 == place->steps[level].node->count;
    }
    return is_first || is_last;
}

/* Lets the place be in a leaf where the record fits. What comes in order, from either side, fills leaves to the brim;
 * to others the neighbours lend room. */
static void make_room(struct ranked *ranked, struct place *place, const struct ranked_record *record) {
    struct inner *node = place->steps[ranked->height - 1].node;
    uint32_t *at = &place->steps[ranked->height - 1].at;
    if (ranked_score_bytes(record->score) <= place->leaf->score_bytes && is_at_an_end(ranked, place)) {
        struct slot slot = {.child = leaf_new(ranked, place->leaf->score_bytes)};
        *at += place->position > 0;
        replace_slots(node, *at, 0, &slot, 1);
        place->leaf = leaf_of(&slot.child);
        place->position = 0;
        return;
    }
    struct stretch stretch = {.first = *at, .count = 1};
    measure(node, &stretch, record);
    if (stretch.leaves > 1) {
        struct stretch around = stretch_around(node, *at);
        measure(node, &around, record);
        stretch = around.leaves <= around.count + 1 ? around : stretch;
    }
    uint64_t position = place->position;
    for (uint32_t i = stretch.first; i < *at; i++) {
        position += node->slots[i].count;
    }
    spread(ranked, node, &stretch);
    for (*at = stretch.first; position > node->slots[*at].count; (*at)++) {
        position -= node->slots[*at].count;
    }
    place->leaf = leaf_of(&node->slots[*at].child);
    place->position = (uint32_t)position;
}

/* In halves; but a node that grew at one end will probably go on growing there, and leaves a full one behind. */
static void split(struct ranked *ranked, struct inner *parent, uint32_t at, uint32_t grown) {
    struct inner *left = inner_of(&parent->slots[at].child);
    struct blob right = inner_new(ranked);
    uint32_t kept = (uint32_t)left->count / 2;
    if (grown == 0) {
        kept = (uint32_t)left->count - SLOTS_FULL;
    } else if (grown + 2 >= left->count) {
        kept = SLOTS_FULL;
    }
    replace_slots(inner_of(&right), 0, 0, &left->slots[kept], (uint32_t)left->count - kept);
    left->count = kept;
    struct slot slots[2] = {slot_of_inner(parent->slots[at].child), slot_of_inner(right)};
    replace_slots(parent, at, 1, slots, 2);
}

/* Ends an empty child; one with few slots moves together with a neighbour, if that leaves them room. */
static void join(struct ranked *ranked, struct inner *parent, uint32_t at) {
    if (inner_of(&parent->slots[at].child)->count == 0) {
        give(ranked, &parent->slots[at].child);
        replace_slots(parent, at, 1, NULL, 0);
        return;
    }
    if (parent->count == 1) {
        return;
    }
    at -= at > 0;
    struct inner *left = inner_of(&parent->slots[at].child);
    struct inner *right = inner_of(&parent->slots[at + 1].child);
    if (left->count + right->count <= SLOTS_FULL * 3 / 4) {
        replace_slots(left, (uint32_t)left->count, 0, right->slots, (uint32_t)right->count);
        give(ranked, &parent->slots[at + 1].child);
        struct slot slot = slot_of_inner(parent->slots[at].child);
        replace_slots(parent, at, 2, &slot, 1);
    }
}

static void settle_root(struct ranked *ranked, uint32_t grown) {
    if (inner_of(&ranked->root)->count > SLOTS_FULL) {
        ENSURE(ranked->height < HEIGHT_MOST);
        struct slot slot = slot_of_inner(ranked->root);
        ranked->root = inner_new(ranked);
        ranked->height++;
        replace_slots(inner_of(&ranked->root), 0, 0, &slot, 1);
        split(ranked, inner_of(&ranked->root), 0, grown);
    }
    while (ranked->height > 1 && inner_of(&ranked->root)->count == 1) {
        struct blob child = inner_of(&ranked->root)->slots[0].child;
        give(ranked, &ranked->root);
        ranked->root = child;
        ranked->height--;
    }
    if (inner_of(&ranked->root)->count == 0) {
        give(ranked, &ranked->root);
        ranked->height = 0;
    }
}

/* After an entry was added to the lowest node on the way to a place, or removed: mends all above. */
static void settle(struct ranked *ranked, const struct place *place, bool is_added) {
    for (uint32_t level = ranked->height - 1; level > 0; level--) {
        const struct inner *node = place->steps[level].node;
        struct inner *parent = place->steps[level - 1].node;
        uint32_t at = place->steps[level - 1].at;
        struct slot *slot = &parent->slots[at];
        slot->count = is_added ? slot->count + 1 : slot->count - 1;
        slot->score = node->slots[0].score;
        memcpy(slot->prefix, node->slots[0].prefix, sizeof(slot->prefix));
        if (node->count > SLOTS_FULL) {
            split(ranked, parent, at, place->steps[level].at);
        } else if (node->count < SLOTS_FULL / 4) {
            join(ranked, parent, at);
        }
    }
    ranked->count = is_added ? ranked->count + 1 : ranked->count - 1;
    settle_root(ranked, place->steps[0].at);
}

bool ranked_add(struct ranked *ranked, double score, struct view name) {
    ENSURE(!__builtin_isnan(score));
    score = score == 0 ? 0 : score; /* -0 too */
    struct ranked_sought sought = {score, name, RANKED_AT_NAME};
    if (ranked->height == 0) {
        struct slot slot = {.child = leaf_new(ranked, ranked_score_bytes(score))};
        ranked->root = inner_new(ranked);
        ranked->height = 1;
        replace_slots(inner_of(&ranked->root), 0, 0, &slot, 1);
    }
    struct place place;
    find_place(ranked, &sought, &place);
    if (ranked_leaf_holds(place.leaf, place.position, &sought)) {
        return false;
    }
    struct ranked_record record = {score, name, false};
    struct blob outside;
    if (name.size > RANKED_NAME_INSIDE_MOST) {
        outside = take(ranked, name.size);
        memcpy(outside.data, name.data, name.size);
        record = (struct ranked_record){score, view_of(&outside, sizeof(outside)), true};
    }
    if (!ranked_leaf_fits(place.leaf, &record)) {
        make_room(ranked, &place, &record);
    }
    ranked_leaf_insert(place.leaf, place.position, &record);
    struct slot *slot = &place.steps[ranked->height - 1].node->slots[place.steps[ranked->height - 1].at];
    *slot = slot_of_leaf(slot->child);
    settle(ranked, &place, true);
    return true;
}

/* A leaf that has become small goes together with its neighbours, if that saves one. */
static void save_leaf(struct ranked *ranked, struct inner *node, uint32_t at) {
    struct stretch stretch = stretch_around(node, at);
    size_t used = 0;
    for (uint32_t i = stretch.first; i < stretch.first + stretch.count; i++) {
        used += ranked_leaf_used(leaf_of(&node->slots[i].child));
    }
    if (used > (stretch.count - 1) * (size_t)FILL_MOST) {
        return; /* as mostly; to measure would be to read every record */
    }
    measure(node, &stretch, NULL);
    if (stretch.leaves < stretch.count) {
        spread(ranked, node, &stretch);
    }
}

bool ranked_remove(struct ranked *ranked, double score, struct view name) {
    struct ranked_sought sought = {score, name, RANKED_AT_NAME};
    if (ranked->height == 0) {
        return false;
    }
    struct place place;
    find_place(ranked, &sought, &place);
    if (!ranked_leaf_holds(place.leaf, place.position, &sought)) {
        return false;
    }
    struct ranked_record record = ranked_leaf_record(place.leaf, place.position);
    struct blob outside = ranked_record_blob(&record);
    give(ranked, &outside);
    ranked_leaf_remove(place.leaf, place.position);
    struct inner *node = place.steps[ranked->height - 1].node;
    uint32_t at = place.steps[ranked->height - 1].at;
    if (place.leaf->count == 0) {
        give(ranked, &node->slots[at].child);
        replace_slots(node, at, 1, NULL, 0);
    } else {
        node->slots[at] = slot_of_leaf(node->slots[at].child);
        if (ranked_leaf_used(place.leaf) < RANKED_LEAF_ROOM / 2) {
            save_leaf(ranked, node, at);
        }
    }
    settle(ranked, &place, false);
    return true;
}

/* ---- the whole ---- */

void ranked_init(struct ranked *ranked, struct blobs *blobs) {
    *ranked = (struct ranked){.blobs = blobs};
}

/* From its last leaf on, as long as `leaves` lasts. True: the node is gone. */
static bool release_below(struct ranked *ranked, struct blob *node, uint32_t height, uint64_t *leaves) {
    if (height > 0) {
        for (struct inner *inner = inner_of(node); inner->count > 0; inner->count--) {
            if (*leaves == 0 || !release_below(ranked, &inner->slots[inner->count - 1].child, height - 1, leaves)) {
                return false;
            }
        }
    } else {
        for (uint32_t position = 0; position < leaf_of(node)->count; position++) {
            struct ranked_record record = ranked_leaf_record(leaf_of(node), position);
            struct blob outside = ranked_record_blob(&record);
            give(ranked, &outside);
        }
        --*leaves;
    }
    give(ranked, node);
    return true;
}

bool ranked_release_some(struct ranked *ranked, uint64_t leaves) {
    if (ranked->height > 0 && !release_below(ranked, &ranked->root, ranked->height, &leaves)) {
        return false;
    }
    ENSURE(ranked->bytes == 0);
    ranked_init(ranked, ranked->blobs);
    return true;
}

void ranked_release(struct ranked *ranked) {
    (void)ranked_release_some(ranked, UINT64_MAX);
}

/* All but the order of entries: for that, ranked_check() walks through them. */
static void check_below(const struct slot *slot, uint32_t height) {
    struct slot is = height > 0 ? slot_of_inner(slot->child) : slot_of_leaf(slot->child);
    ENSURE(is.count > 0 && is.count == slot->count);
    ENSURE(is.score >= slot->score && is.score <= slot->score);
    ENSURE(is.prefix[0] == slot->prefix[0] && is.prefix[1] == slot->prefix[1]);
    if (height > 0) {
        const struct inner *inner = inner_of(&slot->child);
        ENSURE(inner->count <= SLOTS_FULL);
        for (uint64_t i = 0; i < inner->count; i++) {
            check_below(&inner->slots[i], height - 1);
        }
        return;
    }
    const struct ranked_leaf *leaf = leaf_of(&slot->child);
    ENSURE(ranked_leaf_used(leaf) <= RANKED_LEAF_ROOM);
    for (uint32_t position = 0; position < leaf->count; position++) {
        struct ranked_record record = ranked_leaf_record(leaf, position);
        ENSURE(record.is_outside == (ranked_record_name(&record).size > RANKED_NAME_INSIDE_MOST));
    }
}

void ranked_check(const struct ranked *ranked) {
    if (ranked->height == 0) {
        ENSURE(ranked->count == 0 && ranked->bytes == 0 && ranked->root.data == NULL);
        return;
    }
    struct slot root = slot_of_inner(ranked->root);
    ENSURE(root.count == ranked->count);
    ENSURE(ranked->height == 1 || inner_of(&ranked->root)->count > 1);
    check_below(&root, ranked->height);

    struct ranked_cursor cursor = ranked_from(ranked, 0);
    struct ranked_entry before = {0};
    struct ranked_entry entry;
    for (bool has_before = false; ranked_next(&cursor, &entry); has_before = true, before = entry) {
        ENSURE(!has_before || before.score < entry.score ||
               (before.score <= entry.score && view_compare(before.name, entry.name) < 0));
    }
    ENSURE(cursor.rank == ranked->count);
}
