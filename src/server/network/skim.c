#include "server/network/skim.h"

#include "base/limits.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_END_BYTES = 2 };

static void keep_word(struct skim *skim, const char *from, size_t size) {
    size_t at = strlen(skim->word);
    for (size_t i = 0; i < size && at + 1 < sizeof(skim->word); i++) {
        skim->word[at++] = (char)toupper((unsigned char)from[i]);
    }
    skim->word[at] = '\0';
}

/* A number behind the first letter; -1: there is none, or it is greater than that. */
static int64_t number_of(const char *line, int64_t most) {
    char *end;
    long long number = strtoll(line + 1, &end, 10);
    return end == line + 1 || *end != '\0' || number < 0 || number > most ? -1 : (int64_t)number;
}

/* A whole line, without its end. */
static enum skim_status take_line(struct skim *skim) {
    const char *line = skim->line;
    if (skim->arguments > 0) {
        int64_t size = line[0] == '$' ? number_of(line, INT32_MAX) : -1;
        skim->skipped = size < 0 ? 0 : (uint64_t)size + LINE_END_BYTES;
        return size < 0 ? SKIM_CORRUPT : SKIM_MORE;
    }
    skim->word[0] = '\0';
    if (line[0] == '*') {
        int64_t count = number_of(line, LIMIT_ARGUMENTS);
        skim->arguments = count < 0 ? 0 : (uint32_t)count;
        skim->is_first = true;
        return count < 0 ? SKIM_CORRUPT : SKIM_MORE;
    }
    keep_word(skim, line, strcspn(line, " \t"));
    return line[0] != '\0' ? SKIM_REQUEST : SKIM_MORE;
}

static enum skim_status read_line(struct skim *skim, struct view *bytes) {
    size_t size = view_find(*bytes, '\n');
    for (size_t i = 0; i < size && skim->line_bytes + i + 1 < sizeof(skim->line); i++) {
        skim->line[skim->line_bytes + i] = (char)bytes->data[i];
    }
    skim->line_bytes += size;
    if (size == bytes->size) {
        *bytes = (struct view){0};
        return skim->line_bytes > LIMIT_INLINE_BYTES ? SKIM_CORRUPT : SKIM_MORE;
    }
    *bytes = view_slice(*bytes, size + 1, bytes->size - size - 1);
    skim->line[strcspn(skim->line, "\r")] = '\0';
    enum skim_status status = take_line(skim);
    memset(skim->line, 0, sizeof(skim->line));
    skim->line_bytes = 0;
    return status;
}

static enum skim_status read_argument(struct skim *skim, struct view *bytes) {
    size_t size = skim->skipped < bytes->size ? (size_t)skim->skipped : bytes->size;
    uint64_t text = skim->skipped > LINE_END_BYTES ? skim->skipped - LINE_END_BYTES : 0;
    if (skim->is_first) {
        keep_word(skim, (const char *)bytes->data, text < size ? (size_t)text : size);
    }
    skim->skipped -= size;
    *bytes = view_slice(*bytes, size, bytes->size - size);
    if (skim->skipped > 0) {
        return SKIM_MORE;
    }
    skim->is_first = false;
    return --skim->arguments == 0 ? SKIM_REQUEST : SKIM_MORE;
}

enum skim_status skim_read(struct skim *skim, struct view *bytes) {
    enum skim_status status = SKIM_MORE;
    while (status == SKIM_MORE && bytes->size > 0) {
        status = skim->skipped > 0 ? read_argument(skim, bytes) : read_line(skim, bytes);
    }
    return status;
}

bool skim_is_between(const struct skim *skim) {
    return skim->arguments == 0 && skim->line_bytes == 0;
}
