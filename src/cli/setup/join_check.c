#include "cli/setup/join_check.h"

#include "cli/certificates/authority.h"
#include "admin/operator.h"
#include "cli/command.h"
#include "ring/regions.h"
#include "server/cluster_settings/inherited.h"
#include "server/cluster_settings/lines.h"
#include "server/config/config_users.h"

#include <strings.h>

/* The new node gets a copy of the member's lines, which the cluster must not contradict. */
static int check_lines(struct new_nodes *nodes, const struct config *member, const struct cluster_answer *answer) {
    struct buffer users = {0};
    struct buffer lines = {0};
    struct buffer why = {0};
    config_users(member, &users);
    lines_of_config(member, buffer_view(&users), &lines);
    const int code = inherited_contradicts(buffer_view(&lines), MEMBERS_INQUIRY_ID, answer, &why)
                         ? new_nodes_fail(nodes, EXIT_CODE_CONFIGURATION, "%s: %.*s; correct or remove that line",
                                          nodes->member, (int)buffer_size(&why), (const char *)buffer_view(&why).data)
                         : EXIT_CODE_OK;
    buffer_release(&users);
    buffer_release(&lines);
    buffer_release(&why);
    return code;
}

static int check_settings(struct new_nodes *nodes, struct config *member, const struct inquiry *inquiry) {
    struct config_error error;
    if (inquiry->result == INQUIRY_NO_ANSWER) {
        command_complain(&command_init,
                         "warning: no member answers, so %s was not compared with the running cluster: %s",
                         nodes->member, inquiry->problem);
        return EXIT_CODE_OK;
    }
    if (inquiry->result != INQUIRY_ACCEPTED) {
        return new_nodes_fail(
            nodes, EXIT_CODE_CONFIGURATION,
            "the running cluster has a different %s than %s: give the current configuration of one of its members",
            inquiry->result == INQUIRY_OTHER_SECRET ? "cluster-secret" : "cluster-id", nodes->member);
    }
    if (!config_take_shape(member, inquiry->answer.found.shape, &error)) {
        return new_nodes_fail(nodes, EXIT_CODE_CONFIGURATION, "%s", error.text);
    }
    return check_lines(nodes, member, &inquiry->answer);
}

/* A new node may take over the address of a dead member that it is going to replace. */
static int check_address_against(struct new_nodes *nodes, const struct member *other) {
    const struct new_node *node = &nodes->nodes[0];
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(other->id, id);
    if (strcasecmp(node->address, other->client_address) == 0) {
        command_complain(&command_init,
                         "warning: %s is already the address of member %.8s, so the new node can only replace that "
                         "member: run 'gramme cluster replace %.8s %.8s --dead' instead of 'join'",
                         node->address, id, id, node->id);
    } else if (strcasecmp(node->address, other->peer_address) == 0 ||
               strcasecmp(node->peer_address, other->client_address) == 0 ||
               strcasecmp(node->peer_address, other->peer_address) == 0) {
        return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "member %.8s already uses %s or %s: choose another port", id,
                              node->address, node->peer_address);
    }
    return EXIT_CODE_OK;
}

/* `ring` is NULL if the cluster did not answer. */
static int check_address(struct new_nodes *nodes, const struct config *member, const struct ring *ring) {
    const char *address = nodes->nodes[0].address;
    const char *existing = member->members[member->self].client_address;
    if (config_is_loopback(address) != config_is_loopback(existing)) {
        command_complain(
            &command_init,
            "warning: only one of %s and the member %s is on loopback, so they must run on the same machine", address,
            existing);
    }
    size_t count = ring != NULL ? ring_present_count(ring) : member->member_count;
    int code = EXIT_CODE_OK;
    for (size_t i = 0; code == EXIT_CODE_OK && i < count; i++) {
        code = check_address_against(nodes,
                                     ring != NULL ? ring_member(ring, ring_nth_by_id(ring, i)) : &member->members[i]);
    }
    return code;
}

static bool find_only_region(const struct ring *ring, struct region *ret_region) {
    uint32_t count = 0;
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        if (ring_region_state(ring, region) != REGION_EMPTY) {
            *ret_region = region;
            count++;
        }
    }
    return count == 1;
}

