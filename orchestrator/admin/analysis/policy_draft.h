/* policy_draft: reads a policy as people write it, without a version and dates, and makes a document of it.
 *
 * `plan`, `policy lint`, `policy test` and `policy diff` all read drafts with it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DRAFT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DRAFT_H

#include "common/documents/draft.h"
#include "orchestrator/admin/analysis/policy_prefix.h"

struct policy_draft {
    struct draft body;       /* see policy_body.h */
    name_text network, name; /* "" if the key is missing */
    struct policy_prefix prefix;
    /* The value of `expires` if it stands alone, or is marked as an end date (policy_end.h). */
    char end[64];
    bool has_end;
    bool has_ignored_expiry; /* it has `expires`, but not as an end date */
    char issued[64];         /* its value, or "" */
    bool is_complete;        /* it has `version`, `issued` and `expires`, so `document sign` takes it too */
    uint64_t lifetime_ms;    /* without an end date; it is LIFETIME_ENDLESS unless the caller changes it */
};

bool policy_draft_has_extension(const char *path); /* .yaml, .yml or .json */
/* Reads any YAML or JSON, or a signed note, whose signatures it ignores. It does not check the policy's keys. Call
 * policy_draft_done after a failure too. Errors: ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int policy_draft_read(struct bytes file, const char *source, struct policy_draft *ret, struct err *err);
/* Makes the unsigned document with this version. It is issued now, or just before its end date if that has passed. It
 * expires at its end date, or else after its lifetime. Errors: ERR_CONFIG with the draft's line, ERR_NOMEM. */
MUST_CHECK int policy_draft_document(const struct policy_draft *d, const char *source, uint64_t version,
                                     uint64_t now_ms, struct document **ret, struct err *err);
/* Warns on stderr unless `issued` is absent or has passed, because its author may take it for a start date. */
void policy_draft_warn_of_start(const struct policy_draft *d, const char *source, uint64_t now_ms);
void policy_draft_done(struct policy_draft *d);

/* Appends a draft with the policy's rules, its prefix and its end date. */
void policy_draft_write(const struct document *policy, struct buf *out);
struct json_t;
struct json_t *policy_draft_tree(const struct document *policy); /* the same as a JSON tree; NULL without memory */
/* Like policy_draft_read, for such a tree. */
MUST_CHECK int policy_draft_from_tree(const struct json_t *rules, const char *source, struct policy_draft *ret,
                                      struct err *err);
/* Replaces *policy with a document that has these rules, and the same version, prefix and lifetime. After an error,
 * *policy stays. Errors: ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int policy_draft_replace(struct document **policy, const struct json_t *rules, uint64_t now_ms,
                                    struct err *err);
/* The same with its own rules and another prefix. */
MUST_CHECK int policy_draft_set_prefix(struct document **policy, const struct policy_prefix *prefix, uint64_t now_ms,
                                       struct err *err);
/* Returns whether two versions have the same rules, prefix and end date. Other comments, the layout and the order of
 * keys make no difference. */
bool policy_draft_is_same(const struct document *a, const struct document *b);

#endif
