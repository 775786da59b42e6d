#include "admin/operator.h"

#include "admin/zone_joins.h"
#include "base/text/ascii.h"
#include "http/json.h"
#include "links/addresses.h"
#include "links/lane.h"
#include "links/path.h"
#include "members/membership/cluster_version.h"
#include "members/membership/advance.h"
#include "members/membership/council.h"
#include "members/gossip/data_loss.h"
#include "admin/forced_removal.h"
#include "admin/findings.h"
#include "members/gossip/member_records.h"
#include "members/gossip/region_reports.h"
#include "members/membership/roster.h"
#include "admin/stage.h"
#include "admin/stop_check.h"
#include "members/gossip/troubles.h"
#include "members/tables/users.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

static void add_string(struct json *json, const char *name, const char *value) {
    json_text(json, view_of_string(name), view_of_string(value));
}

/* For ids and digests. */
static void add_hexadecimal(struct json *json, const char *name, const void *bytes, size_t size) {
    char text[NODE_ID_TEXT_SIZE];
    ENSURE(2 * size <= sizeof(text));
    hex_encode(view_of(bytes, size), text);
    json_text(json, view_of_string(name), view_of(text, 2 * size));
}

static void add_id(struct json *json, const char *name, struct node_id id) {
    add_hexadecimal(json, name, id.bytes, sizeof(id.bytes));
}

/* ---- what there is ---- */

static const char *phase_text(enum ring_phase phase) {
    switch (phase) {
    case RING_REST:
        return "rest";
    case RING_GATHERING:
        return "gathering";
    case RING_JOINT:
        return "joint";
    case RING_COMMITTED:
        return "committed";
    case RING_SETTLING:
        return "settling";
    }
    return "unknown";
}

/* Coming: it is in the placement that is not asked yet. Going: in the one that is not asked any more, or in none. */
static const char *state_text(const struct ring *ring, struct member_index member) {
    /* The preference list has only one region's members. */
    bool is_read = ring_replica_owned_count(ring, member) > 0 ||
                   (ring_phase(ring) != RING_COMMITTED && ring_is_voter(ring, member));
    for (size_t place = 0; place < ring_preference_length(ring); place++) {
        is_read = is_read || member_index_equal(ring_preference(ring, (struct partition){0})[place], member);
    }
    bool is_other = ring_is_in_other(ring, member);
    if (ring_is_excused(ring, member)) {
        return "dead";
    }
    if ((ring_phase(ring) == RING_JOINT || ring_phase(ring) == RING_GATHERING) && is_other != is_read) {
        return is_other ? "joining" : "leaving";
    }
    if (ring_phase(ring) == RING_COMMITTED && is_other != is_read) {
        return is_other ? "leaving" : "joining";
    }
    return is_read ? "member" : "leaving";
}

static void add_troubles(struct json *json, uint64_t troubles) {
    json_begin(json, VIEW("troubles"), '[');
    for (uint32_t nth = 0; nth < TROUBLE_COUNT; nth++) {
        if ((troubles >> nth & 1) != 0) {
            json_text(json, JSON_NO_NAME, view_of_string(finding_name(nth)));
        }
    }
    json_end(json, ']');
}

static void add_finding(void *json, const struct finding *finding) {
    struct buffer sentence = {0};
    finding_explain(finding, &sentence);
    json_begin(json, JSON_NO_NAME, '{');
    add_string(json, "name", finding_name(finding->kind));
    add_string(json, "severity", severity_name(finding_severity(finding->kind)));
    json_text(json, VIEW("member"), finding->member);
    json_text(json, VIEW("peer"), finding->peer);
    json_text(json, VIEW("text"), buffer_view(&sentence));
    json_end(json, '}');
    buffer_release(&sentence);
}

static void add_anonymous_finding(void *json, const struct finding *finding) {
    struct finding anonymous = *finding;
    anonymous.detail = finding->kind == FINDING_OVERLOADED ? VIEW("") : finding->detail;
    add_finding(json, &anonymous);
}

