/* Geospatial commands. As in Redis, a place is a member of a sorted set whose score is a geohash. A search reads the
 * score ranges of a few cells that cover its area, and checks each member that it finds there. */
#include "base/text/float_text.h"
#include "base/values/geohash.h"
#include "types/commands.h"
#include "types/sorted_sets/sorted_set.h"

/* ZADD can set a score that is not a geohash. Such a score is converted as Redis converts it on x86-64: modulo 2^64, or
 * to a fixed value if it is outside that range. */
static uint64_t number_of(const struct item *item) {
    double score = score_read(item->bytes);
    if (score < 0) {
        return score > -0x1p63 ? (uint64_t)(int64_t)score : 1ULL << 63;
    }
    return score < 0x1p64 ? (uint64_t)score : 0;
}

static struct place place_of(const struct item *item) {
    return geohash_place(number_of(item));
}

/* ---- arguments ---- */

static bool read_number(struct type_call *call, size_t argument, struct view problem, double *ret) {
    if (double_read(call->arguments[argument], ret)) {
        return true;
    }
    type_error(call, problem);
    return false;
}

static bool read_place(struct type_call *call, size_t argument, struct place *ret) {
    struct view problem = VIEW("ERR value is not a valid float");
    if (!read_number(call, argument, problem, &ret->longitude) ||
        !read_number(call, argument + 1, problem, &ret->latitude)) {
        return false;
    }
    if (!place_is_valid(*ret)) {
        char *longitude = arena_take(call->arena, FLOAT_TEXT_BYTES_MOST);
        char *latitude = arena_take(call->arena, FLOAT_TEXT_BYTES_MOST);
        const struct view pieces[] = {
            VIEW("ERR invalid longitude,latitude pair "),
            view_of(longitude, double_store_places(longitude, ret->longitude, 6)),
            VIEW(","),
            view_of(latitude, double_store_places(latitude, ret->latitude, 6)),
        };
        type_error_of(call, pieces, 4);
        return false;
    }
    return true;
}

static bool read_unit(struct type_call *call, size_t argument, double *ret_m) {
    static const struct {
        const char *name;
        double metres;
    } units[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (type_is(call, argument, view_of_string(units[i].name))) {
            *ret_m = units[i].metres;
            return true;
        }
    }
    type_error(call, VIEW("ERR unsupported unit provided. please use M, KM, FT, MI"));
    return false;
}

/* ---- replies ---- */

static void write_place(struct type_call *call, struct place place) {
    char text[FLOAT_TEXT_BYTES_MOST];
    resp_write_array(call->reply, 2);
    resp_write_double(call->reply, view_of(text, float_store(text, place.longitude)), call->protocol);
    resp_write_double(call->reply, view_of(text, float_store(text, place.latitude)), call->protocol);
}

static void write_distance(struct type_call *call, double distance) {
    char text[FLOAT_TEXT_BYTES_MOST];
    resp_write_bulk(call->reply, view_of(text, double_store_places(text, distance, 4)));
}

/* ---- single members ---- */

/* Converts each longitude and latitude to a score, and runs ZADD. */
static void type_geoadd(struct type_call *call) {
    size_t first = 2;
    bool only_new = false;
    bool only_present = false;
    for (; first < call->count; first++) {
        if (type_is(call, first, VIEW("nx"))) {
            only_new = true;
        } else if (type_is(call, first, VIEW("xx"))) {
            only_present = true;
        } else if (!type_is(call, first, VIEW("ch"))) {
            break;
        }
    }
    if (first == call->count || (call->count - first) % 3 != 0 || (only_new && only_present)) {
        type_syntax_error(call);
        return;
    }
    struct view *arguments = ARENA_ARRAY(call->arena, struct view, call->count);
    size_t count = first;
    memcpy(arguments, call->arguments, sizeof(*arguments) * first);
    for (size_t i = first; i < call->count; i += 3) {
        struct place place;
        if (!read_place(call, i, &place)) {
            return;
        }
        uint8_t *score = arena_take(call->arena, DECIMAL_BYTES_MOST);
        arguments[count++] = view_of(score, (size_t)(decimal_store(score, geohash_of(place)) - score));
        arguments[count++] = call->arguments[i + 2];
    }
    call->arguments = arguments;
    call->count = count;
    type_zadd(call);
}

