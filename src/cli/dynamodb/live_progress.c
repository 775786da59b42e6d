#include "cli/dynamodb/live_progress.h"

#include "base/numbers.h"
#include "items/text.h"
#include "server/system/clock.h"

/* A stream keeps its records for 24 hours. */
enum { STREAM_AGE_MS_MAX = 23 * 3600 * 1000 };
/* Each save changes the table's definition, and is logged. So the pause grows with the work that has been done. */
enum { PAUSE_SHARE = 10, PAUSE_MS_MIN = 100, PAUSE_MS_MAX = 60 * 1000 };

const char *live_progress_obstacle(const struct live_progress *progress, struct view stream_arn) {
    const struct checkpoint *checkpoint = &progress->checkpoint;
    if (!checkpoint->follows) {
        return "the interrupted import ran without --follow";
    }
    if (!view_equal(checkpoint->stream_arn, stream_arn)) {
        return "the source's stream has been enabled or disabled since the interruption";
    }
    if (checkpoint->current_ms + STREAM_AGE_MS_MAX < unix_time_ms()) {
        return "the source's stream may no longer have all changes since the interruption";
    }
    return NULL;
}

/* An import that cannot save its progress is still correct. */
static void write_tags(struct live_progress *progress, struct arena *arena) {
    const struct view tags = checkpoint_tags(&progress->checkpoint, progress->room, arena);
    const char *problem = "the table has too many tags";
    if (tags.size > 0) {
        const struct view arn = member_text(table_describe(progress->target, progress->table, "", arena), "TableArn");
        const struct table_request request = table_request_run(
            progress->target, "TagResource", FORMAT(arena, "{\"ResourceArn\":\"%\",\"Tags\":%}", arn, tags), arena);
        problem = request.reply == NULL ? table_request_problem(&request, arena) : NULL;
    }
    if (problem != NULL && job_ok(progress->target->job)) {
        job_notify(progress->target->job,
                   "warning: cannot save the progress, so an interrupted import will scan the source again: %s",
                   problem);
        progress->has_given_up = true;
    }
}

void live_progress_save(struct live_progress *progress, struct stream_reader *stream) {
    const int64_t now_ms = clock_now_ms();
    if (!progress->is_valid || now_ms < progress->saves_at_ms || !job_ok(progress->target->job) ||
        progress->has_given_up) {
        return;
    }
    struct arena arena = {0};
    stream_reader_describe(stream, &progress->checkpoint, &arena);
    progress->checkpoint.current_ms = unix_time_ms() - (uint64_t)stream->status.behind_ms;
    write_tags(progress, &arena);
    progress->checkpoint.shard_count = 0;
    arena_release(&arena);
    progress->first_saved_at_ms = progress->first_saved_at_ms != 0 ? progress->first_saved_at_ms : now_ms;
    const uint64_t pause_ms = (uint64_t)(now_ms - progress->first_saved_at_ms) / PAUSE_SHARE;
    progress->saves_at_ms = clock_now_ms() + (int64_t)max_u64(PAUSE_MS_MIN, min_u64(pause_ms, PAUSE_MS_MAX));
}
