#include "cli/restore/room.h"

#include "base/numbers.h"
#include "cli/remote/remote.h"
#include "cli/restore/sender.h"
#include "server/system/clock.h"

enum { REFRESH_MS = 200, PAUSE_MS = 20, MILLION = 1000 * 1000 };

/* A member without a disk has neither field. If no node answers, the next write finds that out. */
void restore_room_refresh(struct restore *sender) {
    struct restore_room *room = &sender->room;
    const struct resp_reply *info = &reply_null;
    struct buffer text = {0};
    if (room->job != NULL && restore_ask(sender, WORDS(VIEW("INFO"), VIEW("members")), &info)) {
        buffer_append_view(&text, info->text);
    }
    buffer_append_byte(&text, 0);
    room->bytes = room->smallest_bytes = UINT64_MAX;
    char *rest = (char *)text.data;
    for (const char *line; (line = information_next_member(&rest)) != NULL;) {
        const uint64_t bytes = text_number(view_of_string(information_field(line, "copy_room").text));
        const uint64_t share = text_number(view_of_string(information_field(line, "share_ppm").text));
        if (share == 0) {
            continue;
        }
        const uint64_t scaled = bytes / share * MILLION + bytes % share * MILLION / share;
        room->smallest_bytes = min_u64(room->smallest_bytes, bytes);
        if (scaled < room->bytes) {
            room->bytes = scaled;
            room->member = information_field(line, "address");
        }
    }
    room->asked_ms = clock_now_ms();
    buffer_release(&text);
}

/* A restore that gives up leaves unfinished tables, so it waits for as long as it takes unless it has been told not to.
 */
static bool await_room(struct restore *sender) {
    struct restore_room *room = &sender->room;
    const int64_t gives_up_ms = clock_now_ms() + (int64_t)room->job->timeout_s * 1000;
    job_notify(room->job, "paused: %s is low on disk space; the restore resumes when you free or add some",
               room->member.text);
    while (room->bytes == 0) {
        if (room->gives_up && clock_now_ms() >= gives_up_ms) {
            return job_fail(room->job, "gave up after %u s (--timeout): %s is low on disk space", room->job->timeout_s,
                            room->member.text);
        }
        job_sleep(room->job, REFRESH_MS);
        restore_room_refresh(sender);
    }
    job_notify(room->job, "resumed");
    return true;
}

bool restore_room_take(struct restore *sender, uint64_t bytes) {
    struct restore_room *room = &sender->room;
    while (room->job != NULL) {
        if (clock_now_ms() - room->asked_ms >= REFRESH_MS) {
            restore_room_refresh(sender);
        }
        if (room->bytes == 0 && !(job_ok(room->job) && await_room(sender))) {
            return false;
        }
        if (copy_pace_take(&room->pace, (uint64_t)clock_now_ms(), room->smallest_bytes, COPY_RECORD_BYTES + bytes)) {
            break;
        }
        job_sleep(room->job, PAUSE_MS);
    }
    return true;
}
