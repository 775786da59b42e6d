#include "server/backup_format.h"

enum { FORMAT_WITH_MARKS = 3 };

void backup_manifest_mark(struct buffer *manifest, unsigned marks) {
    const struct view text = buffer_view(manifest);
    if (marks != 0 && (view_starts_with(text, VIEW(BACKUP_FORMAT_PREFIX "1\n")) ||
                       view_starts_with(text, VIEW(BACKUP_FORMAT_PREFIX "2\n")))) {
        manifest->data[manifest->begin + VIEW(BACKUP_FORMAT_PREFIX).size] = '0' + FORMAT_WITH_MARKS;
    }
    if ((marks & BACKUP_MARK_ALL_REGIONS) != 0) {
        buffer_append_view(manifest, VIEW(BACKUP_LINE_ALL_REGIONS " 1\n"));
    }
    if ((marks & BACKUP_MARK_INCONSISTENT) != 0) {
        buffer_append_view(manifest, VIEW(BACKUP_LINE_INCONSISTENT " 1\n"));
    }
}
