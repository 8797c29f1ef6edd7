/* describe_inside: the parts of describe.c that compare one type of document, or who has access. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_INSIDE_H

#include "orchestrator/admin/describe/describe.h"

struct key_words {
    char text[2 * NOTE_NAME_MAX + 80];
};
/* Anybody can give any name to a key, so the key itself is always shown. */
struct key_words describe_key(const struct document *root, const struct note_key *key);

/* Call this before describe_root. */
void describe_returning_keys(const struct document *before, const struct document *next, const struct shelf *live,
                             struct change_words *w);
void describe_quotas(const struct change *c, const struct shelf *live, struct change_words *w);

/* In these functions, `r` may be NULL. */
void describe_root(const struct document *before, const struct document *next, struct remote *r,
                   struct change_words *w);
void describe_owners(const struct document *before, const struct document *next, struct remote *r,
                     struct change_words *w);
void describe_teams(const struct change *c, const struct change_document *root, struct remote *r,
                    struct change_words *w);
void describe_leaving_keys(const struct change *c, const struct change_document *root, const struct shelf *live,
                           struct change_words *w);
struct loader;
void describe_revoked_keys(const struct change *c, const struct loader *live, struct change_words *w);
void describe_signers(const struct change *c, struct change_words *w);
void describe_hardware_marks(const struct document *before, const struct document *next, struct change_words *w);
void describe_hardware(const struct change *c, struct change_words *w);
struct leaver_documents;
void describe_leaver(const struct leaver_documents *found, const char *who, struct change_words *w);
MUST_CHECK int describe_access(const struct change *c, const struct shelf *live, struct remote *r,
                               struct change_words *w, struct err *err);
struct access_network;
void describe_certificates(const struct change *c, const struct access_network *before,
                           const struct access_network *after, struct remote *r, struct change_words *w);
void describe_certificates_of_policy(const struct root *before, const struct root *after, const struct document *policy,
                                     struct change_words *w);

void describe_former(const struct roster *before, const struct roster *next, struct change_words *w);
MUST_CHECK int describe_inventory(struct remote *r, const struct change_document *d, struct change_words *w,
                                  struct err *err);

/* Returns the policy that this entry of a status names, or NULL. `live` supplies those that the base leaves out. */
const struct document *describe_find_policy(const struct shelf *base, const struct shelf *live,
                                            const struct status_entry *e);
void describe_moved_keys(const struct change *c, const struct shelf *live, struct change_words *w);
/* Would the short description hide what the change does with this policy? */
bool describe_policy_needs_conditions(const struct change *c, const struct change_document *d);

/* In the next three, `c` is NULL for a document that is already published. */
MUST_CHECK int describe_roster(const struct change *c, const struct change_document *d, struct change_words *w,
                               struct err *err);
void describe_policy_unchecked(const struct document *policy, struct change_words *w); /* by tokend, from now on */
MUST_CHECK int describe_policy(const struct change *c, const struct change_document *d, struct change_words *w,
                               struct err *err);
/* `before` is NULL for a new node. Errors: ERR_DOCUMENTS, and those of key_attestation_verify. */
MUST_CHECK int describe_attestation(const struct change *c, const struct roster_node *before,
                                    const struct roster_node *n, struct change_words *w, struct err *err);

/* These state what a document or a row contains, and compare nothing. */
void describe_root_in_force(const struct document *root, const struct document *next_or_null, struct change_words *w);
MUST_CHECK int describe_roster_in_force(const struct document *roster, struct change_words *w, struct err *err);
void describe_workload_in_force(const struct device *d, struct change_words *w);
/* For an envelope that closes. Unlike other secrets, token keys are all named, because nobody can put them again. */
void describe_stranded_key(const struct document *d, struct change_words *w);

#endif
