#include "queries/census.h"

#include "base/mutant.h"
#include "coordinator/regions/region_choice.h"
#include "queries/barriers.h"
#include "routing/router.h"
#include "wire/operation.h"
#include "wire/operations/thread_question.h"
#include "links/gateway.h"
#include "links/impairment.h"
#include "links/lane.h"
#include "queries/commit_polls.h"
#include "regions/shipping_report.h"
#include "replica/sync/missed_writes.h"
#include "replica/sync/trees.h"
#include "ring/slot.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"

/* The token of a read is the id of its census, and the key's place among the unclear ones. */
enum { READS_AT_ONCE = 64 };

struct census {
    struct list_node link;
    uint64_t id;
    struct origin origin;
    enum share_question question;
    uint8_t database;
    uint32_t most;
    struct blob text;  /* THREADS: the question. KEYS: a pattern, or empty */
    struct ring *ring; /* retained: who owns what goes by one placement */
    bool is_for_other; /* node or module, which gets the answers as they are */
    struct instant deadline;
    struct position from;
    uint32_t end;          /* the first partition that is not wanted */
    uint32_t window;       /* partitions, from that one on */
    struct blob asked;     /* for each of them, bit i: its i-th owner was asked */
    struct blob verifiers; /* likewise: that one was asked only for its root */
    uint32_t waiting;      /* answers; one more while questions go out */
    struct buffer answers; /* sized shares; of THREADS sized answers */
    struct buffer unclear; /* the sized keys that are being read, because their latest copies have gaps */
    struct buffer read;    /* share entries of the keys that have been read */
    bool has_failed_read;
    bool was_busy; /* somebody who was asked */
    bool lacks_answer;
    bool needs_all;   /* see struct thread_rule */
    bool takes_first; /* the first of THREADS that tells anything is enough */
    bool is_answered; /* by that one: what the others say is only waited for */
};

static void on_answer(struct shard *shard, uint64_t id, const struct result *result);
static void on_read(struct shard *shard, uint64_t token, const struct result *result);

static const struct requester requester = {.answer = on_answer};
static const struct requester key_reader = {.answer = on_read, .traits = REQUESTER_IS_UNCOUNTED};

void census_init(struct shard *shard) {
    list_init(&shard->listing->censuses);
    pool_init(&shard->listing->census_pool, sizeof(struct census), 16);
}

static void release_buffers(struct census *census) {
    buffer_release(&census->answers);
    buffer_release(&census->unclear);
    buffer_release(&census->read);
}

void census_release(struct shard *shard) {
    LIST_DRAIN (struct census, census, link, &shard->listing->censuses) {
        release_buffers(census);
        ring_free(census->ring);
    }
    buffer_release(&shard->listing->question);
    pool_release(&shard->listing->census_pool);
}

static struct census *census_new(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                 enum share_question question) {
    const bool is_scan = question != SHARE_THREADS && origin->source.lane == NULL;
    struct census *census = pool_take(&shard->listing->census_pool);
    *census = (struct census){.id = ++shard->listing->next_id,
                              .origin = *origin,
                              .question = question,
                              .ring = ring_retain(is_scan ? region_choose_for_scan(shard) : shard->ring),
                              .deadline = instant_after_ms(shard_now(shard), operation->deadline_ms)};
    list_push_back(&shard->listing->censuses, &census->link);
    return census;
}

static void forget(struct shard *shard, struct census *census) {
    list_remove(&census->link);
    blob_give(&shard->blobs, &census->asked);
    blob_give(&shard->blobs, &census->verifiers);
    blob_give(&shard->blobs, &census->text);
    release_buffers(census);
    ring_free(census->ring);
    pool_give(&shard->listing->census_pool, census);
}

static void end(struct shard *shard, struct census *census, const struct result *result) {
    struct origin origin = census->origin;
    census->is_answered = true;
    if (census->waiting == 0) {
        forget(shard, census);
    }
    origin_answer(shard, &origin, result);
}

static void refuse(struct shard *shard, struct census *census, enum outcome outcome, const char *detail) {
    end(shard, census, &(struct result){.outcome = outcome, .detail = view_of_string(detail)});
}

/* ---- cursors ---- */

/* Of the bits of a place so many have room beside the partition. */
static uint32_t place_bits(const struct shard *shard) {
    return LISTING_CURSOR_BITS - (uint32_t)__builtin_ctz(ring_partition_count(shard->ring));
}

static struct position position_of_cursor(const struct shard *shard, uint64_t cursor) {
    uint32_t bits = place_bits(shard);
    uint64_t partition = cursor >> bits;
    uint32_t partitions = ring_partition_count(shard->ring);
    return (struct position){.partition = partition < partitions ? (uint32_t)partition : partitions,
                             .place = partition < partitions ? cursor << (64 - bits) : 0};
}

/* 0, the beginning, is also what comes behind the end. */
static uint64_t cursor_of_position(const struct shard *shard, struct position at) {
    uint32_t bits = place_bits(shard);
    bool is_end = at.partition >= ring_partition_count(shard->ring);
    return is_end ? 0 : (uint64_t)at.partition << bits | at.place >> (64 - bits);
}

/* The last position before it, or itself, that a cursor names. */
static struct position named_position(const struct shard *shard, struct position at) {
    uint32_t lower = 64 - place_bits(shard);
    return (struct position){at.partition, at.place >> lower << lower};
}

