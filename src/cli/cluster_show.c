#include "cli/cluster_call.h"
#include "cli/cluster_state.h"
#include "cli/findings.h"
#include "cli/information.h"
#include "cli/troubles.h"
#include "cli/login.h"
#include "cli/units.h"
#include "ring/picture.h"
#include "wire/release.h"

#include <stdio.h>
#include <stdlib.h>

enum { SHORT_ID = 8, PICTURE_WIDTH = 64, PROBE_TIMEOUT_MS = 1000 };

static const char *const health_name = "local-health";

/* ---- verdicts, which INFO has ---- */

/* Adds to each member what the asked node's detector says of it. */
static int add_verdicts(struct cluster_state *state) {
    struct buffer text;
    buffer_init(&text);
    if (!information_ask(&state->client, "members", CLUSTER_TIMEOUT_MS, &text)) {
        command_complain(state->command, "%s", state->client.error);
        buffer_release(&text);
        return EXIT_CODE_UNREACHABLE;
    }
    char *at = (char *)(text.data + text.begin);
    json_int_t health = (json_int_t)information_number(at, "local_health", 0);
    json_object_set_new(state->status, health_name, json_integer(health));
    const char *line;
    while ((line = information_next_member(&at)) != NULL) {
        struct member_text id = information_field(line, "id");
        size_t index;
        json_t *member;
        json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
            if (strcmp(cluster_text(member, "id"), id.text) == 0) {
                json_int_t heard_ms = strtoll(information_field(line, "heard_ms").text, NULL, 10);
                json_int_t since_ms = strtoll(information_field(line, "since_ms").text, NULL, 10);
                json_object_set_new(member, "verdict", json_string(information_field(line, "state").text));
                json_object_set_new(member, "verdict-for-ms", json_integer(since_ms));
                json_object_set_new(member, "heard-ms", json_integer(heard_ms));
            }
        }
    }
    buffer_release(&text);
    return EXIT_CODE_OK;
}

/* ---- versions ---- */

/* Returns the release that the member reports for itself, or an unknown one if it does not answer. */
static struct release ask_release(const json_t *member) {
    struct release release = {""};
    struct address address;
    struct client client;
    struct buffer text;
    client_init(&client);
    buffer_init(&text);
    if (address_parse(cluster_text(member, "client"), &address) && login_connect(&client, &address, PROBE_TIMEOUT_MS) &&
        information_ask(&client, "members", PROBE_TIMEOUT_MS, &text)) {
        char *at = (char *)(text.data + text.begin);
        const char *line;
        while ((line = information_next_member(&at)) != NULL) {
            if (strcmp(information_field(line, "id").text, cluster_text(member, "id")) != 0) {
                continue;
            }
            (void)snprintf(release.text, sizeof(release.text), "%.*s", RELEASE_BYTES,
                           information_field(line, "version").text);
            if (release.text[0] == '\0') {
                release = release_of_protocol((uint16_t)strtoul(information_field(line, "protocol").text, NULL, 10));
            }
        }
    }
    buffer_release(&text);
    client_release(&client);
    return release;
}

/* A node older than 0.3.0 does not report the versions of the members, so each reachable member is asked directly. */
static void add_missing_versions(struct cluster_state *state) {
    size_t index;
    json_t *member;
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        if (json_object_get(member, "version") == NULL) {
            struct release release = cluster_is(member, "reachable") ? ask_release(member) : (struct release){""};
            json_object_set_new(member, "version", json_string(release_name(&release)));
        }
    }
}

/* ---- troubles ---- */

/* Of one that the asked node does not reach: what it says itself, if anything. */
static void probe(json_t *member) {
    struct address address;
    struct client client;
    struct buffer text;
    const char *problem =
        "is running, but the queried node cannot reach it: check the network between their peer ports";
    client_init(&client);
    buffer_init(&text);
    if (!address_parse(cluster_text(member, "client"), &address) ||
        !login_connect(&client, &address, PROBE_TIMEOUT_MS) ||
        !information_ask(&client, "health", PROBE_TIMEOUT_MS, &text)) {
        json_object_set_new(member, "problem", json_sprintf("is unreachable: %s", client.error));
    } else {
        bool loads = information_number((const char *)(text.data + text.begin), "gramme_health_loading", 0) != 0;
        json_object_set_new(member, "problem", json_string(loads ? trouble_of_error(VIEW("LOADING")).text : problem));
    }
    buffer_release(&text);
    client_release(&client);
}

static void add_problems(struct cluster_state *state) {
    size_t index;
    json_t *member;
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        if (!cluster_is(member, "reachable") && strcmp(cluster_text(member, "state"), "dead") != 0) {
            probe(member);
        }
    }
}

