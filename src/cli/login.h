/* Where to ask, and how to get in there: the options that all commands have which ask nodes. How to get in is the same
 * for all nodes of a run, so it is kept here, and whoever connects knows nothing of it. */
#ifndef GRAMME_CLI_LOGIN_H
#define GRAMME_CLI_LOGIN_H

#include "cli/options.h"
#include "server/network/client.h"

/* Rows in the table of a command's options. */
#define LOGIN_OPTIONS                                                                                                  \
    {"--host", NULL}, {"--port", NULL}, {"--socket", NULL}, {"--config", NULL}, {"--user", NULL},                      \
        {"--password-file", NULL}, {"--ca", NULL}, {"--cert", NULL}, {                                                 \
        "--key", NULL                                                                                                  \
    }

/* A paragraph of its help. */
#define LOGIN_HELP                                                                                                     \
    "\n"                                                                                                               \
    "Connection options:\n"                                                                                            \
    "\n"                                                                                                               \
    "  --host HOST           the node's host, instead of HOST:PORT\n"                                                  \
    "  --port PORT           the node's client port, instead of HOST:PORT\n"                                           \
    "  --config FILE         connect to the node on this machine that has this\n"                                      \
    "                        configuration; its unix-socket needs no password\n"                                       \
    "  --socket PATH         connect to this Unix socket\n"                                                            \
    "  --user NAME           log in as this user (default: 'default')\n"                                               \
    "  --password-file FILE  read the password from FILE instead of the environment\n"                                 \
    "                        variable GRAMME_PASSWORD\n"                                                               \
    "  --tls                 connect with TLS\n"                                                                       \
    "  --ca FILE             the certificate authority to trust\n"                                                     \
    "  --cert FILE           a client certificate, if the node requires one\n"                                         \
    "  --key FILE            the private key of that certificate\n"

/* First of all: takes --tls out of the words. */
void login_take_flag(int *argc, char **argv);
/* One of the options tells where to ask. */
bool login_tells_place(const struct option *options);
/* `options`: the rows of LOGIN_OPTIONS. `word`: HOST:PORT, or NULL. *ret_address is left alone when nothing tells where
 * to ask, and this machine has no node with a unix-socket. Returns an exit code, and says what is wrong. */
int login_read(const struct command *command, const char *word, const struct option *options,
               struct address *ret_address);

enum { LOGIN_PASSWORD_SIZE = 1024 };
/* Reads the file's first line. Returns an exit code, and reports a failure. */
int login_read_password(const struct command *command, const char *path, char ret_password[LOGIN_PASSWORD_SIZE]);
/* What login_read() has found. */
const struct client_login *login_of_options(void);

/* client_connect() in that way. Also fails if the first node that it reaches runs a release that is too old. */
bool login_connect(struct client *client, const struct address *address, int timeout_ms);

#endif
