/* What nodes tell in INFO, for the subcommands that ask several of them. */
#ifndef GRAMME_CLI_INFORMATION_H
#define GRAMME_CLI_INFORMATION_H

#include "cli/address.h"
#include "server/network/client.h"

enum { MEMBER_TEXT_SIZE = 280 };

/* A section of INFO, which lasts until the client's next request. Returns NULL and sets the client's error on failure.
 */
char *information_ask(struct client *client, const char *section, int timeout_ms);

/* The same over a connection of its own. The caller frees `text`, which is NULL on failure. */
struct information {
    char *text;
    char error[CLIENT_ERROR_SIZE];
};
struct information information_fetch(const struct address *address, const char *section, int timeout_ms);

/* A number in a section; `none` when it is not there. */
uint64_t information_number(const char *text, const char *name, uint64_t none);

/* The value of `name=` in a line of INFO members, without bytes that would drive a terminal or end a string; "" when it
 * is not there. */
struct member_text {
    char text[MEMBER_TEXT_SIZE];
};
struct member_text information_field(const char *line, const char *name);
/* The next line that tells of a member, ended with a zero, and *at moved behind it; NULL at the end. */
const char *information_next_member(char **at);

/* The local members are those of the region that serves the queried node's clients. */
enum member_scope { MEMBERS_LOCAL, MEMBERS_ALL };
const char *information_next_member_in(char **at, enum member_scope scope);

#endif
