#include "base/text/time_text.h"

#include "base/text/ascii.h"
#include "base/text/units.h"

#include <stdio.h>
#include <time.h>

#define YEAR_10000_S INT64_C(253402300800)
#define EXAMPLES     "write it as 2027-03-01T09:30:00Z, '2027-03-01 10:30 +01:00' or '2 hours ago'"

enum { TEXT_BYTES_MAX = 64, OFFSET_S_MAX = 15 * 3600 - 1 };

/* ---- one format ---- */

struct time_text time_text_as(const char *format, int64_t time_s) {
    struct time_text result = {""};
    struct tm utc = {0};
    (void)gmtime_r(&(time_t){time_s}, &utc);
    (void)strftime(result.text, sizeof(result.text), format, &utc);
    return result;
}

struct time_text time_text_of(int64_t time_s) {
    return time_text_as("%FT%TZ", time_s);
}

struct time_text time_text_of_ms(uint64_t time_ms) {
    struct time_text result = time_text_as("%FT%T", (int64_t)(time_ms / 1000));
    const size_t size = strlen(result.text);
    (void)snprintf(result.text + size, sizeof(result.text) - size, ".%03uZ", (unsigned)(time_ms % 1000));
    return result;
}

static bool take_fields(struct view *text, const char *format, struct tm *ret_fields) {
    char copy[TEXT_BYTES_MAX + 1] = "";
    view_store(copy, view_truncated(*text, TEXT_BYTES_MAX));
    *ret_fields = (struct tm){0};
    const char *end = strptime(copy, format, ret_fields);
    *text = view_from(*text, end != NULL ? (size_t)(end - copy) : 0);
    return end != NULL;
}

/* libc alone would read February 30 as a day of March, and 0975 as 09:07:05. Such a time is printed differently. */
bool time_text_take(struct view *text, const char *format, int64_t *ret_time_s) {
    struct view rest = *text;
    struct tm fields;
    if (!take_fields(&rest, format, &fields)) {
        return false;
    }
    const int64_t time_s = timegm(&fields);
    if (!view_equal(view_truncated(*text, text->size - rest.size), view_of_string(time_text_as(format, time_s).text))) {
        return false;
    }
    *text = rest;
    *ret_time_s = time_s;
    return true;
}

/* ---- times that people and other programs write ---- */

static bool is_digit(struct view text, size_t index) {
    return index < text.size && ascii_is_digit(text.data[index]);
}

static void take_fraction(struct view *text, struct written_time *time) {
    time->has_fraction = is_digit(*text, 1) && (text->data[0] == '.' || text->data[0] == ',');
    *text = view_from(*text, time->has_fraction ? 1 : 0);
    for (int weight = 100; time->has_fraction && is_digit(*text, 0); weight /= 10) {
        time->ms += (int64_t)(text->data[0] - '0') * weight;
        *text = view_from(*text, 1);
    }
}

static const char *apply_zone(struct view zone, struct written_time *time) {
    struct tm fields;
    if (view_equal_ignoring_case(zone, VIEW("Z")) || view_equal_ignoring_case(zone, VIEW("UTC")) ||
        view_equal_ignoring_case(zone, VIEW("GMT"))) {
        return NULL;
    }
    if (!take_fields(&zone, "%z", &fields) || zone.size > 0 || fields.tm_gmtoff > OFFSET_S_MAX ||
        fields.tm_gmtoff < -OFFSET_S_MAX) {
        return "has an unknown time zone; use a 24-hour clock with Z, UTC, or an offset such as +01:00";
    }
    time->ms -= fields.tm_gmtoff * 1000;
    return NULL;
}

static const char *explain_refusal(struct view text) {
    struct tm fields;
    if (!is_digit(text, 3) || !(take_fields(&text, "%F", &fields) || take_fields(&text, "%Y%m%d", &fields)) ||
        is_digit(text, 0)) {
        return "is not a time; " EXAMPLES;
    }
    return text.size == 0 ? "has no time of day; add one with its zone, as in 2027-03-01T09:30:00Z"
                          : "names a day or a time of day that does not exist, or has an unknown form; " EXAMPLES;
}

