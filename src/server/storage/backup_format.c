#include "server/storage/backup_format.h"

void backup_manifest_mark(struct buffer *manifest, unsigned marks) {
    if ((marks & BACKUP_MARK_ALL_REGIONS) != 0) {
        buffer_append_view(manifest, VIEW(BACKUP_LINE_ALL_REGIONS " 1\n"));
    }
    if ((marks & BACKUP_MARK_INCONSISTENT) != 0) {
        buffer_append_view(manifest, VIEW(BACKUP_LINE_INCONSISTENT " 1\n"));
    }
}
