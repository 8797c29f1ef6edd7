/* approval: what approvers sign: a yes or no to one session, a standing approval, its withdrawal.
 *
 * Each is a signed note with one signature. Its text has one spelling, that of approval_text, so a struct gives its
 * note back byte for byte and no comment can hide in one. They never reach a shelf. common/documents/approval_check.h
 * says when one counts; deploy/manual/approvals.md shows the texts. Pure. */
#ifndef ENFILADE_DOCUMENTS_APPROVAL_H
#define ENFILADE_DOCUMENTS_APPROVAL_H

#include "common/factors/approvals.h"
#include "common/walk/context.h"
#include "proto/message_table.h"

#define APPROVAL_MAX 4096u /* bytes of a note */
#define APPROVAL_FROM_MAX 63u
#define STANDING_DEVICES_MAX 8u

typedef char approval_string[APPROVALS_TEXT_MAX + 1];

enum approval_kind { APPROVAL_YES, APPROVAL_NO, APPROVAL_STANDING, APPROVAL_WITHDRAWAL };

struct standing_share { /* so many of the uses this node grants */
    name_text node;
    uint64_t uses;
};

struct approval {
    enum approval_kind kind;
    name_text network, policy;
    uint64_t issued_ms, expires_ms;
    uint8_t subject[HASH_LEN]; /* yes, no: the sid. Else the hash of the standing approval */
    approval_string comment;   /* the approver's own; may be empty */

    /* all but a withdrawal */
    name_text operation, stage;
    uint8_t secret[ENVELOPE_ID_LEN];
    approval_string text; /* the policy's */

    /* yes, no */
    name_text device;      /* "": not enrolled */
    approval_string input; /* what the secret's key is to sign or decrypt; empty: the secret is opened */
    char from[APPROVAL_FROM_MAX + 1];
    approval_string reason; /* the workload's; may be empty */

    /* standing */
    name_text devices[STANDING_DEVICES_MAX]; /* none: any */
    struct standing_share shares[SLOT_MAX];
    size_t device_count, share_count;
    uint64_t uses;

    /* once it is signed */
    uint8_t hash[HASH_LEN]; /* of the text */
    struct note_key signer;
    uint8_t signature[ED25519_SIGNATURE_LEN];
};

/* Both append. */
void approval_text(const struct approval *a, struct buf *out);
void approval_note(const struct approval *a, struct buf *out);

/* Verifies the one signature, then parses. ERR_SIGNATURE, ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int approval_open(struct bytes note, const uint8_t key[ED25519_PUBLIC_LEN], struct approval *ret,
                             struct err *err);
/* The same under the key of the person whom the signature names. */
MUST_CHECK int approval_open_in(struct bytes note, const struct approver_set *set, struct approval *ret,
                                struct err *err);

/* As a ledger entry names it; views of a. */
struct msg_approver approval_in_entry(const struct approval *a);
/* notes: those that the node kept for this entry (node/store/salts.h). Did approvers.at[index] sign one of them, and is
 * it about this entry: a yes or no to its walk, or a standing approval, in force at its time? ERR_PROOF, and
 * approval_open's. */
MUST_CHECK int approval_proves(struct bytes notes, const struct msg_entry *entry, size_t index, struct approval *ret,
                               struct err *err);

/* What an approver signs to be let in: until then, the holder of that TLS key may look on their behalf. Appends. */
#define APPROVAL_PASS_MAX_MS (UINT64_C(7) * 86400000)
void approval_pass(const char *network, const uint8_t tls_key_hash[HASH_LEN], uint64_t expires_ms, struct buf *out);

#endif
