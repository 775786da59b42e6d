#include "dynamodb/transport/dates.h"

#include "items/text.h"

/* The conversions count years from March, so that a leap day is the last day of its year. An era has 400 years. */
enum { DAY_S = 86400, ERA_DAYS = 146097, DAYS_BEFORE_1970 = 719468 };

struct date {
    uint64_t year, month, day, hour, minute, second;
};

static struct date date_of(uint64_t time_s) {
    const uint64_t days = time_s / DAY_S + DAYS_BEFORE_1970;
    const uint64_t day_of_era = days % ERA_DAYS;
    const uint64_t year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    const uint64_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    const uint64_t months = (5 * day_of_year + 2) / 153;
    return (struct date){.year = days / ERA_DAYS * 400 + year_of_era + (months >= 10 ? 1 : 0),
                         .month = (months + 2) % 12 + 1,
                         .day = day_of_year - (153 * months + 2) / 5 + 1,
                         .hour = time_s % DAY_S / 3600,
                         .minute = time_s % 3600 / 60,
                         .second = time_s % 60};
}

static uint64_t time_of(const struct date *date) {
    const uint64_t year = date->year - (date->month <= 2 ? 1 : 0);
    const uint64_t day_of_year = (153 * ((date->month + 9) % 12) + 2) / 5 + date->day - 1;
    const uint64_t days = 365 * year + year / 4 - year / 100 + year / 400 + day_of_year - DAYS_BEFORE_1970;
    return days * DAY_S + date->hour * 3600 + date->minute * 60 + date->second;
}

static bool read_digits(struct view text, size_t from, size_t count, uint64_t *ret_number) {
    *ret_number = 0;
    for (size_t i = from; i < from + count; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        *ret_number = *ret_number * 10 + (uint64_t)(text.data[i] - '0');
    }
    return true;
}

bool date_read_basic(struct view text, uint64_t *ret_time_s) {
    struct date date;
    if (text.size != 16 || text.data[8] != 'T' || text.data[15] != 'Z' || !read_digits(text, 0, 4, &date.year) ||
        !read_digits(text, 4, 2, &date.month) || !read_digits(text, 6, 2, &date.day) ||
        !read_digits(text, 9, 2, &date.hour) || !read_digits(text, 11, 2, &date.minute) ||
        !read_digits(text, 13, 2, &date.second) || date.year < 1970) {
        return false;
    }
    *ret_time_s = time_of(&date);
    /* A date that does not exist, such as 30 February, comes back as another. */
    const struct date again = date_of(*ret_time_s);
    return memcmp(&again, &date, sizeof(date)) == 0;
}

/* Appends two digits and what follows them. */
static void write_pair(struct buffer *text, uint64_t number, struct view suffix) {
    buffer_append_byte(text, (uint8_t)('0' + number / 10 % 10));
    buffer_append_byte(text, (uint8_t)('0' + number % 10));
    buffer_append_view(text, suffix);
}

void date_write_basic(uint64_t time_s, struct buffer *text) {
    const struct date date = date_of(time_s);
    write_pair(text, date.year / 100, VIEW(""));
    write_pair(text, date.year, VIEW(""));
    write_pair(text, date.month, VIEW(""));
    write_pair(text, date.day, VIEW("T"));
    write_pair(text, date.hour, VIEW(""));
    write_pair(text, date.minute, VIEW(""));
    write_pair(text, date.second, VIEW("Z"));
}

void date_write_http(uint64_t time_s, struct buffer *text) {
    static const char weekdays[] = "Thu, Fri, Sat, Sun, Mon, Tue, Wed, ";
    static const char months[] = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec ";
    const struct date date = date_of(time_s);
    buffer_append(text, &weekdays[time_s / DAY_S % 7 * 5], 5);
    write_pair(text, date.day, VIEW(" "));
    buffer_append(text, &months[(date.month - 1) * 4], 4);
    write_pair(text, date.year / 100, VIEW(""));
    write_pair(text, date.year, VIEW(" "));
    write_pair(text, date.hour, VIEW(":"));
    write_pair(text, date.minute, VIEW(":"));
    write_pair(text, date.second, VIEW(" GMT"));
}

struct view text_of_time(uint64_t ms, struct arena *arena) {
    const struct date date = date_of(ms / 1000);
    return FORMAT(arena, "%-%-%T%:%:%.%", text_of_digits(arena, date.year, 4), text_of_digits(arena, date.month, 2),
                  text_of_digits(arena, date.day, 2), text_of_digits(arena, date.hour, 2),
                  text_of_digits(arena, date.minute, 2), text_of_digits(arena, date.second, 2),
                  text_of_digits(arena, ms, 3));
}
