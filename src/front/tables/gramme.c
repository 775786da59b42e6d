/* The rows of Gramme's own commands. */
#include "front/table_parts.h"

#define NEEDS_ALL                                                                                                      \
    "[Some changes](../guarantees.md#some-changes-need-every-member) need every member. A "                            \
    "[switch](../guide/transactions.md#switch-a-keyspace) can end in `-INDOUBT`."
#define FOR_CLI     "Used by `gramme cluster`, which you should run instead."
#define FOR_JOINING "Used by nodes that are joining the cluster and by Gramme's own tools."

static const struct command keyspace_table[] = {
    {"set", run_gramme_keyspace_set, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Creates or changes the keyspace for a key prefix", COST_MEMBERS,
     "Takes a prefix, which is not a pattern and cannot contain `*`, and any of `consistency eventual|linearizable`, "
     "`read-quorum n|majority`, `write-quorum n|majority`, `primary-read-quorum n`, `primary-write-quorum n`, "
     "`maxmemory bytes`, `maxmemory-policy name`, "
     "`conflict siblings|lww`, `durability sync|interval|none`, `write-scope local|all-regions`, "
     "`home-region name|none`, `home-unreachable refuse|local` and `region-failover yes|no`. "
     "`@dynamodb-tables` stands for the keyspace of all DynamoDB tables. " NEEDS_ALL,
     PART_OF("gramme.keyspace")},
    {"del", run_gramme_keyspace_del, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Removes a keyspace's settings and keeps its keys", COST_MEMBERS, "Takes a prefix. " NEEDS_ALL,
     PART_OF("gramme.keyspace")},
    HELP_OF("gramme.keyspace", 0),
};

static const struct command accesskey_table[] = {
    {"create", run_gramme_accesskey_create, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.4.0",
     "Creates an access key for the DynamoDB API", COST_ENTRIES,
     "Takes the name of a user. Returns the key's id and its secret, which no command shows again. Needs the setting "
     "`dynamodb-secret`, and a majority of the members.",
     PART_OF("gramme.accesskey")},
    {"list", run_gramme_accesskey_list, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.4.0",
     "Lists the id and the user of each access key", COST_ENTRIES, NOTE_NONE, PART_OF("gramme.accesskey")},
    {"delete", run_gramme_accesskey_delete, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.4.0",
     "Deletes an access key on every member", COST_ENTRIES,
     "Takes the key's id. Returns 1, or 0 if there is no such key. Needs a majority of the members.",
     PART_OF("gramme.accesskey")},
    HELP_OF("gramme.accesskey", 0),
};

