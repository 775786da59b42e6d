#include "migration/page_walk.h"

#include "base/heap.h"
#include "base/sort.h"
#include "migration/elements.h"
#include "orset/part_values.h"
#include "version/element.h"

/* The first bits of an element's hash choose a bucket of dots, with one for each sibling. Elements may share a dot,
 * because an update always has whole buckets. */
enum { BUCKET_BITS = 24, BUCKET_SHIFT = 64 - BUCKET_BITS, BUCKETS = 1 << BUCKET_BITS, DOTS_PER_BUCKET = 64 };
enum { ELEMENT_OVERHEAD_BYTES = 64 };

/* The last update has this dot. */
#define PAGE_WALK_END ((struct dot){UINT64_C(0x7061676573000001), 1})

/* A split page, and the records of its children. */
struct level {
    struct arena arena;
    struct page_place place;
    struct object page; /* merged with its ancestors */
    struct object children[PAGE_CHILDREN];
    uint32_t next_child;
    bool has_asked;
};

struct page_walk {
    struct level levels[PAGE_DIGITS_MOST + 1];
    uint32_t depth; /* levels in use */
    struct wall_time now;
    size_t update_bytes;
    uint64_t actor;
    struct expiry ttl;
    uint64_t alive_since_ms;        /* from then until its TTL was last set, the collection did not expire */
    struct hybrid_time replaced_at; /* by a string, which hides all older elements; or 0 */
    uint64_t first_bucket;          /* of the next update */
    uint64_t end_bucket;            /* all earlier buckets have been visited */
    struct arena update_arena;
    struct update update;
    struct piece_entry *entries;
    uint32_t entry_count;
    size_t entry_bytes;
    bool has_update;
};

/* ---- beginning ---- */

/* EXPIRE updated only live elements, so each one that has the current TTL has lived without a break.
 *
 * A string that the root shows has replaced the collection, even if its SET did not get to delete the pages. The pages
 * stay hidden when the string expires. */
static void survey_root(struct page_walk *walk, const struct object *root) {
    uint64_t latest_element = 0;
    uint64_t latest_string = 0;
    walk->ttl = object_hour(root);
    walk->alive_since_ms = UINT64_MAX;
    for (uint32_t i = 0; i < root->value_count; i++) {
        const struct value *value = &root->values[i];
        uint64_t time = value->time.value;
        uint64_t written_ms = hybrid_time_wall(value->time).ms;
        if (value_is_element(value)) {
            bool has_ttl = value->expiry.stamp.value == walk->ttl.stamp.value;
            walk->alive_since_ms = has_ttl && written_ms < walk->alive_since_ms ? written_ms : walk->alive_since_ms;
            latest_element = time > latest_element ? time : latest_element;
        } else if (value->type != VALUE_TOMBSTONE && time > latest_string) {
            latest_string = time;
        }
    }
    walk->replaced_at.value = latest_string > latest_element ? latest_string : 0;
}

/* Different collections of one name must not share dots, or restoring one would skip the elements of the other. */
static uint64_t actor_of_root(const struct object *root) {
    uint64_t actor = 0;
    for (uint32_t i = 0; i < root->context.vector_count; i++) {
        const uint64_t entry[] = {htole64(root->context.vector[i].actor), htole64(root->context.vector[i].n)};
        actor = hash64(view_of(entry, sizeof(entry)), actor);
    }
    return actor | 1;
}

struct page_walk *page_walk_begin(const struct object *root, struct wall_time now, size_t update_bytes) {
    ENSURE(root->is_split);
    struct page_walk *walk = heap_take_zeroed(sizeof(*walk));
    struct level *top = &walk->levels[0];
    top->page = *root;
    walk->depth = 1;
    walk->now = now;
    walk->update_bytes = update_bytes;
    walk->actor = actor_of_root(&top->page);
    top->page.collection = NULL;
    survey_root(walk, &top->page);
    return walk;
}

void page_walk_free(struct page_walk *walk) {
    for (uint32_t i = 0; i <= PAGE_DIGITS_MOST; i++) {
        arena_release(&walk->levels[i].arena);
    }
    arena_release(&walk->update_arena);
    heap_give(walk);
}

/* ---- a page and its ancestors ---- */

static bool belongs_to(const struct value *value, struct page_place place) {
    return value_is_element(value) && !view_equal(element_name(value), page_presence()) &&
           page_place_contains(place, page_hash(element_name(value)));
}

/* Release 0.2.0 repeats a string that has replaced the collection in every page, unless that would slow down a sweep.
 */
static bool is_in_every_page(const struct object *ancestor, const struct value *value) {
    enum { SWEPT_STRING_BYTES_MAX = 1024 };
    return !value_is_element(value) && value->type != VALUE_TOMBSTONE &&
           (ancestor->floor.value == 0 || value->bytes.size <= SWEPT_STRING_BYTES_MAX);
}

