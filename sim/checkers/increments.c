/* The increments of fields. Each adds its operation's id, so a sum shows which of them it contains. */
#include "sim/checkers/element_account_state.h"

#include <stdio.h>
#include <stdlib.h>

void increments_check_once(struct element_account *elements, struct element_key *key,
                           const struct write_record *write) {
    for (uint32_t i = 0; i < key->increment_count && write_has_happened(write); i++) {
        for (uint32_t j = 0; j < key->increment_count && key->increments[i].write == write; j++) {
            if (i != j && key->increments[i].id == key->increments[j].id &&
                write_has_happened(key->increments[j].write)) {
                element_violate(elements, key, "G3", NULL, "one increment was applied twice");
            }
        }
    }
}

static void note_increment(struct element_account *elements, struct element_key *key, const struct write_record *write,
                           const struct object *object, const struct element_change *change) {
    const struct history *history = elements->account->history;
    const struct contents seen = contents_of_header(object, &elements->account->world->scratch);
    const struct increment increment = {.write = write,
                                        .id = (uint32_t)change->addend.whole,
                                        .field = field_of_name(change->name),
                                        .dot = change->dot,
                                        .time = object->context.greatest,
                                        .seen = element_keep_dots(elements, seen.part_dots)};
    const bool is_known = increment.id != 0 && increment.id <= history->value_count;
    const struct op_record *writer = is_known ? &history->operations[history->writer_of[increment.id]] : NULL;
    if (!is_known || writer->name != OP_FIELD_ADD || &history->keys[writer->key] != key->described ||
        (writer->fields >> increment.field & 1) == 0) {
        element_violate(elements, key, "G3", NULL, "a field grew by what no client added");
        return;
    }

    key->increments = arena_grow(&elements->memory, key->increments, key->increment_count, sizeof(increment));
    key->increments[key->increment_count++] = increment;
    increments_check_once(elements, key, write);
}

static void note_reset(struct element_account *elements, struct element_key *key, const struct write_record *write,
                       const struct object *object, uint32_t field) {
    if (field < FIELDS_SET || key->increment_count == 0) {
        return;
    }
    const struct contents seen = contents_of_header(object, &elements->account->world->scratch);
    key->resets = arena_grow(&elements->memory, key->resets, key->reset_count, sizeof(*key->resets));
    key->resets[key->reset_count++] = (struct reset_record){
        .write = write,
        .field = field,
        .increment_count = key->increment_count,
        .causes = causes_find(elements, key, field, false),
        .part_dots = element_keep_dots(elements, seen.part_dots),
        .partial = element_keep_dots(elements, seen.partial),
    };
}

void increments_note_command(struct element_account *elements, struct element_key *key,
                             const struct write_record *write, const struct trace_record *record) {
    if (record->elements == NULL && record->dot.n != 0 && object_find(record->object, record->dot) != NULL) {
        note_reset(elements, key, write, record->object, ANY_ELEMENT);
    }
    for (uint32_t i = 0; record->elements != NULL && i < record->elements->count; i++) {
        const struct element_change *change = &record->elements->changes[i];
        const uint32_t field = field_of_name(change->name);
        if (field == FIELDS) {
            element_violate(elements, key, "G3", NULL, "a field was written that no client named");
        } else if (change->verb == ELEMENT_ADD) {
            note_increment(elements, key, write, record->object, change);
        } else {
            key->last_set[field] = change->verb == ELEMENT_SET ? write->made : key->last_set[field];
            note_reset(elements, key, write, record->object, field);
        }
    }
}

void increments_note_stable(struct element_key *key, struct instant now) {
    for (size_t index = 0; index < key->increment_count; index++) {
        struct increment *increment = &key->increments[index];
        if (increment->stable_at.ns == 0 && dot_set_has(key->stable, increment->dot)) {
            increment->stable_at = now;
        }
    }
}

/* ---- the end ---- */

enum certainty { NEVER, PERHAPS, SURELY };

/* A context loses a writer once that writer's totals are removed or folded into another's. A part knows its partial
 * dots only for some of its elements. */
static enum certainty has_seen(const struct reset_record *reset, const struct increment *increment) {
    if (dot_set_has(reset->part_dots, increment->dot)) {
        return SURELY;
    }
    const bool may_be_forgotten = increment->stable_at.ns != 0 && increment->stable_at.ns <= reset->write->made.ns;
    return may_be_forgotten || dot_set_has(reset->partial, increment->dot) ? PERHAPS : NEVER;
}

static enum certainty counts(const struct element_account *elements, const struct element_key *key, uint32_t index) {
    const struct history *history = elements->account->history;
    const struct increment *increment = &key->increments[index];
    const enum op_outcome outcome = history->operations[history->writer_of[increment->id]].outcome;
    if (outcome == OP_FAILED || !write_has_happened(increment->write) ||
        increment->time.value <= element_flush_floor(elements, key)) {
        return NEVER;
    }
    enum certainty certainty = outcome == OP_OK ? SURELY : PERHAPS;
    for (size_t place = 0; place < key->reset_count; place++) {
        const struct reset_record *reset = &key->resets[place];
        const bool applies = index < reset->increment_count && write_has_happened(reset->write) &&
                             (reset->field == ANY_ELEMENT || reset->field == increment->field);
        const enum certainty is_seen = applies ? has_seen(reset, increment) : NEVER;
        if (is_seen == SURELY && causes_are_acknowledged(history, &reset->causes, elements->account->world->now)) {
            return NEVER;
        }
        certainty = is_seen != NEVER ? PERHAPS : certainty;
    }
    return certainty;
}

/* Whether some of the increments that perhaps count add up to `rest`. */
static bool may_add_up_to(const struct element_key *key, const enum certainty *certainties, uint64_t rest) {
    uint64_t total = 0;
    for (uint32_t i = 0; i < key->increment_count; i++) {
        total += certainties[i] == PERHAPS ? key->increments[i].id : 0;
    }
    if (rest > total) {
        return false;
    }
    bool *is_sum = calloc(rest + 1, sizeof(*is_sum));
    ENSURE(is_sum != NULL);
    is_sum[0] = true;
    for (uint32_t i = 0; i < key->increment_count; i++) {
        for (size_t at = rest; certainties[i] == PERHAPS && at >= key->increments[i].id; at--) {
            is_sum[at] = is_sum[at] || is_sum[at - key->increments[i].id];
        }
    }
    const bool is_possible = is_sum[rest];
    free(is_sum);
    return is_possible;
}

/* The sum must consist of the increments that surely count, and of some of those that perhaps do. */
void increments_check_sum(const struct element_account *elements, const struct element_key *key, uint32_t field,
                          uint64_t sum) {
    uint64_t least = 0;
    uint64_t most = 0;
    enum certainty *certainties =
        ARENA_ARRAY(&elements->account->world->scratch, enum certainty, key->increment_count + 1);
    for (uint32_t i = 0; i < key->increment_count; i++) {
        certainties[i] = key->increments[i].field == field ? counts(elements, key, i) : NEVER;
        least += certainties[i] == SURELY ? key->increments[i].id : 0;
        most += certainties[i] != NEVER ? key->increments[i].id : 0;
    }
    if (sum < least || !may_add_up_to(key, certainties, sum - least)) {
        char what[200];
        snprintf(what, sizeof(what),
                 "field \"%s\" has %llu added, which is no sum of the increments that count: they come to %llu to %llu",
                 (const char *)field_name(field).data, (unsigned long long)sum, (unsigned long long)least,
                 (unsigned long long)most);
        element_violate(elements, key, "G1", NULL, what);
    }
}
