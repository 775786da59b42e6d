#include "front/backup_rhythm.h"

#include "base/text/decimal.h"
#include "base/numbers.h"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, WEEK_S = 7 * DAY_S };
/* Closer backups count as one, so that retries and a few runs by hand do not look like a schedule. */
enum { GAP_S_MIN = 270 };
/* A schedule such as "8:00, 12:00 and 20:00" repeats only after several backups. */
enum { BACKUPS_PER_PERIOD_MAX = 4 };
/* A longer silence is an outage, and must not excuse the next one. */
enum { PAUSE_S_MAX = 4 * DAY_S + HOUR_S };
/* The nightly pause before Monday's was that of Thursday. */
enum { DAYS_COMPARED = 4, WEEKS_COMPARED = 2 };

#define TIME_S_MAX (INT64_C(1) << 40)

/* The gaps from each backup to the one that came `stride` backups later, shortest first. */
struct gaps {
    int64_t lengths_s[RHYTHM_TIMES_MAX];
    size_t count;
};

static struct gaps gaps_of(const struct backup_rhythm *rhythm, size_t stride) {
    struct gaps gaps = {0};
    for (size_t i = stride; i < rhythm->time_count; i++) {
        const int64_t length_s = rhythm->times_s[i] - rhythm->times_s[i - stride];
        size_t at = gaps.count++;
        for (; at > 0 && gaps.lengths_s[at - 1] > length_s; at--) {
            gaps.lengths_s[at] = gaps.lengths_s[at - 1];
        }
        gaps.lengths_s[at] = length_s;
    }
    return gaps;
}

static int64_t median_s(const struct gaps *gaps) {
    return gaps->lengths_s[gaps->count / 2];
}

static bool gaps_agree(const struct gaps *gaps, size_t count_min, int64_t percent) {
    const int64_t usual_s = median_s(gaps);
    const int64_t tolerance_s = usual_s * percent / 100;
    size_t count = 0;
    for (size_t i = 0; i < gaps->count; i++) {
        count += gaps->lengths_s[i] >= usual_s - tolerance_s && gaps->lengths_s[i] <= usual_s + tolerance_s ? 1 : 0;
    }
    return count >= count_min && 2 * count >= gaps->count;
}

/* Three gaps must agree closely. A timer with a random delay needs more of them. So do longer strides, because their
 * gaps overlap. */
static bool is_regular(const struct backup_rhythm *rhythm) {
    struct gaps gaps = gaps_of(rhythm, 1);
    bool agree = gaps_agree(&gaps, 3, 5) || gaps_agree(&gaps, 7, 30);
    for (size_t stride = 2; !agree && stride <= BACKUPS_PER_PERIOD_MAX; stride++) {
        gaps = gaps_of(rhythm, stride);
        agree = gaps_agree(&gaps, stride + 3, 2);
    }
    return agree;
}

static void forget_after(struct backup_rhythm *rhythm, int64_t time_s) {
    while (rhythm->time_count > 0 && rhythm->times_s[rhythm->time_count - 1] > time_s) {
        rhythm->time_count--;
    }
    while (rhythm->pause_count > 0 && rhythm->pauses[rhythm->pause_count - 1].end_s > time_s) {
        rhythm->pause_count--;
    }
}

static void note_gap(struct backup_rhythm *rhythm, struct backup_pause gap) {
    const struct gaps gaps = gaps_of(rhythm, 1);
    const int64_t previous_s = gaps.count > 0 ? gap.start_s - rhythm->times_s[rhythm->time_count - 2] : 0;
    const int64_t length_s = gap.end_s - gap.start_s;
    if (length_s > PAUSE_S_MAX || (length_s <= 2 * median_s(&gaps) && length_s <= 2 * previous_s)) {
        return;
    }
    if (rhythm->pause_count == RHYTHM_PAUSES_MAX) {
        memmove(rhythm->pauses, rhythm->pauses + 1, --rhythm->pause_count * sizeof(*rhythm->pauses));
    }
    rhythm->pauses[rhythm->pause_count++] = gap;
}

void backup_rhythm_add(struct backup_rhythm *rhythm, int64_t time_s) {
    forget_after(rhythm, time_s);
    if (rhythm->time_count == 0) {
        *rhythm = (struct backup_rhythm){.first_s = time_s};
    } else if (time_s - rhythm->times_s[rhythm->time_count - 1] < GAP_S_MIN) {
        return;
    } else if (rhythm->time_count > 1) {
        note_gap(rhythm, (struct backup_pause){rhythm->times_s[rhythm->time_count - 1], time_s});
    }
    if (rhythm->time_count == RHYTHM_TIMES_MAX) {
        memmove(rhythm->times_s, rhythm->times_s + 1, --rhythm->time_count * sizeof(*rhythm->times_s));
    }
    rhythm->times_s[rhythm->time_count++] = time_s;
}

