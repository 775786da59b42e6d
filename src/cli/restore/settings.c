#include "cli/restore/settings.h"

#include "base/numbers.h"
#include "cli/login.h"
#include "cli/remote/remote.h"
#include "cli/restore/access_keys.h"
#include "front/backup_records.h"
#include "front/shared_settings.h"
#include "members/tables/users.h"
#include "ring/default_quorums.h"
#include "ring/keyspace_name.h"
#include "script/function_table.h"
#include "users/table.h"
#include "wire/members/table_message.h"

#include <stdio.h>
#include <uv.h>

/* Returns an empty list if the cluster refuses, so that everything which cannot be checked is reported. */
static const struct resp_reply *ask_for_list(struct restore *restore, const struct view *words, size_t count) {
    static const struct resp_reply empty = {.kind = RESP_REPLY_ARRAY};
    const struct resp_reply *reply = NULL;
    return restore_ask(restore, words, count, &reply) && reply->kind == RESP_REPLY_ARRAY ? reply : &empty;
}

/* Sends a command that starts with `head` and continues with the words of `rest`. Returns NULL if no reply comes. */
static const struct resp_reply *try_change(struct restore *sender, struct view rest, const struct view *head,
                                           size_t count) {
    enum { ATTEMPTS = 20, PAUSE_MS = 500 };
    const struct resp_reply *reply = &reply_null;
    struct buffer words = {0};
    bool is_answered = false;
    buffer_append(&words, head, count * sizeof(*head));
    for (; rest.size > 0; count++) {
        struct view word = view_take_until(&rest, ' ');
        buffer_append(&words, &word, sizeof(word));
    }
    for (int i = 0; i < ATTEMPTS; i++, uv_sleep(PAUSE_MS)) {
        is_answered = restore_ask(sender, (const void *)words.data, count, &reply);
        if (!is_answered || !reply_has_code(reply, "BUSY INDOUBT NOREPLICAS NOQUORUM")) {
            break;
        }
    }
    buffer_release(&words);
    return is_answered ? reply : NULL;
}

/* Like try_change(), and reports a refusal by `kind` and `name`. */
static void change(struct restore *sender, const char *kind, struct view name, struct view rest,
                   const struct view *head, size_t count) {
    const struct resp_reply *reply = try_change(sender, rest, head, count);
    if (reply == NULL || reply_is_error(reply)) {
        finding_add_item(restore_report_add(sender->report, FINDING_MISSING, kind,
                                            "one of the %s could not be set (%s)", kind,
                                            reply != NULL ? quote(reply->text).text : sender->client.error),
                         finding_text(name));
    }
}

/* What a configuration file had set is only worth a note, because the new cluster has its own file. */
static void report_difference(const struct restore_settings *settings, const char *kind, struct view name,
                              bool was_set_by_command) {
    bool is_missing = was_set_by_command && settings->mode == SETTINGS_ADD;
    restore_report_item(settings->sender->report, is_missing ? FINDING_MISSING : FINDING_NOTE, kind, finding_text(name),
                        "these %s of the backup are missing or different in the cluster; --settings restores them",
                        kind);
}

/* Empty if no command has changed the table. */
static struct view newest_table(const struct backup_reader *reader, enum table_id id) {
    struct table_record record = {0};
    uint64_t version = 0;
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        struct stored_table stored;
        if (stored_table_decode(buffer_view(&backup_reader_folder(reader, i)->metadata.tables[id]), &stored) &&
            stored.version > version && table_record_decode(stored.record, &record)) {
            version = stored.version;
        }
    }
    return record.table;
}

/* ---- libraries and shared settings ---- */

/* Returns whether to set a value, and reports one that stays different. A missing value is empty. */
static bool should_set(const struct restore_settings *settings, const char *kind, struct view name, struct view wanted,
                       struct view present) {
    if (view_equal(wanted, present)) {
        return false;
    }
    if (settings->mode == SETTINGS_OVERWRITE || (settings->mode == SETTINGS_ADD && present.size == 0)) {
        return true;
    }
    report_difference(settings, kind, name, true);
    return false;
}

