#include "server/secrecy.h"

#include "base/codec.h"
#include "server/log.h"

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
