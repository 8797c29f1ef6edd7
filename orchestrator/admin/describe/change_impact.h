/* change_impact: tells a signer which secrets a change closes or makes less redundant, and which quorums it breaks. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_IMPACT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_IMPACT_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/admin/loader/loader.h"

/* Fills WORDS_SECRETS and WORDS_REPAIR for the phases that remain, of which there must be one. It contacts no node that
 * the change names. Unless `list` is NULL, it gets the versions that close (change_guard_list_add). ERR_NOMEM. */
MUST_CHECK int change_impact(const struct change *c, size_t phases_done, const struct loader *live,
                             struct change_words *w, struct buf *list, struct err *err);
/* Replaces *c by the same change with the list of the versions that it closes. After a failure, *c is freed and NULL.
 */
MUST_CHECK int change_impact_list_closing(const struct loader *live, struct change **c, struct err *err);

#endif
