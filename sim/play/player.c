#include "sim/play/player.h"

#include <stdarg.h>
#include <stdio.h>

void play_fail(struct player *player, const char *format, ...) {
    if (player->world.failed) {
        return;
    }
    char problem[440];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(problem, sizeof(problem), format, arguments);
    va_end(arguments);
    (void)snprintf(player->result->violation, sizeof(player->result->violation), "%.140s:%u: %s",
                   player->options->scenario_path, player->line_number, problem);
    player->world.failed = true;
}

void play_pass_ms(struct player *player, uint64_t ms) {
    world_run(&player->world, instant_after_ms(player->world.now, ms));
}

/* ---- names ---- */

static uint32_t find_variable(const struct player *player, struct view name) {
    uint32_t at = 0;
    while (at < player->variable_count && !view_equal(player->variables[at].name, name)) {
        at++;
    }
    return at;
}

struct view play_variable(const struct player *player, struct view name) {
    const uint32_t at = find_variable(player, name);
    return at < player->variable_count ? player->variables[at].value : VIEW("");
}

void play_set_variable(struct player *player, struct view name, struct view value) {
    const uint32_t at = find_variable(player, name);
    if (at == PLAY_NAMES_MAX) {
        play_fail(player, "a scenario can have at most %d variables", PLAY_NAMES_MAX);
        return;
    }
    player->variable_count += at == player->variable_count ? 1 : 0;
    player->variables[at] = (struct play_variable){arena_copy(&player->texts, name), arena_copy(&player->texts, value)};
}

static uint32_t find_name(const struct player *player, struct view name) {
    uint32_t at = 0;
    while (at < player->name_count && !view_equal(player->names[at].name, name)) {
        at++;
    }
    return at;
}

void play_name_node(struct player *player, struct view name, uint32_t index) {
    const uint32_t at = find_name(player, name);
    if (at == PLAY_NAMES_MAX || index >= SIM_NODES_MOST) {
        play_fail(player, "a scenario can have at most %d nodes with %d names", SIM_NODES_MOST, PLAY_NAMES_MAX);
        return;
    }
    player->name_count += at == player->name_count ? 1 : 0;
    player->names[at] = (struct play_node_name){arena_copy(&player->texts, name), index};
    world_trace(&player->world, "%.*s is node %u", VIEW_PRINTF(name), index);
}

/* ---- arguments ---- */

static struct view trimmed(struct view text) {
    while (text.size > 0 && text.data[0] <= ' ') {
        text = view_slice(text, 1, text.size - 1);
    }
    while (text.size > 0 && text.data[text.size - 1] <= ' ') {
        text.size--;
    }
    return text;
}

struct view play_take_until(struct view *line, const char *separator) {
    const struct view text = *line;
    const uint8_t *found = text.size > 0 ? memmem(text.data, text.size, separator, strlen(separator)) : NULL;
    const size_t before = found != NULL ? (size_t)(found - text.data) : text.size;
    const size_t taken = found != NULL ? before + strlen(separator) : before;
    *line = trimmed(view_slice(text, taken, text.size - taken));
    return trimmed(view_slice(text, 0, before));
}

struct view play_take_word(struct view *line) {
    return play_take_until(line, " ");
}

bool play_take_if(struct view *line, const char *word) {
    struct view rest = *line;
    const bool is_there = view_equal(play_take_word(&rest), view_of_string(word));
    *line = is_there ? rest : *line;
    return is_there;
}

uint64_t play_take_number(struct player *player, struct view *line) {
    const struct view word = play_take_word(line);
    uint64_t number = 0;
    if (!view_to_uint64(word, &number)) {
        play_fail(player, "'%.*s' is not a number", VIEW_PRINTF(word));
    }
    return number;
}

uint64_t play_take_duration_ms(struct player *player, struct view *line) {
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}};
    const struct view word = play_take_word(line);
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        struct view rest = word;
        const struct view digits = play_take_until(&rest, units[i].name);
        uint64_t number;
        if (rest.size == 0 && digits.size < word.size && view_to_uint64(digits, &number)) {
            return number * units[i].ms;
        }
    }
    play_fail(player, "'%.*s' is not a duration such as 20ms, 3s, 5m or 1h", VIEW_PRINTF(word));
    return 0;
}

struct node *play_take_node(struct player *player, struct view *line) {
    const struct view name = play_take_word(line);
    const uint32_t at = find_name(player, name);
    if (at == player->name_count) {
        play_fail(player, "'%.*s' is neither a node nor a verb", VIEW_PRINTF(name));
        return &player->cluster.nodes[0];
    }
    return &player->cluster.nodes[player->names[at].index];
}

uint32_t play_take_nodes(struct player *player, struct view *line, const char *separator) {
    struct view names = play_take_until(line, separator);
    uint32_t nodes = 0;
    if (view_equal(names, VIEW("*"))) {
        for (uint32_t i = 0; i < player->cluster.node_count; i++) {
            nodes |= node_takes_part(&player->cluster.nodes[i]) ? 1U << i : 0;
        }
        return nodes;
    }
    do {
        nodes |= 1U << play_take_node(player, &names)->index;
    } while (names.size > 0);
    return nodes;
}
