/* Access keys, with which DynamoDB clients sign their requests. The table of users holds only the id of a key, as the
 * rule "accesskey:ID". Its secret is derived from the id and the node's `dynamodb-secret`, so that the table and its
 * backups contain no secret. */
#ifndef GRAMME_USERS_ACCESS_KEY_H
#define GRAMME_USERS_ACCESS_KEY_H

#include "users/table.h"

#define ACCESS_KEY_ADDING_RULE   "accesskey:"
#define ACCESS_KEY_REMOVING_RULE "delaccesskey:"

enum {
    ACCESS_KEY_ID_BYTES = 20, /* capital letters and digits, as in AWS */
    ACCESS_KEY_RANDOM_BYTES = 16,
};

void access_key_id_write(const uint8_t random[ACCESS_KEY_RANDOM_BYTES], struct buffer *text);
bool access_key_id_is_valid(struct view id);
/* Whether the id has the prefix and the length of those that access_key_id_write() makes, in any letter case. */
bool access_key_id_looks_issued(struct view id);

/* Whether the rule adds or removes an access key. */
bool rule_is_of_access_key(struct view rule);
/* Takes the rules of a user up to the next access key, and returns false if there is none. */
bool access_keys_next(struct view *rules, struct view *ret_id);
/* Finds the user who has the key. It reads the whole table. */
bool access_key_find(struct view table, struct view id, struct user_line *ret_user);

#endif
