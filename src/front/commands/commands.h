/* The handlers of the command table, by the file that holds them. Each runs one command whose arity is right. */
#ifndef GRAMME_FRONT_COMMANDS_COMMANDS_H
#define GRAMME_FRONT_COMMANDS_COMMANDS_H

#include "front/call.h"
#include "wire/operation.h"

/* connection.c */
void run_ping(struct call *call);
void run_echo(struct call *call);
void run_quit(struct call *call);
void run_reset(struct call *call);
void run_select(struct call *call);
/* SELECT, COPY DB, MOVE: false, with an error written, when there is no such database for this session. */
bool session_may_select(struct call *call, int64_t database);
void run_readonly(struct call *call);
void run_readwrite(struct call *call);
void run_nothing(struct call *call); /* ASKING */

/* wait.c */
void run_wait(struct call *call);
void run_waitaof(struct call *call);

/* login.c */
void run_hello(struct call *call);
void run_auth(struct call *call);

/* acl.c */
void run_acl_whoami(struct call *call);
void run_acl_users(struct call *call);
void run_acl_list(struct call *call);
void run_acl_getuser(struct call *call);
void run_acl_cat(struct call *call);
void run_acl_genpass(struct call *call);
void run_acl_dryrun(struct call *call);
void run_acl_setuser(struct call *call);
void run_acl_deluser(struct call *call);
void run_acl_save(struct call *call);
void run_acl_load(struct call *call);
void run_acl_log(struct call *call);
/* As ACL SETUSER with those rules. */
void acl_set_user(struct call *call, struct view name, const struct view *typed, size_t count);

/* client.c */
void run_client_id(struct call *call);
void run_client_setname(struct call *call);
void run_client_getname(struct call *call);
void run_client_setinfo(struct call *call);
void run_client_capa(struct call *call);
void run_client_list(struct call *call);
void run_client_kill(struct call *call);
void run_client_reply(struct call *call);
void run_client_pause(struct call *call);
void run_client_unpause(struct call *call);
void run_client_unblock(struct call *call);
void run_client_info(struct call *call);
void run_client_no_evict(struct call *call);
void run_client_no_touch(struct call *call);
/* False, with an error written, when the name has blanks or is too long. */
bool client_set_name(struct call *call, struct view name);

/* strings.c */
void run_get(struct call *call);
void run_set(struct call *call);
void run_setnx(struct call *call);
void run_setex(struct call *call);
void run_psetex(struct call *call);
void run_getset(struct call *call);
void run_getdel(struct call *call);
void run_getex(struct call *call);
void run_strlen(struct call *call);
void run_mget(struct call *call);
void run_mset(struct call *call);
void run_msetex(struct call *call);
void run_append(struct call *call);
void run_incr(struct call *call);
void run_decr(struct call *call);
void run_incrby(struct call *call);
void run_decrby(struct call *call);
void run_incrbyfloat(struct call *call);
void run_setrange(struct call *call);
void run_getrange(struct call *call); /* SUBSTR too */

/* msetnx.c */
void run_msetnx(struct call *call);
/* Applies `set`, a PUT without key and value, to `count` pairs of arguments from `first` on. If the condition in its
 * flags fails for one key, no key is written. The reply is 1 or 0. */
void set_pairs(struct call *call, size_t first, size_t count, struct operation set, unsigned expiry_form);

/* reads.c */
void run_xread(struct call *call);

/* lcs.c */
void run_lcs(struct call *call);

/* bits.c */
void run_getbit(struct call *call);
void run_setbit(struct call *call);
void run_bitcount(struct call *call);
void run_bitpos(struct call *call);
void run_bitfield(struct call *call);
void run_bitfield_ro(struct call *call);
void run_bitop(struct call *call);

/* copies.c */
void run_rename(struct call *call);
void run_renamenx(struct call *call);
void run_copy(struct call *call);
void run_move(struct call *call);

/* dump.c */
void run_dump(struct call *call);
/* Runs a command of types/whole_value.h at the key's coordinator. */
void read_whole_value(struct call *call, const struct pending_kind *kind, struct view key, struct view command);
void run_restore(struct call *call);

/* keys.c */
void run_del(struct call *call);
void run_exists(struct call *call);
void run_type(struct call *call);
void run_ttl(struct call *call);
void run_pttl(struct call *call);
void run_expiretime(struct call *call);
void run_pexpiretime(struct call *call);
void run_expire(struct call *call);
void run_pexpire(struct call *call);
void run_expireat(struct call *call);
void run_pexpireat(struct call *call);
void run_persist(struct call *call);
void run_flushall(struct call *call); /* FLUSHDB too: there is one database */

/* store_option.c */
void run_store_option(struct call *call);

/* sort_patterns.c. `destination` is the place of the key after STORE, or 0. */
void run_sort_with_patterns(struct call *call, size_t destination);

/* comparisons.c */
void run_digest(struct call *call);
void run_delex(struct call *call);
void run_delifeq(struct call *call);

/* publish.c */
void run_subscribe(struct call *call);
void run_unsubscribe(struct call *call);
void run_psubscribe(struct call *call);
void run_punsubscribe(struct call *call);
void run_ssubscribe(struct call *call);
void run_sunsubscribe(struct call *call);
void run_publish(struct call *call);
void run_spublish(struct call *call);

/* monitor.c */
void run_monitor(struct call *call);

/* pubsub.c */
void run_pubsub_channels(struct call *call);
void run_pubsub_shardchannels(struct call *call);
void run_pubsub_numsub(struct call *call);
void run_pubsub_shardnumsub(struct call *call);
void run_pubsub_numpat(struct call *call);

