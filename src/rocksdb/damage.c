#include "rocksdb/damage.h"

#include "base/heap.h"
#include "rocksdb/wal/journal_files.h"
#include "rocksdb/log_tail.h"
#include "rocksdb/small_file.h"
#include "shared/storage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 2048, LINE_SIZE = 320, LOGS_MOST = 1024 };

#define NOTES     "damaged"
#define LOG_NOTE  "log "
#define LOSS_NOTE "lost "

/* ---- the notes ---- */

bool damage_is_corruption(const char *error) {
    return view_starts_with(view_of_string(error), VIEW("Corruption"));
}

/* The folder's path may contain the same words as the message. */
static const char *find_last(const char *text, const char *words) {
    const char *last = NULL;
    for (const char *at = strstr(text, words); at != NULL; at = strstr(at + 1, words)) {
        last = at;
    }
    return last;
}

/* "...: stored = 1, computed = 2, type = 4  in /data/db/000123.sst offset 40960 size 4001" */
bool damage_parse(const char *error, struct damaged_block *ret_block) {
    struct damaged_block block = {.file = ""};
    if (!damage_is_corruption(error)) {
        return false;
    }
    const char *end = find_last(error, ".sst offset ");
    const char *name = end;
    while (name != NULL && name > error && name[-1] >= '0' && name[-1] <= '9') {
        name--;
    }
    if (name != NULL && (size_t)(end - name) < sizeof(block.file) - 4 &&
        sscanf(end, ".sst offset %" SCNu64 " size %" SCNu64, &block.offset, &block.bytes) == 2) {
        (void)snprintf(block.file, sizeof(block.file), "%.*s.sst", (int)(end - name), name);
    }
    *ret_block = block;
    return true;
}

