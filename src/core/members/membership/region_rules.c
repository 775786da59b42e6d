#include "members/membership/region_rules.h"

static struct view region_part(const char *zone) {
    struct view text = view_of_string(zone);
    return view_slice(text, 0, view_find(text, '/'));
}

/* Counts the events of that kind, and if `zone` is not NULL, only those in its region. */
static size_t count_events(const struct membership *asked, enum membership_kind kind, const char *zone) {
    size_t count = 0;
    for (const struct membership_event *event = asked->events; event < asked->events + asked->count; event++) {
        count +=
            event->kind == kind && (zone == NULL || view_equal(region_part(event->member.zone), region_part(zone)));
    }
    return count;
}

static bool is_serving(const struct ring *ring, const char *zone) {
    struct region region;
    return ring_region_of_zone(ring, zone, &region) && ring_region_state(ring, region) == REGION_SERVING;
}

static const char *declaration_problem(const struct ring *ring, const struct membership *asked, const char *name) {
    if (!ring_has_regions(ring)) {
        return asked->count - count_events(asked, MEMBERSHIP_MOVE, NULL) == 1
                   ? NULL
                   : "the existing members must first get a region name, in a change of its own: run 'gramme cluster "
                     "region name NAME'";
    }
    if (count_events(asked, MEMBERSHIP_REGION, name) > 1) {
        return "the change names one region twice";
    }
    if (is_serving(ring, name)) {
        return NULL;
    }
    if (count_events(asked, MEMBERSHIP_JOIN, name) == 0) {
        return "a new region needs members: let them join in the same change, with zones such as REGION/ZONE";
    }
    for (size_t i = 0; i < asked->count; i++) {
        if (asked->events[i].kind == MEMBERSHIP_LEAVE || membership_replaces(&asked->events[i])) {
            return "members cannot leave while a new region is filled; make two changes";
        }
    }
    return NULL;
}

static const char *join_problem(const struct ring *ring, const struct membership *asked,
                                const struct membership_event *join) {
    struct member_index before;
    struct region region;
    if (ring_find_member(ring, join->replaces, &before)) {
        bool stays =
            ring_region_of_zone(ring, join->member.zone, &region) && region.value == ring_region_of(ring, before).value;
        return stays ? NULL
                     : "a member and its replacement stay in one region, so the zone must begin with that region's "
                       "name and a slash";
    }
    return is_serving(ring, join->member.zone) || count_events(asked, MEMBERSHIP_REGION, join->member.zone) > 0
               ? NULL
               : "the zone of a new member must be REGION/ZONE, with one of the cluster's regions; 'gramme cluster "
                 "region add' creates another";
}

const char *region_rules_problem(const struct ring *ring, const struct membership *asked,
                                 const struct membership_event *event) {
    if (event->kind == MEMBERSHIP_REGION) {
        return declaration_problem(ring, asked, event->member.zone);
    }
    if (ring_has_regions(ring) && event->kind == MEMBERSHIP_REPLICAS) {
        return "each region has its own number of replicas: run 'gramme cluster region replicas NAME N'";
    }
    return ring_has_regions(ring) && event->kind == MEMBERSHIP_JOIN ? join_problem(ring, asked, event) : NULL;
}
