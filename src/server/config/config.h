/* A node's configuration: lines of `name value...`. A setting that is unknown, there twice, out of range or missing is
 * an error that names the line; nothing is guessed and nothing ignored.
 *
 * server/config/words.h has the syntax of a line, and paths.h says where relative paths lead. Sizes are in bytes, or
 * have k, m, g or t behind them (1 GB, 1gib: powers of 1024); times are in the unit of their setting, or have us, ms,
 * s, min, h or d behind them.
 *
 * Settings and values can also come from the environment (server/config/environment.h).
 *
 * The settings are the rows of server/config/settings.c; `gramme settings` describes them. */
#ifndef GRAMME_SERVER_CONFIG_CONFIG_H
#define GRAMME_SERVER_CONFIG_CONFIG_H

#include "ring/keyspace.h"
#include "ring/ring.h"
#include "version/token.h"
#include "wire/resp/ordering.h"
#include "wire/resp/redis_mode.h"

/* In a data folder: the node may start once without data (server/storage/empty_folder.h). */
#define CONFIG_NEW_NODE_FILE "new-node"

enum config_empty_folder {
    CONFIG_EMPTY_FOLDER_AUTO,
    CONFIG_EMPTY_FOLDER_STOP,
    CONFIG_EMPTY_FOLDER_REFILL,
    CONFIG_EMPTY_FOLDER_RECOVER
};

enum config_answers { CONFIG_ANSWERS_FOR_NODE, CONFIG_ANSWERS_FOR_CLUSTER };

enum { CONFIG_MOVED_PORT_OFFSET = 5000 }; /* the default */

extern const char *const redis_mode_names[]; /* ends with NULL */

enum config_storage { CONFIG_STORAGE_ROCKSDB, CONFIG_STORAGE_MEMORY };

enum config_log_level { CONFIG_LOG_DEBUG, CONFIG_LOG_INFO, CONFIG_LOG_WARNING, CONFIG_LOG_ERROR };
extern const char *const log_level_names[];

/* As much as Linux takes for the path of a socket. */
enum { CONFIG_SOCKET_PATH_SIZE = 108 };

enum { CONFIG_PATH_SIZE = 1024, CONFIG_ERROR_SIZE = 512, CONFIG_FILE_BYTES_MOST = 1024 * 1024 };

/* Of clients: whether they speak TLS, and whether they show a certificate. */
enum config_demand { CONFIG_DEMAND_NO, CONFIG_DEMAND_OPTIONAL, CONFIG_DEMAND_YES };

/* What of a client's certificate names a user. */
enum config_naming { CONFIG_NAMING_OFF, CONFIG_NAMING_URI };

enum config_peers { CONFIG_PEERS_PLAIN, CONFIG_PEERS_ACCEPT, CONFIG_PEERS_PREFER, CONFIG_PEERS_REQUIRE };

struct config_tls {
    char certificate[CONFIG_PATH_SIZE]; /* empty: none of this */
    char key[CONFIG_PATH_SIZE];
    char authority[CONFIG_PATH_SIZE];     /* may be empty */
    char authority_key[CONFIG_PATH_SIZE]; /* only with discovery, and may be empty */
    char names[CONFIG_PATH_SIZE];         /* only with discovery: more host names, separated by commas */
    enum config_demand clients;
    enum config_demand client_certificates;
    enum config_naming naming;
    enum config_peers peers;
};

/* See server/config/discovery.h. */
struct config_discovery {
    char address[MEMBER_ADDRESS_SIZE]; /* as configured; empty without discovery */
    char node_name[MEMBER_ADDRESS_SIZE];
    char domain[190]; /* leaves room for a node's name in DNS */
    char prefix[58];  /* the node's name without its number */
    uint16_t port;    /* for clients */
    uint32_t founders;
    uint32_t number;
    uint32_t generation;
};

enum { CONFIG_SETTINGS_MAX = 96 };

struct config_region {
    char name[REGION_NAME_SIZE];
    uint32_t replicas;
};

struct config_route {
    char address[MEMBER_ADDRESS_SIZE];
    char via[MEMBER_ADDRESS_SIZE];
};

