/* approvals: declares the terms of the factor that requires people to approve a request.
 *
 * common/documents/approval.h defines what they sign. */
#ifndef ENFILADE_FACTORS_APPROVALS_H
#define ENFILADE_FACTORS_APPROVALS_H

#include "common/base/unicode_line.h"
#include "common/factors/factor.h"

#define APPROVALS_COUNT_MAX 16u
#define APPROVALS_TEXT_MAX UNICODE_LINE_SIGNED_MAX /* bytes of a signed text, reason or comment */
#define APPROVALS_WITHIN_MAX_S 86400u
#define STANDING_USES_MAX 1000000u
#define STANDING_LIFETIME_MAX_S (UINT64_C(90) * 86400)

struct approver {
    struct note_key key; /* the key's name is the person's name */
    name_text *devices;  /* the person's own devices, whose requests they cannot approve */
    size_t device_count;
};

struct approver_set {
    name_text name;
    struct approver *people; /* names and keys are unique */
    size_t count;
};

struct approvals_terms {
    unsigned count; /* 1..APPROVALS_COUNT_MAX people */
    name_text of;
    const struct approver_set *set; /* the set named `of`; common/documents/approvers.h resolves it */
    char text[APPROVALS_TEXT_MAX + 1];
    uint64_t within_ms;                           /* how long a request waits and an approval is valid */
    uint64_t standing_uses, standing_lifetime_ms; /* limits of a standing approval; 0 if none is allowed */
    char place[128];                              /* the factor's path in the policy, for error messages */
};
extern const struct factor_type approvals_factor;

/* Returns the terms of the tree's approvals factor, or NULL. A stage has at most one. */
const struct approvals_terms *approvals_in(const struct factor *tree);
/* Returns NULL if nobody in the set has this key. */
const struct approver *approver_by_key(const struct approver_set *set, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Returns whether `who` counts as the requester. This keeps people from approving their own requests. `device` is the
 * requester's id in the inventory, or "" if it has none. If the set lists any devices, a requester without an id could
 * be any of its people, so all of them count as the requester. */
bool approver_is_requester(const struct approver_set *set, const struct approver *who, const char *device);
/* Counts the people whose key is not revoked, and who are not the requester. */
unsigned approvals_count_able(const struct approvals_terms *t, const struct requester_facts *facts);
/* Returns whether the text is printable ASCII of at most APPROVALS_TEXT_MAX characters. */
bool approvals_text_ok(struct bytes text);

#endif