/* The page, which may be absent, with what the root or a page above it holds for its place. */
static struct object page_merge_ancestor(const struct object *page, struct page_place place,
                                         const struct object *ancestor, enum conflict_rule rule, struct arena *arena) {
    struct value *values = NULL;
    struct object share = *ancestor;
    share.value_count = 0;
    share.is_split = false;
    share.collection = NULL;
    for (uint32_t i = 0; i < ancestor->value_count; i++) {
        if (belongs_to(&ancestor->values[i], place) || is_in_every_page(ancestor, &ancestor->values[i])) {
            values = arena_grow(arena, values, share.value_count, sizeof(*values));
            values[share.value_count++] = ancestor->values[i];
        }
    }
    share.values = values;
    return object_merge(page, &share, rule, arena);
}

/* EXPIRE wrote only the root, so an element in a page has the TTL of its own time. If the collection was alive when
 * that ran out, the TTL had been renewed, and the element has the current one. */
static struct value with_current_ttl(const struct page_walk *walk, const struct value *value) {
    struct value renewed = *value;
    struct expiry own = value->expiry;
    if (own.stamp.value < walk->ttl.stamp.value && own.at.ms > walk->alive_since_ms &&
        own.at.ms <= hybrid_time_wall(walk->ttl.stamp).ms) {
        renewed.expiry = walk->ttl;
    }
    return renewed;
}

/* ---- elements to cells ---- */

/* If some of the element's values are counters, one version stands for all of them. */
static struct cell cell_of_element(struct page_walk *walk, const struct object *page,
                                   const struct old_element *element) {
    struct arena *arena = &walk->update_arena;
    struct version *versions = ARENA_ARRAY(arena, struct version, element->count + 1);
    struct view name = element_key_name(element->key);
    struct dot first = {walk->actor, (page_hash(name) >> BUCKET_SHIFT) * DOTS_PER_BUCKET + 1};
    struct cell cell = {versions, 0};
    for (uint32_t i = 0; i < element->count; i++) {
        if (!value_is_counter(&element->values[i]) && cell.count < DOTS_PER_BUCKET) {
            struct version version = version_of_value(&element->values[i], walk->ttl);
            version.dot = (struct dot){first.actor, first.n + cell.count};
            version.bytes = arena_copy(arena, version.bytes);
            versions[cell.count++] = version;
        }
    }
    struct version total;
    if (!old_element_total(element, page, walk->ttl, &total)) {
        return cell;
    }
    struct shown_element shown;
    total.dot = (struct dot){first.actor, first.n + cell.count};
    versions[cell.count++] = total;
    (void)cell_show(cell, element_key_kind(element->key), name, arena, &shown);
    versions[0] = (struct version){
        .dot = first, .time = shown.time, .born = total.born, .role = VERSION_VALUE, .bytes = shown.bytes};
    return (struct cell){versions, 1};
}

static void add_entry(struct page_walk *walk, struct view key, struct cell cell) {
    struct registers *registers = &walk->update.state.registers;
    walk->entries = arena_grow(&walk->update_arena, walk->entries, walk->entry_count, sizeof(*walk->entries));
    walk->entries[walk->entry_count++] = (struct piece_entry){arena_copy(&walk->update_arena, key), cell};
    for (uint32_t i = 0; i < cell.count; i++) {
        struct hybrid_time time = cell.versions[i].time;
        const struct registers added = {.greatest = time, .added = time, .added_kind = element_key_kind(key)};
        *registers = registers_merge(registers, &added, &walk->update_arena);
        walk->entry_bytes += key.size + cell.versions[i].bytes.size + ELEMENT_OVERHEAD_BYTES;
    }
}

static void convert_leaf(struct page_walk *walk, const struct object *page, struct page_place place,
                         struct arena *arena) {
    struct value *values = ARENA_ARRAY(arena, struct value, page->value_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < page->value_count; i++) {
        const struct value value = with_current_ttl(walk, &page->values[i]);
        if (belongs_to(&value, place) && value_is_live_in(&value, walk->ttl, walk->now) &&
            value.time.value > walk->replaced_at.value) {
            values[count++] = value;
        }
    }
    const struct old_element *elements = old_elements_group(values, count, arena, &count);
    for (uint32_t i = 0; i < count; i++) {
        add_entry(walk, elements[i].key, cell_of_element(walk, page, &elements[i]));
    }
}

/* ---- updates ---- */

static int compare_entries(const void *a, const void *b) {
    return view_compare(((const struct piece_entry *)a)->key, ((const struct piece_entry *)b)->key);
}