static void type_geopos(struct type_call *call) {
    const struct collection *set = type_open(call, VALUE_SCORE);
    if (set == NULL) {
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count; i++) {
        const struct item *member = collection_find(set, call->arguments[i]);
        if (member == NULL) {
            resp_write_null_array(call->reply, call->protocol);
        } else {
            write_place(call, place_of(member));
        }
    }
}

static void type_geohash(struct type_call *call) {
    const struct collection *set = type_open(call, VALUE_SCORE);
    if (set == NULL) {
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count; i++) {
        const struct item *member = collection_find(set, call->arguments[i]);
        char text[GEOHASH_TEXT_BYTES];
        if (member == NULL) {
            resp_write_null(call->reply, call->protocol);
        } else {
            geohash_text(number_of(member), text);
            resp_write_bulk(call->reply, view_of(text, sizeof(text)));
        }
    }
}

static void type_geodist(struct type_call *call) {
    double unit_m = 1;
    if (call->count > 5) {
        type_syntax_error(call);
        return;
    }
    if (call->count == 5 && !read_unit(call, 4, &unit_m)) {
        return;
    }
    const struct collection *set = type_open(call, VALUE_SCORE);
    if (set == NULL) {
        return;
    }
    const struct item *from = collection_find(set, call->arguments[2]);
    const struct item *to = collection_find(set, call->arguments[3]);
    if (from == NULL || to == NULL) {
        resp_write_null(call->reply, call->protocol);
    } else {
        write_distance(call, place_distance_m(place_of(from), place_of(to)) / unit_m);
    }
}

/* ---- searching ---- */

enum search_form { SEARCH_BY_OPTIONS, SEARCH_AROUND_PLACE, SEARCH_AROUND_MEMBER };
enum search_middle { MIDDLE_NONE, MIDDLE_OF_MEMBER, MIDDLE_OF_PLACE };
enum search_shape { SHAPE_NONE, SHAPE_CIRCLE, SHAPE_BOX, SHAPE_POLYGON };

struct search {
    const struct collection *set;
    bool is_stored;
    enum search_middle from;
    struct place middle;
    enum search_shape shape;
    double radius_m;
    double width_m;
    double height_m;
    struct polygon polygon;
    double unit_m;
    int64_t limit; /* 0: none */
    bool is_any;   /* ANY: stop at the first matches */
    bool is_ascending;
    bool is_descending;
    bool with_distance;
    bool with_hash;
    bool with_place;
    bool stores_distance;
};

/* A missing member is not an error if the set is empty, because the search will find nothing. */
static bool read_member(struct type_call *call, size_t argument, struct search *search) {
    const struct item *member = collection_find(search->set, call->arguments[argument]);
    search->from = MIDDLE_OF_MEMBER;
    if (member != NULL) {
        search->middle = place_of(member);
    } else if (search->set->count > 0) {
        type_error(call, VIEW("ERR could not decode requested zset member"));
    }
    return !call->has_failed;
}

static bool read_circle(struct type_call *call, size_t argument, struct search *search) {
    search->shape = SHAPE_CIRCLE;
    if (!read_number(call, argument, VIEW("ERR need numeric radius"), &search->radius_m)) {
        return false;
    }
    if (search->radius_m < 0) {
        type_error(call, VIEW("ERR radius cannot be negative"));
        return false;
    }
    bool is_good = read_unit(call, argument + 1, &search->unit_m);
    search->radius_m *= search->unit_m;
    return is_good;
}

static bool read_box(struct type_call *call, size_t argument, struct search *search) {
    search->shape = SHAPE_BOX;
    if (!read_number(call, argument, VIEW("ERR need numeric width"), &search->width_m) ||
        !read_number(call, argument + 1, VIEW("ERR need numeric height"), &search->height_m)) {
        return false;
    }
    if (search->width_m < 0 || search->height_m < 0) {
        type_error(call, VIEW("ERR height or width cannot be negative"));
        return false;
    }
    bool is_good = read_unit(call, argument + 2, &search->unit_m);
    search->width_m *= search->unit_m;
    search->height_m *= search->unit_m;
    return is_good;
}