static struct view present_code(struct restore *sender, struct view name) {
    const struct resp_reply *list =
        ask_for_list(sender, WORDS(VIEW("FUNCTION"), VIEW("LIST"), VIEW("WITHCODE"), VIEW("LIBRARYNAME"), name));
    for (size_t i = 0; i < list->count; i++) {
        if (view_equal(reply_field(&list->items[i], "library_name")->text, name)) {
            return reply_field(&list->items[i], "library_code")->text;
        }
    }
    return VIEW("");
}

static void restore_libraries(const struct restore_settings *settings) {
    struct reader table = reader_of(newest_table(settings->reader, TABLE_FUNCTIONS));
    for (struct function_library library; function_library_read(&table, &library);) {
        if (should_set(settings, "libraries", library.name, library.code,
                       present_code(settings->sender, library.name))) {
            change(settings->sender, "libraries", library.name, VIEW(""),
                   WORDS(VIEW("FUNCTION"), VIEW("LOAD"), VIEW("REPLACE"), library.code));
        }
    }
}

static void restore_shared_settings(const struct restore_settings *settings) {
    struct reader table = reader_of(newest_table(settings->reader, TABLE_SETTINGS));
    for (struct view name, value; shared_settings_next(&table, &name, &value);) {
        const struct resp_reply *pair = ask_for_list(settings->sender, WORDS(VIEW("CONFIG"), VIEW("GET"), name));
        const struct view present = reply_item(pair, 1)->text;
        const bool is_unset =
            view_equal(name, VIEW(BACKUP_MAX_AGE_SETTING)) && view_equal(present, VIEW(BACKUP_MAX_AGE_AUTO_NAME));
        if (!view_equal(value, present) &&
            should_set(settings, "settings", name, value, is_unset ? VIEW("") : present)) {
            change(settings->sender, "settings", name, VIEW(""), WORDS(VIEW("CONFIG"), VIEW("SET"), name, value));
        }
    }
}

/* ---- users ---- */

/* Returns whether the users were changed by command. Otherwise only a collected backup has them. */
static bool find_newest_users(const struct backup_reader *reader, struct view *ret_table) {
    const struct view stored = newest_table(reader, TABLE_USERS);
    if (stored.size > 0 && users_table_is_valid(stored)) {
        *ret_table = stored;
        return true;
    }
    for (size_t i = 0; i < backup_reader_count(reader) && ret_table->size == 0; i++) {
        const struct view listed = buffer_view(&backup_reader_folder(reader, i)->users);
        *ret_table = users_table_is_valid(listed) ? listed : VIEW("");
    }
    return false;
}

/* Takes the next word that is not a password hash. Hashes are salted, so equal passwords have different ones. */
static struct view next_rule(struct view *line) {
    while (line->size > 0) {
        struct view word = view_take_until(line, ' ');
        if (word.size > 0 && word.data[0] != '#') {
            return word;
        }
    }
    return VIEW("");
}

static bool have_same_rules(struct view one, struct view other) {
    struct view rule;
    do {
        rule = next_rule(&one);
        if (!view_equal(rule, next_rule(&other))) {
            return false;
        }
    } while (rule.size > 0);
    return true;
}

/* Returns the user's line of ACL LIST, or an empty one. */
static struct view find_user(const struct resp_reply *lines, struct view name) {
    for (size_t i = 0; i < lines->count; i++) {
        if (view_equal(text_after(lines->items[i].text, "user ", ' '), name)) {
            return lines->items[i].text;
        }
    }
    return VIEW("");
}

static void set_user(struct restore *sender, const struct user_line *user) {
    change(sender, "users", user->name, user->rules, WORDS(VIEW("ACL"), VIEW("SETUSER"), user->name, VIEW("reset")));
}

