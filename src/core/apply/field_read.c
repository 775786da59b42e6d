#include "apply/field_read.h"

#include "base/limits.h"
#include "apply/apply_collection.h"
#include "orset/client_context.h"
#include "version/object_codec.h"
#include "wire/limit_errors.h"

static struct view encode_context(const struct context *context, struct arena *arena) {
    size_t capacity = context_encoded_most(context);
    struct buffer bytes = {.data = arena_take(arena, capacity), .capacity = capacity};
    context_encode(&bytes, context);
    return buffer_view(&bytes);
}

static struct result read_siblings(struct orset *set, struct view name, const struct apply_env *env) {
    struct view key = element_key(VALUE_FIELD, name, env->arena);
    struct context context = client_context_of(set, key, env->arena);
    uint32_t count;
    const struct view *siblings = cell_siblings(orset_get_cell(set, key), env->now, env->arena, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (buffer_size(env->reply) + siblings[i].size > LIMIT_OUTPUT_BYTES) {
            return result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_VALUES));
        }
        write_sized(env->reply, siblings[i]);
    }
    return (struct result){
        .outcome = OUTCOME_DONE, .object = buffer_view(env->reply), .context = encode_context(&context, env->arena)};
}

struct result watch_read(const struct object *object, const struct apply_env *env) {
    struct buffer next = {.data = arena_take(env->arena, sizeof(uint64_t)), .capacity = sizeof(uint64_t)};
    write_u64(&next, part_next_field_expiry(object, env->now, env->trees, env->arena).ms);
    object_encode(env->reply, object);
    return (struct result){.outcome = OUTCOME_DONE, .object = buffer_view(env->reply), .context = buffer_view(&next)};
}

struct result field_read(const struct object *object, const struct operation *operation, const struct apply_env *env) {
    struct type_call call = {0};
    struct orset *set;
    if (!collection_open_call(object, env, &call, &set) || call.stored == NULL || call.stored->kind != VALUE_FIELD) {
        object_encode(env->reply, object);
        return (struct result){.outcome = OUTCOME_DONE, .object = buffer_view(env->reply)};
    }
    struct reader reader = reader_of(operation->value);
    (void)read_sized(&reader);
    struct result result = read_siblings(set, read_bytes(&reader, reader_left(&reader)), env);
    (void)part_is_complete(set, env->trees);
    return result;
}
