#include "front/backup_records.h"

#include "base/numbers.h"
#include "base/text/units.h"
#include "front/backup_rhythm.h"
#include "front/call.h"
#include "front/shared_settings.h"
#include "wire/resp/text.h"

#define MADE_RECORD     "last-backup "
#define ARCHIVED_RECORD "last-archive "
#define BACKUPS_RECORD  "backup-rhythm "
#define UPLOADS_RECORD  "upload-rhythm "
/* The name of a change that is not stored itself. Its value is an outcome in one byte, and a time. */
#define REPORT_CHANGE "backup-report"

struct records {
    struct backup_times times;
    struct backup_rhythm backups;
    struct backup_rhythm uploads;
};

static bool read_time(struct view name, struct view prefix, struct wall_time *ret_time) {
    return view_starts_with(name, prefix) && view_to_uint64(view_from(name, prefix.size), &ret_time->ms);
}

static bool read_rhythm(struct view name, struct view prefix, struct backup_rhythm *ret_rhythm) {
    if (!view_starts_with(name, prefix)) {
        return false;
    }
    *ret_rhythm = backup_rhythm_decode(view_from(name, prefix.size));
    return true;
}

/* Appends the settings that are not records to `others`, unless that is NULL. */
static struct records read_records(struct view table, struct buffer *others) {
    struct records records = {0};
    struct view name;
    struct view value;
    for (struct reader reader = reader_of(table); shared_settings_next(&reader, &name, &value);) {
        if (read_time(name, VIEW(ARCHIVED_RECORD), &records.times.archived)) {
            records.times.has_archive = true;
        } else if (!read_time(name, VIEW(MADE_RECORD), &records.times.made) &&
                   !read_rhythm(name, VIEW(BACKUPS_RECORD), &records.backups) &&
                   !read_rhythm(name, VIEW(UPLOADS_RECORD), &records.uploads) && others != NULL) {
            write_sized(others, name);
            write_sized(others, value);
        }
    }
    return records;
}

/* Releases the name. */
static void write_record(struct buffer *table, struct buffer *name) {
    write_sized(table, buffer_view(name));
    write_sized(table, VIEW(""));
    buffer_release(name);
}

static void write_time(struct buffer *table, struct view prefix, struct wall_time time) {
    struct buffer name = {0};
    buffer_append_view(&name, prefix);
    text_append_number(&name, time.ms);
    write_record(table, &name);
}

static void write_rhythm(struct buffer *table, struct view prefix, const struct backup_rhythm *rhythm) {
    struct buffer name = {0};
    if (rhythm->time_count > 0) {
        buffer_append_view(&name, prefix);
        backup_rhythm_encode(&name, rhythm);
        write_record(table, &name);
    }
}

static void write_records(struct buffer *table, const struct records *records) {
    if (records->times.made.ms != 0) {
        write_time(table, VIEW(MADE_RECORD), records->times.made);
    }
    if (records->times.has_archive) {
        write_time(table, VIEW(ARCHIVED_RECORD), records->times.archived);
    }
    write_rhythm(table, VIEW(BACKUPS_RECORD), &records->backups);
    write_rhythm(table, VIEW(UPLOADS_RECORD), &records->uploads);
}

static uint64_t max_age_s_of(const struct front *front) {
    struct view value;
    uint64_t seconds;
    if (!shared_setting_find(front, VIEW(BACKUP_MAX_AGE_SETTING), &value)) {
        return front->options.backup_max_age_s;
    }
    return view_to_uint64(value, &seconds) ? seconds : BACKUP_MAX_AGE_AUTO;
}

static struct view max_age_text(uint64_t seconds, uint8_t digits[DECIMAL_BYTES_MOST]) {
    return seconds == BACKUP_MAX_AGE_AUTO ? VIEW(BACKUP_MAX_AGE_AUTO_NAME)
                                          : view_of(digits, (size_t)(decimal_store(digits, seconds) - digits));
}

