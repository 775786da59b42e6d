#include "migration/elements.h"

#include "base/sort.h"
#include "orset/part_values.h"
#include "version/element.h"

#include <endian.h>

static int compare_keys(const void *a, const void *b) {
    return view_compare(((const struct old_element *)a)->key, ((const struct old_element *)b)->key);
}

const struct old_element *old_elements_group(const struct value *values, uint32_t count, struct arena *arena,
                                             uint32_t *ret_count) {
    struct old_element *elements = ARENA_ARRAY(arena, struct old_element, count);
    struct value *sorted = ARENA_ARRAY(arena, struct value, count);
    for (uint32_t i = 0; i < count; i++) {
        ENSURE(value_is_element(&values[i]));
        elements[i] =
            (struct old_element){element_key(value_kind(&values[i]), element_name(&values[i]), arena), &values[i], 1};
    }
    elements = sort_stable(elements, count, sizeof(*elements), compare_keys, arena);
    uint32_t grouped = 0;
    for (uint32_t i = 0; i < count; i++) {
        sorted[i] = elements[i].values[0];
        if (grouped > 0 && view_equal(elements[grouped - 1].key, elements[i].key)) {
            elements[grouped - 1].count++;
        } else {
            elements[grouped++] = (struct old_element){elements[i].key, &sorted[i], 1};
        }
    }
    *ret_count = grouped;
    return elements;
}

bool old_element_total(const struct old_element *element, const struct object *object, struct expiry ttl,
                       struct version *ret_total) {
    const struct value *latest = NULL;
    struct element_sum sum = {0};
    for (uint32_t i = 0; i < element->count; i++) {
        const struct value *value = &element->values[i];
        if (value_is_counter(value)) {
            element_sum_take(&sum, object, value);
            latest = latest == NULL || value->time.value > latest->time.value ? value : latest;
        }
    }
    if (latest != NULL) {
        *ret_total = (struct version){.time = latest->time,
                                      .born = version_of_value(latest, ttl).born,
                                      .role = VERSION_TOTAL,
                                      .amount = element_sum_on(&sum, (struct fixed){0})};
    }
    return latest != NULL;
}

struct update old_counters_as_update(const struct object *object, struct wall_time now, struct arena *arena) {
    const struct expiry ttl = object_hour(object);
    struct value *counters = ARENA_ARRAY(arena, struct value, object->value_count);
    uint32_t count = 0;
    uint64_t digest = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value_is_element_counter(value) && value_is_live_in(value, ttl, now)) {
            const uint64_t dot[] = {htole64(value->dot.actor), htole64(value->dot.n)};
            digest = hash64(view_of(dot, sizeof(dot)), digest);
            counters[count++] = *value;
        }
    }
    struct update update = {.state.registers.greatest = object_greatest_time(object)};
    const struct old_element *elements = old_elements_group(counters, count, arena, &count);
    if (count == 0) {
        return update;
    }
    const uint64_t actor = digest | 1;
    struct piece_entry *entries = ARENA_ARRAY(arena, struct piece_entry, count);
    struct version *totals = ARENA_ARRAY(arena, struct version, count);
    for (uint32_t i = 0; i < count; i++) {
        const bool has_total = old_element_total(&elements[i], object, ttl, &totals[i]);
        ENSURE(has_total);
        totals[i].dot = (struct dot){actor, i + 1};
        totals[i].began = totals[i].dot.n;
        entries[i] = (struct piece_entry){elements[i].key, {&totals[i], 1}};
        const struct registers added = {.added = totals[i].time, .added_kind = element_key_kind(elements[i].key)};
        update.state.registers = registers_merge(&update.state.registers, &added, arena);
    }
    update.state.context = dot_set_of_run((struct dot_run){actor, 1, count}, arena);
    update.applied = update.state.context;
    update_add_piece(&update, (struct piece){.range = ALL_KEYS, .entries = entries, .count = count}, arena);
    return update;
}