static bool note_line(const char *path, const char *line) {
    char name[PATH_SIZE];
    (void)snprintf(name, sizeof(name), "%s/" NOTES, path);
    int file = open(name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    /* The first newline ends what a full disk may have left of the line before. */
    bool is_noted = file >= 0 && dprintf(file, "\n%s", line) > 0 && fsync(file) == 0;
    if (file >= 0) {
        close(file);
    }
    return is_noted && journal_sync_folder(path) == 0;
}

bool damage_note(const char *path, const struct damage *damage) {
    char line[LINE_SIZE];
    char key[2 * DAMAGE_KEY_BYTES + 1] = "-";
    for (size_t i = 0; damage->has_key && i < damage->key_bytes; i++) {
        (void)snprintf(key + 2 * i, 3, "%02x", damage->key[i]);
    }
    (void)snprintf(line, sizeof(line), "table %s %" PRIu64 " %" PRIu64 " %d %s\n",
                   damage->block.file[0] == '\0' ? "-" : damage->block.file, damage->block.offset, damage->block.bytes,
                   damage->has_key ? (int)damage->family : -1, key);
    return note_line(path, line);
}

bool damage_note_log(const char *path, const char *name) {
    char line[LINE_SIZE];
    (void)snprintf(line, sizeof(line), LOG_NOTE "%s\n", name);
    return note_line(path, line);
}

bool damage_note_loss(const char *path, const char *description) {
    char line[LINE_SIZE];
    (void)snprintf(line, sizeof(line), LOSS_NOTE "%.300s\n", description);
    return note_line(path, line);
}

/* A key begins with its partition, plus an offset for tree nodes, redo records and votes (shared/storage.h). */
static unsigned prefix_of(struct view key) {
    return (key.size > 0 ? (unsigned)key.data[0] << 8 : 0) | (key.size > 1 ? key.data[1] : 0U);
}

bool damage_note_lost_range(const char *path, struct view from, struct view to, const char *description) {
    char line[LINE_SIZE];
    ENSURE(view_compare(from, to) <= 0);
    (void)snprintf(line, sizeof(line), LOSS_NOTE "[%04x-%04x] %.280s\n", prefix_of(from), prefix_of(to), description);
    return note_line(path, line);
}

bool damage_is_noted(const char *path) {
    char name[PATH_SIZE];
    (void)snprintf(name, sizeof(name), "%s/" NOTES, path);
    return access(name, F_OK) == 0;
}

void damage_forget(const char *path) {
    (void)small_file_remove(path, NOTES);
}

void damage_read_notes(const char *path, struct buffer *notes) {
    (void)small_file_read(path, NOTES, notes);
}

/* A line that isn't whole, or of another build, is as good as none: what it told of is found again. */
static bool parse_line(const char *line, struct damage *ret_damage) {
    struct damage damage = {.has_key = false};
    char key[2 * DAMAGE_KEY_BYTES + 1] = "";
    int family = -1;
    if (sscanf(line, "table %23s %" SCNu64 " %" SCNu64 " %d %32s", damage.block.file, &damage.block.offset,
               &damage.block.bytes, &family, key) != 5 ||
        strchr(damage.block.file, '/') != NULL || family >= LEAF_FAMILY_COUNT) {
        return false;
    }
    if (strcmp(damage.block.file, "-") == 0) {
        damage.block.file[0] = '\0';
    }
    damage.has_key = family >= 0;
    damage.family = damage.has_key ? (enum leaf_family)family : LEAF_OBJECTS;
    for (unsigned byte = 0; damage.has_key && sscanf(key + 2 * damage.key_bytes, "%2x", &byte) == 1;) {
        damage.key[damage.key_bytes++] = (uint8_t)byte;
    }
    *ret_damage = damage;
    return true;
}

bool damage_next(struct view notes, size_t *position, struct damage *ret_damage) {
    while (*position < notes.size) {
        char line[LINE_SIZE] = "";
        size_t size = 0;
        while (*position < notes.size && notes.data[*position] != '\n') {
            if (size < sizeof(line) - 1) {
                line[size++] = (char)notes.data[*position];
            }
            ++*position;
        }
        ++*position;
        if (parse_line(line, ret_damage)) {
            return true;
        }
    }
    return false;
}

/* Adds the range at the start of a loss's note to the doubt, and returns the description that follows it. */
static struct view take_range(struct view note, struct doubt *doubt) {
    char range[] = "[0000-0000] ";
    const size_t bytes = sizeof(range) - 1;
    if (note.size >= bytes) {
        memcpy(range, note.data, bytes);
        char *dash;
        char *bracket;
        const unsigned long first = strtoul(range + 1, &dash, 16);
        const unsigned long last = strtoul(range + 6, &bracket, 16);
        if (range[0] == '[' && dash == range + 5 && bracket == range + 10 && first <= last && last <= UINT16_MAX) {
            for (unsigned long prefix = first; prefix <= last; prefix++) {
                (void)partition_set_add(&doubt->damaged, storage_keys_of((struct partition){(uint16_t)prefix}));
            }
            /* The log records there have changes of all partitions (wire/log/vote_record.h). */
            const uint16_t of_logs = storage_votes_of((struct partition){0}).value;
            doubt->is_total |= first <= of_logs && of_logs <= last;
            return view_slice(note, bytes, note.size - bytes);
        }
    }
    doubt->is_total = true;
    return note;
}

void damage_report_losses(struct view notes, struct buffer *report, struct doubt *doubt) {
    const struct view prefix = VIEW(LOSS_NOTE);
    doubt->is_total |= buffer_size(report) > 0;
    for (size_t at = 0; at < notes.size;) {
        struct view rest = view_slice(notes, at, notes.size - at);
        struct view line = view_slice(rest, 0, view_find(rest, '\n'));
        struct view description = {0};
        doubt->is_total |= view_starts_with(line, VIEW(LOG_NOTE));
        if (view_starts_with(line, prefix)) {
            description = take_range(view_slice(line, prefix.size, line.size - prefix.size), doubt);
        }
        if (description.size > 0) {
            buffer_append_view(report, description);
            buffer_append_byte(report, '\n');
        }
        at += line.size + 1;
    }
    if (!doubt_is_empty(doubt) && buffer_size(report) == 0) {
        buffer_append_view(report, VIEW("a file was damaged: an earlier start removed what could not be read\n"));
    }
}

/* ---- logs ---- */

static bool map_file(const char *name, struct view *ret_bytes) {
    struct stat status;
    int file = open(name, O_RDONLY | O_CLOEXEC);
    bool is_known = file >= 0 && fstat(file, &status) == 0;
    size_t size = is_known ? (size_t)status.st_size : 0;
    void *bytes = size == 0 ? NULL : mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0);
    if (file >= 0) {
        close(file);
    }
    *ret_bytes = view_of(bytes, size);
    return is_known && bytes != MAP_FAILED;
}

static void unmap_file(struct view bytes) {
    if (bytes.size > 0) {
        (void)munmap((void *)(uintptr_t)bytes.data, bytes.size);
    }
}

