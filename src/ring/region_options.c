#include "ring/region_options.h"

const char *const write_scope_names[] = {"local", "all-regions", NULL};
const char *const home_outage_names[] = {"refuse", "local", NULL};
const char *const failover_names[] = {"yes", "no", NULL};
const char *const region_option_names[] = {"write-scope", "home-region", "home-unreachable", "region-failover"};

static size_t index_of(struct view word, const char *const *names, size_t count) {
    size_t index = 0;
    while (index < count && !view_equal_ignoring_case(word, view_of_string(names[index]))) {
        index++;
    }
    return index;
}

size_t region_option_find(struct view name) {
    return index_of(name, region_option_names, REGION_OPTION_COUNT);
}

const char *region_option_text(const struct region_options *options, size_t option) {
    const char *const texts[] = {write_scope_names[options->scope], options->home[0] != '\0' ? options->home : "none",
                                 home_outage_names[options->outage], failover_names[options->failover]};
    return texts[option];
}

static bool set_home(struct region_options *options, struct view name) {
    memset(options->home, 0, sizeof(options->home));
    if (name.size == 0 || view_equal_ignoring_case(name, VIEW("none"))) {
        return true;
    }
    for (size_t i = 0; i < name.size && i < sizeof(options->home) - 1; i++) {
        options->home[i] = (char)(name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] - 'A' + 'a' : name.data[i]);
    }
    return strlen(options->home) == name.size && region_name_is_valid(options->home);
}

const char *region_option_set(struct region_options *options, size_t option, struct view value) {
    switch (option) {
    case REGION_OPTION_SCOPE:
        options->scope = (enum write_scope)index_of(value, write_scope_names, 2);
        return write_scope_names[options->scope] != NULL ? NULL : "local or all-regions";
    case REGION_OPTION_OUTAGE:
        options->outage = (enum home_outage)index_of(value, home_outage_names, 2);
        return home_outage_names[options->outage] != NULL ? NULL : "refuse or local";
    case REGION_OPTION_FAILOVER:
        options->failover = (enum failover)index_of(value, failover_names, 2);
        return failover_names[options->failover] != NULL ? NULL : "yes or no";
    default:
        return set_home(options, value) ? NULL : "the name of a region, or none";
    }
}

bool region_options_are_default(const struct region_options *options) {
    return options->scope == WRITE_SCOPE_LOCAL && options->outage == HOME_OUTAGE_REFUSE &&
           options->failover == FAILOVER_TO_NEAREST && options->home[0] == '\0';
}

void region_options_take(struct region_options *options, const struct region_options *from, unsigned which) {
    for (size_t option = 0; option < REGION_OPTION_COUNT; option++) {
        if ((which >> option & 1) != 0) {
            (void)region_option_set(options, option, view_of_string(region_option_text(from, option)));
        }
    }
}

void region_options_write(struct buffer *buffer, const struct region_options *options) {
    write_u8(buffer, (uint8_t)(options->scope | options->outage << 1 | options->failover << 2));
    write_sized(buffer, view_of_string(options->home));
}

struct region_options region_options_read(struct reader *reader) {
    const unsigned choices = read_u8(reader);
    const struct view home = read_sized(reader);
    struct region_options options = {.scope = (enum write_scope)(choices & 1),
                                     .outage = (enum home_outage)(choices >> 1 & 1),
                                     .failover = (enum failover)(choices >> 2 & 1)};
    reader->failed |= choices >> 3 != 0 || !set_home(&options, home) || !view_equal(home, view_of_string(options.home));
    return options;
}