/* Returns how many arguments the number of vertices and the vertices take, or 0 after an error. */
static size_t read_polygon(struct type_call *call, size_t argument, struct search *search) {
    enum { VERTICES_MIN = 3, VERTICES_MAX = 10000 };
    int64_t count;
    if (!view_to_int64(call->arguments[argument], &count) || count > INT32_MAX) {
        type_error(call, VIEW("ERR invalid number of vertices"));
    } else if (count < VERTICES_MIN || (size_t)count > (call->count - argument - 1) / 2) {
        type_error(call, VIEW("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"));
    } else if (count > VERTICES_MAX) {
        type_error(call, VIEW("ERR a polygon can have at most 10000 vertices; simplify it, or search it in parts"));
    }
    if (call->has_failed) {
        return 0;
    }
    struct place *vertices = ARENA_ARRAY(call->arena, struct place, (size_t)count);
    for (size_t i = 0; i < (size_t)count; i++) {
        if (!read_place(call, argument + 1 + 2 * i, &vertices[i])) {
            return 0;
        }
    }
    search->shape = SHAPE_POLYGON;
    search->polygon = (struct polygon){vertices, (size_t)count};
    search->middle = polygon_centre(search->polygon);
    search->unit_m = 1;
    return 1 + 2 * (size_t)count;
}

static bool *find_flag(struct type_call *call, size_t argument, struct search *search) {
    const struct {
        struct view word;
        bool *flag;
    } flags[] = {
        {VIEW("withdist"), &search->with_distance},    {VIEW("withhash"), &search->with_hash},
        {VIEW("withcoord"), &search->with_place},      {VIEW("any"), &search->is_any},
        {VIEW("storedist"), &search->stores_distance},
    };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (type_is(call, argument, flags[i].word)) {
            return flags[i].flag == &search->stores_distance && !search->is_stored ? NULL : flags[i].flag;
        }
    }
    return NULL;
}

/* Reads an option of GEOSEARCH that gives the centre or the shape. Returns how many arguments it takes, or 0 if it is
 * another option or is invalid. */
static size_t read_where(struct type_call *call, size_t argument, struct search *search) {
    size_t behind = call->count - argument - 1;
    if (search->shape == SHAPE_POLYGON) { /* a polygon is both the centre and the shape */
        return 0;
    }
    if (behind >= 2 && search->shape == SHAPE_NONE && search->from == MIDDLE_NONE &&
        type_is(call, argument, VIEW("bypolygon"))) {
        const size_t taken = read_polygon(call, argument + 1, search);
        return taken > 0 ? 1 + taken : 0;
    }
    if (behind >= 1 && search->from != MIDDLE_OF_PLACE && type_is(call, argument, VIEW("frommember"))) {
        return read_member(call, argument + 1, search) ? 2 : 0;
    }
    if (behind >= 2 && search->from != MIDDLE_OF_MEMBER && type_is(call, argument, VIEW("fromlonlat"))) {
        search->from = MIDDLE_OF_PLACE;
        return read_place(call, argument + 1, &search->middle) ? 3 : 0;
    }
    if (behind >= 2 && search->shape != SHAPE_BOX && type_is(call, argument, VIEW("byradius"))) {
        return read_circle(call, argument + 1, search) ? 3 : 0;
    }
    if (behind >= 3 && search->shape != SHAPE_CIRCLE && type_is(call, argument, VIEW("bybox"))) {
        return read_box(call, argument + 1, search) ? 4 : 0;
    }
    return 0;
}

static size_t read_limit(struct type_call *call, size_t argument, struct search *search) {
    if (!type_integer(call, argument + 1, &search->limit)) {
        return 0;
    }
    if (search->limit <= 0) {
        type_error(call, VIEW("ERR COUNT must be > 0"));
        return 0;
    }
    return 2;
}