static void report_line(struct buffer *report, const char *line) {
    buffer_append(report, line, strlen(line));
    buffer_append_byte(report, '\n');
}

/* The new log takes the name once it is whole, and the old one keeps its bytes under another. */
static bool replace_log(const char *path, const char *name, struct view log, struct buffer *report) {
    char kept[PATH_SIZE + 16];
    char made[PATH_SIZE + 16];
    char line[LINE_SIZE];
    const char *base = strrchr(name, '/') + 1;
    struct log_salvage salvage;
    (void)snprintf(kept, sizeof(kept), "%s.damaged", name);
    (void)snprintf(made, sizeof(made), "%s.mended", name);
    if (!damage_note_log(path, base)) {
        return false;
    }
    FILE *file = fopen(made, "we");
    bool is_made = file != NULL && log_salvage(log, file, &salvage) && fflush(file) == 0 && fsync(fileno(file)) == 0;
    is_made = file != NULL && fclose(file) == 0 && is_made;
    is_made = is_made && (link(name, kept) == 0 || errno == EEXIST) && rename(made, name) == 0 &&
              journal_sync_folder(path) == 0;
    if (!is_made) {
        (void)unlink(made);
        return false;
    }
    (void)snprintf(line, sizeof(line),
                   "%s is damaged in %" PRIu64 " places: %" PRIu64 " bytes of writes are lost, %" PRIu64
                   " batches are intact; the file is kept as %s.damaged",
                   base, salvage.gaps, salvage.lost_bytes, salvage.kept, base);
    report_line(report, line);
    return true;
}

struct log_file {
    unsigned long number;
    char name[DAMAGE_FILE_BYTES];
};

/* "000123.log", with anything in it */
static bool is_log(int folder, const char *name, unsigned long *ret_number) {
    char *end;
    struct stat status;
    *ret_number = strtoul(name, &end, 10);
    return end != name && strcmp(end, ".log") == 0 && strlen(name) < DAMAGE_FILE_BYTES &&
           fstatat(folder, name, &status, 0) == 0 && status.st_size > 0;
}

static size_t list_logs(const char *path, struct log_file *files) {
    size_t count = 0;
    DIR *folder = opendir(path);
    const struct dirent *entry;
    while (folder != NULL && count < LOGS_MOST && (entry = readdir(folder)) != NULL) {
        if (is_log(dirfd(folder), entry->d_name, &files[count].number)) {
            (void)snprintf(files[count].name, sizeof(files[count].name), "%.*s", (int)sizeof(files[count].name) - 1,
                           entry->d_name);
            count++;
        }
    }
    if (folder != NULL) {
        closedir(folder);
    }
    return count;
}

/* Only the newest may end within a batch: when the machine stopped, that one was being written, and nobody was told
 * that it is safe. RocksDB refuses some of such ends; a log that is cut there is taken. */
static bool mend_log(const char *path, const char *name, bool is_newest, struct buffer *report, bool *ret_is_torn) {
    struct view log;
    size_t wrong = 0;
    if (!map_file(name, &log)) {
        return false;
    }
    enum log_state state = log_examine(log, &wrong);
    bool is_done = true;
    if (state == LOG_TORN_TAIL && is_newest) {
        *ret_is_torn = true;
        is_done = truncate(name, (off_t)wrong) == 0;
    } else if (state != LOG_WHOLE) {
        is_done = replace_log(path, name, log, report);
    }
    unmap_file(log);
    return is_done;
}

bool damage_mend_logs(const char *path, struct buffer *report, bool *ret_is_torn, char *ret_text, size_t text_bytes) {
    struct log_file *files = heap_take_zeroed(LOGS_MOST * sizeof(*files));
    size_t count = list_logs(path, files);
    unsigned long newest = 0;
    bool is_done = true;
    for (size_t i = 0; i < count; i++) {
        newest = files[i].number > newest ? files[i].number : newest;
    }
    *ret_is_torn = false;
    for (size_t i = 0; is_done && i < count; i++) {
        char name[PATH_SIZE];
        (void)snprintf(name, sizeof(name), "%s/%s", path, files[i].name);
        is_done = mend_log(path, name, files[i].number == newest, report, ret_is_torn);
        if (!is_done) {
            (void)snprintf(ret_text, text_bytes, "%s is damaged or unreadable, and cannot be repaired: %s",
                           files[i].name, strerrordesc_np(errno));
        }
    }
    heap_give(files);
    return is_done;
}