static void restore_users(const struct restore_settings *settings) {
    struct arena arena = {0};
    struct view table = {0};
    bool was_set_by_command = find_newest_users(settings->reader, &table);
    const struct resp_reply lines =
        reply_copy(ask_for_list(settings->sender, WORDS(VIEW("ACL"), VIEW("LIST"))), &arena);
    restore_check_access_keys(settings, table, &lines);
    struct user_line own = {0}; /* goes last, because changing it can end this connection */
    for (struct user_line user; table.size > 0 && users_next(&table, &user);) {
        struct view line = find_user(&lines, user.name);
        bool is_missing = line.size == 0 && lines.count > 0;
        bool sets = settings->mode == SETTINGS_OVERWRITE ? !view_equal(line, user.line)
                                                         : settings->mode == SETTINGS_ADD && is_missing;
        if (sets && view_equal(user.name, view_of_string(login_of_options()->user))) {
            own = user;
        } else if (sets) {
            set_user(settings->sender, &user);
        } else if (!have_same_rules(user.line, line)) {
            report_difference(settings, "users", user.name, was_set_by_command);
        }
    }
    if (own.line.size > 0) {
        set_user(settings->sender, &own);
    }
    arena_release(&arena);
}

/* ---- keyspaces ---- */

enum keyspace_part { KEYSPACE_RULES, KEYSPACE_BUDGET, KEYSPACE_REGIONS };

struct replica_counts {
    uint64_t before;
    uint64_t now;
    uint64_t configured; /* N, which a small cluster cannot reach yet */
};

/* With another number of replicas, a majority stays a majority. */
static uint8_t adapt_quorum(uint8_t quorum, struct replica_counts replicas) {
    if (replicas.now == 0) {
        return quorum;
    }
    if (replicas.before > 0 && quorum > replicas.before / 2 && quorum <= replicas.now / 2) {
        return (uint8_t)(replicas.now / 2 + 1);
    }
    return quorum < replicas.now ? quorum : (uint8_t)replicas.now;
}

static void adapt_pair(uint8_t *quorum, uint8_t *primary, bool is_fixed, struct replica_counts replicas) {
    *quorum = is_fixed || replicas.now == 0 ? adapt_quorum(*quorum, replicas) : majority_of((uint32_t)replicas.now);
    *primary = (uint8_t)min_u64(adapt_quorum(*primary, replicas), *quorum);
}

static struct keyspace adapt(const struct keyspace_table *table, size_t index, struct replica_counts replicas) {
    enum { DEFAULT_REPLICAS = 3 }; /* for a backup that does not record its N */
    struct keyspace keyspace = table->keyspaces[index];
    const uint32_t recorded = table->replicas != 0 ? table->replicas : (uint32_t)replicas.before;
    default_quorums_mark_others(&keyspace, recorded != 0 ? recorded : DEFAULT_REPLICAS);
    adapt_pair(&keyspace.read_quorum, &keyspace.primary_read_quorum, keyspace.is_read_quorum_fixed, replicas);
    adapt_pair(&keyspace.write_quorum, &keyspace.primary_write_quorum, keyspace.is_write_quorum_fixed, replicas);
    return keyspace;
}

/* The first item of GRAMME.KEYSPACES is the table's version. */
static const struct resp_reply *find_keyspace(const struct resp_reply *table, const struct keyspace *keyspace) {
    for (size_t i = 1; i < table->count; i++) {
        if (view_equal(reply_field(&table->items[i], "prefix")->text, keyspace_name(keyspace))) {
            return &table->items[i];
        }
    }
    return &reply_null;
}

static bool has_text(const struct resp_reply *found, const char *name, const char *text) {
    return view_equal(reply_field(found, name)->text, view_of_string(text));
}

/* GRAMME.KEYSPACES leaves these options out if all have their defaults. */
static bool lists_region_options(const struct resp_reply *found) {
    return reply_field(found, region_option_names[0])->text.size > 0;
}

static bool has_region_options(const struct resp_reply *found, const struct region_options *options) {
    bool are_equal = true;
    for (size_t i = 0; i < REGION_OPTION_COUNT; i++) {
        are_equal = are_equal && has_text(found, region_option_names[i], region_option_text(options, i));
    }
    return are_equal || (region_options_are_default(options) && !lists_region_options(found));
}

