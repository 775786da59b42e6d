/* Sends signed requests to an HTTP or HTTPS endpoint of the DynamoDB API. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_AWS_CLIENT_H
#define GRAMME_CLI_DYNAMODB_AWS_AWS_CLIENT_H

#include "cli/dynamodb/requests.h"

/* `authority` is a file of trusted certificates, or NULL for the system's. Returns NULL if the job has failed. */
struct aws_client *aws_client_new(struct job *job, const char *url, const char *authority);
void aws_client_free(struct aws_client *client);
bool aws_client_has_succeeded(const struct aws_client *client);
/* A recent time that has passed by the endpoint's clock, since 1970. */
uint64_t aws_client_past_ms(const struct aws_client *client);
/* The endpoint has refused the keys, so the next request may need new ones. */
void aws_client_note_refusal(struct aws_client *client);
/* Sends each request once, all concurrently, and sets its `status` and `body`. */
void aws_client_send(struct aws_client *client, struct table_request **requests, size_t count, struct arena *arena);

#endif
