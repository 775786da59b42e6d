#include "base/numbers.h"
#include "cli/cluster/cluster_call.h"
#include "cli/cluster/findings.h"
#include "cli/information.h"
#include "cli/cluster/troubles.h"
#include "cli/units.h"
#include "cli/cluster/picture.h"
#include "wire/health/finding.h"
#include "wire/message.h"

#include <stdio.h>
#include <stdlib.h>

enum { SHORT_ID = 8, PICTURE_WIDTH = 64, PROBE_TIMEOUT_MS = 1000 };

static const char *const health_name = "local-health";

/* ---- verdicts, which INFO has ---- */

/* Adds to each member what the asked node's detector says of it. */
static int add_verdicts(struct cluster_state *state) {
    char *at = information_ask(&state->client, "members", CLUSTER_TIMEOUT_MS);
    if (at == NULL) {
        command_complain(state->command, "%s", state->client.error);
        return EXIT_CODE_UNREACHABLE;
    }
    json_int_t health = (json_int_t)information_number(at, "local_health", 0);
    json_object_set_new(state->status, health_name, json_integer(health));
    const char *line;
    while ((line = information_next_member(&at)) != NULL) {
        json_t *member = (json_t *)cluster_member(state, information_field(line, "id").text);
        if (member != NULL) {
            json_int_t heard_ms = strtoll(information_field(line, "heard_ms").text, NULL, 10);
            json_int_t since_ms = strtoll(information_field(line, "since_ms").text, NULL, 10);
            json_object_set_new(member, "verdict", json_string(information_field(line, "state").text));
            json_object_set_new(member, "verdict-for-ms", json_integer(since_ms));
            json_object_set_new(member, "heard-ms", json_integer(heard_ms));
        }
    }
    return EXIT_CODE_OK;
}

/* ---- troubles ---- */

/* Of one that the asked node does not reach: what it says itself, if anything. */
static void probe(json_t *member, const char *problem) {
    const struct information health = member_information(member, "health", PROBE_TIMEOUT_MS);
    if (health.text == NULL) {
        json_object_set_new(member, "problem", json_sprintf("is unreachable: %s", health.error));
    } else {
        bool loads = information_number(health.text, "gramme_health_loading", 0) != 0;
        json_object_set_new(member, "problem", json_string(loads ? trouble_of_error(VIEW("LOADING")).text : problem));
    }
    free(health.text);
}

/* A node with an older protocol has no finding for the upgraded members that it refuses. */
static const char *problem_if_running(const struct cluster_state *state, const json_t *member) {
    FOR_EACH(item, cluster_list(state, "findings")) {
        const char *name = cluster_text(item, "name");
        const bool is_refusal = strcmp(name, finding_name(FINDING_OLDER_RELEASE)) == 0 ||
                                strcmp(name, finding_name(FINDING_OTHER_SECRET)) == 0;
        if (is_refusal && strcmp(cluster_text(item, "member"), cluster_text(member, "client")) == 0) {
            return "is running";
        }
    }
    return cluster_number(state->status, "protocol") < PROTOCOL_VERSION_LEAST
               ? "is running, but the queried node has an older release than this program and cannot reach "
                 "it: " OLDER_RELEASE_ADVICE
               : "is running, but the queried node cannot reach it: check the network between their peer ports";
}

static void add_problems(struct cluster_state *state) {
    FOR_EACH(member, cluster_list(state, "members")) {
        if (member_is_unreachable(member)) {
            probe(member, problem_if_running(state, member));
        }
    }
}

static void print_findings(const struct cluster_state *state) {
    FOR_EACH(item, cluster_list(state, "findings")) {
        printf("%s: %s\n", finding_is_note(item) ? "note" : "WARNING", cluster_text(item, "text"));
    }
    FOR_EACH(item, cluster_list(state, "members")) {
        const char *problem = cluster_text(item, "problem");
        if (problem[0] != '\0') {
            printf("seen from this machine, %s %s\n", cluster_text(item, "client"), problem);
        }
    }
}

/* ---- status ---- */

static void print_head(const struct cluster_state *state) {
    printf("membership version %llu, phase %s%s; %llu partitions, %llu replicas; as seen by %s\n",
           (unsigned long long)cluster_number(state->status, "version"), cluster_text(state->status, "phase"),
           cluster_is(state->status, "settled") ? "" : " (a change is in progress: see 'gramme cluster watch')",
           (unsigned long long)cluster_number(state->status, "partitions"),
           (unsigned long long)cluster_number(state->status, "replicas"), state->address.text);
}

