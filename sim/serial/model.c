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

bool step_is_read(const struct step *step) {
    return step->kind == STEP_GET || step->kind == STEP_COUNT || step->kind == STEP_LENGTH;
}

bool step_is_on_list(const struct step *step) {
    return step->kind == STEP_LENGTH || step->kind == STEP_PUSH || step->kind == STEP_POP || step->kind == STEP_MOVE ||
           step->kind == STEP_EXPIRE_LIST;
}

static uint32_t key_bit(const struct step *step) {
    return 1U << (step_is_on_list(step) ? MODEL_ROWS + step->key : step->key);
}

static uint32_t field_bit(const struct step *step) {
    return 1U << (MODEL_KEYS + step->key * MODEL_FIELDS + step->field);
}

uint32_t step_keys(const struct step *step) {
    return key_bit(step) | (step->kind == STEP_MOVE ? 1U << (MODEL_ROWS + (step->key + 1) % MODEL_LISTS) : 0);
}

uint32_t model_key_of_ttl(uint32_t ttl) {
    return ttl < MODEL_KEYS ? ttl : (ttl - MODEL_KEYS) / MODEL_FIELDS;
}

static void note_write(struct model *model, uint32_t row, bool *ret_has_written) {
    for (uint32_t watcher = 0; watcher < MODEL_WATCHERS; watcher++) {
        model->spoiled |= ((uint32_t)model->watched[watcher] >> row & 1) << watcher;
    }
    *ret_has_written = true;
}

/* Returns the cell's old value. Only an increment keeps a field's TTL, and only SET and GETSET end a key's. */
static int32_t write_cell(struct model *model, const struct step *step, int32_t value, bool *ret_has_written) {
    const int32_t old = model->rows[step->key][step->field];
    model->rows[step->key][step->field] = value;
    if (step->kind != STEP_INCREMENT) {
        model->ttls &= ~field_bit(step);
    }
    if (step->kind == STEP_SET || step->kind == STEP_SWAP || count_values(model->rows[step->key], MODEL_FIELDS) == 0) {
        model->ttls &= ~key_bit(step);
    }
    note_write(model, step->key, ret_has_written);
    return old;
}

static int32_t change_ttl(struct model *model, const struct step *step, bool *ret_has_written) {
    const bool is_on_field = step->kind == STEP_EXPIRE_FIELD || step->kind == STEP_PERSIST_FIELD;
    const bool removes = step->kind == STEP_PERSIST || step->kind == STEP_PERSIST_FIELD;
    const uint32_t bit = is_on_field ? field_bit(step) : key_bit(step);
    const int32_t *row = model->rows[step->key];
    const bool exists = is_on_field ? row[step->field] != 0 : count_values(row, MODEL_FIELDS) > 0;
    if (!exists || (removes && (model->ttls & bit) == 0)) {
        return 0;
    }
    model->ttls = removes ? model->ttls & ~bit : model->ttls | bit;
    note_write(model, step->key, ret_has_written);
    return 1;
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
    case STEP_SET_WITH_TTL:
        (void)write_cell(model, step, step->value, ret_has_written);
        (void)change_ttl(model, step, ret_has_written);
        return 0;
    case STEP_LOCK:
        return old == 0 && write_cell(model, step, step->value, ret_has_written) == 0 &&
               change_ttl(model, step, ret_has_written) == 1;
    case STEP_EXPIRE:
    case STEP_PERSIST:
    case STEP_EXPIRE_FIELD:
    case STEP_PERSIST_FIELD:
        return change_ttl(model, step, ret_has_written);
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
    if (step->kind == STEP_EXPIRE_LIST) {
        model->ttls |= list[0] != 0 ? key_bit(step) : 0;
        *ret_has_written = *ret_has_written || list[0] != 0;
        return list[0] != 0;
    }
    const int32_t item = pop(list, ret_has_written);
    model->ttls &= list[0] == 0 ? ~key_bit(step) : UINT32_MAX;
    if (step->kind == STEP_MOVE && item != 0) {
        (void)push(model->lists[(step->key + 1) % MODEL_LISTS], item, ret_has_written);
    }
    return item;
}

int32_t model_apply(struct model *model, uint32_t connection, const struct step *step, bool *ret_has_written) {
    ENSURE(connection < MODEL_CONNECTIONS);
    switch (step->kind) {
    case STEP_WATCH:
        model->watched[connection] |= (uint8_t)(1U << step->key);
        *ret_has_written = true;
        return 0;
    case STEP_PUBLISH:
        *ret_has_written = true;
        return ++model->messages;
    default:
        return step_is_on_list(step) ? apply_to_list(model, step, ret_has_written)
                                     : apply_to_row(model, step, ret_has_written);
    }
}

bool model_begin_exec(struct model *model, uint32_t watcher) {
    const bool is_spoiled = (model->spoiled >> watcher & 1) != 0;
    model->watched[watcher] = 0;
    model->spoiled &= ~(1U << watcher);
    return !is_spoiled;
}

void model_move_watches(struct model *model, uint32_t from, uint32_t to) {
    model->watched[to] = model->watched[from];
    model->spoiled |= model_begin_exec(model, from) ? 0 : 1U << to;
}

void model_expire(struct model *model, uint32_t ttl) {
    ENSURE((model->ttls >> ttl & 1) != 0);
    const uint32_t key = model_key_of_ttl(ttl);
    bool has_written = false;
    model->ttls &= ~(1U << ttl);
    if (key >= MODEL_ROWS) {
        memset(model->lists[key - MODEL_ROWS], 0, sizeof(model->lists[0]));
        return;
    }
    for (uint32_t field = 0; field < MODEL_FIELDS; field++) {
        if (ttl == key || (ttl - MODEL_KEYS) % MODEL_FIELDS == field) {
            (void)write_cell(model, &(struct step){.kind = STEP_REMOVE, .key = key, .field = field}, 0, &has_written);
        }
    }
}