static size_t read_search_option(struct type_call *call, size_t argument, enum search_form form,
                                 struct search *search) {
    bool *flag = find_flag(call, argument, search);
    bool has_value = argument + 1 < call->count;
    if (flag != NULL && (flag != &search->stores_distance || form == SEARCH_BY_OPTIONS)) {
        *flag = true;
        return 1;
    }
    if (type_is(call, argument, VIEW("asc")) || type_is(call, argument, VIEW("desc"))) {
        search->is_ascending = type_is(call, argument, VIEW("asc"));
        search->is_descending = !search->is_ascending;
        return 1;
    }
    if (has_value && type_is(call, argument, VIEW("count"))) {
        return read_limit(call, argument, search);
    }
    if (form == SEARCH_BY_OPTIONS) {
        return read_where(call, argument, search);
    }
    bool is_storedist = type_is(call, argument, VIEW("storedist"));
    if (has_value && search->is_stored && (is_storedist || type_is(call, argument, VIEW("store")))) {
        search->stores_distance = is_storedist;
        return 2;
    }
    return 0;
}

static void name_error(struct type_call *call, const char *problem) {
    const struct view pieces[] = {VIEW("ERR exactly one of "), view_of_string(problem), VIEW(" can be specified for "),
                                  call->arguments[0]};
    type_error_of(call, pieces, 4);
}

static bool read_search(struct type_call *call, size_t argument, enum search_form form, struct search *search) {
    while (argument < call->count) {
        size_t taken = read_search_option(call, argument, form, search);
        if (taken == 0) {
            type_syntax_error(call);
            return false;
        }
        argument += taken;
    }
    if (search->is_stored && (search->with_distance || search->with_hash || search->with_place)) {
        TYPE_ERROR_OF(call,
                      form == SEARCH_BY_OPTIONS ? VIEW("ERR GEOSEARCHSTORE") : VIEW("ERR STORE option in GEORADIUS"),
                      VIEW(" is not compatible with WITHDIST, WITHHASH and WITHCOORD options"));
    } else if (search->from == MIDDLE_NONE && search->shape != SHAPE_POLYGON) {
        name_error(call, "FROMMEMBER or FROMLONLAT");
    } else if (search->shape == SHAPE_NONE) {
        name_error(call, "BYRADIUS and BYBOX");
    } else if (search->is_any && search->limit == 0) {
        type_error(call, VIEW("ERR the ANY argument requires COUNT argument"));
    }
    return !call->has_failed;
}

static int compare_downwards(const struct item *a, const struct item *b) {
    return item_compare_scores(b, a);
}

static bool has_enough(const struct search *search, const struct collection *found) {
    return search->is_any && found->count >= search->limit;
}

static uint32_t rank_of_geohash(const struct collection *set, uint64_t geohash) {
    return collection_rank(set, ORDER_BY_SCORE,
                           (struct element_bound){.side = BOUND_BEFORE_SCORE, .score = (double)geohash});
}

static bool is_inside(const struct search *search, struct place place, double distance_m) {
    if (search->shape == SHAPE_POLYGON) {
        pace(search->set->arena, PACE_COMPARISON * (search->polygon.count / 8));
        return polygon_contains(search->polygon, place);
    }
    return search->shape == SHAPE_CIRCLE ? distance_m <= search->radius_m
                                         : place_is_in_box(place, search->middle, search->width_m, search->height_m);
}

static size_t cover_area(const struct search *search, struct geohash_range ret_ranges[GEOHASH_RANGES_MAX]) {
    if (search->shape == SHAPE_POLYGON) {
        return polygon_cover(search->polygon, ret_ranges);
    }
    const bool is_circle = search->shape == SHAPE_CIRCLE;
    return geohash_cover(search->middle, is_circle ? 2 * search->radius_m : search->width_m,
                         is_circle ? 2 * search->radius_m : search->height_m, ret_ranges);
}

static void search_range(const struct search *search, struct geohash_range range, struct collection *found) {
    struct span span = {rank_of_geohash(search->set, range.from), rank_of_geohash(search->set, range.to)};
    struct collection_cursor cursor = collection_cursor(search->set, ORDER_BY_SCORE, span, FORWARDS);
    for (const struct item *item; !has_enough(search, found) && (item = collection_next(&cursor)) != NULL;) {
        struct place place = place_of(item);
        double distance_m = place_distance_m(search->middle, place);
        if (is_inside(search, place, distance_m)) {
            (void)collection_set(found, item->name, score_bytes(distance_m / search->unit_m, found->arena));
        }
    }
}

