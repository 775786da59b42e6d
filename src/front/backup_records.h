/* Remembers when the cluster was last backed up, in its shared settings (shared_settings.h), and has the setting
 * `backup-max-age`.
 *
 * A record is a setting whose name is "last-backup TIME" or "last-archive TIME", in Unix milliseconds, and whose value
 * is empty. A restore sets each shared setting that has a value, so it carries no record into another cluster.
 * "last-archive 0" says that uploads were tried, and that none has succeeded. "backup-rhythm TEXT" has the times of
 * all recent backups, and "upload-rhythm TEXT" those of the ones that were meant for an archive (backup_rhythm.h). */
#ifndef GRAMME_FRONT_BACKUP_RECORDS_H
#define GRAMME_FRONT_BACKUP_RECORDS_H

#include "base/text/decimal.h"
#include "core/api.h"
#include "wire/health/backup_report.h"

#define BACKUP_MAX_AGE_SETTING "backup-max-age"
/* The default, with which the limit follows from the rhythm. It stands for the word, and is never stored. */
#define BACKUP_MAX_AGE_AUTO_NAME "auto"
enum { BACKUP_MAX_AGE_S_MAX = 366 * 24 * 3600, BACKUP_MAX_AGE_AUTO };

struct call;
struct front;

struct backup_times front_backup_times(const struct front *front);
/* The value for CONFIG GET, which may be in `digits`. */
struct view front_backup_max_age(const struct front *front, uint8_t digits[DECIMAL_BYTES_MOST]);

/* Both reply OK once every reachable node has the change. */
void backup_records_report(struct call *call, struct backup_report report);
void backup_records_set_max_age(struct call *call, struct view duration);

/* The editor of the shared settings: shared_settings_apply(), with the rules of the records. */
bool backup_records_apply(struct view table, struct view change, struct buffer *ret_table, struct buffer *ret_problem);

#endif
