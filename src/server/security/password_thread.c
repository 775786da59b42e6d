#include "server/security/password_thread.h"

#include "base/hashing/hash.h"
#include "base/list.h"
#include "server/security/hashing.h"
#include "server/loop/loop.h"

#include <openssl/crypto.h>

#include <errno.h>

enum {
    WAITING_MOST = 64, /* different questions: three seconds */
    RIGHT_MOST = 1024,
    WRONG_MOST = 256,
    WRONG_MS = 10 * 1000,
    ANSWER_BYTES_MOST = 160,
};

/* A question's tag and its answer. */
struct memory {
    uint8_t tag[16];
    uint64_t until_ns; /* 0: nothing is here; UINT64_MAX: for good */
    uint8_t answer_bytes;
    uint8_t answer[ANSWER_BYTES_MOST];
};

struct job {
    struct list_node node;
    struct loop *loop;
    uint64_t token;
    uint8_t tag[16];
    struct buffer question; /* then the answer */
};

struct password_thread {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t has_work;
    bool is_ending;
    struct list waiting; /* struct job */
    struct list answered;
    uint32_t waiting_count; /* without those that wait for the same */
    struct secret secret;
    uint8_t cluster[16];
    struct memory right[RIGHT_MOST];
    struct memory wrong[WRONG_MOST];
    uint32_t next_right;
    uint32_t next_wrong;
};

static void answer(struct view cluster, struct view question, struct buffer *ret_answer) {
    struct password_question asked;
    const struct password_means means = hashing_means(cluster);
    bool is_ours = password_question_read(question, &asked);
    ENSURE(is_ours);
    password_answer_write(&asked, &means, ret_answer);
}

/* ---- what is remembered ---- */

static const struct memory *recall(const struct memory *memories, size_t count, const uint8_t tag[16]) {
    uint64_t now_ns = uv_hrtime();
    for (size_t i = 0; i < count; i++) {
        if (memories[i].until_ns > now_ns && memcmp(memories[i].tag, tag, sizeof(memories[i].tag)) == 0) {
            return &memories[i];
        }
    }
    return NULL;
}

static bool recall_answer(const struct password_thread *passwords, const uint8_t tag[16], struct buffer *ret_answer) {
    const struct memory *memory = recall(passwords->right, RIGHT_MOST, tag);
    memory = memory != NULL ? memory : recall(passwords->wrong, WRONG_MOST, tag);
    if (memory != NULL) {
        buffer_append(ret_answer, memory->answer, memory->answer_bytes);
    }
    return memory != NULL;
}

/* In different places: who guesses must not make the node forget those who know. */
static void remember(struct password_thread *passwords, const uint8_t tag[16], struct view told) {
    struct password_answer read;
    bool is_right = password_answer_read(told, &read) && read.is_known;
    struct memory *memory = is_right ? &passwords->right[passwords->next_right++ % RIGHT_MOST]
                                     : &passwords->wrong[passwords->next_wrong++ % WRONG_MOST];
    ENSURE(told.size <= sizeof(memory->answer));
    memcpy(memory->tag, tag, sizeof(memory->tag));
    memcpy(memory->answer, told.data, told.size);
    memory->answer_bytes = (uint8_t)told.size;
    memory->until_ns = is_right ? UINT64_MAX : uv_hrtime() + WRONG_MS * NS_PER_MS;
}

/* ---- jobs ---- */

static void job_free(struct job *job) {
    OPENSSL_cleanse(job->question.data, job->question.capacity);
    buffer_release(&job->question);
    free(job);
}

static bool is_asked_already(const struct password_thread *passwords, const uint8_t tag[16]) {
    const struct list *waiting = &passwords->waiting;
    LIST_FOR_EACH (struct job, job, node, waiting) {
        if (memcmp(job->tag, tag, 16) == 0) {
            return true;
        }
    }
    return false;
}

enum password_outcome password_thread_ask(struct password_thread *passwords, struct loop *loop, struct view question,
                                          uint64_t token, struct buffer *ret_answer) {
    uint8_t tag[16];
    enum password_outcome outcome = PASSWORD_LATER;
    siphash128(&passwords->secret, question, tag);
    pthread_mutex_lock(&passwords->mutex);
    if (recall_answer(passwords, tag, ret_answer)) {
        outcome = PASSWORD_ANSWERED;
    } else if (!is_asked_already(passwords, tag)) {
        outcome = passwords->waiting_count < WAITING_MOST ? PASSWORD_LATER : PASSWORD_BUSY;
        passwords->waiting_count += outcome == PASSWORD_LATER ? 1 : 0;
    }
    if (outcome == PASSWORD_LATER) {
        struct job *job = calloc(1, sizeof(*job));
        ENSURE(job != NULL);
        job->loop = loop;
        job->token = token;
        memcpy(job->tag, tag, sizeof(job->tag));
        buffer_append_view(&job->question, question);
        list_push_back(&passwords->waiting, &job->node);
        pthread_cond_signal(&passwords->has_work);
    }
    pthread_mutex_unlock(&passwords->mutex);
    return outcome;
}

