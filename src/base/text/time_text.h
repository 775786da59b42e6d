/* Points in time as text. Times count from 1970, and are printed in UTC.
 *
 * Formats are those of strftime(3). Days and months have English names, because the program stays in the C locale. */
#ifndef GRAMME_BASE_TEXT_TIME_TEXT_H
#define GRAMME_BASE_TEXT_TIME_TEXT_H

#include "base/view.h"

#define TIME_FORMAT_HTTP "%a, %d %b %Y %T GMT"
/* For the names of backups. Some network file systems do not allow colons. */
#define TIME_FORMAT_NAME "%FT%H-%M-%SZ"

struct time_text {
    char text[48];
};

struct time_text time_text_as(const char *format, int64_t time_s);
/* As in 2027-03-01T09:30:00Z. */
struct time_text time_text_of(int64_t time_s);
/* As in 2027-03-01T09:30:00.250Z. */
struct time_text time_text_of_ms(uint64_t time_ms);

/* Removes a time from the start of `text`. It must be written exactly as time_text_as() prints it. */
bool time_text_take(struct view *text, const char *format, int64_t *ret_time_s);

struct written_time {
    int64_t ms;        /* since 1970, and before the year 10000 */
    bool has_fraction; /* of a second */
};

/* Reads ISO 8601 with a zone, a backup's name, the output of `date -u`, Unix seconds, "now", and "90 minutes ago".
 * Returns NULL, or what is wrong, as the rest of a sentence about the text. */
const char *time_text_parse(struct view text, int64_t now_ms, struct written_time *ret_time);
/* Reads only the forms that have a date, in any year. A time without a zone is in UTC. */
bool time_text_parse_date(struct view text, int64_t *ret_time_ms);

#endif
