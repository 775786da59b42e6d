/* Arbitrary bytes as an incident record and as the losses of tables. Whatever is accepted survives being stored. */
#include "wire/health/incident_record.h"
#include "wire/regions/region_losses.h"
#include "wire/repair/table_losses.h"

static void check_incident(struct view input) {
    struct incident_record record;
    struct buffer again = {0};
    if (incident_record_decode(input, &record)) {
        incident_record_encode(&again, &record);
        ENSURE(view_equal(buffer_view(&again), input));
    }
    buffer_release(&again);
}

static void check_losses(struct view input) {
    enum { LATEST_MS = 1000000 };
    struct buffer bytes = {0};
    struct region_losses regions = region_losses_decode(input);
    (void)region_losses_add(&regions, input, region_losses_in(&regions, input) + 1);
    struct table_losses losses = table_losses_decode(input, LATEST_MS);
    ENSURE(losses.count <= TABLE_LOSSES_MAX && table_losses_latest(&losses) <= LATEST_MS);
    table_losses_encode(&bytes, &losses);
    struct table_losses again = table_losses_decode(buffer_view(&bytes), LATEST_MS);
    ENSURE(!table_losses_merge(&losses, &again) && !table_losses_merge(&again, &losses));
    buffer_release(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    check_incident(view_of(data, size));
    check_losses(view_of(data, size));
    return 0;
}
