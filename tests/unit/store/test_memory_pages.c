/* Pages above a synchronous leaf: whatever is written above, below or beside one, it reads as it was written; and the
 * items of a list take little more than their bytes. */
#include "store/memory_leaf.h"
#include "store/store.h"

#include "base/rng.h"
#include "ring/page.h"
#include "version/object_codec.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { DEPTH = 3, PAGES = 1 + 16 + 16, ITEMS = 40, ITEM_BYTES = 64, STEPS = 4000 };

struct rig {
    struct rng rng;
    struct arena arena;
    struct memory_leaf *leaf;
    struct store *store;
    struct storage storage;
    struct value items[DEPTH][ITEMS]; /* by actor */
    struct view names[PAGES];         /* one page, those below it, and those below the first of them */
    struct buffer written[PAGES];
};

static const struct partition partition = {3};
static const uint64_t noon = UINT64_C(1800000000000) << 16;

static struct value item(struct rig *rig, struct dot dot, uint64_t number, struct view rest, size_t body_bytes) {
    size_t name_bytes = sizeof(number) + rest.size;
    uint8_t *bytes = arena_take(&rig->arena, 1 + name_bytes + body_bytes);
    number = htobe64(number ^ UINT64_C(1) << 63);
    bytes[0] = (uint8_t)name_bytes;
    memcpy(bytes + 1, &number, sizeof(number));
    memcpy(bytes + 1 + sizeof(number), rest.data, rest.size);
    rng_fill(&rig->rng, bytes + 1 + name_bytes, body_bytes);
    struct view view = view_of(bytes, 1 + name_bytes + body_bytes);
    return (struct value){.dot = dot, .type = VALUE_ITEM, .format = VALUE_FORMAT, .hash = hash128(view), .bytes = view};
}

static int setup(void **state) {
    static struct rig rig;
    rig = (struct rig){.leaf = memory_leaf_new(MEMORY_LEAF_SYNCHRONOUS)};
    rng_init(&rig.rng, 23);
    rig.store = store_new(memory_leaf_open_port(rig.leaf), (struct store_options){.hash_seed = 5});
    rig.storage = store_storage(rig.store);
    for (uint32_t page = 0; page < PAGES; page++) {
        struct page_place above = page_place_at(0, (page + 15) / 16);
        rig.names[page] =
            page_name(VIEW("queue"), page_place_below(above, page == 0 ? 0 : (page - 1) % 16), &rig.arena);
    }
    for (uint64_t i = 0; i < DEPTH * ITEMS; i++) {
        uint64_t time = noon + (i * 1000 << 16);
        struct value *value = &rig.items[i / ITEMS][i % ITEMS];
        *value = item(&rig, (struct dot){1 + i / ITEMS, 1 + i % ITEMS}, 0 - time, VIEW("bychance"), ITEM_BYTES);
        value->time.value = time + 3;
    }
    *state = &rig;
    return 0;
}

static int teardown(void **state) {
    struct rig *rig = *state;
    for (uint32_t page = 0; page < PAGES; page++) {
        buffer_release(&rig->written[page]);
    }
    store_free(rig->store);
    memory_leaf_free(rig->leaf);
    arena_release(&rig->arena);
    return 0;
}

static void write_page(struct rig *rig, uint32_t page, const struct value *values, uint32_t count, bool is_split) {
    const struct dot vector[DEPTH] = {{1, ITEMS}, {2, ITEMS}, {3, ITEMS + page}};
    struct object object = {.context = {.vector = vector, .vector_count = DEPTH}, .mark = 1, .is_split = is_split};
    object.values = values;
    object.value_count = count;
    object.context.greatest = object_greatest_time(&object);
    object.floor.value = page % 3 == 2 ? object.context.greatest.value / 2 : 0;
    buffer_clear(&rig->written[page]);
    record_encode(&rig->written[page], page % 2 == 0 ? &(struct local_actor){7, 3, 9} : &(struct local_actor){0},
                  &object);
    assert_int_equal(rig->storage.write(rig->store, STORAGE_OBJECTS, partition, rig->names[page],
                                        buffer_view(&rig->written[page]), DURABILITY_NONE, 0),
                     STORAGE_FOUND);
}

static struct view read_page(struct rig *rig, uint32_t page) {
    struct view record = {0};
    enum storage_status status = rig->storage.read(rig->store, STORAGE_OBJECTS, partition, rig->names[page], &record);
    assert_int_equal(status, buffer_size(&rig->written[page]) > 0 ? STORAGE_FOUND : STORAGE_ABSENT);
    assert_true(view_equal(record, buffer_view(&rig->written[page])));
    return record;
}