static void add_region_of(const struct shard *shard, struct json *json, struct member_index member) {
    if (ring_has_regions(shard->ring)) {
        add_string(json, "region", ring_region_name(shard->ring, ring_region_of(shard->ring, member)));
    }
}

static void add_member(const struct shard *shard, struct json *json, struct member_index index) {
    const struct member *member = ring_member(shard->ring, index);
    const struct message_report *report = &shard->advance->of[index.value];
    json_begin(json, JSON_NO_NAME, '{');
    add_id(json, "id", member->id);
    add_string(json, "client", addresses_client(shard, index));
    add_string(json, "peer", addresses_peer(shard, index));
    add_string(json, "zone", member->zone);
    json_number(json, VIEW("weight"), member->weight);
    add_string(json, "state", state_text(shard->ring, index));
    json_bool(json, VIEW("reachable"), peer_is_alive(shard, index));
    struct member_index relay;
    add_string(json, "relayed-by", peer_find_relay(shard, index, &relay) ? addresses_client(shard, relay) : "");
    struct release release = peer_release(shard, index);
    add_string(json, "version", release_name(&release));
    json_number(json, VIEW("first-owned"), ring_first_owned_count(shard->ring, index));
    json_number(json, VIEW("replicas"), ring_replica_owned_count(shard->ring, index));
    json_number(json, VIEW("drained"), report->drained);
    json_number(json, VIEW("filled"), report->filled);
    json_number(json, VIEW("clean"), report->clean);
    json_number(json, VIEW("to-fill"), report->to_fill);
    json_number(json, VIEW("former"), report->former);
    json_number(json, VIEW("copied-bytes"), report->copied_mib << 20);
    json_number(json, VIEW("disk-percent"), records_health_of(shard, index).disk_percent);
    add_region_of(shard, json, index);
    add_troubles(json, troubles_of(shard, index));
    json_end(json, '}');
}

/* ---- regions ---- */

static const char *region_state_text(const struct ring *ring, struct region region) {
    if (ring_region_state(ring, region) == REGION_SERVING) {
        return "serving";
    }
    for (size_t nth = 0; nth < ring_present_count(ring); nth++) {
        struct member_index member = ring_nth_by_id(ring, nth);
        if (ring_region_of(ring, member).value == region.value && ring_is_awaited(ring, member)) {
            return state_text(ring, member);
        }
    }
    return "dead";
}

static void add_regions(const struct shard *shard, struct json *json) {
    json_begin(json, VIEW("regions"), '[');
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct region_members members = region_members_of(shard, region);
        if (members.present == 0) {
            continue;
        }
        json_begin(json, JSON_NO_NAME, '{');
        add_string(json, "name", ring_region_name(shard->ring, region));
        add_string(json, "state", region_state_text(shard->ring, region));
        json_number(json, VIEW("replicas"), ring_region_configured_replicas(shard->ring, region));
        json_number(json, VIEW("members"), members.present);
        json_number(json, VIEW("reachable"), members.reachable);
        json_bool(json, VIEW("has-had-table-replicas"), data_loss_region_has_keys(shard, region));
        json_end(json, '}');
    }
    json_end(json, ']');
}

static void add_figure(struct json *json, const char *name, uint64_t value) {
    if (value == REGION_FIGURE_UNKNOWN) {
        json_as_is(json, view_of_string(name), VIEW("null"));
    } else {
        json_number(json, view_of_string(name), value);
    }
}

static void add_region_links(const struct shard *shard, struct json *json) {
    const struct region_links links = region_links_of(shard);
    json_begin(json, VIEW("region-links"), '[');
    for (const struct region_link *link = links.items; link < links.items + links.count; link++) {
        json_begin(json, JSON_NO_NAME, '{');
        add_string(json, "from", ring_region_name(shard->ring, link->from));
        add_string(json, "to", ring_region_name(shard->ring, link->to));
        add_figure(json, "round-trip-us", link->round_trip_us);
        add_figure(json, "lag-ms", link->lag_ms);
        add_figure(json, "last-lag-ms", link->last_lag_ms);
        add_figure(json, "backlog-bytes", link->backlog_bytes);
        add_figure(json, "bytes-per-second", link->bytes_per_s);
        json_end(json, '}');
    }
    json_end(json, ']');
}