static const char *reachability(const json_t *member) {
    if (member_is_dead(member)) {
        return "declared dead";
    }
    if (!cluster_is(member, "reachable") && strcmp(cluster_text(member, "verdict"), "dead") == 0) {
        return "unreachable";
    }
    if (!cluster_is(member, "reachable") || strcmp(cluster_text(member, "verdict"), "alive") != 0) {
        return "not responding";
    }
    return cluster_text(member, "relayed-by")[0] != '\0' ? "relayed" : "reachable";
}

enum column {
    COLUMN_ID,
    COLUMN_ADDRESS,
    COLUMN_STATUS,
    COLUMN_LAST_SEEN,
    COLUMN_ZONE,
    COLUMN_WEIGHT,
    COLUMN_PARTITIONS,
    COLUMN_TO_COPY,
    COLUMN_TO_HAND_OFF,
    COLUMN_DISK,
    COLUMN_VERSION,
    COLUMN_COUNT,
};

static const struct {
    const char *title;
    bool is_number;
} columns[COLUMN_COUNT] = {
    [COLUMN_ID] = {"id", false},
    [COLUMN_ADDRESS] = {"address", false},
    [COLUMN_STATUS] = {"status", false},
    [COLUMN_LAST_SEEN] = {"last seen", false},
    [COLUMN_ZONE] = {"zone", false},
    [COLUMN_WEIGHT] = {"weight", true},
    [COLUMN_PARTITIONS] = {"partitions", true},
    [COLUMN_TO_COPY] = {"to copy", true},
    [COLUMN_TO_HAND_OFF] = {"to hand off", true},
    [COLUMN_DISK] = {"disk used", true},
    [COLUMN_VERSION] = {"version", false},
};

static json_t *cell_of_count(const json_t *member, const char *name, const char *unit) {
    const unsigned long long count = cluster_number(member, name);
    return count == 0 ? json_string("") : json_sprintf("%llu%s", count, unit);
}

static json_t *cell_of_silence(const json_t *member) {
    const json_int_t heard_ms = json_integer_value(json_object_get(member, "heard-ms"));
    return member_is_unreachable(member) && heard_ms > 0 ? json_sprintf("%s ago", units_of_ms((uint64_t)heard_ms).text)
                                                         : json_string("");
}

/* Returns a new array with a string for each column, which is empty if there is nothing to show. */
static json_t *row_of(const json_t *member) {
    const char *state = cluster_text(member, "state");
    const bool is_moving = strcmp(state, "member") != 0 && !member_is_dead(member);
    json_t *const cells[COLUMN_COUNT] = {
        [COLUMN_ID] = json_sprintf("%.*s", SHORT_ID, cluster_text(member, "id")),
        [COLUMN_ADDRESS] = json_string(cluster_text(member, "client")),
        [COLUMN_STATUS] = json_sprintf("%s%s%s", reachability(member), is_moving ? ", " : "", is_moving ? state : ""),
        [COLUMN_LAST_SEEN] = cell_of_silence(member),
        [COLUMN_ZONE] = json_string(cluster_text(member, "zone")),
        [COLUMN_WEIGHT] = cell_of_count(member, "weight", ""),
        [COLUMN_PARTITIONS] = json_sprintf("%llu", (unsigned long long)cluster_number(member, "replicas")),
        [COLUMN_TO_COPY] = cell_of_count(member, "to-fill", ""),
        [COLUMN_TO_HAND_OFF] = cell_of_count(member, "former", ""),
        [COLUMN_DISK] = cluster_is(member, "reachable") ? cell_of_count(member, "disk-percent", "%") : json_string(""),
        [COLUMN_VERSION] = json_string(cluster_text(member, "version")),
    };
    json_t *row = json_array();
    for (size_t column = 0; column < COLUMN_COUNT; column++) {
        json_array_append_new(row, cells[column] != NULL ? cells[column] : json_string(""));
    }
    return row;
}

static const char *cell_text(const json_t *row, size_t column) {
    return row == NULL ? columns[column].title : json_string_value(json_array_get(row, column));
}

/* NULL stands for the row of titles. A column of width 0 is left out. */
static void print_row(const json_t *row, const int widths[COLUMN_COUNT]) {
    for (size_t column = 0; column < COLUMN_COUNT; column++) {
        const char *text = cell_text(row, column)[0] != '\0' ? cell_text(row, column) : "-";
        if (column == COLUMN_COUNT - 1) {
            printf("%s\n", text);
        } else if (widths[column] > 0) {
            printf("%*s  ", columns[column].is_number ? widths[column] : -widths[column], text);
        }
    }
}

static void insert_by_address(json_t *rows, json_t *row) {
    size_t at = json_array_size(rows);
    while (at > 0 &&
           strverscmp(cell_text(json_array_get(rows, at - 1), COLUMN_ADDRESS), cell_text(row, COLUMN_ADDRESS)) > 0) {
        at--;
    }
    json_array_insert_new(rows, at, row);
}

