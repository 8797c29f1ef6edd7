/* approval: the texts that approvers sign: an approval or refusal of one session, a standing approval, and its
 * withdrawal.
 *
 * Each is a signed note with one signature. Its text has exactly one valid spelling, the one that approval_text writes.
 * So the note can be rebuilt byte for byte from the struct, and cannot hide a comment. These notes are never put on a
 * shelf. approval_check.h decides when one counts, and deploy/manual/reference/documents.md shows the texts. It does no
 * I/O. */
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

struct standing_share { /* the number of uses that this node may grant */
    name_text node;
    uint64_t uses;
};

struct approval {
    enum approval_kind kind;
    name_text network, policy;
    uint64_t issued_ms, expires_ms;
    uint8_t subject[HASH_LEN]; /* yes, no: the session id; otherwise the hash of the standing approval */
    approval_string comment;   /* written by the approver; may be empty */

    /* For all kinds except a withdrawal. */
    name_text operation, stage;
    uint8_t secret[ENVELOPE_ID_LEN];
    approval_string text; /* from the policy */

    /* For APPROVAL_YES and APPROVAL_NO. */
    name_text device;      /* "": not enrolled */
    approval_string input; /* what the secret's key is to sign or decrypt; empty: the secret is opened */
    char from[APPROVAL_FROM_MAX + 1];
    approval_string reason; /* written by the workload; may be empty */

    /* For APPROVAL_YES. It shares the line `comment`, because release 0.11 refuses a note with a further line. */
    other_secrets_text others;

    /* For APPROVAL_STANDING. */
    name_text devices[STANDING_DEVICES_MAX]; /* none: any */
    struct standing_share shares[SLOT_MAX];
    size_t device_count, share_count;
    uint64_t uses;

    /* Set once it is signed. */
    uint8_t hash[HASH_LEN]; /* of the text */
    struct note_key signer;
    struct signature signature;
};

/* Returns how many bytes `comment` may have beside `others`. */
size_t approval_comment_max(const struct approval *a);
/* These append the text, or the text with its signature, to `out`. */
void approval_text(const struct approval *a, struct buf *out);
void approval_note(const struct approval *a, struct buf *out);

/* Verifies the one signature, then parses. ERR_SIGNATURE, ERR_FORMAT, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int approval_open(struct bytes note, const uint8_t key[ED25519_PUBLIC_LEN], struct approval *ret,
                             struct err *err);
/* The same, with the key of the member of `set` whom the signature names. */
MUST_CHECK int approval_open_in(struct bytes note, const struct approver_set *set, struct approval *ret,
                                struct err *err);

/* Returns the approval as a log entry records it. The result points into `a`. */
struct msg_approver approval_in_entry(const struct approval *a);
/* Verifies that entry->approvers.at[index] signed the note at the same index in `notes`, which the node stored with the
 * entry (node/store/salts.h). The note must be an approval or refusal of the entry's walk, or a standing approval, and
 * must have been valid at the entry's time. For the result of entry_row_approvals_of, it may have expired by then.
 * Errors: ERR_PROOF, and those of approval_open. */
MUST_CHECK int approval_proves(struct bytes notes, const struct msg_entry *entry, size_t index, struct approval *ret,
                               struct err *err);

/* Appends the text of a pass. An approver signs it to let the holder of this TLS key view requests on their behalf
 * until it expires. */
#define APPROVAL_PASS_MAX_MS (UINT64_C(7) * 86400000)
void approval_pass(const char *network, const uint8_t tls_key_hash[HASH_LEN], uint64_t expires_ms, struct buf *out);

#endif
