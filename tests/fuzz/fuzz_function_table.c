/* The input is a change of the function table. It is refused, or yields a table in which every function is found. */
#include "script/function_table.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct function_index index = {0};
    struct buffer table = {0};
    function_index_build(&index, 1, view_of(data, size));
    for (int round = 0; round < 2; round++) {
        struct buffer next = {0};
        struct buffer problem = {0};
        bool is_applied = function_table_apply(buffer_view(&table), view_of(data, size), &next, &problem);
        ENSURE(is_applied == (buffer_size(&problem) == 0) && (is_applied || buffer_size(&next) == 0));
        buffer_swap(&table, &next);
        function_index_build(&index, 1, buffer_view(&table));
        for (size_t i = 0; i < index.function_count; i++) {
            ENSURE(function_index_find(&index, index.entries[i].name) == &index.entries[i]);
        }
        buffer_release(&next);
        buffer_release(&problem);
    }
    function_index_release(&index);
    buffer_release(&table);
    return 0;
}