/* `region` is empty in a cluster without regions. A column that is empty for all members is left out. */
static void print_members(const struct cluster_state *state, const char *region) {
    json_t *rows = json_array();
    int widths[COLUMN_COUNT] = {0};
    FOR_EACH(member, cluster_list(state, "members")) {
        if (strcmp(cluster_text(member, "region"), region) == 0) {
            insert_by_address(rows, row_of(member));
        }
    }
    FOR_EACH(row, rows) {
        for (size_t column = 0; column < COLUMN_COUNT; column++) {
            const size_t length = strlen(cell_text(row, column));
            const int width = length == 0 ? 0 : (int)max_u64(length, strlen(columns[column].title));
            widths[column] = width > widths[column] ? width : widths[column];
        }
    }
    print_row(NULL, widths);
    FOR_EACH(row, rows) {
        print_row(row, widths);
    }
    json_decref(rows);
}

static struct unit_text units_of_us(uint64_t us) {
    return units_of_ms((us + 999) / 1000);
}

static struct unit_text figure_of(const json_t *link, const char *name, struct unit_text (*format)(uint64_t value)) {
    return json_is_integer(json_object_get(link, name)) ? format(cluster_number(link, name))
                                                        : (struct unit_text){"unknown"};
}

static void print_regions(const struct cluster_state *state) {
    size_t index;
    json_t *item;
    int width = (int)strlen("from");
    json_array_foreach(cluster_list(state, "regions"), index, item) {
        const char *name = cluster_text(item, "name");
        width = (int)strlen(name) > width ? (int)strlen(name) : width;
        printf("\nregion %s: %s; replicas of each partition: %llu\n", name,
               cluster_number(item, "reachable") == 0 ? "unreachable" : cluster_text(item, "state"),
               (unsigned long long)cluster_number(item, "replicas"));
        print_members(state, name);
    }
    json_array_foreach(cluster_list(state, "region-links"), index, item) {
        if (index == 0) {
            printf("\n%-*s  %-*s%12s%14s%13s%13s\n", width, "from", width, "to", "round trip", "lag", "backlog",
                   "traffic/s");
        }
        printf("%-*s  %-*s%12s%14s%13s%13s\n", width, cluster_text(item, "from"), width, cluster_text(item, "to"),
               figure_of(item, "round-trip-us", units_of_us).text, figure_of(item, "lag-ms", units_of_ms).text,
               figure_of(item, "backlog-bytes", units_of_bytes).text,
               figure_of(item, "bytes-per-second", units_of_bytes).text);
    }
    putchar('\n');
}

/* Who is away is named before all others that are late. */
static void print_waited_for(const struct cluster_state *state) {
    const char *id = cluster_text(state->status, "waits-for");
    const json_t *member = cluster_member(state, id);
    const bool is_away = member != NULL && !cluster_is(member, "reachable");
    if (id[0] != '\0') {
        printf("the change is waiting for %s %.*s%s\n", member != NULL ? cluster_text(member, "client") : id, SHORT_ID,
               id, is_away ? ", which is unreachable: see the warning above" : "");
    }
}

static void print_waiting(const struct cluster_state *state, const json_t *node) {
    const char *zone = cluster_text(node, "zone");
    char region[MEMBER_ZONE_SIZE];
    (void)snprintf(region, sizeof(region), "%.*s", (int)strcspn(zone, "/"), zone);
    printf("waiting to join: %.*s  %s  zone %s, weight %llu ", SHORT_ID, cluster_text(node, "id"),
           cluster_text(node, "client"), zone, (unsigned long long)cluster_number(node, "weight"));
    if (cluster_list(state, "regions") == NULL || cluster_region_named(state->status, region) != NULL) {
        printf("(add it with 'gramme cluster join %.*s')\n", SHORT_ID, cluster_text(node, "id"));
    } else if (strchr(zone, '/') != NULL) {
        printf("(add its region with 'gramme cluster region add %s REPLICAS')\n", region);
    } else {
        printf("(its zone names no region: restart it with the zone REGION/%s)\n", zone);
    }
}

static void print_cluster_version(const struct cluster_state *state) {
    const unsigned long long version = cluster_number(state->status, "cluster-version");
    printf("cluster version: %llu%s\n", version,
           version < cluster_number(state->status, "protocol")
               ? " (a rollback is possible until you run 'gramme cluster finish-upgrade')"
               : "");
}

