/* attestation_source: finds the key attestation that a node's entry names, and verifies it.
 *
 * The entry has its hash, so it does not matter who supplies the text. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ATTESTATION_SOURCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ATTESTATION_SOURCE_H

#include "common/base/options.h"
#include "common/key_attestation/key_attestation.h"
#include "orchestrator/client/remote/remote.h"
#include "orchestrator/seal/seal.h"

/* The option of the commands that seal, and its line in the help. */
#define ATTESTATION_OPTION "attestation"
#define ATTESTATION_ROW(type, member)                                                                                  \
    OPTION_LIST(type, member, ATTESTATION_OPTION, "FILE",                                                              \
                "A member's key attestation, if it cannot be fetched. Can be repeated.")

struct attestation_source { /* all members are borrowed, and may be NULL */
    const struct cli_list *files;
    const struct client_config *config; /* its directories of documents and of state are searched */
    struct remote *remote;              /* the node itself and the configuration servers are asked */
    bool has_warned;
};

/* Looks for the attestation in the files, then in the directories, and then asks the nodes. What the nodes send is
 * saved in one of the directories. Call buf_done(ret_text) also after an error. Errors: ERR_DOCUMENTS, and those of
 * file_read for `files`. */
MUST_CHECK int attestation_source_find(const struct attestation_source *s, const struct roster_node *node,
                                       struct buf *ret_text, struct err *err);
/* Finds the attestation and verifies it. Errors: those of attestation_source_find and key_attestation_verify. */
MUST_CHECK int attestation_source_verify(const struct attestation_source *s, const struct roster_node *node,
                                         struct bytes roots, struct key_statement *ret, struct err *err);
/* Returns the verifier for a seal_order. If the policy does not require an attestation, one that is missing or has an
 * unknown root is only a warning on stderr. A false one is always an error. */
struct seal_verifier attestation_source_verifier(struct attestation_source *s);

/* Initialises ret_roots with the hsm_roots of the shelf's newest policies, for key_attestation_verify. */
void attestation_source_roots(const struct shelf *shelf, struct buf *ret_roots);

#endif
