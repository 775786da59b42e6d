/* What a script did besides reading and writing keys, sent back to its client's node in front of the script's reply.
 * A script may run several times, at any node, but only one reply reaches the client. So each entry takes effect once,
 * at the node where an operator would look for it.
 *
 *      u8 0, sized entries, reply          no RESP reply begins with a zero byte; an empty report is left out
 *      entry: u8 kind, u8 code, sized text */
#ifndef GRAMME_WIRE_TRANSACTIONS_SCRIPT_REPORT_H
#define GRAMME_WIRE_TRANSACTIONS_SCRIPT_REPORT_H

#include "base/codec.h"

enum report_kind {
    REPORT_LOG,     /* redis.log(): the code is Redis' level, 0 to 3 */
    REPORT_DENIAL,  /* for ACL LOG: the code is an enum denial, and the text is the command, key or channel */
    REPORT_COMMAND, /* the text is a complete line for MONITOR */
};

struct report_entry {
    uint8_t kind; /* of enum report_kind; a reader skips those that it does not know */
    uint8_t code;
    struct view text;
};

void report_entry_encode(struct buffer *entries, const struct report_entry *entry);
/* False after the last entry, or if the rest is malformed. */
bool report_entry_decode(struct reader *entries, struct report_entry *ret_entry);

void script_report_encode(struct buffer *buffer, struct view entries, struct view reply);
/* Returns the reply. Bytes that do not begin with a well-formed report are all reply, with no entries. */
struct view script_report_decode(struct view bytes, struct view *ret_entries);

#endif
