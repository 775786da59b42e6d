/* The thread that hashes passwords. One takes 50 ms, which no shard has, and libuv's threads have names to look up and
 * backups to make. What was right is remembered until the user's passwords change, and what was wrong for a while, both
 * under a key that this process alone knows: clients that connect anew for each request are let in at once. */
#ifndef GRAMME_SERVER_SECURITY_PASSWORD_THREAD_H
#define GRAMME_SERVER_SECURITY_PASSWORD_THREAD_H

#include "front/front.h"

struct loop;
struct password_thread;

/* `cluster`: its id. NULL: there is no thread or no randomness to be had, and errno says why. */
struct password_thread *password_thread_new(struct view cluster);
/* The thread ends, and wakes no loop any more: before the loops are released. */
void password_thread_stop(struct password_thread *passwords);
void password_thread_free(struct password_thread *passwords);

/* On the loop's thread: as front_driver.ask_password(); what is answered later comes by password_thread_take(). */
enum password_outcome password_thread_ask(struct password_thread *passwords, struct loop *loop, struct view question,
                                          uint64_t token, struct buffer *ret_answer);
/* The loop was woken: false when there is no answer for it. */
bool password_thread_take(struct password_thread *passwords, const struct loop *loop, uint64_t *ret_token,
                          struct buffer *ret_answer);

#endif
