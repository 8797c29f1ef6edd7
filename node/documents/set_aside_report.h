/* set_aside_report: tells people what set_aside.h holds. The functions run in the caller's transaction. */
#ifndef ENFILADE_NODE_DOCUMENTS_SET_ASIDE_REPORT_H
#define ENFILADE_NODE_DOCUMENTS_SET_ASIDE_REPORT_H

#include "node/documents/secret_listing.h"

#define SET_ASIDE_NAMES_MAX 16u
#define SET_ASIDE_READS_MAX 8192u /* rows, because health is answered on the loop */

/* Answers a SecretsGet with `set_aside`. It ignores the prefix. ERR_FORMAT, ERR_STORAGE. */
MUST_CHECK int set_aside_report_list(struct store_txn *t, const struct msg_secrets_get *request,
                                     struct secret_page *ret);

struct set_aside_names {
    size_t count;
    char at[SET_ASIDE_NAMES_MAX][SECRET_NAME_MAX + 1]; /* the first ones; the id for a secret without a name */
};
/* Finds the secrets with a version that an adoption would make current, and those that a hold keeps closed.
 * `root` may be NULL. */
void set_aside_report_names(struct store_txn *t, const struct document *root, struct set_aside_names *ret);

#endif