/* The region comes from the address or the zone, and may be left out while the cluster has only one. */
static int check_region(struct new_nodes *nodes, const struct ring *ring) {
    struct new_node *node = &nodes->nodes[0];
    struct region region = {0};
    if (!ring_has_regions(ring)) {
        return node->region[0] == '\0' ? EXIT_CODE_OK
                                       : new_nodes_fail(nodes, EXIT_CODE_FAILURE,
                                                        "the cluster has no regions yet: give its members one with "
                                                        "'gramme cluster region name NAME', and commit that");
    }
    if (ring_region_of_zone(ring, node->zone, &region) && ring_region_state(ring, region) != REGION_EMPTY) {
        return EXIT_CODE_OK;
    }
    struct view name = view_of(node->zone, strcspn(node->zone, "/"));
    nodes->founds_region = node->region[0] != '\0' || node->zone[name.size] == '/';
    if (!nodes->founds_region) {
        name = find_only_region(ring, &region) ? view_of_string(ring_region_name(ring, region)) : VIEW("");
    }
    return new_node_set_region(node, name)
               ? EXIT_CODE_OK
               : new_nodes_fail(
                     nodes, EXIT_CODE_USAGE,
                     "the cluster has regions, so write the address as REGION/%s; 'gramme cluster status' lists them",
                     node->address);
}

/* Asking at the address also finds a member that has moved there, or that goes by another name. */
static int check_vacancy(struct new_nodes *nodes, const struct config *member) {
    struct inquiry occupant = {0};
    cluster_inquire_at(member, nodes->nodes[0].address, &occupant);
    cluster_answer_release(&occupant.answer);
    return occupant.result == INQUIRY_NO_ANSWER
               ? EXIT_CODE_OK
               : new_nodes_fail(nodes, EXIT_CODE_FAILURE,
                                "a node is already running at %s: choose another address or port",
                                nodes->nodes[0].address);
}

static int check_authority(struct new_nodes *nodes, struct config *member) {
    struct certificate_error error;
    if (!nodes->speaks_tls || member->tls.authority[0] == '\0') {
        return EXIT_CODE_OK;
    }
    if (!authority_find_trusted(member, nodes->trusted)) {
        command_complain(&command_init,
                         "warning: cannot read %s, so it is unknown whether the cluster trusts the authority in %s",
                         member->tls.authority, nodes->authority);
        return EXIT_CODE_OK;
    }
    memcpy(member->tls.authority, nodes->trusted, sizeof(member->tls.authority));
    if (authority_check_trusted(nodes->authority, nodes->trusted, &error)) {
        return EXIT_CODE_OK;
    }
    if (member->tls.peers == CONFIG_PEERS_PLAIN) { /* only clients verify the certificate then */
        command_complain(&command_init, "warning: %s", error.text);
        nodes->trusted[0] = '\0';
        return EXIT_CODE_OK;
    }
    return new_nodes_fail(nodes, EXIT_CODE_FAILURE, "%s", error.text);
}

int join_check(struct new_nodes *nodes) {
    struct config member;
    struct config_error error;
    if (!config_load(nodes->member, &member, &error)) {
        return new_nodes_fail(nodes, EXIT_CODE_CONFIGURATION, "%s", error.text);
    }
    int code = check_authority(nodes, &member);
    code = code == EXIT_CODE_OK ? check_vacancy(nodes, &member) : code;
    if (code == EXIT_CODE_OK) {
        struct inquiry inquiry = {0};
        cluster_inquire_at(&member, member.unix_socket, &inquiry);
        cluster_inquire_at(&member, member.members[member.self].client_address, &inquiry);
        cluster_inquire_of_others(&member, &inquiry);
        const struct ring *ring = inquiry.answer.ring;
        code = check_settings(nodes, &member, &inquiry);
        code = code == EXIT_CODE_OK ? check_address(nodes, &member, ring) : code;
        code = code == EXIT_CODE_OK && ring != NULL ? check_region(nodes, ring) : code;
        cluster_answer_release(&inquiry.answer);
    }
    config_release(&member);
    return code;
}
