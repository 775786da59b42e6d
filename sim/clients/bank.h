/* The bank workload checks that a transaction across slots ends up complete or absent (G21).
 *
 * Each *branch* has six accounts in different slots: two counters, two hashes and two sorted sets. A *transfer* is a
 * script or a MULTI block that adds amounts with a sum of zero to two to four accounts of one branch. An *audit* reads
 * a whole branch in one transaction, and must find a total of zero.
 *
 * One leg of each transfer is its *receipt*. It goes to a numbered page, which is a field of a hash or a member of a
 * sorted set, and the low bits of its amount are a single bit that no other receipt on that page has. A page's sum
 * therefore shows which transfers it contains, and so what every other balance must be.
 *
 * *Markers* are groups of three strings that MSET, a MULTI block of SETs, or DEL writes together. A *vault* is a hash
 * that is filled once and then renamed back and forth between two keys, often as a large collection. Neither is
 * written again after a write in doubt, so that the last reads show what became of that write.
 *
 * sim/checkers/bank_check.h judges the result. */
#ifndef GRAMME_SIM_CLIENTS_BANK_H
#define GRAMME_SIM_CLIENTS_BANK_H

#include "sim/checkers/history.h"
#include "wire/resp/resp_reader.h"

struct client;

enum {
    BANK_BRANCHES = 3,
    BRANCH_ACCOUNTS = OPERATION_KEYS_MAX,
    BANK_ACCOUNTS = BANK_BRANCHES * BRANCH_ACCOUNTS,
    BANK_LEGS_MAX = 4,
    PAGE_RECEIPTS = 20,
    MARKER_GROUPS = 16,
    GROUP_MARKERS = 3,
    VAULTS = 8,
};

#define NO_OPERATION UINT32_MAX

struct bank_leg {
    uint32_t account;
    int64_t amount;
};

struct bank_transfer {
    uint32_t operation;
    uint32_t receipt; /* its number among the receipts of its account */
    uint32_t leg_count;
    struct bank_leg legs[BANK_LEGS_MAX]; /* the receipt first */
};

/* The sums are those of the last read of this account alone. */
struct bank_account {
    uint32_t receipt_count;
    int64_t *pages; /* one for every PAGE_RECEIPTS receipts */
    int64_t rest;   /* the legs that are not receipts */
};

/* The writes to a group of markers or to a vault. They run one after the other. */
struct write_chain {
    uint32_t latest;   /* the last one that did not fail, or NO_OPERATION */
    uint32_t previous; /* the one before it */
    uint32_t pending;  /* an operation whose outcome has not been looked at yet */
    struct instant rests_until;
};

struct vault {
    struct write_chain writes;
    uint32_t filling;    /* the operation that tried to fill it last */
    int64_t balances[2]; /* the sums of the fields that the last reads found under its two keys */
};

struct bank {
    uint32_t first_key; /* of the accounts; the markers and then the vaults follow them */
    struct bank_transfer *transfers;
    size_t transfer_count;
    struct bank_account accounts[BANK_ACCOUNTS];
    struct write_chain groups[MARKER_GROUPS];
    struct vault vaults[VAULTS];
};

/* Adds the bank's keys to the history. */
void bank_init(struct bank *bank, struct history *history);
/* Also accepts a bank of all zeros. */
void bank_release(struct bank *bank);

/* The transfer must have its operation and its legs. Gives it the next receipt of the first leg's account, and adds
 * that receipt's bit to the first leg and takes it from the second. Returns the stored transfer. */
const struct bank_transfer *bank_add_transfer(struct bank *bank, struct bank_transfer transfer);
uint32_t bank_page_count(const struct bank_account *account);
uint32_t bank_marker_key(const struct bank *bank, uint32_t group, uint32_t marker);
uint32_t bank_vault_key(const struct bank *bank, uint32_t vault);
uint32_t vault_field_count(uint32_t vault);
/* Takes note of how the chain's pending operation has ended. Returns false while it is still under way. */
bool write_chain_settle(struct write_chain *chain, const struct history *history);

/* Sends the client's next operation. */
void bank_begin(struct client *client);
/* Sends a read of one account, or of one key of a vault. */
void bank_read(struct client *client, uint32_t key);
/* Takes the reply to an audit or to bank_read(). */
void bank_take_balances(struct client *client, struct op_record *operation, const struct resp_reply *reply);

#endif
