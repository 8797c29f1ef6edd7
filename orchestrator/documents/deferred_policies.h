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

/* If `from` has more policies than the threshold, this moves those whose name the shelf does not know from `from` to
 * `a`. They replace the policies that were deferred when that directory was last read. */
void deferred_policies_take(struct deferred_policies *a, bool is_state, struct folder *from, const struct shelf *s);

/* Call this before a note is offered to the shelf. If the note is a policy or an envelope, it calls `load` for each
 * deferred version of that policy, beginning with those of the state directory. A policy that fails to load stays
 * deferred, and fails again next time. */
typedef int (*deferred_policies_loader)(void *arg, const struct folder_file *f, bool is_state, struct err *err);
MUST_CHECK int deferred_policies_load(struct deferred_policies *a, struct bytes note, deferred_policies_loader load,
                                      void *arg, struct err *err);
void deferred_policies_done(struct deferred_policies *a);

#endif
