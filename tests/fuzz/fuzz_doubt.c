/* Arbitrary bytes as a stored doubt. No record means "nothing is lost", and each survives being stored again. */
#include "ring/doubt.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct doubt doubt = {0};
    struct doubt again = {0};
    struct buffer record = {0};
    doubt_merge(&doubt, view_of(data, size));
    ENSURE(!doubt_is_empty(&doubt));
    doubt_encode(&record, &doubt);
    doubt_merge(&again, buffer_view(&record));
    ENSURE(again.is_total == doubt.is_total && again.has_unsynced == doubt.has_unsynced);
    ENSURE(memcmp(again.damaged.bits, doubt.damaged.bits, sizeof(doubt.damaged.bits)) == 0);
    ENSURE(memcmp(again.unverified.bits, doubt.unverified.bits, sizeof(doubt.unverified.bits)) == 0);
    buffer_release(&record);
    return 0;
}
