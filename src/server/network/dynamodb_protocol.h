/* Connects DynamoDB clients to their sessions (dynamodb/transport/session.h). */
#ifndef GRAMME_SERVER_NETWORK_DYNAMODB_PROTOCOL_H
#define GRAMME_SERVER_NETWORK_DYNAMODB_PROTOCOL_H

#include "server/loop/loop.h"

struct dynamodb_options dynamodb_options_of(struct loop *loop);
/* For `struct front_driver`. `self` is the loop. */
void dynamodb_write_secret_key(void *self, struct view id, struct buffer *secret);
/* Identifies `dynamodb-secret` without revealing it. Appends it between the two texts, unless there is no secret. */
void dynamodb_write_fingerprint(const struct config *config, const char *before, const char *after,
                                struct buffer *text);

#endif
