#include "script/function_table.h"

#include "base/text/ascii.h"
#include "base/name_index.h"
#include "base/sort.h"

enum { LIBRARY_FORMAT = 1 };

void function_library_write(struct buffer *table, const struct function_library *library) {
    write_u8(table, LIBRARY_FORMAT);
    write_sized(table, library->name);
    write_sized(table, library->code);
    write_digest(table, library->digest);
    write_sized(table, library->functions);
}

bool function_library_read(struct reader *table, struct function_library *ret_library) {
    if (reader_left(table) == 0) {
        return false;
    }
    uint8_t format = read_u8(table);
    ret_library->name = read_sized(table);
    ret_library->code = read_sized(table);
    ret_library->digest = read_digest(table);
    ret_library->functions = read_sized(table);
    table->failed = table->failed || format != LIBRARY_FORMAT;
    return !table->failed;
}

void function_write(struct buffer *functions, const struct function *function) {
    write_sized(functions, function->name);
    write_u8(functions, function->flags);
    write_u8(functions, function->has_description ? 1 : 0);
    write_sized(functions, function->description);
}

bool function_read(struct reader *functions, struct function *ret_function) {
    if (reader_left(functions) == 0) {
        return false;
    }
    ret_function->name = read_sized(functions);
    ret_function->flags = read_u8(functions);
    ret_function->has_description = read_u8(functions) != 0;
    ret_function->description = read_sized(functions);
    return !functions->failed;
}

/* ---- the index ---- */

static int compare_names(struct view a, struct view b) {
    int order = (a.size > b.size) - (a.size < b.size);
    for (size_t i = 0; order == 0 && i < a.size; i++) {
        order = ascii_lower(a.data[i]) - ascii_lower(b.data[i]);
    }
    return order;
}

static int compare_entries(const void *a, const void *b) {
    return compare_names(((const struct function_entry *)a)->name, ((const struct function_entry *)b)->name);
}

void function_index_build(struct function_index *index, uint64_t version, struct view table) {
    struct function_library library;
    struct function function;
    function_index_release(index);
    *index = (struct function_index){.version = version, .table = table};
    for (struct reader libraries = reader_of(table); function_library_read(&libraries, &library);) {
        struct function_library *kept = ARENA_ARRAY(&index->arena, struct function_library, 1);
        *kept = library;
        index->library_count++;
        for (struct reader functions = reader_of(library.functions); function_read(&functions, &function);) {
            index->entries = arena_grow(&index->arena, index->entries, index->function_count, sizeof(*index->entries));
            index->entries[index->function_count++] = (struct function_entry){function.name, function.flags, kept};
        }
    }
    index->entries =
        sort_stable(index->entries, index->function_count, sizeof(*index->entries), compare_entries, &index->arena);
}

void function_index_release(struct function_index *index) {
    arena_release(&index->arena);
}

const struct function_entry *function_index_find(const struct function_index *index, struct view name) {
    const struct function_entry wanted = {.name = name};
    return sorted_find(&wanted, index->entries, index->function_count, sizeof(wanted), compare_entries);
}

/* ---- changes ---- */

static bool refuse(struct buffer *problem, const char *before, struct view name, const char *after) {
    buffer_append_view(problem, view_of_string(before));
    buffer_append_view(problem, name);
    buffer_append_view(problem, view_of_string(after));
    return false;
}

static bool delete_library(struct view table, struct view name, struct buffer *result, struct buffer *problem) {
    struct function_library library;
    bool was_found = false;
    for (struct reader reader = reader_of(table); function_library_read(&reader, &library);) {
        if (view_equal(library.name, name)) {
            was_found = true;
        } else {
            function_library_write(result, &library);
        }
    }
    return was_found || refuse(problem, "ERR Library not found", VIEW(""), "");
}

/* A replaced library keeps its place, so that loading the same code again yields the same table. */
static bool add_libraries(struct view table, struct view added, uint8_t kind, struct arena *arena,
                          struct buffer *result, struct buffer *problem) {
    struct name_index names = name_index_new(1, hash64(added, 0), arena);
    struct function_library library;
    struct function_library *unwritten = ARENA_ARRAY(arena, struct function_library, 1);
    struct reader reader = reader_of(added);
    while (function_library_read(&reader, &library)) {
        uint32_t place = names.count;
        unwritten = arena_grow(arena, unwritten, place, sizeof(library));
        unwritten[place] = library;
        if (name_index_add(&names, library.name) < place) {
            return refuse(problem, "ERR Library '", library.name, "' already exists");
        }
    }
    if (!reader_finished(&reader) || kind > FUNCTIONS_LOAD) {
        return refuse(problem, "ERR internal error: the change of the functions is malformed", VIEW(""), "");
    }
    for (reader = reader_of(table); kind != FUNCTIONS_FLUSH && function_library_read(&reader, &library);) {
        uint32_t place = name_index_find(&names, library.name);
        if (place == names.count) {
            function_library_write(result, &library);
        } else if (kind == FUNCTIONS_LOAD) {
            return refuse(problem, "ERR Library '", library.name, "' already exists");
        } else if (kind == FUNCTIONS_APPEND) {
            return refuse(problem, "ERR Library ", library.name, " already exists");
        } else {
            function_library_write(result, &unwritten[place]);
            unwritten[place].name.size = 0;
        }
    }
    for (uint32_t place = 0; place < names.count; place++) {
        if (unwritten[place].name.size > 0) {
            function_library_write(result, &unwritten[place]);
        }
    }
    return buffer_size(result) <= FUNCTION_TABLE_BYTES_MAX || refuse(problem, FUNCTION_TABLE_FULL, VIEW(""), "");
}

static bool has_distinct_functions(struct view table, struct buffer *problem) {
    struct function_index index = {0};
    bool are_distinct = true;
    function_index_build(&index, 0, table);
    for (size_t i = 1; are_distinct && i < index.function_count; i++) {
        const struct view a = index.entries[i - 1].name;
        const struct view b = index.entries[i].name;
        are_distinct = compare_names(a, b) != 0 || refuse(problem, "ERR Function ", b, " already exists");
    }
    function_index_release(&index);
    return are_distinct;
}

bool function_table_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem) {
    struct reader reader = reader_of(change);
    struct buffer result = {0};
    struct arena arena = {0};
    uint8_t kind = read_u8(&reader);
    struct view rest = read_bytes(&reader, reader_left(&reader));
    bool is_done = kind == FUNCTIONS_DELETE ? delete_library(table, rest, &result, ret_problem)
                                            : add_libraries(table, rest, kind, &arena, &result, ret_problem);
    is_done = is_done && has_distinct_functions(buffer_view(&result), ret_problem);
    if (is_done) {
        buffer_append_view(ret_table, buffer_view(&result));
    }
    arena_release(&arena);
    buffer_release(&result);
    return is_done;
}
