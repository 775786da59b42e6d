#include "server/security/secrecy.h"

#include "base/codec.h"
#include "server/cluster_settings/start.h"
#include "server/config/discovery.h"
#include "server/logging/log.h"

#include <dirent.h>
#include <fnmatch.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COMMAND_BYTES = 2 * PATH_MAX + 64 };

/* By the rules of some user: as they are, or hashed, which a short one does not survive. */
static bool has_password(const struct buffer *users) {
    struct reader reader = reader_of(buffer_view(users));
    while (reader_left(&reader) > 0) {
        (void)read_sized(&reader); /* the name */
        struct reader rules = reader_of(read_sized(&reader));
        while (reader_left(&rules) > 0) {
            struct view rule = read_sized(&rules);
            if (rule.size > 0 && (rule.data[0] == '>' || rule.data[0] == '#')) {
                return true;
            }
        }
    }
    return false;
}

/* Whether strangers get as far as the file: each folder above it has to let them through. */
static bool is_reached_by_others(const char *path) {
    char folder[PATH_MAX];
    struct stat about;
    (void)snprintf(folder, sizeof(folder), "%s", path);
    for (char *end = strrchr(folder, '/'); end != NULL && end != folder; end = strrchr(folder, '/')) {
        *end = '\0';
        if (stat(folder, &about) != 0 || (about.st_mode & S_IXOTH) == 0) {
            return false;
        }
    }
    return true;
}

static void check_file(const char *path, const char *secret) {
    char real[PATH_MAX];
    char command[COMMAND_BYTES];
    struct stat about;
    if (realpath(path, real) == NULL || stat(real, &about) != 0 || (about.st_mode & S_IROTH) == 0 ||
        !is_reached_by_others(real)) {
        return;
    }
    /* A node that reads it as everybody does must not be shut out. */
    bool is_one_of_others = geteuid() != 0 && about.st_uid != geteuid() && !group_member(about.st_gid);
    if (is_one_of_others) {
        (void)snprintf(command, sizeof(command), "chgrp %u '%s' && chmod 640 '%s'", (unsigned)getegid(), real, real);
    } else {
        (void)snprintf(command, sizeof(command), "chmod o= '%s'", real);
    }
    log_event(CONFIG_LOG_WARNING, "secret-readable",
              "file=\"%s\" mode=%04o why=\"every user of this machine can read %s\" do=\"%s\"", real,
              (unsigned)(about.st_mode & 07777), secret, command);
}

void secrecy_check(const struct config *config) {
    if (has_password(&config->users) || has_password(&config->password)) {
        check_file(config->path, "the passwords in this file");
    }
    if (config->tls.key[0] != '\0') {
        check_file(config->tls.key, "this private key, which identifies the node");
    }
}

/* ---- the data folder ---- */

enum { NOT_OWNER = S_IRWXG | S_IRWXO };

static bool matches_any(const char *const *patterns, const char *name) {
    while (*patterns != NULL && fnmatch(*patterns, name, 0) != 0) {
        patterns++;
    }
    return *patterns != NULL;
}

static void remove_permissions(const char *path, mode_t mode, mode_t unwanted) {
    if ((mode & unwanted) != 0) {
        (void)chmod(path, mode & ALLPERMS & ~unwanted);
    }
}

static int close_entry(const char *path, const struct stat *about, int kind, struct FTW *position) {
    (void)position;
    if (kind != FTW_SL && kind != FTW_NS) {
        remove_permissions(path, about->st_mode, NOT_OWNER);
    }
    return 0;
}

/* The store itself may be a symbolic link. Links inside it are not followed. */
static bool close_store(const char *path) {
    enum { OPEN_FOLDERS_MAX = 8 };
    char real[PATH_MAX];
    struct stat about;
    if (realpath(path, real) == NULL) {
        return true;
    }
    (void)nftw(real, close_entry, OPEN_FOLDERS_MAX, FTW_PHYS);
    return stat(real, &about) != 0 || (about.st_mode & S_IXOTH) == 0 || !is_reached_by_others(real);
}

/* The permissions that the data folder can do without. It can be a shared folder such as /srv, whose mode is not the
 * node's to change. */
static mode_t unneeded_permissions(DIR *folder, const char *const *stores) {
    static const char *const others[] = {
        ".", "..", "lost+found", CONFIG_NEW_NODE_FILE, DISCOVERY_GENERATION_FILE, DISCOVERY_TLS_FOLDER, NULL};
    mode_t unneeded = NOT_OWNER;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        struct stat about;
        if (fstatat(dirfd(folder), entry->d_name, &about, 0) == 0 && S_ISSOCK(about.st_mode)) {
            unneeded &= ~(mode_t)S_IXGRP;
        } else if (!matches_any(stores, entry->d_name) && !matches_any(others, entry->d_name)) {
            return 0;
        }
    }
    return unneeded;
}

bool secrecy_close_data(const char *data) {
    static const char *const stores[] = {
        "db", "db.damaged-*", "db.rejected", "db.unused", "removed-[0-9]*", INHERITED_FILE "*", RECORDED_LINES_FILE "*",
        NULL};
    struct stat about;
    DIR *folder = opendir(data);
    if (folder == NULL) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), "%s/db", data);
        return close_store(path);
    }
    if (fstat(dirfd(folder), &about) == 0 && (about.st_mode & S_ISVTX) == 0) {
        remove_permissions(data, about.st_mode, unneeded_permissions(folder, stores));
    }
    rewinddir(folder);
    bool is_closed = true;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), "%s/%s", data, entry->d_name);
        is_closed = (!matches_any(stores, entry->d_name) || close_store(path)) && is_closed;
    }
    (void)closedir(folder);
    return is_closed;
}