static bool is_linearizable(const struct resp_reply *found) {
    return has_text(found, "consistency", consistency_names[CONSISTENCY_LINEARIZABLE]);
}

/* Higher quorums and stronger consistency will do. So will any maxmemory, because the new machines may have another
 * size. */
static bool is_equivalent(const struct resp_reply *found, const struct keyspace *keyspace, enum keyspace_part part) {
    if (part == KEYSPACE_REGIONS) {
        return has_region_options(found, &keyspace->regions);
    }
    if (part == KEYSPACE_BUDGET) {
        return !keyspace_limits_memory(keyspace) ||
               (has_text(found, "maxmemory-policy", policy_names[keyspace->policy]) &&
                (keyspace->max_bytes == 0 || reply_field(found, "maxmemory")->integer != 0));
    }
    if (keyspace_is_linearizable(keyspace) || is_linearizable(found)) {
        return is_linearizable(found) && keyspace->conflict == CONFLICT_SIBLINGS;
    }
    return has_text(found, "conflict", conflict_names[keyspace->conflict]) &&
           has_text(found, "durability", durability_names[keyspace->durability]) &&
           reply_field(found, "read-quorum")->integer >= keyspace->read_quorum &&
           reply_field(found, "write-quorum")->integer >= keyspace->write_quorum &&
           reply_field(found, "primary-read-quorum")->integer >= keyspace->primary_read_quorum &&
           reply_field(found, "primary-write-quorum")->integer >= keyspace->primary_write_quorum;
}

static void change_keyspace(struct restore *sender, const struct keyspace *keyspace, const char *options) {
    change(sender, "keyspaces", keyspace_prefix(keyspace), view_of_string(options),
           WORDS(VIEW("GRAMME.KEYSPACE"), VIEW("SET"), keyspace_prefix(keyspace)));
}

static const struct resp_reply *try_change_with_home(struct restore *sender, const struct keyspace *keyspace,
                                                     const char *options, const char *home) {
    return try_change(sender, view_of_string(options),
                      WORDS(VIEW("GRAMME.KEYSPACE"), VIEW("SET"), keyspace_prefix(keyspace), VIEW("home-region"),
                            view_of_string(home)));
}

/* A cluster with fewer members than N has quorums that it would refuse in a command. Where the backup asks for all the
 * replicas that there are, such a quorum stays, because it applies once the cluster has grown. */
static int print_quorum(char *text, const char *name, uint8_t quorum, bool is_fixed, const struct resp_reply *inherited,
                        uint64_t replicas) {
    enum { OPTION_SIZE = 32 };
    if (!is_fixed) {
        return snprintf(text, OPTION_SIZE, "%s " KEYSPACE_MAJORITY_NAME " ", name);
    }
    const bool stays = quorum == replicas && reply_field(inherited, name)->integer > quorum;
    return stays ? 0 : snprintf(text, OPTION_SIZE, "%s %u ", name, quorum);
}

/* A cluster with several regions needs the home in the same command, and a cluster without that region refuses it. One
 * command also replaces the options that the keyspace may have had, and that a linearizable one cannot have. */
static void make_linearizable(struct restore *sender, const struct keyspace *keyspace) {
    static const char options[] = "consistency linearizable conflict siblings durability sync maxmemory-policy "
                                  "noeviction write-scope local home-unreachable refuse";
    const struct resp_reply *reply = NULL;
    if (keyspace->regions.home[0] != '\0') {
        reply = try_change_with_home(sender, keyspace, options, keyspace->regions.home);
    }
    if (reply == NULL || reply_is_error(reply)) {
        change_keyspace(sender, keyspace, options);
    }
}

