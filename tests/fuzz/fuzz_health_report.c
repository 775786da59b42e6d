/* A health report from another node yields only printable sentences, and a region report survives encoding. */
#include "base/ensure.h"
#include "wire/health_report.h"
#include "wire/region_report.h"

static void check_region_report(struct view body) {
    struct region_report report;
    struct region_report again;
    struct frame frame;
    struct buffer encoded;
    buffer_init(&encoded);
    if (message_decode_region_report(body, &report)) {
        message_encode_region_report(&encoded, &report, LIMIT_REGIONS);
        struct view bytes = buffer_view(&encoded);
        bool is_read = frame_peek(&bytes, &frame) && message_decode_region_report(frame.body, &again);
        ENSURE(is_read && memcmp(&report, &again, sizeof(report)) == 0);
    }
    buffer_release(&encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct reader reader = reader_of(view_of(data, size));
    struct health_report report;
    check_region_report(view_of(data, size));
    if (!health_report_decode(&reader, &report)) {
        return 0;
    }
    struct reader entries = health_report_entries(&report);
    struct health_entry entry;
    struct buffer text;
    buffer_init(&text);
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
