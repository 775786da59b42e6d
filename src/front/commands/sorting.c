/* SORT and SORT_RO; what they do is in types/sort.c. SORT without STORE is SORT_RO. With it the result goes to another
 * key, which may stand anywhere among the options: it is put first, where commands on several keys have it. */
#include "front/commands/commands.h"
#include "ring/database.h"
#include "wire/command_rows.h"

static const struct command reading = {
    "sort_ro", run_on_type, -2, COMMAND_READONLY, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS),
    NULL,      "7.0.0",     "", UNDOCUMENTED,     LEAF};
static const struct command storing = {
    "sort", run_on_types, -3, COMMAND_WRITE, GROUP_GENERIC, TWO_KEYS(KEY_OW | KEY_UPDATE),
    NULL,   "1.0.0",      "", UNDOCUMENTED,  LEAF};

/* How many arguments the option at `place` is; of what is none, or not whole, the command tells later. */
static size_t option_size(const struct view *arguments, size_t count, size_t place) {
    struct view option = arguments[place];
    bool has_value = view_equal_ignoring_case(option, VIEW("by")) || view_equal_ignoring_case(option, VIEW("get")) ||
                     view_equal_ignoring_case(option, VIEW("store"));
    size_t size = has_value ? 2 : view_equal_ignoring_case(option, VIEW("limit")) ? 3 : 1;
    return place + size <= count ? size : 1;
}

size_t sort_target(const struct view *arguments, size_t count) {
    size_t target = 0;
    for (size_t place = 2; place < count; place += option_size(arguments, count, place)) {
        bool is_whole = option_size(arguments, count, place) == 2;
        target = is_whole && view_equal_ignoring_case(arguments[place], VIEW("store")) ? place + 1 : target;
    }
    return target;
}

static struct view stored_key(const struct call *call, struct view key) {
    uint8_t *stored = arena_take(call->turn->arena, DATABASE_MARK_BYTES + key.size);
    if (call->session->database == 0) {
        return key;
    }
    database_mark(call->session->database, stored);
    if (key.size > 0) {
        memcpy(stored + DATABASE_MARK_BYTES, key.data, key.size);
    }
    return view_of(stored, DATABASE_MARK_BYTES + key.size);
}

void run_sort(struct call *call) {
    const struct call typed = *call;
    struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, call->count + 1);
    size_t count = 3;
    size_t target = sort_target(typed.arguments, typed.count);
    arguments[0] = typed.arguments[0];
    arguments[2] = typed.arguments[1];
    for (size_t place = 2; place < typed.count;) {
        size_t size = option_size(typed.arguments, typed.count, place);
        if (size != 2 || !call_is(&typed, place, VIEW("store"))) {
            memcpy(&arguments[count], &typed.arguments[place], size * sizeof(*arguments));
            count += size;
        }
        place += size;
    }
    if (target != 0) {
        arguments[1] = stored_key(&typed, typed.arguments[target]);
        call->arguments = arguments;
        call->count = count;
    }
    call->command = target != 0 ? &storing : &reading;
    call->command->run(call);
    call->command = typed.command;
    call->arguments = typed.arguments;
    call->count = typed.count;
}
