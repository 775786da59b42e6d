#include "sim/serial/model.h"

#include "base/ensure.h"

#include <string.h>

static int32_t count_values(const int32_t *values, uint32_t capacity) {
    int32_t count = 0;
    for (uint32_t i = 0; i < capacity; i++) {
        count += values[i] != 0 ? 1 : 0;
    }
    return count;
}

/* Returns the cell's old value. */
static int32_t write_cell(struct model *model, const struct step *step, int32_t value, bool *ret_has_written) {
    const int32_t old = model->rows[step->key][step->field];
    model->rows[step->key][step->field] = value;
    for (uint32_t connection = 0; connection < MODEL_CONNECTIONS; connection++) {
        model->spoiled |= (model->watched[connection] >> step->key & 1) << connection;
    }
    *ret_has_written = true;
    return old;
}

static int32_t apply_to_row(struct model *model, const struct step *step, bool *ret_has_written) {
    ENSURE(step->key < MODEL_ROWS && step->field < MODEL_FIELDS);
    const int32_t old = model->rows[step->key][step->field];
    switch (step->kind) {
    case STEP_COUNT:
        return count_values(model->rows[step->key], MODEL_FIELDS);
    case STEP_SET:
        (void)write_cell(model, step, step->value, ret_has_written);
        return 0;
    case STEP_PUT:
        return write_cell(model, step, step->value, ret_has_written) == 0;
    case STEP_PUT_IF_ABSENT:
        return old == 0 && write_cell(model, step, step->value, ret_has_written) == 0;
    case STEP_SWAP:
        return write_cell(model, step, step->value, ret_has_written);
    case STEP_INCREMENT:
        return write_cell(model, step, old + 1, ret_has_written) + 1;
    case STEP_REMOVE:
        return old != 0 && write_cell(model, step, 0, ret_has_written) != 0;
    default:
        ENSURE(step->kind == STEP_GET);
        return old;
    }
}

static int32_t push(int32_t *list, int32_t item, bool *ret_has_written) {
    const int32_t length = count_values(list, MODEL_ITEMS);
    ENSURE(length < MODEL_ITEMS && item > 0);
    list[length] = item;
    *ret_has_written = true;
    return length + 1;
}

static int32_t pop(int32_t *list, bool *ret_has_written) {
    const int32_t item = list[0];
    memmove(list, list + 1, (MODEL_ITEMS - 1) * sizeof(*list));
    list[MODEL_ITEMS - 1] = 0;
    *ret_has_written = *ret_has_written || item != 0;
    return item;
}

static int32_t apply_to_list(struct model *model, const struct step *step, bool *ret_has_written) {
    ENSURE(step->key < MODEL_LISTS);
    int32_t *list = model->lists[step->key];
    if (step->kind == STEP_LENGTH) {
        return count_values(list, MODEL_ITEMS);
    }
    if (step->kind == STEP_PUSH) {
        return push(list, step->value, ret_has_written);
    }
    const int32_t item = pop(list, ret_has_written);
    if (step->kind == STEP_MOVE && item != 0) {
        (void)push(model->lists[(step->key + 1) % MODEL_LISTS], item, ret_has_written);
    }
    return item;
}

int32_t model_apply(struct model *model, uint32_t connection, const struct step *step, bool *ret_has_written) {
    ENSURE(connection < MODEL_CONNECTIONS);
    switch (step->kind) {
    case STEP_WATCH:
        model->watched[connection] |= 1U << step->key;
        *ret_has_written = true;
        return 0;
    case STEP_PUBLISH:
        *ret_has_written = true;
        return ++model->messages;
    case STEP_LENGTH:
    case STEP_PUSH:
    case STEP_POP:
    case STEP_MOVE:
        return apply_to_list(model, step, ret_has_written);
    default:
        return apply_to_row(model, step, ret_has_written);
    }
}

bool model_begin_exec(struct model *model, uint32_t connection) {
    const bool is_spoiled = (model->spoiled >> connection & 1) != 0;
    model->watched[connection] = 0;
    model->spoiled &= ~(1U << connection);
    return !is_spoiled;
}