/* ---- what is staged ---- */

static const char *change_text(const struct membership_event *event) {
    switch (event->kind) {
    case MEMBERSHIP_JOIN:
        return membership_changes_zone(event) ? "zone" : membership_replaces(event) ? "replace" : "join";
    case MEMBERSHIP_LEAVE:
        return "leave";
    case MEMBERSHIP_WEIGHT:
        return "weight";
    case MEMBERSHIP_EXCUSE:
        return "dead";
    case MEMBERSHIP_REPLICAS:
        return "replicas";
    case MEMBERSHIP_REGION:
        return "region";
    default:
        return "unknown";
    }
}

static void add_record(struct json *json, const struct member *member, bool has_record) {
    add_id(json, "id", member->id);
    json_number(json, VIEW("weight"), member->weight);
    if (has_record) {
        add_string(json, "client", member->client_address);
        add_string(json, "peer", member->peer_address);
        add_string(json, "zone", member->zone);
    }
}

static void add_staged(const struct shard *shard, struct json *json) {
    const struct membership *list = &shard->stage->list;
    const uint64_t digest = htobe64(stage_digest(shard));
    add_hexadecimal(json, "digest", &digest, sizeof(digest));
    json_begin(json, VIEW("staged"), '[');
    for (size_t index = 0; index < list->count; index++) {
        const struct membership_event *event = &list->events[index];
        json_begin(json, JSON_NO_NAME, '{');
        add_string(json, "change", change_text(event));
        if (event->kind == MEMBERSHIP_REGION) {
            add_string(json, "name", event->member.zone);
        }
        if (membership_sets_replicas(event->kind)) {
            json_number(json, VIEW("replicas"), event->replica_count);
        } else {
            add_record(json, &event->member, event->kind == MEMBERSHIP_JOIN);
        }
        if (membership_replaces(event)) {
            add_id(json, "replaces", event->replaces);
        }
        if (event->is_within_zone) {
            json_bool(json, VIEW("within-zone"), true);
        }
        json_end(json, '}');
    }
    json_end(json, ']');
    json_begin(json, VIEW("waiting"), '[');
    for (uint32_t index = 0; index < shard->stage->seeker_count; index++) {
        json_begin(json, JSON_NO_NAME, '{');
        add_record(json, &shard->stage->seekers[index].member, true);
        json_end(json, '}');
    }
    json_end(json, ']');
}

static void add_stop_verdict(const struct shard *shard, struct json *json) {
    const struct stop_verdict verdict = stop_check(shard);
    struct buffer reason = {0};
    stop_check_explain(shard, verdict, &reason);
    json_bool(json, VIEW("safe-to-stop"), verdict.partitions == 0);
    json_text(json, VIEW("stop-reason"), buffer_view(&reason));
    buffer_release(&reason);
}

