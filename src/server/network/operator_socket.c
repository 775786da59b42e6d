#include "server/network/operator_socket.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { SOCKET_MODE = 0660 };

static bool name(const char *path, struct sockaddr_un *ret) {
    size_t size = strlen(path);
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (size >= sizeof(ret->sun_path)) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(ret->sun_path, path, size + 1);
    return true;
}

static int fail(int descriptor) {
    int error = errno;
    (void)close(descriptor);
    errno = error;
    return -1;
}

int operator_socket_connect(const char *path) {
    struct sockaddr_un address;
    if (!name(path, &address)) {
        return -1;
    }
    int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor >= 0 && connect(descriptor, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        return fail(descriptor);
    }
    return descriptor;
}

/* A node that was killed leaves its socket; nothing else is removed. */
static void remove_abandoned(const char *path) {
    struct stat about;
    int descriptor = operator_socket_connect(path);
    if (descriptor >= 0) {
        (void)close(descriptor);
    } else if (errno == ECONNREFUSED && lstat(path, &about) == 0 && S_ISSOCK(about.st_mode)) {
        (void)unlink(path);
    }
}

int operator_socket_listen(const char *path, int backlog) {
    struct sockaddr_un address;
    if (!name(path, &address)) {
        return -1;
    }
    remove_abandoned(path);
    int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) {
        return -1;
    }
    /* Before it has a name nobody can open it; and what the umask took from the mode is given back. */
    if (fchmod(descriptor, SOCKET_MODE) != 0 ||
        bind(descriptor, (const struct sockaddr *)&address, sizeof(address)) != 0 || chmod(path, SOCKET_MODE) != 0 ||
        listen(descriptor, backlog) != 0) {
        return fail(descriptor);
    }
    return descriptor;
}