/* listing.c */
void run_scan(struct call *call);
void run_keys(struct call *call);
void run_dbsize(struct call *call);
void run_randomkey(struct call *call);
void run_cluster_countkeysinslot(struct call *call);
void run_cluster_getkeysinslot(struct call *call);

/* latency.c */
void run_debug_sleep(struct call *call);
void run_slowlog_get(struct call *call);
void run_slowlog_len(struct call *call);
void run_slowlog_reset(struct call *call);
void run_latency_histogram(struct call *call);
void run_latency_latest(struct call *call);
void run_latency_history(struct call *call);
void run_latency_reset(struct call *call);

/* object.c */
void run_object_encoding(struct call *call);
void run_object_refcount(struct call *call);
void run_object_use(struct call *call);
void run_memory_usage(struct call *call);

/* access_keys.c */
void run_gramme_accesskey_create(struct call *call);
void run_gramme_accesskey_list(struct call *call);
void run_gramme_accesskey_delete(struct call *call);

/* load.c */
void run_hotkeys_get(struct call *call);
void run_hotkeys_reset(struct call *call);
void run_gramme_load(struct call *call);

/* keyspaces.c */
void run_gramme_keyspaces(struct call *call);
void run_gramme_keyspace_set(struct call *call);
void run_gramme_keyspace_del(struct call *call);

/* members.c */
void run_gramme_members(struct call *call);
void run_gramme_members_log(struct call *call);
void run_gramme_members_change(struct call *call);
void run_gramme_members_stage(struct call *call);
void run_gramme_members_unstage(struct call *call);
void run_gramme_members_commit(struct call *call);
void run_gramme_members_acknowledge_loss(struct call *call);
void run_gramme_members_finish_upgrade(struct call *call);
void run_gramme_members_seek(struct call *call);

/* pops.c */
void run_lmpop(struct call *call);
void run_zmpop(struct call *call);
void run_blpop(struct call *call);
void run_brpop(struct call *call);
void run_blmpop(struct call *call);
void run_bzpopmin(struct call *call);
void run_bzpopmax(struct call *call);
void run_bzmpop(struct call *call);

/* moves.c */
void run_lmove(struct call *call);
void run_blmove(struct call *call);
void run_rpoplpush(struct call *call);
void run_brpoplpush(struct call *call);
void run_smove(struct call *call);

/* collections.c */
void run_on_type(struct call *call); /* of every command on one collection */
void run_range_removal(struct call *call);
void run_on_types(struct call *call); /* on several: reads them, and may write one more key, its first */

/* versions.c */
void run_gramme_get(struct call *call);
void run_gramme_put(struct call *call);
void run_gramme_del(struct call *call);
void run_gramme_hget(struct call *call);
void run_gramme_hset(struct call *call);

/* explain.c */
void run_gramme_explain(struct call *call);

/* backup.c */
void run_gramme_backup(struct call *call);
void run_gramme_snapshot(struct call *call);
void run_gramme_restore(struct call *call);

/* dynamodb.c */
void run_gramme_dynamodb(struct call *call);

/* absent.c */
/* FLUSH [SYNC | ASYNC]; else the error is written. */
bool accepts_flush(struct call *call, struct view error);
void run_function_kill(struct call *call);
void run_no_scripting(struct call *call);

/* scripts.c: whether the first line of the script that the call runs has the flag no-writes. */
bool script_declares_no_writes(const struct call *call);
/* scripts.c: EVAL and its like among the commands of a batch. `call` is of that command, as it was queued. */
void script_add_to_batch(struct call *call, struct buffer *batch);

/* watching.c */
void run_watch(struct call *call);
void run_unwatch(struct call *call);
void run_module_list(struct call *call);
void run_client_tracking(struct call *call);
void run_client_trackinginfo(struct call *call);
void run_client_getredir(struct call *call);
void run_client_caching(struct call *call);

/* scripts.c */
/* False if the call names a script whose text this thread does not have. */
bool script_is_at_hand(const struct call *call);
size_t script_text_bytes(const struct call *call);
void run_eval(struct call *call);
void run_eval_ro(struct call *call);
void run_evalsha(struct call *call);
void run_fcall(struct call *call);
void run_evalsha_ro(struct call *call);
void run_script_load(struct call *call);
void run_script_exists(struct call *call);
void run_script_flush(struct call *call);
void run_script_kill(struct call *call);

/* transaction.c */
void run_multi(struct call *call);
void run_exec(struct call *call);
/* Takes the next step of a batch that is running. Returns false if the session has to wait. */
bool exec_continue(struct front *front, struct session *session, const struct turn *turn);
void run_discard(struct call *call);

/* information.c */
void run_info(struct call *call);
void run_memory_stats(struct call *call);
void run_config_get(struct call *call);
void run_config_set(struct call *call);
void run_config_resetstat(struct call *call);
void run_config_rewrite(struct call *call);
/* Answers THREAD_REWRITE. */
void config_rewrite_file(struct front *front, struct buffer *answer);
void run_time(struct call *call);
void run_cluster(struct call *call);
void run_cluster_nodes(struct call *call);

/* documentation.c */
void run_command(struct call *call);
void run_command_count(struct call *call);
void run_command_docs(struct call *call);
void run_command_info(struct call *call);
void run_command_list(struct call *call);
void run_command_getkeys(struct call *call);
void run_command_getkeysandflags(struct call *call);
void run_help(struct call *call); /* of every command with subcommands */

/* CHANNEL_KINDS if the command does not subscribe. */
enum channel_kind command_subscribes_to(const struct command *command);

#endif
