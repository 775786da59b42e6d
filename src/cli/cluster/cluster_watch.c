#include "cli/cluster/cluster_call.h"
#include "base/numbers.h"
#include "cli/units.h"
#include "server/system/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

enum { LOOK_EACH_MS = 200, PATIENCE_MS = 15000, BAR_WIDTH = 30, LINE_SIZE = 420, SHORT_ID = 8 };

/* Of all members, in this phase. */
struct progress {
    int64_t at_ms;
    uint64_t copied_bytes;
};

struct watching {
    const struct cluster_call *call;
    struct cluster_state *state;
    bool is_terminal;
    int64_t began_ms;
    uint64_t version; /* of what was seen last */
    struct progress first, latest;
    char rate[LINE_SIZE / 5];
    char speed[LINE_SIZE / 3]; /* the rate and the time left */
    json_t *most;              /* the full length of each member's bar, by id: the most partitions that it had left */
    size_t drawn;              /* lines, on a terminal */
    char last[LINE_SIZE];
};

/* To fill while the new owners come; to bring home when the old ones go. */
static uint64_t left_of(const json_t *member) {
    return cluster_number(member, "to-fill") + cluster_number(member, "former");
}

static uint64_t left_of_all(const struct watching *watching) {
    return cluster_number(watching->state->status, "partitions-left");
}

/* The rate is the average since the first bytes that were seen. The nodes estimate the time left themselves. */
static void measure(struct watching *watching) {
    struct progress now = {.at_ms = clock_now_ms()};
    const struct progress *first = &watching->first;
    FOR_EACH(member, cluster_list(watching->state, "members")) {
        now.copied_bytes += cluster_number(member, "copied-bytes");
    }
    if (first->copied_bytes == 0 || now.copied_bytes < watching->latest.copied_bytes) {
        watching->first = now;
        watching->rate[0] = '\0';
    } else if (now.copied_bytes > watching->latest.copied_bytes) {
        const uint64_t took_ms = (uint64_t)(now.at_ms - first->at_ms) + 1;
        (void)snprintf(watching->rate, sizeof(watching->rate), "; %s copied at %s/s",
                       units_of_bytes(now.copied_bytes).text,
                       units_of_bytes((now.copied_bytes - first->copied_bytes) * 1000 / took_ms).text);
    }
    watching->latest = now;
    const uint64_t ms_left = cluster_number(watching->state->status, "copy-ms-left");
    (void)snprintf(watching->speed, sizeof(watching->speed), "%s%s%s", watching->rate,
                   ms_left == 0 ? "" : ", done in about ",
                   ms_left == 0 ? "" : units_of_ms(max_u64(ms_left, 1000)).text);
}

static const char *meaning_of(const char *phase) {
    if (strcmp(phase, "gathering") == 0) {
        return "new and existing members connect to each other";
    }
    if (strcmp(phase, "joint") == 0) {
        return "new replicas fetch their data, reads still use the old ones";
    }
    if (strcmp(phase, "committed") == 0) {
        return "reads use the new replicas, writes go to old and new";
    }
    if (strcmp(phase, "settling") == 0) {
        return "old replicas hand off their data and delete it";
    }
    return "no data is moving";
}

struct waited {
    char text[LINE_SIZE / 3]; /* "": for nobody */
};

static struct waited waited_for(const struct watching *watching) {
    const char *id = cluster_text(watching->state->status, "waits-for");
    struct waited waited = {{0}};
    const json_t *member = cluster_member(watching->state, id);
    (void)snprintf(waited.text, sizeof(waited.text), "%.80s%s", member != NULL ? cluster_text(member, "client") : id,
                   member == NULL || cluster_is(member, "reachable") ? "" : ", which is unreachable");
    return waited;
}

static double seconds(const struct watching *watching) {
    return (double)(clock_now_ms() - watching->began_ms) / 1000;
}

/* ---- a terminal ---- */

static void draw_bar(struct watching *watching, const json_t *member) {
    char bar[BAR_WIDTH + 1];
    uint64_t left = left_of(member);
    uint64_t most = cluster_number(watching->most, cluster_text(member, "id"));
    most = left > most ? left : most;
    json_object_set_new(watching->most, cluster_text(member, "id"), json_integer((json_int_t)most));
    uint64_t done = most == 0 ? BAR_WIDTH : (most - left) * BAR_WIDTH / most;
    for (size_t i = 0; i < BAR_WIDTH; i++) {
        bar[i] = i < done ? '#' : '.';
    }
    bar[BAR_WIDTH] = '\0';
    printf("\r\033[K%-10.*s%-23s%-9s[%s] %llu of %llu partitions left\n", SHORT_ID, cluster_text(member, "id"),
           cluster_text(member, "client"), cluster_text(member, "state"), bar, (unsigned long long)left,
           (unsigned long long)most);
}