static bool is_before(struct position a, struct position b) {
    return a.partition != b.partition ? a.partition < b.partition : a.place < b.place;
}

/* ---- whom to ask ---- */

/* As many owners as a read asks where it asks most. */
static uint32_t owners_needed(const struct shard *shard, const struct census *census) {
    const struct keyspace_table *table = shard->options.keyspaces;
    uint32_t needed = 1;
    for (size_t index = 0; index < table->count; index++) {
        uint32_t quorum = table->keyspaces[index].read_quorum;
        needed = quorum > needed ? quorum : needed;
    }
    uint32_t owners = ring_replica_count(census->ring);
    return needed < owners ? needed : owners;
}

/* Any replica may be behind, so the first round asks enough of them to overlap every write, even if R is smaller. */
static uint32_t replicas_asked_first(const struct shard *shard, const struct census *census) {
    const struct keyspace_table *table = shard->options.keyspaces;
    uint32_t count = owners_needed(shard, census);
    for (size_t i = 0; i < table->count; i++) {
        const uint32_t overlapping = missed_writes_overlap(&table->keyspaces[i], ring_replica_count(census->ring));
        count = overlapping > count ? overlapping : count;
    }
    return census->question == SHARE_COUNT ? LIMIT_REPLICAS : count;
}

/* The cheapest replica comes first. One that gets a question anyway needs no message of its own. */
enum replica_rank : uint8_t { RANK_SELF, RANK_ASKED, RANK_HEALTHY, RANK_IMPAIRED, RANK_UNREACHABLE, RANKS };

/* What a member is to be asked in a round. The bitmaps are in scratch memory, and NULL while they are empty. */
struct question {
    uint8_t *asked;
    uint8_t *compared;
    enum replica_rank rank;
};

static enum replica_rank rank_of(const struct shard *shard, struct member_index member) {
    if (!peer_is_alive(shard, member)) {
        return RANK_UNREACHABLE;
    }
    if (peer_is_impaired(shard, member)) {
        return RANK_IMPAIRED;
    }
    return member_index_equal(member, shard->self) ? RANK_SELF : RANK_HEALTHY;
}

static struct question *questions_new(struct shard *shard, const struct census *census) {
    const size_t members = ring_member_count(census->ring);
    struct question *questions = ARENA_ARRAY(&shard->scratch, struct question, members);
    for (size_t i = 0; i < members; i++) {
        questions[i] = (struct question){.rank = rank_of(shard, (struct member_index){(uint16_t)i})};
    }
    return questions;
}

static inline void add_question(struct shard *shard, struct census *census, struct question *question, uint32_t index,
                                uint32_t place, bool is_verifier) {
    if (question->asked == NULL) {
        question->asked = ARENA_ZEROED(&shard->scratch, uint8_t, bitmap_bytes(census->window));
        question->compared = ARENA_ZEROED(&shard->scratch, uint8_t, bitmap_bytes(census->window));
        question->rank = question->rank == RANK_HEALTHY ? RANK_ASKED : question->rank;
    }
    bitmap_add(question->asked, index);
    census->asked.data[index] |= (uint8_t)(1 << place);
    if (is_verifier) {
        bitmap_add(question->compared, index);
        census->verifiers.data[index] |= (uint8_t)(1 << place);
    }
}

static const struct member_index *replicas_of(const struct census *census, uint32_t index) {
    return ring_preference(census->ring, (struct partition){(uint16_t)(census->from.partition + index)});
}

struct replica_demand {
    uint32_t needed;
    uint32_t wanted;  /* no fewer */
    uint32_t listing; /* any further replica is a verifier */
};

/* Asks `wanted` more reachable replicas, the cheapest first. An impaired one is asked only to make up the `needed`. */
static void choose_owners(struct shard *shard, struct census *census, struct question *questions, uint32_t index,
                          struct replica_demand demand) {
    constexpr uint32_t RANK_BITS = 8;
    static_assert(LIMIT_REPLICAS <= RANK_BITS && RANKS * RANK_BITS <= 64);
    const struct member_index *replicas = replicas_of(census, index);
    uint64_t candidates = 0; /* a bit for each, ordered by rank and then by place */
    for (uint32_t place = ring_replica_count(census->ring); place-- > 0;) {
        const uint64_t is_new = ~census->asked.data[index] >> place & 1;
        candidates |= is_new << (questions[replicas[place].value].rank * RANK_BITS + place);
    }
    for (uint32_t asked = 0; candidates != 0; asked++, candidates &= candidates - 1) {
        const uint32_t bit = (uint32_t)__builtin_ctzll(candidates);
        const uint32_t rank = bit / RANK_BITS;
        const uint32_t place = bit % RANK_BITS;
        if (rank == RANK_UNREACHABLE || asked >= (rank == RANK_IMPAIRED ? demand.needed : demand.wanted)) {
            return;
        }
        add_question(shard, census, &questions[replicas[place].value], index, place, asked >= demand.listing);
    }
}

/* Asks these verifiers for their keys. Each is asked once, and its root then counts no more. */
static void recall_verifiers(struct shard *shard, struct census *census, struct question *questions, uint32_t index,
                             uint8_t places) {
    ENSURE((places & ~census->verifiers.data[index]) == 0);
    census->verifiers.data[index] &= (uint8_t)~places;
    for (uint32_t left = places; left != 0; left &= left - 1) {
        const uint32_t place = (uint32_t)__builtin_ctz(left);
        add_question(shard, census, &questions[replicas_of(census, index)[place].value], index, place, false);
    }
}

