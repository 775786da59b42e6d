#include "front/backup_records.h"

#include "base/numbers.h"
#include "base/units.h"
#include "front/call.h"
#include "front/shared_settings.h"
#include "wire/text.h"

#define MADE_RECORD     "last-backup "
#define ARCHIVED_RECORD "last-archive "
/* The name of a change that is not stored itself. Its value is an outcome in one byte, and a time. */
#define REPORT_CHANGE "backup-report"

static bool read_record(struct view name, struct view prefix, struct wall_time *ret_time) {
    return view_starts_with(name, prefix) && view_to_uint64(view_from(name, prefix.size), &ret_time->ms);
}

static void write_record(struct buffer *table, struct view prefix, struct wall_time time) {
    struct buffer name = {0};
    buffer_append_view(&name, prefix);
    text_append_number(&name, time.ms);
    write_sized(table, buffer_view(&name));
    write_sized(table, VIEW(""));
    buffer_release(&name);
}

/* Appends the settings that are not records to `others`, unless that is NULL. */
static struct backup_times read_records(struct view table, struct buffer *others) {
    struct backup_times times = {0};
    struct view name;
    struct view value;
    for (struct reader reader = reader_of(table); shared_settings_next(&reader, &name, &value);) {
        if (read_record(name, VIEW(ARCHIVED_RECORD), &times.archived)) {
            times.has_archive = true;
        } else if (!read_record(name, VIEW(MADE_RECORD), &times.made) && others != NULL) {
            write_sized(others, name);
            write_sized(others, value);
        }
    }
    return times;
}

static void write_records(struct buffer *table, const struct backup_times *times) {
    if (times->made.ms != 0) {
        write_record(table, VIEW(MADE_RECORD), times->made);
    }
    if (times->has_archive) {
        write_record(table, VIEW(ARCHIVED_RECORD), times->archived);
    }
}

struct backup_times front_backup_times(const struct front *front) {
    struct backup_times times = read_records(front->shared_settings, NULL);
    uint64_t max_age_s = front->options.backup_max_age_s;
    struct view value;
    if (shared_setting_find(front, VIEW(BACKUP_MAX_AGE_SETTING), &value)) {
        (void)view_to_uint64(value, &max_age_s);
    }
    times.max_age_ms = max_age_s * 1000;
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
    uint64_t seconds;
    if (duration_from_text(duration, UNIT_S, &seconds) && seconds <= BACKUP_MAX_AGE_S_MAX) {
        shared_setting_submit(call, VIEW(BACKUP_MAX_AGE_SETTING),
                              view_of(digits, (size_t)(decimal_store(digits, seconds) - digits)));
    } else {
        call_error(call, VIEW("ERR CONFIG SET failed (possibly related to argument '" BACKUP_MAX_AGE_SETTING
                              "') - argument must be a time of at most 366 days, such as 3h, or 0 for no limit"));
    }
}

/* The latest report wins even if its time is earlier, so that one wrong clock cannot silence the finding for good. */
static void take_report(struct backup_times *times, struct view report) {
    struct reader reader = reader_of(report);
    const uint8_t outcome = read_u8(&reader);
    times->made.ms = read_u64(&reader);
    times->has_archive = times->has_archive || outcome != BACKUP_OUTCOME_LOCAL;
    times->archived = outcome == BACKUP_OUTCOME_ARCHIVED ? times->made : times->archived;
}

bool backup_records_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem) {
    struct buffer others = {0};
    struct backup_times times = read_records(table, &others);
    struct reader reader = reader_of(change);
    struct view name;
    struct view value;
    bool is_applied = true;
    if (shared_settings_next(&reader, &name, &value) && view_equal(name, VIEW(REPORT_CHANGE))) {
        take_report(&times, value);
        buffer_append_view(ret_table, buffer_view(&others));
    } else {
        is_applied = shared_settings_apply(buffer_view(&others), change, ret_table, ret_problem);
    }
    /* This is how an operator says that the archive is no longer used. */
    if (view_equal(name, VIEW(BACKUP_MAX_AGE_SETTING)) && view_equal(value, VIEW("0"))) {
        times.has_archive = false;
    }
    write_records(ret_table, &times);
    buffer_release(&others);
    return is_applied;
}
