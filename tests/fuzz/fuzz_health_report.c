/* A health report from another node yields only printable sentences. */
#include "base/ensure.h"
#include "wire/health/health_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct reader reader = reader_of(view_of(data, size));
    struct health_report report;
    if (!health_report_decode(&reader, &report)) {
        return 0;
    }
    struct reader entries = health_report_entries(&report);
    struct health_entry entry;
    struct buffer text = {0};
    while (health_report_next(&entries, &entry)) {
        finding_explain(&(struct finding){.kind = entry.kind, .detail = entry.detail}, &text);
    }
    struct view sentences = buffer_view(&text);
    for (size_t i = 0; i < sentences.size; i++) {
        ENSURE(sentences.data[i] >= ' ' && sentences.data[i] <= '~');
    }
    buffer_release(&text);
    return 0;
}