/* ---- asking ---- */

static uint32_t left_ms(const struct shard *shard, const struct census *census) {
    const uint64_t now = shard_now(shard).ns;
    return census->deadline.ns > now ? (uint32_t)((census->deadline.ns - now) / NS_PER_MS) : 0;
}

static struct operation operation_of(struct shard *shard, const struct census *census, const struct share_ask *ask) {
    buffer_clear(&shard->listing->question);
    share_ask_encode(&shard->listing->question, ask);
    return (struct operation){
        .kind = OPERATION_LIST, .deadline_ms = left_ms(shard, census), .value = buffer_view(&shard->listing->question)};
}

static struct share_ask ask_of(const struct census *census, struct view asked) {
    return (struct share_ask){.question = census->question,
                              .database = census->database,
                              .most = census->most,
                              .first = (uint16_t)census->from.partition,
                              .place = census->from.place,
                              .asked = asked,
                              .text = blob_view(&census->text)};
}

/* What one node asks the threads of others. Nothing else is answered to them. */
struct thread_rule {
    enum thread_question question;
    bool takes_first;
    bool needs_all; /* it changes something, so it fails unless every thread that was asked has answered */
    bool reaches_all_regions;
    bool awaits_all_regions;
};

static const struct thread_rule thread_rules[] = {
    {.question = THREAD_CHANNELS},
    {.question = THREAD_TEXT, .reaches_all_regions = true},
    {.question = THREAD_NO_TEXTS, .needs_all = true, .reaches_all_regions = true},
    {.question = THREAD_TEXT_WANTED, .takes_first = true},
    {.question = THREAD_TEXTS_KNOWN},
    {.question = THREAD_LOADED_TEXTS},
    {.question = THREAD_KILL_SCRIPTS, .needs_all = true},
    {.question = THREAD_KILL_FUNCTIONS, .needs_all = true},
    {.question = THREAD_LONG_FUNCTION, .takes_first = true},
    {.question = THREAD_LIBRARY_WANTED, .takes_first = true},
    {.question = THREAD_CLIENTS},
    {.question = THREAD_KILL, .needs_all = true},
    {.question = THREAD_UNBLOCK, .needs_all = true},
    {.question = THREAD_PAUSE, .needs_all = true},
    {.question = THREAD_SETTING, .needs_all = true},
    {.question = THREAD_REWRITE, .needs_all = true},
    {.question = THREAD_RESETSTAT, .needs_all = true},
    {.question = THREAD_SLOW_RESET, .needs_all = true},
    {.question = THREAD_EVENTS_RESET, .needs_all = true},
    {.question = THREAD_DENIALS_RESET, .needs_all = true},
    {.question = THREAD_HOT_KEYS_RESET, .needs_all = true},
    {.question = THREAD_MASTER_NAME},
    {.question = THREAD_SHIPPING},
    {.question = THREAD_BARRIER},
    {.question = THREAD_COMMITS, .awaits_all_regions = true},
};

static const struct thread_rule *rule_of(struct view text) {
    for (size_t i = 0; text.size > 0 && i < sizeof(thread_rules) / sizeof(thread_rules[0]); i++) {
        if (thread_rules[i].question == text.data[0]) {
            return &thread_rules[i];
        }
    }
    return NULL;
}

static void follow_rule(struct census *census, const struct share_ask *ask) {
    const struct thread_rule *rule = ask->question == SHARE_THREADS ? rule_of(ask->text) : NULL;
    census->takes_first = rule != NULL && rule->takes_first;
    census->needs_all = rule != NULL && rule->needs_all;
}

static void answer_share(struct shard *shard, const struct share_ask *ask, const struct origin *origin);

/* Those shards of this node that have any of it. */
static void ask_shards(struct shard *shard, struct census *census, const struct share_ask *ask) {
    bool is_wanted[LIMIT_SHARDS] = {false};
    uint32_t unwanted = shard->options.shard_count;
    for (uint32_t index = 0; unwanted > 0 && index < 8 * ask->asked.size; index++) {
        if (bitmap_has(ask->asked, index)) {
            bool *flag = &is_wanted[shard_of_partition(shard, (struct partition){(uint16_t)(ask->first + index)})];
            unwanted -= *flag ? 0 : 1;
            *flag = true;
        }
    }
    struct origin origin = origin_of(&requester, census->id);
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        if (!is_wanted[index] && ask->question != SHARE_THREADS) {
            continue;
        }
        census->waiting++;
        if (index == shard->options.shard_index) {
            answer_share(shard, ask, &origin);
        } else {
            struct operation operation = operation_of(shard, census, ask);
            router_ask_shard(shard, &operation, &origin, index);
        }
    }
}

static void ask_member(struct shard *shard, struct census *census, struct member_index member,
                       const struct share_ask *ask) {
    if (member_index_equal(member, shard->self)) {
        ask_shards(shard, census, ask);
        return;
    }
    struct origin origin = origin_of(&requester, census->id);
    struct operation operation = operation_of(shard, census, ask);
    census->waiting++;
    router_ask_member(shard, &operation, &origin, member);
}