static void describe(const struct shard *shard, bool names_clients, struct buffer *text) {
    struct member_index waited;
    struct digest ring = ring_digest(shard->ring);
    struct json *json = &(struct json){.output = text};
    json_begin(json, JSON_NO_NAME, '{');
    add_hexadecimal(json, "ring", (uint64_t[]){ring.low, ring.high}, sizeof(ring));
    json_number(json, VIEW("version"), roster_version(shard));
    add_string(json, "phase", phase_text(ring_phase(shard->ring)));
    json_bool(json, VIEW("settled"), advance_is_over(shard));
    json_number(json, VIEW("partitions"), ring_partition_count(shard->ring));
    json_number(json, VIEW("replicas"), ring_configured_replica_count(shard->ring));
    json_number(json, VIEW("replicas-at-birth"), ring_options_at_birth(shard->ring).replica_count);
    json_number(json, VIEW("zone-violations"), ring_zone_violation_count(shard->ring));
    json_number(json, VIEW("cluster-version"), cluster_version_shown(shard));
    json_number(json, VIEW("protocol"), shard_protocol(shard));
    if (ring_phase(shard->ring) != RING_REST && advance_waits_for(shard, &waited)) {
        add_id(json, "waits-for", ring_member(shard->ring, waited)->id);
    }
    const struct move_progress progress = advance_progress(shard);
    json_number(json, VIEW("partitions-left"), progress.partitions_left);
    json_number(json, VIEW("copy-ms-left"), progress.copy_ms);
    add_id(json, "self", ring_member(shard->ring, shard->self)->id);
    add_stop_verdict(shard, json);
    add_staged(shard, json);
    if (ring_has_regions(shard->ring)) {
        add_region_of(shard, json, shard->self);
        add_regions(shard, json);
        add_region_links(shard, json);
    }
    json_begin(json, VIEW("members"), '[');
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        add_member(shard, json, ring_nth_by_id(shard->ring, nth));
    }
    json_end(json, ']');
    json_begin(json, VIEW("findings"), '[');
    findings_each(shard, names_clients ? add_finding : add_anonymous_finding, json);
    json_end(json, ']');
    json_end(json, '}');
}

void members_describe(const struct shard *shard, struct buffer *text) {
    describe(shard, false, text);
}

static void answer_text(struct shard *shard, const struct origin *origin, struct buffer *text) {
    struct result result = {.outcome = OUTCOME_DONE, .object = buffer_view(text)};
    origin_answer(shard, origin, &result);
    buffer_release(text);
}

/* ---- who wants to join ---- */

static bool is_valid_member(const struct member *member) {
    struct membership log = {0};
    const struct membership_event join = {
        .lamport = 1, .issuer = member->id, .kind = MEMBERSHIP_JOIN, .member = *member};
    const bool is_valid = membership_add(&log, &join) == MEMBERSHIP_ADDED;
    membership_release(&log);
    return is_valid;
}

/* For a request whose proof is valid. */
static const char *seeker_problem(const struct shard *shard, const struct members_request *request) {
    if (!is_valid_member(&request->seeker.member)) {
        return "ERR the joining node's id, zone, weight or addresses are not valid";
    }
    if (request->protocol < cluster_version_shown(shard) &&
        !node_id_equal(request->seeker.member.id, MEMBERS_INQUIRY_ID)) {
        return MEMBERS_RELEASE_TOO_OLD;
    }
    return NULL;
}

/* The log has only the addresses that members have joined with. A node that has lost its data and moved needs the
 * present ones, because no member knows where to connect to it. */
static struct view present_addresses(struct shard *shard) {
    const struct member_addresses own = addresses_of(shard, shard->self);
    struct buffer list = {0};
    addresses_list_add(&list, ring_member(shard->ring, shard->self)->id, &own);
    addresses_write(shard, &list);
    return arena_adopt(&shard->scratch, &list);
}

/* `request` has the seeker's challenge, so the proof holds for this answer only. */
static void answer_seeker(struct shard *shard, struct node_id seeker, struct view request,
                          const struct origin *origin) {
    struct buffer events = {0};
    struct buffer body = {0};
    struct buffer text = {0};
    struct buffer keyspaces = {0};
    membership_encode(&events, &shard->roster->log, 0);
    keyspace_table_encode(&keyspaces, shard->options.keyspaces);
    struct members_found found = {
        .shape = ring_options_at_birth(shard->ring),
        .keyspaces = arena_adopt(&shard->scratch, &keyspaces),
        .users_version = shard->users->table->version,
        .users = users_table(shard),
        .shared_version = shard->tables->of[TABLE_SETTINGS].version,
        .shared = cluster_table_contents(&shard->tables->of[TABLE_SETTINGS]),
        .offer = shard->options.offer,
        .is_staged = stage_has(shard, seeker),
        .events = buffer_view(&events),
        .addresses = present_addresses(shard),
    };
    members_write_found(&body, &found);
    const struct proof proof = proof_make(&shard->options.secrets, PROOF_OF_SEED, request, buffer_view(&body));
    write_bytes(&text, view_of(&proof, sizeof(proof)));
    write_bytes(&text, buffer_view(&body));
    answer_text(shard, origin, &text);
    buffer_release(&body);
    buffer_release(&events);
}

