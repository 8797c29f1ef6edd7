/* describe: puts a change into words, using only the texts that its signers sign.
 *
 * Every field of every document is compared, so that nothing can change unnoticed. The words are true only if the
 * change starts from the network's own documents (change_progress.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/client/remote/remote.h"

/* Fills all sections, except for what change_impact.h adds. `live` supplies the policies that the change leaves out.
 * `r` may be NULL. It is asked only for the signed envelopes of secrets, for workloads' requests, and for parts that
 * the change lacks. ERR_DOCUMENTS: the change lacks a part that it replaces or adds. */
MUST_CHECK int describe_change(const struct change *c, const struct shelf *live, struct remote *r,
                               struct change_words *w, struct err *err);

#endif
