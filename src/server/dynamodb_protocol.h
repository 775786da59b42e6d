/* Connects DynamoDB clients to their sessions (dynamodb/transport/session.h). */
#ifndef GRAMME_SERVER_DYNAMODB_PROTOCOL_H
#define GRAMME_SERVER_DYNAMODB_PROTOCOL_H

#include "server/loop.h"

struct dynamodb_options dynamodb_options_of(struct loop *loop);
/* For `struct front_driver`. `self` is the loop. */
void dynamodb_write_secret_key(void *self, struct view id, struct buffer *secret);

#endif
