/* The account of every key that can hold elements, and of the scenarios' strings. It reads each record that a node
 * writes, with its trees, and follows every version from the write that made it to the writes that removed it. A record
 * with dots that no record had before is a coordinator's write, or the first merge of a redo record's delta. Any
 * other record is a merge.
 *
 *   G1      A write removes only what a command under way may remove, and a merge only what a write has removed. At the
 *           end, an acknowledged version is there unless a write that survived has removed it. Each acknowledged
 *           increment counts once, unless a write that had seen it has reset it.
 *   G2, G6  No copy has a version together with a write that removed it. A purged version never returns, and at the end
 *           no version is there that an acknowledged write removed.
 *   G3, G4  Only coordinators make versions. No dot is assigned twice, and no command is applied twice.
 *   G7      A read shows the latest acknowledged value of a field that nothing has removed.
 *
 * It leaves the bank's accounts to sim/checkers/bank_check.h.
 *
 * It also answers for G9, G10 and G14 whether a disk has a write. sim/checkers/element_check.h judges what clients saw.
 */
#ifndef GRAMME_SIM_CHECKERS_ELEMENT_ACCOUNT_H
#define GRAMME_SIM_CHECKERS_ELEMENT_ACCOUNT_H

#include "sim/checkers/account.h"
#include "sim/checkers/contents.h"

struct element_key;

struct element_account {
    struct account *account; /* keeps the flush timestamps and the first violation */
    struct cluster *cluster;
    struct element_key *keys; /* like the history's */
    struct map versions;      /* struct version_record by dot */
    struct arena memory;
};

/* Call it when the history has all its keys. */
void element_account_init(struct element_account *elements, struct account *account, struct cluster *cluster);
void element_account_release(struct element_account *elements);

/* How far a node's record can be believed. */
enum record_trust {
    RECORD_SOUND,
    RECORD_MAY_HAVE_LOST, /* faults hit this node's disk, so its last record may have vanished */
    RECORD_RECALLED,      /* it was found at a start, or its disk was rolled back */
};

/* `object` is absent if the record was deleted. */
void element_account_record(struct element_account *elements, const struct node *node, bool is_hint, struct view key,
                            const struct object *object, enum record_trust trust);
/* Takes the trace records that come after the key's record was written, and those of proposals and purges. */
void element_account_watch(struct element_account *elements, const struct node *node,
                           const struct trace_record *record);
/* The node starts, so its records are recalled next. */
void element_account_forget_node(struct element_account *elements, const struct node *node);

/* Whether the copy has all writes of the object, apart from those that every replica had when it purged them. */
bool element_account_includes(const struct element_account *elements, struct view key, const struct object *copy,
                              const struct object *object);
/* The dot of the acknowledged operation's write to the key. Returns false if a later write has taken its place. */
bool element_account_dot_of(struct element_account *elements, const struct key_record *key,
                            const struct op_record *operation, struct dot *ret_dot);
/* Whether all versions with that id are not later than the flush timestamp. */
bool element_account_is_flushed(const struct element_account *elements, const struct key_record *key, uint32_t id,
                                struct hybrid_time floor);
/* The read has shown the field with that id, a member of a set as 1, or 0 for none. Returns the problem, or NULL. */
const char *element_account_judge_field(const struct element_account *elements, const struct op_record *read,
                                        uint32_t field, uint32_t id);

/* All replicas have converged on these contents. */
void element_account_check_final(struct element_account *elements, const struct key_record *key,
                                 const struct contents *contents);
/* A read of a hash, a set or a sorted set after that. */
void element_account_check_read(struct element_account *elements, const struct op_record *read);

#endif