static void print_findings(const struct cluster_state *state) {
    size_t index;
    json_t *item;
    json_array_foreach(cluster_list(state, "findings"), index, item) {
        printf("%s: %s\n", finding_is_note(item) ? "note" : "WARNING", cluster_text(item, "text"));
    }
    json_array_foreach(cluster_list(state, "members"), index, item) {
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

/* `region` is empty in a cluster without regions. */
static void print_members(const struct cluster_state *state, const char *region) {
    size_t index;
    json_t *member;
    int width = 11;
    json_array_foreach(cluster_list(state, "members"), index, member) {
        int length = (int)strlen(cluster_text(member, "zone"));
        width = length > width ? length : width;
    }
    printf("%-10s%-23s%-*s %6s  %-8s%-9s%-9s%6s%9s%9s%9s%9s  %s\n", "member", "address", width, "zone", "weight",
           "state", "verdict", "reachable", "first", "replicas", "drained", "incoming", "outgoing", "version");
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        if (strcmp(cluster_text(member, "region"), region) != 0) {
            continue;
        }
        printf("%-10.*s%-23s%-*s %6llu  %-8s%-9s%-9s%6llu%9llu%9llu%9llu%9llu  %s\n", SHORT_ID,
               cluster_text(member, "id"), cluster_text(member, "client"), width, cluster_text(member, "zone"),
               (unsigned long long)cluster_number(member, "weight"), cluster_text(member, "state"),
               cluster_text(member, "verdict"), cluster_is(member, "reachable") ? "yes" : "no",
               (unsigned long long)cluster_number(member, "first-owned"),
               (unsigned long long)cluster_number(member, "replicas"),
               (unsigned long long)cluster_number(member, "drained"),
               (unsigned long long)cluster_number(member, "to-fill"),
               (unsigned long long)cluster_number(member, "former"), cluster_text(member, "version"));
    }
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

static const char *address_of(const struct cluster_state *state, const char *id) {
    size_t index;
    json_t *member;
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        if (strcmp(cluster_text(member, "id"), id) == 0) {
            return cluster_text(member, "client");
        }
    }
    return id;
}

/* Who is away is named before all others that are late. */
static void print_waited_for(const struct cluster_state *state) {
    const char *id = cluster_text(state->status, "waits-for");
    size_t index;
    json_t *member;
    bool is_away = false;
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        is_away = is_away || (strcmp(cluster_text(member, "id"), id) == 0 && !cluster_is(member, "reachable"));
    }
    if (id[0] != '\0') {
        printf("the change is waiting for %s %.*s%s\n", address_of(state, id), SHORT_ID, id,
               is_away ? ", which is unreachable: see the warning above" : "");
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

static void print_prepared(const struct cluster_state *state) {
    size_t index;
    json_t *node;
    print_waited_for(state);
    json_array_foreach((json_t *)cluster_list(state, "waiting"), index, node) {
        print_waiting(state, node);
    }
    json_array_foreach((json_t *)cluster_list(state, "staged"), index, node) {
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
    printf("local health of the queried node: %llu (0 is best, 8 is worst)\n",
           (unsigned long long)cluster_number(state->status, health_name));
}

static bool all_are_alive(const struct cluster_state *state) {
    size_t index;
    json_t *member;
    bool are = true;
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        are = are && strcmp(cluster_text(member, "verdict"), "alive") == 0;
    }
    return are;
}

static void print_json(json_t *value) {
    json_dumpf(value, stdout, JSON_COMPACT);
    putchar('\n');
}

int cluster_status(const struct cluster_call *call) {
    struct cluster_state state;
    cluster_state_init(&state, call->command, &call->address);
    int code = cluster_state_read(&state, false);
    code = code == EXIT_CODE_OK ? add_verdicts(&state) : code;
    if (code == EXIT_CODE_OK) {
        add_missing_versions(&state);
        add_problems(&state);
        json_object_set_new(state.status, "findings", findings_of_status(state.status));
    }
    if (code == EXIT_CODE_OK && call->json) {
        print_json(state.status);
    } else if (code == EXIT_CODE_OK) {
        print_head(&state);
        if (cluster_list(&state, "regions") != NULL) {
            print_regions(&state);
        } else {
            print_members(&state, "");
        }
        print_findings(&state);
        print_prepared(&state);
    }
    if (code == EXIT_CODE_OK && !all_are_alive(&state)) {
        code = EXIT_CODE_FAILURE;
    }
    cluster_state_release(&state);
    return code;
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
    struct buffer picture;
    size_t index;
    json_t *member;
    buffer_init(&picture);
    ENSURE(marks != NULL);
    json_array_foreach((json_t *)cluster_list(state, "members"), index, member) {
        (void)node_id_from_text(cluster_text(member, "id"), &marks[index].id);
        marks[index].text = !cluster_is(member, "reachable") ? "away" : cluster_text(member, "state");
    }
    struct picture_options options = {
        .width = PICTURE_WIDTH, .utf8 = terminal_has_utf8(), .marks = marks, .mark_count = count};
    picture_draw(&picture, ring, &options);
    (void)fwrite(picture.data + picture.begin, 1, buffer_size(&picture), stdout);
    buffer_release(&picture);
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
    print_json(whole);
    json_decref(whole);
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
    struct cluster_state state;
    struct membership log;
    struct ring *ring = NULL;
    membership_init(&log);
    cluster_state_init(&state, call->command, &call->address);
    int code = cluster_state_read(&state, false);
    code = code == EXIT_CODE_OK ? cluster_read_log(&state, &log, &ring) : code;
    if (code == EXIT_CODE_OK && call->json) {
        print_owners(&state, ring);
    } else if (code == EXIT_CODE_OK) {
        draw_regions(&state, ring);
    }
    ring_free(ring);
    membership_release(&log);
    cluster_state_release(&state);
    return code;
}
