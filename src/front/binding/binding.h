/* Connects a front (front/front.h) to the core of its shard (core/api.h), and to the program that drives them both. */
#ifndef GRAMME_FRONT_BINDING_BINDING_H
#define GRAMME_FRONT_BINDING_BINDING_H

#include "base/pool.h"
#include "front/front.h"

enum password_outcome {
    PASSWORD_ANSWERED, /* the answer has been appended */
    PASSWORD_LATER,    /* in a later step */
    PASSWORD_BUSY      /* too many wait */
};

/* What only the server or the simulator can do. `struct front_port` describes these functions. All but the first are
 * optional, and return at once. */
struct front_driver {
    void *self;
    void (*session_wake)(void *self, struct session *session);
    enum client_presence (*session_presence)(void *self, const struct session *session);
    void (*configuration)(void *self, void (*emit)(void *context, struct view name, struct view value), void *context);
    const char *(*rewrite)(void *self, struct view settings);
    const char *(*renew)(void *self);
    void (*sleep)(void *self, uint64_t ms);
    void (*information)(void *self, struct view section, struct buffer *text);
    /* Returns an error for the client, or NULL if the result follows in a later step. */
    const char *(*backup)(void *self, enum backup_kind kind, struct view argument, uint64_t token);
    enum password_outcome (*ask_password)(void *self, struct view question, uint64_t token, struct buffer *ret_answer);
    void (*draw)(void *self, uint8_t *ret_bytes, size_t size);
    void (*script_log)(int level, struct view text);
    void (*flush_log)(const struct flush_report *report);
};

struct binding {
    struct shard *core;
    struct front *front;
    struct front_driver driver;
    struct core_client client;
    struct program program;
    struct pool program_states;
    struct cache_listener caches;
};

/* The core supplies those options that are among its `struct core_facts`. The binding must not move afterwards. */
void binding_init(struct binding *binding, struct shard *core, struct front_options options,
                  const struct front_driver *driver);
/* The core must have been stopped. */
void binding_release(struct binding *binding);
/* Delivers the result of an operation, or of a request to the driver. `self` is the binding. */
void binding_complete(void *self, uint64_t token, const struct result *result);

/* ---- between the files of this folder ---- */

struct front_port binding_port(struct binding *binding);

#endif