bool password_thread_take(struct password_thread *passwords, const struct loop *loop, uint64_t *ret_token,
                          struct buffer *ret_answer) {
    struct job *job = NULL;
    pthread_mutex_lock(&passwords->mutex);
    const struct list *answered = &passwords->answered;
    for (struct list_node *node = list_first(answered); node != NULL && job == NULL; node = list_next(answered, node)) {
        struct job *other = CONTAINER_OF(node, struct job, node);
        job = other->loop == loop ? other : NULL;
    }
    if (job != NULL) {
        list_remove(&job->node);
    }
    pthread_mutex_unlock(&passwords->mutex);
    if (job == NULL) {
        return false;
    }
    *ret_token = job->token;
    buffer_append_view(ret_answer, buffer_view(&job->question));
    job_free(job);
    return true;
}

/* To all who asked the same. */
static void tell(struct password_thread *passwords, const uint8_t tag[16], struct view told) {
    struct list *waiting = &passwords->waiting;
    struct list_node *next;
    for (struct list_node *node = list_first(waiting); node != NULL; node = next) {
        struct job *job = CONTAINER_OF(node, struct job, node);
        next = list_next(waiting, node);
        if (memcmp(job->tag, tag, sizeof(job->tag)) == 0) {
            OPENSSL_cleanse(job->question.data, job->question.capacity);
            buffer_set(&job->question, told);
            list_remove(node);
            list_push_back(&passwords->answered, node);
            loop_wake(job->loop);
        }
    }
}

static void *run(void *argument) {
    struct password_thread *passwords = argument;
    struct buffer question = {0};
    struct buffer told = {0};
    pthread_mutex_lock(&passwords->mutex);
    while (!passwords->is_ending) {
        struct list_node *node = list_first(&passwords->waiting);
        if (node == NULL) {
            pthread_cond_wait(&passwords->has_work, &passwords->mutex);
            continue;
        }
        uint8_t tag[16];
        struct job *job = CONTAINER_OF(node, struct job, node);
        memcpy(tag, job->tag, sizeof(tag));
        buffer_clear(&question);
        buffer_clear(&told);
        buffer_append_view(&question, buffer_view(&job->question));
        pthread_mutex_unlock(&passwords->mutex);
        answer(view_of(passwords->cluster, sizeof(passwords->cluster)), buffer_view(&question), &told);
        OPENSSL_cleanse(question.data, question.capacity);
        pthread_mutex_lock(&passwords->mutex);
        passwords->waiting_count--;
        remember(passwords, tag, buffer_view(&told));
        tell(passwords, tag, buffer_view(&told));
    }
    pthread_mutex_unlock(&passwords->mutex);
    buffer_release(&question);
    buffer_release(&told);
    return NULL;
}

/* ---- life ---- */

struct password_thread *password_thread_new(struct view cluster) {
    struct password_thread *passwords = calloc(1, sizeof(*passwords));
    ENSURE(passwords != NULL && cluster.size == sizeof(passwords->cluster));
    memcpy(passwords->cluster, cluster.data, cluster.size);
    list_init(&passwords->waiting);
    list_init(&passwords->answered);
    pthread_mutex_init(&passwords->mutex, NULL);
    pthread_cond_init(&passwords->has_work, NULL);
    arc4random_buf(&passwords->secret, sizeof(passwords->secret));
    int status = pthread_create(&passwords->thread, NULL, run, passwords);
    if (status != 0) {
        free(passwords);
        errno = status;
        return NULL;
    }
    (void)pthread_setname_np(passwords->thread, "gramme-password");
    return passwords;
}

static void free_jobs(struct list *jobs) {
    struct list_node *node;
    while ((node = list_take_first(jobs)) != NULL) {
        job_free(CONTAINER_OF(node, struct job, node));
    }
}

void password_thread_stop(struct password_thread *passwords) {
    pthread_mutex_lock(&passwords->mutex);
    bool was_ending = passwords->is_ending;
    passwords->is_ending = true;
    pthread_cond_signal(&passwords->has_work);
    pthread_mutex_unlock(&passwords->mutex);
    if (!was_ending) {
        pthread_join(passwords->thread, NULL);
    }
}

void password_thread_free(struct password_thread *passwords) {
    password_thread_stop(passwords);
    free_jobs(&passwords->waiting);
    free_jobs(&passwords->answered);
    pthread_mutex_destroy(&passwords->mutex);
    pthread_cond_destroy(&passwords->has_work);
    free(passwords);
}
