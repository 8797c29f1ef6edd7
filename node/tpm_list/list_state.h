/* list_state: finds the documents in force, from those that tokend trusts already and those that the node hands over.
 *
 * The shelf decides which version follows which, exactly as it does in a node. */
#ifndef ENFILADE_NODE_TPM_LIST_LIST_STATE_H
#define ENFILADE_NODE_TPM_LIST_LIST_STATE_H

#include "common/documents/shelf.h"

struct list_inputs {
    const char *network;
    uint64_t now_ms;
    struct bytes handed; /* a bundle (shelf_bundle.h) from the node */

    bool has_list;
    struct bytes list; /* the file of the last list (tpm_list.h) */

    /* These count only without a list. They come from the host's directory of documents, which belongs to root. */
    struct bytes first_root; /* its root.note. If that is empty, the chain begins with the oldest root. */
    struct bytes documents;  /* a bundle of all its files */
    struct bytes floors;     /* the file of a list that was given up, or empty */
};

/* Succeeds only with a complete and unexpired root, roster, inventory and status. Policies may be missing. The caller
 * frees *ret. Errors: ERR_INTEGRITY (the last list is damaged), ERR_DOCUMENTS (there is no root to begin with), and
 * those of texts_add and shelf_fresh. */
MUST_CHECK int list_state_build(const struct list_inputs *in, struct shelf **ret, struct err *err);

#endif
