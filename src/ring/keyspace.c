#include "ring/keyspace.h"

#include "base/codec.h"
#include "base/ensure.h"
#include "ring/database.h"
#include "ring/regional_key.h"

const char *const consistency_names[] = {"eventual", "linearizable", NULL};
const char *const conflict_names[] = {"siblings", "lww", NULL};
const char *const durability_names[] = {"sync", "interval", "none", NULL};
const char *const policy_names[] = {"noeviction",      "allkeys-lru",  "allkeys-lfu",
                                    "allkeys-random",  "volatile-lru", "volatile-lfu",
                                    "volatile-random", "volatile-ttl", NULL};

struct view keyspace_prefix(const struct keyspace *keyspace) {
    return view_of(keyspace->prefix, keyspace->prefix_bytes);
}

void keyspace_table_init(struct keyspace_table *table) {
    memset(table, 0, sizeof(*table));
    table->keyspaces[0] = (struct keyspace){
        .read_quorum = 2, .write_quorum = 2, .conflict = CONFLICT_SIBLINGS, .durability = DURABILITY_SYNC};
    table->count = 1;
}

static struct keyspace *find(struct keyspace_table *table, struct view prefix) {
    for (size_t i = 0; i < table->count; i++) {
        if (view_equal(keyspace_prefix(&table->keyspaces[i]), prefix)) {
            return &table->keyspaces[i];
        }
    }
    return NULL;
}

bool keyspace_table_add(struct keyspace_table *table, const struct keyspace *keyspace) {
    if (table->count == LIMIT_KEYSPACES || keyspace->prefix_bytes > KEYSPACE_PREFIX_SIZE ||
        find(table, keyspace_prefix(keyspace)) != NULL) {
        return false;
    }
    table->keyspaces[table->count++] = *keyspace;
    return true;
}

const struct keyspace *keyspace_of_name(const struct keyspace_table *table, struct view name) {
    ENSURE(table->count > 0 && table->keyspaces[0].prefix_bytes == 0);
    const struct keyspace *best = &table->keyspaces[0];
    for (size_t i = 1; i < table->count; i++) {
        const struct keyspace *candidate = &table->keyspaces[i];
        if (candidate->prefix_bytes > best->prefix_bytes && view_starts_with(name, keyspace_prefix(candidate))) {
            best = candidate;
        }
    }
    return best;
}

const struct keyspace *keyspace_of_key(const struct keyspace_table *table, struct view key) {
    return keyspace_of_name(table, table->count == 1 ? key : database_strip(key));
}

bool keyspace_switches_key(const struct keyspace *keyspace, struct view key) {
    return keyspace->is_switching && !key_is_regional(key);
}