static void print_prepared(const struct cluster_state *state) {
    print_waited_for(state);
    FOR_EACH(node, cluster_list(state, "waiting")) {
        print_waiting(state, node);
    }
    FOR_EACH(node, cluster_list(state, "staged")) {
        if (strcmp(cluster_text(node, "change"), "replicas") == 0) {
            printf("staged: replicas %llu (see 'gramme cluster plan')\n",
                   (unsigned long long)cluster_number(node, "replicas"));
        } else if (strcmp(cluster_text(node, "change"), "region") == 0) {
            printf("staged: region %s (see 'gramme cluster plan')\n", cluster_text(node, "name"));
        } else {
            printf("staged: %s %.*s (see 'gramme cluster plan')\n", cluster_text(node, "change"), SHORT_ID,
                   cluster_text(node, "id"));
        }
    }
    print_cluster_version(state);
    if (cluster_number(state->status, health_name) > 0) {
        printf("local health of the queried node: %llu (0 is best, 8 is worst)\n",
               (unsigned long long)cluster_number(state->status, health_name));
    }
}

static bool all_are_alive(const struct cluster_state *state) {
    bool are = true;
    FOR_EACH(member, cluster_list(state, "members")) {
        are = are && strcmp(cluster_text(member, "verdict"), "alive") == 0;
    }
    return are;
}

int cluster_status(const struct cluster_call *call) {
    struct cluster_state *state = call->state;
    const int code = add_verdicts(state);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    add_problems(state);
    if (call->json) {
        cluster_print_json(json_incref(state->status));
    } else {
        print_head(state);
        if (cluster_list(state, "regions") != NULL) {
            print_regions(state);
        } else {
            print_members(state, "");
        }
        print_findings(state);
        print_prepared(state);
    }
    return all_are_alive(state) ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
}

/* ---- ring ---- */

static bool terminal_has_utf8(void) {
    static const char *const names[] = {"LC_ALL", "LC_CTYPE", "LANG"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *value = getenv(names[i]);
        if (value != NULL && value[0] != '\0') {
            return strstr(value, "UTF-8") != NULL || strstr(value, "utf8") != NULL;
        }
    }
    return false;
}

static void draw(const struct cluster_state *state, const struct ring *ring) {
    size_t count = json_array_size(cluster_list(state, "members"));
    struct picture_mark *marks = calloc(count + 1, sizeof(*marks));
    size_t index;
    json_t *member;
    ENSURE(marks != NULL);
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        (void)node_id_from_text(cluster_text(member, "id"), &marks[index].id);
        marks[index].text = !cluster_is(member, "reachable") ? "away" : cluster_text(member, "state");
    }
    struct picture_options options = {
        .width = PICTURE_WIDTH, .utf8 = terminal_has_utf8(), .marks = marks, .mark_count = count};
    picture_draw(stdout, ring, &options);
    free(marks);
}

/* Of each partition its owners, by id. */
static json_t *owners_of(const struct ring *ring) {
    json_t *partitions = json_array();
    for (uint32_t index = 0; index < ring_partition_count(ring); index++) {
        const struct member_index *list = ring_preference(ring, (struct partition){(uint16_t)index});
        json_t *owners = json_array();
        for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
            char id[NODE_ID_TEXT_SIZE];
            node_id_to_text(ring_member(ring, list[place])->id, id);
            json_array_append_new(owners, json_string(id));
        }
        json_array_append_new(partitions, owners);
    }
    return json_pack("{s:I, s:I, s:o}", "version", (json_int_t)ring_version(ring), "replicas",
                     (json_int_t)ring_replica_count(ring), "owners", partitions);
}

/* The top level has the placement of the queried node's region, and `regions` has that of each region. */
static void print_owners(const struct cluster_state *state, struct ring *ring) {
    json_t *regions = json_object();
    for (struct region region = {0}; ring_has_regions(ring) && region.value < ring_region_count(ring); region.value++) {
        struct ring *view = cluster_region_ring(ring, region);
        if (view != NULL) {
            json_object_set_new(regions, ring_region_name(ring, region), owners_of(view));
        }
        ring_free(view);
    }
    json_t *own = json_object_get(regions, cluster_text(state->status, "region"));
    json_t *whole = own != NULL ? json_copy(own) : owners_of(ring);
    if (ring_has_regions(ring)) {
        json_object_set(whole, "regions", regions);
    }
    cluster_print_json(whole);
    json_decref(regions);
}

static void draw_regions(const struct cluster_state *state, struct ring *ring) {
    const char *gap = "";
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        struct ring *view = cluster_region_ring(ring, region);
        if (view == NULL) {
            continue;
        }
        if (ring_has_regions(ring)) {
            printf("%sregion %s: ", gap, ring_region_name(ring, region));
            gap = "\n";
        }
        draw(state, view);
        ring_free(view);
    }
}

int cluster_ring(const struct cluster_call *call) {
    const int code = cluster_read_log(call->state);
    if (code == EXIT_CODE_OK && call->json) {
        print_owners(call->state, call->state->ring);
    } else if (code == EXIT_CODE_OK) {
        draw_regions(call->state, call->state->ring);
    }
    return code;
}
