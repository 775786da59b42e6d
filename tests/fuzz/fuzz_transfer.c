/* Arbitrary bytes as the messages of a transfer. A step that decodes must encode to the same step, and the elements of
 * an append must go into a staged collection without damage, which must then absorb a cleared one. They are
 * also read as a record of staged trees. */
#include "orset/staged.h"
#include "orset_store.h"
#include "wire/transactions/staged_record.h"
#include "wire/transactions/transfer_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void stage(const struct append_request *append) {
    struct store staged = {0};
    struct store cleared = {0};
    struct orset *set = store_open(&staged);
    struct orset_write write = staged_write_begin(set, append->first, append->time, append->born);
    struct reader elements = reader_of(append->elements);
    for (struct listed_element element; element_list_next(&elements, &element);) {
        staged_write_add(&write, append->kind, element.name, element.bytes, element.expires_at);
    }
    staged_write_end(&write);
    ENSURE(store_commit(&staged, set));
    set = store_open(&staged);
    ENSURE(set != NULL);
    uint64_t count = orset_header_count(&set->header);
    struct orset *empty = store_open(&cleared);
    staged_announce(empty, append->time, append->kind, (struct wall_time){0});
    ENSURE(count > 0 && staged_absorb(set, empty, STORE_STEP_BYTES));
    ENSURE(orset_status(set) != FOREST_DAMAGED && orset_header_count(&set->header) == count);
    arena_release(&staged.arena);
    arena_release(&cleared.arena);
}

static void check_step(const struct transfer_step *step) {
    struct buffer once = {0};
    struct buffer twice = {0};
    struct transfer_step again;
    transfer_step_encode(&once, step);
    ENSURE(transfer_step_decode(buffer_view(&once), &again));
    transfer_step_encode(&twice, &again);
    ENSURE(view_equal(buffer_view(&once), buffer_view(&twice)));
    buffer_release(&once);
    buffer_release(&twice);
    if (step->kind == TRANSFER_APPEND) {
        stage(&step->append);
    }
}

static void copy_record(struct view record, struct buffer *copy) {
    struct reader items = reader_of(record);
    for (struct staged_item item; staged_record_next(&items, &item);) {
        staged_record_add(copy, &item);
    }
}

static void check_record(struct view record) {
    struct buffer once = {0};
    struct buffer twice = {0};
    copy_record(record, &once);
    copy_record(buffer_view(&once), &twice);
    ENSURE(buffer_size(&once) <= record.size && view_equal(buffer_view(&once), buffer_view(&twice)));
    buffer_release(&once);
    buffer_release(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct view bytes = view_of(data, size);
    struct transfer_step step;
    struct install_request install;
    uint64_t count;
    uint64_t first_count;
    if (transfer_step_decode(bytes, &step)) {
        check_step(&step);
    }
    check_record(bytes);
    ENSURE(!install_request_decode(bytes, &install) || (install.kind >= VALUE_FIELD && install.kind <= VALUE_ENTRY));
    if (element_list_check(bytes, VALUE_MEMBER, &count)) {
        struct view start = element_list_start(bytes, 3 * ELEMENT_COST_BYTES, &first_count);
        ENSURE(first_count <= count && (first_count > 0) == (count > 0) && start.size <= size);
    }
    return 0;
}