/* Returns the matching members in the order of the reply, with their distances as scores. */
static struct item_list find_places(struct type_call *call, const struct search *search) {
    struct collection *found = collection_new(VALUE_SCORE, call->now, call->arena);
    struct geohash_range ranges[GEOHASH_RANGES_MAX];
    size_t count = search->set->count == 0 ? 0 : cover_area(search, ranges);
    for (size_t i = 0; i < count && !has_enough(search, found); i++) {
        search_range(search, ranges[i], found);
    }
    struct item_list list = collection_list(found);
    bool wants_nearest = search->limit > 0 && !search->is_any;
    if (search->is_descending || search->is_ascending || wants_nearest) {
        list = item_list_sorted(list, search->is_descending ? compare_downwards : item_compare_scores, call->arena);
    }
    list.count = search->limit > 0 && search->limit < list.count ? (uint32_t)search->limit : list.count;
    return list;
}

/* The member with its geohash as its score. If the source misses the member, the run is discarded anyway. */
static const struct item *stored_member(const struct search *search, const struct item *found) {
    const struct item *member = collection_find(search->set, found->name);
    return member != NULL ? member : found;
}

static void write_found(struct type_call *call, const struct search *search, const struct item *found) {
    const struct item *member = search->with_hash || search->with_place ? stored_member(search, found) : found;
    size_t more = (size_t)search->with_distance + (size_t)search->with_hash + (size_t)search->with_place;
    if (more > 0) {
        resp_write_array(call->reply, 1 + more);
    }
    resp_write_bulk(call->reply, found->name);
    if (search->with_distance) {
        write_distance(call, score_read(found->bytes));
    }
    if (search->with_hash) {
        resp_write_integer(call->reply, (int64_t)number_of(member));
    }
    if (search->with_place) {
        write_place(call, place_of(member));
    }
}

static void reply_search(struct type_call *call, const struct search *search) {
    struct item_list found = find_places(call, search);
    resp_write_array(call->reply, found.count);
    for (uint32_t i = 0; i < found.count; i++) {
        write_found(call, search, item_list_at(found, i, call->arena));
    }
}

static void type_geosearch(struct type_call *call) {
    struct search search = {.set = type_open(call, VALUE_SCORE)};
    if (search.set != NULL && read_search(call, 2, SEARCH_BY_OPTIONS, &search)) {
        reply_search(call, &search);
    }
}

static void store_search(struct type_call *call, const struct search *search) {
    struct item_list found = find_places(call, search);
    struct collection *stored = type_replace(call, VALUE_SCORE);
    for (uint32_t i = 0; i < found.count; i++) {
        const struct item *member = search->stores_distance ? found.items[i] : stored_member(search, found.items[i]);
        (void)collection_set(stored, member->name, member->bytes);
    }
    resp_write_integer(call->reply, found.count);
}

static void type_geosearchstore(struct type_call *call) {
    struct search search = {.set = type_open_source(call, 0, VALUE_SCORE), .is_stored = true};
    if (search.set != NULL && read_search(call, 3, SEARCH_BY_OPTIONS, &search)) {
        store_search(call, &search);
    }
}

/* GEORADIUS and GEORADIUSBYMEMBER, whose centre and radius are at fixed positions. If the result is stored, the front
 * has inserted the destination before the key. */
static void search_around(struct type_call *call, enum search_form form, bool is_stored) {
    size_t centre = is_stored ? 3 : 2;
    size_t radius = centre + (form == SEARCH_AROUND_PLACE ? 2 : 1);
    struct search search = {.set = is_stored ? type_open_source(call, 0, VALUE_SCORE) : type_open(call, VALUE_SCORE),
                            .is_stored = is_stored};
    if (search.set == NULL) {
        return;
    }
    if (form == SEARCH_AROUND_PLACE) {
        search.from = MIDDLE_OF_PLACE;
        if (!read_place(call, centre, &search.middle)) {
            return;
        }
    } else if (!read_member(call, centre, &search)) {
        return;
    }
    /* GEORADIUSBYMEMBER in Redis does not check the radius if the key does not exist. */
    bool is_idle = form == SEARCH_AROUND_MEMBER && search.set->count == 0;
    search.shape = SHAPE_CIRCLE;
    if ((is_idle || read_circle(call, radius, &search)) && read_search(call, radius + 2, form, &search)) {
        (is_stored ? store_search : reply_search)(call, &search);
    }
}

