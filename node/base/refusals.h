/* refusals: remembers which workloads this node has granted, to report those of them that it now refuses.
 *
 * It also reports an enrolled workload that was never granted anything, or never granted a stage that names it.
 *
 * A tag is a hash of a workload's identity, a policy and a stage. A workload asks any member of a stage, so the nodes
 * ask each other when they last granted the tags that they have refused (PeerStateGet). Grants and refusals are saved
 * in one file of the state directory, at most once a minute and when the node stops. The log cannot replace that file:
 * it has no entry for a refusal outside a visit, and a configuration server has no log. All of it only informs the
 * operator, and never decides a release. Every function runs on the loop, and does nothing if the node has no table. */
#ifndef ENFILADE_NODE_BASE_REFUSALS_H
#define ENFILADE_NODE_BASE_REFUSALS_H

#include "node/base/caller.h"
#include "node/base/node.h"
#include "proto/level.h"
#include "proto/refusal_cause.h"

#define REFUSALS_MAX 256u          /* as in proto/shape.c; beyond it, the least important one is forgotten */
#define REFUSALS_GRANTS_MAX 65536u /* tags; beyond it, the oldest one is forgotten */
#define REFUSALS_TAG_LEN 16u
#define REFUSALS_CAUSE_MAX 200u
#define REFUSALS_KEEP_MS 86400000u
#define REFUSALS_FILE "last-grants"

struct refusal_party {
    struct bytes identity;      /* what the workload has proved; empty for a guest without a valid token */
    const uint8_t *key_hash;    /* [HASH_LEN] of its certificate's key, or NULL for a guest */
    const uint8_t *issuer_hash; /* [HASH_LEN] of its CA; zero if it has none, and NULL for a guest */
    const uint8_t *owner;       /* the key of the secret's owner, or NULL */
    const char *policy;         /* "" if it was refused before it had named one */
    uint64_t stage;             /* 0 in that case */
    unsigned level;             /* of its connection; only for a grant */
    bool is_enrolled;
    bool is_named;       /* only for a denial: the stage admits its name or its TPM, if it meets the other factors */
    const char *machine; /* NULL, or the name of a guest with a certified TPM */
    const char *issuer_keys; /* NULL, or the name of those that a hint is about */
};

/* Sets n->refusals. A missing or damaged file leaves the table empty. Errors: ERR_NOMEM. */
MUST_CHECK int refusals_open(struct node *n);
void refusals_close(struct node *n); /* after the store's thread has stopped */
void refusals_tick(const struct node *n);

void refusals_note_grant(const struct node *n, const struct refusal_party *p);
/* A token has verified under the party's issuer keys, which ends the hint about them. */
void refusals_note_issuer_keys(const struct node *n, const struct refusal_party *p);
/* Notes only a row for refusals_write_users. The party's `policy` may be any name. */
void refusals_note_user(const struct node *n, const struct refusal_party *p);
/* `cause` must not name the workload. A party without an identity is reported as an unverified hint. */
void refusals_note_denial(const struct node *n, const struct refusal_party *p, const char *cause);
/* The certificate is valid, but its workload is revoked or no longer enrolled. */
void refusals_note_key(const struct node *n, const uint8_t key_hash[HASH_LEN], bool is_revoked);
/* The workload's connection has a level below LEVEL_OLDEST_WORKLOAD. If it is enrolled, no grant ends the report,
 * because its initramfs may have an older client than the system that it boots. */
void refusals_note_older(const struct node *n, const uint8_t key_hash[HASH_LEN], const char *uri, unsigned level);
/* The handshake has refused the dates of a device CA's certificate, which is an unverified hint. `uri` may be "". */
void refusals_note_outdated(const struct node *n, const uint8_t key_hash[HASH_LEN], const char *uri, bool has_expired);
/* The handshake has accepted a device CA's certificate, which ends that hint. */
void refusals_note_handshake(const struct node *n, const uint8_t key_hash[HASH_LEN], const char *uri);

/* The three steps of a PeerStateGet. proto/enfilade.proto describes `tags` and `granted`. */
void refusals_write_tags(const struct node *n, struct buf *ret_tags);
void refusals_write_grants(const struct node *n, struct bytes tags, struct buf *ret_granted);
void refusals_learn_grants(const struct node *n, struct bytes granted);
bool refusals_are_open(const struct node *n); /* there is a tag to ask about */

/* Initialises ret_rows with Health.users. */
void refusals_write_users(const struct node *n, struct bytes policy, struct buf *ret_rows);
/* Initialises ret_rows with Health.issuers. */
void refusals_write_issuers(const struct node *n, struct buf *ret_rows);

struct refusals_report {
    struct msg_refusal at[REFUSALS_MAX]; /* views of the next two and of the table */
    name_text names[REFUSALS_MAX];
    char causes[REFUSALS_MAX][sizeof(REFUSAL_CAUSE_NEVER) + REFUSALS_CAUSE_MAX];
    size_t count;
};
/* Names a workload only to an auditor, or to the owner of the secret. `who` may be NULL. */
void refusals_report(const struct node *n, const struct caller *who, struct refusals_report *ret);

#endif