/* `inherited` has the options that the keyspace keeps or gets if a command leaves them out. */
static void set_keyspace(struct restore *sender, const struct keyspace *keyspace, enum keyspace_part part,
                         const struct resp_reply *inherited, uint64_t replicas) {
    char text[240];
    if (part == KEYSPACE_REGIONS) {
        const struct region_options *options = &keyspace->regions;
        const char *home = region_option_text(options, REGION_OPTION_HOME);
        (void)snprintf(text, sizeof(text), "write-scope %s home-unreachable %s region-failover %s",
                       write_scope_names[options->scope], home_outage_names[options->outage],
                       failover_names[options->failover]);
        /* One command, because a later run would take half of the options for a choice of the operator. */
        const struct resp_reply *reply = try_change_with_home(sender, keyspace, text, home);
        if (reply != NULL && !reply_is_error(reply)) {
            return;
        }
        /* The cluster refuses a home that it does not have, which must not cost the other options. */
        change_keyspace(sender, keyspace, text);
        (void)snprintf(text, sizeof(text), "home-region %s", home);
    } else if (part == KEYSPACE_BUDGET) {
        (void)snprintf(text, sizeof(text), "maxmemory %llu maxmemory-policy %s",
                       (unsigned long long)keyspace->max_bytes, policy_names[keyspace->policy]);
    } else if (keyspace_is_linearizable(keyspace)) {
        make_linearizable(sender, keyspace);
        return;
    } else {
        /* Naming the consistency would also let this prefix weaken the keys of a shorter, linearizable one. */
        int size = snprintf(text, sizeof(text), "%s", is_linearizable(inherited) ? "consistency eventual " : "");
        size += print_quorum(text + size, "read-quorum", keyspace->read_quorum, keyspace->is_read_quorum_fixed,
                             inherited, replicas);
        size += print_quorum(text + size, "write-quorum", keyspace->write_quorum, keyspace->is_write_quorum_fixed,
                             inherited, replicas);
        (void)snprintf(text + size, sizeof(text) - (size_t)size,
                       "primary-read-quorum %u primary-write-quorum %u conflict %s durability %s",
                       keyspace->primary_read_quorum, keyspace->primary_write_quorum,
                       conflict_names[keyspace->conflict], durability_names[keyspace->durability]);
    }
    change_keyspace(sender, keyspace, text);
}

static bool has_either_number(const struct resp_reply *found, const char *name, uint8_t one, uint8_t other) {
    return reply_field(found, name)->integer == one || reply_field(found, name)->integer == other;
}

/* Whether each rule has either its built-in value or that of the backup, so that the backup's undo nobody's choice. */
static bool has_no_rules_of_its_own(const struct resp_reply *found, const struct keyspace *wanted,
                                    struct replica_counts replicas) {
    const uint8_t majority = majority_of((uint32_t)replicas.now);
    const uint8_t configured = majority_of((uint32_t)replicas.configured);
    return (has_text(found, "conflict", conflict_names[CONFLICT_SIBLINGS]) ||
            has_text(found, "conflict", conflict_names[wanted->conflict])) &&
           (has_text(found, "durability", durability_names[DURABILITY_SYNC]) ||
            has_text(found, "durability", durability_names[wanted->durability])) &&
           (has_either_number(found, "read-quorum", majority, configured) ||
            reply_field(found, "read-quorum")->integer == wanted->read_quorum) &&
           (has_either_number(found, "write-quorum", majority, configured) ||
            reply_field(found, "write-quorum")->integer == wanted->write_quorum) &&
           has_either_number(found, "primary-read-quorum", 0, wanted->primary_read_quorum) &&
           has_either_number(found, "primary-write-quorum", 0, wanted->primary_write_quorum);
}

/* The default keyspace always exists. It is taken from the backup if the old cluster's table was changed by command,
 * unless a command has given this cluster's other rules. The version alone cannot show that, because a change of N, a
 * joining node and the first table raise it too. Only --settings may weaken a linearizable keyspace. */
