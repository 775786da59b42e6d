/* A store that takes long to open, for tests: preloaded into a node (LD_PRELOAD), it keeps whoever opens a database's
 * LOCK waiting as long as the file is there that HELD_STORE names. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_EACH_NS = 10 * 1000 * 1000 };

static void wait_for(const char *path) {
    static const char lock[] = "/LOCK";
    const char *held = getenv("HELD_STORE");
    size_t size = strlen(path);
    if (held != NULL && size >= sizeof(lock) && strcmp(path + size - (sizeof(lock) - 1), lock) == 0) {
        while (access(held, F_OK) == 0) {
            nanosleep(&(struct timespec){.tv_nsec = LOOK_EACH_NS}, NULL);
        }
    }
}

/* The node defines open() itself, in terms of openat() (rocksdb/file_calls.h). */
#define OPEN(name)                                                                                                     \
    int name(int folder, const char *path, int flags, ...) {                                                           \
        va_list arguments;                                                                                             \
        va_start(arguments, flags);                                                                                    \
        mode_t mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(arguments, mode_t) : 0;                            \
        va_end(arguments);                                                                                             \
        wait_for(path);                                                                                                \
        return ((typeof(&name))dlsym(RTLD_NEXT, #name))(folder, path, flags, mode);                                    \
    }

OPEN(openat)
OPEN(openat64)
