#include "wire/links/release.h"

static_assert(sizeof(GRAMME_VERSION) <= RELEASE_BYTES + 1, "the version must fit into a handshake");

struct release release_of_this_build(void) {
    return (struct release){GRAMME_VERSION};
}

const char *release_name(const struct release *release) {
    return release->text[0] != '\0' ? release->text : "unknown";
}

void release_encode(struct buffer *buffer, const struct release *release) {
    write_bytes(buffer, view_of(release->text, RELEASE_BYTES));
}

static bool is_allowed(char character) {
    return (character >= '0' && character <= '9') || (character >= 'a' && character <= 'z') ||
           (character >= 'A' && character <= 'Z') || character == '.' || character == '+' || character == '-';
}

struct release release_decode(struct reader *reader) {
    struct release release = {""};
    read_into(reader, release.text, RELEASE_BYTES);
    for (const char *at = release.text; *at != '\0'; at++) {
        if (!is_allowed(*at)) {
            return (struct release){""};
        }
    }
    return release;
}
