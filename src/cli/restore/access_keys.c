#include "cli/restore/access_keys.h"

#include "cli/remote/remote.h"
#include "items/text.h"
#include "server/storage/backup_format.h"
#include "users/access_key.h"

enum secret_match { SECRET_SAME, SECRET_OTHER, SECRET_UNKNOWN };

static enum secret_match match_secret(const struct restore_settings *settings) {
    const struct resp_reply *info;
    if (!restore_ask(settings->sender, WORDS(VIEW("INFO"), VIEW("server")), &info) || reply_is_error(info)) {
        return SECRET_UNKNOWN;
    }
    const struct view present = reply_info(info, INFO_DYNAMODB_FINGERPRINT);
    enum secret_match match = present.size == 0 ? SECRET_OTHER : SECRET_UNKNOWN;
    for (size_t i = 0; i < backup_reader_count(settings->reader) && match != SECRET_SAME; i++) {
        const struct view manifest = buffer_view(&backup_reader_folder(settings->reader, i)->manifest);
        const struct view recorded = manifest_value(manifest, BACKUP_LINE_DYNAMODB_FINGERPRINT);
        if (recorded.size > 0) {
            match = view_equal(recorded, present) ? SECRET_SAME : SECRET_OTHER;
        }
    }
    return match;
}

static bool lists_key(const struct resp_reply *lines, struct view id) {
    for (size_t i = 0; i < lines->count; i++) {
        struct view rules = lines->items[i].text;
        for (struct view listed; access_keys_next(&rules, &listed);) {
            if (view_equal(listed, id)) {
                return true;
            }
        }
    }
    return false;
}

/* In the backup's own cluster, a key that is gone was revoked, and only a fingerprint can show a changed secret. */
void restore_check_access_keys(const struct restore_settings *settings, struct view users,
                               const struct resp_reply *present) {
    const bool only_compares = settings->mode == SETTINGS_COMPARE;
    const enum secret_match match = match_secret(settings);
    if (match == SECRET_SAME || (match == SECRET_UNKNOWN && only_compares)) {
        return;
    }
    const char *cause = match == SECRET_OTHER ? "and this cluster does not have it."
                                              : "and the backup does not show whether this cluster has it. If not:";
    struct arena arena = {0};
    for (struct user_line user; users.size > 0 && users_next(&users, &user);) {
        for (struct view id; access_keys_next(&user.rules, &id);) {
            if (!only_compares || lists_key(present, id)) {
                restore_report_item(settings->sender->report, FINDING_NOTE, "access-keys",
                                    finding_text(FORMAT(&arena, "% (user %)", id, user.name)),
                                    "these access keys work only with the old dynamodb-secret, which is in no backup, "
                                    "%s Set it on all nodes and restart them, or replace the keys with "
                                    "GRAMME.ACCESSKEY CREATE and DELETE",
                                    cause);
            }
        }
    }
    arena_release(&arena);
}
