/* Arbitrary bytes as a summary log and as a batch with notes. Compacting a log a second time must not change it. */
#include "store/summary_log.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct buffer once = {0};
    struct buffer twice = {0};
    summary_log_collect(&once, view_of(data, size));
    buffer_append_view(&once, view_of(data, size));
    summary_log_compact(&once);
    buffer_append_view(&twice, buffer_view(&once));
    summary_log_compact(&twice);
    ENSURE(view_equal(buffer_view(&once), buffer_view(&twice)));
    buffer_release(&once);
    buffer_release(&twice);
    return 0;
}
