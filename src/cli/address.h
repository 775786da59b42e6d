/* HOST:PORT as a person types or pastes it: in a URL (redis://HOST:PORT/0), in quotes, with blanks around it. Or the
 * path of a node's unix-socket, which begins with / or ./ */
#ifndef GRAMME_CLI_ADDRESS_H
#define GRAMME_CLI_ADDRESS_H

#include <stdint.h>

enum { ADDRESS_HOST_SIZE = 256, ADDRESS_TEXT_SIZE = ADDRESS_HOST_SIZE + 8 };

struct address {
    char host[ADDRESS_HOST_SIZE]; /* or the path */
    uint16_t port;                /* 0: it is a path */
    char text[ADDRESS_TEXT_SIZE]; /* as it was typed, without what was around it; to be typed again */
};

/* 127.0.0.1:7001, where none is told. */
struct address address_default(void);
/* False when it is none; a host with colons stands in brackets. */
bool address_parse(const char *text, struct address *ret_address);
/* False when there is no such path, or none that a socket can have. */
bool address_of_socket(const char *path, struct address *ret_address);

#endif
