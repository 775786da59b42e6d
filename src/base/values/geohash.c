#include "base/values/geohash.h"

#include <math.h>

enum { STEPS = 26 };

#define LONGITUDE_MOST    180.0
#define LATITUDE_MOST     85.05112878
#define LATITUDE_MOST_ALL 90.0 /* of geohashes as text */
#define EARTH_RADIUS_M    6372797.560856
#define DEGREE            (3.14159265358979323846 / 180.0)

bool place_is_valid(struct place place) {
    return fabs(place.longitude) <= LONGITUDE_MOST && fabs(place.latitude) <= LATITUDE_MOST;
}

/* ---- numbers ---- */

/* In which of 2^26 equal parts from -most to most the degrees lie. */
static uint32_t part_of(double degrees, double most) {
    double part = (degrees + most) / (2 * most) * (double)(1U << STEPS);
    return (uint32_t)part;
}

static double middle_of(uint32_t part, double most) {
    double low = -most + (double)part / (double)(1U << STEPS) * (2 * most);
    double high = -most + (double)(part + 1) / (double)(1U << STEPS) * (2 * most);
    double middle = (low + high) / 2;
    return middle > most ? most : middle;
}

/* Latitudes have the lower bit of each pair. The utmost place of all makes one bit more than there are steps. */
static uint64_t mix(uint32_t latitude, uint32_t longitude) {
    uint64_t mixed = 0;
    for (int bit = 0; bit < 32; bit++) {
        mixed |= (uint64_t)(latitude >> bit & 1) << (2 * bit) | (uint64_t)(longitude >> bit & 1) << (2 * bit + 1);
    }
    return mixed;
}

static uint32_t every_other_bit(uint64_t mixed) {
    uint32_t bits = 0;
    for (int bit = 0; bit < 32; bit++) {
        bits |= (uint32_t)(mixed >> (2 * bit) & 1) << bit;
    }
    return bits;
}

uint64_t geohash_of(struct place place) {
    return mix(part_of(place.latitude, LATITUDE_MOST), part_of(place.longitude, LONGITUDE_MOST));
}

struct place geohash_place(uint64_t geohash) {
    return (struct place){
        .longitude = middle_of(every_other_bit(geohash >> 1), LONGITUDE_MOST),
        .latitude = middle_of(every_other_bit(geohash), LATITUDE_MOST),
    };
}

void geohash_text(uint64_t geohash, char to[GEOHASH_TEXT_BYTES]) {
    static const char letters[] = "0123456789bcdefghjkmnpqrstuvwxyz";
    struct place place = geohash_place(geohash);
    uint64_t bits = mix(part_of(place.latitude, LATITUDE_MOST_ALL), part_of(place.longitude, LONGITUDE_MOST));
    for (int i = 0; i < GEOHASH_TEXT_BYTES - 1; i++) {
        to[i] = letters[bits >> (2 * STEPS - 5 * (i + 1)) & 31];
    }
    to[GEOHASH_TEXT_BYTES - 1] = letters[0];
}

/* ---- distances ---- */

static double latitude_distance_m(double a, double b) {
    return EARTH_RADIUS_M * fabs(a * DEGREE - b * DEGREE);
}

double place_distance_m(struct place a, struct place b) {
    double across = sin((b.longitude * DEGREE - a.longitude * DEGREE) / 2);
    if (across == 0) {
        return latitude_distance_m(a.latitude, b.latitude);
    }
    double along = sin((b.latitude * DEGREE - a.latitude * DEGREE) / 2);
    double square = along * along + cos(a.latitude * DEGREE) * cos(b.latitude * DEGREE) * across * across;
    return 2 * EARTH_RADIUS_M * asin(sqrt(square));
}

bool place_is_in_box(struct place place, struct place middle, double width_m, double height_m) {
    struct place beside = {middle.longitude, place.latitude};
    return latitude_distance_m(place.latitude, middle.latitude) <= height_m / 2 &&
           place_distance_m(place, beside) <= width_m / 2;
}

/* ---- covering an area ---- */

/* Parts of one axis, from `first` to `last`. Longitudes wrap around, so there `last` may be 2^26 or more. */
struct parts {
    uint32_t first;
    uint32_t last;
};

/* Widens an area by more than one part, so that rounding never leaves a place out. */
#define MARGIN_DEGREES 1e-5

static struct parts latitude_parts(double middle, double reach) {
    return (struct parts){
        middle - reach > -LATITUDE_MOST ? part_of(middle - reach, LATITUDE_MOST) : 0,
        middle + reach < LATITUDE_MOST - MARGIN_DEGREES ? part_of(middle + reach, LATITUDE_MOST) : (1U << STEPS) - 1,
    };
}

/* By the haversine formula, two places within a distance d have sin(longitudes apart / 2) <= sin(d / 2R) / cos(L), if
 * neither is further from the equator than latitude L. */