static void type_georadius(struct type_call *call) {
    search_around(call, SEARCH_AROUND_PLACE, false);
}

static void type_georadius_store(struct type_call *call) {
    search_around(call, SEARCH_AROUND_PLACE, true);
}

static void type_georadiusbymember(struct type_call *call) {
    search_around(call, SEARCH_AROUND_MEMBER, false);
}

static void type_georadiusbymember_store(struct type_call *call) {
    search_around(call, SEARCH_AROUND_MEMBER, true);
}

/* ---- the table ---- */

#define COST_SEARCH  "O(log N + C log C) for C members in or near the area"
#define STORES       "With `STORE` or `STOREDIST`, runs as a transaction of one command."
#define RADIUS_FLAGS (COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_MOVABLE_KEYS)

static const struct type_command rows[] = {
    ON_KEY("geoadd", type_geoadd, TYPE_ADDS, -5, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_GEO,
           ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "3.2.0", "Sets the positions of members", COST_PER_ELEMENT,
           "If one member is moved concurrently in two places, the later position wins."),
    ON_KEY("geopos", type_geopos, TYPE_READS, -2, COMMAND_READONLY, GROUP_GEO, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "3.2.0", "Returns the longitude and latitude of members", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("geodist", type_geodist, TYPE_READS, -4, COMMAND_READONLY, GROUP_GEO, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "3.2.0", "Returns the distance between two members", COST_LOOKUP, NOTE_NONE),
    ON_KEY("geohash", type_geohash, TYPE_READS, -2, COMMAND_READONLY, GROUP_GEO, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "3.2.0", "Returns the geohash strings of members", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("geosearch", type_geosearch, TYPE_READS, -7, COMMAND_READONLY, GROUP_GEO, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "6.2.0", "Finds the members inside a circle, rectangle or polygon", COST_SEARCH,
           "`BYPOLYGON` follows Valkey, and takes up to 10,000 vertices."),
    ON_KEYS("geosearchstore", type_geosearchstore, TYPE_WRITES, ROUTE_KEYS, -8,
            COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_GEO, TWO_KEYS(KEY_OW | KEY_UPDATE),
            SECOND_KEY(KEY_RO | KEY_ACCESS), NULL, "6.2.0",
            "Stores the members found inside a circle, rectangle or polygon", COST_SEARCH, NOTE_ATOMIC),
    ON_KEYS("georadius", type_georadius, TYPE_READS, ROUTE_STORE_OPTION, -6, RADIUS_FLAGS, GROUP_GEO,
            ONE_KEY(KEY_RO | KEY_ACCESS), STORE_OPTION(6), NULL, "3.2.0",
            "Finds the members within a radius of a position", COST_SEARCH, STORES),
    ON_KEYS("georadiusbymember", type_georadiusbymember, TYPE_READS, ROUTE_STORE_OPTION, -5, RADIUS_FLAGS, GROUP_GEO,
            ONE_KEY(KEY_RO | KEY_ACCESS), STORE_OPTION(5), NULL, "3.2.0",
            "Finds the members within a radius of another member", COST_SEARCH, STORES),
    ON_KEY("georadius_ro", type_georadius, TYPE_READS, -6, COMMAND_READONLY, GROUP_GEO, ONE_KEY(KEY_RO | KEY_ACCESS),
           NULL, "3.2.10", "The read-only form of GEORADIUS", COST_SEARCH, NOTE_NONE),
    ON_KEY("georadiusbymember_ro", type_georadiusbymember, TYPE_READS, -5, COMMAND_READONLY, GROUP_GEO,
           ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "3.2.10", "The read-only form of GEORADIUSBYMEMBER", COST_SEARCH,
           NOTE_NONE),
    INTERNAL("gramme.radius", type_georadius_store, TYPE_WRITES),
    INTERNAL("gramme.radiusbymember", type_georadiusbymember_store, TYPE_WRITES),
};

const struct type_table geo_commands = TYPE_TABLE(rows);
