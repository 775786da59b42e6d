/* AWS's profile files. A value becomes part of an HTTP header, so it must never span lines. */
#include "base/ensure.h"
#include "cli/dynamodb/aws_profile.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view value = aws_profile_value(view_of(data, size), VIEW("shop"), "region");
    ENSURE(view_find(value, '\n') == value.size && view_find(value, '\r') == value.size);
    return 0;
}
