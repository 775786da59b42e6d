/* The output of a credential_process. The keys become part of HTTP headers, so they must never span lines. */
#include "base/ensure.h"
#include "cli/dynamodb/aws/aws_keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct arena arena = {0};
    struct aws_keys keys;
    if (aws_keys_parse(view_of(data, size), &arena, &keys) == NULL) {
        ENSURE(keys.id[0] != '\0' && keys.secret[0] != '\0');
        ENSURE(strpbrk(keys.id, "\r\n") == NULL && strpbrk(keys.token, "\r\n") == NULL);
    }
    arena_release(&arena);
    return 0;
}
