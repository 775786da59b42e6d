#include "cli/restore_settings.h"

#include "cli/information.h"
#include "cli/remote/reply.h"
#include "members/users.h"
#include "users/table.h"
#include "wire/users_message.h"

#include <stdio.h>

enum { ASK_MS = 10000, DESCRIPTION_SIZE = KEYSPACE_PREFIX_SIZE + 240 };

/* Returns an empty list if the cluster refuses, so that everything which cannot be checked is reported. */
static const struct resp_reply *ask_for_list(struct restore *restore, const struct view *words, size_t count) {
    static const struct resp_reply empty = {.kind = RESP_REPLY_ARRAY};
    const struct resp_reply *reply = NULL;
    return restore_ask(restore, words, count, &reply) && reply->kind == RESP_REPLY_ARRAY ? reply : &empty;
}

/* ---- users ---- */

/* Returns false if the users were never changed by command. */
static bool find_newest_users(const struct backup_reader *reader, struct view *ret_table) {
    uint64_t version = 0;
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        struct users_kept kept;
        struct users_record record;
        if (users_kept_read(buffer_view(&backup_reader_folder(reader, i)->metadata.users), &kept) &&
            kept.version > version && users_record_decode(kept.record, &record) && users_table_is_valid(record.table)) {
            version = kept.version;
            *ret_table = record.table;
        }
    }
    return version > 0;
}

/* Takes the next word that is not a password hash. Hashes are salted, so equal passwords have different ones. */
static struct view next_rule(struct view *line) {
    while (line->size > 0) {
        struct view word = text_split(line, ' ');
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

static void compare_users(struct restore *restore, struct view table, struct restore_report *report) {
    const struct view words[] = {VIEW("ACL"), VIEW("LIST")};
    const struct resp_reply *lines = ask_for_list(restore, words, 2);
    json_t *finding = NULL;
    struct user_line user;
    for (struct view rest = users_all(table); users_next(&rest, &user);) {
        bool is_there = false;
        for (size_t i = 0; !is_there && i < lines->count; i++) {
            is_there = have_same_rules(user.line, lines->items[i].text);
        }
        if (is_there) {
            continue;
        }
        if (finding == NULL) {
            finding = restore_report_add(report, FINDING_MISSING, "users",
                                         "users are not restored, and ACL LIST on the new cluster does not show these "
                                         "with the same rules; set them with ACL SETUSER");
        }
        finding_add_item(finding, finding_text(user.name));
    }
}

/* ---- keyspaces ---- */

/* The new cluster may have fewer replicas than the old quorum. */
static bool reaches(const struct resp_reply *found, const char *name, uint64_t quorum, uint64_t replicas) {
    return (uint64_t)reply_field(found, name)->integer >= (quorum < replicas ? quorum : replicas);
}

/* The new machines may have another size, so any maxmemory will do. */
static bool has_budget_of(const struct resp_reply *found, const struct keyspace *keyspace) {
    return !keyspace_limits_memory(keyspace) ||
           view_equal(reply_field(found, "maxmemory-policy")->text, view_of_string(policy_names[keyspace->policy]));
}

static bool is_equivalent(const struct resp_reply *found, const struct keyspace *keyspace, uint64_t replicas) {
    return view_equal(reply_field(found, "prefix")->text, keyspace_prefix(keyspace)) &&
           view_equal(reply_field(found, "conflict")->text, view_of_string(conflict_names[keyspace->conflict])) &&
           view_equal(reply_field(found, "durability")->text, view_of_string(durability_names[keyspace->durability])) &&
           has_budget_of(found, keyspace) && reaches(found, "read-quorum", keyspace->read_quorum, replicas) &&
           reaches(found, "write-quorum", keyspace->write_quorum, replicas) &&
           reaches(found, "primary-read-quorum", keyspace->primary_read_quorum, replicas) &&
           reaches(found, "primary-write-quorum", keyspace->primary_write_quorum, replicas);
}

/* In the words of GRAMME.KEYSPACE SET. */
static json_t *describe(const struct keyspace *keyspace) {
    char text[DESCRIPTION_SIZE];
    (void)snprintf(text, sizeof(text),
                   "'%.*s' read-quorum %u write-quorum %u primary-read-quorum %u primary-write-quorum %u conflict %s "
                   "durability %s",
                   (int)keyspace->prefix_bytes, (const char *)keyspace->prefix, keyspace->read_quorum,
                   keyspace->write_quorum, keyspace->primary_read_quorum, keyspace->primary_write_quorum,
                   conflict_names[keyspace->conflict], durability_names[keyspace->durability]);
    if (keyspace_limits_memory(keyspace)) {
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), " maxmemory %llu maxmemory-policy %s",
                       (unsigned long long)keyspace->max_bytes, policy_names[keyspace->policy]);
    }
    return finding_text(view_of_string(text));
}

static uint64_t ask_replica_count(struct restore *restore) {
    struct buffer text;
    buffer_init(&text);
    uint64_t replicas = LIMIT_REPLICAS;
    if (information_ask(&restore->client, "cluster", ASK_MS, &text)) {
        replicas = information_number((const char *)buffer_view(&text).data, "gramme_replicas", replicas);
    }
    buffer_release(&text);
    return replicas;
}

static void compare_keyspaces(struct restore *restore, const struct keyspace_table *table,
                              struct restore_report *report) {
    const struct view words[] = {VIEW("GRAMME.KEYSPACES")};
    uint64_t replicas = ask_replica_count(restore);
    const struct resp_reply *found = ask_for_list(restore, words, 1);
    json_t *finding = NULL;
    for (size_t index = 0; index < table->count; index++) {
        bool is_there = false;
        for (size_t i = 1; !is_there && i < found->count; i++) { /* the first item is the table's version */
            is_there = is_equivalent(&found->items[i], &table->keyspaces[index], replicas);
        }
        if (is_there) {
            continue;
        }
        if (finding == NULL) {
            finding = restore_report_add(report, table->version > 0 ? FINDING_MISSING : FINDING_NOTE, "keyspaces",
                                         "keyspaces are not restored, and GRAMME.KEYSPACES on the new cluster does not "
                                         "show these; set them with GRAMME.KEYSPACE SET");
        }
        finding_add_item(finding, describe(&table->keyspaces[index]));
    }
}

void restore_settings_compare(struct restore *restore, const struct backup_reader *reader,
                              struct restore_report *report) {
    const struct keyspace_table *keyspaces = backup_reader_keyspaces(reader);
    struct view users;
    if (keyspaces != NULL) {
        compare_keyspaces(restore, keyspaces, report);
    }
    if (find_newest_users(reader, &users)) {
        compare_users(restore, users, report);
    }
}
