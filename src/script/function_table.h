/* The function libraries of a cluster, encoded as one cluster table (members/tables/cluster_table.h). The table lists
 * what each library has registered, so that a node can find a function without running any Lua.
 *
 *      table:     library...                            in the order in which they were loaded
 *      library:   u8 format, sized name, sized code, digest of the code, sized (function...)
 *      function:  sized name, u8 flags, u8 has a description, sized description
 *      change:    u8 enum function_change, then a table or the name of a library
 *
 * As in Redis, letter case matters in the names of libraries, but not in those of functions. */
#ifndef GRAMME_SCRIPT_FUNCTION_TABLE_H
#define GRAMME_SCRIPT_FUNCTION_TABLE_H

#include "base/arena.h"
#include "base/codec.h"

enum { FUNCTION_TABLE_BYTES_MAX = 4 * 1024 * 1024 };

#define FUNCTION_NOT_FOUND  "ERR Function not found"
#define FUNCTION_TABLE_FULL "ERR the function libraries would exceed the limit of 4 MiB; delete unused libraries"

struct function_library {
    struct view name;
    struct view code;
    struct digest digest;
    struct view functions; /* encoded */
};

struct function {
    struct view name;
    uint8_t flags; /* enum script_flag */
    bool has_description;
    struct view description;
};

void function_library_write(struct buffer *table, const struct function_library *library);
void function_write(struct buffer *functions, const struct function *function);
/* Both return false at the end, and if the bytes are malformed; reader_finished() tells which. */
bool function_library_read(struct reader *table, struct function_library *ret_library);
bool function_read(struct reader *functions, struct function *ret_function);

enum function_change {
    FUNCTIONS_APPEND,  /* adds libraries, and fails if one exists */
    FUNCTIONS_REPLACE, /* adds or replaces libraries */
    FUNCTIONS_FLUSH,   /* replaces the whole table */
    FUNCTIONS_DELETE,  /* deletes one library */
    FUNCTIONS_LOAD,    /* like APPEND, with the error of FUNCTION LOAD */
};

/* Appends the table that results from a change; or returns false, and appends the text of an error. */
bool function_table_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem);

/* ---- finding a function ---- */

struct function_entry {
    struct view name;
    uint8_t flags;
    const struct function_library *library;
};

/* All zeros is the index of an empty table. */
struct function_index {
    uint64_t version;
    struct view table; /* borrowed */
    size_t library_count;
    size_t function_count;
    struct function_entry *entries; /* sorted by name */
    struct arena arena;
};

void function_index_build(struct function_index *index, uint64_t version, struct view table);
void function_index_release(struct function_index *index);
/* NULL if there is no such function. */
const struct function_entry *function_index_find(const struct function_index *index, struct view name);

#endif
