/* Places on the earth as numbers: 26 halvings of the longitudes and 26 of the latitudes, a bit of each in turn. So what
 * is close together mostly has numbers that are, and a double holds them exactly. The latitudes are those of the maps
 * of the web, up to some 85 degrees. The numbers are Redis' own: data can go from one to the other.
 *
 * Source: Niemeyer's geohash; distances by the haversine formula, on a sphere of Redis' size. */
#ifndef GRAMME_BASE_VALUES_GEOHASH_H
#define GRAMME_BASE_VALUES_GEOHASH_H

#include <stddef.h>
#include <stdint.h>

struct place {
    double longitude; /* degrees */
    double latitude;
};

enum { GEOHASH_TEXT_BYTES = 11 };

/* It lies where there are numbers. */
bool place_is_valid(struct place place);
uint64_t geohash_of(struct place place);
/* The middle of all places that have this number; of a greater one than there are, the utmost. */
struct place geohash_place(uint64_t geohash);
/* The number as geohash.org and others write it: of latitudes up to 90 degrees. Its last letter is always 0, since 52
 * bits make ten letters and a bit. */
void geohash_text(uint64_t geohash, char to[GEOHASH_TEXT_BYTES]);

double place_distance_m(struct place a, struct place b);
/* Whether the place is in the rectangle around that middle. */
bool place_is_in_box(struct place place, struct place middle, double width_m, double height_m);

/* The geohashes from `from` up to, but not including, `to`. */
struct geohash_range {
    uint64_t from;
    uint64_t to;
};

enum { GEOHASH_RANGES_MAX = 16 };

/* Finds ranges that hold every place in the box around `middle`, and so every place in a circle that fits in the box.
 * The ranges are ascending and do not overlap, and they also hold places outside the box. Returns their number. */
size_t geohash_cover(struct place middle, double width_m, double height_m,
                     struct geohash_range ret_ranges[GEOHASH_RANGES_MAX]);

/* The edges are straight lines on a map of longitudes and latitudes, and do not cross the 180th meridian. */
struct polygon {
    const struct place *vertices;
    size_t count; /* at least 1 */
};

/* The place on the sphere above the mean of the vertices. */
struct place polygon_centre(struct polygon polygon);
/* Uses the even-odd rule, so the edges may cross. */
bool polygon_contains(struct polygon polygon, struct place place);
/* Like geohash_cover(), for the polygon's bounding box. */
size_t polygon_cover(struct polygon polygon, struct geohash_range ret_ranges[GEOHASH_RANGES_MAX]);

#endif