static const struct command members_table[] = {
    {"log", run_gramme_members_log, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Returns the membership log after a given version", COST_ENTRIES, FOR_JOINING, PART_OF("gramme.members")},
    {"change", run_gramme_members_change, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Changes the membership immediately, without a plan", COST_CONSTANT,
     "Needs a majority of the members, except with `FORCE`. Prefer `gramme cluster`, which shows a plan before it "
     "commits.",
     PART_OF("gramme.members")},
    {"stage", run_gramme_members_stage, -3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Stages a membership change", COST_CONSTANT, FOR_CLI, PART_OF("gramme.members")},
    {"unstage", run_gramme_members_unstage, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Discards the staged changes for one node, or all of them", COST_CONSTANT, FOR_CLI, PART_OF("gramme.members")},
    {"commit", run_gramme_members_commit, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Starts the staged membership changes", COST_CONSTANT, FOR_CLI, PART_OF("gramme.members")},
    {"acknowledge-loss", run_gramme_members_acknowledge_loss, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.3.0",
     "Clears the warning that every replica of some partitions lost its data", COST_CONSTANT, FOR_CLI,
     PART_OF("gramme.members")},
    {"finish-upgrade", run_gramme_members_finish_upgrade, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.6.0",
     "Raises the cluster version, which rules out a rollback", COST_CONSTANT, FOR_CLI, PART_OF("gramme.members")},
    {"seek", run_gramme_members_seek, -2, ADMIN_FLAGS | COMMAND_NO_AUTH | COMMAND_SECRET, GROUP_SERVER, NO_KEYS, NULL,
     "0.1.0", "Returns what a new node needs to join the cluster", COST_ENTRIES, FOR_JOINING,
     PART_OF("gramme.members")},
    HELP_OF("gramme.members", 0),
};

static const struct command gramme_rows[] = {
    {"gramme.get", run_gramme_get, -2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "0.1.0",
     "Returns a key's context and all its siblings", COST_CONSTANT,
     "Takes `key [R n] [PR n]`. Tombstones are not returned.", LEAF},
    {"gramme.put", run_gramme_put, -3, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE),
     NULL, "0.1.0", "Writes a value that replaces the versions in a context", COST_CONSTANT,
     "Takes `key value [CONTEXT c] [W n] [PW n] [SCOPE all-regions] [EX seconds | PX milliseconds]`, and returns the "
     "new context. Versions "
     "that the context does not cover remain as siblings.",
     LEAF},
    {"gramme.del", run_gramme_del, -2, COMMAND_WRITE, GROUP_GENERIC, ONE_KEY(KEY_RM | KEY_DELETE), NULL, "0.1.0",
     "Deletes the versions in a context", COST_CONSTANT,
     "Takes `key [CONTEXT c] [W n] [PW n] [SCOPE all-regions]`. Versions that the context does not cover survive.",
     LEAF},
    {"gramme.hget", run_gramme_hget, -3, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "0.2.0",
     "Returns a hash field's context and all its siblings", COST_CONSTANT,
     "Takes `key field [R n] [PR n]`, and returns null if the field does not exist.", LEAF},
    {"gramme.hset", run_gramme_hset, -4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE),
     NULL, "0.2.0", "Writes a hash field, replacing the versions in a context", COST_CONSTANT,
     "Takes `key field value [CONTEXT c] [W n] [PW n] [SCOPE all-regions]`. Versions of the field that the context "
     "does not cover remain "
     "as siblings.",
     LEAF},
    {"gramme.explain", run_gramme_explain, 2, COMMAND_READONLY, GROUP_SERVER, ONE_KEY(KEY_RO | KEY_ACCESS),
     TIP_RANDOM_OUTPUT, "0.1.0", "Shows a key's replicas and what each of them stores", COST_CONSTANT,
     "Takes `key`, and also shows the key's slot and partition. For a linearizable key it shows the partition's "
     "leader, and starts no election. `gramme key explain` formats the reply.",
     LEAF},

    {"gramme.load", run_gramme_load, -1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, TIP_RANDOM_OUTPUT, "0.6.0",
     "Lists this node's heaviest users, clients, connections and tables", "O(N) for N connections",
     "Takes `[COUNT n]`, by default 16. See [Find the cause of a "
     "load](../operations/monitoring.md#find-the-cause-of-a-load).",
     LEAF},
    {"gramme.keyspaces", run_gramme_keyspaces, -1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Lists the keyspaces and the version of their table", "O(N) for N keyspaces",
     "With `WITHDEFAULTS`, a quorum that follows the number of replicas is shown as `majority`.", LEAF},
    {"gramme.keyspace", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "0.1.0", "Commands for managing keyspaces",
     UNDOCUMENTED, PARENT_OF(keyspace_table)},
    {"gramme.accesskey", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "0.4.0",
     "Commands for managing the access keys of the DynamoDB API", UNDOCUMENTED, PARENT_OF(accesskey_table)},
    {"gramme.dynamodb", run_gramme_dynamodb, 3, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.4.0",
     "Runs one operation of the DynamoDB API", "That of the operation",
     "Takes `operation json`, and returns the HTTP status and the JSON of the reply. It needs no `dynamodb-port`. The "
     "user also needs the rights for that operation and table. Pipelined requests run concurrently, in any order.",
     LEAF},
    {"gramme.members", run_gramme_members, -1, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Reports the members and the progress of a membership change", COST_MEMBERS,
     "Returns this node's view as JSON, including staged changes. It does not wait for other members.",
     PARENT_OF(members_table)},

    {"gramme.backup", run_gramme_backup, -2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.1.0",
     "Copies this node's data to a new folder on its machine", "O(N) for N data files",
     "Takes an absolute path. This is an admin command. Prefer `gramme backup`, which uses further arguments to keep "
     "transactions whole.",
     LEAF},
    {"gramme.snapshot", run_gramme_snapshot, 2, ADMIN_FLAGS, GROUP_SERVER, NO_KEYS, NULL, "0.3.0",
     "Sends this node's data to a client that collects a backup", "O(N) for N records",
     "Used by `gramme backup --to`. This admin command reads all keys, whatever the user's key patterns are.", LEAF},
    {"gramme.restore", run_gramme_restore, -3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_ADMIN, GROUP_SERVER,
     ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "0.1.0", "Merges one record from a backup into a key", COST_CONSTANT,
     "Used by `gramme restore`. Restoring the same record twice has no further effect. With `NX`, it writes the key "
     "as a new version, and returns null if the key exists. With `XX`, it returns null unless the key has elements "
     "that are as old as the record.",
     LEAF},
};

const struct command_part gramme_command_part = PART_OF_ROWS(gramme_rows);