/* ---- putting together ---- */

/* What the answers so far come to, for each partition of the window; in scratch memory. */
struct tallies {
    uint8_t *told;      /* owners that told of it */
    uint8_t *sure;      /* of these, such as have all that they should */
    uint8_t *differing; /* bit i: the i-th replica is a verifier whose root no listing matches */
    struct position reached;
};

static void tally_bitmap(uint8_t *counts, uint32_t window, struct view bitmap) {
    for (uint32_t byte = 0; byte < min_u64(bitmap.size, bitmap_bytes(window)); byte++) {
        for (uint32_t bits = bitmap.data[byte]; bits != 0; bits &= bits - 1) {
            counts[8 * byte + (uint32_t)__builtin_ctz(bits)]++;
        }
    }
}

/* For each partition, the root of a replica that has listed all that it should have, or 0. */
static const uint64_t *listed_roots(struct shard *shard, const struct census *census) {
    uint64_t *listed = ARENA_ZEROED(&shard->scratch, uint64_t, census->window);
    struct reader answers = reader_of(buffer_view(&census->answers));
    for (struct share share; share_next(&answers, &share);) {
        struct reader roots = reader_of(share.roots);
        for (struct share_root root; share_next_root(&roots, &root);) {
            const uint32_t index = root.partition - census->from.partition;
            if (index < census->window && listed[index] == 0 && bitmap_has(share.sure, index)) {
                listed[index] = root.root;
            }
        }
    }
    return listed;
}

static void tally_verifiers(struct shard *shard, const struct census *census, struct tallies *tallies) {
    const uint64_t *listed = listed_roots(shard, census);
    uint8_t *counted = ARENA_ZEROED(&shard->scratch, uint8_t, census->window); /* a share may repeat a root */
    struct reader answers = reader_of(buffer_view(&census->answers));
    for (struct share share; share_next(&answers, &share);) {
        struct member_index author;
        struct reader roots = reader_of(ring_find_member(census->ring, share.author, &author) ? share.roots : VIEW(""));
        for (struct share_root root; share_next_root(&roots, &root);) {
            const uint32_t index = root.partition - census->from.partition;
            if (index >= census->window || bitmap_has(share.told, index)) {
                continue;
            }
            const uint8_t bit = ring_replica_bit(census->ring, (struct partition){root.partition}, author) &
                                census->verifiers.data[index] & (uint8_t)~counted[index];
            counted[index] |= bit;
            if (bit != 0 && root.root == listed[index]) {
                tallies->told[index]++;
                tallies->sure[index]++;
            } else {
                tallies->differing[index] |= bit;
            }
        }
    }
}

static struct tallies tallies_of(struct shard *shard, const struct census *census) {
    const size_t room = 8 * bitmap_bytes(census->window);
    struct tallies tallies = {.told = ARENA_ZEROED(&shard->scratch, uint8_t, room),
                              .sure = ARENA_ZEROED(&shard->scratch, uint8_t, room),
                              .differing = ARENA_ZEROED(&shard->scratch, uint8_t, room),
                              .reached.partition = census->from.partition + census->window};
    struct reader answers = reader_of(buffer_view(&census->answers));
    bool has_roots = false;
    for (struct share share; share_next(&answers, &share);) {
        tallies.reached = is_before(share.reached, tallies.reached) ? share.reached : tallies.reached;
        tally_bitmap(tallies.told, census->window, share.told);
        tally_bitmap(tallies.sure, census->window, share.sure);
        has_roots = has_roots || share.roots.size > 0;
    }
    if (has_roots) {
        tally_verifiers(shard, census, &tallies);
    }
    return tallies;
}

/* How many more replicas must tell of the partition. */
static uint32_t owners_missing(const struct census *census, const struct tallies *tallies, uint32_t index,
                               uint32_t needed) {
    bool is_told = tallies->sure[index] >= needed || tallies->told[index] == ring_replica_count(census->ring);
    return is_told ? 0 : needed - tallies->sure[index];
}

/* The middle one of the owners' counts, of two the greater: the one that is off lacks what the others have, or has not
 * heard of what they deleted. */
static uint64_t middle_count(uint64_t *counts, uint32_t count) {
    for (uint32_t index = 1; index < count; index++) {
        for (uint32_t at = index; at > 0 && counts[at] < counts[at - 1]; at--) {
            uint64_t less = counts[at];
            counts[at] = counts[at - 1];
            counts[at - 1] = less;
        }
    }
    return count == 0 ? 0 : counts[count / 2];
}

struct partition_counts {
    uint64_t stored[LIMIT_REPLICAS];
    uint32_t replicas;
    uint64_t expired; /* only the first replica counts these */
    uint64_t live;    /* at that replica */
};

static void take_count(struct partition_counts *counts, struct share_count count) {
    if ((count.partition & SHARE_COUNT_EXPIRED) == 0) {
        if (counts->replicas < LIMIT_REPLICAS) {
            counts->stored[counts->replicas++] = count.keys;
        }
    } else if (counts->replicas > 0 && count.keys <= counts->stored[counts->replicas - 1]) {
        counts->expired = count.keys;
        counts->live = counts->stored[counts->replicas - 1] - count.keys;
    }
}

