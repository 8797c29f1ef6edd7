/* deferred_policies: the policies of a workload's folders, unverified, until it meets their name.
 *
 * A network may have hundreds, and a workload needs one. Each is judged as it would have been at the start, and before
 * any other document of its name: so the version in the state folder is still the floor. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_DEFERRED_POLICIES_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_DEFERRED_POLICIES_H

#include "common/documents/folder.h"
#include "common/documents/shelf.h"

#define DEFERRED_POLICIES_THRESHOLD                                                                                    \
    8u /* policies in a folder that are judged at once, so that a mistake in one shows early */

struct deferred_policies { /* zeroed: empty */
    struct folder of_state, of_documents;
    bool is_giving;
};

/* Takes the policies whose name the shelf does not know out of `from`, if it has more than a few; they replace those of
 * the last reading of that folder. */
void deferred_policies_take(struct deferred_policies *a, bool is_state, struct folder *from, const struct shelf *s);
/* Before a note is offered: if it is a policy or an envelope, gives those of its policy's name to `load`, the state's
 * first. What fails stays, and fails again. */
typedef int (*deferred_policies_loader)(void *arg, const struct folder_file *f, bool is_state, struct err *err);
MUST_CHECK int deferred_policies_load(struct deferred_policies *a, struct bytes note, deferred_policies_loader load,
                                      void *arg, struct err *err);
void deferred_policies_done(struct deferred_policies *a);

#endif
