#include "cli/cluster/findings.h"

#include "cli/cluster/cluster_state.h"

json_t *finding_to_json(enum finding_kind kind, const char *member, const char *peer, const char *detail) {
    struct buffer text = {0};
    finding_explain(&(struct finding){kind, view_of_string(member), view_of_string(peer), view_of_string(detail)},
                    &text);
    json_t *finding = json_pack("{s:s, s:s, s:s, s:s, s:s%}", "name", finding_name(kind), "severity",
                                severity_name(finding_severity(kind)), "member", member, "peer", peer, "text",
                                (const char *)buffer_view(&text).data, buffer_size(&text));
    buffer_release(&text);
    return finding;
}

bool finding_is(const json_t *finding, enum finding_kind kind) {
    return strcmp(cluster_text(finding, "name"), finding_name(kind)) == 0;
}

bool finding_is_note(const json_t *finding) {
    return strcmp(cluster_text(finding, "severity"), severity_name(SEVERITY_NOTE)) == 0;
}