/* The other replicas may have purged the expired keys already, and then they must not be subtracted again. */
static uint64_t live_count(struct partition_counts *counts) {
    uint64_t stored = middle_count(counts->stored, counts->replicas);
    if (stored >= counts->live + counts->expired) {
        return stored - counts->expired;
    }
    return stored < counts->live ? stored : counts->live;
}

static uint64_t keys_counted(struct shard *shard, const struct census *census, const struct tallies *tallies) {
    struct partition_counts *counts = ARENA_ZEROED(&shard->scratch, struct partition_counts, census->window);
    struct reader answers = reader_of(buffer_view(&census->answers));
    struct share share;
    uint64_t sum = 0;
    while (share_next(&answers, &share)) {
        struct reader entries = reader_of(share.entries);
        struct share_count count;
        while (share_next_count(&entries, &count)) {
            uint32_t index = (uint32_t)(count.partition & ~SHARE_COUNT_EXPIRED) - census->from.partition;
            if (index < census->window && (tallies->sure[index] == 0 || bitmap_has(share.sure, index))) {
                take_count(&counts[index], count);
            }
        }
    }
    for (uint32_t index = 0; census->from.partition + index < tallies->reached.partition; index++) {
        if (counts[index].replicas > 0) { /* the others that count have sent no entry, and stay at 0 */
            const uint32_t replicas = tallies->sure[index] > 0 ? tallies->sure[index] : tallies->told[index];
            counts[index].replicas = (uint32_t)min_u64(replicas, LIMIT_REPLICAS);
            sum += live_count(&counts[index]);
        }
    }
    return sum;
}

/* One key, as the latest copy has it. */
struct found {
    struct map_node node;
    struct share_key latest;
};

static bool is_better(const struct share_key *key, const struct share_key *other) {
    if (key->time != other->time) {
        return key->time > other->time;
    }
    return key->has_gaps != other->has_gaps ? other->has_gaps : key->is_shown;
}

static void take_key(struct shard *shard, struct map *keys, const struct share_key *key) {
    uint64_t hash = hash64(key->key, 0);
    MAP_FOR_EACH_MATCH (struct found, found, node, keys, hash) {
        if (view_equal(found->latest.key, key->key)) {
            found->latest = is_better(key, &found->latest) ? *key : found->latest;
            return;
        }
    }
    struct found *found = ARENA_ARRAY(&shard->scratch, struct found, 1);
    found->latest = *key;
    map_insert(keys, &found->node, hash);
}

/* A listing waits for no other region. Outside a key's home, it can miss the key's latest writes anyway. */
static bool is_read_in_region(const struct shard *shard, const struct census *census, struct view key) {
    const struct ring *ring = region_choose(shard, &(struct operation){.kind = OPERATION_READ, .key = key});
    return region_serving(ring).value == region_serving(census->ring).value;
}

/* Appends those that lie before the place that all have reached; returns how many. The keys that need a read go to
 * `unclear` instead. */
static uint64_t merge_keys(struct shard *shard, struct census *census, struct position reached, struct buffer *merged) {
    struct map keys;
    struct reader answers = reader_of(buffer_view(&census->answers));
    struct share share;
    uint64_t count = 0;
    map_init(&keys, 64);
    while (share_next(&answers, &share)) {
        struct reader entries = reader_of(share.entries);
        struct share_key key;
        while (share_next_key(&entries, &key)) {
            struct position at = {ring_partition_of_key(census->ring, key.key).value, trees_place(shard, key.key)};
            if (is_before(at, reached) || MUTANT(CENSUS_TELLS_BEYOND)) {
                take_key(shard, &keys, &key);
            }
        }
    }
    struct reader read = reader_of(buffer_view(&census->read));
    for (struct share_key key; share_next_key(&read, &key);) {
        take_key(shard, &keys, &key);
    }
    buffer_clear(&census->unclear);
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&keys, &cursor)) != NULL;) {
        const struct found *found = CONTAINER_OF(node, struct found, node);
        if (found->latest.has_gaps && is_read_in_region(shard, census, found->latest.key)) {
            write_sized(&census->unclear, found->latest.key);
        } else if (found->latest.is_shown) {
            listing_write_key(merged, found->latest.kind, found->latest.key);
            count++;
        }
    }
    map_release(&keys);
    return count;
}

static void answer(struct shard *shard, struct census *census, const struct listing_answer *told) {
    buffer_clear(&shard->encoded);
    listing_answer_encode(&shard->encoded, told);
    end(shard, census, &(struct result){.outcome = OUTCOME_DONE, .object = buffer_view(&shard->encoded)});
}

static void read_unclear_keys(struct shard *shard, struct census *census) {
    struct operation read = {.kind = OPERATION_READ, .deadline_ms = left_ms(shard, census)};
    if (census->has_failed_read || read.deadline_ms == 0) {
        refuse(shard, census, OUTCOME_REFUSED,
               "BUSY listing the keys failed because the replicas of a collection are catching up; retry shortly");
        return;
    }
    struct reader keys = reader_of(buffer_view(&census->unclear));
    census->waiting++;
    for (uint32_t place = 0; place < READS_AT_ONCE && reader_left(&keys) > 0; place++) {
        const struct origin origin = origin_of(&key_reader, census->id * READS_AT_ONCE + place);
        read.key = read_sized(&keys);
        census->waiting++;
        router_route(shard, &read, &origin);
    }
    on_answer(shard, census->id, NULL);
}

