/* Feeds DynamoDB requests into their shard's usage (front/usage/usage.h). */
#ifndef GRAMME_NODE_CALL_USAGE_H
#define GRAMME_NODE_CALL_USAGE_H

struct call_report;
struct usage;

void usage_count_call(struct usage *usage, const struct call_report *report);

#endif
