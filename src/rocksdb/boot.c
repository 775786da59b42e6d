#include "rocksdb/boot.h"

#include "rocksdb/wal/journal_files.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The kernel draws it once a start: random(4), "/proc interfaces". */
enum { ID_BYTES = 36 };

static bool read_id(const char *path, char to[ID_BYTES]) {
    int file = open(path, O_RDONLY | O_CLOEXEC);
    bool is_read = file >= 0 && read(file, to, ID_BYTES) == ID_BYTES;
    if (file >= 0) {
        (void)close(file);
    }
    return is_read;
}

static bool read_own_id(char to[ID_BYTES]) {
    return read_id("/proc/sys/kernel/random/boot_id", to);
}

static void name_note(char to[JOURNAL_FILE_PATH_BYTES], const char *folder) {
    (void)snprintf(to, JOURNAL_FILE_PATH_BYTES, "%s/boot-id", folder);
}

static bool tells(const char *path, const char id[ID_BYTES]) {
    char noted[ID_BYTES];
    return read_id(path, noted) && memcmp(id, noted, ID_BYTES) == 0;
}

bool boot_is_another(const char *folder) {
    char path[JOURNAL_FILE_PATH_BYTES];
    char id[ID_BYTES];
    name_note(path, folder);
    return read_own_id(id) && access(path, F_OK) == 0 && !tells(path, id);
}

void boot_note(const char *folder) {
    char path[JOURNAL_FILE_PATH_BYTES];
    char id[ID_BYTES];
    name_note(path, folder);
    if (!read_own_id(id) || tells(path, id)) {
        return;
    }
    int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600); /* written over: that needs no room */
    bool is_noted = file >= 0 && write(file, id, ID_BYTES) == ID_BYTES && fsync(file) == 0;
    if (file >= 0) {
        (void)close(file);
    }
    if (!is_noted) {
        (void)unlink(path); /* the note of another start would be believed */
    }
    (void)journal_sync_folder(folder);
}
