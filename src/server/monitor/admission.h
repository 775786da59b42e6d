/* Who may see what of a node by HTTP: whoever could ask for it by Redis' protocol. So a visitor gets a session of his
 * own on the first loop, which the node takes for a client's with the visitor's address, and which asks for him:
 *
 *      AUTH name password      if the request had them; a certificate may have named him already
 *      INFO                    refused: he sees nothing
 *      SLOWLOG GET             refused: he sees no commands of others; an integer: he sees only their names
 *      GRAMME.DYNAMODB ...     only if the request is about tables; its reply is the document
 *
 * Every rule for clients holds here by that, with no rule of its own: users and their rights, that strangers from other
 * machines are not served while `default` needs no password, how long a wrong password takes, ACL LOG. No other node is
 * asked, so a node without a quorum lets its visitors in like any other. */
#ifndef GRAMME_SERVER_MONITOR_ADMISSION_H
#define GRAMME_SERVER_MONITOR_ADMISSION_H

#include "server/loop/loop.h"
#include "server/monitor/state.h"

enum { ADMISSION_ANSWER_BYTES_MOST = 4096, TABLE_REPLY_BYTES_MAX = 256 * 1024 };

struct admission {
    int descriptor; /* -1: none is under way. To be read from by admission_read() */
    bool has_login;
    bool has_query;
    struct buffer answer;
    int table_status;       /* once a query is granted: the HTTP status, */
    struct view table_json; /* and the JSON, which borrows from `answer` */
};

/* A request of the DynamoDB API. An empty operation stands for none. */
struct table_query {
    struct view operation;
    struct view json;
};

struct admission_login {
    bool is_given;
    struct view user; /* empty: `default` */
    struct view password;
};

enum admission_outcome {
    ADMISSION_WAITS,
    ADMISSION_GRANTED,
    ADMISSION_NEEDS_LOGIN,
    ADMISSION_REFUSED, /* whoever he is */
    ADMISSION_USERS_UNKNOWN,
    ADMISSION_FAILED, /* the node is too busy, or stops */
};

/* `names`: what the visitor's certificate names, sized. While there are loops. */
bool admission_begin(struct admission *admission, struct node *node, const struct arrival *visitor, struct view names,
                     const struct admission_login *login, struct table_query query);
enum admission_outcome admission_read(struct admission *admission, enum slow_detail *ret_slow_detail);
/* At any time. */
void admission_end(struct admission *admission);

#endif
