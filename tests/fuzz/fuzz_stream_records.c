/* Arbitrary bytes as the records of a stream that has a consumer group. The commands must return without a crash.
 *
 *      input = (u8 which name, u8 size, rest of the name, u8 size, bytes)*
 *
 * A record that occurs twice has siblings. */
#include "orset_store.h"
#include "types/orset_source.h"
#include "types/streams/stream_call.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ENTRIES = 6, RECORDS_MAX = 8, WORDS_MAX = 9 };

static const char *const commands[][WORDS_MAX] = {
    {"gramme.deliver", "k", "g", ">", "0", "c", "3", "0"},
    {"gramme.deliver", "k", "g", "0", "0", "c", "3", "0"},
    {"gramme.deliver", "k", "g", ">", "0", "d", "3", "0", "0"},
    {"xinfo|stream", "k", "stream", "full"},
    {"xinfo|consumers", "k", "consumers", "g"},
    {"xpending", "k", "g"},
    {"xpending", "k", "g", "-", "+", "9", "c"},
    {"xautoclaim", "k", "g", "d", "0", "0"},
    {"xclaim", "k", "g", "d", "0", "1", "force", "lastid", "3"},
    {"xack", "k", "g", "1", "2"},
    {"xgroup|delconsumer", "k", "delconsumer", "g", "c"},
    {"xgroup|destroy", "k", "destroy", "g"},
    {"xtrim", "k", "maxlen", "2"},
    {"xtrim", "k", "maxlen", "2", "acked"},
    {"xtrim", "k", "maxlen", "2", "delref"},
    {"gramme.dump", "k"},
};

static struct view read_name(struct reader *input, struct arena *arena) {
    static const char *const starts[] = {"cg", "s", "g\001gc", "g\001gp", "g\001gi\001c", "g", "c"};
    const char *start = starts[read_u8(input) % (sizeof(starts) / sizeof(starts[0]))];
    const struct view rest = read_bytes(input, read_u8(input));
    struct buffer name = stream_record_name((enum stream_record_tag)start[0], strlen(start) + rest.size, arena);
    write_bytes(&name, view_of_string(start + 1));
    write_bytes(&name, rest);
    return buffer_view(&name);
}

static void fill(struct orset *set, struct reader input) {
    const struct wall_time now = {STORE_NOW_MS};
    for (uint64_t id = 1; id <= ENTRIES + 1; id++) {
        struct orset_write write = orset_write_begin(set, (struct dot){id, 1}, now);
        orset_command_begin(&write, (struct hybrid_time){hybrid_time_of_wall(now).value + id});
        (void)orset_set_expiring(&write, VALUE_ENTRY, stream_id_name((struct stream_id){id, 0}, set->arena),
                                 VIEW("\001f\001v"), (struct wall_time){0});
        for (int i = 0; id > ENTRIES && i < RECORDS_MAX && reader_left(&input) > 0; i++) {
            const struct view name = read_name(&input, set->arena);
            (void)orset_set_after(&write, VALUE_ENTRY, name, read_bytes(&input, read_u8(&input)),
                                  &(struct cell_past){0});
        }
        (void)orset_write_end(&write);
    }
    set->header.state.partial = dot_set_of_dot((struct dot){1, 2}, set->arena);
}

static void run(struct orset *set, const char *const *command) {
    const struct object nothing = object_empty();
    struct view words[WORDS_MAX] = {0};
    struct buffer reply = {0};
    struct element_write changes;
    struct type_call call = {.arguments = words,
                             .object = &nothing,
                             .stored = orset_source_of(set),
                             .now = {STORE_NOW_MS},
                             .arena = set->arena,
                             .reply = &reply,
                             .protocol = 2};
    for (; call.count < WORDS_MAX && command[call.count] != NULL; call.count++) {
        words[call.count] = view_of_string(command[call.count]);
    }
    (void)type_run(&call, type_command_find(words[0]), &changes);
    buffer_release(&reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct store store = {0};
    store.arena = (struct arena){0};
    struct orset *set = store_open(&store);
    fill(set, reader_of(view_of(data, size)));
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        run(set, commands[i]);
    }
    arena_release(&store.arena);
    return 0;
}
