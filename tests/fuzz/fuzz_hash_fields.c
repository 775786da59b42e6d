/* Lines of commands on one hash, a millisecond apart. After each, the hash must list as many fields as it counts, and
 * none that has expired. Each write's delta must decode. */
#include "orset/read.h"
#include "orset_store.h"
#include "types/orset_source.h"
#include "types/type_call.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { WORDS_MAX = 40, LINES_MAX = 40, REPLY_BYTES_MAX = 4096 };

static struct view take_until(struct reader *text, uint8_t separator) {
    struct view piece =
        read_bytes(text, view_find(view_slice(text->bytes, text->position, reader_left(text)), separator));
    (void)read_bytes(text, reader_left(text) > 0 ? 1 : 0);
    return piece;
}

static void check_listing(struct orset *set) {
    struct item_list list = collection_list(collection_open(orset_source_of(set), set->now, set->arena));
    ENSURE(list.count == orset_live_count(set) || orset_status(set) == FOREST_UNREADABLE);
    for (uint32_t i = 0; i < list.count; i++) {
        ENSURE(!expiry_is_due(list.items[i]->expires_at, set->now));
    }
}

static void write_changes(struct store *store, struct orset *set, struct element_write *changes) {
    const struct dot_run *written = dot_set_find(set->header.state.context, 1);
    struct orset_write write =
        orset_write_begin(set, (struct dot){1, written != NULL ? written->last + 1 : 1}, set->now);
    struct buffer bytes = {0};
    /* An expiry in this millisecond has advanced the collection's clock, and a coordinator would write after it. */
    const struct hybrid_time next = {set->header.state.registers.greatest.value + 1};
    orset_source_write(&write, hybrid_time_max(hybrid_time_of_wall(set->now), next), changes);
    struct update delta = orset_write_end(&write);
    check_listing(set);
    if (store_commit(store, set)) {
        update_encode(&bytes, &delta, set->arena);
        ENSURE(update_decode(buffer_view(&bytes), set->arena, &delta));
    }
    buffer_release(&bytes);
}

static void run_line(struct store *store, struct reader line, struct wall_time now) {
    static const struct object nothing;
    struct view words[WORDS_MAX] = {{0}};
    struct buffer reply = {0};
    struct rng rng;
    struct element_write changes;
    struct type_call call = {.arguments = words,
                             .object = &nothing,
                             .now = now,
                             .rng = &rng,
                             .arena = &store->arena,
                             .reply = &reply,
                             .reply_bytes_max = REPLY_BYTES_MAX};
    while (reader_left(&line) > 0 && call.count < WORDS_MAX) {
        words[call.count++] = take_until(&line, ' ');
    }
    const struct type_command *command = call.count >= 2 ? type_command_find(words[0]) : NULL;
    bool fills_hash = view_equal(words[0], VIEW("gramme.fill")) && view_equal(words[2], VIEW("100"));
    struct orset *set = store_open(store);
    set->step_bytes = SIZE_MAX;
    if (command == NULL || (command->info.group != GROUP_HASH && !fills_hash) || !orset_prepare(set, now)) {
        return;
    }
    rng_init(&rng, now.ms);
    check_listing(set);
    call.stored = orset_source_of(set);
    if (type_run(&call, command, &changes)) {
        write_changes(store, set, &changes);
    }
    buffer_release(&reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct store store = {0};
    struct reader input = reader_of(view_of(data, size));
    for (uint64_t ms = 1; ms <= LINES_MAX && reader_left(&input) > 0; ms++) {
        run_line(&store, reader_of(take_until(&input, '\n')), (struct wall_time){ms});
    }
    arena_release(&store.arena);
    return 0;
}