static bool is_lacking(const struct resp_reply *present, const struct keyspace_table *table, size_t index,
                       enum keyspace_part part, struct replica_counts replicas) {
    const struct resp_reply *found = find_keyspace(present, &table->keyspaces[index]);
    if (present->count == 0 || (index == 0 && table->version == 0) ||
        (is_linearizable(found) && !keyspace_is_linearizable(&table->keyspaces[index]))) {
        return false;
    }
    if (part == KEYSPACE_REGIONS) {
        return found != &reply_null && !lists_region_options(found);
    }
    if (part == KEYSPACE_BUDGET) {
        return found != &reply_null && reply_field(found, "maxmemory")->integer == 0 &&
               !text_contains(reply_field(found, "maxmemory-policy")->text, "-");
    }
    if (index > 0) {
        return found == &reply_null;
    }
    const struct keyspace wanted = adapt(table, 0, replicas);
    return reply_item(present, 0)->integer == 0 || has_no_rules_of_its_own(found, &wanted, replicas);
}

/* The first restored table creates this keyspace, so only its home needs restoring. The new cluster may have other
 * regions, and its tables work with any home. */
static void restore_home_of_tables(const struct restore_settings *settings, const struct keyspace *keyspace,
                                   const struct resp_reply *found) {
    const char *home = keyspace->regions.home;
    if (home[0] == '\0' || has_text(found, region_option_names[REGION_OPTION_HOME], home)) {
        return;
    }
    const bool sets = settings->mode == SETTINGS_OVERWRITE || (settings->mode == SETTINGS_ADD && found == &reply_null);
    const struct resp_reply *reply =
        sets ? try_change_with_home(settings->sender, keyspace, "consistency linearizable", home) : NULL;
    if (reply == NULL || reply_is_error(reply)) {
        (void)restore_report_add(settings->sender->report, FINDING_NOTE, "home-of-tables",
                                 "the DynamoDB tables had the home region %s, and do not have it in this cluster",
                                 home);
    }
}

static void restore_keyspaces(const struct restore_settings *settings, enum keyspace_part part) {
    const struct keyspace_table *table = backup_reader_keyspaces(settings->reader);
    const struct replica_counts replicas = {
        .before = manifest_number(buffer_view(&backup_reader_folder(settings->reader, 0)->manifest), "replicas"),
        .now = restore_ask_info(settings->sender, "gramme_replicas_effective"),
        .configured = restore_ask_info(settings->sender, "gramme_replicas"),
    };
    struct arena arena = {0};
    const struct resp_reply present =
        reply_copy(ask_for_list(settings->sender, WORDS(VIEW("GRAMME.KEYSPACES"))), &arena);
    for (size_t i = 0; table != NULL && i < table->count; i++) {
        const struct keyspace keyspace = adapt(table, i, replicas);
        const struct resp_reply *found = find_keyspace(&present, &keyspace);
        if (key_is_internal(keyspace_prefix(&keyspace))) {
            if (part == KEYSPACE_RULES) {
                restore_home_of_tables(settings, &keyspace, found);
            }
            continue;
        }
        bool differs = !is_equivalent(found, &keyspace, part);
        if ((settings->mode == SETTINGS_OVERWRITE && (differs || part != KEYSPACE_REGIONS)) ||
            (differs && settings->mode == SETTINGS_ADD && is_lacking(&present, table, i, part, replicas))) {
            set_keyspace(settings->sender, &keyspace, part, found != &reply_null ? found : reply_item(&present, 1),
                         replicas.now);
        } else if (differs) {
            const char *kind = part == KEYSPACE_BUDGET ? "budgets" : "keyspaces";
            report_difference(settings, kind, i == 0 ? VIEW("(default)") : keyspace_prefix(&keyspace),
                              table->version > 0);
        }
    }
    arena_release(&arena);
}

void restore_settings_before_keys(const struct restore_settings *settings) {
    if (settings->mode != SETTINGS_IGNORE) {
        restore_keyspaces(settings, KEYSPACE_RULES);
    }
}

void restore_settings_after_keys(const struct restore_settings *settings) {
    if (settings->mode != SETTINGS_IGNORE) {
        restore_keyspaces(settings, KEYSPACE_BUDGET);
        restore_keyspaces(settings, KEYSPACE_REGIONS);
        restore_libraries(settings);
        restore_shared_settings(settings);
        restore_users(settings);
    }
}