static void seek(struct shard *shard, struct reader *reader, const struct origin *origin) {
    const struct token_secrets *secrets = &shard->options.secrets;
    char address[MEMBER_ADDRESS_SIZE] = "";
    member_text_read(reader, address, sizeof(address));
    const struct view challenge = read_sized(reader);
    const struct view bytes = read_sized(reader);
    const struct view proof = read_sized(reader);
    struct members_request request;
    const char *problem = NULL;
    if (!reader_finished(reader) || !members_read_request(bytes, &request)) {
        problem = "ERR syntax error";
    } else if (memcmp(&request.seeker.cluster, &secrets->cluster, sizeof(secrets->cluster)) != 0) {
        problem = "WRONGCLUSTER this node belongs to another cluster (cluster-id differs)";
    } else if (!proof_is_valid(secrets, PROOF_OF_SEEKER, challenge, bytes, proof)) {
        shard_trace_peer(shard, TRACE_OTHER_SECRET, shard->self, address);
        problem = MEMBERS_OTHER_SECRET;
    } else {
        problem = seeker_problem(shard, &request);
    }
    if (problem != NULL) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, problem);
        return;
    }
    if (!node_id_equal(request.seeker.member.id, MEMBERS_INQUIRY_ID)) {
        stage_heard(shard, &request.seeker.member);
    }
    answer_seeker(shard, request.seeker.member.id, bytes, origin);
}

static void commit(struct shard *shard, struct reader *reader, const struct origin *origin) {
    bool has_digest = read_u8(reader) != 0;
    uint64_t digest = read_u64(reader);
    stage_commit(shard, has_digest ? &digest : NULL, origin);
}

static void ask_for_change(struct shard *shard, struct view events, uint32_t deadline_ms, const struct origin *origin) {
    struct membership asked = {0};
    struct buffer marked = {0};
    const bool is_valid = membership_decode(events, &asked);
    zone_joins_mark(shard, asked.events, asked.count);
    membership_encode(&marked, &asked, 0);
    council_asked(shard, is_valid ? buffer_view(&marked) : events, deadline_ms, origin);
    buffer_release(&marked);
    membership_release(&asked);
}

void members_asked(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct reader reader = reader_of(operation->value);
    struct buffer text = {0};
    uint8_t question = read_u8(&reader);
    if (question == MEMBERS_STATUS) {
        describe(shard, true, &text);
        answer_text(shard, origin, &text);
    } else if (question == MEMBERS_LOG) {
        membership_encode(&text, &shard->roster->log, read_u64(&reader));
        answer_text(shard, origin, &text);
    } else if (question == MEMBERS_CHANGE) {
        ask_for_change(shard, read_bytes(&reader, reader_left(&reader)), operation->deadline_ms, origin);
    } else if (question == MEMBERS_FORCE) {
        origin_answer_problem(shard, origin, forced_removal_begin(shard, read_bytes(&reader, reader_left(&reader))));
    } else if (question == MEMBERS_STAGE) {
        origin_answer_problem(shard, origin, stage_add(shard, read_bytes(&reader, reader_left(&reader))));
    } else if (question == MEMBERS_UNSTAGE) {
        struct node_id id;
        read_into(&reader, id.bytes, sizeof(id.bytes));
        origin_answer_problem(shard, origin, stage_remove(shard, id));
    } else if (question == MEMBERS_COMMIT) {
        commit(shard, &reader, origin);
    } else if (question == MEMBERS_ACKNOWLEDGE_LOSS) {
        data_loss_acknowledge(shard);
        origin_answer_problem(shard, origin, NULL);
    } else if (question == MEMBERS_FINISH_UPGRADE) {
        cluster_version_finish_upgrade(shard, operation->deadline_ms, origin);
    } else if (question == MEMBERS_SEEK) {
        seek(shard, &reader, origin);
    } else {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR the request is malformed, or this node's version does not support it");
    }
}
