/* The URL of a Redis server: redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/0], or the same with valkey[s]. */
#ifndef GRAMME_CLI_IMPORT_SOURCE_URL_H
#define GRAMME_CLI_IMPORT_SOURCE_URL_H

#include "cli/login.h"

struct source_url {
    struct address address;
    bool uses_tls;
    char user[LOGIN_PASSWORD_SIZE]; /* empty if there is none */
    char password[LOGIN_PASSWORD_SIZE];
};

/* Returns NULL, or what is wrong. That message never quotes the URL. */
const char *source_url_parse(const char *text, struct source_url *ret_url);
/* Overwrites the user and the password if the text is a URL, so that neither a message nor `ps` shows them. */
void source_url_mask(char *text);

#endif
