/* Which release of Gramme a node runs, such as "0.3.0". It is shown to operators and decides nothing: what two nodes
 * may send each other follows from the protocol version alone (wire/message.h). */
#ifndef GRAMME_WIRE_LINKS_RELEASE_H
#define GRAMME_WIRE_LINKS_RELEASE_H

#include "base/codec.h"

enum { RELEASE_BYTES = 16 };

/* The text is zero-terminated and empty if the release is unknown. It holds only letters, digits and ".+-", so it needs
 * no escaping in JSON, in INFO or on a terminal. */
struct release {
    char text[RELEASE_BYTES + 1];
};

struct release release_of_this_build(void);
/* Returns "unknown" for an unknown release. */
const char *release_name(const struct release *release);

/* On the wire a release is RELEASE_BYTES of text, padded with zeros. Text with other characters decodes as unknown. */
void release_encode(struct buffer *buffer, const struct release *release);
struct release release_decode(struct reader *reader);

#endif
