/* Request bodies with Content-Encoding: gzip (RFC 1952). */
#ifndef GRAMME_DYNAMODB_TRANSPORT_GZIP_H
#define GRAMME_DYNAMODB_TRANSPORT_GZIP_H

#include "dynamodb/transport/transport.h"

/* Replaces the body with its content, which has the same limits on size and memory as an uncompressed body. */
enum rejection gzip_inflate_body(struct transport *transport, struct buffer *body);

#endif
