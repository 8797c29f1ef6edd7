/* describe_readers: says which readers gain or lose access between two versions of a policy, as the policy names them.
 *
 * It needs no inventory, change or connection, so the signers and the audit get the same sentences. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DESCRIBE_DESCRIBE_READERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DESCRIBE_DESCRIBE_READERS_H

#include "common/admission/admission.h"
#include "orchestrator/admin/change/change_words.h"

struct readers_versions {
    struct admission_question before, after; /* `policy` is NULL where none is in force; all else may be left out */
    const char *secrets;                     /* what the policy protects, such as "shop/ (policy carol)" */
};

/* How `own_secrets` changes for a reader that both versions admit, if other readers are not limited in the same way. */
enum readers_limit { LIMIT_STAYS, LIMIT_BEGINS, LIMIT_ENDS, LIMITS };
enum readers_limit describe_readers_compare_limit(const struct readers_versions *v, const struct requester *before,
                                                  const struct requester *after);
void describe_readers_limit(const struct readers_versions *v, const char *readers, enum readers_limit limit,
                            struct change_words *w);

/* These add sentences to WORDS_ACCESS. The first and the last return whether somebody gains access. */

/* The subjects of tokens, the keys of fleets, measured images, and the holders of a device CA's certificate. */
bool describe_readers_gains(const struct readers_versions *v, struct change_words *w);
void describe_readers_losses(const struct readers_versions *v, struct change_words *w);
/* Both of those, and the names and patterns of workloads, which are assumed to be enrolled with a TPM. It is for a
 * caller that has no inventory. */
bool describe_readers(const struct readers_versions *v, struct change_words *w);

#endif
