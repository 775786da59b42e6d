#include "server/system/service_manager.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { MESSAGE_SIZE = 1024 };

/* A path, or @NAME in the abstract name space. 0: there is no such socket. */
static socklen_t name_socket(struct sockaddr_un *ret) {
    const char *name = getenv("NOTIFY_SOCKET");
    size_t size = name == NULL ? 0 : strlen(name);
    if (size < 2 || size >= sizeof(ret->sun_path) || (name[0] != '/' && name[0] != '@')) {
        return 0;
    }
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(ret->sun_path, name, size);
    if (name[0] == '@') {
        ret->sun_path[0] = '\0';
    }
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
}

void service_manager_tell(const char *format, ...) {
    char message[MESSAGE_SIZE];
    struct sockaddr_un address;
    va_list arguments;
    socklen_t address_size = name_socket(&address);
    if (address_size == 0) {
        return;
    }
    va_start(arguments, format);
    int size = vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor >= 0 && size > 0) {
        size_t sent = (size_t)size < sizeof(message) ? (size_t)size : sizeof(message) - 1;
        (void)sendto(descriptor, message, sent, MSG_NOSIGNAL, (const struct sockaddr *)&address, address_size);
    }
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
}
