#include "front/command.h"

#include "base/ensure.h"
#include "base/limits.h"
#include "front/commands/strings/comparisons.h"
#include "types/sort.h"

static uint32_t name_hash(struct view name) {
    uint32_t hash = 2166136261U;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        hash = (hash ^ (byte >= 'A' && byte <= 'Z' ? byte | 0x20U : byte)) * 16777619U;
    }
    return (hash ^ hash >> 15) % COMMAND_INDEX_SLOTS;
}

static void index_add(struct command_index *index, const char *name, size_t place) {
    uint32_t slot = name_hash(view_of_string(name));
    while (index->slots[slot] != 0) {
        slot = (slot + 1) % COMMAND_INDEX_SLOTS;
    }
    index->slots[slot] = (uint16_t)(place + 1);
}

void command_index_init(struct command_index *index) {
    size_t refusals;
    const struct refusal *refused = refusal_table(&refusals);
    memset(index, 0, sizeof(*index));
    index->count = command_count();
    ENSURE(index->count + refusals <= COMMAND_INDEX_SLOTS / 2);
    for (size_t i = 0; i < index->count; i++) {
        index->commands[i] = command_at(i);
        index_add(index, index->commands[i]->name, i);
    }
    for (size_t i = 0; i < refusals; i++) {
        index_add(index, refused[i].name, index->count + i);
    }
}

const struct command *command_find(const struct command_index *index, struct view name,
                                   const struct refusal **ret_refusal) {
    size_t refusals;
    const struct refusal *refused = refusal_table(&refusals);
    *ret_refusal = NULL;
    if (name.size > COMMAND_NAME_BYTES) {
        return NULL;
    }
    for (uint32_t slot = name_hash(name); index->slots[slot] != 0; slot = (slot + 1) % COMMAND_INDEX_SLOTS) {
        size_t place = index->slots[slot] - 1U;
        if (place < index->count) {
            if (view_equal_ignoring_case(name, view_of_string(index->commands[place]->name))) {
                return index->commands[place];
            }
        } else if (view_equal_ignoring_case(name, view_of_string(refused[place - index->count].name))) {
            *ret_refusal = &refused[place - index->count];
            return NULL;
        }
    }
    return NULL;
}

const struct command *command_find_subcommand(const struct command *command, struct view name) {
    for (size_t i = 0; i < command->subcommand_count; i++) {
        if (view_equal_ignoring_case(name, view_of_string(command->subcommands[i].name))) {
            return &command->subcommands[i];
        }
    }
    return NULL;
}

bool command_accepts(const struct command *command, size_t count) {
    return command->arity >= 0 ? count == (size_t)command->arity : count >= (size_t)-command->arity;
}

size_t command_full_name(const struct command *command, char name[COMMAND_NAME_BYTES]) {
    size_t parent = command->parent == NULL ? 0 : strlen(command->parent);
    size_t own = strlen(command->name);
    ENSURE(parent + 1 + own <= COMMAND_NAME_BYTES);
    if (parent > 0) {
        memcpy(name, command->parent, parent);
        name[parent++] = '|';
    }
    memcpy(name + parent, command->name, own);
    return parent + own;
}

/* The search for the word is repeated for each key, so the arguments before it times those after it are limited. */
enum { STREAMS_SEARCH_STEPS_MAX = 64 * LIMIT_ARGUMENTS };

/* Behind the word STREAMS, in XREAD; 0: there is none. */
static size_t first_stream(const struct view *arguments, size_t count) {
    for (size_t i = 1; i + 1 < count; i++) {
        if (view_equal_ignoring_case(arguments[i], VIEW("streams"))) {
            return i * (count - i) <= STREAMS_SEARCH_STEPS_MAX ? i + 1 : 0;
        }
        i += view_equal_ignoring_case(arguments[i], VIEW("group")) ? 2 : 0; /* either name can be "streams" */
    }
    return 0;
}

static bool is_store(struct view option) {
    return view_equal_ignoring_case(option, VIEW("store")) || view_equal_ignoring_case(option, VIEW("storedist"));
}

static bool takes_pattern(struct view option) {
    return view_equal_ignoring_case(option, VIEW("by")) || view_equal_ignoring_case(option, VIEW("get"));
}

/* Finds the next option of SORT or GEORADIUS whose value is a name, and returns the place of that value, or 0. The
 * values of all other options are numbers, which cannot be mistaken for an option. */