static struct parts longitude_parts(double middle, double distance_m, double latitude_max) {
    double half_angle = distance_m / (2 * EARTH_RADIUS_M);
    double sine = half_angle < 90 * DEGREE ? sin(half_angle) / cos(latitude_max * DEGREE) : 1;
    if (sine > 0.99) {
        return (struct parts){0, (1U << STEPS) - 1};
    }
    double reach = 2 * asin(sine) / DEGREE + MARGIN_DEGREES;
    double west = middle - reach < -LONGITUDE_MOST ? middle - reach + 2 * LONGITUDE_MOST : middle - reach;
    return (struct parts){part_of(west, LONGITUDE_MOST), part_of(west + 2 * reach, LONGITUDE_MOST)};
}

/* The number of cells of 2^shift parts that the parts touch. */
static uint32_t count_cells(struct parts parts, int shift) {
    uint32_t count = (parts.last >> shift) - (parts.first >> shift) + 1;
    return count < 1U << (STEPS - shift) ? count : 1U << (STEPS - shift);
}

/* Joins ascending ranges that touch, and returns how many remain. */
static size_t join_ranges(struct geohash_range *ranges, size_t count) {
    size_t joined = 1;
    for (size_t i = 1; i < count; i++) {
        if (ranges[i].from == ranges[joined - 1].to) {
            ranges[joined - 1].to = ranges[i].to;
        } else {
            ranges[joined++] = ranges[i];
        }
    }
    return joined;
}

/* The places of a square cell share a prefix of their geohashes, so each cell is one range. This uses the smallest
 * cells of which GEOHASH_RANGES_MAX are enough. */
static size_t cover_parts(struct parts rows, struct parts columns,
                          struct geohash_range ret_ranges[GEOHASH_RANGES_MAX]) {
    int shift = 0;
    while ((uint64_t)count_cells(rows, shift) * count_cells(columns, shift) > GEOHASH_RANGES_MAX) {
        shift++;
    }
    size_t count = 0;
    for (uint32_t row = 0; row < count_cells(rows, shift); row++) {
        for (uint32_t column = 0; column < count_cells(columns, shift); column++) {
            uint32_t longitude = ((columns.first >> shift) + column) % (1U << (STEPS - shift));
            uint64_t cell = mix((rows.first >> shift) + row, longitude);
            struct geohash_range range = {cell << (2 * shift), (cell + 1) << (2 * shift)};
            size_t place = count++;
            for (; place > 0 && ret_ranges[place - 1].from > range.from; place--) {
                ret_ranges[place] = ret_ranges[place - 1];
            }
            ret_ranges[place] = range;
        }
    }
    return join_ranges(ret_ranges, count);
}

size_t geohash_cover(struct place middle, double width_m, double height_m,
                     struct geohash_range ret_ranges[GEOHASH_RANGES_MAX]) {
    double reach = height_m / 2 / EARTH_RADIUS_M / DEGREE + MARGIN_DEGREES;
    double latitude_max = fabs(middle.latitude) + reach < LATITUDE_MOST ? fabs(middle.latitude) + reach : LATITUDE_MOST;
    return cover_parts(latitude_parts(middle.latitude, reach),
                       longitude_parts(middle.longitude, width_m / 2, latitude_max), ret_ranges);
}

/* ---- polygons ---- */

struct place polygon_centre(struct polygon polygon) {
    double x = 0;
    double y = 0;
    double z = 0;
    for (const struct place *vertex = polygon.vertices; vertex < polygon.vertices + polygon.count; vertex++) {
        x += cos(vertex->latitude * DEGREE) * cos(vertex->longitude * DEGREE);
        y += cos(vertex->latitude * DEGREE) * sin(vertex->longitude * DEGREE);
        z += sin(vertex->latitude * DEGREE);
    }
    return (struct place){atan2(y, x) / DEGREE, atan2(z, sqrt(x * x + y * y)) / DEGREE};
}

/* Counts the edges that a line from the place to the east crosses. */
bool polygon_contains(struct polygon polygon, struct place place) {
    bool is_inside = false;
    struct place from = polygon.vertices[polygon.count - 1];
    for (size_t i = 0; i < polygon.count; i++) {
        const struct place to = polygon.vertices[i];
        if ((from.latitude > place.latitude) != (to.latitude > place.latitude)) {
            const double share = (place.latitude - from.latitude) / (to.latitude - from.latitude);
            is_inside ^= place.longitude < from.longitude + share * (to.longitude - from.longitude);
        }
        from = to;
    }
    return is_inside;
}

static struct parts parts_with(struct parts parts, double degrees, double most) {
    const uint32_t last_part = (1U << STEPS) - 1;
    const uint32_t part = part_of(degrees, most) < last_part ? part_of(degrees, most) : last_part;
    return (struct parts){part < parts.first ? part : parts.first, part > parts.last ? part : parts.last};
}

size_t polygon_cover(struct polygon polygon, struct geohash_range ret_ranges[GEOHASH_RANGES_MAX]) {
    struct parts rows = {UINT32_MAX, 0};
    struct parts columns = {UINT32_MAX, 0};
    for (size_t i = 0; i < polygon.count; i++) {
        rows = parts_with(rows, polygon.vertices[i].latitude, LATITUDE_MOST);
        columns = parts_with(columns, polygon.vertices[i].longitude, LONGITUDE_MOST);
    }
    return cover_parts(rows, columns, ret_ranges);
}
