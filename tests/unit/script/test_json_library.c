/* `cjson`, as redis-server 7.0.15 answers. */
#include "library_rig.h"

#include "script/libraries/libraries.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_values_are_written(void **state) {
    LIBRARY_EXPECT(state, "return cjson.encode({1, 'a', true, false, cjson.null, {}, {a = {1}}})",
                   "[1,\"a\",true,false,null,{},{\"a\":[1]}]");
    LIBRARY_EXPECT(state, "return cjson.encode(nil), cjson.encode('x'), cjson.encode({[3] = 1})",
                   "null \"x\" [null,null,1]");
    LIBRARY_EXPECT(state, "return cjson.encode({0.1, 1e100, 99999999999999, 1e14, -7, 1/3, 2^53})",
                   "[0.1,1e+100,99999999999999,1e+14,-7,0.33333333333333,9.007199254741e+15]");
    LIBRARY_EXPECT(state, "return cjson.encode(tonumber('-0')), cjson.encode({[1.5] = 1}), cjson.encode({[0] = 1})",
                   "-0 {\"1.5\":1} {\"0\":1}");
    LIBRARY_EXPECT(state, "return cjson.encode({[2^31] = 1})", "{\"2147483648\":1}");
    LIBRARY_EXPECT(state, "return cjson.encode('a\\0\\1\\8\\t\\n\\f\\r\\031\\127/\\\\\"\\200')",
                   "\"a\\u0000\\u0001\\b\\t\\n\\f\\r\\u001f\\u007f\\/\\\\\\\"\xc8\"");
}

static void test_long_texts_are_written(void **state) {
    LIBRARY_EXPECT(state, "return #cjson.encode(('x'):rep(100000)), #cjson.encode(('\\0'):rep(100000))",
                   "100002 600002");
    LIBRARY_EXPECT(state,
                   "local t = {} for i = 1, 5000 do t[i] = {i} end "
                   "local back = cjson.decode(cjson.encode(t)) return #back, back[5000][1]",
                   "5000 5000");
}

static void test_what_cannot_be_written(void **state) {
    LIBRARY_EXPECT(state, "return cjson.encode()", "bad argument #1 to 'encode' (expected 1 argument)");
    LIBRARY_EXPECT(state, "return cjson.encode({print})", "Cannot serialise function: type not supported");
    LIBRARY_EXPECT(state, "return cjson.encode({[true] = 1})",
                   "Cannot serialise boolean: table key must be a number or string");
    LIBRARY_EXPECT(state, "return cjson.encode({a = 0/0})", "Cannot serialise number: must not be NaN or Inf");
    LIBRARY_EXPECT(state, "return cjson.encode({[11] = 1})", "Cannot serialise table: excessively sparse array");
    LIBRARY_EXPECT(state, "local t = {} t[1] = t return cjson.encode(t)", "Cannot serialise, excessive nesting (1001)");
    LIBRARY_EXPECT(state, "local t = {} t.a = t cjson.encode_max_depth(2^31 - 1) return (pcall(cjson.encode, t))",
                   "false");
}

static void test_values_are_read(void **state) {
    LIBRARY_EXPECT(state,
                   "local t = cjson.decode(' {\"a\": [1, -2.5, 1e3, true, null], \"b\": {}} ') "
                   "return t.a[1], t.a[2], t.a[3], t.a[4], t.a[5] == cjson.null, next(t.b)",
                   "1 -2.5 1000 true true nil");
    LIBRARY_EXPECT(state, "return cjson.decode('\"\\\\u00e9\\\\u20AC\\\\ud83d\\\\ude00\\\\n\\\\/\\\\u0041\"')",
                   "\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80\n/A");
    LIBRARY_EXPECT(state, "return cjson.decode('123456789012345'), 1 / cjson.decode('-0'), cjson.decode('1e999')",
                   "1.2345678901234e+14 -inf inf");
    LIBRARY_EXPECT(state, "return cjson.decode('0x10'), cjson.decode('+5'), cjson.decode('-inf'), cjson.decode('007')",
                   "16 5 -inf 7");
    LIBRARY_EXPECT(state, "return cjson.decode('[1,2,3]')[3], cjson.decode('{\"1\":5}')['1'], cjson.decode(12)",
                   "3 5 12");
}