static size_t next_named_value(const struct view *arguments, size_t count, size_t from) {
    for (size_t i = from; i + 1 < count; i++) {
        if (is_store(arguments[i]) || takes_pattern(arguments[i])) {
            return i + 1;
        }
    }
    return 0;
}

size_t command_next_pattern(const struct view *arguments, size_t count, size_t after) {
    size_t i = next_named_value(arguments, count, after == 0 ? 2 : after + 1);
    while (i != 0 && !(takes_pattern(arguments[i - 1]) && sort_is_pattern(arguments[i]))) {
        i = next_named_value(arguments, count, i + 1);
    }
    return i;
}

static size_t last_destination(const struct view *arguments, size_t count, size_t from) {
    size_t last = 0;
    for (size_t i = next_named_value(arguments, count, from); i != 0; i = next_named_value(arguments, count, i + 1)) {
        last = is_store(arguments[i - 1]) ? i : last;
    }
    return last;
}

/* The places of the first and the last key; false: there is none. */
static bool find_range(const struct command_keys *keys, const struct view *arguments, size_t count, size_t *ret_first,
                       size_t *ret_last) {
    uint64_t number;
    *ret_first = (size_t)keys->first;
    if (keys->first == 0) {
        return false;
    }
    if (keys->counted_by == KEYS_BEHIND_STREAMS) {
        *ret_first = first_stream(arguments, count);
        *ret_last = *ret_first + (count - *ret_first) / 2 - 1;
        return *ret_first != 0 && *ret_last >= *ret_first;
    }
    if (keys->counted_by == KEY_AFTER_STORE) {
        *ret_first = *ret_last = last_destination(arguments, count, *ret_first);
        return *ret_first != 0;
    }
    if (keys->counted_by != 0) {
        bool is_there = (size_t)keys->counted_by < count && view_to_uint64(arguments[keys->counted_by], &number);
        if (!is_there || number == 0 || number > (count - (size_t)keys->first) / (size_t)keys->step) {
            return false;
        }
        *ret_last = *ret_first + ((size_t)number - 1) * (size_t)keys->step;
        return true;
    }
    size_t behind = keys->last >= 0 ? 0 : (size_t)-keys->last;
    *ret_last = keys->last >= 0 ? (size_t)keys->last : behind > count ? 0 : count - behind;
    return *ret_last >= *ret_first && *ret_first < count;
}

size_t command_next_key(const struct command *command, const struct view *arguments, size_t count, size_t after) {
    const struct command_keys *later = &command->later_keys;
    size_t first;
    size_t last;
    if (find_range(&command->keys, arguments, count, &first, &last)) {
        size_t next = after == 0 ? first : after + (size_t)command->keys.step;
        if (next <= last && next < count) {
            return next;
        }
    }
    if (later->counted_by == 0 || !find_range(later, arguments, count, &first, &last)) {
        return 0;
    }
    size_t next = after < first ? first : after + (size_t)later->step;
    return next <= last ? next : 0;
}

static bool set_reads(const struct view *arguments, size_t count) {
    for (size_t i = 3; i < count; i++) {
        if (view_equal_ignoring_case(arguments[i], VIEW("get")) || comparison_named(arguments[i]) != COMPARE_NOTHING) {
            return true;
        }
    }
    return false;
}

/* As in Redis, a malformed call counts as a write. */
static bool bitfield_only_reads(const struct view *arguments, size_t count) {
    size_t place = 2;
    while (place < count) {
        bool is_get = view_equal_ignoring_case(arguments[place], VIEW("get"));
        if (!is_get && !view_equal_ignoring_case(arguments[place], VIEW("overflow"))) {
            return false;
        }
        place += is_get ? 3 : 2;
    }
    return place == count;
}

/* SET reads only with GET or a comparison, and BITFIELD writes unless GET is all that it does. */
static uint32_t flags_by_options(const struct command *command, const struct view *arguments, size_t count) {
    if (view_equal(view_of_string(command->name), VIEW("set"))) {
        return set_reads(arguments, count) ? command->keys.flags : KEY_OW | KEY_UPDATE;
    }
    return bitfield_only_reads(arguments, count) ? KEY_RO | KEY_ACCESS : command->keys.flags;
}

uint32_t command_key_flags(const struct command *command, const struct view *arguments, size_t count, size_t key) {
    if (command->later_keys.first != 0 && key != (size_t)command->keys.first) {
        return command->later_keys.flags;
    }
    return (command->keys.flags & KEY_VARIABLE) != 0 ? flags_by_options(command, arguments, count)
                                                     : command->keys.flags;
}
