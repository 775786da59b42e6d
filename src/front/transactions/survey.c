#include "front/transactions/survey.h"

#include "base/name_index.h"
#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "front/scripts/reports.h"
#include "front/access/rights.h"
#include "ring/database.h"
#include "ring/slot.h"
#include "types/type_call.h"

/* A pipeline with more arguments is not worth forwarding. */
enum { FORWARDED_ARGUMENTS_MAX = 65536 };

/* ---- single commands ---- */

/* A SET with no option but a time to live, or an MSET. It reads nothing before it writes. */
static bool call_is_plain_set(const struct call *call) {
    command_handler *run = call->command->run;
    bool has_time = call->count == 5 && call->arguments[3].size > 0 &&
                    ((call->arguments[3].data[0] | 0x20) == 'e' || (call->arguments[3].data[0] | 0x20) == 'p');
    return (run == run_set && (call->count == 3 || has_time)) || run == run_mset || run == run_setex ||
           run == run_psetex;
}

bool call_is_repeatable_set(const struct call *call) {
    return call_is_plain_set(call) && !call_has_linearizable_key(call);
}

bool call_may_skip_read(const struct call *call) {
    const struct type_command *on_collection = type_command_of(call->command);
    if (on_collection != NULL) {
        return on_collection->route == ROUTE_KEY && type_may_skip_read(on_collection, call->arguments, call->count);
    }
    return call->command->keys.first == 0 || call_is_plain_set(call);
}

bool call_is_denied(const struct call *call) {
    struct view object;
    return call->session->is_restricted &&
           rights_check(call->session->user, call->command, call->arguments, call->count, &object) != DENIED_NOTHING;
}

/* ---- the survey ---- */

struct survey survey_begin(uint8_t database) {
    return (struct survey){
        .only_sets_and_reads = true, .may_skip_read = true, .is_in_one_slot = true, .first_database = database};
}

/* The message names keys as a client of its own database would, which covers all databases only if that is 0. The
 * transaction finds an undeclared key when a command uses it. */
static void add_key(const struct call *call, struct survey *survey, struct view name, bool is_read) {
    const uint8_t database = call->session->database;
    const struct view key = database_stored(database, name, call->turn->arena);
    if (name.size > LIMIT_KEY_BYTES - DATABASE_MARK_BYTES || key_has_mark(name)) {
        survey->has_invalid_key = true;
        if (key.size > LIMIT_KEY_BYTES || (database == 0 && key_has_mark(key))) {
            return; /* its command will fail */
        }
    }
    if (is_read && survey->first_read.data == NULL) {
        survey->first_read = key;
    }
    if (survey->key_count++ == 0) {
        survey->first = key;
        survey->first_slot = slot_of_key(key);
    }
    survey->reads_several_keys = survey->reads_several_keys || (is_read && !view_equal(key, survey->first_read));
    survey->has_several_keys = survey->has_several_keys || !view_equal(key, survey->first);
    survey->is_in_one_slot = survey->is_in_one_slot && slot_of_key(key).value == survey->first_slot.value;
    if (database == survey->first_database || survey->first_database == 0) {
        survey->declared = arena_grow(call->turn->arena, survey->declared, survey->declared_count, sizeof(key));
        survey->declared[survey->declared_count++] = database == survey->first_database ? name : key;
    }
}

static void add_script(struct call *call, struct survey *survey) {
    bool has_name = view_starts_with(view_of_string(call->command->name), VIEW("evalsha"));
    if (has_name && survey->unknown_count < LOOKUP_MOST &&
        texts_find(&call->front->texts, call->arguments[1]).data == NULL) {
        survey->unknown = arena_grow(call->turn->arena, survey->unknown, survey->unknown_count, sizeof(struct view));
        survey->unknown[survey->unknown_count++] = call->arguments[1];
    }
    survey->has_script = true;
    script_add_to_batch(call, &survey->entries);
}

void survey_add(struct survey *survey, struct call *call) {
    const struct command *command = call->command;
    bool is_read = (command->flags & COMMAND_READONLY) != 0 && !command_runs_script(command);
    survey->only_sets_and_reads = survey->only_sets_and_reads && (is_read || call_is_plain_set(call));
    survey->has_linearizable_key = survey->has_linearizable_key || call_has_linearizable_key(call);
    survey->may_skip_read = survey->may_skip_read && call_may_skip_read(call);
    for (size_t key = command_next_key(command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(command, call->arguments, call->count, key)) {
        add_key(call, survey, call->arguments[key], is_read);
    }
    if (command_sorts(command) && command_next_pattern(call->arguments, call->count, 0) != 0) {
        survey->reads_several_keys = true;
    }
    if (command_runs_script(command)) {
        add_script(call, survey);
    } else {
        batch_add_command(&survey->entries, call->arguments, call->count);
    }
    survey->has_write = survey->has_write || command_counts_as_write(command);
    survey->publishes = survey->publishes || command->group == GROUP_PUBSUB;
    survey->argument_count += call->count;
    survey->command_count++;
}

bool survey_has_few_keys(const struct survey *survey, const struct turn *turn) {
    if (!survey->is_in_one_slot || survey->reads_several_keys || survey->argument_count > FORWARDED_ARGUMENTS_MAX ||
        survey->has_invalid_key) {
        return false;
    }
    struct name_index distinct = name_index_new(SHORT_KEYS_MAX + 1, turn->wall.ms, turn->arena);
    for (size_t i = 0; i < survey->declared_count && distinct.count <= SHORT_KEYS_MAX; i++) {
        (void)name_index_add(&distinct, survey->declared[i]);
    }
    return distinct.count <= SHORT_KEYS_MAX;
}

struct script_message survey_message(const struct survey *survey, const struct front *front, enum script_kind kind,
                                     int protocol) {
    return (struct script_message){
        .text = buffer_view(&survey->entries),
        .keys = survey->declared,
        .key_count = survey->declared_count,
        .protocol = (uint8_t)protocol,
        .database = survey->first_database,
        .kind = kind,
        .reporting = report_wanted(front),
    };
}
