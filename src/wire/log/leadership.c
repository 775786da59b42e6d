#include "wire/log/leadership.h"

#include "base/codec.h"

void leadership_encode(struct buffer *buffer, const struct leadership *leadership) {
    write_u8(buffer, leadership->leads ? 1 : 0);
    write_varint(buffer, leadership->term);
    write_varint(buffer, leadership->intents);
}

bool leadership_decode(struct view bytes, struct leadership *ret_leadership) {
    struct reader reader = reader_of(bytes);
    const uint8_t leads = read_u8(&reader);
    const uint64_t term = read_varint(&reader);
    const uint64_t intents = read_varint(&reader);
    if (!reader_finished(&reader) || leads > 1) {
        return false;
    }
    *ret_leadership = (struct leadership){.leads = leads == 1, .term = term, .intents = intents};
    return true;
}