static enum page_walk_state finish_update(struct page_walk *walk) {
    struct arena *arena = &walk->update_arena;
    struct update *update = &walk->update;
    const struct registers of_root = {.greatest = object_greatest_time(&walk->levels[0].page),
                                      .ttl = {walk->ttl.stamp, walk->ttl.at, walk->ttl.at}};
    update->state.registers = registers_merge(&update->state.registers, &of_root, arena);
    struct dot_run dots = {walk->actor, 1, walk->end_bucket * DOTS_PER_BUCKET};
    update->state.context = dot_set_of_run(dots, arena);
    if (walk->end_bucket > walk->first_bucket) {
        dots.first = walk->first_bucket * DOTS_PER_BUCKET + 1;
        update->applied = dot_set_of_run(dots, arena);
    }
    const bool is_last = walk->depth == 0 && walk->end_bucket == walk->first_bucket;
    if (is_last) {
        ENSURE(walk->entry_count == 0);
        update->state.context = dot_set_union(update->state.context, dot_set_of_dot(PAGE_WALK_END, arena), arena);
        update->applied = dot_set_union(update->applied, dot_set_of_dot(PAGE_WALK_END, arena), arena);
    }
    const struct piece_entry *entries =
        sort_stable(walk->entries, walk->entry_count, sizeof(*entries), compare_entries, arena);
    for (uint32_t i = 0; i < walk->entry_count; i++) {
        const struct piece piece = {
            .range = range_of_key(entries[i].key, arena), .form = PIECE_CELLS, .entries = &entries[i], .count = 1};
        update_add_piece(update, piece, arena);
    }
    walk->has_update = true;
    return is_last ? PAGE_WALK_LAST_UPDATE : PAGE_WALK_UPDATE;
}

/* The next update keeps the timestamp, or one without elements could count as older than the last flush. */
static void drop_update(struct page_walk *walk) {
    arena_reset(&walk->update_arena);
    walk->update = (struct update){.state.registers.greatest = walk->update.state.registers.greatest};
    walk->entries = NULL;
    walk->entry_count = 0;
    walk->entry_bytes = 0;
    walk->first_bucket = walk->end_bucket;
    walk->has_update = false;
}

/* ---- walking ---- */

/* The bucket after the place, or 0 if the place ends within a bucket. */
static uint64_t bucket_after(struct page_place place) {
    uint64_t end = page_place_end(place);
    return end == 0 ? BUCKETS : end << BUCKET_BITS == 0 ? end >> BUCKET_SHIFT : 0;
}

/* Returns true if the child was a leaf that ends a bucket. */
static bool visit_child(struct page_walk *walk, struct level *parent) {
    uint32_t digit = parent->next_child++;
    struct page_place place = page_place_below(parent->place, digit);
    uint64_t end_bucket = bucket_after(place);
    struct level *level = &walk->levels[walk->depth];
    arena_reset(&level->arena);
    *level = (struct level){.arena = level->arena, .place = place};
    level->page = page_merge_ancestor(&parent->children[digit], place, &parent->page, CONFLICT_SIBLINGS, &level->arena);
    if (level->page.is_split && place.digits < PAGE_DIGITS_MOST) {
        walk->depth++;
        return false;
    }
    convert_leaf(walk, &level->page, place, &level->arena);
    walk->end_bucket = end_bucket != 0 ? end_bucket : walk->end_bucket;
    return end_bucket != 0;
}

enum page_walk_state page_walk_advance(struct page_walk *walk) {
    if (walk->has_update) {
        drop_update(walk);
    }
    while (walk->depth > 0) {
        struct level *level = &walk->levels[walk->depth - 1];
        if (!level->has_asked) {
            level->has_asked = true;
            return PAGE_WALK_READS;
        }
        if (level->next_child == PAGE_CHILDREN) {
            walk->depth--;
        } else if (visit_child(walk, level) && walk->entry_bytes >= walk->update_bytes) {
            break;
        }
    }
    return finish_update(walk);
}

struct page_place page_walk_place(const struct page_walk *walk) {
    return walk->levels[walk->depth - 1].place;
}

struct arena *page_walk_arena(struct page_walk *walk) {
    return &walk->levels[walk->depth - 1].arena;
}

void page_walk_take(struct page_walk *walk, uint32_t digit, const struct object *child) {
    walk->levels[walk->depth - 1].children[digit] = *child;
}

const struct update *page_walk_update(const struct page_walk *walk) {
    return &walk->update;
}

bool page_walk_has_ended(const struct collection_part *part) {
    struct arena arena = {0};
    struct orset_header header;
    const bool has_ended = part->form == PART_HEADER && orset_header_decode(part->bytes, &arena, &header) &&
                           dot_set_has(header.state.context, PAGE_WALK_END);
    arena_release(&arena);
    return has_ended;
}

/* ---- orphans ---- */

struct view page_parent(struct view page, struct arena *arena) {
    struct page_place place;
    struct view root = page_root(page, &place);
    ENSURE(place.digits > 0);
    return page_name(root, page_place_at(place.hash, place.digits - 1), arena);
}

/* An object cannot be stored without an event, so an absent record gets one that covers nothing. */
struct object page_as_split(const struct object *record, struct arena *arena) {
    const struct dot placeholder = {UINT64_C(0x7061676573000003), 1};
    struct object split = *record;
    if (context_is_empty(&split.context)) {
        split.context = context_add(&split.context, placeholder, arena);
    }
    split.is_split = true;
    return split;
}
