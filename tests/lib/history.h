/* history: signs what a network's administrators and its signer would sign over the years, and gives it to one node.
 *
 * Each role has one key. In half of the histories the root's key also has the roles roster, inventory and policy, as in
 * setup.md. The node's shelf must accept every document, so a history that nodes would refuse aborts the test. */
#ifndef ENFILADE_TESTS_HISTORY_H
#define ENFILADE_TESTS_HISTORY_H

#include "common/documents/shelf.h"
#include "tests/lib/dice.h"
#include "tests/lib/network.h"

#define HISTORY_NODE "n1"
#define HISTORY_WORKLOADS 6u /* The possible names are web-0, web-1, web-2, db-0, db-1 and db-2. */
#define HISTORY_POLICIES 3u  /* p0, p1 and p2 */
#define HISTORY_DROPPED_MAX 16u
#define HISTORY_KEYS_MAX 64u

struct history_workload {
    struct device device; /* it always has its id */
    bool is_enrolled, is_revoked;
};

struct history_policy {
    struct document *current, *previous; /* or NULL */
    uint64_t version;                    /* the highest so far */
    bool is_halted, is_removed;
};

struct history {
    struct shelf *node;
    uint64_t now_ms;
    struct dice dice;
    struct buf story;             /* a line for each step, to which a test may add its own */
    void (*on_change)(void *arg); /* NULL, or called after each document, also in the middle of a step */
    void *arg;

    /* What the next documents will say. */
    struct history_workload workloads[HISTORY_WORKLOADS];
    struct device dropped[HISTORY_DROPPED_MAX];
    size_t dropped_count;
    struct history_policy policies[HISTORY_POLICIES];
    const char *people;              /* the rows of the policies' set of approvers, or NULL for one person */
    const uint8_t *revoked_approver; /* a public key, or NULL */
    bool halts_node, halts_network, uses_parts, has_other_mirror;
    uint64_t status_version, clock_resets;

    const struct network *net;
    struct ed25519_key *keys[HISTORY_KEYS_MAX];
    struct note_key vkeys[HISTORY_KEYS_MAX];
    unsigned key_count, holder[ROLE_COUNT], serial;
    bool has_administrator; /* one key has all roles except that of the status */
    bool is_scripted;       /* history_take is running */
    unsigned choice;
};

/* Afterwards the node's shelf is fresh. It has the workloads web-0 and db-0, and the policy p0, which admits web-*. */
void history_init(struct history *h, const struct network *net, uint64_t seed);
void history_done(struct history *h);
void history_step(struct history *h); /* one random change, after which the node's shelf is fresh again */
/* Takes the step with this name in the table of history.c. `choice` is the number of its workload, policy or role. */
void history_take(struct history *h, const char *name, unsigned choice);

/* Publishes the next version of a policy. `rules` is the end of its text, from the key `stages` or `templates` on. It
 * returns false if no such policy can be signed. The policy is in force from the next status on. */
bool history_publish_policy(struct history *h, unsigned number, const char *rules);
void history_publish_status(struct history *h);

#endif
