/* A name server that is silent, for tests: preloaded into a node (LD_PRELOAD), it keeps whoever looks for a name that
 * ends in ".silent" waiting for longer than any test waits; other names are found as ever. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

enum { PATIENCE_S = 3600 };

int getaddrinfo(const char *restrict host, const char *restrict service, const struct addrinfo *restrict hints,
                struct addrinfo **restrict found) {
    static const char silent[] = ".silent";
    size_t size = host == NULL ? 0 : strlen(host);
    if (size >= sizeof(silent) && strcmp(host + size - (sizeof(silent) - 1), silent) == 0) {
        sleep(PATIENCE_S);
        return EAI_AGAIN;
    }
    return ((typeof(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo"))(host, service, hints, found);
}