/* If the silence after `last_s` runs into a repetition of the pause, returns how long it may last. The grace allows
 * for one failed backup on each side of the pause, and for daylight saving time. */
static int64_t limit_by_pause(struct backup_pause pause, int64_t last_s, int64_t interval_s) {
    const int64_t grace_s = interval_s * 3 / 2 + HOUR_S;
    const bool fits_in_a_day = pause.end_s - pause.start_s < DAY_S;
    int64_t limit_s = 0;
    for (int64_t shift_s = DAY_S; shift_s <= (int64_t)WEEKS_COMPARED * WEEK_S; shift_s += DAY_S) {
        const bool may_repeat = shift_s % WEEK_S == 0 || (fits_in_a_day && shift_s <= (int64_t)DAYS_COMPARED * DAY_S);
        if (may_repeat && last_s + grace_s >= pause.start_s + shift_s && last_s < pause.end_s + shift_s) {
            limit_s = pause.end_s + shift_s + grace_s - last_s;
        }
    }
    return limit_s;
}

/* A schedule has to run for a week before it shows whether it leaves out weekends. */
static bool may_begin_first_weekend(const struct backup_rhythm *rhythm, int64_t last_s, int64_t interval_s) {
    /* 1970 began on a Thursday. In some time zone, a working week ends between these two times. */
    enum { FRIDAY_MORNING_S = DAY_S + 4 * HOUR_S, SATURDAY_MORNING_S = 2 * DAY_S + 8 * HOUR_S, DAILY_S = 20 * HOUR_S };
    const int64_t known_s = last_s - rhythm->first_s;
    const bool is_friday = last_s % WEEK_S >= FRIDAY_MORNING_S && last_s % WEEK_S <= SATURDAY_MORNING_S;
    return known_s < WEEK_S - DAY_S && (interval_s >= DAILY_S || (is_friday && known_s >= DAY_S + DAY_S));
}

int64_t backup_rhythm_limit_s(const struct backup_rhythm *rhythm, int64_t last_s) {
    if (!is_regular(rhythm)) {
        return 0;
    }
    const struct gaps gaps = gaps_of(rhythm, 1);
    const int64_t interval_s = median_s(&gaps);
    uint64_t limit_s = (uint64_t)interval_s * 5 / 2;
    if (may_begin_first_weekend(rhythm, last_s, interval_s)) {
        limit_s = max_u64(limit_s, (uint64_t)(interval_s / 4 + HOUR_S) + 3 * (uint64_t)DAY_S);
    }
    for (size_t i = 0; i < rhythm->pause_count; i++) {
        limit_s = max_u64(limit_s, (uint64_t)limit_by_pause(rhythm->pauses[i], last_s, interval_s));
    }
    return (int64_t)limit_s;
}

static void append_time(struct buffer *text, const char *separator, int64_t time_s) {
    buffer_append_string(text, separator);
    text_append_number(text, (uint64_t)time_s);
}

void backup_rhythm_encode(struct buffer *text, const struct backup_rhythm *rhythm) {
    append_time(text, "", rhythm->first_s);
    for (size_t i = 0; i < rhythm->time_count; i++) {
        append_time(text, " ", rhythm->times_s[i]);
    }
    for (size_t i = 0; i < rhythm->pause_count; i++) {
        append_time(text, " ", rhythm->pauses[i].start_s);
        append_time(text, "-", rhythm->pauses[i].end_s);
    }
}

static bool read_time(struct view text, int64_t *ret_time_s) {
    return view_to_int64(text, ret_time_s) && *ret_time_s >= 0 && *ret_time_s < TIME_S_MAX;
}

struct backup_rhythm backup_rhythm_decode(struct view text) {
    struct backup_rhythm rhythm = {0};
    bool is_valid = read_time(view_take_until(&text, ' '), &rhythm.first_s);
    while (is_valid && text.size > 0) {
        struct view word = view_take_until(&text, ' ');
        struct backup_pause read = {0};
        is_valid = read_time(view_take_until(&word, '-'), &read.start_s);
        if (word.size > 0 && rhythm.pause_count < RHYTHM_PAUSES_MAX && read_time(word, &read.end_s)) {
            rhythm.pauses[rhythm.pause_count++] = read;
        } else if (word.size == 0 && rhythm.time_count < RHYTHM_TIMES_MAX &&
                   (rhythm.time_count == 0 || rhythm.times_s[rhythm.time_count - 1] < read.start_s)) {
            rhythm.times_s[rhythm.time_count++] = read.start_s;
        } else {
            is_valid = false;
        }
    }
    return is_valid ? rhythm : (struct backup_rhythm){0};
}