static void sort_by_prefix(const struct keyspace_table *table, const struct keyspace **sorted) {
    for (size_t i = 0; i < table->count; i++) {
        size_t at = i;
        struct view prefix = keyspace_prefix(&table->keyspaces[i]);
        for (; at > 0 && view_compare(keyspace_prefix(sorted[at - 1]), prefix) > 0; at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = &table->keyspaces[i];
    }
}

static void write_keyspace(struct buffer *buffer, const struct keyspace *keyspace) {
    write_sized(buffer, keyspace_prefix(keyspace));
    write_u8(buffer, keyspace->read_quorum);
    write_u8(buffer, keyspace->write_quorum);
    write_u8(buffer, keyspace->primary_read_quorum);
    write_u8(buffer, keyspace->primary_write_quorum);
    write_u8(buffer, (uint8_t)keyspace->conflict);
    write_u8(buffer, (uint8_t)keyspace->durability);
}

static bool read_keyspace(struct reader *reader, struct keyspace *ret_keyspace) {
    struct keyspace keyspace = {0};
    struct view prefix = read_sized(reader);
    keyspace.read_quorum = read_u8(reader);
    keyspace.write_quorum = read_u8(reader);
    keyspace.primary_read_quorum = read_u8(reader);
    keyspace.primary_write_quorum = read_u8(reader);
    keyspace.conflict = (enum conflict_rule)read_u8(reader);
    keyspace.durability = (enum durability)read_u8(reader);
    if (reader->failed || prefix.size > KEYSPACE_PREFIX_SIZE) {
        return false;
    }
    view_store(keyspace.prefix, prefix);
    keyspace.prefix_bytes = (uint8_t)prefix.size;
    *ret_keyspace = keyspace;
    return true;
}

/* These follow everything else, and only if they are used, because the digest of a stored table must not change. */
static void write_budget(struct buffer *buffer, const struct keyspace *keyspace) {
    write_u8(buffer, (uint8_t)keyspace->policy);
    write_varint(buffer, keyspace->max_bytes);
}

static void read_budget(struct reader *reader, struct keyspace *keyspace) {
    keyspace->policy = (enum eviction_policy)read_u8(reader);
    keyspace->max_bytes = read_varint(reader);
}

static bool keyspace_table_limits_memory(const struct keyspace_table *table) {
    for (size_t i = 0; i < table->count; i++) {
        if (keyspace_limits_memory(&table->keyspaces[i])) {
            return true;
        }
    }
    return false;
}

static bool has_region_options(const struct keyspace_table *table) {
    bool has_any = false;
    for (size_t i = 0; i < table->count; i++) {
        has_any = has_any || !region_options_are_default(&table->keyspaces[i].regions);
    }
    return has_any;
}

bool keyspace_table_has_linearizable(const struct keyspace_table *table) {
    bool has_any = false;
    for (size_t i = 0; i < table->count; i++) {
        has_any = has_any || keyspace_is_linearizable(&table->keyspaces[i]) || table->keyspaces[i].is_switching;
    }
    return has_any;
}

static bool has_quorum_section(const struct keyspace_table *table) {
    bool has_any = table->replicas != 0;
    for (size_t i = 0; i < table->count; i++) {
        has_any = has_any || table->keyspaces[i].is_read_quorum_fixed || table->keyspaces[i].is_write_quorum_fixed;
    }
    return has_any;
}

/* Each optional section of the encoding needs those before it. */
static bool has_consistency_section(const struct keyspace_table *table) {
    return keyspace_table_has_linearizable(table) || has_quorum_section(table);
}

static bool has_region_section(const struct keyspace_table *table) {
    return has_region_options(table) || has_consistency_section(table);
}

static bool keyspace_table_is_extended(const struct keyspace_table *table) {
    return keyspace_table_limits_memory(table) || has_region_section(table);
}

enum { SWITCHING_BIT = 1 << 7 };

static void write_consistency(struct buffer *buffer, const struct keyspace *keyspace) {
    write_u8(buffer, (uint8_t)((uint8_t)keyspace->consistency | (keyspace->is_switching ? SWITCHING_BIT : 0)));
}

static void read_consistency(struct reader *reader, struct keyspace *keyspace) {
    const uint8_t byte = read_u8(reader);
    keyspace->consistency = (enum consistency)(byte & ~SWITCHING_BIT);
    keyspace->is_switching = (byte & SWITCHING_BIT) != 0;
}

enum { READ_FIXED_BIT = 1 << 0, WRITE_FIXED_BIT = 1 << 1 };

static void write_quorum_section(struct buffer *buffer, const struct keyspace_table *table) {
    write_u8(buffer, table->replicas);
    for (const struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        write_u8(buffer, (uint8_t)((keyspace->is_read_quorum_fixed ? READ_FIXED_BIT : 0) |
                                   (keyspace->is_write_quorum_fixed ? WRITE_FIXED_BIT : 0)));
    }
}

static void read_quorum_section(struct reader *reader, struct keyspace_table *table) {
    table->replicas = read_u8(reader);
    for (struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        const uint8_t bits = read_u8(reader);
        keyspace->is_read_quorum_fixed = (bits & READ_FIXED_BIT) != 0;
        keyspace->is_write_quorum_fixed = (bits & WRITE_FIXED_BIT) != 0;
        reader->failed = reader->failed || bits > (READ_FIXED_BIT | WRITE_FIXED_BIT);
    }
    reader->failed = reader->failed || table->replicas > LIMIT_REPLICAS;
}

const char *keyspace_consistency_problem(const struct keyspace *keyspace) {
    if (!keyspace_is_linearizable(keyspace)) {
        return NULL;
    }
    if (keyspace_is_cache(keyspace)) {
        return "ERR a linearizable keyspace cannot evict keys, because each replica evicts on its own; use "
               "maxmemory-policy noeviction, or consistency eventual";
    }
    if (keyspace->conflict != CONFLICT_SIBLINGS) {
        return "ERR a linearizable keyspace has no concurrent writes to choose between; use conflict siblings, or "
               "consistency eventual";
    }
    if (keyspace->durability != DURABILITY_SYNC) {
        return "ERR a linearizable keyspace must not forget an acknowledged write; use durability sync, or consistency "
               "eventual";
    }
    if (keyspace->regions.outage != HOME_OUTAGE_REFUSE) {
        return "ERR only the home region can serve a linearizable keyspace; use home-unreachable refuse, or "
               "consistency "
               "eventual";
    }
    if (keyspace->regions.scope != WRITE_SCOPE_LOCAL) {
        return "ERR a linearizable keyspace commits in its home region alone; use write-scope local and WAIT, or "
               "consistency eventual";
    }
    return NULL;
}

void keyspace_make_linearizable(struct keyspace *keyspace) {
    keyspace->consistency = CONSISTENCY_LINEARIZABLE;
    keyspace->conflict = CONFLICT_SIBLINGS;
    keyspace->durability = DURABILITY_SYNC;
    keyspace->regions.outage = HOME_OUTAGE_REFUSE;
    keyspace->regions.scope = WRITE_SCOPE_LOCAL;
}

static bool is_legal(const struct keyspace *keyspace) {
    return keyspace->consistency <= CONSISTENCY_LINEARIZABLE && keyspace_consistency_problem(keyspace) == NULL &&
           keyspace->policy <= EVICT_VOLATILE_TTL && keyspace->read_quorum >= 1 &&
           keyspace->read_quorum <= LIMIT_REPLICAS && keyspace->write_quorum >= 1 &&
           keyspace->write_quorum <= LIMIT_REPLICAS && keyspace->primary_read_quorum <= keyspace->read_quorum &&
           keyspace->primary_write_quorum <= keyspace->write_quorum &&
           (keyspace->conflict == CONFLICT_SIBLINGS || keyspace->conflict == CONFLICT_LWW) &&
           (keyspace->durability == DURABILITY_SYNC || keyspace->durability == DURABILITY_INTERVAL ||
            keyspace->durability == DURABILITY_NONE);
}

void keyspace_table_encode(struct buffer *buffer, const struct keyspace_table *table) {
    write_varint(buffer, table->version);
    write_varint(buffer, table->count);
    for (size_t i = 0; i < table->count; i++) {
        write_keyspace(buffer, &table->keyspaces[i]);
    }
    for (size_t i = 0; i < table->count && keyspace_table_is_extended(table); i++) {
        write_budget(buffer, &table->keyspaces[i]);
    }
    for (size_t i = 0; i < table->count && has_region_section(table); i++) {
        region_options_write(buffer, &table->keyspaces[i].regions);
    }
    for (size_t i = 0; i < table->count && has_consistency_section(table); i++) {
        write_consistency(buffer, &table->keyspaces[i]);
    }
    if (has_quorum_section(table)) {
        write_quorum_section(buffer, table);
    }
}

bool keyspace_table_decode(struct view bytes, struct keyspace_table *ret_table) {
    struct reader reader = reader_of(bytes);
    struct keyspace_table table = {.version = read_varint(&reader)};
    uint64_t count = read_varint(&reader);
    for (uint64_t i = 0; i < count; i++) {
        struct keyspace keyspace;
        bool is_default = i == 0;
        if (!read_keyspace(&reader, &keyspace) || !is_legal(&keyspace) || is_default != (keyspace.prefix_bytes == 0) ||
            !keyspace_table_add(&table, &keyspace)) {
            return false;
        }
    }
    bool has_budgets = reader_left(&reader) > 0;
    for (size_t i = 0; has_budgets && i < table.count; i++) {
        read_budget(&reader, &table.keyspaces[i]);
        reader.failed = reader.failed || !is_legal(&table.keyspaces[i]);
    }
    bool has_regions = reader_left(&reader) > 0;
    for (size_t i = 0; has_regions && i < table.count; i++) {
        table.keyspaces[i].regions = region_options_read(&reader);
    }
    bool has_leaders = reader_left(&reader) > 0;
    for (size_t i = 0; has_leaders && i < table.count; i++) {
        read_consistency(&reader, &table.keyspaces[i]);
        reader.failed = reader.failed || !is_legal(&table.keyspaces[i]);
    }
    const bool has_quorums = reader_left(&reader) > 0;
    if (has_quorums) {
        read_quorum_section(&reader, &table);
    }
    if (!reader_finished(&reader) || count == 0 || has_budgets != keyspace_table_is_extended(&table) ||
        has_regions != has_region_section(&table) || has_leaders != has_consistency_section(&table) ||
        has_quorums != has_quorum_section(&table)) {
        return false;
    }
    *ret_table = table;
    return true;
}

/* ---- changes ---- */

struct keyspace_change keyspace_change_none(void) {
    return (struct keyspace_change){.keyspace = {.read_quorum = KEYSPACE_UNCHANGED,
                                                 .write_quorum = KEYSPACE_UNCHANGED,
                                                 .primary_read_quorum = KEYSPACE_UNCHANGED,
                                                 .primary_write_quorum = KEYSPACE_UNCHANGED,
                                                 .conflict = (enum conflict_rule)KEYSPACE_UNCHANGED,
                                                 .durability = (enum durability)KEYSPACE_UNCHANGED,
                                                 .policy = (enum eviction_policy)KEYSPACE_UNCHANGED,
                                                 .max_bytes = KEYSPACE_BYTES_UNCHANGED,
                                                 .consistency = (enum consistency)KEYSPACE_UNCHANGED}};
}

void keyspace_change_encode(struct buffer *buffer, const struct keyspace_change *change) {
    const bool has_consistency = !change->removes && (uint8_t)change->keyspace.consistency != KEYSPACE_UNCHANGED;
    const bool has_regions = !change->removes && (change->region_options != 0 || has_consistency);
    write_u8(buffer, change->removes ? 1 : 0);
    write_keyspace(buffer, &change->keyspace);
    if (!change->removes && ((uint8_t)change->keyspace.policy != KEYSPACE_UNCHANGED ||
                             change->keyspace.max_bytes != KEYSPACE_BYTES_UNCHANGED || has_regions)) {
        write_budget(buffer, &change->keyspace);
    }
    if (has_regions) {
        write_u8(buffer, change->region_options);
        region_options_write(buffer, &change->keyspace.regions);
    }
    if (has_consistency) {
        write_u8(buffer, (uint8_t)change->keyspace.consistency);
    }
}

bool keyspace_change_decode(struct view bytes, struct keyspace_change *ret_change) {
    struct reader reader = reader_of(bytes);
    struct keyspace_change change = {.removes = read_u8(&reader) == 1};
    bool is_read = read_keyspace(&reader, &change.keyspace);
    change.keyspace.policy = (enum eviction_policy)KEYSPACE_UNCHANGED;
    change.keyspace.max_bytes = KEYSPACE_BYTES_UNCHANGED;
    if (reader_left(&reader) > 0) {
        read_budget(&reader, &change.keyspace);
    }
    if (reader_left(&reader) > 0) {
        change.region_options = read_u8(&reader);
        change.keyspace.regions = region_options_read(&reader);
    }
    change.keyspace.consistency = (enum consistency)(reader_left(&reader) > 0 ? read_u8(&reader) : KEYSPACE_UNCHANGED);
    if (!is_read || !reader_finished(&reader)) {
        return false;
    }
    *ret_change = change;
    return true;
}

static void take_number(uint8_t *number, uint8_t said) {
    *number = said == KEYSPACE_UNCHANGED ? *number : said;
}

static void take_quorum(uint8_t *quorum, bool *is_fixed, uint8_t said, uint32_t replicas) {
    if (said != KEYSPACE_UNCHANGED) {
        *is_fixed = said != KEYSPACE_MAJORITY;
        *quorum = *is_fixed ? said : majority_of(replicas);
    }
}

static bool is_number(uint8_t said) {
    return said != KEYSPACE_UNCHANGED && said != KEYSPACE_MAJORITY;
}

/* A change may repeat a quorum that the keyspace has, as a restore does. */
static bool changes_quorum(const struct keyspace *keyspace, const struct keyspace *said) {
    const uint8_t now[] = {keyspace->read_quorum, keyspace->write_quorum, keyspace->primary_read_quorum,
                           keyspace->primary_write_quorum};
    const uint8_t wanted[] = {said->read_quorum, said->write_quorum, said->primary_read_quorum,
                              said->primary_write_quorum};
    bool differs = false;
    for (size_t i = 0; i < sizeof(now); i++) {
        differs = differs || (is_number(wanted[i]) && wanted[i] != now[i]);
    }
    return differs;
}

static const char *set(struct keyspace_table *table, const struct keyspace_change *change, uint32_t replicas) {
    const struct keyspace *said = &change->keyspace;
    struct keyspace *keyspace = find(table, keyspace_prefix(said));
    if (keyspace == NULL) {
        if (table->count == LIMIT_KEYSPACES) {
            static_assert(LIMIT_KEYSPACES == 64, "the error below names the limit");
            return "ERR too many keyspaces: the limit is 64, including the default one; remove one first";
        }
        const struct keyspace *around = keyspace_of_name(table, keyspace_prefix(said));
        const bool is_like_default =
            !keyspace_is_linearizable(around) && !keyspace_is_linearizable(&table->keyspaces[0]);
        keyspace = &table->keyspaces[table->count++];
        *keyspace = is_like_default ? table->keyspaces[0] : *around;
        memcpy(keyspace->prefix, said->prefix, sizeof(keyspace->prefix));
        keyspace->prefix_bytes = said->prefix_bytes;
        keyspace->policy = EVICT_NOTHING;
        keyspace->max_bytes = 0;
        if (keyspace_is_linearizable(said)) {
            keyspace_make_linearizable(keyspace);
        }
    }
    keyspace->is_switching = false;
    keyspace->consistency =
        (uint8_t)said->consistency == KEYSPACE_UNCHANGED ? keyspace->consistency : said->consistency;
    if (keyspace_is_linearizable(keyspace) && changes_quorum(keyspace, said)) {
        return LINEARIZABLE_QUORUM_ERROR;
    }
    take_quorum(&keyspace->read_quorum, &keyspace->is_read_quorum_fixed, said->read_quorum, table->replicas);
    take_quorum(&keyspace->write_quorum, &keyspace->is_write_quorum_fixed, said->write_quorum, table->replicas);
    take_number(&keyspace->primary_read_quorum, said->primary_read_quorum);
    take_number(&keyspace->primary_write_quorum, said->primary_write_quorum);
    keyspace->conflict = (uint8_t)said->conflict == KEYSPACE_UNCHANGED ? keyspace->conflict : said->conflict;
    keyspace->durability = (uint8_t)said->durability == KEYSPACE_UNCHANGED ? keyspace->durability : said->durability;
    keyspace->policy = (uint8_t)said->policy == KEYSPACE_UNCHANGED ? keyspace->policy : said->policy;
    keyspace->max_bytes = said->max_bytes == KEYSPACE_BYTES_UNCHANGED ? keyspace->max_bytes : said->max_bytes;
    region_options_take(&keyspace->regions, &said->regions, change->region_options);
    /* A cluster with fewer members than N has quorums above that already, and can still change other settings. */
    if ((is_number(said->read_quorum) && said->read_quorum > replicas) ||
        (is_number(said->write_quorum) && said->write_quorum > replicas)) {
        return "ERR read-quorum and write-quorum cannot exceed the number of replicas";
    }
    if (keyspace->primary_read_quorum > keyspace->read_quorum ||
        keyspace->primary_write_quorum > keyspace->write_quorum) {
        return "ERR primary-read-quorum cannot exceed read-quorum, and primary-write-quorum cannot exceed write-quorum";
    }
    if (keyspace_consistency_problem(keyspace) != NULL) {
        return keyspace_consistency_problem(keyspace);
    }
    return is_legal(keyspace)
               ? NULL
               : "ERR invalid keyspace settings: a quorum is out of range, or conflict or durability is unknown";
}

static const char *remove_one(struct keyspace_table *table, struct view prefix) {
    struct keyspace *keyspace = find(table, prefix);
    if (prefix.size == 0) {
        return "ERR the default keyspace cannot be removed, only changed";
    }
    if (keyspace == NULL) {
        return "ERR there is no keyspace with that prefix";
    }
    size_t at = (size_t)(keyspace - table->keyspaces);
    memmove(keyspace, keyspace + 1, sizeof(*keyspace) * (table->count - at - 1));
    table->count--;
    return NULL;
}

const char *keyspace_table_change(struct keyspace_table *table, const struct keyspace_change *change,
                                  uint32_t replicas) {
    const struct view prefix = keyspace_prefix(&change->keyspace);
    const char *problem = change->removes ? remove_one(table, prefix) : set(table, change, replicas);
    if (problem == NULL && key_is_internal(prefix) &&
        (change->removes || prefix.size > DATABASE_MARK_BYTES || !keyspace_is_linearizable(find(table, prefix)))) {
        return "ERR this keyspace holds the DynamoDB tables, and must stay whole and linearizable";
    }
    return problem;
}

bool keyspace_table_plan_switch(const struct keyspace_table *before, const struct keyspace_table *after,
                                struct view prefix, struct keyspace_table *ret_during) {
    const struct keyspace *from = keyspace_of_name(before, prefix);
    const struct keyspace *to = keyspace_of_name(after, prefix);
    if (!from->is_switching && from->consistency == to->consistency &&
        (!keyspace_is_linearizable(to) || strcmp(from->regions.home, to->regions.home) == 0)) {
        return false;
    }
    *ret_during = view_equal(keyspace_prefix(to), prefix) ? *after : *before;
    find(ret_during, prefix)->is_switching = true;
    return true;
}

struct digest keyspace_table_digest(const struct keyspace_table *table) {
    const struct keyspace *sorted[LIMIT_KEYSPACES];
    sort_by_prefix(table, sorted);

    struct buffer text = {0};
    write_varint(&text, table->count);
    for (size_t i = 0; i < table->count; i++) {
        write_keyspace(&text, sorted[i]);
    }
    for (size_t i = 0; i < table->count && keyspace_table_limits_memory(table); i++) {
        write_budget(&text, sorted[i]);
    }
    for (size_t i = 0; i < table->count && has_region_options(table); i++) {
        region_options_write(&text, &sorted[i]->regions);
    }
    for (size_t i = 0; i < table->count && keyspace_table_has_linearizable(table); i++) {
        write_consistency(&text, sorted[i]);
    }
    struct digest digest = hash128(buffer_view(&text));
    buffer_release(&text);
    return digest;
}
