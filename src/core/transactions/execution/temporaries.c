#include "transactions/execution/temporaries.h"

#include "base/heap.h"
#include "base/pacer.h"
#include "shared/shard_state.h"
#include "types/collection.h"
#include "types/recipe.h"
#include "wire/transactions/transfer_message.h"
#include "wire/limit_errors.h"

enum { INDEX_BYTES_PER_ELEMENT = 64 };

struct temporary {
    struct arena arena;
    struct stored_result result;
    struct element_source *source; /* NULL until it is read */
};

static size_t bytes_of(const struct stored_result *result) {
    return result->elements.size + result->count * (sizeof(struct item) + INDEX_BYTES_PER_ELEMENT);
}

/* A result that fits into the root of its tree is cheap to write. */
bool temporary_suits(const struct execution *execution, const struct stored_result *result) {
    return (result->kind == VALUE_MEMBER || result->kind == VALUE_SCORE) &&
           result->elements.size > execution->shard->options.tree_limits.root_bytes &&
           bytes_of(result) <= execution_free_bytes(execution) / 2;
}

void temporary_keep(struct execution *execution, struct execution_key *key, const struct stored_result *result) {
    ENSURE(key->temporary == NULL && key->copy.is_changed);
    struct temporary *temporary = heap_take(sizeof(*temporary));
    *temporary = (struct temporary){.arena.pacer = execution->run.job.pacer, .result = *result};
    temporary->result.elements = arena_copy(&temporary->arena, result->elements);
    key->temporary = temporary;
    execution->run.temporary_bytes += bytes_of(result);
}

/* A whole set is listed in the order of its dots. */
static struct element_source *open_source(struct temporary *temporary) {
    struct item *items = ARENA_ARRAY(&temporary->arena, struct item, temporary->result.count);
    struct reader reader = reader_of(temporary->result.elements);
    uint32_t count = 0;
    for (struct listed_element element; element_list_next(&reader, &element); count++) {
        items[count] = (struct item){.name = element.name, .bytes = element.bytes, .dot = {1, count + 1ULL}};
        pace(&temporary->arena, PACE_COMPARISON);
    }
    return element_source_of_items(temporary->result.kind, items, count, &temporary->arena);
}

struct element_source *temporary_source(const struct execution_key *key) {
    struct temporary *temporary = key->temporary;
    if (temporary != NULL && temporary->source == NULL) {
        temporary->source = open_source(temporary);
    }
    return temporary != NULL ? temporary->source : NULL;
}

void temporary_drop(struct execution *execution, struct execution_key *key) {
    if (key->temporary != NULL) {
        execution->run.temporary_bytes -= bytes_of(&key->temporary->result);
        arena_release(&key->temporary->arena);
        heap_give(key->temporary);
        key->temporary = NULL;
    }
}

static void write_to_copy(struct execution *execution, struct execution_key *key) {
    const struct stored_result *result = &key->temporary->result;
    if (result->is_too_large) {
        (void)execution_refuse(execution, REASON_LIMIT, VIEW(LIMIT_ERROR_ONE_STEP));
        return;
    }
    struct buffer value = {0};
    struct operation write = recipe_write(key->key, result->kind, result->elements, 0, &value, &key->temporary->arena);
    write.value = arena_adopt(execution_arena(execution), &value);
    temporary_drop(execution, key);
    const uint32_t event_flags = execution->events.flags;
    execution->events.flags = 0; /* the command has raised its events already */
    const struct result written = execution_apply_to_key(execution, &write);
    execution->events.flags = event_flags;
    if (written.outcome == OUTCOME_REFUSED) {
        (void)execution_refuse(execution, written.reason, written.detail);
    } else if (view_starts_with(written.object, VIEW("-"))) {
        (void)execution_refuse(execution, REASON_LIMIT, view_slice(written.object, 1, written.object.size - 3));
    }
}

/* A scan's cursor must stay valid for the stored collection. */
static bool can_read(const struct operation *operation) {
    const struct type_command *command =
        operation->kind == OPERATION_QUERY ? type_command_find(type_arguments_name(operation->value)) : NULL;
    return command != NULL && (command->info.group == GROUP_SET || command->info.group == GROUP_SORTED_SET) &&
           !view_equal(view_of_string(command->info.name + 1), VIEW("scan"));
}

static bool deletes(const struct operation *operation) {
    return operation->kind == OPERATION_PUT && operation->ttl_conditions == 0 &&
           (operation->flags | OPERATION_IF_PRESENT) == (OPERATION_PLAIN | OPERATION_TOMBSTONE | OPERATION_IF_PRESENT);
}

void temporary_prepare_for(struct execution *execution, struct execution_key *key, const struct operation *operation) {
    if (deletes(operation)) {
        temporary_drop(execution, key);
    } else if (!can_read(operation)) {
        write_to_copy(execution, key);
    }
}

void temporaries_finish(struct execution *execution) {
    for (struct execution_key *key = execution->run.first_key; execution->run.temporary_bytes > 0; key = key->next) {
        ENSURE(key != NULL);
        if (key->temporary != NULL && !execution_is_rehearsal(execution) && execution_begin_command(execution)) {
            write_to_copy(execution, key);
            (void)execution_end_command(execution, true);
        }
        temporary_drop(execution, key);
    }
}
