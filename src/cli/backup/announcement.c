#include "cli/backup/announcement.h"

#include "cli/login.h"
#include "cli/remote/remote.h"
#include "server/system/clock.h"

void backup_announce(struct job *job, const struct address *address, struct view command, enum backup_outcome outcome,
                     int64_t cut_at_ms) {
    const struct resp_reply *reply;
    struct buffer report = {0};
    struct client client;
    const char *warning = "warning: the cluster may not have recorded the time of this backup";
    client_init(&client);
    const bool is_connected = login_connect(&client, address, REMOTE_CONNECT_MS);
    backup_report_encode(&report, (struct backup_report){outcome, (uint64_t)(clock_now_ms() - cut_at_ms)});
    if (!is_connected || !client_ask(&client, WORDS(command, buffer_view(&report)), REMOTE_REPLY_MS, &reply)) {
        command_complain(job->command, "%s: %s", warning, client.error);
    } else if (reply_is_error(reply)) {
        command_complain(job->command, "%s: %s", warning, quote(reply->text).text);
    }
    buffer_release(&report);
    client_release(&client);
}