static void put_together(struct shard *shard, struct census *census, const struct tallies *tallies) {
    struct listing_answer told = {0};
    struct position reached = named_position(shard, tallies->reached);
    if (!is_before(census->from, reached)) {
        refuse(shard, census, OUTCOME_REFUSED,
               "BUSY listing the keys timed out because the disks of some nodes are slow; retry shortly");
        return;
    }
    told.cursor = reached.partition < census->end ? cursor_of_position(shard, reached) : 0;
    if (census->question == SHARE_COUNT) {
        told.count = keys_counted(shard, census, tallies);
    } else {
        buffer_clear(&shard->listing->question);
        told.count = merge_keys(shard, census, reached, &shard->listing->question);
        told.keys = buffer_view(&shard->listing->question);
        /* The window was chosen to have that many keys, and the shares name only those that match. */
        told.count = census->text.size > 0 && told.count < census->most ? census->most : told.count;
    }
    if (buffer_size(&census->unclear) > 0) {
        read_unclear_keys(shard, census);
    } else {
        answer(shard, census, &told);
    }
}

/* ---- rounds ---- */

static void refuse_short(struct shard *shard, struct census *census) {
    bool has_missing = false;
    for (size_t index = 0; index < ring_member_count(census->ring); index++) {
        struct member_index member = {(uint16_t)index};
        bool is_awaited = ring_is_awaited(census->ring, member) &&
                          ring_region_of(census->ring, member).value == region_serving(census->ring).value;
        has_missing = has_missing || (is_awaited && !peer_is_alive(shard, member));
    }
    if (census->was_busy) {
        refuse(shard, census, OUTCOME_BUSY, "");
    } else if (has_missing) {
        refuse(shard, census, OUTCOME_NOQUORUM, "");
    } else {
        refuse(shard, census, OUTCOME_REFUSED,
               "NOQUORUM some nodes are still catching up and may lack keys; retry shortly");
    }
}

struct round_plan {
    struct question *questions; /* by member */
    bool is_short;
    bool recalls_verifiers;
};

/* Nothing is needed of the partitions behind the place that all answers have reached. */
static struct round_plan plan_round(struct shard *shard, struct census *census, const struct tallies *tallies,
                                    bool is_first) {
    const uint32_t needed = owners_needed(shard, census);
    const struct replica_demand first = {needed, replicas_asked_first(shard, census),
                                         census->question == SHARE_KEYS ? 1 : LIMIT_REPLICAS};
    struct round_plan plan = {.questions = questions_new(shard, census)};
    for (uint32_t index = 0; is_before((struct position){census->from.partition + index, 0}, tallies->reached);
         index++) {
        uint32_t missing = owners_missing(census, tallies, index, needed);
        plan.is_short = plan.is_short || missing > 0;
        if (tallies->differing[index] != 0) {
            recall_verifiers(shard, census, plan.questions, index, tallies->differing[index]);
            missing -= (uint32_t)min_u64(missing, (uint64_t)__builtin_popcount(tallies->differing[index]));
            plan.recalls_verifiers = true;
        }
        if (missing > 0) {
            choose_owners(shard, census, plan.questions, index,
                          is_first ? first : (struct replica_demand){missing, missing, missing});
        }
    }
    return plan;
}

/* Asks the replicas that are still needed, or combines the answers if there are none. */
static void go_on(struct shard *shard, struct census *census) {
    const bool is_first = census->waiting == 0 && buffer_size(&census->answers) == 0;
    const struct tallies tallies = tallies_of(shard, census);
    const struct round_plan plan = plan_round(shard, census, &tallies, is_first);
    if (!plan.is_short && !plan.recalls_verifiers) {
        put_together(shard, census, &tallies);
        return;
    }
    if (plan.recalls_verifiers || (!is_first && impairment_suspects_peer(shard))) {
        /* A verifier has had no time to scan yet. A bad node may have used up the deadline, and must not fail the
         * listing. Each replica is asked for its keys only once. */
        census->deadline.ns =
            max_u64(census->deadline.ns, instant_after_ms(shard_now(shard), shard->options.deadline_ms).ns);
    }
    const size_t members = ring_member_count(census->ring);
    size_t index = 0;
    while (index < members && plan.questions[index].asked == NULL) {
        index++;
    }
    if (index == members || shard_now(shard).ns >= census->deadline.ns) {
        refuse_short(shard, census);
        return;
    }
    uint64_t id = census->id;
    census->waiting++;
    for (; index < members; index++) {
        if (plan.questions[index].asked != NULL) {
            struct share_ask ask = ask_of(census, view_of(plan.questions[index].asked, bitmap_bytes(census->window)));
            ask.compared = view_of(plan.questions[index].compared, ask.asked.size);
            ask_member(shard, census, (struct member_index){(uint16_t)index}, &ask);
        }
    }
    on_answer(shard, id, NULL);
}

