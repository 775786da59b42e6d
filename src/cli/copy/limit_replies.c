#include "cli/copy/limit_replies.h"

#include "cli/remote/reply.h"

/* A script's wrapping adds a few words, so a long error of its own need not be searched to the end. */
enum { SEARCHED_BYTES_MAX = 1024 };

/* Parts of the errors that report a limit. */
static const char *const phrases[] = {
    "the reply would be longer than",
    "the script's reply is too large",
    "needs more memory than memory-limit allows",
    "needs more memory than script-memory-limit allows",
    "longer than busy-reply-threshold allows",
    "more than 4096 keys",
    "The arguments of the command are too large",
    "the key is longer than 655",
    "the value is longer than 16777216 bytes",
    "string exceeds maximum allowed size (proto-max-bulk-len)",
    "the values together are longer than 64 MiB",
    "together are larger than",
    "the values are too long for LCS",
    "the collection is larger than",
    "collection is too large for this command",
    "the key's history is too long",
    "pattern is too complex",
    "SORT with patterns and STORE can read",
};

bool error_reports_limit(struct view text) {
    struct view start = view_slice(text, 0, text.size < SEARCHED_BYTES_MAX ? text.size : SEARCHED_BYTES_MAX);
    for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++) {
        if (text_contains(start, phrases[i])) {
            return true;
        }
    }
    return false;
}
