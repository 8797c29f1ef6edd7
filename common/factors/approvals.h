/* approvals: the terms of the factor that asks people; common/documents/approval.h has what they
 * sign. */
#ifndef ENFILADE_FACTORS_APPROVALS_H
#define ENFILADE_FACTORS_APPROVALS_H

#include "common/base/unicode_line.h"
#include "common/factors/factor.h"

#define APPROVALS_COUNT_MAX 16u
#define APPROVALS_TEXT_MAX UNICODE_LINE_SIGNED_MAX /* of a signed text, reason or comment */
#define APPROVALS_WITHIN_MAX_S 86400u
#define STANDING_USES_MAX 1000000u
#define STANDING_LIFETIME_MAX_S (UINT64_C(90) * 86400)

struct approver {
    struct note_key key; /* its name is the person's */
    name_text *devices;  /* ids of the person's own: for these the person is the requester */
    size_t device_count;
};
struct approver_set {
    name_text name;
    struct approver *people; /* names and keys differ */
    size_t count;
};

struct approvals_terms {
    unsigned count; /* 1..APPROVALS_COUNT_MAX people */
    name_text of;
    const struct approver_set *set; /* of that name; common/documents/approvers.h finds it */
    char text[APPROVALS_TEXT_MAX + 1];
    uint64_t within_ms;                           /* a request waits, and an approval holds, that long */
    uint64_t standing_uses, standing_lifetime_ms; /* the most that a standing approval gives; 0: none counts */
    char place[128];                              /* in the policy, for errors */
};
extern const struct factor_type approvals_factor;

/* Those of the one such factor that a stage's tree may have, anywhere in it; or NULL. */
const struct approvals_terms *approvals_in(const struct factor *tree);
const struct approver *approver_by_key(const struct approver_set *set, const uint8_t key[ED25519_PUBLIC_LEN]);
/* device: the requester's id in the inventory, "" when it has none. Where a set lists devices, one
 * without an id could be anybody's, and nobody may approve for it. */
bool approver_is_requester(const struct approver_set *set, const struct approver *who, const char *device);
/* Printable ASCII, at most APPROVALS_TEXT_MAX characters. */
bool approvals_text_ok(struct bytes words);

#endif
