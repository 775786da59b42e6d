/* What the removal of entries means for consumer groups: the policies of XDELEX, XACKDEL, XADD and XTRIM. */
#ifndef GRAMME_TYPES_STREAMS_STREAM_POLICY_H
#define GRAMME_TYPES_STREAMS_STREAM_POLICY_H

#include "types/streams/stream_call.h"

enum deletion_policy {
    POLICY_NONE,    /* the client named none, which means KEEPREF */
    POLICY_KEEPREF, /* a removed entry stays pending */
    POLICY_DELREF,  /* a removed entry is no longer pending in any group */
    POLICY_ACKED,   /* an entry stays until every group has delivered and acknowledged it */
};

enum deletion_policy policy_at(const struct type_call *call, size_t argument);

struct policy_groups {
    const struct stream *stream;
    enum deletion_policy policy;
    uint32_t count; /* 0 unless the policy is POLICY_DELREF or POLICY_ACKED */
    struct stream_group *groups;
    struct stream_cursor *cursors; /* of those groups, with POLICY_ACKED */
};

/* Groups are found by rank, so this must come before the command's first change. */
struct policy_groups policy_load_groups(const struct stream *stream, enum deletion_policy policy);
/* Whether the policy forbids removing the entry, which need not exist. */
bool policy_keeps(const struct policy_groups *groups, struct stream_id id);
/* With POLICY_DELREF, removes the id from the pending entries of every group. */
void policy_forget(const struct policy_groups *groups, struct stream_id id);

struct trim_request {
    struct span candidates; /* starts at the oldest entry */
    uint32_t wanted;
    uint32_t skipped_max; /* POLICY_ACKED stops after it has passed so many pending entries */
};

/* Removes the oldest candidates that the policy allows, and returns how many. This must be the first change. */
uint32_t policy_trim(struct type_call *call, const struct policy_groups *groups, struct trim_request request);

#endif