struct view front_backup_max_age(const struct front *front, uint8_t digits[DECIMAL_BYTES_MOST]) {
    return max_age_text(max_age_s_of(front), digits);
}

static uint64_t learned_limit_ms(const struct backup_rhythm *rhythm, struct wall_time last) {
    return (uint64_t)backup_rhythm_limit_s(rhythm, (int64_t)(last.ms / 1000)) * 1000;
}

struct backup_times front_backup_times(const struct front *front) {
    const struct records records = read_records(front->shared_settings, NULL);
    const uint64_t max_age_s = max_age_s_of(front);
    struct backup_times times = records.times;
    if (max_age_s == BACKUP_MAX_AGE_AUTO) {
        times.made_limit_ms = learned_limit_ms(&records.backups, times.made);
        times.archived_limit_ms = learned_limit_ms(&records.uploads, times.archived);
    } else {
        times.max_age_ms = max_age_s * 1000;
    }
    return times;
}

void backup_records_report(struct call *call, struct backup_report report) {
    const uint64_t now_ms = call->turn->wall.ms;
    struct buffer value = {0};
    write_u8(&value, (uint8_t)report.outcome);
    write_u64(&value, now_ms - min_u64(report.age_ms, now_ms));
    shared_record_submit(call, VIEW(REPORT_CHANGE), buffer_view(&value));
    buffer_release(&value);
}

void backup_records_set_max_age(struct call *call, struct view duration) {
    uint8_t digits[DECIMAL_BYTES_MOST];
    uint64_t seconds = BACKUP_MAX_AGE_AUTO;
    if (view_equal_ignoring_case(duration, VIEW(BACKUP_MAX_AGE_AUTO_NAME)) ||
        (duration_from_text(duration, UNIT_S, &seconds) && seconds <= BACKUP_MAX_AGE_S_MAX)) {
        shared_setting_submit(call, VIEW(BACKUP_MAX_AGE_SETTING), max_age_text(seconds, digits));
    } else {
        call_error(call,
                   VIEW("ERR CONFIG SET failed (possibly related to argument '" BACKUP_MAX_AGE_SETTING
                        "') - argument must be 'auto', a time of at most 366 days, such as 3h, or 0 for no limit"));
    }
}

/* The latest report wins even if its time is earlier, so that one wrong clock cannot silence the finding for good. */
static void take_report(struct records *records, struct view report) {
    struct backup_times *times = &records->times;
    struct reader reader = reader_of(report);
    const uint8_t outcome = read_u8(&reader);
    times->made.ms = read_u64(&reader);
    times->archived = outcome == BACKUP_OUTCOME_ARCHIVED ? times->made : times->archived;
    backup_rhythm_add(&records->backups, (int64_t)(times->made.ms / 1000));
    if (outcome != BACKUP_OUTCOME_LOCAL) {
        times->has_archive = true;
        backup_rhythm_add(&records->uploads, (int64_t)(times->made.ms / 1000));
    }
}

bool backup_records_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem) {
    struct buffer others = {0};
    struct records records = read_records(table, &others);
    struct reader reader = reader_of(change);
    struct view name;
    struct view value;
    bool is_applied = true;
    if (shared_settings_next(&reader, &name, &value) && view_equal(name, VIEW(REPORT_CHANGE))) {
        take_report(&records, value);
        buffer_append_view(ret_table, buffer_view(&others));
    } else {
        is_applied = shared_settings_apply(buffer_view(&others), change, ret_table, ret_problem);
    }
    /* This is how an operator says that a schedule or an archive is no longer used. */
    if (view_equal(name, VIEW(BACKUP_MAX_AGE_SETTING)) && view_equal(value, VIEW("0"))) {
        records = (struct records){.times.made = records.times.made};
    }
    write_records(ret_table, &records);
    buffer_release(&others);
    return is_applied;
}
