/* The times of --at, and the age that a backup reports. What is accepted must be read back from the text that Gramme
 * prints for it. */
#include "base/ensure.h"
#include "base/text/time_text.h"
#include "wire/health/backup_report.h"

static void check_backup_report(struct view input) {
    struct backup_report report;
    struct backup_report again;
    struct buffer text = {0};
    if (backup_report_decode(input, &report)) {
        backup_report_encode(&text, report);
        ENSURE(backup_report_decode(buffer_view(&text), &again));
        ENSURE(again.outcome == report.outcome && again.age_ms == report.age_ms);
    }
    buffer_release(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct written_time time;
    struct written_time again;
    if (time_text_parse(view_of(data, size), INT64_C(1803893400000), &time) == NULL) {
        const struct time_text text = time_text_of(time.ms / 1000);
        ENSURE(time_text_parse(view_of_string(text.text), 0, &again) == NULL);
        ENSURE(again.ms == time.ms - time.ms % 1000 && (time.has_fraction || again.ms == time.ms));
    }
    check_backup_report(view_of(data, size));
    return 0;
}