static const char *read_date(struct view text, bool needs_zone, struct written_time *time) {
    /* A backup's name, and the output of `date -u` with both clocks. */
    static const char *const in_utc[] = {TIME_FORMAT_NAME, "%a %b %e %T UTC %Y", "%a %b %-d %T UTC %Y",
                                         "%a %b %e %r UTC %Y"};
    /* ISO 8601, and the output of `date -R` and systemd. A fraction and a zone can follow. */
    static const char *const local[] = {"%FT%T",         "%FT%R",       "%Ft%T",           "%Ft%R",
                                        "%F %T",         "%F %R",       "%F %-H:%M:%S",    "%F %-H:%M",
                                        "%Y%m%dT%H%M%S", "%Y%m%dT%H%M", "%a, %d %b %Y %T", "%a %F %T"};
    int64_t time_s;
    for (size_t i = 0; i < sizeof(in_utc) / sizeof(in_utc[0]); i++) {
        struct view rest = text;
        if (time_text_take(&rest, in_utc[i], &time_s) && rest.size == 0) {
            time->ms = time_s * 1000;
            return NULL;
        }
    }
    for (size_t i = 0; i < sizeof(local) / sizeof(local[0]); i++) {
        struct view rest = text;
        if (time_text_take(&rest, local[i], &time_s) && !is_digit(rest, 0) && !view_starts_with(rest, VIEW(":"))) {
            time->ms = time_s * 1000;
            take_fraction(&rest, time);
            if (rest.size > 0) {
                return apply_zone(view_trimmed(rest), time);
            }
            return needs_zone ? "has no time zone; add Z for UTC, or an offset such as +01:00" : NULL;
        }
    }
    return explain_refusal(text);
}

/* Without '@', a number needs the ten digits of a recent time, so that 20270301 is not a day in 1970. */
static bool read_unix_time(struct view text, struct written_time *time) {
    const bool is_marked = view_starts_with(text, VIEW("@"));
    size_t digits = 0;
    uint64_t seconds;
    text = view_from(text, is_marked ? 1 : 0);
    while (is_digit(text, digits)) {
        digits++;
    }
    struct view rest = view_from(text, digits);
    struct written_time read = {0};
    take_fraction(&rest, &read);
    if (rest.size > 0 || digits > 11 || !(is_marked || (digits == 10 && text.data[0] == '1')) ||
        !view_to_uint64(view_truncated(text, digits), &seconds)) {
        return false;
    }
    *time = (struct written_time){read.ms + (int64_t)seconds * 1000, read.has_fraction};
    return true;
}

static const char *read_ago(struct view duration, int64_t now_ms, struct written_time *time) {
    uint64_t ago_ms;
    if (duration.size == 0 || is_digit(duration, duration.size - 1) ||
        !duration_from_text(duration, UNIT_MS, &ago_ms)) {
        return "needs one number and one unit before 'ago': seconds, minutes, hours or days";
    }
    *time = (struct written_time){now_ms - (int64_t)ago_ms, true};
    return NULL;
}

static const char *read_any(struct view text, int64_t now_ms, struct written_time *time) {
    if (view_equal_ignoring_case(text, VIEW("now"))) {
        *time = (struct written_time){now_ms, true};
        return NULL;
    }
    if (text.size >= 3 && view_equal_ignoring_case(view_from(text, text.size - 3), VIEW("ago"))) {
        return read_ago(view_trimmed(view_truncated(text, text.size - 3)), now_ms, time);
    }
    /* An incident is often noted in one zone and repaired in another, so no zone is assumed. */
    return read_unix_time(text, time) ? NULL : read_date(text, true, time);
}

const char *time_text_parse(struct view text, int64_t now_ms, struct written_time *ret_time) {
    struct written_time time = {0};
    const char *problem = read_any(view_trimmed(text), now_ms, &time);
    if (problem == NULL && (time.ms < 0 || time.ms >= YEAR_10000_S * 1000)) {
        return "is not between the years 1970 and 9999";
    }
    if (problem == NULL) {
        *ret_time = time;
    }
    return problem;
}

bool time_text_parse_date(struct view text, int64_t *ret_time_ms) {
    struct written_time time = {0};
    const bool is_read = read_date(view_trimmed(text), false, &time) == NULL;
    *ret_time_ms = time.ms;
    return is_read;
}