static void conclude(struct shard *shard, struct census *census) {
    if (census->needs_all && census->lacks_answer) {
        refuse(shard, census, OUTCOME_REFUSED,
               "INDOUBT a node of this region did not answer, so the command may have taken effect only on the "
               "others; run it again");
    } else if (census->is_for_other) {
        struct view answers = arena_copy(&shard->scratch, buffer_view(&census->answers));
        end(shard, census, &(struct result){.outcome = OUTCOME_DONE, .object = answers});
    } else if (census->question == SHARE_THREADS && census->text.data[0] == THREAD_COMMITS) {
        struct view summary = commit_polls_summarize(shard, buffer_view(&census->answers));
        end(shard, census, &(struct result){.outcome = OUTCOME_DONE, .object = summary});
    } else if (census->question == SHARE_THREADS) {
        answer(shard, census, &(struct listing_answer){.keys = buffer_view(&census->answers)});
    } else {
        go_on(shard, census);
    }
}

static struct census *find(const struct shard *shard, uint64_t id) {
    LIST_FOR_EACH (struct census, census, link, &shard->listing->censuses) {
        if (census->id == id) {
            return census;
        }
    }
    return NULL;
}

static bool tells_anything(struct view answers) {
    struct reader threads = reader_of(answers);
    struct view of_thread;
    while (threads_read(&threads, &of_thread)) {
        if (of_thread.size > 0) {
            return true;
        }
    }
    return false;
}

static void on_answer(struct shard *shard, uint64_t id, const struct result *result) {
    struct census *census = find(shard, id);
    ENSURE(census != NULL && census->waiting > 0);
    bool is_good = result != NULL && result->outcome == OUTCOME_DONE;
    census->waiting--;
    if (census->is_answered) {
        if (census->waiting == 0) {
            forget(shard, census);
        }
        return;
    }
    if (is_good) {
        buffer_append_view(&census->answers, result->object);
    } else if (result != NULL) {
        census->lacks_answer = true;
        census->was_busy = census->was_busy || result->outcome == OUTCOME_BUSY;
    }
    if (census->waiting == 0 || (is_good && census->takes_first && tells_anything(result->object))) {
        conclude(shard, census);
    }
}

/* The result of a read overrides all copies of its key. */
static void on_read(struct shard *shard, uint64_t token, const struct result *result) {
    struct census *census = find(shard, token / READS_AT_ONCE);
    ENSURE(census != NULL);
    struct reader keys = reader_of(buffer_view(&census->unclear));
    for (uint64_t place = 0; place < token % READS_AT_ONCE; place++) {
        (void)read_sized(&keys);
    }
    struct object object = object_empty();
    if (result->outcome == OUTCOME_DONE &&
        (result->object.size == 0 || object_decode(result->object, &shard->scratch, &object))) {
        struct share_key entry = listing_describe(shard, read_sized(&keys), &object);
        entry.time = UINT64_MAX;
        entry.has_gaps = false;
        share_write_key(&census->read, &entry);
    } else {
        census->has_failed_read = true;
    }
    on_answer(shard, census->id, NULL);
}

/* ---- being asked ---- */

static void answer_question(struct shard *shard, const struct share_ask *ask, const struct origin *origin) {
    struct buffer answer = {0};
    bool is_known = rule_of(ask->text) != NULL;
    if (is_known && ask->text.data[0] == THREAD_SHIPPING) {
        shipping_report_write(shard, view_slice(ask->text, 1, ask->text.size - 1), &answer);
    } else if (is_known && ask->text.data[0] == THREAD_COMMITS) {
        commit_polls_report(shard, view_slice(ask->text, 1, ask->text.size - 1), &answer);
    } else if (is_known) {
        is_known = listeners_ask(shard, ask->text, &answer);
    }
    buffer_clear(&shard->encoded);
    write_sized(&shard->encoded, buffer_view(&answer));
    buffer_release(&answer);
    origin_answer(
        shard, origin,
        &(struct result){.outcome = is_known ? OUTCOME_DONE : OUTCOME_REFUSED, .object = buffer_view(&shard->encoded)});
}

static void answer_share(struct shard *shard, const struct share_ask *ask, const struct origin *origin) {
    if (ask->question == SHARE_THREADS && ask->text.size == 1 && ask->text.data[0] == THREAD_BARRIER) {
        barriers_begin(shard, origin);
    } else if (ask->question == SHARE_THREADS) {
        answer_question(shard, ask, origin);
    } else {
        listing_begin_share(shard, ask, origin);
    }
}

/* For another node: each of this one's shards. */
static void begin_for_other(struct shard *shard, const struct operation *operation, const struct share_ask *ask,
                            const struct origin *origin) {
    struct census *census = census_new(shard, operation, origin, ask->question);
    uint64_t id = census->id;
    census->is_for_other = true;
    follow_rule(census, ask);
    census->waiting = 1;
    ask_shards(shard, census, ask);
    on_answer(shard, id, NULL);
}

/* So many partitions that what is wanted should be in them, as far as this shard's own tell. */
static uint32_t window_of(const struct shard *shard, const struct census *census) {
    struct position from = census->from;
    uint32_t partitions = ring_partition_count(shard->ring);
    const uint64_t wanted = (uint64_t)census->most * (census->text.size > 0 ? STORAGE_SKIPS_PER_RECORD : 1);
    uint64_t known = 0;
    uint64_t keys = 0;
    for (uint32_t index = from.partition; index < partitions; index++) {
        uint64_t of_partition;
        known += trees_count_keys(shard, (struct partition){(uint16_t)index}, census->database, &of_partition) ? 1 : 0;
        keys += of_partition;
        uint32_t window = index + 1 - from.partition;
        if (known > 0 && keys * window / known >= wanted) {
            return window;
        }
    }
    return partitions - from.partition;
}