static void scan_pages(struct rig *rig) {
    struct store_event event;
    uint32_t there = 0;
    (void)rig->storage.scan(rig->store, STORAGE_OBJECTS, partition, 0, UINT64_MAX, 2 * PAGES, SIZE_MAX, 1);
    assert_true(store_next_event(rig->store, &event));
    for (uint32_t page = 0; page < PAGES; page++) {
        struct view found = {0};
        for (uint32_t i = 0; i < event.record_count; i++) {
            found = view_equal(event.records[i].key, rig->names[page]) ? event.records[i].record : found;
        }
        assert_true(view_equal(found, buffer_view(&rig->written[page])));
        there += found.size > 0 ? 1 : 0;
    }
    assert_int_equal(event.record_count, there);
}

/* The same dot, and now and then anything else about it different. */
static struct value varied(struct rig *rig, struct value value) {
    struct rng *rng = &rig->rng;
    switch (rng_below(rng, 40)) {
    case 0:
        return item(rig, value.dot, rng_next(rng), view_of("between two", rng_below(rng, 12)), rng_below(rng, 300));
    case 1:
        value.expiry = (struct expiry){{rng_next(rng)}, {rng_next(rng)}};
        break;
    case 2:
        value.time.value = rng_next(rng);
        break;
    case 3:
        value.type = VALUE_TOMBSTONE;
        value.bytes = (struct view){0};
        value.hash = hash128(value.bytes);
        break;
    case 4:
        value.type = VALUE_FIELD;
        break;
    case 5:
        value.hash.low += rng_below(rng, 10) == 0 ? 1 : 0;
        break;
    default:
        break;
    }
    return value;
}

static void change_page(struct rig *rig, uint32_t page) {
    struct value values[DEPTH * ITEMS];
    uint32_t count = 0;
    uint64_t one_in = rng_below(&rig->rng, 8);
    if (one_in == 0) {
        buffer_clear(&rig->written[page]);
        (void)rig->storage.remove(rig->store, STORAGE_OBJECTS, partition, rig->names[page], DURABILITY_NONE, 0);
        return;
    }
    for (uint32_t i = 0; i < DEPTH * ITEMS; i++) {
        if (rng_below(&rig->rng, one_in) == 0) {
            values[count++] = varied(rig, rig->items[i / ITEMS][i % ITEMS]);
        }
    }
    write_page(rig, page, values, count, rng_below(&rig->rng, 8) < (page < 2 ? 6 : 1));
}

static void a_page_reads_as_it_was_written(void **state) {
    struct rig *rig = *state;
    for (uint32_t step = 0; step < STEPS; step++) {
        uint32_t held = (uint32_t)rng_below(&rig->rng, PAGES);
        uint32_t changed = (uint32_t)rng_below(&rig->rng, step % 8 == 0 ? 2 : PAGES);
        struct view record = read_page(rig, held);
        change_page(rig, changed);
        (void)read_page(rig, changed);
        if (step % 16 == 0) {
            scan_pages(rig);
        }
        assert_true(held == changed || view_equal(record, buffer_view(&rig->written[held])));
        rig->storage.end_step(rig->store);
    }
}

static void an_item_takes_ten_bytes_beside_its_own(void **state) {
    struct rig *rig = *state;
    write_page(rig, 0, rig->items[0], 1, false);
    size_t before = memory_leaf_bytes(rig->leaf);
    write_page(rig, 1, rig->items[1], ITEMS, false);
    assert_in_range(memory_leaf_bytes(rig->leaf) - before, ITEMS * ITEM_BYTES, ITEMS * (ITEM_BYTES + 10));
}

static void what_the_page_above_has_is_kept_once_whichever_came_first(void **state) {
    struct rig *rig = *state;
    write_page(rig, 1, rig->items[0], ITEMS / 2, false);
    write_page(rig, 0, rig->items[0], ITEMS, true);
    write_page(rig, 2, rig->items[0] + ITEMS / 2, ITEMS / 2, false);
    assert_in_range(memory_leaf_bytes(rig->leaf), ITEMS * ITEM_BYTES, ITEMS * (ITEM_BYTES + 25));
    scan_pages(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_page_reads_as_it_was_written, setup, teardown),
        cmocka_unit_test_setup_teardown(an_item_takes_ten_bytes_beside_its_own, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_page_above_has_is_kept_once_whichever_came_first, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