static void draw(struct watching *watching) {
    const char *phase = cluster_text(watching->state->status, "phase");
    if (watching->drawn > 0) {
        printf("\033[%zuA", watching->drawn);
    }
    if (watching->version != cluster_number(watching->state->status, "version")) {
        json_object_clear(watching->most); /* another phase, another thing to be done */
    }
    printf("\r\033[K%.1f s  version %llu, phase %s: %s\n", seconds(watching),
           (unsigned long long)cluster_number(watching->state->status, "version"), phase, meaning_of(phase));
    size_t lines = 1;
    FOR_EACH(member, cluster_list(watching->state, "members")) {
        draw_bar(watching, member);
        lines++;
    }
    struct waited waits = waited_for(watching);
    printf("\r\033[K%s%s\n", waits.text[0] == '\0' ? "" : "waiting for ", waits.text);
    printf("\r\033[K%llu partitions left%s\n", (unsigned long long)left_of_all(watching), watching->speed);
    printf("\033[J");
    watching->drawn = lines + 2;
}

/* ---- lines ---- */

static void print_line(struct watching *watching) {
    char line[LINE_SIZE];
    const char *phase = cluster_text(watching->state->status, "phase");
    struct waited waits = waited_for(watching);
    (void)snprintf(line, sizeof(line), "version %llu, phase %s: %s; %llu partitions left%s%s%s",
                   (unsigned long long)cluster_number(watching->state->status, "version"), phase, meaning_of(phase),
                   (unsigned long long)left_of_all(watching), watching->speed,
                   waits.text[0] == '\0' ? "" : "; waiting for ", waits.text);
    if (strcmp(line, watching->last) == 0) {
        return;
    }
    memcpy(watching->last, line, sizeof(line));
    printf("%6.1f s  %s\n", seconds(watching), line);
}

static void print_json(struct watching *watching) {
    json_t *value = json_pack("{s:I, s:s, s:b, s:I, s:I, s:I, s:s}", "version",
                              (json_int_t)cluster_number(watching->state->status, "version"), "phase",
                              cluster_text(watching->state->status, "phase"), "settled",
                              cluster_is(watching->state->status, "settled"), "left", (json_int_t)left_of_all(watching),
                              "copied-bytes", (json_int_t)watching->latest.copied_bytes, "copy-ms-left",
                              (json_int_t)cluster_number(watching->state->status, "copy-ms-left"), "waits-for",
                              cluster_text(watching->state->status, "waits-for"));
    char *line = json_dumps(value, JSON_COMPACT);
    if (line != NULL && strncmp(line, watching->last, sizeof(watching->last)) != 0) {
        (void)snprintf(watching->last, sizeof(watching->last), "%s", line);
        printf("%s\n", line);
    }
    free(line);
    json_decref(value);
}

static void show(struct watching *watching) {
    measure(watching);
    if (watching->call->json) {
        print_json(watching);
    } else if (watching->is_terminal) {
        draw(watching);
    } else {
        print_line(watching);
    }
    (void)fflush(stdout);
    watching->version = cluster_number(watching->state->status, "version");
}

/* ---- the whole ---- */

static bool is_over(const struct watching *watching) {
    return cluster_is(watching->state->status, "settled") &&
           strcmp(cluster_text(watching->state->status, "phase"), "rest") == 0;
}

/* Only looks: nothing of the change depends on whether anybody does. */
int cluster_watch(const struct cluster_call *call) {
    struct watching watching = {
        .call = call, .state = call->state, .is_terminal = isatty(STDOUT_FILENO) == 1, .began_ms = clock_now_ms()};
    watching.most = json_object();
    int64_t heard_ms = clock_now_ms();
    int code = EXIT_CODE_OK;
    while (code == EXIT_CODE_OK || clock_now_ms() < heard_ms + PATIENCE_MS) {
        if (code == EXIT_CODE_OK) {
            heard_ms = clock_now_ms();
            show(&watching);
        }
        if (code == EXIT_CODE_OK && is_over(&watching)) {
            break;
        }
        uv_sleep(LOOK_EACH_MS);
        code = cluster_state_read(call->state, true);
    }
    if (code != EXIT_CODE_OK) {
        command_complain(call->command,
                         "%s stopped answering; the change continues, and you can watch it through another member",
                         call->address.text);
    }
    json_decref(watching.most);
    return code;
}
