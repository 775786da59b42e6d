/* JSON as `cjson` reads and writes it: what a script can set, and the two ways. */
#ifndef GRAMME_SCRIPT_LIBRARIES_JSON_H
#define GRAMME_SCRIPT_LIBRARIES_JSON_H

#include <lua.h>

enum json_invalid_numbers {
    JSON_INVALID_REFUSED,
    JSON_INVALID_WRITTEN, /* as nan, inf and -inf */
    JSON_INVALID_NULL,
};

struct json_settings {
    int write_depth_most;
    int read_depth_most;
    int digits; /* of a number that is written */
    /* A table with gaps is an array up to `sparse_length` or `sparse_ratio` times its elements; 0: of any length. */
    int sparse_ratio;
    int sparse_length;
    bool writes_sparse_as_object; /* instead of an error */
    bool keeps_buffer;            /* told back, and nothing else */
    bool reads_invalid_numbers;   /* also 0x10, 007 and +1 */
    enum json_invalid_numbers written_invalid_numbers;
};

/* Both take the value in slot 1 and push one. */
void json_write(lua_State *lua, const struct json_settings *settings);
void json_read(lua_State *lua, const struct json_settings *settings);

#endif