static void test_what_cannot_be_read(void **state) {
    static const char *const PAIRS[][2] = {
        {"", "Expected value but found T_END at character 1"},
        {"[1,]", "Expected value but found T_ARR_END at character 4"},
        {"[1 2]", "Expected comma or array end but found T_NUMBER at character 4"},
        {"{\"a\"}", "Expected colon but found T_OBJ_END at character 5"},
        {"{\"a\":1,}", "Expected object key string but found T_OBJ_END at character 8"},
        {"{\"a\":1", "Expected comma or object end but found T_END at character 7"},
        {"1 true", "Expected the end but found T_BOOLEAN at character 3"},
        {"[\"abc", "Expected value but found unexpected end of string at character 6"},
        {"\"a\\q\"", "Expected value but found invalid escape code at character 3"},
        {"\"\\ud800\\u0041\"", "Expected value but found invalid unicode escape code at character 2"},
        {"\"\\udc00\"", "Expected value but found invalid unicode escape code at character 2"},
        {"nul", "Expected value but found invalid token at character 1"},
        {"-", "Expected value but found invalid number at character 1"},
    };
    for (size_t i = 0; i < sizeof(PAIRS) / sizeof(PAIRS[0]); i++) {
        lua_State *lua = *state;
        lua_settop(lua, 0);
        lua_pushstring(lua, PAIRS[i][0]);
        lua_setglobal(lua, "text");
        LIBRARY_EXPECT(state, "return cjson.decode(text)", PAIRS[i][1]);
    }
    LIBRARY_EXPECT(state, "return cjson.decode('1\\0')", "JSON parser does not support UTF-16 or UTF-32");
    LIBRARY_EXPECT(state, "return #cjson.decode(('['):rep(1000) .. (']'):rep(1000))", "1");
    LIBRARY_EXPECT(state, "return cjson.decode(('['):rep(1001))",
                   "Found too many nested data structures (1001) at character 1001");
    LIBRARY_EXPECT(state, "cjson.decode_max_depth(2^31 - 1) return (pcall(cjson.decode, ('{\"a\":'):rep(100000)))",
                   "false");
}

static void test_settings(void **state) {
    LIBRARY_EXPECT(state, "return cjson.encode_sparse_array()", "false 2 10");
    LIBRARY_EXPECT(state, "return cjson.encode_sparse_array(true, nil, 5), cjson.encode({[20] = 1})",
                   "true {\"20\":1}");
    LIBRARY_EXPECT(state, "cjson.encode_sparse_array('off', 0) return #cjson.encode({[1000] = 1})", "4998");
    LIBRARY_EXPECT(state, "return cjson.encode_number_precision(3), cjson.encode({999, 1000, 0.12345})",
                   "3 [999,1e+03,0.123]");
    LIBRARY_EXPECT(state, "return cjson.encode_invalid_numbers('null'), cjson.encode({0/0})", "null [null]");
    LIBRARY_EXPECT(state, "return cjson.encode_invalid_numbers(true), cjson.encode({0/0, 1/0, -1/0})",
                   "true [nan,inf,-inf]");
    LIBRARY_EXPECT(state, "cjson.decode_invalid_numbers(false) return cjson.decode('[0x10]')",
                   "Expected value but found invalid number at character 2");
    LIBRARY_EXPECT(state, "return cjson.encode_keep_buffer('off')", "false");
    LIBRARY_EXPECT(state, "return cjson.encode_max_depth(0)",
                   "bad argument #1 to 'encode_max_depth' (expected integer between 1 and 2147483647)");
    LIBRARY_EXPECT(state, "return cjson.encode_keep_buffer(1, 2)",
                   "bad argument #2 to 'encode_keep_buffer' (found too many arguments)");
    LIBRARY_EXPECT(state, "return cjson.encode_invalid_numbers('x')",
                   "bad argument #1 to 'encode_invalid_numbers' (invalid option 'x')");
    LIBRARY_EXPECT(state, "local new = cjson.new() return new.encode_number_precision(), new.encode({1234})",
                   "14 [1234]");
}

static void test_settings_end_with_a_script(void **state) {
    LIBRARY_EXPECT(state, "return cjson.decode_max_depth(5), cjson.encode_keep_buffer(false)", "5 false");
    script_renew_libraries(*state);
    LIBRARY_EXPECT(state, "return cjson.decode_max_depth(), cjson.encode_keep_buffer()", "1000 true");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_values_are_written, library_begin, library_end),
        cmocka_unit_test_setup_teardown(test_long_texts_are_written, library_begin, library_end),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_written, library_begin, library_end),
        cmocka_unit_test_setup_teardown(test_values_are_read, library_begin, library_end),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_read, library_begin, library_end),
        cmocka_unit_test_setup_teardown(test_settings, library_begin, library_end),
        cmocka_unit_test_setup_teardown(test_settings_end_with_a_script, library_begin, library_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