/* This node's threads in any case, even while it leaves. */
static void ask_all_threads(struct shard *shard, struct census *census, struct region region) {
    uint64_t id = census->id;
    struct share_ask ask = ask_of(census, (struct view){0});
    const struct thread_rule *rule = rule_of(ask.text);
    ENSURE(rule != NULL);
    follow_rule(census, &ask);
    census->waiting = 1;
    for (size_t index = 0; index < ring_member_count(census->ring); index++) {
        struct member_index member = {(uint16_t)index};
        bool is_self = member_index_equal(member, shard->self);
        if ((rule->awaits_all_regions || ring_region_of(census->ring, member).value == region.value) &&
            (is_self || peer_is_alive(shard, member))) {
            ask_member(shard, census, member, &ask);
        }
    }
    on_answer(shard, id, NULL);
}

void census_ask_region(struct shard *shard, struct region region, struct view question, const struct origin *origin) {
    struct census *census =
        census_new(shard, &(struct operation){.deadline_ms = shard->options.deadline_ms}, origin, SHARE_THREADS);
    census->is_for_other = true;
    census->text = blob_copy(&shard->blobs, question);
    ask_all_threads(shard, census, region);
}

static bool reaches_all_regions(const struct share_ask *ask) {
    const struct thread_rule *rule = ask->question == SHARE_THREADS ? rule_of(ask->text) : NULL;
    return rule != NULL && rule->reaches_all_regions;
}

static void send_to_other_regions(struct shard *shard, const struct census *census) {
    const struct share_ask ask = ask_of(census, (struct view){0});
    struct member_index gateway;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (reaches_all_regions(&ask) && gateway_find(shard, region, &gateway)) {
            struct operation operation = operation_of(shard, census, &ask);
            operation.deadline_ms = shard->options.deadline_ms;
            router_ask_member(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY}, gateway);
        }
    }
}

static void begin(struct shard *shard, const struct operation *operation, const struct listing_ask *ask,
                  const struct origin *origin) {
    enum share_question question = ask->question == LISTING_COUNT     ? SHARE_COUNT
                                   : ask->question == LISTING_THREADS ? SHARE_THREADS
                                                                      : SHARE_KEYS;
    struct census *census = census_new(shard, operation, origin, question);
    census->database = ask->database;
    census->most = ask->question == LISTING_RANDOM ? 1 : ask->most;
    if (question == SHARE_THREADS) {
        const bool polls_commits = ask->text.data[0] == THREAD_COMMITS;
        census->text = blob_copy(&shard->blobs, polls_commits ? commit_polls_add_region(shard, ask->text) : ask->text);
        send_to_other_regions(shard, census);
        ask_all_threads(shard, census, ring_home(shard->ring));
        return;
    }
    census->text = blob_copy(&shard->blobs, ask->text);
    census->from = position_of_cursor(shard, ask->cursor);
    if (ask->question == LISTING_RANDOM) {
        census->from.partition = (uint32_t)(ask->cursor % ring_partition_count(shard->ring));
        census->from.place = hash64(view_of(&ask->cursor, sizeof(ask->cursor)), 0);
    }
    census->end = ring_partition_count(shard->ring);
    if (ask->question == LISTING_SLOT) {
        census->from.partition = partition_of_slot(ask->slot, ring_partition_count(shard->ring)).value;
        census->end = census->from.partition + 1;
    }
    if (census->from.partition == census->end) {
        answer(shard, census, &(struct listing_answer){0}); /* a cursor of nobody: the end */
        return;
    }
    uint32_t all = census->end - census->from.partition;
    census->window = question == SHARE_COUNT || all == 1 ? all : window_of(shard, census);
    census->asked = blob_take(&shard->blobs, census->window);
    memset(census->asked.data, 0, census->window);
    census->verifiers = blob_copy(&shard->blobs, blob_view(&census->asked));
    go_on(shard, census);
}

static uint32_t shard_for(const struct shard *shard, const struct operation *operation) {
    struct listing_ask ask;
    bool is_of_node = listing_ask_decode(operation->value, &ask) && !ask.is_of_cluster;
    return is_of_node ? listing_shard(shard, &ask) : shard->options.shard_index;
}

static void serve(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct listing_ask ask;
    struct share_ask share;
    bool is_of_other = origin->source.lane != NULL;
    if (share_ask_decode(operation->value, &share)) {
        if (is_of_other && reaches_all_regions(&share) &&
            !ring_is_local(shard->ring, origin->source.lane->peer->member)) {
            census_ask_region(shard, ring_home(shard->ring), share.text, origin);
        } else if (is_of_other) {
            begin_for_other(shard, operation, &share, origin);
        } else {
            answer_share(shard, &share, origin);
        }
    } else if (is_of_other || !listing_ask_decode(operation->value, &ask)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR the request is malformed, or this node's version does not support it");
    } else if (ask.is_of_cluster) {
        begin(shard, operation, &ask, origin);
    } else {
        listing_begin(shard, &ask, origin);
    }
}

void census_asked(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    uint32_t to_shard = shard_for(shard, operation);
    if (to_shard == shard->options.shard_index) {
        serve(shard, operation, origin);
    } else {
        router_ask_shard(shard, operation, origin, to_shard);
    }
}
