#include "links/addresses.h"

#include "shared/shard_state.h"

static struct member_addresses addresses_of_log(const struct shard *shard, struct member_index member) {
    const struct member *described = ring_member(shard->ring, member);
    struct member_addresses addresses;
    memcpy(addresses.client, described->client_address, sizeof(addresses.client));
    memcpy(addresses.peer, described->peer_address, sizeof(addresses.peer));
    return addresses;
}

static bool addresses_are_equal(const struct member_addresses *a, const struct member_addresses *b) {
    return view_equal(view_of_string(a->client), view_of_string(b->client)) &&
           view_equal(view_of_string(a->peer), view_of_string(b->peer));
}

struct member_addresses addresses_of(const struct shard *shard, struct member_index member) {
    const struct member_addresses *told = shard->addresses->told[member.value];
    return told != NULL ? *told : addresses_of_log(shard, member);
}

static void forget_addresses(struct shard *shard, struct member_addresses **place) {
    if (*place != NULL) {
        pool_give(&shard->addresses->pool, *place);
        *place = NULL;
    }
}

/* True when that is something else than what the place said before. */
static bool set_addresses(struct shard *shard, struct member_addresses **place, struct member_index member,
                          const struct member_addresses *addresses) {
    struct member_addresses of_log = addresses_of_log(shard, member);
    const struct member_addresses *before = *place != NULL ? *place : &of_log;
    if (addresses_are_equal(before, addresses)) {
        return false;
    }
    forget_addresses(shard, place);
    if (!addresses_are_equal(&of_log, addresses)) {
        *place = pool_take(&shard->addresses->pool);
        **place = *addresses;
    }
    return true;
}

/* `places`: those that the list is about, but for this node's own: it is where it is configured to be. */
static void read_list(struct shard *shard, struct view bytes, struct member_addresses **places) {
    struct reader list = reader_of(bytes);
    struct node_id id;
    struct member_addresses addresses;
    struct member_index member;
    while (addresses_list_next(&list, &id, &addresses)) {
        if (ring_find_member(shard->ring, id, &member)) {
            bool is_own = member_index_equal(member, shard->self);
            (void)set_addresses(shard, is_own ? &shard->addresses->told[member.value] : &places[member.value], member,
                                &addresses);
        }
    }
}

static struct member_addresses **places_new(struct shard *shard) {
    size_t capacity = shard_member_capacity(shard);
    struct member_addresses **places = ARENA_ZEROED(&shard->permanent, struct member_addresses *, capacity);
    return places;
}

void addresses_init(struct shard *shard) {
    struct addresses *addresses = shard->addresses;
    pool_init(&addresses->pool, sizeof(struct member_addresses), 4);
    addresses->told = places_new(shard);
    addresses->configured = places_new(shard);
    read_list(shard, shard->options.addresses, addresses->told);
    read_list(shard, shard->options.configured_addresses, addresses->configured);
    shard->options.addresses = (struct view){0}; /* lent for the start alone */
    shard->options.configured_addresses = (struct view){0};
}

void addresses_release(struct shard *shard) {
    pool_release(&shard->addresses->pool);
}

void addresses_drop(struct shard *shard, struct member_index member) {
    forget_addresses(shard, &shard->addresses->configured[member.value]);
}

const char *addresses_client(const struct shard *shard, struct member_index member) {
    const struct member_addresses *told = shard->addresses->told[member.value];
    return told != NULL ? told->client : ring_member(shard->ring, member)->client_address;
}

const char *addresses_peer(const struct shard *shard, struct member_index member) {
    const struct member_addresses *told = shard->addresses->told[member.value];
    return told != NULL ? told->peer : ring_member(shard->ring, member)->peer_address;
}

/* A cluster that was moved as a whole knows of nobody where it is, but the configuration may. */
const char *addresses_dial(const struct shard *shard, struct member_index member, uint32_t dials) {
    const struct addresses *addresses = shard->addresses;
    const struct member_addresses *configured = addresses->configured[member.value];
    bool is_told = addresses->told[member.value] != NULL;
    if (dials % 2 == 0 || (configured == NULL && !is_told)) {
        return addresses_peer(shard, member);
    }
    return configured != NULL ? configured->peer : ring_member(shard->ring, member)->peer_address;
}

void addresses_write(const struct shard *shard, struct buffer *list) {
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        const struct member_addresses *told = shard->addresses->told[index];
        if (told != NULL && index != shard->self.value) {
            addresses_list_add(list, ring_member(shard->ring, (struct member_index){index})->id, told);
        }
    }
}

bool addresses_learn(struct shard *shard, struct member_index member, const struct member_addresses *addresses) {
    const bool is_new = set_addresses(shard, &shard->addresses->told[member.value], member, addresses);
    shard->addresses->changes += is_new ? 1 : 0;
    return is_new;
}