struct config {
    struct token_secrets secrets; /* cluster id and secrets */
    struct node_id node;
    struct member *members; /* sorted by id; owned */
    size_t member_count;
    size_t self;                        /* this node among the members */
    char (*seeds)[MEMBER_ADDRESS_SIZE]; /* owned */
    size_t seed_count;
    struct config_route *routes; /* owned */
    size_t route_count;
    struct config_region regions[LIMIT_REGIONS];
    size_t region_count;
    struct config_discovery discovery;
    int auto_join; /* 0 or 1 */
    char listen_clients[MEMBER_ADDRESS_SIZE];
    char listen_peers[MEMBER_ADDRESS_SIZE];
    char listen_http[MEMBER_ADDRESS_SIZE];     /* empty: nowhere */
    uint32_t http_port;                        /* of that address */
    char listen_dynamodb[MEMBER_ADDRESS_SIZE]; /* empty: the DynamoDB API is off */
    uint32_t dynamodb_port;                    /* of that address */
    bool has_encrypted_disks;
    int new_tables_grow;         /* 0 or 1 */
    int strict_transaction_size; /* 0 or 1 */
    int enforces_table_limits;   /* 0 or 1 */
    struct secret dynamodb_secret;
    bool has_dynamodb_secret;
    char dynamodb_cors_origins[CONFIG_PATH_SIZE]; /* separated by commas */
    char unix_socket[CONFIG_SOCKET_PATH_SIZE];    /* empty: none */
    char path[CONFIG_PATH_SIZE];                  /* of the file; empty after config_parse() */
    char data[CONFIG_PATH_SIZE];                  /* may be empty when storage is memory */
    enum config_storage storage;
    uint32_t shards;     /* 0 after config_parse() when it isn't said; config_load() puts the processors in its place */
    uint32_t partitions; /* with seeds, partitions and replicas may be unsaid, and then nothing that depends on them */
    uint32_t replicas;   /* is right before config_take_shape() */
    struct keyspace_table keyspaces;
    unsigned keyspace_options[LIMIT_KEYSPACES]; /* a bit for each option that a line sets (server/config/parser.h) */
    uint64_t object_buffer_bytes;               /* 0 if it is not set, until config_load() derives it */
    uint32_t deadline_ms;
    uint32_t exchange_period_ms;
    uint32_t scrub_period_s;
    uint32_t backup_max_age_s; /* 0: no limit; or BACKUP_MAX_AGE_AUTO */
    uint32_t max_clients;
    uint32_t max_requests;
    uint64_t
        memory_limit_bytes; /* 0 after config_parse() when it isn't said; config_load() puts a part of the machine's */
    uint64_t script_memory_limit_bytes; /* likewise; config_load() derives it from memory_limit_bytes */
    uint32_t script_time_limit_ms;
    uint32_t tracked_keys_max;
    uint32_t notify_flags;
    uint32_t background_latency_ms;
    uint64_t bootstrap_bytes_per_s; /* 0: no limit */
    uint32_t moved_port_offset;
    enum config_answers answers_for;
    enum redis_mode redis_mode;
    char sentinel_names[CONFIG_PATH_SIZE]; /* separated by commas; empty: the default */
    enum ordering ordering;
    int64_t slow_us; /* negative: none is slow */
    uint32_t slow_most;
    uint32_t latency_threshold_ms;
    struct config_tls tls;
    enum config_log_level log_level;
    bool insecure_bind;
    bool debug_commands;
    enum config_empty_folder empty_folder;
    bool accepts_older_data;          /* although other nodes remember a later data folder (members/gossip/witness.h) */
    struct buffer users;              /* sized names, and sized rules of each, as they were said; owned */
    struct buffer password;           /* the same of `default`, by requirepass */
    bool is_set[CONFIG_SETTINGS_MAX]; /* whether the file has each setting (server/config/settings.c) */
    bool from_environment[CONFIG_SETTINGS_MAX];
};

static inline bool config_has_discovery(const struct config *config) {
    return config->discovery.address[0] != '\0';
}

/* A sentence that begins with the name of the file and, where there is one, the line. */
struct config_error {
    char text[CONFIG_ERROR_SIZE];
};

/* Reads the text. On failure *ret_config is untouched and *ret_error says what is wrong. */
bool config_parse(struct view text, const char *file_name, struct config *ret_config, struct config_error *ret_error);
/* Reads the settings of the environment, and then those of the file unless `path` is empty. */
bool config_load(const char *path, struct config *ret_config, struct config_error *ret_error);
/* The file once more, for a cluster of that shape: what it says of partitions and replicas must be the same, and
 * quorums that it doesn't say follow from them. On failure *config is untouched. */
bool config_take_shape(struct config *config, struct ring_options shape, struct config_error *ret_error);
void config_release(struct config *config);
/* Where to connect in order to reach that peer address. */
const char *config_route_to(const struct config *config, const char *address);

/* Whether the file or the environment has the setting. */
bool config_has_setting(const struct config *config, const char *setting);

/* Whether the environment describes a node, so that no file is needed. */
bool config_is_in_environment(void);
bool config_setting_is_in_environment(const struct config *config, const char *setting);
/* Appends the lines that a file needs in place of the setting's variable. `requirepass` and the cluster's secrets were
 * kept out of the file on purpose, so their lines only refer to the variable. */
bool config_lines_of_variable(const struct config *config, const char *setting, struct buffer *lines,
                              struct config_error *ret_error);
/* Appends one word that is read back as `value`. Returns false and appends nothing if no word can hold it. */
bool config_append_value(struct buffer *line, struct view value);
bool config_can_hold(const char *value);
/* Appends a line with the path of `name` in the folder, or of the folder if `name` is empty. If no word can hold the
 * path, the line has no value, which config_parse() refuses. */
void config_append_path(struct buffer *text, const char *setting, const char *folder, const char *name);
/* Removes all settings from this process's environment. */
void config_clear_environment(void);
/* Reports the variables that look like a setting but are none. They are not errors, because other programs set
 * variables with the same prefix, as Kubernetes does for a service named gramme. */
void config_list_misspelt_variables(void (*emit)(void *context, struct view sentence), void *context);

/* Appends to the log the joins that begin the cluster: in the order of their ids, each issued by its member, with
 * Lamport times from 1. All nodes with the same members get the same log. */
void config_add_members(const struct config *config, struct membership *log);
/* Appends to a list where they are (wire/members/member_record.h). */
void config_add_addresses(const struct config *config, struct buffer *list);
/* The ring of those members. Legal configurations always have one. */
struct ring *config_ring(const struct config *config);
struct ring_options config_ring_options(const struct config *config);

/* Each setting as text, without the secrets. `with_live`: those too that a running node may have been told to change.
 */
void config_describe(const struct config *config, bool with_live,
                     void (*emit)(void *context, struct view name, struct view value), void *context);

/* "host:port" or "[host]:port" to its parts; the host has room for MEMBER_ADDRESS_SIZE. False when it is neither. */
bool config_split_address(const char *address, char *ret_host, uint16_t *ret_port);
/* Whoever is there is on this machine. */
bool config_is_loopback(const char *address);

#endif
