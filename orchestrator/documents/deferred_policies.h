/* deferred_policies: postpones verifying the policies in a workload's directories until one is needed.
 *
 * A network may have hundreds of policies, and a workload needs one. A deferred policy is verified as it would have
 * been at startup, and before any other document of its name. So the version in the state directory still prevents a
 * rollback. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_DEFERRED_POLICIES_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_DEFERRED_POLICIES_H

#include "common/documents/folder.h"
#include "common/documents/shelf.h"

/* Up to this many policies are verified at once, so that mistakes show early. */
#define DEFERRED_POLICIES_THRESHOLD 8u

struct deferred_policies { /* zeroed: empty */
    struct folder of_state, of_documents;
    bool is_loading;
};

/* If `from` has more policies than the threshold, this moves out those whose name the shelf does not know. They
 * replace the ones from the previous reading of that directory. */
void deferred_policies_take(struct deferred_policies *a, bool is_state, struct folder *from, const struct shelf *s);
/* Call this before a note is offered. For a policy or an envelope, it passes the deferred policies of that name to
 * `load`, those of the state directory first. A policy that fails stays deferred, and fails again next time. */
typedef int (*deferred_policies_loader)(void *arg, const struct folder_file *f, bool is_state, struct err *err);
MUST_CHECK int deferred_policies_load(struct deferred_policies *a, struct bytes note, deferred_policies_loader load,
                                      void *arg, struct err *err);
void deferred_policies_done(struct deferred_policies *a);

#endif
